"""Divides a route object that has the rules of several services, so that each has its own canary (invariant 28). Pure.

- A service is in the object if the object declares its canary, or has had its last release and still leads to it.
- The stable pods tell two services apart. Backends whose pods are unknown stay with another one, as a second port does.
- Each service gets a *view*: the object with only its backends and its annotations.
- Services stay one canary while the record of one has changed the rules of another. 0.12.0 has written such records.
"""

import dataclasses
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence, Set

from daemon.cluster.policy import discovery
from daemon.cluster.policy.discovery import STABLE_WORKLOAD_ANNOTATION, WORKLOAD_ANNOTATION, RouteClaim
from daemon.model import annotation_scope
from daemon.model.annotation_scope import AnnotationScope
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback
from daemon.model.route import Backend, CanaryBackends, Mirror, Route, Rule, Service, WeightedBackend, used_backends
from daemon.traffic.routing.backends import CANARY_ANNOTATION, STABLE_ANNOTATION, base_name, find_named, infer_backends
from daemon.traffic.routing.planner import RuleFinder

type Application = tuple[str, str]
"""The namespace and the ``base_name`` of a Service."""


@dataclasses.dataclass(frozen=True, slots=True)
class ServicePart:
    """The backends of one service in a route object. ``name`` is the prefix of its annotations."""

    name: str
    backends: CanaryBackends
    is_explicit: bool = False
    """An annotation or a record names the part, so it is a service even if its pods are unknown."""

    @property
    def applications(self) -> frozenset[Application]:
        return _list_applications(self.backends.canary | self.backends.stable)


def _list_applications(backends: Iterable[Backend]) -> frozenset[Application]:
    return frozenset((backend.namespace, base_name(backend.service)) for backend in backends)


# -- which services an object has


def can_be_shared(route: Route) -> bool:
    """Whether the object can have several services with a canary each. The services of a canary Ingress have one
    weight, which only one stage driver can raise."""
    if route.controller_owner or (route.is_alternative and discovery.uses_stage_driver(route)):
        return False
    applications = {(namespace, base_name(name)) for namespace, name in route.services}
    return len(applications) > 1 or bool(annotation_scope.list_services(route.annotations))


def list_candidates(route: Route, earlier: Route | None, releases: Iterable[CanaryRevision]) -> Iterator[ServicePart]:
    """Each sign of a service, the most certain first.

    ``earlier`` is the object before its rollbacks. ``releases`` are the last ones of the Services that it leads to.
    """
    for name in annotation_scope.list_services(route.annotations):
        own = annotation_scope.select(route.annotations, name)
        if CANARY_ANNOTATION in own and (declared := infer_backends(dataclasses.replace(route, annotations=own))):
            yield ServicePart(name, declared, is_explicit=True)
    yield from (_read_recorded(record) for record in releases if _is_released_by(record, route))
    for version in filter(None, (route, earlier)):
        yield from _list_declared(version, is_explicit=CANARY_ANNOTATION in route.annotations)
        yield from _list_declared(discovery.without_declaration(version), is_explicit=False)


def _is_released_by(record: CanaryRevision, route: Route) -> bool:
    return record.canary_kind.kind == route.ref.kind and discovery.is_named_by(record, route)


def _read_recorded(record: CanaryRevision) -> ServicePart:
    canary, stable = (
        frozenset(filter(None, [discovery.read_recorded_backend(record, annotation)]))
        for annotation in (CANARY_ANNOTATION, STABLE_ANNOTATION)
    )
    name = record.route_annotations.get(discovery.SHARED_SERVICE, base_name(min(stable).service))
    return ServicePart(name, CanaryBackends(min(stable).namespace, canary, stable), is_explicit=True)


def _list_declared(route: Route, *, is_explicit: bool) -> Iterator[ServicePart]:
    declared = infer_backends(route)
    applications = sorted(_list_applications(declared.canary)) if declared is not None else []
    for application in applications:
        # The stable backend of a single canary can have any name.
        backends = declared if len(applications) == 1 else infer_backends(_keep_backends(route, {application}))
        if backends is not None:
            name = base_name(min(backends.stable or backends.canary).service)
            yield ServicePart(name, dataclasses.replace(backends, namespace=application[0]), is_explicit)


def merge(candidates: Iterable[ServicePart], identify: Callable[[CanaryBackends], str]) -> list[ServicePart]:
    """One part for each service. ``identify`` names the stable pods, and returns nothing if they are unknown."""
    parts: dict[frozenset[object], ServicePart] = {}
    unknown = []
    for part in candidates:
        pods = identify(part.backends)
        marks = frozenset[object]({*part.applications, *([f"{part.backends.namespace}/{pods}"] if pods else [])})
        related = [other for other in parts if other & marks]
        if pods or related or part.is_explicit:
            parts[marks.union(*related)] = _join([*map(parts.pop, related), part])
        else:
            unknown.append(part)
    found = sorted(parts.values(), key=lambda part: (part.name, part.backends.namespace))
    for part in unknown if found else ():
        place = max(range(len(found)), key=lambda index: part.name.startswith(found[index].name))
        found[place] = _join([found[place], part])
    return _name_apart(found)


def _join(parts: Sequence[ServicePart]) -> ServicePart:
    canary = frozenset[Backend]().union(*(part.backends.canary for part in parts))
    stable = frozenset[Backend]().union(*(part.backends.stable for part in parts))
    return dataclasses.replace(parts[0], backends=CanaryBackends(parts[0].backends.namespace, canary, stable))


