"""Istio: ``VirtualService``, and the subsets of ``DestinationRule``.

Istio's rules: the only destination of a rule gets all its requests, whatever its weight. Several destinations share
requests by weight, and an absent weight is 0. Envoy refuses a split whose weights are all 0 and keeps the previous one.
"""

from collections.abc import Iterator, Mapping
from typing import Any, ClassVar, override

from daemon.model.resources import Resource
from daemon.model.route import (
    Backend,
    Mirror,
    OriginalValue,
    Route,
    RoutePatch,
    RouteRef,
    Rule,
    Service,
    ServiceSubsets,
    WeightedBackend,
)
from daemon.model.weights import AllZero, WeightSemantics
from daemon.traffic.routing.backends import host_names, resolve_host
from daemon.traffic.routing.kind import (
    BackendPatcher,
    has_match_for_all,
    host_fields,
    limit_entries,
    read_metadata,
    rule_fields,
)
from daemon.traffic.routing.route_plan import RoutePlan
from daemon.util.parsing.lenient import list_mappings, mapping, sequence, string_map, text

VIRTUAL_SERVICES_V1 = Resource("networking.istio.io", "v1", "virtualservices", "VirtualService")
VIRTUAL_SERVICES_V1BETA1 = Resource("networking.istio.io", "v1beta1", "virtualservices", "VirtualService")

_SECTIONS = ("http", "tcp", "tls")
_WEIGHTS = WeightSemantics(default=0, all_zero=AllZero.UNDEFINED)
_USER_MATCHES = ("queryParams", "sourceLabels", "sourceNamespace", "sourceSubnet")


class VirtualServices:
    """The route kind ``VirtualService``, in ``v1`` and ``v1beta1``."""

    kind: ClassVar[str] = "VirtualService"
    display_name: ClassVar[str] = "Istio"
    resources: ClassVar[tuple[Resource, ...]] = (VIRTUAL_SERVICES_V1, VIRTUAL_SERVICES_V1BETA1)
    flagger_providers: ClassVar[frozenset[str]] = frozenset({"istio"})
    argo_routers: ClassVar[Mapping[str, str]] = {"istio": "istio"}

    def parse(self, document: Mapping[str, Any], cluster_domain: str) -> Route:
        common = read_metadata(self.kind, document)
        namespace = common["ref"].namespace
        spec = common["spec"]
        return Route(
            **common,
            cluster_domain=cluster_domain,
            **rule_fields(_rules(spec, namespace, cluster_domain)),
            delegates=_delegates(spec, namespace),
            **host_fields(_hostnames(spec, namespace, cluster_domain)),
            names_subsets=True,
        )

    def patch(self, route: Route, plan: RoutePlan) -> RoutePatch | None:
        return _Patcher(route).patch(plan)

    def pending_reason(self, route: Route) -> str:
        """Always empty: the status of a VirtualService does not show whether proxies have applied it."""
        del route
        return ""


def read_subsets(document: Mapping[str, Any], cluster_domain: str) -> ServiceSubsets | None:
    """The subsets of a DestinationRule. ``None`` if its host is not a Service, or it has no subsets."""
    metadata = mapping(document.get("metadata"))
    spec = mapping(document.get("spec"))
    namespace = text(metadata.get("namespace"))
    service = resolve_host(text(spec.get("host")), namespace, cluster_domain)
    subsets = {
        text(one.get("name")): string_map(one.get("labels")) for one in map(mapping, sequence(spec.get("subsets")))
    }
    if service is None or not subsets:
        return None
    return ServiceSubsets(namespace, text(metadata.get("name")), service, subsets)


# -- parsing


def _rules(spec: Mapping[str, Any], namespace: str, cluster_domain: str) -> Iterator[Rule]:
    for section in _SECTIONS:
        for index, body in list_mappings(spec, section):
            yield _rule(section, index, body=body, namespace=namespace, cluster_domain=cluster_domain)


def _rule(section: str, index: int, body: Mapping[str, Any], namespace: str, cluster_domain: str) -> Rule:
    path = f"{section}[{index}]"
    pointer = f"/spec/{section}/{index}"
    entries = limit_entries(sequence(body.get("route")))
    return Rule(
        section=section,
        index=index,
        path=path,
        pointer=pointer,
        name=text(body.get("name")),
        match=body.get("match"),
        backends=tuple(
            _entry(entry, f"{pointer}/route/{position}", namespace, cluster_domain)
            for position, entry in enumerate(entries)
        ),
        mirrors=tuple(_mirrors(body, path, pointer=pointer, namespace=namespace, cluster_domain=cluster_domain))
        if section == "http"
        else (),
        weight_semantics=_WEIGHTS,
        is_for_all=has_match_for_all(body.get("match"), _USER_MATCHES),
    )


def _entry(entry: object, pointer: str, namespace: str, cluster_domain: str) -> WeightedBackend:
    destination = mapping(mapping(entry).get("destination"))
    return WeightedBackend(
        backend=_backend(destination, namespace, cluster_domain),
        stated_weight=mapping(entry).get("weight"),
        pointer=pointer,
        native=destination,
    )


