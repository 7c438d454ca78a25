"""Finds canary Deployments that no route separates from stable, such as that of the Kubernetes documentation.

Behind one Service, the numbers of pods decide which version gets a request. Pullback has no weight to set. It scales
such a canary to 0 if annotations declare it, and otherwise only names it.
"""

import dataclasses
import shlex
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple, override

from daemon.cluster.policy.discovery import (
    STABLE_WORKLOAD_ANNOTATION,
    WORKLOAD_ANNOTATION,
    application_key,
    read_recorded_backend,
)
from daemon.model.annotation_scope import AnnotationScope
from daemon.model.annotations import read_declared_workloads
from daemon.model.canary import Canary, CanaryPhase, CanaryRef, Controller, ReportedTraffic, Workload
from daemon.model.resources import DEPLOYMENTS, ObjectKind
from daemon.model.revision import CanaryRevision
from daemon.model.route import Backend, CanaryBackends, Route, RouteRef, used_backends
from daemon.model.service import ServiceSpec
from daemon.traffic.routing.backends import (
    CANARY_ANNOTATION,
    STABLE_ANNOTATION,
    base_name,
    has_canary_annotation,
    infer_backends,
    is_canary_name,
)


class OwnRoute(NamedTuple):
    """A route object with a backend that can lead to the canary pods alone, and one for stable if it has one."""

    ref: RouteRef
    canary: str
    stable: str
    is_annotated: bool = False
    """The annotations without a prefix declare another canary."""


@dataclasses.dataclass(frozen=True, slots=True, order=True)
class ReplicaCanary:
    """A canary Deployment, and the name of the stable Deployment of its application."""

    namespace: str
    name: str
    stable: str
    uid: str
    route: OwnRoute | None = None

    @property
    def problem(self) -> str:
        if self.route is not None:
            return f"{self.route.ref} leads to Deployment {self.name}, but Pullback needs annotations to roll it back"
        return f"Deployment {self.name} runs beside {self.stable} without a route, so Pullback cannot roll it back"

    @property
    def command(self) -> str:
        """The command that annotates the route, or else scales the canary to 0. With a route, its requests would fail
        without the pods (invariant 9)."""
        if self.route is not None:
            ref, canary, stable, is_annotated = self.route
            scope = AnnotationScope(service=base_name(self.stable) if is_annotated else "")
            values = {CANARY_ANNOTATION: canary, STABLE_ANNOTATION: stable}
            values |= {WORKLOAD_ANNOTATION: self.name, STABLE_WORKLOAD_ANNOTATION: self.stable}
            target = f"{ref.kind.lower()}/{ref.name}", "-n", ref.namespace
            pairs = (f"{scope.qualify(name)}={value}" for name, value in values.items())
            return shlex.join(["kubectl", "annotate", *target, *pairs])
        return f"kubectl scale deployment/{shlex.quote(self.name)} -n {shlex.quote(self.namespace)} --replicas=0"

    @override
    def __str__(self) -> str:
        return f"{self.problem}; to {'add them' if self.route else 'stop it'}: {self.command}"


def find_replica_canaries(
    workloads: Iterable[Workload],
    canaries: Iterable[Canary],
    find_route: Callable[[Workload, Workload], OwnRoute | None],
) -> list[ReplicaCanary]:
    """Finds the running canary Deployments that no known canary uses.

    One counts only beside a stable Deployment with ready pods, so that its command is safe (invariant 9).
    """
    routed = {(one.workload_namespace, name) for one in canaries for name in (one.workload, one.stable_workload)}
    running = [one for one in workloads if one.replicas and (one.namespace, one.name) not in routed]
    stable = {(one.namespace, application_key(one)): one for one in running if one.can_serve and not is_canary(one)}
    pairs = ((one, stable.get((one.namespace, application_key(one)))) for one in filter(is_canary, running))
    return sorted(
        ReplicaCanary(one.namespace, one.name, stable=other.name, uid=one.uid, route=find_route(one, other))
        for one, other in pairs
        if other is not None
    )


