"""Measures the CPU time of the detection alone, although it shares the event loop with the rest of the daemon.

The time of the thread would also contain webhooks, watches and records, so a busy daemon would stop reading. A meter
counts only the steps of the coroutines that work for it. It misses the callbacks that receive from sockets.
"""

import asyncio
import contextvars
import types
from collections.abc import Callable, Coroutine, Generator
from typing import Any

_MEMORY_SECONDS = 1.0
"""``CpuMeter.stretch`` is the mean over about so many seconds of CPU time."""

_current = contextvars.ContextVar["CpuMeter | None"]("cpu_meter", default=None)


class CpuMeter:
    """Adds up the CPU time of the work that it runs. ``cpu_time`` returns the CPU seconds of the calling thread."""

    def __init__(self, cpu_time: Callable[[], float]) -> None:
        self.cpu_time = cpu_time
        self.seconds = 0.0
        self.stretch = 1.0
        """How many seconds a second of CPU time has recently taken. More than 1 if the process waits for a core."""

    def add_step(self, cpu_seconds: float, elapsed: float) -> None:
        self.seconds += cpu_seconds
        self.stretch = (self.stretch * _MEMORY_SECONDS + elapsed) / (_MEMORY_SECONDS + cpu_seconds)

    def take(self) -> float:
        """Returns the CPU seconds since the last call, and begins again at 0."""
        seconds = self.seconds
        self.seconds = 0.0
        return seconds

    async def run[Result](self, work: Callable[[], Coroutine[Any, Any, Result]]) -> Result:
        """Counts ``work``, and the tasks that it starts with ``metered``."""
        token = _current.set(self)
        try:
            return await metered(work)
        finally:
            _current.reset(token)


async def metered[**Arguments, Result](
    work: Callable[Arguments, Coroutine[Any, Any, Result]], *args: Arguments.args, **kwargs: Arguments.kwargs
) -> Result:
    """The body of a new task, which counts for the meter of the task that has started it."""
    meter = _current.get()
    coroutine = work(*args, **kwargs)
    return await (coroutine if meter is None else _time_steps(coroutine, meter))


def charge(seconds: float) -> None:
    """Adds the CPU time that another thread has spent for the present task."""
    if (meter := _current.get()) is not None:
        meter.seconds += seconds


@types.coroutine
def _time_steps[Result](coroutine: Coroutine[Any, Any, Result], meter: CpuMeter) -> Generator[Any, None, Result]:
    """Does what ``await`` does, and reads the clock around each step."""
    thrown: BaseException | None = None
    now = asyncio.get_running_loop().time
    while True:
        cpu_before = meter.cpu_time()
        began = now()
        try:
            awaited = coroutine.send(None) if thrown is None else coroutine.throw(thrown)
        except StopIteration as end:
            result: Result = end.value
            return result
        finally:
            thrown = None
            meter.add_step(meter.cpu_time() - cpu_before, now() - began)
        try:
            yield awaited
        except BaseException as error:  # noqa: BLE001 - the coroutine gets it, also a cancellation
            thrown = error
