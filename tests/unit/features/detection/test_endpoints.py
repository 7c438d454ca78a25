"""An endpoint that fails only on the canary is found, however few requests it has."""

import random

import pytest

from daemon.features.detection.policy import detection
from daemon.legacy.endpoints import MAX_ENDPOINTS, Endpoints
from daemon.model.measurements import DetectionLimits, EndpointCounters, PodInterval, RequestCounters
from tests.support.traffic.verdicts import find_first

_LIMITS, _THRESHOLD = DetectionLimits(), 50_000


def _counters(requests, failed, name="/checkout"):
    return RequestCounters(requests, failed, endpoints=(EndpointCounters(name, requests, failed),))


def _judge(canary, stable_failed=0, *, every=10, later=0):
    """``canary`` has an x for each failure and a dot for each success. Stable has four requests for each."""
    endpoints = Endpoints()
    for number, sign in enumerate(canary, 1):
        endpoints = endpoints.add(_counters(1, sign == "x"), _counters(4, stable_failed), number * every)
    found = next(endpoints.find_failing(len(canary) * every + later, _THRESHOLD), None)
    return found and ("finding" if found.is_confirmed else "suspicion")


@pytest.mark.parametrize(
    ("canary", "options", "expected"),
    [
        ("x", {"later": 55}, "suspicion"),
        ("x", {"later": 65}, None),
        ("x.", {}, None),
        ("..x", {}, None),
        ("..xx", {"later": 110}, "suspicion"),
        ("..xx..", {}, None),
        ("..xxxxx", {}, "finding"),
        ("x." * 8, {}, "finding"),
        ("x" * 12, {"every": 0.5}, "suspicion"),
        ("x" * 12, {"stable_failed": 4}, None),
    ],
)
def test_runs_of_failures(canary, options, expected):
    assert _judge(canary, **options) == expected


def test_successes_of_stable_before_and_after_the_failures_do_not_exclude_a_shared_outage():
    endpoints = Endpoints().add(_counters(50, 0), _counters(50, 0), 0)
    for at in range(10, 100, 10):
        endpoints = endpoints.add(_counters(1, 1), RequestCounters(), at)
    endpoints = endpoints.add(RequestCounters(), _counters(20, 0), 100)
    assert [one.is_confirmed for one in endpoints.find_failing(100, _THRESHOLD)] == [False]


def test_a_failing_endpoint_has_a_place_among_too_many():
    endpoints = Endpoints()
    for number in range(2 * MAX_ENDPOINTS):
        endpoints = endpoints.add(_counters(1, 0, f"/{number}"), RequestCounters(), 0)
    endpoints = endpoints.add(_counters(1, 1), _counters(4, 0), 1)
    assert len(endpoints.known) == MAX_ENDPOINTS
    assert [one.name for one in endpoints.find_failing(1, _THRESHOLD)] == ["/checkout"]


@pytest.mark.parametrize(
    ("share", "has_labels", "seconds"), [(0.02, False, 20), (0.01, False, 45), (0.05, True, 10), (0.0025, True, 80)]
)
def test_few_errors_from_the_first_request_are_no_warm_up(share, has_labels, seconds):
    source, comparison = random.Random(1), detection.Comparison()

    def pod(name, requests, age):
        rare = sum(source.random() < share for _ in range(requests))
        failed = rare if "canary" in name else 0
        endpoints = EndpointCounters("/", requests - rare, 0), EndpointCounters("/checkout", rare, failed)
        return PodInterval(name, RequestCounters(requests, failed, endpoints=endpoints if has_labels else ()), age)

    def compare(comparison):
        for age in range(seconds):
            canary, stable = [pod("canary-0", 25, age), pod("canary-1", 25, age)], [pod("stable", 450, age)]
            comparison = detection.add_interval(comparison, canary, stable, 1.0, _LIMITS)
            yield comparison

    _, evidence = find_first(compare(comparison))
    assert evidence
    assert ("/checkout" in evidence) is has_labels
