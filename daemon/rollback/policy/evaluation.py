"""Evaluates alerts, rollbacks, and revisions that a controller has failed. The first unmet precondition decides."""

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


def evaluate_alert(
    snapshot: CanarySnapshot, alert: Alert, rule: PolicyRule, labels: LabelNames, evidence: AlertEvidence
) -> Decision:
    """What to do about one alert of this canary.

    Alerts can arrive in any order and more than once. The order does not change whether a rollback starts.
    """
    decision = _evaluate_by_rule(snapshot, alert, rule=rule, labels=labels, evidence=evidence)
    if alert.suppression:
        decision = suppressed_alerts.soften(snapshot, alert, rule, decision)
    elif decision.reason is Reason.ALERT_FIRES and own_pods.is_answered_by_strike(snapshot, alert):
        decision = _evaluate_pause(snapshot, alert)
    elif decision.reason in {Reason.PROMOTION_IN_PROGRESS, Reason.ALERT_AFTER_PROMOTION}:
        decision = own_pods.check_strike_before_promotion(snapshot, alert) or decision
    canary = snapshot.canary
    if decision.verdict is Verdict.PAUSE and canary and canary.has_resumed(build_pause(canary, alert, decision)):
        return Decision(Verdict.IGNORE, Reason.ALERT_RESUMED, f"a person has ended the pause by {alert.name}")
    return decision


def _evaluate_by_rule(
    snapshot: CanarySnapshot, alert: Alert, rule: PolicyRule, labels: LabelNames, evidence: AlertEvidence
) -> Decision:
    if rule.action is AlertAction.IGNORE:
        return Decision(Verdict.IGNORE, Reason.POLICY_IGNORES, str(rule))
    if not alert.firing:
        return _evaluate_resolved(snapshot, alert, rule)
    if alert.is_drill:
        return _evaluate_drill(snapshot, alert, rule, labels)
    if rule.action is AlertAction.ROLLBACK and snapshot.promotion.bake_ends_at is not None and not evidence.other_owner:
        return _evaluate_after_promotion(snapshot, alert, labels)
    is_interrupted = rule.action is AlertAction.ROLLBACK and preconditions.is_zero_without_record(snapshot, alert)
    has_outlasted = own_pods.has_outlasted_earlier_pods(snapshot, alert, evidence)
    inactive = (
        (None if is_interrupted else preconditions.check_canary_active(snapshot))
        or own_pods.check_has_run(snapshot)
        or preconditions.check_no_revert(snapshot)
        or own_pods.check_way_back(snapshot, alert, evidence)
    )
    if not (inactive or is_interrupted) and (
        earlier := application_alerts.check_had_requests(snapshot, alert, evidence)
    ):
        return preconditions.check_alert_version(snapshot, alert, labels) or earlier
    can_wait = rule.action is AlertAction.ROLLBACK and not is_interrupted
    failed = (
        inactive
        or (None if has_outlasted else preconditions.check_alert_start(snapshot, alert))
        or preconditions.check_alert_version(snapshot, alert, labels)
        or (None if has_outlasted else preconditions.check_alert_not_handled(snapshot, alert))
        or (None if has_outlasted or is_interrupted else own_pods.check_fix_had_requests(snapshot, alert))
        or (own_pods.check_has_served(snapshot, alert) if can_wait else None)
        or (own_pods.check_doubt(snapshot, alert, evidence) if can_wait else None)
    )
    if failed is not None:
        can_hold = rule.action is AlertAction.ROLLBACK and not (inactive and evidence.is_about_application)
        return _evaluate_earlier(snapshot, alert, labels, failed) if can_hold else failed
    return _evaluate_pause(snapshot, alert) if rule.action is AlertAction.PAUSE else _evaluate_rollback(snapshot, alert)


