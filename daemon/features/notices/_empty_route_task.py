"""Notifies people of a route that sends requests to no ready pod (invariant 9)."""

import datetime

from daemon import protocols
from daemon.core.cluster.policy.empty_routes import find_empty
from daemon.core.cluster.record_updater import RevisionUpdater
from daemon.core.cluster.store import Store
from daemon.core.leader.election import Leadership
from daemon.core.rollback.policy.messages import pullback_command
from daemon.features.notices.notice_task import DeliveryQueue, RevisionNotices
from daemon.features.notices.policy.revision_notices import _build_notice, _build_summary
from daemon.model.canary import Canary, CanaryRef
from daemon.model.notice import ChannelStyle, Notice, RollbackState, Severity
from daemon.model.revision import CanaryRevision, newest

_PATIENCE_SECONDS = 30.0
"""A deployment can write its routes some seconds before its pods are ready."""
_MAX_PROBLEMS = 3


class EmptyRouteTask:
    """Sends at most one notice for each analysis to one channel. An active rollback has its own notices."""

    def __init__(
        self, queue: DeliveryQueue, store: Store, recorder: RevisionUpdater, severity: Severity, clock: protocols.Clock
    ) -> None:
        self.name = f"empty routes {queue.name}"
        self._style = queue.channel.style
        self._notices = RevisionNotices(queue, recorder)
        self._store = store
        self._severity = severity
        self._clock = clock
        self._since: dict[CanaryRef, datetime.datetime] = {}

    def concerns(self, ref: CanaryRef) -> bool:
        is_empty = self._find_unreported(ref) is not None
        if not is_empty:
            self._since.pop(ref, None)
        return is_empty

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        found, now = self._find_unreported(ref), self._clock.now()
        if found is None:
            return None
        since = self._since.setdefault(ref, now)
        if (left := _PATIENCE_SECONDS - (now - since).total_seconds()) > 0:
            return left
        record, canary, problems = found
        if (notice := self._build_notice(record, canary, problems, since)) is not None:
            await self._notices.send(record, notice, leadership)
        return None

    def _find_unreported(self, ref: CanaryRef) -> tuple[CanaryRevision, Canary, list[str]] | None:
        canary, record = self._store.canary(ref), newest(self._store.revisions(ref))
        if canary is None or record is None or canary.is_drill or self._style is ChannelStyle.INCIDENT:
            return None
        is_reported = _key(record) in self._notices.delivery_state(record).finished_keys
        if is_reported or any(one.is_active for one in self._store.records(ref)):
            return None
        problems = find_empty(self._store.destinations(canary))
        return (record, canary, problems) if problems else None

    def _build_notice(
        self, record: CanaryRevision, canary: Canary, problems: list[str], since: datetime.datetime
    ) -> Notice | None:
        summary = _build_summary(
            record, canary, _key(record), self._severity,
            state=RollbackState.ACTION_REQUIRED,
            title=f"A route of {canary.ref} leads to no ready pod",
            summary=f"{'; '.join(problems[:_MAX_PROBLEMS])}. Start the pods, correct the subset, or remove the rule.",
            facts=(),
            commands=(pullback_command("status", canary.ref),),
            received_at=since,
        )  # fmt: skip
        return _build_notice(_key(record), summary, self._style, since)


def _key(record: CanaryRevision) -> str:
    return f"empty-route-{record.attempt}"
