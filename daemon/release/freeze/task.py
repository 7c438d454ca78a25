"""Stores what each canary had when its freeze began, and ties each passage to its version.

All of it is in the ``Freeze``, so a new leader needs nothing from the previous one.
"""

import asyncio
import contextlib

from daemon.cluster.leader.election import Leadership
from daemon.model.canary import Canary, CanaryRef
from daemon.model.freeze import Freeze
from daemon.release.freeze import entries
from daemon.rollback.context import Task
from daemon.util import errors
from daemon.util.concurrency.ranks import Rank, ranked

_CONFLICT_SECONDS = 0.2


class FreezeTask(Task):
    """The ``LeaderTask`` that adds the missing entries to a ``Freeze``. A canary without a name stands for the whole
    namespace."""

    name = "freeze"

    def concerns(self, ref: CanaryRef) -> bool:
        freeze = self._store.freeze(ref.namespace)
        if freeze is None or not freeze.uid:
            return False
        return not ref.name if freeze.shares is None else any(self._plan(freeze, ref))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        if not self.concerns(ref):
            return None
        # These entries permit traffic (invariant 17). A failed read must not leave the freeze without them.
        releasing = (canary.ref for canary in self._select(ref) if canary.is_releasing)
        await asyncio.gather(*map(self._try_to_read, releasing))
        if (freeze := self._store.freeze(ref.namespace)) is None or not self.concerns(ref):
            return None
        passages, shares = self._plan(freeze, ref)
        leadership.check()
        try:
            with ranked(Rank.TRAFFIC):
                await self._store.put_answer(self._live.freezes.record(freeze, passages, shares))
        except errors.Conflict, errors.NotFound:
            await self._live.read_freeze(ref.namespace)
            return _CONFLICT_SECONDS
        return None

    async def _try_to_read(self, ref: CanaryRef) -> None:
        with contextlib.suppress(errors.ExternalError):
            await self._live.read(ref)

    def _select(self, ref: CanaryRef) -> list[Canary]:
        return list(filter(None, [self._store.canary(ref)])) if ref.name else self._store.canaries_in(ref.namespace)

    def _plan(self, freeze: Freeze, ref: CanaryRef) -> entries.Entries:
        return entries.find_missing(
            self._store, self._snapshots, freeze=freeze, canaries=self._select(ref), now=self._clock.now()
        )
