"""Finds out whether the demand for a service has jumped as its outage began. Pure.

In a peak, both versions fail because they are full, and a rollback takes away pods that the service needs.
Only good answers show a peak: clients that repeat a request send more requests, but get one good answer at most.
"""

import dataclasses
import math
from collections.abc import Mapping
from typing import NamedTuple

from daemon.detection.policy.pods.baseline import Baseline
from daemon.detection.policy.requests.harm_run import rate
from daemon.detection.policy.service import Reading
from daemon.detection.policy.symptoms import count_failures, count_slower, far_slower_than
from daemon.model.release_memory import Load, Outage, Source

_TIMES = 1.5
"""In a peak, the good answers exceed this multiple of the earlier requests. With less, a load test of the canary would
be a peak."""
_MEMORY_SECONDS = 300.0
"""The time constant of the earlier request rate: long enough for a queue that fills slowly, and short enough to follow
the day."""
_BY_CHANCE = 10.0
"""A quiet service can get so many more requests in the first seconds of an outage."""


class RecentRate(NamedTuple):
    """The requests to the whole service. Older ones count less."""

    requests: float = 0.0
    seconds: float = 0.0

    def add(self, reading: Reading) -> RecentRate:
        kept = math.exp(-reading.seconds / _MEMORY_SECONDS)
        requests = self.requests * kept + _count_all(reading)
        # The time before the first request of a new service says nothing of its load.
        return RecentRate(requests, self.seconds * kept + reading.seconds) if requests else self

    @property
    def per_second(self) -> float:
        return self.requests / (self.seconds or math.inf)


def choose_source(outage: Outage, rates: Mapping[Source, RecentRate]) -> Source:
    """Returns the source that measures the load in an outage. Only a gateway knows whether a client has waited for its
    answer, so it decides if most requests pass it."""
    at_gateways = rates.get(Source.GATEWAYS, RecentRate()).per_second
    sees_most = at_gateways > rates[outage.symptom.source].per_second / 2
    return Source.GATEWAYS if sees_most else outage.symptom.source


def begin(outage: Outage, source: Source, earlier: RecentRate) -> Outage:
    return dataclasses.replace(outage, load=Load(source, _TIMES * earlier.per_second, surplus=-_BY_CHANCE))


def observe(outage: Outage, reading: Reading, baseline: Baseline | None) -> Outage:
    """Adds the good answers of a reading to the load of an outage. ``baseline`` is that of the reading's source."""
    load = outage.load
    if reading.source is not load.source or not load.peak_rate:
        return outage
    good_answers = _count_all(reading) * _find_good_share(reading, baseline)
    surplus = load.surplus + good_answers - load.peak_rate * reading.seconds
    return dataclasses.replace(outage, load=dataclasses.replace(load, surplus=surplus))


def _find_good_share(reading: Reading, baseline: Baseline | None) -> float:
    answers = reading.whole
    successful = 1 - rate(count_failures(answers))
    if reading.source is Source.GATEWAYS or baseline is None:
        return successful
    # A pod counts a late answer as a success, even if the client has given up and has sent the request again.
    late = rate(count_slower(answers, far_slower_than(baseline.stable)))
    return successful * (1 - late)


def _count_all(reading: Reading) -> float:
    if reading.source is Source.PODS and reading.canary is not None:
        # Among many releases, Pullback reads only some pods of stable, but those of the canary as before.
        return reading.stable.requests / reading.coverage + reading.canary.requests
    return reading.requests / reading.coverage
