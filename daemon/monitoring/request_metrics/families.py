"""The metrics that count requests, and what the labels of their series mean."""

import enum
import http
import re
from collections.abc import Collection, Mapping
from typing import NamedTuple

from daemon.monitoring.promql.templates import select_metric


class Family(NamedTuple):
    """One metric that counts requests. ``status`` are names of labels, and ``seconds`` the unit of ``histogram``."""

    counter: str
    histogram: str
    status: tuple[str, ...]
    seconds: float = 1.0
    only: tuple[str, str] = ("", "")
    """A label and the beginning of its value, which select the series that count. Other series count other requests."""
    exceptions: str = ""
    """A counter of failed requests that ``counter`` leaves out."""


STATUS_LABELS = (
    "status", "code", "status_code", "statusCode", "http_status", "http_status_code", "http_response_status_code",
    "response_code", "grpc_code", "grpc_status", "rpc_grpc_status_code", "rpc_response_status_code",
)  # fmt: skip


def build_family(counter: str, status_label: str = "", histogram: str = "") -> Family:
    """Builds a family from the names of its metrics. A counter whose name ends with ``_count`` belongs to a histogram.
    The name of a histogram tells its unit."""
    counter, status_label, histogram = (one.replace(".", "_") for one in (counter, status_label, histogram))
    name = histogram.removesuffix("_bucket") or (counter.removesuffix("_count") if counter.endswith("_count") else "")
    seconds = 0.001 if name.endswith(("_milliseconds", "_ms")) else 1.0
    return Family(counter, name and f"{name}_bucket", (status_label,) if status_label else STATUS_LABELS, seconds)


ISTIO = Family(
    counter="istio_requests_total",
    histogram="istio_request_duration_milliseconds_bucket",
    status=("response_code", "grpc_response_status"),
    seconds=0.001,
    only=("reporter", "destination"),
)
WAYPOINT = f"{ISTIO.counter} of a waypoint"
"""The source of counters that can lack the requests of an ingress gateway."""
LINKERD = Family(
    counter="response_total",
    histogram="response_latency_ms_bucket",
    status=("status_code", "grpc_status", "classification"),
    seconds=0.001,
    only=("direction", "inbound"),
)
LINKERD_REQUESTS = "request_total"
"""The counter in which Linkerd counts a request when it begins. It is the only count of one whose client gives up."""
PROXY_FAMILIES = (
    ISTIO,
    LINKERD,
    Family(
        counter="envoy_http_downstream_rq_xx",
        histogram="envoy_http_downstream_rq_time_bucket",
        status=("envoy_response_code_class",),
        seconds=0.001,
        only=("envoy_http_conn_manager_prefix", "ingress"),
    ),
    build_family("traefik_service_requests_total", "code", "traefik_service_request_duration_seconds"),
)
HTTP_FAMILIES = (
    build_family("http_requests_total", histogram="http_request_duration_seconds"),
    build_family("http_server_requests_seconds_count"),
    build_family("http_server_request_duration_seconds_count"),
    build_family("http_request_duration_seconds_count"),
    build_family("http_server_duration_milliseconds_count"),
    build_family("http_server_duration_count")._replace(seconds=0.001),
    build_family("http_server_request_duration_count"),
    build_family("http_server_requests_total", histogram="http_server_request_duration_seconds")._replace(
        exceptions="http_server_exceptions_total"
    ),
    build_family("flask_http_request_duration_seconds_count"),
    build_family("flask_http_request_total"),
    build_family(
        "django_http_responses_total_by_status_view_method_total",
        histogram="django_http_requests_latency_seconds_by_view_method",
    ),
    build_family("django_http_responses_total_by_status_total"),
    build_family("starlette_requests_total", histogram="starlette_request_duration_seconds"),
    build_family("rails_requests_total", histogram="rails_request_duration_seconds"),
    build_family("ruby_http_requests_total", histogram="ruby_http_request_duration_seconds"),
    build_family("echo_requests_total", histogram="echo_request_duration_seconds"),
    build_family("gin_requests_total", histogram="gin_request_duration_seconds"),
    build_family("caddy_http_request_duration_seconds_count"),
    build_family("nginx_http_requests_total", histogram="nginx_http_request_duration_seconds"),
    build_family("nginx_http_response_count_total", histogram="nginx_http_response_time_seconds_hist"),
)
GRPC_FAMILIES = (
    build_family("grpc_server_handled_total", histogram="grpc_server_handling_seconds"),
    build_family("grpc_server_call_duration_seconds_count"),
    build_family("rpc_server_call_duration_seconds_count"),
    build_family("rpc_server_call_duration_count"),
    build_family("rpc_server_duration_milliseconds_count"),
)
FAMILIES = (*PROXY_FAMILIES, *HTTP_FAMILIES, *GRPC_FAMILIES)
"""All known metrics of requests, in three groups. In each group, the first family that a pod has is used: the others
can count the same requests again."""
_OPENTELEMETRY = ("http.server.request.duration", "http.server.duration", "rpc.server.call.duration")

