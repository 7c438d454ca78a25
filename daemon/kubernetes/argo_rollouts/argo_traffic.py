"""Reads from a ``Rollout`` how requests reach its versions: Services, subsets, routers and the reported weight."""

import math
from collections.abc import Iterator

from daemon.kubernetes.adapter import SubsetLookup
from daemon.model.canary import ReportedTraffic
from daemon.model.route import Backend, CanaryBackends, RouteRef
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util.parsing import lenient
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import mapping, sequence, text

BLUE_GREEN = "Argo Rollouts with blueGreen"
_BY_REPLICAS = "Argo Rollouts by replicas"
_ROUTING_OPTIONS = frozenset({"plugins", "managedRoutes", "maxTrafficWeight"})
"""Fields of ``trafficRouting`` that are not routers."""
_GATEWAY_PLUGIN = "argoproj-labs/gatewayAPI"
_GATEWAY_FIELDS = {"httpRoute": "HTTPRoute", "grpcRoute": "GRPCRoute", "tcpRoute": "TCPRoute", "tlsRoute": "TLSRoute"}


def read_provider(strategy: Json) -> str:
    """The provider of the strategy's first supported router or plugin. Without one, a description for messages."""
    routers = _read_routers(strategy)
    for router in routers:
        for kind in ROUTE_KINDS.values():
            if router in kind.argo_routers:
                return kind.argo_routers[router]
    return f"Argo Rollouts with {', '.join(sorted(routers))}" if routers else _BY_REPLICAS


def read_canary_traffic(namespace: str, strategy: Json, status: Json, pod_share: float) -> ReportedTraffic:
    """Reads the weight and the routes of a ``canary`` strategy. ``pod_share`` is the canary's percentage of ready
    pods."""
    routers = _read_routers(strategy)
    if not routers:
        return ReportedTraffic(pod_share, unread=(_BY_REPLICAS,), is_routed=False)

    routes = {router: tuple(_read_routes(namespace, router, options)) for router, options in routers.items()}
    unread = [f"Argo Rollouts with {router}" for router, refs in routes.items() if not refs]
    weights = mapping(mapping(status.get("canary")).get("weights"))
    experiments = _count_experiments(status)
    maximum = read_max_weight(strategy)
    weight = min(read_count(mapping(weights.get("canary")).get("weight")), maximum)

    return ReportedTraffic(
        weight=round(100 * weight / maximum, 4) if weights else pod_share,
        is_applied=bool(weights) and weights.get("verified") is not False and not experiments,
        is_contradicted=weights.get("verified") is False,
        progress_threshold=tuple(mapping(strategy.get("replicaProgressThreshold")).items()),
        routes=tuple(*refs for refs in routes.values()),
        unread=(*unread, *(["the Services of an experiment"] if experiments else [])),
        experiments=experiments,
    )


def _count_experiments(status: Json) -> int:
    """Counts the Services of an experiment that have a weight."""
    additional = mapping(mapping(status.get("canary")).get("weights")).get("additional")
    return sum(read_count(mapping(one).get("weight")) > 0 for one in sequence(additional))


def find_blocking_fields(strategy: Json, replicas: int) -> tuple[str, ...]:
    """Returns the fields of the strategy with which an abort stops at the weight of an earlier step.

    With ``dynamicStableScale``, an abort takes the steps in reverse order, each after the canary has lost pods. Argo
    Rollouts stops at a step forever if one of these fields keeps the pods.
    """
    weights = (read_count(mapping(one).get("setWeight")) for one in sequence(strategy.get("steps")))
    pods = {math.ceil(replicas * weight / read_max_weight(strategy)) for weight in weights if weight}
    if not (strategy.get("dynamicStableScale") and pods):
        return ()
    blocks = {
        "abortScaleDownDelaySeconds": "abortScaleDownDelaySeconds" in strategy and len(pods) > 1,
        "minPodsPerReplicaSet": read_count(strategy.get("minPodsPerReplicaSet")) > min(pods),
    }
    return tuple(name for name, is_blocking in blocks.items() if is_blocking)


