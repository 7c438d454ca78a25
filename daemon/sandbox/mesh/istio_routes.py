"""Translates Istio VirtualServices into the RouteConfiguration of Envoy, as istiod does.

The translation covers everything that decides which backend gets a request: the order of rules, matches, weights,
delegates and mirrors. It raises a TranslationError for rules that it cannot translate exactly. It ignores fields that
do not move traffic between backends, such as retries, headers, CORS and faults.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from daemon.util.parsing.json_types import MutableJson

MILLIONTHS_PER_PERCENT = 10_000
NOT_TRANSLATED = ("redirect", "directResponse", "rewrite")
MATCHED = {"uri", "headers", "withoutHeaders", "queryParams", "method", "authority", "ignoreUriCase"}
IGNORED_MATCH_FIELDS = {"name", "gateways", "port", "scheme", "statPrefix"}


def translate(services: Iterable[Mapping[str, Any]], *, name: str = "app") -> MutableJson:
    """Return one RouteConfiguration for all `services`. A `TranslationError` contains the object and the reason.

    Several VirtualServices of one host are merged as Istio does for gateways: the oldest first, and routes that match
    every request at the end, so that they do not hide rules of other objects.
    """
    ordered = sorted(services, key=creation_order)
    by_name = {name_of(service): service for service in ordered}

    hosts: dict[str, tuple[list[str], list[MutableJson], list[MutableJson]]] = {}
    for service in ordered:
        namespace = service["metadata"].get("namespace", "default")
        try:
            routes = [*_routes(rule, namespace) for rule in flatten_rules(service, by_name)]
        except TranslationError as error:
            raise TranslationError(f"VirtualService {name_of(service)}: {error}") from None

        # Routes after one that matches every request are unreachable, and must stay unreachable after the merge.
        first_catch_all = next(
            (position for position, route in enumerate(routes) if _matches_every_request(route)), len(routes)
        )
        for host in service.get("spec", {}).get("hosts") or []:
            domains = _domains(host, namespace)
            _, specific_routes, catch_all_routes = hosts.setdefault(domains[0], (domains, [], []))
            specific_routes += routes[:first_catch_all]
            catch_all_routes += routes[first_catch_all:]

    virtual_hosts = [
        {"name": host, "domains": domains, "routes": specific_routes + catch_all_routes}
        for host, (domains, specific_routes, catch_all_routes) in hosts.items()
    ]
    return {"name": name, "ignore_port_in_host_matching": True, "virtual_hosts": virtual_hosts}


def reachable_clusters(routes: Mapping[str, Any]) -> frozenset[str]:
    """Return the clusters that receive requests or mirrored requests."""
    all_routes = (*host["routes"] for host in routes["virtual_hosts"])
    actions = [route["route"] for route in all_routes if "route" in route]  # Envoy itself responds on the other routes
    found = {action["cluster"] for action in actions if "cluster" in action}
    for action in actions:
        weighted_clusters = (action.get("weighted_clusters") or {}).get("clusters") or []
        # An entry with its own filter configuration is a fault without a backend.
        found.update(
            one["name"] for one in weighted_clusters if one["weight"] > 0 and "typed_per_filter_config" not in one
        )
        mirrors = action.get("request_mirror_policies") or []
        found.update(one["cluster"] for one in mirrors if one["runtime_fraction"]["default_value"]["numerator"] > 0)
    return frozenset(found)


def cluster_name(destination: Mapping[str, Any], namespace: str) -> str:
    """Return `podinfo-canary`, `podinfo|v2` with a subset, or `podinfo.other` for another namespace."""
    host = str(destination["host"])
    service, _, rest = host.partition(".")
    if re.fullmatch(rf"(?:{re.escape(namespace)}(?:\.svc(?:\.cluster\.local)?)?)?", rest):
        host = service
    subset = destination.get("subset")
    return f"{host}|{subset}" if subset else host


def creation_order(service: Mapping[str, Any]) -> tuple[str, str]:
    """Sort key: the oldest object first, then by name."""
    return str(service["metadata"].get("creationTimestamp", "")), name_of(service)


def _matches_every_request(route: MutableJson) -> bool:
    return set(route["match"]) <= {"prefix", "case_sensitive"} and route["match"].get("prefix") == "/"


def _domains(host: str, namespace: str) -> list[str]:
    """Return all names of a host, the fully qualified name first."""
    if "*" in host:
        return [host]
    parts = host.removesuffix(".svc.cluster.local").removesuffix(".svc").split(".")
    in_cluster = host.endswith((".svc", ".svc.cluster.local"))
    if len(parts) == 1:
        return [
            f"{host}.{namespace}.svc.cluster.local",
            host,
            f"{host}.{namespace}",
            f"{host}.{namespace}.svc",
        ]
    if len(parts) == 2 and in_cluster:
        service, service_namespace = parts
        names = [f"{service}.{service_namespace}{suffix}" for suffix in (".svc.cluster.local", "", ".svc")]
        return [names[0], service, *names[1:]] if service_namespace == namespace else names
    return [host]


def _routes(rule: Mapping[str, Any], namespace: str) -> Iterator[MutableJson]:
    """Yield one Envoy route for each match of a rule. A rule without matches selects every request."""
    unsupported = [field for field in NOT_TRANSLATED if field in rule]
    if unsupported:
        raise TranslationError(f"http rule with {', '.join(unsupported)} is not translated")
    action = _action(rule, namespace)
    for match in rule.get("match") or [{}]:
        yield {"match": _match(match), "route": action}


def _action(rule: Mapping[str, Any], namespace: str) -> MutableJson:
    action = {**_target(rule.get("route") or [], namespace), "timeout": str(rule.get("timeout", "0s"))}
    mirrors = [_mirror(mirror, namespace) for mirror in _mirrors(rule)]
    return {**action, "request_mirror_policies": mirrors} if mirrors else action


def _target(route: Sequence[Mapping[str, Any]], namespace: str) -> MutableJson:
    if not route:
        raise TranslationError("http rule has neither a route nor a delegate")
    if len(route) == 1:  # Istio ignores the weight of a single destination
        return {"cluster": cluster_name(route[0]["destination"], namespace)}
    weighted_clusters: list[MutableJson] = [
        {"name": cluster_name(entry["destination"], namespace), "weight": int(entry.get("weight", 0))}
        for entry in route
    ]
    if sum(share["weight"] for share in weighted_clusters) <= 0:
        names = ", ".join(share["name"] for share in weighted_clusters)
        raise TranslationError(f"the weights of {names} add up to 0; Envoy rejects this and keeps the old routes")
    return {"weighted_clusters": {"clusters": weighted_clusters}}


def _mirrors(rule: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
    """Yield all mirrors as `mirrors[]` entries, including the older field `mirror`."""
    if mirror := rule.get("mirror"):
        percentage = rule.get("mirrorPercentage") or {"value": rule.get("mirrorPercent", 100)}
        yield {"destination": mirror, "percentage": percentage}
    yield from rule.get("mirrors") or []


def _mirror(mirror: Mapping[str, Any], namespace: str) -> MutableJson:
    percent = float((mirror.get("percentage") or {"value": 100}).get("value", 0))
    share = {"numerator": round(percent * MILLIONTHS_PER_PERCENT), "denominator": "MILLION"}
    return {
        "cluster": cluster_name(mirror["destination"], namespace),
        "runtime_fraction": {"default_value": share},
    }


def _match(match: Mapping[str, Any]) -> MutableJson:
    unknown = sorted(set(match) - MATCHED - IGNORED_MATCH_FIELDS)
    if unknown:
        raise TranslationError(f"match on {', '.join(unknown)} is not translated")
    translated = _path(match.get("uri") or {}, bool(match.get("ignoreUriCase")))
    headers = [_header(name, value or {}) for name, value in (match.get("headers") or {}).items()]
    without = match.get("withoutHeaders") or {}
    headers += [_missing_header(name, value or {}) for name, value in without.items()]
    for field, pseudo_header in (("method", ":method"), ("authority", ":authority")):
        if field in match:
            headers.append(_header(pseudo_header, match[field]))
    if headers:
        translated["headers"] = headers
    if parameters := match.get("queryParams"):
        translated["query_parameters"] = [
            {"name": name, **_present_or(value or {}, "string_match")} for name, value in parameters.items()
        ]
    return translated


def _path(uri: Mapping[str, str], ignore_case: bool) -> MutableJson:
    path: MutableJson = {"prefix": "/"}
    if "exact" in uri:
        path = {"path": uri["exact"]}
    elif "prefix" in uri:
        path = {"prefix": uri["prefix"]}
    elif "regex" in uri:
        return {"safe_regex": {"regex": uri["regex"]}}
    return {**path, "case_sensitive": False} if ignore_case else path


def _string_match(match: Mapping[str, Any]) -> MutableJson:
    if "regex" in match:
        return {"safe_regex": {"regex": match["regex"]}}
    return {kind: match[kind] for kind in ("exact", "prefix") if kind in match}


def _present_or(match: Mapping[str, Any], field: str) -> MutableJson:
    """Return the string match, or a match on presence if there is no value."""
    string_match = _string_match(match)
    return {field: string_match} if string_match else {"present_match": True}


def _header(name: str, match: Mapping[str, Any]) -> MutableJson:
    return {"name": name.lower(), **_present_or(match, "string_match")}


def _missing_header(name: str, match: Mapping[str, Any]) -> MutableJson:
    header = {**_header(name, match), "invert_match": True}
    if "string_match" in header:  # a request without the header matches, too
        header["treat_missing_header_as_empty"] = True
    return header


INHERITED = ("timeout", "mirror", "mirrorPercentage", "mirrorPercent", "mirrors")
MERGED_BY_NAME = ("headers", "withoutHeaders", "queryParams")


class TranslationError(ValueError):
    """A route object cannot be translated. The message contains the reason."""


def name_of(service: Mapping[str, Any]) -> str:
    metadata = service["metadata"]
    return f"{metadata.get('namespace', 'default')}/{metadata['name']}"


def flatten_rules(service: Mapping[str, Any], by_name: Mapping[str, Mapping[str, Any]]) -> Iterator[MutableJson]:
    """Yield the http rules of `service` in order. The rules of a delegate replace the rule that refers to it.

    A delegate has no hosts and therefore yields no rules itself.
    """
    if not (service.get("spec", {}).get("hosts")):
        return
    for rule in service["spec"].get("http") or []:
        if delegate := rule.get("delegate"):
            yield from _rules_of_delegate(rule, _find(delegate, service, by_name))
        else:
            yield dict(rule)


def _find(
    delegate: Mapping[str, str], root: Mapping[str, Any], by_name: Mapping[str, Mapping[str, Any]]
) -> Mapping[str, Any]:
    namespace = delegate.get("namespace") or root["metadata"].get("namespace", "default")
    delegate_name = f"{namespace}/{delegate['name']}"
    found = by_name.get(delegate_name)
    if found is None:
        raise TranslationError(f"the delegate {delegate_name} does not exist")
    if found.get("spec", {}).get("hosts"):
        raise TranslationError(f"the delegate {delegate_name} has hosts")
    return found


def _rules_of_delegate(root_rule: Mapping[str, Any], delegate: Mapping[str, Any]) -> Iterator[MutableJson]:
    inherited = {field: root_rule[field] for field in INHERITED if field in root_rule}
    for rule in delegate.get("spec", {}).get("http") or []:
        if rule.get("delegate"):
            raise TranslationError(f"the delegate {name_of(delegate)} has a delegate; Istio allows one level")
        matches = _merge_matches(root_rule.get("match") or [], rule.get("match") or [])
        if matches is None:
            continue
        merged = {**inherited, **rule}
        merged.pop("match", None)
        yield {**merged, "match": matches} if matches else merged


def _merge_matches(root: list[MutableJson], delegate: list[MutableJson]) -> list[MutableJson] | None:
    """Combine the matches of root and delegate. None means that the rule is unreachable."""
    if not root or not delegate:
        return root or delegate
    pairs = (_merge_match(root_value, delegate_value) for root_value in root for delegate_value in delegate)
    return [pair for pair in pairs if pair is not None] or None


def _merge_match(root: MutableJson, delegate: MutableJson) -> MutableJson | None:
    merged = {**root, **delegate}
    for field in MERGED_BY_NAME:
        root_value = root.get(field) or {}
        delegate_value = delegate.get(field) or {}
        if any(root_value[name] != delegate_value[name] for name in root_value.keys() & delegate_value.keys()):
            return None
        if root_value or delegate_value:
            merged[field] = {**root_value, **delegate_value}
    for field in root.keys() & delegate.keys() - set(MERGED_BY_NAME) - {"uri", "name"}:
        if root[field] != delegate[field]:
            return None
    if root.get("uri") and delegate.get("uri") and not _is_narrower(root["uri"], delegate["uri"]):
        return None
    return merged


def _is_narrower(root: Mapping[str, str], delegate: Mapping[str, str]) -> bool:
    """Return whether the path match of the delegate is within that of the root. Regular expressions must be equal."""
    if root == delegate:
        return True
    return "prefix" in root and any(
        delegate.get(kind, "").startswith(root["prefix"]) for kind in ("exact", "prefix") if kind in delegate
    )
