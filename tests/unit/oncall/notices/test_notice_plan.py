"""Which notices each kind of channel gets about a rollback."""

import dataclasses
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from daemon.model.notice import ChannelStyle, DeliveryState, Fact, Notice, NoticeAction, NoticeSummary
from daemon.model.rollback import ConditionType, Rollback, RollbackPhase, Trigger
from daemon.model.rollback_status import Cleanup, CleanupState, EvidenceRecord, FollowUp, FollowUpKind, FollowUpState
from daemon.oncall.accounts.rollbacks import CanaryFacts
from daemon.oncall.notices.policy import notice_plan, rollback_summary
from tests.support.builders import samples
from tests.support.builders.conditions import with_condition

CHANNEL = "team"


def plan(
    record: Rollback,
    style: ChannelStyle,
    *,
    closes_incidents: bool = False,
    at: float = 200,
    manual_incidents: bool = True,
) -> tuple[Notice, ...]:
    channel = notice_plan.Channel(
        CHANNEL, style, closes_incidents, manual_incidents=manual_incidents, is_selected=True, drills=False
    )

    def summarize() -> NoticeSummary:
        return rollback_summary.build_summary(
            record, samples.canary(), (), "", rollback_summary.SummaryOptions(), CanaryFacts()
        )

    return notice_plan.plan_notices(record, channel, summarize, samples.after(at))


def actions_and_keys(notices: tuple[Notice, ...]) -> list[tuple[NoticeAction, str]]:
    return [(notice.action, notice.key) for notice in notices]


def with_delivered(record: Rollback, *notices: Notice) -> Rollback:
    state = record.notice(CHANNEL) or DeliveryState(CHANNEL, notice_plan.dedup_key(record))
    for notice in notices:
        state = notice_plan.mark_delivered(state, notice, "C1:1.2", samples.after(100))
    return dataclasses.replace(record, notices=(state,))


def test_a_chat_has_one_message_that_is_updated() -> None:
    record = samples.record()
    first = plan(record, ChannelStyle.CHAT)
    assert actions_and_keys(first) == [(NoticeAction.POST, "decided")]
    record = with_delivered(record, *first)
    assert plan(record, ChannelStyle.CHAT) == ()

    record = with_condition(with_condition(record, ConditionType.ZEROED, 61.01), ConditionType.PROVED, 66)
    second = plan(record, ChannelStyle.CHAT)
    assert actions_and_keys(second) == [(NoticeAction.POST, "proved")]
    assert plan(with_delivered(record, *second), ChannelStyle.CHAT) == ()


def test_a_late_event_with_an_early_time_is_reported() -> None:
    record = with_condition(samples.record(), ConditionType.ZEROED, 61.01)
    record = with_delivered(record, *plan(record, ChannelStyle.CHAT))
    with_evidence = dataclasses.replace(
        record, evidence=EvidenceRecord("podinfo-evidence", samples.after(61.001), 2, ())
    )
    assert actions_and_keys(plan(with_evidence, ChannelStyle.CHAT)) == [(NoticeAction.POST, "evidence-stored")]


def with_follow_ups(*states: FollowUpState) -> Rollback:
    entries = tuple(
        FollowUp(FollowUpKind.HELM, f"shop/{place}", state, f"{place} is {state}", samples.after(70 + place))
        for place, state in enumerate(states)
    )
    return dataclasses.replace(with_condition(samples.record(), ConditionType.ZEROED, 61.01), follow_ups=entries)


def test_failed_follow_ups_get_a_reply() -> None:
    done, failed = FollowUpState.DONE, FollowUpState.FAILED
    (notice,) = plan(with_follow_ups(done), ChannelStyle.CHAT)
    assert (notice.key, notice.text) == ("followed-up", "Helm: 0 is Done")
    assert Fact("Helm", "Done: 0 is Done") in notice.summary.facts
    assert actions_and_keys(plan(with_follow_ups(failed), ChannelStyle.CHAT)) == [
        (NoticeAction.POST, "follow-up-failed"), (NoticeAction.REPLY, "reply-follow-up-failed"),
    ]  # fmt: skip
    assert actions_and_keys(plan(with_follow_ups(failed), ChannelStyle.INCIDENT)) == [(NoticeAction.OPEN, "decided")], (
        "the canary stays at 0"
    )


