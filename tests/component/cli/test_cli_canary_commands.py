"""``pullback pause``, ``resume`` and ``promote``."""

import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.daemon_runner import running
from tests.support.cluster.operators import (
    REFUSED,
    REVISION,
    Team,
    change_during_command,
    cluster,
    roll_back_canary,
    team,
    without_user_name,
)

__all__ = ["change_during_command", "cluster", "team", "without_user_name"]

Meanwhile = Callable[..., None]

ALERT_PAUSE = f"{REVISION} 2026-11-26T10:31:05Z HighLatency"
OTHER_PAUSE = "5cdfc66d4d 2026-11-26T10:31:05Z Elsewhere"


# -- pause and resume


async def test_a_pause_stores_user_and_reason_until_it_ends(team: Team) -> None:
    code, out, err = await team.run("pause", "--reason", "lunch\nbreak")
    shop = team.setup.namespace
    assert (code, err) == (0, "")
    assert out.splitlines()[0] == f"{shop}/podinfo paused by alice: lunch break"
    assert f"pullback resume podinfo -n {shop}" in out
    assert await team.annotations() == {"paused": "true", "paused-by": "alice", "paused-reason": "lunch break"}

    version = await team.version()
    code, out, _ = await team.run("pause", "--reason", "something else", user="bob")
    assert (code, out.splitlines()[0]) == (0, f"{shop}/podinfo already paused by alice: lunch break")
    assert await team.version() == version

    code, out, _ = await team.run("resume", user="bob")
    assert (code, out) == (0, f"{shop}/podinfo resumed\n")
    assert await team.annotations() == {"action-by": "bob"}
    code, out, _ = await team.run("resume")
    assert (code, out) == (0, f"{shop}/podinfo was not paused\n")


async def test_pause_and_resume_as_json(team: Team) -> None:
    _, out, _ = await team.run("pause", "-o", "json")
    shop = team.setup.namespace
    assert json.loads(out) == {
        "namespace": shop, "name": "podinfo", "paused": True, "changed": True, "by": "alice", "reason": None,
    }  # fmt: skip
    _, out, _ = await team.run("resume", "-o", "json")
    assert json.loads(out) == {"namespace": shop, "name": "podinfo", "paused": False, "changed": True, "alerts": []}


async def test_resume_prints_alerts_that_still_pause_the_revision(team: Team) -> None:
    await team.setup.merge(CANARIES, "podinfo", {"metadata": {"annotations": {
        "paused-by.pullback.dev/a790beef2dcf050a": ALERT_PAUSE, "paused-by.pullback.dev/a790beef2dcf050b": OTHER_PAUSE,
        "pullback.dev/paused": "true",
    }}})  # fmt: skip
    code, out, _ = await team.run("resume")
    assert (code, out.splitlines()[1]) == (0, "  still paused by alerts: HighLatency since 2026-11-26 10:31:05Z")
    assert out.splitlines()[2].endswith(f": pullback resume podinfo -n {team.setup.namespace} --alerts")
    code, out, _ = await team.run("resume", "--alerts")
    assert (code, out) == (0, f"{team.setup.namespace}/podinfo resumed\n")
    assert list(await team.annotations()) == ["action-by", "resolved.pullback.dev/a790beef2dcf050a"]


async def test_a_long_reason_is_truncated(team: Team) -> None:
    await team.run("pause", "--reason", "why " * 1000)
    reason = (await team.annotations())["paused-reason"]
    assert (len(reason), reason[-1]) == (1000, "…")


@pytest.mark.usefixtures("without_user_name")
async def test_promote_needs_a_user_name_and_pause_does_not(team: Team) -> None:
    code, _, _ = await team.run("pause")
    assert (code, "not verified" in (await team.annotations())["paused-by"]) == (0, True)
    assert "does not report your user name" in await team.run_refused("promote", "--weight", "25")


@pytest.mark.parametrize("command", [("pause",), ("resume",), ("promote", "--weight", "25")], ids=" ".join)
async def test_a_missing_canary_exits_with_1(command: tuple[str, ...], team: Team) -> None:
    await team.setup.delete(CANARIES, "podinfo")
    code, out, err = await team.run(*command)
    assert (code, out, err) == (1, "", f"pullback: no canary podinfo in namespace {team.setup.namespace}\n")


