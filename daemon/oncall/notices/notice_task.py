"""Delivers notices of rollbacks, promotions and closed gates to the configured channels. Leader tasks.

A notice is marked as begun in the record before it is sent, and as delivered afterwards. After a crash between the two,
it is sent again with the same key. A channel that can search its messages first checks whether it has this one.
"""

import asyncio
import contextlib
import dataclasses
import datetime
import functools
from collections.abc import Awaitable, Callable, Mapping, Sequence

from daemon.cluster.leader.election import Leadership
from daemon.cluster.record_updater import RevisionUpdater
from daemon.model import protocols
from daemon.model.canary import Canary, CanaryRef
from daemon.model.channel_selector import ChannelSelector
from daemon.model.gate import GateProfile
from daemon.model.notice import DeliveryState, Notice, NoticeSummary, Severity
from daemon.model.revision import CanaryRevision, GateRecord, list_recent
from daemon.model.rollback import Rollback, StatusPatch
from daemon.oncall.notices.policy import notice_plan, revision_notices, rollback_summary, unapproved
from daemon.oncall.notices.protocols import Notifier
from daemon.oncall.notices.rollback_reader import read_summary
from daemon.oncall.notices.selection import is_selected
from daemon.oncall.notices.unstored_deliveries import UnstoredDeliveries
from daemon.rollback.context import Task, TaskContext
from daemon.traffic.limit.restrictions import find_failed_first_checks
from daemon.util import errors, system
from daemon.util.concurrency import fencing
from daemon.util.concurrency.turns import Turns

_CONCURRENCY = 2
"""The most notices that are sent to one channel at the same time, for all canaries together."""
_MAX_NOTICES = 50
"""The most notices of one rollback that one call sends. A rollback has fewer."""


type UpdateDelivery = Callable[[Callable[[DeliveryState], DeliveryState]], Awaitable[DeliveryState]]
"""Applies a change to the delivery state in the latest version of a record. Returns the new state."""


class DeliveryQueue:
    """Sends the notices of one channel, so that a slow channel delays no other."""

    def __init__(
        self,
        name: str,
        channel: Notifier,
        *,
        observer: protocols.Observer,
        clock: system.Clock,
        selector: ChannelSelector,
    ) -> None:
        """``name`` is the channel's name in the settings."""
        self.name = name
        self.channel = channel
        self.selector = selector
        self._observer = observer
        self._clock = clock
        self._slots = asyncio.Semaphore(_CONCURRENCY)
        self._turns = Turns()
        """The turns by namespace. A namespace waits for a slot with one notice, so its many notices delay no other."""
        self.unstored = UnstoredDeliveries()
        self._not_before = 0.0
        """The time of the event loop until which the channel accepts no notice."""

    async def send(
        self,
        ref: CanaryRef,
        notice: Notice,
        *,
        plan: Callable[[], tuple[Notice, ...]],
        update: UpdateDelivery,
        leadership: Leadership,
        is_separate: bool = False,
    ) -> None:
        """Sends a notice unless another leader has delivered it.

        ``plan`` returns all notices that are due according to the latest record. ``is_separate``: the notice does not
        continue a thread or incident of earlier ones. Raises the ExternalError of an attempt that can be repeated.
        """
        async with self._turns[ref.namespace], self._slots:
            await self._wait_for_channel()
            leadership.check()
            update = _keep_finished(notice, self.unstored.include_in(ref, update))
            state, uncertain = await self._mark_begun(notice, plan, update)
            if notice.key in state.finished_keys:
                self.unstored.require_stored(state)
                return  # another leader has delivered it, and the informer has not shown that yet

            leadership.check()
            reference = "" if is_separate else state.reference
            try:
                with fencing.fenced(leadership.check):
                    new_reference = await self.channel.deliver(notice, reference, uncertain=uncertain)
            except errors.ExternalError as error:
                leadership.check()
                self._observer.notice_sent(ref, self.name, notice.key, error)
                await self._record_failure(notice, error, update)
                return

            self._observer.notice_sent(ref, self.name, notice.key, None)
            await update(lambda one: notice_plan.mark_delivered(one, notice, new_reference, self._clock.now()))

    async def send_together(
        self, ref: CanaryRef, notices: Sequence[Notice], reference: str, update: UpdateDelivery, leadership: Leadership
    ) -> bool:
        """Sends notices to an idempotent channel, with one write of the record. Returns whether all are delivered.

        ``send`` repeats the first one that has failed, and records its error.
        """
        delivered: list[Notice] = []

        def change(state: DeliveryState) -> DeliveryState:
            now = self._clock.now()
            for notice in delivered:
                if notice.key not in state.finished_keys:
                    state = notice_plan.mark_started(notice_plan.mark_planned(state, (notice,), now), notice)
                    state = notice_plan.mark_delivered(state, notice, reference, now)
            return state

        async with self._turns[ref.namespace], self._slots:
            await self._wait_for_channel()
            with contextlib.suppress(errors.ExternalError):
                for notice in notices:
                    leadership.check()
                    reference = await self.channel.deliver(notice, reference, uncertain=True) or reference
                    self._observer.notice_sent(ref, self.name, notice.key, None)
                    delivered.append(notice)
            if delivered:
                await self.unstored.include_in(ref, update)(change)
        return len(delivered) == len(notices)

    async def _mark_begun(
        self, notice: Notice, plan: Callable[[], tuple[Notice, ...]], update: UpdateDelivery
    ) -> tuple[DeliveryState, bool]:
        """Stores that the notice has begun. Returns the new state, and whether the channel may have the notice already.

        Both come from the version of the record that this write replaces.
        """
        uncertain = False

        def change(state: DeliveryState) -> DeliveryState:
            nonlocal uncertain
            uncertain = notice_plan.is_possibly_delivered(state, notice)
            return notice_plan.mark_started(
                notice_plan.mark_planned(state, plan() or (notice,), self._clock.now()), notice
            )

        return await update(change), uncertain

    async def _wait_for_channel(self) -> None:
        seconds = self._not_before - asyncio.get_running_loop().time()
        if seconds > 0:
            await asyncio.sleep(seconds)

    async def _record_failure(self, notice: Notice, error: errors.ExternalError, update: UpdateDelivery) -> None:
        if isinstance(error, errors.Rejected):
            await update(lambda one: notice_plan.mark_rejected(one, notice, str(error), self._clock.now()))
            return
        if isinstance(error, errors.RateLimited):
            # The limit is for the channel, so the notices of all canaries wait.
            until = asyncio.get_running_loop().time() + error.retry_after
            self._not_before = max(self._not_before, until)
        await update(lambda one: dataclasses.replace(one, error=str(error)))
        raise error


