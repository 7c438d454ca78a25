"""Plans the notices about a rollback that each channel has not received yet.

The plan depends only on the record, which also stores what was delivered. So after a restart or a change of the leader,
no notice is lost or repeated.
"""

import dataclasses
import datetime
import enum
from collections.abc import Callable, Iterable

from daemon.cluster.correlation import versions
from daemon.cluster.policy.bake_failures import is_page_after_promotion
from daemon.model.notice import ChannelStyle, DeliveryState, Notice, NoticeAction, NoticeSummary, RollbackState
from daemon.model.rollback import ConditionType, Rollback, RollbackPhase, Trigger
from daemon.model.rollback_status import GITOPS, CleanupState, FollowUp, FollowUpState
from daemon.oncall.accounts.rollback_state import find_state


class NoticeEvent(enum.StrEnum):
    """An event of a rollback that channels are notified about. The value is also the key of the notice."""

    DECIDED = "decided"
    ZEROED = "zeroed"
    PROVED = "proved"
    ESCALATED = "escalated"
    FALLBACK_USED = "fallback-used"
    DRIFT_CORRECTED = "drift-corrected"
    GITOPS_DRIFT = "gitops-drift"
    GITOPS_SUSPENDED = "gitops-suspended"
    GITOPS_RESUMED = "gitops-resumed"
    EVIDENCE_STORED = "evidence-stored"
    COMPLETED = "completed"
    FAILED = "failed"
    DRY_RUN = "dry-run"
    CLEANED_UP = "cleaned-up"
    CLEANUP_FAILED = "cleanup-failed"
    FOLLOWED_UP = "followed-up"
    FOLLOW_UP_FAILED = "follow-up-failed"


@dataclasses.dataclass(frozen=True, slots=True)
class NoticeEntry:
    """An event, its time, and one line of text."""

    event: NoticeEvent
    at: datetime.datetime
    text: str


@dataclasses.dataclass(frozen=True, slots=True)
class _PlannedNotice:
    """A notice without its summary."""

    action: NoticeAction
    key: str
    entry: NoticeEntry
    included_keys: tuple[str, ...] = ()


REPLY_EVENTS = frozenset({
    NoticeEvent.ESCALATED, NoticeEvent.FALLBACK_USED, NoticeEvent.DRIFT_CORRECTED, NoticeEvent.CLEANUP_FAILED,
    NoticeEvent.FOLLOW_UP_FAILED, NoticeEvent.GITOPS_DRIFT, NoticeEvent.GITOPS_SUSPENDED,
})  # fmt: skip
"""Events that a chat also gets as a new message, because an edited message notifies no reader."""

DRILL_PREFIX = "DRILL"
"""The word with which every text about a drill starts. Only the name of the cluster comes first."""

_REPLY_PREFIX = "reply-"

_ESCALATION_CLOSED = f"{NoticeEvent.COMPLETED}-{NoticeEvent.ESCALATED}"
_ESCALATION_KEYS = frozenset({str(NoticeEvent.ESCALATED), _ESCALATION_CLOSED})
"""Keys of the second incident, which opens when a rollback escalates."""
_OPENING_KEYS = {str(NoticeEvent.COMPLETED): NoticeEvent.DECIDED, _ESCALATION_CLOSED: NoticeEvent.ESCALATED}
"""The key that opens each incident, by the key of the notice that closes it."""

_FINAL_EVENTS = {
    RollbackPhase.COMPLETED: NoticeEvent.COMPLETED,
    RollbackPhase.FAILED: NoticeEvent.FAILED,
    RollbackPhase.DRY_RUN: NoticeEvent.DRY_RUN,
}
_MAX_AGE_NEW_CHANNEL = datetime.timedelta(hours=1)
"""A channel without a notice about a rollback gets none if the rollback ended longer ago than this."""
_MAX_AGE = datetime.timedelta(hours=24)
"""A channel gets no new notices about a rollback that ended longer ago than this."""


