"""Reads request counters at intervals, from the pods of a canary and from gateways."""

import asyncio
import dataclasses
import math
from collections import Counter
from collections.abc import Iterable
from typing import NamedTuple

from daemon.cluster.store import Store
from daemon.detection.policy import sample_time, sight
from daemon.detection.policy.pacing import read_cost
from daemon.detection.protocols import PodClient, PodMetrics
from daemon.detection.sampling.cpu_meter import metered
from daemon.detection.sampling.gateway_reader import (
    GatewayIntervals,
    GatewayReader,
    declares_grpc,
    find_counted_routes,
    find_namesake,
    has_foreign_routes,
)
from daemon.detection.sampling.route_coverage import (
    Coverage,
    as_bypassed,
    as_unclear,
    binds_every_caller,
    find_coverage,
)
from daemon.detection.sampling.subset_counters import find_subsets
from daemon.detection.sampling.version_reader import VersionReader
from daemon.model.canary import Canary, Workload
from daemon.model.coverage import Fault
from daemon.model.measurements import SOURCE_SEPARATOR, GatewayInterval, MeasuredPod, PodInterval, RequestCounters
from daemon.monitoring.request_metrics.families import ISTIO
from daemon.traffic.ownership import has_consent
from daemon.util import errors

_LIST_AGAIN_SECONDS = 60.0
_LIST_AFTER_CHANGE_SECONDS = 1.0
_LIST_MISSING_SECONDS = 5.0
"""The first pause between two lists while a version has no pods, and no workload tells when this changes. It grows up
to ``_LIST_IDLE_SECONDS``."""
_LIST_IDLE_SECONDS = 900.0
_LIST_UNSETTLED_SECONDS = 1.5
"""The pause between two lists after a canary pod has failed. A restart does not always change the workload."""
_UNSETTLED_SECONDS = 30.0
"""For so long after a canary pod has failed, the pods are listed every ``_LIST_UNSETTLED_SECONDS``."""
_LISTED_PODS_PER_SECOND = 20.0
"""Without a sign of a change, at most so many pods are listed per second, so a large workload is listed less often."""
_LIST_AFTER_ERROR_SECONDS = 5.0
"""The pause after a failed list, in which the known pods are measured. The API server can be overloaded, and routes are
more important."""
_LIST_STABLE_SECONDS = 30.0
"""The pause between two lists of stable, while neither a workload nor a canary pod changes."""
_FRESH_SECONDS = 1.0
"""An interval ends no later than this after its last answer, however long that has waited for its turn."""
_WAIT_SECONDS = 1.2
"""How long a measurement waits for the pods. Later answers are part of a later measurement."""
_WAIT_BESIDE_GATEWAYS_SECONDS = 0.15
"""How long a measurement waits for the pods if gateways are read too."""


@dataclasses.dataclass(frozen=True, slots=True)
class Measurement:
    """What the pods of both versions served in the same ``seconds``. ``gateway``: what the gateways counted."""

    canary: tuple[PodInterval, ...]
    stable: tuple[PodInterval, ...]
    seconds: float
    gateway: GatewayInterval | None = None
    pod_seconds: float | None = None
    """The time of ``canary`` and ``stable``. Pods can be read less often than gateways, and are then missing in the
    measurements between."""
    pods_began_at: float = dataclasses.field(default=math.inf, compare=False)
    """From when the pods have counted, in the time of the event loop. Infinite if they are missing."""
    gateways_began_at: float = dataclasses.field(default=math.inf, compare=False)
    """From when the gateways have counted, in the time of the event loop. Infinite if they are missing."""

    @property
    def requests(self) -> tuple[float, float]:
        """The requests of canary and stable, each by the source that has counted more."""
        canary = _count(self.canary)
        stable = _count(self.stable)
        if self.gateway is None:
            return canary, stable
        return max(canary, self.gateway.canary.requests), max(stable, self.gateway.stable.requests)


