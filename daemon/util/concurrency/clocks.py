"""The time by which Pullback works is that of the API server (invariant 23).

Pullback compares its own times with those in objects and alerts, and with those of its other replicas and commands. The
clock of a node or a laptop can be minutes off. Each answer of the API server has its time, so all can use that one.

- The local clock stays as it is while the answers agree with it. Otherwise it gets the least correction that fits.
- After the first answer, a large correction needs all answers of some seconds. One of several API servers can be wrong.
"""

import datetime
import email.utils

from daemon.util import system

_PRECISION = datetime.timedelta(seconds=1)
"""The header ``Date`` is rounded down to a second."""
_EARLIEST_YEAR, _LATEST_YEAR = 2000, 3000
"""Other times are no reading of a clock, and would overflow."""
_SMALL = datetime.timedelta(seconds=2)
_PATIENCE = datetime.timedelta(seconds=10)


class ClusterClock:
    """Implements ``system.Clock``. Until the first answer, it shows the ``local`` time."""

    def __init__(self, local: system.Clock) -> None:
        self.local = local
        self._offset = datetime.timedelta()
        self._is_set = False
        self._doubted_since: datetime.datetime | None = None

    def now(self) -> datetime.datetime:
        return self.local.now() + self._offset

    def follow(self, date: str, sent_at: datetime.datetime) -> None:
        """``date`` is the header of an answer that has just arrived. ``sent_at`` is the local time of its request."""
        try:
            stated = email.utils.parsedate_to_datetime(date).replace(tzinfo=datetime.UTC)
        except ValueError, OverflowError:
            return
        if not _EARLIEST_YEAR <= stated.year < _LATEST_YEAR:
            return
        received_at = self.local.now()
        offset = min(max(self._offset, stated - received_at), stated + _PRECISION - sent_at)
        if self._is_set and abs(offset - self._offset) > _SMALL:
            self._doubted_since = self._doubted_since or received_at
            if abs(received_at - self._doubted_since) < _PATIENCE:
                return
        self._offset, self._is_set, self._doubted_since = offset, True, None
