"""Decides about alerts, about rollbacks, and about revisions that a controller has failed.

- Each decision is a chain of ``check_`` functions. The first unmet precondition decides.
- A *critical* alert is one whose rule says ``rollback``.
- A critical alert that can be about other pods does not roll the revision back, but can pause it.
- A *pause* is an entry on the canary object that keeps the weight from rising while its alert fires.
- A *note* is such an entry that pauses nothing. It only says that a critical alert about other pods fires.
"""

import dataclasses
import datetime
from collections.abc import Iterable

from daemon.cluster.correlation import versions
from daemon.cluster.policy.revisions import is_back_at_stable
from daemon.model.alert import BOUNDED_ANNOTATION, Alert, AlertAction, LabelNames, PolicyRule
from daemon.model.canary import ANY_REVISION, NO_REVISION, AlertPause, Canary
from daemon.model.decision import CanarySnapshot, Decision, Reason, RollbackRequest, Verdict
from daemon.model.revision import CanaryRevision, RevisionPhase
from daemon.model.rollback import Rollback, Trigger
from daemon.model.snapshot_parts import AlertEvidence
from daemon.rollback.policy import application_alerts, lasting_pause, own_pods, preconditions, suppressed_alerts
from daemon.traffic.controllers.kinds import controller_of

# -- alerts


def evaluate_alert(
    snapshot: CanarySnapshot, alert: Alert, rule: PolicyRule, labels: LabelNames, evidence: AlertEvidence
) -> Decision:
    """What to do about one alert of this canary.

    Alerts can arrive in any order and more than once. The order does not change whether a rollback starts.
    """
    decision = _evaluate_by_rule(snapshot, alert, rule=rule, labels=labels, evidence=evidence)

    # A silence, an inhibition or a recent burst can weaken what the rule asks for.
    if alert.suppression:
        decision = suppressed_alerts.soften(snapshot, alert, rule, decision)
    elif decision.reason is Reason.ALERT_FIRES and own_pods.is_explained_by_burst(snapshot, alert):
        decision = _evaluate_pause(snapshot, alert)
    elif decision.reason in {Reason.PROMOTION_IN_PROGRESS, Reason.ALERT_AFTER_PROMOTION}:
        decision = own_pods.check_burst_before_promotion(snapshot, alert) or decision

    canary = snapshot.canary
    if decision.verdict is not Verdict.PAUSE or canary is None:
        return decision
    if canary.has_resumed(build_pause(canary, alert, decision)):
        return Decision(Verdict.IGNORE, Reason.ALERT_RESUMED, f"a person has ended the pause by {alert.name}")
    return decision


def _evaluate_by_rule(
    snapshot: CanarySnapshot, alert: Alert, rule: PolicyRule, labels: LabelNames, evidence: AlertEvidence
) -> Decision:
    """What the rule of an alert asks for, before a suppression or a burst weakens it."""
    if rule.action is AlertAction.IGNORE:
        return Decision(Verdict.IGNORE, Reason.POLICY_IGNORES, str(rule))
    if not alert.firing:
        return _evaluate_resolved(snapshot, alert, rule)
    if alert.is_drill:
        return _evaluate_drill(snapshot, alert, rule, labels)

    is_critical = rule.action is AlertAction.ROLLBACK
    is_baking = snapshot.promotion.bake_ends_at is not None
    if is_critical and is_baking and not evidence.other_owner:
        return _evaluate_after_promotion(snapshot, alert, labels)
    return _evaluate_firing(snapshot, alert, labels=labels, evidence=evidence, is_critical=is_critical)


