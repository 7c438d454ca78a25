"""Counts the requests that still reach the pods of a canary, for the proof of a rollback."""

import asyncio
from collections.abc import Sequence

from daemon.cluster.store import Store
from daemon.detection.protocols import PodClient, PodMetrics
from daemon.detection.sampling.pod_counter import PodCounter
from daemon.model.canary import Canary
from daemon.model.measurements import MeasuredPod
from daemon.util import errors

_MAX_PODS = 20
"""At most so many pods are read. A proxy that still has the old routes sends requests to all pods, so some of them are
enough."""
_MIN_LIST_SECONDS = 1.0
"""A list of pods that hangs delays the proof by no more than this, or than the count itself would."""


class QuietPods:
    """Counts the requests to a canary's pods by reading their counters twice. It keeps nothing between two calls."""

    def __init__(self, store: Store, pods: PodClient, metrics: PodMetrics) -> None:
        self._store = store
        self._pods = pods
        self._metrics = metrics

    async def count_requests(self, canary: Canary, seconds: float) -> float | None:
        """Returns the requests to the canary's pods in the next ``seconds``. Returns None if none is counted, but a pod
        cannot be read (invariant 8)."""
        try:
            async with asyncio.timeout(max(seconds, _MIN_LIST_SECONDS)):
                found = await self._pods.find_pods(canary, self._store.workload(canary), stable=False)
        except errors.ExternalError, TimeoutError:
            return None
        pods: Sequence[MeasuredPod] = [pod for pod in found if pod.is_ready][:_MAX_PODS]
        counts = await asyncio.gather(*(self._count(pod, seconds) for pod in pods))
        total = sum(filter(None, counts))
        return total if total or (counts and None not in counts) else None

    async def _count(self, pod: MeasuredPod, seconds: float) -> float | None:
        counter = PodCounter(self._metrics)
        clock = asyncio.get_running_loop().time
        try:
            before = await counter.read(pod, clock())
            await asyncio.sleep(seconds)
            return (await counter.read(pod, clock())).requests - before.requests
        except errors.ExternalError:
            return None
