"""Divides long work into time slices, so that it does not block the event loop."""

import asyncio
import contextlib
import enum
import itertools
import operator
from collections import OrderedDict
from collections.abc import AsyncIterator, Callable, Hashable, Iterable, Iterator
from typing import Any

type Update[Key: Hashable] = Callable[[Key], Iterator[object] | None]
"""The work for one key after a change in the store. A long update is a generator, and other changes can happen at each
``yield``."""

END_SLICE = sentinel("END_SLICE")
"""An update yields this before a long step, so that the step gets its own iteration of the event loop."""

_IMMEDIATE_SECONDS = 0.01
"""How long ``UpdateQueue.change`` runs updates synchronously. An ordinary change needs less than a tenth of this."""
_SLICE_SECONDS = 0.002
"""Time for long work in one iteration of the event loop. It is much shorter than a write to the API server."""


class TimeSlices:
    """Lets other tasks run during a loop over many objects."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._end = self._loop.time() + _SLICE_SECONDS

    async def yield_if_due(self) -> None:
        """Lets other tasks run, at most once in ``_SLICE_SECONDS``."""
        if self._loop.time() >= self._end:
            await asyncio.sleep(0)
            self._end = self._loop.time() + _SLICE_SECONDS


async def iterate_in_slices[Item](items: Iterable[Item]) -> AsyncIterator[Item]:
    """Iterates over a copy of the items. Other tasks run after each time slice."""
    slices = TimeSlices()
    for item in tuple(items):
        yield item
        await slices.yield_if_due()


# -- updates after a change in the store


class UpdatePriority(enum.IntEnum):
    """The order of the updates of one namespace."""

    INDEX = 0
    """An update of indexes, or the rebuild of the canary that a changed route object declares. Passes wait for these
    updates."""
    OPEN_ROLLBACK = 1
    """Calls the listeners for a canary with an open rollback, which can have drift."""
    REBUILD = 2
    """Rebuilds a discovered canary that uses the changed object."""
    OTHER = 3


class _Backlog:
    """Updates in the order of their arrival, without duplicates."""

    def __init__(self) -> None:
        self.waiting: OrderedDict[tuple[Update[Any], Hashable], None] = OrderedDict()
        self._running: Iterator[object] | None = None

    def __bool__(self) -> bool:
        return self._running is not None or bool(self.waiting)

    def step(self) -> object:
        """Runs one update until its next ``yield``, and returns that value. An update that fails is removed."""
        running = self._running
        self._running = None
        if running is None:
            (update, key), _ = self.waiting.popitem(last=False)
            running = update(key)
        for value in running or ():
            self._running = running
            return value
        return None


class UpdateQueue:
    """Runs the updates that follow from a change in the store. One object can concern thousands of canaries.

    The updates of an ordinary change run synchronously. The updates of a larger change continue in later
    iterations of the event loop. Each namespace has its own backlog, so it does not wait for the changes of others.
    """

    def __init__(self) -> None:
        self._loop: asyncio.AbstractEventLoop | None = None
        self._backlogs: dict[str, tuple[_Backlog, ...]] = {}
        """The waiting updates by the namespace of the changed object, then by priority. The first namespace runs
        next."""
        self._current: tuple[_Backlog, ...] | None = None
        self._is_scheduled = False
        self._emptied = asyncio.Event()

    @property
    def has_backlog(self) -> bool:
        return bool(self._backlogs)

    def use_time_slices(self, loop: asyncio.AbstractEventLoop) -> None:
        """Enables time slices. Without this call, all updates run synchronously, as one-time reads require."""
        self._loop = loop

    @contextlib.contextmanager
    def change(self, namespace: str) -> Iterator[None]:
        """Collects the updates for a changed object, then starts them. A nested change belongs to the outer one."""
        if self._current is not None:
            yield
            return
        self._current = self._backlogs.setdefault(namespace, tuple(_Backlog() for _ in UpdatePriority))
        # A backlog that is not empty waits for its time slice. Until then, repeated updates merge into one.
        startable = tuple(itertools.takewhile(operator.not_, self._current))
        try:
            yield
        finally:
            self._run(namespace, startable, _IMMEDIATE_SECONDS)

    def add[Key: Hashable](
        self, update: Update[Key], keys: Iterable[Key], priority: UpdatePriority = UpdatePriority.INDEX
    ) -> None:
        """Requests ``update(key)`` for each key. Call this only inside ``change`` or from an update."""
        if self._current is None:
            raise RuntimeError("an update was added outside of UpdateQueue.change")
        waiting = self._current[priority].waiting
        for key in keys:
            waiting[update, key] = None

    def pending_namespaces(self, lowest: UpdatePriority) -> list[str]:
        """The namespaces that have updates of this priority or a higher one."""
        return [namespace for namespace, backlogs in self._backlogs.items() if any(backlogs[: lowest + 1])]

    async def wait_until(self, is_done: Callable[[], bool]) -> None:
        """Waits until the condition is true. It is checked whenever a backlog has become empty."""
        while not is_done():
            self._emptied.clear()
            await self._emptied.wait()

    def _run_slice(self) -> None:
        self._is_scheduled = False
        if self._backlogs:
            namespace = next(iter(self._backlogs))
            self._current = self._backlogs[namespace] = self._backlogs.pop(namespace)
            self._run(namespace, self._current, _SLICE_SECONDS)

    def _run(self, namespace: str, backlogs: tuple[_Backlog, ...], seconds: float) -> None:
        """Runs updates for up to ``seconds``, and at least one step. If updates fail, the others still run, and the
        first error is raised at the end."""
        loop = self._loop
        failure = None
        end = loop.time() + seconds if loop else 0.0
        while backlog := next(filter(None, backlogs), None):
            try:
                if backlog.step() is END_SLICE and loop:
                    break
            except Exception as error:  # noqa: BLE001 - raised below
                failure = failure or error
            if not backlog:
                self._emptied.set()
            if loop and loop.time() >= end:
                break

        self._current = None
        if not any(self._backlogs[namespace]):
            del self._backlogs[namespace]
        if self._backlogs and loop and not self._is_scheduled:
            self._is_scheduled = True
            # An alert needs many iterations of the event loop, so the next slice waits as long as this one overran.
            loop.call_later(max(0.0, loop.time() - end), self._run_slice)

        if failure is not None:
            raise failure
