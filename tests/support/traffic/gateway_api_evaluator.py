"""Evaluates HTTPRoutes and GRPCRoutes by the rules of the Gateway API.

It tests the planner, so it shares no code with it. Backends share the requests of a rule by weight. An absent weight is
1, and with a sum of 0 the requests fail. A RequestMirror copies all requests unless ``percent`` or ``fraction`` is set.
With ``sessionPersistence``, a session stays with its backend even at weight 0. If several rules match a request, the
most specific one applies. Shares are fractions, so there are no rounding errors.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from fractions import Fraction
from typing import Any

from daemon.model.route import CanaryBackends

Document = dict[str, Any]
Backend = tuple[str, str, str, str]
"""(group, kind, namespace, name)"""
Shares = dict[Backend, Fraction]
Request = Mapping[str, Any]
"""``host``, ``path`` (for gRPC ``/service/method``) and ``headers`` with names in lower case"""


def backend(reference: Mapping[str, Any], home: str) -> Backend:
    """The backend of a reference, with the defaults of the API."""
    group, kind = reference.get("group", ""), reference.get("kind", "Service")
    return group, kind, reference.get("namespace", home), reference["name"]


def split(entries: Sequence[Mapping[str, Any]], home: str) -> Shares:
    """The share of each backend of a rule. All shares are 0 if all weights are 0."""
    weights = [Fraction(entry.get("weight", 1)) for entry in entries]
    shares: Shares = {}
    for entry, weight in zip(entries, weights, strict=True):
        target = backend(entry, home)
        shares[target] = shares.get(target, Fraction(0)) + (weight / sum(weights) if any(weights) else 0)
    return shares


def copied(mirror: Mapping[str, Any]) -> Fraction:
    """The part of the requests that a RequestMirror copies."""
    if "percent" in mirror:
        return Fraction(mirror["percent"], 100)
    if "fraction" in mirror:
        return Fraction(mirror["fraction"]["numerator"], mirror["fraction"].get("denominator", 100))
    return Fraction(1)


def paths(document: Document) -> dict[str, Shares]:
    """The shares of each rule of one object, and the mirrors of its rules and backends."""
    home = document["metadata"]["namespace"]
    found: dict[str, Shares] = {}
    for path, rule in rules(document):
        if rule.get("backendRefs"):
            found[path] = split(rule["backendRefs"], home)
        for mirror_path, mirror in mirrors(rule):
            found[f"{path}.{mirror_path}"] = {backend(mirror["backendRef"], home): copied(mirror)}
    return found


def rules(document: Document) -> Iterator[tuple[str, Document]]:
    for position, rule in enumerate(document["spec"].get("rules", [])):
        yield f"rules[{position}]", rule


def mirrors(rule: Document) -> Iterator[tuple[str, Document]]:
    holders = [("filters", rule.get("filters", []))]
    for position, entry in enumerate(rule.get("backendRefs", [])):
        holders.append((f"backendRefs[{position}].filters", entry.get("filters", [])))
    for mirror_path, filters in holders:
        for position, one in enumerate(filters):
            if one["type"] == "RequestMirror":
                yield f"{mirror_path}[{position}]", one["requestMirror"]


def session_backends(document: Document) -> set[Backend]:
    """Backends that keep their sessions at any weight."""
    home = document["metadata"]["namespace"]
    return {
        backend(entry, home)
        for _, rule in rules(document) if "sessionPersistence" in rule
        for entry in rule.get("backendRefs", [])
    }  # fmt: skip


def services(document: Document) -> frozenset[tuple[str, str]]:
    """(namespace, name) of every Service in the object."""
    named = {target for shares in paths(document).values() for target in shares}
    return frozenset((namespace, name) for group, kind, namespace, name in named if (group, kind) == ("", "Service"))


def is_canary(target: Backend, backends: CanaryBackends) -> bool:
    return target[:2] == ("", "Service") and target[2:] in {(one.namespace, one.service) for one in backends.canary}


def is_stable(target: Backend, backends: CanaryBackends) -> bool:
    stable = {(one.namespace, one.service) for one in backends.stable}
    return target[:2] == ("", "Service") and target[2:] in stable and not is_canary(target, backends)


def role(reference: Mapping[str, Any], home: str, backends: CanaryBackends) -> str:
    target = backend(reference, home)
    if is_canary(target, backends):
        return "canary"
    return "stable" if is_stable(target, backends) else "other"


def share(shares: Shares, belongs: Callable[[Backend, CanaryBackends], bool], backends: CanaryBackends) -> Fraction:
    return sum((part for target, part in shares.items() if belongs(target, backends)), Fraction(0))


def canary_shares(found: Mapping[str, Shares], backends: CanaryBackends) -> dict[str, Fraction]:
    """The share of the canary on each path that names it."""
    named = {path: s for path, s in found.items() if any(is_canary(target, backends) for target in s)}
    return {path: share(shares, is_canary, backends) for path, shares in named.items()}


# -- one request


def answer(documents: Iterable[Document], request: Request) -> Shares | None:
    """The backends of a request at a gateway with these routes of one kind. ``None`` if no route matches (404)."""
    found: list[tuple[tuple[Any, ...], Document, str]] = []
    for document in documents:
        metadata = document["metadata"]
        age = metadata.get("creationTimestamp", ""), f"{metadata['namespace']}/{metadata['name']}"
        host = _hostname(document["spec"].get("hostnames", []), request["host"])
        for position, (_, rule) in enumerate(rules(document)):
            for match in rule.get("matches") or [{}]:
                weight = _weight(match, request)
                if host is not None and weight is not None:
                    found.append(((host, weight, age, position), rule, metadata["namespace"]))
    if not found:
        return None
    # The order is: most specific host name, most specific match, oldest object, first rule.
    _, rule, home = min(found, key=lambda one: (_negate(one[0][0]), _negate(one[0][1]), one[0][2:]))
    return split(rule.get("backendRefs", []), home)


def _negate(numbers: Sequence[int]) -> tuple[int, ...]:
    return tuple(-number for number in numbers)


def _hostname(listed: Sequence[str], host: str) -> tuple[int, int] | None:
    """The specificity of the route for this host. ``None`` if the route is for other hosts."""
    matching = [
        (0 if one.startswith("*") else len(one), len(one))
        for one in listed
        if one == host or (one.startswith("*.") and host.endswith(one[1:]))
    ]
    if not listed:
        return 0, 0
    return max(matching, default=None)


def _weight(match: Mapping[str, Any], request: Request) -> tuple[int, ...] | None:
    """The specificity of a match. ``None`` if the request does not match."""
    headers = match.get("headers", [])
    if any(request["headers"].get(one["name"].lower()) != one["value"] for one in headers):
        return None
    path = match.get("path", {"type": "PathPrefix", "value": "/"})
    exact, value = path["type"] == "Exact", path["value"]
    below = request["path"].startswith(value.rstrip("/") + "/") or request["path"] == value
    if (exact and request["path"] != value) or not below:
        return None
    service, method = request["path"].strip("/").partition("/")[::2]
    method_match = match.get("method", {})
    if method_match.get("service", service) != service or method_match.get("method", method) != method:
        return None
    specificity = len(method_match.get("service", "")), len(method_match.get("method", ""))
    return int(exact), len(value), *specificity, len(headers)
