"""Judges a canary by the states of its pods: readiness, restarts and kills. It needs no metrics. Pure.

An eviction, a slow start and an outage of both versions also leave pods unready. So a canary fails only if its pods
stay unready or keep dying while those of stable do not.
"""

import dataclasses
import datetime
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from daemon.detection.policy.pods.resizes import OUT_OF_MEMORY, Resizes
from daemon.detection.policy.requests.availability import Crashes, compare_crashes
from daemon.detection.policy.rules import RuleName
from daemon.model.canary import Canary, Workload
from daemon.model.measurements import MeasuredPod
from daemon.model.revision import CanaryRevision
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.util.parsing.formats import describe_duration

_UNREADY_SECONDS = 30.0
"""A canary fails if most of its pods stay unready for this long: three probes with the default period. An outage has
reached stable by then, or the canary has recovered too."""
_START_SECONDS = 600.0
"""A canary fails if none of its pods becomes ready in this time: the default progress deadline of a Deployment. It
applies to pods that have not been ready since their last start."""
PROBE_SECONDS = 15.0
"""An outage can restart the pods of stable this much later than those of the canary."""
_STALL_SECONDS = 3.0
"""A pod that is unready for this time before a restart was stuck. A crash makes it unready in the same moment."""
_MIN_CRASHED_PODS = 2
"""The fewest pods whose single crashes point at their version. One crash of one pod can have any cause."""
_MAX_LAPSES = 3
"""A pod that loses its readiness so often is flapping. Fewer lapses can come from its node."""
_LAPSE_MEMORY_SECONDS = 600.0
_NODE_RESTART = "Unknown"
"""The reason that the kubelet gives a container after a restart of its node, which is no fault of the version."""


class PodObservation(NamedTuple):
    """The running pods of both versions. The workloads know ``ready`` and ``wanted`` earlier than a list of pods."""

    canary: Sequence[MeasuredPod] = ()
    stable: Sequence[MeasuredPod] = ()
    ready: int | None = None
    """The number of the canary's ready pods. None if it is unknown."""
    wanted: int = 0
    is_stable_well: bool = False
    """Whether at least half of stable's pods are ready."""
    crashes_since: datetime.datetime | None = None
    """A crash after this time counts although this replica has not observed it."""
    is_outdated: bool = False
    """Whether the pods cannot be listed. That time is no evidence (invariant 8), but the earlier evidence stays
    (16)."""
    stable_listed_at: float = float("inf")
    """When the pods of stable were listed. ``stable`` shows no crash after this time."""


def observe_pods(
    canary: Canary,
    workloads: tuple[Workload | None, Workload | None],
    pods: tuple[Sequence[MeasuredPod], Sequence[MeasuredPod]],
) -> PodObservation:
    """Returns what the workloads and the pods show now. Both pairs have the canary first, and then stable."""
    running = [_running(one) for one in pods]
    (ready, wanted), (stable_ready, stable_wanted) = map(_count_ready, workloads, running, strict=True)
    if canary.ready_pod_count is not None:
        # A paused Rollout starts no pods, so a hold must not wait for pods that do not exist.
        ready, wanted = (canary.ready_pod_count, canary.pod_count) if canary.pod_count else (None, 0)
    # A controller can scale stable down on purpose, so only the pods that run count.
    is_stable_well = 2 * (stable_ready or 0) >= (len(running[1]) or stable_wanted or 1)
    return PodObservation(*pods, ready, wanted, is_stable_well)


def _running(pods: Sequence[MeasuredPod]) -> list[MeasuredPod]:
    return [pod for pod in pods if not pod.is_evicted]


def find_crashes_since(record: CanaryRevision | None) -> datetime.datetime | None:
    """Returns the time from which an unobserved crash counts: the first traffic of the revision, but no more than the
    memory of crashes before its last verdict."""
    if record is None:
        return None
    first = next((one.since for one in record.weights if one.weight), None)
    if first is None or record.detection is None:
        return first
    return max(first, record.detection.at - datetime.timedelta(seconds=_LAPSE_MEMORY_SECONDS))


def _count_ready(workload: Workload | None, pods: Sequence[MeasuredPod]) -> tuple[int | None, int]:
    if workload is not None and workload.has_status:
        return workload.ready_replicas, workload.replicas
    return sum(pod.is_ready for pod in pods) if pods else None, len(pods)