def dedup_key(record: Rollback) -> str:
    """Identifies the rollback in external systems. Another record of the same name has another key."""
    return f"pullback/{record.namespace}/{record.name}/{record.uid}"


def list_incidents(record: Rollback, state: DeliveryState) -> list[str]:
    """The keys by which an incident service knows the incidents that this rollback can have opened."""
    suffixes = {NoticeEvent.DECIDED: "", NoticeEvent.ESCALATED: f"/{NoticeEvent.ESCALATED}"}
    return [dedup_key(record) + suffix for event, suffix in suffixes.items() if event in state.delivered]


# -- the events of a rollback


def list_entries(record: Rollback) -> tuple[NoticeEntry, ...]:
    """The events of the rollback so far, in order of time."""
    decided_at = record.timeline.decided_at or record.started_at
    revision = versions.describe_revision(record.version, record.revision)
    subject = f"{revision} after its promotion" if is_page_after_promotion(record) else f"rollback of {revision}"
    entries = [NoticeEntry(NoticeEvent.DECIDED, decided_at, f"{subject}: {describe_reason(record)}")]

    entries += _condition_entries(record)
    if record.drift_corrections:
        since = record.timeline.zeroed_at or decided_at
        entries.append(NoticeEntry(NoticeEvent.DRIFT_CORRECTED, since, describe_drift(record)))
    if record.evidence is not None and record.evidence.config_map:
        text = f"evidence stored in ConfigMap {record.evidence.config_map}"
        entries.append(NoticeEntry(NoticeEvent.EVIDENCE_STORED, record.evidence.at, text))
    if record.phase in _FINAL_EVENTS:
        ended_at = record.timeline.completed_at or decided_at
        entries.append(NoticeEntry(_FINAL_EVENTS[record.phase], ended_at, record.message))
    if record.cleanup is not None and record.cleanup.state in {CleanupState.DONE, CleanupState.MANUAL_ACTION}:
        is_done = record.cleanup.state is CleanupState.DONE
        event = NoticeEvent.CLEANED_UP if is_done else NoticeEvent.CLEANUP_FAILED
        entries.append(NoticeEntry(event, record.cleanup.at, record.cleanup.detail))
    entries += _follow_up_entries(record)

    order = list(NoticeEvent)
    return tuple(sorted(entries, key=lambda entry: (entry.at, order.index(entry.event))))


def describe_reason(record: Rollback) -> str:
    """The reason of a rollback, as notices show it.

    A finding in the bake is stored with the reason of an alert, although none fires, so that part is left out.
    """
    is_finding = is_page_after_promotion(record) and record.trigger is Trigger.DETECTION
    return record.plain_reason if is_finding else record.reason


def describe_drift(record: Rollback) -> str:
    """Says how often another client has raised the weight."""
    times = f"{record.drift_corrections} time{'s' if record.drift_corrections > 1 else ''}"
    return f"the weight was raised {times} and set back to 0"


def _condition_entries(record: Rollback) -> Iterable[NoticeEntry]:
    """The events that the conditions show. These have only whole seconds, so the exact times come from the timeline."""
    timeline = record.timeline
    events = {
        ConditionType.ZEROED: (NoticeEvent.ZEROED, timeline.zeroed_at),
        ConditionType.PROVED: (NoticeEvent.PROVED, timeline.proved_at),
        ConditionType.FALLBACK_APPLIED: (NoticeEvent.FALLBACK_USED, None),
        ConditionType.ESCALATED: (NoticeEvent.ESCALATED, timeline.escalated_at),
    }
    for condition in record.conditions:
        if condition.type in events:
            event, at = events[condition.type]
            yield NoticeEntry(event, at or condition.at, condition.message)


