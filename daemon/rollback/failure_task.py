"""Records a revision that the controller has failed by its own criteria.

The record makes every replica remove the paths that the controller does not know, and starts the same cleanup and
notices as any other rollback.
"""

import asyncio
import datetime
from collections.abc import Awaitable, Callable, Sequence

from daemon.cluster.leader.election import Leadership
from daemon.cluster.policy.revisions import find_current
from daemon.model.canary import Canary, CanaryRef
from daemon.model.controller_failure import ControllerFailure, FailureKind
from daemon.model.event import Event
from daemon.model.rollback import NewRollback, Trigger
from daemon.model.route import is_last_writer
from daemon.rollback.context import Task, TaskContext
from daemon.rollback.policy import evaluation, failure_reason
from daemon.rollback.policy.rollback_records import next_record_name
from daemon.util import errors

_SETTLE_SECONDS = 1.0
"""How long the task waits until the records of other replicas are in the store: the failure can be the result of an
alert."""
_EVENTS_SECONDS = 5.0
"""How long the page waits for the Events with its reason."""
_SLOW_RECORD_SECONDS = 60.0
"""If Pullback has caused the failure, the replica that knows why gets this time to store its record."""


class ControllerFailureTask(Task):
    """The ``LeaderTask`` that creates a ``Rollback`` for a revision that its controller has failed."""

    name = "controller-failure"

    def __init__(
        self,
        context: TaskContext,
        *,
        list_events: Callable[[str, str, str], Awaitable[Sequence[Event]]],
        redact: Callable[[str], str],
    ) -> None:
        """``list_events`` takes the kind, the namespace and the name of an object."""
        super().__init__(context)
        self._list_events = list_events
        self._redact = redact
        self._waiting_since: dict[CanaryRef, datetime.datetime] = {}

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._store.canary(ref)
        is_unrecorded = canary is not None and self._is_unrecorded(canary)
        if not is_unrecorded:
            self._waiting_since.pop(ref, None)
        return is_unrecorded

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        events, _ = await asyncio.gather(self._read_events(ref), asyncio.sleep(_SETTLE_SECONDS))
        canary = self._store.canary(ref)
        if canary is None:
            return None
        revision = find_current(self._store.revisions(ref), canary)
        if revision is None or not self._is_unrecorded(canary):
            return None

        leadership.check()
        now = self._clock.now()
        failure = failure_reason.find_failure(canary, record=revision, events=events, now=now, redact=self._redact)
        reason = failure_reason.describe(failure, canary, revision)

        can_be_own = canary.is_own_abort or failure.kind in {FailureKind.WEBHOOK, FailureKind.UNKNOWN}
        # If this revision never had a weight, Pullback's zero is that of an earlier rollback.
        if self._has_own_zero(canary) and (can_be_own or not failure_reason.had_no_users(canary, revision)):
            left = _SLOW_RECORD_SECONDS - (now - self._waiting_since.setdefault(ref, now)).total_seconds()
            if left > 0:
                return left
            if can_be_own:
                failure = ControllerFailure(FailureKind.UNKNOWN)
                reason = f"{canary.controller} has failed the revision; no record says why Pullback had set it to 0%"

        record = NewRollback(
            namespace=ref.namespace,
            name=next_record_name(canary, self._store.records(ref), dry_run=self._dry_run),
            canary=ref,
            revision=canary.revision,
            trigger=Trigger.CONTROLLER,
            reason=reason,
            requested_by=str(canary.controller),
            alert=None,
            dry_run=self._dry_run,
            started_at=now,
            decided_at=now,
            is_drill=canary.is_drill,
            canary_kind=canary.object_kind,
            failure=failure,
        )
        await self._store.put_answer(self._rollback_client.create(record))
        return None

    async def _read_events(self, ref: CanaryRef) -> Sequence[Event]:
        """The Events that can explain the failure. Empty after a failed read. The record closes the remaining paths, so
        it must not wait while one is open."""
        canary = self._store.canary(ref)
        if canary is None:
            return ()
        if not (failure_reason.needs_events(canary) and self._is_unrecorded(canary)):
            return ()
        try:
            async with asyncio.timeout(_EVENTS_SECONDS if self._is_at_zero(canary) else _SETTLE_SECONDS):
                return await self._list_events(canary.object_kind.kind, ref.namespace, ref.name)
        except errors.ExternalError, TimeoutError:
            return ()

    def _has_own_zero(self, canary: Canary) -> bool:
        """Whether Pullback, and not the controller, has stopped the release, and no other path is left."""
        of_controller = (one for one in self._store.own_routes(canary) if one.controller_owner)
        is_own = canary.is_own_abort or is_last_writer(of_controller)
        return is_own and self._is_at_zero(canary)

    def _is_at_zero(self, canary: Canary) -> bool:
        return all(route.at_zero for route in self._store.statuses(canary.backends))

    def _is_unrecorded(self, canary: Canary) -> bool:
        revisions = self._store.revisions(canary.ref)
        records = self._store.records(canary.ref)
        return evaluation.has_unrecorded_failure(canary, revisions, records, self._clock.now())
