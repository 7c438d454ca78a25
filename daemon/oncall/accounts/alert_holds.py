"""The account of a release that alerts hold."""

from collections.abc import Sequence

from daemon.model.account import Account, Advice
from daemon.model.canary import ANY_REVISION, AlertPause, Canary
from daemon.model.verdict import can_hold
from daemon.oncall.accounts import advice
from daemon.rollback.policy.messages import pullback_command
from daemon.traffic.controllers.kinds import controller_of
from daemon.util.parsing.text import quote_line

LOST_PAUSE = "The Rollout waits in no pause step, and spec.paused is not set, so the weight can rise."
_EARLIER_ALERT = "The alert can be about other pods. Wait for its end, or roll back if this version fails too."
_AT_ZERO = "Wait for the end of the alert. If this version is its fix, or the alert is harmless, end its hold now."
_MAX_QUOTES = 3
_MAX_QUOTE_LENGTH = 200


def has_lost_pause(canary: Canary) -> bool:
    """Whether nothing can stop a Rollout that is under analysis.

    A Rollout without a pause step needs ``spec.paused``. Argo CD and Flux restore that field if Git states it.
    """
    controller = controller_of(canary)
    return canary.is_under_analysis and not (controller.traits.uses_gates or controller.can_stop(canary))


def describe(alerts: Sequence[AlertPause], canary: Canary, weight: float | None) -> Account:
    names = ", ".join(sorted({alert.alertname for alert in alerts}))
    gap = _explain_gap(canary)
    share = f", and {weight:g}% of the requests go to the canary" if weight else ""
    return Account(
        f"{canary.ref}: {names} {'cannot hold' if gap else 'holds'} the release",
        f"{names} {_describe_sighting(alerts)}{share}.",
        " ".join((*_quote(alerts), *_explain_suppressions(alerts), gap or "The weight does not rise.")),
        _advise(alerts, canary, weight, is_held=not gap),
        affects_users=bool(weight),
    )


def _advise(alerts: Sequence[AlertPause], canary: Canary, weight: float | None, *, is_held: bool) -> tuple[Advice, ...]:
    resume = pullback_command("resume", canary.ref, "--alerts")
    if not weight:
        return (Advice(_AT_ZERO, resume),)
    is_earlier = is_held and all(alert.revision == ANY_REVISION for alert in alerts)
    return (
        advice.roll_back(canary.ref, _EARLIER_ALERT if is_earlier else advice.IF_HARMFUL),
        Advice("If the alert has ended or is harmless, let the release continue.", resume),
    )


def _quote(alerts: Sequence[AlertPause]) -> list[str]:
    """Quotes one summary for each rule, because the alerts of a rule differ only in their labels."""
    summaries = {alert.alertname: quote_line(alert.summary, _MAX_QUOTE_LENGTH) for alert in alerts if alert.summary}
    return [f'{name} says: "{summary}".' for name, summary in sorted(summaries.items())[:_MAX_QUOTES]]


def _describe_sighting(alerts: Sequence[AlertPause]) -> str:
    """Says when Pullback last saw the alerts. It knows no more, because Alertmanager sends no end of a silenced
    alert."""
    seen_at = max((alert.seen_at for alert in alerts if alert.seen_at), default=None)
    return f"was last seen at {seen_at:%Y-%m-%d %H:%MZ}" if seen_at else "fires"


def _explain_suppressions(alerts: Sequence[AlertPause]) -> list[str]:
    suppressed = sorted({(alert.alertname, alert.suppression) for alert in alerts if alert.suppression})
    return [f"{name} is {how} in Alertmanager, so it causes no rollback." for name, how in suppressed]


def _explain_gap(canary: Canary) -> str:
    """Why the alerts do not stop the release. Empty if they do."""
    if has_lost_pause(canary):
        return LOST_PAUSE
    return "" if can_hold(canary) else "Without gates, the weight still rises."