def _evaluate_firing(
    snapshot: CanarySnapshot, alert: Alert, labels: LabelNames, evidence: AlertEvidence, *, is_critical: bool
) -> Decision:
    """Rolls back or pauses, if there is a release to stop and the alert is about its pods.

    A rollback is *interrupted* if a replica has written the routes, and has stopped before it stored the record. The
    canary is at 0% then, so most checks that spare a canary without requests are skipped.
    """
    is_interrupted = is_critical and preconditions.is_zero_without_record(snapshot, alert)

    inactive = _check_release_to_stop(snapshot, alert, evidence, is_interrupted=is_interrupted)
    if inactive is not None:
        can_hold = is_critical and not evidence.is_about_application
        return _hold_in_doubt(snapshot, alert, labels, inactive) if can_hold else inactive

    if not is_interrupted and (earlier := application_alerts.check_had_requests(snapshot, alert, evidence)):
        return preconditions.check_alert_version(snapshot, alert, labels) or earlier

    unmet = _check_not_about_earlier_pods(
        snapshot, alert, labels=labels, evidence=evidence, is_interrupted=is_interrupted
    )
    if not is_critical:
        return unmet or _evaluate_pause(snapshot, alert)

    if unmet is None and not is_interrupted:
        unmet = own_pods.check_has_served(snapshot, alert) or own_pods.check_doubt(snapshot, alert, evidence)
    if unmet is not None:
        return _hold_in_doubt(snapshot, alert, labels, unmet)
    return _evaluate_rollback(snapshot, alert)


def _check_release_to_stop(
    snapshot: CanarySnapshot, alert: Alert, evidence: AlertEvidence, *, is_interrupted: bool
) -> Decision | None:
    """There must be a release that the alert may stop. None if there is one."""
    if not is_interrupted and (inactive := preconditions.check_canary_active(snapshot)):
        return inactive
    return (
        own_pods.check_has_run(snapshot)
        or preconditions.check_no_revert(snapshot)
        or own_pods.check_way_back(snapshot, alert, evidence)
    )


def _check_not_about_earlier_pods(
    snapshot: CanarySnapshot, alert: Alert, labels: LabelNames, evidence: AlertEvidence, *, is_interrupted: bool
) -> Decision | None:
    """The alert must not be about the pods of stable or of an earlier revision. None if it is not."""
    if own_pods.has_outlasted_earlier_pods(snapshot, alert, evidence):
        # Its window has only requests of this revision, so it does not matter when the alert began.
        return preconditions.check_alert_version(snapshot, alert, labels)

    unmet = (
        preconditions.check_alert_start(snapshot, alert)
        or preconditions.check_alert_version(snapshot, alert, labels)
        or preconditions.check_alert_not_handled(snapshot, alert)
    )
    if unmet is not None or is_interrupted:
        return unmet
    return own_pods.check_fix_had_requests(snapshot, alert)


def _hold_in_doubt(snapshot: CanarySnapshot, alert: Alert, labels: LabelNames, unmet: Decision) -> Decision:
    """Turns the unmet precondition of a critical alert into a pause, if the alert can still be about this revision.

    An alert that can be about other pods does not roll this revision back, but stops its traffic increase.
    """
    if unmet.reason is Reason.NO_ACTIVE_CANARY and lasting_pause.find_after_failure(snapshot, alert) is not None:
        return Decision(unmet.verdict, unmet.reason, f"{unmet.detail}; it holds the next revision while it fires")

    is_in_doubt = unmet.reason in {Reason.ALERT_OLDER_THAN_REVISION, Reason.ALREADY_HANDLED, Reason.AMBIGUOUS}
    if not is_in_doubt:
        return unmet

    is_other_version = preconditions.check_alert_version(snapshot, alert, labels) is not None
    if is_other_version or snapshot.is_by_replicas or snapshot.dry_run or alert.key in snapshot.alerts.resolved:
        return unmet
    return Decision(Verdict.PAUSE, unmet.reason, f"{unmet.detail}; no traffic increase while it fires")


def _evaluate_drill(snapshot: CanarySnapshot, alert: Alert, rule: PolicyRule, labels: LabelNames) -> Decision:
    """Evaluates the alert of a drill like a real one, but never escalates and closes no gate."""
    if rule.action is not AlertAction.ROLLBACK:
        return Decision(Verdict.IGNORE, Reason.POLICY_IGNORES, f"{rule}: a drill only tests rules that roll back")

    decision = (
        preconditions.check_drill_canary(snapshot, alert)
        or preconditions.check_canary_active(snapshot)
        or preconditions.check_alert_start(snapshot, alert)
        or preconditions.check_alert_version(snapshot, alert, labels)
        or preconditions.check_alert_not_handled(snapshot, alert)
        or _evaluate_rollback(snapshot, alert)
    )

    has_real_rollback = snapshot.request is not None and not snapshot.request.is_drill
    would_join_real_rollback = has_real_rollback and decision.reason is Reason.ALREADY_ROLLING_BACK
    if decision.verdict is Verdict.ESCALATE or would_join_real_rollback:
        return Decision(Verdict.IGNORE, decision.reason, decision.detail, statement=decision.statement)
    return decision


