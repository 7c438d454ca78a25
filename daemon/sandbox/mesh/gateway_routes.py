"""Translates HTTPRoutes of the Gateway API into virtual hosts of Envoy, as the controller of a gateway does.

Envoy uses the first route that matches. The Gateway API uses the most specific match of all HTTPRoutes. Therefore, each
match becomes a separate route, and ``rank`` defines their order. Weights are relative to their sum. Requests for a
missing backend get status 500. There is one gateway with one listener for all hostnames, and every reference to another
namespace is allowed. The module raises an UnsupportedRouteError for rules that it cannot translate exactly, and ignores
fields that do not move traffic between backends.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from daemon.sandbox.mesh.istio_routes import (
    MILLIONTHS_PER_PERCENT,
    TranslationError,
    cluster_name,
    creation_order,
    name_of,
)
from daemon.util.parsing.json_types import MutableJson

type Hostname = tuple[int, int]
"""How specific a hostname is: its length without a wildcard (else 0), and its length."""

EVERY_HOST = "*"
NO_CLUSTER = "nowhere"
"""The cluster name of a weight whose requests get an error from Envoy."""
FAULT_FILTER = "envoy.filters.http.fault"
FAULT_TYPE = "type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault"
IGNORED_FILTERS = {"RequestHeaderModifier", "ResponseHeaderModifier", "CORS"}
MILLION = 1_000_000
DURATION = re.compile(r"(\d+)(ms|s|m|h)")
MILLISECONDS = {"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000}


class UnsupportedRouteError(TranslationError):
    """An HTTPRoute cannot be translated. `route` is NAMESPACE/NAME."""

    def __init__(self, route: str, reason: str) -> None:
        super().__init__(f"HTTPRoute {route}: {reason}")
        self.route = route
        self.reason = reason


@dataclass(frozen=True, slots=True)
class _RouteEntry:
    """One match of one rule: its hostnames, its sort key, and the Envoy route."""

    hostnames: tuple[str, ...]
    position: tuple[Any, ...]
    route: MutableJson


def translate_http_routes(routes: Iterable[Mapping[str, Any]], known: Collection[str]) -> list[MutableJson]:
    """Return one virtual host per hostname of all `routes`. `known` are the existing clusters.

    Raises `UnsupportedRouteError` for the oldest route that cannot be translated.
    """
    entries = [*_entries(route, order, known) for order, route in enumerate(sorted(routes, key=creation_order))]
    domains = sorted({*entry.hostnames for entry in entries})
    # Envoy uses only one virtual host per request, so each one also contains the routes of matching wildcard hostnames.
    return [{"name": domain, "domains": [domain], "routes": _routes_for_domain(domain, entries)} for domain in domains]


def gateways(route: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Return the parents of kind Gateway."""
    parents = route.get("spec", {}).get("parentRefs") or []
    return [one for one in parents if one.get("kind", "Gateway") == "Gateway"]


def find_unresolved_backend(route: Mapping[str, Any], known: Collection[str]) -> tuple[str, str] | None:
    """Return reason and message of the condition for an unresolved backend, or None if all backends exist."""
    namespace = route["metadata"].get("namespace", "default")
    try:
        return next(filter(None, (_find_problem(entry, namespace, known) for entry in _references(route))), None)
    except (KeyError, TypeError, ValueError, AttributeError) as error:
        return "InvalidKind", f"a backend cannot be read ({error!r})"


def _find_problem(entry: Mapping[str, Any], namespace: str, known: Collection[str]) -> tuple[str, str] | None:
    if (entry.get("group") or "", entry.get("kind") or "Service") != ("", "Service"):
        return "InvalidKind", f"backend {entry['name']} is a {entry.get('kind')}, not a Service"
    if _cluster(entry, namespace) not in known:
        return "BackendNotFound", f"Service {entry.get('namespace') or namespace}/{entry['name']} does not exist"
    return None