def _keep_finished(notice: Notice, update: UpdateDelivery) -> UpdateDelivery:
    """Wraps ``update``, so that it leaves the entry alone if another leader has delivered the notice in the
    meantime."""

    async def update_unless_finished(change: Callable[[DeliveryState], DeliveryState]) -> DeliveryState:
        return await update(lambda one: one if notice.key in one.finished_keys else change(one))

    return update_unless_finished


def _replace_state(states: Sequence[DeliveryState], new: DeliveryState) -> tuple[DeliveryState, ...]:
    return *(state for state in states if state.channel != new.channel), new


class RollbackNoticeTask(Task):
    """Sends the notices of rollbacks to one channel."""

    def __init__(
        self,
        context: TaskContext,
        *,
        delivery_queue: DeliveryQueue,
        style: rollback_summary.SummaryOptions,
        drills: bool = False,
        manual_incidents: bool = True,
    ) -> None:
        """``drills``: whether chats get notices of drills. ``manual_incidents``: see ``notice_plan.plan_notices``."""
        super().__init__(context)
        self.name = f"notice {delivery_queue.name}"
        self._delivery_queue = delivery_queue
        self._style = style
        self._drills = drills
        self._manual_incidents = manual_incidents

    def concerns(self, ref: CanaryRef) -> bool:
        now = self._clock.now()
        return any(
            record.is_accepted
            and (notice_plan.has_due_notices(record, self._channel(record), now) or self._is_abandoned(record))
            for record in self._store.records(ref)
        )

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        failure: errors.ExternalError | None = None
        # Newest first: a notice of an old rollback that the channel does not accept must not delay new ones.
        for name in [record.name for record in reversed(self._store.records(ref))]:
            try:
                await self._send_due(ref, name, leadership)
            except errors.ExternalError as error:
                failure = failure or error
        if failure is not None:
            raise failure
        return None

    async def _send_due(self, ref: CanaryRef, name: str, leadership: Leadership) -> None:
        for _ in range(_MAX_NOTICES):
            record = self._store.record(ref, name)
            if record is None:
                return
            due = self._plan_next(record)
            if not due:
                await self._forget_abandoned(record, leadership)
                return
            await self._send(record, due, leadership)

    async def _forget_abandoned(self, record: Rollback, leadership: Leadership) -> None:
        if self._is_abandoned(record):
            leadership.check()
            await self._update(record, lambda state: dataclasses.replace(state, pending=(), error=""))

    def _plan_next(self, record: Rollback) -> tuple[Notice, ...]:
        """The notices to send next. New ones come before those whose delivery only remains to be stored."""
        stored = self._delivery_state(record)
        known = self._delivery_queue.unstored.add_to(stored)
        new = self._plan_due(dataclasses.replace(record, notices=(known,))) if known != stored else ()
        return new or self._plan_due(record)

    def _plan_due(self, record: Rollback) -> tuple[Notice, ...]:
        if not record.is_accepted:
            return ()
        return notice_plan.plan_notices(
            record, self._channel(record), lambda: self._summarize(record), self._clock.now()
        )

    def _is_selected(self, record: Rollback) -> bool:
        queue = self._delivery_queue
        severity = record.severity or self._style.severity
        has_begun = record.notice(queue.name) is not None
        return is_selected(queue.selector, self._store, record.canary, severity, has_begun=has_begun)

    def _is_abandoned(self, record: Rollback) -> bool:
        """Whether notices wait for a channel that no longer serves the namespace. They would keep the record."""
        state = record.notice(self._delivery_queue.name)
        return state is not None and bool(state.pending) and not self._is_selected(record)

    def _channel(self, record: Rollback) -> notice_plan.Channel:
        channel = self._delivery_queue.channel
        return notice_plan.Channel(
            self._delivery_queue.name,
            channel.style,
            closes_incidents=channel.closes_incidents,
            drills=self._drills,
            manual_incidents=self._manual_incidents,
            is_selected=self._is_selected(record),
        )

    def _summarize(self, record: Rollback) -> NoticeSummary:
        return read_summary(record, self._store, self._snapshots, self._style)

    async def _update(self, record: Rollback, change: Callable[[DeliveryState], DeliveryState]) -> DeliveryState:
        def change_record(latest: Rollback) -> StatusPatch:
            return StatusPatch(notices=_replace_state(latest.notices, change(self._delivery_state(latest))))

        return self._delivery_state(await self._rollback_updater.update(record.canary, record.name, change_record))

    async def _send(self, record: Rollback, due: Sequence[Notice], leadership: Leadership) -> None:
        ref = record.canary
        name = record.name
        update = functools.partial(self._update, record)

        def plan() -> tuple[Notice, ...]:
            latest = self._store.record(ref, name)
            return self._plan_due(latest) if latest is not None else ()

        queue = self._delivery_queue
        stored = self._delivery_state(record)
        is_settled = not stored.pending and queue.unstored.add_to(stored) == stored
        can_merge = is_settled and getattr(queue.channel, "is_idempotent", False)
        if not (
            can_merge
            and await queue.send_together(
                ref, notices=due, reference=stored.reference, update=update, leadership=leadership
            )
        ):
            await queue.send(ref, due[0], plan=plan, update=update, leadership=leadership)

    def _delivery_state(self, record: Rollback) -> DeliveryState:
        channel = self._delivery_queue.name
        return record.notice(channel) or DeliveryState(channel, notice_plan.dedup_key(record))


