"""The conditions of a rollback. Each ``check_`` function returns a decision if its condition is false, else ``None``.

``policy.evaluation`` calls them in order, and the first decision counts.
"""

import datetime

from daemon.cluster.correlation import versions
from daemon.cluster.policy import revisions
from daemon.cluster.policy.bake_failures import is_page_after_promotion
from daemon.model.alert import Alert, LabelNames
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase
from daemon.model.decision import (
    UNKNOWN_PREFIX,
    UNWATCHED_ROUTES,
    CanarySnapshot,
    Decision,
    Reason,
    Verdict,
    has_no_pods,
)
from daemon.model.rollback import UNDONE_REVERT, Rollback, RollbackPhase
from daemon.model.route import is_last_writer
from daemon.rollback.policy import application_alerts, succession
from daemon.traffic.controllers.kinds import controller_of, is_controller_kind

DELETED_CANARY_HOLD_SECONDS = 300.0
"""A rollback stays active for this time after its route object is deleted.

``kubectl replace --force``, a new Helm installation and some GitOps controllers delete an object and create it again
with its old weights. This takes less time. Without this time, the same revision would get traffic again (invariant 6).
"""
_MAX_REDELIVERY = datetime.timedelta(minutes=10)
"""Twice the default ``group_interval``, after which Alertmanager repeats a webhook that has failed."""


# -- the alert


def check_drill_canary(snapshot: CanarySnapshot, alert: Alert) -> Decision | None:
    """The alert of a drill may only change a canary that a drill created, or change nothing (``--canary``)."""
    canary = snapshot.canary
    if canary is None or canary.is_drill or alert.is_dry_run:
        return None
    return Decision(
        Verdict.IGNORE,
        Reason.DRILL_ON_REAL_CANARY,
        f"no drill created {canary.ref}, and the drill does not use --canary",
    )


def check_alert_start(snapshot: CanarySnapshot, alert: Alert) -> Decision | None:
    """The alert must not have started before the analysis of this revision (invariant 4)."""
    canary = snapshot.canary
    if canary is None or canary.analysis_started_at is None or canary.phase is CanaryPhase.FAILED:
        return None
    # If a new revision restarts the analysis, Flagger keeps the first start time. The record of the rollback that the
    # new revision ended has the correct one.
    ended = (
        record.timeline.next_revision_began_at
        for record in snapshot.records
        if succession.is_for_other_release(record, canary)
    )
    started_at = max([canary.analysis_started_at, *(time for time in ended if time is not None)])
    if started_at - alert.began_at > datetime.timedelta(seconds=snapshot.limits.clock_tolerance):
        return Decision(
            Verdict.IGNORE,
            Reason.ALERT_OLDER_THAN_REVISION,
            f"firing since {alert.starts_at.isoformat()}, but revision {canary.revision} is under analysis "
            f"only since {started_at.isoformat()}",
        )
    return None


def check_alert_version(snapshot: CanarySnapshot, alert: Alert, labels: LabelNames) -> Decision | None:
    """An alert must not name the version of the stable pods, or that of an earlier revision."""
    if snapshot.canary is None or snapshot.workload is None or not versions.names_version(alert):
        return None
    stable = snapshot.stable_workload
    others = None
    is_baking = snapshot.promotion.bake_ends_at is not None
    if stable is not None and (stable.labels or stable.images) and not is_baking:
        others = versions.workload_versions(stable, labels) | snapshot.earlier_versions
    other = versions.find_other_version(
        alert, snapshot.canary, workload=snapshot.workload, labels=labels, others=others
    )
    if other and is_baking and stable and stable.has_images_of(snapshot.workload):
        # The stable pods keep their earlier version label if a subset selects them by it.
        other = versions.find_other_version(alert, snapshot.canary, stable, labels) and other
    return Decision(Verdict.IGNORE, Reason.NAMES_ANOTHER_VERSION, other) if other else None


