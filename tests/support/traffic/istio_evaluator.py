"""Evaluates VirtualServices by the rules of Istio. It tests the planner, so it shares no code with it.

Hosts are expanded to full names. The only destination of a rule gets all requests, and several destinations share them
by weight. An absent weight is 0. A mirror copies all requests unless a percentage is set. The rules of a delegate
replace the rule that names it. Shares are fractions, so there are no rounding errors.

``apply`` applies a JSON Patch (RFC 6902) like an API server: completely, or it raises ``Conflict``.
"""

import copy
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from fractions import Fraction
from typing import Any

from daemon.model.route import Backend, CanaryBackends, PatchOperation

Document = dict[str, Any]
Endpoint = tuple[str, str]
"""(full host, subset)"""
Shares = dict[Endpoint, Fraction]

SERVICE = re.compile(r"(?P<name>[^.]+)\.(?P<namespace>[^.]+)\.svc\.cluster\.local")


def full_host(host: str, namespace: str) -> str:
    """The full host name, by which Istio finds the Service."""
    if re.fullmatch(r"[^.]+", host):
        return f"{host}.{namespace}.svc.cluster.local"
    if re.fullmatch(r"[^.]+\.[^.]+", host):
        return f"{host}.svc.cluster.local"
    if re.fullmatch(r"[^.]+\.[^.]+\.svc", host):
        return f"{host}.cluster.local"
    return host


def endpoint(destination: Mapping[str, Any], namespace: str) -> Endpoint:
    return full_host(destination["host"], namespace), destination.get("subset") or ""


def split(route: Sequence[Mapping[str, Any]], namespace: str) -> Shares:
    """The share of each destination. Envoy rejects a sum of 0 and keeps the previous split, so each share can be 1."""
    weights = [Fraction(entry.get("weight") or 0) for entry in route]
    total = sum(weights, Fraction(0))
    shares: Shares = {}
    for entry, weight in zip(route, weights, strict=True):
        part = Fraction(1) if len(route) == 1 or total == 0 else weight / total
        target = endpoint(entry["destination"], namespace)
        shares[target] = min(shares.get(target, Fraction(0)) + part, Fraction(1))
    return shares


def copied(percentage: Mapping[str, Any] | None) -> Fraction:
    return Fraction(1) if percentage is None else Fraction(str(percentage.get("value", 0))) / 100


def paths(document: Document) -> dict[str, Shares]:
    """The shares of each rule of one object, and its mirrors."""
    namespace, spec = document["metadata"]["namespace"], document["spec"]
    found: dict[str, Shares] = {}
    for section in ("http", "tcp", "tls"):
        for position, rule in enumerate(spec.get(section) or []):
            where = f"{section}[{position}]"
            if rule.get("route"):
                found[where] = split(rule["route"], namespace)
            for suffix, destination, percentage in _mirrors(rule):
                found[where + suffix] = {endpoint(destination, namespace): copied(percentage)}
    return found


def _mirrors(rule: Mapping[str, Any]) -> Iterator[tuple[str, Mapping[str, Any], Mapping[str, Any] | None]]:
    if rule.get("mirror"):
        yield ".mirror", rule["mirror"], rule.get("mirrorPercentage")
    for position, mirror in enumerate(rule.get("mirrors") or []):
        yield f".mirrors[{position}]", mirror["destination"], mirror.get("percentage")


def mesh_paths(documents: Iterable[Document]) -> dict[str, Shares]:
    """The paths of all objects with hosts, including their delegates."""
    known = {(d["metadata"]["namespace"], d["metadata"]["name"]): d for d in documents}
    found: dict[str, Shares] = {}
    for (namespace, name), document in known.items():
        if not document["spec"].get("hosts"):
            continue
        found |= {f"{namespace}/{name}:{where}": shares for where, shares in paths(document).items()}
        for position, rule in enumerate(document["spec"].get("http") or []):
            if delegate := rule.get("delegate"):
                target = known.get((delegate.get("namespace", namespace), delegate["name"]))
                inner = paths(target) if target else {}
                prefix = f"{namespace}/{name}:http[{position}]>"
                found |= {prefix + where: shares for where, shares in inner.items()}
    return found


