"""Gateway API: ``HTTPRoute`` and ``GRPCRoute``, which describe backends in the same fields.

The Gateway API's rules: backends share a rule by weight, and an absent weight is 1. A backend with weight 0 gets no
requests, and a rule whose weights are all 0 answers with errors. Persistent sessions stay with their backend even if it
has weight 0 (GEP-1619).
"""

import dataclasses
import re
from collections.abc import Iterator, Mapping
from typing import Any, override

from daemon.model.resources import Resource
from daemon.model.route import Backend, Mirror, OriginalValue, ReferenceGrant, Route, RoutePatch, Rule, WeightedBackend
from daemon.model.weights import WeightSemantics
from daemon.traffic.routing import route_plan
from daemon.traffic.routing.backends import host_names
from daemon.traffic.routing.kind import (
    BackendPatcher,
    describe_pending,
    describe_reason,
    has_match_for_all,
    host_fields,
    limit_entries,
    read_metadata,
    rule_fields,
    select_fields,
)
from daemon.traffic.routing.route_plan import RoutePlan
from daemon.util.parsing import formats
from daemon.util.parsing.lenient import list_mappings, mapping, sequence, text

_GROUP = "gateway.networking.k8s.io"
_SECTION = "rules"
_WEIGHTS = WeightSemantics(default=1, largest=1_000_000)
_REFERENCE = ("group", "kind", "namespace", "name", "port")
"""The fields of an entry that identify its backend."""
_CORE_GROUPS = (None, "", "core")
"""The names of a Service's API group. Linkerd also accepts ``core``."""
_BACKEND_FILTERS = re.compile(r"backendRefs\[(\d{1,5})\]\.filters")


@dataclasses.dataclass(frozen=True, slots=True)
class GatewayRoutes:
    """The route kinds ``HTTPRoute`` and ``GRPCRoute``."""

    kind: str
    resources: tuple[Resource, ...]
    flagger_providers: frozenset[str] = frozenset()
    argo_routers: Mapping[str, str] = frozendict()
    display_name: str = "the Gateway API"

    def parse(self, document: Mapping[str, Any], cluster_domain: str) -> Route:
        common = read_metadata(self.kind, document)
        namespace = common["ref"].namespace
        spec = common["spec"]
        rules = (_rule(index, body, namespace) for index, body in list_mappings(spec, _SECTION))
        return Route(
            **common,
            cluster_domain=cluster_domain,
            **rule_fields(rules),
            **host_fields(_hostnames(spec, namespace, cluster_domain)),
        )

    def patch(self, route: Route, plan: RoutePlan) -> RoutePatch | None:
        return _Patcher(route).patch(plan)

    def pending_reason(self, route: Route) -> str:
        """Names the gateways that have not applied this generation, with reasons. Empty if all have.

        A route without a status stays pending, because the API does not show what its gateway does. Only metrics can
        prove that its traffic is 0.
        """
        parents = [one for _, one in list_mappings(route.status, "parents")]
        if "parentRefs" in route.spec:
            # A controller that no longer runs does not remove the entry of a former parent.
            current = {_parent_key(one, route) for one in sequence(route.spec["parentRefs"])}
            parents = [one for one in parents if _is_current_parent(_parent_key(one.get("parentRef"), route), current)]
        if not parents:
            return f"no gateway has accepted it (generation {route.generation})"
        return "; ".join(reason for parent in parents if (reason := _describe_pending(parent, route)))


HTTP_ROUTES = GatewayRoutes(
    "HTTPRoute",
    (Resource(_GROUP, "v1", "httproutes", "HTTPRoute"), Resource(_GROUP, "v1beta1", "httproutes", "HTTPRoute")),
    flagger_providers=frozenset({"gatewayapi:v1", "gatewayapi:v1beta1"}),
    argo_routers={"argoproj-labs/gatewayAPI": "gatewayapi:v1"},
)
"""The route kind ``HTTPRoute``. Its providers lack ``gatewayapi`` without a version, because Flagger treats that as
unknown and writes Istio objects."""
GRPC_ROUTES = GatewayRoutes("GRPCRoute", (Resource(_GROUP, "v1", "grpcroutes", "GRPCRoute"),))


