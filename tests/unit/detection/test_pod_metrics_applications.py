"""Counters of requests from metrics in the text format of Prometheus."""

import math
import pathlib

import pytest

from daemon.detection.clients.request_counters import read_counters
from daemon.util import errors

_ENVOY = pathlib.Path(__file__).parents[2] / "data/metrics/envoy.txt"


def test_the_recorded_metrics_of_an_envoy_sidecar() -> None:
    """60 requests, of which every tenth failed. Requests to Envoy's own administration do not count."""
    counters = read_counters(_ENVOY.read_text("utf-8"))
    assert counters is not None
    assert (counters.requests, counters.failed) == (60, 6)
    buckets = dict(counters.buckets)
    assert (buckets[0.001], buckets[0.01], buckets[math.inf]) == (41, 60, 60)


def test_an_istio_sidecar_counts_what_its_pod_receives() -> None:
    lines = [
        "# TYPE istio_requests_total counter",
        'istio_requests_total{response_code="200",reporter="destination",grpc_response_status=""} 90',
        'istio_requests_total{response_code="503",reporter="destination",grpc_response_status=""} 4',
        'istio_requests_total{response_code="0",reporter="destination",grpc_response_status=""} 1',
        'istio_requests_total{response_code="200",reporter="destination",grpc_response_status="14"} 2',
        'istio_requests_total{response_code="404",reporter="destination",grpc_response_status="5"} 3',
        'istio_requests_total{response_code="503",reporter="source",grpc_response_status=""} 1000',
        'istio_request_duration_milliseconds_bucket{reporter="destination",le="250"} 95',
        'istio_request_duration_milliseconds_bucket{reporter="source",le="250"} 5',
        "# The application's own metrics count the same requests.",
        'http_requests_total{status="200"} 100',
    ]
    counters = read_counters("\n".join(lines))
    assert counters is not None
    assert (counters.requests, counters.failed, counters.buckets) == (100, 7, ((0.25, 95),))


@pytest.mark.parametrize(
    ("lines", "requests", "failed"),
    [
        (['http_requests_total{code="200"} 5', 'http_requests_total{code="502"} 1'], 6, 1),
        (['http_server_requests_seconds_count{status="500",uri="/a/{id}"} 2 1700000000000'], 2, 2),
        (['http_requests_total{path="a\\"} 7",status="500"} 3'], 3, 3),
        (['grpc_server_handled_total{grpc_code="OK"} 5', 'grpc_server_handled_total{grpc_code="Internal"} 1'], 6, 1),
        (['http_requests_total{status="200"} NaN', 'http_requests_total{status="200"} 2 # {trace_id="a"} 1'], 2, 0),
        (
            [
                'http_requests_total{status="200" 9',
                'http_requests_total{status="200"}',
                'http_requests_total{code="200"} 4',
            ],
            4,
            0,
        ),
    ],
)
def test_metrics_of_applications(lines: list[str], requests: int, failed: int) -> None:
    counters = read_counters("\n".join(lines))
    assert counters is not None
    assert (counters.requests, counters.failed) == (requests, failed)


def test_without_a_known_metric_nothing_is_known() -> None:
    assert read_counters('my_http_requests_total{status="200"} 5\nhttp_requests_total 7\n') is None


def test_a_very_long_label_is_not_parsed() -> None:
    """The regular expression would need more memory than the daemon has."""
    text = f'http_requests_total{{a="{"x" * 1_000_000}"}} 7\nhttp_requests_total{{code="200"}} 5\n'
    counters = read_counters(text)
    assert counters is not None
    assert counters.requests == 5


def test_too_many_series_are_rejected() -> None:
    with pytest.raises(errors.Rejected, match="more than 5,000 series of http_requests_total"):
        read_counters("http_requests_total{} 1\n" * 100_000)
