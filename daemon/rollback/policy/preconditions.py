"""The conditions of a rollback.

- The docstring of a ``check_`` function states one condition.
- The function returns a decision if that condition is false, and ``None`` if it is true.
- ``policy.evaluation`` calls the functions in order, and the first decision counts.
- If the canary can be the only healthy version, the decision escalates and moves no traffic (invariant 9).
"""

import datetime
import functools

from daemon.cluster.correlation import versions
from daemon.cluster.policy import revisions
from daemon.cluster.policy.bake_failures import is_page_after_promotion
from daemon.model.alert import Alert, LabelNames
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase, Workload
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
from daemon.model.route import RouteStatus, is_last_writer
from daemon.rollback.policy import application_alerts, succession
from daemon.traffic.controllers.kinds import controller_of, is_controller_kind

DELETED_CANARY_HOLD_SECONDS = 300.0
"""A rollback stays active for this time after its route object is deleted.

``kubectl replace --force``, a new Helm installation and some GitOps controllers delete an object and create it again
with its old weights. This takes less time. Without this time, the same revision would get traffic again (invariant 6).
"""
_MAX_REDELIVERY = datetime.timedelta(minutes=10)
"""Twice the default ``group_interval``, after which Alertmanager repeats a webhook that has failed."""
_PROMOTED_PHASES = frozenset({CanaryPhase.SUCCEEDED, CanaryPhase.INITIALIZED})
"""The phases in which the controller has made its last revision the stable version."""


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
    """The alert must not have started before the analysis of this revision (invariant 4).

    With an analysis since 12:00:00 and a clock tolerance of 5 seconds, an alert from 11:59:55 passes, and one from
    11:59:54 does not.
    """
    canary = snapshot.canary
    if canary is None or canary.analysis_started_at is None or canary.phase is CanaryPhase.FAILED:
        return None

    # If a new revision restarts the analysis, Flagger keeps the first start time. The record of the rollback that the
    # new revision ended has the correct one.
    started_at = canary.analysis_started_at
    for record in snapshot.records:
        restarted_at = record.timeline.next_revision_began_at
        if restarted_at is not None and succession.is_for_other_release(record, canary):
            started_at = max(started_at, restarted_at)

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
    canary = snapshot.canary
    workload = snapshot.workload
    if canary is None or workload is None or not versions.names_version(alert):
        return None

    stable = snapshot.stable_workload
    is_baking = snapshot.promotion.bake_ends_at is not None
    other_versions = None  # unknown, so every version but the canary's can be one of them
    if stable is not None and (stable.labels or stable.images) and not is_baking:
        other_versions = versions.workload_versions(stable, labels) | snapshot.earlier_versions
    mismatch = versions.find_other_version(alert, canary, workload=workload, labels=labels, others=other_versions)
    if not mismatch:
        return None

    # After a promotion, the stable pods keep their earlier version label if a subset selects them by it.
    if is_baking and stable is not None and stable.has_images_of(workload):
        names_promoted_pods = not versions.find_other_version(alert, canary, stable, labels)
        if names_promoted_pods:
            return None
    return Decision(Verdict.IGNORE, Reason.NAMES_ANOTHER_VERSION, mismatch)


def check_alert_not_handled(snapshot: CanarySnapshot, alert: Alert) -> Decision | None:
    """The alert must not have led to a rollback before. Otherwise it would also roll back the next revision."""
    for record in snapshot.records:
        if not record.is_finished or record.alert is None:
            continue
        is_same_alert = (record.alert.fingerprint, record.alert.starts_at) == alert.key
        if is_same_alert and _has_handled(record, snapshot, alert):
            return Decision(
                Verdict.IGNORE,
                Reason.ALREADY_HANDLED,
                f"the same alert led to Rollback {record.name}, which is {record.phase}",
            )
    return None


