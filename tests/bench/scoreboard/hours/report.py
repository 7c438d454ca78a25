"""Runs the chosen releases, and prints a line for each wrong outcome and a table of all."""

import collections
import concurrent.futures
import functools
import re
from collections.abc import Iterable

from tests.bench.scoreboard.hours import contract, release
from tests.bench.scoreboard.hours.contract import Outcome
from tests.bench.scoreboard.hours.scenarios import Scenario


def report(scenarios: Iterable[Scenario], *, only: str, interval: float, jobs: int, tells_all: bool) -> int:
    """Returns the number of wrong outcomes."""
    chosen = [scenario for scenario in scenarios if re.search(only, scenario.title)]
    by_cause: dict[str, list[Outcome]] = collections.defaultdict(list)
    wrong = collections.Counter[str]()
    with concurrent.futures.ProcessPoolExecutor(jobs) as pool:
        outcomes = pool.map(functools.partial(release.run, interval=interval), chosen)
        for scenario, outcome in zip(chosen, outcomes, strict=True):
            by_cause[scenario.cause].append(outcome)
            if breach := contract.find_breach(scenario, outcome):
                wrong[scenario.cause] += 1
                print(f"- Wrong: {scenario}: {breach}", flush=True)
            elif tells_all:
                end = f"{outcome.end} at {outcome.ended_at:.0f} s, with {len(outcome.harmed)} harmed requests"
                print(f"- Right: {scenario}: {end}", flush=True)
    print("\n| Cause | Releases | Wrong | Rolled back | Harmed requests |\n| --- | --- | --- | --- | --- |")
    for cause, group in by_cause.items():
        rollbacks = sum(outcome.end == contract.ROLLED_BACK for outcome in group)
        harmed = sum(len(outcome.harmed) for outcome in group)
        print(f"| {cause} | {len(group)} | {wrong[cause]} | {rollbacks} | {harmed} |")
    return wrong.total()
