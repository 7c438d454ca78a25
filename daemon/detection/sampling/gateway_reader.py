"""Reads what gateways have sent to both versions of a canary. They also count requests that no pod answers."""

import asyncio
import dataclasses
import math
import re
import statistics
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from typing import NamedTuple

from daemon.cluster.store import Store
from daemon.detection.policy import sight
from daemon.detection.policy.pacing import read_cost
from daemon.detection.sampling.cpu_meter import metered
from daemon.detection.sampling.route_coverage import Coverage, as_bypassed, find_coverage
from daemon.detection.sampling.subset_counters import CANARY, NO_POD, STABLE, Subsets, divide_by_weight, find_podless
from daemon.model.canary import Canary
from daemon.model.measurements import NO_COUNTERS, PLAIN_INGRESS, GatewayInterval, MeasuredPod, RequestCounters, add_up
from daemon.model.route import CanaryBackends, Route, Rule, Service
from daemon.monitoring.request_metrics import traefik_ingresses, traefik_names
from daemon.traffic.controllers.kinds import controller_of
from daemon.util import errors
from daemon.util.parsing.lenient import at

_MAX_PODS = 25
"""The most gateway pods that are read. Both versions are read from the same gateways, so a part of them is enough."""
_FIND_SECONDS = 15.0
"""The pause between two lists of the gateway pods."""
_FIND_LOST_SECONDS = 2.0
"""The pause between two lists of the gateway pods while one cannot be read. It can have moved."""
_SLOW_SECONDS = 0.5
"""A pod that fails again, and takes longer than this, is not read for a while if the reads of other pods would wait for
it."""
_SLOW_PAUSE_SECONDS = 10.0
"""How long a pod is not read after it has failed repeatedly and slowly."""
_READS_AT_ONCE = 6
"""The most gateway pods that are read at the same time. Each page can have megabytes."""
_REFRESH_PAUSES = 20
"""The protection check accepts counters of the age of so many pauses, so it rarely reads an expensive gateway."""
_TRAEFIK_KINDS = frozenset({"TraefikService", "IngressRoute"})

type _ByService = Mapping[Service, RequestCounters]
type _Sent = list[RequestCounters]
"""The requests of a gateway to the canary, to stable, and to a subset without pods."""


class _Answer(NamedTuple):
    counters: _ByService
    at: float


