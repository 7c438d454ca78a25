"""Lets writes succeed that take longer than the time limit, for example because of a slow admission webhook.

The time limit is short, so that a broken connection costs little time. But the API server abandons a request when its
client disconnects, so a write that is cancelled at the limit would never succeed. An overdue write therefore continues
while its caller tries again, and the first answer counts. A late answer extends the limit for this resource.
"""

import asyncio
import dataclasses
import functools
from collections.abc import Awaitable, Callable, Hashable
from typing import Any

MAX_SECONDS = 60.0
"""The time after which the API server itself ends a request. An admission webhook has 30 seconds at most."""
_MAX_OVERDUE = 64
"""The most overdue writes that continue at once. Each occupies a connection."""
_EXTENSION_SECONDS = 300.0
"""How long the time limit stays extended after a late answer."""


@dataclasses.dataclass(frozen=True, slots=True)
class Write:
    """Identifies a write request. Equal writes have the same effect."""

    resource: Hashable
    target: str
    """Identifies the object that is written."""
    body: Any


class SlowWrites[Answer]:
    """The overdue writes to one API server."""

    def __init__(self, timeout: float) -> None:
        self._timeout = timeout
        self._overdue: dict[asyncio.Task[Answer], Write] = {}
        self._extensions: dict[Hashable, tuple[float, float]] = {}
        """For each resource: the duration of the last late answer, and when it arrived."""

    async def send(self, write: Write, request: Callable[[], Awaitable[Answer]]) -> Answer:
        """Sends a write, and returns the first answer to it or to an equal overdue write.

        Raises TimeoutError at the limit. ``request`` returns every answer of the server, also a refusal.
        """
        loop = asyncio.get_running_loop()
        started_at = loop.time()
        task = loop.create_task(self._request(write, request), name=f"write {write.target}")
        task.add_done_callback(functools.partial(self._handle_end, write))
        attempts = [*(other for other, same in self._overdue.items() if same == write), task]
        try:
            while (left := started_at + self._limit(write) - loop.time()) > 0:
                await asyncio.wait(attempts, timeout=left, return_when=asyncio.FIRST_COMPLETED)
                ended = next((one for one in attempts if _is_answered(one)), task)
                if ended.done():
                    return ended.result()
                attempts = [one for one in attempts if not one.done()]
            if len(self._overdue) < _MAX_OVERDUE:
                self._overdue[task] = write
            raise TimeoutError
        finally:
            if task not in self._overdue:
                task.cancel()

    async def close(self) -> None:
        tasks = list(self._overdue)
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def _request(self, write: Write, request: Callable[[], Awaitable[Answer]]) -> Answer:
        loop = asyncio.get_running_loop()
        started_at = loop.time()
        async with asyncio.timeout(max(MAX_SECONDS, self._timeout)):
            answer = await request()
        seconds = loop.time() - started_at
        if seconds > self._timeout:
            self._extensions[write.resource] = seconds, loop.time()
        return answer

    def _limit(self, write: Write) -> float:
        seconds, since = self._extensions.get(write.resource, (0.0, 0.0))
        is_recent = asyncio.get_running_loop().time() - since < _EXTENSION_SECONDS
        return self._timeout + seconds if is_recent else self._timeout

    def _handle_end(self, write: Write, task: asyncio.Task[Answer]) -> None:
        """Forgets a finished request. An answer ends the overdue writes to the same object, so that none of them undoes
        a later write."""
        self._overdue.pop(task, None)
        if _is_answered(task):
            for other, overdue in self._overdue.items():
                if overdue.target == write.target:
                    other.cancel()


def _is_answered(task: asyncio.Task[Any]) -> bool:
    return task.done() and not task.cancelled() and task.exception() is None
