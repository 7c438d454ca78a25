"""A small part of ``python -m tests.bench.scoreboard --hours --minutes``. See ``tests/bench/README.md``."""

import pytest

from tests.bench.scoreboard.hours import contract, incidents, report, scenarios, traffic, twin
from tests.bench.scoreboard.hours.contract import PROMOTED, ROLLED_BACK, RUNNING, Outcome
from tests.support.seeds import nightly

# These need little CPU time, and have each cause, mix, source of counters and controller.
SCENARIOS = [scenarios.generate(seed) for seed in (2, 7, 12, 24, 25, 29, 51, 67, 73, 74, 76, 78, 85, 90)]
INCIDENTS = [incidents.generate(seed) for seed in (1, 8, 10, 12, 15, 21, 22, 46, 86)]
SECOND_FAULT = incidents.generate(3)


@pytest.mark.slow
@pytest.mark.parametrize("scenario", SCENARIOS + INCIDENTS, ids=lambda scenario: scenario.title.replace(" ", "_"))
@pytest.mark.parametrize("pace", ["calm", *nightly("even")])
def test_a_release_keeps_the_contract_and_is_as_safe_as_its_twin(scenario, pace):
    result = report.judge(scenario, has_calm_pace=pace == "calm")
    assert not result.breach, f"{scenario}: {result.failures}: {result.breach}"


@pytest.mark.slow
def test_two_bad_moments_minutes_apart_are_no_long_outage():
    """Between them, a rare endpoint gets too few requests to show that it has recovered."""
    result = report.judge(incidents.generate(7013)._replace(retries=0))
    assert (result.end, result.breach) == (PROMOTED, "")


@pytest.mark.slow
def test_a_second_commit_with_the_same_fault_ships_unless_the_controller_has_a_check():
    result = report.judge(SECOND_FAULT)
    assert (result.end, result.breach, result.failures.never_ends) == (PROMOTED, "", False)


def test_doing_nothing_is_less_safe_than_the_check_of_the_twin():
    idle = twin.release_alone(SECOND_FAULT, until=3000, has_check=False)
    failures = twin.compare(SECOND_FAULT, idle, idle)
    assert (failures.is_less_safe, failures.never_ends, failures.never_ends_checked) == (True, True, False)


@pytest.mark.slow
def test_the_twin_counts_the_failures_after_a_wrong_rollback():
    migration = incidents.generate(8)
    rolled_back = Outcome([every(1, seconds=1800)], end=ROLLED_BACK, ended_at=0)
    failures = twin.compare(migration, rolled_back, rolled_back)
    assert failures.is_less_safe
    assert failures.alone > 0


def test_the_seeds_have_each_cause_mix_source_and_controller():
    assert {scenario.cause for scenario in SCENARIOS} == set(scenarios.CAUSES)
    assert {scenario.cause for scenario in (*INCIDENTS, SECOND_FAULT)} == set(incidents.CAUSES)
    assert any(scenario.retries for scenario in INCIDENTS)
    assert any(scenario.older_trouble for scenario in INCIDENTS)
    assert {kind for scenario in SCENARIOS for kind in scenario.mix.kinds} == set(traffic.MIXES)
    assert {scenario.counters for scenario in SCENARIOS} == set(scenarios.COUNTERS)
    assert {scenario.controller for scenario in SCENARIOS} == {
        scenarios.FLAGGER,
        scenarios.ARGO,
        scenarios.STAGE_DRIVER,
    }


def every(pause, *, seconds, since=0):
    return list(range(since, since + seconds, pause))


@pytest.mark.parametrize(
    ("cause", "outcome", "breach"),
    [
        (scenarios.CANARY_PODS, Outcome([every(1, seconds=120)], end=ROLLED_BACK, ended_at=120), ""),
        (scenarios.CANARY_PODS, Outcome([every(1, seconds=121)], end=ROLLED_BACK, ended_at=121), "rollback by 120 s"),
        (scenarios.CANARY_PODS, Outcome([every(5, seconds=300)], end=ROLLED_BACK, ended_at=300), ""),
        (scenarios.CANARY_PODS, Outcome([every(5, seconds=301)], end=ROLLED_BACK, ended_at=301), "rollback by 300 s"),
        (scenarios.CANARY_PODS, Outcome(end=ROLLED_BACK, ended_at=10), "before any harm"),
        (scenarios.CANARY_REQUESTS, Outcome([every(1, seconds=80)], end=PROMOTED, ended_at=900), "has harmed 80"),
        (scenarios.LONG_DEPENDENCY, Outcome([every(1, seconds=100)], end=PROMOTED, ended_at=900), "rollback by 120 s"),
        (scenarios.LONG_DEPENDENCY, Outcome([every(5, seconds=100)], end=PROMOTED, ended_at=900), ""),
        (
            scenarios.LONG_DEPENDENCY,
            Outcome([every(1, seconds=100)], every(1, seconds=300, since=-300), end=PROMOTED, ended_at=900),
            "",
        ),
        (scenarios.SHORT_DEPENDENCY, Outcome([every(1, seconds=60)], end=ROLLED_BACK, ended_at=50), "must ship"),
        (scenarios.NO_CAUSE, Outcome(end=RUNNING, ended_at=9000), "must ship"),
        (scenarios.NO_CAUSE, Outcome(pages=[(5, "stable fails")], end=PROMOTED, ended_at=900), "pages at 5 s"),
    ],
)
def test_the_contract_judges_by_what_clients_got(cause, outcome, breach):
    found = contract.find_breach(SCENARIOS[0]._replace(cause=cause), outcome)
    assert breach in found
    assert bool(found) == bool(breach)
