"""Prints each release beside the same one under a plain alert."""

import concurrent.futures
import re

from tests.bench.scoreboard.busy.cases import APP, BAKE, WEIGHTS, Result, list_cases
from tests.bench.scoreboard.busy.release import Release
from tests.bench.scoreboard.busy.traffic import Traffic

_LATE_SECONDS, _BAKE_PAGE_SECONDS = 600, 90


def run_alert(case):
    """Without the detection: over 0.5% of 5xx on the new version in five minutes, for two minutes."""
    traffic, seen, checks, planned = Traffic(case), [(0, 0)], 0, len(WEIGHTS) * case.step
    traffic.at, traffic.has_canary = dict.fromkeys(case.services, 0), True
    for now in range(30, planned + BAKE + 1, 30):
        traffic.weight = (*WEIGHTS, 100)[min(len(WEIGHTS), (now - 1) // case.step)]
        for service in case.services:
            traffic.serve(service, now)
        counted = traffic.count(f"{APP}-canary")
        seen = [*seen[-10:], (counted.requests, counted.failed)]
        checks = checks + 1 if seen[-1][1] - seen[0][1] > 0.005 * (seen[-1][0] - seen[0][0]) else 0
        if checks > 4:
            return Result("rolled back" if now <= planned else "paged", now, traffic.harmed)
    return Result("promoted", planned, traffic.harmed)


def is_right(case, result, alert):
    if case.right == "held":
        return bool(result.pages) and result.end != "promoted"
    if case.right == "stopped":
        is_large = alert.end != "promoted" and any(event.errors > 0.049 for event in case.events)
        is_in_time = result.at <= case.events[0].start + case.step
        return result.end == "rolled back" and is_in_time and not (is_large and result.harmed > alert.harmed)
    if case.right == "paged":
        paged_at, _ = result.pages.get("bake", (None, ""))
        return paged_at is not None and paged_at <= case.events[0].start + _BAKE_PAGE_SECONDS
    # A Rollout repeats its timed pauses after a strike.
    is_in_time = result.late <= _LATE_SECONDS or (case.controller == "argo" and result.strikes > 0)
    return result.end == "promoted" and not result.pages and is_in_time


def run(case):
    return Release(case).result, run_alert(case)


def _describe(result):
    pages = "".join(f", a page at {at:.0f} s" for at, _ in result.pages.values())
    strikes = ", with a strike" if result.strikes else ""
    return f"{result.end} at {result.at:.0f} s, {result.harmed:,.0f} harmed{strikes}{pages}"


def report(*, only, seed, jobs):
    """Returns the number of wrong outcomes."""
    chosen, wrong = [case._replace(seed=seed) for case in list_cases() if re.search(only, str(case))], 0
    print("| Release | Pullback | An alert at 0.5% | Right |\n| --- | --- | --- | --- |")
    with concurrent.futures.ProcessPoolExecutor(jobs) as pool:
        for case, (result, alert) in zip(chosen, pool.map(run, chosen), strict=True):
            has_ended_right = is_right(case, result, alert)
            wrong += not has_ended_right
            judgement = "yes" if has_ended_right else f"no: {result.text}"
            print(f"| {case} | {_describe(result)} | {_describe(alert)} | {judgement} |", flush=True)
    return wrong
