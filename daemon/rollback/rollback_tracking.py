"""Updates the reconcile state from an observation: which rollback is active, and since when the canary is at zero."""

import dataclasses

from daemon.cluster.policy.bake_failures import is_page_after_promotion
from daemon.model.canary import Canary
from daemon.model.decision import CanarySnapshot, RollbackRequest
from daemon.model.rollback import Rollback, Trigger
from daemon.rollback.policy import active_rollback, succession
from daemon.rollback.policy.active_rollback import ActiveRollback, State
from daemon.rollback.reconcile_state import ReconcileState


def track_rollback(state: ReconcileState, observed: CanarySnapshot) -> None:
    """Updates ``state`` with an observation. ``observed`` is the result of ``SnapshotBuilder.observe``."""
    if observed.records:
        _adopt_record(state, observed)
    state.apply(active_rollback.Observed(observed, find_record(state, observed)))


def find_record(state: ReconcileState, observed: CanarySnapshot) -> Rollback | None:
    """The record of the active rollback."""
    name = state.record_name
    return next((record for record in observed.records if record.name == name), None)


def _adopt_record(state: ReconcileState, observed: CanarySnapshot) -> None:
    """Starts a rollback whose record a person, another replica or an earlier process has created."""
    canary = observed.canary
    unfinished = (one for one in observed.records if not one.is_finished)
    open_records = [one for one in unfinished if not succession.is_replaced_in(observed, one)]

    if state.request is not None and state.request.dry_run and not all(one.dry_run for one in open_records):
        state.end_rollback()  # a dry run does not prevent a real rollback
    current = [
        one for one in open_records if canary is not None and one.is_active and one.revision in {"", canary.revision}
    ]
    if state.request is not None and current and find_record(state, observed) not in [None, *current]:
        state.end_rollback()  # the rollback of the present revision replaces one that waits for its pods
    if state.request is not None or not open_records:
        return

    # A real rollback comes before a dry run, even if its record is newer. That of the present revision is first.
    record = min(open_records, key=lambda one: (one.dry_run, one not in current))
    # Alerts and failures were evaluated before their record was written. The record of a person was not.
    evaluated = record.trigger in {Trigger.ALERT, Trigger.CONTROLLER, Trigger.RETURN}
    evaluated |= record.trigger is Trigger.DETECTION and is_page_after_promotion(record)
    has_started = evaluated or record.timeline.started_at is not None
    reached = State.HOLDING if record.timeline.zeroed_at else State.ZEROING if has_started else State.REQUESTED
    is_escalated = record.timeline.escalated_at is not None
    request = _request_of(record, canary)
    if record.is_undated:
        request = _date(request, observed)
    state.begin(ActiveRollback(request, reached, is_recorded=True, is_escalated=is_escalated, is_adopted=True))


def _date(request: RollbackRequest, observed: CanarySnapshot) -> RollbackRequest:
    """Dates a request of ``kubectl``. It begins when Pullback sees it, because the clock of an API server can be wrong.

    If the release is over, another replica can have ended it for this request, so the earlier time stays.
    """
    canary = observed.canary
    if canary is None or not canary.is_releasing:
        return dataclasses.replace(request, received_at=min(request.received_at, observed.now), decided_at=observed.now)
    return dataclasses.replace(
        request, received_at=observed.now, decided_at=observed.now, analysis_id=canary.analysis_id
    )


def _request_of(record: Rollback, canary: Canary | None) -> RollbackRequest:
    revision = record.revision or (canary.revision if canary else "")
    return RollbackRequest(
        canary=record.canary,
        revision=revision,
        trigger=record.trigger,
        reason=record.reason,
        grounds=record.grounds,
        requested_by=record.requested_by,
        alert=record.alert,
        dry_run=record.dry_run,
        received_at=record.started_at,
        decided_at=record.timeline.decided_at or record.started_at,
        record_name=record.name,
        checksum=record.checksum or (canary.checksum if canary and canary.revision == revision else ""),
        analysis_id=record.analysis_id,
        weights=record.weights,
        originals=record.originals,
        severity=record.severity,
        is_drill=record.is_drill,
    )
