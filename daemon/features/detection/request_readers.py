"""Reads request counters at intervals, from the pods of a canary and from gateways."""

import asyncio
import dataclasses
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence

from daemon import errors, protocols
from daemon.core.cluster.store import Store
from daemon.features.detection.pod_counter import PodCounter
from daemon.model.canary import Canary, Workload
from daemon.model.measurements import (
    SOURCE_SEPARATOR,
    GatewayInterval,
    MeasuredPod,
    PodInterval,
    RequestCounters,
    add_up,
)
from daemon.model.route import Service
from daemon.rollouts.controllers import controller_of

# -- gateways
#
# Gateways also count requests that reach no pod, for example because it has crashed.

_MAX_PODS = 25
"""Both versions are read from the same gateways, so a part of them is enough."""
_MIN_SHARE = 0.5
"""Of the canary's requests that must come through the gateways. Otherwise, its pods know more."""

_ByService = Mapping[Service, RequestCounters]
_Versions = tuple[RequestCounters, RequestCounters]
"""Canary and stable."""


class GatewayReader:
    """``counters`` are those of the last read, by pod. ``problems`` says why a pod cannot be read."""

    def __init__(
        self,
        find: Callable[[], Awaitable[tuple[MeasuredPod, ...]]],
        read: Callable[[MeasuredPod], Awaitable[_ByService]],
    ) -> None:
        self._find = find
        self._read = read
        self._pods: tuple[MeasuredPod, ...] = ()
        self.counters: Mapping[str, _ByService] = {}
        self.problems: dict[str, str] = {}

    async def find(self) -> None:
        """Lists the pods. Raises ExternalError; then the known pods are still read."""
        self._pods = (await self._find())[:_MAX_PODS]
        names = {pod.name for pod in self._pods}
        self.problems = {name: problem for name, problem in self.problems.items() if name in names}

    async def read(self) -> None:
        """Updates ``counters``."""
        pods = self._pods
        answers = await asyncio.gather(*map(self._read_pod, pods))
        self.counters = {pod.name: one for pod, one in zip(pods, answers, strict=True) if one is not None}

    def forget(self) -> None:
        """Removes ``counters``. An interval must not begin with old ones."""
        self.counters = {}

    async def _read_pod(self, pod: MeasuredPod) -> _ByService | None:
        try:
            found = await self._read(pod)
        except errors.ExternalError as error:
            self.problems[pod.name] = str(error)
            return None
        self.problems.pop(pod.name, None)
        return found


@dataclasses.dataclass(slots=True)
class _Total:
    """Requests since the beginning of the measurement. They decide which source is used: failures must not."""

    canary: float = 0.0
    stable: float = 0.0
    canary_by_pods: float = 0.0


class GatewayIntervals:
    """What the gateways have sent to both versions of one canary since the beginning of an interval."""

    def __init__(self, gateways: GatewayReader) -> None:
        self._gateways = gateways
        self._before: dict[str, _Versions] = {}
        self._latest: dict[str, _Versions] = {}
        self._total, self._new_total = _Total(), _Total()
        self._serving_since: float | None = None

    def measure(
        self, canary: Canary, now: float, pod_requests: float | None, *, has_lost_pod: bool
    ) -> GatewayInterval | None:
        """None if the pods of the canary have counted most of its requests: others do not come through the gateways.

        ``pod_requests`` is the number of the canary's requests in this interval by the counters of its pods, or None if
        the pods of both versions cannot be compared.
        """
        services = separate_services(canary)
        if services is None:
            return None
        self._latest = {
            pod: (_add(counters, services[0]), _add(counters, services[1]))
            for pod, counters in self._gateways.counters.items()
        }
        for pod, new in self._latest.items():
            old = self._before.get(pod)
            if old is None or new[0].is_below(old[0]) or new[1].is_below(old[1]):
                # A new or restarted gateway is in the interval from now on.
                self._before[pod] = new
        sent = [
            add_up(new[side].since(self._before[pod][side]) for pod, new in self._latest.items()) for side in (0, 1)
        ]
        if sent[0].requests and self._serving_since is None:
            self._serving_since = now
        total = self._new_total = _Total(
            self._total.canary + sent[0].requests,
            self._total.stable + sent[1].requests,
            self._total.canary_by_pods + (pod_requests or 0.0),
        )
        if not total.stable or (pod_requests is not None and total.canary < _MIN_SHARE * total.canary_by_pods):
            return None
        since = now if self._serving_since is None else self._serving_since
        return GatewayInterval(sent[0], sent[1], now - since, has_lost_pod)

    def begin(self) -> None:
        """Begins the next interval with the last measurement. Without this, the interval goes on."""
        self._before, self._total = self._latest, self._new_total