def _evaluate_after_promotion(snapshot: CanarySnapshot, alert: Alert, labels: LabelNames) -> Decision:
    """Escalates a critical alert in the bake, unless it is handled, or is about other pods or about earlier harm."""
    decision = (
        preconditions.check_alert_version(snapshot, alert, labels)
        or preconditions.check_alert_not_handled(snapshot, alert)
        or preconditions.escalate_after_promotion(snapshot, alert)
        or Decision(Verdict.IGNORE, Reason.NO_ACTIVE_CANARY, "no revision is under analysis")
    )
    if decision.verdict is not Verdict.ESCALATE:
        return decision
    return own_pods.check_earlier_harm(snapshot, alert) or decision


def _evaluate_rollback(snapshot: CanarySnapshot, alert: Alert) -> Decision:
    """Rolls the canary back if that is safe. This is the only place in which an alert starts a rollback."""
    remarks = preconditions.describe_unwritable_routes(snapshot), preconditions.describe_ended_pause(snapshot)
    detail = "; ".join(filter(None, (f"{alert.name} fires", *remarks)))
    return (
        preconditions.check_no_promotion(snapshot)
        or preconditions.check_stable_ready(snapshot)
        or preconditions.check_not_rolling_back(snapshot)
        or Decision(Verdict.ROLL_BACK, Reason.ALERT_FIRES, detail)
    )


def _evaluate_pause(snapshot: CanarySnapshot, alert: Alert) -> Decision:
    """Pauses the canary, or says why this alert pauses nothing."""
    promotion = preconditions.check_no_promotion(snapshot)
    if promotion is not None:
        return Decision(Verdict.IGNORE, promotion.reason, "no traffic increase is left to pause")
    if snapshot.is_by_replicas:
        return Decision(Verdict.IGNORE, Reason.POLICY_IGNORES, "a canary without a weight cannot be paused")
    if alert.key in snapshot.alerts.resolved:
        return Decision(Verdict.IGNORE, Reason.FIRING_AFTER_RESOLVED, "the alert is already resolved")
    if BOUNDED_ANNOTATION in alert.annotations and snapshot.traffic.was_held_as_different:
        return Decision(Verdict.IGNORE, Reason.POLICY_IGNORES, "the detection has already held this revision")
    if snapshot.dry_run:
        return Decision(Verdict.IGNORE, Reason.DRY_RUN, f"{alert.name} would pause the canary")
    return Decision(Verdict.PAUSE, Reason.ALERT_PAUSES, f"{alert.name} fires")


def _evaluate_resolved(snapshot: CanarySnapshot, alert: Alert, rule: PolicyRule) -> Decision:
    """Ends the pause of a resolved alert, unless that pause is from a later start of the alert."""
    pauses = snapshot.canary.alert_pauses if snapshot.canary else ()
    if any(pause.fingerprint == alert.fingerprint and pause.starts_at <= alert.starts_at for pause in pauses):
        return Decision(Verdict.RESUME, Reason.ALERT_RESOLVED, f"{alert.name} is resolved")
    if rule.action is AlertAction.ROLLBACK:
        return Decision(Verdict.IGNORE, Reason.RESOLVED_KEEPS_ROLLBACK, "the end of an alert does not end a rollback")
    return Decision(Verdict.IGNORE, Reason.NOTHING_TO_RESUME, "the alert does not pause this canary")


def evaluate_without_canary(alert: Alert, rule: PolicyRule, reason: Reason, detail: str) -> Decision:
    """The decision about an alert that matches no canary. ``reason`` and ``detail`` say why none matches."""
    is_page = reason is Reason.ROUTE_UNREADABLE and would_roll_back(alert, rule)
    return Decision(Verdict.ESCALATE if is_page else Verdict.IGNORE, reason, detail)


def would_roll_back(alert: Alert, rule: PolicyRule | None) -> bool:
    """Whether the alert would roll back a real canary, if it matched one."""
    return rule is not None and rule.action is AlertAction.ROLLBACK and not (alert.suppression or alert.is_drill)


# -- the pauses and notes that alerts leave on the canary object


