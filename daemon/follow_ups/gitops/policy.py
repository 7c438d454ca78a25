"""Plans the suspension and the resumption of the GitOps object that raises a canary during a rollback.

The suspended object stores the original value of the field, and its holders: the names of the rollbacks that need the
suspension. So several rollbacks can share one suspension.
"""

import datetime
import enum
import json
import shlex
from dataclasses import dataclass, replace

from daemon.model.canary import CanaryRef
from daemon.model.field_owner import API_GROUPS
from daemon.model.gitops import GitOpsOwner, GitOpsState, Suspension, WeightDrift
from daemon.model.loans import find_loan
from daemon.model.rollback import Rollback
from daemon.model.rollback_status import GITOPS, FollowUp, FollowUpKind, FollowUpState
from daemon.model.steps import ManualAction

_MAX_DETAIL_LENGTH = 1024


# -- holders


def holder_name(record: Rollback) -> str:
    return f"{record.namespace}/{record.canary.name}/{record.name}"


def find_deleted_holders(suspension: Suspension, canary: CanaryRef, records: tuple[Rollback, ...]) -> tuple[str, ...]:
    """Holders of this canary whose records were deleted. To delete a record ends its rollback."""
    known = {
        holder_name(record)
        for record in records
        if any(one.saved_values is not None for one in record.follow_ups if one.kind in GITOPS)
    }
    prefix = f"{canary.namespace}/{canary.name}/"
    return tuple(holder for holder in suspension.holders if holder.startswith(prefix) and holder not in known)


# -- suspension


@dataclass(frozen=True, slots=True)
class Suspend:
    """Suspend the GitOps object, and store ``suspension`` on it in the same write."""

    suspension: Suspension


@dataclass(frozen=True, slots=True)
class IsSuspended:
    """The GitOps object is suspended for this rollback."""

    suspension: Suspension


@dataclass(frozen=True, slots=True)
class NotNeeded:
    """The controller does not revert changes, so the suspension is not needed."""

    detail: str


def plan_suspension(
    state: GitOpsState | None, owner: GitOpsOwner, holder: str, *, was_suspended: bool
) -> Suspend | IsSuspended | NotNeeded | ManualAction:
    """What to do with a GitOps object that raises the canary of ``holder``.

    If another client has resumed the object, it is not suspended again.
    """
    if state is None:
        return ManualAction(f"there is no {owner}")

    suspension = state.suspension
    holders = suspension.holders if suspension is not None else ()
    is_holder = holder in holders
    if suspension is not None and is_holder and not state.is_reconciling:
        return IsSuspended(suspension)
    if is_holder or was_suspended:
        return ManualAction(_describe_resumed(state))

    if not state.lists_route:
        # Anyone who can write the route can write its labels. So the GitOps object must list the route too.
        return ManualAction(f"{owner} does not list that route: not suspended")
    if state.managed_by:
        return ManualAction(f"{owner} is managed by {state.managed_by}, which would resume it: not suspended")
    if not state.corrects_drift:
        return NotNeeded(
            f"{owner} has no drift detection: an upgrade has raised the canary; set the weight to 0 in Git"
        )

    if state.is_reconciling:
        return Suspend(Suspension(state.field, (*holders, holder)))
    if suspension is not None:
        return Suspend(replace(suspension, holders=(*holders, holder)))
    return NotNeeded(f"{owner} {state.inactive_reason}")


def _describe_resumed(state: GitOpsState) -> str:
    if not state.is_reconciling:
        return _describe_lost_suspension(state.owner)
    if state.parent:
        target = f"group: argoproj.io, kind: Application, name: {state.owner.name}"
        return (
            f"{state.owner} was resumed, and Application {state.parent:.253} deploys it: not suspended again; "
            f"add to the spec of {state.parent:.253}: "
            f"ignoreDifferences: [{{{target}, jsonPointers: [/spec/syncPolicy/automated/selfHeal]}}], "
            "syncPolicy.syncOptions: [RespectIgnoreDifferences=true]"
        )
    client = f" by {state.writer}" if state.writer and state.writer != "pullback" else ""
    return f"{state.owner} was resumed{client}: not suspended again"


def _describe_lost_suspension(owner: GitOpsOwner) -> str:
    """Describes a suspension whose stored value was removed, so that Pullback cannot resume the object. The text
    contains the command that resumes it."""
    resource = f"{owner.kind.lower()}.{API_GROUPS[owner.kind]}"
    is_application = owner.kind is FollowUpKind.APPLICATION
    spec = {"syncPolicy": {"automated": {"selfHeal": True}}} if is_application else {"suspend": False}
    command = (
        f"kubectl patch {resource} {shlex.quote(owner.name)} -n {shlex.quote(owner.namespace)} --type merge "
        f"-p {shlex.quote(json.dumps({'spec': spec}))}"
    )
    return f"another client removed the Pullback annotation from {owner}; it is still suspended; to resume: {command}"


# -- resumption


@dataclass(frozen=True, slots=True)
class Resume:
    """Remove the stored value from the GitOps object, and restore ``original`` (JSON). That is ``None`` if another
    client has changed the field."""

    original: str | None


@dataclass(frozen=True, slots=True)
class KeepSuspended:
    """Keep the GitOps object suspended, because other rollbacks still need that."""

    suspension: Suspension


def plan_resumption(state: GitOpsState | None, ended: tuple[str, ...]) -> Resume | KeepSuspended | None:
    """What to do after the rollbacks of these holders. ``None`` if the object has no suspension for them."""
    removed = set(ended)
    if state is None or state.suspension is None or removed.isdisjoint(state.suspension.holders):
        return None
    if state.is_reconciling or state.is_suspended_by_team:
        return Resume(None)
    left = tuple(holder for holder in state.suspension.holders if holder not in removed)
    return KeepSuspended(replace(state.suspension, holders=left)) if left else Resume(state.suspension.original)


