"""What a route kind implements, and the code that route kinds share.

A route kind parses an object into rules, and converts a plan to a patch. The planner decides what changes, with the
same rules for all kinds. To set a canary to zero:

- If a rule has canary and stable backends, their weights change: 0 for the canary, whose part goes to a stable backend.
- If a rule has no stable backend, or pins sessions, a stable backend replaces the canary. The weight of the only
  backend of a rule is never written.
- Mirrors to the canary are removed.

A restore returns replaced backends and removed mirrors. No plan adds a backend, or changes how many requests the
backends of other owners get.
"""

import abc
import functools
import hashlib
import itertools
import json
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, ClassVar, Protocol

from daemon.model.resources import CONTROLLER_RESOURCES, FIELD_MANAGER, ObjectKind, Resource
from daemon.model.route import (
    Backend,
    OriginalValue,
    PatchOperation,
    Route,
    RoutePatch,
    RouteRef,
    Rule,
    Service,
    WeightedBackend,
    used_backends,
)
from daemon.traffic.routing import route_plan
from daemon.traffic.routing.ports import with_port
from daemon.traffic.routing.route_plan import RoutePlan
from daemon.util.parsing.lenient import mapping, sequence, string_map, text
from daemon.util.parsing.pointers import join_pointer

LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
MANIFEST = "manifest"
"""The key of ``OriginalValue.replaced_with`` that holds ``hash_manifest`` at the time of Pullback's write."""
HANDED_OVER = "f:pullback.dev/handed-over"
"""A field in ``managedFields`` that says that the manager has got values from Pullback that it has not applied. No
object has this field, so the manager's next apply removes it from the entry."""

# -- fields that all route objects have


def read_metadata(
    kind: str, document: Mapping[str, Any], *, managed_field: str = "f:spec", managed_annotations: Iterable[str] = ()
) -> dict[str, Any]:
    """Reads the fields of ``Route`` that do not depend on the kind. Missing or unreadable fields are empty.

    ``managed_field`` is the field whose managers count as writers, for example ``f:metadata/f:annotations``. So do the
    managers of the annotations with the names ``managed_annotations``.
    """
    paths = [managed_field.split("/"), *(["f:metadata", "f:annotations", f"f:{key}"] for key in managed_annotations)]
    metadata = mapping(document.get("metadata"))
    generation = metadata.get("generation")
    return {
        "ref": RouteRef(kind, text(metadata.get("namespace")), text(metadata.get("name"))),
        "api_version": text(document.get("apiVersion")),
        "resource_version": text(metadata.get("resourceVersion")),
        "generation": generation if isinstance(generation, int) else 0,
        "spec": mapping(document.get("spec")),
        "has_own_fields": _has_own_fields(metadata.get("managedFields")),
        "appliers": _read_appliers(metadata.get("managedFields")),
        "is_patched_by_helm": _is_patched_by_helm(metadata.get("managedFields")),
        "writers": _writers(metadata.get("managedFields"), paths),
        "applied_fields": _applied_fields(metadata.get("managedFields"), {path[0] for path in paths}),
        "uid": text(metadata.get("uid")),
        "created": text(metadata.get("creationTimestamp")),
        "labels": string_map(metadata.get("labels")),
        "annotations": string_map(metadata.get("annotations")),
        "status": mapping(document.get("status")),
        "controller_owner": _controller_owner(metadata.get("ownerReferences")),
        "deleting": bool(metadata.get("deletionTimestamp")),
    }


def hash_manifest(route: Route) -> str:
    """Identifies what ``kubectl apply`` has last sent. Empty if no client-side apply manages the object."""
    manifest = route.annotations.get(LAST_APPLIED, "")
    return manifest and hashlib.sha256(manifest.encode(errors="replace")).hexdigest()[:16]


def _controller_owner(references: object) -> str:
    owners = (one for one in map(mapping, sequence(references)) if one.get("controller"))
    return next(
        (
            resource.kind
            for owner in owners
            for resource in CONTROLLER_RESOURCES
            if ObjectKind(text(owner.get("apiVersion", resource.api_version)), text(owner.get("kind"))).is_of(resource)
        ),
        "",
    )


def _has_own_fields(managed: object) -> bool:
    return any(one.get("manager") == FIELD_MANAGER for one in map(mapping, sequence(managed)))


