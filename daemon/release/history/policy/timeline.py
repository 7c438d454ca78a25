"""Builds the timeline of a revision, and the markers that show its entries in charts.

An entry that repeats within one stage is counted. The number of entries is limited.
"""

import dataclasses
import datetime
import enum
import hashlib
from collections.abc import Iterable, Iterator

from daemon.cluster.correlation import missed_alerts
from daemon.model.decision import Reason
from daemon.model.gate import ImageDigest, WebhookType
from daemon.model.revision import CanaryRevision, CheckRecord, EntryKind, GateRecord, MissedAlert, TimelineEntry
from daemon.model.rollback import RollbackPhase

MAX_ENTRIES = 200
MAX_ENTRY_LENGTH = 400

_MAX_KEY_LENGTH = 80
_MAX_PENDING = 200

_PRIORITY = {EntryKind.STAGE: 1, EntryKind.ACTION: 2, EntryKind.PHASE: 2}
"""The priority of each kind of entry, by default 0. Entries with a low priority are deleted first."""

_SEPARATORS = frozenset({EntryKind.STAGE, EntryKind.PHASE})
"""After an entry of these kinds, repeated entries are listed again."""


def add_entry(record: CanaryRevision, entry: TimelineEntry) -> CanaryRevision:
    """The record with this entry, or with a higher count of the same entry."""
    entry = dataclasses.replace(
        entry, text=_limit_text(entry.text), subject=_limit_text(entry.subject), key=_limit_key(entry.key)
    )
    entries = list(record.timeline)
    index = None if entry.kind in _SEPARATORS else _find_same(entries, entry)
    if index is not None:
        entries[index] = merge_entries(entries[index], entry)
        return dataclasses.replace(record, timeline=tuple(entries))
    entries.append(entry)
    entries.sort(key=lambda one: one.at)
    kept = _limit_entries(entries)
    return dataclasses.replace(
        record, timeline=tuple(kept), dropped_entries=record.dropped_entries + len(entries) - len(kept)
    )


def _limit_entries(entries: list[TimelineEntry]) -> list[TimelineEntry]:
    """Deletes the oldest entries of the lowest priority."""
    surplus = len(entries) - MAX_ENTRIES
    if surplus <= 0:
        return entries
    order = sorted(range(len(entries)), key=lambda index: (_PRIORITY.get(entries[index].kind, 0), index))
    deleted = set(order[:surplus])
    return [entry for index, entry in enumerate(entries) if index not in deleted]


def _limit_text(text: str) -> str:
    return " ".join(text.split())[:MAX_ENTRY_LENGTH]


def _limit_key(key: str) -> str:
    if len(key) <= _MAX_KEY_LENGTH:
        return key
    return f"{key[: _MAX_KEY_LENGTH - 11]}-{hashlib.sha256(key.encode(errors='replace')).hexdigest()[:10]}"


def merge_entries(entry: TimelineEntry, repeated: TimelineEntry) -> TimelineEntry:
    """Merges an entry and its repetition into one, with the latest text and facts, and the sum of the counts."""
    last = _last_time(entry)
    repeated_last = _last_time(repeated)
    latest = repeated if repeated_last >= last else entry
    return dataclasses.replace(
        latest, at=entry.at, count=entry.count + repeated.count, last_at=max(last, repeated_last)
    )


def _last_time(entry: TimelineEntry) -> datetime.datetime:
    return entry.last_at or entry.at


def _find_same(entries: list[TimelineEntry], entry: TimelineEntry) -> int | None:
    """The index of the same entry in the same stage."""
    for index in range(len(entries) - 1, -1, -1):
        other = entries[index]
        if other.kind in _SEPARATORS and other.at <= entry.at:
            return None
        if (other.kind, other.key) == (entry.kind, entry.key):
            return index
    return None


# -- entries that are not stored yet


@dataclasses.dataclass(frozen=True, slots=True)
class PendingEntries:
    """What this replica has observed and not written into the record yet."""

    entries: tuple[TimelineEntry, ...] = ()
    gates: tuple[GateRecord, ...] = ()
    checks: tuple[CheckRecord, ...] = ()
    digests: tuple[ImageDigest, ...] = ()
    missed_alerts: tuple[MissedAlert, ...] = ()

    def __bool__(self) -> bool:
        return self != PendingEntries()


def merge_pending(first: PendingEntries, second: PendingEntries) -> PendingEntries:
    """Joins two sets of pending entries, in their order. Repeated entries are counted."""
    entries: dict[tuple[EntryKind, str], TimelineEntry] = {}
    for entry in (*first.entries, *second.entries):
        key = entry.kind, entry.key
        entries[key] = merge_entries(entries[key], entry) if key in entries else entry

    gates: dict[tuple[str, bool, str], GateRecord] = {}
    for gate in (*first.gates, *second.gates):
        # The latest answer must be the last one, because it is the present state of the gate.
        same = gates.pop((gate.hook, gate.opened, gate.reason), None)
        gates[gate.hook, gate.opened, gate.reason] = dataclasses.replace(gate, at=same.at if same else gate.at)

    checks = {(check.gate, check.name): check for check in (*first.checks, *second.checks)}
    digests = {digest.image: digest for digest in (*first.digests, *second.digests)}
    return PendingEntries(
        entries=tuple(entries.values())[-_MAX_PENDING:],
        gates=tuple(gates.values())[-_MAX_PENDING:],
        checks=tuple(checks.values()),
        digests=tuple(digests.values()),
        missed_alerts=missed_alerts.merge(first.missed_alerts, second.missed_alerts),
    )


