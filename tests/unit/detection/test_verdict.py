"""The verdict on the states of pods, second by second, and its form in a record."""

import dataclasses

import pytest

from daemon.detection.policy.pods.states import PodHistory, judge_pods, observe_pods
from daemon.detection.policy.requests.comparison import Comparison
from daemon.detection.policy.verdict import Sources, combine, find_signs
from daemon.migrations.verdicts import complete_check
from daemon.model.measurements import DetectionLimits, MeasuredPod
from daemon.model.revision import DETECTION_GATE, CheckRecord
from daemon.model.verdict import CanaryVerdict, VerdictState, write_verdict
from tests.support.builders import samples

CANARY = samples.canary()


def judge(sources, limits, now):
    by_pods = judge_pods(sources.pods, now, awaits_weight=sources.awaits_weight, is_crash_final=False)
    return combine(by_pods, find_signs(sources, limits), sources, limits)


def pod(name="a", *, unready=False, **fields):
    return MeasuredPod(name, (), is_ready=not unready, **fields)


def both(**fields):
    return [pod("a", **fields), pod("b", **fields)]


def find_changes(canary, stable=lambda _: both(), has_traffic=lambda _: True, unlisted=()):
    """The seconds at which the verdict changes, up to a failure. The arguments are functions of the second."""
    history, changes, last = PodHistory(), {}, VerdictState.UNKNOWN
    for second in range(700):
        seen = observe_pods(CANARY, (None, None), (canary(second), stable(second)))
        history = history.add(seen._replace(is_outdated=second in unlisted), second, has_traffic=has_traffic(second))
        state = judge(Sources(history, Comparison()), DetectionLimits(), second).state
        if state is not last:
            changes[second] = last = state
        if state is VerdictState.FAILING:
            break
    return changes


def test_pods_that_stay_unready_fail_although_they_have_lost_their_weight():
    changes = find_changes(lambda at: both(unready=at >= 10), has_traffic=lambda at: at <= 10)
    assert changes == {10: "suspect", 40: "failing"}


def test_a_pod_that_recovers_only_without_requests_fails_at_its_third_lapse():
    assert find_changes(lambda at: [pod(unready=at % 40 >= 30)])[110] == "failing"


@pytest.mark.parametrize("is_shared", [False, True])
def test_a_pod_that_is_stuck_until_its_restart_fails_unless_stable_is_unready_too(is_shared):
    changes = find_changes(
        lambda at: [pod(unready=10 <= at < 20, crashes=at >= 18)], lambda at: both(unready=is_shared and 20 <= at < 23)
    )
    assert changes == {10: "suspect"} | ({20: "unknown"} if is_shared else {25: "failing"})


def test_after_one_crash_the_canary_gets_its_weight_back_and_is_held_there():
    history = PodHistory()
    for second in range(2):
        seen = observe_pods(CANARY, (None, None), ([pod(crashes=second)], both()))
        history = history.add(seen, second, has_traffic=True)
    sources = (Sources(history, Comparison(), awaits_weight=one) for one in (True, False))
    assert [judge(one, DetectionLimits(), 2).state for one in sources] == ["unknown", "suspect"]


@pytest.mark.parametrize(
    ("pods", "fails_at"),
    [
        pytest.param(lambda at: [pod(unready=at >= 10)], 50, id="unready"),
        pytest.param(lambda at: [pod(unready=10 <= at < 19, crashes=at >= 18)], 30, id="stuck until a restart"),
        pytest.param(lambda at: [pod(crashes=(at >= 10) + (at >= 40))], 40, id="two crashes"),
        pytest.param(lambda at: [pod("a" if at < 10 else "b", unready=at >= 10)], 620, id="no start"),
    ],
)
def test_failed_lists_of_pods_neither_erase_evidence_nor_add_to_it(pods, fails_at):
    assert find_changes(pods, unlisted=range(20, 30)) == {10: "suspect", fails_at: "failing"}


def test_one_unready_pod_of_two_only_holds():
    assert find_changes(lambda at: [pod("a"), pod("b", unready=at >= 10)]) == {10: "suspect"}


def test_the_slow_successor_of_an_evicted_pod_only_holds():
    changes = find_changes(lambda at: [pod("a" if at < 10 else "b", unready=10 <= at < 200)])
    assert changes == {10: "suspect", 200: "unknown"}


def test_a_pod_that_never_starts_fails_at_the_usual_progress_deadline():
    assert find_changes(lambda _: [pod(unready=True)]) == {0: "suspect", 600: "failing"}


