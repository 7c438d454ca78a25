"""Says which releases without a controller belong to one service (invariant 28). Pure.

The stable Service and its Deployment decide. A name decides nothing, and neither do the objects of a canary: pipelines
of different services can give theirs the same names.

A team can also keep the canary's objects as the stable ones of the next release, as blue and green do. They then join
the two releases.
"""

from collections.abc import Iterable
from typing import NamedTuple

from daemon.cluster.policy.discovery import STABLE_WORKLOAD_ANNOTATION, WORKLOAD_ANNOTATION, read_recorded_backend
from daemon.model.canary import Canary, Workload
from daemon.model.resources import DEPLOYMENT, SERVICES
from daemon.model.revision import CanaryRevision
from daemon.model.route import Service
from daemon.traffic.routing.backends import CANARY_ANNOTATION, STABLE_ANNOTATION


class ObjectName(NamedTuple):
    """A Service or a Deployment."""

    kind: str
    namespace: str
    name: str


def name_service(service: Service) -> ObjectName:
    return ObjectName(SERVICES.kind, *service)


def name_objects(services: Iterable[Service], workload: str) -> frozenset[ObjectName]:
    """The Services of one version, and its Deployment in their namespace. ``workload`` is empty if it is unknown."""
    named = frozenset(map(name_service, services))
    return named | {ObjectName(DEPLOYMENT, one.namespace, workload) for one in named if workload}


def read_stable_service(record: CanaryRevision) -> Service | None:
    """The stable Service of a release. ``None`` under a controller, and before the analysis has begun."""
    backend = read_recorded_backend(record, STABLE_ANNOTATION)
    return backend.key if backend is not None else None


def read_workload(record: CanaryRevision) -> str:
    """The name of the canary's Deployment in this release."""
    return record.route_annotations.get(WORKLOAD_ANNOTATION, "")


def list_stable_objects(record: CanaryRevision) -> frozenset[ObjectName]:
    workload = record.route_annotations.get(STABLE_WORKLOAD_ANNOTATION, "")
    return name_objects(filter(None, [read_stable_service(record)]), workload)


def list_canary_objects(record: CanaryRevision) -> frozenset[ObjectName]:
    """The Service and the Deployment of the canary in a release. A canary by replicas has only its Deployment."""
    backend = read_recorded_backend(record, CANARY_ANNOTATION) or read_recorded_backend(record, STABLE_ANNOTATION)
    return name_objects([backend.key] if backend else [], read_workload(record)) - list_stable_objects(record)


def list_stable_services(canary: Canary) -> set[Service]:
    """The Services of the stable version. A canary by replicas shares its Service with stable."""
    return {backend.key for backend in canary.backends.stable} or {(canary.ref.namespace, canary.service)}


def add_related(stable: frozenset[ObjectName], records: Iterable[CanaryRevision]) -> frozenset[ObjectName]:
    """Adds the other stable objects that the same service has had in these releases."""
    releases = {(list_stable_objects(record), list_canary_objects(record)) for record in records}
    ever_stable = stable.union(*(objects for objects, _ in releases))
    groups = {objects | (canary & ever_stable) for objects, canary in releases}
    while related := {group for group in groups if group & stable}:
        stable = stable.union(*related)
        groups -= related
    return stable


def runs_other_application(workload: Workload, record: CanaryRevision) -> bool:
    """Whether a Deployment has no image from a repository of this release."""
    own, other = (set(map(_read_repository, images)) for images in (record.images, workload.images))
    return bool(own and other) and own.isdisjoint(other)


def _read_repository(image: str) -> str:
    """The last part of the path of an image. The rest is left out, because a team can move its images to another
    registry."""
    return image.partition("@")[0].rpartition("/")[2].partition(":")[0]