def services(document: Document) -> frozenset[tuple[str, str]]:
    """(namespace, name) of every Service in the object."""
    hosts = {host for shares in paths(document).values() for host, _ in shares}
    matches = (SERVICE.fullmatch(host) for host in hosts)
    return frozenset((match["namespace"], match["name"]) for match in matches if match)


def is_canary(target: Endpoint, backends: CanaryBackends) -> bool:
    host, subset = target
    if host in _whole_hosts(backends.canary):
        return True
    return host in _hosts(backends.shared) and re.search(r"(^|-)canary$", subset) is not None


def is_stable(target: Endpoint, backends: CanaryBackends) -> bool:
    host, subset = target
    if is_canary(target, backends):
        return False
    if host in _whole_hosts(backends.stable) and not re.search(r"(^|-)canary$", subset):
        return True
    return host in _hosts(backends.shared) and bool(re.search(r"(^|-)(stable|primary)$", subset))


def _whole_hosts(backends: Iterable[Backend]) -> set[str]:
    """Hosts of the Services that are listed without a subset."""
    return _hosts((one.namespace, one.service) for one in backends if not one.subset)


def _hosts(services: Iterable[tuple[str, str]]) -> set[str]:
    return {f"{name}.{namespace}.svc.cluster.local" for namespace, name in services}


def share(shares: Shares, belongs: Callable[[Endpoint, CanaryBackends], bool], backends: CanaryBackends) -> Fraction:
    parts = (part for target, part in shares.items() if belongs(target, backends))
    return min(sum(parts, Fraction(0)), Fraction(1))


def canary_shares(found: Mapping[str, Shares], backends: CanaryBackends) -> dict[str, Fraction]:
    """The share of the canary on each path that names it."""
    named = {where: s for where, s in found.items() if any(is_canary(target, backends) for target in s)}
    return {where: share(shares, is_canary, backends) for where, shares in named.items()}


def role(destination: Mapping[str, Any], namespace: str, backends: CanaryBackends) -> str:
    target = endpoint(destination, namespace)
    if is_canary(target, backends):
        return "canary"
    return "stable" if is_stable(target, backends) else "other"


class Conflict(Exception):  # noqa: N818 - the API server uses this name
    """The patch cannot be applied: a test fails, or a path does not exist."""


def apply(document: Document, operations: Iterable[PatchOperation]) -> Document:
    """The patched copy of the document."""
    patched = copy.deepcopy(document)
    for operation in operations:
        _apply(patched, operation.as_json())
    return patched


def _apply(document: Document, operation: Mapping[str, Any]) -> None:
    *way, last = (token.replace("~1", "/").replace("~0", "~") for token in operation["path"].split("/")[1:])
    parent: Any = document
    for token in way:
        parent = parent[_key(parent, token)]
    op, value = operation["op"], copy.deepcopy(operation.get("value"))
    if op == "test":
        found = parent.get(last) if isinstance(parent, dict) else parent[_key(parent, last)]
        if not same(found, value):
            raise Conflict(operation)
    elif op == "remove":
        del parent[_key(parent, last)]
    elif op == "replace":
        parent[_key(parent, last)] = value
    elif op == "add" and isinstance(parent, list):
        parent.insert(_key([*parent, None], last), value)
    elif op == "add" and isinstance(parent, dict):
        parent[last] = value
    else:
        raise Conflict(operation)


def _key(parent: Any, token: str) -> Any:
    if isinstance(parent, dict) and token in parent:
        return token
    if isinstance(parent, list) and token.isdigit() and int(token) < len(parent):
        return int(token)
    raise Conflict(token)


def same(left: Any, right: Any) -> bool:
    """Whether two JSON values are equal. In JSON, true is not 1."""
    if isinstance(left, dict) and isinstance(right, dict):
        return left.keys() == right.keys() and all(same(left[key], right[key]) for key in left)
    if isinstance(left, list) and isinstance(right, list):
        return len(left) == len(right) and all(map(same, left, right, strict=True))
    return isinstance(left, bool) == isinstance(right, bool) and bool(left == right)
