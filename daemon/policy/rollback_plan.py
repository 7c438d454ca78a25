"""Plans the steps of a rollback from a snapshot and a decision.

The steps of one plan do not depend on each other: no route write waits for the record (invariant 2). Each plan contains
only what is missing in the snapshot, so the next pass completes an interrupted plan (invariant 5).
"""

import dataclasses
import json
from collections.abc import Iterable

from daemon.model.canary import Canary, CanaryRef, Controller
from daemon.model.decision import NO_TRAFFIC_CHANGE_REASONS, CanarySnapshot, Decision, Reason, RollbackRequest, Verdict
from daemon.model.resources import FLAGGER_CANARY
from daemon.model.rollback import (
    FINISHED,
    Condition,
    ConditionType,
    NewRollback,
    Rollback,
    RollbackPhase,
    StatusPatch,
    Timeline,
)
from daemon.model.rollback_status import shorten_name
from daemon.model.route import OriginalValue, RouteRef, describe_shared_paths
from daemon.model.steps import (
    AbortRollout,
    AddAlertPause,
    CreateRollback,
    Fallback,
    Plan,
    RemoveAlertPause,
    RestoreRoute,
    SetRouteToZero,
    Step,
    UpdateRollback,
)
from daemon.policy import fallback_plan, preconditions

_FAILED_ENDINGS = frozenset({Reason.REVISION_PROMOTED, Reason.NO_ACTIVE_CANARY})
"""Reasons with which a rollback ends although the canary did not stay at 0."""

_PHASE_ORDER = (RollbackPhase.PENDING, RollbackPhase.ESCALATED, RollbackPhase.ZEROED, RollbackPhase.PROVED,
                RollbackPhase.DRY_RUN, RollbackPhase.FAILED, RollbackPhase.COMPLETED)  # fmt: skip

_MAX_ALERT_PAUSES = 20
"""Per canary object, because the size of annotations is limited. One alert is enough to keep the gate closed."""

_MAX_WEIGHTS = 1_000
_MAX_ORIGINALS_CHARACTERS = 384 * 1024
"""Of JSON. The API server rejects objects of more than 1.5 MiB."""
_MAX_ORIGINALS_VALUES = 25_000
"""JSON values. Pullback reads no object with more than 50,000."""

_DRIFT_PAUSE_SECONDS = 1.0
"""The number of drift corrections is written when no other correction follows within this time."""
_CONTROLLER_SECONDS = 15.0
"""Time for Argo Rollouts to scale the stable version up and to move the traffic itself."""


def plan_rollback(snapshot: CanarySnapshot, decision: Decision, fallback: Fallback = Fallback.NONE) -> Plan:
    """The missing steps of a rollback that is active or about to start."""
    request, canary, record = snapshot.request, snapshot.canary, snapshot.record
    if request is None:
        return Plan()
    steps: list[Step] = []
    if is_zero_required(request, decision) and canary is not None:
        steps += _plan_zero(snapshot, canary)
        fallback_step = fallback_plan.plan_fallback(snapshot, fallback)
        steps += [fallback_step] if fallback_step is not None else []
    if decision.reason is Reason.RELEASED and snapshot.restore_patches != () and canary and not snapshot.write_refused:
        # The record is closed in a later pass, so that a new leader restores the rest after a crash.
        return Plan(tuple(RestoreRoute(patch, canary.backends) for patch in snapshot.restore_patches or ()))
    if record is None:
        # An alert after a promotion moves no traffic. Its record is the source of the notices.
        is_after_promotion = decision.reason is Reason.REVISION_PROMOTED and snapshot.bake_ends_at is not None
        if decision.verdict is not Verdict.IGNORE or decision.reason is Reason.DRY_RUN or is_after_promotion:
            steps.append(CreateRollback(build_record(snapshot, request)))
    elif not record.is_finished and record.dry_run is request.dry_run:
        patch = build_status_patch(snapshot, request, record, decision)
        if patch:
            steps.append(UpdateRollback(record, patch))
    return Plan(tuple(steps))


def is_zero_required(request: RollbackRequest, decision: Decision) -> bool:
    """Whether the rollback sets routes to zero. Some escalations move no traffic (invariant 9)."""
    if request.dry_run:
        return False
    return (
        decision.verdict in {Verdict.ROLL_BACK, Verdict.ESCALATE} and decision.reason not in NO_TRAFFIC_CHANGE_REASONS
    )