def check_alert_not_handled(snapshot: CanarySnapshot, alert: Alert) -> Decision | None:
    """The same alert must not have led to a rollback before. Otherwise it would also roll back the next revision."""
    for record in snapshot.records:
        is_dry_run = record.phase is RollbackPhase.DRY_RUN and not (snapshot.dry_run or record.is_drill)
        if not record.is_finished or is_dry_run or record.alert is None:
            continue
        # With a late watch, the rollback can have been for a revision that was replaced before the alert began.
        replaced_at = record.timeline.next_revision_began_at
        began_at = min(alert.began_at, record.started_at)  # the clock of its sender can be ahead
        if replaced_at is not None and (began_at - replaced_at).total_seconds() > snapshot.limits.clock_tolerance:
            continue
        if (record.alert.fingerprint, record.alert.starts_at) == alert.key:
            return Decision(
                Verdict.IGNORE,
                Reason.ALREADY_HANDLED,
                f"the same alert led to Rollback {record.name}, which is {record.phase}",
            )
    return None


def escalate_after_promotion(snapshot: CanarySnapshot, alert: Alert) -> Decision | None:
    """Escalates an alert about a revision that was just promoted: only a person can revert it."""
    canary = snapshot.canary
    if canary is None or snapshot.promotion.bake_ends_at is None or canary.analysis_started_at is None:
        return None
    promoted_at = snapshot.promotion.at or canary.analysis_started_at
    # The stable version takes the new template when the promotion starts, minutes before the promotion ends.
    started_at = snapshot.promotion.bake_started_at or canary.analysis_started_at
    if started_at - alert.began_at > datetime.timedelta(seconds=snapshot.limits.clock_tolerance):
        return Decision(
            Verdict.IGNORE,
            Reason.ALERT_OLDER_THAN_REVISION,
            f"firing since {alert.starts_at.isoformat()}, before the promotion began at {started_at.isoformat()}",
        )
    records = (one for one in snapshot.records if one.revision == canary.revision and not one.is_drill)
    escalated = [
        one for one in records if _has_reported(one, promoted_at, snapshot.promotion.released_at or started_at)
    ]
    if escalated:
        return Decision(Verdict.IGNORE, Reason.ALREADY_HANDLED, f"already reported with Rollback {escalated[-1].name}")
    if application_alerts.is_noted(canary, alert) and alert.began_at < promoted_at:
        detail = f"firing since {alert.starts_at.isoformat()}, before the requests of revision {canary.revision}"
        return Decision(Verdict.IGNORE, Reason.ALERT_OLDER_THAN_REVISION, detail)
    return Decision(
        Verdict.ESCALATE,
        Reason.ALERT_AFTER_PROMOTION,
        f"{alert.name} fires for a revision promoted at {promoted_at:%H:%M:%SZ}, whose traffic cannot be removed; "
        f"{_advise_revert(snapshot)}",
    )


def _has_reported(record: Rollback, promoted_at: datetime.datetime, released_at: datetime.datetime) -> bool:
    """A page can come while the promotion runs. After a person has ended it, the next alert needs a new one."""
    is_page = is_page_after_promotion(record) and not record.released_by
    return record.started_at >= (released_at if is_page else promoted_at)


# -- the canary


def check_canary_active(snapshot: CanarySnapshot) -> Decision | None:
    """A revision must be under analysis, or its routes must still send it requests.

    The phase ``Failed`` alone does not mean that the canary is at 0% (invariant 6).
    """
    canary = snapshot.canary
    if canary is None:
        return Decision(Verdict.IGNORE, Reason.NO_ACTIVE_CANARY, "the canary object does not exist")
    if canary.is_releasing or succession.has_held_fix(snapshot):
        return None
    is_raised = not all(route.at_zero for route in snapshot.routes)
    is_unread = not snapshot.receives_no_traffic and not controller_of(canary).reports_zero(canary)
    if canary.phase is CanaryPhase.FAILED and (is_raised or is_unread):
        return None
    return Decision(Verdict.IGNORE, Reason.NO_ACTIVE_CANARY, f"phase {canary.phase or 'not set'}")


