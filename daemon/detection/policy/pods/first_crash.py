"""Decides whether the first crash of a canary's pods ends its release. Pure.

A version that dies under requests usually dies again, so a second chance doubles the harm. But many healthy programs
exit until their sidecar or database answers, and without a readiness probe they are even ready meanwhile. So only the
death of a pod that has answered requests is final.
"""

import dataclasses
import datetime
import math
from collections.abc import Iterable, Mapping

from daemon.detection.policy.pods.resizes import OUT_OF_MEMORY
from daemon.detection.policy.pods.states import PROBE_SECONDS, PodHistory
from daemon.model.measurements import MeasuredPod, PodInterval, RequestCounters

_STOPPED_BY_PROBE = frozenset({0, 137, 143})
"""The usual exit codes after a failed liveness probe: a clean shutdown, SIGKILL and SIGTERM."""
_REPORT_SECONDS = 3.0
"""Kubelets report crashes of the same moment within this time."""
_STRIKE_SECONDS = 120.0
"""A strike that is older than a crash by more than this has another cause."""
_CERTAIN_ANSWERS = 5.0
"""If a pod's share is this many requests, random routing gives it none in less than 1 of 100 cases."""
_EXIT_PRECISION = datetime.timedelta(seconds=1)
"""The precision of the time of an exit, which Kubernetes rounds down."""


@dataclasses.dataclass(frozen=True, slots=True)
class ServingPods:
    """The canary pods that have answered requests. To a new leader, a crash before its election is not final."""

    since: Mapping[str, datetime.datetime] = frozendict()
    estimates: Mapping[str, float] = frozendict()
    """The good answers of each other pod, by the counters of gateways."""

    def add_own(self, counted: Iterable[PodInterval], history: PodHistory, at: datetime.datetime) -> ServingPods:
        """Adds the requests that the pods have counted themselves."""
        if not (waiting := self._list_waiting(history)):
            return self
        serving = waiting & {
            served.pod for served in counted if served.counters.requests > _count_lost(served.counters)
        }
        return ServingPods({**self.since, **dict.fromkeys(serving, at)}, self.estimates)

    def add_sent(self, sent: RequestCounters, share: float, history: PodHistory, at: datetime.datetime) -> ServingPods:
        """Adds requests of which a gateway has sent this ``share`` to the canary. It does not say to which pod."""
        if not (waiting := self._list_waiting(history)):
            return self
        per_pod = share * sent.requests / sum(pod.is_ready for pod in history.latest.canary)
        # All failures can be those of one pod. They count twice, so that its estimate does not grow by chance.
        answers = per_pod - 2 * _count_lost(sent)
        estimates = {name: max(0.0, self.estimates.get(name, 0.0) + answers) for name in waiting}
        serving = (name for name, estimate in estimates.items() if estimate >= _CERTAIN_ANSWERS)
        return ServingPods({**self.since, **dict.fromkeys(serving, at)}, estimates)

    def _list_waiting(self, history: PodHistory) -> set[str]:
        """Returns the ready canary pods that are not known to have served, and have not crashed. Answers after a crash
        say nothing about the time before it."""
        crashes, _ = history.crashes
        return {pod.name for pod in history.latest.canary if pod.is_ready} - self.since.keys() - crashes.times.keys()

    def has_served_before_exit(self, pod: MeasuredPod) -> bool:
        """Whether the pod had answered requests before its last exit. A late list of pods can show a crash only after
        the first answers of the restarted container."""
        since = self.since.get(pod.name)
        return since is not None and (pod.last_exit_at is None or since <= pod.last_exit_at + _EXIT_PRECISION)


def _count_lost(counters: RequestCounters) -> float:
    return counters.failed + counters.abandoned


def is_final(history: PodHistory, serving: ServingPods, now: float, *, struck_at: float) -> bool:
    """Whether most pods of the canary have died under requests, and no pod of stable has ever restarted.

    ``struck_at`` is the time of the last strike, by the clock of ``now``.
    """
    seen = history.latest
    (crashes, _) = history.crashes
    if not crashes.times or not seen.is_stable_well or any(pod.crashes for pod in seen.stable):
        return False

    def has_died(pod: MeasuredPod) -> bool:
        if pod.name not in crashes.times or pod.is_node_lost or not serving.has_served_before_exit(pod):
            return False
        if pod.last_exit == OUT_OF_MEMORY:
            return True  # no outage of another system explains it
        crashed_at = crashes.times[pod.name][0]
        has_waited = now - crashed_at >= _seconds_for_stable(pod, strike_lead=crashed_at - struck_at)
        return has_waited and seen.stable_listed_at > crashed_at

    return 2 * sum(map(has_died, seen.canary)) > len(seen.canary)


def _seconds_for_stable(pod: MeasuredPod, *, strike_lead: float) -> float:
    """How much later a shared cause can end the pods of stable. ``strike_lead``: from the strike to the crash."""
    if pod.last_exit_code not in _STOPPED_BY_PROBE:
        return _REPORT_SECONDS
    # A liveness probe can depend on another system, so such a restart counts only if it comes with harm to users.
    if strike_lead > _STRIKE_SECONDS:
        return math.inf
    has_harmed_while_alive = strike_lead >= _REPORT_SECONDS
    return _REPORT_SECONDS if has_harmed_while_alive else PROBE_SECONDS