class _Readiness(NamedTuple):
    """The readiness of a canary pod that has been ready since its last start."""

    crashes: int
    unready_since: float | None = None
    lapses: tuple[float, ...] = ()
    """The times at which the pod has become unready."""


@dataclasses.dataclass(frozen=True, slots=True)
class PodHistory:
    """What has happened to the pods since the first traffic of a revision."""

    latest: PodObservation = dataclasses.field(default_factory=PodObservation)
    crashes: tuple[Crashes, Crashes] = (Crashes(), Crashes())
    readiness: Mapping[str, _Readiness] = frozendict()
    stalls: Mapping[str, float] = frozendict()
    """By pod, since when it was unready before its liveness probe restarted it."""
    empty_since: float | None = None
    """Since when the canary has no ready pod."""
    stable_unwell_at: float = float("-inf")
    """When stable was last unwell. What the canary did before this time does not count."""
    has_served: bool = False
    ready_at: Mapping[str, float] = frozendict()
    """When each pod of both versions was last known to have been ready. Other pods have harmed no user."""
    evictions: Mapping[str, float] = frozendict()
    """When canary pods were evicted for their own use of memory or disk, since this last happened to stable."""
    recalled: frozenset[str] = frozenset()
    """Pods that crashed before the first observation, perhaps before they were ever ready."""
    observed_at: float | None = None
    unlisted_seconds: float = 0.0
    """For how long the pods could not be listed since ``empty_since``."""
    resizes: Mapping[str, Resizes] = frozendict()
    """The resizes by pod, for the pods of both versions that restart for a resize."""

    def add(self, seen: PodObservation, now: float, *, has_traffic: bool) -> PodHistory:
        """Adds one observation. A canary that has served is also judged at a weight of 0, because it loses its weight
        with its pods."""
        if not (has_traffic or (self.has_served and seen.wanted)):
            return PodHistory()

        evictions = self._find_evictions(seen, now)
        resizable = (pod for pod in (*seen.canary, *seen.stable) if pod.restart_sizes)
        resizes = {pod.name: self.resizes.get(pod.name, Resizes(pod)).observe(pod) for pod in resizable}
        seen = seen._replace(canary=_discount(seen.canary, resizes), stable=_discount(seen.stable, resizes))

        ready_at = {name: at for name, at in self.ready_at.items() if now - at < _LAPSE_MEMORY_SECONDS}
        ready_at |= {pod.name: now for pod in (*seen.canary, *seen.stable) if pod.is_ready or pod.has_lapsed}
        crashes = self._count_crashes(seen, now)
        unlisted = now - self.observed_at if seen.is_outdated and self.observed_at is not None else 0.0
        followed = {pod.name: _follow(self._find_readiness(pod, resizes), pod, now, unlisted) for pod in seen.canary}
        empty_since = now if self.empty_since is None else self.empty_since

        return PodHistory(
            latest=seen,
            crashes=(
                crashes,
                _recall(self.crashes[1], seen.stable, seen.crashes_since).observe(seen.stable, now),
            ),
            readiness={name: one for name, one in followed.items() if one is not None},
            stalls={pod.name: since for pod in seen.canary if (since := self._find_stall(pod, now)) is not None},
            empty_since=empty_since if seen.ready == 0 else None,
            stable_unwell_at=self.stable_unwell_at if seen.is_stable_well else now,
            has_served=self.has_served or bool(seen.ready),
            ready_at=ready_at,
            evictions=evictions,
            recalled=self.recalled if self.ready_at else frozenset(crashes.times),
            observed_at=now,
            unlisted_seconds=self.unlisted_seconds + unlisted if seen.ready == 0 else 0.0,
            resizes=resizes,
        )

    def find_lapsed_share(self, now: float) -> float:
        """The part of the canary's pods that have become unready, or were restarted from that state."""
        unready = {name for name, one in self.readiness.items() if one.unready_since is not None}
        restarted = {name for name, since in self.stalls.items() if since > self.counts_since(now)}
        return len(unready | restarted) / max(1, len(self.latest.canary))

    def counts_since(self, now: float) -> float:
        """The time from which a lapse counts against the canary. Earlier ones are too old, or stable had them too."""
        return max(self.stable_unwell_at, now - _LAPSE_MEMORY_SECONDS)

    def _find_readiness(self, pod: MeasuredPod, resizes: Mapping[str, Resizes]) -> _Readiness | None:
        """Returns the known readiness of a pod. After a restart for a resize it is None, so that the pod gets the time
        of any start."""
        before, after = (known.get(pod.name, Resizes(pod)).restarts for known in (self.resizes, resizes))
        return self.readiness.get(pod.name) if before == after else None

    def _count_crashes(self, seen: PodObservation, now: float) -> Crashes:
        """Returns the crashes that count: those of canary pods that have been ready, while stable was well."""
        before = self.crashes[0]
        found = _recall(before, seen.canary, seen.crashes_since).observe(seen.canary, now)
        times = {}
        for pod in seen.canary:
            has_served = pod.name in self.ready_at or not self.ready_at
            counts = has_served and pod.last_exit != _NODE_RESTART
            own = [at for at in found.times.get(pod.name, ()) if counts or at in before.times.get(pod.name, ())]
            times[pod.name] = tuple(at for at in own if seen.is_stable_well or now - at > PROBE_SECONDS)
        return Crashes(found.pods, {name: own for name, own in times.items() if own})

    def _find_evictions(self, seen: PodObservation, now: float) -> dict[str, float]:
        new, old = ({pod.name for pod in pods if pod.is_evicted} & self.ready_at.keys() for pods in seen[:2])
        known = dict.fromkeys(new, now) | dict(self.evictions)
        return {name: at for name, at in known.items() if now - at < _LAPSE_MEMORY_SECONDS and not old}

    def _find_stall(self, pod: MeasuredPod, now: float) -> float | None:
        known = self.readiness.get(pod.name)
        if known is None or known.unready_since is None or pod.crashes <= known.crashes:
            return self.stalls.get(pod.name)
        was_stuck = now - known.unready_since >= _STALL_SECONDS and pod.last_exit not in {OUT_OF_MEMORY, _NODE_RESTART}
        return known.unready_since if was_stuck else None


