"""Proves that no traffic reaches a rolled-back canary, and checks that Prometheus has the metrics for the proof.

An informer can miss changes without an error. Therefore every replica also reads the routes from the API server during
the whole rollback. Only the leader proves. All of this runs beside the passes, so a slow Prometheus delays only the
proof (invariant 2). A failed read proves nothing (invariant 8).
"""

import asyncio
import contextlib
import dataclasses
import datetime
from collections.abc import Awaitable, Callable, Sequence

from daemon.cluster.burst import AlertBurst
from daemon.cluster.policy import empty_routes
from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.canary import Canary, CanaryRef
from daemon.model.decision import UNKNOWN_PREFIX, UNWATCHED_ROUTES, has_no_pods
from daemon.model.route import Route, RouteStatus, describe_session_paths, describe_shared_paths
from daemon.model.snapshot_parts import ZeroFacts, ZeroProof
from daemon.rollback.live_reader import LiveReader
from daemon.rollback.policy.active_rollback import ProofBlocked, Raised
from daemon.rollback.protocols import TrafficMetrics
from daemon.rollback.reconcile_state import ReconcileState, ReconcileStates
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.routing import routes
from daemon.util import errors, system
from daemon.util.parsing.lenient import at, sequence, text

_START_POLL_SECONDS = 1.0
"""The longest pause between two reads before the routes are at 0. The window begins only when this task observes them
at 0."""
_LAST_REQUEST_RANGE = datetime.timedelta(minutes=5)
"""Time before the rollback in which the last request to the canary is searched."""
_COUNTED_PART = 0.25
"""The pods must count no request for this part of the window."""
_ONLY_ROUTES = "only the routes were read: no metrics show that the requests have stopped"
_UNREAD_AFTER_REQUESTS = "the canary's pods still got requests when they could last be read"

type _CountRequests = Callable[[Canary, float], Awaitable[float | None]]
"""The requests that the canary's pods get in the next seconds. ``None`` if their counters cannot be read."""


@dataclasses.dataclass(frozen=True, slots=True)
class ProofTiming:
    """The times of the proof, in seconds."""

    window: float = 12.0
    """For this time, all routes must be at 0 without a break. The mesh needs it to apply them."""
    read_interval: float = 1.0
    read_interval_after_proof: float = 5.0


@dataclasses.dataclass(frozen=True, slots=True)
class _Traffic:
    """What the pods and Prometheus show about the canary's requests."""

    statements: tuple[str, ...] = ()
    """The statements about the requests that become part of the proof."""
    has_stopped: bool = False
    problem: str = ""
    """Why the requests have not stopped, or why that is unknown although Prometheus should have the data."""
    has_requests: bool = False
    is_measured: bool = False
    """Whether the pods have counted no request. That time is too short to overrule a gateway or to close an unread
    path."""


def _zero(state: ReconcileState) -> ZeroFacts:
    return state.rollback.zero if state.rollback is not None else ZeroFacts()


def describe_paths_to_pods(store: Store, canary: Canary, statuses: Sequence[RouteStatus]) -> str:
    """The paths that reach the canary at 0% for as long as it has pods. A controller separates its own backends."""
    mixed = [] if canary.has_controller else empty_routes.find_mixed(store.destinations(canary))
    return describe_shared_paths(statuses) or ", ".join(mixed or _list_shared_parents(store, canary))


def _list_shared_parents(store: Store, canary: Canary) -> list[str]:
    """The Services that are parents of the canary's routes and also select its pods. Callers without a proxy ignore the
    route of a Service, and so does Linkerd if it has a ServiceProfile."""
    workload = store.workload(canary)
    services = store.services(canary.workload_namespace)
    if workload is None or workload.name == canary.stable_workload:
        return []
    names = {
        text(at(parent, "name"))
        for route in store.own_routes(canary)
        for parent in sequence(route.spec.get("parentRefs"))
        if (at(parent, "kind"), at(parent, "namespace") or route.ref.namespace) == ("Service", workload.namespace)
    }
    return [f"Service {name}" for name in sorted(names & services.keys()) if services[name].selects(workload.labels)]


