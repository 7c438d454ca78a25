"""Every row of the table that decides what an outage means for a release."""

import pytest

from daemon.detection.policy.whole_service.blame import ROWS, Case, Effect, decide
from daemon.model.release_memory import OUTAGE_SECONDS, Outage
from tests.support.builders import samples

REAL = {"is_real": True, "is_against_canary": True}
PROMPTED = {"is_prompted": True, "is_against_canary": True}
ALONE = {"is_explained": True, "is_lasting": True}

# The facts, the seconds from which the row applies, its effect, and the effect just before that time.
CASES = {
    "fix": ({**REAL, "is_fix": True}, 0, Effect.TOLERATE, None),
    "resumed": ({**REAL, "is_overruled": True}, 0, Effect.ACCEPT, None),
    "only stable": ({"is_real": True, "is_canary_well": True}, 10, Effect.PAGE, Effect.HOLD),
    "probably only stable": ({"is_real": True, "seems_canary_well": True}, 90, Effect.PAGE, Effect.HOLD),
    "few requests": ({}, 300, Effect.TOLERATE, Effect.HOLD),
    "stable cannot serve": ({**REAL, **PROMPTED, "can_stable_serve": False, "can_strike": True}, 0, Effect.HOLD, None),
    "bound": (REAL, 90, Effect.ROLLBACK, Effect.HOLD),
    "back at once": ({**PROMPTED, "has_come_back": True, "can_strike": True}, 10, Effect.ROLLBACK, Effect.HOLD),
    "follows a weight": ({**PROMPTED, "can_strike": True}, 10, Effect.STRIKE, Effect.HOLD),
    "canary alone": ({**ALONE, "can_be_warm_up": True, "can_strike": True}, 2, Effect.STRIKE, Effect.HOLD),
    "canary alone, without 0%": (ALONE, 0, Effect.ROLLBACK, None),
    "cannot tell": ({"is_real": True, "has_one_counter": True}, 90, Effect.TOLERATE, Effect.HOLD),
    "any other": (PROMPTED, 0, Effect.HOLD, None),
}


@pytest.mark.parametrize("situation", [row.situation for row in ROWS])
def test_a_row_applies_from_its_time_on(situation):
    facts, seconds, effect, effect_before = CASES[situation]
    row = decide(Case(seconds, **facts))
    assert (row.situation, row.effect) == (situation, effect)
    if seconds:
        assert decide(Case(seconds - 0.1, **facts)).effect is effect_before


def test_an_outage_is_held_although_the_clock_of_a_new_leader_is_behind_its_start():
    outage = Outage(since=samples.after(100), harmed_at=samples.after(40))
    assert decide(Case(outage.seconds, **REAL)).effect is Effect.HOLD


def list_cases(seconds, **fixed):
    """Every combination of the other facts."""
    free = [name for name in Case._fields[1:] if name not in fixed]
    for bits in range(2 ** len(free)):
        yield Case(seconds, **fixed, **{name: bool(bits >> place & 1) for place, name in enumerate(free)})


def test_only_the_exceptions_outlast_the_bound():
    exceptions = ("is_fix", "is_overruled", "is_canary_well", "seems_canary_well")
    cases = list_cases(OUTAGE_SECONDS, **REAL, can_stable_serve=True, **dict.fromkeys(exceptions, False))
    assert {decide(case).effect for case in cases} == {Effect.ROLLBACK}


def test_no_outage_takes_traffic_while_stable_cannot_serve():
    effects = {decide(case).effect for case in list_cases(3600, can_stable_serve=False)}
    assert not effects & {Effect.STRIKE, Effect.ROLLBACK}


def test_time_alone_turns_no_weak_evidence_into_a_rollback():
    without_proof = dict.fromkeys(("is_real", "has_come_back", "is_explained"), False)
    assert Effect.ROLLBACK not in {decide(case).effect for case in list_cases(3600, **without_proof)}


def test_no_outage_takes_traffic_without_evidence_against_the_canary():
    cases = list_cases(3600, is_against_canary=False, is_prompted=False, is_explained=False)
    assert not {decide(case).effect for case in cases} & {Effect.STRIKE, Effect.ROLLBACK}
