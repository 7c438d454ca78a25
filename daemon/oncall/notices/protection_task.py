"""Tells people once that a protection has ended without ``pullback unprotect`` (invariant 29).

The leader stores each protected canary outside its object. ``unprotect`` removes that entry before it changes the
object. So an entry whose canary has no protection shows an end that nobody has asked for, also after a restart.
The entry goes when each channel has the message.
"""

import asyncio
import dataclasses
from collections.abc import Callable, Mapping
from typing import Protocol

from daemon.cluster.leader.election import Leadership
from daemon.model.canary import Canary, CanaryRef
from daemon.oncall.accounts import protections
from daemon.oncall.notices.canary_notices import CanaryNotices, Message
from daemon.oncall.notices.policy import ended_protection
from daemon.rollback.context import Task, TaskContext

_SETTLE_SECONDS = 1.0
"""A pipeline changes the objects of a service one after the other."""
_REREAD_SECONDS = 600.0


class ProtectionMemory(Protocol):
    """The options of ``pullback protect`` for each protected canary of a namespace, by its name."""

    async def read(self, namespace: str) -> dict[str, str]: ...

    async def write(self, namespace: str, entries: Mapping[str, str | None]) -> None: ...


@dataclasses.dataclass(slots=True)
class _Namespace:
    entries: dict[str, str] = dataclasses.field(default_factory=dict)
    reread_at: float = 0.0
    absent: set[str] = dataclasses.field(default_factory=set)
    """The entries that had neither a canary nor a record at the last read."""
    lock: asyncio.Lock = dataclasses.field(default_factory=asyncio.Lock)


class EndedProtectionTask(Task):
    """Implements ``LeaderTask``. ``settings_act`` says whether the detection acts without an annotation."""

    name = "ended-protection"

    def __init__(
        self,
        context: TaskContext,
        *,
        memory: ProtectionMemory,
        settings_act: Callable[[Canary], bool],
        notices: CanaryNotices,
    ) -> None:
        super().__init__(context)
        self._memory = memory
        self._settings_act = settings_act
        self._notices = notices
        self._namespaces: dict[str, _Namespace] = {}
        self._messages: dict[CanaryRef, Message] = {}
        """Until the entry is removed, so that no channel gets the message again while a write fails."""

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._store.canary(ref)
        if canary is None:
            self._forget(ref)
        if canary is None or canary.is_drill or canary.deleting:
            return False
        known = self._namespaces.get(ref.namespace)
        if known is None or _now() >= known.reread_at or ref in self._messages:
            return True
        return self._plan(canary) != known.entries.get(ref.name)

    def _forget(self, ref: CanaryRef) -> None:
        """Only in memory, because namespaces come and go. The next canary there reads the entries again."""
        self._messages.pop(ref, None)
        others = (one for one in self._store.canaries() if one.ref.namespace == ref.namespace)
        if ref.namespace in self._namespaces and not any(others):
            del self._namespaces[ref.namespace]

    def _plan(self, canary: Canary) -> str | None:
        """The entry that the canary must have."""
        if not self._is_kept(canary) or not ended_protection.is_on_object(canary):
            return None
        return ended_protection.write_options(canary)

    def _is_kept(self, canary: Canary) -> bool:
        return ended_protection.is_kept(canary, settings_act=self._settings_act(canary))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        if not self.concerns(ref):
            return None
        known = self._namespaces.setdefault(ref.namespace, _Namespace())
        async with known.lock:
            if _now() >= known.reread_at:
                await self._read(ref.namespace, known, leadership)
        canary = self._store.canary(ref)
        if canary is None or not self.concerns(ref):
            return None
        if self._is_kept(canary):
            self._messages.pop(ref, None)  # its next end needs a message of its own
        elif not await self._tell(ref):
            return _SETTLE_SECONDS
        # The first write creates the ConfigMap, so the canaries of a namespace take turns.
        async with known.lock:
            await self._write(ref.namespace, known, {ref.name: self._plan(canary)}, leadership)
        self._messages.pop(ref, None)
        return None

    async def _tell(self, ref: CanaryRef) -> bool:
        """False if the protection has returned meanwhile."""
        await asyncio.sleep(_SETTLE_SECONDS)
        await self._live.read(ref)
        stored = (await self._memory.read(ref.namespace)).get(ref.name)
        canary = self._store.canary(ref)
        if canary is None or self._is_kept(canary):
            return False
        if stored is not None:
            account = protections.describe_ended(canary, ended_protection.read_options(stored))
            message = self._messages.setdefault(ref, Message("protection-ended", account, self._clock.now()))
            await self._notices.send(canary, message)
        return True

    async def _read(self, namespace: str, known: _Namespace, leadership: Leadership) -> None:
        """A deployment can delete a canary and create it again, so only the second read without it forgets it."""
        known.entries = await self._memory.read(namespace)
        known.reread_at = _now() + _REREAD_SECONDS
        refs = (CanaryRef(namespace, name) for name in known.entries)
        absent = {ref.name for ref in refs if self._store.canary(ref) is None and not self._store.revisions(ref)}
        deleted = absent & known.absent
        known.absent = absent
        if deleted:
            await self._write(namespace, known, dict.fromkeys(deleted), leadership)

    async def _write(
        self, namespace: str, known: _Namespace, entries: Mapping[str, str | None], leadership: Leadership
    ) -> None:
        leadership.check()
        await self._memory.write(namespace, entries)
        known.entries = {name: entry for name, entry in (known.entries | dict(entries)).items() if entry is not None}


def _now() -> float:
    return asyncio.get_running_loop().time()
