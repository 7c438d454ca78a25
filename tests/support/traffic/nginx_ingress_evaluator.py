"""Evaluates Ingresses like the source code of ingress-nginx. It tests the planner, so it shares no code with it.

The controller first creates one upstream for each Service and port, from the oldest Ingress that names it. Then it
creates one location for each host and path, also from the oldest Ingress. Then it merges canary Ingresses into the
upstreams of their locations. Session, header, cookie and a random number select the upstream of a request, in this
order. Values are parsed like ``ParseBool`` and ``Atoi`` of Go.
"""

import dataclasses
import itertools
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

Document = dict[str, Any]
Upstream = tuple[str, str, str]
"""(namespace, service, port)"""
Location = tuple[str, str, str]
"""(host, path, path type)"""

ANY_HOST = "_"


@dataclasses.dataclass(frozen=True, slots=True)
class Request:
    """``random_number`` starts at 1. ``session`` is the upstream in the session cookie of the user, if any."""

    location: Location
    headers: Mapping[str, str]
    cookies: Mapping[str, str]
    random_number: int
    session: Upstream | None


@dataclasses.dataclass(slots=True)
class Policy:
    weight: int = 0
    total: int = 100
    header: str = ""
    header_value: str = ""
    header_pattern: str = ""
    cookie: str = ""


@dataclasses.dataclass(slots=True)
class Peer:
    """An upstream of the controller."""

    alternative: bool = False
    policy: Policy = dataclasses.field(default_factory=Policy)
    affinity: str = ""
    others: list[Upstream] = dataclasses.field(default_factory=list)