class ZeroProver:
    """Proves that no request reaches a rolled-back canary. It runs one task for each active rollback, which ends with
    the rollback."""

    def __init__(
        self,
        *,
        store: Store,
        states: ReconcileStates,
        snapshots: SnapshotBuilder,
        live: LiveReader,
        traffic_metrics: TrafficMetrics | None,
        clock: system.Clock,
        enqueue: Callable[[CanaryRef], None],
        leader: protocols.LeaderStatus,
        timing: ProofTiming,
        namespaces: Sequence[str] = (),
        burst: AlertBurst,
        count_requests: _CountRequests | None,
    ) -> None:
        """``enqueue`` requests a pass, which writes the proof. ``namespaces`` are those with informers, or empty for
        all."""
        self._store = store
        self._states = states
        self._snapshots = snapshots
        self._live = live
        self._traffic_metrics = traffic_metrics
        self._count_requests = count_requests
        self._clock = clock
        self._enqueue = enqueue
        self._leader = leader
        self._timing = timing
        self._burst = burst
        self._namespaces = tuple(namespaces)
        self._tasks: dict[CanaryRef, asyncio.Task[None]] = {}
        self._zero_observed: dict[CanaryRef, tuple[datetime.datetime, float]] = {}
        """Since when the routes of each canary are at 0, and the time of the event loop when that was observed: a wall
        clock can jump."""
        self._last_counts: dict[CanaryRef, float] = {}
        """The requests that the canary's pods had counted at the last read that succeeded."""

    def start(self, ref: CanaryRef) -> None:
        """Starts the task if the canary has an active rollback. Called after every pass."""
        state = self._states.get(ref)
        if state is None or state.request is None or state.request.dry_run or ref in self._tasks:
            return
        task = asyncio.get_running_loop().create_task(self._work(ref), name=f"zero proof {ref}")
        self._tasks[ref] = task
        task.add_done_callback(lambda _: self._remove(ref))

    def _remove(self, ref: CanaryRef) -> None:
        self._tasks.pop(ref, None)
        self._zero_observed.pop(ref, None)
        self._last_counts.pop(ref, None)

    async def stop(self) -> None:
        tasks = list(self._tasks.values())
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def _work(self, ref: CanaryRef) -> None:
        while True:
            state = self._states.get(ref)
            canary = self._store.canary(ref)
            if state is None or state.request is None or canary is None:
                return
            proved = _zero(state).proof is not None or self._has_recorded_proof(state)
            await asyncio.sleep(
                self._timing.read_interval_after_proof if proved else self._seconds_until_next_read(state)
            )
            await self._burst.wait()
            with contextlib.suppress(errors.ExternalError):
                for route in self._find_routes(canary, state):
                    await self._live.read_route(route.ref)  # a raised weight starts a pass
                if not proved and self._leader.is_leading:
                    await self._prove(ref, canary, state)

    def _has_recorded_proof(self, state: ReconcileState) -> bool:
        name = state.record_name
        records = self._store.records(state.ref)
        return any(record.name == name and record.timeline.proved_at is not None for record in records)

    def _seconds_until_next_read(self, state: ReconcileState) -> float:
        """The time until the routes are read again: the interval, or less if the window ends earlier."""
        seconds = self._seconds_at_zero(state)
        if seconds is None:
            return min(self._timing.read_interval, _START_POLL_SECONDS)
        left = self._timing.window - seconds
        if left <= 0:
            return self._timing.read_interval / 2
        return min(self._timing.read_interval, left + 0.001)

    def _seconds_at_zero(self, state: ReconcileState) -> float | None:
        """Returns for how long all routes have been at zero without a break. ``None`` if they are not."""
        since = _zero(state).since
        if since is None:
            return None
        now = asyncio.get_running_loop().time()
        observed = self._zero_observed.get(state.ref)
        if observed is None or observed[0] != since:
            observed = self._zero_observed[state.ref] = (since, now)
        return now - observed[1]

    def _find_routes(self, canary: Canary, state: ReconcileState) -> list[Route]:
        """The routes to read for the proof. They include those without a path to the canary, because the rollback has
        replaced their backend."""
        name = state.record_name
        originals = [*one.originals for one in self._store.records(canary.ref) if one.name == name]
        found = (*self._store.routes(canary), *self._store.replaced_routes(originals))
        return sorted({route.ref: route for route in found}.values(), key=lambda route: route.ref)

    async def _prove(self, ref: CanaryRef, canary: Canary, state: ReconcileState) -> None:
        await self._update_zero_since(state)
        canary = self._store.canary(ref) or canary
        since = _zero(state).since
        seconds = self._seconds_at_zero(state)
        if seconds is None or seconds < self._timing.window:
            return

        shared = describe_paths_to_pods(self._store, canary, self._snapshots.route_statuses(canary))
        has_pods = not (has_no_pods(self._store.workload(canary)) or controller_of(canary).reports_no_pods(canary))
        if shared and has_pods:
            state.apply(ProofBlocked(f"{shared}: the Service also selects the canary's pods, until they are gone"))
            return

        pending = "" if canary.is_drill else self._describe_pending_routes(canary)  # no gateway serves a drill
        traffic = await self._find_evidence(canary, state, has_pods=has_pods)
        if has_pods and not traffic.has_stopped and not self._store.routes_known(canary):
            unread = self._store.unread_paths(canary)
            state.apply(ProofBlocked(f"Pullback cannot read the routes of {unread}, and the canary still has pods"))
            return
        sticky = describe_session_paths(self._snapshots.route_statuses(canary))
        if has_pods and not traffic.has_stopped and sticky:
            remedy = "until its pods are gone" if canary.has_controller else "until you remove it from that rule"
            state.apply(ProofBlocked(f"{sticky} keeps sessions with the canary at weight 0, {remedy}"))
            return

        # If the requests have stopped, the proxies have applied the routes, whatever the gateway reports.
        unapplied = "" if traffic.has_stopped or not has_pods else pending or await self._describe_propagation(seconds)
        state.apply(ProofBlocked("; ".join(filter(None, (pending or unapplied, traffic.problem)))))
        # The routes or the leadership can have changed while Prometheus answered.
        await self._update_zero_since(state)
        if unapplied or traffic.problem or _zero(state).since != since or not self._leader.is_leading:
            return

        statements = [self._describe_routes(canary, state, seconds)]
        statements += [f"the canary has no pods, so {shared} reaches stable pods only"] if shared else []
        statements += [f"not confirmed as active: {pending}"] if pending else []
        statements += traffic.statements
        statements += [_ONLY_ROUTES] if has_pods and not (traffic.has_stopped or traffic.is_measured) else []
        if not traffic.has_stopped:
            statements += self._describe_unknown_routes(canary)
        statements += [f"{UNKNOWN_PREFIX} the sessions that {sticky} keeps with the canary"] if sticky else []
        if canary.referenced_pods:  # no route and no abort takes their requests, so waiting would prove nothing
            statements.append(f"{UNKNOWN_PREFIX} requests to the pods of Deployment {canary.workload}, which stay")
        state.apply(ZeroProof(self._clock.now(), tuple(statements)))
        self._enqueue(ref)

    async def _update_zero_since(self, state: ReconcileState) -> None:
        """Ends the time at zero if a route is raised, also while the canary's pass waits for a write."""
        await self._store.wait_for_updates(state.ref)
        canary = self._store.canary(state.ref)
        if canary is None or not all(status.at_zero for status in self._snapshots.route_statuses(canary)):
            state.apply(Raised())

    # -- requests

    async def _find_evidence(self, canary: Canary, state: ReconcileState, *, has_pods: bool) -> _Traffic:
        """Collects what the pods and Prometheus show about the canary's requests.

        A canary without pods gets no requests. Otherwise, requests that any source shows prevent the proof.
        """
        traffic = await self._observe_traffic(canary, state)
        if not has_pods:
            is_stated = canary.referenced_pods or not self._store.routes_known(canary)
            return traffic if traffic.has_stopped else _Traffic(() if is_stated else ("the canary has no pods",))
        if self._count_requests is None or traffic.has_requests:
            return traffic
        seconds = _COUNTED_PART * self._timing.window
        count = await self._count_requests(canary, seconds)
        if count is None:
            # Requests at 0% have contradicted the routes and Prometheus, so only the pods can show their end.
            return _Traffic(problem=_UNREAD_AFTER_REQUESTS) if self._last_counts.get(canary.ref) else traffic
        self._last_counts[canary.ref] = count
        if count:
            problem = f"the canary's pods still get requests: {count:.0f} in {seconds:g} s"
            return _Traffic(problem=problem, has_requests=True)
        statements = (f"the canary's pods have counted no request for {seconds:g} s", *traffic.statements)
        return _Traffic(statements, has_stopped=traffic.has_stopped, is_measured=True)

    async def _observe_traffic(self, canary: Canary, state: ReconcileState) -> _Traffic:
        metrics = self._traffic_metrics
        if metrics is None or not metrics.has_canary_metrics(canary):
            return _Traffic()
        try:
            rate = await metrics.read_canary_rate(canary)
            if rate == 0:
                last = await self._describe_last_request(canary, metrics, state)
                return _Traffic(("Prometheus: the canary's request rate is 0", *last), has_stopped=True)
            workload = self._store.workload(canary)
            if rate is None and workload is not None and workload.ready_replicas == 0:
                statement = "the canary has no ready endpoints, and Prometheus no series of it"
                return _Traffic((statement,), has_stopped=True)
            missing = await metrics.read_missing_metrics() if rate is None else ()
        except errors.ExternalError as error:
            return _Traffic(problem=f"Prometheus does not show that the canary's request rate is 0: {error}")

        if missing:
            # Without the metric, Prometheus shows neither that there are requests nor that there are none.
            return _Traffic(
                (f"{UNKNOWN_PREFIX} the canary's request rate: Prometheus has no metric {', '.join(missing)}",)
            )
        result = "no data" if rate is None else f"{rate:g} requests per second"
        problem = f"Prometheus does not show that the canary's request rate is 0: {result}"
        return _Traffic(problem=problem, has_requests=rate is not None)

    async def _describe_last_request(
        self, canary: Canary, metrics: TrafficMetrics, state: ReconcileState
    ) -> tuple[str, ...]:
        """States when Prometheus has counted the last request. That is additional information for people, which the
        proof does not need."""
        if state.request is None:
            return ()
        since = state.request.received_at - _LAST_REQUEST_RANGE
        try:
            last = await metrics.read_last_request_time(canary, since, self._clock.now())
        except errors.ExternalError:
            return ()
        return () if last is None else (f"Prometheus: no request to the canary after {last:%H:%M:%SZ}",)

    async def _describe_propagation(self, seconds: float) -> str:
        """Returns why proxies can still use earlier routes. Only Istio's control plane measures the time it takes."""
        try:
            needed = await self._traffic_metrics.read_propagation_time() if self._traffic_metrics is not None else None
        except errors.ExternalError:
            needed = None
        if needed is None or seconds >= needed:
            return ""
        return f"the proxies of the mesh needed up to {needed:g} s to apply recent changes"

    # -- routes

    def _describe_pending_routes(self, canary: Canary) -> str:
        """Returns the routes whose status shows that the written version is not active yet."""
        if canary.traffic is not None and canary.traffic.is_contradicted:
            return f"{canary.controller} reports that the load balancer has another weight"
        reasons = ((route.ref, routes.pending_reason(route)) for route in self._store.own_routes(canary))
        return "; ".join(f"{ref}: {reason}" for ref, reason in reasons if reason)

    def _describe_routes(self, canary: Canary, state: ReconcileState, seconds: float) -> str:
        found = self._find_routes(canary, state)
        names = ", ".join(f"{route.ref} at resourceVersion {route.resource_version}" for route in found)
        read = f"routes read back at 0 for {seconds:.1f} s: {names or 'no route reaches the canary'}"
        if self._store.routes_known(canary):
            return read
        unread = self._store.unread_paths(canary)
        if has_no_pods(self._store.workload(canary)) and not canary.referenced_pods:
            evidence = "the canary has no pods"
        elif controller_of(canary).reports_no_pods(canary):
            evidence = f"{canary.controller} reports 0%, and that it has removed the pods of the {canary.workload_kind}"
        else:
            evidence = f"{canary.controller} reports 0%"
        return "; ".join((*([read] if found else []), evidence, f"routes of {unread} cannot be read here"))

    def _describe_unknown_routes(self, canary: Canary) -> list[str]:
        """Returns statements about routes that Pullback cannot observe or may not change."""
        statements = []
        if self._namespaces:
            watched = ", ".join(self._namespaces)
            statements.append(f"{UNKNOWN_PREFIX} {UNWATCHED_ROUTES} {watched}, which Pullback cannot see")
        statuses = self._snapshots.route_statuses(canary)
        foreign = [status.ref for status in statuses if not status.has_consent and status.sends_requests]
        if foreign:
            names = ", ".join(map(str, foreign))
            statements.append(f"{UNKNOWN_PREFIX} requests by {names}, which belongs to another namespace")
        return statements