class GatewayReader:
    """Lists and reads the gateway pods for all canaries.

    ``counters`` are those of the last read, by pod. ``problems`` says why a pod cannot be read.

    All replicas are read in one *round*. If they took turns, a burst of one second would show in several samples, and
    look like harm that lasts.
    """

    def __init__(
        self,
        find: Callable[[], Awaitable[tuple[MeasuredPod, ...]]],
        read: Callable[[MeasuredPod], Awaitable[_ByService | tuple[_ByService, float]]],
    ) -> None:
        """``find`` lists the pods, and ``read`` returns the counters of one. It can add the seconds that the answer
        took. Otherwise, its whole time counts as the pod's work."""
        self._find = find
        self._read = read
        self._pods: tuple[MeasuredPod, ...] = ()
        self.counters: Mapping[str, _ByService] = {}
        self.problems: dict[str, str] = {}
        self._found_at = -math.inf
        self._absence = ""
        """What it means that no pod is known. Empty until the first list has ended."""
        self.read_at: Mapping[str, float] = {}
        """By pod: when its ``counters`` were asked for."""
        self.round_began_at = self.round_ended_at = -math.inf
        """When the last complete round began and ended."""
        self.round_seconds = 0.0
        """The time between the beginnings of the last two rounds."""
        self.pause = 0.0
        """The seconds between two rounds that the cost of the answers demands."""
        self.released: frozenset[str] = frozenset()
        """The names of the Services that are in a release, for ``MeasuredPod.released``."""
        self._listed: tuple[MeasuredPod, ...] = ()
        self._costs: dict[str, read_cost.ReadCost] = {}
        self._parts: dict[Service, set[Service]] | None = None
        self._reading = asyncio.Lock()
        self._places = asyncio.Semaphore(_READS_AT_ONCE)
        self._paused_until: dict[MeasuredPod, float] = {}

    @property
    def is_list_due(self) -> bool:
        """Whether it is time for ``find``."""
        pause = _FIND_LOST_SECONDS if self.problems or not self._pods else _FIND_SECONDS
        return asyncio.get_running_loop().time() - self._found_at >= pause

    async def find(self) -> None:
        """Lists the pods. Raises ExternalError; then the known pods are still read."""
        try:
            self._listed = await self._find()
            self._absence = "none of its pods runs"
        except errors.ExternalError as error:
            self._absence = f"its pods cannot be listed: {error}"
            raise
        self._pods = self._listed[:_MAX_PODS]
        self._found_at = asyncio.get_running_loop().time()
        self._paused_until = {pod: at for pod, at in self._paused_until.items() if pod in self._pods}
        names = {pod.name for pod in self._pods}
        self.problems = {name: problem for name, problem in self.problems.items() if name in names}
        self._costs = {name: cost for name, cost in self._costs.items() if name in names}

    async def read(self) -> None:
        """Updates ``counters``. Callers at the same time share a round."""
        before = self.counters
        async with self._reading:
            if self.counters is before:
                await self._read_round()

    async def refresh(self) -> None:
        """Lists and reads the pods, unless their counters are recent. Raises ExternalError."""
        if not self._is_recent():
            await self.find()
            if not self._is_recent():
                await self.read()

    def _is_recent(self) -> bool:
        age = asyncio.get_running_loop().time() - self.round_ended_at
        return bool(self._pods) and age < max(_FIND_LOST_SECONDS, _REFRESH_PAUSES * self.pause)

    async def _read_round(self) -> None:
        pods = self._pods
        now = asyncio.get_running_loop().time
        began = now()
        answers = await asyncio.gather(*(metered(self._read_pod, pod) for pod in pods))
        by_pod = {pod.name: answer for pod, answer in zip(pods, answers, strict=True) if answer is not None}
        self.counters = {name: answer.counters for name, answer in by_pod.items()}
        self.read_at = {name: answer.at for name, answer in by_pod.items()}
        self._parts = None
        self.round_seconds = began - self.round_began_at
        self.round_began_at = began
        self.round_ended_at = now() if pods else -math.inf
        self.pause = self._find_pause()

    def _find_pause(self) -> float:
        """Returns the pause that the most expensive gateway demands. The pods of one namespace count as replicas of one
        gateway."""
        costs = defaultdict[str, list[read_cost.ReadCost]](list)
        for pod in self._pods:
            if pod.name in self._costs:
                costs[pod.namespace].append(self._costs[pod.name])
        return max(map(read_cost.pause_of_gateway, costs.values()), default=0.0)

    def find_coverage(self, canary: Canary, counted: int) -> float:
        """Returns which part of the canary's gateway pods the ``counted`` ones are."""
        return counted / max(1, counted, sum(_serves(pod, canary) for pod in self._listed))

    def list_parts(self, services: Iterable[Service]) -> list[Service]:
        """The keys SERVICE/WORKLOAD/REVISION of these Services. One index serves all canaries of a round."""
        if self._parts is None:
            self._parts = defaultdict(set)
            for namespace, name in set[Service]().union(*self.counters.values()):
                self._parts[namespace, name.partition("/")[0]].add((namespace, name))
        return [*self._parts.get(service, ()) for service in services]

    def counters_for(self, canary: Canary) -> dict[str, _ByService]:
        """Returns the counters of the gateway pods that serve this canary, by pod (invariant 11)."""
        names = (pod.name for pod in self._pods if _serves(pod, canary))
        return {name: self.counters[name] for name in names if name in self.counters}

    def find_problem(self, canary: Canary) -> str:
        """Why a gateway that can count for this canary does not answer. Empty if all do, or were not read yet."""
        problems = (self.problems.get(pod.name, "") for pod in self._pods if _serves(pod, canary))
        return max(problems, default=self._absence)

    def count_all(self, canary: Canary, routes: Sequence[Route], *further: Service) -> dict[str, RequestCounters]:
        """By pod: its requests to both versions together, and to ``further`` Services."""
        services = canary.services | controller_of(canary).stable_services(canary) | set(further)
        keys = _find_keys(services, routes, with_traefik=True)
        if is_undivided(canary):
            keys |= {(PLAIN_INGRESS, _name_traefik_service(*one)) for one in services}
        return {pod: _add(counters, keys) for pod, counters in self.counters_for(canary).items()}

    def forget(self) -> None:
        """Removes ``counters``. An interval must not begin with old ones."""
        self.counters = {}
        self.round_ended_at = -math.inf

    async def _read_pod(self, pod: MeasuredPod) -> _Answer | None:
        now = asyncio.get_running_loop().time
        began = now()
        if self.counters and began < self._paused_until.get(pod, began):
            return None

        try:
            async with self._places:
                began = now()
                found = await self._read(dataclasses.replace(pod, released=self.released))
        except errors.ExternalError as error:
            is_repeated = pod.name in self.problems
            if is_repeated and now() - began > _SLOW_SECONDS:
                self._paused_until[pod] = now() + _SLOW_PAUSE_SECONDS
            self.problems[pod.name] = str(error)
            # After a single failure, the interval goes on, and loses no request.
            is_kept = not is_repeated and pod.name in self.counters
            return _Answer(self.counters[pod.name], self.read_at[pod.name]) if is_kept else None

        self.problems.pop(pod.name, None)
        self._paused_until.pop(pod, None)
        counters, seconds = found if isinstance(found, tuple) else (found, now() - began)
        self._costs[pod.name] = self._costs.get(pod.name, read_cost.ReadCost()).add(seconds)
        return _Answer(counters, began)


