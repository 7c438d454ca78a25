"""The interfaces through which the detection finds and reads pods."""

from typing import Protocol

from daemon.model.canary import Canary, Workload
from daemon.model.measurements import (
    MeasuredPod,
    RequestCounters,
)


class PodClient(Protocol):
    """Finds the pods of a canary."""

    async def find_pods(self, canary: Canary, workload: Workload | None, *, stable: bool) -> tuple[MeasuredPod, ...]:
        """The running pods of one version. ``workload`` runs them."""
        ...


class PodMetrics(Protocol):
    """The requests that a pod has served, by its own counters."""

    async def read(self, pod: MeasuredPod) -> RequestCounters:
        """The counters since the start of the pod. Raises ExternalError if they cannot be read in time."""
        ...