def _follow_up_entries(record: Rollback) -> Iterable[NoticeEntry]:
    """The events of the follow-ups. A failure is reported immediately, and success once, when all have ended.

    Suspended GitOps objects do not delay this, because they stay suspended as long as the rollback is active.
    """
    own = [one for one in record.follow_ups if one.kind not in GITOPS]
    gitops = [one for one in record.follow_ups if one.kind in GITOPS]
    done = _with_state(own, FollowUpState.DONE) if all(one.is_finished for one in own) else []
    for event, follow_ups in (
        (NoticeEvent.FOLLOW_UP_FAILED, _with_state(record.follow_ups, FollowUpState.FAILED)),
        (NoticeEvent.FOLLOWED_UP, done),
        (NoticeEvent.GITOPS_DRIFT, _with_state(gitops, FollowUpState.PENDING, FollowUpState.MANUAL_ACTION)),
        (NoticeEvent.GITOPS_SUSPENDED, _with_state(gitops, FollowUpState.SUSPENDED)),
        (NoticeEvent.GITOPS_RESUMED, _with_state(gitops, FollowUpState.DONE)),
    ):
        if follow_ups:
            text = "; ".join(one.detail if one.kind in GITOPS else f"{one.kind}: {one.detail}" for one in follow_ups)
            yield NoticeEntry(event, max(one.at for one in follow_ups), text)


def _with_state(follow_ups: Iterable[FollowUp], *states: FollowUpState) -> list[FollowUp]:
    return [one for one in follow_ups if one.state in states]


# -- the notices of one channel


@dataclasses.dataclass(frozen=True, slots=True)
class Channel:
    """A channel, and which notices it gets."""

    name: str
    style: ChannelStyle
    closes_incidents: bool
    """Whether a completed rollback closes its incidents."""
    drills: bool
    """Whether chats get notices about drills. Incident services never get them."""
    manual_incidents: bool
    """Whether a rollback that a person starts opens an incident too."""
    is_selected: bool
    """Whether the channel's selector includes the rollback. If not, it only closes the incidents that it has opened."""


def plan_notices(
    record: Rollback, channel: Channel, build_summary: Callable[[], NoticeSummary], now: datetime.datetime
) -> tuple[Notice, ...]:
    """The notices that the channel does not have yet, in order. Rejected notices are not sent again."""
    planned = _plan_missing(record, channel, now)
    if not planned:
        return ()

    summary = build_summary()
    escalation = dataclasses.replace(summary, dedup_key=f"{summary.dedup_key}/{NoticeEvent.ESCALATED}")
    prefix = f"{DRILL_PREFIX}: " if record.is_drill else ""
    return tuple(
        Notice(
            one.key,
            one.action,
            summary=escalation if channel.style is ChannelStyle.INCIDENT and one.key in _ESCALATION_KEYS else summary,
            at=one.entry.at,
            text=prefix + _choose_text(one, summary),
            included_keys=one.included_keys,
            is_page=_is_page(one, planned, record, channel),
        )
        for one in planned
    )


def _is_page(notice: _PlannedNotice, planned: Iterable[_PlannedNotice], record: Rollback, channel: Channel) -> bool:
    """Whether the notice is a page. A chat mentions people once for each incident of ``_plan_incidents``."""
    if record.is_rehearsal:
        return False
    if notice.action is NoticeAction.POST:
        return _opens_first_incident(record, channel) and not any(map(_is_call, planned))
    return notice.action is NoticeAction.OPEN or _is_call(notice)


def _is_call(notice: _PlannedNotice) -> bool:
    return notice.action is NoticeAction.REPLY and notice.entry.event is NoticeEvent.ESCALATED


def _opens_first_incident(record: Rollback, channel: Channel) -> bool:
    return channel.manual_incidents or not record.is_manual


def _choose_text(planned: _PlannedNotice, summary: NoticeSummary) -> str:
    """The text of a notice. The reply about an escalation calls a person, so it has the whole account."""
    needs_account = _is_call(planned) and summary.state is RollbackState.ACTION_REQUIRED
    return summary.description if needs_account else planned.entry.text


