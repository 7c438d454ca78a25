"""Keeps what a service has done in its last minutes, and turns it into the baseline of a release. Pure.

The counters of a pod since its start would call a service well that broke a moment ago, and so block its hotfix.
The past therefore begins anew whenever the service changes, for better or for worse.
"""

import dataclasses
import math
from collections.abc import Iterable, Sequence

from daemon.features.detection.policy._symptoms import count_failures, count_slower, far_slower_than
from daemon.features.detection.policy.baseline import Baseline, scale_counters
from daemon.features.detection.policy.persistence import log_ratio
from daemon.model.measurements import (
    NO_COUNTERS,
    EndpointCounters,
    RequestCounters,
    Status,
    Statuses,
    add_up,
    limit_endpoints,
)
from daemon.model.release_memory import Bucket, Served, Source, StatusCount, StoredBaseline

_PERIOD_SECONDS = 10.0
_PERIOD_REQUESTS = 20
_MEMORY_SECONDS = 180.0
_KEPT_REQUESTS = 1000
"""Enough to tell 3% of failures from none. A quiet service keeps so many, however old they are."""
_CHANGED = 6.0
"""A log-likelihood ratio: 400 to 1."""
_MIN_CHANGE = 0.01
_MIN_REQUESTS = 30
_MIN_ENDPOINT_REQUESTS = 10
_MAX_STORED_ENDPOINTS = 50
_MAX_STORED_STATUSES = 6
_MAX_NAME_LENGTH = 256


@dataclasses.dataclass(frozen=True, slots=True)
class Past:
    """Of one source. ``earlier`` begins with the counters since the start, and ``latest`` is the open period."""

    earlier: RequestCounters = NO_COUNTERS
    latest: RequestCounters = NO_COUNTERS
    latest_seconds: float = 0.0
    requests: float = 0.0
    seconds: float = 0.0
    """``requests`` were observed in ``seconds``. Older ones count less."""
    lifetime: Sequence[RequestCounters] = ()
    """What some pods have counted since their start."""

    def add(self, served: RequestCounters, seconds: float, lifetime: Sequence[RequestCounters]) -> "Past":
        earlier, latest, lifetime = self.earlier, add_up((self.latest, served)), lifetime or self.lifetime
        if not earlier.requests and (total := add_up(lifetime)).requests:
            earlier = _scale(total, min(1.0, _KEPT_REQUESTS / total.requests))
        kept = _fade(seconds, self.requests)
        requests, observed = self.requests * kept + served.requests, self.seconds * kept + seconds
        period = self.latest_seconds + seconds
        if period < _PERIOD_SECONDS or latest.requests < _PERIOD_REQUESTS:
            return Past(earlier, latest, period, requests, observed, lifetime)
        earlier = _join(_scale(earlier, _fade(period, earlier.requests)), latest)
        return Past(earlier, NO_COUNTERS, 0.0, requests, observed, lifetime)

    def store(self, source: Source) -> StoredBaseline | None:
        """None if the source has counted too few requests."""
        recent = _join(self.earlier, self.latest)
        if recent.requests < _MIN_REQUESTS:
            return None
        known = {endpoint.name for endpoint in recent.endpoints if endpoint.requests >= _MIN_ENDPOINT_REQUESTS}
        lifetime = add_up(self.lifetime)
        rare = [endpoint for endpoint in lifetime.endpoints if endpoint.name not in known]
        return StoredBaseline(
            source,
            rate=round(self.requests / self.seconds, 3) if self.seconds else 0.0,
            recent=(_store_total(recent), *_store_endpoints(recent.endpoints)),
            lifetime=(Served(requests=lifetime.requests), *_store_endpoints(rare)) if rare else (),
        )


def _fade(seconds: float, requests: float) -> float:
    return max(math.exp(-seconds / _MEMORY_SECONDS), _KEPT_REQUESTS / max(_KEPT_REQUESTS, requests))