def zero_delay(snapshot: CanarySnapshot) -> float | None:
    """Seconds until Pullback writes the routes of an aborted Rollout. ``None`` if it writes them immediately.

    With ``dynamicStableScale``, Argo Rollouts has scaled the stable version down. All requests at once would find too
    few pods, so Argo Rollouts gets time to move the traffic while the stable version grows.
    """
    canary, request = snapshot.canary, snapshot.request
    if canary is None or request is None or not canary.dynamic_stable_scale or snapshot.routes_at_zero:
        return None
    left = _CONTROLLER_SECONDS - (snapshot.now - request.decided_at).total_seconds()
    return left if left > 0 else None


def _plan_zero(snapshot: CanarySnapshot, canary: Canary) -> list[Step]:
    """Writes the routes, and aborts a Rollout, because Argo Rollouts would write its weights again."""
    steps: list[Step] = []
    if canary.controller is Controller.ARGO and not canary.abort_requested:
        steps.append(AbortRollout(canary.ref))
    if zero_delay(snapshot) is not None:
        return steps
    return [SetRouteToZero(route.zero, canary.backends) for route in snapshot.routes if route.zero is not None] + steps


def plan_alert_pauses(snapshot: CanarySnapshot) -> tuple[Step, ...]:
    """Removes pauses of earlier revisions, and adds the pauses of critical alerts for the next revision.

    New pauses wait until zero is proved. They are not urgent, and the routes of other canaries are.
    """
    canary = snapshot.canary
    if canary is None:
        return ()
    steps: list[Step] = []
    active = set(canary.active_alert_pauses)
    outdated = tuple(pause.fingerprint for pause in canary.alert_pauses if pause not in active)
    if outdated:
        steps.append(RemoveAlertPause(canary.ref, outdated))
    if not snapshot.awaits_proof:
        missing = [pause for pause in snapshot.pending_alert_pauses if pause not in canary.alert_pauses]
        free = max(0, _MAX_ALERT_PAUSES - len(canary.alert_pauses))
        steps += [AddAlertPause(canary.ref, pause) for pause in missing[:free]]
    return tuple(steps)


def plan_superseded_records(snapshot: CanarySnapshot) -> tuple[Step, ...]:
    """Closes the records of rollbacks that a new revision has ended."""
    canary = snapshot.canary
    if canary is None:
        return ()
    return tuple(
        UpdateRollback(record, _build_superseded_patch(snapshot, record, canary))
        for record in snapshot.records
        if not record.is_finished
        and preconditions.is_superseded(record.revision, record.started_at, canary, snapshot.limits.clock_tolerance)
    )


def _build_superseded_patch(snapshot: CanarySnapshot, record: Rollback, canary: Canary) -> StatusPatch:
    is_same_revision = canary.revision == record.revision
    state = "analysed again" if is_same_revision else "being rolled out"
    message = (
        f"{Reason.NEW_REVISION_BEGAN}: revision {canary.revision} is {state}, this rollback was for {record.revision}"
    )
    condition = Condition(ConditionType.COMPLETED, Reason.NEW_REVISION_BEGAN, message, snapshot.now)
    return StatusPatch(
        phase=RollbackPhase.COMPLETED if record.timeline.zeroed_at else RollbackPhase.FAILED,
        timeline=Timeline(
            started_at=record.started_at if record.timeline.started_at is None else None,
            completed_at=snapshot.now,
            next_revision_began_at=None if is_same_revision else canary.analysis_started_at,
        ),
        conditions=(*record.conditions, condition),
        message=message,
    )


# -- new records


def is_covered(record: Rollback, request: RollbackRequest) -> bool:
    """Whether a finished rollback of the same revision ended after this request, so that nothing is left to do."""
    completed_at = record.timeline.completed_at
    return record.dry_run is request.dry_run and completed_at is not None and completed_at > request.received_at


def build_record(snapshot: CanarySnapshot, request: RollbackRequest) -> NewRollback:
    """The record of a rollback, with the values that a release restores."""
    request = add_route_changes(request, snapshot)
    return NewRollback(
        namespace=request.canary.namespace,
        name=request.record_name,
        canary=request.canary,
        revision=request.revision,
        trigger=request.trigger,
        reason=request.reason,
        requested_by=request.requested_by,
        alert=request.alert,
        dry_run=request.dry_run,
        started_at=request.received_at,
        decided_at=request.decided_at,
        weights=request.weights,
        originals=request.originals,
        checksum=request.checksum,
        severity=request.severity,
        is_drill=request.is_drill,
        canary_kind=snapshot.canary.object_kind if snapshot.canary is not None else FLAGGER_CANARY,
    )


