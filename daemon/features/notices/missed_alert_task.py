"""Notifies people of an alert that would roll a canary back, but matches none or several."""

from daemon.core.cluster.record_updater import RevisionUpdater
from daemon.core.cluster.store import Store
from daemon.core.correlation import missed_alerts
from daemon.core.leader.election import Leadership
from daemon.features.notices.notice_task import DeliveryQueue, RevisionNotices
from daemon.features.notices.policy import revision_notices
from daemon.model.canary import CanaryRef
from daemon.model.notice import Notice, Severity
from daemon.model.revision import CanaryRevision, MissedAlert


class MissedAlertTask:
    """Sends one notice to one channel. The first candidate that has a record sends it for all."""

    def __init__(
        self, delivery_queue: DeliveryQueue, store: Store, recorder: RevisionUpdater, severity: Severity
    ) -> None:
        self.name = f"missed-alerts {delivery_queue.name}"
        self._style = delivery_queue.channel.style
        self._notices = RevisionNotices(delivery_queue, recorder)
        self._store = store
        self._severity = severity

    def concerns(self, ref: CanaryRef) -> bool:
        return bool(self._find_unreported(ref))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        for record, notice in self._find_unreported(ref).values():
            await self._notices.send(record, notice, leadership)
        return None

    def _find_unreported(self, ref: CanaryRef) -> dict[str, tuple[CanaryRevision, Notice]]:
        canary = self._store.canary(ref)
        if canary is None:
            return {}
        return {
            notice.key: (record, notice)
            for record in self._store.revisions(ref)
            for one in missed_alerts.find_open(record, canary)
            if self._find_sender(one) == ref
            and missed_alerts.notice_key(record, one) not in self._notices.delivery_state(record).finished_keys
            and (notice := revision_notices.build_missed_alert_notice(record, canary, one, self._style, self._severity))
        }

    def _find_sender(self, missed: MissedAlert) -> CanaryRef | None:
        return next((ref for ref in missed.candidates if self._store.revisions(ref)), None)
