"""Records what people write into the annotations of a canary."""

import dataclasses
import datetime
from collections.abc import Iterator

from daemon.model.canary import AdvanceRequest, Approval, Canary
from daemon.model.revision import AnnotationRecord, CanaryRevision, EntryKind, RevisionPhase, TimelineEntry
from daemon.release.history.policy import timeline

_NO_APPROVAL = Approval(revision="", by=(), expires_at=None, key="")


def record_annotations(record: CanaryRevision, canary: Canary, now: datetime.datetime) -> CanaryRevision:
    """The record with the present annotations, and a timeline entry for each change."""
    before = record.annotations
    if record.is_ended or record.phase is RevisionPhase.PENDING or record.revision != canary.revision:
        return record
    approval = canary.approval or _NO_APPROVAL
    # If only a name is removed, the approval of the other people keeps its age.
    approved_at = before.approval_at if approval.find_earlier_approvers(before.approval) == approval.by else now
    is_outdated = bool(approval.find_earlier_approvers(before.stale_approval))
    advance = advance_value(canary.advance_request)
    after = AnnotationRecord(
        paused="true" if canary.is_paused else "",
        advance=advance,
        approval=approval.key,
        approval_at=approved_at if approval.key else None,
        stale_approval=before.stale_approval if is_outdated else "",
        stale_advance=before.stale_advance if advance == before.stale_advance else "",
    )
    if after == before:
        return record
    changed = dataclasses.replace(record, annotations=after)
    for key, text in _describe_changes(before, after, canary):
        changed = timeline.add_entry(changed, TimelineEntry(now, EntryKind.ACTION, key, text))
    return changed


def _describe_changes(before: AnnotationRecord, after: AnnotationRecord, canary: Canary) -> Iterator[tuple[str, str]]:
    """The key and the text of a timeline entry for each change."""
    because = f": {canary.action_reason}" if canary.action_reason else ""
    if after.paused != before.paused:
        reason = f": {canary.paused_reason}" if canary.paused_reason else ""
        paused = f"paused by {canary.paused_by or 'a person'}{reason}" if canary.paused else str(canary.freeze)
        yield ("paused", paused) if after.paused else ("resumed", _describe_resumption(canary))
    advance = canary.advance_request
    approval = canary.approval or _NO_APPROVAL
    is_new = after.advance not in {before.advance, after.stale_advance}
    if advance is not None and advance.revision in {"", canary.revision} and is_new:
        person = advance.by or "an unnamed person"
        yield f"advance {after.advance}", f"soak times up to {advance.weight:g}% skipped by {person}{because}"
    if approval.revision == canary.revision and after.approval not in {"", before.approval}:
        until = f" until {approval.expires_at:%Y-%m-%d %H:%M:%SZ}" if approval.expires_at is not None else ""
        people = ", ".join(approval.by) or "an unnamed person"
        yield f"approval {after.approval}", f"revision {approval.revision} approved by {people}{until}"
    if before.approval.startswith(f"{canary.revision} ") and not after.approval:
        yield "approval withdrawn", "approval withdrawn"


def _describe_resumption(canary: Canary) -> str:
    passage = canary.freeze and canary.freeze.passage
    by, reason = (passage.by, passage.reason) if passage else (canary.action_by, canary.action_reason)
    return f"resumed by {by or 'a person'}" + (f": {reason}" if reason else "")


def advance_value(advance: AdvanceRequest | None) -> str:
    """The value of the annotation ``advance-to``. Empty if there is none."""
    return advance.raw if advance is not None else ""


def unbound_advance(canary: Canary) -> str:
    """The value of ``advance-to`` if it names no revision. Else empty."""
    return "" if canary.advance_request is None or canary.advance_request.revision else canary.advance_request.raw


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
    """Empty unless the record is that of the canary's release, and that release has not ended."""
    if record is None or record.is_ended or record.revision != canary.revision:
        return AnnotationRecord()
    return record.annotations