class RevisionNotices:
    """Sends notices about revisions to one channel, and keeps their delivery state in the ``CanaryRevision``."""

    def __init__(self, delivery_queue: DeliveryQueue, recorder: RevisionUpdater) -> None:
        self._delivery_queue = delivery_queue
        self._recorder = recorder

    async def send(
        self, record: CanaryRevision, notice: Notice, leadership: Leadership, *, is_separate: bool = True
    ) -> None:
        """Sends a notice about the revision. With ``is_separate``, it is a new message, not an update of the last
        one."""

        async def update(change: Callable[[DeliveryState], DeliveryState]) -> DeliveryState:
            def change_record(latest: CanaryRevision) -> CanaryRevision:
                state = change(self.delivery_state(latest))
                return dataclasses.replace(latest, notices=_replace_state(latest.notices, state))

            return self.delivery_state(await self._recorder.update(record.canary, record.name, change_record))

        await self._delivery_queue.send(
            record.canary,
            notice,
            plan=lambda: (notice,),
            update=update,
            leadership=leadership,
            is_separate=is_separate,
        )

    def delivery_state(self, record: CanaryRevision) -> DeliveryState:
        channel = self._delivery_queue.name
        dedup_key = f"pullback/{record.namespace}/{record.name}/{record.uid}"
        return record.notice(channel) or DeliveryState(channel, dedup_key)