def _has_handled(record: Rollback, snapshot: CanarySnapshot, alert: Alert) -> bool:
    """Whether a finished rollback that this alert has caused counts as the answer to it.

    A dry run counts only if it was a drill, or while the canary is still in a dry run.

    With a late watch, the rollback can have been for a revision that was replaced before the alert began. If the next
    revision began at 12:00:00, and alert and rollback at 12:00:30, the alert still needs its answer.
    """
    if record.phase is RollbackPhase.DRY_RUN and not (snapshot.dry_run or record.is_drill):
        return False

    replaced_at = record.timeline.next_revision_began_at
    if replaced_at is None:
        return True
    began_at = min(alert.began_at, record.started_at)  # the clock of the alert's sender can be ahead
    was_replaced_before = (began_at - replaced_at).total_seconds() > snapshot.limits.clock_tolerance
    return not was_replaced_before


def escalate_after_promotion(snapshot: CanarySnapshot, alert: Alert) -> Decision | None:
    """Escalates an alert about a revision that was just promoted: only a person can revert it. None outside the bake.

    An alert is ignored if it is older than the promotion, or if people have been paged for this revision already.
    """
    canary = snapshot.canary
    promotion = snapshot.promotion
    if canary is None or promotion.bake_ends_at is None or canary.analysis_started_at is None:
        return None

    promoted_at = promotion.at or canary.analysis_started_at
    # The stable version takes the new template when the promotion starts, minutes before the promotion ends.
    started_at = promotion.bake_started_at or canary.analysis_started_at
    if started_at - alert.began_at > datetime.timedelta(seconds=snapshot.limits.clock_tolerance):
        return Decision(
            Verdict.IGNORE,
            Reason.ALERT_OLDER_THAN_REVISION,
            f"firing since {alert.starts_at.isoformat()}, before the promotion began at {started_at.isoformat()}",
        )

    released_at = promotion.released_at or started_at
    own_records = (record for record in snapshot.records if record.revision == canary.revision and not record.is_drill)
    reports = [record for record in own_records if _has_reported(record, promoted_at, released_at)]
    if reports:
        return Decision(Verdict.IGNORE, Reason.ALREADY_HANDLED, f"already reported with Rollback {reports[-1].name}")

    if application_alerts.is_noted(canary, alert) and alert.began_at < promoted_at:
        detail = f"firing since {alert.starts_at.isoformat()}, before the requests of revision {canary.revision}"
        return Decision(Verdict.IGNORE, Reason.ALERT_OLDER_THAN_REVISION, detail)
    return _advise_revert(
        snapshot,
        Verdict.ESCALATE,
        Reason.ALERT_AFTER_PROMOTION,
        f"{alert.name} fires for a revision promoted at {promoted_at:%H:%M:%SZ}, whose traffic cannot be removed",
    )


def _has_reported(record: Rollback, promoted_at: datetime.datetime, released_at: datetime.datetime) -> bool:
    """Whether the record has told people of the promoted revision. ``released_at`` is the start of its release.

    A page can come while the promotion runs, so it counts from the start of the release. After a person has ended that
    page, the next alert needs a new one.
    """
    is_open_page = is_page_after_promotion(record) and not record.released_by
    return record.started_at >= (released_at if is_open_page else promoted_at)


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
    if canary.phase is CanaryPhase.FAILED and _can_still_get_requests(snapshot, canary):
        return None
    return Decision(Verdict.IGNORE, Reason.NO_ACTIVE_CANARY, f"phase {canary.phase or 'not set'}")


def _can_still_get_requests(snapshot: CanarySnapshot, canary: Canary) -> bool:
    """Whether a route of a failed canary is above 0, or a path that Pullback cannot read can be open."""
    if not all(route.at_zero for route in snapshot.routes):
        return True
    return not snapshot.receives_no_traffic and not controller_of(canary).reports_zero(canary)


