"""Decides from the configuration of Alertmanager which alerts are meant for this Pullback, and how to send a drill.

Polling sees the alerts of all teams. One without a route to Pullback counts only for a canary that a team has given to
Pullback (invariant 29).
"""

import dataclasses
import datetime
from collections.abc import Callable, Collection, Mapping
from typing import Any

from daemon.model import protection
from daemon.model.alert import CANARY_ALERT_PREFIX, DRILL_SEVERITY_LABEL, Alert, is_probe
from daemon.model.canary import Canary
from daemon.monitoring.alertmanager import alert_routing, time_intervals
from daemon.util.parsing.matchers import Matcher
from daemon.util.parsing.patterns import Pattern

_DEFAULT_RECEIVER = "pullback"
_WATCHDOG_SUFFIX = "-watchdog"


@dataclasses.dataclass(frozen=True, slots=True)
class PollSelection:
    """Selects the polled alerts for this Pullback, by ``alert_polling.receiver`` and ``alert_polling.match``."""

    receiver: Pattern | None = None
    match: tuple[Matcher, ...] = ()
    external_labels: tuple[tuple[str, str], ...] = ()
    """The external labels of this cluster. An alert can have its own value for one of them. Such an alert is still
    selected, so that the policy reports it."""

    @property
    def required_labels(self) -> dict[str, str]:
        """The labels that a test alert must have, so that ``match`` selects it."""
        return {one.label: one.value for one in self.match if one.operator == "=" and one.label != "alertname"}

    def build_filter(
        self, config: Mapping[str, Any], senders: Collection[str], now: datetime.datetime
    ) -> Callable[[Alert], bool]:
        """Returns a filter for the alerts whose webhook Alertmanager would send now.

        ``config`` is empty if Alertmanager does not show it. ``senders`` are the receivers from which this replica has
        had a webhook.
        """
        is_own = self.build_receiver_filter(config, senders)

        def is_selected(alert: Alert) -> bool:
            if not any(map(is_own, alert.receivers)):
                return bool(self.match) and all(self._accepts(matcher, alert) for matcher in self.match)
            if alert.is_drill and not is_probe(alert.labels):
                return False  # the drill tests whether its webhook arrives
            routes = [one for one in alert_routing.find_routes(config, alert.labels) if is_own(one.receiver)]
            return not routes or not all(time_intervals.is_muted(config, one, now) for one in routes)

        return is_selected

    def build_receiver_filter(self, config: Mapping[str, Any], senders: Collection[str]) -> Callable[[str], bool]:
        """Returns a filter for the names of the receivers that lead to this Pullback."""
        if self.receiver is not None:
            return self.receiver.matches
        own = find_own_receivers(config) | {name.removesuffix(_WATCHDOG_SUFFIX) for name in senders}
        # The Prometheus operator adds the prefix NAMESPACE/NAME/.
        return lambda name: name in own or (not config and name.rpartition("/")[2] == _DEFAULT_RECEIVER)

    def lacks_route(self, alert: Alert) -> bool:
        """Whether only ``match`` can bring the alert to Pullback. This is for commands, which do not know the
        routes."""
        return bool(self.match) and not any(map(self._can_be_own, alert.receivers))

    def is_left_out_by_name(self, alert: Alert) -> bool:
        """Whether only its name keeps a team's alert from Pullback. Other matchers and routes exclude on purpose."""
        if alert.is_drill or alert.name.startswith(CANARY_ALERT_PREFIX) or any(map(self._can_be_own, alert.receivers)):
            return False
        unmet = {matcher.label for matcher in self.match if not matcher.matches(alert.labels)}
        return unmet == {"alertname"} or not self.match

    def find_unmet(self, alert: Alert) -> tuple[Matcher, ...]:
        """The matchers that keep an alert from the polling. Empty if one of its receivers can be Pullback."""
        if not self.lacks_route(alert):
            return ()
        return tuple(matcher for matcher in self.match if not self._accepts(matcher, alert))

    def describe_remedy(self, alert: Alert) -> str:
        """Says how an alert can reach Pullback if only its name keeps it out."""
        renamed = {**alert.labels, "alertname": CANARY_ALERT_PREFIX + alert.name}
        if self.match and all(matcher.matches(renamed) for matcher in self.match):
            return f'begin its name with "{CANARY_ALERT_PREFIX}", or add the name to alert_polling.match'
        return "route it to Pullback in Alertmanager, or add its name to alert_polling.match"

    def _can_be_own(self, receiver: str) -> bool:
        return _DEFAULT_RECEIVER in receiver.lower() or (self.receiver is not None and self.receiver.matches(receiver))

    def _accepts(self, matcher: Matcher, alert: Alert) -> bool:
        if matcher.operator == "=" and (matcher.label, matcher.value) in self.external_labels and not alert.is_drill:
            return bool(alert.labels.get(matcher.label))
        return matcher.matches(alert.labels)


def is_given(canary: Canary, *, settings_act: bool) -> bool:
    """Whether a team has given the releases of this canary to Pullback. ``settings_act`` says whether the canary's
    ``detection.mode`` is ``act``."""
    asks_pullback = bool(canary.webhook_types or canary.hold_webhook_types) or canary.stage_driven
    # Only its annotation makes a Deployment a canary by replicas, and `protect` has nothing to add to it.
    return settings_act or asks_pullback or canary.is_by_replicas or protection.is_expected(canary)


def describe_not_given(canary: Canary) -> str:
    return (
        f"nobody has protected {canary.ref}, and Alertmanager does not route the alert to Pullback; "
        f"{protection.protect_command(canary)}"
    )


def find_own_receivers(config: Mapping[str, Any]) -> set[str]:
    """The names of the receivers that call this Pullback. Empty if they can belong to the Pullbacks of several
    clusters."""
    found = alert_routing.find_pullback_receivers(config)
    urls = {name: url for name, url in found.items() if not name.endswith(_WATCHDOG_SUFFIX)}
    targets = {name if url == alert_routing.HIDDEN_URL else url for name, url in urls.items()}
    return set(urls) if len(targets) == 1 else set()


def choose_drill_labels(config: Mapping[str, Any], labels: Mapping[str, str]) -> Mapping[str, str]:
    """Returns the labels for a drill. They hide its severity from the routes if it then reaches Pullback in the same
    way, and reaches fewer people.

    The Prometheus operator lets every alert continue to the team's routes, so no route of the chart can stop a drill.
    """
    quiet = {**labels, "severity": "none", DRILL_SEVERITY_LABEL: labels.get("severity", "")}
    pullback = alert_routing.find_pullback_receivers(config)
    before, after = (
        [one for one in alert_routing.find_routes(config, variant) if one.receiver in pullback]
        for variant in (labels, quiet)
    )
    return quiet if before == after and find_notified(config, labels) - find_notified(config, quiet) else labels


def find_notified(config: Mapping[str, Any], labels: Mapping[str, str]) -> set[str]:
    """The receivers that send this alert to another system than Pullback."""
    receivers = {one.receiver for one in alert_routing.find_routes(config, labels) if one.is_certain}
    return receivers & alert_routing.find_notifying_receivers(config)