def evaluate_without_canary(alert: Alert, rule: PolicyRule, reason: Reason, detail: str) -> Decision:
    """``reason`` and ``detail`` say why no canary matches."""
    is_page = reason is Reason.ROUTE_UNREADABLE and would_roll_back(alert, rule)
    return Decision(Verdict.ESCALATE if is_page else Verdict.IGNORE, reason, detail)


def would_roll_back(alert: Alert, rule: PolicyRule | None) -> bool:
    """A real canary, if the alert matched one."""
    return rule is not None and rule.action is AlertAction.ROLLBACK and not (alert.suppression or alert.is_drill)


def _evaluate_earlier(snapshot: CanarySnapshot, alert: Alert, labels: LabelNames, failed: Decision) -> Decision:
    """An alert that can be about other pods does not roll this revision back, but stops its traffic increase."""
    if failed.reason is Reason.NO_ACTIVE_CANARY and lasting_pause.find_after_failure(snapshot, alert) is not None:
        return Decision(failed.verdict, failed.reason, f"{failed.detail}; it holds the next revision while it fires")
    if failed.reason not in {Reason.ALERT_OLDER_THAN_REVISION, Reason.ALREADY_HANDLED, Reason.AMBIGUOUS}:
        return failed
    is_other_version = preconditions.check_alert_version(snapshot, alert, labels) is not None
    if is_other_version or snapshot.is_by_replicas or snapshot.dry_run or alert.key in snapshot.alerts.resolved:
        return failed
    return Decision(Verdict.PAUSE, failed.reason, f"{failed.detail}; no traffic increase while it fires")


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
    return None if pause.revision not in {ANY_REVISION, NO_REVISION} or pause in canary.alert_pauses else pause


def build_ignored_pause(
    snapshot: CanarySnapshot, alert: Alert, decision: Decision, evidence: AlertEvidence
) -> AlertPause | None:
    """The pause or the note that a critical alert leaves although it changes nothing now."""
    if alert.suppression:
        is_noted = decision.reason is Reason.ALERT_OLDER_THAN_REVISION and not snapshot.dry_run
        return application_alerts.build_note(alert) if is_noted else None
    if decision.reason is Reason.NO_ACTIVE_CANARY:
        pause = lasting_pause.find_after_failure(snapshot, alert)
        return application_alerts.build_note(alert) if pause and evidence.is_about_application else pause
    is_earlier = decision.reason is Reason.ALERT_OLDER_THAN_REVISION and evidence.is_about_application
    is_further = decision.reason is Reason.ALREADY_HANDLED and snapshot.promotion.bake_ends_at is not None
    is_real = not (snapshot.dry_run or alert.is_drill or alert.key in snapshot.alerts.resolved)
    if is_real and decision == own_pods.check_strike_before_promotion(snapshot, alert):
        due_at = own_pods.find_end_of_strike_errors(snapshot, alert)
        return dataclasses.replace(application_alerts.build_note(alert), due_at=due_at)
    if not ((is_earlier or is_further) and is_real):
        return None
    is_late = decision == own_pods.check_earlier_harm(snapshot, alert)
    due_at = own_pods.find_due_time(snapshot, alert) if is_late else None
    return dataclasses.replace(application_alerts.build_note(alert), due_at=due_at)


def find_resolved_pauses(snapshot: CanarySnapshot) -> tuple[str, ...]:
    """The fingerprints of pauses whose alert is resolved and has not fired again."""
    firing = {pause.fingerprint for pause in snapshot.alerts.pending_pauses}
    latest_starts = dict(sorted(key for key in snapshot.alerts.resolved if key[0] not in firing))
    return tuple(
        pause.fingerprint
        for pause in (snapshot.canary.alert_pauses if snapshot.canary else ())
        if pause.fingerprint in latest_starts and pause.starts_at <= latest_starts[pause.fingerprint]
    )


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
    is_own_rollback = snapshot.request is None or snapshot.request.is_drill
    if decision.verdict is Verdict.ESCALATE or (decision.reason is Reason.ALREADY_ROLLING_BACK and not is_own_rollback):
        return Decision(Verdict.IGNORE, decision.reason, decision.detail)
    return decision


