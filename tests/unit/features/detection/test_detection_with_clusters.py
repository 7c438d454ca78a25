"""Clusters of bad requests lead to no finding, and faults are still found in seconds."""

import math
import statistics

import pytest

from daemon.features.detection.policy import detection
from daemon.model.measurements import GatewayInterval, RequestCounters, TrafficSplit
from tests.support.traffic.traffic_models import FAULTS, LIMITS, MODELS, Traffic, delay, false_rollback


@pytest.mark.parametrize("model", MODELS)
@pytest.mark.parametrize("seeds", [range(3), pytest.param(range(3, 70), marks=pytest.mark.slow)], ids=["few", "many"])
def test_healthy_releases_are_not_found_worse(model, seeds):
    assert [text for seed in seeds if (text := false_rollback(model, seed))] == []


@pytest.mark.parametrize(
    ("fault", "pods", "began", "runs", "seconds"),
    [
        ("5% fail", 2, 30, 41, 5),
        ("5% fail", 1, 30, 21, 10),
        ("all hang", 1, 0, 3, 15),
        ("all hang", 2, 30, 3, 15),
        ("all get 404", 1, 0, 3, 15),
        ("30% slower", 2, 0, 3, 300),
    ],
)
def test_median_delay(fault, pods, began, runs, seconds):
    assert 0 < statistics.median(delay(fault, seed, pods=pods, began=began) for seed in range(runs)) <= seconds


@pytest.mark.parametrize("pods", [1, 2])
@pytest.mark.parametrize("share", [0.3, 1.0])
def test_a_burst_on_one_node_holds_the_weight_for_a_while(pods, share):
    traffic = Traffic(1, canary_rate=50, weight=10, canary_pods=pods)
    for pod in traffic.canary:
        pod.node, pod.failures = "node-1", [(10.2, 15.2, share)]
    comparisons = list(traffic.comparisons(60))
    held = [one.seconds for one in comparisons if detection.find_suspicion(one, LIMITS)]
    assert 10 < held[0] < 14 < held[-1] < 45
    assert not any(detection.find_fault(one, LIMITS) for one in comparisons)


def test_bursts_that_keep_coming_are_a_finding():
    traffic = Traffic(1, canary_rate=50, weight=10, canary_pods=1)
    traffic.canary[0].failures = [(at, at + 3, 1.0) for at in range(10, 200, 15)]
    assert 40 < traffic.find(120)[0] < math.inf


def test_an_overloaded_canary_is_reported_as_that():
    traffic = Traffic(1, canary_rate=50, weight=50, stable_pods=4)
    MODELS["overload"](traffic)
    *_, last = traffic.comparisons(130)
    assert "may be overloaded and need more pods" in detection.find_suspicion(last, LIMITS)
    assert detection.find_fault(last, LIMITS) is None


def test_a_finding_about_clustered_failures_gives_no_probability():
    traffic = Traffic(1, canary_rate=50, weight=10, canary_pods=2, stable_pods=5, errors=0.002)
    traffic.retry_delays = (0, 0, 0)
    FAULTS["5% fail"](traffic, 30)
    assert traffic.find()[1].endswith("on stable")


def test_the_estimate_follows_the_sampling_rate():
    assert detection.seconds_to_detection(50, 450, LIMITS, interval=7.5) >= 30


@pytest.mark.parametrize(("model", "seed"), [("retries", 513), ("retries", 1102), ("retries", 10958), ("scanner", 69)])
def test_clusters_that_only_a_canary_with_little_traffic_meets(model, seed):
    assert false_rollback(model, seed) == ""


@pytest.mark.parametrize("at_first", [0, 50])
def test_a_gateway_alone_shows_a_hang_only_if_it_has_counted_the_canary(at_first):
    comparison = detection.Comparison()
    for second in range(30):
        gateway = GatewayInterval(RequestCounters(at_first if second < 10 else 0), RequestCounters(450))
        comparison = detection.add_interval(comparison, (), (), 1.0, LIMITS, gateway, split=TrafficSplit(10, 0, 0))
    assert bool(detection.find_fault(comparison, LIMITS)) is bool(at_first)
