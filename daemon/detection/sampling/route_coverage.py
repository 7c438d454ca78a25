"""What the routes of a canary say about the meaning of request counters. Pure."""

import dataclasses
from collections.abc import Sequence
from typing import NamedTuple

from daemon.model.measurements import RequestCounters
from daemon.model.route import CanaryBackends, Role, Route, Rule
from daemon.traffic.routing.backends import role_of_entry
from daemon.util.parsing.lenient import at, sequence

_NGINX_PROTOCOL = "nginx.ingress.kubernetes.io/backend-protocol"


class Coverage(NamedTuple):
    """Which requests the weights of a canary's routes cover, and what their counters hide."""

    has_stable_rule: bool = False
    """Whether a rule sends its requests only to stable, whatever the weight."""
    is_only_at_gateways: bool = False
    """Whether the weights apply only at gateways, so that callers in the cluster reach only stable."""
    hides_grpc_status: bool = False
    """Whether ingress-nginx passes gRPC calls, each of which it counts with the status 200."""


def find_coverage(routes: Sequence[Route], backends: CanaryBackends) -> Coverage:
    """Returns the coverage of ``routes``, each of which leads to one of the versions."""
    stable = {one.key for one in backends.stable}
    rules = (one.rules[index] for one in routes if not one.splits_by_alternative for index in one.find_rules(stable))
    roles = ({role_of_entry(entry, backends) for entry in rule.backends} for rule in rules)
    return Coverage(
        has_stable_rule=any(Role.STABLE in one and Role.CANARY not in one for one in roles),
        is_only_at_gateways=bool(routes) and not backends.mixed_services and not any(map(applies_to_mesh, routes)),
        hides_grpc_status=any(one.annotations.get(_NGINX_PROTOCOL, "").upper().startswith("GRPC") for one in routes),
    )


def binds_every_caller(routes: Sequence[Route], backends: CanaryBackends) -> bool:
    """Whether sidecars follow the routes, and each rule that leads to stable gives the canary a share."""
    stable = {one.key for one in backends.stable}
    if not any(map(applies_to_mesh, routes)):
        return False
    rules = [route.rules[index] for route in routes for index in route.find_rules(stable)]
    return bool(rules) and all(_has_canary_weight(rule, backends) for rule in rules)


def _has_canary_weight(rule: Rule, backends: CanaryBackends) -> bool:
    entries = zip(rule.backends, rule.weights, strict=True)
    return any(weight and role_of_entry(entry, backends) is Role.CANARY for entry, weight in entries)


def applies_to_mesh(route: Route) -> bool:
    """Whether the sidecars of callers follow the route."""
    if route.ref.kind == "VirtualService":
        return "mesh" in (sequence(route.spec.get("gateways")) or ["mesh"])
    has_service_parent = any(at(one, "kind") == "Service" for one in sequence(route.spec.get("parentRefs")))
    return has_service_parent or route.ref.kind == "TrafficSplit"


def as_bypassed(counters: RequestCounters) -> RequestCounters:
    return dataclasses.replace(counters, bypassed=counters.requests)


def as_unclear(counters: RequestCounters) -> RequestCounters:
    return dataclasses.replace(counters, unclear=counters.requests - counters.failed - counters.rejected)
