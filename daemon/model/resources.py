"""The Kubernetes resources that Pullback uses, resource versions, and the record of the leader election.

Each route kind defines its resources itself.
"""

import dataclasses
import datetime
import math
from typing import override

FIELD_MANAGER = "pullback"
"""The daemon's name in ``managedFields``. It distinguishes its own writes from those of others."""


@dataclasses.dataclass(frozen=True, slots=True)
class Resource:
    """One kind of object in one version of its API group."""

    group: str
    version: str
    plural: str
    kind: str
    labels: str = ""
    """A label selector for every list and watch."""
    is_optional: bool = False
    """Pullback also works without the permission to read this resource."""

    @property
    def api_version(self) -> str:
        return f"{self.group}/{self.version}" if self.group else self.version

    @override
    def __str__(self) -> str:
        return f"{self.plural}.{self.group}/{self.version}"


CANARIES = Resource("flagger.app", "v1beta1", "canaries", "Canary")
DEPLOYMENTS = Resource("apps", "v1", "deployments", "Deployment")
ROLLBACKS = Resource("pullback.dev", "v1alpha1", "rollbacks", "Rollback")
CANARY_REVISIONS = Resource("pullback.dev", "v1alpha1", "canaryrevisions", "CanaryRevision")
FREEZES = Resource("pullback.dev", "v1alpha1", "freezes", "Freeze")
SELF_SUBJECT_REVIEWS = Resource("authentication.k8s.io", "v1", "selfsubjectreviews", "SelfSubjectReview")
LEASES = Resource("coordination.k8s.io", "v1", "leases", "Lease")
PODS = Resource("", "v1", "pods", "Pod")
EVENTS = Resource("", "v1", "events", "Event")
CONFIG_MAPS = Resource("", "v1", "configmaps", "ConfigMap")
HORIZONTAL_POD_AUTOSCALERS = Resource("autoscaling", "v2", "horizontalpodautoscalers", "HorizontalPodAutoscaler")
SCALED_OBJECTS = Resource("keda.sh", "v1alpha1", "scaledobjects", "ScaledObject")
REPLICA_SETS = Resource("apps", "v1", "replicasets", "ReplicaSet")
JOBS = Resource("batch", "v1", "jobs", "Job")
DESTINATION_RULES_V1 = Resource("networking.istio.io", "v1", "destinationrules", "DestinationRule")
DESTINATION_RULES_V1BETA1 = Resource("networking.istio.io", "v1beta1", "destinationrules", "DestinationRule")
REFERENCE_GRANTS_V1 = Resource("gateway.networking.k8s.io", "v1", "referencegrants", "ReferenceGrant")
REFERENCE_GRANTS_V1BETA1 = Resource("gateway.networking.k8s.io", "v1beta1", "referencegrants", "ReferenceGrant")
ROLLOUTS = Resource("argoproj.io", "v1alpha1", "rollouts", "Rollout")
ROLLOUT_REVISION_LABEL = "rollouts-pod-template-hash"
"""The label of pods and ReplicaSets that holds the revision of a Rollout."""
ROLLOUT_REPLICA_SETS = dataclasses.replace(REPLICA_SETS, labels=ROLLOUT_REVISION_LABEL, is_optional=True)
SERVICES = Resource("", "v1", "services", "Service")


def is_not_newer(new: str, held: str) -> bool:
    """Whether the resource version ``new`` is ``held`` or an older one.

    Resource versions are numbers in all known API servers. If they are not, the last one received counts as newest.
    """
    return new.isdigit() and held.isdigit() and int(new) <= int(held)


@dataclasses.dataclass(frozen=True, slots=True)
class LeaderElectionRecord:
    """The contents of a ``Lease``, as read or to be written.

    ``holder`` is empty if no replica holds it. A holder that does not renew the lease stops its leader tasks within
    ``duration_seconds`` (0 if absent). The times are wall clock times of the writer. They inform people, and the
    election does not compare them. ``resource_version`` guards the next write; it is empty for a new lease.
    """

    holder: str
    duration_seconds: int
    transitions: int
    acquired_at: datetime.datetime | None
    renewed_at: datetime.datetime | None
    resource_version: str


@dataclasses.dataclass(frozen=True, slots=True)
class LeaderElectionConfig:
    """The timing of the leader election in seconds, with the same meaning as in client-go.

    Other replicas wait ``duration`` after the last renewal. The leader stops its tasks if it has not renewed the lease
    within ``renew_deadline``, counted from before the request. ``retry`` is the time between two attempts. Raises
    ValueError unless duration > renew_deadline > retry > 0.
    """

    duration: float = 15.0
    renew_deadline: float = 10.0
    retry: float = 2.0

    def __post_init__(self) -> None:
        if not math.inf > self.duration > self.renew_deadline > self.retry > 0:
            raise ValueError(
                "a lease needs duration > renew_deadline > retry > 0 seconds, "
                f"not {self.duration:g}, {self.renew_deadline:g}, {self.retry:g}"
            )

    @property
    def lease_duration_seconds(self) -> int:
        """``leaseDurationSeconds``: ``duration`` rounded up to whole seconds."""
        return max(1, math.ceil(self.duration))


@dataclasses.dataclass(frozen=True, slots=True)
class ObjectKind:
    """The kind of the object that describes a canary."""

    api_version: str = "flagger.app/v1beta1"
    kind: str = "Canary"

    def is_of(self, resource: Resource) -> bool:
        """Whether the resource has this API group and kind. The kind is not enough, because other projects also have a
        ``Canary`` or a ``Rollout``."""
        return (self.api_version.rpartition("/")[0], self.kind) == (resource.group, resource.kind)


FLAGGER_CANARY = ObjectKind()
CONTROLLER_RESOURCES = (CANARIES, ROLLOUTS)
"""Objects whose controllers create route objects and change their weights."""
CONTROLLER_KINDS = frozenset(resource.kind for resource in CONTROLLER_RESOURCES)
DEPLOYMENT = "Deployment"
"""The only workload kind of a Flagger ``Canary`` whose pod template is read, so that revisions are recorded."""

LISTENER_SETS = {
    "ListenerSet": Resource("gateway.networking.k8s.io", "v1", "listenersets", "ListenerSet"),
    "XListenerSet": Resource("gateway.networking.x-k8s.io", "v1alpha1", "xlistenersets", "XListenerSet"),
}
"""Parents of a route that add listeners to a Gateway, by kind. Only commands read them."""
