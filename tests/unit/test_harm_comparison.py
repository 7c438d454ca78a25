"""The order and the arithmetic of the comparison in the README."""

import collections
import itertools

from tests.bench.harm import COMPARED, plan_releases
from tests.bench.harm_table import CONTROLS, table
from tests.cluster.scenarios import FAULTS

FAILED_BY_ROUND = {"pullback-argo": (44, 10, 15), "argo-fastest": (5, 5, 5)}
COLUMNS = list(FAILED_BY_ROUND)


def build_releases():
    return {
        (round_number, behavior, column): {
            "round": round_number,
            "behavior": behavior,
            "column": column,
            "failed": FAILED_BY_ROUND[column][round_number],
            "seconds_to_zero": None if behavior in CONTROLS else 3**round_number,
            "promoted": behavior in CONTROLS,
            "invalid_attempts": 0,
        }
        for round_number, behavior, column in plan_releases(COLUMNS, 3)
    }


def read_rows(releases):
    rows = (line.strip("| ").split(" | ") for line in table(COLUMNS, releases.values(), 3).splitlines())
    return {title: cells for title, *cells in rows}


def test_the_columns_take_turns_and_each_runs_each_fault_three_times():
    cells = [(behavior, column) for _, behavior, column in plan_releases(COMPARED, 3)]

    counts = collections.Counter(cells)
    assert {counts[cell] for cell in itertools.product(FAULTS, COMPARED)} == {3}
    assert {counts[cell] for cell in itertools.product(CONTROLS, COMPARED)} == {1}
    assert all(column != next_column for (_, column), (_, next_column) in itertools.pairwise(cells))


def test_the_table_has_medians_and_ranges_and_sums_seven_faults():
    rows = read_rows(build_releases())

    assert rows["crash"] == ["15 (10 to 44), 3 s", "5, 3 s"]
    assert rows["sum of a round, without checkout"] == ["105 (70 to 308)", "35"]
    assert rows["ratio to the best peer"] == ["3.00", "1.00"]


def test_a_missing_release_is_named_and_lowers_no_sum():
    releases = build_releases()
    del releases[1, "crash", "argo-fastest"]

    rows = read_rows(releases)

    assert rows["crash"][1] == "5, only 2 of 3 runs, 5 s"
    assert rows["sum of a round, without checkout"][1] == "35, only 2 of 3 runs"


def test_a_median_hides_no_wrong_end_of_a_release():
    releases = build_releases()
    releases[0, "slow", "pullback-argo"] |= {"promoted": True, "seconds_to_zero": None}
    releases[0, "eviction", "pullback-argo"] |= {"promoted": False}

    rows = read_rows(releases)

    assert rows["slow"][0].endswith("1 of 3 promoted")
    assert rows["wrong aborts of healthy releases"] == ["1 of 6", "0 of 6"]