def is_zero_without_record(snapshot: CanarySnapshot, alert: Alert) -> bool:
    """Whether the routes went to 0 after the alert began, and no rollback keeps them there.

    A replica can write the routes and stop before it has stored the record. Alertmanager then repeats the alert.
    """
    canary = snapshot.canary
    if canary is None or canary.is_removed or snapshot.promotion.is_finishing:
        return False
    if application_alerts.is_noted(canary, alert):
        return False  # it has started no rollback; a hold writes zeros too
    # In an object with several services, Pullback's last write can have been for another one.
    at_zero = (route for route in snapshot.routes if route.at_zero and not canary.scope.others)
    is_own = canary.is_own_abort or is_last_writer(at_zero)
    if canary.has_controller and not (controller_of(canary).has_failed(canary) and is_own):
        return False
    # The record of the revision can lack the weights, too. Pullback owns the fields that it has just written.
    ended_at = snapshot.traffic.ended_at or (snapshot.now if is_own else None)
    if ended_at is None:
        return False
    has_record = any(_explains_zero(one, snapshot, canary, ended_at) for one in snapshot.records)
    return not has_record and alert.began_at <= ended_at and snapshot.now - ended_at < _MAX_REDELIVERY


def _explains_zero(record: Rollback, snapshot: CanarySnapshot, canary: Canary, ended_at: datetime.datetime) -> bool:
    """Without a controller, a rollback also sets the routes of the next revision to 0, until its pods are replaced."""
    if record.dry_run or record.revision == canary.revision:
        return not record.dry_run
    if canary.has_controller or record.timeline.zeroed_at is None:
        return False
    # The end is ``now`` while it is not recorded. It is recent only if the record still shows a weight.
    has_weight = snapshot.traffic.ended_at is not None and snapshot.traffic.started_at is not None
    earliest = ended_at if has_weight or ended_at < snapshot.now else ended_at - _MAX_REDELIVERY
    return record.is_active or (record.timeline.completed_at or record.started_at) >= earliest


def has_request_taken_effect(snapshot: CanarySnapshot) -> bool:
    """Whether the traffic has ended after the request. Another replica can have acted before this one evaluates it.

    That replica can also have stopped before it stored anything. A version that has had no traffic does not count: it
    can be the fix, and the request a late one for the version before it (invariant 15).
    """
    request = snapshot.request
    ended_at = snapshot.traffic.ended_at
    if request is None or request.dry_run:
        return False
    return snapshot.traffic.is_unrecorded if ended_at is None else request.received_at <= ended_at


def check_no_revert(snapshot: CanarySnapshot) -> Decision | None:
    """No revert may be in progress: a rollback would stop the restored version and leave the failed one in place."""
    canary = snapshot.canary
    workload = snapshot.workload
    if canary is None or workload is None or workload.revert is None or not revisions.is_under_way(canary, workload):
        return None
    return Decision(
        Verdict.IGNORE,
        Reason.REVERT_IN_PROGRESS,
        f"{workload.revert.by} reverts {canary.ref} since {workload.revert.at:%H:%M:%SZ}",
    )


def check_no_promotion(snapshot: CanarySnapshot) -> Decision | None:
    """No promotion may be in progress or have failed: the canary can be the only healthy version (invariant 9)."""
    canary = snapshot.canary
    if canary is None:
        return None
    if canary.phase in PRIMARY_CHANGING:
        return Decision(
            Verdict.ESCALATE,
            Reason.PROMOTION_IN_PROGRESS,
            f"phase {canary.phase}: the stable version already has the new template, so no traffic is moved; "
            f"{_advise_revert(snapshot)}",
        )
    if canary.promotion_failed:
        return Decision(
            Verdict.ESCALATE,
            Reason.PROMOTION_FAILED,
            "phase Failed with the canary at 100%: the promotion failed and the stable version has the new template, "
            f"so no traffic is moved; {_advise_revert(snapshot)}",
        )
    if snapshot.promotion.is_finishing and not snapshot.routes_at_zero and not snapshot.has_recorded_zero:
        return Decision(
            Verdict.ESCALATE,
            Reason.PROMOTION_IN_PROGRESS,
            f"the stable Deployment {canary.stable_workload} takes over this version, so no traffic is moved; "
            f"{_advise_revert(snapshot)}",
        )
    return None


