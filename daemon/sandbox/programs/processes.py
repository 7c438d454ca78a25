"""Starts and stops child processes for the demo and the end-to-end tests.

No child process may outlive its parent, also after Ctrl-C, a failed assertion or `kill -9`. Therefore, each child runs
in its own process group, and the kernel kills it when the parent dies. Only its own process ID is used to stop it.
"""

import asyncio
import atexit
import collections
import contextlib
import ctypes
import os
import random
import signal
import socket
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from types import TracebackType
from typing import BinaryIO, Self

import aiohttp

PR_SET_PDEATHSIG = 1
MAX_LOG_LINES = 15
POLL_SECONDS = 0.03
PORT_RANGE = range(20_000, 32_000)
MAX_PORT_ATTEMPTS = 50
_MAX_CLAIMS = 64
"""The number of ports that stay claimed, because each claim is an open file. The program of an older claim has opened
its port long ago."""
_claims: collections.deque[socket.socket] = collections.deque()


class StartFailedError(RuntimeError):
    """A process did not start. The message contains the path and the end of its log."""


def _kill_with_parent() -> Callable[[], None] | None:
    """Return the function that the child runs between fork and exec. Only Linux supports this signal."""
    if not sys.platform.startswith("linux"):
        return None
    # Loaded before the fork, because locks of other threads stay locked in the child.
    prctl = ctypes.CDLL(None, use_errno=True).prctl
    parent = os.getpid()

    def request_signal() -> None:
        prctl(PR_SET_PDEATHSIG, int(signal.SIGKILL), 0, 0, 0)
        if os.getppid() != parent:  # the parent died before the call, so there will be no signal
            os._exit(1)

    return request_signal


@dataclass(slots=True)
class ChildProcess:
    """One child process and its log file."""

    name: str
    log_path: Path
    process: asyncio.subprocess.Process

    @property
    def pid(self) -> int:
        return self.process.pid

    @property
    def exit_status(self) -> int | None:
        """The exit status, or None while the process runs. Negative numbers are signals, as in `subprocess`."""
        return self.process.returncode

    def last_lines(self, count: int = MAX_LOG_LINES) -> str:
        with contextlib.suppress(OSError):
            return "\n".join(self.log_path.read_text("utf-8", "replace").splitlines()[-count:])
        return ""

    def start_error(self, reason: str) -> StartFailedError:
        return StartFailedError(f"{self.name} {reason}; its log is {self.log_path}:\n{self.last_lines()}")


def _open_log(log_path: Path) -> BinaryIO:
    log_path.parent.mkdir(parents=True, exist_ok=True)
    return log_path.open("ab")


def _environment(changes: Mapping[str, str | None]) -> dict[str, str]:
    return {name: value for name, value in {**os.environ, **changes}.items() if value is not None}


async def start(
    name: str,
    argv: Sequence[str | Path],
    *,
    logs: Path,
    environment: Mapping[str, str | None] | None = None,
    folder: Path | None = None,
) -> ChildProcess:
    """Start `argv` with stdout and stderr in `logs/NAME.log`.

    `environment` contains changes to the environment of the parent. None removes a variable.
    """
    log_path = logs / f"{name}.log"
    with _open_log(log_path) as output:
        try:
            process = await asyncio.create_subprocess_exec(
                *map(str, argv),
                stdin=asyncio.subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                env=_environment(environment or {}),
                cwd=folder,
                process_group=0,
                preexec_fn=_kill_with_parent(),
            )
        except OSError as error:
            raise StartFailedError(f"{name} could not be started: {error}") from error
    return ChildProcess(name, log_path, process)


async def wait_until_ready(
    child: ChildProcess, url: str, session: aiohttp.ClientSession, *, timeout: float = 60.0
) -> float:
    """Poll ``url`` until the status is 2xx. Return how many seconds that took. Raises StartFailedError."""
    began = time.monotonic()
    result = "no answer"
    while (waited := time.monotonic() - began) < timeout:
        if child.exit_status is not None:
            raise child.start_error(f"ended with status {child.exit_status} before it was ready")
        try:
            async with session.get(url, timeout=aiohttp.ClientTimeout(total=2)) as response:
                if response.ok:
                    return waited
                result = f"status {response.status}"
        except (aiohttp.ClientError, TimeoutError) as error:
            result = str(error) or type(error).__name__
        await asyncio.sleep(POLL_SECONDS)
    raise child.start_error(f"was not ready within {timeout:g} s at {url} ({result})")


async def stop(child: ChildProcess, *, grace: float = 5.0) -> int:
    """Send SIGTERM, and SIGKILL after `grace` seconds. Return the exit status."""
    for number, timeout in ((signal.SIGTERM, grace), (signal.SIGKILL, 5.0)):
        if child.exit_status is not None:
            break
        with contextlib.suppress(ProcessLookupError):
            child.process.send_signal(number)
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(child.process.wait(), timeout)
    if child.exit_status is None:
        raise RuntimeError(f"{child.name} (pid {child.pid}) still runs after SIGKILL")
    return child.exit_status


@dataclass(slots=True)
class Children:
    """The child processes of one demo or test. The end of the `async with` block stops them in reverse order."""

    logs: Path
    running: list[ChildProcess] = field(default_factory=list)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self.stop_all()

    async def start(
        self,
        name: str,
        argv: Sequence[str | Path],
        *,
        environment: Mapping[str, str | None] | None = None,
        folder: Path | None = None,
    ) -> ChildProcess:
        child = await start(name, argv, logs=self.logs, environment=environment, folder=folder)
        self.running.append(child)
        return child

    def find_ended(self) -> ChildProcess | None:
        """Return a process that has ended unexpectedly, or None."""
        return next((child for child in self.running if child.exit_status is not None), None)

    def forget(self, child: ChildProcess) -> None:
        """Remove a process from the list of running ones. The caller must stop it."""
        self.running.remove(child)

    async def stop_all(self, *, grace: float = 5.0) -> None:
        """Stop all processes, also if one of them does not end."""
        failures: list[BaseException] = []
        while self.running:
            try:
                await stop(self.running.pop(), grace=grace)
            except RuntimeError as error:
                failures.append(error)
        if failures:
            raise failures[0]


def free_ports(count: int) -> list[int]:
    """Return different free ports of 127.0.0.1.

    They are outside the range of ephemeral ports. Otherwise, an outgoing connection could use a port before the process
    opens it.
    """
    with contextlib.ExitStack() as held:
        sockets = [held.enter_context(socket.socket()) for _ in range(count)]
        return [_bind(each) for each in sockets]


def _bind(unbound: socket.socket) -> int:
    for port in random.sample(PORT_RANGE, MAX_PORT_ATTEMPTS):
        with contextlib.suppress(OSError):
            _claim(port)
            unbound.bind(("127.0.0.1", port))
            return port
    unbound.bind(("127.0.0.1", 0))
    return int(unbound.getsockname()[1])


def _claim(port: int) -> None:
    """Keep other callers from choosing the port before its program opens it. Raises OSError if one has chosen it.

    The UDP port of the same number is the lock: all processes see it, and it leaves the TCP port free.
    """
    claim = socket.socket(type=socket.SOCK_DGRAM)
    try:
        claim.bind(("127.0.0.1", port))
    except OSError:
        claim.close()
        raise
    _claims.append(claim)
    if len(_claims) > _MAX_CLAIMS:
        _claims.popleft().close()


@atexit.register
def _end_claims() -> None:
    while _claims:
        _claims.pop().close()


def free_port() -> int:
    return free_ports(1)[0]
