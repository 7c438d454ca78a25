"""Decides which records of a service stay whole in memory, and what is kept of the others (invariant 30). Pure.

A *summary* has what decisions ask about an earlier release: its version, how and when it ended, and what it replaced.
It lacks the course of the release. A record is summarized only if all of this holds:

- It has ended, and the release after it began more than a day ago.
- It is not the newest record of a kind whose course decisions read.
- Nothing is left to restore, to deliver or to resolve.

The stored object never changes by this, and nothing writes from a summary.
"""

import dataclasses
import datetime
import itertools
import sys
from collections.abc import Iterable
from typing import Protocol

from daemon.model.revision import CanaryRevision, EntryKind, RevisionPhase, TimelineEntry, WeightRecord

RECENT = datetime.timedelta(days=1)
"""How long a record stays whole after the next release began. That is the longest chart of the dashboard, and the
longest time for which a chat awaits the end of an alarm."""
KEPT_PROMOTIONS = 2
"""How many promoted releases stay whole: the stable version, and the one that a revert restores."""
_OFTEN_EQUAL = "canary", "canary_kind", "annotations", "route_annotations", "opt_in_rules"


class Release(Protocol):
    """A ``CanaryRevision``, or its outline before it is parsed."""

    @property
    def name(self) -> str: ...
    @property
    def created_at(self) -> datetime.datetime: ...
    @property
    def began_at(self) -> datetime.datetime: ...
    @property
    def phase(self) -> RevisionPhase: ...
    @property
    def attempt(self) -> int: ...
    @property
    def has_verdict(self) -> bool: ...
    @property
    def has_checks_after_rollback(self) -> bool: ...
    @property
    def is_summary(self) -> bool: ...


def list_past(records: Iterable[CanaryRevision], now: datetime.datetime) -> list[CanaryRevision]:
    """The whole records that a summary can replace."""
    return [one for one in list_replaced(records, now) if not _has_work_left(one)]


def list_replaced[Record: Release](records: Iterable[Record], now: datetime.datetime) -> list[Record]:
    """The whole records whose course no decision reads, because later ones have taken their place."""
    newest_first = sorted(records, key=lambda one: (one.began_at, one.created_at, one.name), reverse=True)
    whole = [one for one in newest_first if not one.is_summary]
    needed = {one.name for one in _list_needed(whole)}
    recent_since = now - RECENT
    followed = (one for later, one in itertools.pairwise(newest_first) if later.began_at < recent_since)
    return [one for one in followed if not (one.is_summary or one.name in needed)]


def _list_needed[Record: Release](newest_first: list[Record]) -> list[Record]:
    """The newest record of each kind whose course decisions read. A service is compared with what the detection has
    last measured, however long ago that was."""
    promoted = [one for one in newest_first if one.phase is RevisionPhase.PROMOTED][:KEPT_PROMOTIONS]
    analysed = [one for one in newest_first if one.attempt][:1]
    judged = [one for one in newest_first if one.has_verdict][:1]
    rolled_back = [one for one in newest_first if one.has_checks_after_rollback][:1]
    return promoted + analysed + judged + rolled_back


def _has_work_left(record: CanaryRevision) -> bool:
    has_notices = any(delivery.pending or delivery.in_flight for delivery in record.notices)
    has_alerts = not all(alert.is_resolved for alert in record.missed_alerts)
    return not record.is_ended or has_notices or has_alerts or bool(record.closed_rules)


def summarize(record: CanaryRevision, neighbor: CanaryRevision) -> CanaryRevision:
    """Returns the summary of a record. Of the timeline, the changes of the phase stay. Of the weights, the highest
    stays.

    Most records of a service have some equal values. The summary uses those of ``neighbor`` instead of copies.
    """
    phases = (entry for entry in record.timeline if entry.kind is EntryKind.PHASE)
    highest = sorted(record.weights, key=lambda one: one.weight)[-1:]
    shared = {name: value for name in _OFTEN_EQUAL if (value := getattr(neighbor, name)) == getattr(record, name)}
    return dataclasses.replace(
        record,
        is_summary=True,
        timeline=tuple(map(_without_text, phases)),
        weights=tuple(WeightRecord(one.weight, one.since, stable_pods=one.stable_pods) for one in highest),
        checks=(),
        digests=(),
        gates=(),
        notices=(),
        comparison="",
        **shared,
    )


def _without_text(entry: TimelineEntry) -> TimelineEntry:
    key = sys.intern(entry.key)
    return TimelineEntry(at=entry.at, kind=entry.kind, key=key, text="", count=entry.count, last_at=entry.last_at)
