"""An event loop for ``UpdateQueue`` in which a test decides when each step runs."""

import itertools
from collections.abc import Callable
from typing import Any, cast

from daemon.util.concurrency.time_slices import UpdateQueue


class SteppedLoop:
    """Each reading of the clock takes a second, so every time slice ends after one step."""

    def __init__(self) -> None:
        self.time = itertools.count().__next__
        self._callbacks: list[Callable[[], None]] = []

    def drive(self, queue: UpdateQueue) -> None:
        queue.use_time_slices(cast("Any", self))

    def call_later(self, _delay: float, callback: Callable[[], None]) -> None:
        self._callbacks.append(callback)

    def run(self, steps: int = 100_000) -> None:
        for _ in range(steps):
            if not self._callbacks:
                return
            self._callbacks.pop(0)()
