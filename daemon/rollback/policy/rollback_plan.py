"""Plans the steps of a rollback from a snapshot and a decision.

The steps of one plan do not depend on each other: no route write waits for the record (invariant 2). Each plan contains
only what is missing in the snapshot, so the next pass completes an interrupted plan (invariant 5).
"""

from daemon.model.annotations import MAX_ALERT_PAUSES
from daemon.model.canary import NO_REVISION, Canary
from daemon.model.decision import CanarySnapshot, Decision, Reason, Verdict
from daemon.model.rollback import RollbackPhase
from daemon.model.route import list_zero_patches
from daemon.model.steps import (
    AbortRollout,
    AddAlertPause,
    CreateRollback,
    Fallback,
    Plan,
    RemoveAlertPause,
    RestoreRoute,
    ScaleCanaryToZero,
    SetRouteToZero,
    Step,
    UpdateRollback,
)
from daemon.rollback.policy import fallback_plan, preconditions, succession
from daemon.rollback.policy.rollback_progress import build_status_patch, build_superseded_patch, is_zero_required
from daemon.rollback.policy.rollback_records import build_record
from daemon.traffic.controllers.kinds import controller_of

_MIN_ABORT_PAUSE = 0.25
_MAX_ABORT_PAUSE = 30.0


def plan_rollback(snapshot: CanarySnapshot, decision: Decision, fallback: Fallback = Fallback.NONE) -> Plan:
    """The missing steps of a rollback that is active or about to start."""
    request = snapshot.request
    canary = snapshot.canary
    record = snapshot.record
    if request is None:
        return Plan()
    steps: list[Step] = []
    if is_zero_required(request, decision) and canary is not None:
        steps += _plan_zero(snapshot, canary, is_stable_ready=True)
        steps += succession.plan_weight_request(snapshot)
        fallback_step = fallback_plan.plan_fallback(snapshot, fallback)
        steps += [fallback_step] if fallback_step is not None else []
    elif decision.reason is Reason.STABLE_NOT_READY and canary is not None and not request.dry_run:
        steps += _plan_zero(snapshot, canary, is_stable_ready=False)
    if decision.reason is Reason.RELEASED and canary is not None and _is_restoring(snapshot):
        # The record is closed in a later pass, so that a new leader restores the rest after a crash.
        return Plan(tuple(RestoreRoute(patch, canary.backends) for patch in snapshot.restore_patches or ()))
    if record is None:
        # An alert after a promotion moves no traffic. Its record is the source of the notices.
        is_after_promotion = decision.reason is Reason.REVISION_PROMOTED and snapshot.promotion.bake_ends_at is not None
        if decision.verdict is not Verdict.IGNORE or decision.reason is Reason.DRY_RUN or is_after_promotion:
            steps.append(CreateRollback(build_record(snapshot, request)))
    elif record.is_open_for(dry_run=request.dry_run):
        patch = build_status_patch(snapshot, request, record, decision)
        if patch:
            steps.append(UpdateRollback(record, patch))
    return Plan(tuple(steps))


def needs_live_read(step: Step, *, is_adopted: bool) -> bool:
    """Whether the step permits or ends something (invariant 17). ``is_adopted``: the rollback began with its record."""
    if isinstance(step, UpdateRollback):
        # With the checksum of an earlier release, the present one would count as the fix.
        names_release = is_adopted and bool(step.patch.checksum)
        return names_release or step.patch.phase in {RollbackPhase.COMPLETED, RollbackPhase.FAILED}
    # The end of an alert comes from Alertmanager, not from the cache.
    return isinstance(step, RestoreRoute) or (isinstance(step, RemoveAlertPause) and step.resolved is None)


def _is_restoring(snapshot: CanarySnapshot) -> bool:
    """Whether a released rollback restores routes now, or waits to do so."""
    is_due = bool(snapshot.restore_patches) and preconditions.can_restore_routes(snapshot)
    return (is_due or snapshot.restore_patches is None) and not snapshot.writes.refused


def zero_delay(snapshot: CanarySnapshot) -> float | None:
    """Seconds until Pullback writes the routes or repeats the abort. ``None`` if no time has to pass for that."""
    canary = snapshot.canary
    if canary is None or snapshot.request is None:
        return None
    wait = controller_of(canary).wait_before_zero(snapshot, canary)
    delays = _abort_delay(snapshot, canary), wait.seconds if wait is not None else None
    return snapshot.drift.delay or min(filter(None, delays), default=None)


