"""Why the new pods of a release are not ready."""

import dataclasses
import datetime
import enum


class StartCause(enum.StrEnum):
    """Why a pod is not ready. If pods differ, the first of these causes explains the release."""

    IMAGE = "Image"
    CONFIGURATION = "Configuration"
    """The kubelet cannot create the container, for example without its Secret or ConfigMap."""
    MEMORY = "Memory"
    KILLED_BY_PROBE = "KilledByProbe"
    CRASH = "Crash"
    REFUSED = "Refused"
    """The API server creates no pod, for example because of a quota."""
    NO_NODE = "NoNode"
    EVICTED = "Evicted"
    PROBE = "Probe"
    """A probe has not passed yet. Only the controller's deadline tells this from a slow start."""
    WAITING = "Waiting"
    """The pod waits for a new node, a volume or an init container."""
    UNKNOWN = "Unknown"
    """The pods could not be read."""


_NO_FAULTS = frozenset({StartCause.PROBE, StartCause.WAITING, StartCause.UNKNOWN})


@dataclasses.dataclass(frozen=True, slots=True)
class PodStart:
    """Why the pods of a release are not ready: ``status.podStart`` of a ``CanaryRevision``.

    It outlives the pods, and contains nothing from a log.
    """

    cause: StartCause
    since: datetime.datetime
    detail: str
    """A clause for people, such as "container app exits with code 1"."""
    pod: str = ""
    container: str = ""
    is_promotion: bool = False
    """The pods are those of the stable Deployment, which takes the revision over."""
    is_lasting: bool = False
    """The fault or the slow start has lasted for two minutes."""
    config_map: str = ""
    """The ConfigMap that keeps the state and the logs of ``pod`` for the evidence."""

    @property
    def is_fault(self) -> bool:
        """Whether the cause is a fault. Otherwise the pods can be starting slowly."""
        return self.cause not in _NO_FAULTS
