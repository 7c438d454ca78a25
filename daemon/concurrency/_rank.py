"""The urgency of a write. A step names it, and the write queue of the Kubernetes client reads it."""

import contextlib
import contextvars
import enum
from collections.abc import Iterator


class Rank(enum.IntEnum):
    """Lower ranks are sent first."""

    TRAFFIC = 0
    """Stops requests to a canary."""
    INTENT = 1
    """The answer to an alert or a webhook waits for it."""
    PROGRESS = 2


CURRENT = contextvars.ContextVar[Rank | None]("rank", default=None)


@contextlib.contextmanager
def ranked(rank: Rank) -> Iterator[None]:
    """Gives this rank to the writes of the current task."""
    token = CURRENT.set(rank)
    try:
        yield
    finally:
        CURRENT.reset(token)