def _read_appliers(managed: object) -> dict[str, Mapping[str, Any]]:
    applies = (one for one in map(mapping, sequence(managed)) if one.get("operation") == "Apply")
    return {text(one.get("manager")): mapping(one.get("fieldsV1")) for one in applies if not one.get("subresource")}


def _is_patched_by_helm(managed: object) -> bool:
    operations = [one.get("operation") for one in map(mapping, sequence(managed)) if one.get("manager") == "helm"]
    return "Update" in operations and "Apply" not in operations


def _writers(managed: object, paths: Sequence[Sequence[str]]) -> tuple[str, ...]:
    """The managers of these fields, latest first. One manager can have several entries."""
    entries = [one for one in map(mapping, sequence(managed)) if any(_owns(one, path) for path in paths)]
    # The times are whole seconds. Within one, the client that has created the object is the earliest.
    entries.sort(key=lambda entry: (text(entry.get("time")), not _has_created(entry)), reverse=True)
    names = (text(entry.get("manager")) for entry in entries)
    return tuple(dict.fromkeys(name for name in names if name))


def _applied_fields(managed: object, roots: Iterable[str]) -> frozenset[str]:
    """The JSON Pointers of the fields below ``roots`` that a server-side apply has set, to a depth of three.

    Every kind has its weights within three levels, as in ``/spec/weighted/services``.
    """
    entries = map(mapping, sequence(managed))
    applies = (mapping(entry.get("fieldsV1")) for entry in entries if entry.get("operation") == "Apply")
    paths: list[tuple[str, ...]] = []
    for fields, root in itertools.product((fields for fields in applies if HANDED_OVER not in fields), roots):
        for name, children in mapping(fields.get(root)).items():
            paths += [(root, name, child) for child in mapping(children)] if mapping(children) else [(root, name)]
    return frozenset("".join(map(_to_pointer_part, path)) for path in paths)


def _to_pointer_part(managed_name: str) -> str:
    return join_pointer(str(managed_name).removeprefix("f:"))


def _has_created(entry: Mapping[str, Any]) -> bool:
    return "." in mapping(mapping(entry.get("fieldsV1")).get("f:spec"))


def _owns(entry: Mapping[str, Any], path: Iterable[str]) -> bool:
    fields = mapping(entry.get("fieldsV1"))
    for part in path:
        if part not in fields:
            return False
        fields = mapping(fields[part])
    return True


# -- route kinds

MAX_BACKENDS = 2_000
"""The most backends and mirrors that Pullback reads of one object. ``Route.problem`` reports that a larger object was
not read completely."""
TOO_LARGE = f"it has more than {MAX_BACKENDS} backends"
"""The ``Route.problem`` of an object with more than ``MAX_BACKENDS`` backends."""


class RouteKind(Protocol):
    """One kind of route object. The instances are in ``daemon.traffic.routing.kinds.ROUTE_KINDS``."""

    @property
    def kind(self) -> str:
        """The Kubernetes kind."""
        ...

    @property
    def display_name(self) -> str:
        """What people call the routes of this kind, for messages: ``Istio``, ``the Gateway API``."""
        ...

    @property
    def resources(self) -> tuple[Resource, ...]:
        """The supported API versions, the preferred one first."""
        ...

    @property
    def flagger_providers(self) -> frozenset[str]:
        """Values of Flagger's ``spec.provider`` for which Flagger writes objects of this kind."""
        ...

    @property
    def argo_routers(self) -> Mapping[str, str]:
        """The routers and plugins in ``trafficRouting`` with which Argo Rollouts writes objects of this kind. The value
        is the equivalent one of ``flagger_providers``: ``{"argoproj-labs/gatewayAPI": "gatewayapi:v1"}``. A router that
        Flagger lacks keeps its name."""
        ...

    def parse(self, document: Mapping[str, Any], cluster_domain: str) -> Route:
        """Reads an object. Never raises: an unreadable path is omitted, and an unreadable weight is unknown."""
        ...

    def patch(self, route: Route, plan: RoutePlan) -> RoutePatch | None:
        """Converts the plan to a JSON Patch, tests first. ``None`` if nothing changes."""
        ...

    def pending_reason(self, route: Route) -> str:
        """Why the data plane may not have applied this generation yet. Empty if it has, or if objects of this kind do
        not report it."""
        ...


# -- parsing


