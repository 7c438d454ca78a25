"""An anytime-valid test of a canary's failure probability against that of stable at the same time. Pure.

The null hypothesis is: in every interval, the canary fails at most ``tolerance`` more of its requests than stable. Both
probabilities are unknown and can change from interval to interval, so an outage of both versions does not count.

The test multiplies one e-value per interval. With ``n`` requests and ``x`` failures on the canary, ``m`` and ``y`` on
stable, and reference probabilities ``q = r + tolerance`` and ``r``, the e-value is::

    (1 + a(1-q))^x (1 - aq)^(n-x) (1 - b(1-r))^y (1 + br)^(m-y)     with n*a = m*b

Its expectation is at most 1 under the null: by the inequality of means it is at most
``exp(n*a*(p_canary - q) - m*b*(p_stable - r))``, and the exponent is ``n*a*(p_canary - p_stable - tolerance) <= 0``.
This also holds if requests differ in their failure probabilities, but not if their failures depend on each other:
``max_growth`` of ``update`` limits the effect of such failures. ``a`` and ``r`` come from earlier intervals and from
the numbers of requests only. With them the e-value is the likelihood ratio of an alternative to the closest null
hypothesis.

The evidence is the average over several alternatives, and over the times at which a fault can begin. Ville's inequality
limits the probability that it ever reaches ``1/p``, in any number of intervals, to ``p``.

References:
- Turner, Ly, Grünwald: Generic E-variables for exact sequential k-sample tests (arXiv 2106.02693)
- Lindon, Sanden, Shirikian: Rapid Regression Detection in Software Deployments (arXiv 2205.14762)
- Shin, Ramdas, Rinaldo: E-detectors (arXiv 2203.03532), for the average over starting times
"""

import dataclasses
import math

EXCESSES = (0.0025, 0.01, 0.04, 0.3)
"""Alternatives: by how much more than the tolerance the canary's failure probability exceeds that of stable."""
_LATER_STAKES = (0.15, 0.2, 0.45, 0.2)
"""How the alternatives share the evidence for faults that begin later. Equal parts would delay a fault of a few
percent."""
NOT_WORSE = (None,)
"""The alternative of the reverse test: the canary fails as often as stable."""

_MIN_RATE = 1e-4
_MAX_RATE = 0.5
_RATE_MEMORY_SECONDS = 60.0
_PRIOR_REQUESTS = 500.0
_PRIOR_FAILURES = 0.5
_START_SECONDS = 100.0
"""Half of the evidence that is held back for later faults is in use after this time."""
_USUAL_START_SECONDS = 60.0
"""``seconds_to_decision`` assumes that a fault begins at this time."""
_MAX_BET = 0.95
_MIN_LOG = -50.0


@dataclasses.dataclass(frozen=True, slots=True)
class Counts:
    """Requests and failed requests of both versions in one interval."""

    canary: int
    canary_failed: int
    stable: int
    stable_failed: int

    def __add__(self, other: Counts) -> Counts:
        return Counts(
            self.canary + other.canary,
            self.canary_failed + other.canary_failed,
            self.stable + other.stable,
            self.stable_failed + other.stable_failed,
        )


NO_REQUESTS = Counts(0, 0, 0, 0)


@dataclasses.dataclass(frozen=True, slots=True)
class SequentialTest:
    """The state of one test. Begin with ``for_a_fault()`` or ``for_no_difference()``.

    ``reserve`` is the part that is held back for faults that begin later, ``bets`` the part of each alternative.
    """

    excesses: tuple[float | None, ...]
    reserve: float
    bets: tuple[float, ...]
    seconds: float = 0.0
    stable_requests: float = _PRIOR_REQUESTS
    stable_failures: float = _PRIOR_FAILURES

    @property
    def value(self) -> float:
        """The evidence so far. The probability that the null hypothesis ever leads to this value, or more, is at most
        ``1/value``."""
        return self.reserve + sum(self.bets)

    @property
    def stable_rate(self) -> float:
        """Stable's failure probability in the last minute, within the limits of this test."""
        return min(max(self.stable_failures / self.stable_requests, _MIN_RATE), _MAX_RATE)


def for_a_fault() -> SequentialTest:
    """Evidence that the canary is worse than stable by more than the tolerance."""
    return SequentialTest(EXCESSES, 0.5, (0.5 / len(EXCESSES),) * len(EXCESSES))


def for_no_difference() -> SequentialTest:
    """Evidence that the canary is not worse than stable by as much as the tolerance (the reverse null hypothesis)."""
    return SequentialTest(NOT_WORSE, 0.0, (1.0,))


