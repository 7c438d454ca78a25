"""Frameworks count the refused requests of an endpoint under another name."""

import pytest

from daemon.detection.clients.request_counters import read_counters
from daemon.detection.policy.requests.comparison import Comparison, add_interval
from daemon.model.measurements import DetectionLimits, PodInterval, TrafficSplit
from tests.support.traffic.verdicts import find_first


def pod(*series):
    lines = (f'http_server_requests_seconds_count{{uri="{uri}",status="{code}"}} {n}' for uri, code, n in series)
    return [PodInterval("pod", read_counters("\n".join(lines)))]


@pytest.mark.parametrize(
    "uri_and_status", [("NOT_FOUND", 404), ("/**", 404), ("REDIRECTION", 302), ("REDIRECTION", 304)]
)
@pytest.mark.parametrize("cart_works", [False, True])
def test_unnamed_refusals_count_for_the_endpoint_whose_answers_are_missing(uri_and_status, cart_works):
    comparisons, limits = [Comparison()], DetectionLimits()
    canary = pod(("/items", 200, 9), (*uri_and_status, 1), *[("/cart", 200, 1)] * cart_works)
    stable = pod(("/items", 200, 36), ("/cart", 200, 4))
    for _ in range(30):
        comparisons.append(
            add_interval(comparisons[-1], canary, stable, 1.0, limits, split=TrafficSplit(20, 1, 1), pod_seconds=None)
        )
    is_harm = not cart_works and uri_and_status[1] != 304
    _, evidence = find_first(comparisons, weight=20)
    assert (bool(evidence), "to /cart" in evidence) == (is_harm, is_harm)
