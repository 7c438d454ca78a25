"""Runs several event loops with one virtual clock. Each loop simulates one process, which can be suspended.

Time passes only when no running loop has anything to do. After ``resume``, a suspended loop first handles everything
that became due in the meantime.
"""

import asyncio
import contextvars
import heapq
import itertools
from collections import deque
from collections.abc import Callable, Coroutine
from typing import Any

MAX_STEPS = 10_000


def run_in_virtual_time(coroutine: Coroutine[Any, Any, None]) -> None:
    """Like ``asyncio.run``, with a virtual clock that starts at 0."""
    time = VirtualTime()
    time.now = 0.0
    loop = time.loop()
    task = loop.start(coroutine)
    time.run(3600)
    assert not loop.unhandled
    assert task.done(), "still running after one hour of virtual time"
    task.result()


class VirtualTime:
    """The virtual clock, its loops, and events outside of the loops (``at``)."""

    def __init__(self) -> None:
        self.now = 1000.0
        self.loops: list[VirtualLoop] = []
        self.after_each_step: Callable[[], None] = lambda: None
        self._events: list[tuple[float, int, Callable[[], None]]] = []
        self._order = itertools.count()

    def loop(self) -> VirtualLoop:
        loop = VirtualLoop(self)  # type: ignore[abstract]
        self.loops.append(loop)
        return loop

    def at(self, when: float, action: Callable[[], None]) -> None:
        """Schedule an action that does not depend on a loop."""
        heapq.heappush(self._events, (max(when, self.now), next(self._order), action))

    def run(self, seconds: float) -> None:
        until = self.now + seconds
        while True:
            self._settle()
            times = [loop.next_timer() for loop in self.loops if not loop.stopped]
            times += [self._events[0][0]] if self._events else []
            upcoming = min(times, default=until)
            if upcoming > until:
                self.now = until
                return
            self.now = max(self.now, upcoming)
            if not times:
                return

    def _settle(self) -> None:
        """Run everything that is due now."""
        for _ in range(MAX_STEPS):
            if self._events and self._events[0][0] <= self.now:
                heapq.heappop(self._events)[2]()
                continue
            due = next((loop for loop in self.loops if not loop.stopped and loop.is_due()), None)
            if due is None:
                return
            due.run_once()
            self.loops.append(self.loops.pop(self.loops.index(due)))  # round-robin
            self.after_each_step()
        raise AssertionError(f"the loops have always something to do at {self.now}")


class VirtualLoop(asyncio.AbstractEventLoop):
    """An event loop that supports tasks, timeouts and futures."""

    def __init__(self, time: VirtualTime) -> None:
        self.stopped = False
        self.unhandled: list[dict[str, Any]] = []
        self._time = time
        self._ready: deque[asyncio.Handle] = deque()
        self._timers: list[tuple[float, int, asyncio.TimerHandle]] = []
        self._order = itertools.count()

    def time(self) -> float:
        return self._time.now

    def stop(self) -> None:
        """Suspend the process, as SIGSTOP does, until ``resume``."""
        self.stopped = True

    def resume(self) -> None:
        self.stopped = False

    def is_due(self) -> bool:
        return bool(self._ready) or self.next_timer() <= self._time.now

    def next_timer(self) -> float:
        while self._timers and self._timers[0][2].cancelled():
            heapq.heappop(self._timers)
        return self._timers[0][0] if self._timers else float("inf")

    def run_once(self) -> None:
        while self.next_timer() <= self._time.now:
            self._ready.append(heapq.heappop(self._timers)[2])
        asyncio._set_running_loop(self)
        try:
            for _ in range(len(self._ready)):
                handle = self._ready.popleft()
                if not handle.cancelled():
                    handle._run()
        finally:
            asyncio._set_running_loop(None)

    def start(self, coroutine: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        return self.create_task(coroutine)

    def call_soon(  # type: ignore[override]
        self, callback: Callable[..., Any], *args: Any, context: contextvars.Context | None = None
    ) -> asyncio.Handle:
        handle = asyncio.Handle(callback, args, self, context)
        self._ready.append(handle)
        return handle

    def call_later(  # type: ignore[override]
        self, delay: float, callback: Callable[..., Any], *args: Any, context: contextvars.Context | None = None
    ) -> asyncio.TimerHandle:
        return self.call_at(self.time() + delay, callback, *args, context=context)

    def call_at(  # type: ignore[override]
        self, when: float, callback: Callable[..., Any], *args: Any, context: contextvars.Context | None = None
    ) -> asyncio.TimerHandle:
        handle = asyncio.TimerHandle(when, callback, args, self, context)
        heapq.heappush(self._timers, (when, next(self._order), handle))
        return handle

    def create_future(self) -> asyncio.Future[Any]:
        return asyncio.Future(loop=self)

    def create_task(self, coro: Any, *, name: str | None = None, context: Any = None) -> asyncio.Task[Any]:
        return asyncio.Task(coro, loop=self, name=name, context=context)

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        self.unhandled.append(context)

    def get_debug(self) -> bool:
        return False

    def is_running(self) -> bool:
        return True

    def is_closed(self) -> bool:
        return False

    def _timer_handle_cancelled(self, handle: asyncio.TimerHandle) -> None:
        """TimerHandle.cancel calls this method."""