def update(
    evidence: SequentialTest, counts: Counts, *, tolerance: float, seconds: float, max_growth: float
) -> SequentialTest:
    """Adds one interval of ``seconds``. ``max_growth`` limits the natural logarithm of its e-value: the fewer intervals
    can decide, the more a short burst of dependent failures counts. A smaller e-value is still valid."""
    if not counts.canary or not counts.stable:
        return dataclasses.replace(evidence, seconds=evidence.seconds + seconds)

    rate = evidence.stable_rate
    moved = evidence.reserve * seconds / (evidence.seconds + seconds + _START_SECONDS)
    stakes = _LATER_STAKES if evidence.excesses == EXCESSES else [1 / len(evidence.bets)] * len(evidence.bets)
    grown = tuple(
        bet * math.exp(max(min(_log_e_value(counts, rate, excess, tolerance), max_growth), _MIN_LOG)) + moved * stake
        for bet, excess, stake in zip(evidence.bets, evidence.excesses, stakes, strict=True)
    )

    kept = math.exp(-seconds / _RATE_MEMORY_SECONDS)
    return SequentialTest(
        evidence.excesses,
        reserve=evidence.reserve - moved,
        bets=grown,
        seconds=evidence.seconds + seconds,
        stable_requests=evidence.stable_requests * kept + counts.stable,
        stable_failures=evidence.stable_failures * kept + counts.stable_failed,
    )


def seconds_to_decision(
    *, canary_rate: float, stable_rate: float, failure_probability: float, tolerance: float, threshold: float
) -> float:
    """The expected time until a fault of this size is found, at so many requests per second. Infinite if never."""
    if canary_rate <= 0 or stable_rate <= 0:
        return math.inf
    base = _MIN_RATE * 10
    best = 0.0
    for excess in EXCESSES:
        canary_bet, stable_bet, reference = _bets(
            canary=canary_rate, stable=stable_rate, rate=base, excess=excess, tolerance=tolerance
        )
        growth = canary_rate * _mean_log(failure_probability, canary_bet, reference + tolerance)
        growth += stable_rate * _mean_log(base, -stable_bet, reference)
        best = max(best, growth)
    if best <= 0:
        return math.inf
    # Before the fault, each alternative only has the evidence that was moved to it shortly before.
    moved = 0.5 * _START_SECONDS / (_START_SECONDS + _USUAL_START_SECONDS) ** 2 * max(_LATER_STAKES)
    return math.log1p(threshold * best / moved) / best


def _mean_log(probability: float, bet: float, reference: float) -> float:
    return probability * math.log1p(bet * (1 - reference)) + (1 - probability) * math.log1p(-bet * reference)


def _log_e_value(counts: Counts, rate: float, excess: float | None, tolerance: float) -> float:
    canary_bet, stable_bet, reference = _bets(
        counts.canary, counts.stable, rate=rate, excess=excess, tolerance=tolerance
    )
    shifted = reference + tolerance
    return (
        counts.canary_failed * math.log1p(canary_bet * (1 - shifted))
        + (counts.canary - counts.canary_failed) * math.log1p(-canary_bet * shifted)
        + counts.stable_failed * math.log1p(-stable_bet * (1 - reference))
        + (counts.stable - counts.stable_failed) * math.log1p(stable_bet * reference)
    )


def _bets(
    canary: float, stable: float, rate: float, excess: float | None, tolerance: float
) -> tuple[float, float, float]:
    """``a``, ``b`` and ``r`` of the module's formula for an alternative: stable fails with ``rate``, the canary with
    ``rate + tolerance + excess``, or with ``rate`` if ``excess`` is None."""
    expected = rate if excess is None else min(rate + tolerance + excess, 0.98)
    # The closest null hypothesis, for small probabilities: the positive root of a quadratic equation.
    total = canary + stable
    half = (stable * (tolerance - rate) - canary * (expected - tolerance)) / 2
    reference = (math.sqrt(half * half + total * stable * rate * tolerance) - half) / total
    shifted = reference + tolerance
    if shifted >= 1 or (excess is not None and expected <= shifted):
        # Stable fails so often that the canary cannot be worse by more than the tolerance.
        return 0.0, 0.0, reference
    bet = (expected - shifted) / (shifted * (1 - shifted))
    # Every factor must stay positive.
    highest = _MAX_BET * stable / canary / (1 - reference)
    lowest = -_MAX_BET * min(stable / canary / reference, 1 / (1 - shifted))
    bet = min(max(bet, lowest), highest, _MAX_BET / shifted)
    return bet, bet * canary / stable, reference
