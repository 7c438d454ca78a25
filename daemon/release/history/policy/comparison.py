"""Reduces the counters of both versions to a comparison of bounded size. Pure."""

import math
from collections import Counter
from collections.abc import Iterable

from daemon.model.comparison import Answers, Counts, Period, Row
from daemon.model.measurements import EndpointCounters, RequestCounters

MAX_ENDPOINTS = 5
MAX_STATUSES = 4
MAX_PERIODS = 60


def count(counters: RequestCounters | EndpointCounters) -> Counts:
    harmed = max(counters.failed, sum(number for status, number in counters.statuses if status.harm))
    buckets = dict(counters.buckets) if isinstance(counters, RequestCounters) else {}
    timed = buckets.get(math.inf, counters.requests) if counters.duration else 0
    return Counts(*map(round, (counters.requests, harmed, timed, 1000 * counters.duration)))


def build_rows(canary: RequestCounters, stable: RequestCounters, earlier: Iterable[Row]) -> tuple[Row, ...]:
    """The rows of the comparison: the total, and then the endpoints that differ most. ``earlier`` has the requests that
    another leader has counted."""
    rows = {one.endpoint: one for one in earlier}
    of_stable = {one.name: one for one in stable.endpoints}

    def add(name: str, new: RequestCounters | EndpointCounters, old: RequestCounters | EndpointCounters) -> None:
        known = rows.get(name) or Row(name, Answers(), Answers())
        rows[name] = Row(name, _add_answers(known.canary, new), _add_answers(known.stable, old))

    add("", canary, stable)
    for one in canary.endpoints:
        add(one.name, one, of_stable.get(one.name) or RequestCounters())
    total = rows.pop("")
    return total, *sorted(rows.values(), key=_measure_difference, reverse=True)[:MAX_ENDPOINTS]


def _add_answers(known: Answers, counters: RequestCounters | EndpointCounters) -> Answers:
    statuses = Counter(dict(known.statuses))
    for status, number in counters.statuses:
        statuses[status.name] += round(number)
    return Answers(known.counts.add(count(counters)), tuple((+statuses).most_common(MAX_STATUSES)))


def _measure_difference(row: Row) -> tuple[float, int]:
    """The harmed requests that stable does not explain. A second of added waiting counts like one of them."""
    new = row.canary.counts
    old = row.stable.counts
    harmed = new.harmed - new.requests * (old.harmed_share or 0)
    waited = new.milliseconds - new.timed * old.mean_milliseconds if old.mean_milliseconds is not None else 0
    return max(0, harmed) + max(0, waited) / 1000, new.requests


def add_period(course: tuple[Period, ...], period: Period) -> tuple[Period, ...]:
    """Appends a period to the course. Above ``MAX_PERIODS``, joins the two periods that are shortest for their age, so
    that the last minute of a long release stays exact."""
    periods = [*course[-MAX_PERIODS:], period]
    if len(periods) > MAX_PERIODS:

        def relative_length(index: int) -> float:
            start = periods[index].start
            return (periods[index + 1].end - start) / max(1, period.end - start)

        index = min(range(MAX_PERIODS), key=relative_length)
        first = periods[index]
        second = periods.pop(index + 1)
        periods[index] = Period(
            first.start, second.end, first.canary.add(second.canary), first.stable.add(second.stable)
        )
    return tuple(periods)