def read_reference_grant(document: Mapping[str, Any]) -> ReferenceGrant:
    """The consent that a ReferenceGrant gives for Services. A ``to`` entry without a name means all Services."""
    metadata = mapping(document.get("metadata"))
    spec = mapping(document.get("spec"))
    targets = [
        one
        for one in map(mapping, sequence(spec.get("to")))
        if text(one.get("kind")) == "Service" and one.get("group") in _CORE_GROUPS
    ]
    names = frozenset(text(one.get("name")) for one in targets)
    sources = frozenset(
        (text(one.get("group")), text(one.get("kind")), text(one.get("namespace")))
        for one in map(mapping, sequence(spec.get("from")))
        if targets
    )

    return ReferenceGrant(
        namespace=text(metadata.get("namespace")),
        name=text(metadata.get("name")),
        sources=sources,
        services=frozenset() if "" in names else names,
        created_at=formats.parse_time(metadata.get("creationTimestamp")),
    )


# -- parsing


def _rule(index: int, body: Mapping[str, Any], namespace: str) -> Rule:
    path = f"{_SECTION}[{index}]"
    pointer = f"/spec/{_SECTION}/{index}"
    entries = limit_entries(sequence(body.get("backendRefs")))
    return Rule(
        section=_SECTION,
        index=index,
        path=path,
        pointer=pointer,
        name=text(body.get("name")),
        match=body.get("matches"),
        backends=tuple(
            _entry(entry, f"{pointer}/backendRefs/{position}", namespace) for position, entry in enumerate(entries)
        ),
        mirrors=tuple(_mirrors(body, entries, path=path, pointer=pointer, namespace=namespace)),
        pins_sessions=body.get("sessionPersistence") is not None,
        weight_semantics=_WEIGHTS,
        is_for_all=has_match_for_all(body.get("matches"), ("queryParams",)),
    )


def _entry(entry: object, pointer: str, namespace: str) -> WeightedBackend:
    native = _reference(entry)
    return WeightedBackend(_backend(native, namespace), mapping(entry).get("weight"), pointer, native)


def _reference(entry: object) -> dict[str, Any]:
    return select_fields(entry, _REFERENCE)


def _backend(native: Mapping[str, Any], namespace: str) -> Backend | None:
    name = text(native.get("name"))
    owner = native.get("namespace")
    if native.get("group") not in _CORE_GROUPS or native.get("kind") not in (None, "Service"):
        return None
    if not name or not isinstance(owner, str | None):
        return None
    return Backend(owner or namespace, name)


def _mirrors(body: Mapping[str, Any], entries: Any, path: str, pointer: str, namespace: str) -> Iterator[Mirror]:
    """Yields the mirrors of a rule and of its backends.

    A backend's mirror counts whatever the weight of the backend, because the next change of weights can activate it.
    """
    yield from _filter_mirrors(
        holder=body,
        field="filters",
        path=f"{path}.filters",
        pointer=f"{pointer}/filters",
        source=None,
        namespace=namespace,
    )
    for index, entry in enumerate(entries):
        if isinstance(entry, Mapping):
            field = f"backendRefs[{index}].filters"
            filters = f"{pointer}/backendRefs/{index}/filters"
            yield from _filter_mirrors(
                holder=entry, field=field, path=f"{path}.{field}", pointer=filters, source=index, namespace=namespace
            )


def _filter_mirrors(
    holder: Mapping[str, Any], field: str, path: str, pointer: str, source: int | None, namespace: str
) -> Iterator[Mirror]:
    for index, value in enumerate(limit_entries(sequence(holder.get("filters")))):
        mirror = mapping(value).get("requestMirror")
        if not isinstance(mirror, Mapping) or value.get("type") not in ("RequestMirror", None):
            continue
        target = mirror.get("backendRef")
        if isinstance(target, Mapping):
            backend = _backend(_reference(target), namespace)
            yield Mirror(
                backend,
                fraction=_fraction(mirror),
                path=f"{path}[{index}]",
                pointer=f"{pointer}/{index}",
                native=value,
                field=field,
                index=index,
                source=source,
            )


