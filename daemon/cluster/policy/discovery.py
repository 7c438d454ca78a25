"""Finds canaries that no controller manages, from route objects, DestinationRules and Deployments.

Several route objects can describe one canary: a VirtualService by subset, an HTTPRoute by Service, an Ingress for
internal users. They belong together if they send requests to the same canary backend, or to backends whose pods belong
to the same Deployment. One of them is the primary route: people and Pullback annotate it.

A pipeline can delete the canary Ingress of ingress-nginx after each release. Until the next one, the main Ingress of a
protected service *stands in* for it, so that Pullback keeps measuring the service.
"""

import dataclasses
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from daemon.model import annotations
from daemon.model.annotation_scope import AnnotationScope
from daemon.model.canary import Canary, CanaryPhase, CanaryRef, Controller, Workload
from daemon.model.resources import ObjectKind
from daemon.model.revision import CanaryRevision, RevisionPhase, newest
from daemon.model.route import (
    Backend,
    CanaryBackends,
    Route,
    RouteRef,
    Service,
    ServiceSubsets,
    used_backends,
    whole_services,
)
from daemon.model.service import ServiceSpec
from daemon.traffic import ownership
from daemon.traffic.ownership import Grants
from daemon.traffic.routing.backends import (
    CANARY_ANNOTATION,
    STABLE_ANNOTATION,
    base_name,
    infer_backends,
    is_stable_name,
)
from daemon.traffic.routing.kinds import ROUTE_KINDS

_ONE_DEPLOYMENT_SECONDS = 2
"""Helm and kubectl write the objects of one deployment within this time."""
WORKLOAD_ANNOTATION = "pullback.dev/workload"
"""On the primary route: the Deployment of the canary pods."""
STABLE_WORKLOAD_ANNOTATION = "pullback.dev/stable-workload"
"""On the primary route: the Deployment of the stable pods."""
STAGE_DRIVER_ANNOTATION = "pullback.dev/stage-driver"
"""``"true"`` on the primary route: Pullback raises the canary through the stages of its profile."""

SHARED_ROUTE = "pullback.dev/shared-route"
"""Only in the record of a release: the name of the primary route, if that has several services."""
SHARED_SERVICE = "pullback.dev/shared-service"
"""Only in the record of a release: the prefix of this service's annotations, if the primary route has several
services."""

DRILL_ANNOTATION = "pullback.dev/drill"
"""``"true"`` on the route of a test canary. It has no effect on a canary with pods."""
PROFILE_ANNOTATION = "pullback.dev/profile"
_RELEASE_ANNOTATIONS = (
    CANARY_ANNOTATION, STABLE_ANNOTATION, WORKLOAD_ANNOTATION, STABLE_WORKLOAD_ANNOTATION, STAGE_DRIVER_ANNOTATION,
    PROFILE_ANNOTATION,
)  # fmt: skip

MAX_DECLARING_ROUTES = 1_000
"""The most route objects that can declare one canary. Each change of one of them reads all of them."""
MAX_DECLARED_BACKENDS = 100
"""The most different Services and subsets of one canary. A release usually has two."""
CANARY_TOO_LARGE = (
    f"the canary and its stable version have more than {MAX_DECLARED_BACKENDS} different Services and subsets, or more "
    f"than {MAX_DECLARING_ROUTES} route objects; use separate route objects for each application"
)

_DESCRIBED_PHASES = frozenset({RevisionPhase.ANALYSING, RevisionPhase.PROMOTED, RevisionPhase.REVERTED})
_APPLICATION_LABELS = ("app.kubernetes.io/name", "app", "k8s-app")
_KIND_ORDER = {kind: place for place, kind in enumerate(ROUTE_KINDS)}


class ClaimKey(NamedTuple):
    """A route object, and one of its services if it has several. See ``shared_routes``."""

    route: RouteRef
    service: str = ""

    @property
    def name(self) -> CanaryRef:
        """The name that the object gives this canary."""
        return CanaryRef(self.route.namespace, self.service or self.route.name)


