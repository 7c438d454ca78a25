"""Each restriction under each controller: the limit, the gates, and what enforces it."""

import dataclasses
import datetime
import re

import pytest

from daemon.model.canary import AlertPause, CanaryPhase, Controller
from daemon.model.cause import Cause
from daemon.model.decision import GateSnapshot, Reason
from daemon.model.gate import CheckState, GateProfile
from daemon.model.hold import Hold
from daemon.model.limit import Restriction, TrafficLimit
from daemon.model.revision import CheckRecord, WeightRecord
from daemon.model.rollout_steps import RolloutProgress, RolloutStep, StepCheck
from daemon.release.gates.policy import gate_rules
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.limit.restrictions import LimitFacts
from daemon.traffic.limit.traffic_limit import find_limit
from tests.support.builders import revision_samples, samples
from tests.support.cluster.api import ROOT

NOW = samples.after(1000)
PAUSE = datetime.timedelta(seconds=30)
STEPS = tuple(step for weight in (10, 30) for step in (RolloutStep(weight), RolloutStep(weight, True, PAUSE)))
CONTROLLERS = {
    "flagger": {
        "webhook_types": frozenset({"confirm-traffic-increase", "confirm-promotion"}),
        "weight_steps": (10, 30),
    },
    "argo": {"controller": Controller.ARGO, "weight_steps": (10, 30), "progress": RolloutProgress(STEPS, 4)},
    "pipeline": {"controller": Controller.NONE, "paused_weight": 20},
    "staged": {"controller": Controller.NONE, "paused_weight": 20, "stage_driven": True, "staged_weight": ("rev2", 25)},
}
CHECKED = GateProfile(pre_rollout=("smoke",))
FAILED = CheckRecord("pre-rollout", "smoke", CheckState.FAILED, "500", NOW)


def hold(**fields):
    return {"hold": Hold("rev2", NOW, "evidence", **fields)}


STATED = {
    Cause.ROLLBACK: {"rollback": "podinfo-rev2"},
    Cause.NO_READY_POD: hold(has_no_ready_pod=True),
    Cause.STRIKE: hold(cause=Cause.STRIKE),
    Cause.PERSON: {"paused": True},
    Cause.ALERT: {"alert_pauses": (AlertPause("a", NOW, "rev2", "Slow"),)},
    Cause.LOST_SIGHT: hold(cause=Cause.LOST_SIGHT),
    Cause.SUSPICION: hold(),
    Cause.FEW_REQUESTS: hold(cause=Cause.FEW_REQUESTS),
    Cause.NO_SAMPLE: hold(cause=Cause.NO_SAMPLE),
    Cause.RETURN: hold(cause=Cause.RETURN, limit=10),
    Cause.FAILED_CHECK: {"profile": CHECKED, "record": revision_samples.record(checks=(FAILED,))},
    Cause.PENDING_CHECK: {"profile": CHECKED, "weight": 0, "is_new_version": True},
    Cause.STAGE: {"profile": GateProfile(enforce=True)},
    Cause.PROMOTED: {"phase": CanaryPhase.FINALISING, "webhook_types": frozenset({"confirm-promotion"}), "weight": 0},
}
# At 30%: the highest weight under each controller, whether the gates close, and the step of the Rollout.
EXPECTED = {
    Cause.ROLLBACK: ((0, 0, 0, 0), True, 3),
    Cause.NO_READY_POD: ((0, 0, 0, 0), True, 3),
    Cause.STRIKE: ((0, 10, 0, 0), True, 1),
    Cause.PERSON: ((30, 30, 20, 20), True, 3),
    Cause.ALERT: ((30, 30, 20, 20), True, 3),
    Cause.LOST_SIGHT: ((30, 30, 20, 20), True, 3),
    Cause.SUSPICION: ((30, 30, 20, 20), True, 3),
    Cause.FEW_REQUESTS: ((30, 30, 20, 20), True, 3),
    Cause.NO_SAMPLE: ((30, 30, 20, 20), True, 3),
    Cause.RETURN: ((10, 10, 10, 10), False, None),
    Cause.FAILED_CHECK: ((30, 30, 20, 20), False, None),
    Cause.PENDING_CHECK: ((None, None, None, None), False, None),
    Cause.STAGE: ((None, None, None, 25), False, None),
    Cause.PROMOTED: ((None, None, None, None), False, None),
}
each_case = pytest.mark.parametrize(("cause", "controller"), [(one, name) for one in Cause for name in CONTROLLERS])


def build_facts(controller, **stated):
    own = {one.name: stated.pop(one.name) for one in dataclasses.fields(LimitFacts) if one.name in stated}
    return LimitFacts(samples.canary(**CONTROLLERS[controller] | stated), **{"weight": 30} | own)


def ask(rule, facts):
    limit = find_limit(facts)
    return rule(GateSnapshot(NOW, facts.canary, GateProfile(), None, facts.weight, facts.rollback, True, limit=limit))


@each_case
def test_each_restriction_holds_under_each_controller(cause, controller):
    facts = build_facts(controller, **STATED[cause])
    weights, closes_gates, step = EXPECTED[cause]
    weight, limit = dict(zip(CONTROLLERS, weights, strict=True))[controller], find_limit(facts)
    enforcement = controller_of(facts.canary).enforce(facts.canary, limit, facts.weight, NOW)

    assert limit.weight == weight
    assert {ask(rule, facts).opened for rule in (gate_rules.hold_only, gate_rules.traffic_increase)} == {
        not closes_gates
    }
    assert enforcement.is_paused is None
    if controller == "argo":
        assert (enforcement.step and enforcement.step.index) == step
    else:
        assert enforcement.lower_to == (None if weight == 30 else weight)
        assert limit.closes_opt_in is (weight == 0 or cause in {Cause.PENDING_CHECK, Cause.PROMOTED})


