"""Reads from the cached cluster and from the measurement of a release whether Pullback probes it now."""

import datetime

from daemon.cluster.store import Store
from daemon.detection.followed import Followed
from daemon.detection.policy.probes import find_occasion
from daemon.detection.sampling.prober import ProbeOrder
from daemon.model.canary import Canary
from daemon.model.measurements import DetectionLimits


def find_order(
    store: Store, canary: Canary, measured: Followed, limits: DetectionLimits, at: datetime.datetime
) -> ProbeOrder | None:
    """Returns what to probe now in a release on which the detection acts, or None. An endpoint that is meant to change
    is not probed."""
    verdict = measured.state.verdict
    is_struck = verdict.is_struck and bool(verdict.strikes)
    seconds_left = limits.strike_duration - (at - verdict.strikes[-1].at).total_seconds() if is_struck else 0.0
    occasion = find_occasion(
        verdict, strike_seconds_left=seconds_left, is_counted=_is_counted(measured), lookback=canary.analysis_lookback
    )

    probes = tuple(probe for probe in canary.probes if not limits.intends(probe.path))
    stable = store.stable_workload(canary)
    if occasion is None or not probes or (stable is not None and not stable.can_serve):
        return None

    return ProbeOrder(
        occasion=occasion,
        probes=probes,
        limits=limits,
        has_pods=_has_own_ready_pods(store, canary),
        is_after_strike=bool(verdict.strikes),
        strike_seconds_left=seconds_left,
        lookback=canary.analysis_lookback or 0.0,
    )


def _is_counted(measured: Followed) -> bool:
    """Whether some source counts the requests by version. It is true until the reads show otherwise. Separate counters
    of workers do not count."""
    canary, stable = measured.sampler.reader.versions
    may_pods_count = bool(canary.answers or stable.answers) or not stable.unreadable
    return measured.sampler.is_behind_gateway or (may_pods_count and not stable.split_counter)


def _has_own_ready_pods(store: Store, canary: Canary) -> bool:
    """Whether the canary has ready pods, and none of an earlier version. The labels of a Deployment also select the
    pods of its earlier versions."""
    if canary.ready_pod_count is not None:
        return canary.ready_pod_count > 0
    workload = store.workload(canary)
    return workload is None or (workload.can_serve and not (workload.earlier_pods or workload.pending_rollout))
