"""The present stage and its soak time."""

import itertools

import pytest
from hypothesis import given
from hypothesis import strategies as st

from daemon.model.gate import ACCEPTANCE_GATES, CheckState, GateProfile, Stage
from daemon.model.revision import DETECTION_GATE, CheckRecord, GateRecord
from daemon.model.verdict import CanaryVerdict, Strike, VerdictState
from daemon.release.gates.policy import stages
from daemon.release.history.policy import revision_updates
from tests.support.builders import revision_samples, samples
from tests.support.builders.revision_samples import STAGES

LATER = 10_000.0

SOAKS: dict[str, tuple[list[tuple[float, float]], float, tuple[float, float] | None]] = {
    "the weight of a stage": ([(0, 0), (5, 900)], 5, (5, 900)),
    "a weight between two stages": ([(0, 0), (5, 900), (15, 1000)], 15, (5, 900)),
    "several weights within one stage": ([(5, 0), (10, 60), (15, 120), (20, 180)], 20, (5, 0)),
    "after an interruption at 0%": ([(25, 0), (0, 600), (25, 660)], 25, (25, 660)),
    "after a higher stage": ([(25, 0), (50, 600), (25, 660)], 25, (25, 660)),
    "after a higher weight of the same stage": ([(25, 0), (40, 600), (25, 660)], 25, (25, 0)),
    "above the last stage": ([(50, 0), (90, 60)], 90, (50, 0)),
    "a rounded weight above a stage": ([(5.004, 900)], 5, (5, 900)),
    "a rounded weight below a stage": ([(4.995, 900)], 4.995, (5, 900)),
    "a weight that is not recorded yet": ([(0, 0)], 5, None),
    "no recorded weights": ([], 5, None),
}  # fmt: skip


@pytest.mark.parametrize("case", SOAKS)
def test_the_soak_starts_when_the_stage_is_entered(case: str) -> None:
    weights, weight, expected = SOAKS[case]
    soak = stages.find_soak(STAGES, revision_samples.weights(*weights), weight, samples.after(LATER))
    if expected is None:
        assert soak is None
        return
    assert soak is not None
    stage, since = expected
    assert (soak.stage.weight, soak.since, soak.lasted) == (stage, samples.after(since), LATER - since)


def test_below_the_first_stage_there_is_no_soak() -> None:
    two_stages = (Stage(25, 600), Stage(50, 600))
    assert stages.find_stage(two_stages, 5) is None
    assert stages.find_soak(two_stages, revision_samples.weights((5, 0)), 5, samples.after(60)) is None
    assert stages.find_stage((), 5) is None


def test_soak_times_are_never_negative() -> None:
    weights = revision_samples.weights((5, 900))
    cases = {899: (0.0, 1800.0), 900: (0.0, 1800.0), 2699: (1799.0, 1.0), 2700: (1800.0, 0.0), 9900: (9000.0, 0.0)}
    for at, expected in cases.items():
        soak = stages.find_soak(STAGES, weights, 5, samples.after(at))
        assert soak is not None
        assert (soak.lasted, soak.left) == expected


@pytest.mark.parametrize(
    ("steps", "weight", "expected"),
    [
        ((5, 25, 50), 0, 5),
        ((5, 25, 50), 5, 25),
        ((5, 25, 50), 5.004, 25),
        ((5, 25, 50), 50, 100),
        ((5, 25, 50), 10, 100),
        ((5, 25, 50), 0.004, 5),
        ((5, 25, 50), 100, 100),
        ((), 0, 100),
    ],
)
def test_the_next_weight_of_the_controller(steps: tuple[float, ...], weight: float, expected: float) -> None:
    assert stages.next_step_weight(steps, weight) == expected


WEIGHTS: st.SearchStrategy[float] = st.sampled_from([0.0, 5.0, 10.0, 25.0, 30.0, 50.0, 100.0])


def with_start_times(weights: list[tuple[float, int]]) -> list[tuple[float, float]]:
    """Convert durations of weights to their start times."""
    begins = itertools.accumulate((lasted for _, lasted in weights), initial=0)
    return [(weight, at) for (weight, _), at in zip(weights, begins, strict=False)]


histories = st.lists(st.tuples(WEIGHTS, st.integers(1, 900)), min_size=1, max_size=12).map(with_start_times)


