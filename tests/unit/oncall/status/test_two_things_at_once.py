"""The status and the pages stay true if two things concern one release."""

import pytest

from daemon.cli.output import status_summary
from daemon.model.canary import AlertPause
from daemon.model.cause import Cause
from daemon.model.hold import Hold
from daemon.model.notice import ChannelStyle
from daemon.model.release_memory import Outage, OutagePhase, ReleaseMemory
from daemon.model.verdict import CanaryVerdict, Strike, VerdictState
from tests.support.builders.samples import after
from tests.support.messages.scene import NOW, Scene
from tests.support.messages.scenes import build_scenes

FLAGGER = {"hold_webhook_types": frozenset({"confirm-traffic-increase"})}
WARNING = {"alert_pauses": (AlertPause("a3", after(950), "rev2", "CanaryLatencyDegradation", "", NOW),)}
WORSE = "7 of 101 requests failed on the canary, 1 of 2,053 on stable (status 500)"
OUTAGE = "463 of 952 requests failed on stable, and 0.0% before the release (status 500)"
ALONE_AND_WITH_A_WARNING = pytest.mark.parametrize("other", [{}, WARNING], ids=["control", "warning"])


def read_health(scene):
    return scene.read_status()["canaries"][0]["health"]


def outage(phase, state, seconds):
    found = Outage(phase, OUTAGE, excess=463, since=after(1000 - seconds), harmed_at=NOW, changed_at=NOW)
    return CanaryVerdict(state, OUTAGE, memory=ReleaseMemory(outage=found, raised_at=(after(600),)))


@ALONE_AND_WITH_A_WARNING
def test_the_status_names_a_strike(other):
    verdict = CanaryVerdict(VerdictState.SUSPECT, WORSE, is_struck=True, strikes=(Strike(NOW, WORSE, 10),))
    scene = Scene(verdict=verdict, weight=0, hold=Hold("rev2", NOW, WORSE, cause=Cause.STRIKE), **FLAGGER, **other)
    assert "strike" in status_summary.format_summaries(scene.read_status(), 120)


@ALONE_AND_WITH_A_WARNING
def test_the_status_of_a_young_outage_says_that_stable_fails_too(other):
    verdict = outage(OutagePhase.HELD, VerdictState.SUSPECT, 40)
    health = read_health(Scene(verdict=verdict, hold=Hold("rev2", NOW, OUTAGE), **FLAGGER, **other))
    assert "463 of 952" in health["why"], health
    assert "dependencies" in health["nextStep"]


@pytest.mark.parametrize("other", [WARNING, {"paused": True}], ids=["warning", "pause"])
def test_a_page_does_not_say_that_a_held_release_continues(other):
    verdict = outage(OutagePhase.ONLY_STABLE, VerdictState.HEALTHY, 120)
    scene = Scene("broken-stable", verdict=verdict, **FLAGGER, **other)
    assert scene.read_status()["canaries"][0]["limit"]
    (page,) = scene.list_notices(ChannelStyle.INCIDENT)
    assert "release continues" not in page.summary.description


def test_a_service_that_has_recovered_is_not_called_worse():
    assert "is worse than" not in read_health(build_scenes()["The service recovers"])["why"]


def test_a_hold_names_all_that_must_end_before_the_release_continues():
    suspect = {
        "verdict": CanaryVerdict(VerdictState.SUSPECT, WORSE),
        "hold": Hold("rev2", NOW, WORSE, cause=Cause.STRIKE),
    }
    step = read_health(Scene(paused=True, **suspect, **FLAGGER, **WARNING))["nextStep"]
    assert "continues at the earliest when a person resumes it, and when the alert ends." in step


def test_a_difference_is_not_said_to_continue_during_a_pause():
    scene = Scene("differences", verdict=CanaryVerdict(VerdictState.HEALTHY, WORSE, is_lasting=True), paused=True)
    (notice,) = scene.list_notices(ChannelStyle.CHAT)
    assert notice.summary.title.endswith("its release waits")


def test_a_long_cause_does_not_push_the_next_off_the_screen():
    evidence = ", ".join([WORSE] * 12)
    scene = Scene(verdict=CanaryVerdict(VerdictState.FAILING, evidence), **FLAGGER, **WARNING)
    assert "CanaryLatencyDegradation" in status_summary.format_summaries(scene.read_status(), 80)
