"""From the time of a sample to the weight that judges it, to the gates and to the hold."""

import dataclasses
import datetime
import math

import pytest

from daemon.detection.policy.sample_time import Freshness, SourceProgress, Span, Step, Steps
from daemon.model.canary import Controller
from daemon.model.cause import Cause
from daemon.model.gate import CheckState, GateProfile
from daemon.model.release_memory import ReleaseMemory
from daemon.model.revision import DETECTION_GATE, CheckRecord
from daemon.model.rollout_steps import RolloutProgress, RolloutStep
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.release.enforcement.policy.holds import HoldFacts, find_next_hold
from daemon.release.gates.policy import gate_rules
from tests.support.builders import revision_samples, samples

HEALTHY = CanaryVerdict(VerdictState.HEALTHY, "0 of 90 requests failed")


def judge(last, now, verdict=HEALTHY, *, pause=1, acts=True, has_signs=False):
    """The canary has had 30% since the second 100."""
    freshness = Freshness().follow(
        Step(100, 30), (SourceProgress(0, last, pause),), now, acts=acts, has_signs=has_signs
    )
    return freshness.apply(verdict, acts=acts)


@pytest.mark.parametrize(("began", "weight"), [(5, None), (15, 20), (35, 20), (39.5, 50), (45, 50)])
def test_a_sample_has_the_lowest_weight_of_its_time(began, weight):
    assert Steps().follow(None, 0).follow(20, 10).follow(50, 40).follow(50, 44).find_weight(began) == weight


def pause(weight, seconds=None):
    return RolloutStep(weight, is_pause=True, duration=seconds and datetime.timedelta(seconds=seconds))


def test_the_time_at_a_weight_is_that_of_all_its_pauses():
    stages = (
        (RolloutStep(10), pause(10, 5), pause(10, 7)),
        (RolloutStep(20),),
        (RolloutStep(30), pause(30, 5), pause(30)),
        (RolloutStep(50), pause(50, 20)),
    )
    steps = tuple(step for stage in stages for step in stage)
    found = [RolloutProgress(steps, index).seconds_at_weight for index in range(len(steps))]
    assert found == [12] * 3 + [math.inf] * 4 + [20] * 2


@pytest.mark.parametrize(("seconds", "after"), [(2, 3), (10, 5), (20, 12), (60, 30), (math.inf, 30)])
def test_a_sample_is_due_before_the_pause_ends(seconds, after):
    assert SourceProgress(0, Span(90, 95), pause=1).find_deadline(Step(100, 30), seconds) == 100 + after


@pytest.mark.parametrize("rule", [gate_rules.hold_only, gate_rules.traffic_increase])
@pytest.mark.parametrize(
    ("verdict", "age", "is_open"),
    [
        pytest.param(judge(Span(99, 103), 104), 0, True, id="this step"),
        pytest.param(judge(Span(95, 99), 104), 0, False, id="the previous step"),
        pytest.param(judge(Span(90, 101), 104), 0, False, id="mostly the previous step"),
        pytest.param(judge(Span(101, 103), 125), 0, False, id="long ago in this step"),
        pytest.param(judge(Span(101, 111), 130, pause=10), 0, True, id="expensive pods"),
        pytest.param(judge(Span(95, 99), 104), 181, True, id="the leader is gone"),
        pytest.param(judge(Span(101, 113), 114, has_signs=True), 0, False, id="one long sample with failures"),
        pytest.param(judge(Span(110, 113), 114, has_signs=True), 0, True, id="a usual sample with failures"),
        pytest.param(judge(Span(), 200, acts=False), 0, True, id="the detection only reports"),
    ],
)
def test_a_gate_opens_on_a_recent_sample_of_the_present_step(rule, verdict, age, is_open):
    check = CheckRecord(DETECTION_GATE, "requests", CheckState.UNDECIDED, "", samples.after(0), verdict)
    record = revision_samples.record(checks=(check,))
    snapshot = revision_samples.gate_snapshot(
        now=samples.after(age), canary=samples.canary(), profile=GateProfile(), record=record, weight=30, results=()
    )
    assert rule(snapshot).opened is is_open


@pytest.mark.parametrize("controller", [Controller.FLAGGER, Controller.ARGO, Controller.NONE])
@pytest.mark.parametrize(("is_fix", "cause"), [(False, Cause.NO_SAMPLE), (True, None)])
def test_an_unread_release_is_held_at_any_step_unless_it_is_a_fix(controller, is_fix, cause):
    verdict = judge(Span(), 104, dataclasses.replace(HEALTHY, memory=ReleaseMemory(is_fix=is_fix)))
    facts = HoldFacts(
        samples.after(0), samples.canary(controller=controller), verdict, 30, None, steps=(30, 50), workload=None
    )
    hold = find_next_hold(facts).hold
    assert (verdict.state, hold and hold.cause, verdict.is_lasting) == ("unknown", cause, is_fix)


@pytest.mark.parametrize("state", [VerdictState.SUSPECT, VerdictState.FAILING])
def test_evidence_of_harm_outlasts_a_lack_of_samples(state):
    verdict = judge(Span(), 500, CanaryVerdict(state, "9 of 20 requests failed"))
    assert (verdict.state, verdict.evidence) == (state, "9 of 20 requests failed")