class Controller:
    """The configuration of ingress-nginx for some Ingresses, the oldest first."""

    def __init__(self, documents: Iterable[Document], prefix: str = "nginx.ingress.kubernetes.io") -> None:
        self._prefix = prefix
        self._documents = list(documents)
        self.peers: dict[Upstream, Peer] = {}
        self.locations: dict[Location, Upstream] = {}
        self._copies: dict[Location, str] = {}
        self._default: Upstream | None = None
        for document in self._documents:
            self._make_upstreams(document)
        for document in self._documents:
            self._make_locations(document)
        for document in self._documents:
            if self._enabled(document):
                self._merge(document)

    def _annotation(self, document: Document, name: str) -> str:
        text = (document["metadata"].get("annotations") or {}).get(f"{self._prefix}/{name}")
        return text if isinstance(text, str) else ""

    def _enabled(self, document: Document) -> bool:
        return self._annotation(document, "canary") in {"1", "t", "T", "TRUE", "true", "True"}

    def _make_upstreams(self, document: Document) -> None:
        for _, upstream in named(document):
            if upstream not in self.peers:
                self.peers[upstream] = Peer()
                if self._enabled(document):
                    self.peers[upstream] = Peer(alternative=True, policy=self._policy(document))

    def _policy(self, document: Document) -> Policy:
        return Policy(
            weight=atoi(self._annotation(document, "canary-weight"), 0),
            total=max(atoi(self._annotation(document, "canary-weight-total"), 100), 100),
            header=self._annotation(document, "canary-by-header").strip(),
            header_value=self._annotation(document, "canary-by-header-value").strip(),
            header_pattern=self._annotation(document, "canary-by-header-pattern").strip(),
            cookie=self._annotation(document, "canary-by-cookie").strip(),
        )

    def _make_locations(self, document: Document) -> None:
        for location, upstream in named(document):
            peer = self.peers[upstream]
            if peer.alternative:
                continue
            if location not in self.locations:
                self.locations[location] = upstream
                if not self._enabled(document):
                    self._copies[location] = self._annotation(document, "mirror-target")
            peer.affinity = peer.affinity or self._annotation(document, "affinity")

    def _merge(self, document: Document) -> None:
        is_sticky = self._annotation(document, "affinity-canary-behavior").strip() != "legacy"
        for canary_location, upstream in named(document):
            for location, primary in self.locations.items():
                if location[0] == canary_location[0] and primary == upstream:
                    break
                peer = self.peers[primary]
                if location == canary_location and not peer.alternative and upstream not in peer.others:
                    peer.others.append(upstream)
                    if is_sticky:
                        self.peers[upstream].affinity = peer.affinity

    def serving(self, request: Request) -> Upstream:
        """The upstream of a request."""
        primary = self.locations[request.location]
        peer = self.peers[primary]
        if peer.affinity == "cookie" and request.session == primary:
            return primary
        if not peer.others:
            return primary
        other = peer.others[0]
        return other if self._chosen(other, request) else primary

    def _chosen(self, other: Upstream, request: Request) -> bool:
        peer = self.peers[other]
        if peer.affinity == "cookie" and request.session == other:
            return True
        policy = peer.policy
        header = request.headers.get(policy.header) if policy.header else None
        if header is not None:
            if policy.header_value:
                if header == policy.header_value:
                    return True
            elif policy.header_pattern:
                if re.search(policy.header_pattern, header):
                    return True
            elif header in {"always", "never"}:
                return header == "always"
        cookie = request.cookies.get(policy.cookie) if policy.cookie else None
        if cookie in {"always", "never"}:
            return cookie == "always"
        return request.random_number <= policy.weight

    def requests(self) -> Iterator[Request]:
        """Every kind of request that the annotations can distinguish."""
        policies = [self._policy(document) for document in self._documents]
        headers = {policy.header for policy in policies} - {""} or {"x-canary"}
        values = {"always", "never", "eu-1", "else", *(policy.header_value for policy in policies)} - {""}
        cookies = {policy.cookie for policy in policies} - {""} or {"canary"}
        random_numbers = {1, 50, 100, *(policy.total for policy in policies)}
        headers_to_test: Sequence[Mapping[str, str]] = [{}, *({h: v} for h in headers for v in values)]
        cookies_to_test: Sequence[Mapping[str, str]] = [
            {},
            *({c: v} for c in cookies for v in ("always", "never", "else")),
        ]
        for location in self.locations:
            for header, cookie, random_number, session in itertools.product(
                headers_to_test, cookies_to_test, random_numbers, (None, *self.peers)
            ):
                yield Request(location, header, cookie, random_number, session)

    def reached(self) -> set[tuple[str, str]]:
        """(namespace, service) of every Service that gets requests or copies of them."""
        found = {self.serving(request)[:2] for request in self.requests()}
        for target in self._copies.values():
            copied = re.match(r"https?://([a-z0-9-]+)\.([a-z0-9-]+)\.svc", target)
            if copied:
                found.add((copied[2], copied[1]))
        return found

    def share(self, location: Location, service: str) -> float:
        """The part of the requests without header, cookie and session that a Service gets at a location."""
        others = self.peers[self.locations[location]].others
        total = max((self.peers[other].policy.total for other in others), default=100)
        requests = (Request(location, {}, {}, random_number, None) for random_number in range(1, total + 1))
        return sum(self.serving(request)[1] == service for request in requests) / total


def named(document: Document) -> Iterator[tuple[Location, Upstream]]:
    """The locations of an Ingress and their upstreams."""
    namespace, spec = document["metadata"]["namespace"], document["spec"]
    if "defaultBackend" in spec:
        yield (ANY_HOST, "/", "Prefix"), _upstream(namespace, spec["defaultBackend"])
    for rule in spec.get("rules") or []:
        for path in (rule.get("http") or {}).get("paths") or []:
            if "service" in path["backend"]:
                location = rule.get("host") or ANY_HOST, path.get("path") or "/", path.get("pathType") or "Prefix"
                yield location, _upstream(namespace, path["backend"])


def _upstream(namespace: str, backend: Mapping[str, Any]) -> Upstream:
    service = backend["service"]
    port = service.get("port") or {}
    return namespace, service["name"], str(port.get("name") or port.get("number") or "")


def atoi(text: str, default: int) -> int:
    """Parse an integer like Go."""
    sign, digits = (text[:1], text[1:]) if text[:1] in {"+", "-"} else ("", text)
    if not digits or not all("0" <= digit <= "9" for digit in digits) or int(digits) >= 2**63:
        return default
    return -int(digits) if sign == "-" else int(digits)