IN_PROGRESS = (
    "http_server_active_requests", "http_requests_inprogress", "http_requests_in_progress", "http_requests_in_flight",
    "starlette_requests_in_progress", "caddy_http_requests_in_flight", "http_server_requests_active_seconds_count",
    "http_server_requests_active_seconds_gcount", "http_server_requests_active_seconds_active_count",
)  # fmt: skip
"""Gauges of HTTP requests that have not completed."""
OPEN_FILES = ("process_open_fds", "process_files_open_files")
AWAITED = {
    "http_server_requests_active_seconds": ("http_server_requests_seconds_count",),
    "http_server_active_requests": (
        "http_server_request_duration_seconds_count",
        "http_server_duration_milliseconds_count",
    ),
}
"""By the name of a gauge, the counters that its exporters create only when the first request completes."""
GRPC_WITHOUT_STATUS = "grpc_requests_received_total"
"""The counter of gRPC calls in ASP.NET, whose HTTP metrics count each gRPC call with the status 200."""
HIDDEN_GRPC_STATUS = (
    "its metrics count gRPC calls by their HTTP status, which is 200 even if a call fails; export a metric with the "
    "gRPC code, such as grpc_server_handled_total"
)
SEVERAL_WORKERS = "several workers behind one port"
"""The phrase that is in each text about a pod whose workers have separate counters."""
_WORKERS_REMEDIES = {
    ("flask_",): "set PROMETHEUS_MULTIPROC_DIR and use GunicornInternalPrometheusMetrics of prometheus-flask-exporter",
    ("django_", "starlette_"): "set PROMETHEUS_MULTIPROC_DIR to an empty directory",
    ("rails_",): "use the DirectFileStore of prometheus-client",
    ("http_server_duration", "http_server_request_duration"): "run one worker per pod, as OpenTelemetry needs it",
}
"""How to add up the requests of all workers, by the beginnings of the names of counters."""
_COMMON_WORKERS_REMEDY = (
    "use the multiprocess mode in Python (PROMETHEUS_MULTIPROC_DIR), the AggregatorRegistry of prom-client in Node.js, "
    "or one worker per pod"
)


def find_workers_remedy(counter: str) -> str:
    """How the library of this counter adds up the requests of all workers."""
    return next((one for names, one in _WORKERS_REMEDIES.items() if counter.startswith(names)), _COMMON_WORKERS_REMEDY)


def select_any_counter(custom: Collection[Family] = ()) -> str:
    """PromQL that has a result if Prometheus has a known metric of requests."""
    names = [name for one in (*custom, *FAMILIES) for name in (one.counter, one.counter.removesuffix("_count"))]
    names += [name.replace(one.replace(".", "_"), one) for name in names for one in _OPENTELEMETRY]
    return " or ".join(f"count({select_metric(one)})" for one in dict.fromkeys(names))


# -- the status


class Outcome(enum.IntEnum):
    """The result of a request, as its status shows it. If several labels have a status, the highest outcome counts."""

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
"""The outcome by the first digit of an HTTP status. Proxies report the code 0 for a request without any answer."""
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


