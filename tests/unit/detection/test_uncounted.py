"""Answers count as broken off only if the pods and the weight agree that the gateway lacks them."""

import dataclasses

import pytest

from daemon.detection.policy.requests.comparison import Comparison, add_interval
from daemon.model.measurements import DetectionLimits, GatewayInterval, PodInterval, RequestCounters, TrafficSplit

WEIGHTS, STEP_SECONDS = (10, 20, 50, 80), 30


def weight_at(second):
    return WEIGHTS[max(0, second) // STEP_SECONDS]


def count_failures(rate, *, broken=0.0, direct=0.0, lag=0, stream=0, limits=None, applies_weight=True, routed=None):
    """The gateway follows the weight ``lag`` seconds late, and counts a request ``stream`` seconds after the pods."""
    comparison = Comparison()

    def share(second):
        if second < 0:
            return 0.0
        return (weight_at(second - lag) if routed is None else routed) / 100

    for second in range(len(WEIGHTS) * STEP_SECONDS):
        begun, ended = share(second), share(second - stream)
        sent = (rate * ended * (1 - broken), rate * (1 - ended))
        counters = (RequestCounters(count, duration=count * (stream or 0.04)) for count in sent)
        comparison = add_interval(
            comparison,
            [PodInterval("canary", RequestCounters(rate * begun + direct))],
            [PodInterval("stable", RequestCounters(rate * (1 - begun)))],
            1.0,
            limits or DetectionLimits(),
            GatewayInterval(*counters, applies_weight=applies_weight),
            split=TrafficSplit(weight_at(second), 1, 1),
            pod_seconds=None,
        )
    return comparison.gateway_harms.total.canary.failed


@pytest.mark.parametrize("rate", [5, 25, 500])
@pytest.mark.parametrize("broken", [0.2, 0.5, 1.0])
def test_broken_answers_count_and_no_others(rate, broken):
    lost = broken * rate * sum(WEIGHTS) / 100 * STEP_SECONDS
    assert lost / 3 < count_failures(rate, broken=broken) <= lost


@pytest.mark.parametrize("rate", [5, 25, 500])
@pytest.mark.parametrize(
    "setup",
    [
        {"direct": 0.5},
        {"direct": 10, "lag": 10},
        {"direct": 2, "lag": 2},
        {"stream": 5},
        {"stream": 20},
        {"routed": 5},
    ],
    ids=str,
)
def test_other_differences_between_pods_and_gateway_do_not_count(rate, setup):
    assert count_failures(rate, **setup) == 0


def test_a_load_tester_does_not_stand_in_for_a_gateway_that_is_late():
    assert count_failures(25, direct=10, lag=15) == 0


@pytest.mark.parametrize(("rate", "direct"), [(25, 0.3), (100, 1), (500, 10)])
def test_a_few_direct_calls_do_not_explain_a_share_that_is_far_too_low(rate, direct):
    assert count_failures(rate, direct=direct, routed=5) == 0


def test_nothing_counts_unless_the_share_is_certain():
    assert count_failures(25, broken=0.5, applies_weight=False) == 0
    assert count_failures(25, broken=0.5, limits=dataclasses.replace(DetectionLimits(), min_share=0)) == 0


@pytest.mark.parametrize("stale_reads", [0, 2])
def test_the_answers_after_a_stall_are_not_lost_if_the_pods_report_them_first(stale_reads):
    usual, stalled = (5, 5, 20), (0, 0, 20)
    flushed = [(55, 0, 20), *[(5, 0, 0)] * stale_reads, (5, 60 + 5 * stale_reads, 20 + 20 * stale_reads)]
    comparison = Comparison()
    for served, sent, stable in [*[usual] * 20, *[stalled] * 10, *flushed, usual]:
        pods = ([PodInterval("pod", RequestCounters(count))] for count in (served, 20))
        gateway = GatewayInterval(RequestCounters(sent), RequestCounters(stable), applies_weight=True)
        split = TrafficSplit(20, 1, 1)
        comparison = add_interval(comparison, *pods, 1.0, DetectionLimits(), gateway, split=split, pod_seconds=None)
    assert comparison.gateway_harms.total.canary.failed == 0