class GatewayIntervals:
    """What the gateways have sent to both versions of one canary since the beginning of an interval."""

    def __init__(self, gateways: GatewayReader) -> None:
        self._gateways = gateways
        self.routes: Sequence[Route] = ()
        """The routes of the canary. Some gateways name a backend after its place in a route."""
        self.coverage = Coverage()
        self.weight = 0.0
        """The canary's weight, in percent."""
        self.subsets: Subsets | None = None
        self.namesake = ""
        """Says which backend of another namespace has the same name at Traefik. Empty if none has. See
        ``find_namesake``."""
        self.not_before = -math.inf
        """No interval begins with counters from before this time. It would have requests from the time of another
        weight."""
        self.reset()

    def reset(self) -> None:
        """Begins anew, so that earlier requests do not count. Between releases, the canary's Service of a Rollout
        selects stable."""
        self._before: dict[str, _Sent] = {}
        self._latest: dict[str, _Sent] = {}
        self._before_at: dict[str, float] = {}
        self._latest_at: dict[str, float] = {}
        self._measured: object = None
        self._has_counted_stable = False
        self._podless: dict[str, int | None] = {}
        """By gateway: the result of ``find_podless`` for the last interval. ``_new_podless`` has that for the present
        one."""
        self._new_podless: dict[str, int | None] = {}
        self._serving_since: float | None = None
        self._canary_keys: set[Service] = set()
        self._canary_rules: set[str] = set()

    @property
    def has_counted_canary(self) -> bool:
        """Whether the gateways have counted a request of the canary since the last reset."""
        return self._serving_since is not None

    @property
    def has_news(self) -> bool:
        """Whether the gateways were read since the last measurement."""
        return self._gateways.counters is not self._measured

    @property
    def began_at(self) -> float:
        """The time of the oldest counters with which the interval begins."""
        return min(self._before_at.values(), default=math.inf)

    @property
    def ended_at(self) -> float:
        return self._gateways.round_ended_at

    def find_sources(self, canary: Canary) -> set[str]:
        """The metrics in which the gateways have counted requests of stable, apart from those of the canary."""
        return {one.source for one in self._count_stable(canary) if one.requests}

    def _count_stable(self, canary: Canary) -> list[RequestCounters]:
        keys = self._sort_keys(canary)[STABLE]
        return [one[key] for one in self._gateways.counters_for(canary).values() for key in keys if key in one]

    def list_stable(self, canary: Canary) -> list[RequestCounters]:
        """What each gateway has sent to stable since its start, if anything."""
        return [counters for counters in self._count_stable(canary) if counters.requests]

    def list_merged(self, canary: Canary) -> list[RequestCounters]:
        """What each gateway has sent since its start to the rules whose backends Envoy Gateway counts together. Rules
        with other backends are left out, because a route can have other services."""
        own = canary.services | controller_of(canary).stable_services(canary)
        rules = [
            ("", name_envoy_rule(route, rule))
            for route in self.routes
            for rule in route.rules
            if {entry.backend and entry.backend.key for entry in rule.backends} <= own
        ]
        by_gateway = self._gateways.counters_for(canary).values()
        return [counters[rule] for counters in by_gateway for rule in rules if rule in counters]

    def explain_absence(self, canary: Canary) -> str:
        """Says why no gateway counts the versions apart, for a canary for which ``find_sources`` finds nothing."""
        if self.subsets is not None and self.subsets.canary == self.subsets.stable:
            return "with subsets, the gateways need a new value of the pod label version in each release of a Rollout"
        if self.namesake:
            return self.namesake
        if separate_services(canary) is None and self.subsets is None:
            return "gateways need a Service for each version"
        if self.list_merged(canary):
            return "Envoy Gateway counts both versions together without mergeBackends"
        if self._gateways.problems:
            return f"a gateway cannot be read: {next(iter(self._gateways.problems.values()))}"
        return "the gateways have counted no request of stable"

    def measure(
        self,
        canary: Canary,
        now: float,
        *,
        has_lost_pod: bool,
    ) -> GatewayInterval | None:
        """Returns what the gateways have sent to both versions in the present interval.

        Returns None until they have sent requests to stable, and while none that serves the canary can be read.
        """
        keys = self._sort_keys(canary)
        self._canary_keys = keys[CANARY]
        rules = _name_after_routes(canary.services, self.routes)
        if rules != self._canary_rules:
            # A rule that a strike closes or opens takes all its earlier requests to the other version.
            self._canary_rules = rules
            self._before = {}
            self._before_at = {}

        self._measured = self._gateways.counters
        by_pod = self._gateways.counters_for(canary)
        read_at = {pod: self._gateways.read_at.get(pod, now) for pod in by_pod}
        self._latest_at = {pod: at for pod, at in read_at.items() if at >= self.not_before}
        self._latest = {pod: [_add(by_pod[pod], names) for names in keys] for pod in self._latest_at}

        self._new_podless = {}
        by_gateway = [self._measure_one(pod) for pod in self._latest]
        new, old = (add_up(sent[side] for sent in by_gateway) for side in (CANARY, STABLE))
        if new.requests and self._serving_since is None:
            self._serving_since = now
        # Without a pod for either version, there is no counter of stable to wait for.
        self._has_counted_stable |= old.requests > 0 or NO_POD in self._new_podless.values()
        if not self._has_counted_stable or not any(one[STABLE].requests for one in self._latest.values()):
            return None

        if self.coverage.has_stable_rule:
            old = as_bypassed(old)
        since = now if self._serving_since is None else self._serving_since
        is_traefik = bool(self.routes) and all(map(_takes_turns, self.routes))
        spans = [at - self._before_at[pod] for pod, at in self._latest_at.items()]
        return GatewayInterval(
            new,
            old,
            now - since,
            has_lost_pod,
            applies_weight=is_traefik and not self.coverage.has_stable_rule,
            seconds=statistics.fmean(spans),
            coverage=self._gateways.find_coverage(canary, len(spans)),
            round_seconds=self._gateways.round_seconds,
        )

    def begin(self) -> None:
        """Begins the next interval with the last measurement. Without this, the interval goes on."""
        self._before = self._latest
        self._before_at = self._latest_at
        self._podless = self._new_podless

    def _measure_one(self, pod: str) -> _Sent:
        new = self._latest[pod]
        old = self._before.get(pod)
        if old is None or any(map(RequestCounters.is_below, new, old, strict=True)):
            # A new or restarted gateway is in the interval from now on.
            old = self._before[pod] = new
            self._before_at[pod] = self._latest_at[pod]
        sent = list(map(RequestCounters.since, new, old, strict=True))
        earlier = self._podless.get(pod)
        side = self._new_podless[pod] = find_podless(sent, earlier)
        # In the interval in which one version loses its pods, the other can be silent by chance.
        if side == earlier == NO_POD:
            sent[CANARY], sent[STABLE] = divide_by_weight(sent[NO_POD], self.weight)
        elif side is not None and side == earlier:
            sent[side] = sent[NO_POD]
        return sent

    def _sort_keys(self, canary: Canary) -> list[set[Service]]:
        if self.subsets is not None:
            return self.subsets.sort(self._gateways.list_parts(self.subsets.services))
        services = separate_services(canary)
        if services is None:
            return [set(), set(), set()]
        return [*(_find_keys(one, self.routes, with_traefik=not self.namesake) for one in services), set()]


