"""Orders the writes of simultaneous rollbacks, so that the API server works on their routes first (invariant 2).

An API server that gets hundreds of writes at once finishes all of them late, and each needs a connection of its own.
A few writes never wait here.
"""

import asyncio
import collections
import contextlib
import enum
from collections.abc import AsyncIterator


class Rank(enum.IntEnum):
    """Lower ranks are sent first."""

    TRAFFIC = 0
    """Stops requests to a canary."""
    INTENT = 1
    """The answer to an alert waits for it."""
    PROGRESS = 2


_MAX_IN_PROGRESS = {Rank.TRAFFIC: 40, Rank.INTENT: 24, Rank.PROGRESS: 8}
"""A write is sent if fewer writes are in progress. The differences keep places free for the lower ranks."""
_HOLD_SECONDS = 0.25
"""After this time, a write without an answer gives up its place, so that writes that hang block no others."""


class WriteQueue:
    """Within one rank, the namespaces take turns."""

    def __init__(self) -> None:
        self._in_progress: set[asyncio.Future[None]] = set()
        self._waiting: dict[Rank, dict[str, collections.deque[asyncio.Future[None]]]] = {rank: {} for rank in Rank}

    @contextlib.asynccontextmanager
    async def turn(self, rank: Rank, namespace: str) -> AsyncIterator[None]:
        loop = asyncio.get_running_loop()
        place: asyncio.Future[None] = loop.create_future()
        self._waiting[rank].setdefault(namespace, collections.deque()).append(place)
        self._admit()
        timer = None
        try:
            await place
            timer = loop.call_later(_HOLD_SECONDS, self._release, place)
            yield
        finally:
            if timer is not None:
                timer.cancel()
            self._release(place)

    def _release(self, place: "asyncio.Future[None]") -> None:
        self._in_progress.discard(place)
        self._admit()

    def _admit(self) -> None:
        for rank, namespaces in self._waiting.items():
            while namespaces and len(self._in_progress) < _MAX_IN_PROGRESS[rank]:
                namespace = next(iter(namespaces))
                places = namespaces.pop(namespace)
                place = places.popleft()
                if places:
                    namespaces[namespace] = places
                if not place.cancelled():
                    self._in_progress.add(place)
                    place.set_result(None)
