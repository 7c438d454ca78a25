"""Alerts that fire, and have started no rollback."""

from collections.abc import Iterator

from daemon.cluster.correlation import missed_alerts
from daemon.model.account import Advice
from daemon.model.decision import Reason
from daemon.model.revision import EntryKind, MissedAlert
from daemon.oncall.accounts import alert_holds
from daemon.oncall.accounts.alerts import describe_missed
from daemon.oncall.status.policy.canary_health import HealthState
from daemon.oncall.status.policy.causes.finding import Finding, tell
from daemon.oncall.status.policy.status_facts import StatusFacts


def find_missed_alert(facts: StatusFacts) -> Iterator[Finding]:
    canary = facts.canary
    missed = next((alert for alert in _list_missed(facts) if alert.reason != Reason.NAME_NOT_POLLED), None)
    if missed is not None:
        # An alert that can be another cluster's comes after what is known of this canary.
        is_remark = missed.reason == Reason.POLICY_IGNORES and (canary.active_alert_pauses or canary.is_held)
        yield Finding(None if is_remark else HealthState.ACTION_REQUIRED, describe_missed(missed, canary), missed.at)


def find_left_out_alert(facts: StatusFacts) -> Iterator[Finding]:
    """Finds the alerts that name the canary, but that Pullback does not act on. The release goes on."""
    by_name = {alert.alertname: alert for alert in _list_missed(facts) if alert.reason == Reason.NAME_NOT_POLLED}
    for missed in by_name.values():
        yield Finding(HealthState.PROGRESSING, describe_missed(missed, facts.canary), missed.at)


def _list_missed(facts: StatusFacts) -> list[MissedAlert]:
    records = facts.revisions if facts.is_running else ()
    return [*missed_alerts.find_open(record, facts.canary) for record in records]


def find_alert_hold(facts: StatusFacts) -> Iterator[Finding]:
    if facts.is_running and (alerts := facts.canary.active_alert_pauses):
        received_at = facts.find_entry_time(EntryKind.ALERT, [f"{alert.fingerprint} True " for alert in alerts])
        since = received_at or min(alert.starts_at for alert in alerts)
        yield Finding(HealthState.BLOCKED, alert_holds.describe(alerts, facts.canary, facts.weight), since)


def find_older_alert(facts: StatusFacts) -> Iterator[Finding]:
    """Finds an alert that began before this version or has not been seen to end. Near the promotion, a page tells of
    it."""
    if facts.has_failed or "firing-alerts" in facts.pages:
        return
    suppressed = facts.canary.suppressed_notes if facts.is_running else ()
    missed = (*missed_alerts.find_lasting(record, facts.canary) for record in facts.revisions)
    noted = {alert.alertname for alert in (*facts.canary.noted_alerts, *suppressed)}
    names = sorted(noted.union(alert.alertname for alert in missed if not facts.is_running))
    if not names:
        return
    if facts.is_running:
        why = f"{', '.join(names)} began before this version had requests, and does not hold it."
    else:
        why = " ".join(f"Pullback has not seen the alert {name} end." for name in names)
    yield Finding(None, tell(why, Advice(f"Check whether {names[0]} still fires, and why.")))
