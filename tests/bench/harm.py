"""Failed requests and seconds until 0% on a real cluster: Pullback beside Flagger alone and Argo Rollouts alone.

Measures the named columns in turn, stores the releases of this run as JSON, and prints their table.
"""

import argparse
import asyncio
import contextlib
import dataclasses
import json
import os
import sys
from pathlib import Path

from tests.bench import peers
from tests.bench.harm_table import CONTROLS, TITLES, table
from tests.cluster.runner import prepared
from tests.cluster.scenarios import FAULTS, Scenario
from tests.cluster.target import ClusterError, named_target

ATTEMPTS = 3
COMPARED = ("pullback-flagger", "flagger-fastest", "pullback-argo", "argo-fastest", "argo-tolerant")
COMPARED += ("pullback-replicas", "replicas-fastest")
REPLICAS_WITHOUT_ROUTER = 3


def report(text):
    print(text, file=sys.stderr, flush=True)


def plan_releases(columns, repeats):
    """The round, behavior and column of each release, in the order in which they start.

    The speed of a machine drifts, so the columns of one fault follow each other. Each round begins with another column.
    """
    for round_number in range(repeats):
        first = round_number % len(columns)
        for behavior in FAULTS if round_number else (*CONTROLS, *FAULTS):
            for column in columns[first:] + columns[:first]:
                yield round_number, behavior, column


async def release(runner, behavior, column):
    """Repeat only a release that did not start, or whose machine was overloaded. None if no attempt was valid."""
    if setting := peers.SETTINGS.get(column):
        controller = column.partition("-")[0]
        controller_type = peers.controller_type(controller, setting, os.environ["CLUSTER_PROMETHEUS"])
    else:
        controller, controller_type = column.partition("-")[2], None
    scenario = Scenario(behavior, controller)
    if controller == "replicas":
        scenario = Scenario(behavior, controller, REPLICAS_WITHOUT_ROUTER, starts_slowly=True)
    for invalid_attempts in range(ATTEMPTS):
        outcome = await runner.run(scenario, controller_type=controller_type, past_promotion=True)
        if not isinstance(outcome, Exception) and not outcome.overloaded and (outcome.of_canary or scenario.healthy):
            return {
                "failed": len(outcome.failures),
                "requests": len(outcome.answers),
                "seconds_to_zero": outcome.seconds_to_zero,
                "promoted": outcome.promoted,
                "invalid_attempts": invalid_attempts,
                "course": str(outcome),
            }
    report(f"{column}: {scenario} has no valid run in {ATTEMPTS} attempts")
    return None


@contextlib.asynccontextmanager
async def runners_by_column(target, columns):
    """Pullback has no access to the namespace of the peers, so both can run at once."""
    async with prepared(target, report) as protected, prepared(target, report, with_pullback=False) as alone:
        alone.share_limits(protected)
        yield {column: alone if column in peers.SETTINGS else protected for column in columns}


async def measure(columns, repeats, path):
    target = named_target()
    if set(columns) & set(peers.SETTINGS) and not os.environ.get("CLUSTER_PROMETHEUS"):
        raise ClusterError("Set CLUSTER_PROMETHEUS to the URL within the cluster of a Prometheus that scrapes Traefik.")
    settings = {
        column: dataclasses.asdict(peers.SETTINGS[column]) if column in peers.SETTINGS else {"image": target.image}
        for column in columns
    }
    results = {"settings": settings, "repeats": repeats, "releases": []}
    async with runners_by_column(target, columns) as runners:

        async def store_release(round_number, behavior, column):
            if figures := await release(runners[column], behavior, column):
                results["releases"].append({"round": round_number, "behavior": behavior, "column": column, **figures})
            # A run takes long, so an interruption must not lose it.
            path.write_text(json.dumps(results, indent=1) + "\n", "utf-8")

        await asyncio.gather(*(store_release(*planned) for planned in plan_releases(columns, repeats)))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--columns", nargs="*", choices=TITLES, default=COMPARED, help="none: only print the table")
    parser.add_argument("--repeats", type=int, choices=range(1, 11), default=3, help="releases per fault")
    parser.add_argument("--results", type=Path, default=Path("bench-results/harm"), help="directory of releases.json")
    options = parser.parse_args()
    path = options.results / "releases.json"
    if options.columns:
        options.results.mkdir(parents=True, exist_ok=True)
        try:
            asyncio.run(measure(list(dict.fromkeys(options.columns)), options.repeats, path))
        except ClusterError as error:
            sys.exit(str(error))
    elif not path.exists():
        sys.exit(f"{path} does not exist. Name the columns to measure.")
    results = json.loads(path.read_text("utf-8"))
    columns, repeats, releases = list(results["settings"]), results["repeats"], results["releases"]
    print(table(columns, releases, repeats), end="\n\n")
    for column, setting in results["settings"].items():
        print(f"- {TITLES[column]}: {', '.join(f'{key} {value}' for key, value in setting.items())}")
    if missing := len(list(plan_releases(columns, repeats))) - len(releases):
        sys.exit(f"The table lacks {missing} of its releases. If the machine was overloaded, lower CLUSTER_RELEASES.")


if __name__ == "__main__":
    main()
