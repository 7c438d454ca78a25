"""Reads request counters from the metrics endpoints of application pods and gateway pods."""

import asyncio
import functools
import math
import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from typing import NamedTuple, TypeVar

import aiohttp
import yarl

from daemon.clients.http_client import send
from daemon.model import errors
from daemon.model.measurements import MeasuredPod, RequestCounters
from daemon.model.route import Service

# -- requests that an application pod has served
#
# Only the lines of known metric families are parsed: an answer can have a hundred thousand others.


class Family(NamedTuple):
    """One metric that counts requests. ``status`` are names of labels, and ``seconds`` the unit of ``histogram``."""

    counter: str
    histogram: str
    status: tuple[str, ...]
    seconds: float = 1.0
    only: tuple[str, str] = ("", "")
    """A label and the beginning of its value. Other series count other requests."""


_STATUS = ("status", "code", "status_code", "http_response_status_code", "response_code")

FAMILIES = (
    Family(
        "istio_requests_total", "istio_request_duration_milliseconds_bucket",
        ("response_code", "grpc_response_status"), 0.001, ("reporter", "destination"),
    ),
    Family(
        "envoy_http_downstream_rq_xx", "envoy_http_downstream_rq_time_bucket", ("envoy_response_code_class",), 0.001,
        ("envoy_http_conn_manager_prefix", "ingress"),
    ),
    Family("http_requests_total", "http_request_duration_seconds_bucket", _STATUS),
    Family("http_server_requests_seconds_count", "http_server_requests_seconds_bucket", _STATUS),
    Family("http_server_request_duration_seconds_count", "http_server_request_duration_seconds_bucket", _STATUS),
    Family("http_request_duration_seconds_count", "http_request_duration_seconds_bucket", _STATUS),
    Family("grpc_server_handled_total", "grpc_server_handling_seconds_bucket", ("grpc_code",)),
)  # fmt: skip
"""The first family that a pod has is used: the others can count the same requests again."""

_GRPC_FAILURES = frozenset({
    "2", "4", "12", "13", "14", "15",
    "Unknown", "DeadlineExceeded", "Unimplemented", "Internal", "Unavailable", "DataLoss",
})  # fmt: skip
"""The codes that gRPC maps to server errors of HTTP."""
_LABEL = re.compile(r'([a-zA-Z_][a-zA-Z0-9_]*)="((?:[^"\\]|\\.)*)"')
_MAX_LIMITS = 200
_MAX_LINE_LENGTH = 8192
"""The memory that a regular expression needs for a label grows with its length."""
_MAX_SERIES = 5000
"""Of one metric. Parsing them takes about 20 ms, in which the daemon does nothing else."""
_MAX_COUNT = 2.0**53


def read_counters(text: str) -> RequestCounters | None:
    """The sum over all series of one pod. None if no known family is there. Raises Rejected for too many series."""
    for family in FAMILIES:
        series = list(_series(text, family.counter, family.only))
        if not series:
            continue
        failed = sum(value for labels, value in series if is_failure(labels, family.status))
        buckets: dict[float, float] = {}
        for labels, value in _series(text, family.histogram, family.only):
            limit = _number(labels.get("le", "")) * family.seconds
            if not math.isnan(limit) and (limit in buckets or len(buckets) < _MAX_LIMITS):
                buckets[limit] = buckets.get(limit, 0.0) + value
        requests = sum(value for _, value in series)
        return RequestCounters(requests, failed, tuple(sorted(buckets.items())), family.counter)
    return None


def _series(text: str, name: str, only: tuple[str, str]) -> Iterator[tuple[dict[str, str], float]]:
    start = f"{name}{{"
    place = 0 if text.startswith(start) else text.find(f"\n{start}") + 1
    count = 0
    while place or text.startswith(start, place):
        count += 1
        if count > _MAX_SERIES:
            raise errors.Rejected(f"more than {_MAX_SERIES:,} series of {name}")
        end = text.find("\n", place)
        line = text[place : end if end >= 0 else len(text)]
        found = _read_line(line, len(start), only) if len(line) <= _MAX_LINE_LENGTH else None
        if found is not None:
            yield found
        place = text.find(f"\n{start}", end) + 1 if end >= 0 else 0
        if not place:
            return


