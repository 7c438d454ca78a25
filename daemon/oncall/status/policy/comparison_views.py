"""The stored comparison as a table and as the series of charts. Pure."""

import datetime
from collections.abc import Callable, Iterable
from typing import Any

from daemon.model.comparison import Answers, Counts, Period, read_comparison
from daemon.model.measurements import ChartRange
from daemon.model.revision import CanaryRevision

_LAST_TIME = 10**11
"""The latest Unix time that is taken for a date. A stored number can be too large for one."""
_SERIES: dict[str, Callable[[Counts, int], float | None]] = {
    "requests": lambda counts, seconds: counts.requests / seconds,
    "errors": lambda counts, _: counts.harmed_share,
    "mean": lambda counts, _: counts.mean_milliseconds,
}


def list_rows(record: CanaryRevision | None) -> list[dict[str, Any]]:
    """The rows of the table that compares both versions. The first row has all requests, and no endpoint."""
    found = read_comparison(record)
    return [
        {"endpoint": one.endpoint or None, "canary": _describe(one.canary), "stable": _describe(one.stable)}
        for one in (found.rows if found is not None else ())
    ]


def find_end(record: CanaryRevision | None) -> datetime.datetime | None:
    """The time until which the requests are counted. The leader stores them only every few seconds."""
    end = max((period.end for period in _list_periods([record] if record else [])), default=None)
    return None if end is None or end > _LAST_TIME else datetime.datetime.fromtimestamp(end, datetime.UTC)


def _describe(answers: Answers) -> dict[str, Any]:
    return {
        "requests": answers.counts.requests,
        "statuses": [{"status": name, "requests": number} for name, number in answers.statuses],
        "meanMilliseconds": round_figure(answers.counts.mean_milliseconds),
    }


def build_series(records: Iterable[CanaryRevision], span: ChartRange) -> dict[str, Any] | None:
    """Builds the series of a chart, or None if they have no point. A point sums up the periods that overlap its
    step."""
    return _sum_up(_list_periods(records), span)


def build_promoted_series(record: CanaryRevision, span: ChartRange) -> dict[str, Any] | None:
    """Builds the series for the time in which the new version has had all requests. It is still the side ``canary``."""
    series = _sum_up((period for period in _list_periods([record]) if not period.stable.requests), span)
    return series and series | {"isPromoted": True}


def _list_periods(records: Iterable[CanaryRevision]) -> list[Period]:
    return [*found.course for found in filter(None, map(read_comparison, records))]


def _sum_up(course: Iterable[Period], span: ChartRange) -> dict[str, Any] | None:
    by_point: list[list[Period]] = [[] for _ in range(span.points)]
    for period in course:
        first, last = ((time - span.start) // span.step for time in (period.start, period.end - 1))
        for periods in by_point[max(0, first) : max(0, last + 1)]:
            periods.append(period)
    if not any(by_point):
        return None

    series: dict[str, Any] = {name: {"canary": [], "stable": []} for name in _SERIES}
    for periods in by_point:
        canary = Counts()
        stable = Counts()
        seconds = 0
        for one in periods:
            canary = canary.add(one.canary)
            stable = stable.add(one.stable)
            seconds = seconds + one.end - one.start
        for name, read in _SERIES.items():
            for side, counts in (("canary", canary), ("stable", stable)):
                series[name][side].append(round_figure(read(counts, seconds)) if seconds > 0 else None)
    return series


def round_figure(value: float | None) -> float | None:
    return None if value is None else float(f"{value:.4g}")