def _scale(counters: RequestCounters, times: float) -> RequestCounters:
    endpoints = tuple(EndpointCounters(endpoint.name, 0.0, 0.0).add(endpoint, times) for endpoint in counters.endpoints)
    return scale_counters(counters, times, endpoints)


def _join(earlier: RequestCounters, latest: RequestCounters) -> RequestCounters:
    if _has_changed(earlier, latest):
        return latest
    total = add_up((earlier, latest))
    return dataclasses.replace(total, endpoints=limit_endpoints(total.endpoints))


def _has_changed(earlier: RequestCounters, latest: RequestCounters) -> bool:
    limit = min(far_slower_than(earlier), far_slower_than(latest))
    failures = count_failures(earlier), count_failures(latest)
    slow = count_slower(earlier, limit), count_slower(latest, limit)
    return any(
        log_ratio(worse, (requests, min(requests, harmed + _MIN_CHANGE * requests))) >= _CHANGED
        for pair in (failures, slow)
        for worse, (requests, harmed) in (pair, pair[::-1])
    )


# -- the stored form


def store_counters(source: Source, baseline: Baseline) -> StoredBaseline:
    """For a release that an earlier version of Pullback has begun."""
    return StoredBaseline(source, baseline.rate, (_store_total(baseline.stable),))


def _store_total(counters: RequestCounters) -> Served:
    return Served(
        requests=round(counters.requests, 2),
        failed=round(counters.failed, 2),
        rejected=round(counters.rejected, 2),
        other_rejected=round(counters.other_rejected, 2),
        abandoned=round(counters.abandoned, 2),
        seconds=round(counters.duration, 3),
        statuses=_store_statuses(counters.statuses),
        histogram=tuple(
            Bucket(limit if limit < math.inf else None, round(count, 2)) for limit, count in counters.buckets
        ),
    )


def _store_endpoints(endpoints: Iterable[EndpointCounters]) -> Iterable[Served]:
    named = (endpoint for endpoint in endpoints if len(endpoint.name) <= _MAX_NAME_LENGTH)
    for endpoint in sorted(named, key=lambda endpoint: -endpoint.requests)[:_MAX_STORED_ENDPOINTS]:
        yield Served(
            endpoint.name,
            requests=round(endpoint.requests, 2),
            failed=round(endpoint.failed, 2),
            seconds=round(endpoint.duration, 3),
            statuses=_store_statuses(endpoint.statuses),
        )


def _store_statuses(statuses: Statuses) -> tuple[StatusCount, ...]:
    counts = (StatusCount(status.name, status.harm, round(count, 2)) for status, count in statuses)
    frequent = sorted((count for count in counts if count.requests), key=lambda count: -count.requests)
    return tuple(frequent[:_MAX_STORED_STATUSES])


def load(stored: StoredBaseline) -> Baseline | None:
    """None if the record has lost its requests."""
    recent = _load_counters(stored.recent)
    return Baseline(recent, stored.rate, lifetime=_load_counters(stored.lifetime)) if recent.requests > 0 else None


def _load_counters(rows: Sequence[Served]) -> RequestCounters:
    if not rows or rows[0].requests <= 0:
        return NO_COUNTERS
    total, *endpoints = rows
    return RequestCounters(
        total.requests,
        total.failed,
        tuple((math.inf if bucket.limit is None else bucket.limit, bucket.requests) for bucket in total.histogram),
        rejected=total.rejected,
        other_rejected=total.other_rejected,
        abandoned=total.abandoned,
        duration=total.seconds,
        statuses=_load_statuses(total),
        endpoints=tuple(
            EndpointCounters(row.endpoint, row.requests, row.failed, _load_statuses(row), row.seconds)
            for row in endpoints
        ),
    )


def _load_statuses(row: Served) -> Statuses:
    return tuple((Status(count.status, count.harm), count.requests) for count in row.statuses)
