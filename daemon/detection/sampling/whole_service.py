"""Finds how requests reach a service as a whole, and what gateways have counted for both versions together."""

from collections.abc import Iterable
from typing import NamedTuple

from daemon.cluster.store import Store
from daemon.detection.sampling.gateway_reader import (
    GatewayReader,
    find_counted_routes,
    find_namesake,
    has_foreign_routes,
    name_envoy_rule,
)
from daemon.model.canary import Canary
from daemon.model.measurements import RequestCounters, add_up
from daemon.model.route import CanaryBackends, Route, Service
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.ownership import has_consent


class WholeService(NamedTuple):
    """How requests reach a service. ``services`` select the pods of the newest revision. ``routes`` lead to them, and
    have the owner's consent."""

    services: frozenset[Service]
    routes: tuple[Route, ...] = ()
    has_foreign_routes: bool = False


def find_whole_service(store: Store, canary: Canary) -> WholeService:
    """Finds the Services that select the canary's pods, and their routes. A Rollout without a router names no Service,
    and the active one of blue-green selects a revision."""
    namespace = canary.workload_namespace
    workload = store.workload(canary)
    labels = dict(workload.labels) if workload else {}
    if label := controller_of(canary).traits.revision_label:
        labels[label] = canary.revision
    services = frozenset((namespace, name) for name, one in store.services(namespace).items() if one.selects(labels))
    if not services:
        return WholeService(services)
    backends = CanaryBackends(namespace, shared=services)
    routes = store.routes_to(backends)
    own = tuple(one for one in routes if has_consent(one, backends, store.grants))
    return WholeService(services, own, len(own) < len(routes))


def count_whole_service(store: Store, canary: Canary, gateways: GatewayReader) -> dict[str, RequestCounters]:
    """Returns the requests to both versions together, by gateway pod. Empty if another namespace can add failures to
    these counters (invariant 11)."""
    whole = find_whole_service(store, canary)
    if whole.has_foreign_routes or has_foreign_routes(store, canary):
        return {}
    if find_namesake(store, canary, *canary.services, *whole.services):
        return {}
    routes = (*find_counted_routes(store, canary), *whole.routes)
    counted = gateways.count_all(canary, routes, *whole.services)
    rules = _name_own_rules(routes, canary.services | controller_of(canary).stable_services(canary) | whole.services)
    if not rules:
        return counted
    by_pod = gateways.counters_for(canary)
    return {
        pod: add_up((counters, *(by_pod[pod][rule] for rule in rules if rule in by_pod[pod])))
        for pod, counters in counted.items()
    }


def _name_own_rules(routes: Iterable[Route], services: frozenset[Service]) -> set[Service]:
    """Returns the names of the rules whose backends are all ``services``. By default, Envoy Gateway has one counter for
    all backends of a rule."""
    return {
        ("", name_envoy_rule(route, rule))
        for route in routes
        for rule in route.rules
        if rule.backends and all(entry.backend is not None and entry.backend.key in services for entry in rule.backends)
    }