def _abort_delay(snapshot: CanarySnapshot, canary: Canary) -> float | None:
    """Seconds until an abort without effect is repeated, because a controller can miss it. The pauses double."""
    request = snapshot.request
    has_failed = controller_of(canary).has_failed(canary)
    if request is None or not canary.abort_requested or (has_failed and snapshot.receives_no_traffic):
        return None
    if _has_next_template(snapshot):
        return None
    last = snapshot.abort.sent_at or request.decided_at
    pause = min(max((last - request.decided_at).total_seconds(), _MIN_ABORT_PAUSE), _MAX_ABORT_PAUSE)
    return max(0.0, pause - (snapshot.now - last).total_seconds())


def _has_next_template(snapshot: CanarySnapshot) -> bool:
    """Whether a fix is deployed that the controller's status does not name yet. Another abort would stop the fix."""
    aborted = snapshot.abort.template
    workload = snapshot.workload
    is_changed = bool(aborted) and workload is not None and workload.template_hash != aborted
    return is_changed and all(route.at_zero for route in snapshot.routes)


def _plan_zero(snapshot: CanarySnapshot, canary: Canary, *, is_stable_ready: bool) -> list[Step]:
    """Aborts the release if the controller would write its weights again, and writes the routes."""
    if snapshot.drift.delay:
        return []
    if canary.is_by_replicas:
        workload = snapshot.workload
        if workload is None or not is_stable_ready:
            return []
        is_failed = workload.replicas > 0 and workload.template_hash == canary.revision
        return [ScaleCanaryToZero(canary.ref, workload)] if is_failed else []
    controller = controller_of(canary)
    is_due = controller.needs_abort(canary, is_stable_ready=is_stable_ready) or _abort_delay(snapshot, canary) == 0
    aborts = [AbortRollout(canary.ref, canary.revision)] if is_due and not _has_next_template(snapshot) else []
    routes = snapshot.routes if is_stable_ready and controller.wait_before_zero(snapshot, canary) is None else ()
    return [*aborts, *(SetRouteToZero(patch, canary.backends) for patch in list_zero_patches(routes))]


def plan_alert_pauses(snapshot: CanarySnapshot) -> tuple[Step, ...]:
    """Removes pauses of earlier revisions, and adds the pauses of critical alerts for the next revision.

    New pauses wait until zero is proved. They are not urgent, and the routes of other canaries are.
    """
    canary = snapshot.canary
    if canary is None:
        return ()
    steps: list[Step] = []
    kept = {pause.fingerprint for pause in canary.known_alerts}
    outdated = tuple(pause.fingerprint for pause in canary.alert_pauses if pause.fingerprint not in kept)
    if outdated:
        steps.append(RemoveAlertPause(canary.ref, outdated))
    is_paged = snapshot.promotion.at is not None and snapshot.record is not None
    if is_paged or not snapshot.awaits_proof:
        # Without the record, a repetition of the alert must still roll back. A note would prevent that.
        lacks_record = snapshot.request is not None and snapshot.record is None
        pending = (one for one in snapshot.alerts.pending_pauses if not (lacks_record and one.revision == NO_REVISION))
        missing = [pause for pause in pending if pause not in canary.alert_pauses and not canary.has_resolved(pause)]
        free = max(0, MAX_ALERT_PAUSES - len(canary.alert_pauses))
        steps += [AddAlertPause(canary.ref, pause) for pause in missing[:free]]
    return tuple(steps)


def plan_superseded_records(snapshot: CanarySnapshot) -> tuple[Step, ...]:
    """Closes the records of rollbacks that a new revision has ended."""
    canary = snapshot.canary
    if canary is None:
        return ()
    # The rollback of the present revision holds the routes in place of one that waits for its pods.
    current = snapshot.record.revision if snapshot.record is not None and snapshot.record.is_active else None
    return tuple(
        UpdateRollback(record, build_superseded_patch(snapshot, record, canary))
        for record in snapshot.records
        if not record.is_finished
        and (
            succession.is_replaced_in(snapshot, record)
            or (current == canary.revision != "" and record.revision not in {"", current})
        )
    )
