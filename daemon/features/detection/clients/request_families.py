"""The metrics that count requests, and what the labels of their series mean."""

import enum
import http
import re
from collections.abc import Collection, Mapping
from typing import NamedTuple


class Family(NamedTuple):
    """One metric that counts requests. ``status`` are names of labels, and ``seconds`` the unit of ``histogram``."""

    counter: str
    histogram: str
    status: tuple[str, ...]
    seconds: float = 1.0
    only: tuple[str, str] = ("", "")
    """A label and the beginning of its value. Other series count other requests."""


STATUS_LABELS = (
    "status", "code", "status_code", "statusCode", "http_status", "http_status_code", "http_response_status_code",
    "response_code", "grpc_code", "grpc_status", "rpc_grpc_status_code",
)  # fmt: skip


def build_family(counter: str, status_label: str = "", histogram: str = "") -> Family:
    """A counter whose name ends with ``_count`` belongs to a histogram. The name of a histogram tells its unit."""
    name = histogram.removesuffix("_bucket") or (counter.removesuffix("_count") if counter.endswith("_count") else "")
    seconds = 0.001 if name.endswith(("_milliseconds", "_ms")) else 1.0
    return Family(counter, name and f"{name}_bucket", (status_label,) if status_label else STATUS_LABELS, seconds)


ISTIO = Family(
    "istio_requests_total", "istio_request_duration_milliseconds_bucket",
    ("response_code", "grpc_response_status"), 0.001, ("reporter", "destination"),
)  # fmt: skip
LINKERD = Family(
    "response_total", "response_latency_ms_bucket", ("status_code", "grpc_status", "classification"), 0.001,
    ("direction", "inbound"),
)  # fmt: skip
PROXY_FAMILIES = (
    ISTIO,
    LINKERD,
    Family(
        "envoy_http_downstream_rq_xx", "envoy_http_downstream_rq_time_bucket", ("envoy_response_code_class",), 0.001,
        ("envoy_http_conn_manager_prefix", "ingress"),
    ),
    build_family("traefik_service_requests_total", "code", "traefik_service_request_duration_seconds"),
)  # fmt: skip
HTTP_FAMILIES = (
    build_family("http_requests_total", histogram="http_request_duration_seconds"),
    build_family("http_server_requests_seconds_count"),
    build_family("http_server_request_duration_seconds_count"),
    build_family("http_request_duration_seconds_count"),
    build_family("http_server_duration_milliseconds_count"),
    build_family("http_server_duration_count")._replace(seconds=0.001),
    build_family("http_server_request_duration_count"),
    build_family("http_server_requests_total", histogram="http_server_request_duration_seconds"),
    build_family("flask_http_request_duration_seconds_count"),
    build_family("flask_http_request_total"),
    build_family(
        "django_http_responses_total_by_status_view_method_total",
        histogram="django_http_requests_latency_seconds_by_view_method",
    ),
    build_family("django_http_responses_total_by_status_total"),
    build_family("starlette_requests_total", histogram="starlette_request_duration_seconds"),
)
GRPC_FAMILIES = (
    build_family("grpc_server_handled_total", histogram="grpc_server_handling_seconds"),
    build_family("grpc_server_call_duration_seconds_count"),
    build_family("rpc_server_duration_milliseconds_count"),
)
FAMILIES = (*PROXY_FAMILIES, *HTTP_FAMILIES, *GRPC_FAMILIES)
"""In each group, the first family that a pod has is used: the others can count the same requests again."""
IN_PROGRESS = (
    "http_server_active_requests", "http_requests_inprogress", "http_requests_in_progress", "http_requests_in_flight",
    "starlette_requests_in_progress",
)  # fmt: skip
"""Gauges of HTTP requests that have not completed."""


# -- the status


class Outcome(enum.IntEnum):
    """If several labels have a status, the highest outcome counts."""

    SUCCEEDED = 0
    UNKNOWN = 1
    REJECTED = 2
    FAILED = 3


