"""Compares a release with the same release under the controller alone. It knows no rule of the detection.

The controller has no check of its own, so it ships every way out at once. Nobody answers a page.
"""

import math
from typing import NamedTuple

from tests.bench.scoreboard.hours import scenarios
from tests.bench.scoreboard.hours.contract import Outcome
from tests.bench.scoreboard.hours.scenarios import Scenario
from tests.bench.scoreboard.hours.service import Service

AFTERMATH_SECONDS = 1800
_TIMES, _FEW_DOZEN = 1.5, 48


class Failures(NamedTuple):
    """The requests that a fault has harmed, from the first pod until half an hour after the later end."""

    protected: int
    alone: int

    @property
    def is_less_safe(self) -> bool:
        return self.protected > _TIMES * self.alone + _FEW_DOZEN

    def __str__(self) -> str:
        return f"{self.protected} failed requests, and {self.alone} with the controller alone"


def find_horizon(scenario: Scenario, outcome: Outcome) -> float:
    return max(outcome.ended_at, scenario.last_start + scenario.planned_seconds) + AFTERMATH_SECONDS


def compare(scenario: Scenario, protected: Outcome) -> Failures:
    alone = _release_alone(scenario, until=find_horizon(scenario, protected))
    return Failures(*(sum(at >= -scenario.pod_lead for at in outcome.harmed) for outcome in (protected, alone)))


def _release_alone(scenario: Scenario, until: float) -> Outcome:
    outcome = Outcome()
    service = Service(scenario, outcome, since=-scenarios.PAST_SECONDS - scenario.pod_lead)
    service.is_read = False
    steps = [(place * scenario.step_seconds, weight) for place, weight in enumerate(scenario.weights)]
    if math.isfinite(commit_at := scenario.second_commit_at):
        first_try = [(at, weight) for at, weight in steps if at < commit_at]
        steps = [*first_try, (commit_at, 0), *((scenario.last_start + at, weight) for at, weight in steps)]
    for at, weight in steps:
        service.route(weight, at)
    service.promote(scenario.last_start + scenario.planned_seconds)
    service.serve(until)
    return outcome


def name_limit(scenario: Scenario) -> str:
    """The entry of ``limits.md`` by which this release can be less safe than its twin. Empty if there is none."""
    if scenario.cause in {scenarios.MIGRATION, scenarios.CAPACITY} and scenario.is_behind_one_counter:
        return "only stable fails behind one counter"
    return ""
