"""Finds the quickest queries for Argo Rollouts alone that abort few healthy releases with passing trouble.

Until its abort, a release does not depend on the queries. So each release runs once without an abort, and every
setting is judged on the answers that Prometheus would have given. The search tries all combinations of the values.
"""

import argparse
import dataclasses
import functools
import itertools
import math
from typing import NamedTuple

from tests.bench import peers
from tests.bench.scoreboard import models
from tests.bench.scoreboard.peer import ArgoAlone, Queries
from tests.bench.scoreboard.simulation import Simulation

SERVICE = models.SERVICES[0]
"""It has the traffic and the steps of the service on the cluster."""
FAULTS = [
    fault
    for fault in models.FAULTS
    if fault.__name__ in {"fifth_fails", "all_fail", "resets", "all_hang", "much_slower"}
]
"""Those that the cluster has too."""
WINDOWS = (1, 2, 3, 5, 10, 15, 20, 30, 60)
EXCESSES = (*range(1, 21), 25, 30, 40, 50, 60, 80)
SLOW_SECONDS = (0.5, 1, 1.5, 2, 2.25, 2.5, 2.75)
FAILED_CHECKS = (*range(1, 21), 25, 30)
DELAYS = (0, 5, 10, 15, 20, 25, 30, 35)
_ROUTE_CHECKS = 2
"""The canary keeps its traffic for this many checks after the abort."""


class Check(NamedTuple):
    """The answers of one second, and the requests that the event has harmed until then."""

    at: float
    excess_failures: dict[int, float]
    excess_seconds: float
    harmed: int


class Patience(NamedTuple):
    """Of one query. ``aborts`` has, for each release, the number of the check that aborts it."""

    fields: dict
    aborts: tuple[float, ...]


def record(event, seed):
    simulation, checks, queries = Simulation(SERVICE, event, seed), [], Queries(max(WINDOWS))

    class Watching(ArgoAlone):
        def add(self, sample, now):
            queries.add(sample, now)

        def _check(self, now):
            failures = {window: queries.count_excess_failures(now, window) for window in WINDOWS}
            checks.append(Check(now, failures, queries.measure_excess_seconds(now), simulation.harmed))
            return ""

    simulation.release(can_cut=False, build_controller=Watching)
    return checks


def try_patiences(releases, has_failed):
    """Yields the delay, the number of failed checks, and the aborts."""
    failed = [[number for number, check in enumerate(checks) if has_failed(check)] for checks in releases]
    for delay in DELAYS:
        counted = [
            [number for number in numbers if checks[number].at >= delay]
            for numbers, checks in zip(failed, releases, strict=True)
        ]
        for count in FAILED_CHECKS:
            yield delay, count, tuple(numbers[count - 1] if len(numbers) >= count else math.inf for numbers in counted)


def list_error_queries(releases):
    for window, excess in itertools.product(WINDOWS, EXCESSES):
        has_failed = functools.partial(_has_too_many_failures, window=window, excess=excess)
        for delay, count, aborts in try_patiences(releases, has_failed):
            yield Patience({"window": window, "excess": excess, "delay": delay, "failed_checks": count}, aborts)


def _has_too_many_failures(check, window, excess):
    return check.excess_failures[window] > excess - 1


def list_latency_queries(releases):
    for seconds in SLOW_SECONDS:
        for delay, count, aborts in try_patiences(releases, lambda check, limit=seconds: check.excess_seconds > limit):
            yield Patience({"slow_seconds": seconds, "slow_delay": delay, "slow_checks": count}, aborts)


def search(seeds, most_aborts):
    """The setting that stops every fault with the fewest harmed requests, these requests, and its wrong aborts."""
    passing = [record(event, seed) for event in models.PASSING for seed in seeds]
    faulty = [record(event, seed) for event in FAULTS for seed in seeds]

    def keep_tolerant(queries):
        """Maps the passing releases that a query aborts, and its aborts of the faulty ones, to its fields."""
        kept = {}
        for fields, aborts in queries:
            wrong = frozenset(place for place, abort in enumerate(aborts[: len(passing)]) if abort < math.inf)
            if len(wrong) <= most_aborts:
                kept.setdefault((wrong, aborts[len(passing) :]), fields)
        return kept

    def count_harmed(aborts):
        if math.inf in aborts:
            return math.inf
        return sum(
            checks[min(abort + _ROUTE_CHECKS, len(checks) - 1)].harmed
            for checks, abort in zip(faulty, aborts, strict=True)
        )

    releases = [*passing, *faulty]
    for_errors, for_latency = keep_tolerant(list_error_queries(releases)), keep_tolerant(list_latency_queries(releases))
    results = (
        (
            count_harmed(list(map(min, by_errors, by_latency, strict=True))),
            len(wrong | slow),
            error_fields | latency_fields,
        )
        for (wrong, by_errors), error_fields in for_errors.items()
        for (slow, by_latency), latency_fields in for_latency.items()
        if len(wrong | slow) <= most_aborts
    )
    harmed, wrong_aborts, fields = min(results, key=lambda result: result[:2])
    return dataclasses.replace(peers.SETTINGS["argo-fastest"], **fields), harmed / len(seeds), wrong_aborts


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, default=5, help="releases of each kind")
    parser.add_argument("--aborts", type=int, default=5, help="the most healthy releases that the queries may abort")
    given = parser.parse_args()
    setting, harmed, wrong_aborts = search(range(given.seeds), given.aborts)
    print(setting)
    print(f"{wrong_aborts} of {given.seeds * len(models.PASSING)} healthy releases are aborted.")
    print(f"The {len(FAULTS)} faults together harm {harmed:.0f} requests.")


if __name__ == "__main__":
    main()