_GRPC_CODES = (
    "ok", "cancelled", "unknown", "invalidargument", "deadlineexceeded", "notfound", "alreadyexists",
    "permissiondenied", "resourceexhausted", "failedprecondition", "aborted", "outofrange", "unimplemented",
    "internal", "unavailable", "dataloss", "unauthenticated",
)  # fmt: skip
_GRPC_FAILURES = frozenset({2, 4, 12, 13, 14, 15})
"""The codes that gRPC maps to server errors of HTTP."""
_GRPC = {
    spelling: Outcome.FAILED if code in _GRPC_FAILURES else Outcome.REJECTED if code else Outcome.SUCCEEDED
    for code, name in (*enumerate(_GRPC_CODES), (1, "canceled")) for spelling in (name, str(code))
}  # fmt: skip
_HTTP_CODE = re.compile(r"[1-5](?:\d\d|xx)?|0")
_HTTP_CLASSES = {"0": Outcome.FAILED, "4": Outcome.REJECTED, "5": Outcome.FAILED}
"""Proxies report the code 0 for a request without any answer."""
_WORDS = {
    **{name: outcome for name, outcome in _GRPC.items() if name.isalpha() and name != "unknown"},
    **{
        status.name.lower().replace("_", ""): _HTTP_CLASSES.get(str(status.value)[0], Outcome.SUCCEEDED)
        for status in http.HTTPStatus
    },
    **dict.fromkeys(("success", "redirection", "informational"), Outcome.SUCCEEDED),
    **dict.fromkeys(("error", "failure", "failed", "servererror", "timeout"), Outcome.FAILED),
    "clienterror": Outcome.REJECTED,
}


def find_outcome(labels: Mapping[str, str], names: tuple[str, ...], *, is_grpc: bool = False) -> Outcome:
    """``names`` are the labels that can have the status."""
    found = [_read_status(labels[name], is_grpc=is_grpc or "grpc" in name) for name in names if labels.get(name)]
    # OpenTelemetry has no status for a request that has ended with an exception.
    return max(found, default=Outcome.FAILED if labels.get("error_type") else Outcome.UNKNOWN)


def _read_status(value: str, *, is_grpc: bool) -> Outcome:
    # Also StatusCode.DEADLINE_EXCEEDED and "Not Found".
    word = value.removesuffix(".0").rpartition(".")[2].lower().replace("_", "").replace(" ", "")
    if is_grpc:
        return _GRPC.get(word, Outcome.UNKNOWN)
    if _HTTP_CODE.fullmatch(word[:3]):
        return _HTTP_CLASSES.get(word[0], Outcome.SUCCEEDED)
    return _WORDS.get(word, Outcome.UNKNOWN)


def is_failure(labels: Mapping[str, str], names: tuple[str, ...]) -> bool:
    """Server errors, and requests without any answer."""
    return find_outcome(labels, names) is Outcome.FAILED


# -- probes and reads of metrics

_PATH_LABELS = (
    "path", "uri", "url", "url_rule", "route", "handler", "endpoint", "http_route", "http_target", "view",
    "grpc_service", "grpc_method", "rpc_service",
)  # fmt: skip
_MONITORING = re.compile(
    r"/?(?:-/|_|q/)?(?:metrics|health(?:z|y|[-_]?check)?|readyz?|livez|readiness|liveness)(?:/live|/ready)?/?"
    r"|/actuator/(?:health|prometheus).*|prometheus-django-metrics|grpc\.health\.v1\.Health.*"
)
_PROBE_WORD = re.compile(
    r"health|read[iy]|live(?:z|ness|\b)|\bping|status\W*$|probe|startup|heartbeat|\bup\b|metric|prometheus",
    re.IGNORECASE,
)
LINKERD_PORT = 4191


def is_only_for_monitoring(path: str) -> bool:
    """Whether users do not call this path of a probe. They do call one such as ``/`` or ``/graphql``."""
    return _PROBE_WORD.search(path) is not None


def find_paths(labels: Mapping[str, str]) -> list[str]:
    """The values that name what was called: paths, routes and handlers."""
    return [labels[name] for name in _PATH_LABELS if labels.get(name)]


def is_monitoring(labels: Mapping[str, str], paths: Collection[str]) -> bool:
    """Whether a series counts probes or reads of metrics. ``paths`` are those of this pod, without outer slashes."""
    if labels.get("route_name") == "probe" or labels.get("target_addr", "").endswith(f":{LINKERD_PORT}"):
        return True
    return any(path.strip("/") in paths or _MONITORING.fullmatch(path) for path in find_paths(labels))