_REFUSALS = frozenset({"notfound", "unauthorized", "unauthenticated", "5", "16"})
ERROR_TYPE = "error_type"
UNCLEAR_PATTERN = "2|"
"""Begins the ``failure_pattern`` of gRPC codes. See ``is_unclear``."""


def find_outcome(labels: Mapping[str, str], names: tuple[str, ...], *, is_grpc: bool = False) -> Outcome:
    """The outcome of the requests of a series. ``names`` are the labels that can have the status."""
    if _has_disconnected(labels):
        return Outcome.REJECTED
    if is_unclear(labels):
        return Outcome.SUCCEEDED
    found = [_read_status(labels[name], is_grpc=is_grpc or "grpc" in name) for name in names if labels.get(name)]
    outcome = max(found, default=Outcome.UNKNOWN)
    # OpenTelemetry: after an exception, a request has no status, or the one that was already sent.
    return Outcome.FAILED if labels.get(ERROR_TYPE) and outcome is not Outcome.REJECTED else outcome


def has_grpc_codes(family: Family, labels: Mapping[str, str]) -> bool:
    """Whether the status of a series is a gRPC code. In a metric that is not known to count HTTP requests, the numbers
    up to 16 are gRPC codes: 0 is a success."""
    if "grpc" in family.counter or "http" in family.counter or family in FAMILIES:
        return "grpc" in family.counter or family in GRPC_FAMILIES
    return any(
        labels.get(name, "").isdigit() and labels[name] in _GRPC for name in family.status if "class" not in name
    )


def find_series_outcome(family: Family, labels: Mapping[str, str]) -> Outcome:
    return find_outcome(labels, family.status, is_grpc=has_grpc_codes(family, labels))


def is_refusal(labels: Mapping[str, str], names: tuple[str, ...]) -> bool:
    """Whether a client error is 401 or 404, or one of their gRPC codes. A lost route or key causes these."""
    words = (_normalise(labels.get(name, "")) for name in names)
    return any(word[:3] in {"401", "404"} or word in _REFUSALS for word in words)


def has_only_class(labels: Mapping[str, str], names: tuple[str, ...]) -> bool:
    """Whether the status is one such as 2xx. Then a denial looks like a 400 or a 429, and a redirect like a 304."""
    return any(labels.get(name, "").endswith("xx") or (name.endswith("_class") and name in labels) for name in names)


def is_abandoned(labels: Mapping[str, str], names: tuple[str, ...]) -> bool:
    """Whether the client gave up before the answer."""
    return _has_disconnected(labels) or any(labels.get(name, "").startswith("499") for name in names)


def _has_disconnected(labels: Mapping[str, str]) -> bool:
    """Whether the client has disconnected, in the series of Quarkus or Istio, which have no status 499. Istio sets the
    flag DC on a request, or on a gRPC stream, that has no status yet."""
    if (labels.get("status"), labels.get("outcome")) == ("RESET", "CLIENT_ERROR"):
        return True
    has_no_status = labels.get("response_code") == "0" or labels.get("grpc_response_status") == "2"
    return has_no_status and "DC" in labels.get("response_flags", "").split(",")


def is_unclear(labels: Mapping[str, str]) -> bool:
    """Whether the series has both successes and failures. Traefik and Linkerd give a gRPC call the code 2 if they do
    not find its status. Traefik finds none for a success."""
    is_of_traefik = labels.get("protocol", "").startswith("grpc") and "@" in labels.get("service", "")
    is_of_linkerd = labels.get("classification") == "success"
    return (is_of_traefik and labels.get("code") == "2") or (is_of_linkerd and labels.get("grpc_status") == "2")


def bypasses_routes(labels: Mapping[str, str]) -> bool:
    """Whether a sidecar of Istio got the requests from a caller without a proxy, which knows no weights."""
    return labels.get("reporter") == "destination" and labels.get("source_workload") in {"unknown", "-"}


def describe_unknown_status(family: Family) -> str:
    return f"{family.counter} has requests without a known status; name its status label in detection.metrics"