def with_gitops_follow_up(state: FollowUpState) -> Rollback:
    entry = FollowUp(FollowUpKind.KUSTOMIZATION, "flux-system/apps", state, f"apps {state}", samples.after(75))
    done = with_follow_ups(FollowUpState.DONE)
    return dataclasses.replace(done, follow_ups=(*done.follow_ups, entry))


def test_a_drift_by_gitops_is_reported_once() -> None:
    record = with_gitops_follow_up(FollowUpState.MANUAL_ACTION)
    notices = plan(record, ChannelStyle.CHAT)
    assert actions_and_keys(notices) == [
        (NoticeAction.POST, "gitops-drift"),
        (NoticeAction.REPLY, "reply-gitops-drift"),
    ]
    assert (notices[-1].text, Fact("Kustomization", "ManualAction: apps ManualAction") in notices[0].summary.facts) == (
        "apps ManualAction", True,
    )  # fmt: skip
    for corrections in (1, 2, 64):
        again = dataclasses.replace(with_delivered(record, *notices), drift_corrections=corrections)
        assert [one for one in actions_and_keys(plan(again, ChannelStyle.CHAT)) if "gitops" in one[1]] == []
    assert actions_and_keys(plan(record, ChannelStyle.INCIDENT)) == [(NoticeAction.OPEN, "decided")], (
        "the canary stays at 0"
    )


def test_suspension_and_resumption_are_reported() -> None:
    suspended = plan(with_gitops_follow_up(FollowUpState.SUSPENDED), ChannelStyle.EVENTS)
    assert [one.key for one in suspended] == ["decided", "zeroed", "followed-up", "gitops-suspended"]
    done = plan(with_gitops_follow_up(FollowUpState.DONE), ChannelStyle.EVENTS)
    assert [one.key for one in done] == ["decided", "zeroed", "followed-up", "gitops-resumed"]


def test_pending_and_unneeded_follow_ups_are_not_reported() -> None:
    pending, done, idle = FollowUpState.PENDING, FollowUpState.DONE, FollowUpState.NOT_NEEDED
    for states in ((pending,), (idle,), (done, pending)):
        assert actions_and_keys(plan(with_follow_ups(*states), ChannelStyle.CHAT)) == [(NoticeAction.POST, "zeroed")]
    # One notice after all follow-ups have ended.
    (notice,) = plan(with_follow_ups(done, done, idle), ChannelStyle.CHAT)
    assert notice.text == "Helm: 0 is Done; Helm: 1 is Done"


def test_important_events_get_a_reply() -> None:
    record = with_condition(dataclasses.replace(samples.record(), drift_corrections=3), ConditionType.ESCALATED, 181)
    assert actions_and_keys(plan(record, ChannelStyle.CHAT)) == [
        (NoticeAction.POST, "escalated"), (NoticeAction.REPLY, "reply-drift-corrected"),
        (NoticeAction.REPLY, "reply-escalated"),
    ]  # fmt: skip


def test_an_escalation_opens_a_second_incident() -> None:
    record = samples.record()
    opened = plan(record, ChannelStyle.INCIDENT)
    assert actions_and_keys(opened) == [(NoticeAction.OPEN, "decided")]
    record = with_condition(with_delivered(record, *opened), ConditionType.ZEROED, 62)
    assert plan(record, ChannelStyle.INCIDENT) == ()
    (escalation,) = plan(with_condition(record, ConditionType.ESCALATED, 181), ChannelStyle.INCIDENT)
    assert (escalation.action, escalation.key) == (NoticeAction.OPEN, "escalated")
    # Incident services do not notify again for an acknowledged incident.
    assert escalation.summary.dedup_key != opened[0].summary.dedup_key
    assert escalation.summary.dedup_key.startswith(opened[0].summary.dedup_key)


def test_an_immediate_escalation_opens_one_incident() -> None:
    record = with_condition(samples.record(), ConditionType.ESCALATED, 181)
    (escalation,) = plan(record, ChannelStyle.INCIDENT)
    assert (escalation.action, escalation.key, escalation.included_keys) == (
        NoticeAction.OPEN,
        "escalated",
        ("decided",),
    )
    assert plan(with_delivered(record, escalation), ChannelStyle.INCIDENT) == ()


