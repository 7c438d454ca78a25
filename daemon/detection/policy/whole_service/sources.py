"""What is known of a service from each source of counters: its past, its baseline, and the comparison with it."""

import dataclasses
import datetime
import math
from collections.abc import Iterator, Mapping

from daemon.detection.policy.peaks import RecentRate
from daemon.detection.policy.pods.baseline import Baseline, Course
from daemon.detection.policy.service import Reading
from daemon.detection.policy.whole_service.past import Past
from daemon.model.measurements import DetectionLimits
from daemon.model.release_memory import Source

_BATCH_SECONDS = 0.95
"""Readings are joined up to this length to save CPU time. An outage must last for seconds anyway."""
_RECENT_SECONDS = 15.0
_RECENT_REQUESTS = 30
_MOST_RECENT_READINGS = 60
_RECENT_GAPS = 5
"""Pods are known to be well for so many of their usual gaps between answers, or for ``_RECENT_SECONDS``."""


@dataclasses.dataclass(frozen=True, slots=True)
class SourceState:
    """What one source knows of a service. ``course`` has the requests of stable, or all requests if
    ``is_undivided``."""

    past: Past = dataclasses.field(default_factory=Past)
    rate: RecentRate = dataclasses.field(default_factory=RecentRate)
    baseline: Baseline | None = None
    course: Course = dataclasses.field(default_factory=Course)
    is_undivided: bool = False
    waiting: Reading | None = None
    silent_seconds: float = math.inf
    """The time since stable last answered."""
    recent: tuple[Reading, ...] = ()
    """The last readings of the course that had requests."""
    compared_at: datetime.datetime | None = None
    """When the last reading was added to the course."""

    def batch(self, reading: Reading, share: float) -> tuple[SourceState, Reading | None]:
        """Joins a reading to the waiting ones. Returns the new state, and the joined readings once they are long
        enough."""
        joined = reading if self.waiting is None else self.waiting.join(reading)
        if joined.seconds < _BATCH_SECONDS:
            return dataclasses.replace(self, waiting=joined), None
        past = self.past.add(joined, joined.whole if share == 1 else joined.stable)
        silent = 0.0 if joined.stable.requests else self.silent_seconds + joined.seconds
        rate = self.rate.add(joined)
        return dataclasses.replace(self, past=past, rate=rate, waiting=None, silent_seconds=silent), joined

    def compare(
        self, reading: Reading, limits: DetectionLimits, share: float, start_seconds: float, at: datetime.datetime
    ) -> SourceState:
        """Compares a reading with the baseline. ``share`` is the part of the requests that the new version gets.
        ``start_seconds`` is as in ``Baseline``."""
        if self.baseline is None:
            return self
        is_undivided = reading.canary is None or share == 1
        course = self.course if is_undivided == self.is_undivided else Course()
        if is_undivided:
            baseline = self.baseline._replace(rate=self.baseline.rate * reading.coverage, start_seconds=start_seconds)
            course = course.add(
                served=reading.whole, seconds=reading.seconds, baseline=baseline, limits=limits, share=share
            )
        else:
            course = course.add(reading.stable, reading.seconds, self.baseline._replace(rate=0.0), limits)
        recent = _keep_recent((*self.recent, reading)) if reading.requests else self.recent
        return dataclasses.replace(self, course=course, is_undivided=is_undivided, recent=recent, compared_at=at)

    def restart(self) -> SourceState:
        return dataclasses.replace(self, course=Course(), recent=())

    def list_since(self, seconds: float) -> Iterator[Reading]:
        """The recent readings that reach into the last ``seconds``, the latest first."""
        for reading in reversed(self.recent):
            yield reading
            seconds -= reading.seconds
            if seconds < 0:
                return

    @property
    def coverage(self) -> float:
        return self.recent[-1].coverage if self.recent else 1.0

    @property
    def has_answers(self) -> bool:
        if self.baseline is None:
            return False
        return self.silent_seconds < max(_RECENT_SECONDS, _RECENT_GAPS / (self.baseline.rate or math.inf))


type Sources = Mapping[Source, SourceState]


def restart(sources: Sources) -> Sources:
    """Begins the comparison of each source anew, so that earlier requests no longer count."""
    return {source: state.restart() for source, state in sources.items()}


def _keep_recent(readings: tuple[Reading, ...]) -> tuple[Reading, ...]:
    later = readings[1:]
    is_long = sum(reading.seconds for reading in later) >= _RECENT_SECONDS
    is_enough = is_long and sum(reading.requests for reading in later) >= _RECENT_REQUESTS
    return later if is_enough or len(later) >= _MOST_RECENT_READINGS else readings
