"""Plans the steps of a rollback from a snapshot and a decision.

- The steps of one plan do not depend on each other: no route write waits for the record (invariant 2).
- A plan contains only what is missing in the snapshot, so the next pass completes an interrupted plan (invariant 5).
- While stable has no ready pods, no route is set to 0 (invariant 9).
- An abort without effect is repeated, but not if it would stop a fix.
"""

from daemon.model.annotations import MAX_ALERT_PAUSES
from daemon.model.canary import NO_REVISION, Canary, Workload
from daemon.model.decision import CanarySnapshot, Decision, Reason, RollbackRequest, Verdict
from daemon.model.rollback import Rollback, RollbackPhase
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
"""The shortest time between two aborts, in seconds."""
_MAX_ABORT_PAUSE = 30.0
"""The longest time until an abort without effect is repeated, in seconds."""


def plan_rollback(snapshot: CanarySnapshot, decision: Decision, fallback: Fallback = Fallback.NONE) -> Plan:
    """The missing steps of a rollback that is active or about to start."""
    request = snapshot.request
    canary = snapshot.canary
    if request is None:
        return Plan()
    if canary is None:
        return Plan(_plan_record(snapshot, request, decision))

    if decision.reason is Reason.RELEASED and _is_restoring(snapshot):
        # The record is closed in a later pass, so that a new leader restores the rest after a crash.
        return Plan(tuple(RestoreRoute(patch, canary.backends) for patch in snapshot.restore_patches or ()))

    steps: list[Step] = []
    if is_zero_required(request, decision):
        steps += _plan_zero(snapshot, canary, is_stable_ready=True)
        steps += succession.plan_weight_request(snapshot)
        if (fallback_step := fallback_plan.plan_fallback(snapshot, fallback)) is not None:
            steps.append(fallback_step)
    elif decision.reason is Reason.STABLE_NOT_READY and not request.dry_run:
        steps += _plan_zero(snapshot, canary, is_stable_ready=False)

    steps += _plan_record(snapshot, request, decision)
    return Plan(tuple(steps))


def _plan_record(snapshot: CanarySnapshot, request: RollbackRequest, decision: Decision) -> tuple[Step, ...]:
    """The step that creates the record of the rollback or updates its status, if one is needed."""
    record = snapshot.record
    if record is None:
        # An alert after a promotion moves no traffic. Its record is the source of the notices.
        is_after_promotion = decision.reason is Reason.REVISION_PROMOTED and snapshot.promotion.bake_ends_at is not None
        needs_record = decision.verdict is not Verdict.IGNORE or decision.reason is Reason.DRY_RUN or is_after_promotion
        return (CreateRollback(build_record(snapshot, request)),) if needs_record else ()

    if not record.is_open_for(dry_run=request.dry_run):
        return ()
    patch = build_status_patch(snapshot, request, record, decision)
    return (UpdateRollback(record, patch),) if patch else ()


def needs_live_read(step: Step, *, is_adopted: bool) -> bool:
    """Whether the step permits or ends something (invariant 17). ``is_adopted``: the rollback began with its record."""
    if isinstance(step, UpdateRollback):
        # With the checksum of an earlier release, the present one would count as the fix.
        names_release = is_adopted and bool(step.patch.checksum)
        return names_release or step.patch.phase in {RollbackPhase.COMPLETED, RollbackPhase.FAILED}
    if isinstance(step, RemoveAlertPause):
        return step.resolved is None  # the end of an alert comes from Alertmanager, not from the cache
    return isinstance(step, RestoreRoute)


def _is_restoring(snapshot: CanarySnapshot) -> bool:
    """Whether a released rollback restores routes now, or waits to do so."""
    if snapshot.writes.refused:
        return False
    if snapshot.restore_patches is None:
        return True  # it is too early to decide what to restore
    return bool(snapshot.restore_patches) and preconditions.can_restore_routes(snapshot)


def zero_delay(snapshot: CanarySnapshot) -> float | None:
    """Seconds until Pullback writes the routes or repeats the abort. ``None`` if no time has to pass for that."""
    canary = snapshot.canary
    if canary is None or snapshot.request is None:
        return None
    if snapshot.drift.delay:
        return snapshot.drift.delay  # the rate limit of corrections delays both

    wait = controller_of(canary).wait_before_zero(snapshot, canary)
    route_delay = wait.seconds if wait is not None else None
    abort_delay = _abort_delay(snapshot, canary)
    return min(filter(None, (abort_delay, route_delay)), default=None)


