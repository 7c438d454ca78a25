"""Failed requests and seconds until 0% on a real cluster: Pullback beside Flagger alone and Argo Rollouts alone.

Measures the named columns, stores each as JSON, and prints the table of all stored columns.
"""

import argparse
import asyncio
import dataclasses
import json
import os
import sys
from pathlib import Path

from tests.bench import peers
from tests.bench.harm_table import TITLES, table
from tests.cluster.runner import prepared
from tests.cluster.scenarios import FAULTS, HEALTHY, Scenario
from tests.cluster.target import ClusterError, named_target

ATTEMPTS = 3
CONTROLS = (*HEALTHY, "cold-cache")


def report(text):
    print(text, file=sys.stderr, flush=True)


async def release(runner, scenario, controller_type):
    """Repeat only a release that did not start, or whose machine was overloaded."""
    for _ in range(ATTEMPTS):
        outcome = await runner.run(scenario, controller_type=controller_type, past_promotion=True)
        if not isinstance(outcome, Exception) and not outcome.overloaded and (outcome.of_canary or scenario.healthy):
            return {
                "failed": len(outcome.failures),
                "requests": len(outcome.answers),
                "seconds_to_zero": outcome.seconds_to_zero,
                "promoted": outcome.promoted,
                "course": str(outcome),
            }
    raise ClusterError(f"{scenario} has no valid run in {ATTEMPTS} attempts")


async def releases(runner, behaviors, controller, controller_type, repeats):
    def repeated(behavior):
        return asyncio.gather(
            *(release(runner, Scenario(behavior, controller), controller_type) for _ in range(repeats))
        )

    return dict(zip(behaviors, await asyncio.gather(*map(repeated, behaviors)), strict=True))


async def store_column(runner, column, options):
    if setting := peers.SETTINGS.get(column):
        controller, described = column.partition("-")[0], dataclasses.asdict(setting)
        controller_type = peers.controller_type(controller, setting, os.environ["CLUSTER_PROMETHEUS"])
    else:
        controller, described, controller_type = column.partition("-")[2], {"image": runner.target.image}, None
    controls, faults = await asyncio.gather(
        *(releases(runner, one, controller, controller_type, options.repeats) for one in (CONTROLS, FAULTS))
    )
    result = {"setting": described, "controls": controls, "faults": faults}
    options.results.mkdir(parents=True, exist_ok=True)
    (options.results / f"{column}.json").write_text(json.dumps(result, indent=1) + "\n", "utf-8")


async def measure(options):
    target = named_target()
    if set(options.columns) & set(peers.SETTINGS) and not os.environ.get("CLUSTER_PROMETHEUS"):
        raise ClusterError("Set CLUSTER_PROMETHEUS to the URL within the cluster of a Prometheus that scrapes Traefik.")
    for with_pullback in (True, False):
        if columns := [column for column in options.columns if (column not in peers.SETTINGS) == with_pullback]:
            async with prepared(target, report, with_pullback=with_pullback) as runner:
                await asyncio.gather(*(store_column(runner, column, options) for column in columns))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--columns", nargs="*", choices=TITLES, default=list(TITLES), help="none: only print the table")
    parser.add_argument("--repeats", type=int, choices=range(1, 11), default=1, help="releases per fault")
    parser.add_argument("--results", type=Path, default=Path("bench-results/harm"), help="directory of the JSON files")
    options = parser.parse_args()
    if options.columns:
        try:
            asyncio.run(measure(options))
        except ClusterError as error:
            sys.exit(str(error))
    paths = [options.results / f"{column}.json" for column in TITLES]
    columns = {path.stem: json.loads(path.read_text("utf-8")) for path in paths if path.exists()}
    print(table(columns), end="\n\n")
    for name, column in columns.items():
        print(f"- {TITLES[name]}: {', '.join(f'{key} {value}' for key, value in column['setting'].items())}")


if __name__ == "__main__":
    main()