# -- the follow-up of one rollback


class GitOpsAction(enum.Enum):
    """What to do with one follow-up now."""

    NONE = enum.auto()
    SUSPEND = enum.auto()
    CHECK = enum.auto()
    """Check that the object is still suspended."""
    RESUME = enum.auto()


def choose_action(record: Rollback, follow_up: FollowUp, *, overtaken: bool, suspends: bool) -> GitOpsAction:
    """What to do with a GitOps follow-up now. A suspended object is resumed whatever the settings say.

    ``overtaken`` says that the canary has another revision. ``suspends`` says that the settings allow a suspension for
    this canary.
    """
    is_needed = suspends and is_holding(record, overtaken=overtaken)
    if follow_up.state is FollowUpState.PENDING and is_needed:
        return GitOpsAction.SUSPEND
    if not is_needed and (follow_up.saved_values is not None or not follow_up.is_finished):
        return GitOpsAction.RESUME
    return GitOpsAction.CHECK if follow_up.state is FollowUpState.SUSPENDED else GitOpsAction.NONE


def is_holding(record: Rollback, *, overtaken: bool) -> bool:
    """Whether a rollback holds its canary at zero. ``overtaken`` says that the canary has another revision."""
    return record.is_accepted and record.is_active and not overtaken


def original_fields(suspension: Suspension, owner: GitOpsOwner) -> dict[str, str]:
    """The field to restore and its value, for the record."""
    return {str(find_loan(owner.kind)): suspension.original}


def build_follow_up(record: Rollback, drift: WeightDrift, *, suspends: bool, now: datetime.datetime) -> FollowUp | None:
    """The new or extended entry of the record for a drift. ``None`` if the record contains it already."""
    present = record.follow_up(drift.owner.kind, drift.owner.path)
    route = str(drift.route)
    if present is None:
        can_suspend = suspends and bool(drift.owner.name) and not record.is_drill
        state = FollowUpState.PENDING if can_suspend else FollowUpState.MANUAL_ACTION
        detail = f"{drift.owner} ({drift.manager}) raised {drift.route}; to prevent this, {drift.advice}"
        return FollowUp(
            drift.owner.kind,
            name=drift.owner.path,
            state=state,
            detail=_truncate_detail(detail),
            at=now,
            drift=_truncate_detail(detail),
            routes=(route,),
        )

    addition = f"; also {drift.advice}"
    if route in present.routes or len(present.detail + addition) > _MAX_DETAIL_LENGTH:
        return None
    return replace(
        present, detail=present.detail + addition, drift=present.drift + addition, routes=(*present.routes, route)
    )


def after_suspension(before: FollowUp, owner: GitOpsOwner, now: datetime.datetime) -> FollowUp:
    """The entry of the record when the GitOps object is suspended."""
    if owner.kind is FollowUpKind.APPLICATION:
        effect = f"self-heal of {owner} is off until this rollback ends"
    else:
        effect = (
            f"{owner} is suspended until this rollback ends, so it deploys nothing, not even a fix "
            "(pullback release ends the rollback)"
        )
    detail = f"{effect}; {before.drift}"
    return replace(before, state=FollowUpState.SUSPENDED, detail=_truncate_detail(detail), at=now)


def after_attempt(before: FollowUp, action: str, problem: str) -> FollowUp:
    """The entry of the record after a failed attempt that will be repeated."""
    if before.is_finished:
        return before
    return replace(before, detail=_truncate_detail(f"{action}: {problem}; {before.drift}"))


def after_failure(
    before: FollowUp, state: FollowUpState, reason: str, now: datetime.datetime, *, needs_restore: bool
) -> FollowUp:
    """The entry of the record after the last attempt. ``needs_restore`` says that the object can still have a stored
    value to remove."""
    detail = _truncate_detail(f"{reason}; {before.drift}")
    return replace(
        before, state=state, detail=detail, at=now, saved_values=before.saved_values if needs_restore else None
    )


def after_resumption(
    before: FollowUp,
    owner: GitOpsOwner,
    state: GitOpsState | None,
    step: Resume | KeepSuspended | None,
    now: datetime.datetime,
) -> FollowUp:
    """The entry of the record after the rollback has ended. ``state`` is the state of the object before ``step``."""
    if before.is_finished:
        return replace(before, saved_values=None)
    match step:
        case None if before.state is FollowUpState.SUSPENDED and state is not None and not state.is_reconciling:
            result = FollowUpState.FAILED
            detail = _describe_lost_suspension(owner)
        case Resume(str()):
            result = FollowUpState.DONE
            detail = f"{owner} is resumed"
        case Resume() if state is not None and state.is_suspended_by_team:
            result = FollowUpState.DONE
            detail = f"{owner} stays suspended, because another client has suspended it too"
        case Resume():
            result = FollowUpState.DONE
            detail = f"another client has already resumed {owner}"
        case KeepSuspended(suspension):
            result = FollowUpState.DONE
            detail = f"{owner} stays suspended for {', '.join(suspension.holders)}"
        case _:
            result = FollowUpState.NOT_NEEDED
            detail = f"{owner} has no suspension of this rollback"
    return replace(
        before, state=result, detail=_truncate_detail(detail), at=now, saved_values=None, drift="", routes=()
    )


def _truncate_detail(detail: str) -> str:
    """Shortens a detail that is too long. The last part in brackets goes as a whole, because a part of a command is
    useless."""
    if len(detail) > _MAX_DETAIL_LENGTH and detail.endswith(")"):
        detail = detail.rpartition(" (")[0]
    return detail[:_MAX_DETAIL_LENGTH]
