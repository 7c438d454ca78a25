"""Detection on simulated releases: how fast it finds faults, and that it finds none in healthy releases."""

import concurrent.futures
import itertools
import math
import multiprocessing
import random
import statistics

import pytest

from daemon.detection.policy.requests import requests_check
from daemon.detection.policy.requests.comparison import Comparison, add_interval, seconds_to_detection
from daemon.model.measurements import DetectionLimits, GatewayInterval, PodInterval, RequestCounters
from daemon.model.verdict import VerdictState, write_verdict
from tests.support.builders import samples
from tests.support.seeds import nightly
from tests.support.traffic.release_simulation import Disturbance, Release, compare, find_false_alarm, seconds_to_finding
from tests.support.traffic.verdicts import find_first, judge_each

_LIMITS = DetectionLimits()


def _false_alarms(releases: int, seconds: float) -> list[str]:
    """The findings about healthy releases. The simulation uses all cores."""
    context = multiprocessing.get_context("forkserver")
    with concurrent.futures.ProcessPoolExecutor(mp_context=context) as pool:
        found = pool.map(find_false_alarm, range(releases), itertools.repeat(seconds), chunksize=20)
        return [text for text in found if text]


@pytest.mark.slow
@pytest.mark.parametrize(("releases", "seconds"), [(60, 75.0), (4, 1800.0)])
def test_the_first_of_the_healthy_releases_are_not_rolled_back(releases, seconds):
    assert [evidence for seed in range(releases) if (evidence := find_false_alarm(seed, seconds))] == []


@pytest.mark.slow
@pytest.mark.nightly
def test_at_most_one_of_1_000_healthy_releases_is_rolled_back() -> None:
    assert len(_false_alarms(1_000, 75.0)) <= 1


@pytest.mark.slow
@pytest.mark.nightly
@pytest.mark.timeout(3600)  # 1.8 million intervals
def test_at_most_one_of_1_000_healthy_releases_of_30_minutes_is_rolled_back() -> None:
    assert len(_false_alarms(1_000, 1800.0)) <= 1


@pytest.mark.parametrize(
    ("canary_rate", "fault", "median", "p90"),
    [(50, 0.05, 5.0, 9.0), (50, 1.0, 2.0, 2.0), (10, 0.05, 21.0, 38.0), (10, 0.2, 5.5, 8.5), (1, 1.0, 10.0, 14.0)],
)
@pytest.mark.slow
def test_power(canary_rate: float, fault: float, median: float, p90: float) -> None:
    """Seconds from the beginning of a fault that begins one minute after the canary's first request."""
    took = []
    for seed in range(40):
        release = Release(random.Random(seed), canary_rate, 9 * canary_rate, fault=fault, fault_begins=60.0)
        took.append(seconds_to_finding(release, 240.0)[0] - 60.0)
    assert min(took) > 0
    assert statistics.median(took) <= median
    assert sorted(took)[35] <= p90


@pytest.mark.parametrize(("canary_rate", "share"), [(200, 0.1), (50, 0.2), (10, 0.1), (10, 0.2)])
@pytest.mark.slow
@pytest.mark.parametrize("runs", [10, *nightly(40)])
def test_the_estimated_time_is_that_of_simulated_releases(canary_rate: float, share: float, runs: int) -> None:
    stable_rate = canary_rate * (1 - share) / share
    took = []
    for seed in range(runs):
        release = Release(random.Random(seed), canary_rate, stable_rate, fault=0.05, fault_begins=60.0)
        took.append(seconds_to_finding(release, 160.0)[0] - 60.0)
    estimate = seconds_to_detection(canary_rate, stable_rate, _LIMITS)
    assert 0.75 < estimate / statistics.median(took) < 1.33


@pytest.mark.parametrize("second", [0, 1, 3, 10, 40])
def test_one_second_of_failures_on_the_only_canary_pod_is_no_finding(second: int) -> None:
    for seed in range(20):
        release = Release(random.Random(seed), canary_pods=1, errors=0.0)
        began = second + seed / 20
        release.disturbances = [Disturbance(began, began + 1.0, 1.0, "canary-0")]
        assert seconds_to_finding(release, second + 6.0)[0] == math.inf


@pytest.mark.parametrize(("seed", "canary_rate", "fault"), [(0, 50, 0.2), (1, 100, 0.5), (2, 20, 0.1)])
def test_a_finding_about_independent_failures_says_how_rare_a_false_alarm_is(seed, canary_rate, fault):
    release = Release(random.Random(seed), canary_rate, 9 * canary_rate, fault=fault, fault_begins=20.0)
    *_, (_, verdict) = judge_each(compare(release, 80.0))
    detail = write_verdict(verdict, samples.canary(), holds=True).detail
    assert "a false alarm this strong happens once in 1,000 revisions at most" in detail
    assert (verdict.false_alarm, "false alarm" in verdict.evidence) == (0.001, False)


