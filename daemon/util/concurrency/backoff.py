"""Delays between attempts: exponential backoff with jitter, and a sleep that an event ends early."""

import asyncio

from daemon.util import system

_MAX_DOUBLINGS = 10


def delay(doublings: int, initial: float, maximum: float, random_source: system.Random) -> float:
    """Doubles ``initial`` seconds ``doublings`` times, up to ``maximum``. Returns a random 50% to 100% of that."""
    longest = min(maximum, initial * 2 ** min(doublings, _MAX_DOUBLINGS))
    return random_source.between(longest / 2, longest)


async def sleep(seconds: float, wakeup: asyncio.Event) -> bool:
    """Sleeps for ``seconds``, or until ``wakeup`` is set. Returns whether ``wakeup`` has ended the sleep."""
    try:
        async with asyncio.timeout(seconds):
            return await wakeup.wait()
    except TimeoutError:
        return False