def _evaluate_after_promotion(snapshot: CanarySnapshot, alert: Alert, labels: LabelNames) -> Decision:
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
    """The only place in which an alert starts a rollback."""
    remarks = preconditions.describe_unwritable_routes(snapshot), preconditions.describe_ended_pause(snapshot)
    detail = "; ".join(filter(None, (f"{alert.name} fires", *remarks)))
    return (
        preconditions.check_no_promotion(snapshot)
        or preconditions.check_stable_ready(snapshot)
        or preconditions.check_not_rolling_back(snapshot)
        or Decision(Verdict.ROLL_BACK, Reason.ALERT_FIRES, detail)
    )


def _evaluate_pause(snapshot: CanarySnapshot, alert: Alert) -> Decision:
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
    pauses = snapshot.canary.alert_pauses if snapshot.canary else ()
    if any(pause.fingerprint == alert.fingerprint and pause.starts_at <= alert.starts_at for pause in pauses):
        return Decision(Verdict.RESUME, Reason.ALERT_RESOLVED, f"{alert.name} is resolved")
    if rule.action is AlertAction.ROLLBACK:
        return Decision(Verdict.IGNORE, Reason.RESOLVED_KEEPS_ROLLBACK, "the end of an alert does not end a rollback")
    return Decision(Verdict.IGNORE, Reason.NOTHING_TO_RESUME, "the alert does not pause this canary")


def evaluate_request(snapshot: CanarySnapshot) -> Decision:
    """Whether a requested rollback can start."""
    request = snapshot.request
    return (
        preconditions.check_not_released(snapshot)
        or preconditions.check_same_revision(snapshot)
        or preconditions.check_no_promotion(snapshot)
        or preconditions.check_stable_ready(snapshot)
        or (None if preconditions.has_request_taken_effect(snapshot) else preconditions.check_canary_active(snapshot))
        or preconditions.check_not_dry_run(snapshot)
        or Decision(Verdict.ROLL_BACK, _request_reason(request), request.reason if request else "")
    )


_REASONS = {Trigger.CRITERIA: Reason.CHECK_FAILED, Trigger.DETECTION: Reason.CANARY_IS_WORSE}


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
#
# Only a revision whose analysis Pullback has recorded counts, because earlier failures are history. Failures that are
# older than `MAX_FAILURE_AGE` do not count either, because their rollback records may have been deleted.

MAX_FAILURE_AGE = datetime.timedelta(hours=1)
_CLOCK_TOLERANCE = datetime.timedelta(seconds=5)
"""Maximum difference between the clocks of the controller and of Pullback."""


def has_unrecorded_failure(
    canary: Canary, revisions: Iterable[CanaryRevision], rollbacks: Iterable[Rollback], now: datetime.datetime
) -> bool:
    """Whether the controller has failed the present revision, and no rollback of this analysis exists."""
    if canary.deleting or not controller_of(canary).has_failed(canary):
        return False
    revisions = tuple(revisions)
    revision = next((one for one in revisions if one.revision == canary.revision and one.attempt), None)
    if not canary.revision or revision is None or is_back_at_stable(canary, revisions):
        return False
    if revision.started_at is None or not _has_failed_recently(revision, now):
        return False
    since = revision.started_at - _CLOCK_TOLERANCE
    # The record of a person has no revision until its first status is written.
    return not any(one.revision in {canary.revision, ""} and one.started_at >= since for one in rollbacks)


def _has_failed_recently(revision: CanaryRevision, now: datetime.datetime) -> bool:
    """The record has the phase ``Analysing`` until a replica observes the failure."""
    if revision.phase is not RevisionPhase.FAILED:
        return revision.phase is RevisionPhase.ANALYSING
    failed_at = revision.milestones.failed_at
    return failed_at is not None and now - failed_at < MAX_FAILURE_AGE