# -- whether Prometheus has the metrics that the proof needs

_INTERVAL_SECONDS = 300.0
_RETRY_SECONDS = 30.0


class MetricCheck:
    """Checks at intervals that Prometheus has the metrics for the proof.

    ``warning`` names the metrics that were missing twice: before the first request, a new Prometheus or mesh has no
    metric of requests. ``report`` is called when the warning changes.
    """

    def __init__(self, traffic_metrics: TrafficMetrics, report: Callable[[str], None]) -> None:
        self._traffic_metrics = traffic_metrics
        self._report = report
        self.warning = ""

    async def run(self) -> None:
        """Checks the metrics until cancelled."""
        before: tuple[str, ...] = ()
        while True:
            try:
                missing = await self._traffic_metrics.read_missing_metrics()
            except errors.ExternalError:
                await asyncio.sleep(_RETRY_SECONDS)  # the metrics are unknown, not missing
                continue
            warning = describe_missing_metrics(tuple(one for one in missing if one in before))
            before = missing
            if warning != self.warning:
                self.warning = warning
                self._report(warning or "Prometheus has the metrics of proof.prometheus_query")
            await asyncio.sleep(_RETRY_SECONDS if missing else _INTERVAL_SECONDS)


def describe_missing_metrics(metrics: tuple[str, ...]) -> str:
    """The warning about these missing metrics. Empty if no metric is missing."""
    if not metrics:
        return ""
    return (
        f"Prometheus has no metric {', '.join(metrics)}, so it cannot prove that a canary's traffic has stopped; "
        "see proof.prometheus_query"
    )
