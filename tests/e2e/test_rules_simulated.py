"""A small run of the simulation in tests/bench/rules_table.py."""

import dataclasses

import pytest

from tests.support.traffic import rule_simulation as simulation

pytestmark = [pytest.mark.e2e, pytest.mark.slow]


@pytest.mark.parametrize(
    ("name", "scrape"), [*((name, 15) for name in simulation.HEALTHY), ("shared outage", 30), ("shared outage", 60)]
)
def test_healthy_releases_cause_no_alert(name, scrape, alerting_binaries, tmp_path):
    rules, model = simulation.rules_for(tmp_path, scrape), simulation.HEALTHY[name]
    assert simulation.first_alerts(alerting_binaries.promtool, rules, tmp_path, model, scrape, range(8)) == [None] * 8


@pytest.mark.parametrize(("scrape", "limit"), [(15, 60), (30, 120)])
def test_5_percent_errors_alert_in_time_with_and_without_reads_of_metrics(scrape, limit, alerting_binaries, tmp_path):
    rules = simulation.rules_for(tmp_path, scrape)
    plain, with_reads = (
        simulation.first_alerts(alerting_binaries.promtool, rules, tmp_path, model, scrape, range(6))
        for model in (simulation.FAULTY, dataclasses.replace(simulation.FAULTY, own_reads=100))
    )
    assert plain == with_reads
    assert all(0 < seconds <= limit for seconds in plain)
