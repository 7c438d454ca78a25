"""``Ingress`` as ingress-nginx reads it: a canary Ingress with annotations beside the main one, or an ordinary Ingress.

These are the rules of ingress-nginx, from its documentation (annotations "Canary" and "Session Affinity") and from its
source (``internal/ingress/annotations/canary``, ``rootfs/etc/nginx/lua/balancer.lua``):

- ``canary: "true"`` makes the whole object an alternative to the main Ingress with the same host and path. Without a
  main Ingress it serves nothing.
- A request goes to the canary if its header or cookie selects it, and otherwise with the probability
  ``canary-weight`` / ``canary-weight-total``. The total is at least 100.
- Sessions have priority: if the main Ingress has ``affinity: cookie``, a client stays with the canary at any weight,
  unless the canary Ingress has ``affinity-canary-behavior: legacy``.
- ``mirror-target`` copies the requests of an ordinary Ingress to a URL. A canary Ingress ignores it.

``canary-weight: "0"`` closes a canary Ingress. ``canary: "false"`` would not: it makes the object an ordinary Ingress
whose backend is the canary.

Flags of ingress-nginx and of Flagger can change the prefix ``nginx.ingress.kubernetes.io``. So the prefix is the text
before ``/canary``.
"""

import dataclasses
import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any, ClassVar

from daemon.model.route import Backend, ClosedBy, Mirror, OriginalValue, Route, RoutePatch, Rule, WeightedBackend
from daemon.model.weights import WeightSemantics
from daemon.traffic.routing import route_plan
from daemon.traffic.routing.backends import CANARY_ANNOTATION, resolve_host
from daemon.traffic.routing.kind import MAX_BACKENDS, TOO_LARGE, PatchBuilder, host_fields, read_metadata, rule_fields
from daemon.traffic.routing.kinds.ingress.paths import (
    INGRESSES,
    IngressPath,
    PathPatcher,
    list_hosts,
    list_paths,
    read_service,
)
from daemon.traffic.routing.route_plan import RoutePlan
from daemon.util.parsing.lenient import mapping, string_map, text

DEFAULT_PREFIX = "nginx.ingress.kubernetes.io"
WEIGHT = "canary-weight"
TOTAL = "canary-weight-total"
HEADER = "canary-by-header"
COOKIE = "canary-by-cookie"
SESSIONS = "affinity-canary-behavior"
RELEASED_SESSIONS = "legacy"
MIRROR = "mirror-target"
_ANNOTATION = "annotation"
_TRUE = frozenset({"1", "t", "T", "true", "TRUE", "True"})
_INTEGER = re.compile(r"[+-]?[0-9]{1,18}", re.ASCII)
_URL_HOST = re.compile(r"\s*\"?[A-Za-z][A-Za-z0-9+.-]*://([A-Za-z0-9-]+(?:\.[A-Za-z0-9-]+)*)")


class NginxIngresses:
    """The dialect of the route kind ``Ingress`` for ingress-nginx."""

    display_name: ClassVar[str] = "ingress-nginx"
    flagger_providers: ClassVar[frozenset[str]] = frozenset({"nginx"})
    argo_routers: ClassVar[Mapping[str, str]] = {"nginx": "nginx"}

    def parse(self, document: Mapping[str, Any], cluster_domain: str) -> Route:
        annotations = string_map(mapping(document.get("metadata")).get("annotations"))
        canaries = list(_canary_annotations(annotations))
        # Items of a list from the API server have no apiVersion.
        common = read_metadata(
            INGRESSES.kind,
            {"apiVersion": INGRESSES.api_version, **document},
            managed_field="f:metadata/f:annotations" if canaries else "f:spec",
        )
        # Pullback never removes a weight, so an absent one is the owner's way to write 0.
        common["applied_fields"] |= {_pointer(canary.key(WEIGHT)) for canary in canaries if not canary.text(WEIGHT)}

        namespace = common["ref"].namespace
        spec = common["spec"]
        paths = list_paths(spec, namespace)
        ordinary_rules = _ordinary_rules(paths, annotations, namespace, cluster_domain)
        fields = rule_fields(_canary_rules(canaries, paths) if canaries else ordinary_rules)
        fields["size"] = max(fields["size"], len(paths))
        if len(paths) > MAX_BACKENDS:
            fields["problem"] = TOO_LARGE  # many paths to one Service are few rules in a canary Ingress

        return Route(
            **common,
            **fields,
            cluster_domain=cluster_domain,
            **host_fields(list_hosts(spec)),
            local_backends=True,
            is_alternative=bool(canaries),
        )

    def patch(self, route: Route, plan: RoutePlan) -> RoutePatch | None:
        return _Patcher(route).patch(plan)


