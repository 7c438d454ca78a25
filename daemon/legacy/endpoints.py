"""Finds an endpoint that fails on the canary, even if it has few of all requests. Pure.

Such an endpoint has no request in most intervals, so the comparison uses *runs*. A run has the requests of both
versions from a failure on the canary until successes refute it.
"""

import dataclasses
import math
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from daemon.features.detection.policy.persistence import Tally, log_ratio, total
from daemon.features.detection.policy.sequential import Counts
from daemon.model.measurements import RequestCounters

MAX_ENDPOINTS = 100

_NONE: Tally = (0.0, 0.0)
_ATTEMPT_SECONDS = 3.5
"""Failures within this time can be one request and its retries. They count as one failed *attempt*."""
_MIN_ATTEMPTS, _MIN_ATTEMPTS_AFTER_OUTAGE = 4, 7
"""A burst of one pod causes fewer, and so does a late recovery from a shared outage."""
_MIN_EXCESS, _TIMES_STABLE = 0.1, 2.0
"""Smaller differences are left to the comparison of all requests."""
_REFUTING_GAPS = 5
"""A run ends when this many of its failures are overdue."""
_MIN_STABLE_SUCCESSES, _EARLIER_PER_SUCCESS = 3, 4
"""Only successes during the run show that stable has no outage. Each of them lets some earlier requests count."""
_USUAL_RATE, _SUSPECTED = 0.02, 5.5
"""A run is suspected at this log-likelihood ratio to the usual rate: for example, if 2 of 3 requests have failed."""
_EXACT = 1e6
_HOLD_SECONDS_PER_ATTEMPT, _MAX_HOLD_SECONDS = 60.0, 300.0
"""How long a suspicion waits for the next request."""


class FailingEndpoint(NamedTuple):
    """``counts`` are the requests of its run."""

    name: str
    counts: Counts
    is_confirmed: bool


def _rate(tally: Tally) -> float:
    return tally[1] / tally[0] if tally[0] else 0.0


@dataclasses.dataclass(frozen=True, slots=True)
class _Run:
    """``successes`` are those of the canary since ``failed_at``."""

    canary: Tally = _NONE
    stable: Tally = _NONE
    attempts: int = 0
    attempted_at: float = -math.inf
    failed_at: float = 0.0
    successes: float = 0.0
    strength: float = 0.0
    """The log-likelihood ratio at the last failure. Later successes of stable can be the end of a shared outage."""

    def add(self, canary: Tally, stable: Tally, now: float, all_stable: Tally) -> "_Run":
        run = dataclasses.replace(self, canary=total((self.canary, canary)), stable=total((self.stable, stable)))
        if not canary[1]:
            return dataclasses.replace(run, successes=self.successes + canary[0])
        if now - self.attempted_at >= _ATTEMPT_SECONDS:
            run = dataclasses.replace(run, attempts=self.attempts + 1, attempted_at=now)
        return dataclasses.replace(run, failed_at=now, successes=0.0, strength=run.compare(all_stable))

    @property
    def without_retries(self) -> Tally:
        return self.attempts / _rate(self.canary), self.attempts

    def compare(self, all_stable: Tally) -> float:
        successes = self.stable[0] - self.stable[1]
        fewest = _MIN_ATTEMPTS_AFTER_OUTAGE if self.stable[1] else _MIN_ATTEMPTS
        if self.attempts < fewest or successes < _MIN_STABLE_SUCCESSES:
            return 0.0
        requests = min(all_stable[0], self.stable[0] + _EARLIER_PER_SUCCESS * successes)
        return log_ratio(self.without_retries, (requests, requests * self.allowed_rate(all_stable)))

    def allowed_rate(self, all_stable: Tally) -> float:
        rate = max(_rate(self.stable), _rate(all_stable))
        return min(_TIMES_STABLE * rate, (1 + rate) / 2)

    @property
    def is_refuted(self) -> bool:
        usual_gap = (self.canary[0] - self.successes) / self.canary[1]
        return self.successes >= _REFUTING_GAPS * usual_gap or _rate(self.canary) < _rate(self.stable) + _MIN_EXCESS


@dataclasses.dataclass(frozen=True, slots=True)
class _Endpoint:
    """All requests of both versions, and the number of runs so far."""

    canary: Tally = _NONE
    stable: Tally = _NONE
    runs: int = 0
    run: _Run | None = None

    def add(self, canary: Tally, stable: Tally, now: float) -> "_Endpoint":
        all_stable, runs, run = total((self.stable, stable)), self.runs, self.run
        if run is None and canary[1]:
            runs, run = runs + 1, _Run()
        if run is not None:
            run = run.add(canary, stable, now, all_stable)
        return _Endpoint(total((self.canary, canary)), all_stable, runs, None if run and run.is_refuted else run)

    def is_suspected(self, run: _Run) -> bool:
        if self.canary[0] == self.canary[1] and not self.stable[1]:
            return True  # it has never worked, and the release can end before its next request
        usual = max(_USUAL_RATE, run.allowed_rate(self.stable))
        return log_ratio(run.without_retries, (_EXACT, _EXACT * usual)) >= _SUSPECTED


@dataclasses.dataclass(frozen=True, slots=True)
class Endpoints:
    """What is known of at most ``MAX_ENDPOINTS`` endpoints, by name."""

    known: Mapping[str, _Endpoint] = dataclasses.field(default_factory=dict)

    def add(self, canary: RequestCounters, stable: RequestCounters, now: float) -> "Endpoints":
        """Adds the interval that ends at ``now``. An endpoint that fails takes the place of one that does not."""
        new, old = (
            {one.name: (one.requests, min(one.failed, one.requests)) for one in version.endpoints}
            for version in (canary, stable)
        )
        known = dict(self.known)
        for name in new | old:
            served = new.get(name, _NONE)
            if name not in known and len(known) >= MAX_ENDPOINTS:
                unsuspected = (other for other in reversed(known) if known[other].run is None)
                if not served[1] or (replaced := next(unsuspected, None)) is None:
                    continue
                del known[replaced]
            known[name] = (known.get(name) or _Endpoint()).add(served, old.get(name, _NONE), now)
        return Endpoints(known)

    def find_failing(self, now: float, threshold: float) -> Iterator[FailingEndpoint]:
        """All endpoints and their runs share one probability of a false alarm, ``1 / threshold``."""
        for name, endpoint in self.known.items():
            run = endpoint.run
            if run is None or now - run.failed_at > min(_MAX_HOLD_SECONDS, _HOLD_SECONDS_PER_ATTEMPT * run.attempts):
                continue
            is_confirmed = run.strength >= math.log(threshold * len(self.known) * endpoint.runs)
            if is_confirmed or endpoint.is_suspected(run):
                counts = Counts(*(round(number) for number in (*run.canary, *run.stable)))
                yield FailingEndpoint(name, counts, is_confirmed)

    def describe_main_cause(self, counts: Counts) -> str:
        """A note on the endpoint that has most of these failures, but not most of the requests. Empty if none has."""
        requests = sum(one.canary[0] for one in self.known.values())
        for name, one in self.known.items():
            if one.run and 2 * one.run.canary[1] > counts.canary_failed and 2 * one.canary[0] < requests:
                return f"; mostly requests to {name}"
        return ""
