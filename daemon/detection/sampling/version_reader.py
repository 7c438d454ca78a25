"""Reads the pods of one version, each no more often than it can afford."""

import asyncio
import dataclasses
import enum
import math

from daemon.detection.policy.pacing import read_cost
from daemon.detection.protocols import PodMetrics
from daemon.detection.sampling.application_reader import ApplicationReader
from daemon.detection.sampling.cpu_meter import metered
from daemon.detection.sampling.pod_counter import PodCounter
from daemon.model.measurements import MeasuredPod, PodInterval, RequestCounters
from daemon.monitoring.request_metrics.families import ISTIO
from daemon.util import errors

_SLOW_SECONDS = 0.5
"""A pod whose read takes longer than this to fail is not read for a while, because reads of other pods wait for it."""
_SLOW_PAUSE_SECONDS = 10.0
"""How long a pod is not read after it has failed slowly."""
_MAX_LOST = 0.25
_OVERDUE_SECONDS = 0.5
"""A read that takes longer can be that of a stuck pod."""
_TURN_SECONDS = 5.0
"""How long each pod of a large version is read at least. A pod that fails shows signs in this time."""


class Activity(enum.Enum):
    """What the reads of a pod show of its process."""

    WORKS = enum.auto()
    IDLE = enum.auto()
    """The pod has completed no request. Its metrics can have a thread of their own."""
    UNKNOWN = enum.auto()


@dataclasses.dataclass(slots=True)
class PodReads:
    """The reads of one pod. ``error`` is that of the last one."""

    counter: PodCounter
    error: errors.ExternalError | None = None
    read_at: float = -math.inf
    paused_until: float = -math.inf
    application: ApplicationReader | None = None
    is_under_way: bool = False
    has_new_requests: bool = False
    """Whether the last answer of the pod had new requests."""