def _references(route: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
    for rule in route.get("spec", {}).get("rules") or []:
        for holder in (rule, *(rule.get("backendRefs") or [])):
            for one in holder.get("filters") or []:
                if one.get("type") == "RequestMirror":
                    yield one["requestMirror"]["backendRef"]
        yield from rule.get("backendRefs") or []


def _routes_for_domain(domain: str, entries: Iterable[_RouteEntry]) -> list[MutableJson]:
    matching = [(found, entry) for entry in entries if (found := _specificity(entry.hostnames, domain)) is not None]
    matching.sort(key=lambda one: ((-one[0][0], -one[0][1]), one[1].position))
    return [entry.route for _, entry in matching]


def _specificity(hostnames: Iterable[str], domain: str) -> Hostname | None:
    """Return how specific the best hostname for this domain is, or None if no hostname matches."""
    found = (_one_specificity(hostname, domain) for hostname in hostnames)
    return max((one for one in found if one is not None), default=None)


def _one_specificity(hostname: str, domain: str) -> Hostname | None:
    if hostname == EVERY_HOST:
        return 0, 0
    if hostname.startswith("*."):
        return (0, len(hostname)) if domain == hostname or domain.endswith(hostname[1:]) else None
    return (len(hostname), len(hostname)) if hostname == domain else None


def _entries(route: Mapping[str, Any], order: int, known: Collection[str]) -> Iterator[_RouteEntry]:
    try:
        yield from _translated(route, order, known)
    except TranslationError as error:
        raise UnsupportedRouteError(name_of(route), str(error)) from None
    except (KeyError, TypeError, ValueError, AttributeError) as error:  # an API server rejects such an object
        raise UnsupportedRouteError(name_of(route), f"the object is invalid ({error!r})") from None


def _translated(route: Mapping[str, Any], order: int, known: Collection[str]) -> Iterator[_RouteEntry]:
    spec = route.get("spec", {})
    namespace = route["metadata"].get("namespace", "default")
    attached = gateways(route)
    if len(attached) < len(spec.get("parentRefs") or []):
        raise TranslationError("a parent of another kind than Gateway is not translated")
    if not attached:
        return
    hostnames = tuple(host.lower() for host in spec.get("hostnames") or [EVERY_HOST])
    for number, rule in enumerate(spec.get("rules") or []):
        action = _action(rule, namespace, known)
        for match in rule.get("matches") or [{}]:
            position = (rank(match), order, number)
            yield _RouteEntry(hostnames, position, {"match": translate_match(match), **action})


def _action(rule: Mapping[str, Any], namespace: str, known: Collection[str]) -> MutableJson:
    if rule.get("sessionPersistence"):
        raise TranslationError("sessionPersistence is not translated")
    mirrors = [_mirror(mirror, namespace) for mirror in _mirrors(rule)]
    for entry in rule.get("backendRefs") or []:
        if list(_mirrors(entry)):
            raise TranslationError(f"a mirror of backend {entry['name']} alone is not translated")
    target = _target(rule.get("backendRefs") or [], namespace, known)
    if target is None:
        return {"direct_response": {"status": 500}}
    action = {**target, "timeout": _timeout((rule.get("timeouts") or {}).get("request") or "0s")}
    copied = [mirror for mirror in mirrors if mirror["cluster"] in known]
    return {"route": {**action, "request_mirror_policies": copied} if copied else action}


def _target(entries: Collection[Mapping[str, Any]], namespace: str, known: Collection[str]) -> MutableJson | None:
    """Return the clusters of a rule, or None if all requests get an error."""
    weights = [_weighted_cluster(_cluster(entry, namespace), _weight(entry), known) for entry in entries]
    active = [share for share in weights if share["weight"] > 0]
    if all(share["name"] == NO_CLUSTER for share in active):
        return None
    if len(active) == 1:
        return {"cluster": active[0]["name"]}
    return {"weighted_clusters": {"clusters": weights}}


def _weighted_cluster(cluster: str, weight: int, known: Collection[str]) -> MutableJson:
    if cluster in known:
        return {"name": cluster, "weight": weight}
    abort = {"http_status": 500, "percentage": {"numerator": 100}}
    return {
        "name": NO_CLUSTER,
        "weight": weight,
        "typed_per_filter_config": {FAULT_FILTER: {"@type": FAULT_TYPE, "abort": abort}},
    }


def _weight(entry: Mapping[str, Any]) -> int:
    weight = entry.get("weight")
    return 1 if weight is None else int(weight)


def _cluster(entry: Mapping[str, Any], namespace: str) -> str:
    """Return the cluster name of a Service. Other kinds of backends get a name that no cluster has."""
    if (entry.get("group") or "", entry.get("kind") or "Service") != ("", "Service"):
        return f"{entry.get('kind')}/{entry['name']}"
    host = f"{entry['name']}.{entry.get('namespace') or namespace}.svc.cluster.local"
    return cluster_name({"host": host}, namespace)


def _mirrors(holder: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
    for one in holder.get("filters") or []:
        if one.get("type") == "RequestMirror":
            yield one["requestMirror"]
        elif one.get("type") not in IGNORED_FILTERS:
            raise TranslationError(f"filter {one.get('type')} is not translated")


def _mirror(mirror: Mapping[str, Any], namespace: str) -> MutableJson:
    fraction = mirror.get("fraction")
    if fraction:
        part = round(fraction["numerator"] * MILLION / fraction.get("denominator", 100))
    else:
        percent = mirror.get("percent")
        part = (100 if percent is None else int(percent)) * MILLIONTHS_PER_PERCENT
    return {
        "cluster": _cluster(mirror["backendRef"], namespace),
        "runtime_fraction": {"default_value": {"numerator": part, "denominator": "MILLION"}},
    }


def _timeout(duration: str) -> str:
    """Convert a duration such as `1m30s` into the format of Envoy (`90.000s`). 0 means no timeout."""
    found = DURATION.findall(duration)
    if "".join(number + unit for number, unit in found) != duration:
        raise TranslationError(f"{duration!r} is not a valid duration")
    return f"{sum(int(number) * MILLISECONDS[unit] for number, unit in found) / 1000:.3f}s"


type Rank = tuple[int, ...]

PATH_TYPES = ("Exact", "RegularExpression", "PathPrefix")
"""The types of path matches in the order of precedence. The API does not define the precedence of regular
expressions."""
MATCH_FIELDS = {"path", "headers", "queryParams", "method"}
NO_PATH = ("//", "?", "#")
"""Strings that the API does not allow in a path. With one of them, Envoy rejects all routes."""


def rank(match: Mapping[str, Any]) -> Rank:
    """Return the precedence of a match. The smallest value is the first."""
    kind, value = _path_of(match)
    headers = _headers_of(match)
    parameters = _parameters_of(match)
    return PATH_TYPES.index(kind), -len(value), not match.get("method"), -len(headers), -len(parameters)


def translate_match(match: Mapping[str, Any]) -> MutableJson:
    """Translate one match of a rule. Raises TranslationError."""
    if unknown := sorted(set(match) - MATCH_FIELDS):
        raise TranslationError(f"match on {', '.join(unknown)} is not translated")
    found = _path(*_path_of(match))
    headers = [{"name": name, "string_match": _value(one)} for name, one in _headers_of(match).items()]
    if method := match.get("method"):
        headers.append({"name": ":method", "string_match": {"exact": method}})
    if headers:
        found["headers"] = headers
    if parameters := _parameters_of(match):
        found["query_parameters"] = [{"name": name, "string_match": _value(one)} for name, one in parameters.items()]
    return found


def _path_of(match: Mapping[str, Any]) -> tuple[str, str]:
    path = match.get("path") or {}
    kind = path.get("type") or "PathPrefix"
    value = path.get("value") or "/"
    if kind not in PATH_TYPES:
        raise TranslationError(f"path match of type {kind} is not translated")
    if kind != "RegularExpression" and (not value.startswith("/") or any(part in value for part in NO_PATH)):
        raise TranslationError(f"{value!r} is not a valid path")
    return kind, value


def _path(kind: str, value: str) -> MutableJson:
    if kind == "Exact":
        return {"path": value}
    if kind == "RegularExpression":
        return {"safe_regex": {"regex": value}}
    prefix = value.removesuffix("/")  # the prefix /shop does not match /shopping
    return {"path_separated_prefix": prefix} if prefix else {"prefix": "/"}


def _headers_of(match: Mapping[str, Any]) -> dict[str, Mapping[str, Any]]:
    return _first_by_name(match.get("headers") or (), lower=True)


def _parameters_of(match: Mapping[str, Any]) -> dict[str, Mapping[str, Any]]:
    return _first_by_name(match.get("queryParams") or ())


def _first_by_name(listed: Sequence[Mapping[str, Any]], *, lower: bool = False) -> dict[str, Mapping[str, Any]]:
    """Return the matches by name. The API uses only the first one of each name."""
    found: dict[str, Mapping[str, Any]] = {}
    for one in listed:
        found.setdefault(one["name"].lower() if lower else one["name"], one)
    return found


def _value(match: Mapping[str, Any]) -> MutableJson:
    kind = match.get("type") or "Exact"
    value = match["value"]
    if kind == "Exact":
        return {"exact": value}
    if kind == "RegularExpression":
        return {"safe_regex": {"regex": value}}
    raise TranslationError(f"{match['name']} matched by {kind} is not translated")
