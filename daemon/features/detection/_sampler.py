"""Does the I/O of the detection for one canary: it takes samples of pods and gateways. It knows no verdict."""

import asyncio
import math
from collections.abc import Callable, Mapping

from daemon.core.cluster.store import Store
from daemon.features.detection.policy._release import Interval, Sample
from daemon.features.detection.policy._service import Reading
from daemon.features.detection.request_readers import GatewayReader, Measurement, PodReader
from daemon.features.detection.whole_service import count_whole_service
from daemon.model.canary import Canary
from daemon.model.measurements import RequestCounters, TrafficSplit, add_up
from daemon.model.release_memory import Source

FEW_PODS = 3
"""Of each version, outside the analysis."""
_WHOLE_SECONDS = 0.95
"""Finding the routes of a whole service is too much work for every measurement."""
_UNREADABLE_SECONDS = 300.0
"""Between releases, pods without request metrics are asked again after this time."""


class _Counters:
    """Turns counters by pod into the requests since their last read."""

    def __init__(self) -> None:
        self._last: dict[str, RequestCounters] = {}

    def count_new(self, read: Mapping[str, RequestCounters], existing: Mapping[str, object]) -> RequestCounters | None:
        """None if no pod was read twice. A pod that is not read keeps its counters while it is among ``existing``."""
        new = [
            counters.since(last)
            for pod, counters in read.items()
            if (last := self._last.get(pod)) is not None and not counters.is_below(last)
        ]
        self._last = {pod: counters for pod, counters in self._last.items() if pod in existing} | dict(read)
        return add_up(new) if new else None


class Sampler:
    """Its ``reader`` belongs to one release, and serves on until the next one."""

    def __init__(self, store: Store, reader: PodReader, gateways: GatewayReader | None) -> None:
        self.reader = reader
        self._store = store
        self._gateways = gateways
        self._canary, self._stable, self._whole = _Counters(), _Counters(), _Counters()
        self._pods_at = self._gateways_at = self._asked_at = -math.inf

    async def compare_versions(self, canary: Canary, weight: Callable[[], float | None], max_pods: int) -> Sample:
        """During the analysis. The ``weight`` can change while the pods answer.

        Raises ExternalError if the pods cannot be listed.
        """
        workloads = self._store.workload(canary), self._store.stable_workload(canary)
        found = await self.reader.measure(canary, workloads, max_pods)
        interval = None if found is None else self._build_interval(found, weight())
        if not self.reader.follows_service:
            return Sample(interval)
        gateways, whole = self.reader.gateways, self._read_whole(canary)
        if gateways is not None and self.reader.trusts_gateways and gateways.find_sources(canary):
            lifetime, whole = whole.lifetime if whole else (), None
            if found is not None and found.gateway is not None:
                whole = Reading(Source.GATEWAYS, found.seconds, found.gateway.stable, found.gateway.canary, lifetime)
        return Sample(interval, tuple(filter(None, (self._read_pods(), whole))))

    async def read_service(self, canary: Canary, *, is_idle: bool) -> Sample:
        """Outside the analysis. Raises ExternalError if the pods cannot be listed."""
        now, (_, stable) = asyncio.get_running_loop().time(), self.reader.versions
        has_no_metrics = bool(stable.unreadable) and not stable.answers
        if not (is_idle and has_no_metrics and now - self._asked_at < _UNREADABLE_SECONDS):
            self._asked_at, workloads = now, (self._store.workload(canary), self._store.stable_workload(canary))
            await self.reader.read_all(canary, workloads, FEW_PODS)
        return Sample(None, tuple(filter(None, (self._read_pods(), self._read_whole(canary)))))

    def _build_interval(self, found: Measurement, weight: float | None) -> Interval:
        new, old = (sum(pod.is_ready for pod in pods) for pods in self.reader.pods)
        split = None
        if weight is not None and ((new and old) or found.gateway is not None):
            split = TrafficSplit(weight, new, old, self.reader.is_weight_binding)
        return Interval(found.canary, found.stable, found.seconds, found.gateway, split, found.pod_seconds)

    def _read_pods(self) -> Reading | None:
        """Uses the answers that the reader has got anyway, so that no pod is read twice."""
        read, (canary, stable) = self.reader.last_round, self.reader.versions
        if read is None or read.at == self._pods_at:
            return None
        seconds, self._pods_at = read.at - self._pods_at, read.at
        new, old = self._canary.count_new(read.canary, canary.reads), self._stable.count_new(read.stable, stable.reads)
        if new is None and old is None:
            return None
        lifetime = stable.history[:FEW_PODS]
        return Reading(Source.PODS, seconds, old or RequestCounters(), new or RequestCounters(), lifetime)

    def _read_whole(self, canary: Canary) -> Reading | None:
        now = asyncio.get_running_loop().time()
        if self._gateways is None or now - self._gateways_at < _WHOLE_SECONDS:
            return None
        read = count_whole_service(self._store, canary, self._gateways)
        seconds, self._gateways_at = now - self._gateways_at, now
        new = self._whole.count_new(read, read)
        return None if new is None else Reading(Source.GATEWAYS, seconds, new, None, tuple(read.values()))
