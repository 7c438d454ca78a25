"""Runs the daemon and the services around it in one process, with virtual time and a simulated network.

Time passes only when no task has anything to do, so a release of half an hour takes seconds. The seed determines the
delay of each message. Runs with the same seed are equal, and other seeds lead to other orders of events.
"""

import asyncio
import contextvars
import datetime
import functools
import itertools
import math
import random
import socket
from collections import deque
from collections.abc import Callable, Coroutine
from typing import Any
from unittest import mock

Address = tuple[str, int]
Message = bytes | Exception | None
"""Data, or None for the end of the stream. An exception closes the connection; EOFError closes it normally."""

STARTED_AT = datetime.datetime(2030, 1, 1, tzinfo=datetime.UTC)
MAX_DELAY = 0.002
"""Of one message, in seconds."""
HIGH_WATER = 65_536
"""Bytes on their way in one direction. More of them pause the sender."""
MAX_BUSY_ITERATIONS = 1_000_000
"""Iterations of the event loop in a row in which a task has work."""
_ITERATIONS_PER_TICK = 10_000


def run[Result](main: Callable[[SimulatedLoop], Coroutine[Any, Any, Result]], seed: int) -> Result:
    """Run a coroutine function in a new loop, and return its result."""
    with asyncio.Runner(loop_factory=lambda: SimulatedLoop(seed)) as runner:
        loop = runner.get_loop()
        assert isinstance(loop, SimulatedLoop)
        # aiohttp closes idle connections by the real clock, so a slow machine would get another order of events.
        with mock.patch("aiohttp.connector.monotonic", loop.time):
            return runner.run(main(loop))


def in_virtual_time(test):
    """Decorates an asynchronous test that needs no asynchronous fixture. A busy machine cannot change its result."""

    @functools.wraps(test)
    def run_test(*args, **fixtures):
        run(lambda _: test(*args, **fixtures), seed=0)

    return run_test


