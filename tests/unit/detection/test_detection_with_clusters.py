"""Clusters of bad requests lead to no finding, and faults are still found in seconds."""

import math
import statistics

import pytest

from daemon.detection.policy.requests import requests_check
from daemon.detection.policy.requests.comparison import Comparison, add_interval, seconds_to_detection
from daemon.model.measurements import GatewayInterval, RequestCounters, TrafficSplit
from daemon.model.verdict import VerdictState
from tests.support.seeds import nightly
from tests.support.traffic.traffic_models import (
    FAULTS,
    LIMITS,
    MODELS,
    SECONDS,
    Traffic,
    delay,
    false_rollback,
    observe_healthy,
)
from tests.support.traffic.verdicts import judge_each


class FarSlowerError(AssertionError):
    pass


# Users wait half a second longer for minutes, and no rule can tell that from a slow version. docs/explanation/limits.md
# states this limit. Whether a set of seeds has such a release is chance, so the mark is not strict.
STAYS_FAR_SLOWER = pytest.mark.xfail(
    reason="a healthy canary that stays far slower is rolled back", raises=FarSlowerError
)


@pytest.mark.parametrize(
    "model",
    [pytest.param(name, marks=STAYS_FAR_SLOWER if name in {"cold_cache", "overload"} else ()) for name in MODELS],
)
@pytest.mark.parametrize("seeds", [range(1), *nightly(range(1, 35), range(35, 70))], ids=str)
def test_healthy_releases_are_not_found_worse(model, seeds):
    far_slower = []
    for seed in seeds:
        controller, _ = observe_healthy(model, seed)
        if controller.finding and controller.verdict.is_latency and _is_far_slower(model, seed):
            far_slower.append(seed)
        else:
            assert controller.is_promoted, seed
    if far_slower:
        raise FarSlowerError(f"the releases {far_slower} are rolled back")


def _is_far_slower(model, seed):
    """Whether the canary stays five times and half a second slower."""
    traffic = Traffic(seed)
    MODELS[model](traffic)
    if not traffic.durations:
        return False
    (median, sigma), times = traffic.durations, traffic.canary[0].slowdown(math.inf)
    return times >= 5 and (times - 1) * median * math.exp(sigma**2 / 2) >= 0.5


@pytest.mark.parametrize(
    ("fault", "pods", "began", "runs", "seconds"),
    [
        ("5% fail", 2, 30, 41, 5),
        ("5% fail", 1, 30, 21, 10),
        ("all hang", 1, 0, 3, 15),
        ("all hang", 2, 30, 3, 15),
        ("all get 404", 1, 0, 3, 15),
        ("half hang", 2, 30, 3, 20),
    ],
)
def test_median_delay(fault, pods, began, runs, seconds):
    assert 0 < statistics.median(delay(fault, seed, pods=pods, began=began) for seed in range(runs)) <= seconds


def test_a_fault_from_the_first_request_does_not_pass_for_a_warm_up_at_a_high_weight():
    assert sorted(delay("5% fail", seed, began=0, weight=50) for seed in range(21))[15] <= 20


@pytest.mark.parametrize("pods", [1, 2])
@pytest.mark.parametrize("share", [0.3, 1.0])
def test_a_burst_on_one_node_holds_the_weight_for_a_while(pods, share):
    traffic = Traffic(1, canary_rate=50, weight=10, canary_pods=pods)
    for pod in traffic.canary:
        pod.node, pod.failures = "node-1", [(10.2, 15.2, share)]
    verdicts = list(judge_each(traffic.comparisons(100)))
    held = [seconds for seconds, verdict in verdicts if verdict.state is VerdictState.SUSPECT]
    assert 10 < held[0] < 14 < held[-1] < 14 + LIMITS.strike_duration + 5
    assert not any(verdict.state is VerdictState.FAILING for _, verdict in verdicts)


