"""Chooses the canaries to measure, compares their requests with those of stable, and finds a canary that is worse.

Two tests run side by side: one on failed requests, one on slow requests. They share the probability of a false alarm.
"""

import dataclasses
import math
from collections.abc import Iterable, Mapping, Sequence
from typing import Generic, TypeVar

from daemon.model.formats import describe_duration
from daemon.model.gate import CheckResult, CheckState
from daemon.model.measurements import (
    NO_COUNTERS,
    DetectionLimits,
    GatewayInterval,
    PodInterval,
    RequestCounters,
    RequestFinding,
)
from daemon.policy import sequential_test
from daemon.policy.sequential_test import NO_REQUESTS, Counts, SequentialTest

_FAILURES_PART, _LATENCY_PART = 0.9, 0.1
"""How the two tests share the probability of a false alarm."""
_MAX_PART, _MAX_PART_PER_SECOND = 0.28, 0.68
"""The highest growth of the logarithm of the evidence in one interval and per second, as a part of the growth that
leads to a finding. Failures in one second are often dependent, so a burst of one second does not decide."""
_MAX_GROWTH_PER_SECOND_OF_ONE_POD = 0.75
"""The same while one pod out of several has most failures or slow requests: its node can be the cause."""
_MIN_SECONDS = 2.0
"""The median time to a finding that these limits allow."""
_MAX_GROWTH_OF_NO_DIFFERENCE = 7.0
"""Per second, so that a check does not pass after one interval."""
_MOST, _BY_CHANCE = 0.6, 0.01
_POD_MEMORY_SECONDS = 10.0
_HISTOGRAM_MEMORY_SECONDS = 300.0
_SLOW_SHARE = 0.05
"""A request is slow above the histogram limit that at most this part of stable's requests exceeds."""
_MIN_HISTOGRAM_REQUESTS = 200
_MAX_TIMED_SECONDS = 10.0
_RATE_MEMORY_SECONDS = 30.0
_DAY_SECONDS = 86_400.0
_SUSPICIOUS_RISE = 1.0


@dataclasses.dataclass(frozen=True, slots=True)
class _Test:
    """One sequential test, with the requests since its evidence began to rise."""

    evidence: SequentialTest = dataclasses.field(default_factory=sequential_test.for_a_fault)
    rise: float = 0.0
    recent: Counts = NO_REQUESTS

    def add(self, counts: Counts, *, tolerance: float, seconds: float, threshold: float, is_one_pod: bool) -> "_Test":
        """``threshold``: the evidence that leads to a finding."""
        known = sum(self.evidence.bets)
        needed = max(0.0, math.log(threshold / known) + self.rise)
        limit = needed * min(_MAX_PART, seconds * _MAX_PART_PER_SECOND)
        if is_one_pod:
            limit = min(limit, seconds * _MAX_GROWTH_PER_SECOND_OF_ONE_POD)
        evidence = sequential_test.update(self.evidence, counts, tolerance=tolerance, seconds=seconds, max_growth=limit)
        added = self.evidence.reserve - evidence.reserve
        growth = (sum(evidence.bets) - added) / known
        rise = max(0.0, self.rise + math.log(growth)) if growth > 0 else 0.0
        return _Test(evidence, rise, self.recent + counts if rise > 0 else NO_REQUESTS)


_ByPod = tuple[tuple[str, float], ...]


@dataclasses.dataclass(frozen=True, slots=True)
class _Timed:
    """Slow requests that are not compared yet. Envoy updates the histograms of each pod at another time, so the
    comparison waits until both versions have requests."""

    counts: Counts = NO_REQUESTS
    seconds: float = 0.0

    def add(self, counts: Counts | None, seconds: float) -> "_Timed":
        if counts is None or self.seconds > _MAX_TIMED_SECONDS:
            return _Timed()
        return _Timed(self.counts + counts, self.seconds + seconds)


@dataclasses.dataclass(frozen=True, slots=True)
class Comparison:
    """All that is known of the requests of one revision. ``histogram`` is stable's, of the last minutes."""

    failures: _Test = _Test()
    latency: _Test = _Test()
    timed: _Timed = _Timed()
    total: Counts = NO_REQUESTS
    seconds: float = 0.0
    failed_by_pod: _ByPod = ()
    slow_by_pod: _ByPod = ()
    """Requests of the canary pods, in the last seconds."""
    histogram: RequestCounters = NO_COUNTERS
    slow_limit: float | None = None
    rates: tuple[float, float] = (0.0, 0.0)
    """Requests per second of canary and stable in the last seconds."""

    @property
    def is_suspicious(self) -> bool:
        """Whether evidence rises now."""
        return max(self.failures.rise, self.latency.rise) > _SUSPICIOUS_RISE

    @property
    def evidence(self) -> float:
        """The stronger evidence of the two tests. 1000 means that the probability of a false alarm is 1 in 1000."""
        return max(self.failures.evidence.value * _FAILURES_PART, self.latency.evidence.value * _LATENCY_PART)


