"""The queries of charts and of the proof of zero, from the description of a canary's requests.

Without a description, their base classes ask for the standard metrics of Istio.
"""

import asyncio
import datetime
import math
from collections.abc import Sequence
from typing import Any, override

import aiohttp

from daemon.model.canary import Canary, CanaryRef
from daemon.model.measurements import ChartMetric, ChartRange, ChartSource, Points, Readings
from daemon.monitoring.access import Access
from daemon.monitoring.prometheus.queries import (
    PERCENTILES,
    PrometheusCanaryMetrics,
    PrometheusTrafficMetrics,
    on_grid,
    parse_number,
)
from daemon.monitoring.prometheus.request_describer import RequestDescriber
from daemon.monitoring.promql import query_limit
from daemon.monitoring.promql.templates import name_label
from daemon.monitoring.request_metrics.description import (
    SIDECAR,
    DescribedSource,
    Naming,
    RequestDescription,
    count_requests,
    escape,
    is_rollout,
    join,
    match,
    select_place,
    select_requests,
    sum_requests,
)
from daemon.monitoring.request_metrics.families import ISTIO, Family, select_any_counter
from daemon.util import errors
from daemon.util.parsing.lenient import at

_MIN_WINDOW_SECONDS = 60.0
_SCRAPE_JITTER_SECONDS = 5.0
_MONITORING_RATE = 5.0
"""Requests per second that probes and reads of metrics can cause in one pod, if no label tells them apart."""
_UNCLEAR_SECONDS = 30.0
_SCRAPE_RATE = 0.5
"""Requests per second that scrapes and the health checks of a load balancer can cause in one sidecar."""
_SCRAPERS = "|unknown|.*(prometheus|vmagent|collector|alloy|grafana-agent).*"
"""Matches the values of Istio's ``source_workload`` that can be scrapers. A caller outside the mesh is ``unknown``."""


class DescribedCanaryMetrics(PrometheusCanaryMetrics):
    """Reads the series of charts from the standard metrics of Istio, and from sources of the type
    ``DescribedSource``."""

    def __init__(
        self,
        session: aiohttp.ClientSession,
        *,
        url: str,
        window: float,
        timeout: float,
        access: Access,
        custom: Sequence[Family] = (),
    ) -> None:
        super().__init__(session, url=url, window=window, timeout=timeout, access=access)
        self.describe = RequestDescriber(self._api, custom).describe

    @override
    async def read(self, metric: ChartMetric, sources: frozenset[ChartSource], span: ChartRange) -> Readings:
        described = sorted((one for one in sources if isinstance(one, DescribedSource)), key=lambda one: one.matchers)
        found = dict(await super().read(metric, sources - set(described), span))
        queries = [
            f'label_replace({query}, "source", "{index}", "", "")'
            for index, one in enumerate(described)
            if (query := _chart_query(metric, one, max(self._window, span.step, 2 * one.description.scrape_seconds)))
        ]
        for joined in query_limit.join_within_limit(queries):
            result = await self._ask(joined, span)
            try:
                found |= {described[int(one["metric"]["source"])]: on_grid(one["values"], span) for one in result}
            except (ArithmeticError, LookupError, TypeError, ValueError) as error:
                raise errors.Unavailable(f"{self._what}: the series cannot be read") from error
        return found

    def query(self, metric: ChartMetric, source: DescribedSource, seconds: float) -> str:
        """The PromQL of a chart, over this window. Empty for a percentile without a histogram."""
        return _chart_query(metric, source, seconds)

    @override
    async def read_counters(self, source: ChartSource, span: ChartRange) -> tuple[Points, Points]:
        if not isinstance(source, DescribedSource):
            return await super().read_counters(source, span)
        every, good = (
            sum_requests(source.description.counters, source.matchers, successes=successes)
            for successes in (False, True)
        )
        return await self.read_query(every, span), await self.read_query(f"{every} - ({good} or vector(0))", span)


def _chart_query(metric: ChartMetric, source: DescribedSource, seconds: float) -> str:
    """The PromQL of a chart, over a window of ``seconds``. Empty for a percentile without a histogram."""
    found = source.description
    window = f"{math.ceil(seconds * 1000)}ms"
    if metric is ChartMetric.REQUESTS:
        return sum_requests(found.counters, source.matchers, window)
    if metric is ChartMetric.ERRORS:
        every, good = (
            f"sum({count_requests(found.counters, source.matchers, window, successes=one)})" for one in (False, True)
        )
        return f"1 - ({good} or vector(0)) / ({every} > 0)"
    if not found.histogram:
        return ""
    (buckets,) = select_requests((found.counters[0]._replace(name=found.histogram),), source.matchers)
    percentile = f"histogram_quantile({PERCENTILES[metric]}, sum by (le) (rate({buckets}[{window}])))"
    return f"{percentile} * {found.histogram_seconds * 1000:g}"