def test_bursts_that_keep_coming_are_a_finding():
    traffic = Traffic(1, canary_rate=50, weight=10, canary_pods=1)
    traffic.canary[0].failures = [(at, at + 3, 1.0) for at in range(10, 200, 15)]
    assert 40 < traffic.find(120)[0] < math.inf


def test_an_overloaded_canary_is_reported_without_a_guess():
    traffic = Traffic(1, canary_rate=50, weight=50, stable_pods=4)
    MODELS["overload"](traffic)
    traffic.durations, traffic.canary[0].slowdown = (0.04, 0.5), lambda _: 8.0
    *_, (_, verdict) = judge_each(traffic.comparisons(30), weight=50)
    assert (verdict.state, verdict.evidence.endswith("ms on stable")) == (VerdictState.SUSPECT, True)


def test_a_finding_about_clustered_failures_gives_no_probability():
    traffic = Traffic(1, canary_rate=50, weight=10, canary_pods=2, stable_pods=5, errors=0.002)
    traffic.retry_delays = (0, 0, 0)
    FAULTS["5% fail"](traffic, 30)
    *_, (_, verdict) = judge_each(traffic.comparisons(SECONDS), traffic.weight)
    assert (verdict.state, verdict.false_alarm) == (VerdictState.FAILING, 0)
    assert verdict.evidence.partition("; its first strike")[0].endswith("on stable")


def test_the_estimate_follows_the_sampling_rate():
    assert seconds_to_detection(50, 450, LIMITS, interval=7.5) >= 30


@pytest.mark.parametrize(("model", "seed"), [("retries", 513), ("retries", 1102), ("retries", 10958), ("scanner", 69)])
def test_clusters_that_only_a_canary_with_little_traffic_meets(model, seed):
    assert false_rollback(model, seed) == ""


def test_a_strike_for_one_endpoint_does_not_count_against_another():
    """In this release, clients retry two failed requests to a rare endpoint soon after the strike."""
    controller, _ = observe_healthy("retries", 41)
    assert controller.verdict.strikes
    assert controller.is_promoted


@pytest.mark.parametrize("at_first", [0, 50])
def test_a_gateway_alone_shows_missing_requests_only_if_it_has_counted_the_canary(at_first):
    comparisons = [Comparison()]
    for second in range(30):
        gateway = GatewayInterval(RequestCounters(at_first if second < 10 else 0), RequestCounters(450))
        split = TrafficSplit(10, 0, 0)
        comparisons.append(add_interval(comparisons[-1], (), (), 1.0, LIMITS, gateway, split=split, pod_seconds=None))
    *_, (_, verdict) = judge_each(comparisons)
    assert verdict.state is (VerdictState.SUSPECT if at_first else VerdictState.UNKNOWN)


@pytest.mark.parametrize("model", ["cold_cache", "rate_limit"])
def test_differences_of_identical_code_are_no_fault(model):
    traffic = Traffic(1, canary_rate=30, weight=5, canary_pods=1)
    MODELS[model](traffic)
    traffic.interval = 1.0
    verdicts = [verdict for _, verdict in judge_each(traffic.comparisons(500), weight=5)]
    assert any(verdict.is_lasting for verdict in verdicts)
    assert verdicts[-1].state is not VerdictState.FAILING


@pytest.mark.parametrize("began", [0, 30])
@pytest.mark.parametrize("fault", ["none", "half hang", "ten times slower"])
def test_a_check_has_doubts_within_5_seconds_of_a_fault_and_keeps_them(fault, began):
    traffic = Traffic(2, canary_rate=50, weight=10, canary_pods=2)
    traffic.add_histograms()
    for pod in traffic.canary:
        pod.hangs = [(began, math.inf, 0.5)] * (fault == "half hang")
        pod.slowdown = lambda at: 10.0 if at >= began and fault == "ten times slower" else 1.0
    doubts = [
        bool(requests_check.find_doubt(one, LIMITS)) for one in traffic.comparisons(70) if one.seconds > began + 5
    ]
    assert statistics.mean(doubts) == 1 if fault != "none" else statistics.mean(doubts) < 0.05
