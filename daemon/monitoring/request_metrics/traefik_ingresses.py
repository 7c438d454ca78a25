"""The names that Traefik gives the backends of Ingresses when it serves them in place of ingress-nginx.

A backend of the main Ingress is ``NAMESPACE-INGRESS-SERVICE-PORT``. Its canary has the same name with ``-canary``, so
only the Ingresses tell which Service gets those requests.
"""

import itertools
import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from daemon.model.route import Route, Service
from daemon.util.parsing.lenient import at, sequence, text

PROVIDER = "kubernetesingressnginx"
_SUFFIX = f"@{PROVIDER}"
_MAX_WORDS = 24


class _Path(NamedTuple):
    ingress: str
    match: tuple[str, str, str]
    """The namespace, the host and the path. A canary Ingress has the same as its main Ingress."""
    service: Service
    port: str


def is_name(value: str) -> bool:
    return value.endswith(_SUFFIX)


def name_canary(stable_name: str) -> str:
    return f"{stable_name.removesuffix(_SUFFIX)}-canary{_SUFFIX}"


def name_backends(routes: Iterable[Route]) -> dict[str, Service]:
    """The Service behind each value of the label ``service``. ``routes`` must have the main and the canary Ingress."""
    main_paths: list[_Path] = []
    canary_paths: list[_Path] = []
    for route in routes:
        if route.splits_by_alternative:
            is_canary = any(rule.group for rule in route.rules)
            (canary_paths if is_canary else main_paths).extend(_list_paths(route))

    by_match = {path.match: path.service for path in canary_paths}
    # Traefik gives the canary to every path with this Service and port, also in other Ingresses.
    canaries = {(path.service, path.port): by_match[path.match] for path in main_paths if path.match in by_match}

    backends = {}
    for path in main_paths:
        namespace, service = path.service
        name = re.sub("[.-]+", "-", f"{namespace}-{path.ingress}-{service}-{path.port}") + _SUFFIX
        backends[name] = path.service
        if canary := canaries.get((path.service, path.port)):
            backends[name_canary(name)] = canary
    return backends


def can_have_name(route: Route, name: str) -> bool:
    """Whether a backend of this main Ingress has that name, or gets it with a canary Ingress."""
    return any(name in {stable_name, name_canary(stable_name)} for stable_name in name_backends([route]))


def list_possible_services(name: str) -> Iterator[Service]:
    """Each Service that can be part of this name. All parts can have hyphens, so nothing tells where one ends."""
    words = name.split("-", _MAX_WORDS)
    for ingress_start, service_start, port_start in itertools.combinations(range(1, len(words)), 3):
        yield "-".join(words[:ingress_start]), "-".join(words[service_start:port_start])


def _list_paths(route: Route) -> Iterator[_Path]:
    namespace = route.ref.namespace
    for rule in sequence(route.spec.get("rules")):
        for path in sequence(at(rule, "http", "paths")):
            service = at(path, "backend", "service")
            port = at(service, "port", "name") or at(service, "port", "number")
            match = namespace, text(at(rule, "host")), text(at(path, "path"))
            yield _Path(route.ref.name, match, (namespace, text(at(service, "name"))), str(port))