def build_pause(canary: Canary, alert: Alert, decision: Decision) -> AlertPause:
    """The entry on the canary object that keeps the traffic-increase gate closed while the alert fires.

    The pause of a critical alert also applies to later revisions, unless the alert names a version.
    """
    is_for_one_revision = decision.reason is Reason.ALERT_PAUSES or versions.names_version(alert)
    revision = canary.revision if is_for_one_revision else ANY_REVISION
    # An inhibited warning holds like any other.
    suppression = "" if decision.reason is Reason.ALERT_PAUSES else alert.suppression
    return AlertPause(
        alert.fingerprint,
        alert.starts_at,
        revision=revision,
        alertname=alert.name,
        suppression=suppression,
        summary=alert.summary,
    )


def build_lasting_pause(
    snapshot: CanarySnapshot, alert: Alert, decision: Decision, evidence: AlertEvidence
) -> AlertPause | None:
    """The pause or the note that an alert with a record leaves for the next revision. ``None`` if it leaves none."""
    canary = snapshot.canary
    if canary is None or canary.is_by_replicas or alert.is_drill or alert.key in snapshot.alerts.resolved:
        return None

    is_rollback = decision.verdict is Verdict.ROLL_BACK
    if decision.reason is Reason.ALERT_AFTER_PROMOTION or (is_rollback and evidence.is_about_application):
        pause = application_alerts.build_note(alert)
    elif is_rollback:
        pause = dataclasses.replace(build_pause(canary, alert, decision), seen_at=snapshot.now)
    else:
        return None

    outlasts_revision = pause.revision in {ANY_REVISION, NO_REVISION}
    return pause if outlasts_revision and pause not in canary.alert_pauses else None


def build_ignored_pause(
    snapshot: CanarySnapshot, alert: Alert, decision: Decision, evidence: AlertEvidence
) -> AlertPause | None:
    """The pause or the note that a critical alert leaves although it changes nothing now. None if it leaves none."""
    if alert.suppression:
        is_noted = decision.reason is Reason.ALERT_OLDER_THAN_REVISION and not snapshot.dry_run
        return application_alerts.build_note(alert) if is_noted else None

    if decision.reason is Reason.NO_ACTIVE_CANARY:
        pause = lasting_pause.find_after_failure(snapshot, alert)
        if pause is not None and evidence.is_about_application:
            return application_alerts.build_note(alert)
        return pause

    if snapshot.dry_run or alert.is_drill or alert.key in snapshot.alerts.resolved:
        return None
    return _build_note_of_earlier_errors(snapshot, alert, decision, evidence)


def _build_note_of_earlier_errors(
    snapshot: CanarySnapshot, alert: Alert, decision: Decision, evidence: AlertEvidence
) -> AlertPause | None:
    """The note of an alert that was ignored because earlier errors or an earlier page explain it. Otherwise None.

    If it is known when those errors leave the alert's window, the note has that time as ``due_at``. An alert that still
    fires then pages.
    """
    is_after_burst = decision == own_pods.check_burst_before_promotion(snapshot, alert)
    if is_after_burst:
        due_at = own_pods.find_end_of_burst_errors(snapshot, alert)
        return dataclasses.replace(application_alerts.build_note(alert), due_at=due_at)

    is_older_application_alert = decision.reason is Reason.ALERT_OLDER_THAN_REVISION and evidence.is_about_application
    is_handled_in_bake = decision.reason is Reason.ALREADY_HANDLED and snapshot.promotion.bake_ends_at is not None
    if not (is_older_application_alert or is_handled_in_bake):
        return None

    is_about_earlier_harm = decision == own_pods.check_earlier_harm(snapshot, alert)
    due_at = own_pods.find_due_time(snapshot, alert) if is_about_earlier_harm else None
    return dataclasses.replace(application_alerts.build_note(alert), due_at=due_at)


def find_resolved_pauses(snapshot: CanarySnapshot) -> tuple[str, ...]:
    """The fingerprints of pauses whose alert is resolved and has not fired again.

    If the alert that began at 12:00 is resolved, its pause from 12:00 is found. A pause with the same fingerprint from
    12:10 is not: the alert has started anew.
    """
    firing = {pause.fingerprint for pause in snapshot.alerts.pending_pauses}
    resolved = ((fingerprint, start) for fingerprint, start in snapshot.alerts.resolved if fingerprint not in firing)
    latest_starts = dict(sorted(resolved))  # the last entry of each fingerprint remains

    pauses = snapshot.canary.alert_pauses if snapshot.canary else ()
    return tuple(
        pause.fingerprint
        for pause in pauses
        if pause.fingerprint in latest_starts and pause.starts_at <= latest_starts[pause.fingerprint]
    )


