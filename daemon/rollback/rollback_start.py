"""Starts a rollback that a leader task has decided."""

from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.decision import RollbackRequest
from daemon.model.rollback import NewRollback
from daemon.rollback.policy.active_rollback import ActiveRollback, State
from daemon.rollback.reconcile_state import ReconcileStates
from daemon.util import errors
from daemon.util.concurrency.ranks import Rank, ranked


async def start_rollback(
    record: NewRollback, client: protocols.RollbackClient, store: Store, states: ReconcileStates
) -> None:
    """Creates the record that starts the rollback on every replica. Raises the error of that write.

    After an error, this replica starts the rollback alone (invariant 2). Its passes then create the record.
    """
    try:
        with ranked(Rank.TRAFFIC):  # the route writes wait for this record
            await store.put_answer(client.create(record))
    except errors.ExternalError:
        if not record.dry_run:
            state = states.get_or_create(record.canary)
            if state.request is None or state.request.dry_run:
                state.begin(ActiveRollback(_as_request(record), State.REQUESTED))
                store.notify(record.canary)
        raise


def _as_request(record: NewRollback) -> RollbackRequest:
    return RollbackRequest(
        canary=record.canary,
        revision=record.revision,
        trigger=record.trigger,
        reason=record.reason,
        grounds=record.grounds,
        requested_by=record.requested_by,
        alert=record.alert,
        dry_run=record.dry_run,
        received_at=record.started_at,
        decided_at=record.decided_at,
        record_name=record.name,
        analysis_id=record.analysis_id,
        is_drill=record.is_drill,
    )
