"""The guarantees of the sequential test: exactly for one interval, by simulation for whole stages."""

import itertools
import math
import random

import pytest

from daemon.detection.policy.requests import sequential
from daemon.detection.policy.requests.sequential import Counts, SequentialTest
from tests.support.traffic.release_simulation import poisson

_TOLERANCE = 0.005
_NO_LIMIT = math.inf


def _probabilities(requests: int, failure_probability: float) -> list[float]:
    return [
        math.comb(requests, failed) * failure_probability**failed * (1 - failure_probability) ** (requests - failed)
        for failed in range(requests + 1)
    ]


def _expected_value(
    evidence: SequentialTest, canary: tuple[int, float], stable: tuple[int, float], tolerance: float
) -> float:
    """The mean of the evidence after one interval, over all results that are possible."""
    expected = 0.0
    for failed, probability in enumerate(_probabilities(*canary)):
        for stable_failed, stable_probability in enumerate(_probabilities(*stable)):
            counts = Counts(canary[0], failed, stable[0], stable_failed)
            after = sequential.update(evidence, counts, tolerance=tolerance, seconds=1.0, max_growth=_NO_LIMIT)
            expected += probability * stable_probability * after.value
    return expected


@pytest.mark.parametrize("earlier", [Counts(1000, 0, 1000, 0), Counts(1000, 9, 1000, 30), Counts(1000, 9, 1000, 900)])
@pytest.mark.parametrize("requests", [(1, 1), (3, 6), (6, 3), (9, 1), (1, 9)])
@pytest.mark.parametrize("tolerance", [0.0005, 0.005, 0.05])
def test_no_failure_probability_of_stable_makes_evidence_grow_without_a_fault(
    earlier: Counts, requests: tuple[int, int], tolerance: float
) -> None:
    begun = sequential.for_a_fault()
    begun = sequential.update(begun, earlier, tolerance=tolerance, seconds=9.0, max_growth=_NO_LIMIT)
    for probability in (0.0, 0.001, 0.02, 0.3, 0.7, 1 - tolerance):
        canary, stable = (requests[0], probability + tolerance), (requests[1], probability)
        assert _expected_value(begun, canary, stable, tolerance) <= begun.value * (1 + 1e-9)


@pytest.mark.parametrize("requests", [(1, 1), (3, 6), (6, 3)])
def test_a_canary_that_is_worse_by_the_margin_gives_no_evidence_of_no_difference(requests: tuple[int, int]) -> None:
    begun, margin = sequential.for_no_difference(), 0.01
    for probability, excess in itertools.product((0.0, 0.02, 0.5), (0.01, 0.05, 0.5)):
        canary, stable = (requests[0], probability + excess), (requests[1], probability)
        assert _expected_value(begun, canary, stable, margin) <= 1 + 1e-9


def test_the_rate_of_false_alarms_in_10_000_stages_with_many_looks_is_below_its_limit() -> None:
    """The limit is 5% here, so that a wrong test is noticed: at 0.1% even 10,000 stages would have few false alarms."""
    source, stages, alarms = random.Random(7), 10_000, 0
    for _ in range(stages):
        evidence, baseline = sequential.for_a_fault(), source.choice([0.001, 0.01, 0.1])
        for _ in range(25):
            # Stable's failure probability changes all the time. The canary is as bad as the tolerance allows.
            probability = baseline * source.uniform(0.1, 2)
            canary, stable = source.randint(1, 40), source.randint(20, 200)
            counts = Counts(
                canary, min(canary, poisson(source, canary * (probability + _TOLERANCE))),
                stable, min(stable, poisson(source, stable * probability)),
            )  # fmt: skip
            evidence = sequential.update(evidence, counts, tolerance=_TOLERANCE, seconds=1.0, max_growth=_NO_LIMIT)
            if evidence.value >= 20:
                alarms += 1
                break
    assert 0 < alarms <= 0.05 * stages


def test_an_outage_that_both_versions_have_is_no_evidence() -> None:
    evidence = sequential.for_a_fault()
    for failed in (0, 0, 25, 50, 50, 20, 0):
        counts = Counts(50, failed, 450, failed * 9)
        evidence = sequential.update(evidence, counts, tolerance=_TOLERANCE, seconds=1.0, max_growth=_NO_LIMIT)
        assert evidence.value <= 1.01


@pytest.mark.parametrize("tolerance", [0.5, 0.7, 1.0, 1.4])
def test_a_canary_without_failures_is_no_evidence_with_any_tolerance(tolerance: float) -> None:
    evidence = sequential.for_a_fault()
    for _ in range(20):
        evidence = sequential.update(
            evidence, Counts(50, 0, 50, 50), tolerance=tolerance, seconds=1.0, max_growth=_NO_LIMIT
        )
        assert evidence.value < 1.01


def test_without_requests_to_stable_there_is_no_evidence() -> None:
    begun = sequential.for_a_fault()
    after = sequential.update(begun, Counts(50, 50, 0, 0), tolerance=0.005, seconds=1.0, max_growth=_NO_LIMIT)
    assert after.value == begun.value


def test_one_interval_adds_no_more_than_its_limit() -> None:
    begun = sequential.for_a_fault()
    after = sequential.update(begun, Counts(50, 50, 450, 0), tolerance=0.005, seconds=1.0, max_growth=2.0)
    assert after.value <= begun.value * math.exp(2.0) + 0.01


def test_equal_versions_soon_give_evidence_of_no_difference() -> None:
    evidence = sequential.for_no_difference()
    for _ in range(25):
        evidence = sequential.update(evidence, Counts(50, 0, 450, 1), tolerance=0.01, seconds=1.0, max_growth=_NO_LIMIT)
    assert evidence.value > 1000


def test_the_expected_time_falls_with_traffic_and_with_the_size_of_the_fault() -> None:
    def seconds(rate: float, probability: float) -> float:
        return sequential.seconds_to_decision(
            canary_rate=rate, stable_rate=9 * rate, failure_probability=probability, tolerance=0.005, threshold=1000
        )

    assert seconds(50, 0.05) < seconds(10, 0.05) < seconds(1, 0.05) < math.inf
    assert seconds(10, 1.0) < seconds(10, 0.2) < seconds(10, 0.05)
    assert seconds(0, 0.05) == seconds(50, 0.001) == math.inf
