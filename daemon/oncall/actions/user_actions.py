"""Actions of people on a canary: approve, release and revert. The commands and the buttons in chats share them.

Each function checks the cluster state that the caller has read, and raises PullbackError if the action is not possible.
"""

import dataclasses
import datetime
from collections.abc import Awaitable, Callable, Iterable

from daemon.model import annotations
from daemon.model.canary import PRIMARY_CHANGING, Approval, Canary, CanaryPhase, Workload
from daemon.model.gate import PromotionPolicy
from daemon.model.revision import CanaryRevision, RevertState
from daemon.model.rollback import Rollback
from daemon.oncall.actions import confirmations
from daemon.oncall.status.query_service import CanaryStatus
from daemon.release.gates.policy import approvals
from daemon.revert import configuration
from daemon.revert.policy import ChosenVersion, decision
from daemon.revert.policy.restoration import NOTHING, Restoration
from daemon.revert.protocols import RevertClient
from daemon.revert.task import read_facts
from daemon.rollback.policy import messages
from daemon.traffic.controllers.kinds import controller_of
from daemon.util import errors
from daemon.util.concurrency import conflicts
from daemon.util.parsing import formats, text

# -- preconditions


def require_gate_webhooks(canary: Canary) -> None:
    """Raises PullbackError if Flagger would not ask before it raises the weight."""
    if canary.skips_gates:
        raise errors.PullbackError(
            f"{canary.ref}: Flagger asks Pullback only about rollbacks and holds; to add the gates: "
            f"pullback protect {canary.ref.name} -n {canary.ref.namespace} --gates"
        )


def require_gates(canary: Canary, *, allow_manual: bool) -> None:
    """Raises PullbackError if nothing would read the request.

    ``allow_manual``: canaries without a controller and without the stage driver are accepted as well.
    """
    name = canary.ref.name
    namespace = canary.ref.namespace
    controller = controller_of(canary)
    if not controller.traits.uses_gates:
        raise errors.PullbackError(
            f"{canary.ref}: {canary.controller} controls this canary and does not use Pullback's gates; use: "
            + controller.commands(canary).promote
        )
    require_gate_webhooks(canary)
    if canary.is_removed:
        raise errors.PullbackError(f"{canary.ref}: the last release has removed the canary; deploy the next one first")
    if canary.is_by_pipeline and not allow_manual:
        raise errors.PullbackError(
            f"{canary.ref}: this canary has no controller and needs no approval; to set its weight: "
            f"pullback promote {name} -n {namespace} --weight 100"
        )


def refuse_in_freeze(canary: Canary) -> errors.PullbackError:
    resume = messages.pullback_command("resume", canary.ref)
    return errors.PullbackError(f"{canary.ref} is {canary.freeze}; to let this release through: {resume}")


def require_analysis(status: CanaryStatus, revision: str | None) -> str:
    """The revision under analysis. Raises PullbackError if there is none, if it is not ``revision``, or if its traffic
    must not rise."""
    canary = status.canary
    confirmations.require_seen(status, revision)
    if canary.phase in PRIMARY_CHANGING or canary.phase is CanaryPhase.SUCCEEDED:
        raise errors.PullbackError(f"{canary.ref}: revision {canary.revision} is already promoted ({canary.phase})")
    if status.rollback is not None:
        raise errors.PullbackError(
            f"{canary.ref}: Rollback {status.rollback} of revision {canary.revision} is active; "
            f"to end it: pullback release {canary.ref.name} -n {canary.ref.namespace}"
        )

    can_start = canary.phase is CanaryPhase.AT_ZERO  # only a person can raise the weight
    has_begun = canary.is_under_analysis and canary.phase is not CanaryPhase.WAITING
    if not canary.revision or not (can_start or has_begun):
        reason = "; Flagger has not confirmed the next revision" if canary.phase is CanaryPhase.WAITING else ""
        raise errors.PullbackError(
            f"{canary.ref}: no revision is under analysis (phase {canary.phase or 'unknown'}{reason})"
        )
    if status.succeeded:
        problem = f"revision {canary.revision} is superseded: its workload has a newer pod template"
        raise confirmations.refuse(status, problem)
    return canary.revision


# -- actions


_MAX_ATTEMPTS = 6
"""How often an action is tried if its write has a conflict. The number is small, because a person waits for the
command."""


async def retry_conflicts[T](attempt: Callable[[], Awaitable[T]], kind: str) -> T:
    """Calls ``attempt`` again after a Conflict. It must read and check the object of this ``kind`` each time."""
    try:
        return await conflicts.retry(attempt, pause=0.05, attempts=_MAX_ATTEMPTS)
    except errors.Conflict:
        raise errors.PullbackError(
            f"conflict: other clients changed the {kind} during each of {_MAX_ATTEMPTS} attempts; nothing is "
            "written, try again"
        ) from None


# -- approve


@dataclasses.dataclass(frozen=True, slots=True)
class ApprovalRequest:
    reason: str
    revision: str | None = None
    """The revision to approve. None means the one under analysis."""
    expires: float | None = None
    """The seconds for which the approval is valid. None means ``policy.promotion.expires``."""


