"""Where a Rollout waits, and for how long."""

import dataclasses
import datetime

import pytest

from daemon.kubernetes.argo_rollouts.argo_steps import read_progress, write_step
from daemon.model.canary import CanaryPhase, Controller, ReportedTraffic
from daemon.model.cause import Cause
from daemon.model.limit import Restriction, TrafficLimit
from daemon.model.rollout_steps import Enforcement, HeldAt, StepChange, read_held_at
from daemon.release.enforcement.policy.holds import NextHold
from daemon.release.enforcement.policy.limit_plan import plan_limit
from daemon.traffic.controllers.argo_hold import plan_hold
from tests.support.builders import samples

NOW = samples.after(10_000)
TIMED, MANUAL, ANALYSIS = {"pause": {"duration": "30s"}}, {"pause": {}}, {"analysis": {}}
EXPERIMENT, PLUGIN = {"experiment": {"templates": [{"name": "new"}]}}, {"plugin": {"name": "approval"}}
HEADER = {"setHeaderRoute": {"name": "staff", "match": [{"headerName": "staff"}]}}
INCONCLUSIVE = {"reason": "InconclusiveAnalysisRun", "startTime": "2026-01-01T00:00:00Z"}
HOLDING = [Cause.SUSPICION, Cause.STRIKE, Cause.ALERT, Cause.PERSON]


def ago(seconds):
    return NOW - datetime.timedelta(seconds=seconds)


def plan(steps, cause, *, held=None, traffic=None, **progress):
    listed = [{"setWeight": one} if isinstance(one, int) else one for one in steps]
    read = read_progress({"spec": {"strategy": {"canary": {"steps": listed}}}}, has_own_pause=False)
    canary = samples.canary(
        controller=Controller.ARGO,
        pod_count=1,
        traffic=traffic,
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
        ((20, ANALYSIS, 60, ANALYSIS), 2, 0, 0, True),
        ((20, ANALYSIS, 60, ANALYSIS), 4, 2, 0, True),
        ((20, HEADER, ANALYSIS, 60), 3, 2, 2, True),
        ((), 0, 0, 0, True),
    ],
)
def test_the_step_in_which_it_waits(steps, index, held, struck, is_paused):
    for cause, step in ((Cause.SUSPICION, held), (Cause.STRIKE, struck)):
        planned = plan(steps, cause, index=index)
        assert (planned.held_at.step, planned.is_paused) == (step, is_paused)
        assert (planned.step and planned.step.index) == (step if step < index else None)


@pytest.mark.parametrize("duration", [1, 15, "30", "10m", "2h"])
def test_a_hold_of_the_detection_outlasts_a_wrong_clock_and_then_expires(duration):
    steps = (20, {"pause": {"duration": duration}})
    seconds = {"10m": 600, "2h": 7200}.get(duration) or int(duration)
    renewed = plan(steps, Cause.SUSPICION, index=1, paused_at=ago(seconds - 1)).step.paused_at
    assert renewed == ago(seconds - 720)
    assert plan(steps, Cause.SUSPICION, index=1, paused_at=renewed).step is None


@pytest.mark.parametrize(
    ("duration", "elapsed", "left"), [(30, 25, 30), (600, 590, 60), (600, 100, 500), (7200, 100, 7100)]
)
def test_after_a_hold_of_the_detection_the_pause_keeps_its_own_end_or_lasts_a_minute(duration, elapsed, left):
    steps = (20, {"pause": {"duration": duration}})
    held = plan(steps, Cause.SUSPICION, index=1, paused_at=ago(elapsed))
    start = held.step.paused_at if held.step else ago(elapsed)
    assert plan(steps, Cause.SUSPICION, held=held.held_at, index=1, paused_at=start) == Enforcement(held.held_at)

    ended = plan(steps, None, held=held.held_at, index=1, paused_at=start)
    if ended.step is not None:
        assert plan(steps, None, held=ended.held_at, index=1, paused_at=start) == ended  # its write has failed
        start = ended.step.paused_at
    assert start == ago(duration - left)
    assert plan(steps, None, held=ended.held_at, index=1, paused_at=start) == Enforcement()


@pytest.mark.parametrize("cause", [Cause.PERSON, Cause.ALERT])
def test_a_pause_needs_no_renewal_and_its_end_restores_the_start(cause):
    paused = plan((20, TIMED), cause, index=1, paused_at=ago(12))
    state = {"index": 1, "paused_at": paused.step.paused_at, "held": paused.held_at}
    assert paused.step.paused_at > NOW + datetime.timedelta(days=365)
    assert plan((20, TIMED), cause, **state).step is None
    assert plan((20, TIMED), None, **state) == Enforcement(step=StepChange(1, ago(12)))