def check_stable_ready(snapshot: CanarySnapshot) -> Decision | None:
    """The stable version must have ready pods before it gets all requests (invariant 9)."""
    canary = snapshot.canary
    stable = snapshot.stable_workload
    if canary is None or stable is None or stable.can_serve or snapshot.receives_no_traffic:
        return None
    if canary.revision == canary.promoted_revision and canary.phase in {CanaryPhase.SUCCEEDED, CanaryPhase.INITIALIZED}:
        return None  # no other version has traffic that could be moved
    if stable.is_outside_subset:
        detail = f"the stable subset selects no ready pod of {stable.name}, so no traffic is moved; correct its labels"
        if not canary.subset_label_names:
            detail = (
                f"the routes reach no ready pod of {stable.name} through Service {canary.stable_service}, so no "
                "traffic is moved; correct its selector or its port"
            )
        return Decision(Verdict.ESCALATE, Reason.STABLE_NOT_READY, detail)
    kind = "Deployment" if canary.own_stable_workload is None else "ReplicaSet"
    return Decision(
        Verdict.ESCALATE,
        Reason.STABLE_NOT_READY,
        f"{stable.ready_replicas} of {stable.replicas} pods of the stable {kind} {stable.name} are ready, so no "
        f"traffic is moved there; to repair it: {controller_of(canary).commands(canary).inspect_stable}",
    )


def _advise_revert(snapshot: CanarySnapshot) -> str:
    command = snapshot.promotion.revert_command
    return f"revert the workload: {command}" if command else "revert the workload or its configuration in its source"


def can_restore_routes(snapshot: CanarySnapshot) -> bool:
    """Whether opt-in rules that lead to the canary again would find pods (invariant 9)."""
    canary = snapshot.canary
    workload = snapshot.workload
    if canary is not None and canary.is_given_up:
        return False
    return workload is None or not workload.has_status or workload.can_serve


def check_not_promoted(snapshot: CanarySnapshot) -> Decision | None:
    """The revision must not be the stable version already."""
    canary = snapshot.canary
    if canary is None:
        return None
    if snapshot.request is not None and snapshot.request.requested_by == UNDONE_REVERT:
        detail = f"the reverted version is the stable version, so no traffic is moved: {snapshot.request.reason}"
        return Decision(Verdict.IGNORE, Reason.REVISION_PROMOTED, detail)
    if canary.phase not in {CanaryPhase.SUCCEEDED, CanaryPhase.INITIALIZED} and snapshot.promotion.bake_ends_at is None:
        return None
    return Decision(
        Verdict.IGNORE,
        Reason.REVISION_PROMOTED,
        f"phase {canary.phase}: revision {canary.revision} is the stable version now; {_advise_revert(snapshot)}",
    )


# -- the rollback


def check_not_rolling_back(snapshot: CanarySnapshot) -> Decision | None:
    """No other rollback of this revision may be active."""
    request = snapshot.request
    canary = snapshot.canary
    if request is None or canary is None or request.dry_run:
        return None
    if request.revision != canary.revision and not succession.awaits_pods(snapshot):
        return None
    return Decision(
        Verdict.ROLL_BACK,
        Reason.ALREADY_ROLLING_BACK,
        f"Rollback {request.record_name} of revision {request.revision} is active",
    )


