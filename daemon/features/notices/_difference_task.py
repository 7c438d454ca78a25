"""Notifies people of a canary that differs from stable in a way that the detection does not roll back."""

from daemon.core.cluster.record_updater import RevisionUpdater
from daemon.core.cluster.store import Store
from daemon.core.leader.election import Leadership
from daemon.features.notices.notice_task import DeliveryQueue, RevisionNotices
from daemon.features.notices.policy import revision_notices
from daemon.model.canary import CanaryRef
from daemon.model.notice import Notice, Severity
from daemon.model.revision import CanaryRevision


class DifferenceTask:
    """Sends one notice for each analysis to one channel."""

    def __init__(
        self, delivery_queue: DeliveryQueue, store: Store, recorder: RevisionUpdater, severity: Severity
    ) -> None:
        self.name = f"differences {delivery_queue.name}"
        self._style = delivery_queue.channel.style
        self._notices = RevisionNotices(delivery_queue, recorder)
        self._store = store
        self._severity = severity

    def concerns(self, ref: CanaryRef) -> bool:
        return bool(self._find_unreported(ref))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        for record, notice in self._find_unreported(ref):
            await self._notices.send(record, notice, leadership)
        return None

    def _find_unreported(self, ref: CanaryRef) -> list[tuple[CanaryRevision, Notice]]:
        canary = self._store.canary(ref)
        if canary is None:
            return []
        return [
            (record, notice)
            for record in self._store.revisions(ref)
            if (notice := revision_notices.build_difference_notice(record, canary, self._style, self._severity))
            and notice.key not in self._notices.delivery_state(record).finished_keys
        ]
