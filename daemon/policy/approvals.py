"""Decides whether people have approved a revision, and records what people write into the canary's annotations.

An approval is for one revision and one analysis of it, and it expires.
"""

import dataclasses
import datetime
from collections.abc import Iterator

from daemon.model import formats
from daemon.model.canary import AdvanceRequest, Approval, Canary
from daemon.model.decision import Decision, Reason, Verdict
from daemon.model.gate import PromotionPolicy
from daemon.model.revision import AnnotationRecord, CanaryRevision, EntryKind, RevisionPhase, TimelineEntry
from daemon.policy import timeline
from daemon.policy.messages import pullback_command


def evaluate_approval(
    canary: Canary, record: CanaryRevision | None, policy: PromotionPolicy, now: datetime.datetime, tolerance: float
) -> Decision:
    """APPROVED, or what is missing and the command to approve. ``tolerance`` is the clock difference in seconds."""
    approval = canary.approval
    command = pullback_command("approve", canary.ref, "--reason ...")
    if approval is None:
        return _refuse(Reason.APPROVAL_MISSING, f"revision {canary.revision or '(unknown)'} is not approved: {command}")
    if not approval.by:
        return _refuse(Reason.APPROVAL_MISSING, f"the approval names no person (pullback.dev/approved-by): {command}")
    if not canary.revision or approval.revision != canary.revision:
        return _refuse(
            Reason.APPROVAL_OF_ANOTHER_REVISION,
            f"the approval is for revision {approval.revision or '(none)'}, not for {canary.revision or '(unknown)'}: "
            f"{command}",
        )
    people = current_approvers(approval, record, tolerance)
    if not people:
        is_used = bool(_earlier_approvers(approval, record, tolerance))
        origin = "was used for an earlier promotion" if is_used else "is older than this analysis of the revision"
        return _refuse(Reason.APPROVAL_USED, f"the approval {origin}: {command}")
    expires_at = approval_expiry(approval, record, policy.expires)
    if expires_at is None:
        return _refuse(Reason.STATE_UNKNOWN, "the expiry of the approval is not known yet")
    if expires_at <= now:
        return _refuse(Reason.APPROVAL_EXPIRED, f"the approval expired at {expires_at:%Y-%m-%d %H:%M:%SZ}: {command}")
    if len(people) < policy.approvals:
        detail = f"{len(people)} of {policy.approvals} people have approved ({', '.join(people)}): {command}"
        return _refuse(Reason.APPROVAL_MISSING, detail)
    if record is None or record.started_at is None:
        return _refuse(
            Reason.STATE_UNKNOWN, "this revision has no record yet, so the use of the approval cannot be stored"
        )
    return Decision(Verdict.IGNORE, Reason.APPROVED, f"revision {approval.revision} approved by {', '.join(people)}")


def current_approvers(approval: Approval, record: CanaryRevision | None, tolerance: float) -> tuple[str, ...]:
    """The people who approved the present analysis.

    If a person is added to an earlier approval, the names that it already had do not count again.
    """
    earlier = set(_earlier_approvers(approval, record, tolerance))
    if record is not None and record.annotations.stale_approval:
        earlier.update(approval.find_earlier_approvers(record.annotations.stale_approval))
    return tuple(name for name in approval.by if name not in earlier)


def _earlier_approvers(approval: Approval, record: CanaryRevision | None, tolerance: float) -> tuple[str, ...]:
    """The people whose approval was used for the promotion of an earlier analysis."""
    if approval.used_at is None:
        return ()
    started_at = record.started_at if record is not None else None
    is_present = started_at is not None and abs((approval.used_at - started_at).total_seconds()) <= tolerance
    return () if is_present else approval.used_by


def approval_expiry(approval: Approval, record: CanaryRevision | None, max_age: float) -> datetime.datetime | None:
    """The time that the approval states, at most ``max_age`` seconds after it was first observed.

    ``None`` if neither time is known yet.
    """
    times = [approval.expires_at] if approval.expires_at is not None else []
    if (
        record is not None
        and record.annotations.approval == approval.key
        and record.annotations.approval_at is not None
    ):
        times.append(formats.add_seconds(record.annotations.approval_at, max_age))
    return min(times, default=None)


def _refuse(reason: Reason, detail: str) -> Decision:
    return Decision(Verdict.IGNORE, reason, detail)


# -- changes of annotations


def record_annotations(record: CanaryRevision, canary: Canary, now: datetime.datetime) -> CanaryRevision:
    """The record with the present annotations, and a timeline entry for each change."""
    before = record.annotations
    if record.is_ended or record.phase is RevisionPhase.PENDING or record.revision != canary.revision:
        return record
    approval = canary.approval
    # If only a name is removed, the approval of the other people keeps its age.
    is_known = approval is not None and approval.find_earlier_approvers(before.approval) == approval.by
    is_outdated = approval is not None and bool(approval.find_earlier_approvers(before.stale_approval))
    advance = advance_value(canary.advance_request)
    after = AnnotationRecord(
        paused="true" if canary.paused else "",
        advance=advance,
        approval=approval.key if approval is not None else "",
        approval_at=None if approval is None or not approval.key else before.approval_at if is_known else now,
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
        paused = f"paused by {canary.paused_by or 'a person'}{reason}"
        yield ("paused", paused) if after.paused else ("resumed", f"resumed by a person{because}")
    advance, approval = canary.advance_request, canary.approval
    is_for_revision = advance is not None and advance.revision in {"", canary.revision}
    is_new = after.advance not in {before.advance, after.stale_advance}
    if advance is not None and is_for_revision and is_new:
        person = advance.by or "an unnamed person"
        yield f"advance {after.advance}", f"soak times up to {advance.weight:g}% skipped by {person}{because}"
    is_approved = approval is not None and approval.revision == canary.revision
    if approval is not None and is_approved and after.approval != before.approval and after.approval:
        until = f" until {approval.expires_at:%Y-%m-%d %H:%M:%SZ}" if approval.expires_at is not None else ""
        people = ", ".join(approval.by) or "an unnamed person"
        yield f"approval {after.approval}", f"revision {approval.revision} approved by {people}{until}"
    if before.approval.startswith(f"{canary.revision} ") and not after.approval:
        yield "approval withdrawn", "approval withdrawn"


# -- the annotation advance-to


def advance_value(advance: AdvanceRequest | None) -> str:
    """The value of the annotation ``advance-to``. Empty if there is none."""
    return advance.raw if advance is not None else ""


def unbound_advance(canary: Canary) -> str:
    """The value of ``advance-to`` if it names no revision. Else empty."""
    return "" if canary.advance_request is None or canary.advance_request.revision else canary.advance_request.raw


def is_advance_outdated(record: CanaryRevision | None, canary: Canary) -> bool:
    """Whether ``advance-to`` is older than the revision. Pullback removes it, so that people can request it again."""
    if record is None or record.is_ended or record.revision != canary.revision or not record.annotations.stale_advance:
        return False
    return advance_value(canary.advance_request) == record.annotations.stale_advance


def is_advance_for_revision(record: CanaryRevision | None, canary: Canary) -> bool:
    """Whether an ``advance-to`` without a revision was written during this revision, and so is for it."""
    value = unbound_advance(canary)
    if not value or record is None or record.is_ended or record.revision != canary.revision:
        return False
    return record.annotations.advance == value and record.annotations.stale_advance != value
