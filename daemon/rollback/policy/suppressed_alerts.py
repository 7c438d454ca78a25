"""Decides what a silenced or inhibited alert does. Both say "do not notify", and neither says that the canary is well.

So an alert that would roll the canary back holds its release instead, which pages nobody and which a person can end.
The exception is a silenced alert from before the revision, which can be its fix (invariant 15). But an alert that has
held a canary under its silence also holds the next one, whose requests can be what keeps it firing.
"""

from daemon.model.alert import INHIBITED, Alert, AlertAction, PolicyRule
from daemon.model.decision import CanarySnapshot, Decision, Reason, Verdict


def soften(snapshot: CanarySnapshot, alert: Alert, rule: PolicyRule, decision: Decision) -> Decision:
    """The decision about a suppressed alert. ``decision`` is what the alert would cause if Alertmanager did not
    suppress it."""
    if decision.verdict is Verdict.IGNORE:
        return decision
    if decision.verdict is Verdict.PAUSE and alert.suppression == INHIBITED:
        return decision  # no person has judged this alert, and the one that inhibits it can be a neighbor's

    canary = snapshot.canary
    detail = f"{alert.name} fires, but is {alert.suppression}"
    has_weight_to_hold = canary is not None and canary.is_under_analysis and not canary.is_by_replicas
    if rule.action is not AlertAction.ROLLBACK or snapshot.dry_run or not has_weight_to_hold:
        return Decision(Verdict.IGNORE, Reason.ALERT_SUPPRESSED, detail)

    if (
        decision.verdict is Verdict.PAUSE
        and decision.reason is not Reason.AMBIGUOUS
        and not _holds_already(snapshot, alert)
    ):
        return Decision(Verdict.IGNORE, Reason.ALERT_OLDER_THAN_REVISION, f"{detail}, and is older than this revision")
    if decision.verdict is Verdict.PAUSE or decision.reason in {Reason.ALERT_FIRES, Reason.STABLE_NOT_READY}:
        return Decision(Verdict.PAUSE, Reason.ALERT_SUPPRESSED, f"{detail}; no traffic increase while it fires")
    return Decision(Verdict.IGNORE, Reason.ALERT_SUPPRESSED, detail)


def _holds_already(snapshot: CanarySnapshot, alert: Alert) -> bool:
    """Whether the alert already holds the canary under its present suppression. A hold from before the silence does not
    count: a person can have silenced the alert to let its fix pass."""
    pauses = snapshot.canary.active_alert_pauses if snapshot.canary is not None else ()
    own = (pause for pause in pauses if (pause.fingerprint, pause.starts_at) == alert.key)
    return any(pause.suppression == alert.suppression for pause in own)
