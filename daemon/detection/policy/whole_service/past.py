"""Keeps what a service has done in its last minutes, and says when that becomes its baseline.

The counters of a pod since its start would call a service well that broke a moment ago, and so block its hotfix.
The past therefore begins anew whenever the service changes, for better or for worse.
"""

import dataclasses
import math
from collections.abc import Sequence
from typing import NamedTuple

from daemon.detection.policy.pods.baseline import Baseline, scale_counters
from daemon.detection.policy.requests.harm_run import rate
from daemon.detection.policy.service import Reading
from daemon.detection.policy.symptoms import count_failures, count_slower, far_slower_than, weigh_worse
from daemon.detection.policy.whole_service import stored_baseline
from daemon.model.measurements import NO_COUNTERS, EndpointCounters, RequestCounters, add_up, limit_endpoints
from daemon.model.release_memory import Source, StoredBaseline

MEMORY_SECONDS = 180.0
"""The time constant with which older requests count less and less."""
_PERIOD_SECONDS = 10.0
_PERIOD_REQUESTS = 20
_KEPT_REQUESTS = 1000
"""A quiet service keeps so many requests, however old they are. They are enough to tell 3% of failures from none."""
_CHANGED = 6.0
"""The log-likelihood ratio from which the service has changed: 400 to 1."""
_DOUBTFUL = 0.5
"""From this log-likelihood ratio of a change, a period waits for more requests. Otherwise, mild trouble would become
usual bit by bit."""
_DOUBTFUL_REQUESTS = 300
"""A period with a doubtful change waits for at most so many requests."""
_TROUBLE_TIMES = 2.0
"""Trouble has this multiple of the earlier harm."""
_TROUBLE_SECONDS = 6 * 3600.0
"""After so long, trouble is usual. Otherwise, each release would be a fix."""
_SEVERE_FAILED = 0.06
"""Trouble is severe if at least this further share of all requests fails. Less is too common to make a fix."""
_SEVERE_SLOW = 0.25
"""Trouble is severe if at least this further share of all requests is far slower. Less is too common to make a fix."""
_MIN_REQUESTS = 30


class Pace(NamedTuple):
    """The request rate of a service: ``requests`` were observed in ``seconds`` of the whole service."""

    requests: float = 0.0
    seconds: float = 0.0

    def add(self, reading: Reading, kept: float = 1.0) -> Pace:
        return Pace(self.requests * kept + reading.requests, self.seconds * kept + reading.seconds * reading.coverage)

    @property
    def rate(self) -> float:
        return self.requests / self.seconds if self.seconds else 0.0


