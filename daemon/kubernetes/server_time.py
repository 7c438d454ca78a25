"""Sets Pullback's clock by the API server (invariant 23).

The header ``Date`` is that of the last proxy. The time of the API server is the one that it gives a new object. Every
user may create a ``SelfSubjectReview``, which changes nothing in the cluster.
"""

import asyncio
import datetime
from collections.abc import Awaitable, Callable, Mapping
from typing import Any

from daemon.util import errors, system
from daemon.util.concurrency.clocks import ClusterClock, Reading
from daemon.util.parsing import formats
from daemon.util.parsing.lenient import at

_TIMEOUT_SECONDS = 2.0
"""The time limit of one reading. It is short, because the start of a replica or a command waits for the first one."""
_INTERVAL_SECONDS = 30.0
_RETRY_SECONDS = 3.0
_FURTHER_READINGS = 4
"""How many more readings are taken if the first differs from the local time. They are sent at once, so that they use
several connections, and can reach several API servers."""
_MAX_DIFFERENCE = datetime.timedelta(days=1)
"""The largest credible difference from the local time. A larger one is no reading of a clock, and can overflow."""


class ServerTime:
    """Keeps ``clock`` at the time of the API server, from ``start`` until ``stop``."""

    def __init__(self, local: system.Clock, create_review: Callable[[], Awaitable[Mapping[str, Any]]]) -> None:
        self._monotonic = asyncio.get_running_loop().time
        self._local = local
        self._create_review = create_review
        self._task: asyncio.Task[None] | None = None
        self.clock = ClusterClock(local, self._monotonic)

    async def start(self) -> None:
        """Starts to follow the API server's time, and returns after the first attempt.

        If that fails, the clock shows the local time until a later attempt succeeds.
        """
        self._task = asyncio.create_task(self._repeat(await self._set_clock()), name="server time")

    async def stop(self) -> None:
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait({self._task})

    async def _repeat(self, delay: float) -> None:
        while True:
            await asyncio.sleep(delay)
            delay = await self._set_clock()

    async def _set_clock(self) -> float:
        """Sets the clock by new readings, and returns the seconds until the next reading."""
        first = await self._read()
        if first is None:
            return _RETRY_SECONDS
        count = 0 if self.clock.is_local_time(first) else _FURTHER_READINGS
        further = await asyncio.gather(*(self._read() for _ in range(count)))
        self.clock.follow([first, *filter(None, further)])
        return _INTERVAL_SECONDS

    async def _read(self) -> Reading | None:
        """Reads the API server's time once. Returns None after an error, whose cause the other requests report."""
        sent_at = self._monotonic()
        try:
            async with asyncio.timeout(_TIMEOUT_SECONDS):
                review = await self._create_review()
        except errors.PullbackError, TimeoutError:
            return None
        stated = formats.parse_time(at(review, "metadata", "creationTimestamp"))
        if stated is None or abs(stated - self._local.now()) > _MAX_DIFFERENCE:
            return None
        return Reading(stated.timestamp(), sent_at, self._monotonic())
