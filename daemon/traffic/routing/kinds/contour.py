"""Contour: ``HTTPProxy``.

Contour's rules: an absent weight is 0, and backends get equal parts if all their weights are 0. A mirror is an entry of
the same list. Its weight is the mirrored percentage, and 0 means 100.
"""

from collections.abc import Iterator, Mapping
from typing import Any, ClassVar, override

from daemon.model.resources import Resource
from daemon.model.route import Backend, Mirror, OriginalValue, Route, RoutePatch, Rule, WeightedBackend
from daemon.model.weights import AllZero, WeightSemantics
from daemon.traffic.routing.kind import (
    PROTOCOL_HEADER,
    BackendPatcher,
    describe_pending,
    limit_entries,
    read_metadata,
    rule_fields,
    select_fields,
)
from daemon.traffic.routing.route_plan import RoutePlan
from daemon.util.parsing.lenient import mapping, sequence, text

_WEIGHTS = WeightSemantics(default=0, all_zero=AllZero.EQUAL_PARTS)
_REFERENCE = ("name", "port", "mirror")
"""The fields of an entry that a patch tests. With ``mirror`` among them, it fails if its backend has become a mirror,
for which weight 0 means all requests."""


class HttpProxies:
    """The route kind ``HTTPProxy``."""

    kind = "HTTPProxy"
    display_name = "Contour"
    resources = (Resource("projectcontour.io", "v1", "httpproxies", kind, is_optional=True),)
    flagger_providers = frozenset({"contour"})
    argo_routers: ClassVar[Mapping[str, str]] = {"argoproj-labs/contour": "contour"}

    def parse(self, document: Mapping[str, Any], cluster_domain: str) -> Route:
        common = read_metadata(self.kind, document)
        host = text(mapping(common["spec"].get("virtualhost")).get("fqdn"))
        return Route(
            **common,
            **rule_fields(_rules(common["spec"], common["ref"].namespace)),
            cluster_domain=cluster_domain,
            hostnames=frozenset({host} if host and "*" not in host else ()),
            local_backends=True,
        )

    def patch(self, route: Route, plan: RoutePlan) -> RoutePatch | None:
        return _Patcher(route).patch(plan)

    def pending_reason(self, route: Route) -> str:
        conditions = map(mapping, sequence(route.status.get("conditions")))
        valid = next((one for one in conditions if one.get("type") == "Valid"), {})
        return describe_pending("Contour", valid, route.generation)


def _rules(spec: Mapping[str, Any], namespace: str) -> Iterator[Rule]:
    for index, body in enumerate(map(mapping, sequence(spec.get("routes")))):
        yield _rule(
            section="routes",
            index=index,
            path=f"routes[{index}]",
            pointer=f"/spec/routes/{index}",
            body=body,
            namespace=namespace,
        )
    if isinstance(spec.get("tcpproxy"), Mapping):
        yield _rule(
            section="tcpproxy",
            index=0,
            path="tcpproxy",
            pointer="/spec/tcpproxy",
            body=spec["tcpproxy"],
            namespace=namespace,
        )


def _rule(section: str, index: int, path: str, pointer: str, body: Mapping[str, Any], namespace: str) -> Rule:
    backends = []
    mirrors = []
    for place, entry in enumerate(map(mapping, limit_entries(sequence(body.get("services"))))):
        name = text(entry.get("name"))
        weight = entry.get("weight")
        at = f"{pointer}/services/{place}"
        backend = Backend(namespace, name) if name else None
        if _is_mirror(section, entry):
            fraction = weight / 100 if type(weight) is int and 0 < weight < 100 else 1.0
            mirrors.append(
                Mirror(
                    backend,
                    fraction,
                    path=f"{path}.services[{place}]",
                    pointer=at,
                    native=entry,
                    field="services",
                    index=place,
                )
            )
        else:
            backends.append(WeightedBackend(backend, weight, at, select_fields(entry, _REFERENCE)))

    conditions = body.get("conditions")
    is_for_all = not any(map(_selects_users, sequence(conditions)))
    return Rule(
        section,
        index,
        path=path,
        pointer=pointer,
        backends=tuple(backends),
        mirrors=tuple(mirrors),
        weight_semantics=_WEIGHTS,
        match=conditions,
        is_for_all=is_for_all,
    )


def _selects_users(condition: object) -> bool:
    """Whether a condition selects users. One such as ``notpresent`` does not, because every ordinary request fulfills
    it.

    A request must fulfill all conditions of a rule.
    """
    header, query = (mapping(mapping(condition).get(field)) for field in ("header", "queryParameter"))
    operators = query.keys() | (() if PROTOCOL_HEADER.fullmatch(text(header.get("name"))) else header.keys())
    return not operators.isdisjoint({"present", "exact", "contains", "prefix", "suffix", "regex"})


def _is_mirror(section: str, entry: object) -> bool:
    """Whether an entry of ``services`` is a mirror. Contour ignores ``mirror`` in ``tcpproxy``."""
    return section == "routes" and mapping(entry).get("mirror") is True


class _Patcher(BackendPatcher):
    match_field = "conditions"
    reference_fields = _REFERENCE

    @override
    def _restore_mirror(self, rule: Rule, original: OriginalValue) -> None:
        """Restores a removed mirror, unless a person has added another one: Contour rejects a route with two
        mirrors."""
        if original.field == "services" and _is_mirror(rule.section, original.value) and not rule.mirrors:
            current = mapping(self._route.spec["routes"][rule.index]).get("services")
            self._restore_entry(rule, f"{rule.pointer}/services", current, original)
