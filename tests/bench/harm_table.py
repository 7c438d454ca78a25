"""The Markdown table of the stored results of `tests.bench.harm`."""

import collections
import statistics

from tests.cluster.scenarios import FAULTS, HEALTHY

TITLES = {
    "pullback-flagger": "Pullback with Flagger",
    "pullback-argo": "Pullback with Argo Rollouts",
    "flagger-fastest": "Flagger, fastest",
    "argo-fastest": "Argo Rollouts, fastest",
    "argo-tolerant": "Argo Rollouts, tolerant",
    "pullback-replicas": "Pullback without a router",
    "replicas-fastest": "Argo Rollouts without a router, fastest",
    "flagger-tutorial": "Flagger, tutorial",
    "argo-tutorial": "Argo Rollouts, tutorial",
}
CONTROLS = (*HEALTHY, "cold-cache")
# The queries of the peers find the fault of a rare endpoint only by chance. In the sum, it would flatter Pullback.
SUMMED_FAULTS = tuple(fault for fault in FAULTS if fault != "checkout")


def describe_spread(counts, repeats):
    """The median and the range."""
    if not counts:
        return "not measured"
    text = f"{statistics.median(counts):g}"
    if min(counts) != max(counts):
        text += f" ({min(counts)} to {max(counts)})"
    return text if len(counts) == repeats else f"{text}, only {len(counts)} of {repeats} runs"


def cell(runs, repeats):
    times = [run["seconds_to_zero"] for run in runs if run["seconds_to_zero"] is not None]
    ends = [f"{statistics.median(times):.0f} s"] if times else []
    promoted = sum(run["promoted"] for run in runs)
    for count, text in ((promoted, "promoted"), (len(runs) - len(times) - promoted, "not stopped")):
        if count:
            ends.append(text if count == len(runs) else f"{count} of {len(runs)} {text}")
    return ", ".join([describe_spread([run["failed"] for run in runs], repeats), *ends])


def sum_rounds(runs):
    """The failed requests of each complete round. A round that lacks a fault would look better than it is."""
    counts_by_round = collections.defaultdict(list)
    for run in runs:
        if run["behavior"] in SUMMED_FAULTS:
            counts_by_round[run["round"]].append(run["failed"])
    return [sum(counts) for counts in counts_by_round.values() if len(counts) == len(SUMMED_FAULTS)]


def describe_ratio(column, medians):
    """A canary without a router has another share and other pods, so it has its own peers."""
    alike = (other for other in medians if ("replicas" in other) == ("replicas" in column))
    best = min((medians[other] for other in alike if not other.startswith("pullback")), default=0)
    return f"{medians[column] / best:.2f}" if best else "no peer"


def wrong_aborts(runs):
    healthy = [run for run in runs if run["behavior"] in CONTROLS]
    return f"{sum(not run['promoted'] for run in healthy)} of {len(healthy)}"


def table(columns, releases, repeats):
    """A cell has the median and the range of the failed requests, and the median of the seconds until 0%."""
    runs_by_column = {column: [run for run in releases if run["column"] == column] for column in columns}
    rows = [["Fault", *(TITLES[column] for column in columns)], ["---"] * (len(columns) + 1)]
    for fault in FAULTS:
        runs_of_fault = ([run for run in runs if run["behavior"] == fault] for runs in runs_by_column.values())
        rows.append([fault, *(cell(runs, repeats) for runs in runs_of_fault)])
    sums = {column: sum_rounds(runs) for column, runs in runs_by_column.items()}
    rows.append(["sum of a round, without checkout", *(describe_spread(counts, repeats) for counts in sums.values())])
    if all(sums.values()):
        medians = {column: statistics.median(counts) for column, counts in sums.items()}
        rows.append(["ratio to the best peer", *(describe_ratio(column, medians) for column in columns)])
    rows.append(["wrong aborts of healthy releases", *map(wrong_aborts, runs_by_column.values())])
    invalid_attempts = (sum(run["invalid_attempts"] for run in runs) for runs in runs_by_column.values())
    rows.append(["invalid attempts that were repeated", *map(str, invalid_attempts)])
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)
