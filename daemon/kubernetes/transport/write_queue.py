"""Orders the writes of all rollbacks and the background work, so that routes are written first (invariant 2).

An API server that gets hundreds of writes at once finishes all of them late, and each needs a connection of its own.
Even one record slows a route write down if the API server works on both.
"""

import asyncio
import collections
import contextlib
from collections.abc import AsyncIterator

from daemon.util.concurrency.ranks import Rank

_MAX_IN_PROGRESS = {Rank.TRAFFIC: 40, Rank.INTENT: 24, Rank.PROGRESS: 8}
"""For each rank: a write is sent if fewer writes than this are in progress. The differences keep places free for the
more urgent ranks."""
_HOLD_SECONDS = 0.25
"""The time after which a write without an answer gives up its place, so that writes that hang block no others."""
_HOLD_STEPS = 10
"""The number of timers in a row that measure ``_HOLD_SECONDS``, so that it also lasts this many iterations of the event
loop. With one timer, a busy daemon would take its unread answers for writes that hang, and open further connections."""
_YIELD_SECONDS = 1.0
"""The longest time that other writes wait until no write of the rank TRAFFIC is left."""


class WriteQueue:
    """Lets writes start in the order of their ranks. Within one rank, the namespaces take turns."""

    def __init__(self) -> None:
        self._in_progress: dict[asyncio.Future[None], Rank] = {}
        self._traffic_since: float | None = None
        """Since when writes of the rank TRAFFIC are in progress without a break."""
        self._waiting: dict[Rank, dict[str, collections.deque[asyncio.Future[None]]]] = {rank: {} for rank in Rank}
        self._unanswered = 0
        self._idle = asyncio.Event()
        self._idle.set()

    @contextlib.asynccontextmanager
    async def turn(self, rank: Rank, namespace: str) -> AsyncIterator[None]:
        place: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._waiting[rank].setdefault(namespace, collections.deque()).append(place)
        self._unanswered += 1
        self._idle.clear()
        self._admit()
        try:
            await place
            self._hold(place, _HOLD_STEPS)
            yield
        finally:
            self._unanswered -= 1
            if not self._unanswered:
                self._idle.set()
            self._release(place)

    @contextlib.asynccontextmanager
    async def background_turn(self, connections: asyncio.Semaphore, max_wait: float) -> AsyncIterator[None]:
        """Gives a read or write its turn after all ranks.

        It waits for them at most ``max_wait`` seconds, so that alerts do not stop it.
        """
        async with connections:
            if self._unanswered:
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(max_wait):
                        await self._idle.wait()
            yield

    def _hold(self, place: asyncio.Future[None], steps: int) -> None:
        if not steps:
            self._release(place)
        elif place in self._in_progress:
            place.get_loop().call_later(_HOLD_SECONDS / _HOLD_STEPS, self._hold, place, steps - 1)

    def _release(self, place: asyncio.Future[None]) -> None:
        self._in_progress.pop(place, None)
        self._admit()

    def _admit(self) -> None:
        for rank, namespaces in self._waiting.items():
            if rank is not Rank.TRAFFIC and self._must_yield():
                return
            while namespaces and len(self._in_progress) < _MAX_IN_PROGRESS[rank]:
                namespace = next(iter(namespaces))
                places = namespaces.pop(namespace)
                place = places.popleft()
                if places:
                    namespaces[namespace] = places
                if not place.cancelled():
                    self._in_progress[place] = rank
                    place.set_result(None)

    def _must_yield(self) -> bool:
        """Whether other writes must wait for those of the rank TRAFFIC.

        Each write of that rank ends or gives up its place soon, and this is asked again then.
        """
        if Rank.TRAFFIC not in self._in_progress.values():
            self._traffic_since = None
            return False
        now = asyncio.get_running_loop().time()
        self._traffic_since = now if self._traffic_since is None else self._traffic_since
        return now - self._traffic_since < _YIELD_SECONDS