def pending_since(pending: PendingEntries, time: datetime.datetime) -> PendingEntries:
    """The entries of this time or later."""
    return PendingEntries(
        entries=tuple(one for one in pending.entries if _last_time(one) >= time),
        gates=tuple(one for one in pending.gates if one.at >= time),
        checks=tuple(one for one in pending.checks if one.at >= time),
        digests=pending.digests,
        missed_alerts=tuple(one for one in pending.missed_alerts if one.at >= time),
    )


# -- markers on the time axis of a chart


class Lane(enum.StrEnum):
    """Markers of one lane are in one line above the charts."""

    ROLLBACKS = "rollbacks"
    ALERTS = "alerts"
    PEOPLE = "people"
    GATES = "gates"
    VERDICT = "verdict"


class Tone(enum.StrEnum):
    """What a marker means for the canary. Only markers that are not ``QUIET`` have a line through the charts."""

    BAD = "bad"
    GOOD = "good"
    PERSON = "accent"
    QUIET = "quiet"
    WARNING = "warn"


@dataclasses.dataclass(frozen=True, slots=True)
class Marker:
    """An entry of the timeline as a chart shows it. ``label`` has a few words, and ``text`` is the text of the
    entry."""

    at: datetime.datetime
    lane: Lane
    tone: Tone
    label: str
    text: str


_ROLLBACKS = {
    RollbackPhase.ZEROED: (Tone.BAD, "At 0%"),
    RollbackPhase.PROVED: (Tone.QUIET, "Proved"),
    RollbackPhase.ESCALATED: (Tone.BAD, "A person must act"),
}
_HOLDS = {"strike": (Tone.BAD, "Strike"), "hold": (Tone.WARNING, "Held"), "end of hold": (Tone.QUIET, "Hold ends")}
_PEOPLE = {
    "paused": "Paused",
    "resumed": "Resumed",
    "advance": "Soak times skipped",
    "rollback": "Rollback requested",
    "approval": "Approved",
    "approval withdrawn": "Approval withdrawn",
}
_GATES = {
    WebhookType.CONFIRM_ROLLOUT: "analysis",
    WebhookType.CONFIRM_TRAFFIC_INCREASE: "higher weight",
    WebhookType.CONFIRM_PROMOTION: "promotion",
}


def list_markers(revisions: Iterable[CanaryRevision]) -> list[Marker]:
    """The markers of these revisions in the order of their times."""
    found = (*_mark(entry) for revision in revisions for entry in revision.timeline)
    return sorted(found, key=lambda one: one.at)


def _mark(entry: TimelineEntry) -> Iterator[Marker]:
    first, _, rest = entry.key.partition(" ")
    match entry.kind:
        case EntryKind.ALERT:
            tone = Tone.BAD if entry.is_firing and not entry.is_ignored else Tone.QUIET
            label = entry.subject if entry.is_firing else f"{entry.subject} resolved"
            yield Marker(entry.at, lane=Lane.ALERTS, tone=tone, label=label, text=entry.text)
        case EntryKind.ROLLBACK if first == "raised":
            yield Marker(
                entry.at, lane=Lane.ROLLBACKS, tone=Tone.BAD, label="Weight raised and set to 0% again", text=entry.text
            )
        case EntryKind.ROLLBACK if rest in _ROLLBACKS:
            tone, label = _ROLLBACKS[RollbackPhase(rest)]
            yield Marker(entry.at, lane=Lane.ROLLBACKS, tone=tone, label=label, text=entry.text)
        case EntryKind.CHECK if found := _HOLDS.get(entry.key):
            for at in filter(None, (entry.at, entry.last_at)):
                yield Marker(at, Lane.VERDICT, *found, entry.text)
        case EntryKind.ACTION:
            label = _PEOPLE.get(entry.key) or _PEOPLE.get(first) or entry.text
            yield Marker(entry.at, lane=Lane.PEOPLE, tone=Tone.PERSON, label=label, text=entry.text)
        case EntryKind.HOOK if first in _GATES and rest.startswith(("200 ", "403 ")):
            code, _, reason = rest.partition(" ")
            is_open = code == "200"
            why = "" if is_open else f": {reason.replace('-', ' ')}"
            label = f"{'Yes' if is_open else 'No'} to {_GATES[WebhookType(first)]}{why}"
            tone = Tone.BAD if reason == Reason.CHECK_FAILED else Tone.QUIET
            yield Marker(entry.at, lane=Lane.GATES, tone=tone, label=label, text=entry.text)
