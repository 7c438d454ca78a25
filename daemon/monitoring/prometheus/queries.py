"""Queries Prometheus for the request rate of a canary, and for the series of its charts."""

import datetime
import math
import string
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from typing import Any

import aiohttp

from daemon.model.canary import Canary
from daemon.model.measurements import ChartMetric, ChartRange, ChartSource, Points, Readings, SourceLabel
from daemon.monitoring.access import ANONYMOUS, Access
from daemon.monitoring.prometheus.api import PrometheusApi
from daemon.monitoring.promql import templates
from daemon.traffic.controllers.kinds import controller_of
from daemon.util import errors

_CANARY_FIELDS = frozenset({"canary_service", "revision"})
"""Placeholders that distinguish the canary of a Rollout from its stable version."""

_PROPAGATION_QUERY = "histogram_quantile(1, sum by (le) (rate(pilot_proxy_convergence_time_bucket[10m])))"
"""Asks how many seconds Istio takes from a change of the configuration until every proxy has applied it."""
_MIN_STEP_SECONDS = 5.0
_MAX_POINTS = 1000
"""The most points that a range query asks for."""
_UNEXPECTED_FORM = (ArithmeticError, AttributeError, LookupError, TypeError, ValueError)


class PrometheusTrafficMetrics:
    """Reads the request rate of a canary with one configured query. Implements ``TrafficMetrics``."""

    def __init__(
        self, session: aiohttp.ClientSession, *, url: str, query: str, timeout: float, access: Access = ANONYMOUS
    ) -> None:
        """``query`` is PromQL with placeholders such as ``$workload``. ``timeout`` is in seconds."""
        self._api = PrometheusApi(session, url, access, timeout)
        self._query = string.Template(query)

    def has_canary_metrics(self, canary: Canary) -> bool:
        # A Rollout runs both versions under one name. Only its Service or the pod hash identifies the canary.
        fields = set(self._query.get_identifiers())
        return (
            not controller_of(canary).traits.revision_label or "workload" not in fields or bool(fields & _CANARY_FIELDS)
        )

    async def read_canary_rate(self, canary: Canary) -> float | None:
        query = self._fill_query(canary)
        return None if query is None else self._convert(_sum, await self._request("query", {"query": query}))

    async def read_last_request_time(
        self, canary: Canary, since: datetime.datetime, until: datetime.datetime
    ) -> datetime.datetime | None:
        query = self._fill_query(canary)
        if query is None:
            return None
        step = max(_MIN_STEP_SECONDS, (until - since).total_seconds() / _MAX_POINTS)
        period = {"start": f"{since.timestamp():.3f}", "end": f"{until.timestamp():.3f}", "step": f"{step:.3f}"}
        return self._convert(_last_positive_time, await self._request("query_range", {"query": query, **period}))

    async def read_missing_metrics(self) -> tuple[str, ...]:
        names = templates.metric_names(self._query.template)
        found = [
            await self._request("label/__name__/values", {"match[]": templates.select_metric(name)}) for name in names
        ]
        return tuple(name for name, values in zip(names, found, strict=True) if not values)

    async def read_propagation_time(self) -> float | None:
        try:
            return _sum(await self._request("query", {"query": _PROPAGATION_QUERY}))
        except _UNEXPECTED_FORM:
            return None  # NaN: the configuration of the mesh has not changed recently

    def _fill_query(self, canary: Canary) -> str | None:
        names = {"workload": canary.workload, "canary_service": canary.canary_service}
        if any(not name and field in self._query.get_identifiers() for field, name in names.items()):
            return None  # with an empty name the query would count requests of other workloads
        values = {
            **names,
            "namespace": canary.workload_namespace,
            "name": canary.ref.name,
            "service": canary.service,
            "revision": canary.revision,
        }
        try:
            return templates.fill(self._query.template, values)
        except ValueError as error:
            raise errors.Rejected(f"proof.prometheus_query cannot be filled in: {error}") from error

    async def _request(self, path: str, parameters: Mapping[str, str]) -> Any:
        """Sends a GET to the API, and returns the ``data`` of the response. Raises ExternalError."""
        return await self._api.read("GET", path, parameters)

    def _convert[Result](self, convert: Callable[[Any], Result], data: Any) -> Result:
        try:
            return convert(data)
        except _UNEXPECTED_FORM as error:
            raise errors.Rejected(f"{self._api.name}: expected an instant vector or a scalar") from error


def _sum(data: dict[str, Any]) -> float | None:
    # No series means no data, not zero: if the metrics are missing, nothing is proved.
    if data.get("resultType") == "scalar":
        return parse_number(data["result"][1])
    values = [parse_number(series["value"][1]) for series in data.get("result", [])]
    return sum(values) if values else None


def _last_positive_time(data: dict[str, Any]) -> datetime.datetime | None:
    points = [*series["values"] for series in data["result"]]
    times = [float(time) for time, value in points if float(value) > 0]
    return datetime.datetime.fromtimestamp(max(times), datetime.UTC) if times else None


def parse_number(value: Any) -> float:
    """Parses the value of a sample. Raises ValueError for NaN and infinity, the results of a division by zero."""
    number = float(value)
    if not math.isfinite(number):
        raise ValueError(value)
    return number


# -- charts from the standard metrics of Istio