# -- rollbacks


def evaluate_request(snapshot: CanarySnapshot) -> Decision:
    """Decides whether a requested rollback can start."""
    request = snapshot.request
    return (
        preconditions.check_not_released(snapshot)
        or preconditions.check_same_revision(snapshot)
        or preconditions.check_no_promotion(snapshot)
        or preconditions.check_stable_ready(snapshot)
        or _check_active_at_request(snapshot)
        or preconditions.check_not_dry_run(snapshot)
        or Decision(Verdict.ROLL_BACK, _request_reason(request), request.reason if request else "")
    )


def _check_active_at_request(snapshot: CanarySnapshot) -> Decision | None:
    """The canary must be active, unless it has lost its traffic after the request."""
    if preconditions.has_request_taken_effect(snapshot):
        return None
    return preconditions.check_canary_active(snapshot)


_REASONS = {Trigger.CRITERIA: Reason.CHECK_FAILED, Trigger.DETECTION: Reason.CANARY_IS_WORSE}
"""The triggers of a request that have their own reason. All others have ``ROLLBACK_REQUESTED``."""


def _request_reason(request: RollbackRequest | None) -> Reason:
    trigger = request.trigger if request is not None else Trigger.MANUAL
    return _REASONS.get(trigger, Reason.ROLLBACK_REQUESTED)


def evaluate_active(snapshot: CanarySnapshot) -> Decision:
    """What to do about a rollback that has started. Every possible snapshot gets a decision."""
    return (
        preconditions.check_not_released(snapshot)
        or preconditions.hold_without_canary(snapshot)
        or preconditions.check_same_revision(snapshot)
        or preconditions.check_no_promotion(snapshot)
        or preconditions.check_stable_ready(snapshot)
        or preconditions.check_not_promoted(snapshot)
        or preconditions.check_not_dry_run(snapshot)
        or preconditions.check_failure_not_accepted(snapshot)
        or preconditions.check_write_accepted(snapshot)
        or preconditions.check_deadline(snapshot)
        or Decision(Verdict.ROLL_BACK, Reason.ROLLBACK_ACTIVE, "the canary stays at 0%")
    )


# -- revisions that the controller has failed by its own criteria

MAX_FAILURE_AGE = datetime.timedelta(hours=1)
"""An older failure does not count, because its rollback record may have been deleted."""
_CLOCK_TOLERANCE = datetime.timedelta(seconds=5)
"""Maximum difference between the clocks of the controller and of Pullback."""


def has_unrecorded_failure(
    canary: Canary, revisions: Iterable[CanaryRevision], rollbacks: Iterable[Rollback], now: datetime.datetime
) -> bool:
    """Whether the controller has failed the present revision, and no rollback of this analysis exists.

    Only a revision whose analysis Pullback has recorded counts, because earlier failures are history.

    If the analysis began at 12:00:00, a rollback of the revision from 11:59:55 or later belongs to it. One from 11:50
    was for an earlier analysis.
    """
    if canary.deleting or not controller_of(canary).has_failed(canary):
        return False

    revisions = tuple(revisions)
    analysis = next((record for record in revisions if record.revision == canary.revision and record.attempt), None)
    if not canary.revision or analysis is None or is_back_at_stable(canary, revisions):
        return False
    if analysis.started_at is None or not _has_failed_recently(analysis, now):
        return False

    since = analysis.started_at - _CLOCK_TOLERANCE
    # The record of a person has no revision until its first status is written.
    return not any(record.revision in {canary.revision, ""} and record.started_at >= since for record in rollbacks)


def _has_failed_recently(revision: CanaryRevision, now: datetime.datetime) -> bool:
    """Whether the failure of a revision that the controller has failed is newer than ``MAX_FAILURE_AGE``."""
    if revision.phase is not RevisionPhase.FAILED:
        # The record has the phase Analysing until a replica observes the failure.
        return revision.phase is RevisionPhase.ANALYSING
    failed_at = revision.milestones.failed_at
    return failed_at is not None and now - failed_at < MAX_FAILURE_AGE
