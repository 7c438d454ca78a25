"""Decides whether a check of kind ``requests`` passes: it needs evidence that the canary is not worse. Pure."""

import dataclasses
from collections.abc import Sequence

from daemon.detection.policy.requests import durations, recent_load, sequential
from daemon.detection.policy.requests.comparison import Comparison, describe_unclear, to_counts
from daemon.detection.policy.requests.harm import describe_counts
from daemon.detection.policy.requests.sequential import NO_REQUESTS, Counts, SequentialTest
from daemon.model.gate import CheckResult, CheckState
from daemon.model.measurements import DetectionLimits, GatewayInterval, PodInterval, add_up

_TIMES_MEAN = 2.0
"""A check does not pass if requests take so many times as long on average, and also ``_MIN_MEAN_SECONDS`` longer."""
_MIN_MEAN_SECONDS = 0.005
"""A mean duration that is longer by no more than this never keeps a check from passing."""
_MIN_TIMED = 0.25
"""The part of the requests that must be in the histogram. Envoy adds them only every 5 seconds."""
_MIN_EXPECTED = 50
"""With fewer requests, not even a healthy canary can show that it completes its share."""
_MAX_GROWTH_OF_NO_DIFFERENCE = 7.0
"""The highest growth of the logarithm of the evidence per second, so that a check does not pass after one interval."""
_MAX_NO_DIFFERENCE = 1e18


def find_doubt(comparison: Comparison, limits: DetectionLimits) -> str:
    """Why few failures do not show that the canary is healthy, even without a suspicion. Empty if they do."""
    if unclear := describe_unclear(comparison):
        return unclear
    completions = comparison.completions
    (canary, stable) = comparison.loads
    is_unproved = completions.latest.expected >= _MIN_EXPECTED and not completions.is_above(limits.min_share)
    if is_unproved or completions.is_below(limits.min_share):
        return f"{completions.describe()}; if stable has other clients, lower detection.min_share"
    if any(one.histogram.buckets and one.timed < _MIN_TIMED * one.requests for one in (canary, stable)):
        return "the durations of the requests are not known yet"
    # A warm-up is no excuse here: it only delays the check.
    limit = durations.find_slow_limit(canary.histogram, stable.histogram, limits.latency_tolerance)
    if limit is not None and not recent_load.has_same_mean(canary, stable):
        return f"more requests take longer than {limit * 1000:g} ms on the canary than on stable"
    if stable.mean and canary.mean > max(_TIMES_MEAN * stable.mean, stable.mean + _MIN_MEAN_SECONDS):
        return f"requests take {canary.mean * 1000:.0f} ms on the canary, and {stable.mean * 1000:.0f} ms on stable"
    return "most requests get 401 or 404 on the canary" if recent_load.refuses_most(*comparison.counted) else ""


@dataclasses.dataclass(frozen=True, slots=True)
class NoDifference:
    """Evidence that the canary does not fail more of its requests than stable, by some margin."""

    evidence: SequentialTest = dataclasses.field(default_factory=sequential.for_no_difference)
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
    of_pods = (add_up(pod.counters for pod in pods) for pods in (canary, stable))
    counts = to_counts(*of_pods) if gateway is None else to_counts(gateway.canary, gateway.stable)
    evidence = sequential.update(
        before.evidence, counts, tolerance=margin, seconds=seconds, max_growth=seconds * _MAX_GROWTH_OF_NO_DIFFERENCE
    )
    # Without a limit, the evidence of a healthy hour would outweigh all later failures.
    bets = tuple(min(bet, _MAX_NO_DIFFERENCE) for bet in evidence.bets)
    return NoDifference(dataclasses.replace(evidence, bets=bets), before.total + counts)


def evaluate_no_difference(known: NoDifference, margin: float, certainty: float) -> CheckResult:
    """Passes with enough evidence, and is undecided until then."""
    wanted = f"at most {margin:.2%} more than stable, with a certainty of {certainty:.2%}"
    if known.evidence.value >= 1 / (1 - certainty):
        return CheckResult(CheckState.PASSED, f"{describe_counts(known.total)}: {wanted}")
    detail = f"{describe_counts(known.total)}: not enough requests yet for {wanted}"
    return CheckResult(CheckState.UNDECIDED, detail, no_data=not known.total.canary_failed)