def is_zero_without_record(snapshot: CanarySnapshot, alert: Alert) -> bool:
    """Whether the routes went to 0 after the alert began, and no rollback keeps them there.

    A replica can write the routes and stop before it has stored the record. Alertmanager then repeats the alert. If the
    alert began at 12:00 and the routes went to 0 at 12:01, a repetition before 12:11 counts (``_MAX_REDELIVERY``).
    """
    canary = snapshot.canary
    if canary is None or canary.is_removed or snapshot.promotion.is_finishing:
        return False
    if application_alerts.is_noted(canary, alert):
        return False  # it has started no rollback; a hold writes zeros too

    # In an object with several services, Pullback's last write can have been for another one.
    routes_at_zero = (route for route in snapshot.routes if route.at_zero and not canary.scope.others)
    is_stopped_by_pullback = canary.is_own_abort or is_last_writer(routes_at_zero)
    if canary.has_controller and not (is_stopped_by_pullback and controller_of(canary).has_failed(canary)):
        return False

    ended_at = snapshot.traffic.ended_at
    if ended_at is None:
        if not is_stopped_by_pullback:
            return False
        # The record of the revision can lack the weights, too. Pullback owns the fields that it has just written.
        ended_at = snapshot.now

    if any(_explains_zero(record, snapshot, canary, ended_at) for record in snapshot.records):
        return False
    return alert.began_at <= ended_at and snapshot.now - ended_at < _MAX_REDELIVERY


def _explains_zero(record: Rollback, snapshot: CanarySnapshot, canary: Canary, ended_at: datetime.datetime) -> bool:
    """Whether the routes are at 0 because of this rollback. ``ended_at`` is when the canary lost its traffic."""
    if record.dry_run:
        return False
    if record.revision == canary.revision:
        return True

    # Without a controller, a rollback also sets the routes of the next revision to 0, until its pods are replaced.
    if canary.has_controller or record.timeline.zeroed_at is None:
        return False
    if record.is_active:
        return True

    # The end of the traffic is `now` while it is not recorded. It is recent only if the record of the revision still
    # shows a weight.
    shows_weight = snapshot.traffic.ended_at is not None and snapshot.traffic.started_at is not None
    is_end_known = shows_weight or ended_at < snapshot.now
    earliest_end = ended_at if is_end_known else ended_at - _MAX_REDELIVERY
    return (record.timeline.completed_at or record.started_at) >= earliest_end


def has_request_taken_effect(snapshot: CanarySnapshot) -> bool:
    """Whether the traffic has ended after the request. Another replica can have acted before this one evaluates it.

    That replica can also have stopped before it stored anything. A version that has had no traffic does not count: it
    can be the fix, and the request a late one for the version before it (invariant 15).
    """
    request = snapshot.request
    ended_at = snapshot.traffic.ended_at
    if request is None or request.dry_run:
        return False
    if ended_at is None:
        return snapshot.traffic.is_unrecorded
    return request.received_at <= ended_at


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
        return _advise_revert(
            snapshot,
            Verdict.ESCALATE,
            Reason.PROMOTION_IN_PROGRESS,
            f"phase {canary.phase}: the stable version already has the new template, so no traffic is moved",
        )
    if canary.promotion_failed:
        return _advise_revert(
            snapshot,
            Verdict.ESCALATE,
            Reason.PROMOTION_FAILED,
            "phase Failed with the canary at 100%: the promotion failed and the stable version has the new template, "
            "so no traffic is moved",
        )
    if snapshot.promotion.is_finishing and not snapshot.routes_at_zero and not snapshot.has_recorded_zero:
        return _advise_revert(
            snapshot,
            Verdict.ESCALATE,
            Reason.PROMOTION_IN_PROGRESS,
            f"the stable Deployment {canary.stable_workload} takes over this version, so no traffic is moved",
        )
    return None


def check_stable_ready(snapshot: CanarySnapshot) -> Decision | None:
    """The stable version must have ready pods before it gets all requests (invariant 9)."""
    canary = snapshot.canary
    stable = snapshot.stable_workload
    if canary is None or stable is None or stable.can_serve or snapshot.receives_no_traffic:
        return None
    if canary.revision == canary.promoted_revision and canary.phase in _PROMOTED_PHASES:
        return None  # no other version has traffic that could be moved
    return _escalate_for_stable(canary, stable)