def _name_apart(parts: Sequence[ServicePart]) -> list[ServicePart]:
    """Gives each part a unique name, because Services of two namespaces can have the same. A name in an annotation or a
    record stays."""
    counts = Counter(part.name.partition(".")[0] for part in parts)
    named: dict[str, ServicePart] = {}
    for part in sorted(parts, key=lambda part: not part.is_explicit):
        is_unclear = part.name in named if part.is_explicit else counts[part.name] > 1
        name = f"{part.name}.{part.backends.namespace}" if is_unclear else part.name
        named[name] = dataclasses.replace(part, name=name)
    return [named[name] for name in sorted(named)]


def is_shared(route: Route, parts: Sequence[ServicePart]) -> bool:
    """Whether the object is divided among services. It also is if the last service that is left has annotations under
    its prefix, so that it keeps them."""
    return len(parts) > 1 or any(annotation_scope.select(route.annotations, part.name) for part in parts)


def keep_together(
    parts: Sequence[ServicePart], has_changed: Callable[[ServicePart, Sequence[ServicePart]], bool]
) -> list[ServicePart]:
    """Joins the services that one record holds. See ``has_changed_others``.

    Such a record has the revision of the first of its services by name, so an earlier one has come later.
    """
    ordered = sorted(parts, key=lambda part: sorted(part.backends.canary))
    for place, part in enumerate(ordered[:-1]):
        if has_changed(part, ordered[place:]):
            return [*ordered[:place], _join(ordered[place:])]
    return ordered


def has_changed_others(
    route: Route,
    own: ServicePart,
    parts: Iterable[ServicePart],
    *,
    releases: Iterable[CanaryRevision],
    rollbacks: Iterable[Rollback],
) -> bool:
    """Whether these records of one service keep rules of the object closed that are not its alone."""
    in_force = (one for one in rollbacks if not one.service and (one.is_active or one.needs_route_restore))
    changed = {change.path for rollback in in_force for change in rollback.weights if change.route == route.ref}
    # Also after its promotion: only the next release of that one canary can open these rules again.
    undivided = (one for one in releases if discovery.SHARED_ROUTE not in one.route_annotations)
    closed = [original for record in undivided for original in record.closed_rules if original.route == route.ref]
    places = map(RuleFinder(route).find, closed) if closed else ()
    changed |= {route.rules[place].path for place in places if place is not None}

    if not changed:
        return False
    others = (_list_paths(route, part.applications) for part in parts if part is not own)
    # The path of a mirror begins with that of its rule.
    starts = tuple(f"{path}." for path in _list_paths(route, own.applications).difference(*others))
    return not all(f"{path}.".startswith(starts) for path in changed)


def _list_paths(route: Route, applications: Set[Application]) -> set[str]:
    return {rule.path for rule in _find_rules(route, applications)}


# -- the object as one service sees it


def build_scope(route: Route, own: ServicePart, parts: Iterable[ServicePart]) -> AnnotationScope:
    others = tuple(part.name for part in parts if part is not own)
    return AnnotationScope(service=own.name, others=others, stored=route.annotations)


def add_heir(primary: RouteClaim, names: Sequence[str], revision: str) -> AnnotationScope:
    """The scope of a canary with these ``names``. The name of the object shows who has had it for itself."""
    scope = primary.scope
    is_heir = primary.route.ref.name in names or not scope.others or scope.has_state_of(revision)
    return dataclasses.replace(scope, is_heir=is_heir)


def build_view(route: Route, own: ServicePart, parts: Sequence[ServicePart]) -> Route:
    """The object as one service sees it: with its backends, and the annotations that declare and configure its canary.
    A view is never written."""
    declared = {name: route.annotations[name] for name in _list_own_declarations(route, own, parts)}
    annotations = declared | dict(build_scope(route, own, parts).read(route.annotations))
    return dataclasses.replace(_keep_backends(route, own.applications), annotations=annotations)


def _list_own_declarations(route: Route, own: ServicePart, parts: Sequence[ServicePart]) -> Iterator[str]:
    """The declaring annotations without a prefix that belong to ``own``. Such a declaration is for the service that it
    names."""

    def is_named(part: ServicePart, annotation: str) -> bool:
        named = find_named(route.annotations.get(annotation, ""), route)
        return not part.applications.isdisjoint(_list_applications(named))

    yield from (name for name in (CANARY_ANNOTATION, STABLE_ANNOTATION) if is_named(own, name))
    for name in route.annotations.keys() & {WORKLOAD_ANNOTATION, STABLE_WORKLOAD_ANNOTATION}:
        ranks = [(is_named(part, CANARY_ANNOTATION), route.annotations[name].startswith(part.name)) for part in parts]
        if parts[ranks.index(max(ranks))] is own:
            yield name


def _find_rules(route: Route, applications: Set[Application]) -> list[Rule]:
    services = ((namespace, name) for namespace, name in route.services if (namespace, base_name(name)) in applications)
    return [route.rules[index] for index in route.find_rules(services)]


def _keep_backends(route: Route, applications: Set[Application]) -> Route:
    """The route with only the rules of these applications. The backends of other services in the same rule keep their
    weights, but have no name."""

    def hide[Entry: (WeightedBackend, Mirror)](entry: Entry) -> Entry:
        is_own = _list_applications(filter(None, [entry.backend])) <= applications
        return entry if is_own else dataclasses.replace(entry, backend=None)

    rules = tuple(
        dataclasses.replace(rule, backends=tuple(map(hide, rule.backends)), mirrors=tuple(map(hide, rule.mirrors)))
        for rule in _find_rules(route, applications)
    )
    return dataclasses.replace(route, rules=rules, services=frozenset[Service](one.key for one in used_backends(rules)))
