"""The overview of ``pullback status`` fits on a screen, and texts of cluster objects stay texts."""

import dataclasses
import os
import re

import pytest

from daemon.cli.output import status_report, terminal
from daemon.cli.status_reader import CanaryRow, Overview
from daemon.model.canary import CanaryRef
from daemon.oncall.status.policy.canary_health import CanaryHealth, HealthState
from tests.support.builders import samples
from tests.support.cluster.api import ROOT

SCREEN = os.terminal_size((100, 24))
HOSTILE = "\x1b[31mred\x1b]0;title\x07 \u202e<b>שלום</b>\r\n会議中です" + "x" * 300


def row(number: int, state: HealthState, why: str = "Why.", command: str = "") -> CanaryRow:
    health = CanaryHealth(state, why, samples.after(60 * number), "Do this.", command)
    return CanaryRow(CanaryRef("shop", f"canary-{number}"), 10.0, health)


def overview(*rows: CanaryRow, problems: int = 0) -> Overview:
    first = [dataclasses.replace(one, empty_routes=(HOSTILE,) * problems) for one in rows[:1]]
    return Overview(samples.after(7200), [*first, *rows[1:]], [])


def assert_fits(output: str) -> None:
    """One line is for the prompt."""
    rows = [part for line in output.splitlines() for part in terminal.wrap(line, SCREEN.columns)]
    assert len(rows) < SCREEN.lines, output


def test_thirty_canaries_fit_on_a_screen_with_next_steps() -> None:
    urgent = [
        row(1, HealthState.ACTION_REQUIRED, command="pullback revert canary-1 -n shop"),
        row(2, HealthState.PAUSED),
    ]
    rows = [*urgent, row(3, HealthState.PROGRESSING), *(row(number, HealthState.IDLE) for number in range(4, 31))]
    output = status_report.format_overview(overview(*rows), SCREEN)
    assert_fits(output)
    assert output.splitlines()[0] == "30 canaries: action required 1, paused 1, in analysis 1, no analysis 27"
    assert [line.split()[0] for line in output.splitlines()[3:8]] == [
        "shop/canary-1", "next:", "shop/canary-2", "next:", "shop/canary-3",
    ]  # fmt: skip
    assert "  next: Do this: pullback revert canary-1 -n shop" in output
    assert "canary-4" not in output


def test_a_small_cluster_shows_idle_canaries_too() -> None:
    output = status_report.format_overview(overview(row(1, HealthState.PROGRESSING), row(2, HealthState.IDLE)), SCREEN)
    assert "shop/canary-2" in output


@pytest.mark.parametrize("count", [8, 17, 18, 19, 1000])
@pytest.mark.parametrize("problems", [0, 1, 9])
def test_many_problems_fit_on_a_screen(count: int, problems: int) -> None:
    rows = [row(number, HealthState.BLOCKED, HOSTILE) for number in range(count)]
    output = status_report.format_overview(overview(*rows, problems=problems), SCREEN)
    shown = len(set(re.findall(r"shop/canary-\d+", output)))
    assert shown >= 7
    assert (f"… and {count - shown} more\n" in output) is (shown < count)
    assert ("more problems" in output) is (problems > 3)
    assert_fits(output)


@pytest.mark.parametrize("count", [1, 30])
def test_a_long_name_leaves_space_for_the_causes(count: int) -> None:
    why = "12% of the requests fail."
    name = CanaryRef("shop", "payments-authorisation-and-settlement-service-europe-west")
    rows = [dataclasses.replace(row(1, HealthState.BLOCKED, why), ref=name)] * count
    output = status_report.format_overview(overview(*rows, row(2, HealthState.BLOCKED, why)), SCREEN)
    assert_fits(output)
    assert f"\n{name}\n" in output
    assert output.count(why) == output.count(str(name)) + (count == 1)


def test_a_narrow_terminal_shows_the_causes_of_the_most_urgent_canaries() -> None:
    """The table has no space for them there."""
    why = "Users are affected: all requests go to v2.14.0."
    rows = [row(number, HealthState.BLOCKED, why) for number in range(9)]
    rows[0] = dataclasses.replace(rows[0], health=dataclasses.replace(rows[0].health, affects_users=True))
    output = status_report.format_overview(overview(*rows), os.terminal_size((60, 24)))
    assert output.startswith("9 canaries, 1 affects users now: blocked 9\n")
    assert output.count("shop/canary-") == 9
    assert f"shop/canary-0   10%      blocked   2h\n  why:  {why}\n  next: Do this.\nshop/canary-1" in output
    assert output.count(why) == output.count("  next: ") == 4


def test_a_long_command_is_not_shortened() -> None:
    command = f"pullback resume {'a' * 90} -n shop"
    output = status_report.format_overview(overview(row(1, HealthState.PAUSED, command=command)), SCREEN)
    assert f"  next: Do this.\n        {command}\n" in output


def test_texts_of_the_cluster_stay_texts() -> None:
    output = status_report.format_overview(overview(row(1, HealthState.BLOCKED, HOSTILE), problems=1), SCREEN)
    line = next(line for line in output.splitlines() if line.startswith("  why:"))
    assert "[31mred]0;title <b>שלום</b> 会議中" in line
    assert terminal.measure(line) <= SCREEN.columns
    assert not set(output) & set("\x1b\x07\r\u202e")


def test_the_dashboard_has_the_same_labels() -> None:
    source = (ROOT / "daemon/server/dashboard/ui/src/format.ts").read_text(encoding="utf-8")
    labels = dict(re.findall(r'([a-z-]+)"?: \{ label: "([^"]+)"', source))
    assert {state.value: label for state, label in status_report.STATE_LABELS.items()} == {
        state: label.lower() for state, label in labels.items()
    }


def test_an_empty_cluster() -> None:
    assert status_report.format_overview(overview(), SCREEN) == "no canaries"


@pytest.mark.parametrize(
    ("seconds", "age"), [(0, "0s"), (119, "119s"), (120, "2m"), (7199, "119m"), (7200, "2h"), (172800, "2d")]
)
def test_ages_are_short(seconds: int, age: str) -> None:
    assert status_report.format_age(samples.after(seconds), samples.ANALYSIS_START) == age
    assert status_report.format_age(samples.after(seconds), None) == "-"


def test_wide_characters_take_two_columns() -> None:
    assert terminal.measure("会議e\u0301") == 5
    assert terminal.fit_to_width("会議中です", 7) == "会議中…"
    assert terminal.wrap("会議中です", 5) == ["会議", "中で", "す"]
