"""Makes Flagger accept a rollback before its next interval, so that an outage ends with its pods (invariant 22).

Only Flagger can remove these pods safely, and by default it looks at a ``Canary`` once a minute. But when
``analysis.interval`` changes, it looks within ten seconds. So Pullback adds a millisecond: ``1m`` becomes ``1m1ms``.
That value does no harm if Pullback stops before it has removed the millisecond again.
"""

import datetime

from daemon.model.canary import Canary
from daemon.model.gate import WebhookType
from daemon.model.loans import INTERVAL
from daemon.model.steps import Borrow, GiveBack
from daemon.traffic.controllers.cleanup_steps import CleanupInput
from daemon.traffic.controllers.progress_deadline import SHORT_DEADLINE_SECONDS
from daemon.util.parsing import formats

_DEFAULT_SECONDS = 60.0
_SHORT_SECONDS = 20.0
"""The longest interval with which Flagger is in time by itself, and needs no early pass."""
_PATIENCE = datetime.timedelta(minutes=2)
"""How long after the write of 0% Pullback asks for an early pass. It bounds the writes if another client restores the
interval again and again."""


def plan_interval(canary: Canary, *, is_due: bool) -> Borrow | GiveBack | None:
    """Adds the millisecond while an early pass ``is_due``, and removes it afterwards.

    During a revert, the interval stays as it is: a change can make Flagger promote twice.
    """
    if INTERVAL in canary.borrowed:
        return None if is_due or canary.analysis_skipped is not None else GiveBack(INTERVAL)
    return Borrow(INTERVAL) if is_due and has_long_interval(canary) else None


def has_long_interval(canary: Canary) -> bool:
    return formats.duration_or_default(canary.analysis_interval, _DEFAULT_SECONDS) > _SHORT_SECONDS


def is_pass_due(state: CleanupInput, canary: Canary) -> bool:
    """Whether Flagger would fail the revision in a pass now. It asks its webhook only while all pods are ready."""
    zeroed_at = state.record.timeline.zeroed_at
    is_open = state.record.is_active and canary.is_under_analysis and canary.revision == state.record.revision
    if not (state.is_urgent and is_open) or zeroed_at is None or state.now - zeroed_at > _PATIENCE:
        return False
    if canary.is_resting:
        return False  # Flagger would skip the pass, and then wait for a whole interval
    asks_webhook = WebhookType.ROLLBACK in canary.webhook_types
    return canary.progress_deadline == SHORT_DEADLINE_SECONDS if state.has_unready_pods else asks_webhook
