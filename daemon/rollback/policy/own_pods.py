"""Decides whether an alert is about the pods of the present revision (invariants 4 and 15).

- An alert is evidence about the pods that served the requests.
- The rule of an alert looks back over a *window*, so errors can raise it or keep it firing after they have ended.
- Such errors can be those of an earlier revision, of another canary, or of a *burst*.
- A burst is errors that the detection has dealt with: it has given a strike, or has seen them pass.
- Errors explain an alert until they have left its window, and for ``_RESOLVE_SECONDS`` more.
- The examples below are for rules without ``keep_firing_for``.
- Each ``check_`` function returns the decision to ignore the alert, or ``None`` if it has no objection.
"""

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
"""The time until Alertmanager knows that the errors have left the window: one scrape and one evaluation, at most a
minute each."""
LATE_ALERT = datetime.timedelta(seconds=_drain_time.LATE_SECONDS)
"""For this time after the last failed request, an alert can still begin to fire."""


def check_way_back(snapshot: CanarySnapshot, alert: Alert, evidence: AlertEvidence) -> Decision | None:
    """Only evidence about its own pods stops a return to the last good version."""
    canary = snapshot.canary
    if canary is None or not canary.is_way_back:
        return None

    is_about_own_pods = (
        _concerns_canary_pods(snapshot, evidence) and preconditions.check_alert_start(snapshot, alert) is None
    )
    if is_about_own_pods:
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

    That is so while the revision has no pod, and while the requests of the release before it can raise an alert. If
    that release ended at 12:00, an alert that began at 12:04 can be about it, and one that began at 12:06 cannot.
    """
    canary = snapshot.canary
    if canary is None or not canary.is_under_analysis or _names_revision(canary, alert):
        return None

    has_served = snapshot.traffic.has_had_weight or canary.status_weight or not snapshot.receives_no_traffic
    if has_served:
        return None
    if _has_own_rollback(snapshot, canary):
        return None  # its own rollback has ended its traffic

    earlier_ended_at = snapshot.traffic.earlier_ended_at
    if canary.phase is CanaryPhase.WAITING and has_no_pods(snapshot.workload):
        why = "has no pod yet"
    elif canary.weight_steps and earlier_ended_at and alert.began_at < earlier_ended_at + LATE_ALERT:
        why = "has had no request, and the release before it has just ended"
    else:
        return None
    return Decision(Verdict.IGNORE, Reason.ALERT_OLDER_THAN_REVISION, f"revision {canary.revision} {why}")


def _names_revision(canary: Canary, alert: Alert) -> bool:
    """Whether the alert names a version, or names this revision by the hash of the pods of a Rollout."""
    return versions.names_version(alert) or (bool(canary.revision) and canary.revision in alert.labels.values())


def _has_own_rollback(snapshot: CanarySnapshot, canary: Canary) -> bool:
    """Whether the active rollback is that of the canary's present revision."""
    return snapshot.request is not None and snapshot.request.revision == canary.revision


def check_fix_had_requests(snapshot: CanarySnapshot, alert: Alert) -> Decision | None:
    """The errors of a rolled-back revision can raise a further alert after its fix is deployed.

    That alert is about the fix only if it names a version or the revision, or if it began after the first request of
    the fix and after the window that its rule states. If it began before the first request, that window is at least
    ``LATE_ALERT``.

    Example: the rollback reaches 0% at second 0, and the rule states a window of 90 seconds.

    - The fix has requests from second 20. An alert that began at second 89 is ignored, and one from second 91 passes.
    - The fix has no request yet. An alert that began at second 299 is ignored, and one from second 301 passes.
    """
    canary = snapshot.canary
    if canary is None or canary.phase is CanaryPhase.FAILED or _names_revision(canary, alert):
        return None
    if _has_own_rollback(snapshot, canary):
        return None  # its own rollback has ended its traffic

    window = datetime.timedelta(seconds=_drain_time.read_stated(alert))
    if _began_before_first_request(snapshot, canary, alert):
        window = max(window, LATE_ALERT)
        why = f"and before revision {canary.revision} had any request"
    else:
        why = "whose errors were still in the window of the rule"

    for record in snapshot.records:
        zeroed_at = record.timeline.zeroed_at
        if zeroed_at is None or record.dry_run or not succession.is_for_other_release(record, canary):
            continue
        if zeroed_at < alert.began_at < zeroed_at + window:
            return Decision(
                Verdict.IGNORE,
                Reason.ALERT_OLDER_THAN_REVISION,
                f"firing since {alert.starts_at.isoformat()}, shortly after Rollback {record.name}, {why}",
            )
    return None


def _began_before_first_request(snapshot: CanarySnapshot, canary: Canary, alert: Alert) -> bool:
    """Whether the alert began before the revision had requests.

    Without a recorded start of the requests, that is so if the revision still waits for them, or if the canary object
    has an entry for this alert already.
    """
    requests_since = snapshot.traffic.started_at
    if requests_since is not None:
        return alert.began_at < requests_since
    if canary.is_under_analysis and snapshot.receives_no_traffic:
        return True
    return any((pause.fingerprint, pause.starts_at) == alert.key for pause in canary.alert_pauses)


