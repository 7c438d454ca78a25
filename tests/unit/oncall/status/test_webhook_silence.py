"""When a release waits because Flagger does not reach Pullback. Its interval is 10 seconds."""

import types

import pytest

from daemon.model.notice import ChannelStyle, Severity
from daemon.model.revision import CanaryRevision, EntryKind, TimelineEntry
from daemon.model.webhook_silence import find_silence, needs_sign
from daemon.oncall.notices.policy.due import ReleaseFacts
from daemon.oncall.notices.policy.release_warnings import select_finders
from daemon.oncall.status.policy.canary_health import HealthState
from daemon.traffic.limit.traffic_limit import find_stored_limit
from tests.support.builders.samples import REF, after, canary, workload
from tests.support.messages.health import read_health

CANARY = canary(webhook_types=frozenset({"rollback"}), analysis_interval="10s")


def records(*calls):
    timeline = tuple(TimelineEntry(after(one), EntryKind.HOOK, "rollback", "") for one in calls)
    return [CanaryRevision("shop", "a", "", "", after(0), REF, "t", timeline=timeline)]


def pods(ready_at=0, **state):
    return {"podinfo": workload(settled_at=after(ready_at), **state)}


@pytest.mark.parametrize(
    ("workloads", "calls", "now", "is_silent"),
    [
        (pods(), (), 29, False),
        (pods(), (), 31, True),
        (pods(200), (), 210, False),
        (pods(pending_rollout="no pod is available"), (), 500, False),
        (pods(), (10, 100), 180, False),
        (pods(), (10, 100), 191, True),
    ],
)
def test_three_intervals_without_a_call_count_once_the_pods_are_ready(workloads, calls, now, is_silent):
    assert (find_silence(CANARY, workloads, records(*calls), after(now)) is not None) is is_silent


def test_a_poll_is_recorded_only_if_no_other_call_is():
    assert [needs_sign(CANARY, records(100), after(one)) for one in (110, 120)] == [False, True]


def test_status_and_notice_name_the_way_out():
    health = read_health(CANARY, silence=find_silence(CANARY, pods(), records(), after(40)))
    state, chat = types.SimpleNamespace(workloads=pods()), ChannelStyle.CHAT
    facts = ReleaseFacts(
        after(40),
        CANARY,
        records(),
        (),
        chat,
        next(iter(Severity)),
        None,
        lambda _: state,
        None,
        limit=find_stored_limit,
    )
    (due,) = select_finders(chat)["webhooks"](facts)
    assert health.state is HealthState.BLOCKED
    assert all("pullback unprotect shop/podinfo" in one for one in (health.next_step, due.notice.text))


def test_the_silence_of_a_canary_points_to_its_password():
    health = read_health(CANARY, silence=find_silence(CANARY, pods(), records(), after(40)))
    assert f"If the password in the webhooks is outdated, run `pullback protect {REF}`." in health.next_step
