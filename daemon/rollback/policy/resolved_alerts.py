"""Stores the end of an alert on the canary object, so that no pause outlives its alert.

The replica that receives the end cannot know all pauses. Another replica writes that of a critical alert only after the
proof, a write can be slow, and a watch can be late. Every replica removes a pause whose end is stored.
"""

from daemon.model.alert import Alert, AlertAction, PolicyRule
from daemon.model.annotations import MAX_RESOLVED_ALERTS
from daemon.model.canary import AlertPause, CanaryPhase, ResolvedAlert
from daemon.model.decision import CanarySnapshot, Decision, Verdict
from daemon.model.route import is_last_writer
from daemon.model.steps import ForgetResolvedAlerts, RemoveAlertPause, Step

KEEP_SECONDS = 300.0
"""How long the end of an alert stays stored: longer than a write can be on its way, and than a replica can act on an
outdated cache."""
_KEEP_RESUMED_SECONDS = 30 * 86400.0
"""How long the end stays stored if a person has ended the pause. Without a webhook, nothing reports the end of such an
alert."""


def plan_resolution(
    snapshot: CanarySnapshot, alert: Alert, rule: PolicyRule, decision: Decision
) -> RemoveAlertPause | None:
    """The write that the answer to a resolved alert waits for. ``None`` if the alert cannot have a pause."""
    canary = snapshot.canary
    if canary is None:
        return None

    pauses = (alert.fingerprint,) if decision.verdict is Verdict.RESUME else ()
    has_rollback = snapshot.request is not None or any(one.revision == canary.revision for one in snapshot.records)
    # With a late watch of the records, only the canary, its routes or the pause show the rollback.
    ended_at = snapshot.traffic.ended_at
    has_lost_traffic = ended_at is not None and (snapshot.now - ended_at).total_seconds() < KEEP_SECONDS
    has_rollback = has_rollback or canary.phase is CanaryPhase.FAILED or is_last_writer(snapshot.routes)
    has_rollback = has_rollback or (rule.action is AlertAction.ROLLBACK and (has_lost_traffic or bool(pauses)))
    can_be_paused = (canary.is_under_analysis or has_rollback) and rule.action is not AlertAction.IGNORE

    # A late end of an earlier alert must not replace the entry of a person.
    is_stored = canary.has_resolved(AlertPause(*alert.key, canary.revision, alert.name))
    is_full = sum(not end.is_resumed for end in canary.resolved_alerts) >= MAX_RESOLVED_ALERTS
    if can_be_paused and not (snapshot.dry_run or alert.is_drill or is_stored or is_full):
        return RemoveAlertPause(canary.ref, pauses, ResolvedAlert(alert.fingerprint, alert.starts_at, snapshot.now))
    return RemoveAlertPause(canary.ref, pauses) if pauses else None


def plan_expiry(snapshot: CanarySnapshot) -> tuple[Step, ...]:
    """Plans the removal of the stored ends that have expired. An end stays for as long as a pause that it has ended."""
    canary = snapshot.canary
    if canary is None:
        return ()
    old = (one for one in canary.resolved_alerts if not _seconds_left(snapshot, one))
    expired = tuple(one.fingerprint for one in old if not any(map(one.ends, canary.alert_pauses)))
    return (ForgetResolvedAlerts(canary.ref, expired),) if expired else ()


def expiry_delay(snapshot: CanarySnapshot) -> float | None:
    """Seconds until ``plan_expiry`` has a step. The entry of a person waits for a pass that has another cause."""
    stored = snapshot.canary.resolved_alerts if snapshot.canary is not None else ()
    return min((_seconds_left(snapshot, end) for end in stored if not end.is_resumed), default=None)


def _seconds_left(snapshot: CanarySnapshot, resolved: ResolvedAlert) -> float:
    """Seconds until a stored end expires. A time far in the future counts as expired, too."""
    lifetime = _KEEP_RESUMED_SECONDS if resolved.is_resumed else KEEP_SECONDS
    return max(0.0, lifetime - abs((snapshot.now - resolved.resolved_at).total_seconds()))
