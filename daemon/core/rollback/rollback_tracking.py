"""Updates the reconcile state from an observation: which rollback is active, and since when the canary is at zero."""

import dataclasses

from daemon.core.rollback.policy import preconditions
from daemon.core.rollback.reconcile_state import ReconcileState
from daemon.model.canary import Canary
from daemon.model.decision import CanarySnapshot, RollbackRequest
from daemon.model.rollback import Rollback, Trigger


def track_rollback(state: ReconcileState, observed: CanarySnapshot) -> None:
    """``observed`` is the result of ``SnapshotBuilder.observe``."""
    _adopt_record(state, observed)
    if state.request is None:
        state.canary_missing_since = None
        return
    state.request = _with_revision(state.request, observed.canary)
    state.canary_missing_since = (state.canary_missing_since or observed.now) if observed.canary is None else None
    if observed.receives_no_traffic:
        state.zero_since, state.was_zero = state.zero_since or observed.now, True
    else:
        state.zero_since = None
    record = find_record(state, observed)
    if record is not None and record.released_by and state.released_since is None:
        state.released_since = observed.now
        state.write_refused = ""  # a refused write to zero does not mean that the restoration is refused


def find_record(state: ReconcileState, observed: CanarySnapshot) -> Rollback | None:
    """The record of the active rollback."""
    name = state.request.record_name if state.request is not None else None
    return next((record for record in observed.records if record.name == name), None)


def _adopt_record(state: ReconcileState, observed: CanarySnapshot) -> None:
    """Starts a rollback whose record a person, another replica or an earlier process has created."""
    canary, tolerance = observed.canary, observed.limits.clock_tolerance
    open_records = [
        one for one in observed.records
        if not one.is_finished and not preconditions.is_superseded(one.revision, one.started_at, canary, tolerance)
    ]  # fmt: skip
    if state.request is not None and state.request.dry_run and not all(one.dry_run for one in open_records):
        state.end_rollback()  # a dry run does not prevent a real rollback
    if state.request is not None or not open_records:
        return
    # A real rollback comes before a dry run, even if its record is newer.
    record = min(open_records, key=lambda one: one.dry_run)
    # Alerts and failures were evaluated before their record was written. The record of a person was not.
    evaluated = record.trigger in {Trigger.ALERT, Trigger.CONTROLLER, Trigger.RETURN}
    accepted = evaluated or record.timeline.started_at is not None
    state.begin_rollback(_request_of(record, canary), durable=True, accepted=accepted)
    state.was_zero = record.timeline.zeroed_at is not None
    state.escalated = record.timeline.escalated_at is not None


def _with_revision(request: RollbackRequest, canary: Canary | None) -> RollbackRequest:
    """A rollback can begin before the workload is known. A revision that is older than the rollback is not new."""
    if request.revision or canary is None or canary.analysis_started_at is None:
        return request
    is_older = canary.analysis_started_at <= request.received_at
    return dataclasses.replace(request, revision=canary.revision) if is_older and canary.revision else request


def _request_of(record: Rollback, canary: Canary | None) -> RollbackRequest:
    revision = record.revision or (canary.revision if canary else "")
    return RollbackRequest(
        canary=record.canary,
        revision=revision,
        trigger=record.trigger,
        reason=record.reason,
        requested_by=record.requested_by,
        alert=record.alert,
        dry_run=record.dry_run,
        received_at=record.started_at,
        decided_at=record.timeline.decided_at or record.started_at,
        record_name=record.name,
        checksum=record.checksum,
        weights=record.weights,
        originals=record.originals,
        severity=record.severity,
        is_drill=record.is_drill,
    )