def has_due_notices(record: Rollback, channel: Channel, now: datetime.datetime) -> bool:
    """Whether ``plan_notices`` returns notices. This is faster, because it builds no summary."""
    return bool(_plan_missing(record, channel, now))


def _plan_missing(record: Rollback, channel: Channel, now: datetime.datetime) -> list[_PlannedNotice]:
    if not channel.is_selected and record.notice(channel.name) is None:
        return []
    is_chat = channel.style is ChannelStyle.CHAT
    if record.is_drill and (channel.style is ChannelStyle.INCIDENT or (is_chat and not channel.drills)):
        return []
    state = record.notice(channel.name) or DeliveryState(channel.name, dedup_key(record))
    if not state.pending and _is_too_old(record, now, is_known=bool(state.finished_keys)):
        return []

    entries = list_entries(record)
    if is_chat:
        planned = _plan_chat(entries, state) + _plan_end_of_call(record, entries, state)
    elif channel.style is ChannelStyle.INCIDENT:
        planned = _plan_incidents(record, entries, state, channel)
    else:
        planned = [_PlannedNotice(NoticeAction.EVENT, str(entry.event), entry) for entry in entries]

    if not channel.is_selected:
        opened = {*state.delivered, *state.in_flight}
        planned = [one for one in planned if one.action is NoticeAction.CLOSE and _OPENING_KEYS[one.key] in opened]
    return [one for one in planned if one.key not in state.finished_keys]


def _plan_chat(entries: tuple[NoticeEntry, ...], state: DeliveryState) -> list[_PlannedNotice]:
    """Plans one message that is edited and shows all events, and a reply for each event that needs attention.

    The key of the message is its newest undelivered event.
    """
    planned: list[_PlannedNotice] = []
    undelivered = [entry for entry in entries if entry.event not in state.finished_keys]
    if undelivered:
        newest = undelivered[-1]
        included = tuple(str(entry.event) for entry in entries)
        planned.append(_PlannedNotice(NoticeAction.POST, str(newest.event), newest, included))
    if undelivered or state.reference:  # without a message there is nothing to reply to
        planned += [
            _PlannedNotice(NoticeAction.REPLY, f"{_REPLY_PREFIX}{entry.event}", entry)
            for entry in entries
            if entry.event in REPLY_EVENTS
        ]
    return planned


def _plan_end_of_call(record: Rollback, entries: tuple[NoticeEntry, ...], state: DeliveryState) -> list[_PlannedNotice]:
    """Plans the reply that says that a rollback needs no help any more.

    An earlier reply has called a person. The edit of the message alone would not tell them that it is over.
    """
    call = f"{_REPLY_PREFIX}{NoticeEvent.ESCALATED}"
    if call not in state.delivered or find_state(record) is RollbackState.ACTION_REQUIRED:
        return []
    results = [entry for entry in entries if entry.event in {NoticeEvent.PROVED, *_FINAL_EVENTS.values()}]
    if not results:
        return []
    result = results[-1].text if results[-1].event is NoticeEvent.PROVED else record.plain_message
    end = dataclasses.replace(results[-1], text=f"The rollback needs no help any more: {result}")
    return [_PlannedNotice(NoticeAction.REPLY, f"{call}-ended", end)]