class VersionReader:
    """The pods of one version, and their ``counters`` at the beginning of the interval."""

    def __init__(self, metrics: PodMetrics) -> None:
        self._metrics = metrics
        self.pods: tuple[MeasuredPod, ...] = ()
        self.reads: dict[str, PodReads] = {}
        self.counters: dict[str, RequestCounters] = {}
        self.serving_since: dict[str, float] = {}
        self.failed_at = -math.inf
        """When a pod that could be read last restarted, or became unreadable or not ready."""
        self.chosen: tuple[str, ...] = ()
        """The pods whose turn it was in the last read."""
        self.probed: frozenset[str] = frozenset()
        """The pods that get probes now. They are not read, because their counters would take those for users."""
        self._first = 0
        """The place among the ready pods at which the next read begins."""
        self._turned_at = math.inf

    @property
    def ready(self) -> list[MeasuredPod]:
        """The ready pods. The others get only probes."""
        return [pod for pod in self.pods if pod.is_ready]

    @property
    def unreadable(self) -> dict[str, str]:
        """Pods whose last read has failed, and why."""
        return {name: str(one.error) for name, one in self.reads.items() if one.error is not None}

    @property
    def answers(self) -> dict[str, RequestCounters]:
        """What each readable pod has counted since its start."""
        return {name: one.counter.last for name, one in self.reads.items() if one.counter.last and one.error is None}

    @property
    def history(self) -> list[RequestCounters]:
        """The requests of users to each pod since its start, or since the first read if it counts probes too."""
        return [one for one in self.answers.values() if not one.includes_probes] or [*self.counters.values()]

    @property
    def split_counter(self) -> str:
        """The counter that each worker of some pod keeps for itself. Empty if none was seen."""
        counters = (one.counter for one in self.reads.values())
        return next((one.last.source for one in counters if one.has_workers and one.last), "")

    @property
    def has_lost_many(self) -> bool:
        """Whether many pods have become unreadable in this interval. Perhaps they fail."""
        return len(self.counters.keys() & self.unreadable.keys()) > _MAX_LOST * len(self.counters)

    @property
    def _counts_reads(self) -> bool:
        """Whether the pods of this version count the reads of their metrics. Finding it out takes further reads, and
        the pods of a version behave alike."""
        return all(reads.counter.counts_reads for reads in self.reads.values())

    def find_activity(self, name: str, now: float) -> Activity:
        reads = self.reads.get(name)
        if reads is None or reads.error is not None or reads.counter.last is None:
            return Activity.UNKNOWN
        if reads.is_under_way and now - reads.read_at >= _OVERDUE_SECONDS:
            return Activity.UNKNOWN
        # A counter without paths would take each further question for the request of a user.
        return Activity.WORKS if reads.has_new_requests or reads.counter.last.includes_probes else Activity.IDLE

    def costs(self, max_pods: int) -> list[float]:
        """The seconds of one answer, for each readable pod."""
        known = map(self.reads.get, self.chosen[:max_pods])
        return [one.counter.cost.seconds for one in known if one is not None and one.error is None]

    def set_pods(self, pods: tuple[MeasuredPod, ...]) -> None:
        crashes = {pod.name: pod.crashes for pod in self.pods}
        self.pods = pods
        if any(not pod.is_ready and pod.name in self.counters for pod in pods):
            self.failed_at = asyncio.get_running_loop().time()
        names = {pod.name for pod in self.ready}
        self.reads = {name: one for name, one in self.reads.items() if name in names}
        self.serving_since = {name: at for name, at in self.serving_since.items() if name in names}
        for pod in pods:
            if pod.name in self.reads and pod.crashes != crashes.get(pod.name):
                self.reads[pod.name].read_at = self.reads[pod.name].paused_until = -math.inf

    async def read(
        self, max_pods: int, share: float, *, paid: float = 0.0, takes_turns: bool = False, calibrates: bool = True
    ) -> dict[str, RequestCounters]:
        """The counters of the pods that answer. The caller has waited long enough for answers of ``paid`` seconds. A
        pod that costs more, or that is unreadable, is left out until its answers fit into ``share`` of its time.

        A caller that takes no ``intervals`` can save a read without ``calibrates``.
        """
        now = asyncio.get_running_loop().time()
        due = []
        for pod in self._choose(max_pods, now, takes_turns=takes_turns):
            if (reads := self.reads.get(pod.name)) is None:
                reads = self.reads[pod.name] = PodReads(PodCounter(self._metrics, counts_reads=self._counts_reads))
            cost = reads.counter.cost.seconds
            pause = read_cost.pause_after(cost, share) if cost > paid or reads.error is not None else 0.0
            if now >= max(reads.read_at + pause, reads.paused_until):
                due.append((pod, reads))

        calibrated = next((reads for _, reads in due if calibrates and reads.error is None), None)
        answers = await asyncio.gather(
            *(metered(self._read_pod, pod, reads, share, calibrates=reads is calibrated) for pod, reads in due)
        )
        counts_reads = self._counts_reads
        for _, reads in due:
            reads.counter.counts_reads &= counts_reads

        self._forget_probed()
        read = ((pod.name, answer) for (pod, _), answer in zip(due, answers, strict=True))
        return {name: answer for name, answer in read if answer is not None and name not in self.probed}

    def _forget_probed(self) -> None:
        """Drops the counters of the pods that get probes, so that their next read begins a new count."""
        for name in self.probed:
            self.reads.pop(name, None)
            self.counters.pop(name, None)

    def _choose(self, max_pods: int, now: float, *, takes_turns: bool) -> list[MeasuredPod]:
        """Returns the pods whose turn it is. An interval needs two reads of a pod, so those whose turn begins are read
        beside those whose turn ends."""
        ready = [pod for pod in self.ready if pod.name not in self.probed]
        first = joining = 0
        self._turned_at = min(self._turned_at, now)
        if len(ready) > max_pods:
            first = self._first % len(ready)
            if takes_turns:
                joining = int(max_pods * min(1.0, (now - self._turned_at) / _TURN_SECONDS))
        chosen = (ready[first:] + ready[:first])[: max_pods + joining]
        if joining:
            self._first = first + joining
            self._turned_at = now
        self.chosen = tuple(pod.name for pod in chosen)
        # An old error of a pod that waits for its turn must not count as a present one.
        self.reads = {name: reads for name, reads in self.reads.items() if reads.error is None or name in self.chosen}
        return chosen

    async def _read_pod(
        self, pod: MeasuredPod, reads: PodReads, share: float, *, calibrates: bool
    ) -> RequestCounters | None:
        now = asyncio.get_running_loop().time
        began = reads.read_at = now()
        before = reads.counter.last
        reads.is_under_way = True
        try:
            counters = await reads.counter.read(pod, began, calibrates=calibrates)
        except errors.ExternalError as error:
            if pod.name in self.counters:
                self.failed_at = began
            # Without the traceback, which holds the whole answer.
            reads.error = (errors.Rejected if isinstance(error, errors.Rejected) else errors.Unavailable)(str(error))
            if now() - began > _SLOW_SECONDS:
                reads.paused_until = now() + _SLOW_PAUSE_SECONDS
            return None
        finally:
            reads.is_under_way = False

        reads.error = None
        reads.has_new_requests = before is None or (reads.counter.last or before).requests > before.requests
        self.failed_at = max(self.failed_at, reads.counter.decreased_at)

        if not pod.has_sidecar or counters.is_from_application or not (reads.counter.last or counters).requests:
            return counters
        reads.application = reads.application or ApplicationReader(self._metrics)
        return dataclasses.replace(counters, endpoints=await reads.application.read(pod, share / 2))

    def stand_in_for_sidecars(self, read: dict[str, RequestCounters]) -> dict[str, RequestCounters]:
        """Gives the counters of an application the source of its Istio sidecar. Istio has no series for a pod that no
        request has reached, and its application then shows that it is silent."""
        with_sidecar = {pod.name for pod in self.pods if pod.has_sidecar}
        return read | {
            name: dataclasses.replace(one, source=ISTIO.counter, buckets=(), duration=0.0)
            for name, one in read.items()
            if name in with_sidecar and one.is_from_application
        }

    def intervals(self, read: dict[str, RequestCounters], now: float) -> list[PodInterval]:
        """What each pod has served from ``counters`` to ``read``."""
        found = []
        nodes = {pod.name: pod.node for pod in self.pods}
        for name, counters in read.items():
            if (before := self.counters.get(name)) is None:
                continue
            if before.source != counters.source:
                # For example the first request of a sidecar: until then, only the application has metrics.
                self.counters[name] = before = counters
                self.serving_since.pop(name, None)
            if counters.requests > before.requests:
                self.serving_since.setdefault(name, now)
            since = self.serving_since.get(name, now)
            found.append(PodInterval(name, counters.since(before), now - since, nodes.get(name, "")))
        return found
