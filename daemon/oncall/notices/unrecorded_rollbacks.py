"""Notifies people of a rollback whose record cannot be written, or that no canary object could have.

Every replica does this for its own rollbacks: no other one knows of them, and there may be no leader. For the same
reason, it ends these notices itself.
"""

import asyncio
import dataclasses
from collections import Counter
from collections.abc import Mapping
from typing import override

from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.alert import Alert, AlertSource, PolicyRule
from daemon.model.canary import CanaryRef
from daemon.model.channel_selector import EVERYTHING, ChannelSelector
from daemon.model.decision import Decision, Reason, RollbackRequest, Verdict
from daemon.model.notice import Notice, NoticeAction, Severity
from daemon.model.protocols import Observer
from daemon.model.steps import CreateRollback, StepResult, UpdateRollback
from daemon.oncall.notices import alerts_without_canary
from daemon.oncall.notices.policy import unrecorded_notices
from daemon.oncall.notices.protocols import Notifier
from daemon.oncall.notices.selection import is_selected
from daemon.rollback.policy.active_rollback import ActiveRollback
from daemon.rollback.reconcile_state import ReconcileStates
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.util import errors, system
from daemon.util.concurrency import backoff
from daemon.util.concurrency.time_slices import iterate_in_slices
from daemon.util.concurrency.turns import Turns

_CHECK_SECONDS = 1.0
_CONCURRENCY = 2
"""The most notices that are sent to one channel at the same time."""
_BACKOFF_INITIAL_SECONDS = 1.0
_BACKOFF_MAX_SECONDS = 60.0


@dataclasses.dataclass(slots=True)
class _Failure:
    """The failed writes of one rollback's record. ``since`` is the time of the event loop when they began."""

    request: RollbackRequest
    since: float
    problem: str
    """The error of the last write. Empty if this write has succeeded."""
    started: set[tuple[str, str]] = dataclasses.field(default_factory=set)
    """The channel and the key of each notice that is delivered, rejected, or on its way."""
    failed_deliveries: Counter[str] = dataclasses.field(default_factory=Counter)
    """The number of failed deliveries, by channel."""


@dataclasses.dataclass(slots=True)
class _Sent:
    """A notice that a channel has, and that needs an end."""

    failure: _Failure
    notice: Notice
    reference: str = ""
    is_ending: bool = False