def add_interval(
    before: Comparison,
    canary: Sequence[PodInterval],
    stable: Sequence[PodInterval],
    seconds: float,
    limits: DetectionLimits,
    gateway: GatewayInterval | None = None,
) -> Comparison:
    """Adds what the pods of both versions served in the same ``seconds``. With ``gateway``, its numbers of requests and
    failures count, and the pods only add how long requests took and which pod has failures."""
    counts, baseline = _count(canary, stable, gateway), _total(stable)
    failed_by_pod = _by_pod(before.failed_by_pod, {pod.pod: pod.counters.failed for pod in canary}, seconds)
    is_one_pod = _is_one_pod(failed_by_pod) or (gateway is not None and gateway.has_lost_pod)
    failures = before.failures.add(
        counts, tolerance=_tolerance(canary, limits, gateway), seconds=seconds,
        threshold=_threshold(limits, _FAILURES_PART), is_one_pod=is_one_pod,
    )  # fmt: skip
    slow, slow_now = _slow_counts(canary, baseline, before.slow_limit, limits)
    slow_by_pod = _by_pod(before.slow_by_pod, slow_now, seconds)
    latency, timed = before.latency, before.timed.add(slow, seconds)
    if timed.counts.canary and timed.counts.stable:
        latency = latency.add(
            timed.counts, tolerance=limits.latency_tolerance, seconds=timed.seconds,
            threshold=_threshold(limits, _LATENCY_PART), is_one_pod=_is_one_pod(slow_by_pod),
        )  # fmt: skip
        timed = _Timed()
    histogram = _decayed(before.histogram, baseline, math.exp(-seconds / _HISTOGRAM_MEMORY_SECONDS))
    # The limit stays while evidence rises, so that one finding has one limit.
    limit = before.slow_limit if latency.rise > 0 or timed.seconds else _slow_limit(histogram)
    kept = math.exp(-seconds / _RATE_MEMORY_SECONDS) if before.seconds else 0.0
    rates = (
        before.rates[0] * kept + counts.canary / seconds * (1 - kept),
        before.rates[1] * kept + counts.stable / seconds * (1 - kept),
    )
    total = before.total + counts
    return Comparison(
        failures, latency, timed, total, before.seconds + seconds, failed_by_pod, slow_by_pod, histogram, limit, rates
    )


def find_fault(comparison: Comparison, limits: DetectionLimits) -> RequestFinding | None:
    """The finding, if the evidence suffices."""
    for test, part, is_latency in (
        (comparison.failures, _FAILURES_PART, False), (comparison.latency, _LATENCY_PART, True),
    ):  # fmt: skip
        if test.evidence.value >= _threshold(limits, part):
            revisions = _rounded(test.evidence.value * part)
            outcome = "failed" if not is_latency else f"took longer than {_milliseconds(comparison.slow_limit)}"
            numbers = describe_counts(test.recent, outcome)
            return RequestFinding(
                f"{numbers}; a false alarm this strong happens once in {revisions} revisions", is_latency
            )
    return None


def describe_counts(counts: Counts, outcome: str = "failed") -> str:
    """The numbers of both versions in words."""
    return (
        f"{counts.canary_failed:,} of {counts.canary:,} requests {outcome} on the canary, "
        f"{counts.stable_failed:,} of {counts.stable:,} on stable"
    )


def seconds_to_detection(
    canary_rate: float, stable_rate: float, limits: DetectionLimits, failure_probability: float = 0.05
) -> float:
    """Expected time until a canary that fails this part of its requests is found, at these requests per second."""
    seconds = sequential_test.seconds_to_decision(
        canary_rate=canary_rate,
        stable_rate=stable_rate,
        failure_probability=failure_probability,
        tolerance=limits.tolerance,
        threshold=_threshold(limits, _FAILURES_PART),
    )
    return max(seconds, _MIN_SECONDS)


def _threshold(limits: DetectionLimits, part: float) -> float:
    return 1 / (limits.false_alarm * part)


