"""What a hold gives back when it ends, and what it never holds. Each hold passes through its annotation."""

import dataclasses

import pytest

from daemon.model import annotations
from daemon.model.canary import AdvanceRequest, Controller
from daemon.model.hold import Hold, read_hold
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.release.enforcement.policy.holds import HoldFacts, NextHold, end_by_hand, find_next_hold, write_hold
from daemon.traffic.limit.traffic_limit import find_stored_limit
from tests.support.builders import samples

NOW = samples.after(60)
PIPELINE = samples.canary(controller=Controller.NONE)
DRIVEN = dataclasses.replace(PIPELINE, stage_driven=True, staged_weight=(PIPELINE.revision, 5.0))
HELD = Hold(PIPELINE.release, NOW, "slow")
HEALTHY, SUSPECT = CanaryVerdict(VerdictState.HEALTHY), CanaryVerdict(VerdictState.SUSPECT, "slow")
EMPTY = CanaryVerdict(VerdictState.SUSPECT, "no pod is ready", has_no_ready_pod=True)


def play(*steps, canary=PIPELINE, ready=4, **facts):
    """The plan and the canary after these pairs of a verdict and a weight."""
    stable = samples.workload(has_status=True, replicas=4, ready_replicas=ready)
    for verdict, weight in steps:
        planned = find_next_hold(HoldFacts(NOW, canary, verdict, weight, stable, workload=None, **facts))
        canary = dataclasses.replace(canary, hold=planned.hold and read_hold(planned.hold.dump()))
    return planned, canary


@pytest.mark.parametrize(
    ("limit", "weight", "given_back"),
    [
        pytest.param(20, 20, 50, id="the weight is at the limit"),
        pytest.param(20, 30, None, id="its owner has set a higher one"),
        pytest.param(20, 5, None, id="its owner has set a lower one"),
    ],
)
def test_the_weight_that_an_earlier_release_has_stored_in_the_hold_returns(limit, weight, given_back):
    held = dataclasses.replace(PIPELINE, hold=dataclasses.replace(HELD, limit=limit, requested=50))
    assert play((HEALTHY, weight), canary=held)[0] == NextHold(None, given_back)


def test_a_hold_lets_no_deployment_skip_the_stages_of_the_stage_driver():
    assert play((SUSPECT, 5), (SUSPECT, 100), (HEALTHY, 5), canary=DRIVEN)[0] == NextHold(None)
    assert play((EMPTY, 100), (EMPTY, 0), (HEALTHY, 0), canary=DRIVEN)[0] == NextHold(None, request=5)


def test_no_weight_returns_when_stable_runs_the_version():
    assert play((EMPTY, 5), (HEALTHY, 0), canary=DRIVEN, is_taken_over=True)[0] == NextHold(None)


def test_no_weight_returns_when_another_release_has_begun():
    fixed = dataclasses.replace(PIPELINE, config_hash="new", hold=dataclasses.replace(HELD, requested=50))
    assert play((HEALTHY, 20), canary=fixed)[0] == NextHold(None)


def test_a_weight_that_a_person_has_requested_replaces_the_stored_one():
    request = AdvanceRequest(25, PIPELINE.revision, "admin", "25")
    advanced = dataclasses.replace(PIPELINE, advance_request=request, hold=dataclasses.replace(HELD, requested=50))
    assert play((HEALTHY, 20), canary=advanced)[0] == NextHold(None)


def test_the_only_version_that_can_serve_is_not_held():
    assert play((SUSPECT, 20), (SUSPECT, 50), ready=0)[0] == NextHold(None)


def test_a_person_overrules_a_suspicion_but_not_a_lack_of_pods():
    (ended,) = end_by_hand(dataclasses.replace(PIPELINE, hold=HELD), "admin").values()
    resumed = dataclasses.replace(PIPELINE, hold=read_hold(ended))

    _, suspected = play((HEALTHY, 20), (SUSPECT, 50), canary=resumed)
    _, empty = play((EMPTY, 20), canary=resumed)

    assert find_stored_limit(suspected).restrictions == ()
    assert [restriction.max_weight for restriction in find_stored_limit(empty).restrictions] == [0]
    assert end_by_hand(empty, "admin") == {}
    assert play((SUSPECT, 20), is_overruled=True)[0] == NextHold(None)


@pytest.mark.parametrize("value", ["true", "[]", "{", '{"release": 1}', "[" * 5000, "\ud800"], ids=range(6))
def test_an_unreadable_hold_holds_nothing_and_is_removed(value):
    canary = dataclasses.replace(PIPELINE, hold=read_hold(value))
    assert find_stored_limit(canary).restrictions == ()
    assert write_hold(canary, play((HEALTHY, 20), canary=canary)[0]) == {annotations.HOLD: None}
