"""Lets the informers of one kind, one for each namespace, list in turns."""

import asyncio
import contextlib
import math
from collections.abc import AsyncIterator

from daemon.util import errors

_LISTS_AT_ONCE = 4
"""The limit of concurrent lists. Hundreds would each open a connection, and then miss their time limit together."""


class ListTurns:
    """Limits the concurrent lists of one kind. Each kind has its own turns, so one whose lists hang delays no other."""

    def __init__(self, absent_seconds: float = 0.0) -> None:
        """An answer that the kind is not installed stands for all namespaces, for ``absent_seconds``."""
        self._absent_seconds = absent_seconds
        self._places = asyncio.Semaphore(_LISTS_AT_ONCE)
        self._absence = ""
        self._absent_until = -math.inf

    @contextlib.asynccontextmanager
    async def take(self, *, has_objects: bool) -> AsyncIterator[None]:
        """Waits for a turn to list. Raises NotFound if the kind was just found absent.

        An informer that ``has_objects`` always asks the API server itself.
        """
        now = asyncio.get_running_loop().time
        async with self._places:
            if now() < self._absent_until and not has_objects:
                raise errors.NotFound(self._absence)
            try:
                yield
            except errors.NotFound as error:
                # An optional kind also counts as absent where it is forbidden, which says nothing about the others.
                if not isinstance(error.__cause__, errors.Rejected):
                    self._absence = str(error)
                    self._absent_until = now() + self._absent_seconds
                raise