@dataclasses.dataclass(frozen=True, slots=True)
class RouteClaim:
    """A canary that one route object describes.

    ``annotated``: see ``is_annotated``. ``weighted``: the object shares ordinary requests by weight.
    ``workload`` is the Deployment of the canary pods. If there is none, it is ``expected_workload``.
    """

    route: Route
    backends: CanaryBackends
    annotated: bool
    weighted: bool
    workload: str = ""
    named: tuple[str, str] = ("", "")
    """The canary and stable Deployments that the annotations name. See ``named_workloads``."""
    is_stand_in: bool = False
    is_stable_recorded: bool = False
    """Only the record of a revision names the stable backend. See ``find_recorded_stable``."""
    is_canary_absent: bool = False
    """No rule of the object leads to the canary. Only an annotation or the record of a release names it."""
    selected_applications: frozenset[str] = frozenset()
    """The ``application_key`` of the Deployments that the Services of the claim can select."""
    scope: AnnotationScope = dataclasses.field(default_factory=AnnotationScope)

    @property
    def key(self) -> ClaimKey:
        return ClaimKey(self.route.ref, self.scope.service)

    @property
    def owner(self) -> str:
        """The namespace that the canary belongs to."""
        return self.backends.namespace


def filter_backends(route: Route, backends: CanaryBackends | None, grants: Grants) -> tuple[CanaryBackends | None, str]:
    """The backends that a route object is allowed to declare, and the reason against the others.

    ``backends`` are those that the object names. An object can declare Services of its own namespace, and of one other
    namespace that grants it.
    """
    if backends is None:
        return None, ""
    refusals = {service: ownership.refuse_declaration(route, service, grants) for service in _services(backends)}
    allowed = [one for one in backends.canary if not refusals[one.key]]
    problem = next((reason for _, reason in sorted(refusals.items()) if reason), "")
    if not allowed:
        return None, problem

    owner = ownership.find_owner(route, {one.key for one in allowed}, grants)
    canary = frozenset(one for one in allowed if one.namespace == owner)
    stable = frozenset(one for one in backends.stable if one.namespace == owner and not refusals[one.key])
    services = {one.key for one in canary}
    declared = CanaryBackends(owner, canary, stable, backends.shared & services)
    return (None, CANARY_TOO_LARGE) if is_too_large([declared]) else (declared, problem)


def is_too_large(declared: Iterable[CanaryBackends]) -> bool:
    """Whether the declarations of one canary exceed ``MAX_DECLARED_BACKENDS`` or ``MAX_DECLARING_ROUTES``."""
    found = set[Backend]()
    for count, one in enumerate(declared, 1):
        found.update(one.canary, one.stable)
        if len(found) > MAX_DECLARED_BACKENDS or count > MAX_DECLARING_ROUTES:
            return True
    return False


def _services(backends: CanaryBackends) -> set[Service]:
    return {one.key for one in (*backends.canary, *backends.stable)}


def declared_backends(route: Route) -> CanaryBackends | None:
    """The canary that the object describes. ``None`` if a controller created the object and manages the canary."""
    return None if route.controller_owner else infer_backends(route)


def has_detection(route: Route) -> bool:
    return route.annotations.get(annotations.DETECTION) == annotations.DETECTION_ACTS


def expected_backends(route: Route, protected: Collection[Service]) -> CanaryBackends | None:
    """For a protected object that names only stable: the canary of its next release, by the usual names.

    An object also counts as protected if it leads to one of the Services ``protected``.
    """
    used = set(used_backends(route.rules))
    marked = {backend for backend in used if backend.key in protected}
    if not (marked or has_detection(route)):
        return None
    used = marked or used

    candidates = {one for one in used if is_stable_name(one.subset or one.service)} or used
    stable = candidates.pop() if len(candidates) == 1 else None
    if stable is None or (stable.subset and not is_stable_name(stable.subset)):
        return None

    if stable.subset:
        canary = dataclasses.replace(stable, subset="canary")
        shared = {stable.key}
    else:
        canary = Backend(stable.namespace, f"{base_name(stable.service)}-canary")
        shared = set()
    return CanaryBackends(route.ref.namespace, frozenset({canary}), frozenset({stable}), frozenset(shared))