class PromotionNoticeTask(Task):
    """Reports to one channel that a revision is the stable version, or that a person must finish its release."""

    def __init__(
        self,
        context: TaskContext,
        *,
        delivery_queue: DeliveryQueue,
        severity: Severity,
        profiles: Mapping[str, GateProfile],
    ) -> None:
        super().__init__(context)
        self._profiles = profiles
        self.name = f"promotions {delivery_queue.name}"
        self._style = delivery_queue.channel.style
        self._selector = delivery_queue.selector
        self._notices = RevisionNotices(delivery_queue, context.revision_updater)
        self._severity = severity

    def concerns(self, ref: CanaryRef) -> bool:
        return bool(self._find_unreported(ref))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        canary = self._store.canary(ref)
        if canary is None:
            return None

        for record in self._find_unreported(ref):
            if revision_notices.must_be_finished(record, canary):
                notice = revision_notices.build_finish_notice(
                    record, canary, style=self._style, severity=self._severity, now=self._clock.now()
                )
            else:
                notice = revision_notices.build_promotion_notice(
                    record,
                    records=self._store.revisions(ref),
                    canary=canary,
                    style=self._style,
                    severity=self._severity,
                    rollbacks=self._store.records(ref),
                )
                if notice and unapproved.lacks_approval(
                    record, canary, self._profiles.get(canary.profile or "default")
                ):
                    notice = unapproved.mark_unapproved(notice)
            if notice is not None:
                await self._notices.send(record, notice, leadership)
        return None

    def _find_unreported(self, ref: CanaryRef) -> list[CanaryRevision]:
        now = self._clock.now()
        canary = self._store.canary(ref)
        if canary is None or not is_selected(self._selector, self._store, ref, self._severity):
            return []
        stable = self._store.stable_workload(canary)
        if stable is not None and stable.has_status and stable.pending_rollout:
            return []  # the stable version is changing
        return [
            one
            for one in list_recent(self._store.revisions(ref))
            if (key := revision_notices.release_notice_key(one, canary, now))
            and key not in self._notices.delivery_state(one).finished_keys
        ]


class GateNoticeTask(Task):
    """Reports to one channel that a gate stays closed."""

    def __init__(
        self,
        context: TaskContext,
        *,
        delivery_queue: DeliveryQueue,
        severity: Severity,
        closed_notice_after: float,
        requests_approvals: bool = False,
    ) -> None:
        """``closed_notice_after``: seconds for which the gate must be closed.

        ``requests_approvals``: a notice about a missing approval is sent immediately, because the channel has a button
        to approve.
        """
        super().__init__(context)
        self.name = f"gates {delivery_queue.name}"
        self._style = delivery_queue.channel.style
        self._selector = delivery_queue.selector
        self._notices = RevisionNotices(delivery_queue, context.revision_updater)
        self._severity = severity
        self._closed_notice_after = closed_notice_after
        self._requests_approvals = requests_approvals

    def concerns(self, ref: CanaryRef) -> bool:
        return bool(self._find_unreported(ref))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        """Sends the notices of closed gates that are due. Returns the seconds until the next one is due."""
        for _ in range(len(self._find_unreported(ref))):
            unreported = self._find_unreported(ref)
            if not unreported:
                return None
            record, canary, gate = unreported[0]
            now = self._clock.now()
            seconds = (self._notice_time(record, gate) - now).total_seconds()
            if seconds > 0:
                return seconds
            notice = revision_notices.build_gate_notice(
                record, canary, gate=gate, style=self._style, severity=self._severity, now=now
            )
            if notice is None:
                return None
            await self._notices.send(record, notice, leadership)
        return None

    def _find_unreported(self, ref: CanaryRef) -> list[tuple[CanaryRevision, Canary, GateRecord]]:
        """The closed gates that the channel has not been told of, in the order in which their notices are due."""
        canary = self._store.canary(ref)
        if canary is None or not is_selected(self._selector, self._store, ref, self._severity):
            return []
        found = [
            (record, canary, gate)
            for record in list_recent(self._store.revisions(ref))
            for gate in revision_notices.closed_gates(record, canary)
            if revision_notices.gate_notice_key(record, gate) not in self._notices.delivery_state(record).finished_keys
        ]
        return sorted(found, key=lambda one: self._notice_time(one[0], one[2]))

    def _notice_time(self, record: CanaryRevision, gate: GateRecord) -> datetime.datetime:
        return revision_notices.gate_notice_time(
            gate,
            self._closed_notice_after,
            requests_approvals=self._requests_approvals,
            has_failed_first_check=bool(find_failed_first_checks(record)),
        )
