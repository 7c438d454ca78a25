"""A fix answers only for its own pods. Flagger promotes it at second 70, and then updates the primary."""

import dataclasses
import math

import pytest

from daemon.detection.policy import release
from daemon.detection.policy.pods.states import observe_alone
from daemon.detection.policy.release import Situation, Stage
from daemon.model.measurements import DetectionLimits, MeasuredPod
from daemon.model.overrule import Overrule
from daemon.model.rollback import OLDER_TROUBLE
from daemon.model.stable_update import count_earlier_pods
from tests.support.builders import samples
from tests.support.traffic import monitored_release
from tests.support.traffic.controller import to_time
from tests.support.traffic.monitored_series import MonitoredSeries, Version

BROKEN = Version("broken", 0, fails_at=0)


def find_page(longest=300, leader_changes=(), **fix):
    series = MonitoredSeries(BROKEN, Version("fix", 40, **fix), longest=longest, leader_changes=leader_changes)
    return series.pages.get("fix")


@pytest.mark.parametrize(("update_seconds", "leader_changes"), [((30, 60), ()), ((90, 180), ()), ((30, 60), (85,))])
def test_a_fix_that_works_pages_nobody(update_seconds, leader_changes):
    assert find_page(update_seconds=update_seconds, leader_changes=leader_changes) is None


def test_an_update_that_never_ends_pages_two_minutes_after_its_last_progress():
    assert 220 <= find_page(update_seconds=(30, math.inf)).at <= 230


def test_it_pages_before_a_short_bake_ends(monkeypatch):
    monkeypatch.setattr(monitored_release, "BAKE_SECONDS", 60)
    assert find_page(update_seconds=(math.inf, math.inf), longest=130)


def test_a_fix_that_fails_too_pages_once_it_runs_alone():
    page = find_page(fails_at=0, longest=170)
    assert (page.at > 130, OLDER_TROUBLE in page.text) == (True, True)


def test_trouble_after_minutes_of_health_is_not_the_earlier_one():
    assert "had recovered" in find_page(fails_at=310, longest=350).text


def test_a_version_that_is_no_fix_does_not_wait_for_the_update():
    faulty = Version("faulty", 40, fails_at=0, update_seconds=(10, math.inf))
    assert "faulty" in MonitoredSeries(Version("good", 0), faulty, longest=115).pages


def list_signs_of_bake(crashing_name):
    """A deployment to stable replaces its one pod in 40 seconds. The named pod crashes for as long as it runs."""
    state, signs = release.resume("fix", Stage.BAKE, 0.0, None, None, None), []
    for now in range(0, 120, 2):
        pods = [
            MeasuredPod(name, (), is_ready=False, is_down=True, crashes=3 + now // 10)
            if name == crashing_name
            else MeasuredPod(name, ())
            for name in (("old", "new") if now < 40 else ("new",))
        ]
        situation = Situation(to_time(now), now, DetectionLimits(), Stage.BAKE, earlier_pods=len(pods) - 1)
        state = release.judge(state, situation._replace(pods=observe_alone(pods)))
        signs += state.signs
    return signs


def test_a_fix_is_not_blamed_for_the_crashes_of_the_pod_that_it_replaces():
    assert list_signs_of_bake("old") == []
    assert "its pods crash" in list_signs_of_bake("new")[0].text


def test_the_stable_replica_set_of_a_rollout_has_no_earlier_pods():
    replica_set = samples.workload(earlier_pods=2)
    assert count_earlier_pods(samples.canary(own_stable_workload=replica_set), replica_set) == 0


def test_what_a_person_has_accepted_is_the_past_of_the_next_version():
    class OverruledSeries(MonitoredSeries):
        def _control(self):
            super()._control()
            overrule = Overrule("ann") if self._canary.revision == "accepted" else None
            self._canary = dataclasses.replace(self._canary, overrule=overrule)

    accepted = Version("accepted", 40, fails_at=0, update_seconds=(0, 0))
    series = OverruledSeries(Version("good", 0), accepted, Version("next", 110), longest=139)
    assert (series.pages, series.phases) == ({}, [])
