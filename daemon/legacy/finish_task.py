"""The end of a release that writes the routes itself. The limit task does this now."""

import contextlib
import dataclasses

from daemon import errors, protocols
from daemon.compat.live_reads import had_no_reader
from daemon.core.cluster.policy import discovery
from daemon.core.cluster.record_updater import RevisionUpdater
from daemon.core.cluster.route_writer import RouteWriter
from daemon.core.cluster.store import Store
from daemon.core.rollback.live_reader import LiveReader
from daemon.core.rollback.policy import rollback_plan
from daemon.core.rollback.snapshot import SnapshotBuilder
from daemon.features.gates.gate_context import GateContext
from daemon.features.stage_driver.release_end import ReleaseEndTask
from daemon.model.canary import Canary
from daemon.model.revision import CanaryRevision, Finish
from daemon.model.route import CanaryBackends, Route
from daemon.routing import routes


class FinishTask(ReleaseEndTask):
    """Implements ``LeaderTask``."""

    @had_no_reader()
    def __init__(
        self,
        *,
        store: Store,
        snapshots: SnapshotBuilder,
        context: GateContext,
        live: LiveReader,
        recorder: RevisionUpdater,
        routes: protocols.RouteClient,
        workloads: protocols.WorkloadClient,
        clock: protocols.Clock,
        dry_run: bool,
    ) -> None:
        super().__init__(
            store=store,
            snapshots=snapshots,
            context=context,
            live=live,
            recorder=recorder,
            workloads=workloads,
            clock=clock,
            dry_run=dry_run,
        )
        self._writer = RouteWriter(store, routes)

    async def close_routes(self, canary: Canary, record: CanaryRevision) -> None:
        """Raises Conflict if a route has changed since it was read."""
        statuses = self._snapshots.route_statuses(canary)
        patches = [status.zero for status in statuses if status.zero is not None]
        originals = tuple(original for patch in patches for original in patch.originals)

        def change(latest: CanaryRevision) -> CanaryRevision:
            # After the scale-down, a deployment can have written the routes again. The first original values stay.
            finish = latest.finish or Finish(self._clock.now())
            new = (one for one in originals if one not in finish.originals)
            kept = rollback_plan.limit_originals((*finish.originals, *new))
            return dataclasses.replace(latest, finish=dataclasses.replace(finish, at=self._clock.now(), originals=kept))

        await self._recorder.update(canary.ref, record.name, change)
        await self._writer.close(patches, canary.backends)

    async def restore_routes(self, canary: Canary, finished: CanaryRevision) -> None:
        originals = finished.finish.originals if finished.finish is not None else ()
        for ref in dict.fromkeys(one.route for one in originals):
            route = self._store.route(ref)
            if route is None:
                continue
            backends = _add_replaced_backends(canary.backends, routes.undo_rollback(route, originals))
            patch = routes.plan_restore(route, backends, originals)
            if patch is not None:
                with contextlib.suppress(errors.Rejected):  # a refused write does not concern the other routes
                    await self._writer.restore([patch], backends)
        await self._recorder.update(canary.ref, finished.name, lambda latest: dataclasses.replace(latest, finish=None))


def _add_replaced_backends(backends: CanaryBackends, before: Route | None) -> CanaryBackends:
    """A canary loses a Service when the last rule that names it is replaced. ``before`` still has that rule."""
    declared = discovery.declared_backends(before) if before is not None else None
    own = {one for one in declared.canary if one.namespace == backends.namespace} if declared is not None else set()
    return dataclasses.replace(backends, canary=backends.canary | own)