def read_blue_green_traffic(service: str, status: Json) -> ReportedTraffic:
    """Reads the traffic of a ``blueGreen`` strategy, whose weight is 0% or 100%.

    The active Service selects one version. The preview Service selects the new one until its pods are gone.
    """
    active = text(mapping(status.get("blueGreen")).get("activeSelector"))
    is_switched = active == status.get("currentPodHash") != status.get("stableRS")
    return ReportedTraffic(
        100.0 if is_switched else 0.0,
        is_applied=bool(active),
        unread=(BLUE_GREEN,),
        switched_service=service if is_switched else "",
    )


def read_destination_rule(strategy: Json) -> Json:
    return mapping(mapping(mapping(strategy.get("trafficRouting")).get("istio")).get("destinationRule"))


def read_backends(namespace: str, strategy: Json, status: Json, find_subsets: SubsetLookup) -> CanaryBackends:
    """Reads the backends of canary and stable: the Services of the strategy, and the subsets of its DestinationRule."""
    ping, pong = (text(mapping(strategy.get("pingPong")).get(name)) for name in ("pingService", "pongService"))
    is_ping_stable = mapping(status.get("canary")).get("stablePingPong") == "ping"
    alternating = {"stable": ping, "canary": pong} if is_ping_stable else {"stable": pong, "canary": ping}
    rule = read_destination_rule(strategy)
    subsets = find_subsets(namespace, text(rule.get("name"))) if rule else None

    def read_side(role: str) -> frozenset[Backend]:
        found = {Backend(namespace, name) for name in (text(strategy.get(f"{role}Service")), alternating[role]) if name}
        subset = text(rule.get(f"{role}SubsetName"))
        return frozenset(found | {Backend(*subsets.service, subset)} if subset and subsets is not None else found)

    shared = frozenset({subsets.service} if subsets is not None else ())
    return CanaryBackends(namespace, read_side("canary"), read_side("stable"), shared)


def read_max_weight(strategy: Json) -> int:
    """The weight that means all requests."""
    return read_count(mapping(strategy.get("trafficRouting")).get("maxTrafficWeight")) or 100


def read_count(value: object) -> int:
    """Reads a number of a Rollout. A missing one is 0, because Argo Rollouts leaves a number out if it is 0."""
    return lenient.count(value)


def _read_routers(strategy: Json) -> dict[str, Json]:
    """The options of each router and plugin in ``trafficRouting``, by its name."""
    routing = mapping(strategy.get("trafficRouting"))
    built_in = {name: one for name, one in routing.items() if one is not None and name not in _ROUTING_OPTIONS}
    return {name: mapping(one) for name, one in (built_in | dict(mapping(routing.get("plugins")))).items()}


def _read_routes(namespace: str, router: str, options: Json) -> Iterator[RouteRef]:
    """Yields the route objects that one router writes, and nothing for a router that no route kind supports."""
    if router == "istio":
        for entry in sequence(options.get("virtualServices")) or [options.get("virtualService")]:
            name, *rest = text(mapping(entry).get("name")).split(".")
            yield RouteRef("VirtualService", rest[0] if rest else namespace, name)
    elif router == "alb":
        names = sequence(options.get("ingresses")) or [options.get("ingress")]
        yield from (RouteRef("Ingress", namespace, text(name)) for name in names)
    elif router == _GATEWAY_PLUGIN:
        for field, kind in _GATEWAY_FIELDS.items():
            names = [text(mapping(one).get("name")) for one in sequence(options.get(f"{field}s"))]
            names += [text(options.get(field))] if options.get(field) or options.get(f"{field}Selector") else []
            yield from (RouteRef(kind, text(options.get("namespace")) or namespace, name) for name in names)
    else:
        yield from (RouteRef(name, namespace, "") for name, one in ROUTE_KINDS.items() if router in one.argo_routers)