def has_same_declaration(before: Route, after: Route) -> bool:
    """Whether two versions of an object name the same backends in the same way. Weights and the status can differ."""
    if any(one.problem or one.is_large for one in (before, after)):
        return False
    first, second = (
        (one.uid, one.api_version, one.annotations, one.labels, one.controller_owner, one.deleting)
        for one in (before, after)
    )
    return first == second and set(used_backends(before.rules)) == set(used_backends(after.rules))


def find_primary(claims: Sequence[RouteClaim], held: Collection[RouteRef] = ()) -> RouteClaim:
    """The claim whose route object has the annotations of the canary.

    An object that an active rollback names (``held``) comes first.
    Then objects of the owner's namespace, annotated ones, and those with weights. The order does not depend on the
    weights themselves, so it is stable during a release.
    """
    return min(
        claims,
        key=lambda one: (
            one.route.ref not in held,
            one.route.ref.namespace != one.owner,
            not one.annotated,
            not one.weighted,
            _kind_order(one.route),
            one.key,
        ),
    )


def has_precedence(claims: Iterable[RouteClaim], rivals: Iterable[RouteClaim]) -> bool:
    """Whether a canary is older than the other canaries of its service."""
    first = min((claim.route.created, claim.key) for claim in claims)
    return all(first < (rival.route.created, rival.key) for rival in rivals)


def list_main_names(mains: Iterable[Route]) -> list[str]:
    """The main Ingresses that can name a service. One that leads to several services names only a protected one."""
    own = (main for main in mains if has_detection(main) or len(main.services) == 1)
    return [main.ref.name for main in sorted(own, key=lambda main: (not has_detection(main), main.ref))]


def takes_name(one: RouteClaim, other: RouteClaim, held: Collection[RouteRef]) -> bool:
    """Whether ``one`` gets the name if two canaries have primary routes of one name but different kinds."""
    ranks = [(claim.route.ref not in held, _kind_order(claim.route), claim.key) for claim in (one, other)]
    return ranks[0] < ranks[1]


def merge_backends(claims: Sequence[RouteClaim]) -> CanaryBackends:
    """The backends of all route objects. A backend that one object declares as canary is not stable for the others."""
    found = [one.backends for one in claims]
    canary = frozenset[Backend]().union(*(one.canary for one in found))
    return CanaryBackends(
        namespace=found[0].namespace,
        canary=canary,
        stable=frozenset[Backend]().union(*(one.stable for one in found)) - canary,
        shared=frozenset[Service]().union(*(one.shared for one in found)) - whole_services(canary),
    )


def with_stable(backends: CanaryBackends, stable: Iterable[Backend]) -> CanaryBackends:
    return dataclasses.replace(backends, stable=frozenset(stable) - backends.canary)


def possible_stable_services(backends: CanaryBackends) -> tuple[Service, ...]:
    """Services that can be the stable version by their names, the most likely first.

    The caller must check that a route object sends requests to the Service. It may not exist or have no pods.
    """
    return tuple(
        (one.namespace, name)
        for one in sorted(backends.canary)
        if not one.subset
        for name in (f"{base_name(one.service)}-primary", f"{base_name(one.service)}-stable", base_name(one.service))
        if name != one.service
    )


def possible_subset_services(backends: CanaryBackends) -> tuple[Service, ...]:
    """The ``possible_stable_services`` that a canary with its own Service lacks, if only subsets name stable."""
    if not all(one.subset for one in backends.stable):
        return ()
    mixed = {one.key for one in backends.stable}
    return tuple(one for one in possible_stable_services(backends) if one not in mixed and is_stable_name(one[1]))