def _discount(pods: Sequence[MeasuredPod], resizes: Mapping[str, Resizes]) -> list[MeasuredPod]:
    return [resizes[pod.name].discount() if pod.name in resizes else pod for pod in _running(pods)]


def _recall(crashes: Crashes, pods: Sequence[MeasuredPod], since: datetime.datetime | None) -> Crashes:
    """Prepares ``crashes`` to count the last crash of each unknown pod, if it came after ``since``. A new leader has
    not seen that crash, but the pod's status has its time."""
    known = {pod.name for pod in crashes.pods}
    restarted = (pod for pod in pods if pod.name not in known and not pod.is_down)
    missed = (pod for pod in restarted if since and pod.last_exit_at and pod.last_exit_at > since)
    before = [dataclasses.replace(pod, crashes=pod.crashes - 1) for pod in missed]
    return dataclasses.replace(crashes, pods=(*crashes.pods, *before)) if before else crashes


def _follow(known: _Readiness | None, pod: MeasuredPod, now: float, unlisted_seconds: float) -> _Readiness | None:
    if known is None and pod.has_lapsed:
        known = _Readiness(pod.crashes)
    if known is None or known.crashes != pod.crashes or pod.is_node_lost:
        return _Readiness(pod.crashes) if pod.is_ready else None
    if pod.is_ready:
        return known._replace(unready_since=None)
    if known.unready_since is not None:
        return known._replace(unready_since=known.unready_since + unlisted_seconds)
    return _Readiness(pod.crashes, now, (*known.lapses, now)[-_MAX_LAPSES:])


