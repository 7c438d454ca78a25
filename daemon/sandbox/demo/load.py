"""Sends requests to Envoy at a constant rate, and records the responses.

The rate does not depend on the responses. Otherwise, a slow canary would receive fewer requests, and its errors would
be hidden. Times are in seconds since the epoch.
"""

import asyncio
import time
from collections import Counter, deque
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from types import TracebackType
from typing import Self

import aiohttp

from daemon.sandbox.demo.application import VERSION_HEADER

NO_VERSION = "none"
NO_STATUS = 0
MAX_ANSWERS = 100_000
"""The number of stored responses, which limits the memory: ten minutes at the default rate."""


@dataclass(frozen=True, slots=True)
class Response:
    """The response to one request. Status 0 means that there was no response."""

    sent_at: float
    received_at: float
    version: str
    status: int

    @property
    def failed(self) -> bool:
        return self.status == NO_STATUS or self.status >= 500


@dataclass(slots=True)
class Tally:
    """Statistics of the responses."""

    responses: deque[Response] = field(default_factory=lambda: deque(maxlen=MAX_ANSWERS))
    by_version_and_status: Counter[tuple[str, int]] = field(default_factory=Counter)
    skipped: int = 0

    def add(self, response: Response) -> None:
        self.responses.append(response)
        self.by_version_and_status[response.version, response.status] += 1

    @property
    def total(self) -> int:
        return self.by_version_and_status.total()

    @property
    def failed(self) -> int:
        return sum(
            count for (_, status), count in self.by_version_and_status.items() if status == NO_STATUS or status >= 500
        )

    def of(self, version: str) -> Iterator[Response]:
        return (response for response in self.responses if response.version == version)

    def first_error_at(self, version: str) -> float | None:
        """Return the time of the first error."""
        return min((response.received_at for response in self.of(version) if response.failed), default=None)

    def last_response_at(self, version: str) -> float | None:
        return max((response.received_at for response in self.of(version)), default=None)

    def last_sent_at(self, version: str) -> float | None:
        return max((response.sent_at for response in self.of(version)), default=None)

    def sent_after(self, moment: float, version: str) -> int:
        """Count the requests that were sent after `moment` and got a response of `version`."""
        return sum(1 for response in self.of(version) if response.sent_at > moment)

    def responded_after(self, moment: float, version: str) -> int:
        """Count the responses of `version` after `moment`."""
        return sum(1 for response in self.of(version) if response.received_at > moment)

    def share(self, version: str, since: float = 0.0) -> float:
        """Return the fraction of requests since `since` that got a response of `version`, or 0 without requests."""
        recent = [response.version for response in self.responses if response.sent_at >= since]
        return recent.count(version) / len(recent) if recent else 0.0


@dataclass(slots=True)
class Load:
    """The load generator. `async with` starts and stops it. `tally` is always up to date."""

    url: str
    host: str
    requests_per_second: float = 150.0
    max_seconds: float = 300.0
    in_flight: int = 64
    request_timeout: float = 10.0
    headers: Mapping[str, str] = frozendict()
    """Additional headers of every request."""
    tally: Tally = field(default_factory=Tally)
    _task: asyncio.Task[None] | None = None

    async def __aenter__(self) -> Self:
        self._task = asyncio.create_task(self._run(), name="sandbox-load")
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self.stop()

    async def stop(self) -> None:
        """Stop sending, and cancel running requests. If the generator has failed, this raises its exception."""
        if self._task is None:
            return
        self._task.cancel()
        with suppress(asyncio.CancelledError):
            await self._task
        self._task = None

    async def _run(self) -> None:
        pool = aiohttp.TCPConnector(limit=self.in_flight, keepalive_timeout=30)
        timeout = aiohttp.ClientTimeout(total=self.request_timeout)
        headers = {**self.headers, "Host": self.host}
        async with (
            aiohttp.ClientSession(connector=pool, timeout=timeout, headers=headers) as session,
            asyncio.TaskGroup() as requests,
        ):
            await self._send_on_schedule(session, requests)

    async def _send_on_schedule(self, session: aiohttp.ClientSession, requests: asyncio.TaskGroup) -> None:
        began = time.monotonic()
        running_requests: set[asyncio.Task[None]] = set()
        for number in range(int(self.requests_per_second * self.max_seconds)):
            wait = began + number / self.requests_per_second - time.monotonic()
            if wait > 0:
                await asyncio.sleep(wait)
            elif wait < -1:  # the process was blocked: do not send the missed requests as a burst
                began -= wait
            if len(running_requests) >= self.in_flight:
                self.tally.skipped += 1
                continue
            task = requests.create_task(self._send(session))
            running_requests.add(task)
            task.add_done_callback(running_requests.discard)

    async def _send(self, session: aiohttp.ClientSession) -> None:
        sent_at = time.time()
        version = NO_VERSION
        status = NO_STATUS
        try:
            async with session.get(self.url) as response:
                version = response.headers.get(VERSION_HEADER, NO_VERSION)
                await response.read()
                status = response.status
        except aiohttp.ClientError, TimeoutError:
            pass  # recorded as a response with status 0
        self.tally.add(Response(sent_at, time.time(), version, status))
