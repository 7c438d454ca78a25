"""Which faults each source of request counters shows, and what adds the others. Pure."""

import dataclasses
import math
import re
from collections.abc import Iterable, Mapping, Sequence

from daemon.model.blind_spots import BlindSpot
from daemon.model.coverage import Fault
from daemon.model.measurements import SOURCE_SEPARATOR, RequestCounters, add_up
from daemon.model.route import Route, Service
from daemon.model.service import ServicePort, ServiceSpec
from daemon.monitoring.request_metrics import families, gateway_series
from daemon.util.parsing.lenient import at

type Faults = frozenset[Fault]

NOTHING: Faults = frozenset()
ALL: Faults = frozenset(Fault)
_BY_STATUS: Faults = frozenset({Fault.ERRORS, Fault.REFUSALS})
_TRAEFIK = gateway_series.TRAEFIK.counter
_WITH_GRPC_STATUS = frozenset({families.ISTIO.counter, families.WAYPOINT, families.LINKERD.counter})
_ONLY_HTTP = frozenset(family.counter for family in families.HTTP_FAMILIES)
_ONLY_GRPC = frozenset(family.counter for family in families.GRPC_FAMILIES)
_ENVOY_SIDECAR = "envoy_http_downstream_rq_xx"
"""The counter of a plain Envoy sidecar. It has no status for a request whose client gives up."""
_ERRORS_IN_CONTENT = re.compile(r"\b(graphql|gql|json-?rpc)\b", re.IGNORECASE)
"""Endpoints whose protocol answers an error with the status 200."""

GRPC_REMEDY = "export a metric with the gRPC code of each call from the pods, such as grpc_server_handled_total"
METRICS_REMEDY = (
    "expose request metrics on the pods, or name a counter of its own in detection.metrics; "
    "see docs/reference/request-metrics.md"
)
MERGE_REMEDY = "set mergeBackends: {} in the EnvoyProxy of its Gateway, so that Envoy counts each version"
_GATEWAY_REMEDY = "let Pullback read its gateway; see The gateway in docs/how-to/protect.md"
_MESH_REMEDY = "give its pods a sidecar of Istio or Linkerd"
_CODES_REMEDY = "count each status by its code instead of as 4xx; see Statuses in docs/reference/request-metrics.md"
_HISTOGRAM_REMEDY = "export a histogram of the durations beside the counter of requests"


def see_at_pods(counters: RequestCounters, *, is_grpc: bool, counts_answers: bool = True) -> Faults:
    """Returns the faults that the counters of a pod show. ``counters`` are all that one pod has counted.
    ``counts_answers`` is true unless ``detection.min_share`` is 0."""
    seen = _see_in_family(counters, is_grpc=is_grpc)
    if counters.has_only_classes and not is_grpc:
        seen -= {Fault.REFUSALS}
    # Only Istio has a status for a request that hangs. Elsewhere, the lack of answers shows it.
    return seen if counts_answers or counters.source == families.ISTIO.counter else seen - {Fault.HANGS}


def _see_in_family(counters: RequestCounters, *, is_grpc: bool) -> Faults:
    if not counters.is_from_application:
        seen = see_at_proxy(counters, is_grpc=is_grpc)
        return seen - {Fault.HANGS} if counters.source == _ENVOY_SIDECAR else seen
    if is_grpc and _list_sources(counters) <= _ONLY_HTTP:
        return NOTHING
    # An application counts a request only when it answers. The known gauges of requests in progress are for HTTP.
    has_gauge = counters.in_progress < math.inf and not is_grpc
    return _BY_STATUS | _see_durations(counters) | ({Fault.HANGS} if has_gauge else NOTHING)


def see_at_proxy(counters: RequestCounters, *, is_grpc: bool) -> Faults:
    """Returns the faults that a gateway or a sidecar shows if it counts each version by itself."""
    seen = (ALL - {Fault.SLOW}) | _see_durations(counters)
    if not is_grpc or (counters.source in _WITH_GRPC_STATUS and not is_mostly_unclear(counters)):
        return seen
    # Traefik gives a call that reaches no pod the code of a success. Other proxies report their own errors by HTTP.
    is_of_traefik = is_mostly_unclear(counters) and counters.source != families.LINKERD.counter
    return seen & {Fault.SLOW} if is_of_traefik else seen - _BY_STATUS


def see_together(counters: RequestCounters, *, is_grpc: bool) -> Faults:
    """Returns the faults that a gateway shows if it counts both versions together. Its refusals can be those of a
    scanner."""
    return see_at_proxy(counters, is_grpc=is_grpc) - {Fault.REFUSALS}


def add_up_gateways(counters: Sequence[RequestCounters]) -> RequestCounters:
    """Returns the sum of the counters of gateways, under the source that has counted the most."""
    busiest = max(counters, key=lambda part: part.requests, default=RequestCounters())
    return dataclasses.replace(add_up(counters), source=busiest.source)