class DescribedTrafficMetrics(PrometheusTrafficMetrics):
    """Reads the request rate of a canary when ``proof.prometheus_query`` has its default.

    That query comes first, because it also counts requests that reach no pod. It does not apply to a Rollout. If it
    gives no rate, the description of the canary's requests is used.
    """

    def __init__(
        self,
        session: aiohttp.ClientSession,
        *,
        url: str,
        query: str,
        timeout: float,
        access: Access,
        custom: Sequence[Family] = (),
    ) -> None:
        super().__init__(session, url=url, query=query, timeout=timeout, access=access)
        self._describer = RequestDescriber(self._api, custom)
        self._any_counter = select_any_counter(custom)
        self._unclear_until: dict[CanaryRef, float] = {}

    @override
    def has_canary_metrics(self, canary: Canary) -> bool:
        """Whether the metrics can show the canary's requests. False for a while after a read that has shown neither
        requests of users nor their absence."""
        return asyncio.get_running_loop().time() >= self._unclear_until.get(canary.ref, -math.inf)

    @override
    async def read_canary_rate(self, canary: Canary) -> float | None:
        rate = None if is_rollout(canary) else await super().read_canary_rate(canary)
        if rate is not None:
            pods = select_place(SIDECAR._replace(reporter=""), canary.workload_namespace, escape(canary.workload))
            if not rate or await self._has_users(pods, _MIN_WINDOW_SECONDS):
                return rate
            self._note_unclear(canary)
            return None

        try:
            found = await self._describer.describe(canary)
        except errors.ExternalError:
            found = None  # the proof must not depend on this larger query
        if found is not None:
            rate = await self._read_described_rate(canary, found)
        elif not is_rollout(canary) and await super().read_missing_metrics() == await self.read_missing_metrics():
            return None  # the default query applies, and has no data
        if rate is None:
            self._note_unclear(canary)
        return rate

    def _note_unclear(self, canary: Canary) -> None:
        now = asyncio.get_running_loop().time()
        self._unclear_until = {ref: until for ref, until in self._unclear_until.items() if until > now}
        self._unclear_until[canary.ref] = now + _UNCLEAR_SECONDS

    async def _has_users(self, matchers: str, seconds: float) -> bool:
        """Whether the selected pods get more requests than monitoring explains. Istio's series have no path, so a
        scrape through a sidecar counts like the request of a user."""
        every, unclear = (
            f"rate({ISTIO.counter}{{{join(matchers, further)}}}[{seconds:g}s])"
            for further in ("", join('reporter="destination"', match("source_workload", _SCRAPERS)))
        )
        query = f"sum({every} unless {unclear} or sum by (instance) ({unclear}) > {_SCRAPE_RATE})"
        return any(self._convert(_read_values, await self._request("query", {"query": query})))

    @override
    async def read_last_request_time(
        self, canary: Canary, since: datetime.datetime, until: datetime.datetime
    ) -> datetime.datetime | None:
        return None if is_rollout(canary) else await super().read_last_request_time(canary, since, until)

    @override
    async def read_missing_metrics(self) -> tuple[str, ...]:
        missing = await super().read_missing_metrics()
        has_other = missing and at(await self._request("query", {"query": self._any_counter}), "result")
        return () if has_other else missing

    async def _read_described_rate(self, canary: Canary, found: RequestDescription) -> float | None:
        matchers = found.select(canary)
        if matchers is None:
            return None
        seconds = math.ceil(max(_MIN_WINDOW_SECONDS, found.scrape_seconds + _SCRAPE_JITTER_SECONDS))
        by = name_label(found.place.label)
        query = f"sum by ({by}) ({count_requests(found.counters, matchers, f'{seconds}s')}) / {seconds}"
        rates = self._convert(_read_values, await self._api.read("POST", "query", {"query": query}))
        is_unclear = found.place.naming is Naming.POD and 0 < max(rates, default=0) <= _MONITORING_RATE
        if found.place == SIDECAR and any(rates):
            is_unclear = not await self._has_users(matchers, 2 * seconds)
        return sum(rates) if rates and not is_unclear else None


def _read_values(data: Any) -> list[float]:
    return [parse_number(one["value"][1]) for one in data["result"]]
