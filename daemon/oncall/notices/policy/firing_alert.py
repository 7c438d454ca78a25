"""Builds the notice about a revision that will be promoted under a critical alert (invariant 15).

The alert began before the revision, so it does not roll it back. It does not hold the release either, if it is about
the whole application, or if the canary has no gate.
"""

import datetime

from daemon.model.canary import ANY_REVISION, AlertPause, Canary, CanaryPhase
from daemon.model.gate import WebhookType
from daemon.model.notice import ChannelStyle, Fact, Notice, Severity
from daemon.model.revision import CanaryRevision, RevisionPhase
from daemon.oncall.accounts.alerts import describe_older
from daemon.oncall.notices.policy import alarms
from daemon.oncall.notices.policy.revision_notices import build_page, summarize
from daemon.traffic.controllers.kinds import controller_of

_HOLDING_GATES = frozenset({WebhookType.CONFIRM_TRAFFIC_INCREASE, WebhookType.CONFIRM_PROMOTION})
_LAST_STEPS = 2
"""The promotion is near once fewer than this many steps remain.

The alert of a good fix can drain until then. These steps leave a person two intervals of the controller.
"""


def plan_page(
    record: CanaryRevision, canary: Canary, style: ChannelStyle, severity: Severity, now: datetime.datetime
) -> Notice | None:
    alerts = _list_alerts(canary)
    is_held = _list_holding(canary) and _can_hold(canary)
    is_due = alerts and not is_held and _needs_warning(record, canary)
    return _build(record, canary, alerts=alerts, style=style, severity=severity, now=now) if is_due else None


def still_fires(record: CanaryRevision, canary: Canary) -> bool:
    return bool(_list_alerts(canary)) and record.phase in {RevisionPhase.ANALYSING, RevisionPhase.PROMOTED}


def _list_holding(canary: Canary) -> list[AlertPause]:
    return [alert for alert in canary.active_alert_pauses if alert.revision == ANY_REVISION]


def _list_alerts(canary: Canary) -> list[AlertPause]:
    firing = (*_list_holding(canary), *canary.noted_alerts)
    return [alert for alert in firing if not alert.suppression]  # a silence stops pages


def list_suppressed(record: CanaryRevision, canary: Canary) -> tuple[AlertPause, ...]:
    """The silenced or inhibited alerts from before the revision, once its promotion is near."""
    return canary.suppressed_notes if _needs_warning(record, canary) else ()


def _needs_warning(record: CanaryRevision, canary: Canary) -> bool:
    is_undo = canary.is_way_back or canary.analysis_skipped is not None
    return not is_undo and _is_near_promotion(record, canary)


def _can_hold(canary: Canary) -> bool:
    if not controller_of(canary).traits.polls_gates:
        return not canary.is_by_pipeline
    return not _HOLDING_GATES.isdisjoint(canary.webhook_types | canary.hold_webhook_types)


def _is_near_promotion(record: CanaryRevision, canary: Canary) -> bool:
    has_begun = canary.is_under_analysis and canary.phase is not CanaryPhase.WAITING
    if not has_begun or not alarms.is_analysed(record, canary):
        return False
    weight = alarms.read_weight(record)
    if not canary.weight_steps:
        return canary.has_controller or weight > 0
    return weight > 0 and sum(step > weight for step in canary.weight_steps) < _LAST_STEPS


def _build(
    record: CanaryRevision,
    canary: Canary,
    alerts: list[AlertPause],
    style: ChannelStyle,
    severity: Severity,
    now: datetime.datetime,
) -> Notice:
    key = f"firing-{record.attempt}"
    facts = tuple(Fact("Alert", f"{one.alertname} since {one.starts_at:%Y-%m-%d %H:%M:%SZ}") for one in alerts[:5])
    since = min((one.starts_at for one in alerts), default=now)
    summary = summarize(
        record,
        canary,
        key=key,
        severity=severity,
        account=describe_older(alerts, record),
        received_at=since,
        facts=facts,
    )
    return build_page(key, summary, style, now)
