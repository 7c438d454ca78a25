"""Runs background tasks until a signal arrives or one of them ends, then stops everything in reverse order."""

import asyncio
import signal
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

_CLEANUP_SECONDS = 10.0
_CANCEL_SECONDS = (8.0, 2.0)
"""Time for the background tasks to end after the first and the second cancellation."""


class Lifecycle:
    """The background tasks of a process, and the cleanups that run when it stops."""

    def __init__(self, report: Callable[[str, str], None]) -> None:
        """``report`` is called with the name of a task or cleanup, and its problem."""
        self._report = report
        self._tasks: list[asyncio.Task[None]] = []
        self._cleanups: list[tuple[str, Callable[[], Awaitable[None]], float]] = []
        self._stop = asyncio.Event()
        self.failed = False

    def on_stop(self, name: str, cleanup: Callable[[], Awaitable[None]], *, timeout: float | None = None) -> None:
        """Adds a cleanup. The one that was added last runs first. ``timeout`` is in seconds; the default is 10."""
        self._cleanups.append((name, cleanup, _CLEANUP_SECONDS if timeout is None else timeout))

    def start(self, name: str, work: Coroutine[Any, Any, None]) -> None:
        """Starts a background task. If it ends, the process stops."""
        self._tasks.append(asyncio.get_running_loop().create_task(work, name=name))

    def problem(self) -> str:
        """Names a background task that has ended. Empty if all are running."""
        return next((f"{task.get_name()} has ended" for task in self._tasks if task.done()), "")

    def handle_signals(self) -> None:
        """Stops the process on SIGTERM and SIGINT."""
        for number in (signal.SIGTERM, signal.SIGINT):
            asyncio.get_running_loop().add_signal_handler(number, self.stop)

    def stop(self) -> None:
        self._stop.set()

    async def run(self) -> None:
        """Waits for a stop or for the end of a background task, and runs the cleanups. Returns when everything has
        stopped."""
        stop = asyncio.get_running_loop().create_task(self._stop.wait(), name="stop")
        try:
            await asyncio.wait({stop, *self._tasks}, return_when=asyncio.FIRST_COMPLETED)
            for task in self._tasks:
                if task.done():
                    self.failed = True
                    problem = None if task.cancelled() else task.exception()
                    self._report(task.get_name(), f"ended: {problem!r}" if problem else "ended")
        finally:
            stop.cancel()
            await self._clean_up()

    async def _clean_up(self) -> None:
        for name, cleanup, seconds in reversed(self._cleanups):
            try:
                async with asyncio.timeout(seconds):
                    await cleanup()
            except TimeoutError:
                self._report(name, f"not stopped within {seconds:.0f} s")
            except Exception as error:  # noqa: BLE001 - reported; the other cleanups must run
                self._report(name, f"failed to stop: {error!r}")
        await self._cancel_tasks()

    async def _cancel_tasks(self) -> None:
        """Cancels the background tasks. A library can lose a cancellation, so a task that continues is cancelled
        again."""
        for seconds in _CANCEL_SECONDS:
            running = [task for task in self._tasks if task.cancel()]
            if running:
                await asyncio.wait(running, timeout=seconds)
        for task in self._tasks:
            if not task.done():
                self.failed = True
                self._report(task.get_name(), f"not stopped within {sum(_CANCEL_SECONDS):.0f} s")
        await asyncio.gather(*(task for task in self._tasks if task.done()), return_exceptions=True)