def failure_pattern(label: str, values: Collection[str], *, is_grpc: bool) -> str:
    """A regular expression for the statuses of failed requests, in the spellings of ``values``."""
    is_grpc = is_grpc or "grpc" in label
    numbers = "|".join(map(str, sorted(_GRPC_FAILURES))) if is_grpc else "5|5..|0"
    if all(value.replace("xx", "").isdigit() for value in values):
        return numbers
    known = _GRPC if is_grpc else _WORDS
    words = sorted(word for word, outcome in known.items() if outcome is Outcome.FAILED and word.isalpha())
    # Also 500.0, "500 Internal Server Error" and StatusCode.DEADLINE_EXCEEDED.
    return f"({numbers})([. ].*)?|(?i:(.*[.])?({'|'.join('[_ ]?'.join(word) for word in words)}))"


def _normalise(status: str) -> str:
    """Reduces a status to one word in lower case, also one such as ``StatusCode.DEADLINE_EXCEEDED`` or ``Not
    Found``."""
    return status.removesuffix(".0").rpartition(".")[2].lower().replace("_", "").replace(" ", "")


def _read_status(value: str, *, is_grpc: bool) -> Outcome:
    word = _normalise(value)
    if is_grpc:
        return _GRPC.get(word, Outcome.UNKNOWN)
    if _HTTP_CODE.fullmatch(word[:3]):
        return _HTTP_CLASSES.get(word[0], Outcome.SUCCEEDED)
    return _WORDS.get(word, Outcome.UNKNOWN)


# -- probes and reads of metrics

PATH_LABELS = (
    "path", "uri", "url", "url_rule", "route", "handler", "endpoint", "http_route", "http_target", "view",
    "grpc_service", "grpc_method", "rpc_service", "rpc_method", "controller",
)  # fmt: skip
MONITORING = re.compile(
    r"/?(?:-/|_|q/)?(?:metrics|health(?:z|y|[-_]?check)?|readyz?|livez|readiness|liveness)(?:/live|/ready)?/?"
    r"|/actuator/(?:health|prometheus).*|prometheus-django-metrics|/?grpc\.health\.v1\.Health.*|rails/health"
)
_GRPC_PATH = re.compile(r"/[\w.]{1,200}\.[A-Z]\w{0,200}/[A-Z]\w{0,200}")
_PROBE_WORD = re.compile(
    r"health|read[iy]|live(?:z|ness|\b)|\bping|status\W*$|probe|startup|heartbeat|\bup\b|metric|prometheus",
    re.IGNORECASE,
)
LINKERD_PORT = 4191
LINKERD_ADMIN = re.compile(rf".*:{LINKERD_PORT}|(0\.0\.0\.0|\[::\]):[0-9]+")
"""Matches the ``target_addr`` of requests to Linkerd's proxy itself. On any port, that is the address on which the
proxy listens. Requests to the application have the address of the pod."""


def is_only_for_monitoring(path: str) -> bool:
    """Whether users do not call this path of a probe. They do call one such as ``/`` or ``/graphql``."""
    return _PROBE_WORD.search(path) is not None


def find_paths(labels: Mapping[str, str]) -> list[str]:
    """The values that name what was called: paths, routes and handlers."""
    return [labels[name] for name in PATH_LABELS if labels.get(name)]


def is_grpc_call(family: Family, labels: Mapping[str, str]) -> bool:
    """Whether a series of an HTTP metric counts gRPC calls. Their HTTP status is 200 even if they fail."""
    has_code = any("grpc" in name and labels.get(name) for name in family.status)
    return family in HTTP_FAMILIES and not has_code and any(map(_GRPC_PATH.fullmatch, find_paths(labels)))


def is_monitoring(labels: Mapping[str, str], paths: Collection[str]) -> bool:
    """Whether a series counts probes or reads of metrics. ``paths`` are those of this pod, without outer slashes."""
    if labels.get("route_name") == "probe" or LINKERD_ADMIN.fullmatch(labels.get("target_addr", "")):
        return True
    return any(path.strip("/") in paths or MONITORING.fullmatch(path) for path in find_paths(labels))
