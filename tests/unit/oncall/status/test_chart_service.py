"""The time range of the overview's charts, and the times of a rollback that only Prometheus knows."""

import datetime
from typing import Any

import pytest

from daemon.cluster.whole_records import WholeRecords
from daemon.model.canary import Canary
from daemon.model.measurements import ChartMetric, ChartRange, ChartSource, Points, Readings
from daemon.model.rollback import RollbackPhase, Trigger
from daemon.oncall.status.chart_service import ChartService
from tests.support.builders import samples


class Prometheus:
    """Reads the counters late: the failures appear ``late`` seconds after the rollback."""

    def __init__(self, late: float = 0.0) -> None:
        self.late = late
        self.spans: list[ChartRange] = []

    async def read(self, metric: ChartMetric, sources: frozenset[ChartSource], span: ChartRange) -> Readings:
        self.spans.append(span)
        return {}

    async def read_counters(self, source: ChartSource, span: ChartRange) -> tuple[Points, Points]:
        seen = samples.record().started_at.timestamp() + self.late
        times = range(span.start, span.end + 1, span.step)
        return [1000.0 for _ in times], [5.0 if time >= seen else 0.0 for time in times]

    async def read_query(self, query: str, span: ChartRange) -> Points:
        raise NotImplementedError


class Store:
    def __init__(self, canary: Canary) -> None:
        self._canary = canary

    def canary(self, _: Any) -> Canary:
        return self._canary

    def revisions(self, _: Any) -> tuple[()]:
        return ()

    records = revisions


class Clock:
    def __init__(self, now: datetime.datetime) -> None:
        self._now = now

    def now(self) -> datetime.datetime:
        return self._now


def service(prometheus: Prometheus, now: datetime.datetime) -> ChartService:
    store: Any = Store(samples.canary())
    clock: Any = Clock(now)
    read_whole = WholeRecords(revisions=None).read  # the store has no summary
    return ChartService(
        store=store, metrics=prometheus, criteria=lambda *_: (), clock=clock, read_whole=read_whole, describe=None
    )


@pytest.mark.parametrize(("age", "seconds"), [(20, 120), (290, 300), (7200, 900)])
async def test_the_overview_begins_with_the_analysis(age: float, seconds: float) -> None:
    canary, prometheus = samples.canary(), Prometheus()
    assert canary.analysis_started_at is not None
    now = canary.analysis_started_at + datetime.timedelta(seconds=age)
    await service(prometheus, now).compare_many({canary.ref})
    span = prometheus.spans[0]
    assert seconds <= span.end - span.start + span.step <= seconds + 2 * span.step
    assert span.points >= 50


async def test_the_failures_that_caused_a_rollback_are_not_after_it() -> None:
    charts = service(Prometheus(late=3), samples.after(600))
    detected = samples.record(phase=RollbackPhase.COMPLETED, trigger=Trigger.DETECTION, alert=None)
    first, last = await charts.first_failure_and_last_request(detected)
    assert (first, last) == (detected.started_at, None)


async def test_the_first_scrape_of_a_pod_counts():
    class NewPod(Prometheus):
        async def read_counters(self, source, span):
            scrapes = [(time - started + 20) // 15 for time in range(span.start, span.end + 1, span.step)]
            return [[None if one < 0 else values[one > 0] for one in scrapes] for values in ((40, 190), (8, 38))]

    record = samples.record(phase=RollbackPhase.COMPLETED, trigger=Trigger.DETECTION, alert=None)
    started = record.started_at.timestamp()
    first, _ = await service(NewPod(), samples.after(600)).first_failure_and_last_request(record)
    assert first.timestamp() == started - 20
