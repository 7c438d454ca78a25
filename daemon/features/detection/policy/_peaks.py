"""Finds out whether the requests of a service have jumped as its outage began. Pure.

In a peak, both versions fail because they are full, and a rollback takes away pods that the service needs.
"""

import dataclasses
import functools
import math
from collections.abc import Iterable
from typing import NamedTuple

from daemon.features.detection.policy._service import Reading
from daemon.model.release_memory import Load, Outage, Source

_TIMES = 1.5
"""Clients that repeat a failed request twice send 1.4 times as many if 30% fail."""
_MEMORY_SECONDS = 300.0
"""Long enough for a queue that fills slowly, and short enough to follow the day."""
_BY_CHANCE = 10.0
"""A quiet service can get so many more requests in the first seconds of an outage."""


class RecentRate(NamedTuple):
    """The requests to the whole service. Older ones count less."""

    requests: float = 0.0
    seconds: float = 0.0

    def add(self, reading: Reading) -> "RecentRate":
        kept = math.exp(-reading.seconds / _MEMORY_SECONDS)
        requests = self.requests * kept + _count_all(reading)
        # The time before the first request of a new service says nothing of its load.
        return RecentRate(requests, self.seconds * kept + reading.seconds) if requests else self


def begin(outage: Outage, earlier: RecentRate, so_far: Iterable[Reading]) -> Outage:
    """``so_far``: the readings since its harm began. They and ``earlier`` are from the source of its symptom."""
    peak_rate = _TIMES * earlier.requests / (earlier.seconds or math.inf)
    load = Load(outage.symptom.source, peak_rate, surplus=-_BY_CHANCE)
    return functools.reduce(observe, so_far, dataclasses.replace(outage, load=load))


def observe(outage: Outage, reading: Reading) -> Outage:
    load = outage.load
    if reading.source is not load.source or not load.peak_rate:
        return outage
    surplus = load.surplus + _count_all(reading) - load.peak_rate * reading.seconds
    return dataclasses.replace(outage, load=dataclasses.replace(load, surplus=surplus))


def _count_all(reading: Reading) -> float:
    if reading.source is Source.PODS and reading.canary is not None:
        # Among many releases, Pullback reads only some pods of stable, but those of the canary as before.
        return reading.stable.requests / reading.coverage + reading.canary.requests
    return reading.requests / reading.coverage
