"""Runs each event on each service under the daemon's detection, and prints Markdown. It needs no cluster.

``--only 'llm all_fail' --by release`` shows single releases with their evidence.
``--without RULE`` shows what a rule of "Requests" in docs/reference/thresholds.md is good for.
``--busy``, ``--minutes``, ``--hours`` and ``--day`` run other releases instead, and exit with 1 if an outcome is wrong.
"""

import argparse
import collections
import concurrent.futures
import functools
import math
import re
import statistics
import sys

from tests.bench.scoreboard import rules
from tests.bench.scoreboard.busy import report as busy_report
from tests.bench.scoreboard.cases import list_cases, run, run_alone
from tests.bench.scoreboard.hours import incidents, release, scenarios
from tests.bench.scoreboard.hours.report import report


def _describe(kind, results):
    """The harmed requests are the geometric mean over the faults that were stopped."""
    ends = collections.Counter(result.end for result in results)
    stuck = "".join(f", {ends[end]} {end}" for end in ("stuck", "left to a person") if ends[end])
    if kind.startswith("fault"):
        harmed = [math.log1p(result.harmed) for result in results if result.end == "rolled back"]
        return f"{ends['promoted']} missed, {math.expm1(statistics.fmean(harmed or [0])):.0f} harmed{stuck}"
    late = statistics.fmean([result.late for result in results if result.end != "rolled back"] or [0])
    struck = sum(result.is_struck for result in results)
    return f"{ends['rolled back']} rolled back, {struck} struck, {late:.0f} s late{stuck}"


def _print_table(results, by):
    groups = collections.defaultdict(list)
    for case, result in results.items():
        strike = "strike at 0%" if case.can_cut else "strike at the first step"
        parts = {"event": case.event, "service": case.service, "release": f"{case.service} {case.event} {case.seed}"}
        groups[case.kind, parts.get(by), "" if case.kind == "healthy" and by != "release" else strike].append(result)
    print("| Releases | Number | Result |\n| --- | --- | --- |")
    for title, group in groups.items():
        evidence = f": {group[0].text}" if by == "release" and group[0].text else ""
        print(f"| {', '.join(filter(None, title))} | {len(group)} | {_describe(title[0], group)}{evidence} |")


def _run_long_releases(given):
    seeds = range(given.seed, given.seed + given.seeds)
    chosen = [incidents.generate(seed) for seed in seeds if given.minutes]
    chosen += [scenarios.generate(seed) for seed in seeds if given.hours]
    chosen += [scenarios.build_day()] if given.day else []
    return report(chosen, only=given.only, interval=given.interval, jobs=given.jobs, tells_all="release" in given.by)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, default=1, help="how many")
    parser.add_argument("--seed", type=int, default=0, help="the first one")
    parser.add_argument(
        "--only",
        default="",
        help="a pattern for 'KIND SERVICE EVENT', or with --hours for 'SEED CAUSE TRAFFIC COUNTERS CONTROLLER'",
    )
    parser.add_argument("--by", nargs="+", choices=["kind", "service", "event", "release"], default=["kind"])
    parser.add_argument("--jobs", type=int, default=2)
    parser.add_argument(
        "--alone",
        nargs="?",
        const="argo-fastest",
        choices=["argo-fastest", "argo-tolerant"],
        help="Argo Rollouts with these queries, without Pullback",
    )
    parser.add_argument("--without", choices=list(map(str, rules.OF_REQUESTS)), metavar="RULE", help="switch one off")
    parser.add_argument("--busy", action="store_true", help="200 to 20,000 requests per second, beside an alert")
    parser.add_argument("--minutes", action="store_true", help="one release with steps of a minute for each seed")
    parser.add_argument("--hours", action="store_true", help="one generated release of hours for each seed")
    parser.add_argument("--day", action="store_true", help="a healthy release of a day")
    parser.add_argument("--interval", type=float, default=release.INTERVAL, help="detection.interval of long releases")
    given = parser.parse_args()
    if given.without and (given.alone or given.busy or given.minutes or given.hours or given.day):
        parser.error("--without applies only to the releases of the scoreboard itself")
    if given.busy:
        sys.exit(1 if busy_report.report(only=given.only, seed=given.seed, jobs=given.jobs) else 0)
    if given.minutes or given.hours or given.day:
        sys.exit(1 if _run_long_releases(given) else 0)
    cases = (case for seed in range(given.seed, given.seed + given.seeds) for case in list_cases(seed))
    chosen = [case for case in cases if re.search(given.only, f"{case.kind} {case.service} {case.event}")]
    if given.alone:
        chosen = [case for case in chosen if case.kind == "healthy" or not case.can_cut]
    run_without = functools.partial(run, without=given.without)
    with concurrent.futures.ProcessPoolExecutor(given.jobs) as pool:
        release_case = functools.partial(run_alone, column=given.alone) if given.alone else run_without
        results = dict(zip(chosen, pool.map(release_case, chosen), strict=True))
    for by in given.by:
        _print_table(results, by)


if __name__ == "__main__":
    main()