def test_a_broken_pod_among_healthy_ones_takes_longer() -> None:
    release = Release(random.Random(1), canary_pods=4)
    release.disturbances = [Disturbance(30.0, 90.0, 1.0, "canary-0")]
    assert 40 < seconds_to_finding(release, 90.0)[0] < 60


@pytest.mark.parametrize("histogram_seconds", [0.0, 5.0])
@pytest.mark.parametrize("pods", [1, 4])
def test_slow_requests_are_found_in_histograms_that_envoy_updates_every_5_seconds(histogram_seconds, pods):
    release = Release(random.Random(2), canary_pods=pods, histogram_seconds=histogram_seconds)
    release.disturbances = [Disturbance(20.0, 60.0, 0.8, f"canary-{pod}", is_slow=True) for pod in range(pods)]
    assert 20 < seconds_to_finding(release, 60.0, VerdictState.SUSPECT)[0] <= 46


@pytest.mark.parametrize(("has_lost_pod", "shortest", "longest"), [(False, 5, 8), (True, 9, 20)])
def test_requests_that_reach_no_pod_are_found_at_the_gateway(
    has_lost_pod: bool, shortest: int, longest: int
) -> None:  # fmt: skip
    """If one canary pod out of several is lost, its node can be the cause. This takes as long as other broken pods."""

    def compare():
        comparison = Comparison()
        pods = [_pod("canary-0", 25, 0.0, math.inf)], [_pod("stable-0", 450, 0.0, math.inf)]
        for second in range(60):
            failed = 25 if second >= 30 else 0
            gateway = GatewayInterval(RequestCounters(50, failed), RequestCounters(450, 0), second, has_lost_pod)
            comparison = add_interval(comparison, *pods, 1.0, _LIMITS, gateway, pod_seconds=None)
            yield comparison

    last_second = find_first(compare())[0] - 1
    assert 30 + shortest <= last_second <= 30 + longest


def test_slight_slowness_holds_nothing_but_passes_no_check():
    comparisons = [Comparison()]
    for second in range(120):
        pods = [_pod("canary", 50, 0.3, second)], [_pod("stable", 450, 0.02, math.inf)]
        comparisons.append(add_interval(comparisons[-1], *pods, 1.0, _LIMITS, pod_seconds=None))
    *_, (_, verdict) = judge_each(comparisons)
    assert verdict.state is VerdictState.HEALTHY
    assert "longer than 100 ms" in requests_check.find_doubt(comparisons[-1], _LIMITS)


@pytest.mark.parametrize(("unclear", "has_doubt"), [(0, False), (10, False), (30, True), (50, True)])
def test_calls_whose_outcome_no_counter_shows_pass_no_check(unclear, has_doubt):
    comparison = Comparison()
    for _ in range(30):
        canary, stable = RequestCounters(50, unclear=unclear), RequestCounters(450, unclear=9 * unclear)
        comparison = add_interval(comparison, (), (), 1.0, _LIMITS, GatewayInterval(canary, stable), pod_seconds=None)
    assert ("gRPC call" in requests_check.find_doubt(comparison, _LIMITS)) is has_doubt


def _pod(name: str, requests: int, slow_share: float, serving: float) -> PodInterval:
    slow = round(requests * slow_share)
    return PodInterval(name, RequestCounters(requests, 0, ((0.1, requests - slow), (math.inf, requests))), serving)


def test_the_finding_gives_the_numbers_since_the_fault_began() -> None:
    release = Release(random.Random(3), fault=0.2, fault_begins=60.0, errors=0.0)
    at, verdict = next(
        judged for judged in judge_each(compare(release, 90.0)) if judged[1].state is VerdictState.FAILING
    )
    text = write_verdict(verdict, samples.canary(), holds=True).detail
    assert 60 < at < 65
    numbers = [int(word.replace(",", "")) for word in text.replace(";", "").split() if word.replace(",", "").isdigit()]
    failed, requests, _, _, stages = numbers
    assert 0.1 < failed / requests < 0.4
    assert requests < 50 * 6
    assert stages >= 1000
    assert "requests failed on the canary" in text


def test_counters_that_were_reset_count_from_zero() -> None:
    before = RequestCounters(100, 5, ((0.1, 90), (math.inf, 100)))
    assert RequestCounters(130, 6, ((0.1, 110), (math.inf, 130))).since(before) == RequestCounters(
        30, 1, ((0.1, 20), (math.inf, 30))
    )
    restarted = RequestCounters(7, 1, ((0.1, 7), (math.inf, 7)))
    assert restarted.since(before) == restarted
