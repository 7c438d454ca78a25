"""Decides whether an alert about the whole application counts against a revision.

A revision answers only for the requests that it has served (invariant 15). An alert that began before the first of them
is about other pods. It neither holds the revision nor rolls it back. The canary object notes such an alert, so that
people hear of it before the promotion.
"""

import datetime

from daemon.cluster.correlation.versions import workload_versions
from daemon.cluster.policy.bake_failures import is_page_after_promotion
from daemon.model.alert import Alert, LabelNames
from daemon.model.canary import NO_REVISION, AlertPause, Canary, CanaryPhase
from daemon.model.decision import CanarySnapshot, Decision, Reason, Verdict
from daemon.model.rollback import Rollback
from daemon.model.snapshot_parts import AlertEvidence
from daemon.traffic.controllers.kinds import controller_of


def check_had_requests(snapshot: CanarySnapshot, alert: Alert, evidence: AlertEvidence) -> Decision | None:
    """The decision to ignore an alert about the whole application, unless it began after the first request of the
    revision. None if the alert counts."""
    canary = snapshot.canary
    request = snapshot.request
    if canary is None or not evidence.is_about_application or canary.phase is CanaryPhase.FAILED:
        return None
    if request is not None and request.revision == canary.revision:
        return None  # its own rollback has ended its requests
    was_earlier = is_noted(canary, alert) and not alert.is_listed_late
    if not (was_earlier or _began_before_requests(snapshot, canary, alert)):
        return _check_stable_not_failing(snapshot, canary, alert)
    return Decision(
        Verdict.IGNORE,
        Reason.ALERT_OLDER_THAN_REVISION,
        f"{alert.name} is about the whole application, and fires since {alert.starts_at.isoformat()}, before the "
        f"requests of revision {canary.revision}",
    )


def _check_stable_not_failing(snapshot: CanarySnapshot, canary: Canary, alert: Alert) -> Decision | None:
    """The decision to ignore an alert whose rule already fires for the stable version, or None.

    The rule that has paged after a promotion can fire for further series, such as endpoints of the same outage.
    """
    firing = {(one.fingerprint, one.starts_at) for one in canary.noted_alerts}
    for record in filter(is_page_after_promotion, snapshot.records):
        first = record.alert
        if first is None or first.labels.get("alertname") != alert.name or not _is_stable(snapshot, canary, record):
            continue
        if (first.fingerprint, first.starts_at) in firing:
            return Decision(
                Verdict.IGNORE,
                Reason.ALERT_OLDER_THAN_REVISION,
                f"{alert.name} is about the whole application, and fires for the stable version since "
                f"{first.starts_at.isoformat()} (Rollback {record.name})",
            )
    return None


def _is_stable(snapshot: CanarySnapshot, canary: Canary, record: Rollback) -> bool:
    if canary.has_controller:
        return record.revision == canary.promoted_revision
    return record.version in workload_versions(snapshot.stable_workload, LabelNames())


def _began_before_requests(snapshot: CanarySnapshot, canary: Canary, alert: Alert) -> bool:
    """Whether the alert began before the revision's first request. If the time of that request is unknown, the start of
    the analysis counts."""
    traffic = snapshot.traffic
    has_served = traffic.has_had_weight or canary.status_weight or canary.abort_requested
    if canary.is_under_analysis and not has_served and _is_unreached(snapshot, canary):
        return True
    start = max(filter(None, (traffic.first_request_at, canary.analysis_started_at)), default=alert.began_at)
    return start - alert.began_at > datetime.timedelta(seconds=snapshot.limits.clock_tolerance)


def _is_unreached(snapshot: CanarySnapshot, canary: Canary) -> bool:
    """Whether no request of a user reaches the canary. For routes that Pullback cannot read, the weight that the
    controller reports counts."""
    reports_zero = controller_of(canary).reported_weight(canary) == 0
    if reports_zero and canary.ready_pod_count == 0:
        return not any(route.weight for route in snapshot.routes)
    # An A/B test of Flagger has requests at the weight 0. The preview of a blue-green release has none of users.
    has_weights = bool(canary.weight_steps) or canary.traffic is not None
    is_before_steps = reports_zero and has_weights and all(route.at_zero for route in snapshot.routes)
    return (snapshot.receives_no_traffic or is_before_steps) and not snapshot.opt_in_rules.get(canary.revision)


def is_noted(canary: Canary, alert: Alert) -> bool:
    return any((one.fingerprint, one.starts_at) == alert.key for one in canary.noted_alerts)


def build_note(alert: Alert) -> AlertPause:
    return AlertPause(
        alert.fingerprint, alert.starts_at, revision=NO_REVISION, alertname=alert.name, suppression=alert.suppression
    )