def check_same_revision(snapshot: CanarySnapshot) -> Decision | None:
    """The canary must exist and have the revision of the rollback."""
    request = snapshot.request
    canary = snapshot.canary
    if canary is None:
        name = str(request.canary) if request else ""
        kind = snapshot.record.canary_kind.kind if snapshot.record is not None else "canary"
        is_described = snapshot.record is not None and not is_controller_kind(snapshot.record.canary_kind)
        detail = f"{kind} {name} is deleted, or names no canary" if is_described else f"no {kind} {name} exists"
        return Decision(Verdict.IGNORE, Reason.CANARY_GONE, detail)
    if request is None or canary.revision == request.revision or succession.awaits_pods(snapshot):
        return None
    if not canary.revision and not canary.has_controller:
        return None  # the workload is unknown, which does not mean that it is new (invariant 8)
    return Decision(
        Verdict.IGNORE,
        Reason.NEW_REVISION_BEGAN,
        f"revision {canary.revision} is being rolled out, this rollback was for {request.revision}",
    )


def check_not_released(snapshot: CanarySnapshot) -> Decision | None:
    """No person may have ended the rollback. RBAC on the ``Rollback`` object decides who can do it."""
    record = snapshot.record
    if record is None or not record.released_by:
        return None
    reason = f": {record.released_reason}" if record.released_reason else ""
    return Decision(Verdict.IGNORE, Reason.RELEASED, f"released by {record.released_by}{reason}")


def check_not_dry_run(snapshot: CanarySnapshot) -> Decision | None:
    """A dry run ends before the first write."""
    if snapshot.request is None or not snapshot.request.dry_run:
        return None
    return Decision(Verdict.IGNORE, Reason.DRY_RUN, "dry run: no route is written")


def check_failure_not_accepted(snapshot: CanarySnapshot) -> Decision | None:
    """A rollback ends when the controller reports ``Failed``, the routes are at 0, and this is proved."""
    canary = snapshot.canary
    if canary is None or canary.phase is not CanaryPhase.FAILED or not snapshot.receives_no_traffic:
        return None
    if snapshot.zero.proof is None and not (snapshot.record and snapshot.record.timeline.proved_at):
        return None
    if controller_of(canary).needs_abort(canary, is_stable_ready=True):
        return None
    statements = (
        snapshot.zero.proof.statements if snapshot.zero.proof else snapshot.record.proof if snapshot.record else ()
    )
    unknown = [one.removeprefix(UNKNOWN_PREFIX).strip() for one in statements if one.startswith(UNKNOWN_PREFIX)]
    unusual = [one for one in unknown if not one.startswith(UNWATCHED_ROUTES)]
    if snapshot.routes_known:
        state = "the canary is at 0%" + (" in all watched namespaces" if unusual != unknown else "")
    else:
        state = "the canary has no pods" if has_no_pods(snapshot.workload) else "reports 0%"
    detail = f"{canary.controller} has stopped the release, and {state}"
    return Decision(Verdict.IGNORE, Reason.FAILURE_ACCEPTED, "; not checked: ".join((detail, *unusual)))


def check_write_accepted(snapshot: CanarySnapshot) -> Decision | None:
    """The writes must take effect. One that is rejected or always undone needs a person before the deadline."""
    canary = snapshot.canary
    needs_abort = canary is not None and controller_of(canary).needs_abort(canary, is_stable_ready=True)
    if snapshot.abort.refused and (needs_abort or not snapshot.receives_no_traffic):
        return Decision(Verdict.ESCALATE, Reason.WRITE_REJECTED, f"the abort fails: {snapshot.abort.refused}")
    raised = [route for route in snapshot.routes if not route.at_zero]
    if snapshot.drift.delay and (raised or needs_abort):
        changes = (f"{next(iter(route.writers), 'another client')} raises {route.ref}" for route in raised)
        return Decision(
            Verdict.ESCALATE,
            Reason.WRITE_REJECTED,
            f"{'; '.join(changes) or 'another client undoes the abort'} again after each write of Pullback, so the "
            "canary gets requests; Pullback now writes once per second; stop that client",
        )
    if not snapshot.writes.refused or snapshot.receives_no_traffic:
        return None
    fallback = f"; fallback: {snapshot.writes.fallback}" if snapshot.writes.fallback else ""
    return Decision(Verdict.ESCALATE, Reason.WRITE_REJECTED, snapshot.writes.refused + fallback)