def _serves(gateway: MeasuredPod, canary: Canary) -> bool:
    return not gateway.serves or canary.ref.namespace in gateway.serves


def _takes_turns(route: Route) -> bool:
    """Whether Traefik divides the requests exactly by the weights. With a cookie, earlier clients stay on stable."""
    return route.ref.kind in _TRAEFIK_KINDS and at(route.spec, "weighted", "sticky") is None


def _add(counters: _ByService, keys: Iterable[Service]) -> RequestCounters:
    found = [counters[key] for key in keys if key in counters]
    return add_up(found) if found else NO_COUNTERS


def _find_keys(services: frozenset[Service], routes: Sequence[Route], *, with_traefik: bool) -> set[Service]:
    """All names under which gateways count the requests to these Services."""
    of_traefik = {_name_traefik_service(*service) for service in services}
    of_envoy = set()
    for route in routes:
        for rule in route.rules:
            for index, entry in enumerate(rule.backends):
                if entry.backend is None or entry.backend.key not in services:
                    continue
                of_envoy.add(f"{name_envoy_rule(route, rule)}/backend/{index}")
                if isinstance(port := entry.native.get("port"), str):
                    # Only the last word of a port such as http-web is known to be no part of the Service's name.
                    of_traefik.add(_name_traefik_service(*entry.backend.key, *port.split("-")[:-1]))
    names = of_envoy | of_traefik | _name_after_routes(services, routes)
    if not with_traefik:
        # The names of ``safeNaming`` stay, because two namespaces cannot share one.
        names = {name for name in names - of_traefik if not traefik_ingresses.is_name(name)}
    return {*services, *(("", name) for name in names)}


