"""Only requests of users count, and a status that is not understood is never a success."""

import math
import pathlib

import pytest

from daemon import errors
from daemon.features.detection.clients.pod_metrics import read_services
from daemon.features.detection.clients.request_counters import read_counters
from daemon.features.detection.clients.request_families import FAMILIES, STATUS_LABELS, build_family

GRPC, HTTP, SPRING = "grpc_server_handled_total", "http_requests_total", "http_server_requests_seconds_count"


@pytest.mark.parametrize(
    ("name", "good", "bad", "others"),
    [
        (GRPC, 'grpc_code="OK"', 'grpc_code="DEADLINE_EXCEEDED"', ""),
        (GRPC, 'code="StatusCode.OK"', 'code="StatusCode.UNKNOWN"', ""),
        (GRPC, 'grpc_code="OK"', 'grpc_code="Internal"', HTTP + '{code="200",handler="/healthz"} 7'),
        (GRPC, 'grpc_code="0"', 'grpc_code="14"', GRPC + '{grpc_code="OK",grpc_service="grpc.health.v1.Health"} 7'),
        (HTTP, 'http_status="200"', 'http_status="500"', ""),
        (HTTP, 'code="200", method="GET"', ' code = "500" , method="GET" ', ""),
        (HTTP, 'status="2xx",path="/"', 'status="5xx",path="/a#b}"', HTTP + '{status="5xx",path="/up"} 7'),
        (HTTP, 'status="OK"', 'status="Bad Gateway"', ""),
        (SPRING, 'status="200",', 'status="500",', SPRING + '{status="503",uri="/actuator/health/**",} 8.0'),
        ("http_server_duration_milliseconds_count", 'http_status_code="200"', 'error_type="OSError"', ""),
        ("traefik_service_requests_total", 'code="200"', 'code="502"', ""),
        (
            "response_total",
            'direction="inbound",status_code="200",classification="success",grpc_status=""',
            'direction="inbound",status_code="200",classification="failure",grpc_status="14"',
            (
                'response_total{direction="inbound",target_addr="0.0.0.0:4191",status_code="503"} 7\n'
                'response_total{direction="inbound",route_name="probe",status_code="200"} 7\n'
                'response_total{direction="outbound",status_code="500"} 7'
            ),
        ),
    ],
)
def test_10_of_100_requests_failed(name, good, bad, others):
    found = read_counters(f"\ufeff{name}{{{good}}} 90\r\n{name}{{{bad}}} 10\r\n{others}", ("/up", "/"))
    assert (found.requests, found.failed) == (100, 10)


@pytest.mark.parametrize("labels", ["", 'result="500"', 'status="kaputt"'])
def test_an_unknown_status_is_unreadable(labels):
    with pytest.raises(errors.Rejected, match=r"without a known status.*detection\.metrics"):
        read_counters(f'{HTTP}{{status="200"}} 90\n{HTTP}{{{labels}}} 10')


def test_a_metric_of_the_user_has_priority():
    text = (
        'shop_ms_count{result="500"} 2\nshop_ms_sum{result="500"} 3000\n'
        'shop_ms_bucket{le="1000",role="a"} 1\nshop_ms_bucket{le="+Inf",role="a"} 2\nhttp_requests_total{code="200"} 9'
    )
    found = read_counters(text, custom=[build_family("shop_ms_count", "result")])
    assert (found.requests, found.failed, found.buckets, found.duration) == (2, 2, ((1, 1), (math.inf, 2)), 3)


def test_a_declared_metric_has_no_requests_yet_unless_it_has_no_labels():
    assert read_counters(f"# TYPE {HTTP} counter\n").requests == 0
    assert read_counters(f"# TYPE {HTTP} counter\n{HTTP} 5\n") is None


@pytest.mark.parametrize("suffix", ["80@kubernetes", "http@kubernetescrd", "http-80@kubernetesgateway"])
def test_the_services_of_traefik(suffix):
    found = read_services(f'traefik_service_requests_total{{code="502",service="shop-web-canary-{suffix}"}} 3')
    assert found["", "shop-web-canary"].failed == 3


def test_the_reference_lists_all_names():
    page = (pathlib.Path(__file__).parents[4] / "docs/reference/request-metrics.md").read_text()
    assert [name for name in (*STATUS_LABELS, *(one.counter for one in FAMILIES)) if f"`{name}`" not in page] == []


def test_a_probe_does_not_hide_the_failures_of_users_on_its_path():
    found = read_counters(HTTP + '{code="500",path="/graphql"} 10', ("/graphql",))
    assert (found.failed, found.includes_probes) == (10, True)