def _total(pods: Sequence[PodInterval]) -> RequestCounters:
    buckets: dict[float, float] = {}
    for pod in pods:
        for limit, count in pod.counters.buckets:
            buckets[limit] = buckets.get(limit, 0.0) + count
    return RequestCounters(
        sum(pod.counters.requests for pod in pods), sum(pod.counters.failed for pod in pods), tuple(buckets.items())
    )


def _count(canary: Sequence[PodInterval], stable: Sequence[PodInterval], gateway: GatewayInterval | None) -> Counts:
    served, baseline = (_total(canary), _total(stable)) if gateway is None else (gateway.canary, gateway.stable)
    return Counts(round(served.requests), _failed(served), round(baseline.requests), _failed(baseline))


def _failed(counters: RequestCounters) -> int:
    return min(round(counters.failed), round(counters.requests))


def _tolerance(canary: Sequence[PodInterval], limits: DetectionLimits, gateway: GatewayInterval | None) -> float:
    """The average over the requests: the test is valid for requests with different probabilities."""
    requests = sum(pod.counters.requests for pod in canary)
    if gateway is not None and not requests:
        canary, requests = [PodInterval("", gateway.canary, gateway.seconds_serving)], gateway.canary.requests
    cold = sum(pod.counters.requests * max(0.0, 1 - pod.seconds_serving / limits.warm_up) for pod in canary)
    return limits.tolerance + (limits.warm_up_tolerance * cold / requests if requests else 0.0)


def _by_pod(before: _ByPod, new: Mapping[str, float], seconds: float) -> _ByPod:
    earlier, kept = dict(before), math.exp(-seconds / _POD_MEMORY_SECONDS)
    return tuple((pod, earlier.get(pod, 0.0) * kept + count) for pod, count in new.items())


def _is_one_pod(by_pod: _ByPod) -> bool:
    """Whether one pod has more of the failures than chance explains."""
    total = sum(count for _, count in by_pod)
    if len(by_pod) < 2 or not total:
        return False
    share, expected = max(count for _, count in by_pod) / total, 1 / len(by_pod)
    if share < max(_MOST, expected):
        return False
    # The Chernoff bound for independent failures that reach every pod with the same probability.
    distance = share * math.log(share / expected)
    if share < 1:
        distance += (1 - share) * math.log((1 - share) / (1 - expected))
    return len(by_pod) * math.exp(-total * distance) < _BY_CHANCE


def _slow_counts(
    canary: Sequence[PodInterval], stable: RequestCounters, limit: float | None, limits: DetectionLimits
) -> tuple[Counts | None, dict[str, float]]:
    """The slow requests of both versions, and those of each canary pod. None if they cannot be compared."""
    of_stable = stable.slower_than(limit) if limit is not None else None
    if limit is None or of_stable is None:
        return None, {}
    by_pod = {
        pod.pod: found for pod in canary
        if pod.seconds_serving >= limits.latency_warm_up and (found := pod.counters.slower_than(limit)) is not None
    }  # fmt: skip
    if not by_pod:
        return None, {}
    slow, requests = (sum(numbers) for numbers in zip(*by_pod.values(), strict=True))
    return Counts(requests, slow, of_stable[1], of_stable[0]), {pod: found[0] for pod, found in by_pod.items()}


def _decayed(before: RequestCounters, new: RequestCounters, kept: float) -> RequestCounters:
    earlier = dict(before.buckets)
    buckets = tuple((limit, earlier.get(limit, 0.0) * kept + count) for limit, count in new.buckets)
    return RequestCounters(before.requests * kept + new.requests, 0.0, buckets or before.buckets)


def _slow_limit(histogram: RequestCounters) -> float | None:
    """Chosen from earlier intervals only, as the test requires."""
    total = dict(histogram.buckets).get(math.inf, 0.0)
    if total < _MIN_HISTOGRAM_REQUESTS:
        return None
    fitting = (limit for limit, count in histogram.buckets if total - count <= _SLOW_SHARE * total)
    lowest = min(fitting, default=math.inf)
    return lowest if lowest < math.inf else None


def _milliseconds(limit: float | None) -> str:
    return "usual" if limit is None else f"{limit * 1000:g} ms"


def _rounded(number: float) -> str:
    """Two significant digits, rounded down."""
    if number >= 1e9:
        return "more than 1,000,000,000"
    unit = 10 ** max(0, math.floor(math.log10(number)) - 1)
    return f"{math.floor(number / unit) * unit:,}"


