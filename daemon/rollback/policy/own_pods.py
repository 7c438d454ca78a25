"""An alert is evidence about the pods that served the requests (invariants 4 and 15)."""

import datetime
import math

from daemon.cluster.correlation import drain_time as _drain_time
from daemon.cluster.correlation import versions
from daemon.model.alert import SILENCED, YIELDS_ANNOTATION, Alert
from daemon.model.canary import Canary, CanaryPhase
from daemon.model.decision import CanarySnapshot, Decision, Reason, Verdict, has_no_pods
from daemon.model.snapshot_parts import AlertEvidence
from daemon.model.verdict import can_hold
from daemon.rollback.policy import preconditions, succession
from daemon.util.parsing import formats

_RESOLVE_SECONDS = 120.0
"""From the end of the errors in the window until Alertmanager knows it: one scrape and one evaluation, at most a minute
each."""
LATE_ALERT = datetime.timedelta(seconds=_drain_time.LATE_SECONDS)


def check_way_back(snapshot: CanarySnapshot, alert: Alert, evidence: AlertEvidence) -> Decision | None:
    """Only evidence about its own pods stops a return to the last good version."""
    canary = snapshot.canary
    if canary is None or not canary.is_way_back:
        return None
    if _concerns_canary_pods(snapshot, evidence) and preconditions.check_alert_start(snapshot, alert) is None:
        return None
    return Decision(
        Verdict.IGNORE,
        Reason.REVERT_IN_PROGRESS,
        f"{canary.ref} returns to its last good version, and {alert.name} is no evidence about its pods",
    )


def check_has_run(snapshot: CanarySnapshot) -> Decision | None:
    """A revision that was deployed after a failure, and has got no request, has no part in that failure."""
    canary = snapshot.canary
    if canary is None or not snapshot.traffic.is_after_failure:
        return None
    # The deployment can have opened an opt-in rule again, which leads to no pods between two releases.
    is_idle = has_no_pods(snapshot.workload) and not any(route.has_weight for route in snapshot.routes)
    if not (is_idle or snapshot.receives_no_traffic):
        return None
    detail = f"phase {canary.phase} is that of an earlier revision, and revision {canary.revision} has had no request"
    return Decision(Verdict.IGNORE, Reason.NO_ACTIVE_CANARY, detail)


def check_has_served(snapshot: CanarySnapshot, alert: Alert) -> Decision | None:
    """Before the first request of a revision, an alert that does not name it can be about other pods.

    That is so while the revision has no pod, and while the requests of the release before it can raise an alert.
    """
    canary = snapshot.canary
    traffic = snapshot.traffic
    if canary is None or not canary.is_under_analysis or _names_revision(canary, alert):
        return None
    if traffic.has_had_weight or canary.status_weight or not snapshot.receives_no_traffic:
        return None
    if snapshot.request is not None and snapshot.request.revision == canary.revision:
        return None  # its own rollback has ended its traffic
    if canary.phase is CanaryPhase.WAITING and has_no_pods(snapshot.workload):
        why = "has no pod yet"
    elif canary.weight_steps and traffic.earlier_ended_at and alert.began_at < traffic.earlier_ended_at + LATE_ALERT:
        why = "has had no request, and the release before it has just ended"
    else:
        return None
    return Decision(Verdict.IGNORE, Reason.ALERT_OLDER_THAN_REVISION, f"revision {canary.revision} {why}")


def _names_revision(canary: Canary, alert: Alert) -> bool:
    """By its version, or by the hash of the pods of a Rollout."""
    return versions.names_version(alert) or (bool(canary.revision) and canary.revision in alert.labels.values())


def check_fix_had_requests(snapshot: CanarySnapshot, alert: Alert) -> Decision | None:
    """The errors of a rolled-back revision can raise a further alert after its fix is deployed.

    That alert is about the fix only if it names a version or the revision, or if it began after the first request of
    the fix and after the window that its rule states.
    """
    canary = snapshot.canary
    since = snapshot.traffic.started_at
    if canary is None or canary.phase is CanaryPhase.FAILED or _names_revision(canary, alert):
        return None
    is_known = any((one.fingerprint, one.starts_at) == alert.key for one in canary.alert_pauses)
    is_waiting = canary.is_under_analysis and snapshot.receives_no_traffic
    window = datetime.timedelta(seconds=_drain_time.read_stated(alert))
    if alert.began_at < since if since is not None else is_waiting or is_known:
        window = max(window, LATE_ALERT)
        why = f"and before revision {canary.revision} had any request"
    else:
        why = "whose errors were still in the window of the rule"
    if snapshot.request is not None and snapshot.request.revision == canary.revision:
        return None  # its own rollback has ended its traffic
    for record in snapshot.records:
        zeroed_at = record.timeline.zeroed_at
        is_earlier = succession.is_for_other_release(record, canary)
        if is_earlier and zeroed_at and not record.dry_run and zeroed_at < alert.began_at < zeroed_at + window:
            return Decision(
                Verdict.IGNORE,
                Reason.ALERT_OLDER_THAN_REVISION,
                f"firing since {alert.starts_at.isoformat()}, shortly after Rollback {record.name}, {why}",
            )
    return None


