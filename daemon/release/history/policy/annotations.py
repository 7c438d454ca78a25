"""Records what people write into the annotations of a canary: pauses, ``advance-to`` and approvals.

- The record of the running release keeps the values that were last observed.
- A pause, its end, a new ``advance-to``, and a new or withdrawn approval each get an entry in the timeline.
- An approval or an ``advance-to`` from before the analysis is *stale*, and does not apply to it.
- The record forgets a stale value when the annotation no longer has it, so that people can write it again.
"""

import dataclasses
import datetime
from collections.abc import Iterator

from daemon.model.canary import AdvanceRequest, Approval, Canary
from daemon.model.revision import AnnotationRecord, CanaryRevision, EntryKind, RevisionPhase, TimelineEntry
from daemon.release.history.policy import timeline

_NO_APPROVAL = Approval(revision="", by=(), expires_at=None, key="")
"""Stands in for the approval of a canary that has none."""

type _Change = tuple[str, str]
"""The key and the text of a timeline entry."""


def record_annotations(record: CanaryRevision, canary: Canary, now: datetime.datetime) -> CanaryRevision:
    """The record with the present annotations, and a timeline entry for each change."""
    if record.is_ended or record.phase is RevisionPhase.PENDING or record.revision != canary.revision:
        return record

    before = record.annotations
    after = _observe(canary, before, now)
    if after == before:
        return record

    changed = dataclasses.replace(record, annotations=after)
    for key, text in _describe_changes(before, after, canary):
        changed = timeline.add_entry(changed, TimelineEntry(now, EntryKind.ACTION, key, text))
    return changed


def _observe(canary: Canary, before: AnnotationRecord, now: datetime.datetime) -> AnnotationRecord:
    """The present annotations of the canary. ``before`` is the last observation.

    If only a name is removed, the approval of the other people keeps its age. An approval by Ann and Bob from 12:00 is
    still from 12:00 without Bob. If Eve joins it at 12:30, it is from 12:30.
    """
    approval = canary.approval or _NO_APPROVAL
    has_only_earlier_approvers = approval.find_earlier_approvers(before.approval) == approval.by
    approved_at = before.approval_at if has_only_earlier_approvers else now
    has_stale_approver = bool(approval.find_earlier_approvers(before.stale_approval))

    advance = advance_value(canary.advance_request)
    return AnnotationRecord(
        paused="true" if canary.is_paused else "",
        advance=advance,
        approval=approval.key,
        approval_at=approved_at if approval.key else None,
        stale_approval=before.stale_approval if has_stale_approver else "",
        stale_advance=before.stale_advance if advance == before.stale_advance else "",
    )


def _describe_changes(before: AnnotationRecord, after: AnnotationRecord, canary: Canary) -> Iterator[_Change]:
    """The key and the text of a timeline entry for each change."""
    if after.paused != before.paused:
        yield ("paused", _describe_pause(canary)) if after.paused else ("resumed", _describe_resumption(canary))

    advance = canary.advance_request
    is_new_advance = after.advance not in {before.advance, after.stale_advance}
    if advance is not None and advance.revision in {"", canary.revision} and is_new_advance:
        yield f"advance {after.advance}", _describe_advance(advance, canary.action_reason)

    approval = canary.approval or _NO_APPROVAL
    is_new_approval = after.approval not in {"", before.approval}
    if approval.revision == canary.revision and is_new_approval:
        yield f"approval {after.approval}", _describe_approval(approval)

    was_approved = before.approval.startswith(f"{canary.revision} ")
    if was_approved and not after.approval:
        yield "approval withdrawn", "approval withdrawn"


def _describe_pause(canary: Canary) -> str:
    """The text about the pause of this canary, or else about the freeze of its namespace."""
    if not canary.paused:
        return str(canary.freeze)
    return _add_reason(f"paused by {canary.paused_by or 'a person'}", canary.paused_reason)


def _describe_resumption(canary: Canary) -> str:
    """The text about the end of a pause. If the canary has a passage through a freeze, it names who has given that."""
    passage = canary.freeze.passage if canary.freeze is not None else None
    if passage is not None:
        return _add_reason(f"resumed by {passage.by or 'a person'}", passage.reason)
    return _add_reason(f"resumed by {canary.action_by or 'a person'}", canary.action_reason)


def _describe_advance(advance: AdvanceRequest, reason: str) -> str:
    person = advance.by or "an unnamed person"
    return _add_reason(f"soak times up to {advance.weight:g}% skipped by {person}", reason)


def _describe_approval(approval: Approval) -> str:
    people = ", ".join(approval.by) or "an unnamed person"
    until = f" until {approval.expires_at:%Y-%m-%d %H:%M:%SZ}" if approval.expires_at is not None else ""
    return f"revision {approval.revision} approved by {people}{until}"


def _add_reason(text: str, reason: str) -> str:
    return f"{text}: {reason}" if reason else text


def advance_value(advance: AdvanceRequest | None) -> str:
    """The value of the annotation ``advance-to``. Empty if there is none."""
    return advance.raw if advance is not None else ""


def unbound_advance(canary: Canary) -> str:
    """The value of ``advance-to`` if it names no revision. Else empty."""
    advance = canary.advance_request
    return "" if advance is None or advance.revision else advance.raw


def is_advance_outdated(record: CanaryRevision | None, canary: Canary) -> bool:
    """Whether ``advance-to`` is older than the revision. Pullback removes it, so that people can request it again."""
    stale = _read_recorded(record, canary).stale_advance
    return bool(stale) and advance_value(canary.advance_request) == stale


def is_advance_for_revision(record: CanaryRevision | None, canary: Canary) -> bool:
    """Whether an ``advance-to`` without a revision was written during this revision, and so is for it."""
    value = unbound_advance(canary)
    recorded = _read_recorded(record, canary)
    return bool(value) and recorded.advance == value and recorded.stale_advance != value


def _read_recorded(record: CanaryRevision | None, canary: Canary) -> AnnotationRecord:
    """The annotations in the record. Empty if it belongs to another revision, or if its release has ended."""
    if record is None or record.is_ended or record.revision != canary.revision:
        return AnnotationRecord()
    return record.annotations
