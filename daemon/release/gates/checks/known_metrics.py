"""The success criteria that need no query, because Pullback knows how Prometheus counts the requests of a canary."""

import enum
import math
import re
from collections.abc import Awaitable, Callable
from typing import NamedTuple, Protocol, cast

from daemon.model.canary import Canary
from daemon.model.gate import CheckTarget
from daemon.model.measurements import ChartMetric
from daemon.monitoring.request_metrics.description import DescribedSource, RequestDescription, select_sources

_MIN_SCRAPES = 3
"""The fewest scrapes that the window of a query covers. A rate needs two samples."""
_LIMIT = re.compile(r"(\d*\.?\d+) ?(%|ms|s)")


class KnownMetric(enum.StrEnum):
    """A value of the option ``metric``."""

    ERROR_RATE = "error-rate"
    SUCCESS_RATE = "success-rate"
    LATENCY_P50 = "latency-p50"
    LATENCY_P95 = "latency-p95"
    LATENCY_P99 = "latency-p99"

    @property
    def unit(self) -> str:
        return "ms" if self.startswith("latency") else "%"

    def parse_limit(self, value: object) -> float:
        """Parses a limit such as ``0.5%`` or ``200ms`` into the metric's unit.

        Raises ValueError if the limit has no unit: for Flagger, 0.5 is a percentage, and in a query it is a half.
        """
        factors = {"%": 1} if self.unit == "%" else {"ms": 1, "s": 1000}
        found = _LIMIT.fullmatch(str(value).strip())
        if found is None or found[2] not in factors:
            example = "0.5%" if self.unit == "%" else "200ms"
            raise ValueError(f"expected a value with its unit, such as {example}, got {value!r}")
        return float(found[1]) * factors[found[2]]


class Queries(NamedTuple):
    """The PromQL of one run of a check. ``stable`` and ``requests`` are empty if it needs none."""

    canary: str
    stable: str
    requests: str


class MetricSource(Protocol):
    """Knows the series of canaries."""

    @property
    def describe(self) -> Callable[[Canary], Awaitable[RequestDescription | None]]: ...

    def query(self, metric: ChartMetric, source: DescribedSource, seconds: float) -> str: ...


class KnownMetrics:
    """Builds the PromQL of each ``KnownMetric``. ``versions`` gives the version labels of a canary and of its stable
    version."""

    def __init__(self, source: MetricSource, versions: Callable[[Canary], tuple[str, str]]) -> None:
        self._source = source
        self._versions = versions

    async def find_queries(self, metric: KnownMetric, target: CheckTarget) -> Queries | None:
        """The queries that measure the metric for the target. Returns None if Prometheus has no such series. Raises
        ExternalError."""
        found = await self._source.describe(target.canary)
        pair = select_sources(found, target.canary, self._versions(target.canary)) if found else None
        if found is None or pair is None:
            return None
        new, old = cast("tuple[DescribedSource, DescribedSource]", (pair.canary, pair.stable))
        seconds = math.ceil(max(target.window, _MIN_SCRAPES * found.scrape_seconds))
        canary, stable = (self._measure(metric, one, seconds) for one in (new, old))
        requests = f"round(({self._source.query(ChartMetric.REQUESTS, new, seconds)}) * {seconds})"
        return Queries(canary, stable, requests) if canary else None

    def _measure(self, metric: KnownMetric, source: DescribedSource, seconds: float) -> str:
        if metric.unit == "ms":
            return self._source.query(ChartMetric(metric.removeprefix("latency-")), source, seconds)
        # Rounded, because sums in another order differ in their last digit, and a limit can be 0%.
        failed = f"round(100 * ({self._source.query(ChartMetric.ERRORS, source, seconds)}), 0.000001)"
        return failed if metric is KnownMetric.ERROR_RATE else f"100 - {failed}"
