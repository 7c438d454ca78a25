"""Passes if the result of a Prometheus query is within limits.

If there is no data, or too few requests, the result is undecided.
"""

import contextlib
import dataclasses
import math
import pathlib
import re
from collections.abc import Mapping
from typing import Any, Self

import aiohttp
import pydantic

from daemon.model.gate import CheckResult, CheckState, CheckTarget
from daemon.model.measurements import CriterionQuery
from daemon.monitoring.access import ANONYMOUS, Access, Headers, Username
from daemon.monitoring.prometheus.api import PrometheusApi
from daemon.release.gates.checks import (
    TIMEOUT_MARGIN_SECONDS,
    CaFile,
    CheckDependencies,
    CheckOptions,
    LimitedSeconds,
    NoDataResult,
    Number,
    failed,
    passed,
    time_limit,
    without_data,
)
from daemon.release.gates.checks.known_metrics import KnownMetric, Queries
from daemon.release.gates.checks.templates import QueryTemplate, fill_query
from daemon.settings.fields import HttpUrl, KindOptions, SecretFile, require_exactly_one
from daemon.util import errors
from daemon.util.parsing.formats import duration_or_default

KIND = "promql"

_CHARTED_OPTIONS = ("query", "stable", "ratio", "min", "max")
_RANGE = re.compile(r"\[\s*(\d+[smh]\w*)\s*[:\]]")
_MAX_RANGE_SECONDS = 300.0
"""The longest range of a query that counts for the window of a burst. A longer range delays a rollback only by this
time."""
_SCRAPE_SECONDS = 20.0
"""What the window of a burst gets in addition to the range, because the errors of one burst can reach Prometheus in two
scrapes."""
_SMALLEST_VALUE = 1e-12
"""In a ratio, a value that is closer to 0 than this counts as 0."""
_MIN_REQUESTS = 100
"""The number of requests that a result needs, for a ``metric`` without ``sample``."""
_EARLIER_TIMES = 6
"""At how many earlier times of its window a failed check is evaluated again."""


class Ratio(KindOptions):
    """Limits for the canary's value divided by the stable version's."""

    min: Number | None = None
    """The lowest value of canary divided by stable that passes."""
    max: Number | None = None
    """The highest value of canary divided by stable that passes."""
    floor: pydantic.NonNegativeFloat = 0.0
    """A lower value of the stable version counts as this one, so that one error against none does not fail the check.
    With 0, a stable value of 0 passes only if the canary's is 0 too."""

    @pydantic.model_validator(mode="after")
    def _check_limits(self) -> Self:
        if self.min is None and self.max is None:
            raise ValueError("expected min, max or both")
        return self


class Sample(KindOptions):
    """The number of requests that a result needs."""

    query: QueryTemplate | None = None
    """A PromQL query for the number of requests. A ``metric`` needs none."""
    min: Number
    """With fewer requests, ``too_few`` is the result."""


class Options(CheckOptions):
    """``kind: promql``."""

    metric: KnownMetric | None = None
    """Instead of ``query`` and ``stable``. Pullback builds them from the request metrics of each canary. ``min`` and
    ``max`` then need a unit, as in ``0.1%`` or ``200ms``. By default, a result needs 100 requests."""
    query: QueryTemplate | None = None
    """A PromQL query with one number as the result. Variables are replaced. ``$window`` is the soak time so far."""
    min: Number | None = None
    """The lowest value that passes."""
    max: Number | None = None
    """The highest value that passes."""
    stable: QueryTemplate | None = None
    """The query for the stable version, for ``ratio``."""
    ratio: Ratio | None = None
    """Limits for the canary's value divided by the stable version's."""
    sample: Sample | None = None
    """The number of requests that a result needs. With fewer requests, a ratio or a percentile means little."""
    too_few: NoDataResult = NoDataResult.UNDECIDED
    """Result if ``sample`` is below its ``min``."""
    no_data: NoDataResult = NoDataResult.UNDECIDED
    """Result if the query returns no series, or NaN. A counter that has never counted has no series. To count it as 0,
    add ``or 0 * QUERY`` to the query, with a query that always has data, such as the number of all requests."""
    url: HttpUrl | None = None
    """Another Prometheus than ``gates.prometheus_url``. The group ``prometheus`` does not apply to it."""
    bearer_token_file: SecretFile | None = None
    """A file with a bearer token."""
    timeout: LimitedSeconds = 5.0
    """Time limit for all queries together."""
    once: bool = False
    """If true, a check that has passed is not repeated for this revision."""
    username: Username = "pullback"
    """The user name for basic authentication."""
    password_file: SecretFile | None = None
    """A file with the password for basic authentication."""
    ca_file: CaFile | None = None
    """The certificate authority in PEM format."""
    headers: Headers = pydantic.Field(default={})
    """Further headers, such as ``X-Scope-OrgID`` for Mimir."""

    @pydantic.field_validator("min", "max", mode="before")
    @classmethod
    def _read_unit(cls, value: Any, info: pydantic.ValidationInfo) -> Any:
        metric = info.data.get("metric")
        return value if metric is None or value is None else metric.parse_limit(value)

    @pydantic.model_validator(mode="after")
    def _check_queries(self) -> Self:
        require_exactly_one({"query": self.query, "metric": self.metric})
        if self.metric is not None and (self.stable or self.url):
            raise ValueError("expected neither stable nor url together with metric")
        if self.metric is None and self.sample is not None and self.sample.query is None:
            raise ValueError("expected sample.query")
        return self

    @pydantic.model_validator(mode="after")
    def _check_limits(self) -> Self:
        if self.min is None and self.max is None and self.ratio is None:
            raise ValueError("expected min, max or ratio")
        if self.metric is None and (self.stable is None) != (self.ratio is None):
            raise ValueError("expected stable and ratio together")
        return self