class UnrecordedRollbacks(Observer):
    """Collects the failed writes of rollback records. ``run`` sends each notice once, in the background (invariant
    2)."""

    def __init__(
        self,
        *,
        store: Store,
        states: ReconcileStates,
        snapshots: SnapshotBuilder,
        channels: Mapping[str, Notifier],
        observer: protocols.Observer,
        random_source: system.Random,
        clock: system.Clock,
        severity: Severity,
        selectors: Mapping[str, ChannelSelector],
        rules: tuple[PolicyRule, ...],
    ) -> None:
        self._selectors = selectors
        self._store = store
        self._states = states
        self._snapshots = snapshots
        self._channels = channels
        self._observer = observer
        self._random_source = random_source
        self._clock = clock
        self._severity = severity
        self._slots = {name: asyncio.Semaphore(_CONCURRENCY) for name in channels}
        self._turns = Turns()
        """The turns by channel and namespace. A namespace waits for a slot with one notice, so it delays no other
        one."""
        self._failures: dict[CanaryRef, _Failure] = {}
        self._sent: dict[tuple[CanaryRef, str, str], _Sent] = {}
        """The notices that need an end, by canary, channel and ``dedup_key``."""
        self._has_failures = asyncio.Event()
        self._without_canary = alerts_without_canary.AlertNotices(
            channels, observer, severity=severity, selects=self._selects, rules=rules
        )

    def _selects(self, channel: str, ref: CanaryRef, severity: Severity) -> bool:
        return is_selected(self._selectors.get(channel, EVERYTHING), self._store, ref, severity)

    @override
    def alert_evaluated(
        self,
        source: AlertSource,
        decision: Decision,
        canary: CanaryRef | None,
        alert: Alert,
    ) -> None:
        if canary is not None or not alert.firing:
            return
        if decision.reason is Reason.AMBIGUOUS and (hidden := self._store.alerts.find_hidden_release(alert)):
            self._without_canary.add(alerts_without_canary.about_hidden_rollout(hidden, alert), alert)
        if decision.reason not in {Reason.UNMATCHED, Reason.ROUTE_UNREADABLE}:
            return
        if found := self._store.alerts.find_replica_canary(alert):
            self._without_canary.add(alerts_without_canary.about_replicas(found, alert), alert)
        elif decision.verdict is Verdict.ESCALATE and (match := self._snapshots.correlate_alert(alert)).unread_route:
            subject = alerts_without_canary.about_unread_route(match.unread_route, match.namespace, match.detail, alert)
            self._without_canary.add(subject, alert)

    @override
    def step_done(self, canary: CanaryRef, result: StepResult) -> None:
        if not isinstance(result.step, CreateRollback | UpdateRollback) or isinstance(result.error, errors.Conflict):
            return
        failure = self._find_failure(canary)
        request = self._find_request(canary)
        if request is None or result.step.rollback.name != request.record_name:
            return
        now = asyncio.get_running_loop().time()
        if failure is not None:
            failure.since = failure.since if failure.problem else now
            failure.problem = "" if result.error is None else str(result.error)
        elif result.error is not None:
            self._failures[canary] = _Failure(request, now, str(result.error))
            self._has_failures.set()

    async def run(self) -> None:
        """Sends the notices that are due, and their ends, until it is cancelled."""
        async with asyncio.TaskGroup() as deliveries:
            deliveries.create_task(self._without_canary.run())
            while True:
                await self._has_failures.wait()
                await asyncio.sleep(_CHECK_SECONDS)
                async for ref in iterate_in_slices(self._failures):
                    try:
                        self._start_deliveries(ref, deliveries)
                    except Exception as error:  # noqa: BLE001 - reported; the other canaries still get their notices
                        self._observer.reconcile_failed(ref, error)
                async for ref, channel, key in iterate_in_slices(tuple(self._sent)):
                    self._start_end(ref, channel, key, deliveries)
                if not (self._failures or self._sent):
                    self._has_failures.clear()

    def _find_request(self, ref: CanaryRef) -> RollbackRequest | None:
        state = self._states.get(ref)
        return state.request if state is not None else None

    def _find_failure(self, ref: CanaryRef) -> _Failure | None:
        """The failed writes of the canary's rollback, or None. Forgets those of a rollback that has ended."""
        failure = self._failures.get(ref)
        request = self._find_request(ref)
        if failure is not None and (request is None or request.received_at != failure.request.received_at):
            del self._failures[ref]
        return self._failures.get(ref)

    def _start_deliveries(self, ref: CanaryRef, deliveries: asyncio.TaskGroup) -> None:
        failure = self._find_failure(ref)
        state = self._states.get(ref)
        if failure is None or not failure.problem or state is None or (rollback := state.rollback) is None:
            return

        record = self._store.record(ref, rollback.request.record_name)
        seconds = asyncio.get_running_loop().time() - failure.since
        key = unrecorded_notices.find_due_key(rollback.request, record, seconds, is_escalated=_is_escalated(rollback))
        severity = rollback.request.severity or self._severity
        selected = (name for name in self._channels if self._selects(name, ref, severity))
        due = [name for name in selected if key and (name, key) not in failure.started]
        if not due:
            return

        snapshot = self._snapshots.build(ref, state)
        for name in due:
            failure.started.add((name, key))
            style = self._channels[name].style
            notice = unrecorded_notices.build_notice(
                snapshot, key, problem=failure.problem, style=style, severity=self._severity
            )
            if notice is not None:
                deliveries.create_task(self._deliver(ref, name, notice, failure))

    async def _deliver(self, ref: CanaryRef, channel: str, notice: Notice, failure: _Failure) -> None:
        """Makes one attempt to deliver a notice. If another is needed, the next check builds it from the latest
        state."""
        try:
            async with self._turns[channel, ref.namespace], self._slots[channel]:
                if failure.problem:
                    sent = _Sent(failure, notice)
                    place = (ref, channel, notice.summary.dedup_key)
                    if notice.action is NoticeAction.OPEN:
                        self._sent[place] = sent  # an attempt without an answer can have opened the incident
                    sent.reference = await self._channels[channel].deliver(notice, "", uncertain=True)
                    self._sent[place] = sent
                    self._has_failures.set()
                    self._observer.notice_sent(ref, channel, notice.key, None)
                    return
        except errors.ExternalError as error:
            self._observer.notice_sent(ref, channel, notice.key, error)
            if isinstance(error, errors.Rejected):
                return
            await self._back_off(failure, channel, error)
        except Exception as error:  # noqa: BLE001 - reported; a notifier must not stop the daemon
            self._observer.reconcile_failed(ref, error)
            return
        failure.started.discard((channel, notice.key))

    async def _back_off(self, failure: _Failure, channel: str, error: errors.ExternalError) -> None:
        attempts = failure.failed_deliveries[channel]
        failure.failed_deliveries[channel] += 1
        delay = backoff.delay(attempts, _BACKOFF_INITIAL_SECONDS, _BACKOFF_MAX_SECONDS, self._random_source)
        await asyncio.sleep(max(delay, error.retry_after if isinstance(error, errors.RateLimited) else 0.0))

    def _start_end(self, ref: CanaryRef, channel: str, key: str, deliveries: asyncio.TaskGroup) -> None:
        sent = self._sent.get((ref, channel, key))
        state = self._states.get(ref)
        if sent is None or sent.is_ending:
            return
        request = sent.failure.request
        record = self._store.record(ref, request.record_name)
        rollback = state.rollback if state is not None else None
        if rollback is not None and rollback.request.record_name == request.record_name:
            # An escalation that has passed during the fault is never stored.
            is_escalated = bool(sent.failure.problem) and _is_escalated(rollback)
            if not unrecorded_notices.is_replaced(request, record, channel, is_escalated=is_escalated):
                return

        sent.is_ending = True
        end = unrecorded_notices.build_end(sent.notice, self._clock.now(), is_recorded=record is not None)
        deliveries.create_task(self._deliver_end(ref, channel, end, sent))

    async def _deliver_end(self, ref: CanaryRef, channel: str, end: Notice, sent: _Sent) -> None:
        """Makes one attempt to deliver the end of a notice. If another is needed, a later check starts it."""
        try:
            async with self._turns[channel, ref.namespace], self._slots[channel]:
                await self._channels[channel].deliver(end, sent.reference, uncertain=True)
            self._observer.notice_sent(ref, channel, end.key, None)
        except errors.ExternalError as error:
            self._observer.notice_sent(ref, channel, end.key, error)
            if not isinstance(error, errors.Rejected):
                await self._back_off(sent.failure, channel, error)
                sent.is_ending = False
                return
        except Exception as error:  # noqa: BLE001 - reported; a notifier must not stop the daemon
            self._observer.reconcile_failed(ref, error)
        self._sent.pop((ref, channel, end.summary.dedup_key), None)
        sent.failure.started.discard((channel, sent.notice.key))  # the fault can return


def _is_escalated(rollback: ActiveRollback) -> bool:
    return rollback.is_escalated or bool(rollback.writes.refused or rollback.abort.refused)
