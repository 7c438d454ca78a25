"""The users of a service. They send at a fixed rate, and do not wait for earlier answers."""

import asyncio
import contextlib
import random
import re
import time
from typing import NamedTuple

from tests.cluster.waiting import background

PATIENCE_SECONDS = 5
SLOW_SECONDS = 2
ATTEMPTS = 3
# Users come and go, so their connections reach all replicas of a gateway.
REQUESTS_PER_CONNECTION = 20
LONGEST_RUN_SECONDS = 6 * 3600
# Each round has these requests in a random order, so that they do not follow the round robin of the proxy.
ROUND = ["/"] * 50 + ["/products"] * 39 + ["/cart"] * 10 + ["/checkout"]
LATEST_ASSET = "the asset that the latest answer has named"


class Answer(NamedTuple):
    """The status is 0 without a response. The version is empty if no pod has answered."""

    sent: float
    seconds: float
    path: str
    status: int
    version: str
    is_expected: bool
    """The status is an ordinary error that every version has, or an intended change."""

    @property
    def failed(self):
        return (self.status != 200 and not self.is_expected) or self.seconds > SLOW_SECONDS


class Users:
    """An HTTP library would repeat requests on closed connections, and needs several times the CPU time."""

    def __init__(self, gateway, name, rate, *, paths=ROUND, is_employee=False, retries=False):
        self.gateway, self.name, self.rate = gateway, name, rate
        self.paths, self.asset = paths, "/"
        self.headers = f"Host: {name}.test\r\n" + ("X-Canary: true\r\n" if is_employee else "")
        self.attempts = ATTEMPTS if retries else 1
        self.patience = SLOW_SECONDS if retries else PATIENCE_SECONDS
        self.answers = []
        self.idle = []
        self.pending = set()

    @contextlib.asynccontextmanager
    async def sending(self):
        try:
            async with background(self.send()):
                yield self
        finally:
            await asyncio.gather(*self.pending)
            for _, writer in self.idle:
                writer.close()

    async def send(self):
        """The time of a request counts from when it is due, so a late client shows as an overload."""
        began, paths = time.time(), []
        for number in range(LONGEST_RUN_SECONDS * self.rate):
            due = began + number / self.rate
            if due > time.time():
                await asyncio.sleep(due - time.time())
            paths = paths or random.sample(self.paths, len(self.paths))
            task = asyncio.create_task(self.request(paths.pop(), due))
            self.pending.add(task)
            task.add_done_callback(self.pending.discard)

    async def connection(self):
        while self.idle:
            reader, writer = self.idle.pop()
            if not reader.at_eof() and random.randrange(REQUESTS_PER_CONNECTION):
                return reader, writer
            writer.close()
        return await asyncio.open_connection(*self.gateway.rsplit(":", 1))

    async def request(self, path, sent):
        """A user sees only the last attempt."""
        for _ in range(self.attempts):
            answer = await self.attempt(path, sent)
            if answer.status == 200:
                break
        self.answers.append(answer)

    async def attempt(self, path, sent):
        status, headers, writer = 0, {}, None
        path = self.asset if path == LATEST_ASSET else path
        try:
            async with asyncio.timeout(self.patience):
                reader, writer = await self.connection()
                writer.write(f"GET {path} HTTP/1.1\r\n{self.headers}\r\n".encode())
                head = (await reader.readuntil(b"\r\n\r\n")).decode().lower()
                headers = dict(re.findall(r"\n([\w-]+): (.*)\r", head))
                await reader.readexactly(0 if head.split()[1] == "304" else int(headers["content-length"]))
            status = int(head.split()[1])
            self.idle.append((reader, writer))
        except OSError, asyncio.IncompleteReadError, KeyError:
            if writer:
                writer.close()
        self.asset = headers.get("x-asset", self.asset)
        version, is_expected = headers.get("x-version", ""), headers.get("x-expected") == "true"
        return Answer(sent, time.time() - sent, path, status, version, is_expected)

    def get_only(self, version, seconds):
        latest = self.answers[-seconds * self.rate :]
        return len(latest) == seconds * self.rate and all(one.version == version for one in reversed(latest))
