"""A TCP proxy that can delay, block or close connections."""

import asyncio
import contextlib
import enum
from collections.abc import AsyncIterator
from types import TracebackType
from typing import Self
from urllib.parse import urlsplit


class Mode(enum.Enum):
    PASS = "pass"
    BLACK_HOLE = "black hole"
    """The proxy accepts connections, but transfers no data."""
    REFUSE = "refuse"
    """The proxy closes existing and new connections."""
    SLOW = "slow"
    """The proxy delays data by ``delay`` seconds."""


class Proxy:
    """Listens on a free port of 127.0.0.1: ``async with Proxy(url) as proxy``."""

    def __init__(self, upstream: str, *, delay: float = 0.3) -> None:
        self._upstream = urlsplit(upstream)
        self._delay = delay
        self._mode = Mode.PASS
        self._transfer_allowed = asyncio.Event()
        self._transfer_allowed.set()
        self._server: asyncio.Server | None = None
        self._open: set[asyncio.StreamWriter] = set()
        self._tasks: set[asyncio.Task[None]] = set()
        self.port = 0

    @property
    def url(self) -> str:
        return f"{self._upstream.scheme}://127.0.0.1:{self.port}"

    def set_mode(self, mode: Mode) -> None:
        self._mode = mode
        if mode is Mode.BLACK_HOLE:
            self._transfer_allowed.clear()
        else:
            self._transfer_allowed.set()
        if mode is Mode.REFUSE:
            for writer in tuple(self._open):
                writer.transport.abort()

    async def __aenter__(self) -> Self:
        self._server = await asyncio.start_server(self._accept, "127.0.0.1", 0)
        self.port = self._server.sockets[0].getsockname()[1]
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        assert self._server is not None
        # asyncio leaks a connection if its server closes between the accept and the start of the handler.
        asyncio.get_running_loop().remove_reader(self._server.sockets[0])
        for _ in range(4):
            await asyncio.sleep(0)
        self._server.close()
        for writer in tuple(self._open):
            writer.transport.abort()
        for task in tuple(self._tasks):
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    async def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.current_task()
        assert task is not None
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        self._open.add(writer)
        with contextlib.suppress(OSError):
            async with self._connect() as (upstream_reader, upstream_writer):
                if self._mode is not Mode.REFUSE:
                    await asyncio.gather(self._copy(reader, upstream_writer), self._copy(upstream_reader, writer))
        self._open.discard(writer)
        writer.transport.abort()

    @contextlib.asynccontextmanager
    async def _connect(self) -> AsyncIterator[tuple[asyncio.StreamReader, asyncio.StreamWriter]]:
        await self._transfer_allowed.wait()
        upstream_reader, upstream_writer = await asyncio.open_connection(self._upstream.hostname, self._upstream.port)
        self._open.add(upstream_writer)
        try:
            yield upstream_reader, upstream_writer
        finally:
            self._open.discard(upstream_writer)
            upstream_writer.transport.abort()

    async def _copy(self, source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
        try:
            while chunk := await source.read(65536):
                if self._mode is Mode.SLOW:
                    await asyncio.sleep(self._delay)
                await self._transfer_allowed.wait()
                target.write(chunk)
                await target.drain()
        finally:
            target.transport.abort() if target.transport.is_closing() else target.close()
