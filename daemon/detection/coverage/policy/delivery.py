"""Decides whether the alert of a rule reaches Pullback."""

import dataclasses
from collections.abc import Mapping
from typing import Any

from daemon.model.alert import AlertAction, PolicyRule, find_rule
from daemon.model.protection import Link
from daemon.monitoring.alertmanager import alert_routing
from daemon.monitoring.alertmanager.alert_delivery import PollSelection


@dataclasses.dataclass(frozen=True, slots=True)
class Delivery:
    """What is known of the way from Prometheus to Pullback.

    ``sends_alerts`` is None if the server does not show its Alertmanagers, as Thanos and VictoriaMetrics do not.
    ``routing`` is the configuration of Alertmanager, or None if Pullback does not poll it.
    """

    sends_alerts: bool | None
    external_labels: Mapping[str, str]
    routing: Mapping[str, Any] | None
    polling: PollSelection
    policy: tuple[PolicyRule, ...]
    has_watchdog: bool


def examine(delivery: Delivery, own_labels: Mapping[str, str], fix: str, *, is_given: bool) -> Link:
    """Returns whether an alert with these labels reaches Pullback and causes a rollback.

    ``is_given`` is true if a team has given the canary to Pullback. Otherwise polling protects nothing, only a route
    does.
    """
    labels = {**delivery.external_labels, **own_labels}
    name = labels["alertname"]
    match = delivery.polling.match
    if delivery.sends_alerts is False:
        return Link(False, "Prometheus sends its alerts to no Alertmanager", "set alerting.alertmanagers in Prometheus")
    if (rule := find_rule(delivery.policy, labels)) is None or rule.action is not AlertAction.ROLLBACK:
        return Link(False, f"Pullback ignores {name} with the external labels of Prometheus", fix)

    if is_given and delivery.routing is not None and match and all(one.matches(labels) for one in match):
        return Link(True, f"Prometheus evaluates {name} for it, and Pullback polls Alertmanager")

    routing = delivery.routing or {}
    receivers = alert_routing.find_pullback_receivers(routing)
    if any(one.receiver in receivers for one in alert_routing.find_routes(routing, labels)):
        return Link(True, f"Prometheus evaluates {name} for it, and Alertmanager has a route to Pullback")
    if routing:
        return Link(False, f"Alertmanager does not send {name} to Pullback", fix)
    if delivery.has_watchdog:
        return Link(True, f"Prometheus evaluates {name} for it, and the Watchdog alert arrives")
    return Link(False, "Pullback does not poll these alerts, and no Watchdog alert arrives", fix)
