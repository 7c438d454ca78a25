"""Data for the dashboard's charts. Requests for the same range share one query to Prometheus."""

import asyncio
import datetime
import math
from collections import OrderedDict
from collections.abc import Awaitable, Callable, Collection, Coroutine, Hashable, Iterable, Sequence
from typing import Any

from daemon.cluster.store import Store
from daemon.cluster.whole_records import ReadWhole
from daemon.model import measurements
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryRef
from daemon.model.measurements import (
    ChartMetric,
    ChartRange,
    ChartSource,
    ComparedVersions,
    CriterionQuery,
    Points,
    Readings,
)
from daemon.model.revision import CanaryRevision, newest
from daemon.model.rollback import Rollback, Trigger
from daemon.monitoring.request_metrics.description import RequestDescription, select_sources
from daemon.oncall.status.policy import canary_health, comparison_views, last_requests, release_time
from daemon.oncall.status.policy.comparison_views import round_figure
from daemon.oncall.status.protocols import CanaryMetrics
from daemon.util import errors, system
from daemon.util.concurrency.time_slices import iterate_in_slices

NOT_CONFIGURED = (
    "No Prometheus is configured. Set gates.prometheus_url or proof.prometheus_url to see error rates and latencies."
)
NOT_COMPARABLE = (
    "Both versions have the same workload and the same Service, and no label in Prometheus tells them apart."
)
NO_SERIES = "Prometheus has no known metric of requests for this canary in this time."

_OVERVIEW_SECONDS = 900
_OVERVIEW_POINTS = 60
_POINTS = 240
_FINEST_SECONDS = 15.0
"""The shortest step between two points, unless a chart shows a shorter time. It is the usual scrape interval."""
_CACHED_QUERIES = 128
_AROUND_ZERO = 60.0
_BEFORE_ALERT = 600.0
"""The seconds before an alert in which its cause is looked for."""