def rule_fields(rules: Iterable[Rule]) -> dict[str, Any]:
    """The fields of ``Route`` that depend on its rules. Rules above the size limit are omitted."""
    kept: list[Rule] = []
    size = 0
    problem = ""
    for rule in rules:
        size += max(1, len(rule.backends) + len(rule.mirrors))
        if size > MAX_BACKENDS:
            problem = TOO_LARGE
            break
        kept.append(rule)
    services = frozenset(backend.key for backend in used_backends(kept))
    return {"rules": tuple(kept), "services": services, "size": size, "problem": problem}


def read_hostnames(names: Iterable[str]) -> frozenset[str]:
    """The hosts of an object, up to the size limit. Alerts that name only another host do not find the canary."""
    return frozenset(itertools.islice(names, MAX_BACKENDS))


def host_fields(names: Iterable[str]) -> dict[str, Any]:
    """Builds the fields ``hostnames`` and ``wildcard_hosts`` of a ``Route``."""
    hosts = read_hostnames(names)
    wildcards = frozenset(host for host in hosts if "*" in host)
    return {"hostnames": hosts - wildcards, **({"wildcard_hosts": wildcards} if wildcards else {})}


PROTOCOL_HEADER = re.compile(
    r":[a-z]+|host|te|connection|upgrade|origin|content-(type|length|encoding)|accept(-encoding)?|transfer-encoding"
    r"|grpc-[a-z-]+|x-grpc-web|sec-websocket-[a-z]+|x-forwarded-(proto|host|port)",
    re.IGNORECASE,
)
"""Headers that a protocol or a proxy adds for every client. Nobody opts in by them."""


def has_match_for_all(matches: object, user_fields: Iterable[str]) -> bool:
    """Whether one of a rule's alternative matches selects no users, which is ``Rule.is_for_all``.

    A match selects users by one of the ``user_fields``, or by a header that not every client sends.
    """
    alternatives = map(mapping, sequence(matches) or [{}])
    return any(not (any(map(match.get, user_fields)) or _has_user_header(match)) for match in alternatives)


def _has_user_header(match: Mapping[str, Any]) -> bool:
    """Whether a match names a header that not every client sends. Istio has a map by name, and the Gateway API a
    list."""
    headers = match.get("headers")
    names = [*mapping(headers), *(text(mapping(header).get("name")) for header in sequence(headers))]
    return not all(map(PROTOCOL_HEADER.fullmatch, names))


def limit_entries(entries: Sequence[Any]) -> Sequence[Any]:
    """The entries of one rule, as far as ``rule_fields`` needs them to omit a rule that is too large."""
    return entries[: MAX_BACKENDS + 1]


def select_fields(entry: object, names: Iterable[str]) -> dict[str, Any]:
    """Returns the fields ``names`` of an entry, without absent ones."""
    return {name: value for name in names if (value := mapping(entry).get(name)) is not None}


# -- status

_MAX_MESSAGE_LENGTH = 200


def describe_pending(name: str, condition: Mapping[str, Any], generation: int) -> str:
    """Why the controller ``name`` may still use an earlier generation. Empty if the condition is true for this one.

    An absent condition is an empty mapping. Some controllers, such as Linkerd and APISIX, name no generation. Only the
    status of their conditions counts.
    """
    if not condition:
        return f"{name} has not processed generation {generation}"
    kind = text(condition.get("type"))
    observed = condition.get("observedGeneration")
    status = condition.get("status")
    if observed is not None and (type(observed) is not int or observed < generation):
        applied = f"generation {observed}" if type(observed) is int else "an unknown generation"
        return f"{name} has not applied generation {generation}: its condition {kind} is for {applied}"
    if status == "True":
        return ""
    reason = f": {describe_reason(condition)}" if status == "False" else ""
    return f"{name}: condition {kind} is {text(status) or 'unreadable'} for generation {generation}{reason}"


def describe_reason(condition: Mapping[str, Any]) -> str:
    """The reason and the message of a condition, on one line."""
    explanation = ": ".join(one for key in ("reason", "message") if (one := text(condition.get(key))))
    return " ".join(explanation.split())[:_MAX_MESSAGE_LENGTH] or "no reason given"


# -- patches