@pytest.mark.parametrize("is_held_again", [True, False])
def test_a_prolonged_pause_starts_anew_if_a_person_has_removed_the_annotation(is_held_again):
    prolonged = plan((20, TIMED), Cause.SUSPICION, index=1, paused_at=ago(12)).step.paused_at
    held = plan((20, TIMED), Cause.SUSPICION, index=1, paused_at=prolonged).held_at if is_held_again else None
    assert plan((20, TIMED), None, held=held, index=1, paused_at=prolonged).step == StepChange(1, NOW)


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


@pytest.mark.parametrize("cause", HOLDING)
@pytest.mark.parametrize("check", [ANALYSIS, EXPERIMENT, PLUGIN], ids=lambda step: next(iter(step)))
@pytest.mark.parametrize("held", [None, HeldAt("rev2/", 1, 1)], ids=["new", "passed"])
def test_a_running_check_is_never_left(cause, check, held):
    planned = plan((20, TIMED, 50, check, 80), cause, index=3, held=held)
    assert (planned.held_at.step, planned.step) == (3, None)
    assert planned.is_paused is (None if check is PLUGIN else True)


def test_no_spec_pause_repeats_an_experiment_after_which_the_rollout_can_be_moved_back():
    steps = (20, TIMED, EXPERIMENT, 50, TIMED)
    running = plan(steps, Cause.SUSPICION, index=2)
    assert not running.changes_controller
    assert plan(steps, Cause.SUSPICION, held=running.held_at, index=3).step.index == 1


@pytest.mark.parametrize("cause", HOLDING)
def test_after_its_analysis_has_passed_the_rollout_waits_where_stable_scales(cause):
    planned = plan((20, TIMED, ANALYSIS, 50), cause, index=2, has_passed_analysis=True, has_own_pause=True)
    assert (planned.step.index, planned.is_paused) == (1, False)
    assert plan((20, TIMED, ANALYSIS, 50), cause, index=1, held=planned.held_at, paused_at=NOW).held_at.step == 1


@pytest.mark.parametrize("cause", HOLDING)
@pytest.mark.parametrize(
    ("steps", "state", "following"),
    [
        ((20, TIMED, ANALYSIS, 50), {"index": 2, "has_passed_analysis": True, "has_own_pause": True}, 3),
        ((20, MANUAL, ANALYSIS, EXPERIMENT, 50), {"index": 4}, 4),
        ((20, TIMED, ANALYSIS), {"index": 3}, 3),
        ((20, ANALYSIS, EXPERIMENT, 50), {"index": 3}, 3),
    ],
)
def test_a_check_that_has_passed_does_not_run_again_after_the_hold(cause, steps, state, following):
    held = plan(steps, cause, **state)
    waiting = {"index": held.step.index, "paused_at": held.step.paused_at, "has_own_pause": bool(held.is_paused)}
    assert plan(steps, cause, held=held.held_at, **waiting).held_at == held.held_at
    ended = plan(steps, None, held=held.held_at, **waiting)
    if ended.step.paused_at is not None:  # the rest of the pause comes first
        ended = plan(steps, None, held=ended.held_at, **waiting | {"paused_at": ago(25)})
    assert ended.step == StepChange(following)
    assert plan(steps, None, held=ended.held_at, index=following) == Enforcement()


@pytest.mark.parametrize(
    ("steps", "reached", "state"),
    [
        ((20, TIMED, ANALYSIS, 50), 2, {"index": 1, "paused_at": ago(25)}),
        ((20, TIMED, ANALYSIS, 50), 3, {"index": 1, "paused_at": ago(5)}),
        ((20, TIMED, ANALYSIS, 50), 3, {"index": 1, "paused_at": ago(25), "other_pauses": (INCONCLUSIVE,)}),
        ((20, TIMED, 50, ANALYSIS, TIMED), 4, {"index": 1, "paused_at": ago(25)}),
        ((20, TIMED, 50, ANALYSIS, TIMED), 4, {"index": 2}),
        ((20, ANALYSIS, ANALYSIS, 50), 3, {"index": 1, "has_own_pause": True}),
    ],
    ids=["never passed", "not due", "inconclusive", "higher weight", "pods start", "runs again"],
)
def test_pullback_skips_nothing_else(steps, reached, state):
    assert plan(steps, None, held=HeldAt("rev2/", None, reached), **state).step is None


