"""Traefik: ``TraefikService``, and ``IngressRoute``, whose routes can also name the canary's Service directly.

Traefik's rules: an absent weight is 1. A backend with weight 0 gets no requests, not even those with its sticky cookie.
By default, Traefik drops the whole rule if one of its Services has no endpoints, also one with weight 0.
"""

import dataclasses
import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any, override

from daemon.model.resources import Resource
from daemon.model.route import Backend, Mirror, OriginalValue, Route, RoutePatch, Rule, WeightedBackend
from daemon.model.weights import AllZero, WeightSemantics
from daemon.traffic.routing.kind import (
    PROTOCOL_HEADER,
    BackendPatcher,
    limit_entries,
    read_hostnames,
    read_metadata,
    rule_fields,
    select_fields,
)
from daemon.traffic.routing.route_plan import RoutePlan
from daemon.util.parsing.lenient import mapping, sequence, text

_REFERENCE = ("kind", "namespace", "name", "port")
_WEIGHTED = WeightSemantics()
_ONLY_BACKEND = WeightSemantics(all_zero=AllZero.EQUAL_PARTS)
"""The weight semantics of a backend outside of a weighted list, where Traefik ignores the weight."""
_HOST = re.compile(r"\bHost\([`\"]([^`\"]{1,253})[`\"]")
_QUOTED = re.compile(r'`[^`]*`|"[^"]*"')
_USER_MATCHER = re.compile(r"(?<!!)\b(Headers?(Regexp)?|Query(Regexp)?|ClientIP)\([^()]*\)")
_PROTOCOL_MATCHER = re.compile(rf"\bHeaders?(Regexp)?\(\s*[`\"]({PROTOCOL_HEADER.pattern})[`\"]", re.IGNORECASE)
_OTHER_MATCHER = re.compile(r"!?[A-Za-z]\w*\([^()]*\)")
_INNERMOST_GROUP = re.compile(r"(!?)\(([^()]*)\)")
_MAX_GROUP_DEPTH = 8
_MAX_MATCH_LENGTH = 4096


@dataclasses.dataclass(frozen=True, slots=True)
class TraefikRoutes:
    """The route kinds ``TraefikService`` and ``IngressRoute``."""

    kind: str
    read_rules: Callable[[Mapping[str, Any], str], Iterator[Rule]]
    flagger_providers: frozenset[str] = frozenset()
    argo_routers: Mapping[str, str] = frozendict()
    display_name: str = "Traefik"

    @property
    def resources(self) -> tuple[Resource, ...]:
        return (Resource("traefik.io", "v1alpha1", f"{self.kind.lower()}s", self.kind, is_optional=True),)

    def parse(self, document: Mapping[str, Any], cluster_domain: str) -> Route:
        common = read_metadata(self.kind, document)
        fields = rule_fields(self.read_rules(common["spec"], common["ref"].namespace))
        hosts = (found[1] for rule in fields["rules"] for found in _HOST.finditer(text(rule.match)))
        return Route(
            **common, **fields, cluster_domain=cluster_domain, hostnames=read_hostnames(hosts), needs_endpoints=True
        )

    def patch(self, route: Route, plan: RoutePlan) -> RoutePatch | None:
        return _Patcher(route).patch(plan)

    def pending_reason(self, route: Route) -> str:  # noqa: ARG002 - these objects have no status
        return ""


def _service_rules(spec: Mapping[str, Any], namespace: str) -> Iterator[Rule]:
    for section in ("weighted", "highestRandomWeight"):
        if isinstance(spec.get(section), Mapping):
            pointer = f"/spec/{section}"
            yield Rule(
                section,
                index=0,
                path=section,
                pointer=pointer,
                backends=_entries(spec[section], pointer, namespace),
                is_for_all=True,
            )
    if isinstance(spec.get("mirroring"), Mapping):
        rule = _single("mirroring", spec["mirroring"], namespace)
        yield dataclasses.replace(rule, mirrors=tuple(_mirrors(spec["mirroring"], namespace)))
    for side in ("service", "fallback"):
        if isinstance(entry := mapping(spec.get("failover")).get(side), Mapping):
            yield _single(f"failover.{side}", entry, namespace)