def test_both_incidents_are_closed() -> None:
    record = with_delivered(samples.record(), *plan(samples.record(), ChannelStyle.INCIDENT))
    record = with_condition(record, ConditionType.ESCALATED, 181)
    escalation = plan(record, ChannelStyle.INCIDENT)
    record = with_condition(with_delivered(record, *escalation), ConditionType.COMPLETED, 300)
    first, second = plan(record, ChannelStyle.INCIDENT, closes_incidents=True)
    assert [one.action for one in (first, second)] == [NoticeAction.CLOSE] * 2
    assert (first.summary.dedup_key, second.summary.dedup_key) == (
        notice_plan.dedup_key(record),
        escalation[0].summary.dedup_key,
    )
    assert plan(with_delivered(record, first, second), ChannelStyle.INCIDENT, closes_incidents=True) == ()


@pytest.mark.parametrize(("closes_incidents", "expected"), [(True, [(NoticeAction.CLOSE, "completed")]), (False, [])])
def test_an_incident_is_closed_only_if_configured(closes_incidents: bool, expected: list[Any]) -> None:
    record = with_delivered(samples.record(), *plan(samples.record(), ChannelStyle.INCIDENT))
    assert (
        actions_and_keys(
            plan(
                with_condition(record, ConditionType.COMPLETED, 90),
                ChannelStyle.INCIDENT,
                closes_incidents=closes_incidents,
            )
        )
        == expected
    )


def test_a_failed_rollback_closes_no_incident() -> None:
    record = with_delivered(samples.record(), *plan(samples.record(), ChannelStyle.INCIDENT))
    failed = dataclasses.replace(with_condition(record, ConditionType.COMPLETED, 90), phase=RollbackPhase.FAILED)
    assert plan(failed, ChannelStyle.INCIDENT, closes_incidents=True) == ()


def test_a_manual_rollback_opens_an_incident() -> None:
    record = samples.record(trigger=Trigger.MANUAL)
    assert actions_and_keys(plan(record, ChannelStyle.INCIDENT)) == [(NoticeAction.OPEN, "decided")]
    assert actions_and_keys(plan(record, ChannelStyle.CHAT)) == [(NoticeAction.POST, "decided")]


def test_without_manual_incidents_a_manual_rollback_opens_one_only_when_it_escalates() -> None:
    record = samples.record(trigger=Trigger.MANUAL)
    assert plan(record, ChannelStyle.INCIDENT, manual_incidents=False) == ()
    escalated = with_condition(record, ConditionType.ESCALATED, 181)
    assert actions_and_keys(plan(escalated, ChannelStyle.INCIDENT, manual_incidents=False)) == [
        (NoticeAction.OPEN, "escalated")
    ]


def test_a_dry_run_opens_no_incident() -> None:
    record = samples.record(dry_run=True)
    assert plan(record, ChannelStyle.INCIDENT) == ()
    (notice,) = plan(record, ChannelStyle.CHAT)
    assert notice.summary.dry_run
    assert notice.summary.title.startswith("DRY RUN")


def test_a_stream_gets_every_event_in_order() -> None:
    record = with_condition(with_condition(samples.record(), ConditionType.ZEROED, 61.01), ConditionType.PROVED, 66)
    record = dataclasses.replace(
        record,
        evidence=EvidenceRecord("podinfo-evidence", samples.after(63), 2, ()),
        cleanup=Cleanup(CleanupState.DONE, "0 replicas", samples.after(80)),
    )
    notices = plan(record, ChannelStyle.EVENTS)
    assert [notice.key for notice in notices] == ["decided", "zeroed", "evidence-stored", "proved", "cleaned-up"]
    assert [notice.at for notice in notices] == sorted(notice.at for notice in notices)
    assert actions_and_keys(plan(with_delivered(record, *notices[:2]), ChannelStyle.EVENTS))[0] == (
        NoticeAction.EVENT,
        "evidence-stored",
    )


@pytest.mark.parametrize("style", ChannelStyle)
def test_rejected_notices_are_not_repeated_and_later_ones_are_sent(style: ChannelStyle) -> None:
    """A token can be invalid for a short time, and later notices can be more important."""
    record = samples.record()
    (first,) = plan(record, style)
    refused = notice_plan.mark_rejected(DeliveryState(CHANNEL, "k"), first, "invalid_auth", samples.after(70))
    record = dataclasses.replace(record, notices=(refused,))
    assert plan(record, style) == ()
    assert notice_plan.undelivered_states(record, samples.after(200)) == (refused,)
    later = plan(with_condition(record, ConditionType.ESCALATED, 181), style)
    assert later[0].key == "escalated"
    delivered = with_delivered(with_condition(record, ConditionType.ESCALATED, 181), *later).notices[0]
    assert not delivered.rejected if style is ChannelStyle.CHAT else delivered.rejected == ("decided",)