def _see_durations(counters: RequestCounters) -> Faults:
    return frozenset({Fault.SLOW}) if counters.buckets or counters.duration else NOTHING


def find_remedy(seen: Faults, at_pods: Sequence[RequestCounters], *, is_grpc: bool, is_merged_by_envoy: bool) -> str:
    """The one change that adds the most important of the missing faults. Empty if none is missing."""
    if is_grpc and Fault.ERRORS not in seen:
        return GRPC_REMEDY
    if Fault.REFUSALS not in seen:
        if is_merged_by_envoy:
            return MERGE_REMEDY
        if by_class := [counters for counters in at_pods if counters.has_only_classes]:
            return _CODES_REMEDY if by_class[0].is_from_application else _GATEWAY_REMEDY
        return METRICS_REMEDY
    if not {Fault.HANGS, Fault.CLOSED} <= seen:
        return _MESH_REMEDY if is_grpc else _GATEWAY_REMEDY
    return "" if Fault.SLOW in seen else _HISTOGRAM_REMEDY


def find_blind_spots(
    at_pods: Sequence[RequestCounters], by_gateway: Sequence[RequestCounters], *, has_router: bool
) -> frozenset[BlindSpot]:
    """Returns the blind spots of a service's counters. The arguments have all that each source has counted since its
    start."""
    endpoints = {endpoint.name for counters in at_pods for endpoint in counters.endpoints}
    has_proxy = bool(by_gateway) or not all(counters.is_from_application for counters in at_pods)
    has_only_http = all(_list_sources(counters) <= _ONLY_HTTP for counters in at_pods if counters.is_from_application)
    applies = {
        BlindSpot.CONTENT: True,
        BlindSpot.ERRORS_IN_CONTENT: has_only_http and any(map(_ERRORS_IN_CONTENT.search, endpoints)),
        BlindSpot.EXCEPTIONS: not has_proxy and any(counters.hides_exceptions for counters in at_pods),
        BlindSpot.KEPT_CONNECTIONS: not (has_router or has_proxy),
        BlindSpot.NO_ENDPOINTS: not endpoints,
        BlindSpot.BROKEN_OFF: any(counters.source == _TRAEFIK for counters in by_gateway),
    }
    return frozenset(spot for spot in applies if applies[spot])


# -- the protocol


def is_mostly_unclear(counters: RequestCounters) -> bool:
    return counters.unclear > counters.requests / 2


def speaks_grpc(
    by_gateway: Sequence[RequestCounters], at_pods: Sequence[RequestCounters], *, is_declared: bool
) -> bool:
    """Whether the users of a service speak gRPC. ``is_declared`` is true if a route or a Service says so. Traefik tells
    the protocol of each request, so it knows better."""
    at_gateways = add_up_gateways(by_gateway)
    if at_gateways.source == _TRAEFIK:
        return is_mostly_unclear(at_gateways)
    has_only_grpc = bool(at_pods) and all(_list_sources(counters) <= _ONLY_GRPC for counters in at_pods)
    return is_declared or has_only_grpc or any(map(is_mostly_unclear, (at_gateways, *at_pods)))


def leads_to_grpc(routes: Sequence[Route], services: Mapping[Service, ServiceSpec]) -> bool:
    """Whether all routes are for gRPC, or lead to such ports of these Services."""
    if routes and all(route.ref.kind == "GRPCRoute" for route in routes):
        return True
    ports = list(_find_routed_ports(routes, services))
    ports = ports or [*service.ports for service in services.values()]
    return bool(ports) and all(port.is_grpc for port in ports)


def _find_routed_ports(routes: Sequence[Route], services: Mapping[Service, ServiceSpec]) -> Iterable[ServicePort]:
    for entry in (*rule.backends for route in routes for rule in route.rules):
        service = services.get(entry.backend.key) if entry.backend is not None else None
        reference = entry.native.get("port") or at(entry.native, "destination", "port", "number")
        if service is not None and isinstance(reference, int | str) and (port := service.find_port(reference)):
            yield port


def _list_sources(counters: RequestCounters) -> set[str]:
    return set(counters.source.split(SOURCE_SEPARATOR))


# -- probes

_PROBE_MARGIN = 1.05
"""The probes of a pod explain up to this multiple of the requests that their periods mean."""
_PROBES_AT_START = 10
"""So many further probes are allowed for, because the kubelet probes a pod more often until it is ready."""


def has_users(counters: RequestCounters, probe_periods: Sequence[float], running_seconds: float) -> bool:
    """Whether a pod has counted more requests since its start than its probes explain."""
    if not (counters.includes_probes and probe_periods):
        return counters.requests > 0
    probes = sum(running_seconds / period for period in probe_periods)
    return counters.requests > _PROBE_MARGIN * probes + _PROBES_AT_START