def judge_pods(
    history: PodHistory, now: float, *, awaits_weight: bool = False, is_crash_final: bool = False
) -> CanaryVerdict | None:
    """Judges the canary by the states of its pods. Returns None if they show no difference from stable.

    With ``awaits_weight``, a suspicion would keep the canary at 0%, and only requests show whether a pod crashes again.
    With ``is_crash_final``, the canary gets no second chance, as ``first_crash`` decides.
    """
    is_empty = history.empty_since is not None
    crashes, is_loop = compare_crashes(*history.crashes, now)
    exits = sorted({pod.last_exit for pod in _crashed_pods(history)} - {""})
    crashes += f" ({', '.join(exits)})" if crashes and exits else ""

    is_fatal = is_crash_final or is_loop or _have_most_crashed(history, now)
    fault = crashes if crashes and is_fatal else _find_unready_fault(history, now)
    if fault and not history.latest.is_outdated:
        return CanaryVerdict(VerdictState.FAILING, fault, has_no_ready_pod=is_empty, rule=RuleName.PODS)

    unready = "no pod of the canary is ready" if is_empty else _describe_unready(history)
    evidence = "; ".join(filter(None, (unready, crashes))) or fault
    if awaits_weight and not (unready or history.stalls or fault):
        return None
    suspicion = CanaryVerdict(VerdictState.SUSPECT, evidence, has_no_ready_pod=is_empty, rule=RuleName.PODS)
    return suspicion if evidence else None


def observe_alone(pods: Sequence[MeasuredPod]) -> PodObservation:
    """The pods of a promoted version. The previous version no longer runs, and counts as one pod that is well."""
    running = _running(pods)
    return PodObservation(
        canary=pods,
        stable=(MeasuredPod("", ()),),
        ready=sum(pod.is_ready for pod in running),
        wanted=len(running),
        is_stable_well=True,
    )


def has_run_out_of_memory(history: PodHistory) -> bool:
    return any(pod.last_exit == OUT_OF_MEMORY for pod in _crashed_pods(history))


def _crashed_pods(history: PodHistory) -> list[MeasuredPod]:
    return [pod for pod in history.latest.canary if pod.name in history.crashes[0].times]


def _have_most_crashed(history: PodHistory, now: float) -> bool:
    """Whether most pods have crashed once. No outage of another system explains a kill for memory."""
    times = history.crashes[0].times

    def counts(pod: MeasuredPod) -> bool:
        first = times[pod.name][0]
        is_certain = pod.last_exit == OUT_OF_MEMORY or (
            now - first >= PROBE_SECONDS and pod.name not in history.recalled
        )
        return is_certain and pod.last_exit != _NODE_RESTART and first > history.stable_unwell_at + PROBE_SECONDS

    crashed = sum(map(counts, _crashed_pods(history)))
    return crashed >= _MIN_CRASHED_PODS and 2 * crashed > len(history.latest.canary)


def _find_unready_fault(history: PodHistory, now: float) -> str:
    pods = history.latest.canary
    known = history.readiness.values()

    def has_lasted(since: float | None, seconds: float) -> bool:
        return since is not None and now - max(since, history.stable_unwell_at) >= seconds

    if (times := history.evictions.values()) and max(times) - min(times) >= PROBE_SECONDS:
        return f"{len(times)} canary pods were evicted for their own use of memory or disk, and none of stable"

    if 2 * (stuck := sum(has_lasted(one.unready_since, _UNREADY_SECONDS) for one in known)) > len(pods):
        duration = describe_duration(_UNREADY_SECONDS)
        return f"{stuck} of {len(pods)} canary pods have been unready for {duration}, while stable is ready"

    earliest = history.counts_since(now)
    stalled = sum(earliest < since <= now - PROBE_SECONDS for since in history.stalls.values())
    if 2 * stalled > len(pods):
        return f"{stalled} of {len(pods)} canary pods were unready until a restart, while stable is ready"

    flapping = sum(len(one.lapses) >= _MAX_LAPSES and one.lapses[0] > earliest for one in known)
    if 2 * flapping > len(pods):
        return f"{flapping} of {len(pods)} canary pods have become unready {_MAX_LAPSES} times, while stable is ready"

    is_start_overdue = has_lasted(history.empty_since, _START_SECONDS + history.unlisted_seconds)
    if is_start_overdue and not all(pod.is_node_lost for pod in pods):
        return f"no pod of the canary has become ready in {describe_duration(_START_SECONDS)}, while stable is ready"
    return ""


def _describe_unready(history: PodHistory) -> str:
    """Says how many canary pods have become unready. Empty unless their part is larger than on stable."""
    canary = history.latest.canary
    stable = history.latest.stable
    new = sum(one.unready_since is not None for one in history.readiness.values())
    old = sum(not pod.is_ready for pod in stable)
    if new * len(stable) <= old * len(canary):
        return ""
    return f"{new} of {len(canary)} canary pods have become unready, {old} of {len(stable)} on stable"