def _backend(destination: Mapping[str, Any], namespace: str, cluster_domain: str) -> Backend | None:
    service = resolve_host(text(destination.get("host")), namespace, cluster_domain)
    subset = destination.get("subset")
    if service is None or not isinstance(subset, str | None):
        return None
    return Backend(*service, subset or "")


def _mirrors(body: Mapping[str, Any], path: str, pointer: str, namespace: str, cluster_domain: str) -> Iterator[Mirror]:
    single = body.get("mirror")
    if isinstance(single, Mapping):
        backend = _backend(single, namespace, cluster_domain)
        yield Mirror(
            backend,
            fraction=_fraction(_percentage(body)),
            path=f"{path}.mirror",
            pointer=f"{pointer}/mirror",
            native=single,
            field="mirror",
        )
    for index, value in enumerate(limit_entries(sequence(body.get("mirrors")))):
        destination = mapping(mapping(value).get("destination"))
        if destination:
            yield Mirror(
                backend=_backend(destination, namespace, cluster_domain),
                fraction=_fraction(value.get("percentage")),
                path=f"{path}.mirrors[{index}]",
                pointer=f"{pointer}/mirrors/{index}",
                native=value,
                field="mirrors",
                index=index,
            )


def _percentage(body: Mapping[str, Any]) -> Any:
    """The percentage of ``mirror``. The two deprecated spellings have the lowest priority."""
    values = (body.get(key) for key in ("mirrorPercentage", "mirrorPercent", "mirror_percent"))
    return next((value for value in values if value is not None), None)


def _fraction(percentage: Any) -> float:
    """The mirrored part of the requests. Without a valid percentage, all requests are mirrored."""
    value = percentage.get("value", 0) if isinstance(percentage, Mapping) else percentage
    if isinstance(value, bool) or not isinstance(value, int | float) or not 0 <= value <= 100:
        return 1.0
    return value / 100


def _delegates(spec: Mapping[str, Any], namespace: str) -> frozenset[RouteRef]:
    found = filter(None, (mapping(mapping(rule).get("delegate")) for rule in limit_entries(sequence(spec.get("http")))))
    return frozenset(
        RouteRef("VirtualService", text(one.get("namespace")) or namespace, text(one.get("name"))) for one in found
    )


def _hostnames(spec: Mapping[str, Any], namespace: str, cluster_domain: str) -> Iterator[str]:
    for host in map(text, sequence(spec.get("hosts"))):
        if host.startswith("*."):
            yield host
        elif host and "*" not in host:
            yield host
            service = resolve_host(host, namespace, cluster_domain)
            if service is not None:
                short, *longer = host_names(service, cluster_domain)
                yield from longer
                if host.count(".") != 1 or service[0] == namespace:
                    yield short  # "example.com" is probably a domain and not the Service "example"


# -- patching


class _Patcher(BackendPatcher):
    """Converts a plan to a patch of one VirtualService."""

    match_field = "match"

    @override
    def _test_backend(self, entry: WeightedBackend) -> None:
        self._builder.test(f"{entry.pointer}/destination", entry.native)

    @override
    def _write_backend(self, entry: WeightedBackend, native: Mapping[str, Any]) -> None:
        self._builder.write("replace", f"{entry.pointer}/destination", native)

    @override
    def _write_weight(self, entry: WeightedBackend, weight: int) -> None:
        self._builder.write("add" if entry.stated_weight is None else "replace", f"{entry.pointer}/weight", weight)

    @override
    def _refer_to(self, entry: WeightedBackend, replacement: Backend) -> Mapping[str, Any]:
        destination = {**entry.native, "host": self._find_host(entry, replacement), "subset": replacement.subset}
        if not replacement.subset:
            del destination["subset"]
        return destination | self._find_port(entry, replacement)

    def _find_host(self, entry: WeightedBackend, backend: Backend) -> str:
        """The host in the spelling that the object uses for this backend, else in the spelling of the old host."""
        host = text(entry.native.get("host"))
        if entry.leads_to(backend.key):
            return host
        if used := self._find_references(backend):
            return text(used[0].get("host"))
        short, with_namespace, _, full = host_names(backend.key, self._route.cluster_domain)
        if "." not in host:
            return short if backend.namespace == self._route.ref.namespace else full
        return ".".join([with_namespace, *host.split(".", 2)[2:]])

    @override
    def _restore_mirror(self, rule: Rule, original: OriginalValue) -> None:
        body = self._route.spec[rule.section][rule.index]
        if original.field == "mirror":
            if body.get("mirror") is None and not body.get("mirrors"):
                self._test_match(rule)
                self._builder.test(f"{rule.pointer}/mirror", None)
                self._builder.write("add", f"{rule.pointer}/mirror", original.value)
            return
        if original.field == "mirrors" and isinstance(body.get("mirrors"), list):
            self._restore_entry(rule, f"{rule.pointer}/mirrors", body["mirrors"], original)


def is_trusted_rule(rule: ServiceSubsets, root_namespace: str) -> bool:
    """Whether a DestinationRule can define the subsets of its Service. It must be in the namespace of the Service or in
    the root namespace of the mesh."""
    service: Service = rule.service
    return rule.namespace in {service[0], root_namespace}