def _name_after_routes(services: frozenset[Service], routes: Sequence[Route]) -> set[str]:
    """The backends with one of these Services that Traefik names after their route.

    It does so for the Ingresses of ingress-nginx, and with ``safeNaming`` for the only backend of a rule.
    """
    names = {name for name, service in traefik_ingresses.name_backends(routes).items() if service in services}
    for route in routes:
        for rule in route.rules if route.ref.kind == "IngressRoute" else ():
            backend = rule.backends[0].backend if len(rule.backends) == 1 else None
            if backend is not None and backend.key in services:
                names.add(traefik_names.name_only_backend(route.ref.namespace, route.ref.name, rule.index))
    return names


def find_namesake(store: Store, canary: Canary, *further: Service) -> str:
    """Says which backend of another namespace has the same name at Traefik as one of this canary. Empty if none has."""
    for own in sorted(*version for version in (*(separate_services(canary) or ()), further)):
        words = _name_traefik_service(*own).split("-")
        for place in range(1, len(words)):
            namespace = "-".join(words[:place])
            name = "-".join(words[place:])
            if namespace != own[0] and name in map(_name_traefik_service, store.services(namespace)):
                return f"Traefik counts the Services {'/'.join(own)} and {namespace}/{name} together; rename one"
    return _find_ingress_namesake(store, canary, further)


