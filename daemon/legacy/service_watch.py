"""Reads the requests of a whole service: during the promotion and the bake, or in a release without a router."""

import asyncio
import math
from collections.abc import Mapping

from daemon import protocols
from daemon.core.cluster.store import Store
from daemon.features.detection.gateway_reader import GatewayReader
from daemon.features.detection.policy import read_cost
from daemon.features.detection.policy.baseline import Baseline, Course, find_baseline, find_dying_pods
from daemon.features.detection.policy.harm import Sign
from daemon.features.detection.policy.pods import PodHistory, observe_alone
from daemon.features.detection.version_reader import VersionReader
from daemon.features.detection.whole_service import count_whole_service
from daemon.model.canary import Canary
from daemon.model.measurements import DetectionLimits, RequestCounters, add_up

_MAX_PODS, _LIST_SECONDS = 3, 10.0


class _Source:
    """The pods, or the gateways."""

    def __init__(self) -> None:
        self.course = Course()
        self._last: dict[str, RequestCounters] = {}
        self._read_at = 0.0

    def add(
        self, read: Mapping[str, RequestCounters], baseline: Baseline, limits: DetectionLimits, share: float = 1.0
    ) -> None:
        if not read:
            return
        now = asyncio.get_running_loop().time()
        new = [one.since(last) for pod, one in read.items() if (last := self._last.get(pod)) and not one.is_below(last)]
        if new:
            self.course = self.course.add(add_up(new), now - self._read_at, baseline, limits, share)
        self._last, self._read_at = self._last | dict(read), now


class ServiceWatch:
    """Of one release. ``stable`` has the requests of the previous version during the analysis."""

    def __init__(self, release: str, store: Store, metrics: protocols.PodMetrics) -> None:
        self.release, self._store = release, store
        self.stable: RequestCounters | None = None
        self.stable_pods: tuple[RequestCounters, ...] = ()
        """The ``history`` of some of its pods."""
        self.is_fix = False
        self.seen_at = self.read_at = self._listed_at = -math.inf
        self._reader = VersionReader(metrics)
        self._pods, self._gateways = _Source(), _Source()
        self._before_release: Baseline | None = None
        self._states = PodHistory()
        self._by_states: list[Sign] = []

    def find(self, limits: DetectionLimits) -> list[Sign]:
        signs = (
            one for source in (self._pods, self._gateways) for one in source.course.find(limits, self._pods.course)
        )
        return [one for one in signs if not (one.is_latency and self.is_fix)] + self._by_states

    def read_gateways(
        self,
        canary: Canary,
        gateways: GatewayReader,
        baseline: Baseline | None,
        limits: DetectionLimits,
        share: float = 1.0,
    ) -> None:
        """Without a ``baseline``, it is what the gateways have counted before the first read. ``share`` is that of the
        new version."""
        read = count_whole_service(self._store, canary, gateways)
        if baseline is None and self._before_release is None:
            self._before_release = find_baseline(add_up(read.values()), None)
        if known := self._before_release or baseline:
            self._gateways.add(read, known, limits, share)

    async def read_pods(
        self,
        canary: Canary,
        pods: protocols.PodClient,
        baseline: Baseline | None,
        limits: DetectionLimits,
        *,
        is_baking: bool = False,
    ) -> None:
        """In the bake, all pods run the new version. Raises ExternalError if the pods cannot be listed."""
        now = asyncio.get_running_loop().time()
        if now - self._listed_at >= _LIST_SECONDS:
            self._listed_at = now
            new = await pods.find_pods(canary, self._store.workload(canary), stable=False)
            old = await pods.find_pods(canary, self._store.stable_workload(canary), stable=True)
            self._states = self._states.add(observe_alone(old), now, has_traffic=is_baking)
            self._by_states = find_dying_pods(self._states, now)
            # Either version can have all requests, so some pods of each are read.
            ready = (pod for version in (new, old) for pod in [one for one in version if one.is_ready][:_MAX_PODS])
            self._reader.set_pods(tuple({pod.name: pod for pod in ready}.values()))
        if baseline is not None:
            self._pods.add(await self._reader.read(2 * _MAX_PODS, read_cost.ACTING_SHARE), baseline, limits)