@each_case
def test_no_restriction_moves_a_request_to_stable_without_pods(cause, controller):
    stable = samples.workload(has_status=True, ready_replicas=0)
    limit = find_limit(build_facts(controller, stable=stable, **STATED[cause]))
    assert (limit.weight, limit.closes_opt_in) == (None, False)


@each_case
def test_only_people_restrict_in_a_dry_run(cause, controller):
    limit = find_limit(build_facts(controller, dry_run=True, **STATED[cause]))
    assert bool(limit.restrictions) is (cause in {Cause.ROLLBACK, Cause.PERSON})


def test_the_strictest_restriction_counts_and_a_person_ends_only_the_hold():
    stated = STATED[Cause.ALERT] | STATED[Cause.STAGE]
    assert find_limit(build_facts("staged", **stated, **hold(cause=Cause.STRIKE))).weight == 0
    assert find_limit(build_facts("staged", **stated, **hold(cause=Cause.STRIKE, ended_by="ann"))).weight == 20
    assert find_limit(build_facts("staged", **hold(has_no_ready_pod=True, ended_by="ann"))).weight == 0


@pytest.mark.parametrize(
    ("index", "has_passed", "closes"), [(0, False, False), (1, False, False), (1, True, True), (2, False, True)]
)
def test_a_strike_leaves_a_check_of_a_rollout_the_requests_of_its_header_rule(index, has_passed, closes):
    pause, analysis = RolloutStep(0, True, PAUSE), RolloutStep(0, check=StepCheck.ANALYSIS)
    steps = (pause, analysis, pause, RolloutStep(10), RolloutStep(10, check=StepCheck.ANALYSIS))
    progress = RolloutProgress(steps, index, has_passed_analysis=has_passed)
    facts = build_facts("argo", weight=0, progress=progress, **STATED[Cause.STRIKE])
    assert find_limit(facts).closes_opt_in is closes


@pytest.mark.parametrize(
    ("stored", "present", "stable_pods", "kept"),
    [
        pytest.param(50, 0, 4, 0, id="taken out"),
        pytest.param(50, 10, 4, 10, id="lowered"),
        pytest.param(50, None, 4, 50, id="unreadable routes"),
        pytest.param(66.6667, 200 / 3, 4, 66.6667, id="the rounding of the annotation is no change"),
        pytest.param(50, 0, 2, 50, id="the step overloads a stable that has shrunk"),
        pytest.param(50, 40, 2, 40, id="a stable that has shrunk bears a small step"),
    ],
)
def test_a_pause_keeps_a_lower_weight_if_stable_has_the_pods(stored, present, stable_pods, kept):
    record = revision_samples.record(weights=(WeightRecord(5, NOW, stable_pods=4),))
    stable = samples.workload(has_status=True, replicas=stable_pods, ready_replicas=stable_pods)
    facts = build_facts("pipeline", paused=True, paused_weight=stored, weight=present, stable=stable, record=record)
    limit = find_limit(facts)
    assert (limit.weight, limit.kept_weight) == (kept, kept)


def test_the_hold_of_an_earlier_release_restricts_nothing():
    assert find_limit(build_facts("flagger", revision="rev3", **hold())).restrictions == ()


def test_skipped_soak_times_open_no_gate_during_a_hold():
    facts = build_facts("flagger", weight=10, advance_request=revision_samples.advance(50), **hold())
    assert not ask(gate_rules.traffic_increase, facts).opened


def test_flagger_does_not_continue_from_a_weight_that_is_no_step():
    answer = ask(gate_rules.hold_only, build_facts("flagger", weight=7, uses_step_weights=True))
    assert answer.decision.reason is Reason.WEIGHT_IS_NO_STEP
    with_iterations = build_facts("flagger", weight=100, uses_step_weights=True, weight_steps=())
    assert ask(gate_rules.hold_only, with_iterations).opened


def test_two_files_write_routes():
    sources = (ROOT / "daemon").rglob("*.py")
    writers = {one.name for one in sources if re.search(r"\.write\(.*backends\)", one.read_text("utf-8"))}
    assert writers == {"executor.py", "route_writer.py"}


def test_a_cause_without_an_answer_to_each_question_cannot_be_imported():
    with pytest.raises(TypeError, match="is_pause"):
        type(Cause.PERSON.traits)(name="freeze", headline="A change freeze holds the release")


@pytest.mark.parametrize("cause", [cause for cause in Cause if cause is not Cause.ROLLBACK])
def test_only_the_detection_is_blamed_for_its_holds(cause):
    canary = samples.canary()
    limit = TrafficLimit((Restriction(cause, canary.release, "the evidence", "later"),))
    answer = gate_rules.hold_only(GateSnapshot(NOW, canary, GateProfile(), None, 10.0, None, True, limit=limit))
    assert (answer.opened, "the evidence" in answer.decision.detail) == (False, True)
    assert ("detection" in answer.decision.detail) is cause.traits.is_by_detection
