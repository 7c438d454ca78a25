"""Plans the notices about a rollback whose record the API server does not store.

All other notices come from the record. But the fault that blocks a route write often blocks every write, for example
a policy engine that is down, or a full etcd. Such a notice ends when the channel has had a notice from the record, or
when the rollback has ended.
"""

import dataclasses
import datetime
import math

from daemon.cluster.correlation import versions
from daemon.model.canary import CanaryRef
from daemon.model.decision import CanarySnapshot, Decision, Reason, RollbackRequest
from daemon.model.notice import ChannelStyle, Fact, Notice, NoticeAction, NoticeSummary, RollbackState, Severity
from daemon.model.rollback import Rollback
from daemon.oncall.accounts import ends, unrecorded
from daemon.oncall.notices.policy import rollback_summary
from daemon.oncall.notices.policy.notice_plan import NoticeEvent
from daemon.rollback.policy import evaluation, messages

UNRECORDED = "unrecorded"

_ESCALATION_SECONDS = 3.0
"""The time for further attempts to store an escalation before its notice. It is short: the canary can have traffic."""
_PATIENCE_SECONDS = 15.0
"""The time for further attempts to store a rollback that works, before its notice.

A short fault of the API server must not cause a second incident.
"""
_ACTIONS = {
    ChannelStyle.CHAT: NoticeAction.POST,
    ChannelStyle.INCIDENT: NoticeAction.OPEN,
    ChannelStyle.EVENTS: NoticeAction.EVENT,
}


def find_due_key(request: RollbackRequest, record: Rollback | None, seconds: float, *, is_escalated: bool) -> str:
    """The key of the notice after the record's writes have failed for ``seconds``. Empty if none is needed."""
    if request.dry_run or request.is_drill:
        return ""
    if is_escalated:
        is_stored = record is not None and record.timeline.escalated_at is not None
        return "" if is_stored or seconds < _ESCALATION_SECONDS else f"{UNRECORDED}-{NoticeEvent.ESCALATED}"
    is_stored = record is not None and record.is_accepted
    return "" if is_stored or seconds < _PATIENCE_SECONDS else UNRECORDED


def build_notice(
    snapshot: CanarySnapshot, key: str, problem: str, style: ChannelStyle, severity: Severity
) -> Notice | None:
    """Builds the page about a rollback that is not recorded. Returns None if the rollback has ended.

    ``problem`` is the error of the record's last write. All replicas compute the same ``dedup_key``, so an incident
    service opens one incident.
    """
    request = snapshot.request
    canary = snapshot.canary
    if request is None or canary is None:
        return None

    decision = evaluation.evaluate_active(snapshot)
    revision = versions.describe_revision(snapshot.version, request.revision)
    account = unrecorded.describe(snapshot, canary, request=request, decision=decision, problem=problem)
    summary = NoticeSummary(
        dedup_key=f"pullback/{canary.ref.namespace}/{request.record_name}/{key}",
        namespace=canary.ref.namespace,
        canary=canary.ref.name,
        revision=request.revision,
        record=request.record_name,
        canary_uid=canary.uid,
        canary_object=canary.own_object_name,
        record_uid="",
        state=RollbackState.ACTION_REQUIRED,
        severity=request.severity or severity,
        title=account.title,
        description=account.body,
        account=account,
        facts=(
            Fact("Release", revision),
            Fact("Reason", request.reason),
            Fact("Progress", decision.reason),
            Fact("Requested by", request.requested_by),
        ),
        links=(),
        commands=_list_commands(snapshot, request, decision),
        received_at=request.received_at,
        canary_kind=canary.object_kind,
    )
    return Notice(key, action=_ACTIONS[style], summary=summary, at=snapshot.now, text=summary.description, is_page=True)


def is_replaced(request: RollbackRequest, record: Rollback | None, channel: str, *, is_escalated: bool) -> bool:
    """Whether the record has what the notice has told, and the channel has heard of the record."""
    state = record.notice(channel) if record is not None else None
    is_told = state is not None and bool(state.delivered)
    return is_told and not find_due_key(request, record, math.inf, is_escalated=is_escalated)


def build_end(notice: Notice, now: datetime.datetime, *, is_recorded: bool) -> Notice:
    """Builds the notice that closes the incident of ``notice``, or replaces its message."""
    earlier = notice.summary
    ref = CanaryRef(earlier.namespace, earlier.canary)
    if is_recorded:
        account = ends.describe(ref, "its rollback is recorded now", f"The notices of Rollback {earlier.record} apply.")
    else:
        why = "Pullback no longer tries to store the record."
        account = ends.describe_unknown(ref, "its rollback has ended without a record", why, "Check what users get.")

    summary = dataclasses.replace(
        earlier,
        state=RollbackState.COMPLETED,
        title=account.title,
        description=account.body,
        account=account,
        facts=(),
        commands=(),
    )
    action = NoticeAction.CLOSE if notice.action is NoticeAction.OPEN else notice.action
    return Notice(key=f"{notice.key}-ended", action=action, summary=summary, at=now, text=account.body, is_page=False)


def _list_commands(snapshot: CanarySnapshot, request: RollbackRequest, decision: Decision) -> tuple[str, ...]:
    if decision.reason in unrecorded.TRAFFIC_MUST_STAY:
        # Without ready stable pods, a revert would replace the only pods that work.
        revert = snapshot.promotion.revert_command
        return (revert,) if revert and decision.reason is not Reason.STABLE_NOT_READY else ()
    if snapshot.receives_no_traffic:
        return ()
    return rollback_summary.limit_zero_commands(messages.zero_commands(snapshot), request.canary)