@pytest.mark.parametrize("lag", [0, 120])
def test_a_repeated_pause_lasts_its_time_whatever_the_clock_of_argo_rollouts_says(lag):
    """A later write of the status states no time, so the clock then seems to be further behind."""
    steps, behind = (20, TIMED, ANALYSIS, 50), datetime.timedelta(seconds=lag)
    first = plan(steps, None, held=HeldAt("rev2/", None, 3), index=1, paused_at=ago(lag + 5), clock_lag=behind)
    assert (first.step, first.held_at.pause_start) == (None, ago(5))

    noted = dataclasses.replace(first.held_at, pause_start=ago(25))
    due = plan(steps, None, held=noted, index=1, paused_at=ago(lag + 25), clock_lag=behind + (NOW - ago(20)))
    assert (due.step, due.held_at.pause_start) == (StepChange(3), None)


def test_the_check_after_one_that_has_passed_still_runs_during_the_hold():
    steps, state = (20, TIMED, ANALYSIS, ANALYSIS, 50), {"index": 2, "has_passed_analysis": True}
    held = plan(steps, Cause.SUSPICION, **state).held_at
    assert plan(steps, Cause.SUSPICION, held=held, **state) == Enforcement(HeldAt("rev2/", 3, 3))


@pytest.mark.parametrize(
    ("steps", "step"),
    [
        ((20, TIMED, ANALYSIS, 50), 2),
        ((20, TIMED, ANALYSIS, EXPERIMENT, 50), 3),
        ((20, TIMED, ANALYSIS, MANUAL, 50), 3),
        ((20, TIMED, 50, ANALYSIS), 1),
        ((20, TIMED, HEADER, ANALYSIS), 1),
        ((20, TIMED, {"experiment": {"templates": [{"name": "new", "weight": 5}]}}), 1),
    ],
)
def test_a_hold_delays_no_check_that_needs_no_more_traffic(steps, step):
    planned = plan(steps, Cause.SUSPICION, index=1, paused_at=ago(25))
    assert (planned.held_at.step, planned.is_paused) == (step, None)
    assert (planned.step is None) is (step > 1)


@pytest.mark.parametrize("cause", HOLDING)
@pytest.mark.parametrize(
    ("steps", "state", "step"),
    [
        ((10, TIMED, 0, MANUAL, 50), {"index": 1}, 3),
        ((50, TIMED, 10, TIMED, 30, TIMED), {"index": 1}, 3),
        ((10, TIMED, 50, TIMED, 0, MANUAL, 100), {"index": 5}, 5),
        ((50, TIMED, 10, ANALYSIS, 80), {"index": 3, "has_passed_analysis": True}, 3),
        ((50, TIMED, 0, ANALYSIS, 30, TIMED), {"index": 3, "has_passed_analysis": True}, 3),
    ],
)
def test_a_step_that_lowers_the_weight_is_neither_delayed_nor_undone(cause, steps, state, step):
    assert plan(steps, cause, **state).held_at.step == step


@pytest.mark.parametrize("cause", HOLDING)
def test_a_test_by_header_that_passes_during_a_hold_does_not_start_the_first_weight(cause):
    steps = ({"setCanaryScale": {"replicas": 1}}, HEADER, ANALYSIS, 10, TIMED)
    held = plan(steps, cause, index=2).held_at
    passed = plan(steps, cause, index=2, held=held, has_own_pause=True, has_passed_analysis=True)
    assert (passed.held_at.step, passed.is_paused) == (2, None)
    fix = plan(steps, cause, index=0, has_own_pause=True)
    assert (fix.held_at.step, fix.is_paused) == (4, False)
    assert plan(steps, cause, index=0, has_own_pause=True, held=fix.held_at) == fix  # only the annotation is written


@pytest.mark.parametrize(
    ("result", "is_paused"),
    [
        ({"index": 1, "phase": "Successful"}, None),
        ({"index": 1, "disabled": True}, None),
        ({"index": 1, "phase": "Running"}, False),
        ({"index": 0, "phase": "Successful"}, False),
    ],
)
def test_the_rollout_stays_paused_in_a_plugin_step_that_has_passed(result, is_paused):
    """Argo Rollouts does not repeat such a step, so it would raise the weight at once."""
    status = {"currentStepIndex": 1, "canary": {"stepPluginStatuses": [{"operation": "Run", **result}]}}
    has_passed = read_progress({"status": status}, has_own_pause=True).has_passed_plugin
    planned = plan((20, PLUGIN, 50), Cause.SUSPICION, index=1, has_own_pause=True, has_passed_plugin=has_passed)
    assert planned.is_paused is is_paused


