"""The clock and randomness. A simulation replaces them."""

import datetime
from typing import Protocol


class Clock(Protocol):
    """The wall clock, for times that are stored or compared with times of other systems.

    The rollback deadline uses it too, because a restart must not reset it. Other durations use the event loop's clock.
    """

    def now(self) -> datetime.datetime:
        """The current time in UTC."""
        ...


class Random(Protocol):
    """Randomness for jitter. No decision depends on it."""

    def between(self, low: float, high: float) -> float: ...