def _find_ingress_namesake(store: Store, canary: Canary, further: Iterable[Service]) -> str:
    namespace = canary.workload_namespace
    services = frozenset({*canary.services, *controller_of(canary).stable_services(canary), *further})
    routes = store.routes_to(CanaryBackends(namespace, shared=services))
    for name, service in traefik_ingresses.name_backends(routes).items():
        if service in services and (other := store.find_ingress_namesake(name, namespace)):
            return (
                f"Traefik counts the Service {'/'.join(service)} together with the Ingress "
                f"{other.namespace}/{other.name}; rename the Ingress of either"
            )
    return ""


def _name_traefik_service(*parts: str) -> str:
    return re.sub("-+", "-", "-".join(parts))


def name_envoy_rule(route: Route, rule: Rule) -> str:
    """Returns Envoy Gateway's name for a rule of a route. What follows the first dot of a route's name is part of the
    metric's name, which has only underscores."""
    first, dot, rest = route.ref.name.partition(".")
    name = first + dot + re.sub(r"\W", "_", rest)
    return f"{route.ref.kind.lower()}/{route.ref.namespace}/{name}/rule/{rule.index}"


def find_counted_routes(store: Store, canary: Canary) -> tuple[Route, ...]:
    """The canary's own routes, and the main Ingress of a canary Ingress: Traefik names both versions after that."""
    routes = {route.ref: route for route in store.own_routes(canary)}
    if any(route.splits_by_alternative for route in routes.values()):
        routes |= {route.ref: route for route in store.ingresses(canary)}
    return tuple(routes.values())


def has_foreign_routes(store: Store, canary: Canary) -> bool:
    """Whether other namespaces send requests to the canary without its consent. Their route objects can make requests
    fail at the gateway, for example with a short time limit."""
    return len(store.own_routes(canary)) < len(store.routes(canary))


def declares_grpc(store: Store, canary: Canary) -> bool:
    """Whether its routes or its Services say that the users speak gRPC."""
    routes = tuple(store.own_routes(canary))
    if find_coverage(routes, canary.backends).hides_grpc_status:
        return True
    known = store.services(canary.workload_namespace)
    stable = controller_of(canary).stable_services(canary)
    return sight.leads_to_grpc(routes, {key: known[key[1]] for key in stable if key[1] in known})


def is_undivided(canary: Canary) -> bool:
    """Whether no route divides the requests between the versions, as without a router and with blue-green."""
    return canary.is_by_replicas or (canary.traffic is not None and not (canary.traffic.is_routed and canary.services))


def separate_services(canary: Canary) -> tuple[frozenset[Service], frozenset[Service]] | None:
    """The Services of canary and stable. None if a Service has pods of both, because gateways count by Service."""
    backends = canary.backends
    new = frozenset(one.key for one in backends.canary)
    old = controller_of(canary).stable_services(canary)
    is_separate = new and old and not new & old and not backends.mixed_services
    return (new, old) if is_separate else None
