"""State that one replica keeps in memory for each canary between two passes.

After a restart, the next pass builds it again from the cluster.
"""

import dataclasses
import datetime
from collections import OrderedDict
from collections.abc import Iterable

from daemon import errors
from daemon.model.canary import AlertPause, CanaryRef
from daemon.model.decision import Decision, RollbackRequest, ZeroProof
from daemon.model.gate import FlaggerWebhook

_LATE_PAUSE_WINDOW = datetime.timedelta(seconds=60)
"""The time that another replica gets to write its pauses after the proof, retries included."""
_WRITE_PATIENCE = datetime.timedelta(seconds=6)
"""Route writes that fail for this time need a person, whatever the error is."""
_MAX_RESOLVED = 256
_MAX_ALERT_PAUSES = 32
_MAX_WEBHOOKS = 32

AlertKey = tuple[str, datetime.datetime]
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
    """The state of one canary. Fields without a comment are the same as in ``CanarySnapshot``."""

    ref: CanaryRef
    request: RollbackRequest | None = None
    """The active rollback."""
    durable: bool = False
    """Whether the record of the rollback exists."""
    accepted: bool = False
    """Whether the request was evaluated with the result that the rollback starts."""
    reported: bool = False
    """Whether the observer knows the decision about the request."""
    zero_since: datetime.datetime | None = None
    was_zero: bool = False
    """Whether all routes were at zero at any time during this rollback. A weight above 0 is then a drift."""
    proof: ZeroProof | None = None
    proof_blocked_by: str = ""
    uncounted_corrections: int = 0
    """Drift corrections that are not in the record yet."""
    last_drift_at: datetime.datetime | None = None
    write_refused: str = ""
    redirect_refused: bool = False
    fallback: str = ""
    escalated: bool = False
    released_since: datetime.datetime | None = None
    """When this replica first observed that a person has released the rollback."""
    canary_missing_since: datetime.datetime | None = None
    failures: int = 0
    """Passes in a row with a failed step."""
    conflicts: int = 0
    """Passes in a row that failed with conflicts only."""
    rewrites: int = 0
    """Route writes in passes that followed each other."""
    resolved: OrderedDict[AlertKey, None] = dataclasses.field(default_factory=OrderedDict)
    pending_alert_pauses: OrderedDict[str, AlertPause] = dataclasses.field(default_factory=OrderedDict)
    """By fingerprint."""
    late_pauses_until: datetime.datetime | None = None
    """Until then, another replica can still write the pause of an alert in ``resolved``."""
    hooks: list[WebhookRecord] = dataclasses.field(default_factory=list)
    writes_fail_since: datetime.datetime | None = None
    aborts_fail_since: datetime.datetime | None = None
    abort_refused: str = ""
    ended_pause: bool = False
    corrections_full_at: datetime.datetime | None = None
    """The state of ``policy.correction_rate``."""
    aborted_at: datetime.datetime | None = None

    def begin_rollback(self, request: RollbackRequest, *, durable: bool, accepted: bool) -> None:
        self.request, self.durable, self.accepted, self.reported = request, durable, accepted, False
        self.zero_since, self.was_zero, self.proof, self.proof_blocked_by = None, False, None, ""
        self.redirect_refused, self.fallback = False, ""
        self.uncounted_corrections, self.last_drift_at, self.write_refused, self.escalated = 0, None, "", False
        self.released_since = self.canary_missing_since = self.aborted_at = None
        self.failures = self.conflicts = self.rewrites = 0
        self.aborts_fail_since, self.abort_refused, self.ended_pause, self.corrections_full_at = None, "", False, None

    def end_rollback(self) -> None:
        self.request, self.durable, self.accepted, self.proof = None, False, False, None
        self.write_refused, self.escalated = "", False

    def record_failed_write(
        self, error: errors.ExternalError, sent_at: datetime.datetime, now: datetime.datetime
    ) -> None:
        """A route write that cannot succeed soon counts as refused, which escalates and starts the fallback."""
        self.writes_fail_since = self.writes_fail_since or sent_at
        if isinstance(error, errors.AdmissionFailed):
            self.write_refused = str(error)
        elif now - self.writes_fail_since >= _WRITE_PATIENCE and not self.write_refused:
            self.write_refused = f"{error}; the API server or one of its admission webhooks does not work"

    def record_failed_abort(
        self, error: errors.ExternalError, sent_at: datetime.datetime, now: datetime.datetime
    ) -> None:
        """An abort that cannot succeed soon counts as refused, which escalates."""
        self.aborts_fail_since = self.aborts_fail_since or sent_at
        is_lasting = isinstance(error, errors.Rejected | errors.AdmissionFailed)
        if is_lasting or now - self.aborts_fail_since >= _WRITE_PATIENCE:
            self.abort_refused = str(error)

    def remember_alert_pause(self, pause: AlertPause) -> None:
        self.pending_alert_pauses[pause.fingerprint] = pause
        while len(self.pending_alert_pauses) > _MAX_ALERT_PAUSES:
            self.pending_alert_pauses.popitem(last=False)

    def forget_written_pauses(self, written: Iterable[AlertPause]) -> None:
        """Otherwise a pause would return after its alert is resolved, if the response to its first write was lost."""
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
        return self.request is None and not (self.resolved or self.pending_alert_pauses or self.hooks)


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