class _Round(NamedTuple):
    """The counters of the pods of both versions at one moment."""

    at: float
    canary: dict[str, RequestCounters]
    stable: dict[str, RequestCounters]
    ended_at: float


class _Choice(NamedTuple):
    """How many pods of each version a round reads at most."""

    canary: int
    stable: int
    takes_turns: bool = False


class PodReader:
    """Keeps the pods of one revision of one canary, and their last counters."""

    def __init__(
        self,
        pods: PodClient | None,
        metrics: PodMetrics,
        gateways: GatewayReader | None,
        *,
        pod_states: PodClient | None = None,
    ) -> None:
        """``pods`` is None if only gateways are read. Then ``pod_states`` lists the pods, if that is permitted."""
        self._pods = pods or pod_states
        self.reads_pods = pods is not None
        self._gateways = GatewayIntervals(gateways) if gateways is not None else None
        self._uses_gateways = False
        self._coverage = Coverage()
        self._binds_callers = False
        self.has_detour = False
        """Whether callers can avoid the weights through a Service that selects only stable, for
        ``TrafficSplit.has_detour``."""
        self._is_grpc_declared = False
        self.trusts_gateways = True
        """Whether the counters of the gateways count. False while they can contain failures that another namespace
        causes."""
        self._canary = VersionReader(metrics)
        self._stable = VersionReader(metrics)
        self.share = read_cost.ACTING_SHARE
        """The share of each pod's time that its answers can take."""
        self.list_seconds = math.inf
        """The pause between two lists of the pods, if their states must be fresh."""
        self.follows_service = False
        """Whether stable is read without a canary pod too, for the comparison of the service with its past."""
        self.last_round: _Round | None = None
        self.has_listed = False
        """Whether the pods have been listed once. Until then, ``pods`` says nothing."""
        self._began = self._pods_began = 0.0
        self._read_at = -math.inf
        self._cost = 0.0
        self._reading: asyncio.Task[None] | None = None
        self._round: _Round | None = None
        """The latest round, until it is part of a measurement."""
        self._measured_round: _Round | None = None
        self._not_before = -math.inf
        self._are_pods_comparable = False
        self._listed_at = self._stable_listed_at = -math.inf
        self._listed_for: object = None
        self.listed_stable: Workload | None = None
        """The workload to which the listed pods of stable belong."""
        self._changed_at = 0.0
        self._list_failed = False
        self._listing: asyncio.Task[None] | None = None

    @property
    def unreadable(self) -> dict[str, str]:
        """Pods whose counters could not be read the last time, and why."""
        return self._canary.unreadable | self._stable.unreadable

    @property
    def pods(self) -> tuple[tuple[MeasuredPod, ...], tuple[MeasuredPod, ...]]:
        """The pods of canary and stable, including those that are not ready."""
        return self._canary.pods, self._stable.pods

    @property
    def are_pods_outdated(self) -> bool:
        """Whether the last list of the pods has failed, or hangs."""
        waited = asyncio.get_running_loop().time() - self._listed_at
        is_listing = self._listing is not None and not self._listing.done()
        return self._list_failed or (is_listing and waited > _LIST_AFTER_ERROR_SECONDS)

    @property
    def stable_listed_at(self) -> float:
        """When the last successful list of stable's pods began, in the time of the event loop."""
        return self._stable_listed_at

    @property
    def versions(self) -> tuple[VersionReader, VersionReader]:
        """The readers of canary and stable."""
        return self._canary, self._stable

    @property
    def uses_gateways(self) -> bool:
        """Whether the last measurement has compared the counters of gateways."""
        return self._uses_gateways

    @property
    def is_weight_binding(self) -> bool:
        """Whether the weights bind every caller, and stable is read at Istio's sidecars. Only a sidecar tells which
        requests come from other sidecars."""
        return self._binds_callers and _sources(self._stable.counters.values()) == {ISTIO.counter}

    @property
    def gateways(self) -> GatewayIntervals | None:
        return self._gateways

    def follow_routes(self, store: Store, canary: Canary) -> None:
        """Reads from the routes under which names the gateways count, and whether their counters can be trusted."""
        if self._gateways is not None:
            self.trusts_gateways = not has_foreign_routes(store, canary)
            routes = self._gateways.routes = find_counted_routes(store, canary)
            self._gateways.subsets = find_subsets(
                canary, (store.workload(canary), store.stable_workload(canary)), routes
            )
        self._is_grpc_declared = declares_grpc(store, canary)
        if self.list_seconds < math.inf:
            self._follow_neighbors(store, canary)

    def _follow_neighbors(self, store: Store, canary: Canary) -> None:
        """Finds out what other routes and Services mean for the counters. It reads more than the canary's own objects,
        so it is only for canaries whose state must be fresh."""
        backends = canary.backends
        both = backends.of_both_versions
        routes = [one for one in store.routes_to(both) if has_consent(one, both, store.grants)]
        self._coverage = find_coverage(routes, backends)
        self._binds_callers = binds_every_caller(routes, backends)
        self.has_detour = self._binds_callers and _has_stable_service(store, canary)
        if self._gateways is not None:
            self._gateways.coverage = self._coverage
            self._gateways.namesake = find_namesake(store, canary)

    def canary_problem(self) -> str:
        """Why the requests of some canary pod are unknown. Empty if all are known."""
        return "" if self._uses_gateways else next(iter(self._canary.unreadable.values()), "")

    def begin_traffic(self) -> None:
        """Notes that users reach the canary from now on. Its warm-up begins, and earlier requests do not count."""
        self._canary.serving_since = {}
        self._canary.counters = {}
        self._stable.counters = {}
        self._listed_for = None
        self._began = 0.0
        self._round = None
        if self._gateways is not None:
            self._gateways.reset()

    def ignore_reads_before(self, at: float) -> None:
        """Lets no interval begin with a read that began before ``at``, also if its answer is still to come."""
        self._not_before = at
        if self._gateways is not None:
            self._gateways.not_before = at

    def problem(self) -> str:
        """Why one version cannot be measured at all. Empty if both can."""
        if self._uses_gateways:
            return ""
        if not self.reads_pods:
            return (
                "the gateways cannot compare both versions: this needs requests to each of them, and no "
                "routes of other namespaces without consent"
            )
        for version, name in ((self._canary, "canary"), (self._stable, "stable")):
            if not version.pods:
                return f"not compared, because no pod of {name} runs"
            if not version.ready:
                return f"not compared, because no pod of {name} is ready"
            if not version.counters and version.unreadable:
                return f"no pod of {name} can be read: {next(iter(version.unreadable.values()))}"
        return self.describe_mismatch()

    def describe_mismatch(self) -> str:
        """Names the metrics of both versions if their pods have no counter in common. Empty otherwise."""
        canary, stable = (sorted(_sources(version.counters.values())) for version in (self._canary, self._stable))
        if canary and stable and not set(canary) & set(stable):
            return f"different metrics: {', '.join(canary)} on canary, {', '.join(stable)} on stable"
        return ""

    @property
    def knows_pods(self) -> bool:
        """Whether both versions have pods that can be measured."""
        return bool(self._canary.pods and self._stable.pods)

    @property
    def pause(self) -> float:
        """The seconds between two reads of the pods that the cost of their answers demands."""
        return read_cost.pause_after(self._cost, self.share)

    @property
    def is_reading(self) -> bool:
        """Whether pods have yet to answer."""
        return self._reading is not None and not self._reading.done()

    @property
    def has_late_answers(self) -> bool:
        """Whether pods have answered after the last measurement had ended."""
        return self._reading is not None and self._reading.done()

    async def stop(self) -> None:
        tasks = [task for task in (self._listing, self._reading) if task is not None]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def measure(
        self,
        canary: Canary,
        workloads: tuple[Workload | None, Workload | None],
        max_pods: int,
        *,
        stable_pods: int | None = None,
        takes_turns: bool = False,
        is_silence_near: bool = False,
    ) -> Measurement | None:
        """Returns what both versions have served since the last measurement, or None if there is nothing to compare
        yet.

        ``workloads`` run the pods of canary and stable. It reads ``max_pods`` of each version, unless ``stable_pods``
        is given. With 0, it takes only the answers that have arrived. With ``takes_turns``, later calls read the other
        pods of the canary.

        Raises ExternalError if the pods could not be listed. The interval goes on with the known pods.
        """
        await self._find_pods(canary, workloads)
        choice = _Choice(max_pods, max_pods if stable_pods is None else stable_pods, takes_turns)
        await self._read_pods(choice, self._patience)
        has_news = self.last_round is not self._measured_round or (self._gateways and self._gateways.has_news)
        self._measured_round = self.last_round
        return self._end_interval(canary, is_silence_near=is_silence_near) if has_news else None

    def _end_interval(self, canary: Canary, *, is_silence_near: bool) -> Measurement | None:
        read = self._round
        now = asyncio.get_running_loop().time()
        answered_at = max((source.ended_at for source in (read, self._gateways) if source is not None), default=now)
        if answered_at > self._began:
            now = min(now, answered_at + _FRESH_SECONDS)

        pods = self._compare_pods(read) if read is not None else ([], [])
        gateway = self._measure_gateways(canary, now)
        if gateway is None and read is None and self._began and self._are_pods_comparable:
            return None

        pod_seconds = read.at - self._pods_began if read is not None and all(pods) else None
        seconds = pod_seconds if gateway is None and pod_seconds else now - self._began
        found = Measurement(
            canary=tuple(pods[0]),
            stable=self._mark_bypassed(canary, pods[1]),
            seconds=seconds,
            gateway=gateway,
            pod_seconds=pod_seconds,
            pods_began_at=self._pods_began if all(pods) else math.inf,
            gateways_began_at=self._gateways.began_at if self._gateways and gateway else math.inf,
        )

        is_known = bool(self._began) and (gateway is not None or all(pods))
        is_enough = sample_time.ends_interval(*found.requests, found.seconds, is_silence_near=is_silence_near)
        goes_on = is_known and not is_enough
        if read is not None:
            self._keep_counters(read, goes_on=goes_on and all(pods))
        if goes_on:
            return None

        if self._gateways is not None:
            self._gateways.begin()
        self._began = now
        return self._mark_unclear(canary, found) if is_known else None

    async def read_all(self, canary: Canary, workloads: tuple[Workload | None, Workload | None], max_pods: int) -> None:
        """Updates ``last_round``, and compares nothing. Raises ExternalError if the pods could not be listed."""
        await self._find_pods(canary, workloads)
        await self._read_pods(_Choice(max_pods, max_pods), _WAIT_SECONDS)
        if self._round is not None:
            self._keep_counters(self._round, goes_on=False)

    def _mark_unclear(self, canary: Canary, found: Measurement) -> Measurement:
        """Marks the canary's requests as unclear at each source that would not show exceptions, or the errors of gRPC
        calls. Such a source is no evidence of health."""
        marked = (
            dataclasses.replace(pod, counters=as_unclear(pod.counters)) if pod.counters.hides_exceptions else pod
            for pod in found.canary
        )
        found = dataclasses.replace(found, canary=tuple(marked))

        sent = found.gateway
        if not (self._is_grpc_declared or self._coverage.hides_grpc_status or (sent and sent.stable.unclear)):
            return found
        by_gateway = self._gateways.list_stable(canary) if self._gateways is not None else []
        if not sight.speaks_grpc(by_gateway, (), is_declared=True):
            return found

        def mark(pod: PodInterval) -> PodInterval:
            shows_errors = Fault.ERRORS in sight.see_at_pods(pod.counters, is_grpc=True)
            return pod if shows_errors else dataclasses.replace(pod, counters=as_unclear(pod.counters))

        if sent is not None and Fault.ERRORS not in sight.see_at_proxy(sight.add_up_gateways(by_gateway), is_grpc=True):
            sent = dataclasses.replace(sent, canary=as_unclear(sent.canary))
        return dataclasses.replace(found, canary=tuple(map(mark, found.canary)), gateway=sent)

    def _mark_bypassed(self, canary: Canary, stable: list[PodInterval]) -> tuple[PodInterval, ...]:
        """Marks the requests of stable as bypassed if they can have gone around the weights. Such requests do not show
        how many the canary must get."""
        can_bypass = self._coverage.has_stable_rule
        if self._coverage.is_only_at_gateways and not can_bypass:
            has_gateway = self._gateways is not None and bool(self._gateways.find_sources(canary))
            can_bypass = has_gateway or any(pod.has_sidecar for pod in self._stable.pods)
        if not can_bypass:
            return tuple(stable)
        return tuple(dataclasses.replace(pod, counters=as_bypassed(pod.counters)) for pod in stable)

    @property
    def is_round_due(self) -> bool:
        """Whether the pods can afford another read."""
        if not self.reads_pods or self._reading is not None:
            return False
        return not self.pause or asyncio.get_running_loop().time() >= self._read_at + self.pause

    async def _read_pods(self, choice: _Choice, patience: float) -> None:
        """Starts a round if the pods can afford one. A pod that hangs delays neither the gateways nor the lists."""
        if choice.canary and self.is_round_due:
            self._reading = asyncio.create_task(metered(self._read_round, choice), name="counters of pods")
            await asyncio.wait([self._reading], timeout=patience)
        if self._reading is not None and self._reading.done():
            reading = self._reading
            self._reading = None
            reading.result()

    @property
    def _patience(self) -> float:
        return _WAIT_SECONDS if self._gateways is None else _WAIT_BESIDE_GATEWAYS_SECONDS

    async def _read_round(self, choice: _Choice) -> None:
        now = asyncio.get_running_loop().time
        self._read_at = now()
        stable_pods = choice.stable if self._canary.pods or self.follows_service else 0
        canary, stable = await asyncio.gather(
            self._canary.read(choice.canary, self.share, paid=math.inf, takes_turns=choice.takes_turns),
            self._stable.read(stable_pods, self.share, paid=self._cost),
        )
        self._cost = read_cost.cost_of_round(self._canary.costs(choice.canary), self._stable.costs(choice.stable))
        if ISTIO.counter in _sources(stable.values()):
            canary = self._canary.stand_in_for_sidecars(canary)
        self.last_round = _Round(self._read_at, canary, stable, now())
        self._round = self.last_round if self._read_at >= self._not_before else None

    def _compare_pods(self, read: _Round) -> tuple[list[PodInterval], list[PodInterval]]:
        pods = _comparable(self._canary.intervals(read.canary, read.at), self._stable.intervals(read.stable, read.at))
        self._are_pods_comparable = all(pods) and not self._stable.has_lost_many
        return pods if self._are_pods_comparable else ([], [])

    def _keep_counters(self, read: _Round, *, goes_on: bool) -> None:
        for version, counters in ((self._canary, read.canary), (self._stable, read.stable)):
            # A pod that was not read now begins anew: its next counters would belong to two intervals.
            version.counters = counters | version.counters if goes_on else counters
        if not goes_on:
            self._round = None
            self._pods_began = read.at

    def _measure_gateways(self, canary: Canary, now: float) -> GatewayInterval | None:
        self._uses_gateways = False
        if self._gateways is None:
            return None
        if not self.trusts_gateways:
            self._gateways.reset()
            return None
        readable = self._canary.counters.keys() - self._canary.unreadable.keys()
        has_lost_pod = 0 < len(self._canary.unreadable) < len(readable)
        found = self._gateways.measure(canary, now, has_lost_pod=has_lost_pod)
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

        if self._listing is None and now - self._listed_at >= self._list_pause(now, workloads):
            has_changed = versions != self._listed_for or self._list_failed
            is_first = self._listed_at == -math.inf
            self._listed_at = now
            self._listed_for = versions
            self._listing = asyncio.create_task(
                metered(self._list, self._pods, canary, workloads, has_changed=has_changed),
                name=f"pods of {canary.ref}",
            )
            if not self._canary.pods:
                await asyncio.wait([self._listing], timeout=None if is_first else self._patience)

        if self._listing is not None and self._listing.done():
            listing = self._listing
            self._listing = None
            self._list_failed = listing.exception() is not None
            if isinstance(listing.exception(), errors.Rejected) and not self.reads_pods and not self.has_listed:
                self._pods = None
            else:
                listing.result()

    def _list_pause(self, now: float, workloads: tuple[Workload | None, Workload | None]) -> float:
        if self._list_failed:
            return _LIST_AFTER_ERROR_SECONDS
        if self._changed_at == now:
            return _LIST_AFTER_CHANGE_SECONDS
        fresh = max(self.list_seconds, sum(map(len, self.pods)) / _LISTED_PODS_PER_SECOND)
        if not self.knows_pods:
            growing = max(_LIST_MISSING_SECONDS, 4 * (self._listed_at - self._changed_at))
            idle = _LIST_IDLE_SECONDS if all(workloads) else min(growing, _LIST_IDLE_SECONDS)
            # A pod that starts and never gets ready does not change its workload.
            return min(idle, fresh) if any(workloads) else idle
        is_unsettled = now - self._canary.failed_at < _UNSETTLED_SECONDS
        return min(_LIST_AGAIN_SECONDS, fresh, _LIST_UNSETTLED_SECONDS if is_unsettled else math.inf)

    async def _list(
        self,
        pods: PodClient,
        canary: Canary,
        workloads: tuple[Workload | None, Workload | None],
        *,
        has_changed: bool,
    ) -> None:
        new = await pods.find_pods(canary, workloads[0], stable=False)

        # The workload of stable tells when its readiness changes. Its crashes matter when the canary has some, too.
        now = asyncio.get_running_loop().time()
        has_trouble = bool(self._stable.unreadable) or any(pod.crashes or not pod.is_ready for pod in new)
        is_due = bool(new) and (
            has_trouble or workloads[1] is None or now - self._stable_listed_at >= _LIST_STABLE_SECONDS
        )
        if is_due or new != self._canary.pods or has_changed or not canary.is_under_analysis:
            self._stable.set_pods(await pods.find_pods(canary, workloads[1], stable=True))
            self._stable_listed_at = now
            self.listed_stable = workloads[1]

        if not canary.is_under_analysis:
            # Between releases, both lists of a Rollout have the same pods.
            stable = {pod.name for pod in self._stable.pods}
            new = tuple(pod for pod in new if pod.name not in stable)
        self._canary.set_pods(new)
        self.has_listed = True


def _has_stable_service(store: Store, canary: Canary) -> bool:
    """Whether a Service selects the pods of stable, but not those of the canary."""
    if any(backend.key not in canary.backends.mixed_services for backend in canary.backends.stable):
        return True
    new, old = (one.labels if one else {} for one in (store.workload(canary), store.stable_workload(canary)))
    return any(one.selects(old) and not one.selects(new) for one in store.services(canary.workload_namespace).values())


def _count(pods: Iterable[PodInterval]) -> float:
    return sum(pod.counters.requests for pod in pods)


def _sources(counters: Iterable[RequestCounters]) -> set[str]:
    return {*one.source.split(SOURCE_SEPARATOR) for one in counters}


def _comparable(canary: list[PodInterval], stable: list[PodInterval]) -> tuple[list[PodInterval], list[PodInterval]]:
    """The pods with the metric that most of stable's pods have and the canary has, too."""
    offered = _sources(pod.counters for pod in canary)
    common = Counter(*sorted(_sources([pod.counters]) & offered) for pod in stable)
    source = common.most_common(1)[0][0] if common else None
    return (
        [pod for pod in canary if source in _sources([pod.counters])],
        [pod for pod in stable if source in _sources([pod.counters])],
    )