def _ingress_rules(spec: Mapping[str, Any], namespace: str) -> Iterator[Rule]:
    for index, body in enumerate(map(mapping, sequence(spec.get("routes")))):
        pointer = f"/spec/routes/{index}"
        entries = _entries(body, pointer, namespace)
        semantics = _ONLY_BACKEND if len(entries) == 1 else _WEIGHTED
        path = f"routes[{index}]"
        match = body.get("match")
        yield Rule(
            section="routes",
            index=index,
            path=path,
            pointer=pointer,
            backends=entries,
            mirrors=(),
            weight_semantics=semantics,
            match=match,
            is_for_all=_is_for_all(text(match)),
        )


def _is_for_all(match: str) -> bool:
    """Whether a rule's ``match`` applies to a request that has not opted in.

    Each matcher of users counts as 0, and every other as 1. ``Host(`a`) && (Header(`b`, `c`) || Query(`d`))`` becomes
    ``1&&(0||0)``, and then ``1&&0``.
    """
    expression = _QUOTED.sub("", _PROTOCOL_MATCHER.sub("Protocol(``", match[:_MAX_MATCH_LENGTH]))
    expression = _OTHER_MATCHER.sub("1", _USER_MATCHER.sub("0", "".join(expression.split())))
    for _ in range(_MAX_GROUP_DEPTH):
        # A negated group leaves some requests out, and so selects no users.
        expression = _INNERMOST_GROUP.sub(lambda group: str(int(bool(group[1]) or _is_true(group[2]))), expression)
    return _is_true(expression)


def _is_true(expression: str) -> bool:
    return any("0" not in alternative for alternative in expression.split("||"))


def _single(path: str, entry: Mapping[str, Any], namespace: str) -> Rule:
    pointer = "/spec/" + path.replace(".", "/")
    return Rule(
        section=path,
        index=0,
        path=path,
        pointer=pointer,
        backends=(_entry(entry, pointer, namespace),),
        weight_semantics=_ONLY_BACKEND,
        is_for_all=True,
    )


def _entries(holder: Mapping[str, Any], pointer: str, namespace: str) -> tuple[WeightedBackend, ...]:
    entries = map(mapping, limit_entries(sequence(holder.get("services"))))
    return tuple(_entry(entry, f"{pointer}/services/{index}", namespace) for index, entry in enumerate(entries))


def _entry(entry: Mapping[str, Any], pointer: str, namespace: str) -> WeightedBackend:
    return WeightedBackend(_backend(entry, namespace), entry.get("weight"), pointer, select_fields(entry, _REFERENCE))


def _backend(entry: Mapping[str, Any], namespace: str) -> Backend | None:
    name = text(entry.get("name"))
    if not name or "@" in name or entry.get("kind") not in (None, "", "Service"):
        return None
    return Backend(text(entry.get("namespace")) or namespace, name)


def _mirrors(mirroring: Mapping[str, Any], namespace: str) -> Iterator[Mirror]:
    for index, entry in enumerate(map(mapping, limit_entries(sequence(mirroring.get("mirrors"))))):
        percent = entry.get("percent") or 0
        fraction = percent / 100 if type(percent) is int and 0 <= percent <= 100 else 1.0
        path = f"mirroring.mirrors[{index}]"
        pointer = f"/spec/mirroring/mirrors/{index}"
        yield Mirror(
            backend=_backend(entry, namespace),
            fraction=fraction,
            path=path,
            pointer=pointer,
            native=entry,
            field="mirrors",
            index=index,
        )


class _Patcher(BackendPatcher):
    match_field = "match"
    reference_fields = _REFERENCE

    @override
    def _restore_mirror(self, rule: Rule, original: OriginalValue) -> None:
        is_mirror = _backend(mapping(original.value), self._route.ref.namespace) is not None
        if is_mirror and (rule.section, original.field) == ("mirroring", "mirrors"):
            current = self._route.spec["mirroring"].get("mirrors")
            self._restore_entry(rule, f"{rule.pointer}/mirrors", current, original)


TRAEFIK_SERVICES = TraefikRoutes("TraefikService", _service_rules, frozenset({"traefik"}), {"traefik": "traefik"})
INGRESS_ROUTES = TraefikRoutes("IngressRoute", _ingress_rules)