def _add(counters: _ByService, services: Iterable[Service]) -> RequestCounters:
    # Traefik joins namespace and name.
    keys = [key for namespace, name in services for key in ((namespace, name), ("", f"{namespace}-{name}"))]
    return add_up(counters[key] for key in keys if key in counters)


def has_foreign_routes(store: Store, canary: Canary) -> bool:
    """Whether other namespaces send requests to the canary without its consent. Their route objects can make requests
    fail at the gateway, for example with a short time limit."""
    return len(store.own_routes(canary)) < len(store.routes(canary))


def separate_services(canary: Canary) -> tuple[frozenset[Service], frozenset[Service]] | None:
    """The Services of canary and stable. None if a Service has pods of both, because gateways count by Service."""
    backends = canary.backends
    new, old = frozenset(one.key for one in backends.canary), controller_of(canary).stable_services(canary)
    is_separate = new and old and not new & old and not backends.mixed_services
    return (new, old) if is_separate else None


# -- the pods of one canary
#
# If most of the canary's requests come through gateways, the counters of the gateways are compared, too.

_LIST_AGAIN_SECONDS = 60.0
_LIST_AFTER_CHANGE_SECONDS = 1.0
_LIST_MISSING_SECONDS = 5.0
"""While a version has no pods, and no workload tells when this changes. The pause grows up to the next value."""
_LIST_IDLE_SECONDS = 900.0
_LIST_UNSETTLED_SECONDS, _UNSETTLED_SECONDS = 2.0, 30.0
"""The pause after a canary pod has failed, and for how long. A restart does not always change the workload."""
_MIN_STABLE_REQUESTS, _MIN_EMPTY_SECONDS = 20, 0.9
"""With these, an interval ends even if the canary has completed no request."""
_LIST_AFTER_ERROR_SECONDS = 5.0
"""Until then, the known pods are measured. The API server can be overloaded, and routes are more important."""
_MAX_INTERVAL_SECONDS = 10.0
_SLOW_SECONDS, _SLOW_PAUSE_SECONDS = 0.5, 10.0
"""A pod that fails this slowly is not read for a while, because reads of other pods wait for it."""
_MAX_LOST = 0.25
"""If more of stable's pods than this part cannot be read any more, the interval does not count: perhaps they fail."""


@dataclasses.dataclass(frozen=True, slots=True)
class Measurement:
    """What the pods of both versions served in the same ``seconds``. ``gateway``: what the gateways counted, if this is
    the better source."""

    canary: tuple[PodInterval, ...]
    stable: tuple[PodInterval, ...]
    seconds: float
    gateway: GatewayInterval | None = None

    @property
    def requests(self) -> tuple[float, float]:
        """Of canary and stable."""
        if self.gateway is not None:
            return self.gateway.canary.requests, self.gateway.stable.requests
        return _count(self.canary), _count(self.stable)