_MAX_ANSWER_BYTES = 4 * 1024 * 1024
_GOOD = 'response_code!~"5..",grpc_response_status!~"2|4|12|13|14|15"'
"""Selects the requests that did not fail, as the shipped alert rules do."""
PERCENTILES = {ChartMetric.P50: 0.5, ChartMetric.P95: 0.95, ChartMetric.P99: 0.99}


class PrometheusCanaryMetrics:
    """Reads the series of charts from the standard metrics of Istio. Implements ``CanaryMetrics``."""

    def __init__(
        self, session: aiohttp.ClientSession, *, url: str, window: float, timeout: float, access: Access = ANONYMOUS
    ) -> None:
        """``window`` is the shortest time over which a rate is computed, in seconds."""
        self._api = PrometheusApi(session, url, access, timeout)
        self._what = self._api.name
        self._window = window

    async def read(self, metric: ChartMetric, sources: frozenset[ChartSource], span: ChartRange) -> Readings:
        found: dict[ChartSource, Points] = {}
        for label in SourceLabel:
            selected = sorted(one for one in sources if one.label is label)
            if selected:
                window = math.ceil(max(self._window, span.step) * 1000)
                data = await self._ask(_rate_query(metric, label, _selector(label, selected), window), span)
                found |= self._points(data, label, span)
        return found

    async def read_counters(self, source: ChartSource, span: ChartRange) -> tuple[Points, Points]:
        selector = _selector(source.label, [source])
        total = f"sum(istio_requests_total{{{selector}}})"
        good = f"sum(istio_requests_total{{{selector},{_GOOD}}})"
        every, well = [self._single(await self._ask(query, span), span) for query in (total, good)]
        failed = [None if one is None else one - (other or 0.0) for one, other in zip(every, well, strict=True)]
        return every, failed

    async def read_query(self, query: str, span: ChartRange) -> Points:
        return self._single(await self._ask(query, span), span)

    async def _ask(self, query: str, span: ChartRange) -> Any:
        """Sends a range query, and returns its ``result``. Raises ExternalError or a subclass."""
        data = {"query": query, "start": str(span.start), "end": str(span.end), "step": str(span.step)}
        found = await self._api.read("POST", "query_range", data, max_bytes=_MAX_ANSWER_BYTES, allows_partial=True)
        try:
            return found["result"]
        except (KeyError, TypeError) as error:
            raise errors.Unavailable(f"{self._what}: the answer has no result") from error

    def _points(self, result: Any, label: SourceLabel, span: ChartRange) -> dict[ChartSource, Points]:
        try:
            return {
                ChartSource(
                    label, series["metric"]["destination_workload_namespace"], series["metric"][label.value]
                ): on_grid(series["values"], span)
                for series in result
                if label.value in series["metric"]
            }
        except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
            raise errors.Unavailable(f"{self._what}: the series cannot be read") from error

    def _single(self, result: Any, span: ChartRange) -> Points:
        try:
            if len(result) > 1:
                raise errors.Rejected(f"{self._what}: expected one series, got {len(result)}")
            return on_grid(result[0]["values"] if result else (), span)
        except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
            raise errors.Unavailable(f"{self._what}: the series cannot be read") from error


def _rate_query(metric: ChartMetric, label: SourceLabel, selector: str, window: int) -> str:
    """The PromQL of one chart for the selected sources. ``window`` is in milliseconds."""
    by = f"destination_workload_namespace,{label}"
    total = f"sum by ({by}) (rate(istio_requests_total{{{selector}}}[{window}ms]))"
    match metric:
        case ChartMetric.REQUESTS:
            return total
        case ChartMetric.ERRORS:
            every, good = (f"sum by ({by}) ({_increase(one, window)})" for one in (selector, f"{selector},{_GOOD}"))
            # Without any good request there is no series of them.
            return f"1 - ({good} or {every} * 0) / ({every} > 0)"
        case _:
            buckets = f"rate(istio_request_duration_milliseconds_bucket{{{selector}}}[{window}ms])"
            return f"histogram_quantile({PERCENTILES[metric]}, sum by (le,{by}) ({buckets}))"


def _increase(selector: str, window: int) -> str:
    """PromQL for the requests of each series in the window, including those of a series that is new in it.

    The first failure of a pod creates a series, whose first value is not 0. ``increase`` ignores this value, and a
    canary that is rolled back early has no other failures.
    """
    series = f"istio_requests_total{{{selector}}}"
    return f"({series} unless {series} offset {window}ms) or increase({series}[{window}ms])"


def _selector(label: SourceLabel, sources: Iterable[ChartSource]) -> str:
    names: defaultdict[str, set[str]] = defaultdict(set)
    for one in sources:
        names["destination_workload_namespace"].add(one.namespace)
        names[label.value].add(one.name)
    matchers = [f'{name}=~"{_any_of(values)}"' for name, values in names.items()]
    return ",".join(['reporter=~"destination|waypoint"', *matchers])


def _any_of(values: Iterable[str]) -> str:
    return "|".join(templates.quote(one, is_pattern=True) for one in sorted(values))


def on_grid(values: Iterable[Any], span: ChartRange) -> Points:
    points: Points = [None] * span.points
    for at, value in values:
        position = round((float(at) - span.start) / span.step)
        number = float(value)
        if 0 <= position < len(points) and math.isfinite(number):
            points[position] = number
    return points