def check_doubt(snapshot: CanarySnapshot, alert: Alert, evidence: AlertEvidence) -> Decision | None:
    """An alert that names no canary can be another team's, or about a canary whose errors are still in its window."""
    canary = snapshot.canary
    if canary is None or _has_own_rollback(snapshot, canary):
        return None
    if evidence.other_owner:
        return Decision(Verdict.IGNORE, Reason.AMBIGUOUS, f"it can be another team's: it has {evidence.other_owner}")

    other = evidence.other_rollback
    if other is None:
        return None
    if _has_outlasted_other_canary(snapshot, alert, other.zeroed_at) and not snapshot.receives_no_traffic:
        return None
    return Decision(
        Verdict.IGNORE,
        Reason.AMBIGUOUS,
        f"it can be about {other.canary}, which had requests until its rollback at {other.zeroed_at:%H:%M:%SZ}",
    )


def _has_outlasted_other_canary(snapshot: CanarySnapshot, alert: Alert, other_zeroed_at: datetime.datetime) -> bool:
    """Whether the errors of another canary, which was rolled back, can no longer keep the alert firing.

    The time runs from that rollback, or from the start of this canary's requests if that is later. With a rollback at
    12:00 and a window of 5 minutes, it ends at 12:07. If this canary has had requests only since 12:03, it ends at
    12:10.
    """
    window = _drain_time.estimate(alert)
    if not math.isfinite(window) and alert.began_at > other_zeroed_at:
        window = LATE_ALERT.total_seconds()  # so it has begun while no other canary had requests

    since = max(other_zeroed_at, snapshot.traffic.started_at or other_zeroed_at)
    return (snapshot.now - since).total_seconds() > window + alert.keep_firing_for + _RESOLVE_SECONDS


def is_explained_by_burst(snapshot: CanarySnapshot, alert: Alert) -> bool:
    """Whether the errors of the last burst can keep one of Pullback's own alerts firing.

    They must not count twice. The alert holds the release meanwhile, and the detection judges later requests.
    """
    canary = snapshot.canary
    errors_end_at = find_end_of_burst_errors(snapshot, alert)
    if canary is None or errors_end_at is None:
        return False

    can_be_held = canary.is_under_analysis and can_hold(canary) and not canary.is_by_replicas
    if not can_be_held:
        return False  # no revision is promoted under a critical alert (invariant 15)
    return snapshot.now <= errors_end_at


def check_burst_before_promotion(snapshot: CanarySnapshot, alert: Alert) -> Decision | None:
    """An alert that the errors of a burst explain is only noted during and after the promotion.

    A short release reaches its promotion before those errors raise the alert.
    """
    due_at = find_end_of_burst_errors(snapshot, alert)
    if due_at is None or alert.began_at >= due_at:
        return None
    return Decision(
        Verdict.IGNORE,
        Reason.ALREADY_HANDLED,
        f"the window of {alert.name} still has a burst of errors from before the promotion; "
        f"it pages if it still fires at {due_at:%H:%M:%SZ}",
    )


def find_end_of_burst_errors(snapshot: CanarySnapshot, alert: Alert) -> datetime.datetime | None:
    """When the errors of the last burst no longer explain the alert. None if it does not yield to a burst.

    With a burst at 12:00:00 and a rule that states a window of 90 seconds, the time is 12:03:30.
    """
    burst_at = snapshot.traffic.burst_at
    if burst_at is None or alert.annotations.get(YIELDS_ANNOTATION) != "true":
        return None
    return formats.add_seconds(burst_at, _drain_time.estimate_delay(alert) + _RESOLVE_SECONDS)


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
    """When the errors from before a repair no longer explain the alert. None if they cannot have raised it.

    A repair is a promoted release after which the requests have recovered. With a promotion at 12:00 and a window of
    10 minutes, the time is 12:12. An unknown window counts as ``LATE_ALERT``, which gives 12:07.
    """
    promotion = snapshot.promotion
    if promotion.at is None or not promotion.has_helped or versions.names_version(alert):
        return None

    window = _drain_time.estimate(alert)
    if not math.isfinite(window):
        window = LATE_ALERT.total_seconds()
    due_at = formats.add_seconds(promotion.at, window + alert.keep_firing_for + _RESOLVE_SECONDS)
    return due_at if alert.began_at < due_at else None


def has_outlasted_earlier_pods(snapshot: CanarySnapshot, alert: Alert, evidence: AlertEvidence) -> bool:
    """Whether an alert about the canary pods still fires, although its window has only requests of this revision.

    With a window of 5 minutes and requests since 12:00, that is so after 12:07, however old the alert is.
    """
    canary = snapshot.canary
    requests_since = snapshot.traffic.started_at
    if canary is None or requests_since is None:
        return False
    if not evidence.is_current or not _concerns_canary_pods(snapshot, evidence):
        return False
    if alert.suppression == SILENCED:
        return False  # it can fire for stable until the fix is promoted, and a person knows of it
    if any(record.revision == canary.revision and record.is_finished for record in snapshot.records):
        return False  # a person can have released this revision in spite of the alert

    drain_time = _drain_time.estimate(alert) + alert.keep_firing_for
    return (snapshot.now - requests_since).total_seconds() > drain_time + _RESOLVE_SECONDS


def _concerns_canary_pods(snapshot: CanarySnapshot, evidence: AlertEvidence) -> bool:
    """Whether the alert names the canary's pods, or names the canary while that gets requests."""
    return evidence.names_pods or (evidence.names_canary and not snapshot.receives_no_traffic)