@pytest.mark.parametrize(("phase", "start"), [("Running", 2), ("Inconclusive", 2), ("Successful", 0)])
def test_a_background_analysis_that_has_passed_prevents_no_return(phase, start):
    status = {"canary": {"currentBackgroundAnalysisRunStatus": {"name": "run", "status": phase}}}
    rollout = {"spec": {"strategy": {"canary": {"analysis": {"startingStep": 2}}}}, "status": status}
    assert read_progress(rollout, has_own_pause=False).background_start == start


def test_a_pause_before_a_check_outlasts_pullback_but_ends_at_its_own_time():
    steps = (20, TIMED, ANALYSIS, 50)
    prolonged = plan(steps, Cause.ALERT, index=1, paused_at=ago(5)).step.paused_at
    assert prolonged > NOW + datetime.timedelta(days=365)
    assert plan(steps, Cause.ALERT, index=1, paused_at=prolonged).step is None
    near_its_end = prolonged - datetime.timedelta(seconds=20)
    assert plan(steps, Cause.ALERT, index=1, paused_at=near_its_end).step == StepChange(1, ago(25))


@pytest.mark.parametrize("cause", [*HOLDING, None])
@pytest.mark.parametrize("index", [1, 2, 3])
def test_the_wait_for_a_person_after_an_inconclusive_analysis_stays(cause, index):
    state = {"index": index, "other_pauses": (INCONCLUSIVE,), "paused_at": None if index == 2 else ago(20)}
    change = plan((20, MANUAL, 50, TIMED, 80), cause, held=HeldAt("rev2/", 1, 4), **state).step
    if change is not None:
        written = write_step(change, (INCONCLUSIVE,))
        assert (written["controllerPause"], written["pauseConditions"][0]) == (True, INCONCLUSIVE)
        assert not change.resumes


@pytest.mark.parametrize(("start", "step"), [(0, 1), (1, 1), (2, 3), (3, 3), (5, 1)])
def test_a_strike_does_not_return_to_a_step_that_cancels_the_background_analysis(start, step):
    planned = plan((20, TIMED, 50, TIMED, 80, TIMED), Cause.STRIKE, index=3, background_start=start, paused_at=NOW)
    assert planned.held_at.step == step


