"""Chooses the protected canaries whose whole service is compared with its past, and keeps the results."""

import asyncio
from collections.abc import Callable, Collection

from daemon import errors, protocols
from daemon.core.cluster.store import Store
from daemon.core.rollback.snapshot import SnapshotBuilder
from daemon.features.detection.gateway_reader import GatewayReader
from daemon.features.detection.policy.baseline import find_baseline
from daemon.features.detection.policy.harm import Sign
from daemon.features.detection.policy.harm_run import Level
from daemon.legacy.service_watch import ServiceWatch
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryRef
from daemon.model.comparison import read_comparison
from daemon.model.measurements import DetectionLimits, RequestCounters, RequestFinding, add_up
from daemon.model.revision import newest

_ROUND_SECONDS, _SERVICES_PER_ROUND = 2.0, 15
_MAX_STABLE_PODS = 3
_KEEP_SECONDS = 60.0
"""The record of a promotion can follow the end of the analysis by this time."""


class BakeMonitor:
    """``RequestMonitor`` runs it, and tells it of the canaries on which the leader acts."""

    def __init__(
        self,
        *,
        store: Store,
        snapshots: SnapshotBuilder,
        pods: protocols.PodClient | None,
        metrics: protocols.PodMetrics,
        gateways: GatewayReader | None,
        observer: protocols.Observer,
        limits: Callable[[Canary], DetectionLimits],
    ) -> None:
        self._store, self._snapshots, self._observer, self._limits = store, snapshots, observer, limits
        self._pods, self._metrics, self._gateways = pods, metrics, gateways
        self._watches: dict[CanaryRef, ServiceWatch] = {}

    @property
    def is_idle(self) -> bool:
        return not self._watches

    def is_baking(self, canary: Canary) -> bool:
        return self._snapshots.bake_ends_at(canary) is not None

    def follow(
        self,
        canary: Canary,
        stable: RequestCounters | None = None,
        *,
        is_fix: bool = False,
        stable_pods: Collection[RequestCounters] = (),
    ) -> None:
        """``stable``: its requests so far, if the canary is under analysis. ``stable_pods``: their counters."""
        if stable is None and not self._is_promoted(canary):
            return
        watch = self._watches.get(canary.ref)
        if watch is None or watch.release != canary.release:
            watch = self._watches[canary.ref] = ServiceWatch(canary.release, self._store, self._metrics)
        watch.seen_at, watch.is_fix = asyncio.get_running_loop().time(), watch.is_fix or is_fix
        if stable is not None and not self._is_alone(canary):
            watch.stable = stable
            watch.stable_pods = tuple(stable_pods)[:_MAX_STABLE_PODS] or watch.stable_pods

    def signs(self, canary: Canary) -> list[Sign]:
        watch = self._watches.get(canary.ref)
        is_watched = watch is not None and watch.release == canary.release and self._is_due(canary)
        return watch.find(self._limits(canary)) if watch and is_watched else []

    def finding(self, canary: Canary) -> RequestFinding | None:
        """Lasting harm since the promotion began."""
        lasting = (one for one in self.signs(canary) if one.level is Level.LASTING and self._is_promoted(canary))
        return next((RequestFinding(one.text, one.is_latency) for one in lasting), None)

    async def run(self) -> None:
        while True:
            await asyncio.sleep(_ROUND_SECONDS)
            now = asyncio.get_running_loop().time()
            self._watches = {ref: one for ref, one in self._watches.items() if now - one.seen_at < _KEEP_SECONDS}
            waiting = sorted(self._watches.items(), key=lambda one: one[1].read_at)
            found = ((self._store.canary(ref), watch) for ref, watch in waiting)
            due = [(one, watch) for one, watch in found if one and one.release == watch.release and self._is_due(one)]
            await asyncio.gather(*(self._measure(*one, now) for one in due[:_SERVICES_PER_ROUND]))

    def _is_promoted(self, canary: Canary) -> bool:
        return canary.phase in PRIMARY_CHANGING or self.is_baking(canary) or self._snapshots.is_finishing(canary)

    def _is_alone(self, canary: Canary) -> bool:
        """At 100%, stable gets no requests to compare with, although the promotion has not begun."""
        return self._is_promoted(canary) or (canary.is_under_analysis and self._snapshots.weight(canary) == 100)

    def _is_due(self, canary: Canary) -> bool:
        has_no_router = canary.is_by_replicas or (canary.traffic is not None and not canary.traffic.is_routed)
        return (has_no_router and canary.is_under_analysis) or self._is_alone(canary)

    async def _measure(self, canary: Canary, watch: ServiceWatch, now: float) -> None:
        watch.read_at, limits, baseline = now, self._limits(canary), None
        lifetime = add_up(watch.stable_pods)
        if self._is_alone(canary):
            record = newest(one for one in self._store.revisions(canary.ref) if one.revision == canary.revision)
            baseline = find_baseline(watch.stable, read_comparison(record), lifetime)
            has_recovered = record is not None and record.detection is not None and record.detection.verdict.strikes
            if baseline is not None and has_recovered and self._is_promoted(canary):
                # A promotion can start new pods, which repeat the trouble that has passed during the strike.
                baseline = baseline._replace(start_seconds=limits.strike_duration)
        try:
            if self._gateways is not None:
                weight = None if self._is_alone(canary) else self._snapshots.weight(canary)
                watch.read_gateways(canary, self._gateways, baseline, limits, (weight or 100) / 100)
            if self._pods is not None and self._is_alone(canary):
                # The analysis of a blue-green release has no requests of users.
                baseline = baseline or find_baseline(lifetime, None)
                await watch.read_pods(canary, self._pods, baseline, limits, is_baking=self.is_baking(canary))
        except errors.ExternalError as error:
            self._observer.task_failed(canary.ref, "requests", error)
        except Exception as error:  # noqa: BLE001 - reported: one canary must not end the measurement of others
            self._observer.reconcile_failed(canary.ref, error)
        if self.finding(canary) is not None:
            self._store.notify(canary.ref)