@dataclasses.dataclass(frozen=True, slots=True)
class CanaryAnnotations:
    """The canary annotations of one Ingress under one prefix."""

    prefix: str
    annotations: Mapping[str, str]

    def key(self, name: str) -> str:
        return f"{self.prefix}/{name}"

    def value(self, name: str) -> str | None:
        return self.annotations.get(self.key(name))

    def text(self, name: str) -> str:
        """The value of the annotation ``name``. Empty if it is absent."""
        return self.annotations.get(self.key(name), "")

    def path(self, name: str) -> str:
        """The public name of a path: without the prefix if it is the default one."""
        return name if self.prefix == DEFAULT_PREFIX else self.key(name)

    @property
    def total(self) -> int:
        return max(_integer(self.text(TOTAL)) or 0, 100)

    @property
    def weight(self) -> int:
        """The canary's weight, from 0 to ``total``.

        An unreadable weight counts as 100%, because a running controller can still apply the previous weight.
        """
        stated = _integer(self.text(WEIGHT))
        return self.total if stated is None else min(max(stated, 0), self.total)

    @property
    def releases_sessions(self) -> bool:
        return self.text(SESSIONS).strip() == RELEASED_SESSIONS


# -- parsing


def _canary_annotations(annotations: Mapping[str, str]) -> Iterator[CanaryAnnotations]:
    for key, value in sorted(annotations.items()):
        prefix, slash, name = key.rpartition("/")
        if slash and name == "canary" and key != CANARY_ANNOTATION and value in _TRUE:
            yield CanaryAnnotations(prefix, annotations)


def _integer(value: str) -> int | None:
    """Parses the number in an annotation. An empty value is 0, and an unreadable one is None."""
    if not value:
        return 0
    return int(value) if _INTEGER.fullmatch(value) else None


def find_main_backends(route: Route, canary: Collection[Backend], others: Iterable[Route]) -> set[Backend]:
    """Where the main Ingresses among ``others`` send the requests that this canary Ingress shares with ``canary``."""
    namespace = route.ref.namespace
    shared = {_name_place(path) for path in list_paths(route.spec, namespace) if path.backend in canary}
    mains = (other for other in others if not other.is_alternative)
    return {path.backend for main in mains for path in list_paths(main.spec, namespace) if _name_place(path) in shared}


def _name_place(path: IngressPath) -> tuple[str, str, bool]:
    """Identifies a path by its host, its text and whether it is exact.

    ingress-nginx also compares ``pathType``, and reads ``ImplementationSpecific`` as ``Prefix``.
    """
    return text(path.match.get("host")), text(path.match.get("path", "/")), path.match.get("pathType") == "Exact"


def _canary_rules(canaries: list[CanaryAnnotations], paths: Iterable[IngressPath]) -> Iterator[Rule]:
    """Yields the rules that the canary annotations define, for each Service and prefix. They close together.

    The requests that the weight does not give to the canary go to the main Ingress, which another object defines.
    """
    seen: set[Backend] = set()
    for found in paths:
        if found.backend in seen:
            continue
        seen.add(found.backend)
        for canary in canaries:
            weight = canary.weight
            total = canary.total
            only = (WeightedBackend(found.backend, total, found.pointer, found.native),)

            shared = (
                WeightedBackend(found.backend, weight, found.pointer, found.native),
                WeightedBackend(None, total - weight, writable=False),
            )
            yield _canary_rule(canary, WEIGHT, shared, ClosedBy.BACKENDS)
            for name in (HEADER, COOKIE):
                if canary.text(name).strip():
                    yield _canary_rule(canary, name, only, ClosedBy.KIND)
            if not canary.releases_sessions:
                # Only the main Ingress defines sessions, but Flagger copies its annotations to the canary Ingress.
                # Without the annotation, sessions are released together with the other rules.
                pinned = total if canary.value("affinity") == "cookie" else 0
                backends = (dataclasses.replace(only[0], stated_weight=pinned),)
                yield _canary_rule(canary, "affinity", backends, ClosedBy.KIND)


def _canary_rule(
    canary: CanaryAnnotations, name: str, backends: tuple[WeightedBackend, ...], closed_by: ClosedBy
) -> Rule:
    return Rule(
        section=canary.prefix,
        index=0,
        path=canary.path(name),
        pointer=_pointer(canary.key(name)),
        backends=backends,
        name=name,
        closed_by=closed_by,
        group=canary.prefix,
        weight_semantics=WeightSemantics(largest=canary.total),
    )


def _ordinary_rules(
    paths: Iterable[IngressPath], annotations: Mapping[str, str], namespace: str, cluster_domain: str
) -> Iterator[Rule]:
    yield from map(IngressPath.to_rule, paths)
    for key, value in sorted(annotations.items()):
        if not key.endswith(f"/{MIRROR}"):
            continue
        url = _URL_HOST.match(value)
        service = resolve_host(url[1].lower(), namespace, cluster_domain) if url is not None else None
        backend = None if service is None else Backend(*service)
        path = key.removeprefix(f"{DEFAULT_PREFIX}/")
        mirror = Mirror(backend, fraction=1.0, path=path, pointer=_pointer(key), native=value, field=key)
        yield Rule(section=key, index=0, path=path, pointer=_pointer(key), mirrors=(mirror,))