@pytest.mark.parametrize(
    ("steps", "traffic"),
    [((20, ANALYSIS), ReportedTraffic(20, is_routed=False)), ((), ReportedTraffic(100, switched_service="active"))],
    ids=["no router", "blue-green after the switch"],
)
def test_no_spec_pause_keeps_argo_rollouts_from_taking_the_traffic_after_a_failed_check(steps, traffic):
    assert plan(steps, Cause.SUSPICION, index=len(steps) // 2, traffic=traffic, has_own_pause=True).is_paused is False


@pytest.mark.parametrize("cause", [Cause.SUSPICION, None])
def test_a_late_pause_condition_does_not_hide_the_result_of_an_analysis(cause):
    planned = plan((20, TIMED, 50, ANALYSIS), cause, index=3, paused_at=NOW, held=HeldAt("rev2/", 1, 2))
    assert planned.step == StepChange(3)


def test_the_checks_and_pauses_are_read_from_the_rollout():
    strategy = {"analysis": {"startingStep": 2}, "steps": [ANALYSIS]}
    analysis = {"currentStepAnalysisRunStatus": {"name": "run", "status": "Successful"}}
    status = {"pauseConditions": [INCONCLUSIVE], "controllerPause": True, "canary": analysis}
    read = read_progress({"spec": {"strategy": {"canary": strategy}}, "status": status}, has_own_pause=False)
    assert (read.background_start, read.other_pauses, read.running_check) == (2, (INCONCLUSIVE,), None)


@pytest.mark.parametrize("seconds", [10, 120])
def test_a_pause_of_a_controller_whose_clock_is_ahead_is_never_shortened(seconds):
    state = {"index": 1, "paused_at": ago(-seconds)}
    assert plan((20, TIMED), None, **state) == Enforcement()
    state["clock_lead"] = datetime.timedelta(seconds=seconds)
    assert plan((20, TIMED), None, held=HeldAt("rev2/", 1, 1), **state) == Enforcement()
    paused = plan((20, TIMED), Cause.PERSON, **state)
    ended = plan((20, TIMED), None, held=paused.held_at, **state | {"paused_at": paused.step.paused_at})
    assert ended.step == StepChange(1, ago(-seconds))


def test_a_pause_that_has_passed_ends_with_the_hold_by_every_clock():
    """The clock of the controller can be behind, so the start is ten minutes too early."""
    paused = plan((20, TIMED), Cause.PERSON, index=1, is_resumed=True)
    ended = plan((20, TIMED), None, held=paused.held_at, index=1, paused_at=paused.step.paused_at)
    assert ended.step == StepChange(1, ago(630))


@pytest.mark.parametrize("cause", [Cause.PERSON, Cause.ALERT])
def test_a_hold_does_not_end_a_repeated_pause_of_a_controller_whose_clock_is_behind(cause):
    """The pause has just begun, by a clock that is two minutes behind."""
    steps = (20, TIMED, 50, TIMED, 80, TIMED)
    paused = plan(steps, cause, held=HeldAt("rev2/", None, 5), index=3, paused_at=ago(120))
    ended = plan(steps, None, held=paused.held_at, index=3, paused_at=paused.step.paused_at)
    assert ended.step == StepChange(3, ago(120))


@pytest.mark.parametrize("lag", [0, 120])
def test_the_rest_after_a_hold_is_dated_by_the_clock_of_the_controller(lag):
    state = {"index": 1, "known_lag": NOW - ago(lag)}
    held = plan((20, TIMED), Cause.SUSPICION, paused_at=ago(600), **state)
    assert held.step == plan((20, TIMED), Cause.SUSPICION, index=1, paused_at=ago(600)).step
    ended = plan((20, TIMED), None, held=held.held_at, paused_at=held.step.paused_at, **state)
    assert ended.step == StepChange(1, ago(lag))


def test_a_wrong_measure_of_the_lag_leaves_the_pause_its_own_duration():
    state = {"index": 1, "known_lag": NOW - ago(1800)}
    held = plan((20, TIMED), Cause.SUSPICION, paused_at=ago(5), **state)
    ended = plan((20, TIMED), None, held=held.held_at, paused_at=held.step.paused_at, **state)
    assert ended.step == StepChange(1, ago(5))


def test_the_rest_before_a_passed_check_is_not_skipped_if_the_controller_is_behind():
    steps, state = (20, TIMED, ANALYSIS, 50), {"index": 1, "known_lag": NOW - ago(120)}
    held = HeldAt("rev2/", 1, 3, ago(630))
    ended = plan(steps, None, held=held, paused_at=ago(-690), **state)
    assert ended.step == StepChange(1, ago(120))
    waiting = plan(steps, None, held=ended.held_at, paused_at=ago(120), **state)
    assert (waiting.step, waiting.held_at.pause_start) == (None, NOW)


def test_the_last_write_of_a_hold_removes_the_repeated_request():
    canary = samples.canary(controller=Controller.ARGO, held_at=HeldAt("rev2/", None, 0))
    removed = dict.fromkeys(["pullback.dev/held-at", "pullback.dev/request-repeated"])
    assert plan_limit(canary, NextHold(None), TrafficLimit(), 20.0, NOW).annotations == removed


def test_a_hold_lasts_by_the_clock_of_the_controller():
    written = {"time": "2030-01-01T00:00:00Z", "fieldsV1": {"f:status": {"f:conditions": {}}}}
    status = {"conditions": [{"lastUpdateTime": "2030-01-01T00:02:00Z"}]}
    lead = read_progress({"metadata": {"managedFields": [written]}, "status": status}, has_own_pause=False).clock_lead
    assert plan((20, TIMED), Cause.SUSPICION, index=1, paused_at=ago(-120), clock_lead=lead).step.paused_at == ago(-810)


def test_the_retry_after_a_rollback_skips_no_step():
    aborted = {"phase": CanaryPhase.FAILED, "abort_requested": True}
    canary = samples.canary(controller=Controller.ARGO, held_at=HeldAt("rev2/", 1, 3), **aborted)
    limit = TrafficLimit((Restriction(Cause.ROLLBACK, "rev2", "", ""),))
    assert plan_limit(canary, NextHold(None), limit, 0.0, NOW).annotations == {"pullback.dev/held-at": None}
