"""Runs the chosen releases, and prints a line for each wrong outcome and a table of all."""

import collections
import concurrent.futures
import functools
import re
from collections.abc import Iterable
from typing import NamedTuple

from tests.bench.scoreboard.hours import contract, release, twin
from tests.bench.scoreboard.hours.scenarios import BAD_MOMENTS, Scenario

_COLUMNS = (
    "Cause",
    "Releases",
    "Wrong",
    "Stated limits",
    "Rolled back",
    "Failed requests",
    "The same without Pullback",
    "Failed requests with the check",
    "The same without Pullback",
    "Outages without an end, with the check",
    "The same without Pullback",
)


class Result(NamedTuple):
    """``breach`` says what went wrong, and ``limit`` names the stated limit that explains it."""

    end: str
    ended_at: float
    failures: twin.Failures
    breach: str
    limit: str

    @property
    def is_wrong(self) -> bool:
        return bool(self.breach) and not self.limit


def judge(scenario: Scenario, interval: float = release.INTERVAL, *, has_calm_pace: bool = False) -> Result:
    """By the contract, which Pullback must keep without a check, and by the twins.

    No limit excuses a late answer to an outage.
    """
    outcome, checked = release.run_both(scenario, interval, has_calm_pace=has_calm_pace)
    failures, breach, limit = twin.compare(scenario, outcome, checked), contract.find_breach(scenario, outcome), ""
    if failures.is_less_safe and not breach:
        breach, limit = f"is less safe than its twin: {outcome.evidence}", twin.name_limit(scenario, outcome)
    elif scenario.cause == BAD_MOMENTS and scenario.is_behind_one_counter and not failures.is_less_safe:
        limit = "repeated trouble behind one counter" if outcome.end == contract.ROLLED_BACK else ""
    return Result(outcome.end, outcome.ended_at, failures, breach, limit)


def report(scenarios: Iterable[Scenario], *, only: str, interval: float, jobs: int, tells_all: bool) -> int:
    """Returns the number of wrong outcomes."""
    chosen = [scenario for scenario in scenarios if re.search(only, scenario.title)]
    by_cause: dict[str, list[Result]] = collections.defaultdict(list)
    with concurrent.futures.ProcessPoolExecutor(jobs) as pool:
        results = pool.map(functools.partial(judge, interval=interval), chosen)
        for scenario, result in zip(chosen, results, strict=True):
            by_cause[scenario.cause].append(result)
            story = f"{scenario}: {result.end} at {result.ended_at:.0f} s, {result.failures}"
            if result.limit:
                print(f"- Limit, {result.limit}: {story}", flush=True)
            elif result.breach:
                print(f"- Wrong: {story}: {result.breach}", flush=True)
            elif tells_all:
                print(f"- Right: {story}", flush=True)
    print(f"\n| {' | '.join(_COLUMNS)} |\n{'| --- ' * len(_COLUMNS)}|")
    for cause, group in by_cause.items():
        rows = (
            (result.is_wrong, bool(result.limit), result.end == contract.ROLLED_BACK, *result.failures)
            for result in group
        )
        sums = (str(sum(column)) for column in zip(*rows, strict=True))
        print(f"| {cause} | {len(group)} | {' | '.join(sums)} |")
    return sum(result.is_wrong for group in by_cause.values() for result in group)
