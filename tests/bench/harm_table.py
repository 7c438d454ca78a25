"""The Markdown table of the stored results of `tests.bench.harm`."""

import math
import statistics

from tests.cluster.scenarios import FAULTS

TITLES = {
    "pullback-flagger": "Pullback with Flagger",
    "pullback-argo": "Pullback with Argo Rollouts",
    "flagger-fastest": "Flagger, fastest",
    "argo-fastest": "Argo Rollouts, fastest",
    "flagger-tutorial": "Flagger, tutorial",
    "argo-tutorial": "Argo Rollouts, tutorial",
}


def failed(runs):
    return statistics.fmean(run["failed"] for run in runs)


def cell(runs, fewest):
    times = [run["seconds_to_zero"] for run in runs if run["seconds_to_zero"] is not None]
    ends = [f"{statistics.fmean(times):.0f} s"] if times else []
    promoted = sum(run["promoted"] for run in runs)
    for count, text in ((promoted, "promoted"), (len(runs) - len(times) - promoted, "not stopped")):
        if count:
            ends.append(text if count == len(runs) else f"{count} of {len(runs)} {text}")
    mark = "**" if failed(runs) == fewest else ""
    return f"{mark}{failed(runs):.0f}{mark} ({'; '.join(ends)})"


def wrong_aborts(column):
    runs = [run for runs in column["controls"].values() for run in runs]
    return f"{sum(not run['promoted'] for run in runs)} of {len(runs)}"


def table(columns):
    """Each cell has the mean of the failed requests and of the seconds until 0%. The best of a row is bold."""
    rows = [["Fault", *(TITLES[name] for name in columns)], ["---"] * (len(columns) + 1)]
    for fault in FAULTS:
        runs = [column["faults"][fault] for column in columns.values()]
        rows.append([fault, *(cell(one, min(map(failed, runs))) for one in runs)])
    sums = {name: sum(map(failed, column["faults"].values())) for name, column in columns.items()}
    rows.append(["sum of failed requests", *(f"{value:.0f}" for value in sums.values())])
    rows.append(["wrong aborts of healthy releases", *map(wrong_aborts, columns.values())])
    best = min((value for name, value in sums.items() if not name.startswith("pullback")), default=math.nan)
    if best > 0:
        rows.append(["ratio to the best peer", *(f"{value / best:.2f}" for value in sums.values())])
    rows.append(["releases per fault", *(str(len(column["faults"][FAULTS[0]])) for column in columns.values())])
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)
