"""Decides whether Flagger may accept a rollback yet. It removes the canary's pods as soon as it does."""

from daemon.model.canary import CanaryPhase
from daemon.model.decision import CanarySnapshot
from daemon.model.gate import WebhookType
from daemon.traffic.controllers.early_pass import has_long_interval

_MIN_WINDOW_SECONDS = 1.0
"""The shortest window that delays a rollback. A shorter one says that the proxies apply a route at once, and a wait
would cost a whole interval of Flagger."""


def find_delay(snapshot: CanarySnapshot, window: float, *, is_urgent: bool) -> float:
    """Seconds in which proxies can still send requests to the pods, after Pullback has written all routes.

    It is 0 unless a closed gate keeps Flagger at 0% in this time. Otherwise Flagger could raise the weight or promote.
    ``is_urgent`` says that the pods can be causing an outage.
    """
    canary = snapshot.canary
    request = snapshot.request
    zero = snapshot.zero
    now = snapshot.now
    if canary is None or request is None or zero.since is None or zero.proof or window < _MIN_WINDOW_SECONDS:
        return 0.0

    is_gated = WebhookType.CONFIRM_TRAFFIC_INCREASE in canary.webhook_types and bool(canary.weight_steps)
    if not is_gated or canary.phase is not CanaryPhase.PROGRESSING:
        return 0.0
    if is_urgent and has_long_interval(canary):
        return 0.0  # Flagger gets one early pass, and the next would come a whole interval later

    # A client that raises the weight again and again does not extend the time.
    left = window - (now - zero.since).total_seconds()
    return max(0.0, min(left, 2 * window - (now - request.received_at).total_seconds()))
