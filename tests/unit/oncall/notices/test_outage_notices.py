"""Who hears of an outage of the whole service."""

import types

import pytest

from daemon.model.canary import CanaryPhase
from daemon.model.gate import CheckState
from daemon.model.notice import ChannelStyle, DeliveryState, NoticeAction, RollbackState, Severity
from daemon.model.release_memory import Outage, OutagePhase, ReleaseMemory, Sums
from daemon.model.revision import DETECTION_GATE, CheckRecord
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.oncall.notices.policy.due import ReleaseFacts
from daemon.oncall.notices.policy.release_warnings import select_finders
from daemon.traffic.limit.traffic_limit import find_stored_limit
from tests.support.builders import revision_samples, samples

_NO_REQUESTS = Sums()


def _read_destinations(_canary):
    return types.SimpleNamespace(workloads={})


def find(phase, style, *, delivered=(), has_pods=False, seconds=0, sums=_NO_REQUESTS, is_running=True, **fields):
    now, stage = samples.after(1000), CanaryPhase.PROGRESSING if is_running else CanaryPhase.FAILED
    canary = samples.canary(stage, hold_webhook_types=frozenset({"confirm-traffic-increase"}))
    harm = {"since": samples.after(1000 - seconds), "harmed_at": now, "excess": 3 * seconds}
    outage = phase and Outage(phase, "9 of 30 requests failed on stable", changed_at=now, has_pods=has_pods, **harm)
    memory = ReleaseMemory(outage=outage, sums=sums)
    verdict = CanaryVerdict(VerdictState.SUSPECT, "worse", memory=memory, **fields)
    check = CheckRecord(DETECTION_GATE, "requests", CheckState.UNDECIDED, "", now, verdict)
    record = revision_samples.record(revision=canary.revision, checks=(check,))
    state = DeliveryState("channel", "key", delivered=delivered)
    facts = ReleaseFacts(
        now,
        canary,
        [record],
        (),
        style,
        Severity.P1,
        lambda _: state,
        _read_destinations,
        None,
        limit=find_stored_limit,
    )
    finders = select_finders(style)
    names = finders.keys() & {"differences", "broken-stable", "lasting-outages", "ends of outages", "after-rollback"}
    return [due.notice for name in names for due in finders[name](facts) if due.notice]


@pytest.mark.parametrize(
    ("phase", "fields", "title"),
    [
        (OutagePhase.HELD, {"is_lasting": True}, "is held, because the whole service is worse"),
        (OutagePhase.CUT, {"is_struck": True}, "has a strike, because the whole service is worse"),
        (OutagePhase.RECOVERED, {}, "has recovered after its rollback"),
    ],
)
def test_the_chat_hears_of_each_phase_and_nobody_is_paged(phase, fields, title):
    (notice,) = find(phase, ChannelStyle.CHAT, **fields)
    assert title in notice.summary.title
    assert find(phase, ChannelStyle.INCIDENT, **fields) == []


def test_harm_that_outlasts_a_rollback_pages_until_the_requests_recover():
    (page,) = find(OutagePhase.UNRECOVERED, ChannelStyle.INCIDENT)
    assert page.action is NoticeAction.OPEN
    assert "still fails after its rollback" in page.summary.title
    (end,) = find(OutagePhase.RECOVERED, ChannelStyle.INCIDENT, delivered=(page.key,))
    assert (end.action, end.summary.dedup_key) == (NoticeAction.CLOSE, page.summary.dedup_key)


@pytest.mark.parametrize(
    ("has_pods", "sums", "cause", "is_advised"),
    [
        (False, Sums(700, 3, canary_clear=700), "something that the release has left behind", True),
        (False, Sums(700, 60, canary_clear=700), "something that the release has left behind", False),
        (False, Sums(4, 0, canary_clear=4), "something that the release has left behind", False),
        (True, Sums(700, 3, canary_clear=700), "pods still run", False),
    ],
)
def test_the_retry_is_advised_only_for_good_requests_and_once_the_pods_are_gone(has_pods, sums, cause, is_advised):
    (notice,) = find(OutagePhase.UNRECOVERED, ChannelStyle.CHAT, has_pods=has_pods, sums=sums, is_running=False)
    assert cause in notice.text
    assert any("rollout restart" in command for command in notice.summary.commands) is is_advised


def test_a_person_is_paged_while_only_stable_fails():
    (page,) = find(OutagePhase.ONLY_STABLE, ChannelStyle.INCIDENT)
    assert page.action is NoticeAction.OPEN
    assert "9 of 30 requests failed on stable" in page.summary.description
    (end,) = find(None, ChannelStyle.INCIDENT, delivered=(page.key,))
    assert (end.action, end.summary.dedup_key) == (NoticeAction.CLOSE, page.summary.dedup_key)


def test_a_recovery_is_good_news_and_is_told_once():
    (recovery,) = find(OutagePhase.RECOVERED, ChannelStyle.CHAT)
    assert recovery.summary.state is RollbackState.COMPLETED

    sent = (recovery.key, *recovery.included_keys)
    assert all(notice.key in sent for notice in find(OutagePhase.RECOVERED, ChannelStyle.CHAT, delivered=sent))
    assert find(OutagePhase.RECOVERED, ChannelStyle.CHAT, delivered=("after-rollback",)) == [], "a page has its own end"


def test_an_outage_that_pullback_does_not_end_has_one_incident():
    assert find(OutagePhase.HELD, ChannelStyle.INCIDENT, seconds=89) == []
    assert find(OutagePhase.ROLLED_BACK, ChannelStyle.INCIDENT, seconds=90) == []
    (page,) = find(OutagePhase.HELD, ChannelStyle.INCIDENT, seconds=90)
    assert page.action is NoticeAction.OPEN
    assert find(OutagePhase.ONLY_STABLE, ChannelStyle.INCIDENT, seconds=120, delivered=(page.key,)) == []
    assert find(OutagePhase.HELD, ChannelStyle.INCIDENT, seconds=120, delivered=("stable-fails-1",)) == []
    (end,) = find(None, ChannelStyle.INCIDENT, delivered=(page.key,))
    assert (end.action, end.summary.dedup_key) == (NoticeAction.CLOSE, page.summary.dedup_key)
    (later,) = find(OutagePhase.HELD, ChannelStyle.INCIDENT, seconds=95, delivered=(page.key, end.key))
    assert later.key != page.key
