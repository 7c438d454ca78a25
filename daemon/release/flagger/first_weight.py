"""Reads the facts of ``policy.rest`` from the cache, and writes the weight with which Flagger continues."""

from daemon.cluster.policy import revisions
from daemon.cluster.route_writer import RouteWriter
from daemon.cluster.store import Store
from daemon.model.canary import Canary
from daemon.model.route import Route
from daemon.release.flagger.policy.rest import RestFacts
from daemon.rollback.reconcile_state import ReconcileState
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.traffic.routing import routes
from daemon.util.concurrency.ranks import Rank


def read_facts(
    store: Store, snapshots: SnapshotBuilder, canary: Canary, state: ReconcileState | None, *, is_failure_due: bool
) -> RestFacts:
    workload = store.workload(canary)
    record = revisions.find_current(store.revisions(canary.ref), canary)
    refs = {route.ref for route in _list_flagger_routes(store, canary)}
    is_closed = all(status.at_zero for status in snapshots.route_statuses(canary) if status.ref in refs)
    service = store.services(canary.ref.namespace).get(canary.service)
    stable = store.stable_workload(canary)
    return RestFacts(
        canary=canary,
        workload=workload,
        limit=snapshots.limit(canary, state),
        is_at_zero=is_closed and store.routes_known(canary),
        is_template_known=record is not None and not revisions.is_template_replaced(record, workload),
        is_rolled_back=snapshots.active_rollback(canary, state) is not None,
        is_failure_due=is_failure_due,
        has_service_drifted=service is not None and stable is not None and not service.selects(stable.labels),
    )


async def write(writer: RouteWriter, canary: Canary, weight: float) -> None:
    """Writes the weight into Flagger's routes. Raises Conflict if a rollback or Flagger has just written a route."""
    found = _list_flagger_routes(writer.store, canary)
    patches = filter(None, (routes.plan_weight(route, canary.backends, weight) for route in found))
    await writer.set_weight(canary, patches, weight, Rank.PROGRESS)


def _list_flagger_routes(store: Store, canary: Canary) -> list[Route]:
    """The routes that Flagger reads and writes: only the object that it has created. With some providers, that object
    has no owner."""
    own = store.own_routes(canary)
    created = [route for route in own if route.controller_owner]
    return created or [route for route in own if route.ref.name == canary.service]
