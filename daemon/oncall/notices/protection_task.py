"""Tells people once that a protection has ended without ``pullback unprotect`` (invariant 29).

- Each protected canary has an entry outside its object. ``protect`` writes it, or else the leader.
- ``unprotect`` removes the entry before it changes the object. So an entry whose canary has no protection shows an end
  that nobody has asked for, also after a restart.
- A protection can come and go unseen. So a read of the entries follows each change of an unprotected canary.
- Each entry gets its own message, and goes when each channel has that.
"""

import asyncio
import dataclasses
import math
from collections.abc import Callable, Mapping
from typing import Protocol

from daemon.cluster.leader.election import Leadership
from daemon.model.canary import Canary, CanaryRef
from daemon.oncall.accounts import protections
from daemon.oncall.notices.canary_notices import CanaryNotices, Message
from daemon.oncall.notices.policy import ended_protection
from daemon.rollback.context import Task, TaskContext

_SETTLE_SECONDS = 1.0
"""The wait before the end of a protection is reported. A pipeline changes the objects of a service one by one."""
_READ_SECONDS = 60.0
"""The shortest time between two reads of a namespace's entries for canaries that were never protected.

The changes of those canaries share one read in this time.
"""
_RECHECK_SECONDS = 600.0
_ABSENCE_SECONDS = 600.0
"""How long the entry of a deleted canary stays. A deployment can delete a canary and create it again."""


class ProtectionMemory(Protocol):
    """Stores the options of ``pullback protect`` for each protected canary of a namespace, by the canary's name."""

    async def read(self, namespace: str) -> dict[str, str]: ...

    async def write(self, namespace: str, entries: Mapping[str, str | None]) -> None: ...

    async def remove(self, ref: CanaryRef, entry: str) -> None:
        """Removes the entry of a canary. Raises Conflict if the canary has another entry."""
        ...


@dataclasses.dataclass(slots=True)
class _Namespace:
    entries: dict[str, str] = dataclasses.field(default_factory=dict)
    read_at: float = -math.inf
    changed_at: float = 0.0
    absent_since: dict[str, float] = dataclasses.field(default_factory=dict)
    """Since when each entry has had neither a canary nor a record, by the name of the canary."""
    lock: asyncio.Lock = dataclasses.field(default_factory=asyncio.Lock)


class EndedProtectionTask(Task):
    """The ``LeaderTask`` that keeps the entries, and reports a protection that has ended.

    ``settings_act`` says whether the detection acts on a canary without an annotation.
    """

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
        self._stored: dict[CanaryRef, tuple[str | None, float]] = {}
        """The entry of each protected canary, and the time of its next check."""
        self._messages: dict[CanaryRef, dict[str, Message]] = {}
        """The message for each entry of a canary.

        It stays until the entry is removed, so that no channel gets the message again while a write fails.
        """

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._store.canary(ref)
        if canary is None or canary.is_drill or canary.deleting:
            self._forget(ref)
            return False
        if self._is_kept(canary):
            self._messages.pop(ref, None)  # its next end needs a message of its own
            entry, recheck_at = self._stored.get(ref, (None, -math.inf))
            if entry == ended_protection.plan_entry(canary) and _now() < recheck_at:
                return False
        self._stored.pop(ref, None)
        self._namespaces.setdefault(ref.namespace, _Namespace()).changed_at = _now()
        return True

    def _forget(self, ref: CanaryRef) -> None:
        """Forgets a canary, but only in memory, because namespaces come and go. The next canary there reads the
        entries."""
        self._messages.pop(ref, None)
        self._stored.pop(ref, None)
        others = (one for one in self._store.canaries() if one.ref.namespace == ref.namespace and one.ref != ref)
        if ref.namespace in self._namespaces and not any(others):
            del self._namespaces[ref.namespace]

    def _is_kept(self, canary: Canary) -> bool:
        return ended_protection.is_kept(canary, settings_act=self._settings_act(canary))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        canary = self._store.canary(ref)
        known = self._namespaces.get(ref.namespace)
        if canary is None or known is None or canary.deleting or ref in self._stored:
            return None
        is_urgent = self._is_kept(canary) or ref.name in known.entries
        wait = known.read_at + _READ_SECONDS - _now()
        if not is_urgent and wait > 0:
            return wait if known.read_at <= known.changed_at else None
        async with known.lock:
            if known.read_at <= known.changed_at:
                await self._read(ref.namespace, known, leadership)
        if self._is_kept(canary):
            await self._store_entry(canary, known.entries, leadership)
        elif ref.name in known.entries:
            await self._tell(ref, leadership)
        return None

    async def _store_entry(self, canary: Canary, entries: dict[str, str], leadership: Leadership) -> None:
        ref = canary.ref
        wanted = ended_protection.plan_entry(canary)
        present = entries.get(ref.name)
        if wanted != (present and ended_protection.read_options(present)):
            leadership.check()
            await self._memory.write(ref.namespace, {ref.name: wanted})
        # After a change meanwhile, the next call must look again.
        if self._store.canary(ref) is canary:
            self._stored[ref] = (wanted, _now() + _RECHECK_SECONDS)
        if wanted is not None:
            entries[ref.name] = wanted  # so that its end does not wait for the next read

    async def _tell(self, ref: CanaryRef, leadership: Leadership) -> None:
        """Reports the end of a protection, and removes its entry.

        The entry is read before the canary, because ``protect`` writes it after the protection.
        """
        await asyncio.sleep(_SETTLE_SECONDS)
        entry = (await self._memory.read(ref.namespace)).get(ref.name)
        await self._live.read(ref)
        canary = self._store.canary(ref)
        if entry is None or canary is None or self._is_kept(canary):
            return
        account = protections.describe_ended(canary, ended_protection.read_options(entry))
        messages = self._messages.setdefault(ref, {})
        message = messages.setdefault(entry, Message("protection-ended", account, self._clock.now()))
        await self._notices.send(canary, message)
        leadership.check()
        await self._memory.remove(ref, entry)
        self._messages.pop(ref, None)

    async def _read(self, namespace: str, known: _Namespace, leadership: Leadership) -> None:
        now = _now()
        known.entries = await self._memory.read(namespace)
        known.read_at = now
        refs = (CanaryRef(namespace, name) for name in known.entries)
        absent = (ref.name for ref in refs if self._store.canary(ref) is None and not self._store.revisions(ref))
        known.absent_since = {name: known.absent_since.get(name, now) for name in absent}
        if deleted := [name for name, since in known.absent_since.items() if now >= since + _ABSENCE_SECONDS]:
            leadership.check()
            await self._memory.write(namespace, dict.fromkeys(deleted))


def _now() -> float:
    return asyncio.get_running_loop().time()