def test_a_pod_on_a_lost_node_is_no_evidence_against_its_version():
    assert find_changes(lambda at: [pod(unready=at >= 10, is_node_lost=at >= 10)]) == {10: "suspect"}


def test_a_scale_up_and_a_start_before_the_first_traffic_change_nothing():
    assert find_changes(lambda at: [pod("a"), pod("b", unready=at < 90)][: 1 + (at > 10)]) == {}
    assert find_changes(lambda at: [pod(unready=at < 90, crashes=min(at, 3))], has_traffic=lambda at: at > 90) == {}


def test_outages_that_reach_stable_a_probe_later_and_leave_it_earlier_fail_nothing():
    changes = find_changes(lambda at: both(unready=10 <= at % 150 < 110), lambda at: both(unready=20 <= at % 150 < 90))
    assert set(changes.values()) == {"suspect", "unknown"}


def test_an_outage_that_restarts_stable_a_probe_later_fails_nothing():
    changes = find_changes(lambda at: both(crashes=at >= 10), lambda at: both(crashes=at >= 20))
    assert changes == {10: "suspect", 20: "unknown"}


@pytest.mark.parametrize(("reason", "end"), [("OOMKilled", {20: "failing"}), ("Error", {35: "failing"})])
def test_the_first_crash_holds_and_that_of_the_second_pod_fails(reason, end):
    def pods(at):
        return [pod(name, crashes=at >= when, last_exit=reason) for name, when in (("a", 10), ("b", 20))]

    assert find_changes(pods) == {10: "suspect", **end}


@pytest.mark.parametrize("containers", [1, 2])
def test_a_restart_of_the_node_is_no_crash(containers):
    assert find_changes(lambda at: both(crashes=containers * (at >= 10), last_exit="Unknown")) == {}


def test_exits_before_the_first_readiness_are_no_crashes():
    def pods(at):
        return [pod("first"), *(both(unready=at < 20, crashes=(at >= 12) + (at >= 20)) if at >= 10 else ())]

    assert find_changes(pods, lambda _: [pod("old")]) == {}


def test_crashes_during_an_outage_of_both_versions_do_not_count_afterwards():
    changes = find_changes(
        lambda at: [pod("new", unready=15 <= at < 50, crashes=(at >= 20) + (at >= 35))],
        lambda at: both(unready=10 <= at < 50),
    )
    assert "failing" not in changes.values()


def test_one_unready_stable_pod_of_two_excuses_no_crash_loop():
    changes = find_changes(lambda at: [pod("new", crashes=at // 30)], lambda _: [pod("a"), pod("b", unready=True)])
    assert changes == {30: "suspect", 60: "failing"}


@pytest.mark.parametrize(("first", "last", "changes"), [(0, 9, {120: "failing"}), (0, 1, {}), (5, 6, {})])
def test_repeated_evictions_during_the_release_fail(first, last, changes):
    def pods(at):
        evicted = min(first + at // 60, last)
        return [*(pod(str(one), unready=True, is_evicted=True) for one in range(evicted)), pod(str(evicted))]

    assert find_changes(pods) == changes


def test_a_rollout_that_has_not_created_its_pods_is_not_held():
    rollout = dataclasses.replace(CANARY, pod_count=0, ready_pod_count=0)
    history = PodHistory().add(observe_pods(rollout, (None, None), ((), both())), 0, has_traffic=True)
    assert judge(Sources(history, Comparison()), DetectionLimits(), 0).state is VerdictState.UNKNOWN


def test_a_new_leader_keeps_the_suspicion_of_the_previous_one():
    verdict = judge(Sources(PodHistory(), Comparison(), inherited="slow"), DetectionLimits(), 0)
    assert verdict == CanaryVerdict(VerdictState.SUSPECT, "slow")


@pytest.mark.parametrize("holds", [False, True])
@pytest.mark.parametrize("state", VerdictState)
def test_a_record_keeps_the_verdict_under_an_outdated_definition(state, holds):
    verdict = CanaryVerdict(state, "3 of 9 requests failed")
    result = write_verdict(verdict, CANARY, holds=holds)
    without_verdict = CheckRecord(DETECTION_GATE, "requests", result.state, result.detail, samples.after(0))
    read = complete_check(without_verdict)
    assert (read.verdict, read.holds_weight) == (verdict, holds and state is VerdictState.SUSPECT)