@given(histories, st.integers(0, 5000))
def test_the_soak_contains_only_time_in_its_stage(weights: list[tuple[float, float]], elapsed: int) -> None:
    now, weight = samples.after(weights[-1][1] + elapsed), weights[-1][0]
    soak = stages.find_soak(STAGES, revision_samples.weights(*weights), weight, now)
    assert soak is not None
    within = [one for one in weights if samples.after(one[1]) >= soak.since]
    assert {stages.find_stage(STAGES, one[0]) for one in within} == {soak.stage}
    before = weights[: -len(within)]
    assert not before or stages.find_stage(STAGES, before[-1][0]) != soak.stage
    assert soak.lasted == pytest.approx((now - soak.since).total_seconds())
    assert soak.left == max(0.0, soak.stage.soak - soak.lasted)


@given(histories, WEIGHTS, st.integers(0, 5000))
def test_another_weight_never_makes_a_soak_longer(
    weights: list[tuple[float, float]], other: float, elapsed: int
) -> None:
    now = samples.after(weights[-1][1] + elapsed)
    before = stages.find_soak(STAGES, revision_samples.weights(*weights), weights[-1][0], now)
    interrupted = [*weights, (other, weights[-1][1]), (weights[-1][0], weights[-1][1])]
    after = stages.find_soak(STAGES, revision_samples.weights(*interrupted), weights[-1][0], now)
    assert before is not None
    assert after is not None
    assert after.since >= before.since


@pytest.mark.parametrize(("accepted_at", "left"), [(None, 20), (95, 15), (60, 0)])
def test_the_stage_at_zero_begins_when_the_first_checks_have_passed(accepted_at, left):
    profile = GateProfile(confirm_rollout=("ci",), stages=(Stage(0, 20), Stage(5, 60)))
    gates = tuple(
        GateRecord(one, bool(accepted_at), "", "", samples.after(accepted_at or 0)) for one in ACCEPTANCE_GATES
    )
    record = revision_samples.record(weights=revision_samples.weights((0, 0)), gates=gates)
    assert stages.find_served_soak(samples.discovered(), profile, record, 0, samples.after(100)).left == left


@pytest.mark.parametrize(
    ("first_run", "again", "is_struck", "left"),
    [
        pytest.param([(5, 0), (25, 60), (50, 120)], 5, True, 0, id="passed"),
        pytest.param([(5, 0), (25, 60), (50, 120)], 25, True, 0, id="passed, too"),
        pytest.param([(5, 0), (25, 60), (50, 120)], 50, True, 50, id="the stage of the strike"),
        pytest.param([(5, 0), (25, 10), (50, 120)], 5, True, 50, id="skipped"),
        pytest.param([(5, 0), (25, 60), (50, 120)], 5, False, 50, id="lowered by a person"),
    ],
)
def test_after_a_strike_only_the_stages_that_have_passed_need_no_soak(first_run, again, is_struck, left):
    profile = GateProfile(stages=(Stage(5, 60), Stage(25, 60), Stage(50, 60)))
    verdict = CanaryVerdict(VerdictState.HEALTHY, strikes=(Strike(samples.after(200), "", 50),) * is_struck)
    record = revision_samples.record(
        weights=revision_samples.weights(*first_run, (0, 200), (again, 260)),
        checks=(CheckRecord(DETECTION_GATE, "requests", CheckState.UNDECIDED, "", samples.after(260), verdict),),
    )
    assert stages.find_served_soak(samples.canary(), profile, record, again, samples.after(270)).left == left


@pytest.mark.parametrize(("passes", "left"), [((), 20), ((95,), 15), ((60,), 0), ((60, 95), 0)])
def test_under_flagger_employees_get_their_whole_stage_after_the_first_pass(passes, left):
    profile = GateProfile(pre_rollout=("health",), stages=(Stage(0, 20), Stage(5, 60)))
    record = revision_samples.record(weights=revision_samples.weights((0, 0)))
    for second in passes:
        check = CheckRecord("pre-rollout", "health", CheckState.PASSED, "", samples.after(second))
        record = revision_updates._add_pending(record, revision_updates.PendingEntries(checks=(check,)))
    assert stages.find_served_soak(samples.canary(), profile, record, 0, samples.after(100)).left == left