def find_phase(*, at_zero: bool, staged: bool, workload: Workload | None, stable: Workload | None) -> CanaryPhase:
    """The phase of a canary without a controller. It is Progressing while the canary gets requests, and with the stage
    driver as soon as its version differs from stable."""
    if not at_zero:
        return CanaryPhase.PROGRESSING
    is_new = workload is not None and workload.replicas > 0 and (stable is None or is_new_version(workload, stable))
    return CanaryPhase.PROGRESSING if staged and is_new else CanaryPhase.AT_ZERO


def is_probed_first(
    canary: Canary, workload: Workload | None, stable: Workload | None, records: Iterable[CanaryRevision]
) -> bool:
    """Whether the release begins with the pods of a new version, so that the probes come before its first weight."""
    if not (canary.probes and canary.detection_acts) or workload is None or stable is None:
        return False
    own = (record for record in records if record.template_hash == workload.template_hash)
    has_had_users = any(record.opt_in_rules or any(step.weight for step in record.weights) for record in own)
    return workload.replicas > 0 and is_new_version(workload, stable) and not has_had_users


def is_new_version(workload: Workload, stable: Workload) -> bool:
    """Whether the canary's Deployment has a new version. With the same images, the canary alone must have got other
    settings, because a chart can always give it other ones."""
    if not workload.has_images_of(stable):
        return True
    return not workload.has_checksums_of(stable) and _is_deployed_later(workload, stable)


def _is_deployed_later(workload: Workload, stable: Workload) -> bool:
    changed_at = workload.template_changed_at
    stable_changed_at = stable.template_changed_at
    if changed_at is None or stable_changed_at is None:
        return False
    return (changed_at - stable_changed_at).total_seconds() > _ONE_DEPLOYMENT_SECONDS


def is_unused(workload: Workload, stable: Workload, records: Iterable[CanaryRevision]) -> bool:
    """Whether a canary Deployment at 0% is only left over. Otherwise its version can be waiting for pods or traffic."""
    own = (record for record in records if record.template_hash == workload.template_hash)
    promoted_at = next((record.promoted_at for record in own), None)
    # The writes of `finish` and `revert` leave no time in stable, so the record decides if there is one.
    if promoted_at is not None and (workload.template_changed_at or promoted_at) <= promoted_at:
        return True
    is_behind = _is_deployed_later(stable, workload) or workload.has_images_of(stable)
    return is_behind and not (workload.replicas or _is_deployed_later(workload, stable))


def is_overtaken(workload: Workload | None, stable: Workload | None, records: Sequence[CanaryRevision]) -> bool:
    """Whether stable has got the newest revision past the canary's Deployment, which then counts as removed.

    A chart can also keep that Deployment without replicas, and reset its image. After ``finish``, Pullback has taken
    the replicas itself, and gives them to the next version.
    """
    latest = newest(records)
    if workload is None or stable is None or latest is None or latest.promoted_at is None:
        return False
    is_parked = not workload.replicas and latest.finish is None
    return latest.template_hash != workload.template_hash and (is_parked or is_unused(workload, stable, records))


def was_promoted(record: CanaryRevision | None, stable: Workload | None) -> bool:
    """Whether the stable Deployment has taken over the revision of ``find_described_revision``."""
    if record is None or stable is None:
        return False
    return record.is_taken_over_by(stable) or record.phase is not RevisionPhase.ANALYSING


def add_protection(canary: Canary, stable: Sequence[ServiceSpec], main_ingresses: Sequence[Route]) -> Canary:
    """Gives a canary the protection and the probes from the objects of stable, because protection belongs to the
    service (invariant 28)."""
    is_protected = any(service.protected_canary for service in stable) or any(map(has_detection, main_ingresses))
    return dataclasses.replace(
        canary,
        detection_acts=canary.detection_acts | is_protected,
        is_service_protected=is_protected,
        service_probes=max((service.probes for service in stable), default=()),
        service_protection=max(
            (main.annotations.get(annotations.PROTECTION, "") for main in main_ingresses), default=""
        ),
    )