@dataclasses.dataclass(frozen=True, slots=True)
class Past:
    """The last minutes of a service by one source. ``earlier`` begins with the counters since the start, and ``latest``
    is the open period."""

    earlier: RequestCounters = NO_COUNTERS
    latest: RequestCounters = NO_COUNTERS
    latest_seconds: float = 0.0
    pace: Pace = dataclasses.field(default_factory=Pace)
    latest_pace: Pace = dataclasses.field(default_factory=Pace)
    lifetime: Sequence[RequestCounters] = ()
    """What some pods have counted since their start."""
    well: Baseline | None = None
    """The service before it last became worse, ``worse_seconds`` ago."""
    worse_seconds: float = 0.0

    def add(self, reading: Reading, served: RequestCounters) -> Past:
        """Adds a reading. ``served`` are those of its requests that show what is usual, which those of a canary do
        not."""
        earlier = self.earlier
        latest = add_up((self.latest, served))
        lifetime = reading.lifetime or self.lifetime
        if not earlier.requests and (total := add_up(lifetime)).requests:
            earlier = _scale(total, min(1.0, _KEPT_REQUESTS / total.requests))

        pace = self.pace.add(reading, kept=_fade(reading.seconds, self.pace.requests))
        period = self.latest_seconds + reading.seconds
        worse_seconds = self.worse_seconds + reading.seconds
        past = Past(
            earlier,
            latest,
            latest_seconds=period,
            pace=pace,
            latest_pace=self.latest_pace.add(reading),
            lifetime=lifetime,
            well=self.well,
            worse_seconds=worse_seconds,
        )

        if period < _PERIOD_SECONDS or latest.requests < _PERIOD_REQUESTS:
            return past
        change = max(weigh_worse(latest, than=earlier), weigh_worse(earlier, than=latest))
        is_small = latest.requests < min(_DOUBTFUL_REQUESTS, earlier.requests / 2) and period < MEMORY_SECONDS
        return past if is_small and _DOUBTFUL <= change < _CHANGED else past._close_period()

    def _close_period(self) -> Past:
        earlier = _scale(self.earlier, _fade(self.latest_seconds, self.earlier.requests))
        closed = Past(pace=self.pace, lifetime=self.lifetime, well=self.well, worse_seconds=self.worse_seconds)
        has_worsened = is_worse(self.latest, than=earlier)
        # Trouble can grow in steps, so only its first one counts.
        if has_worsened and self._weigh_trouble(earlier, times=1.0) < _DOUBTFUL:
            closed = dataclasses.replace(closed, well=Baseline(earlier, self.pace.rate), worse_seconds=0.0)
        if has_worsened or is_worse(earlier, than=self.latest):
            # The pace begins anew too: a flood of quick requests changes the shares, but not the harm per second.
            return dataclasses.replace(closed, earlier=self.latest, pace=self.latest_pace)
        total = add_up((earlier, self.latest))
        total = dataclasses.replace(total, endpoints=limit_endpoints(total.endpoints))
        return dataclasses.replace(closed, earlier=total)

    def return_to(self, baseline: Baseline) -> Past:
        """Forgets the requests since this baseline. Trouble from before it stays known."""
        requests = baseline.stable.requests
        pace = Pace(requests, requests / baseline.rate) if baseline.rate else self.pace
        return Past(
            baseline.stable, pace=pace, lifetime=self.lifetime, well=self.well, worse_seconds=self.worse_seconds
        )

    def _weigh_trouble(self, present: RequestCounters, times: float) -> float:
        well = self.well if self.worse_seconds <= _TROUBLE_SECONDS else None
        return weigh_worse(present, than=well.stable, times=times) if well else 0.0

    @property
    def is_in_trouble(self) -> bool:
        return self._weigh_trouble(add_up((self.earlier, self.latest)), _TROUBLE_TIMES) >= _CHANGED / 2

    def has_worsened_within(self, seconds: float) -> bool:
        """Whether the present trouble has begun so recently, and the service was well before."""
        closed = self._close_period()
        # Trouble is noted at the end of its first period.
        return closed.well is not None and closed.worse_seconds + 2 * _PERIOD_SECONDS < seconds

    @property
    def is_in_severe_trouble(self) -> bool:
        if self.well is None or not self.is_in_trouble:
            return False
        present = self.earlier
        usual = self.well.stable
        limit = far_slower_than(usual)
        more_failed = rate(count_failures(present)) - rate(count_failures(usual))
        more_slow = rate(count_slower(present, limit)) - rate(count_slower(usual, limit))
        return more_failed >= _SEVERE_FAILED or more_slow >= _SEVERE_SLOW

    def store(self, source: Source) -> StoredBaseline | None:
        """Returns this past as a stored baseline, or None if the source has counted too few requests."""
        closed = self._close_period()
        if closed.earlier.requests < _MIN_REQUESTS and not closed.is_in_trouble:
            return None
        baseline = Baseline(closed.earlier, closed.pace.rate, lifetime=add_up(self.lifetime))
        return stored_baseline.store(source, baseline, is_broken=closed.is_in_severe_trouble)


def is_worse(counters: RequestCounters, *, than: RequestCounters, times: float = 1.0) -> bool:
    """Whether clearly more of these requests have failed, or been far slower, than so many ``times`` the others."""
    return weigh_worse(counters, than=than, times=times) >= _CHANGED


def _fade(seconds: float, requests: float) -> float:
    return max(math.exp(-seconds / MEMORY_SECONDS), _KEPT_REQUESTS / max(_KEPT_REQUESTS, requests))


def _scale(counters: RequestCounters, times: float) -> RequestCounters:
    endpoints = tuple(EndpointCounters(endpoint.name, 0.0, 0.0).add(endpoint, times) for endpoint in counters.endpoints)
    return scale_counters(counters, times, endpoints)
