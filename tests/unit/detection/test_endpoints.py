"""An endpoint that fails only on the canary is found, however few requests it has."""

import random

import pytest

from daemon.detection.policy.requests.comparison import Comparison, add_interval
from daemon.model.measurements import DetectionLimits, EndpointCounters, PodInterval, RequestCounters
from tests.support.traffic.verdicts import find_first

_LIMITS, _THRESHOLD = DetectionLimits(), 50_000


def _counters(requests, failed, name="/checkout"):
    return RequestCounters(requests, failed, endpoints=(EndpointCounters(name, requests, failed),))


@pytest.mark.parametrize(
    ("share", "has_labels", "seconds"), [(0.02, False, 20), (0.01, False, 45), (0.05, True, 10), (0.0025, True, 80)]
)
def test_few_errors_from_the_first_request_are_no_warm_up(share, has_labels, seconds):
    source, comparison = random.Random(1), Comparison()

    def pod(name, requests, age):
        rare = sum(source.random() < share for _ in range(requests))
        failed = rare if "canary" in name else 0
        endpoints = EndpointCounters("/", requests - rare, 0), EndpointCounters("/checkout", rare, failed)
        return PodInterval(name, RequestCounters(requests, failed, endpoints=endpoints if has_labels else ()), age)

    def compare(comparison):
        for age in range(seconds):
            canary, stable = [pod("canary-0", 25, age), pod("canary-1", 25, age)], [pod("stable", 450, age)]
            comparison = add_interval(comparison, canary, stable, 1.0, _LIMITS, pod_seconds=None)
            yield comparison

    _, evidence = find_first(compare(comparison))
    assert evidence
    assert ("/checkout" in evidence) is has_labels