def build(name: str, options: Options, dependencies: CheckDependencies) -> PromqlCheck:  # noqa: ARG001 - it needs none
    if not (options.metric or options.url or dependencies.prometheus_url):
        raise errors.ConfigurationError("url: expected a URL, since no Prometheus is configured")
    return PromqlCheck(options, dependencies)


def chart_query(name: str, configured: Mapping[str, Any], target: CheckTarget) -> CriterionQuery | None:
    """The queries of a configured check, filled in. None for another Prometheus, and for a ``metric``, which has a
    chart anyway."""
    if configured.get("url") or configured.get("headers") or not configured.get("query"):
        return None
    options = Options.model_validate({key: configured[key] for key in _CHARTED_OPTIONS if key in configured})
    stable = None if options.stable is None else fill_query(options.stable, target)
    return CriterionQuery(
        name, canary=fill_query(configured["query"], target), stable=stable, min=options.min, max=options.max
    )


class PromqlCheck:
    """The ``Check`` that runs PromQL queries, and compares their results with limits."""

    def __init__(self, options: Options, dependencies: CheckDependencies) -> None:
        self._options = options
        self._clock = dependencies.clock
        self._known_metrics = dependencies.known_metrics
        self._unit = options.metric.unit if options.metric is not None else ""
        url = (options.url or dependencies.prometheus_url).rstrip("/")
        shared = dependencies.prometheus_access if url == dependencies.prometheus_url.rstrip("/") else ANONYMOUS
        login = Access(None, options.username, options.password_file) if options.password_file else shared
        access = dataclasses.replace(
            login,
            ca_file=options.ca_file or shared.ca_file,
            headers={**shared.headers, **options.headers},
            cluster_labels=shared.cluster_labels,
        )
        self._prometheus = PrometheusClient(dependencies.session, url, options.bearer_token_file, access)
        self.timeout = options.timeout + TIMEOUT_MARGIN_SECONDS
        self.once = options.once

    async def run(self, target: CheckTarget) -> CheckResult:
        async with time_limit(self._options.timeout, self._prometheus.name):
            queries = await self._find_queries(target)
            if queries is None:
                problem = f"Prometheus has no series for the {self._options.metric} of the canary's pods"
                return without_data(self._options.no_data, f"{problem}; run `pullback protect`, or use kind: requests")
            result = await self._evaluate(queries)
        if not _is_out_of_limits(result):
            return result
        window = self._burst_window(queries)
        return dataclasses.replace(result, window=0.0 if window and await self._has_lasted(queries, window) else window)

    async def _find_queries(self, target: CheckTarget) -> Queries | None:
        options = self._options
        templates = options.query, options.stable, options.sample.query if options.sample is not None else None
        given = Queries(*(fill_query(one, target) if one else "" for one in templates))
        if options.metric is None:
            return given
        if self._known_metrics is None:  # `pullback protect` can still find one, so the daemon must start
            raise errors.Unavailable("no Prometheus is configured; run `pullback protect`, or set gates.prometheus_url")
        known = await self._known_metrics.find_queries(options.metric, target)
        return known and known._replace(requests=given.requests or known.requests)

    def _burst_window(self, queries: Queries) -> float:
        """The seconds for which one burst of errors can make the check fail."""
        ranges = _RANGE.findall(queries.canary)
        longest = max((duration_or_default(one, 0.0) for one in ranges), default=0.0)
        return min(longest, _MAX_RANGE_SECONDS) + min(longest, _SCRAPE_SECONDS)

    async def _has_lasted(self, queries: Queries, window: float) -> bool:
        """Whether the check has failed throughout the window. A failure at its beginning can be an earlier burst."""
        now = self._clock.now().timestamp()
        with contextlib.suppress(errors.ExternalError):
            async with time_limit(TIMEOUT_MARGIN_SECONDS / 2, self._prometheus.name):
                for number in range(_EARLIER_TIMES, 0, -1):
                    earlier = await self._evaluate(queries, now - window * number / _EARLIER_TIMES)
                    if not _is_out_of_limits(earlier):
                        return False
            return True
        return False

    async def _evaluate(self, queries: Queries, at: float | None = None) -> CheckResult:
        options = self._options
        unit = self._unit
        if queries.requests:
            requests = await self._query(queries.requests, at)
            least = options.sample.min if options.sample is not None else _MIN_REQUESTS
            if requests is None or requests < least:
                got = "no requests" if requests is None else f"{requests:g} requests"
                return without_data(options.too_few, f"not enough traffic yet: {got}, expected at least {least:g}")

        canary = await self._query(queries.canary, at)
        if canary is None:
            hint = "" if options.metric else "; if no series means 0, add `or 0 * …` to the query"
            return without_data(options.no_data, f"expected {self._expected()}, got no data{hint}")
        if limit := _exceeded_limit(canary, options.min, options.max):
            return failed(f"expected {limit}{unit}, got {canary:.4g}{unit}")
        if options.ratio is None:
            return passed(f"{canary:.4g}{unit}, expected {self._expected()}")

        stable = await self._query(queries.stable, at)
        if stable is None or math.isinf(stable):  # no ratio to infinity is meaningful
            got = "no data" if stable is None else f"{stable:g}"
            return without_data(
                options.no_data, f"expected {self._expected()}, got {got} of stable (canary {canary:.4g})"
            )
        return _compare(canary, stable, options.ratio)

    def _expected(self) -> str:
        options = self._options
        has_limits = (options.min, options.max) != (None, None)
        limits = [_describe_limits(options.min, options.max) + self._unit] if has_limits else []
        if options.ratio is not None:
            limits.append(f"{_describe_limits(options.ratio.min, options.ratio.max)} times stable")
        return " and ".join(limits)

    async def _query(self, query: str, at: float | None) -> float | None:
        value = await self._prometheus.query(query, at)
        return None if value is None or math.isnan(value) else value


