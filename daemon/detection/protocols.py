"""The interfaces through which the detection finds and reads pods."""

import enum
from collections.abc import Callable
from typing import Protocol

from daemon.model.canary import Canary, Workload
from daemon.model.measurements import (
    MeasuredPod,
    RequestCounters,
)
from daemon.model.probe import Probe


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


class CallResult(enum.Enum):
    ANSWERED = enum.auto()
    """The pod has answered, with any status."""
    REFUSED = enum.auto()
    """The connection was refused or closed."""
    NO_ANSWER = enum.auto()
    """The time has run out, before or after the connection was accepted."""


class PodCalls(Protocol):
    """Sends one request to a pod."""

    async def call(self, url: str, note_accepted: Callable[[], None]) -> CallResult:
        """Sends a request to ``url``, and returns how it ended. It calls ``note_accepted`` as soon as the pod has
        accepted a new connection."""
        ...

    async def probe(self, pod: MeasuredPod, probe: Probe) -> RequestCounters | None:
        """Sends a probe, and returns its answer, counted as one request. Returns None if the probe has not reached the
        application."""
        ...