def _read_line(line: str, start: int, only: tuple[str, str]) -> tuple[dict[str, str], float] | None:
    """None for a line that is malformed, or counts other requests."""
    labels, position = {}, start
    while (label := _LABEL.match(line, position)) is not None:
        labels[label[1]] = label[2]
        position = label.end()
        position += line.startswith(",", position)
    if not line.startswith("}", position) or not labels.get(only[0], "").startswith(only[1]):
        return None
    value = read_count(line[position + 1 :])
    return (labels, value) if value is not None else None


def read_count(text: str) -> float | None:
    """The value after the labels. A time stamp or an exemplar can follow."""
    words = text.split(None, 1)
    value = _number(words[0]) if words else math.nan
    return value if 0 <= value <= _MAX_COUNT else None


def is_failure(labels: Mapping[str, str], names: tuple[str, ...]) -> bool:
    """Server errors, and requests without any answer (Istio reports the code 0)."""
    for name in names:
        status = labels.get(name, "")
        if name in {"grpc_code", "grpc_response_status"}:
            if status in _GRPC_FAILURES:
                return True
        elif status.startswith("5") or status == "0":
            return True
    return False


def _number(text: str) -> float:
    try:
        return float(text)
    except ValueError:
        return math.nan


# -- requests that a gateway has sent to each Service
#
# A gateway can have thousands of series with 25 labels, so this parser caches the labels of each series.

_MAX_GATEWAY_SERIES = 10_000


def read_services(text: str) -> dict[Service, RequestCounters]:
    """Empty if the gateway has sent no request yet. Raises Rejected for too many series."""
    lines = text.split("\n")
    for counter in _FAMILIES:
        start = f"{counter}{{"
        series = [line for line in lines if line.startswith(start)]
        if len(series) > _MAX_GATEWAY_SERIES:
            raise errors.Rejected(f"more than {_MAX_GATEWAY_SERIES:,} series of {counter}")
        if series:
            return _add_up(counter, series)
    return {}


def _add_up(counter: str, series: list[str]) -> dict[Service, RequestCounters]:
    totals: dict[Service, tuple[float, float]] = {}
    for line in series:
        name, _, number = line.rpartition("} ")
        value, counted = read_count(number), _read_labels(name)
        if value is not None and counted is not None:
            requests, failed = totals.get(counted.service, (0.0, 0.0))
            totals[counted.service] = requests + value, failed + (value if counted.is_failure else 0.0)
    return {service: RequestCounters(*numbers, source=counter) for service, numbers in totals.items()}


class _Counted(NamedTuple):
    """What one series counts."""

    service: Service
    is_failure: bool


@functools.lru_cache(_MAX_GATEWAY_SERIES)
def _read_labels(series: str) -> _Counted | None:
    """A gateway has the same series in each read, so this is done once for each."""
    counter, _, text = series.partition("{")
    if '\\"' in text:
        # Only paths and host names have escaped quotes. Such a request is not counted.
        return None
    parts = text.split('"')
    labels = {name.strip(",="): value for name, value in zip(parts[::2], parts[1::2], strict=False)}
    find_service, status = _FAMILIES[counter]
    service = find_service(labels)
    return _Counted(service, is_failure(labels, status)) if service is not None else None


def _find_istio_service(labels: Mapping[str, str]) -> Service | None:
    """The Service of the route, also if no pod got the request.

    Without a route, ``destination_service`` can be the Host header of a client. Then both labels are equal.
    """
    name, _, domain = labels.get("destination_service", "").partition(".")
    namespace, _, suffix = domain.partition(".")
    if labels.get("reporter") == "destination" or labels.get("destination_service_name") != name:
        return None
    return (namespace, name) if suffix.startswith("svc") else None


def _find_nginx_service(labels: Mapping[str, str]) -> Service | None:
    """``canary`` is NAMESPACE-SERVICE-PORT for requests to a canary, and ``service`` the one of the main Ingress."""
    namespace, canary = labels.get("namespace", ""), labels.get("canary", "")
    if canary in {"", "-"}:
        return namespace, labels.get("service", "")
    if not canary.startswith(f"{namespace}-"):
        return None
    return namespace, canary.removeprefix(f"{namespace}-").rpartition("-")[0]


_FAMILIES: Mapping[str, tuple[Callable[[Mapping[str, str]], Service | None], tuple[str, ...]]] = {
    "istio_requests_total": (_find_istio_service, ("response_code", "grpc_response_status")),
    "nginx_ingress_controller_requests": (_find_nginx_service, ("status",)),
}
"""How the Service is found, and the labels with the status."""