def add_route_changes(request: RollbackRequest, snapshot: CanarySnapshot) -> RollbackRequest:
    """The request with the values that each route has before the first write. Known values do not change.

    Number and size are limited, because the record must hold all of them. The routes of the canary's own namespace come
    first in ``snapshot``.
    """
    patches = [route.zero for route in snapshot.routes if route.zero is not None]
    weights = {(change.route, change.path): change for change in request.weights}
    originals = {_original_key(original): original for original in request.originals}
    for patch in patches:
        for change in patch.changes:
            weights.setdefault((change.route, change.path), change)
        for original in patch.originals:
            originals.setdefault(_original_key(original), original)
    has_new = len(originals) > len(request.originals)
    return dataclasses.replace(
        request,
        weights=tuple(weights.values())[:_MAX_WEIGHTS],
        originals=limit_originals(originals.values()) if has_new else request.originals,
    )


def _original_key(original: OriginalValue) -> tuple[RouteRef, str, int, str, int]:
    return original.route, original.section, original.rule, original.field, original.index


def limit_originals(originals: Iterable[OriginalValue]) -> tuple[OriginalValue, ...]:
    """The first original values that fit into a record."""
    size = values = 0
    kept: list[OriginalValue] = []
    for original in originals:
        text = json.dumps([str(original.route), original.section, original.value, original.replaced_with])
        size += len(text)
        values += sum(map(text.count, ",{["))
        if size > _MAX_ORIGINALS_CHARACTERS or values > _MAX_ORIGINALS_VALUES:
            break
        kept.append(original)
    return tuple(kept)


def record_name(canary: CanaryRef, revision: str, ordinal: int = 1) -> str:
    """``<canary>-<revision>``, with ``-2``, ``-3`` … if the same revision is rolled back again."""
    suffix = f"-{revision.lower()}" if revision else ""
    return shorten_name(canary.name, suffix + (f"-{ordinal}" if ordinal > 1 else ""))


def next_record_name(canary: Canary, records: Iterable[Rollback], *, dry_run: bool = False) -> str:
    """The first name that no finished record has, and no record with another ``dry_run``.

    All replicas compute the same name from the same records. So if two replicas create a record for one rollback, the
    API server rejects the second one.
    """
    used = {record.name for record in records if record.is_finished or record.dry_run is not dry_run}
    ordinal = 1
    while record_name(canary.ref, canary.revision, ordinal) in used:
        ordinal += 1
    return record_name(canary.ref, canary.revision, ordinal)


# -- status of a record


class _Progress:
    """Collects the phase, times and conditions that a rollback has reached since the last status update."""

    def __init__(self, snapshot: CanarySnapshot, record: Rollback) -> None:
        self._now = snapshot.now
        self.phase = record.phase
        self.timeline = Timeline()
        self.conditions = {condition.type: condition for condition in record.conditions}
        self.message: str | None = None

    def add_condition(self, condition: ConditionType, reason: str, message: str) -> None:
        self.conditions.setdefault(condition, Condition(condition, reason, message, self._now))
        self.message = message

    def reach(self, phase: RollbackPhase) -> None:
        """Changes the phase, but never back to an earlier one, except from ``Escalated``."""
        is_later = _PHASE_ORDER.index(phase) >= _PHASE_ORDER.index(self.phase)
        self.phase = phase if is_later or self.phase is RollbackPhase.ESCALATED else self.phase


def build_status_patch(
    snapshot: CanarySnapshot, request: RollbackRequest, record: Rollback, decision: Decision
) -> StatusPatch:
    """Everything that the record does not contain yet."""
    progress = _Progress(snapshot, record)
    if decision.verdict is Verdict.ESCALATE and record.timeline.escalated_at is None:
        progress.timeline = dataclasses.replace(progress.timeline, escalated_at=snapshot.now)
        progress.add_condition(ConditionType.ESCALATED, decision.reason, decision.detail)
        progress.phase = RollbackPhase.ESCALATED
    if snapshot.applied_fallback and ConditionType.FALLBACK_APPLIED not in progress.conditions:
        message = f"a route cannot be written ({snapshot.write_refused}); {snapshot.applied_fallback}"
        progress.add_condition(ConditionType.FALLBACK_APPLIED, Reason.WRITE_REJECTED, message)
    if is_zero_required(request, decision) or decision.reason is Reason.FAILURE_ACCEPTED:
        _add_zero(progress, snapshot, request, record, decision)
    if decision.verdict is Verdict.IGNORE:
        is_zeroed = (record.timeline.zeroed_at or progress.timeline.zeroed_at) is not None
        progress.timeline = dataclasses.replace(progress.timeline, completed_at=snapshot.now)
        progress.add_condition(ConditionType.COMPLETED, decision.reason, _describe_end(snapshot, decision))
        progress.phase = _final_phase(decision, is_zeroed=is_zeroed)
    return _build_patch(snapshot, request, record, progress)


