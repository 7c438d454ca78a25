"""Compares a release with the same release under the controller alone. It knows no rule of the detection.

There are two pairs of twins. In one, the controller has Flagger's usual check of the success rate, so it stops a bad
version, but also a fix during an outage. In the other, it has no check, so it ships every way out at once. Pullback
must be as safe as its twin in both pairs. Nobody answers a page.
"""

from typing import NamedTuple

from tests.bench.scoreboard.hours import scenarios
from tests.bench.scoreboard.hours.contract import PROMOTED, ROLLED_BACK, RUNNING, Outcome
from tests.bench.scoreboard.hours.scenarios import Scenario
from tests.bench.scoreboard.hours.service import Service

AFTERMATH_SECONDS = 1800
_TIMES, _FEW_DOZEN = 1.5, 48
CHECK_SECONDS, _MIN_SUCCESS_RATE, _THRESHOLD = 60, 0.99, 5
_LAST_SECONDS = 300
"""An outage never ends if it still harms requests in this time before the count ends."""


class Failures(NamedTuple):
    """The requests that a fault has harmed, from the first pod until half an hour after the later end."""

    protected: int
    alone: int
    protected_checked: int
    checked: int
    never_ends: bool
    """With Pullback and the check."""
    never_ends_checked: bool

    @property
    def is_less_safe(self) -> bool:
        pairs = (self.protected, self.alone), (self.protected_checked, self.checked)
        return any(with_pullback > _TIMES * without + _FEW_DOZEN for with_pullback, without in pairs)

    def __str__(self) -> str:
        checked = f"{self.protected_checked}{' and no end' if self.never_ends else ''} against {self.checked}"
        return f"{self.protected} failed requests against {self.alone} without Pullback; with the check, {checked}"


class Check:
    """Flagger's check of the success rate, for one commit."""

    def __init__(self, service: Service) -> None:
        self._service = service
        self.failures = 0

    def passes(self, now: float) -> bool:
        has_passed = self._service.take_success_rate(now) >= _MIN_SUCCESS_RATE
        self.failures += not has_passed
        return has_passed

    @property
    def ends_release(self) -> bool:
        return self.failures >= _THRESHOLD


def find_horizon(scenario: Scenario, outcome: Outcome) -> float:
    return max(outcome.ended_at, scenario.last_start + scenario.planned_seconds) + AFTERMATH_SECONDS


def compare(scenario: Scenario, protected: Outcome, protected_checked: Outcome) -> Failures:
    if scenario.cause == scenarios.NO_CAUSE:  # only a fault harms requests, so the twins have nothing to count
        return Failures(
            len(protected.harmed), 0, len(protected_checked.harmed), 0, never_ends=False, never_ends_checked=False
        )
    alone = release_alone(scenario, find_horizon(scenario, protected), has_check=False)
    horizon = find_horizon(scenario, protected_checked)
    checked = release_alone(scenario, horizon, has_check=True)

    def count(outcome: Outcome, since: float = -scenario.pod_lead) -> int:
        return sum(at >= since for at in outcome.harmed)

    return Failures(
        protected=count(protected),
        alone=count(alone),
        protected_checked=count(protected_checked),
        checked=count(checked),
        never_ends=count(protected_checked, horizon - _LAST_SECONDS) > 0,
        never_ends_checked=count(checked, horizon - _LAST_SECONDS) > 0,
    )


def release_alone(scenario: Scenario, until: float, *, has_check: bool) -> Outcome:
    outcome = Outcome()
    service = Service(scenario, outcome, since=-scenarios.PAST_SECONDS - scenario.pod_lead)
    service.is_read = False
    end, ended_at = _analyze(scenario, service, 0, scenario.second_commit_at, has_check=has_check)
    if end == RUNNING:
        end, ended_at = _analyze(scenario, service, scenario.last_start, until, has_check=has_check)
    outcome.end, outcome.ended_at = end, ended_at
    service.serve(until)
    return outcome


def _analyze(
    scenario: Scenario, service: Service, now: float, replaced_at: float, *, has_check: bool
) -> tuple[str, float]:
    """The end of one commit's release, and its time. As under Flagger, a failed check delays the next step."""
    check = Check(service)
    for weight in scenario.weights:
        service.route(weight, now)
        passed_seconds = 0
        while passed_seconds < scenario.step_seconds:
            now += CHECK_SECONDS
            if now >= replaced_at:
                service.route(0, replaced_at)
                service.take_success_rate(replaced_at)  # these requests do not count for the next commit
                return RUNNING, replaced_at
            if not has_check or check.passes(now):
                passed_seconds += CHECK_SECONDS
            if check.ends_release:
                service.roll_back(now)
                return ROLLED_BACK, now
    service.promote(now)
    return PROMOTED, now


def name_limit(scenario: Scenario, outcome: Outcome) -> str:
    """The entry of ``outages.md`` by which this release can be less safe than its twin. Empty if there is none."""
    is_only_stable = scenario.cause in {scenarios.MIGRATION, scenarios.CAPACITY} and scenario.is_behind_one_counter
    if is_only_stable and outcome.end == ROLLED_BACK:
        return "stable fails after the first weight behind one counter"
    if not outcome.pages:
        return ""
    if scenario.cause == scenarios.CANARY_PODS and scenario.is_behind_one_counter and scenario.faults[0].start < 0:
        return "harmful pods behind one counter"
    return ""