def build_canary(
    ref: CanaryRef,
    route: Route,
    backends: CanaryBackends,
    workload: Workload | None,
    stable: Workload | None,
    phase: CanaryPhase,
) -> Canary:
    """Builds a canary without a controller from its primary ``route``. Without a workload it has no revision."""
    return Canary(
        ref=ref,
        own_object_name=route.ref.name,
        uid=route.uid,
        phase=phase,
        revision=workload.template_hash if workload is not None else "",
        promoted_revision="",
        analysis_started_at=workload.template_changed_at if workload is not None else None,
        status_weight=0,
        workload=workload.name if workload is not None else "",
        workload_kind="Deployment",
        service=min((name for _, name in backends.services), default=route.ref.name),
        provider="",
        suspended=False,
        deleting=route.deleting,
        paused=False,
        alert_pauses=(),
        resource_version=route.resource_version,
        controller=Controller.NONE,
        object_kind=ObjectKind(route.api_version, route.ref.kind),
        explicit_backends=backends,
        explicit_stable_workload=stable.name if stable is not None else "",
        stage_driven=uses_stage_driver(route),
        is_drill=route.annotations.get(DRILL_ANNOTATION) == "true" and workload is not None and not workload.replicas,
    )


# -- Deployments behind backends


def named_workloads(route: Route, owner: str, grants: Grants) -> tuple[str, str]:
    """The Deployments of the canary and stable pods that the annotations name. ``owner`` is the canary's namespace."""
    if not ownership.can_name_workloads(route, owner, grants):
        return "", ""
    found = route.annotations
    return found.get(WORKLOAD_ANNOTATION, "").strip(), found.get(STABLE_WORKLOAD_ANNOTATION, "").strip()


def build_route_annotations(canary: Canary) -> Mapping[str, str]:
    """The annotations with which a route object describes this canary. Empty if a controller manages it."""
    if canary.has_controller:
        return {}
    backends = canary.backends
    shared = Backend(canary.ref.namespace, canary.service)
    found = {
        CANARY_ANNOTATION: min(map(_describe_backend, backends.canary), default=""),
        STABLE_ANNOTATION: _describe_backend(min(backends.stable, default=shared)),
        WORKLOAD_ANNOTATION: canary.workload,
        STABLE_WORKLOAD_ANNOTATION: canary.explicit_stable_workload,
        SHARED_ROUTE: canary.own_object_name if canary.scope.service else "",
        SHARED_SERVICE: canary.scope.service,
    }
    return {name: value for name, value in found.items() if value}


def read_recorded_backend(record: CanaryRevision, annotation: str) -> Backend | None:
    """The backend of the canary or of stable, from the result of ``build_route_annotations``."""
    host, _, subset = record.route_annotations.get(annotation, "").partition("/")
    service, _, namespace = host.partition(".")
    return Backend(namespace, service, subset) if service else None


def add_recorded_annotations(route: Route, record: CanaryRevision | None) -> Route:
    if record is None:
        return route
    return dataclasses.replace(route, annotations={**route.annotations, **record.route_annotations})


def without_canary_annotations(route: Route) -> Route:
    return _without_annotations(route, CANARY_ANNOTATION, WORKLOAD_ANNOTATION)


def without_declaration(route: Route) -> Route:
    """The route without the annotations that name the canary and stable backends. Only the names of its backends then
    describe a canary."""
    return _without_annotations(route, CANARY_ANNOTATION, STABLE_ANNOTATION)


def _without_annotations(route: Route, *names: str) -> Route:
    kept = {name: value for name, value in route.annotations.items() if name not in names}
    return dataclasses.replace(route, annotations=kept)


def is_named_by(record: CanaryRevision, route: Route) -> bool:
    return route.ref.name == read_route_name(record)


def read_route_name(record: CanaryRevision) -> str:
    """The name of the primary route of a release, unless its service has got another name."""
    return record.route_annotations.get(SHARED_ROUTE, record.stored_ref.name)


def find_recorded_workload(record: CanaryRevision | None, workloads: Mapping[str, Workload]) -> Workload | None:
    """The stable Deployment of a release, if it still exists."""
    return None if record is None else workloads.get(record.route_annotations.get(STABLE_WORKLOAD_ANNOTATION, ""))


