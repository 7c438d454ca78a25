"""Converts a baseline to the limited form that the record of a revision keeps, and back. Pure."""

import math
from collections.abc import Iterable, Sequence

from daemon.detection.policy.pods.baseline import Baseline
from daemon.model.measurements import NO_COUNTERS, EndpointCounters, RequestCounters, Status, Statuses
from daemon.model.release_memory import Bucket, Served, Source, StatusCount, StoredBaseline

_MIN_ENDPOINT_REQUESTS = 10
_MAX_STORED_ENDPOINTS = 50
_MAX_STORED_STATUSES = 6
_MAX_NAME_LENGTH = 256


def store_counters(source: Source, baseline: Baseline) -> StoredBaseline:
    """Returns a stored baseline with only the totals, for a release that an earlier version of Pullback has begun."""
    return StoredBaseline(source, baseline.rate, (_store_total(baseline.stable),))


def store(source: Source, baseline: Baseline, *, is_broken: bool) -> StoredBaseline:
    """Returns the stored form of a baseline. Of its lifetime, it keeps only the endpoints that had few requests
    recently."""
    recent = baseline.stable
    lifetime = baseline.lifetime
    known = {endpoint.name for endpoint in recent.endpoints if endpoint.requests >= _MIN_ENDPOINT_REQUESTS}
    rare = [endpoint for endpoint in lifetime.endpoints if endpoint.name not in known]
    return StoredBaseline(
        source,
        rate=round(baseline.rate, 3),
        recent=(_store_total(recent), *_store_endpoints(recent.endpoints)),
        lifetime=(Served(requests=lifetime.requests), *_store_endpoints(rare)) if rare else (),
        is_broken=is_broken,
    )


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
    """Returns the baseline in a record, or None if the record has lost its requests."""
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
            EndpointCounters(
                name=row.endpoint,
                requests=row.requests,
                failed=row.failed,
                statuses=_load_statuses(row),
                duration=row.seconds,
            )
            for row in endpoints
        ),
    )


def _load_statuses(row: Served) -> Statuses:
    return tuple((Status(count.status, count.harm), count.requests) for count in row.statuses)
