"""Makes the writes of ``policy.upkeep``."""

import dataclasses
from collections.abc import Awaitable, Callable

from daemon.cluster.leader.election import Leadership
from daemon.cluster.store import Store
from daemon.model import annotations, protocols, webhook_copy
from daemon.model.canary import Canary, CanaryRef
from daemon.release.flagger.policy import upkeep
from daemon.release.flagger.policy.upkeep import Step, Upkeep
from daemon.rollback.live_reader import LiveReader
from daemon.util import errors

_CONFLICT_SECONDS = 0.2


@dataclasses.dataclass(frozen=True, kw_only=True)
class UpkeepTask:
    """Implements ``LeaderTask``. ``report`` tells people that a tool keeps removing the webhooks."""

    store: Store
    live: LiveReader
    canaries: protocols.FlaggerClient
    annotate: Callable[[Canary, dict[str, str | None]], Awaitable[Canary]]
    is_protected: Callable[[Canary], bool]
    report: Callable[[Canary], Awaitable[None]]
    observer: protocols.Observer
    name: str = "webhooks"

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self.store.canary(ref)
        return canary is not None and (canary.owns_settings or self._plan(canary) is not None)

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        if (canary := self.store.canary(ref)) is None:
            return None
        leadership.check()
        try:
            if planned := self._plan(canary):
                await self._apply(canary, planned)
            elif canary.owns_settings:
                # A process can have ended between its write and the release of the fields.
                await self.store.put_answer(self.canaries.release_fields(ref))
        except errors.Conflict:
            await self.live.read(ref)
            return _CONFLICT_SECONDS
        return None

    def _plan(self, canary: Canary) -> Upkeep | None:
        return None if canary.deleting else upkeep.plan(canary, is_protected=self.is_protected(canary))

    async def _apply(self, canary: Canary, planned: Upkeep) -> None:
        if planned.step is Step.END:
            # The evidence would still say that somebody expects a protection.
            ended = dict.fromkeys((webhook_copy.ANNOTATION, annotations.PROTECTION))
            await self.store.put_answer(self.annotate(canary, ended))
            return
        restores = planned.step is Step.RESTORE
        written = await self.store.put_answer(self.canaries.keep_webhooks(canary, planned.copy, restores=restores))
        if restores:
            self.observer.webhooks_restored(canary.ref)
        elif planned.step is Step.REPORT:
            await self.report(written)
