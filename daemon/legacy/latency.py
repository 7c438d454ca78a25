"""Chooses from stable's histogram which requests are slow, and tells a slow pod from one that warms up. Pure."""

import dataclasses
import math
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from daemon.features.detection.policy import persistence
from daemon.features.detection.policy.durations import Shares, allowed_excess
from daemon.features.detection.policy.outcomes import OutcomeTest
from daemon.features.detection.policy.persistence import Allowance, Tallies, Tally
from daemon.features.detection.policy.sequential import SequentialTest
from daemon.model.measurements import DetectionLimits, PodInterval, RequestCounters

_TAIL_SHARE, _TYPICAL_SHARE, _MAX_TYPICAL_SHARE = 0.05, 0.35, 0.9
"""Fractions of stable's requests above a limit."""
_HYSTERESIS = 0.02
_MIN_REQUESTS = 200
_RECENT_SECONDS = 20.0
_IMPROVING = 0.75
"""A pod still warms up if its recent excess of slow requests is less than this part of its average one."""
_MAX_WARM_UPS = 3
"""After this many times the longest warm-up, a pod counts even if it still improves."""


def find_shares(histogram: RequestCounters) -> Shares:
    """Empty if the histogram has too few requests."""
    requests = dict(histogram.buckets).get(math.inf, 0.0)
    if requests < _MIN_REQUESTS:
        return {}
    return {limit: 1 - count / requests for limit, count in histogram.buckets if 0 < limit < math.inf}


def tail_limit(shares: Shares, current: float | None) -> float | None:
    """The lowest limit that only the slowest requests exceed."""
    fitting = (limit for limit, share in shares.items() if share <= _TAIL_SHARE + _HYSTERESIS * (limit == current))
    return min(fitting, default=None)


def typical_limit(shares: Shares, current: float | None) -> float | None:
    """The limit at which it shows best if all requests take a little longer."""
    fitting = (limit for limit, share in shares.items() if _TAIL_SHARE < share <= _MAX_TYPICAL_SHARE)
    return min(
        fitting, key=lambda one: abs(shares[one] - _TYPICAL_SHARE) - _HYSTERESIS * (one == current), default=None
    )


def count_slow(pods: Sequence[PodInterval], limit: float | None) -> Tallies:
    """Without pods whose histograms have no such limit."""
    if limit is None:
        return {}
    found = ((pod.pod, pod.counters.slower_than(limit)) for pod in pods)
    return persistence.merge({pod: (slow[1], slow[0])} for pod, slow in found if slow is not None)


class _WarmUp(NamedTuple):
    """One canary pod: its recent requests, the slow ones, and how many of them would be slow on stable."""

    requests: float = 0.0
    slow: float = 0.0
    expected: float = 0.0
    counted: Tally = (0.0, 0.0)
    """Its requests after ``latency_warm_up``, and by how many its slow ones exceed stable's."""
    was_fast: bool = False

    def add(self, tally: Tally, rate: float, kept: float, *, is_counted: bool) -> "_WarmUp":
        requests, slow = tally
        counted = persistence.total((self.counted, (requests, slow - requests * rate))) if is_counted else self.counted
        return _WarmUp(
            self.requests * kept + requests, self.slow * kept + slow, self.expected * kept + requests * rate, counted
        )

    def is_fast(self, usual: float, tolerance: float) -> bool:
        # While stable is unusually slow, a cold pod would look fast beside it.
        expected = min(self.expected, usual * self.requests)
        return self.slow + 2 * math.sqrt(self.slow + 1) < expected + tolerance * self.requests

    def is_cold(self, age: float, limits: DetectionLimits) -> bool:
        if self.was_fast or age >= _MAX_WARM_UPS * limits.longest_warm_up:
            return False
        improves = (self.slow - self.expected) * self.counted[0] < _IMPROVING * self.counted[1] * self.requests
        return age < limits.longest_warm_up or improves


@dataclasses.dataclass(frozen=True, slots=True)
class LatencyTest:
    """Compares the requests that take longer than ``limit``."""

    burst_seconds: float
    limit: float | None = None
    test: OutcomeTest = dataclasses.field(default_factory=OutcomeTest)
    pods: Mapping[str, _WarmUp] = dataclasses.field(default_factory=dict)
    is_warming_up: bool = False

    @property
    def evidence(self) -> SequentialTest:
        return self.test.evidence

    @property
    def rise(self) -> float:
        return self.test.rise

    def with_limit(self, limit: float | None) -> "LatencyTest":
        """The limit stays while evidence rises, so that one finding has one limit."""
        if limit == self.limit or self.rise > 0 or self.test.difference is not None:
            return self
        return LatencyTest(self.burst_seconds, limit, self.test)

    def add(
        self, canary: Sequence[PodInterval], stable: Sequence[PodInterval], seconds: float, *,
        shares: Shares, limits: DetectionLimits, threshold: float,
    ) -> "LatencyTest":  # fmt: skip
        """``shares`` come from earlier intervals only, as the sequential test requires."""
        served, baseline = count_slow(canary, self.limit), count_slow(stable, self.limit)
        requests, slow = persistence.total(baseline.values())
        if self.limit is None or not requests:
            return self
        tolerance = max(limits.latency_tolerance, allowed_excess(shares, self.limit))
        ages, kept = {pod.pod: pod.seconds_serving for pod in canary}, math.exp(-seconds / _RECENT_SECONDS)
        counted = {pod: tally for pod, tally in served.items() if ages[pod] >= limits.latency_warm_up}
        pods, test = {pod: self.pods.get(pod, _WarmUp()) for pod in served}, self.test
        for pod in [pod for pod, known in pods.items() if not known.was_fast]:
            pods[pod] = pods[pod].add(served[pod], slow / requests, kept, is_counted=pod in counted)
            if pod in counted and pods[pod].is_fast(shares.get(self.limit, 0.0), tolerance):
                # Its slow requests so far were its warm-up.
                pods[pod], test = _WarmUp(was_fast=True), dataclasses.replace(test, steps=())
        cold = {pod for pod in counted if pods[pod].is_cold(ages[pod], limits)}
        if counted:
            allowance = Allowance(tolerance, self.burst_seconds, cold_pods=cold)
            test = test.add(counted, baseline, seconds, allowance, threshold)
        return LatencyTest(self.burst_seconds, self.limit, test, pods, bool(cold))