def test_an_unanswered_post_is_possibly_delivered() -> None:
    record = samples.record()
    (first,) = plan(record, ChannelStyle.CHAT)
    sent = notice_plan.mark_started(DeliveryState(CHANNEL, "k"), first)
    (second,) = plan(
        dataclasses.replace(with_condition(record, ConditionType.ZEROED, 62), notices=(sent,)), ChannelStyle.CHAT
    )
    assert second.key == "zeroed"
    assert notice_plan.is_possibly_delivered(sent, second)
    (remark,) = (one for one in plan(with_condition(record, ConditionType.ESCALATED, 181), ChannelStyle.CHAT)
                 if one.action is NoticeAction.REPLY)  # fmt: skip
    assert not notice_plan.is_possibly_delivered(sent, remark)
    assert notice_plan.is_possibly_delivered(notice_plan.mark_started(sent, remark), remark)
    assert (
        notice_plan.mark_delivered(notice_plan.mark_started(sent, second), second, "C:1", samples.after(63)).in_flight
        == ()
    )


def test_a_new_channel_gets_no_notices_about_old_rollbacks() -> None:
    old = with_condition(samples.record(), ConditionType.COMPLETED, 90)
    assert plan(old, ChannelStyle.EVENTS, at=90 + 3599)
    assert not plan(old, ChannelStyle.EVENTS, at=90 + 3601)


def test_pending_notices_are_delivered_at_any_time() -> None:
    record = with_condition(samples.record(), ConditionType.COMPLETED, 90)
    planned = notice_plan.mark_planned(
        DeliveryState(CHANNEL, "k"), plan(record, ChannelStyle.EVENTS), samples.after(91)
    )
    waiting = dataclasses.replace(record, notices=(planned,))
    late = plan(waiting, ChannelStyle.EVENTS, at=90 + 90 * 86400)
    assert actions_and_keys(late) == [(NoticeAction.EVENT, "decided"), (NoticeAction.EVENT, "completed")]
    assert notice_plan.undelivered_states(waiting, samples.after(90 + 90 * 86400)) == (planned,)


def test_rejected_notices_count_as_undelivered_for_a_day() -> None:
    """The notice can never be delivered, so an alert about it must end before the record is deleted."""
    (notice, *_) = plan(samples.record(), ChannelStyle.INCIDENT)
    state = notice_plan.mark_rejected(DeliveryState(CHANNEL, "k"), notice, "no", samples.after(100))
    record = dataclasses.replace(samples.record(), notices=(state,))
    assert notice_plan.undelivered_states(record, samples.after(100 + 86399)) == (state,)
    assert notice_plan.undelivered_states(record, samples.after(100 + 86401)) == ()
    waiting = dataclasses.replace(state, pending=("escalated",))
    assert notice_plan.undelivered_states(dataclasses.replace(record, notices=(waiting,)), samples.after(10**6)) == (
        waiting,
    )


def test_the_dedup_key_is_unique_per_record() -> None:
    assert notice_plan.dedup_key(samples.record()) == "pullback/shop/podinfo-rev2/r-1"
    assert notice_plan.dedup_key(samples.record(uid="r-2")) != notice_plan.dedup_key(samples.record())


@given(
    conditions=st.permutations([ConditionType.ZEROED, ConditionType.PROVED, ConditionType.ESCALATED]),
    count=st.integers(0, 3),
    completed=st.booleans(),
    style=st.sampled_from(ChannelStyle),
    delivered=st.lists(st.booleans(), min_size=10, max_size=10),
)
def test_every_notice_is_delivered_exactly_once(
    conditions: list[ConditionType], count: int, completed: bool, style: ChannelStyle, delivered: list[bool]
) -> None:
    """Some deliveries fail and are repeated."""
    record, keys = samples.record(), []
    ending = [ConditionType.COMPLETED] if completed else []
    for number, condition in enumerate([None, *conditions[:count], *ending]):
        if condition is not None:
            record = with_condition(record, condition, 62 + number)
        if delivered[number]:
            for notice in plan(record, style):
                keys.append(notice.key)
                record = with_delivered(record, notice)
    while notices := plan(record, style):
        keys.append(notices[0].key)
        record = with_delivered(record, notices[0])
    assert len(keys) == len(set(keys))
    state = record.notice(CHANNEL)
    assert state is None or state.pending == ()
    if style is ChannelStyle.EVENTS:
        assert set(keys) == {entry.event for entry in notice_plan.list_entries(record)}
