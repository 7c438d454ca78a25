"""Sends the notices of ``policy.release_warnings``."""

import datetime
from collections.abc import Callable, Iterator

from daemon.cluster.leader.election import Leadership
from daemon.model.canary import Canary, CanaryRef
from daemon.model.limit import TrafficLimit
from daemon.model.notice import ChannelStyle, Notice, NoticeAction, Severity
from daemon.model.revision import CanaryRevision
from daemon.oncall.notices.notice_task import DeliveryQueue, RevisionNotices
from daemon.oncall.notices.policy import alarms
from daemon.oncall.notices.policy.due import DueNotice, ReleaseFacts
from daemon.oncall.notices.policy.release_warnings import Finder
from daemon.oncall.notices.selection import is_selected
from daemon.rollback.context import Task, TaskContext

_ASK_AGAIN_SECONDS = 20.0
"""A notice can wait for another canary, whose changes do not start this task."""


class WarningTask(Task):
    """Implements ``LeaderTask`` for one kind of notice and one channel. It sends each notice once."""

    def __init__(
        self,
        context: TaskContext,
        *,
        kind: str,
        find: Finder,
        queue: DeliveryQueue,
        severity: Severity,
        limit: Callable[[Canary], TrafficLimit],
    ) -> None:
        super().__init__(context)
        self.name = f"{kind} {queue.name}"
        self._find = find
        self._queue = queue
        self._notices = RevisionNotices(queue, context.revision_updater)
        self._severity = severity
        self._limit = limit
        self._since: dict[CanaryRef, dict[tuple[str, str], datetime.datetime]] = {}
        """Since when each unsent notice of a canary is due, by the name of its record and its key."""

    def concerns(self, ref: CanaryRef) -> bool:
        return bool(self._find_unsent(ref))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        now, waits = self._clock.now(), []
        for record, notice, patience in self._find_unsent(ref):
            since = self._since.setdefault(ref, {}).setdefault((record.name, notice.key), now)
            if patience and (left := patience - (now - since).total_seconds()) > 0:
                waits.append(min(left, _ASK_AGAIN_SECONDS))
            else:
                await self._notices.send(record, notice, leadership)
        return min(waits, default=None)

    def _find_unsent(self, ref: CanaryRef) -> list[tuple[CanaryRevision, Notice, float]]:
        """A channel that no longer selects the canary still closes its incidents."""
        selected = self._is_selected(ref)
        is_involved = selected or any(one.notice(self._queue.name) for one in self._store.revisions(ref))
        facts = self._read_facts(ref) if is_involved else None
        unsent = {
            (record.name, notice.key): (record, notice, patience)
            for record, notice, patience in (self._find_due(facts) if facts is not None else ())
            if notice is not None
            and notice.key not in self._notices.delivery_state(record).finished_keys
            and (selected or notice.action is NoticeAction.CLOSE)
        }
        if waiting := {key: since for key, since in self._since.pop(ref, {}).items() if key in unsent}:
            self._since[ref] = waiting
        return list(unsent.values())

    def _find_due(self, facts: ReleaseFacts) -> Iterator[DueNotice]:
        """Incidents have got their new key from the function that opens and closes them."""
        for due in self._find(facts):
            if due.notice is None or facts.style is ChannelStyle.INCIDENT:
                yield due
            else:
                yield due._replace(notice=alarms.renew(due.notice, facts.delivery(due.record)))

    def _is_selected(self, ref: CanaryRef) -> bool:
        return is_selected(self._queue.selector, self._store, ref, self._severity)

    def _read_facts(self, ref: CanaryRef) -> ReleaseFacts | None:
        canary, revisions = self._store.canary(ref), self._store.revisions(ref)
        if canary is None or not revisions:
            return None
        return ReleaseFacts(
            now=self._clock.now(),
            canary=canary,
            revisions=revisions,
            rollbacks=self._store.records(ref),
            style=self._queue.channel.style,
            severity=self._severity,
            delivery=self._notices.delivery_state,
            destinations=self._store.destinations,
            revisions_of=lambda other: self._store.revisions(other) if self._is_selected(other) else (),
            limit=self._limit,
            canaries=self._store.canaries,
        )