class PatchBuilder:
    """Collects the operations of one patch."""

    def __init__(self, route: Route) -> None:
        self._route = route
        self._tests: dict[str, PatchOperation] = {}
        self._writes: list[PatchOperation] = []
        self._originals: list[OriginalValue] = []
        self._lists: dict[str, frozenset[str]] = {}

    @functools.cached_property
    def _manifest(self) -> str:
        return hash_manifest(self._route)

    def test(self, path: str, value: Any) -> None:
        """Makes the patch fail unless ``path`` has this value. ``None`` means that the field is absent."""
        self._tests.setdefault(path, PatchOperation("test", path, value))

    def write(self, op: str, path: str, value: Any = None) -> None:
        self._writes.append(PatchOperation(op, path, value))

    def keep_original(self, rule: Rule, field: str, index: int, value: Any, replaced_with: Mapping[str, Any]) -> None:
        """Stores a replaced or removed value, and the properties by which its rule is found again."""
        identity = {} if rule.match is None else {"match": rule.match}
        if field == route_plan.BACKEND and len(rule.backends) > 1:
            identity[route_plan.BACKENDS] = len(rule.backends)
        if self._manifest:
            identity[MANIFEST] = self._manifest
        self._originals.append(
            OriginalValue(
                route=self._route.ref,
                section=rule.section,
                rule=rule.index,
                rule_name=rule.name,
                field=field,
                index=index,
                value=value,
                replaced_with={**identity, **replaced_with},
            )
        )

    def has_value(self, value: Any, path: str, values: Sequence[Any]) -> bool:
        """Whether ``values``, the list at ``path``, has this value. Each list is indexed once, so that many searches
        are fast."""
        if path not in self._lists:
            self._lists[path] = frozenset(map(_to_text, values))
        return _to_text(value) in self._lists[path]

    def build(self, plan: RoutePlan) -> RoutePatch | None:
        if not self._writes:
            return None
        operations = (*self._tests.values(), *self._writes)
        return RoutePatch(self._route.ref, operations, plan.changes, tuple(self._originals))


def _to_text(value: Any) -> str:
    return json.dumps(value, sort_keys=True)