# -- the client

Result = TypeVar("Result")

_MAX_ANSWER_BYTES = 2 * 1024 * 1024
_MAX_GATEWAY_BYTES = 16 * 1024 * 1024
_MAX_READS = 32
"""At the same time, for all pods."""
_MAX_OF_NAMESPACE = _MAX_READS // 4
"""The same for the pods of one namespace. Its users decide what its pods answer, and how long that takes."""
_LARGE_ANSWER_BYTES = 128 * 1024
"""A larger answer is parsed in a thread, because this can take a quarter of a second."""
_MAX_CPU_SHARE = 0.1
"""Of one core, for parsing the large answers of one namespace."""


class PodMetricsClient:
    """Implements ``protocols.PodMetrics``."""

    def __init__(self, session: aiohttp.ClientSession, *, timeout: float) -> None:
        """``session`` uses no proxy. ``timeout`` in seconds."""
        self._session = session
        self._timeout = timeout
        self._reads = asyncio.Semaphore(_MAX_READS)
        self._reads_of = defaultdict[str, asyncio.Semaphore](lambda: asyncio.Semaphore(_MAX_OF_NAMESPACE))
        """By namespace, here and below."""
        self._parsing = asyncio.Lock()
        self._parsing_of = defaultdict[str, asyncio.Lock](asyncio.Lock)
        self._next_parsing_of = defaultdict[str, float](float)
        """Time of the event loop from which the next large answer can be parsed."""

    async def read(self, pod: MeasuredPod) -> RequestCounters:
        """The counters since the pod's start. Raises Unavailable, or Rejected if it has no metrics of requests."""
        if not pod.endpoints:
            raise errors.Rejected(f"pod {pod.name}: no Istio sidecar, and no annotation prometheus.io/port")
        problem: errors.ExternalError = errors.Rejected(f"pod {pod.name}: no metrics of requests")
        for endpoint in pod.endpoints:
            async with self._reads_of[pod.namespace]:
                try:
                    # The time limit begins when the request does, so that slow pods do not make others fail.
                    async with self._reads, asyncio.timeout(self._timeout):
                        answer = await self._request(pod, endpoint, _MAX_ANSWER_BYTES)
                except TimeoutError:
                    raise errors.Unavailable(f"pod {pod.name}: no answer within {self._timeout:g} s") from None
                except errors.Unavailable as error:
                    problem = error
                    continue
                found = await self._parse(pod.namespace, answer, read_counters)
            if found is not None:
                return found
        raise problem

    async def read_gateway(self, pod: MeasuredPod) -> dict[Service, RequestCounters]:
        """The requests to each Service since the start of a gateway. Raises Unavailable or Rejected."""
        try:
            async with asyncio.timeout(self._timeout):
                answer = await self._request(pod, pod.endpoints[0], _MAX_GATEWAY_BYTES)
        except TimeoutError:
            raise errors.Unavailable(f"pod {pod.name}: no answer within {self._timeout:g} s") from None
        return await self._parse(pod.namespace, answer, read_services)

    async def _request(self, pod: MeasuredPod, endpoint: str, max_bytes: int) -> bytes:
        url = yarl.URL(endpoint, encoded=True)
        answer = await send(self._session, "GET", url, service=f"pod {pod.name}", max_bytes=max_bytes)
        if answer.status != 200:
            raise errors.Unavailable(f"pod {pod.name}: HTTP {answer.status} on port {url.port}")
        if not answer.is_complete:
            raise errors.Unavailable(f"pod {pod.name}: more than {max_bytes >> 20} MiB of metrics")
        return answer.body

    async def _parse(self, namespace: str, answer: bytes, parse: Callable[[str], Result]) -> Result:
        if len(answer) <= _LARGE_ANSWER_BYTES:
            return parse(answer.decode("utf-8", "replace"))
        time = asyncio.get_running_loop().time
        async with self._parsing_of[namespace]:
            await asyncio.sleep(self._next_parsing_of[namespace] - time())
            async with self._parsing:
                began = time()
                try:
                    return await asyncio.to_thread(lambda: parse(answer.decode("utf-8", "replace")))
                finally:
                    self._next_parsing_of[namespace] = time() + (time() - began) / _MAX_CPU_SHARE