@dataclasses.dataclass(slots=True)
class _Version:
    """The pods of one version, and their counters at the beginning of the interval."""

    is_stable: bool
    pods: tuple[MeasuredPod, ...] = ()
    counters: dict[str, RequestCounters] = dataclasses.field(default_factory=dict)
    serving_since: dict[str, float] = dataclasses.field(default_factory=dict)
    unreadable: dict[str, str] = dataclasses.field(default_factory=dict)
    paused_until: dict[str, float] = dataclasses.field(default_factory=dict)
    readers: dict[str, PodCounter] = dataclasses.field(default_factory=dict)
    failed_at: float = float("-inf")
    """When a pod that could be read last restarted, or became unreadable or not ready."""

    @property
    def ready(self) -> list[MeasuredPod]:
        """Other pods get only probes."""
        return [pod for pod in self.pods if pod.is_ready]


class PodReader:
    """Keeps the pods of one revision of one canary, and their last counters."""

    def __init__(
        self, pods: protocols.PodClient | None, metrics: protocols.PodMetrics, gateways: GatewayReader | None = None
    ) -> None:
        """``pods`` is None if only gateways are read."""
        self._pods = pods
        self._metrics = metrics
        self._gateways = GatewayIntervals(gateways) if gateways is not None else None
        self._uses_gateways = False
        self.trusts_gateways = True
        """False while their counters can contain failures that another namespace causes."""
        self._canary, self._stable = _Version(is_stable=False), _Version(is_stable=True)
        self._began = 0.0
        self._listed_at = float("-inf")
        self._listed_for: object = None
        self._changed_at = 0.0
        self._list_failed = False
        self._listing: asyncio.Task[None] | None = None

    @property
    def unreadable(self) -> dict[str, str]:
        """Pods whose counters could not be read the last time, and why."""
        return self._canary.unreadable | self._stable.unreadable

    @property
    def pods(self) -> tuple[tuple[MeasuredPod, ...], tuple[MeasuredPod, ...]]:
        """Of canary and stable, including those that are not ready."""
        return self._canary.pods, self._stable.pods

    def canary_problem(self) -> str:
        """Why the requests of some canary pod are unknown. Empty if all are known."""
        return "" if self._uses_gateways else next(iter(self._canary.unreadable.values()), "")

    @property
    def has_lost_canary(self) -> bool:
        """Whether stable can be read, and the canary could be read only earlier."""
        is_lost = not self._canary.counters and self._canary.failed_at > 0
        return is_lost and bool(self._stable.counters) and not self._uses_gateways

    def begin_traffic(self) -> None:
        """Users reach the canary from now on. Its warm-up begins, and earlier requests do not count."""
        self._canary.serving_since, self._canary.counters, self._stable.counters = {}, {}, {}
        self._listed_for, self._began = None, 0.0

    def problem(self) -> str:
        """Why one version cannot be measured at all. Empty if both can."""
        if self._uses_gateways:
            return ""
        if self._pods is None:
            return (
                "the gateways cannot compare both versions: this needs requests and a Service for each of them, and no "
                "routes of other namespaces without consent"
            )
        for version, name in ((self._canary, "canary"), (self._stable, "stable")):
            if not version.pods:
                return f"not compared, because no pod of {name} runs"
            if not version.ready:
                return f"not compared, because no pod of {name} is ready"
            if not version.counters and version.unreadable:
                return f"no pod of {name} can be read: {next(iter(version.unreadable.values()))}"
        canary, stable = (sorted(_sources(version.counters.values())) for version in (self._canary, self._stable))
        if canary and stable and not set(canary) & set(stable):
            return f"different metrics: {', '.join(canary)} on canary, {', '.join(stable)} on stable"
        return ""

    @property
    def knows_pods(self) -> bool:
        """Whether both versions have pods that can be measured."""
        return bool(self._canary.pods and self._stable.pods)

    def count(self, max_pods: int) -> int:
        """How many pods the next measurement reads."""
        return min(len(self._canary.pods), max_pods) + min(len(self._stable.pods), max_pods)

    async def stop(self) -> None:
        if self._listing is not None:
            self._listing.cancel()
            await asyncio.gather(self._listing, return_exceptions=True)

    async def measure(
        self, canary: Canary, workloads: tuple[Workload | None, Workload | None], max_pods: int
    ) -> Measurement | None:
        """``workloads`` run the pods of canary and stable. None if there is nothing to compare yet.

        Raises ExternalError if the pods could not be listed. The interval goes on with the known pods.
        """
        await self._find_pods(canary, workloads)
        now = asyncio.get_running_loop().time()
        versions = (self._canary, self._stable)
        read = await asyncio.gather(*(self._read(version, version.ready[:max_pods]) for version in versions))
        pods = _comparable(
            *(self._intervals(version, found, now) for version, found in zip(versions, read, strict=True))
        )
        if _lost(self._stable):
            pods = [], []
        gateway = self._measure_gateways(canary, now, pods, len(read[0]))
        found = Measurement(tuple(pods[0]), tuple(pods[1]), now - self._began, gateway)
        is_known = gateway is not None or all(pods)
        is_enough = found.requests[1] >= _MIN_STABLE_REQUESTS and found.seconds >= _MIN_EMPTY_SECONDS
        if is_known and not all(found.requests) and not is_enough and found.seconds < _MAX_INTERVAL_SECONDS:
            # Without requests to both versions there is nothing to compare, so the interval goes on.
            for version, counters in zip(versions, read, strict=True):
                version.counters = counters | version.counters
            return None
        for version, counters in zip(versions, read, strict=True):
            # A pod that was not read now begins anew: its next counters would belong to two intervals.
            version.counters = counters
        if self._gateways is not None:
            self._gateways.begin()
        began, self._began = self._began, now
        return found if began and is_known else None

    def _measure_gateways(
        self, canary: Canary, now: float, pods: tuple[list[PodInterval], list[PodInterval]], readable: int
    ) -> GatewayInterval | None:
        """``readable``: how many canary pods could be read."""
        self._uses_gateways = False
        if self._gateways is None or not self.trusts_gateways:
            return None
        by_pods = _count(pods[0]) if all(pods) else None
        has_lost_pod = 0 < len(self._canary.unreadable) < readable
        found = self._gateways.measure(canary, now, by_pods, has_lost_pod=has_lost_pod)
        self._uses_gateways = found is not None
        return found

    async def _find_pods(self, canary: Canary, workloads: tuple[Workload | None, Workload | None]) -> None:
        """Lists the pods if they can have changed. Only the first list is waited for."""
        if self._pods is None:
            return
        now = asyncio.get_running_loop().time()
        versions = tuple(one.resource_version if one is not None else "" for one in workloads)
        if canary.own_workload is not None or not all(versions):
            versions += (canary.resource_version,)  # the status of a Rollout changes with its pods
        if versions != self._listed_for:
            self._changed_at = now
        if self._listing is None and now - self._listed_at >= self._list_pause(now, is_watched=all(workloads)):
            self._listed_at, self._listed_for = now, versions
            self._listing = asyncio.create_task(self._list(self._pods, canary, workloads), name=f"pods of {canary.ref}")
        if self._listing is not None and (self._listing.done() or not self._canary.pods):
            listing, self._list_failed = self._listing, True
            try:
                await listing
                self._list_failed = False
            finally:
                if listing.done():
                    self._listing = None

    def _list_pause(self, now: float, *, is_watched: bool) -> float:
        if self._list_failed:
            return _LIST_AFTER_ERROR_SECONDS
        if self._changed_at == now:
            return _LIST_AFTER_CHANGE_SECONDS
        if not self.knows_pods:
            growing = max(_LIST_MISSING_SECONDS, 4 * (self._listed_at - self._changed_at))
            return _LIST_IDLE_SECONDS if is_watched else min(growing, _LIST_IDLE_SECONDS)
        is_unsettled = now - self._canary.failed_at < _UNSETTLED_SECONDS
        return min(_LIST_AGAIN_SECONDS, _LIST_UNSETTLED_SECONDS) if is_unsettled else _LIST_AGAIN_SECONDS

    async def _list(
        self, pods: protocols.PodClient, canary: Canary, workloads: tuple[Workload | None, Workload | None]
    ) -> None:
        new = await pods.find_pods(canary, workloads[0], stable=False)
        old = await pods.find_pods(canary, workloads[1], stable=True) if new else ()
        for version, found in ((self._canary, new), (self._stable, old)):
            version.pods = found
            if any(not pod.is_ready and pod.name in version.counters for pod in found):
                version.failed_at = asyncio.get_running_loop().time()
            names = {pod.name for pod in version.ready}
            version.readers = {name: reader for name, reader in version.readers.items() if name in names}
            version.unreadable = {name: why for name, why in version.unreadable.items() if name in names}
            version.paused_until = {name: at for name, at in version.paused_until.items() if name in names}
            version.serving_since = {name: at for name, at in version.serving_since.items() if name in names}

    async def _read(self, version: _Version, pods: Sequence[MeasuredPod]) -> dict[str, RequestCounters]:
        answers = await asyncio.gather(*(self._read_pod(version, pod) for pod in pods))
        return {pod.name: answer for pod, answer in zip(pods, answers, strict=True) if answer is not None}

    async def _read_pod(self, version: _Version, pod: MeasuredPod) -> RequestCounters | None:
        now = asyncio.get_running_loop().time
        began = now()
        if began < version.paused_until.get(pod.name, 0.0):
            return None
        if (reader := version.readers.get(pod.name)) is None:
            reader = version.readers[pod.name] = PodCounter(self._metrics)
        try:
            counters = await reader.read(pod, began)
        except errors.ExternalError as error:
            if pod.name in version.counters:
                version.failed_at = began
            version.unreadable[pod.name] = str(error)
            if now() - began > _SLOW_SECONDS:
                version.paused_until[pod.name] = now() + _SLOW_PAUSE_SECONDS
            return None
        version.unreadable.pop(pod.name, None)
        version.failed_at = max(version.failed_at, reader.decreased_at)
        return counters

    @staticmethod
    def _intervals(version: _Version, read: dict[str, RequestCounters], now: float) -> list[PodInterval]:
        found, nodes = [], {pod.name: pod.node for pod in version.pods}
        for name, counters in read.items():
            before = version.counters.get(name)
            if before is not None and before.source != counters.source:
                # For example the first request of a sidecar: until then, only the application has metrics.
                version.counters[name] = before = counters
                version.serving_since.pop(name, None)
            if before is not None and counters.requests > before.requests:
                version.serving_since.setdefault(name, now)
            if before is not None:
                since = version.serving_since.get(name, now)
                found.append(PodInterval(name, counters.since(before), now - since, nodes.get(name, "")))
        return found


def _count(pods: Iterable[PodInterval]) -> float:
    return sum(pod.counters.requests for pod in pods)


def _sources(counters: Iterable[RequestCounters]) -> set[str]:
    return {name for one in counters for name in one.source.split(SOURCE_SEPARATOR)}


def _comparable(canary: list[PodInterval], stable: list[PodInterval]) -> tuple[list[PodInterval], list[PodInterval]]:
    """The pods with the metric that most of stable's pods have and the canary has, too."""
    offered = _sources(pod.counters for pod in canary)
    common = Counter(name for pod in stable for name in sorted(_sources([pod.counters]) & offered))
    source = common.most_common(1)[0][0] if common else None
    return ([pod for pod in canary if source in _sources([pod.counters])],
            [pod for pod in stable if source in _sources([pod.counters])])  # fmt: skip


def _lost(version: _Version) -> bool:
    lost = sum(name in version.unreadable for name in version.counters)
    return lost > _MAX_LOST * len(version.counters)
