"""Repeats a write that another client has overtaken."""

import asyncio
from collections.abc import Awaitable, Callable

from daemon.util import errors

_MAX_PAUSE_SECONDS = 0.4


async def retry[Result](
    attempt: Callable[[], Awaitable[Result]],
    *,
    refresh: Callable[[], Awaitable[object]] | None = None,
    pause: float = 0.0,
    attempts: int = 8,
    after: type[errors.ExternalError] = errors.Conflict,
) -> Result:
    """Calls ``attempt``, and again after a Conflict or the error that ``after`` names. Raises the error of the last
    attempt.

    ``attempt`` must start from the current object each time: it reads the object, or ``refresh`` does in between.
    ``pause`` is the time before the second attempt. It doubles with each further one.
    """
    for number in range(attempts - 1):
        try:
            return await attempt()
        except after:
            if pause:
                await asyncio.sleep(min(pause * 2**number, _MAX_PAUSE_SECONDS))
        if refresh is not None:
            await refresh()
    return await attempt()