class ChartService:
    """Reads the series that the dashboard's charts show.

    ``metrics`` is None if no Prometheus is configured. ``criteria`` returns the queries of a canary's checks for rates
    over a number of seconds. ``describe`` says how Prometheus counts the requests of a canary. Without a description,
    the charts show the standard metrics of Istio.
    """

    def __init__(
        self,
        *,
        store: Store,
        metrics: CanaryMetrics | None,
        criteria: Callable[[Canary, float], Sequence[CriterionQuery]],
        clock: system.Clock,
        read_whole: ReadWhole,
        describe: Callable[[Canary], Awaitable[RequestDescription | None]] | None,
    ) -> None:
        self._read_whole = read_whole
        self._describe = describe
        self._criteria = criteria
        self._store = store
        self._metrics = metrics
        self._clock = clock
        self._queries: OrderedDict[Any, asyncio.Task[Any]] = OrderedDict()

    async def compare_many(self, refs: Collection[CanaryRef]) -> dict[str, Any]:
        """Error rates and 95th percentiles of several canaries, since the first of them began, but at most over the
        last 15 minutes."""
        now = self._clock.now()
        since = now - datetime.timedelta(seconds=self._overview_seconds(refs, now))
        span = measurements.align_range(
            since.timestamp(), now.timestamp(), points=_OVERVIEW_POINTS, finest=self._finest(since, now)
        )
        selected = await asyncio.gather(*(self._select(self._store.canary(ref)) for ref in refs))
        pairs = {ref: pair for ref, pair in zip(refs, selected, strict=True) if pair is not None}
        document: dict[str, Any] = {"start": span.start, "step": span.step, "problem": None, "canaries": {}}
        document["measured"] = {}

        sources = frozenset(one for pair in pairs.values() for one in (pair.canary, pair.stable))
        if self._metrics is None:
            return document | {"problem": NOT_CONFIGURED, "measured": await self._read_measured(refs, span)}
        try:
            found = {
                metric: await self._read(metric, sources, span) for metric in (ChartMetric.ERRORS, ChartMetric.P95)
            }
        except errors.ExternalError as error:
            return document | {"problem": str(error), "measured": await self._read_measured(refs, span)}
        return document | {
            "canaries": {str(ref): await self._series(ref, pair, found, span) for ref, pair in pairs.items()}
        }

    async def compare(self, ref: CanaryRef, since: datetime.datetime, until: datetime.datetime) -> dict[str, Any]:
        """All series of one canary. ``problem`` says why Prometheus has none. ``measured`` are Pullback's own."""
        span = measurements.align_range(
            since.timestamp(), until.timestamp(), points=_POINTS, finest=self._finest(since, until)
        )
        document: dict[str, Any] = {
            "start": span.start,
            "step": span.step,
            "problem": None,
            "series": {},
            "criteria": [],
        }
        document["measured"] = comparison_views.build_series(await self._read_revisions(ref, since, until), span)

        canary = self._store.canary(ref)
        if self._metrics is None:
            return document | {"problem": NOT_CONFIGURED}
        if canary is not None:
            document["criteria"] = [await self._criterion(one, span) for one in self._criteria(canary, span.step * 4)]
        pair = await self._select(canary)
        if pair is None:
            return document | {"problem": NOT_COMPARABLE}

        sources = frozenset({pair.canary, pair.stable})
        try:
            found = {metric: await self._read(metric, sources, span) for metric in ChartMetric}
        except errors.ExternalError as error:
            return document | {"problem": str(error)}
        if not any(found.values()):
            return document | {"problem": NO_SERIES}

        if (last := newest(self._store.revisions(ref))) is not None and last.promoted_at is not None:
            document["measured"] = None  # it ends at the promotion, and would hide a later failure
        return document | {"series": await self._series(ref, pair, found, span)}

    async def _read_revisions(
        self, ref: CanaryRef, since: datetime.datetime, until: datetime.datetime
    ) -> list[CanaryRevision]:
        """Reads the whole records of the revisions that can have counted requests in this time."""
        records = sorted(self._store.revisions(ref), key=lambda one: one.began_at)
        first = max(0, sum(one.began_at < since for one in records) - 1)
        return await self._read_whole(one for one in records[first:] if one.began_at < until)

    async def _read_measured(self, refs: Collection[CanaryRef], span: ChartRange) -> dict[str, Any]:
        return {
            str(ref): self._build_measured(record, span)
            async for ref in iterate_in_slices(refs)
            if (record := newest(self._store.revisions(ref))) is not None
        }

    def _build_measured(self, record: CanaryRevision, span: ChartRange) -> dict[str, Any] | None:
        """Pullback's own series of a revision.

        Once its promotion has begun, they omit the figures of the analysis, which would contradict a page after the
        promotion.
        """
        canary = self._store.canary(record.canary)
        if record.promoted_at or (canary is not None and canary.phase in PRIMARY_CHANGING):
            return comparison_views.build_promoted_series(record, span)
        return comparison_views.build_series([record], span)

    async def _series(
        self, ref: CanaryRef, pair: ComparedVersions, found: dict[ChartMetric, Readings], span: ChartRange
    ) -> dict[str, Any]:
        """The series of both versions by metric. After a rollback, the canary's errors and latency end with its last
        request."""
        series: dict[str, Any] = {metric.value: _pair(readings, pair) for metric, readings in found.items()}
        records = self._store.records(ref) if any(found.values()) else ()
        record = next((one for one in reversed(records) if one.timeline.zeroed_at is not None), None)
        counted = await self.count_last_requests(record) if record is not None and not record.released_by else None
        if counted is None:
            return series
        end = max(0, math.ceil((counted["until"] - span.start) / span.step) + 1)
        for name, both in series.items():
            if name != ChartMetric.REQUESTS and both["canary"] is not None:
                both["canary"] = [one if position < end else None for position, one in enumerate(both["canary"])]
        series[ChartMetric.ERRORS.value]["beforeRollback"] = counted
        return series

    async def count_last_requests(self, record: Rollback) -> dict[str, Any] | None:
        """Counts the requests of both versions, from the canary's first failure in its last minute to its last request.

        Returns None if they are unknown, or if the canary has another release now.
        """
        pair = await self._select_rolled_back(record)
        metrics = self._metrics
        zeroed_at = record.timeline.zeroed_at
        if metrics is None or pair is None or zeroed_at is None:
            return None

        zero = zeroed_at.timestamp()
        until = min(zero + _AROUND_ZERO, self._clock.now().timestamp())
        span = measurements.align_range(
            self._limit_to_release(zero - _AROUND_ZERO, record), until, points=_POINTS, finest=1
        )
        try:
            new = await self._share((pair.canary, span), lambda: metrics.read_counters(pair.canary, span))
            old = await self._share((pair.stable, span), lambda: metrics.read_counters(pair.stable, span))
        except errors.ExternalError:
            return None

        period = last_requests.find_period(*new)
        if period is None:
            return None
        return {
            "since": span.start + (period.first - 1) * span.step,
            "until": span.start + period.last * span.step,
            **{
                side: {"requests": period.count(every), "failed": period.count(failed)}
                for side, (every, failed) in (("canary", new), ("stable", old))
            },
        }

    async def first_failure_and_last_request(
        self, record: Rollback
    ) -> tuple[datetime.datetime | None, datetime.datetime | None]:
        """The times of the canary's first failure and last request, as exact as Prometheus scrapes. None if unknown."""
        pair = await self._select_rolled_back(record)
        if self._metrics is None or pair is None:
            return None, None

        onset = canary_health.began_at(record).timestamp()
        reached = (record.timeline.proved_at or self._clock.now()).timestamp()
        span = measurements.align_range(
            self._limit_to_release(onset - _BEFORE_ALERT, record),
            min(reached, onset + _BEFORE_ALERT) + 5,
            points=1200,
            finest=1,
        )
        try:
            every, failed = await self._metrics.read_counters(pair.canary, span)
        except errors.ExternalError:
            return None, None

        rises = [[_time(span, one) for one in last_requests.find_rises(counter)] for counter in (failed, every)]
        first = min(rises[0], default=None)
        last = max(rises[1], default=None)
        if first is not None and record.trigger is not Trigger.MANUAL:
            # The failures have caused the rollback. Prometheus can read them after that.
            first = min(first, record.started_at)
        return first, last

    async def stop(self) -> None:
        for query in self._queries.values():
            query.cancel()
        await asyncio.gather(*self._queries.values(), return_exceptions=True)

    def _overview_seconds(self, refs: Iterable[CanaryRef], now: datetime.datetime) -> float:
        canaries = filter(None, map(self._store.canary, refs))
        begun = [one.analysis_started_at for one in canaries if one.analysis_started_at is not None]
        age = (now - min(begun, default=now)).total_seconds()
        # Whole minutes, so that requests at about the same time ask for the same range.
        return min(_OVERVIEW_SECONDS, max(2, math.ceil(age / 60)) * 60)

    async def _select_rolled_back(self, record: Rollback) -> ComparedVersions | None:
        """The two versions to compare for a rollback. None if the canary has another release now."""
        canary = self._store.canary(record.canary)
        is_present = release_time.is_of_present_release(record, canary, self._store.revisions(record.canary))
        return await self._select(canary) if is_present else None

    def _limit_to_release(self, since: float, record: Rollback) -> float:
        start = release_time.find_start(
            record, self._store.revisions(record.canary), self._store.records(record.canary)
        )
        return since if start is None else max(since, math.ceil(start.timestamp()))

    async def _select(self, canary: Canary | None) -> ComparedVersions | None:
        if canary is None:
            return None
        try:
            found = await self._describe(canary) if self._describe is not None else None
        except errors.ExternalError:
            found = None  # the read of the series reports the error
        if found is None:
            return measurements.select_versions(canary)
        versions = self._store.version(canary), self._store.stable_version(canary)
        return select_sources(found, canary, versions) or measurements.select_versions(canary)

    async def _criterion(self, query: CriterionQuery, span: ChartRange) -> dict[str, Any]:
        document: dict[str, Any] = {"name": query.name, "min": query.min, "max": query.max, "problem": None}
        try:
            canary = await self._read_query(query.canary, span)
            stable = await self._read_query(query.stable, span)
        except errors.ExternalError as error:
            return document | {"canary": None, "stable": None, "problem": str(error)}
        return document | {"canary": _rounded(canary), "stable": _rounded(stable)}

    @staticmethod
    def _finest(since: datetime.datetime, until: datetime.datetime) -> float:
        return min(_FINEST_SECONDS, (until - since).total_seconds() / 60)

    async def _read(self, metric: ChartMetric, sources: frozenset[ChartSource], span: ChartRange) -> Readings:
        metrics = self._metrics
        if metrics is None or not sources:
            return {}
        return await self._share((metric, sources, span), lambda: metrics.read(metric, sources, span))

    async def _read_query(self, query: str | None, span: ChartRange) -> Points | None:
        metrics = self._metrics
        if metrics is None or query is None:
            return None
        return await self._share((query, span), lambda: metrics.read_query(query, span))

    async def _share[Result](self, key: Hashable, read: Callable[[], Coroutine[Any, Any, Result]]) -> Result:
        """Runs ``read``, or shares the result of an earlier call with this key, unless that call has failed."""
        query: asyncio.Task[Result] | None = self._queries.get(key)
        if query is None or (query.done() and (query.cancelled() or query.exception() is not None)):
            query = self._queries[key] = asyncio.get_running_loop().create_task(read())
            query.add_done_callback(_retrieve_error)
            while len(self._queries) > _CACHED_QUERIES:
                self._queries.popitem(last=False)
        return await asyncio.shield(query)


def _retrieve_error(query: asyncio.Task[Any]) -> None:
    """Marks the error of a query as retrieved. Without a caller that still waits, asyncio would log it."""
    if not query.cancelled():
        query.exception()


def _pair(readings: Readings, pair: ComparedVersions) -> dict[str, Points | None]:
    return {"canary": _rounded(readings.get(pair.canary)), "stable": _rounded(readings.get(pair.stable))}


def _rounded(points: Points | None) -> Points | None:
    return None if points is None else [round_figure(point) for point in points]


def _time(span: ChartRange, position: int) -> datetime.datetime:
    return datetime.datetime.fromtimestamp(span.start + position * span.step, datetime.UTC)
