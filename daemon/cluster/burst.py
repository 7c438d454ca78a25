"""Holds other work back while many alerts wait for their answer (invariant 2).

Each rollback is followed by records, evidence, notices and cleanup, which need several times the CPU time of its route
write. A few alerts delay nothing.
"""

import asyncio
import functools
from collections import Counter
from collections.abc import Callable
from typing import Any

from daemon.model.canary import CanaryRef

_MIN_CANARIES = 8
_QUIET_SECONDS = 0.1
"""A burst ends this long after the last answer, because a sender needs a moment between an answer and its next
webhook."""
_MAX_SECONDS = 10.0
"""The longest time for which a burst holds other work back. Afterwards, that work continues beside the alerts."""


class AlertBurst:
    """A time in which alerts come before other work. It begins when alerts of many canaries wait at the same time, and
    ends shortly after the last answer."""

    def __init__(self) -> None:
        self._waiting: Counter[CanaryRef] = Counter()
        self._has_begun = False
        self._ended = asyncio.Event()
        self._ended.set()
        self._deferred: dict[CanaryRef, Callable[[], None]] = {}
        self._limit: asyncio.TimerHandle | None = None
        self._quiet: asyncio.TimerHandle | None = None

    @property
    def is_active(self) -> bool:
        return not self._ended.is_set()

    def is_alert_waiting(self) -> bool:
        """Whether any alert waits for its answer. That includes a single alert, which begins no burst."""
        return bool(self._waiting)

    def add(self, ref: CanaryRef, answer: asyncio.Future[Any]) -> None:
        """Counts an alert until it has its answer."""
        self._waiting[ref] += 1
        answer.add_done_callback(functools.partial(self._handle_answer, ref))
        if self._quiet is not None:
            self._quiet.cancel()
        if len(self._waiting) >= _MIN_CANARIES and not self._has_begun:
            self._has_begun = True
            self._ended.clear()
            self._limit = answer.get_loop().call_later(_MAX_SECONDS, self._release)

    async def wait(self) -> None:
        """Waits until the burst releases the other work. Returns at once if there is no burst."""
        await self._ended.wait()

    def defer(self, ref: CanaryRef, callback: Callable[[], None]) -> None:
        """Calls the last callback of each canary when the active burst ends."""
        self._deferred[ref] = callback

    def _handle_answer(self, ref: CanaryRef, answer: asyncio.Future[Any]) -> None:
        self._waiting[ref] -= 1
        if not self._waiting[ref]:
            del self._waiting[ref]
        if self._has_begun and not self._waiting:
            self._quiet = answer.get_loop().call_later(_QUIET_SECONDS, self._end)

    def _end(self) -> None:
        self._has_begun = False
        self._release()

    def _release(self) -> None:
        if self._limit is not None:
            self._limit.cancel()
        self._ended.set()
        deferred = self._deferred
        self._deferred = {}
        for callback in deferred.values():
            callback()
