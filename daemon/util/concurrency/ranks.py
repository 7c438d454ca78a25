"""The urgency of a write. Its caller names it, and the write queue of the Kubernetes client reads it."""

import asyncio
import contextlib
import contextvars
import enum
from collections.abc import Iterator


class Rank(enum.IntEnum):
    """The urgency of a write to the API server. Lower ranks are sent first."""

    TRAFFIC = 0
    """A write that stops requests to a canary."""
    INTENT = 1
    """A write for which the answer to an alert or a webhook waits."""
    PROGRESS = 2


_NAMED = contextvars.ContextVar[tuple[object, Rank]]("rank", default=(None, Rank.PROGRESS))


def current(default: Rank) -> Rank:
    """The rank that this task has named. A task that a write starts through the store inherits none."""
    task, rank = _NAMED.get()
    return rank if task is asyncio.current_task() else default


@contextlib.contextmanager
def ranked(rank: Rank) -> Iterator[None]:
    """Gives this rank to the writes of the current task."""
    token = _NAMED.set((asyncio.current_task(), rank))
    try:
        yield
    finally:
        _NAMED.reset(token)