def check_deadline(snapshot: CanarySnapshot) -> Decision | None:
    """0% must be proved within ``rollback.deadline``."""
    request = snapshot.request
    if request is None or not snapshot.awaits_proof:
        return None
    seconds = (snapshot.now - request.received_at).total_seconds()
    if seconds < snapshot.limits.deadline:
        return None
    return Decision(
        Verdict.ESCALATE,
        Reason.DEADLINE_EXCEEDED,
        f"0% is not proved after {seconds:.0f} s (deadline {snapshot.limits.deadline:.0f} s): "
        + _describe_missing_proof(snapshot),
    )


def _describe_missing_proof(snapshot: CanarySnapshot) -> str:
    canary = snapshot.canary
    raised = ", ".join(f"{route.ref} at {route.weight:g}%" for route in snapshot.routes if not route.at_zero)
    if raised:
        wait = controller_of(canary).wait_before_zero(snapshot, canary) if canary else None
        return f"still above 0: {raised}" + (f"; {wait.detail}" if wait else "")
    if canary is not None and not snapshot.receives_no_traffic:
        paths = snapshot.traffic.unread_paths or f"provider {canary.provider}"
        return f"Pullback cannot write routes of {paths}; {controller_of(canary).texts.not_stopped}"
    state = "routes are at 0" if snapshot.routes_known else "the controller reports 0%"
    reason = f": {snapshot.zero.blocked_by}" if snapshot.zero.blocked_by else ""
    return f"{state}, but no proof that traffic has stopped{reason}"


def describe_unwritable_routes(snapshot: CanarySnapshot) -> str:
    """When the controller stops the canary, if Pullback cannot write its routes. Empty after a promotion too."""
    canary = snapshot.canary
    if canary is None or snapshot.routes_known or snapshot.promotion.at or canary.phase in PRIMARY_CHANGING:
        return ""
    interval = f" (every {canary.analysis_interval})" if canary.analysis_interval else ""
    paths = snapshot.traffic.unread_paths or canary.provider
    return f"Pullback cannot write routes of {paths}, so {controller_of(canary).texts.stop}{interval}"


def describe_ended_pause(snapshot: CanarySnapshot) -> str:
    """Says that the rollback overrides a pause of the controller. Empty if there is none."""
    canary = snapshot.canary
    if canary is None or not (canary.paused_in_controller or snapshot.abort.ended_pause):
        return ""
    return f"the rollback ends the pause of the {canary.object_kind.kind}"


# -- deleted canary objects


def hold_without_canary(snapshot: CanarySnapshot) -> Decision | None:
    """Keeps a rollback active while its canary object is missing for a short time, or cannot be read."""
    if remaining_hold_seconds(snapshot) is None or snapshot.request is None:
        return None
    if snapshot.absence.read_error:
        detail = f"the object of {snapshot.request.canary} cannot be read: {snapshot.absence.read_error}"
    else:
        detail = (
            f"the canary {snapshot.request.canary} is removed; the rollback stays active for "
            f"{DELETED_CANARY_HOLD_SECONDS:.0f} s, because the canary can be created again"
        )
    return Decision(Verdict.ROLL_BACK, Reason.ROLLBACK_ACTIVE, detail)


def remaining_hold_seconds(snapshot: CanarySnapshot) -> float | None:
    """How long the rollback of a missing canary object stays active. ``None`` if it does not.

    This applies only to canaries without a controller. Without its Canary or Rollout, a controller raises no weight.
    """
    record = snapshot.record
    if snapshot.canary is not None:
        return None
    if snapshot.absence.read_error:
        return DELETED_CANARY_HOLD_SECONDS  # the object exists, so the rollback is not over
    if snapshot.absence.since is None or record is None or not record.is_active:
        return None
    if is_controller_kind(record.canary_kind):
        return None
    left = DELETED_CANARY_HOLD_SECONDS - (snapshot.now - snapshot.absence.since).total_seconds()
    return left if left > 0 else None