def _plan_incidents(
    record: Rollback, entries: tuple[NoticeEntry, ...], state: DeliveryState, channel: Channel
) -> list[_PlannedNotice]:
    """Plans one incident for the rollback, and a second one if it escalates.

    Incident services do not notify again for an incident that is acknowledged. If the first incident is not open when
    the rollback escalates, only the second one opens.
    """
    if record.dry_run:
        return []

    by_event = {entry.event: entry for entry in entries}
    decided = by_event[NoticeEvent.DECIDED]
    escalated = by_event.get(NoticeEvent.ESCALATED)
    completed = by_event.get(NoticeEvent.COMPLETED)
    opens_first = _opens_first_incident(record, channel)
    skips_first = escalated is not None and NoticeEvent.DECIDED not in state.finished_keys

    planned: list[_PlannedNotice] = []
    if opens_first and not skips_first:
        planned.append(_PlannedNotice(NoticeAction.OPEN, str(NoticeEvent.DECIDED), decided))
    if escalated is not None:
        included = (str(NoticeEvent.DECIDED),) if opens_first and skips_first else ()
        planned.append(_PlannedNotice(NoticeAction.OPEN, str(NoticeEvent.ESCALATED), escalated, included))
    if channel.closes_incidents and completed is not None:
        if opens_first:
            planned.append(_PlannedNotice(NoticeAction.CLOSE, str(NoticeEvent.COMPLETED), completed))
        if escalated is not None:
            planned.append(_PlannedNotice(NoticeAction.CLOSE, _ESCALATION_CLOSED, completed))
    return planned


def _is_too_old(record: Rollback, now: datetime.datetime, *, is_known: bool) -> bool:
    ended_at = record.timeline.completed_at
    max_age = _MAX_AGE if is_known else _MAX_AGE_NEW_CHANNEL
    return record.is_finished and ended_at is not None and now - ended_at > max_age


# -- delivery states


def mark_planned(state: DeliveryState, notices: tuple[Notice, ...], now: datetime.datetime) -> DeliveryState:
    keys = tuple(notice.key for notice in notices)
    since = state.planned_at if state.pending else now
    return dataclasses.replace(state, pending=keys, planned_at=since if keys else state.planned_at)


def mark_started(state: DeliveryState, notice: Notice) -> DeliveryState:
    """The delivery state immediately before a notice is sent."""
    keys = dict.fromkeys((*state.in_flight, notice.key))
    return dataclasses.replace(state, in_flight=tuple(keys), attempts=state.attempts + 1)


def is_possibly_delivered(state: DeliveryState, notice: Notice) -> bool:
    """Whether an earlier attempt had no answer, so that the channel can have the notice already.

    All posts of a chat are the same message, whatever their keys are.
    """
    if notice.action is NoticeAction.POST:
        return any(not key.startswith(_REPLY_PREFIX) for key in state.in_flight)
    return notice.key in state.in_flight


def mark_rejected(state: DeliveryState, notice: Notice, problem: str, now: datetime.datetime) -> DeliveryState:
    keys = dict.fromkeys((*state.rejected, notice.key, *notice.included_keys))
    delivered = set(state.delivered)
    return dataclasses.replace(
        state,
        rejected=tuple(key for key in keys if key not in delivered),
        pending=tuple(key for key in state.pending if key not in keys),
        in_flight=tuple(key for key in state.in_flight if key != notice.key),
        error=problem,
        rejected_at=now,
    )


def mark_delivered(state: DeliveryState, notice: Notice, reference: str, now: datetime.datetime) -> DeliveryState:
    delivered = dict.fromkeys((*state.delivered, notice.key, *notice.included_keys))
    return dataclasses.replace(
        state,
        delivered=tuple(delivered),
        rejected=tuple(key for key in state.rejected if key not in delivered),
        pending=tuple(key for key in state.pending if key not in delivered),
        in_flight=tuple(key for key in state.in_flight if key not in delivered),
        reference=reference or state.reference,
        error="",
        delivered_at=now,
    )


def undelivered_states(record: Rollback, now: datetime.datetime) -> tuple[DeliveryState, ...]:
    """The states of the channels with notices that are due, or that were rejected within the last day.

    Rejected notices cannot be delivered any more, so they do not count for longer.
    """
    return tuple(
        state
        for state in record.notices
        if state.pending or (state.rejected and (state.rejected_at is None or now - state.rejected_at < _MAX_AGE))
    )