class PrometheusClient:
    """Runs instant queries whose result is one number."""

    def __init__(
        self, session: aiohttp.ClientSession, url: str, token_file: pathlib.Path | None, access: Access
    ) -> None:
        """Connects to the Prometheus at ``url``. ``token_file`` replaces the credentials of ``access``."""
        token_file = token_file or access.bearer_token_file
        self._api = PrometheusApi(session, url, dataclasses.replace(access, bearer_token_file=token_file))
        self.name = self._api.name

    async def query(self, query: str, at: float | None = None) -> float | None:
        """The value of the query, or None if there is no series. Raises Rejected for an invalid query or result, and
        Unavailable."""
        # POST, because a query can be longer than a URL.
        data = await self._api.read("POST", "query", {"query": query} | ({} if at is None else {"time": f"{at:.3f}"}))
        try:
            return _parse_number(data)
        except (AttributeError, IndexError, KeyError, TypeError, ValueError) as error:
            raise errors.Rejected(f"{self.name}: expected an instant vector or a scalar") from error


def _parse_number(data: Any) -> float | None:
    if data["resultType"] == "scalar":
        return float(data["result"][1])
    if data["resultType"] != "vector":
        raise ValueError(data["resultType"])
    series = data["result"]
    if len(series) > 1:
        raise errors.Rejected(f"Prometheus: expected one number, got {len(series)} series: aggregate them in the query")
    return float(series[0]["value"][1]) if series else None


def _compare(canary: float, stable: float, ratio: Ratio) -> CheckResult:
    reference = max(stable, ratio.floor)
    values = f"canary {canary:.4g}, stable {stable:.4g}"
    if abs(reference) < _SMALLEST_VALUE:
        if abs(canary) < _SMALLEST_VALUE:
            return passed(f"{values}: no difference")
        if ratio.max is not None:
            return failed(f"expected at most {ratio.max:g} times stable, got {values}")
        return passed(f"{values}: above every ratio")
    found = canary / reference
    if limit := _exceeded_limit(found, ratio.min, ratio.max):
        return failed(f"expected {limit} times stable, got {found:.3g} ({values})")
    return passed(f"{found:.3g} times stable ({values}), expected {_describe_limits(ratio.min, ratio.max)}")


def _is_out_of_limits(result: CheckResult) -> bool:
    """Whether the check has failed because of its limits. It can also fail for a lack of data."""
    return result.state is CheckState.FAILED and not result.no_data


def _exceeded_limit(value: float, minimum: float | None, maximum: float | None) -> str:
    if minimum is not None and value < minimum:
        return f"at least {minimum:g}"
    if maximum is not None and value > maximum:
        return f"at most {maximum:g}"
    return ""


def _describe_limits(minimum: float | None, maximum: float | None) -> str:
    if minimum is not None and maximum is not None:
        return f"{minimum:g} to {maximum:g}"
    return f"at least {minimum:g}" if minimum is not None else f"at most {maximum:g}"
