"""Keeps Pullback's webhooks in a ``Canary``, with the writes that ``policy.upkeep`` plans."""

from collections.abc import Awaitable, Callable

from daemon.cluster.leader.election import Leadership
from daemon.model import annotations, protocols, webhook_copy
from daemon.model.canary import Canary, CanaryRef
from daemon.release.flagger.policy import upkeep
from daemon.release.flagger.policy.upkeep import Step, Upkeep
from daemon.release.flagger.protocols import FlaggerClient
from daemon.rollback.context import Task, TaskContext
from daemon.util import errors

_CONFLICT_SECONDS = 0.2


class UpkeepTask(Task):
    """The ``LeaderTask`` that stores a copy of the webhooks, and restores them from it. ``report`` tells people that a
    tool keeps removing the webhooks."""

    name = "webhooks"

    def __init__(
        self,
        context: TaskContext,
        *,
        flagger: FlaggerClient,
        is_protected: Callable[[Canary], bool],
        report: Callable[[Canary], Awaitable[None]],
        observer: protocols.Observer,
    ) -> None:
        super().__init__(context)
        self._flagger = flagger
        self._is_protected = is_protected
        self._report = report
        self._observer = observer

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._store.canary(ref)
        return canary is not None and self._plan(canary) is not None

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        if (canary := self._store.canary(ref)) is None:
            return None
        leadership.check()
        try:
            if planned := self._plan(canary):
                await self._apply(canary, planned)
        except errors.Conflict:
            await self._live.read(ref)
            return _CONFLICT_SECONDS
        return None

    def _plan(self, canary: Canary) -> Upkeep | None:
        return None if canary.deleting else upkeep.plan(canary, is_protected=self._is_protected(canary))

    async def _apply(self, canary: Canary, planned: Upkeep) -> None:
        if planned.step is Step.END:
            # The evidence would still say that somebody expects a protection.
            ended = dict.fromkeys((webhook_copy.ANNOTATION, annotations.PROTECTION))
            await self._store.put_answer(self._canaries.annotate(canary, ended))
            return
        restores = planned.step is Step.RESTORE
        written = await self._store.put_answer(self._flagger.keep_webhooks(canary, planned.copy, restores=restores))
        if restores:
            self._observer.webhooks_restored(canary.ref)
        elif planned.step is Step.REPORT:
            await self._report(written)
