"""What a hold keeps, sets back and gives back, and what ``status`` says about it."""

import dataclasses

import pytest
from daemon.features.holds.policy import HoldInput, HoldPlan, end_by_hand, plan_hold

from daemon.features.status.policy import canary_health
from daemon.kubernetes import verdict_fields
from daemon.legacy.health import add_verdict
from daemon.model.canary import AdvanceRequest, Controller, Workload
from daemon.model.hold import Hold, read_hold
from daemon.model.revision import DETECTION_GATE, CheckRecord
from daemon.model.verdict import CanaryVerdict, VerdictState, write_verdict
from tests.support.builders import samples
from tests.support.messages.health import read_health

NOW = samples.after(0)
MANUAL = samples.canary(controller=Controller.NONE)
HELD = Hold(MANUAL.release, NOW, "slow", limit=20)
STABLE = Workload("shop", "stable", {}, (), 4, 4, has_status=True)
HEALTHY, SUSPECT = CanaryVerdict(VerdictState.HEALTHY), CanaryVerdict(VerdictState.SUSPECT, "slow")
EMPTY = CanaryVerdict(VerdictState.SUSPECT, "no pod is ready", has_no_ready_pod=True)


def play(*steps, canary=MANUAL, ready=4, **facts):
    """The plan after these pairs of a verdict and a weight."""
    stable = dataclasses.replace(STABLE, ready_replicas=ready)
    for verdict, weight in steps:
        plan = plan_hold(HoldInput(NOW, canary, verdict, weight, stable, **facts))
        canary = dataclasses.replace(canary, hold=plan.hold and read_hold(plan.hold.dump()))
    return plan


@pytest.mark.parametrize(
    ("steps", "given_back"),
    [
        ([(SUSPECT, 20), (HEALTHY, 20)], None),
        ([(SUSPECT, 20), (SUSPECT, 50), (SUSPECT, 20), (SUSPECT, 30), (HEALTHY, 20)], 30),
        ([(SUSPECT, 20), (SUSPECT, 50), (EMPTY, 20), (EMPTY, 0), (SUSPECT, 0), (HEALTHY, 0)], 50),
        ([(SUSPECT, 20), (SUSPECT, 50), (SUSPECT, 0), (HEALTHY, 0)], None),
        ([(SUSPECT, 20), (SUSPECT, 50), (HEALTHY, 5)], None),
    ],
)
def test_the_canary_gets_the_last_weight_of_its_owner_after_a_hold(steps, given_back):
    assert play(*steps) == HoldPlan(None, request=given_back)


def test_a_hold_lets_no_deployment_skip_the_stages_of_the_stage_driver():
    driven = dataclasses.replace(MANUAL, stage_driven=True, staged_weight=(MANUAL.revision, 5.0))
    assert play((SUSPECT, 5), (SUSPECT, 100), (HEALTHY, 5), canary=driven) == HoldPlan(None)
    assert play((EMPTY, 100), (EMPTY, 0), (HEALTHY, 0), canary=driven) == HoldPlan(None, request=5)


def test_no_weight_returns_when_stable_runs_the_version_or_another_release_has_begun():
    assert play((EMPTY, 100), (HEALTHY, 0), is_taken_over=True) == HoldPlan(None)
    fixed = dataclasses.replace(MANUAL, config_hash="new", hold=dataclasses.replace(HELD, requested=50))
    assert play((HEALTHY, 20), canary=fixed) == HoldPlan(None)


def test_no_request_moves_to_a_stable_version_that_cannot_serve_it():
    assert play((SUSPECT, 20), (SUSPECT, 50), ready=0) == HoldPlan(None)
    assert play((EMPTY, 20), ready=0).lower_to is None
    shrunk = samples.canary(controller=Controller.ARGO, dynamic_stable_scale=True)
    assert [play((EMPTY, 80), canary=shrunk, ready=ready).lower_to for ready in (1, 2)] == [None, 0]


def test_a_person_overrules_a_suspicion_but_not_a_lack_of_pods():
    (ended,) = end_by_hand(dataclasses.replace(MANUAL, hold=HELD), "admin").values()
    resumed = dataclasses.replace(MANUAL, hold=read_hold(ended))
    assert not play((HEALTHY, 20), (SUSPECT, 50), canary=resumed).hold.is_active
    assert play((EMPTY, 20), canary=resumed).lower_to == 0
    advanced = dataclasses.replace(MANUAL, advance_request=AdvanceRequest(50, MANUAL.revision, "admin", "50"))
    assert play((SUSPECT, 20), (SUSPECT, 50), canary=advanced).lower_to == 20  # the request is older than the hold
    assert play((SUSPECT, 20), is_overruled=True) == HoldPlan(None)


@pytest.mark.parametrize("value", ["true", "[]", "{", '{"release": 1}', "[" * 5000, "\ud800"], ids=range(6))
def test_an_unreadable_hold_holds_nothing_and_is_removed(value):
    canary = dataclasses.replace(MANUAL, hold=read_hold(value))
    assert (canary.hold is not None, canary.is_held) == (True, False)
    assert play((HEALTHY, 20), canary=canary) == HoldPlan(None)


@pytest.mark.parametrize(
    ("fields", "verdict", "state", "words"),
    [
        ({"hold": HELD, "hold_webhook_types": frozenset({"confirm-traffic-increase"})}, SUSPECT, "blocked", "is held"),
        ({"hold": HELD, "webhook_types": frozenset({"rollback"})}, SUSPECT, "action-required", "Nothing holds"),
        ({"hold": HELD, "controller": Controller.ARGO}, SUSPECT, "action-required", "Nothing holds"),
        ({"hold": dataclasses.replace(HELD, has_no_ready_pod=True)}, EMPTY, "action-required", "Users are affected"),
        ({}, SUSPECT, "progressing", "slow (as of "),
        ({}, CanaryVerdict(VerdictState.FAILING, "crashes"), "action-required", "The canary fails"),
    ],
)
def test_the_status_follows_the_verdict(fields, verdict, state, words):
    canary = samples.canary(**fields)
    result = write_verdict(verdict, canary, holds=canary.is_held)
    check = CheckRecord(DETECTION_GATE, "requests", result.state, result.detail, NOW)
    health = read_health(canary, weight=20, detection=check)
    assert health == add_verdict(canary_health.evaluate(canary, None, 20, None), canary, 20, check)  # the earlier names
    assert health.state == state
    assert words in health.why
    assert health.command


@pytest.mark.parametrize("holds", [True, False])
def test_a_stored_fact_closes_the_gates_and_only_an_old_record_needs_its_sentence(holds):
    result = write_verdict(SUSPECT, samples.canary(), holds=holds)
    stored = verdict_fields.read(verdict_fields.write(result.verdict))
    for detail, verdict in (("other words", stored), (result.detail, SUSPECT), (result.detail, None)):
        assert CheckRecord(DETECTION_GATE, "requests", result.state, detail, NOW, verdict).holds_weight is holds