def find_own_route(
    canary: Workload, stable: Workload, services: Sequence[ServiceSpec], routes: Iterable[Route]
) -> OwnRoute | None:
    """Finds a route object with a backend that can lead to the canary pods alone. A backend that the Services do not
    identify, such as a subset, gets a placeholder."""
    own, other = (
        {(one.namespace, one.name) for one in services if one.selects(side.labels)} for side in (canary, stable)
    )
    for route in routes:
        backends = sorted(used_backends(route.rules[index] for index in route.find_rules(own | other)), key=str)
        if found := next((one for one in backends if one.key in own and (one.subset or one.key not in other)), None):
            names = found.service, next((one.service for one in backends if one.key in other), "STABLE_SERVICE")
            if found.subset:
                names = f"{found.service}/CANARY_SUBSET", f"{found.service}/STABLE_SUBSET"
            return OwnRoute(route.ref, *names, is_annotated=has_canary_annotation(route))
    return None


def is_canary(workload: Workload) -> bool:
    return is_canary_name(workload.name) or "canary" in workload.labels.values()


def find_declaration(route: Route) -> tuple[str, str] | None:
    """The Deployments that a route object names, unless it has a backend for each of them."""
    declared = read_declared_workloads(route.annotations)
    backends = infer_backends(route) if declared else None
    return None if backends is not None and backends.has_stable else declared


def find_shared_service(services: Sequence[ServiceSpec], stable: Workload, routes: Iterable[Route]) -> str:
    """One of the canary's ``services`` that selects the stable pods too.

    Empty if a route can lead to the canary alone, because its requests would fail without the pods (invariant 9).
    """
    is_shared = {(one.namespace, one.name): one.selects(stable.labels) for one in services}
    rules = (route.rules[index] for route in routes for index in route.find_rules(is_shared))
    if any(one.subset or not is_shared[one.key] for one in used_backends(rules) if one.key in is_shared):
        return ""
    return min((name for (_, name), shared in is_shared.items() if shared), default="")


def can_replace(known: Canary | None, stable: Workload) -> bool:
    """Whether a canary of this stable Deployment can have the name of ``known``. A route that names one keeps it."""
    return known is None or (known.is_by_replicas and known.stable_workload == stable.name)


def build_canary(
    names: Sequence[CanaryRef], workload: Workload, stable: Workload, service: str, known: Canary | None
) -> Canary:
    """Builds a canary by replicas, which has the first of the ``names``. Its weight is its share of the ready pods."""
    is_known = known is not None and (known.uid, known.revision) == (workload.uid, workload.template_hash)
    share = workload.ready_replicas / max(1, workload.ready_replicas + stable.ready_replicas)
    return Canary(
        ref=names[0],
        own_object_name=workload.name,
        other_names=frozenset(ref.name for ref in names) - {names[0].name},
        uid=workload.uid,
        phase=CanaryPhase.PROGRESSING if workload.replicas else CanaryPhase.AT_ZERO,
        revision=workload.template_hash,
        promoted_revision="",
        analysis_started_at=known.analysis_started_at if known and is_known else workload.template_changed_at,
        status_weight=0,
        workload=workload.name,
        workload_kind=DEPLOYMENTS.kind,
        service=service,
        provider="",
        suspended=False,
        deleting=False,
        paused=False,
        alert_pauses=(),
        resource_version=workload.resource_version,
        controller=Controller.NONE,
        object_kind=ObjectKind(DEPLOYMENTS.api_version, DEPLOYMENTS.kind),
        explicit_backends=CanaryBackends(workload.namespace),
        explicit_stable_workload=stable.name,
        traffic=ReportedTraffic(round(100 * share, 1), is_routed=False),
    )


def without_canary_objects(resting: Canary) -> Canary:
    """Removes the canary's Deployment and backends from a result of ``build_resting``, for the case that another
    service has their names now."""
    backends = dataclasses.replace(resting.backends, canary=frozenset())
    return dataclasses.replace(resting, workload="", explicit_backends=backends)


def build_resting(names: Sequence[CanaryRef], stable: Workload, backend: Backend, last: CanaryRevision) -> Canary:
    """A service of which only stable is left. It has the revision of its ``last`` release."""
    canary = read_recorded_backend(last, CANARY_ANNOTATION)
    return dataclasses.replace(
        build_canary(names, workload=stable, stable=stable, service=backend.service, known=None),
        phase=CanaryPhase.AT_ZERO,
        is_removed=True,
        revision=last.revision,
        analysis_started_at=last.started_at,
        workload=last.route_annotations.get(WORKLOAD_ANNOTATION, ""),
        explicit_backends=CanaryBackends(stable.namespace, frozenset(filter(None, [canary])), frozenset({backend})),
        traffic=ReportedTraffic(0.0, is_routed=False),
    )
