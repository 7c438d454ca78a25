"""The hold of a strike, and that of a promotion with few requests."""

import dataclasses

import pytest

from daemon.model.canary import Controller
from daemon.model.cause import Cause
from daemon.model.hold import Hold, read_hold
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.release.enforcement.policy.holds import HoldFacts, NextHold, find_next_hold
from tests.support.builders import revision_samples, samples

STRUCK = CanaryVerdict(VerdictState.SUSPECT, "403", is_struck=True)
UNKNOWN = CanaryVerdict(VerdictState.UNKNOWN)
WEIGHTS = revision_samples.weights((0, 0), (10, 5), (50, 40))


def play(canary, *moments, plan=find_next_hold):
    """Yields the hold after each triple of a time, a verdict and a weight."""
    for at, verdict, weight in moments:
        facts = HoldFacts(
            samples.after(at), canary, verdict, weight, None, weights=WEIGHTS, steps=canary.weight_steps, workload=None
        )
        planned = plan(facts)
        canary = dataclasses.replace(canary, hold=planned.hold and read_hold(planned.hold.dump()))
        yield planned


def test_the_stage_driver_repeats_its_stages():
    canary = samples.canary(controller=Controller.NONE, stage_driven=True, staged_weight=("rev2", 50))
    assert list(play(canary, (50, STRUCK, 50), (110, UNKNOWN, 0)))[-1] == NextHold(None)


@pytest.mark.parametrize(("ended", "is_held"), [(Cause.SUSPICION, True), (Cause.STRIKE, False)])
def test_a_person_who_accepts_a_difference_does_not_switch_strikes_off(ended, is_held):
    canary = samples.canary(
        hold=Hold("rev2", samples.after(0), "slow", ended_by="ann", cause=ended), weight_steps=(10, 80)
    )
    found = play(canary, (50, STRUCK, 50), (55, STRUCK, 50), (110, UNKNOWN, 50), (4000, STRUCK, 50))
    assert [bool(one.hold and one.hold.is_active) for one in found] == [is_held, is_held, False, True]


@pytest.mark.parametrize(
    ("at", "weight", "is_held"), [(30, 10, False), (50, 50, True), (339, 50, True), (341, 50, False)]
)
def test_only_the_promotion_waits_for_evidence_and_only_for_five_minutes(at, weight, is_held):
    quiet = dataclasses.replace(UNKNOWN, awaits_evidence=True)
    (planned,) = play(samples.canary(weight_steps=(10, 50, 100)), (at, quiet, weight))
    assert (planned.hold is not None) is is_held