class Process:
    """The tasks whose ``PROCESS`` is this object. A server handles a request in the process of its client."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.has_crashed = False
        self.connections: dict[SimulatedTransport, None] = {}

    def crash(self) -> None:
        """Cuts the process off the network for good. What it has sent before still arrives."""
        self.has_crashed = True
        for connection in tuple(self.connections):
            connection.abort()


PROCESS: contextvars.ContextVar[Process | None] = contextvars.ContextVar("process", default=None)


class _Numbered:
    """Its hash does not depend on its address, so sets of tasks have the same order in each run."""

    def __init__(self, *args: Any, loop: SimulatedLoop, **options: Any) -> None:
        self._number = next(loop.numbers)
        super().__init__(*args, loop=loop, **options)  # type: ignore[call-arg]

    def __hash__(self) -> int:
        return self._number


class _Task(_Numbered, asyncio.Task[Any]): ...


class _Future(_Numbered, asyncio.Future[Any]): ...


class SimulatedLoop(asyncio.BaseEventLoop):
    """An event loop with virtual time, in which connections lead to servers of the same loop."""

    def __init__(self, seed: int) -> None:
        super().__init__()
        self.seed, self.random = seed, random.Random(seed)
        self.numbers = itertools.count()
        self._now = 0.0
        self._busy_iterations = 0
        self._selector: Any = self
        self._servers: dict[Address, Callable[[SimulatedTransport], None]] = {}
        self._accepted: dict[Address, asyncio.Queue[SimulatedTransport]] = {}
        self._services: dict[Address, Callable[[], Address | None]] = {}
        self._connecting: dict[socket.socket, Address] = {}
        self.set_task_factory(lambda _, coroutine, **options: _Task(coroutine, loop=self, **options))

    def time(self) -> float:
        return self._now

    def now(self) -> datetime.datetime:
        """Return the wall clock. Implements ``system.Clock``."""
        return STARTED_AT + datetime.timedelta(seconds=self._now)

    def between(self, low: float, high: float) -> float:
        """Implements ``system.Random``."""
        return self.random.uniform(low, high)

    def create_future(self) -> asyncio.Future[Any]:
        return _Future(loop=self)

    # -- what the base class needs of a selector event loop

    def select(self, timeout: float | None) -> list[Any]:
        assert timeout is not None, "all tasks wait for each other"
        self._now += timeout
        self._busy_iterations = 0 if timeout else self._busy_iterations + 1
        assert self._busy_iterations < MAX_BUSY_ITERATIONS, "a task runs again and again without waiting"
        if self._busy_iterations % _ITERATIONS_PER_TICK == _ITERATIONS_PER_TICK - 1:
            self._now += 1e-6  # a task can wait for a remainder that is too small to change a float
        return []

    def close(self) -> None:
        self._selector = None
        super().close()

    def _process_events(self, event_list: list[Any]) -> None:
        pass

    def _write_to_self(self) -> None:
        pass

    def run_in_executor(self, executor: Any, func: Callable[..., Any], *args: Any) -> asyncio.Future[Any]:  # type: ignore[override]
        """Run the function immediately, without a thread."""
        future = self.create_future()
        try:
            future.set_result(func(*args))
        except Exception as error:  # noqa: BLE001 - the caller gets it from the future
            future.set_exception(error)
        return future

    # -- servers

    async def create_server(self, protocol_factory: Any, host: Any = None, port: Any = None, **options: Any) -> Any:
        listening = socket.create_server((host, port))  # it only reserves the port
        address = listening.getsockname()

        def accept(transport: SimulatedTransport) -> None:
            transport.open(protocol_factory())

        self._servers[address] = accept
        return _Server(listening, lambda: self._servers.pop(address, None))

    async def sock_accept(self, sock: socket.socket) -> tuple[Any, Address]:
        address = sock.getsockname()
        try:
            transport = await self._listen(address).get()
        except asyncio.CancelledError:
            del self._servers[address], self._accepted[address]
            raise
        return transport, transport.get_extra_info("peername")

    def _listen(self, address: Address) -> asyncio.Queue[SimulatedTransport]:
        """Return the connections that ``sock_accept`` returns for this address."""
        if address not in self._accepted:
            self._accepted[address] = asyncio.Queue()
            self._servers[address] = self._accepted[address].put_nowait
        return self._accepted[address]

    async def connect_accepted_socket(self, protocol_factory: Any, sock: Any, **options: Any) -> Any:
        protocol = protocol_factory()
        sock.open(protocol)
        return sock, protocol

    def add_service(self, address: Address, choose: Callable[[], Address | None]) -> None:
        """Each connection to this address leads to the server that ``choose`` returns."""
        self._services[address] = choose

    # -- clients

    async def sock_connect(self, sock: socket.socket, address: Any) -> None:
        address = self._services[address]() if address in self._services else address
        process = PROCESS.get()
        if address is None or (process is not None and process.has_crashed):
            raise ConnectionRefusedError(111, "Connection refused")
        if address not in self._servers:
            with socket.create_connection(address):  # raises an error if no server of this process listens
                self._listen(address)
        self._connecting[sock] = address

    async def create_connection(self, protocol_factory: Any, *, sock: socket.socket, **options: Any) -> Any:  # type: ignore[override]
        address = self._connecting.pop(sock)
        sock.close()
        if address not in self._servers:
            raise ConnectionResetError(104, f"{address} has closed")
        client, server = SimulatedTransport(self, address), SimulatedTransport(self, ("127.0.0.1", 0))
        client.peer, server.peer = server, client
        protocol = protocol_factory()
        client.open(protocol)
        self._servers[address](server)
        return client, protocol


class _Server:
    """Implements the part of ``asyncio.Server`` that aiohttp uses."""

    def __init__(self, listening: socket.socket, forget: Callable[[], Any]) -> None:
        self.sockets = (listening,)
        self._forget = forget

    def close(self) -> None:
        self._forget()
        self.sockets[0].close()

    async def wait_closed(self) -> None:
        pass


class SimulatedTransport(asyncio.Transport):
    """One end of a connection. Messages arrive in their order, each after a random delay."""

    peer: SimulatedTransport

    def __init__(self, loop: SimulatedLoop, peername: Address) -> None:
        super().__init__({"peername": peername, "sockname": ("127.0.0.1", 0)})
        self._loop = loop
        self._protocol: Any = None
        self._process: Process | None = None
        self._received: deque[Message] = deque()
        self._arrives_at = 0.0
        self._is_reading = True
        self._is_closing = False
        self._is_paused = False
        self._sent = 0

    def open(self, protocol: Any) -> None:
        self._protocol, self._process = protocol, PROCESS.get()
        protocol.connection_made(self)
        if self._process is not None:
            self._process.connections[self] = None
            if self._process.has_crashed:
                self.abort()
        self._deliver()

    # -- receiving

    def receive(self, message: Message) -> None:
        """Called by the peer when the message arrives."""
        self._received.append(message)
        self._deliver()

    def _deliver(self) -> None:
        while self._received and self._protocol is not None and self._is_reading:
            message = self._received.popleft()
            if isinstance(message, bytes):
                self.peer.acknowledge(len(message))
                self._pass_on(message)
            elif message is None:
                if not self._protocol.eof_received():
                    self.close()
            else:
                self._end(None if isinstance(message, EOFError) else message)

    def _pass_on(self, data: bytes) -> None:
        if not isinstance(self._protocol, asyncio.BufferedProtocol):
            self._protocol.data_received(data)
            return
        while data:
            buffer: Any = self._protocol.get_buffer(-1)
            part = data[: len(buffer)]
            buffer[: len(part)] = part
            self._protocol.buffer_updated(len(part))
            data = data[len(part) :]

    def pause_reading(self) -> None:
        self._is_reading = False

    def resume_reading(self) -> None:
        if not self._is_reading:
            self._is_reading = True
            self._loop.call_soon(self._deliver)

    def is_reading(self) -> bool:
        return self._is_reading

    # -- sending

    def write(self, data: Any) -> None:
        if self._is_closing or not data:
            return
        self._sent += len(data)
        self._send(bytes(data))
        if self._sent > HIGH_WATER and not self._is_paused:
            self._is_paused = True
            self._protocol.pause_writing()

    def _send(self, message: Message) -> None:
        delay = self._loop.random.uniform(0, MAX_DELAY)
        # The event loop runs the timers of one instant in any order, and TCP keeps the order.
        self._arrives_at = max(math.nextafter(self._arrives_at, math.inf), self._loop.time() + delay)
        self._loop.call_at(self._arrives_at, self.peer.receive, message)

    def acknowledge(self, size: int) -> None:
        """Called by the peer when it has read the data."""
        self._sent -= size
        if self._is_paused and self._sent <= HIGH_WATER // 4:
            self._is_paused = False
            self._protocol.resume_writing()

    def get_write_buffer_size(self) -> int:
        return self._sent

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        pass

    def can_write_eof(self) -> bool:
        return True

    def write_eof(self) -> None:
        self._send(None)

    # -- closing

    def is_closing(self) -> bool:
        return self._is_closing

    def close(self) -> None:
        if not self._is_closing:
            self._send(EOFError())
            self._end(None)

    def abort(self) -> None:
        if not self._is_closing:
            self._send(ConnectionResetError(104, "Connection reset by peer"))
            self._end(None)

    def _end(self, error: Exception | None) -> None:
        self._received.clear()
        if self._is_closing:
            return
        self._is_closing = True
        if self._process is not None:
            del self._process.connections[self]
        if self._protocol is not None:
            self._loop.call_soon(self._protocol.connection_lost, error)

    def set_protocol(self, protocol: Any) -> None:
        self._protocol = protocol

    def get_protocol(self) -> Any:
        return self._protocol
