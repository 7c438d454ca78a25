"""Pages people before a revision is promoted under a critical alert that Pullback cannot act on."""

from daemon import protocols
from daemon.core.cluster.record_updater import RevisionUpdater
from daemon.core.cluster.store import Store
from daemon.core.leader.election import Leadership
from daemon.features.notices.notice_task import DeliveryQueue, RevisionNotices
from daemon.features.notices.policy import _firing_alert
from daemon.model.canary import CanaryRef
from daemon.model.notice import Notice, Severity
from daemon.model.revision import CanaryRevision


class FiringAlertTask:
    """Implements ``LeaderTask`` for one channel."""

    def __init__(
        self,
        delivery_queue: DeliveryQueue,
        store: Store,
        recorder: RevisionUpdater,
        clock: protocols.Clock,
        severity: Severity,
    ) -> None:
        self.name = f"firing-alerts {delivery_queue.name}"
        self._style = delivery_queue.channel.style
        self._notices = RevisionNotices(delivery_queue, recorder)
        self._store = store
        self._clock = clock
        self._severity = severity

    def concerns(self, ref: CanaryRef) -> bool:
        return bool(self._find_unreported(ref))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        for record, notice in self._find_unreported(ref):
            await self._notices.send(record, notice, leadership)
        return None

    def _find_unreported(self, ref: CanaryRef) -> list[tuple[CanaryRevision, Notice]]:
        canary, now, found = self._store.canary(ref), self._clock.now(), []
        if canary is None or any(one.is_active and one.revision == canary.revision for one in self._store.records(ref)):
            return []  # the rollback has its own notices
        for record in self._store.revisions(ref):
            delivery = self._notices.delivery_state(record)
            if notice := _firing_alert.plan_notice(record, canary, delivery, self._style, self._severity, now):
                found.append((record, notice))
        return found
