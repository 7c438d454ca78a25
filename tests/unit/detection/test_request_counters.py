"""Only requests of users count, and a status that is not understood is never a success."""

import math
import pathlib

import pytest

from daemon.detection.clients.request_counters import read_counters
from daemon.model.measurements import PLAIN_INGRESS
from daemon.monitoring.request_metrics.families import FAMILIES, STATUS_LABELS, build_family
from daemon.util import errors
from tests.support.traffic.gateway_pages import read_services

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


@pytest.mark.parametrize(
    ("suffix", "namespace"),
    [("80@kubernetes", PLAIN_INGRESS), ("http@kubernetescrd", ""), ("http-80@kubernetesgateway", "")],
)
def test_the_services_of_traefik(suffix, namespace):
    found = read_services(f'traefik_service_requests_total{{code="502",service="shop-web-canary-{suffix}"}} 3')
    assert found[namespace, "shop-web-canary"].failed == 3


def test_the_reference_lists_all_names():
    page = (pathlib.Path(__file__).parents[3] / "docs/reference/request-metrics.md").read_text()
    assert [name for name in (*STATUS_LABELS, *(one.counter for one in FAMILIES)) if f"`{name}`" not in page] == []


def test_a_probe_does_not_hide_the_failures_of_users_on_its_path():
    found = read_counters(HTTP + '{code="500",path="/graphql"} 10', ("/graphql",))
    assert (found.failed, found.includes_probes) == (10, True)


@pytest.mark.parametrize(
    "text",
    [
        'rpc_server_requests_code_total{code="0"} 90\nrpc_server_requests_code_total{code="2"} 10',
        'rpc_server_requests_code_total{code="200"} 90\nrpc_server_requests_code_total{code="502"} 10',
        'http_server_requests_total{code="200",path="/"} 90\nhttp_server_exceptions_total{exception="RuntimeError"} 10',
        ('http_server_request_duration_seconds_count{http_response_status_code="200"} 80\n'
        'http_server_request_duration_seconds_count{http_response_status_code="404",error_type="NoSuchCart"} 10\n'
        'http_server_request_duration_seconds_count{http_response_status_code="200",error_type="Exception"} 10'),
        ('rails_requests_total{controller="carts",status="200"} 90\nrails_requests_total{status="500"} 10\n'
        'rails_requests_total{controller="rails/health",status="200"} 7'),
        'echo_requests_total{code="200",url="/cart"} 90\necho_requests_total{code="500",url="/cart"} 10',
        ('caddy_http_request_duration_seconds_count{code="200",handler="reverse_proxy"} 90\n'
        'caddy_http_request_duration_seconds_count{code="502",handler="reverse_proxy"} 10\n'
        'caddy_http_request_duration_seconds_count{code="200",handler="metrics"} 7'),
        'nginx_http_requests_total{status="200"} 90\nnginx_http_requests_total{status="504"} 10',
    ],
)  # fmt: skip
def test_failures_of_further_exporters_count(text):
    found = read_counters(text, custom=[build_family("rpc_server_requests_code_total", "code")])
    assert (found.requests, found.failed) == (100, 10)


@pytest.mark.parametrize(
    "text",
    [
        'http_request_duration_seconds_count{code="200"} 9\ngrpc_requests_received_total{service="Cart"} 9',
        'http_server_request_duration_seconds_count{http_response_status_code="200",http_route="/shop.Cart/Get"} 9',
    ],
)
def test_grpc_calls_with_only_an_http_status_are_unreadable(text):
    with pytest.raises(errors.Rejected, match="200 even if a call fails"):
        read_counters(text)
    found = read_counters(text.replace("_seconds_count{code", "_x{code") + f'\n{GRPC}{{grpc_code="Internal"}} 9')
    assert (found.requests, found.failed) == (9, 9)


def test_a_spring_pod_whose_first_requests_all_hang_is_readable():
    found = read_counters('http_server_requests_active_seconds_count{uri="UNKNOWN",status="200"} 200')
    assert (found.source, found.requests, found.in_progress) == (SPRING, 0, 200)


@pytest.mark.parametrize(("probe", "counted"), [("/", (100, 10)), ("/healthz", (0, 0))])
def test_linkerd_takes_users_for_probes_if_they_call_the_same_path(probe, counted):
    lines = [
        f'response_total{{direction="inbound",route_name="probe",client_id="{client}",status_code="{code}"}} {count}'
        for client, code, count in (("edge", 200, 90), ("edge", 500, 6), ("", 500, 4), ("", 200, 33))
    ]
    found = read_counters("\n".join(lines), (probe,))
    assert (found.requests, found.failed) == counted


def test_requests_that_the_client_gave_up():
    found = read_counters(f'{HTTP}{{code="499"}} 3\n{HTTP}{{code="429"}} 4')
    assert (found.failed, found.other_rejected, found.abandoned) == (0, 7, 3)


def test_the_requests_of_a_plain_ingress_stay_apart_from_those_with_a_weight():
    text = 'traefik_service_requests_total{code="502",service="shop-web-80@kubernetes"} 3'
    assert {key: one.failed for key, one in read_services(text).items()} == {(PLAIN_INGRESS, "shop-web"): 3}