def _add_zero(
    progress: _Progress, snapshot: CanarySnapshot, request: RollbackRequest, record: Rollback, decision: Decision
) -> None:
    if record.timeline.zeroed_at is None and snapshot.zero_since is not None:
        # A route whose backend was replaced has no path to the canary any more, and is at 0 too.
        at_zero = {route.ref for route in snapshot.routes} | {change.route for change in request.weights}
        message = f"routes at 0: {', '.join(map(str, sorted(at_zero))) or 'none reach the canary'}"
        shared = describe_shared_paths(snapshot.routes)
        if shared:
            message += f"; {shared} uses a Service that selects the canary's pods too, until they are deleted"
        progress.timeline = dataclasses.replace(progress.timeline, zeroed_at=snapshot.zero_since)
        progress.reach(RollbackPhase.ZEROED)
        progress.add_condition(ConditionType.ZEROED, decision.reason, message)
    if record.timeline.proved_at is None and snapshot.proof is not None:
        progress.timeline = dataclasses.replace(progress.timeline, proved_at=snapshot.proof.at)
        progress.reach(RollbackPhase.PROVED)
        progress.add_condition(ConditionType.PROVED, decision.reason, "; ".join(snapshot.proof.statements))


def _build_patch(
    snapshot: CanarySnapshot, request: RollbackRequest, record: Rollback, progress: _Progress
) -> StatusPatch:
    timeline, conditions = progress.timeline, tuple(progress.conditions.values())
    is_first = record.timeline.started_at is None
    if is_first:
        timeline = dataclasses.replace(timeline, started_at=request.received_at, decided_at=request.decided_at)
    seconds = (timeline.zeroed_at - request.received_at).total_seconds() if timeline.zeroed_at else None
    return StatusPatch(
        phase=progress.phase if progress.phase is not record.phase else None,
        revision=request.revision if is_first else None,
        version=snapshot.version or None if is_first else None,
        timeline=timeline,
        seconds_to_zero=None if seconds is None else round(max(0.0, seconds), 6),
        checksum=snapshot.checksum if snapshot.checksum and snapshot.checksum != record.checksum else None,
        drift_corrections=snapshot.drift_corrections if _is_drift_due(snapshot, record, progress) else None,
        weights=request.weights if is_first or len(request.weights) > len(record.weights) else None,
        originals=request.originals if is_first or len(request.originals) > len(record.originals) else None,
        proof=snapshot.proof.statements if timeline.proved_at is not None and snapshot.proof else None,
        conditions=conditions if conditions != record.conditions else None,
        message=progress.message,
    )


def _is_drift_due(snapshot: CanarySnapshot, record: Rollback, progress: _Progress) -> bool:
    """Whether to write the number of drift corrections.

    Another client can raise the weight ten times a second for minutes. So the number is written when it has doubled,
    after a pause, and with each important change.
    """
    count = snapshot.drift_corrections
    if count <= record.drift_corrections:
        return False
    is_important = progress.timeline.escalated_at is not None or progress.timeline.proved_at is not None
    has_doubled = count.bit_length() > record.drift_corrections.bit_length()
    return progress.phase in FINISHED or is_important or has_doubled or drift_update_delay(snapshot) == 0


def drift_update_delay(snapshot: CanarySnapshot) -> float | None:
    """Seconds until the number of drift corrections is written. ``None`` if the record has it."""
    record = snapshot.record
    if record is None or record.is_finished or snapshot.last_drift_at is None:
        return None
    if snapshot.drift_corrections <= record.drift_corrections:
        return None
    return max(0.0, _DRIFT_PAUSE_SECONDS - (snapshot.now - snapshot.last_drift_at).total_seconds())


def _final_phase(decision: Decision, *, is_zeroed: bool) -> RollbackPhase:
    if decision.reason is Reason.DRY_RUN:
        return RollbackPhase.DRY_RUN
    if decision.reason in _FAILED_ENDINGS or not is_zeroed:
        return RollbackPhase.FAILED
    return RollbackPhase.COMPLETED


def _describe_end(snapshot: CanarySnapshot, decision: Decision) -> str:
    if decision.reason is Reason.RELEASED and snapshot.restore_patches:
        left = ", ".join(str(patch.route) for patch in snapshot.restore_patches)
        return f"{decision.reason}: {decision.detail}; not restored, because the write was rejected: {left}"
    if decision.reason is not Reason.DRY_RUN:
        return f"{decision.reason}: {decision.detail}"
    patches = [route.zero for route in snapshot.routes if route.zero is not None]
    changes = [f"{change.route} {change.path}: {change.before:g}% -> {change.after:g}%"
               for patch in patches for change in patch.changes]  # fmt: skip
    return "dry run; would write " + ("; ".join(changes) if changes else "nothing, the routes are at 0")
