"""The paths of an ``Ingress``, which all its controllers read in the same way.

A path that names a Service gives it all requests. So a rollback replaces the canary's Service there.
"""

import dataclasses
import itertools
from collections.abc import Iterator, Mapping
from typing import Any

from daemon.model.resources import Resource
from daemon.model.route import Backend, Route, Rule, WeightedBackend
from daemon.traffic.routing import route_plan
from daemon.traffic.routing.kind import MAX_BACKENDS, PatchBuilder
from daemon.traffic.routing.ports import with_port
from daemon.util.parsing.lenient import mapping, sequence, text

INGRESSES = Resource("networking.k8s.io", "v1", "ingresses", "Ingress")

_DEFAULT_BACKEND = "defaultBackend"
_MAX_PORTS = 100


@dataclasses.dataclass(frozen=True, slots=True)
class IngressPath:
    """One path of an Ingress, or its default backend."""

    section: str
    index: int
    path: str
    pointer: str
    native: Mapping[str, Any]
    match: Mapping[str, Any]
    backend: Backend

    def to_rule(self) -> Rule:
        return Rule(
            section=self.section,
            index=self.index,
            path=self.path,
            pointer=self.pointer,
            backends=(WeightedBackend(self.backend, None, self.pointer, self.native),),
            name=f"{self.match.get('host', '')}{self.match.get('path', '')}",
            match=self.match or None,
            is_for_all=True,
        )


def list_paths(spec: Mapping[str, Any], namespace: str) -> list[IngressPath]:
    """Lists the paths of an Ingress up to the size limit, and one more if the object exceeds it."""
    return list(itertools.islice(_all_paths(spec, namespace), MAX_BACKENDS + 1))


def _all_paths(spec: Mapping[str, Any], namespace: str) -> Iterator[IngressPath]:
    default = mapping(spec.get(_DEFAULT_BACKEND))
    if service := read_service(default):
        yield IngressPath(
            section=_DEFAULT_BACKEND,
            index=0,
            path=_DEFAULT_BACKEND,
            pointer=f"/spec/{_DEFAULT_BACKEND}",
            native=default,
            match={},
            backend=Backend(namespace, service),
        )

    index = 0
    for place, rule in enumerate(sequence(spec.get("rules"))):
        host = mapping(rule).get("host")
        for number, path in enumerate(sequence(mapping(mapping(rule).get("http")).get("paths"))):
            native = mapping(mapping(path).get("backend"))
            index += 1
            if service := read_service(native):
                stated = {"host": host, "path": path.get("path"), "pathType": path.get("pathType")}
                yield IngressPath(
                    section="rules",
                    index=index,
                    path=f"rules[{place}].http.paths[{number}]",
                    pointer=f"/spec/rules/{place}/http/paths/{number}/backend",
                    native=native,
                    match={key: value for key, value in stated.items() if value is not None},
                    backend=Backend(namespace, service),
                )


def read_service(backend: Mapping[str, Any]) -> str:
    return text(mapping(backend.get("service")).get("name"))


def list_hosts(spec: Mapping[str, Any]) -> Iterator[str]:
    hosts = (text(mapping(rule).get("host")) for rule in sequence(spec.get("rules")))
    return (host for host in hosts if host)


class PathPatcher:
    """Adds the operations for the rules of ``IngressPath.to_rule`` to a patch."""

    def __init__(self, route: Route, builder: PatchBuilder) -> None:
        self._route = route
        self._builder = builder
        self._ports: dict[Backend, list[Any]] = {}

    def guard(self, rule: Rule) -> None:
        self._builder.test(rule.pointer, rule.backends[0].native)

    def replace(self, edit: route_plan.ReplaceBackend) -> None:
        rule = self._route.rules[edit.rule]
        before = rule.backends[0].native
        service = with_port(self._refer_to(before["service"], edit.replacement), edit.port)
        after = {**before, "service": service}
        self._builder.write("replace", rule.pointer, after)
        self._builder.keep_original(
            rule, field=route_plan.BACKEND, index=0, value=before, replaced_with={route_plan.BACKEND: after}
        )

    def restore(self, edit: route_plan.RestoreBackend) -> None:
        rule = self._route.rules[edit.rule]
        if rule.section == "rules":
            place = rule.pointer.removesuffix("/backend")
            match = mapping(rule.match)
            self._builder.test(f"{place.partition('/http/')[0]}/host", match.get("host"))
            self._builder.test(f"{place}/path", match.get("path"))
        self._builder.write("replace", rule.pointer, edit.original.value)

    def _refer_to(self, service: Mapping[str, Any], replacement: Backend) -> dict[str, Any]:
        """Builds the reference to ``replacement``. It keeps the port, unless the object uses that Service only on
        others."""
        if replacement not in self._ports:
            rules = map(self._route.rules.__getitem__, self._route.find_rules([replacement.key]))
            ports = (mapping(one.native.get("service")).get("port") for rule in rules for one in rule.backends)
            self._ports[replacement] = list(itertools.islice(filter(None, ports), _MAX_PORTS))
        used = self._ports[replacement]
        port = {"port": used[0]} if used and service.get("port") not in used else {}
        return {**service, "name": replacement.service, **port}