def plan_approval(
    status: CanaryStatus, request: ApprovalRequest, user: str, now: datetime.datetime, clock_tolerance: float
) -> dict[str, str | None]:
    """Returns the annotations that add the approval of ``user``.

    If other people have approved the revision, only the name is added. Their approval keeps its end. ``approved-used``
    stays: it belongs to the approval that it repeats, and only the daemon writes it.
    """
    require_gates(status.canary, allow_manual=False)
    revision = require_analysis(status, request.revision)

    policy = _read_policy(status)
    until = now + datetime.timedelta(seconds=min(request.expires or policy.expires, policy.expires))
    reason = f"{user}: {request.reason}"
    existing = _find_valid_approval(status, policy, now, clock_tolerance)
    if existing is None:
        return {
            annotations.APPROVED: revision,
            annotations.APPROVED_BY: user,
            annotations.APPROVED_UNTIL: formats.format_time(until),
            annotations.APPROVAL_REASON: annotations.limit_text(reason),
        }

    if user in existing.by:
        end = (
            f" until {messages.describe_time(existing.expires_at.isoformat())}"
            if existing.expires_at is not None
            else ""
        )
        raise errors.PullbackError(
            f"{status.canary.ref}: {user} has already approved revision {revision}{end}; a further approval must come "
            "from another person"
        )
    names = ",".join((*existing.by, user))
    if len(names) > annotations.MAX_TEXT_LENGTH:
        raise errors.PullbackError(
            f"{status.canary.ref}: {len(existing.by)} people have approved it, and the annotation has no space for "
            "another name"
        )

    reasons = annotations.limit_text("; ".join(filter(None, (existing.reason, reason))))
    added: dict[str, str | None] = {annotations.APPROVED_BY: names, annotations.APPROVAL_REASON: reasons}
    if existing.expires_at is not None:
        return added
    end_time = min(until, approvals.approval_expiry(existing, status.record, policy.expires) or until)
    return {**added, annotations.APPROVED_UNTIL: formats.format_time(end_time)}


def plan_missing_approval(
    status: CanaryStatus, reason: str, user: str, now: datetime.datetime, clock_tolerance: float
) -> tuple[dict[str, str | None], int]:
    """The annotations to write if the promotion lacks this person's approval, and how many others it lacks."""
    policy = _read_policy(status)
    existing = _find_valid_approval(status, policy, now, clock_tolerance)
    approvers = existing.by if existing is not None else ()
    missing = max(0, policy.approvals - len(approvers))
    if not missing or user in approvers:
        return {}, missing
    return plan_approval(
        status, request=ApprovalRequest(reason), user=user, now=now, clock_tolerance=clock_tolerance
    ), missing - 1


def _read_policy(status: CanaryStatus) -> PromotionPolicy:
    return status.profile.promotion if status.profile is not None else PromotionPolicy()


def _find_valid_approval(
    status: CanaryStatus, policy: PromotionPolicy, now: datetime.datetime, clock_tolerance: float
) -> Approval | None:
    """The approval of the current revision, if it is still valid."""
    approval = status.canary.approval
    record = status.record
    if approval is None or not approval.by or approval.revision != status.canary.revision:
        return None
    if approvals.current_approvers(approval, record, clock_tolerance) != approval.by:
        return None
    end = approvals.approval_expiry(approval, record, policy.expires)
    return approval if end is None or end > now else None


# -- revert


@dataclasses.dataclass(frozen=True, slots=True)
class PlannedRevert:
    """What a revert will do.

    ``choice`` is the version to deploy. It is None if an earlier call has already written its pod template.
    """

    canary: Canary
    state: RevertState
    choice: ChosenVersion | None
    is_undone: bool = False
    """Whether people have brought the last good version back themselves, so that nothing is left to do."""
    restoration: Restoration = NOTHING

    @property
    def is_deployed(self) -> bool:
        """Whether people have deployed the version, so that they need no advice about Git or Helm."""
        if self.choice is not None:
            return self.choice.is_deployed
        revert = self.state.workload.revert
        return revert is None or revert.was_deployed


async def plan_revert(
    canary: Canary,
    weight: float | None,
    revisions: Iterable[CanaryRevision],
    reverts: RevertClient,
    number: int | None = None,
    *,
    rollbacks: Iterable[Rollback] = (),
    workload: Workload | None = None,
    target: str = "",
) -> PlannedRevert | None:
    """Plans a revert. Returns None if the revision is not promoted yet, because a rollback is enough then.

    ``number`` is a revision of the workload. A person who chooses it wants this version, also if the present one is not
    promoted. So does one who names a ``target``. ``workload`` is the workload of the canary's pods.
    """
    facts = await read_facts(reverts, canary, revisions, rollbacks)
    facts = dataclasses.replace(facts, weight=weight, canary_workload=workload)
    match decision.decide(await configuration.add_to_facts(reverts, canary, facts), number, target=target):
        case decision.RollBackCanary():
            return None
        case decision.Refusal(problem):
            raise errors.PullbackError(f"{canary.ref}: {text.clean(problem)}")
        case decision.ContinueRevert(left):
            return PlannedRevert(canary, facts.state, None, restoration=Restoration(left=left))
        case decision.AlreadyUndone():
            return PlannedRevert(canary, facts.state, None, is_undone=True)
        case ChosenVersion() as choice:
            restoration = await configuration.name_sharers(reverts, canary, choice.restoration)
            return PlannedRevert(canary, facts.state, choice, restoration=restoration)