async def test_a_paused_gate_answers_with_user_and_reason(team: Team, tmp_path: Path) -> None:
    await team.run("pause", "--reason", "lunch")
    async with running(team.cluster, tmp_path) as daemon:
        body = builders.hook(team.setup.namespace)
        status, line = await daemon.hook("confirm-traffic-increase", body)
        assert (status, line.strip()) == (403, "paused: paused by alice: lunch")


# -- promote


async def test_promote_stores_weight_user_and_revision(team: Team) -> None:
    code, out, err = await team.run("promote", "--weight", "25")
    shop = team.setup.namespace
    assert (code, err) == (0, "")
    assert out.splitlines() == [
        f"{shop}/podinfo: soak times up to 25% of revision {REVISION} skipped by alice",
        "  now at 10%, next weight 15%; checks that must still pass: none",
        "  confirm-traffic-increase: open: all conditions are met",
    ]
    assert await team.annotations() == {
        "advance-to": "25", "advance-by": "alice", "advance-revision": REVISION,
    }  # fmt: skip

    version = await team.version()
    code, out, _ = await team.run("promote", "--weight", "25", "-o", "json", "--revision", REVISION)
    expected = json.loads(out)
    assert (code, expected["changed"], expected["next"]) == (0, False, 15)
    assert expected["advance"] == {"to": 25, "by": "alice", "revision": REVISION}
    assert await team.version() == version


async def test_promote_to_100_percent_still_needs_an_approval(team: Team) -> None:
    code, out, _ = await team.run("promote", "--weight", "100")
    assert (code, out.splitlines()[-1]) == (0, "  the promotion still needs an approval")


@pytest.mark.parametrize(("prepare", "more", "expected"), REFUSED.values(), ids=REFUSED)
async def test_refused_promotions(prepare: Any, more: tuple[str, ...], expected: str, team: Team) -> None:
    await prepare(team)
    assert expected in await team.run_refused("promote", "--weight", "25", *more)
    assert "advance-to" not in await team.annotations()


@pytest.mark.parametrize(("weight", "expected"), [
    ("10", "is at 10%, and promote only raises the weight"),
    ("5", "pullback rollback podinfo -n"),
    ("0", "is at 10%, and"),
    ("12", "its next weight is 15%: expected --weight 15 or more, got 12"),
])  # fmt: skip
async def test_promote_must_raise_the_weight(weight: str, expected: str, team: Team) -> None:
    assert expected in await team.run_refused("promote", "--weight", weight)


async def test_the_weight_comes_from_the_routes(team: Team) -> None:
    await team.setup.set_weight(40)
    assert "is at 40%" in await team.run_refused("promote", "--weight", "30")


# -- changes during the command


async def test_a_conflict_is_tried_again(team: Team, change_during_command: Meanwhile) -> None:
    change_during_command(team.write_status, times=3)
    code, _, _ = await team.run("promote", "--weight", "25")
    assert (code, (await team.annotations())["advance-to"]) == (0, "25")


@pytest.mark.parametrize("command", [("pause",), ("promote", "--weight", "25")], ids=" ".join)
async def test_repeated_conflicts_exit_with_1(
    command: tuple[str, ...], team: Team, change_during_command: Meanwhile
) -> None:
    change_during_command(team.write_status, times=100)
    assert await team.run(*command) == (1, "", (
        "pullback: conflict: other clients changed the canary during each of 6 attempts; nothing is written, "
        "try again\n"
    ))  # fmt: skip
    assert await team.annotations() == {}


async def test_a_rollback_during_the_command_prevents_the_promotion(
    team: Team, change_during_command: Meanwhile
) -> None:
    async def change() -> None:
        await roll_back_canary(team)
        await team.setup.set_status(weight=9)

    change_during_command(change)
    code, out, err = await team.run("promote", "--weight", "25")
    assert (code, out, "is active" in err) == (1, "", True), err
    assert await team.annotations() == {}


async def test_a_new_revision_during_the_command_is_not_promoted(team: Team, change_during_command: Meanwhile) -> None:
    change_during_command(team.release_next)
    code, _, err = await team.run("promote", "--weight", "25")
    assert code == 1
    assert re.search(rf"revision {REVISION}(@\w+)? is not the current one.*\(revision next\) now", err), err
    assert await team.annotations() == {}
