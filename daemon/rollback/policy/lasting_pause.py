"""Passes the pause of a critical alert from a rollback to its fix (invariant 15)."""

import datetime

from daemon.cluster.correlation import versions
from daemon.model.alert import Alert
from daemon.model.annotations import ALERT_PAUSE_PREFIX, MAX_ALERT_PAUSES, RESOLVED_ALERT_PREFIX, write_resolved
from daemon.model.canary import ANY_REVISION, AlertPause, Canary, CanaryPhase, ResolvedAlert
from daemon.model.decision import CanarySnapshot
from daemon.model.rollback import Rollback
from daemon.rollback.policy.own_pods import LATE_ALERT
from daemon.rollback.policy.resolved_alerts import KEEP_SECONDS
from daemon.traffic.controllers.kinds import controller_of

_RECOVERY_SECONDS = KEEP_SECONDS - 60


def recover(canary: Canary, record: Rollback, now: datetime.datetime) -> AlertPause | None:
    """The pause that a rollback leaves. The replica that has received the alert can stop before it has written it.

    The canary shows the end of an alert only for some minutes. After them, it is unknown whether the alert still fires.
    """
    alert = record.alert
    if alert is None or not record.is_in_force or versions.names_version(alert):
        return None
    is_known = any(one.fingerprint == alert.fingerprint for one in canary.alert_pauses)
    if is_known or (now - record.started_at).total_seconds() > _RECOVERY_SECONDS:
        return None
    name = alert.labels.get("alertname", "")
    return AlertPause(alert.fingerprint, alert.starts_at, ANY_REVISION, name, seen_at=record.started_at)


def find_after_failure(snapshot: CanarySnapshot, alert: Alert) -> AlertPause | None:
    """The pause of a critical alert that arrives when the controller has failed the revision already."""
    canary = snapshot.canary
    failed_at = snapshot.traffic.ended_at
    if canary is None or canary.phase is not CanaryPhase.FAILED or failed_at is None:
        return None
    if snapshot.dry_run or alert.is_drill or versions.names_version(alert):
        return None
    pause = AlertPause(alert.fingerprint, alert.starts_at, ANY_REVISION, alert.name, seen_at=snapshot.now)
    if len(canary.alert_pauses) >= MAX_ALERT_PAUSES and pause not in canary.alert_pauses:
        return None
    has_ended = alert.key in snapshot.alerts.resolved or canary.has_resolved(pause)
    return None if has_ended or alert.began_at > failed_at + LATE_ALERT else pause


def end_by_hand(canary: Canary, now: datetime.datetime) -> dict[str, str | None]:
    """The annotations that end all pauses by alerts. A stored end keeps the same alert from pausing again."""
    newest_first = sorted(canary.resolved_alerts, key=lambda end: end.resolved_at, reverse=True)
    room = max(0, MAX_ALERT_PAUSES - len(canary.alert_pauses))  # the size of annotations is limited
    changes: dict[str, str | None] = {RESOLVED_ALERT_PREFIX + end.fingerprint: None for end in newest_first[room:]}
    for pause in canary.alert_pauses:
        changes[ALERT_PAUSE_PREFIX + pause.fingerprint] = None
        is_holding = pause.revision in {ANY_REVISION, canary.revision}
        if is_holding or not controller_of(canary).traits.uses_gates:
            changes |= write_resolved(ResolvedAlert(pause.fingerprint, pause.starts_at, now, is_resumed=is_holding))
    return changes
