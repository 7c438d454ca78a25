"""The names by which an alert can mean a canary, its stable version, or both."""

import dataclasses
import enum
from collections.abc import Iterable, Iterator, Mapping

from daemon.cluster.correlation import roles
from daemon.cluster.correlation.alert_labels import Kind, normalise_label
from daemon.cluster.correlation.versions import (
    display_version,
    pod_labels,
    possible_versions,
    without_prefix,
    workload_versions,
)
from daemon.model.alert import LabelNames
from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.route import Backend, whole_services
from daemon.traffic.routing.backends import base_name, host_names

SAME_NAMES = {Kind.POD: Kind.WORKLOAD, Kind.APPLICATION: Kind.SERVICE, Kind.ROUTE: Kind.SERVICE}
"""Kinds whose values are compared with the names of another kind."""


class Side(enum.Enum):
    """Which pods of a release a name means."""

    CANARY = "canary"
    BOTH = "both"
    STABLE = "stable"
    STABLE_OR_BOTH = "stable or both"
    """The stable Service has the name of the application. Other labels decide what the name means."""


@dataclasses.dataclass(frozen=True, slots=True)
class CanaryIdentity:
    """The label values that can mean one canary. ``versions`` and ``hosts`` count only while it is ``active``.

    ``namespace`` is the namespace of the pods. The canary's object can be in another one, and an alert can name either.
    """

    ref: CanaryRef
    namespace: str
    active: bool
    workloads: frozenset[str]
    stable_workloads: frozenset[str]
    applications: frozenset[str]
    versions: frozenset[str]
    hosts: frozenset[str]
    other_names: frozenset[str] = frozenset()
    services: frozenset[str] = frozenset()
    """Services that select only the canary pods."""
    stable_services: frozenset[str] = frozenset()
    stable_versions: frozenset[str] = frozenset()
    pod_labels: frozenset[tuple[str, str]] = frozenset()
    stable_labels: frozenset[tuple[str, str]] = frozenset()
    """Labels of the stable pods that tell them from the canary pods, such as ``color=blue``."""
    pod_hash: str = ""
    """The hash in the names of the canary pods, if one workload runs both versions."""
    stable_pod_hash: str = ""
    has_version: bool = False
    """The version of the pods is known, so that another version cannot mean them."""
    cluster_domain: str = "cluster.local"

    def names(self) -> dict[tuple[Kind, str], Side]:
        """Every name with its meaning. To save memory, the kinds of ``SAME_NAMES`` and Service hosts are left out."""
        return {(kind, name): side for kind, side, names in self._list_names() for name in names if name}

    def service_hosts(self, service: str) -> tuple[str, ...]:
        return host_names((self.namespace, service), self.cluster_domain)[1:]

    def _list_names(self) -> Iterator[tuple[Kind, Side, Iterable[str]]]:
        """Yields the names by kind and meaning. A later entry replaces an earlier one with the same name."""
        applications = {base_name(name) for name in self.workloads | self.services}
        stable = self.stable_workloads | self.stable_services
        services = (
            (Side.BOTH, self.applications | applications),
            (Side.STABLE, stable - applications),
            (Side.STABLE_OR_BOTH, self.stable_services & applications),
            (Side.CANARY, self.services),
        )

        yield Kind.CANARY, Side.CANARY, (self.ref.name, *self.other_names)
        yield Kind.WORKLOAD, Side.STABLE, self.stable_workloads
        yield Kind.WORKLOAD, Side.BOTH if self.pod_hash else Side.CANARY, self.workloads
        yield Kind.HOST, Side.BOTH, self.hosts
        for side, names in services:
            yield Kind.SERVICE, side, names
            yield Kind.BACKEND, side, (f"{self.namespace}-{name}" for name in names)

        yield Kind.VERSION, Side.STABLE, map(without_prefix, (*self.stable_versions, self.stable_pod_hash))
        # After a promotion, the stable pods run the version of the canary.
        own_versions = self.versions if self.active else self.versions - self.stable_versions - {self.stable_pod_hash}
        yield Kind.VERSION, Side.CANARY, map(without_prefix, own_versions)
        # Such as the version of a chart or of a sidecar.
        yield Kind.VERSION, Side.BOTH, map(without_prefix, own_versions & self.stable_versions)


def build_identity(canary: Canary, versions: frozenset[str], hosts: frozenset[str]) -> CanaryIdentity:
    """The names that the canary object itself states."""
    # The pods of a Rollout have its name, also if their template belongs to a Deployment.
    is_rollout = canary.workload_kind == "Rollout"
    workloads = frozenset({canary.workload, canary.ref.name if is_rollout else ""} - {""})
    # A preview Service with the name of the application must not turn all its alerts into those of the canary.
    previews = {canary.traffic.preview_service if canary.traffic else ""} - {"", *workloads}

    return CanaryIdentity(
        ref=canary.ref,
        namespace=canary.workload_namespace,
        # A version, a host or a namespace must not match the canary of a drill.
        active=canary.is_under_analysis and not canary.is_drill,
        workloads=workloads,
        stable_workloads=frozenset({canary.stable_workload} - {""}),
        applications=frozenset({*workloads, canary.service, *(name for _, name in canary.services)} - {""}),
        versions=versions,
        hosts=hosts,
        other_names=canary.other_names | ({canary.own_object_name} if canary.is_under_analysis else set()),
        services=_name_whole_services(canary.backends.canary) | previews,
        stable_services=_name_whole_services(canary.backends.stable) - {name for _, name in canary.services},
        pod_hash=canary.revision if is_rollout else "",
        stable_pod_hash=canary.promoted_revision if is_rollout else "",
    )


def identify(
    canary: Canary, workload: Workload | None, stable: Workload | None, labels: LabelNames, cluster_domain: str
) -> CanaryIdentity:
    """The names of the canary object, and those of the pods of both versions."""
    own, other = (
        {normalise_label(label): value for label, value in found.items()}
        for found in (pod_labels(canary, workload), stable.labels if stable else {})
    )
    return dataclasses.replace(
        build_identity(canary, possible_versions(canary, workload, labels), frozenset()),
        stable_versions=workload_versions(stable, labels),
        pod_labels=frozenset(own.items()),
        stable_labels=frozenset((label, value) for label, value in other.items() if _marks_stable(label, value, own)),
        has_version=bool(display_version(workload, labels)),
        cluster_domain=cluster_domain,
    )


def _marks_stable(label: str, value: str, canary_labels: Mapping[str, str]) -> bool:
    """Whether a label of the stable pods tells them from the canary pods. If those lack the label, a rule can still add
    it to their alerts, unless it says "stable"."""
    if label in canary_labels:
        return canary_labels[label] != value
    return roles.read(label, value) is roles.Role.STABLE


def _name_whole_services(backends: Iterable[Backend]) -> frozenset[str]:
    return frozenset(name for _, name in whole_services(backends))


def describe_pods(canary: Canary, version: str, stable_version: str) -> tuple[str, ...]:
    """The workload, version and pod hash with which metrics name the canary pods, then those of the stable pods."""
    if canary.workload_kind == "Rollout":
        return canary.ref.name, version, canary.revision, canary.ref.name, stable_version, canary.promoted_revision
    return canary.workload, version, "", canary.stable_workload, stable_version, ""
