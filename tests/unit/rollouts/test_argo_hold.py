"""Where a Rollout waits, and for how long."""

import dataclasses
import datetime

import pytest

from daemon.kubernetes.argo_steps import read_progress
from daemon.model.canary import Controller
from daemon.model.limit import Cause, Restriction, TrafficLimit
from daemon.model.rollout_steps import Enforcement, StepChange, read_held_at
from daemon.rollouts.argo_hold import plan_hold
from tests.support.builders import samples

NOW = samples.after(10_000)
TIMED, MANUAL, ANALYSIS = {"pause": {"duration": "30s"}}, {"pause": {}}, {"analysis": {}}


def ago(seconds):
    return NOW - datetime.timedelta(seconds=seconds)


def plan(steps, cause, *, held=None, **progress):
    listed = [{"setWeight": one} if isinstance(one, int) else one for one in steps]
    read = read_progress({"spec": {"strategy": {"canary": {"steps": listed}}}}, has_own_pause=False)
    canary = samples.canary(
        controller=Controller.ARGO,
        pod_count=1,
        progress=dataclasses.replace(read, **progress),
        held_at=held and read_held_at(held.dump()),
        paused_in_controller=progress.get("has_own_pause", False),
    )
    return plan_hold(canary, TrafficLimit((Restriction(cause, "rev2", "", ""),) if cause else ()), NOW)


@pytest.mark.parametrize(
    ("steps", "index", "held", "struck", "is_paused"),
    [
        ((20, TIMED, 60, TIMED), 0, 1, 1, None),
        ((20, TIMED, 60, TIMED), 2, 1, 1, None),
        ((20, TIMED, 60, TIMED), 4, 3, 1, None),
        ((20, ANALYSIS, MANUAL, 60), 1, 2, 2, None),
        ((MANUAL, 20, TIMED, 60, TIMED, 100), 5, 4, 2, None),
        ((20, ANALYSIS, 60, ANALYSIS), 2, 1, 1, True),
        ((20, ANALYSIS, 60, ANALYSIS), 4, 3, 1, True),
        ((), 0, 0, 0, True),
    ],
)
def test_the_step_in_which_it_waits(steps, index, held, struck, is_paused):
    for cause, step in ((Cause.SUSPICION, held), (Cause.STRIKE, struck)):
        planned = plan(steps, cause, index=index)
        assert (planned.held_at.step, planned.is_paused) == (step, is_paused)
        assert (planned.step and planned.step.index) == (step if step < index else None)


@pytest.mark.parametrize("duration", [1, 15, "30", "10m", "2h"])
def test_a_hold_of_the_detection_ends_a_minute_after_its_last_renewal(duration):
    steps = (20, {"pause": {"duration": duration}})
    seconds = {"10m": 600, "2h": 7200}.get(duration) or int(duration)
    renewed = plan(steps, Cause.SUSPICION, index=1, paused_at=ago(seconds - 1)).step.paused_at
    assert renewed == ago(seconds - 60)
    assert plan(steps, Cause.SUSPICION, index=1, paused_at=renewed).step is None


@pytest.mark.parametrize("cause", [Cause.PERSON, Cause.ALERT])
def test_a_pause_needs_no_renewal_and_its_end_restores_the_start(cause):
    paused = plan((20, TIMED), cause, index=1, paused_at=ago(12))
    state = {"index": 1, "paused_at": paused.step.paused_at, "held": paused.held_at}
    assert paused.step.paused_at > NOW + datetime.timedelta(days=365)
    assert plan((20, TIMED), cause, **state).step is None
    assert plan((20, TIMED), None, **state) == Enforcement(step=StepChange(1, ago(12)))


def test_nobody_has_to_end_a_manual_pause_twice():
    steps = (20, MANUAL, 40, MANUAL, 60, MANUAL)
    held = plan(steps, Cause.STRIKE, index=5, paused_at=NOW).held_at
    changes = [plan(steps, None, held=held, index=index, paused_at=NOW).step for index in (1, 3, 5)]
    assert changes == [StepChange(1, resumes=True), StepChange(3, resumes=True), None]


def test_a_promotion_by_one_step_does_not_end_the_hold():
    steps = (20, MANUAL, 60, TIMED)
    held = plan(steps, Cause.SUSPICION, index=1, paused_at=NOW).held_at
    for state in ({"index": 1, "is_resumed": True}, {"index": 3, "paused_at": NOW}):
        assert plan(steps, Cause.SUSPICION, held=held, **state).step == StepChange(1, NOW)


@pytest.mark.parametrize(
    ("steps", "cause", "is_scaling", "is_paused"),
    [
        ((20, ANALYSIS), Cause.PERSON, False, None),
        ((20, ANALYSIS), Cause.PERSON, True, False),
        ((20, ANALYSIS), None, False, False),
        ((20, TIMED), Cause.SUSPICION, False, False),
    ],
)
def test_its_own_spec_pause_stays_only_where_nothing_else_holds_and_nothing_scales(steps, cause, is_scaling, is_paused):
    assert plan(steps, cause, index=1, has_own_pause=True, is_scaling=is_scaling).is_paused is is_paused
