"""Adds to the health of a canary that Flagger does not reach Pullback."""

from daemon.features.status.policy.canary_health import CanaryHealth, HealthState
from daemon.model.webhook_silence import WebhookSilence

_REPLACED = frozenset({HealthState.PROGRESSING, HealthState.WAITING_FOR_APPROVAL})


def add_silence(health: CanaryHealth, silence: WebhookSilence | None) -> CanaryHealth:
    """More urgent states stay as they are."""
    if silence is None or health.state not in _REPLACED:
        return health
    return CanaryHealth(HealthState.BLOCKED, f"{silence.problem}.", silence.since, silence.remedy, "pullback doctor")