def find_described_revision(records: Iterable[CanaryRevision]) -> CanaryRevision | None:
    """The latest revision whose record describes its canary, unless it failed, or was replaced or cancelled."""
    latest = newest(one for one in records if one.route_annotations)
    return latest if latest is not None and latest.phase in _DESCRIBED_PHASES else None


def has_pending_revision(records: Iterable[CanaryRevision], kind: str) -> bool:
    """Whether a release of a route object of this ``kind`` has a record, and nothing else is stored about it yet."""
    return (kind, RevisionPhase.PENDING) in {(record.canary_kind.kind, record.phase) for record in records}


def find_recorded_stable(
    route: Route, declared: CanaryBackends | None, records: Iterable[CanaryRevision]
) -> CanaryBackends | None:
    """Adds the stable backend of an earlier step, because the last step of a release can name only the canary.

    ``None`` if the object names stable itself, or if no record has a stable Deployment.
    """
    latest = newest(record for record in records if STABLE_WORKLOAD_ANNOTATION in record.route_annotations)
    if declared is None or declared.has_stable or latest is None:
        return None
    described = infer_backends(dataclasses.replace(route, annotations=latest.route_annotations))
    return described and with_stable(declared, described.stable)


def _describe_backend(backend: Backend) -> str:
    host = f"{backend.service}.{backend.namespace}"
    return f"{host}/{backend.subset}" if backend.subset else host


def uses_stage_driver(route: Route) -> bool:
    return route.annotations.get(STAGE_DRIVER_ANNOTATION, "").strip().lower() == "true"


def subset_labels(backends: Iterable[Backend], rules: Iterable[ServiceSubsets]) -> Mapping[str, str]:
    """The pod labels of the first backend whose subset a DestinationRule describes."""
    ordered = sorted(backends)
    subsets = {one.subset for one in ordered}
    labels = {(rule.service, name): rule.labels[name] for rule in rules for name in rule.labels.keys() & subsets}
    return next((labels[one.key, one.subset] for one in ordered if labels.get((one.key, one.subset))), {})


def find_workload(
    named: str,
    backends: Iterable[Backend],
    labels: Mapping[str, str],
    workloads: Mapping[str, Workload],
    *,
    stable: bool,
) -> Workload | None:
    """The Deployment of the pods behind some backends.

    The annotated one, else the one with the backend's name, else the only one of the application whose pods have the
    ``labels`` of the subset or the Service. ``None`` rather than a guess.
    """
    if named:
        return workloads.get(named)
    backends = sorted(backends)
    for one in backends:
        for name in _workload_names(one, stable=stable):
            if name in workloads:
                return workloads[name]

    if not labels:
        return None
    applications = {base_name(one.service) for one in backends} | _read_applications(labels)
    matching = [
        one for one in workloads.values() if labels.items() <= one.labels.items() and _application(one) in applications
    ]
    return matching[0] if len(matching) == 1 else None


def choose_workload(named: Workload, usual: Workload | None, selector: Mapping[str, str]) -> Workload:
    """Chooses between the Deployment that an annotation has ``named`` and the ``usual`` one.

    The annotation can be a copy, so the pods of the Service decide if they belong to another application.
    """
    if usual is None or not selector.items() <= usual.labels.items():
        return named
    return usual if is_other_application(usual, [named]) else named


def is_other_application(stable: Workload | None, others: Iterable[Workload | None]) -> bool:
    """Whether none of the ``others`` has the application of ``stable``. False if either side is unknown."""
    applications = {_application(other) for other in others if other is not None}
    return stable is not None and bool(applications) and _application(stable) not in applications


def find_own_service(canary: Workload | None, workloads: Iterable[Workload], services: Iterable[ServiceSpec]) -> str:
    """A Service that selects the pods of no other workload. Empty if there is none."""
    if canary is None:
        return ""
    others = [one.labels for one in workloads if one.name != canary.name]
    own = (one.name for one in services if one.selects(canary.labels) and not any(map(one.selects, others)))
    return min(own, key=lambda name: (len(name), name), default="")