def _escalate_for_stable(canary: Canary, stable: Workload) -> Decision:
    """The escalation that says why the stable version cannot serve, and how to repair it."""
    escalate = functools.partial(Decision, Verdict.ESCALATE, Reason.STABLE_NOT_READY)
    if stable.is_outside_subset and canary.subset_label_names:
        return escalate(
            f"the stable subset selects no ready pod of {stable.name}, so no traffic is moved; correct its labels"
        )
    if stable.is_outside_subset:
        return escalate(
            f"the routes reach no ready pod of {stable.name} through Service {canary.stable_service}, so no "
            "traffic is moved; correct its selector or its port"
        )

    kind = "Deployment" if canary.own_stable_workload is None else "ReplicaSet"
    decision = escalate(
        f"{stable.ready_replicas} of {stable.replicas} pods of the stable {kind} {stable.name} are ready, so no "
        "traffic is moved there"
    )
    return decision.add_command(controller_of(canary).commands(canary).inspect_stable, after="; to repair it: ")


def _advise_revert(snapshot: CanarySnapshot, verdict: Verdict, reason: Reason, detail: str) -> Decision:
    """A decision that tells a person to revert the workload, with the command if there is one."""
    if command := snapshot.promotion.revert_command:
        return Decision(verdict, reason, detail).add_command(command, after="; revert the workload: ")
    return Decision(verdict, reason, f"{detail}; revert the workload or its configuration in its source")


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

    is_promoted = canary.phase in _PROMOTED_PHASES or snapshot.promotion.bake_ends_at is not None
    if not is_promoted:
        return None
    return _advise_revert(
        snapshot,
        Verdict.IGNORE,
        Reason.REVISION_PROMOTED,
        f"phase {canary.phase}: revision {canary.revision} is the stable version now",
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
        return Decision(Verdict.IGNORE, Reason.CANARY_GONE, _describe_missing_canary(snapshot))
    if request is None or canary.revision == request.revision or succession.awaits_pods(snapshot):
        return None
    if not canary.revision and not canary.has_controller:
        return None  # the workload is unknown, which does not mean that it is new (invariant 8)
    return Decision(
        Verdict.IGNORE,
        Reason.NEW_REVISION_BEGAN,
        f"revision {canary.revision} is being rolled out, this rollback was for {request.revision}",
    )


def _describe_missing_canary(snapshot: CanarySnapshot) -> str:
    """Says which object is missing. Without a controller, the object can still exist and name no canary."""
    name = str(snapshot.request.canary) if snapshot.request else ""
    if snapshot.record is None:
        return f"no canary {name} exists"

    kind = snapshot.record.canary_kind
    if is_controller_kind(kind):
        return f"no {kind.kind} {name} exists"
    return f"{kind.kind} {name} is deleted, or names no canary"


def check_not_released(snapshot: CanarySnapshot) -> Decision | None:
    """No person may have ended the rollback. RBAC on the ``Rollback`` object decides who can do it."""
    record = snapshot.record
    if record is None or not record.released_by:
        return None
    reason = f": {record.released_reason}" if record.released_reason else ""
    return Decision(Verdict.IGNORE, Reason.RELEASED, f"released by {record.released_by}{reason}")


def check_not_dry_run(snapshot: CanarySnapshot) -> Decision | None:
    """The rollback must not be a dry run, which ends before the first write."""
    if snapshot.request is None or not snapshot.request.dry_run:
        return None
    return Decision(Verdict.IGNORE, Reason.DRY_RUN, "dry run: no route is written")


def check_failure_not_accepted(snapshot: CanarySnapshot) -> Decision | None:
    """The controller must not have accepted the failure yet.

    A rollback ends when the controller reports ``Failed``, the routes are at 0, and this is proved.
    """
    canary = snapshot.canary
    if canary is None or canary.phase is not CanaryPhase.FAILED or not snapshot.receives_no_traffic:
        return None

    proof = _find_proof(snapshot)
    if proof is None or controller_of(canary).needs_abort(canary, is_stable_ready=True):
        return None
    return Decision(Verdict.IGNORE, Reason.FAILURE_ACCEPTED, _describe_accepted_failure(snapshot, canary, proof))


def _find_proof(snapshot: CanarySnapshot) -> tuple[str, ...] | None:
    """The statements that prove zero: those of this replica, else those in the record. None without a proof."""
    if snapshot.zero.proof is not None:
        return snapshot.zero.proof.statements
    if snapshot.record is not None and snapshot.record.timeline.proved_at is not None:
        return snapshot.record.proof
    return None


def _describe_accepted_failure(snapshot: CanarySnapshot, canary: Canary, proof: tuple[str, ...]) -> str:
    """Says that the controller has stopped the release, and lists what the proof could not check.

    If an installation watches only some namespaces, every proof names the others as unknown. That entry is not listed.
    """
    unknown = [
        statement.removeprefix(UNKNOWN_PREFIX).strip() for statement in proof if statement.startswith(UNKNOWN_PREFIX)
    ]
    unchecked = [subject for subject in unknown if not subject.startswith(UNWATCHED_ROUTES)]
    has_unwatched_namespaces = unchecked != unknown

    if not snapshot.routes_known:
        state = "the canary has no pods" if has_no_pods(snapshot.workload) else "reports 0%"
    elif has_unwatched_namespaces:
        state = "the canary is at 0% in all watched namespaces"
    else:
        state = "the canary is at 0%"
    return "; not checked: ".join((f"{canary.controller} has stopped the release, and {state}", *unchecked))


def check_write_accepted(snapshot: CanarySnapshot) -> Decision | None:
    """The writes must take effect. One that is rejected or always undone needs a person before the deadline."""
    canary = snapshot.canary
    needs_abort = canary is not None and controller_of(canary).needs_abort(canary, is_stable_ready=True)
    if snapshot.abort.refused and (needs_abort or not snapshot.receives_no_traffic):
        return Decision(Verdict.ESCALATE, Reason.WRITE_REJECTED, f"the abort fails: {snapshot.abort.refused}")

    is_rate_limited = bool(snapshot.drift.delay)
    if is_rate_limited:
        raised = [route for route in snapshot.routes if not route.at_zero]
        if raised or needs_abort:
            return Decision(Verdict.ESCALATE, Reason.WRITE_REJECTED, _describe_undone_writes(raised))

    if snapshot.writes.refused and not snapshot.receives_no_traffic:
        fallback = f"; fallback: {snapshot.writes.fallback}" if snapshot.writes.fallback else ""
        return Decision(Verdict.ESCALATE, Reason.WRITE_REJECTED, snapshot.writes.refused + fallback)
    return None


def _describe_undone_writes(raised: list[RouteStatus]) -> str:
    """Says which client undoes each write of Pullback. If no route is raised, it is the abort that is undone."""
    changes = (f"{next(iter(route.writers), 'another client')} raises {route.ref}" for route in raised)
    cause = "; ".join(changes) or "another client undoes the abort"
    return (
        f"{cause} again after each write of Pullback, so the canary gets requests; Pullback now writes once per "
        "second; stop that client"
    )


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
    """Says what the proof waits for: routes above 0, routes that Pullback cannot write, or the end of the requests."""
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
    """Says when the controller stops the canary, if Pullback cannot write its routes.

    The text is empty if Pullback can write them, and during and after a promotion.
    """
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

    After a deletion, only the rollback of a canary without a controller stays active. Without its Canary or Rollout, a
    controller raises no weight. 100 seconds after the deletion of a route object, 200 seconds remain.
    """
    if snapshot.canary is not None:
        return None
    if snapshot.absence.read_error:
        return DELETED_CANARY_HOLD_SECONDS  # the object exists, so the rollback is not over

    record = snapshot.record
    if snapshot.absence.since is None or record is None or not record.is_active:
        return None
    if is_controller_kind(record.canary_kind):
        return None

    remaining = DELETED_CANARY_HOLD_SECONDS - (snapshot.now - snapshot.absence.since).total_seconds()
    return remaining if remaining > 0 else None