@dataclasses.dataclass(frozen=True, slots=True)
class NoDifference:
    """Evidence that the canary does not fail more of its requests than stable, by some margin."""

    evidence: SequentialTest = dataclasses.field(default_factory=sequential_test.for_no_difference)
    total: Counts = NO_REQUESTS


def add_to_no_difference(
    before: NoDifference,
    canary: Sequence[PodInterval],
    stable: Sequence[PodInterval],
    seconds: float,
    margin: float,
    gateway: GatewayInterval | None = None,
) -> NoDifference:
    """Adds one interval, as ``add_interval`` does."""
    counts = _count(canary, stable, gateway)
    evidence = sequential_test.update(
        before.evidence, counts, tolerance=margin, seconds=seconds, max_growth=seconds * _MAX_GROWTH_OF_NO_DIFFERENCE
    )
    return NoDifference(evidence, before.total + counts)


def evaluate_no_difference(known: NoDifference, margin: float, certainty: float) -> CheckResult:
    """Passes with enough evidence, and is undecided until then."""
    wanted = f"at most {margin:.2%} more than stable, with a certainty of {certainty:.2%}"
    if known.evidence.value >= 1 / (1 - certainty):
        return CheckResult(CheckState.PASSED, f"{describe_counts(known.total)}: {wanted}")
    return CheckResult(CheckState.UNDECIDED, f"{describe_counts(known.total)}: not enough requests yet for {wanted}")


def summarize(comparison: Comparison, limits: DetectionLimits) -> str:
    """What is known while nothing is found, and how fast a fault would be found."""
    expected = seconds_to_detection(*comparison.rates, limits)
    speed = "there are too few requests to find a fault"
    if expected < _DAY_SECONDS:
        speed = f"a canary that fails 5% of its requests is found in about {describe_duration(expected)}"
    return f"no finding: {describe_counts(comparison.total)}; at this rate {speed}"


# -- which canaries to measure next within a CPU budget

Key = TypeVar("Key")

_FIRST_COST = 0.0005
_MIN_COST, _MAX_COST = 0.0001, 0.01
_COST_MEMORY = 0.8
_MIN_READS_PER_SECOND = 20.0
_MAX_BURST_SECONDS = 1.0
_ROUND_SECONDS = 4.0
_MIN_PODS, _MAX_PODS = 2, 25


@dataclasses.dataclass(frozen=True, slots=True)
class CpuBudget:
    """How many pods can be read now. ``cost`` is the CPU time per pod in seconds, with all other work that the process
    does meanwhile: a busy process measures less."""

    share: float
    cost: float = _FIRST_COST
    reads: float = 0.0

    def after(self, seconds: float, cpu_seconds: float, reads: int) -> "CpuBudget":
        """The budget after ``seconds`` with this number of read pods."""
        cost = self.cost
        if reads:
            measured = min(max(cpu_seconds / reads, _MIN_COST), _MAX_COST)
            cost = _COST_MEMORY * cost + (1 - _COST_MEMORY) * measured
        rate = max(self.share / cost, _MIN_READS_PER_SECOND)
        return CpuBudget(self.share, cost, min(self.reads + rate * seconds, rate * _MAX_BURST_SECONDS))

    def max_pods(self, canaries: int) -> int:
        """How many pods of each version are read, so that all canaries are measured every few seconds."""
        rate = max(self.share / self.cost, _MIN_READS_PER_SECOND)
        return min(max(int(rate * _ROUND_SECONDS / (2 * max(canaries, 1))), _MIN_PODS), _MAX_PODS)


@dataclasses.dataclass(frozen=True, slots=True)
class Candidate(Generic[Key]):
    """A canary that can be measured. ``waited`` is in intervals, ``pods`` the number of reads."""

    key: Key
    waited: float
    pods: int
    is_suspicious: bool


def choose_canaries(candidates: Iterable[Candidate[Key]], budget: CpuBudget) -> tuple[list[Key], CpuBudget]:
    """Those with signs of a fault first, then those that waited longest. Returns the rest of the budget, too.

    Suspicious canaries take at most half of the budget while others wait.
    """
    due = sorted((one for one in candidates if one.waited >= 1), key=lambda one: -one.waited)
    suspicious = [one for one in due if one.is_suspicious]
    others = [one for one in due if not one.is_suspicious]
    chosen: list[Key] = []
    left = budget.reads
    for group, reserved in ((suspicious, left / 2 if others else 0.0), (others, 0.0)):
        for one in group:
            if left <= reserved:
                break
            chosen.append(one.key)
            left -= one.pods
    return chosen, dataclasses.replace(budget, reads=left)