def _fraction(mirror: Mapping[str, Any]) -> float:
    """The mirrored part of the requests. By default all requests are mirrored. Of two values the larger one counts."""
    fractions = []
    if mirror.get("percent") is not None:
        fractions.append(_part(mirror["percent"], 100))
    if mirror.get("fraction") is not None:
        fraction = mapping(mirror["fraction"])
        denominator = fraction.get("denominator")
        fractions.append(_part(fraction.get("numerator"), 100 if denominator is None else denominator))
    return max(fractions, default=1.0)


def _part(value: Any, whole: Any) -> float:
    if type(value) is not int or type(whole) is not int or not 0 <= value <= whole or not whole:
        return 1.0
    return value / whole


def _hostnames(spec: Mapping[str, Any], namespace: str, cluster_domain: str) -> Iterator[str]:
    """Host names of a gateway's route. For a mesh's route, the Services that it is attached to."""
    yield from (host for host in map(text, sequence(spec.get("hostnames"))) if host)
    for parent in map(mapping, sequence(spec.get("parentRefs"))):
        service = _backend(_reference(parent), namespace) if parent.get("kind") == "Service" else None
        if service is not None:
            yield from host_names(service.key, cluster_domain)


# -- patching


class _Patcher(BackendPatcher):
    """Converts a plan to a patch of one route. It changes references and weights of backends, never their filters."""

    match_field = "matches"
    reference_fields = _REFERENCE

    @override
    def _restore_mirror(self, rule: Rule, original: OriginalValue) -> None:
        """Restores mirrors only. A stored value could be forged, and other filters change the requests of all
        backends."""
        if not any(
            _filter_mirrors(
                holder={"filters": [original.value]},
                field="",
                path="",
                pointer="",
                source=None,
                namespace=self._route.ref.namespace,
            )
        ):
            return

        holder = self._route.spec[_SECTION][rule.index]
        pointer = rule.pointer
        backend = _BACKEND_FILTERS.fullmatch(original.field)
        if backend is not None:
            index = int(backend[1])
            entry = rule.backends[index] if index < len(rule.backends) else None
            if entry is None or entry.native != mapping(original.replaced_with).get(route_plan.BACKEND):
                return
            holder = holder["backendRefs"][index]
            pointer = entry.pointer
            self._test_backend(entry)
        elif original.field != "filters":
            return
        self._restore_entry(rule, f"{pointer}/filters", holder.get("filters"), original)


# -- status

_REQUIRED_CONDITION = "Accepted"
_OPTIONAL_CONDITIONS = ("ResolvedRefs", "Programmed")


def _describe_pending(parent: Mapping[str, Any], route: Route) -> str:
    """Why one gateway may still use an earlier generation. Empty if it has applied this one."""
    generation = route.generation
    conditions = {text(one.get("type")): one for one in map(mapping, sequence(parent.get("conditions")))}
    name = _parent_name(parent, route)
    if _REQUIRED_CONDITION not in conditions:
        return f"{name} has not accepted generation {generation}"
    for kind in (_REQUIRED_CONDITION, *_OPTIONAL_CONDITIONS):
        if kind in conditions and (pending := describe_pending(name, conditions[kind], generation)):
            return pending
    partly = conditions.get("PartiallyInvalid")
    if partly is not None and partly.get("status") == "True":
        return f"{name} has applied only a part of generation {generation}: {describe_reason(partly)}"
    return ""


def _parent_key(reference: object, route: Route) -> tuple[str, ...]:
    """Identifies a route's parent by kind, namespace, name and listener."""
    kind, namespace, name, section = (
        text(mapping(reference).get(one)) for one in ("kind", "namespace", "name", "sectionName")
    )
    return kind or "Gateway", namespace or route.ref.namespace, name, section


def _is_current_parent(key: tuple[str, ...], current: set[tuple[str, ...]]) -> bool:
    """Whether the parent ``key`` is among the ``current`` ones. A reference without a listener means all listeners."""
    return any(key[:3] == one[:3] and (key[3] == one[3] or "" in {key[3], one[3]}) for one in current)


def _parent_name(parent: Mapping[str, Any], route: Route) -> str:
    """Names a parent for a message: ``Gateway infra/public, listener https (example.net/gateway-controller)``."""
    kind, namespace, name, section = _parent_key(parent.get("parentRef"), route)
    named = f"{kind} {namespace}/{name or '?'}{f', listener {section}' if section else ''}"
    return f"{named} ({text(parent.get('controllerName')) or 'unnamed controller'})"
