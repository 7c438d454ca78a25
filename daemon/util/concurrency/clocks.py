"""The clock by which Pullback works. No single wrong clock moves it (invariant 23).

Pullback compares its own times with those in objects and alerts, and with those of its other replicas and commands. The
clock of a node or a laptop can be minutes off, so all of them start with the time of the API server. After that:

- The clock runs on monotonic time. It ignores a jump of the local clock, and one of the API server.
- If both of them have jumped alike, the process was suspended. The clock follows at once.
- If the API server comes to agree with the local clock, its earlier time was wrong. The clock catches up gradually,
  because a jump would end each wait that is in progress.
"""

import dataclasses
import datetime
import math
from collections.abc import Callable, Sequence

from daemon.util import system

_PRECISION_SECONDS = 1.0
"""How far the real time can be ahead of a stated one, because Kubernetes rounds its times down to a second."""
_DRIFT_SECONDS = 2.0
"""Two clocks that differ by no more than this agree."""
_CATCH_UP_RATE = 0.2
"""How fast the clock corrects a wrong time, in seconds per second."""


@dataclasses.dataclass(frozen=True, slots=True)
class Reading:
    """The Unix time that an API server has stated, between two monotonic times.

    An *offset* is the Unix time of a clock minus the monotonic time.
    """

    stated: float
    sent_at: float
    received_at: float

    def find_nearest(self, offset: float) -> float:
        """The possible offset of the API server that is nearest to this one."""
        return min(max(offset, self.stated - self.received_at), self.stated + _PRECISION_SECONDS - self.sent_at)

    def agrees_with(self, offset: float) -> bool:
        return abs(self.find_nearest(offset) - offset) <= _DRIFT_SECONDS


class ClusterClock:
    """A clock that follows the time of the API server. Until its first reading, it shows the ``local`` time. Implements
    ``system.Clock``."""

    def __init__(self, local: system.Clock, monotonic: Callable[[], float]) -> None:
        self._local = local
        self._monotonic = monotonic
        self._offset: float | None = None
        self._local_error = 0.0
        """How far the local clock was ahead at the last reading that counted."""
        self._error = 0.0
        """How far this clock was ahead at ``_corrected_at``."""
        self._corrected_at = 0.0

    def now(self) -> datetime.datetime:
        if self._offset is None:
            return self._local.now()
        return datetime.datetime.fromtimestamp(self._monotonic() + self._offset + self._find_error(), datetime.UTC)

    def is_local_time(self, reading: Reading) -> bool:
        return reading.agrees_with(self._read_local_offset())

    def follow(self, readings: Sequence[Reading]) -> None:
        """Adjusts the clock to new readings. They can be of several API servers. The one that is nearest to the local
        clock counts."""
        local = self._read_local_offset()
        reading = min(readings, key=lambda one: abs(one.find_nearest(local) - local))
        if self._offset is None:
            expected = local
        elif reading.agrees_with(self._offset):
            expected = self._offset
        elif reading.agrees_with(local - self._local_error):
            expected = local - self._local_error
        elif reading.agrees_with(local):
            expected = local
            self._error = self._find_error() + self._offset - local
            self._corrected_at = self._monotonic()
        else:
            return
        self._offset = reading.find_nearest(expected)
        self._local_error = local - self._offset

    def _read_local_offset(self) -> float:
        return self._local.now().timestamp() - self._monotonic()

    def _find_error(self) -> float:
        """How far this clock is still ahead."""
        caught_up = _CATCH_UP_RATE * (self._monotonic() - self._corrected_at)
        return math.copysign(max(0.0, abs(self._error) - caught_up), self._error)
