"""Notifies people of a release that gets traffic after its canary has lost its protection."""

import dataclasses

from daemon import protocols
from daemon.core.cluster.record_updater import RevisionUpdater
from daemon.core.cluster.store import Store
from daemon.core.leader.election import Leadership
from daemon.core.rollback.policy.messages import pullback_command
from daemon.features.notices.notice_task import DeliveryQueue, RevisionNotices
from daemon.features.notices.policy.revision_notices import _build_notice, _build_summary
from daemon.model import _protection
from daemon.model.canary import Canary, CanaryRef
from daemon.model.notice import Fact, Notice, RollbackState, Severity
from daemon.model.revision import CanaryRevision


@dataclasses.dataclass(frozen=True, slots=True)
class UnprotectedReleaseTask:
    """Sends one notice for each analysis to one channel."""

    delivery_queue: DeliveryQueue
    store: Store
    recorder: RevisionUpdater
    clock: protocols.Clock
    severity: Severity

    @property
    def name(self) -> str:
        return f"protection {self.delivery_queue.name}"

    def concerns(self, ref: CanaryRef) -> bool:
        return bool(self._find_unreported(ref))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        for record, notice in self._find_unreported(ref):
            await RevisionNotices(self.delivery_queue, self.recorder).send(record, notice, leadership)
        return None

    def _find_unreported(self, ref: CanaryRef) -> list[tuple[CanaryRevision, Notice]]:
        canary = self.store.canary(ref)
        if canary is None or not canary.protection or not canary.is_under_analysis:
            return []
        state = _protection.evaluate(canary, self.clock.now())
        if state.signals or not state.was_protected:
            return []
        notices = RevisionNotices(self.delivery_queue, self.recorder)
        return [
            (record, notice)
            for record in self.store.revisions(ref)
            if record.revision == canary.revision and not record.is_ended
            and (notice := self._build_notice(record, canary, state))
            and notice.key not in notices.delivery_state(record).finished_keys
        ]  # fmt: skip

    def _build_notice(
        self, record: CanaryRevision, canary: Canary, state: _protection.ProtectionState
    ) -> Notice | None:
        """None while the revision has no traffic."""
        if not record.weights or not record.weights[-1].weight:
            return None
        key, now = f"unprotected-{record.attempt}", self.clock.now()
        summary = _build_summary(
            record, canary, key, self.severity,
            state=RollbackState.ACTION_REQUIRED,
            title=f"{canary.ref} gets traffic without protection",
            summary=f"The release of {canary.ref} gets traffic, and its protection is lost ({state}).",
            facts=(Fact("Weight", f"{record.weights[-1].weight:g}%"),),
            commands=(
                pullback_command("status", canary.ref), pullback_command("rollback", canary.ref, "--reason unprotected")
            ),
            received_at=now,
        )  # fmt: skip
        notice = _build_notice(key, summary, self.delivery_queue.channel.style, now)
        return notice and dataclasses.replace(notice, text=summary.description)  # a Kubernetes Event has only this
