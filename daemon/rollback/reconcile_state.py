"""State that one replica keeps in memory for each canary between two passes.

After a restart, the next pass builds it again from the cluster.
"""

import dataclasses
import datetime
from collections import OrderedDict
from collections.abc import Iterable

from daemon.model.annotations import MAX_ALERT_PAUSES
from daemon.model.canary import AlertPause, CanaryRef
from daemon.model.decision import Decision, RollbackRequest
from daemon.model.gate import FlaggerWebhook
from daemon.rollback.policy import active_rollback
from daemon.rollback.policy.active_rollback import ActiveRollback

_LATE_PAUSE_WINDOW = datetime.timedelta(seconds=60)
"""The time that another replica gets to write its pauses after the proof, retries included."""
_MAX_RESOLVED = 256
_MAX_WEBHOOKS = 32

type AlertKey = tuple[str, datetime.datetime]
"""Fingerprint and start of an alert."""


@dataclasses.dataclass(frozen=True, slots=True)
class WebhookRecord:
    """A webhook of Flagger, and its answer."""

    at: datetime.datetime
    hook: FlaggerWebhook
    opened: bool
    decision: Decision


@dataclasses.dataclass(slots=True)
class ReconcileState:
    """The state of one canary: its active rollback, the backoff of its passes, and its recent alerts and webhooks."""

    ref: CanaryRef
    rollback: ActiveRollback | None = None
    failures: int = 0
    """Passes in a row with a failed step."""
    conflicts: int = 0
    """Passes in a row that failed with conflicts only."""
    rewrites: int = 0
    """Route writes in passes that followed each other."""
    resolved: OrderedDict[AlertKey, None] = dataclasses.field(default_factory=OrderedDict)
    pending_alert_pauses: OrderedDict[str, AlertPause] = dataclasses.field(default_factory=OrderedDict)
    """The pauses that this replica has yet to write, by the fingerprint of their alert."""
    late_pauses_until: datetime.datetime | None = None
    """Until this time, another replica can still write the pause of an alert in ``resolved``."""
    hooks: list[WebhookRecord] = dataclasses.field(default_factory=list)

    @property
    def request(self) -> RollbackRequest | None:
        return self.rollback.request if self.rollback is not None else None

    @property
    def record_name(self) -> str | None:
        """The name of the active rollback's record, which may not exist yet."""
        return self.rollback.request.record_name if self.rollback is not None else None

    @property
    def is_recorded(self) -> bool:
        """Whether a rollback is active, and its record exists."""
        return self.rollback is not None and self.rollback.is_recorded

    def begin(self, rollback: ActiveRollback) -> None:
        """Makes this rollback the active one. It does not inherit the backoff of earlier passes."""
        self.rollback = rollback
        self.failures = self.conflicts = self.rewrites = 0

    def apply(self, event: active_rollback.Event) -> None:
        """Advances the active rollback by an event. Without an active rollback, the event has no effect."""
        if self.rollback is not None:
            self.rollback = active_rollback.advance(self.rollback, event)

    def end_rollback(self) -> None:
        self.rollback = None

    def remember_alert_pause(self, pause: AlertPause) -> None:
        self.pending_alert_pauses[pause.fingerprint] = pause
        while len(self.pending_alert_pauses) > MAX_ALERT_PAUSES:
            self.pending_alert_pauses.popitem(last=False)

    def forget_written_pauses(self, written: Iterable[AlertPause]) -> None:
        """Forgets the pending pauses that are written already. Otherwise a pause would return after its alert is
        resolved, if the response to its first write was lost."""
        for pause in written:
            if self.pending_alert_pauses.get(pause.fingerprint) == pause:
                del self.pending_alert_pauses[pause.fingerprint]

    def remember_resolved(self, key: AlertKey) -> None:
        self.pending_alert_pauses.pop(key[0], None)
        self.resolved[key] = None
        while len(self.resolved) > _MAX_RESOLVED:
            self.resolved.popitem(last=False)

    def expect_late_pauses(self, now: datetime.datetime) -> None:
        self.late_pauses_until = now + _LATE_PAUSE_WINDOW

    def remember_webhook(self, webhook: WebhookRecord) -> None:
        self.hooks.append(webhook)
        del self.hooks[:-_MAX_WEBHOOKS]

    @property
    def is_empty(self) -> bool:
        """Whether the next pass needs nothing from this state. A write can fail without an active rollback too."""
        has_backoff = self.failures or self.conflicts
        return self.request is None and not (self.resolved or self.pending_alert_pauses or self.hooks or has_backoff)


class ReconcileStates:
    """The states of all canaries."""

    def __init__(self) -> None:
        self._states: dict[CanaryRef, ReconcileState] = {}

    def get(self, ref: CanaryRef) -> ReconcileState | None:
        return self._states.get(ref)

    def get_or_create(self, ref: CanaryRef) -> ReconcileState:
        state = self._states.get(ref)
        if state is None:
            state = self._states[ref] = ReconcileState(ref)
        return state

    def forget(self, ref: CanaryRef) -> None:
        """Removes the state unless it has an active rollback."""
        state = self._states.get(ref)
        if state is not None and state.request is None:
            del self._states[ref]

    def active(self) -> list[ReconcileState]:
        """States with an active rollback."""
        return [state for state in self._states.values() if state.request is not None]
