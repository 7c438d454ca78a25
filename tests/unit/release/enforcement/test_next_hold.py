"""The hold that the limit task derives from a verdict."""

import dataclasses

import pytest

from daemon.model.canary import Controller
from daemon.model.cause import Cause
from daemon.model.hold import read_hold
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.release.enforcement.policy.holds import HoldFacts, find_next_hold
from daemon.traffic.limit.restrictions import LimitFacts
from daemon.traffic.limit.traffic_limit import find_limit
from tests.support.builders import revision_samples, samples

STRUCK = CanaryVerdict(VerdictState.SUSPECT, "403", is_struck=True)
EMPTY = CanaryVerdict(VerdictState.SUSPECT, "no pod is ready", has_no_ready_pod=True)
UNKNOWN = CanaryVerdict(VerdictState.UNKNOWN)
WEIGHTS = revision_samples.weights((0, 0), (10, 5), (50, 40))


def play(canary, *moments, owner_weight=0):
    """Yields the limit and the requested weight after each pair of a time and a verdict."""
    known = {"weights": WEIGHTS, "steps": canary.weight_steps, "owner_weight": owner_weight}
    for at, verdict in moments:
        planned = find_next_hold(HoldFacts(samples.after(at), canary, verdict, 0, None, **{"workload": None} | known))
        canary = dataclasses.replace(canary, hold=planned.hold and read_hold(planned.hold.dump()))
        yield find_limit(LimitFacts(canary, 0)), planned.request


@pytest.mark.parametrize(("owner_weight", "limits"), [(50, [0, 10, 10, None]), (10, [0, None, None, None])])
def test_the_canary_of_a_pipeline_returns_at_its_first_weight(owner_weight, limits):
    moments = (50, STRUCK), (110, UNKNOWN), (169, UNKNOWN), (171, UNKNOWN)
    found = play(samples.canary(controller=Controller.NONE), *moments, owner_weight=owner_weight)
    assert [(limit.weight, request) for limit, request in found] == [(weight, None) for weight in limits]


@pytest.mark.parametrize(("verdict", "stage"), [(STRUCK, None), (EMPTY, 50)])
def test_the_stage_driver_repeats_its_stages_only_after_a_strike(verdict, stage):
    canary = samples.canary(controller=Controller.NONE, stage_driven=True, staged_weight=("rev2", 50))
    *_, (limit, request) = play(canary, (50, verdict), (110, UNKNOWN))
    assert (limit.restrictions, request) == ((), stage)


@pytest.mark.parametrize(("interval", "seconds"), [("10s", 80), ("", 180)])
def test_the_iterations_of_flagger_see_requests_again_before_the_promotion(interval, seconds):
    moments = (50, STRUCK), (110, UNKNOWN), (109 + seconds, UNKNOWN), (111 + seconds, UNKNOWN)
    limits = [limit for limit, _ in play(samples.canary(analysis_interval=interval), *moments)]
    causes = [limit.blocker and limit.blocker.cause for limit in limits]
    assert causes == [Cause.STRIKE, Cause.RETURN, Cause.RETURN, None]
    assert [limit.closes_opt_in for limit in limits] == [True, False, False, False]


def test_flagger_repeats_its_steps_at_once():
    *_, (limit, _) = play(samples.canary(weight_steps=(10, 50)), (50, STRUCK), (110, UNKNOWN))
    assert limit.restrictions == ()
