"""Decides whether people have approved a revision.

An approval is for one revision and one analysis of it, and it expires.
"""

import datetime

from daemon.model.canary import Approval, Canary
from daemon.model.decision import Decision, Reason, Verdict
from daemon.model.gate import PromotionPolicy
from daemon.model.revision import CanaryRevision
from daemon.rollback.policy.messages import pullback_command
from daemon.util.parsing import formats


def evaluate_approval(
    canary: Canary, record: CanaryRevision | None, policy: PromotionPolicy, now: datetime.datetime, tolerance: float
) -> Decision:
    """Decides whether the revision is approved. The result is APPROVED, or says what is missing and has the command to
    approve. ``tolerance`` is the clock difference in seconds."""
    approval = canary.approval
    command = pullback_command("approve", canary.ref, "--reason ...")
    if approval is None:
        return _refuse(
            Reason.APPROVAL_MISSING, f"revision {canary.revision or '(unknown)'} is not approved"
        ).add_command(command)
    if not approval.by:
        return _refuse(Reason.APPROVAL_MISSING, "the approval names no person (pullback.dev/approved-by)").add_command(
            command
        )
    if not canary.revision or approval.revision != canary.revision:
        return _refuse(
            Reason.APPROVAL_OF_ANOTHER_REVISION,
            f"the approval is for revision {approval.revision or '(none)'}, not for {canary.revision or '(unknown)'}",
        ).add_command(command)

    people = current_approvers(approval, record, tolerance)
    if not people:
        is_used = bool(_earlier_approvers(approval, record, tolerance))
        origin = "was used for an earlier promotion" if is_used else "is older than this analysis of the revision"
        return _refuse(Reason.APPROVAL_USED, f"the approval {origin}").add_command(command)

    expires_at = approval_expiry(approval, record, policy.expires)
    if expires_at is None:
        return _refuse(Reason.STATE_UNKNOWN, "the expiry of the approval is not known yet")
    if expires_at <= now:
        return _refuse(Reason.APPROVAL_EXPIRED, f"the approval expired at {expires_at:%Y-%m-%d %H:%M:%SZ}").add_command(
            command
        )

    if len(people) < policy.approvals:
        detail = f"{len(people)} of {policy.approvals} people have approved ({', '.join(people)})"
        return _refuse(Reason.APPROVAL_MISSING, detail).add_command(command)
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
    """When the approval expires: at the time that it states, but at most ``max_age`` seconds after it was first
    observed.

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