def expected_workload(named: str, backends: Iterable[Backend]) -> str:
    """The name that the canary's Deployment would have. It keeps route objects together after its deletion."""
    return named or _workload_names(min(backends), stable=False)[0]


def workload_keys(backends: CanaryBackends, named: Iterable[str]) -> frozenset[str]:
    """The names and application keys with which ``find_workload`` can find a Deployment for these backends."""
    stable = {*backends.stable, *(Backend(*service) for service in possible_stable_services(backends))}
    found = set(named) - {""}
    for group, is_stable in ((backends.canary, False), (stable, True)):
        for one in group:
            found |= {*_workload_names(one, stable=is_stable), _key(base_name(one.service))}
    return frozenset(found)


def application_key(workload: Workload) -> str:
    """The application of a Deployment. The space keeps the key apart from names of objects."""
    return _key(_application(workload))


def list_selected_applications(services: Iterable[ServiceSpec]) -> frozenset[str]:
    return frozenset(_key(name) for service in services for name in _read_applications(service.selector))


def _read_applications(selector: Mapping[str, str]) -> set[str]:
    return {base_name(selector[label]) for label in selector.keys() & _APPLICATION_LABELS}


def _key(application: str) -> str:
    return f"application {application}"


def _workload_names(backend: Backend, *, stable: bool) -> list[str]:
    if backend.subset:
        return [f"{backend.service}-{backend.subset}"]
    # The Deployment "podinfo" can run the stable pods of "podinfo-primary", but never the canary's.
    return [backend.service, base_name(backend.service)] if stable else [backend.service]


def _application(workload: Workload) -> str:
    labelled = (workload.labels[label] for label in _APPLICATION_LABELS if workload.labels.get(label))
    return base_name(next(labelled, workload.name))


def _kind_order(route: Route) -> int:
    return _KIND_ORDER.get(route.ref.kind, len(_KIND_ORDER))


def is_annotated(route: Route) -> bool:
    """Whether annotations define how the canary is released.

    The approval policy of the chart protects exactly these annotations. Annotated objects come first in
    ``find_primary``, so people without this permission cannot replace the primary route and its profile.
    """
    return any(route.annotations.get(name, "").strip() for name in _RELEASE_ANNOTATIONS)


def is_behind_records(canary: Canary, known: Canary, records: Iterable[CanaryRevision]) -> bool:
    """Whether the records say more than ``known`` about the revision of a canary that has no Deployment.

    A start reads objects in any order. So ``known`` can come from no record, or from that of an earlier release.
    """
    latest = None if canary.revision else newest(record for record in records if record.started_at)
    if latest is None or latest.started_at is None:
        return False
    if not known.revision:
        # After the end of a release, a route that names the canary belongs to the next one.
        return canary.is_removed or not latest.is_ended
    if known.revision == latest.revision:
        # The canary can have seemed removed only because some of its routes were not read yet.
        return known.is_removed and not canary.is_removed and not latest.is_ended
    return known.analysis_started_at is not None and known.analysis_started_at < latest.started_at


def keep_known_revision(canary: Canary, known: Canary | None, recorded: CanaryRevision | None) -> Canary:
    """Keeps the first observed start of a revision, and the revision itself while its Deployment is gone.

    A missing Deployment, for example one that a user deleted after a rollback, is not a new revision. After a restart,
    the revision is only known from its record.
    """
    if known is None or not known.services & canary.services:
        if canary.revision or recorded is None:
            return canary
        return dataclasses.replace(canary, revision=recorded.revision, analysis_started_at=recorded.started_at)
    if known.is_removed and not canary.is_removed:
        return canary  # another release, which can have the same version
    if not canary.revision and known.revision:
        return dataclasses.replace(
            canary, revision=known.revision, workload=known.workload, analysis_started_at=known.analysis_started_at
        )
    if known.revision == canary.revision and known.analysis_started_at is not None:
        return dataclasses.replace(canary, analysis_started_at=known.analysis_started_at)
    return canary
