"""The order and the arithmetic of the comparison with the controllers."""

import collections
import itertools
import types

from tests.bench import peers
from tests.bench.harm import COMPARED, plan_releases
from tests.bench.harm_table import CONTROLS, table
from tests.bench.scoreboard.cases import Case, run_alone
from tests.bench.scoreboard.models import PASSING
from tests.cluster.scenarios import FAULTS, Scenario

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


def test_each_query_of_argo_rollouts_has_its_own_patience():
    setting = peers.Setting(1, 10, 4, 20, excess=3, delay=15, slow_checks=9)
    api = types.SimpleNamespace(namespace="shop", router=None)
    argo = peers.ArgoAlone(api, "cart", Scenario("errors", "argo"), setting, "http://prometheus")

    metrics = [argo.metric(check, "", 0) for check in ("errors", "latency", "silence")]

    assert [(metric.get("initialDelay"), metric["failureLimit"]) for metric in metrics] == [
        ("15s", 3),
        (None, 8),
        (None, 0),
    ]


def test_the_tolerant_queries_abort_a_quarter_of_the_healthy_releases_with_brief_trouble():
    cases = (Case("passing", "shop", event.__name__, seed, False) for event in PASSING for seed in range(5))

    ends = collections.Counter(run_alone(case, "argo-tolerant").end for case in cases)

    assert ends == {"rolled back": 5, "promoted": 15}
