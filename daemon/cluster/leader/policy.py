"""Finds the records that are old enough to delete."""

import dataclasses
import datetime
from collections import defaultdict
from collections.abc import Iterable, Sequence

from daemon.model.canary import CanaryRef
from daemon.model.revision import CanaryRevision, RevisionPhase
from daemon.model.rollback import Rollback
from daemon.model.rollback_status import FollowUpState


@dataclasses.dataclass(frozen=True, slots=True)
class Retention:
    """How long records are kept. A record is deleted if it exceeds either limit."""

    max_age: datetime.timedelta = datetime.timedelta(days=30)
    max_records: int = 50
    """The most records that are kept for one canary."""
    channels: frozenset[str] | None = None
    """The configured channels. Undelivered notices of other channels do not keep a record. ``None``: all channels."""


def find_expired_rollbacks(
    records: Iterable[Rollback], retention: Retention, now: datetime.datetime
) -> tuple[Rollback, ...]:
    """The rollbacks that exceed the retention and can be deleted, oldest first.

    The newest record of each canary is kept, because alerts of its revision are compared with it. Records that are not
    finished or still have work left are kept too.
    """
    by_canary: defaultdict[CanaryRef, list[Rollback]] = defaultdict(list)
    for record in records:
        by_canary[record.canary].append(record)

    expired = []
    for found in by_canary.values():
        newest_first = sorted(found, key=lambda one: (one.created_at, one.name), reverse=True)
        for index, record in enumerate(newest_first[1:], start=1):
            age = now - (record.timeline.completed_at or record.created_at)
            if _is_old(index, age, retention) and _can_delete(record, retention):
                expired.append(record)
    return tuple(sorted(expired, key=lambda one: (one.created_at, one.namespace, one.name)))


def _can_delete(record: Rollback, retention: Retention) -> bool:
    """Whether the rollback is finished, and no value, GitOps object, route or notice depends on its record."""
    has_saved_values = record.cleanup is not None and record.cleanup.needs_restore
    return _is_done(record, retention) and not (has_saved_values or record.needs_route_restore)


def _is_done(record: Rollback, retention: Retention) -> bool:
    has_suspension = any(one.state is FollowUpState.SUSPENDED for one in record.follow_ups)
    channels = retention.channels
    has_notices = any(notice.pending for notice in record.notices if channels is None or notice.channel in channels)
    return record.is_finished and not (has_suspension or has_notices)


def find_abandoned_rollbacks(
    records: Iterable[Rollback], retention: Retention, now: datetime.datetime
) -> list[Rollback]:
    """The rollbacks of a deleted service that can be deleted too. No release will get the routes and pods of such a
    service back."""
    old = (one for one in records if now - (one.timeline.completed_at or one.created_at) > retention.max_age)
    return [record for record in old if _is_done(record, retention)]


def _is_old(newer_records: int, age: datetime.timedelta, retention: Retention) -> bool:
    return newer_records >= retention.max_records or age > retention.max_age


def find_abandoned_revisions(
    records: Sequence[CanaryRevision], retention: Retention, now: datetime.datetime
) -> Sequence[CanaryRevision]:
    """The revisions of a deleted service that Pullback can delete, once all of them are old. Kubernetes deletes those
    that have an owner."""
    is_old = all(now - record.began_at > retention.max_age for record in records)
    return [record for record in records if is_old and not record.has_owner]


def find_expired_revisions(
    records: Iterable[CanaryRevision], retention: Retention, now: datetime.datetime
) -> tuple[CanaryRevision, ...]:
    """The revisions that exceed the retention and can be deleted, oldest first.

    The newest record, records that have not ended, and the last two promoted revisions of each canary are kept, because
    a revert restores the older one of these two.
    """
    by_canary: defaultdict[CanaryRef, list[CanaryRevision]] = defaultdict(list)
    for record in records:
        by_canary[record.canary].append(record)

    expired = []
    for found in by_canary.values():
        newest_first = sorted(found, key=lambda one: (one.began_at, one.name), reverse=True)
        promoted = [one for one in newest_first if one.phase is RevisionPhase.PROMOTED][:2]
        for index, record in enumerate(newest_first[1:], start=1):
            age = now - record.began_at
            is_old = _is_old(index, age, retention)
            if is_old and record.is_ended and record not in promoted and not record.closed_rules:
                expired.append(record)
    return tuple(sorted(expired, key=lambda one: (one.created_at, one.namespace, one.name)))
