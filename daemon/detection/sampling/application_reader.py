"""Reads the endpoints of an application behind a sidecar, whose own counters have no paths."""

import asyncio
import dataclasses
import math

from daemon.detection.protocols import PodMetrics
from daemon.detection.sampling.pod_counter import PodCounter
from daemon.model.measurements import EndpointCounters, MeasuredPod
from daemon.util import errors

_MIN_PAUSE_SECONDS = 1.0
"""The shortest pause between two reads of an application."""
_MAX_PAUSE_SECONDS = 30.0
"""Each failed read doubles the pause, up to this. Many exporters have no series before their first request."""


class ApplicationReader:
    """Reads the endpoints of the application in one pod. Between two reads, and after a failed one, they stay as they
    are."""

    def __init__(self, metrics: PodMetrics) -> None:
        self._counter = PodCounter(metrics)
        self._endpoints: tuple[EndpointCounters, ...] = ()
        self._due_at = -math.inf
        self._pause = _MIN_PAUSE_SECONDS

    async def read(self, pod: MeasuredPod, share: float) -> tuple[EndpointCounters, ...]:
        """Returns the requests to each endpoint since the first read. The answers take at most ``share`` of the pod's
        time."""
        now = asyncio.get_running_loop().time()
        if now < self._due_at or not pod.endpoints[1:]:
            return self._endpoints
        application = dataclasses.replace(pod, endpoints=pod.endpoints[1:], has_sidecar=False)
        try:
            self._endpoints = (await self._counter.read(application, now)).endpoints
            self._pause = _MIN_PAUSE_SECONDS
        except errors.ExternalError:
            self._pause = min(2 * self._pause, _MAX_PAUSE_SECONDS)
        self._due_at = now + max(self._pause, self._counter.cost.seconds / share)
        return self._endpoints
