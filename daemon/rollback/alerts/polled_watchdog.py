"""Lets the Watchdog alert test the way that alerts really take: the webhook if it has a route, and else the poll."""

import dataclasses
from collections.abc import Collection

from daemon.model.alert import Alert, AlertGroup, PolicyRule
from daemon.rollback.alerts.intake import WatchdogMonitor


@dataclasses.dataclass(frozen=True, slots=True)
class PolledWatchdog:
    monitor: WatchdogMonitor
    rules: tuple[PolicyRule, ...]

    def take_from(self, group: AlertGroup, senders: Collection[str]) -> AlertGroup:
        """Takes the Watchdog alert from a polled group for the monitor, and returns the other alerts. ``senders`` are
        the receivers from which this replica has had a webhook."""
        found = [alert for alert in group.alerts if isinstance(alert, Alert) and self.monitor.is_watchdog(alert)]
        own = [alert for alert in found if not self._is_of_other_cluster(alert)]
        is_routed = any(name in senders or "pullback" in name.lower() for alert in own for name in alert.receivers)
        self.monitor.record_poll(is_firing=bool(own), is_routed=is_routed)
        fingerprints = {alert.fingerprint for alert in found}
        others = tuple(alert for alert in group.alerts if alert.fingerprint not in fingerprints)
        return dataclasses.replace(group, alerts=others)

    def _is_of_other_cluster(self, alert: Alert) -> bool:
        return any(rule.external_label and rule.matches(alert.labels) for rule in self.rules)
