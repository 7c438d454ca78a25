"""A small part of ``python -m tests.bench.scoreboard --hours``, whose method is in ``tests/bench/README.md``."""

import pytest

from tests.bench.scoreboard.hours import contract, release, scenarios, traffic
from tests.bench.scoreboard.hours.contract import PROMOTED, ROLLED_BACK, RUNNING, Outcome

# These need little CPU time, and have each cause, mix, source of counters and controller.
SCENARIOS = [scenarios.generate(seed) for seed in (2, 7, 12, 24, 25, 29, 51, 67, 73, 74, 76, 78, 85, 90)]


@pytest.mark.slow
@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario.title.replace(" ", "_"))
def test_an_outage_ends_within_its_bound_and_a_release_without_harm_ships(scenario):
    breach = contract.find_breach(scenario, release.run(scenario))
    assert not breach, f"{scenario}: {breach}"


def test_the_seeds_have_each_cause_mix_source_and_controller():
    assert {scenario.cause for scenario in SCENARIOS} == set(scenarios.CAUSES)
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