def _pointer(annotation: str) -> str:
    return f"/metadata/annotations/{annotation.replace('~', '~0').replace('/', '~1')}"


# -- patching


class _Patcher:
    """Converts a plan to a patch of one Ingress."""

    def __init__(self, route: Route) -> None:
        self._route = route
        self._builder = PatchBuilder(route)
        self._canaries = {one.prefix: one for one in _canary_annotations(route.annotations)}
        self._pointers: defaultdict[Backend, list[str]] | None = None
        """The JSON Pointers of the backends, by Service."""
        self._written: set[str] = set()
        self._paths = PathPatcher(route, self._builder)

    def patch(self, plan: RoutePlan) -> RoutePatch | None:
        for guard in plan.guards:
            self._guard(self._route.rules[guard.rule], guard)
        for edit in plan.edits:
            self._edit(edit)
        return self._builder.build(plan)

    def _guard(self, rule: Rule, guard: route_plan.Guard) -> None:
        entry = rule.backends[guard.backend]
        canary = self._canaries.get(rule.group)
        if canary is None:
            self._paths.guard(rule)
        elif entry.writable:
            self._test_canary(canary, entry)
            if guard.weight:
                for name in (WEIGHT, TOTAL):
                    self._builder.test(_pointer(canary.key(name)), canary.value(name))

    def _test_canary(self, canary: CanaryAnnotations, entry: WeightedBackend) -> None:
        """Tests that the object is still a canary Ingress, and that all paths to this Service are unchanged."""
        self._builder.test(_pointer(canary.key("canary")), canary.value("canary"))
        if self._pointers is None:
            self._pointers = defaultdict(list)
            for path in list_paths(self._route.spec, self._route.ref.namespace):
                self._pointers[path.backend].append(path.pointer)
        for pointer in self._pointers.get(entry.backend, ()) if entry.backend is not None else ():
            self._builder.test(f"{pointer}/service/name", read_service(entry.native))

    def _edit(self, edit: route_plan.Edit) -> None:
        match edit:
            case route_plan.SetWeight(index, _, weight):
                rule = self._route.rules[index]
                if self._is_new(rule.pointer):
                    self._builder.write("add", rule.pointer, str(weight))
            case route_plan.CloseRule(index):
                self._close(self._route.rules[index])
            case route_plan.ReplaceBackend():
                self._paths.replace(edit)
            case route_plan.RemoveMirror(index, _):
                key = self._route.rules[index].section
                self._set(key, self._route.annotations[key], None)
            case route_plan.RestoreBackend():
                self._paths.restore(edit)
            case route_plan.RestoreField(_, original) if original.field == _ANNOTATION:
                self._restore_annotation(original)
            case _:
                pass

    def _close(self, rule: Rule) -> None:
        """Removes an opt-in annotation, or releases sessions."""
        canary = self._canaries[rule.group]
        self._test_canary(canary, rule.backends[0])
        name, after = (SESSIONS, RELEASED_SESSIONS) if rule.name == "affinity" else (rule.name, None)
        self._set(canary.key(name), canary.value(name), after)

    def _set(self, key: str, before: str | None, after: str | None) -> None:
        """Writes or removes an annotation, and stores its original value. An absent value is an absent key."""
        pointer = _pointer(key)
        if not self._is_new(pointer):
            return
        self._builder.test(pointer, before)
        self._builder.write("remove" if after is None else "add", pointer, after)
        original, written = ({} if value is None else {key: value} for value in (before, after))
        self._builder.keep_original(
            rule=Rule(key, 0, "", ""), field=_ANNOTATION, index=0, value=original, replaced_with=written
        )

    def _is_new(self, pointer: str) -> bool:
        """Whether the path is not written yet. Several Services of one canary Ingress share its annotations."""
        if pointer in self._written:
            return False
        self._written.add(pointer)
        return True

    def _restore_annotation(self, original: OriginalValue) -> None:
        """Restores an annotation if it has the value that Pullback wrote. Canary annotations need a canary Ingress."""
        key = original.section
        current = self._route.annotations.get(original.section)
        before = mapping(original.value).get(key)
        if current != mapping(original.replaced_with).get(key) or current == before:
            return

        prefix, _, name = key.rpartition("/")
        if name not in {HEADER, COOKIE, SESSIONS, MIRROR} or not isinstance(before, str | None):
            return
        if name != MIRROR:
            canary = self._canaries.get(prefix)
            if canary is None:
                return
            self._builder.test(_pointer(canary.key("canary")), canary.value("canary"))

        if self._route.annotations:
            self._builder.test(_pointer(key), current)
        else:
            # The API server removes an empty map, so the patch creates it. The test protects a newer map.
            self._builder.test("/metadata/resourceVersion", self._route.resource_version)
            self._builder.write("add", "/metadata/annotations", {})
        self._builder.write("remove" if before is None else "add", _pointer(key), before)