class BackendPatcher(abc.ABC):
    """Converts a plan to a patch, for route kinds whose rules have lists of weighted backends.

    By default, an entry refers to its backend by ``reference_fields``, and ``WeightedBackend.native`` has these fields.
    A kind with another form overrides ``_test_backend``, ``_write_backend`` and ``_refer_to``.
    """

    match_field: ClassVar[str] = ""
    """The field of a rule with its condition. Empty if the rules of this kind have no conditions."""
    reference_fields: ClassVar[tuple[str, ...]] = ("name", "port")

    def __init__(self, route: Route) -> None:
        self._route = route
        self._builder = PatchBuilder(route)
        self._replaced: dict[tuple[int, int], Mapping[str, Any]] = {}
        """New references of replaced backends, by the indexes of rule and backend."""
        self._references: dict[Service, dict[Backend, list[Mapping[str, Any]]]] = {}
        self._ports: dict[Backend, dict[str, Any]] = {}
        """The ports on which this object uses a backend, by their JSON."""
        self._restored: dict[str, set[int]] = {}
        """Positions of restored entries by the pointer of their list."""

    def _test_backend(self, entry: WeightedBackend) -> None:
        """Tests that the entry still refers to the same backend."""
        for key in self.reference_fields:
            self._builder.test(f"{entry.pointer}/{key}", entry.native.get(key))

    def _write_backend(self, entry: WeightedBackend, native: Mapping[str, Any]) -> None:
        """Changes the backend that the entry refers to."""
        before = entry.native
        after = select_fields(native, self.reference_fields)
        for key in self.reference_fields:
            if key in before and key not in after:
                self._builder.write("remove", f"{entry.pointer}/{key}")
            elif key in after and before.get(key) != after[key]:
                self._builder.write("add", f"{entry.pointer}/{key}", after[key])

    def _refer_to(self, entry: WeightedBackend, replacement: Backend) -> Mapping[str, Any]:
        """The reference to another backend. It keeps the port, unless the object uses this backend on other ports."""
        reference = {**entry.native, "name": replacement.service}
        if entry.backend is not None and entry.backend.namespace != replacement.namespace:
            reference["namespace"] = replacement.namespace
        return reference | self._find_port(entry, replacement)

    def _find_port(self, entry: WeightedBackend, replacement: Backend) -> dict[str, Any]:
        """The field ``port`` if it must change, because the object uses the other Service only on other ports."""
        if entry.leads_to(replacement.key):
            return {}
        if replacement not in self._ports:
            ports = (native.get("port") for native in self._find_references(replacement))
            self._ports[replacement] = {_to_text(port): port for port in ports if port and not isinstance(port, list)}
        used = self._ports[replacement]
        return {"port": next(iter(used.values()))} if used and _to_text(entry.native.get("port")) not in used else {}

    @abc.abstractmethod
    def _restore_mirror(self, rule: Rule, original: OriginalValue) -> None:
        """Restores a removed mirror with ``_restore_entry``. It ignores a value that is not a mirror, because
        ``original`` could be forged."""

    def _restore_entry(self, rule: Rule, pointer: str, current: object, original: OriginalValue) -> None:
        """Inserts a removed entry into the list at ``pointer``, unless the list has it. ``current`` is this list as it
        was read, and ``None`` if it is absent."""
        entries = [] if current is None else current
        if not isinstance(entries, list) or self._builder.has_value(original.value, pointer, entries):
            return
        restored = self._restored.setdefault(pointer, set())
        if original.index in restored:
            return
        self._test_match(rule)
        self._builder.test(pointer, current)
        if current is None and not restored:
            self._builder.write("add", pointer, [])
        self._builder.write("add", f"{pointer}/{min(original.index, len(entries) + len(restored))}", original.value)
        restored.add(original.index)

    def _write_weight(self, entry: WeightedBackend, weight: int) -> None:
        # "add" replaces an existing weight, and also works if another client has removed it.
        self._builder.write("add", f"{entry.pointer}/weight", weight)

    def _test_match(self, rule: Rule) -> None:
        if self.match_field:
            self._builder.test(f"{rule.pointer}/{self.match_field}", rule.match)

    def _find_references(self, backend: Backend) -> list[Mapping[str, Any]]:
        """How the rules of this object refer to a backend. The rules of each Service are read once."""
        if backend.key not in self._references:
            found: dict[Backend, list[Mapping[str, Any]]] = {}
            for index in self._route.find_rules([backend.key]):
                for entry in self._route.rules[index].backends:
                    if entry.backend is not None and entry.backend.key == backend.key:
                        found.setdefault(entry.backend, []).append(entry.native)
            self._references[backend.key] = found
        return self._references[backend.key].get(backend, [])

    def patch(self, plan: RoutePlan) -> RoutePatch | None:
        for guard in plan.guards:
            entry = self._route.rules[guard.rule].backends[guard.backend]
            if not entry.native and entry.stated_weight is None:
                continue  # an invalid entry, such as null, has no field that a patch can test
            self._test_backend(entry)
            if guard.weight:
                self._builder.test(f"{entry.pointer}/weight", entry.stated_weight)
        for edit in plan.edits:
            self._apply(edit)
        return self._builder.build(plan)

    def _apply(self, edit: route_plan.Edit) -> None:
        rules = self._route.rules
        match edit:
            case route_plan.SetWeight(rule, backend, weight):
                self._write_weight(rules[rule].backends[backend], weight)
            case route_plan.ReplaceBackend(rule, backend, replacement, port):
                entry = rules[rule].backends[backend]
                native = with_port(self._refer_to(entry, replacement), port)
                self._replaced[rule, backend] = native
                self._write_backend(entry, native)
                written = {route_plan.BACKEND: native}
                self._builder.keep_original(
                    rule=rules[rule], field=route_plan.BACKEND, index=backend, value=entry.native, replaced_with=written
                )
            case route_plan.RemoveMirror(rule, mirror):
                self._remove_mirror(rule, mirror)
            case route_plan.RestoreBackend(rule, backend, original):
                self._test_match(rules[rule])
                self._write_backend(rules[rule].backends[backend], original.value)
            case route_plan.RestoreField(rule, original) if rule is not None:
                self._restore_mirror(rules[rule], original)
            case _:
                pass  # these kinds have no rules that are closed as a whole

    def _remove_mirror(self, rule: int, mirror: int) -> None:
        found = self._route.rules[rule].mirrors[mirror]
        self._builder.test(found.pointer, found.native)
        self._builder.write("remove", found.pointer)
        source: dict[str, Any] = {}
        if found.source is not None:
            entry = self._route.rules[rule].backends[found.source]
            source = {route_plan.BACKEND: self._replaced.get((rule, found.source), entry.native)}
        self._builder.keep_original(
            rule=self._route.rules[rule], field=found.field, index=found.index, value=found.native, replaced_with=source
        )
