"""Examines where Alertmanager would send a test alert."""

import dataclasses
from collections.abc import Mapping
from typing import Any

from daemon.monitoring.alertmanager import alert_delivery


@dataclasses.dataclass(frozen=True, slots=True)
class ProbeRoute:
    """Where Alertmanager would send a test alert. With ``labels``, the alert reaches the fewest people."""

    labels: Mapping[str, str]
    has_receiver: bool
    """Whether Pullback is a receiver in the configuration."""
    notifies_people: bool


def examine(config: Mapping[str, Any], labels: Mapping[str, str]) -> ProbeRoute:
    chosen = alert_delivery.choose_drill_labels(config, labels)
    own = alert_delivery.find_own_receivers(config)
    notified = alert_delivery.find_notified(config, chosen)
    return ProbeRoute(chosen, bool(own), bool(notified))