def _abort_delay(snapshot: CanarySnapshot, canary: Canary) -> float | None:
    """Seconds until an abort without effect is repeated, because a controller can miss it. None if it is not repeated.

    The pauses double, within their limits. After an abort at the time of the decision, the next ones are due 0.25, 0.5,
    1, 2, 4, 8, 16, 32, 62 and 92 seconds after it.
    """
    request = snapshot.request
    if request is None or not canary.abort_requested:
        return None
    has_taken_effect = controller_of(canary).has_failed(canary) and snapshot.receives_no_traffic
    if has_taken_effect or _has_next_template(snapshot):
        return None

    last_sent_at = snapshot.abort.sent_at or request.decided_at
    seconds_since_decision = (last_sent_at - request.decided_at).total_seconds()
    pause = min(max(seconds_since_decision, _MIN_ABORT_PAUSE), _MAX_ABORT_PAUSE)
    return max(0.0, pause - (snapshot.now - last_sent_at).total_seconds())


def _has_next_template(snapshot: CanarySnapshot) -> bool:
    """Whether a fix is deployed that the controller's status does not name yet. Another abort would stop the fix."""
    aborted_template = snapshot.abort.template
    workload = snapshot.workload
    is_changed = bool(aborted_template) and workload is not None and workload.template_hash != aborted_template
    return is_changed and all(route.at_zero for route in snapshot.routes)


def _plan_zero(snapshot: CanarySnapshot, canary: Canary, *, is_stable_ready: bool) -> list[Step]:
    """Aborts the release if the controller would write its weights again, and writes the routes."""
    if snapshot.drift.delay:
        return []  # corrections wait for their rate limit
    if canary.is_by_replicas:
        return _plan_scale_down(canary, snapshot.workload) if is_stable_ready else []

    steps: list[Step] = []
    controller = controller_of(canary)
    is_abort_due = (
        controller.needs_abort(canary, is_stable_ready=is_stable_ready) or _abort_delay(snapshot, canary) == 0
    )
    if is_abort_due and not _has_next_template(snapshot):
        steps.append(AbortRollout(canary.ref, canary.revision))

    can_write_routes = is_stable_ready and controller.wait_before_zero(snapshot, canary) is None
    if can_write_routes:
        steps += [SetRouteToZero(patch, canary.backends) for patch in list_zero_patches(snapshot.routes)]
    return steps


def _plan_scale_down(canary: Canary, workload: Workload | None) -> list[Step]:
    """Rolls back a canary by replicas, which has no weight, by removing its pods."""
    if workload is None:
        return []
    runs_failed_revision = workload.replicas > 0 and workload.template_hash == canary.revision
    return [ScaleCanaryToZero(canary.ref, workload)] if runs_failed_revision else []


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

    is_paged_after_promotion = snapshot.promotion.at is not None and snapshot.record is not None
    if is_paged_after_promotion or not snapshot.awaits_proof:
        steps += _plan_pending_pauses(snapshot, canary)
    return tuple(steps)


def _plan_pending_pauses(snapshot: CanarySnapshot, canary: Canary) -> list[AddAlertPause]:
    """Adds the pauses that only this replica's memory has, as far as the canary object has room for them."""
    # Without the record, a repetition of the alert must still roll back. A note would prevent that.
    lacks_record = snapshot.request is not None and snapshot.record is None
    pending = (
        pause for pause in snapshot.alerts.pending_pauses if not (lacks_record and pause.revision == NO_REVISION)
    )
    missing = [pause for pause in pending if pause not in canary.alert_pauses and not canary.has_resolved(pause)]

    room = max(0, MAX_ALERT_PAUSES - len(canary.alert_pauses))
    return [AddAlertPause(canary.ref, pause) for pause in missing[:room]]


def plan_superseded_records(snapshot: CanarySnapshot) -> tuple[Step, ...]:
    """Closes the records of rollbacks that a new revision has ended."""
    canary = snapshot.canary
    if canary is None:
        return ()
    return tuple(
        UpdateRollback(record, build_superseded_patch(snapshot, record, canary))
        for record in snapshot.records
        if not record.is_finished and _is_superseded(record, snapshot, canary)
    )


def _is_superseded(record: Rollback, snapshot: CanarySnapshot, canary: Canary) -> bool:
    """Whether a new revision, or the rollback of that revision, has taken the place of this rollback."""
    if succession.is_replaced_in(snapshot, record):
        return True

    # The rollback of the present revision holds the routes in place of one that waits for its pods.
    is_for_other_revision = bool(canary.revision) and record.revision not in {"", canary.revision}
    current = snapshot.record
    return is_for_other_revision and current is not None and current.revision == canary.revision and current.is_active
