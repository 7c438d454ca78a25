"""Counts the last requests of a canary before its rollback, from the counters in Prometheus.

A rate cannot show them. Before the rollback, its window has too few of the failures. Afterwards, it has only those.
"""

import dataclasses
import itertools

from daemon.model.measurements import Points


@dataclasses.dataclass(frozen=True, slots=True)
class Period:
    """The part of a series of points that has the last requests of a canary.

    ``first`` is the position of the last reading without a new failure, and ``last`` that of the last request.
    """

    first: int
    last: int

    def count(self, counter: Points) -> float:
        return sum(rise for position, rise in find_rises(counter).items() if self.first < position <= self.last)


def find_period(requests: Points, failures: Points) -> Period | None:
    """Finds the period from the first failure to the last request. Returns None if there are no requests."""
    readings = find_rises(requests)
    if not readings:
        return None
    failed = min(find_rises(failures), default=0)
    return Period(max((one for one in readings if one < failed), default=0), max(readings))


def find_rises(counter: Points) -> dict[int, float]:
    """How much a counter has risen, by the position of each rise.

    A sum of counters falls when a pod ends. A series that appears has counted its first value since the start of its
    pod.
    """
    known = [(position, value) for position, value in enumerate(counter) if value is not None]
    known = [(0, 0.0), *known] if known and known[0][0] else known
    return {position: value - before for (_, before), (position, value) in itertools.pairwise(known) if value > before}
