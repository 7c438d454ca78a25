"""The restore of routes after a rollback as a task of its own. The limit task does this now."""

from daemon import protocols
from daemon.compat.live_reads import had_no_reader
from daemon.core.cluster.record_updater import RecordUpdater
from daemon.core.cluster.route_writer import RouteWriter
from daemon.core.cluster.store import Store
from daemon.core.leader.election import Leadership
from daemon.core.rollback.live_reader import LiveReader
from daemon.core.rollback.snapshot import SnapshotBuilder
from daemon.features.cleanup import policy
from daemon.model.canary import Canary, CanaryRef
from daemon.model.decision import Reason
from daemon.model.rollback import Condition, ConditionType, Rollback, StatusPatch


class RouteRestoreTask:
    """Restores what a finished rollback has replaced in route objects, when the next revision has pods."""

    name = "route-restore"

    @had_no_reader()
    def __init__(
        self,
        *,
        store: Store,
        live: LiveReader,
        snapshots: SnapshotBuilder,
        recorder: RecordUpdater,
        routes: protocols.RouteClient,
        clock: protocols.Clock,
    ) -> None:
        self._store = store
        self._live = live
        self._snapshots = snapshots
        self._recorder = recorder
        self._writer = RouteWriter(store, routes)
        self._clock = clock

    def concerns(self, ref: CanaryRef) -> bool:
        return bool(self._find_due(ref))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        if self.concerns(ref):
            await self._live.read(ref)
        for record in self._find_due(ref):
            canary = self._store.canary(ref)
            if canary is not None:
                await self._restore(canary, record, leadership)
        return None

    def _find_due(self, ref: CanaryRef) -> tuple[Rollback, ...]:
        canary = self._store.canary(ref)
        workload = self._store.workload(canary) if canary is not None else None
        due = policy.find_restorable(canary, workload, self._store.records(ref))
        return () if canary is not None and due and self._snapshots.limit(canary).keeps_opt_in_closed else due

    async def _restore(self, canary: Canary, record: Rollback, leadership: Leadership) -> None:
        """Skips routes that a controller has created, because the controller writes them for each revision."""
        managed = {route.ref for route in self._store.replaced_routes(record.originals) if route.controller_owner}
        originals = [original for original in record.originals if original.route not in managed]
        restored = []
        for patch in self._snapshots.plan_restorations(canary, originals):
            leadership.check()
            await self._writer.restore([patch], canary.backends)
            restored.append(str(patch.route))
        result = f"restored: {', '.join(restored)}" if restored else "nothing was left to restore"
        text = f"revision {canary.revision} has pods; {result}"
        condition = Condition(ConditionType.ROUTES_RESTORED, Reason.NEW_REVISION_BEGAN, text, self._clock.now())

        def change(latest: Rollback) -> StatusPatch:
            if not latest.needs_route_restore:
                return StatusPatch()
            return StatusPatch(conditions=(*latest.conditions, condition))

        leadership.check()
        await self._recorder.update(record.canary, record.name, change)