def check_doubt(snapshot: CanarySnapshot, alert: Alert, evidence: AlertEvidence) -> Decision | None:
    """An alert that names no canary can be another team's, or about a canary whose errors are still in its window."""
    canary = snapshot.canary
    other = evidence.other_rollback
    if canary is None or (snapshot.request and snapshot.request.revision == canary.revision):
        return None
    if evidence.other_owner:
        return Decision(Verdict.IGNORE, Reason.AMBIGUOUS, f"it can be another team's: it has {evidence.other_owner}")
    if other is None:
        return None
    window = _drain_time.estimate(alert)
    if not math.isfinite(window) and alert.began_at > other.zeroed_at:
        window = LATE_ALERT.total_seconds()  # so it has begun while no other canary had requests
    since = max(other.zeroed_at, snapshot.traffic.started_at or other.zeroed_at)
    has_drained = (snapshot.now - since).total_seconds() > window + alert.keep_firing_for + _RESOLVE_SECONDS
    if has_drained and not snapshot.receives_no_traffic:
        return None
    return Decision(
        Verdict.IGNORE,
        Reason.AMBIGUOUS,
        f"it can be about {other.canary}, which had requests until its rollback at {other.zeroed_at:%H:%M:%SZ}",
    )


def is_answered_by_strike(snapshot: CanarySnapshot, alert: Alert) -> bool:
    """Whether the errors of the last strike can keep one of Pullback's own alerts firing.

    They must not count twice. The alert holds the release meanwhile, and the detection judges the second chance.
    """
    canary = snapshot.canary
    drained_at = find_end_of_strike_errors(snapshot, alert)
    if canary is None or drained_at is None:
        return False
    if not (canary.is_under_analysis and can_hold(canary)) or canary.is_by_replicas:
        return False  # no revision is promoted under a critical alert (invariant 15)
    return snapshot.now <= drained_at


def check_strike_before_promotion(snapshot: CanarySnapshot, alert: Alert) -> Decision | None:
    """A short release reaches its promotion before the errors of its strike raise the alert. It is only noted."""
    due_at = find_end_of_strike_errors(snapshot, alert)
    if due_at is None or alert.began_at >= due_at:
        return None
    return Decision(
        Verdict.IGNORE,
        Reason.ALREADY_HANDLED,
        f"the window of {alert.name} still has the errors of the strike; it pages if it still fires at "
        f"{due_at:%H:%M:%SZ}",
    )


def find_end_of_strike_errors(snapshot: CanarySnapshot, alert: Alert) -> datetime.datetime | None:
    """When the errors of the last strike no longer explain the alert. None if it does not yield to a strike."""
    struck_at = snapshot.traffic.struck_at
    if struck_at is None or alert.annotations.get(YIELDS_ANNOTATION) != "true":
        return None
    return formats.add_seconds(struck_at, _drain_time.estimate_delay(alert) + _RESOLVE_SECONDS)


def check_earlier_harm(snapshot: CanarySnapshot, alert: Alert) -> Decision | None:
    """In a bake, an alert without a version can be about the harm that this release answers. It is only noted."""
    if snapshot.promotion.has_earlier_incident and not versions.names_version(alert):
        return Decision(Verdict.IGNORE, Reason.ALREADY_HANDLED, "the harm after the last rollback has an open incident")
    if (due_at := find_due_time(snapshot, alert)) is None:
        return None
    return Decision(
        Verdict.IGNORE,
        Reason.ALREADY_HANDLED,
        f"the requests have recovered, but the window of {alert.name} still has the errors from before this version; "
        f"it pages if it still fires at {due_at:%H:%M:%SZ}",
    )


def find_due_time(snapshot: CanarySnapshot, alert: Alert) -> datetime.datetime | None:
    """When the errors from before a repair no longer explain the alert. None if they cannot have raised it."""
    promotion = snapshot.promotion
    if promotion.at is None or not promotion.has_helped or versions.names_version(alert):
        return None
    window = _drain_time.estimate(alert)
    seconds = window if math.isfinite(window) else LATE_ALERT.total_seconds()
    due_at = formats.add_seconds(promotion.at, seconds + alert.keep_firing_for + _RESOLVE_SECONDS)
    return due_at if alert.began_at < due_at else None


def has_outlasted_earlier_pods(snapshot: CanarySnapshot, alert: Alert, evidence: AlertEvidence) -> bool:
    """Whether an alert about the canary pods still fires, although its window has only requests of this revision."""
    canary = snapshot.canary
    since = snapshot.traffic.started_at
    if canary is None or since is None or not evidence.is_current or not _concerns_canary_pods(snapshot, evidence):
        return False
    if alert.suppression == SILENCED:
        return False  # it can fire for stable until the fix is promoted, and a person knows of it
    if any(one.revision == canary.revision and one.is_finished for one in snapshot.records):
        return False  # a person can have released this revision in spite of the alert
    drain_time = _drain_time.estimate(alert) + alert.keep_firing_for
    return (snapshot.now - since).total_seconds() > drain_time + _RESOLVE_SECONDS


def _concerns_canary_pods(snapshot: CanarySnapshot, evidence: AlertEvidence) -> bool:
    return evidence.names_pods or (evidence.names_canary and not snapshot.receives_no_traffic)
