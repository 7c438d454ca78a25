"""The only pod of a canary dies once, under the daemon's monitor."""

import pytest

from tests.support.traffic.dying_release import Death, DyingRelease

_COUNTERS = {
    "pods": {"gateway": None},
    "gateway": {"has_pod_metrics": False},
    "one counter": {"gateway": "undivided", "has_pod_metrics": False},
}


@pytest.mark.parametrize("counters", _COUNTERS)
@pytest.mark.parametrize("can_cut", [False, True])
@pytest.mark.parametrize(("death", "seconds"), [(Death(12), 8), (Death(17, 137, "OOMKilled"), 5)], ids=["exit", "oom"])
def test_a_death_under_requests_is_final(death, seconds, can_cut, counters):
    release = DyingRelease(death, can_cut=can_cut, **_COUNTERS[counters])
    assert release.has_failed_for_crash
    assert release.ended_at <= death.at + seconds


def test_a_restart_by_the_liveness_probe_is_final_after_harm_to_users():
    release = DyingRelease(Death(20, 137, silent_seconds=8), can_cut=True)
    assert release.has_failed_for_crash
    assert release.ended_at < 35  # the wait for a probe of stable is unnecessary


def test_a_failed_list_of_pods_only_delays_the_rollback():
    release = DyingRelease(Death(12), unlisted=range(13, 22))
    assert release.has_failed_for_crash
    assert release.ended_at >= 22


@pytest.mark.parametrize("counters", _COUNTERS)
@pytest.mark.parametrize("unlisted", [(), range(1, 15)], ids=["listed at once", "listed late"])
def test_a_program_that_exits_until_its_database_answers_gets_a_second_chance(unlisted, counters):
    release = DyingRelease(Death(2, silent_seconds=60), unlisted=unlisted, **_COUNTERS[counters])
    assert release.end != "rolled back"


_EXCUSED = {
    "stable has restarted before": {"canary": Death(12), "stable": Death(-3600)},
    "stable crashes too": {"canary": Death(12), "stable": Death(13)},
    "a probe ends stable later": {"canary": Death(12, 137), "stable": Death(22, 137)},
    "a probe ends it without known harm": {"canary": Death(12, 143), "gateway": None},
    "an eviction": {"canary": Death(12, is_disrupted=True)},
    "a restart of the node": {"canary": Death(12, 255, "Unknown")},
    "an undo": {"canary": Death(12), "is_way_back": True},
}


@pytest.mark.parametrize("excuse", _EXCUSED)
def test_a_death_with_an_excuse_is_not_final(excuse):
    assert DyingRelease(**_EXCUSED[excuse]).end != "rolled back"
