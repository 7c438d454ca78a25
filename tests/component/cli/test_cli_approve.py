"""``pullback approve``: its output, its confirmation, and the approvals of several people."""

import asyncio
import datetime
import json
from collections.abc import Callable
from typing import Any

import pytest
import yaml

from daemon.cli.output import terminal as cli_terminal
from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.operators import (
    IMAGE,
    REFUSED,
    REVISION,
    Team,
    Terminal,
    change_during_command,
    cluster,
    roll_back_canary,
    run_concurrently,
    team,
    terminal,
    without_user_name,
)

__all__ = ["change_during_command", "cluster", "team", "terminal", "without_user_name"]

ChangeDuringCommand = Callable[..., None]
LATER = "2099-01-01T00:00:00Z"


def seconds_from_now(timestamp: str) -> float:
    return (datetime.datetime.fromisoformat(timestamp) - datetime.datetime.now(datetime.UTC)).total_seconds()


# -- annotations


async def test_an_approval_has_revision_user_expiry_and_reason(team: Team) -> None:
    code, out, err = await team.approve(reason="soaked\nwell")
    assert (code, err) == (0, "")
    found = await team.annotations()
    assert seconds_from_now(found.pop("approved-until")) == pytest.approx(4 * 3600, abs=30)
    assert found == {"approved": REVISION, "approved-by": "alice", "approved-reason": "alice: soaked well"}
    shop = team.setup.namespace
    assert f"{shop}/podinfo approved: revision {REVISION} by alice until " in out
    assert out.splitlines()[-1].startswith("  confirm-promotion: closed, soaking: 10% for 10 min of 30 min")


async def test_the_answer_of_confirm_promotion_is_shown_before_and_after(team: Team) -> None:
    team.config.write_text(yaml.safe_dump({"policy": {"stages": []}}))
    code, out, _ = await team.approve("-o", "json")
    found = json.loads(out)
    assert code == 0
    assert (found["analysis"]["gate"]["reason"], found["gate"]["reason"]) == ("approval-missing", "approved")
    assert (found["gate"]["open"], found["approval"]["by"], found["revision"]) == (True, ["alice"], REVISION)


@pytest.mark.parametrize(("given", "hours"), [("30m", 0.5), ("99h", 4), ("99999999d", 4)])
async def test_an_approval_expires_at_the_requested_time_or_earlier(given: str, hours: float, team: Team) -> None:
    await team.approve("--expires", given)
    until = (await team.annotations())["approved-until"]
    assert seconds_from_now(until) == pytest.approx(hours * 3600, abs=30)


async def test_the_configuration_sets_the_default_expiry(team: Team) -> None:
    team.configure(expires="10m")
    await team.approve()
    assert seconds_from_now((await team.annotations())["approved-until"]) == pytest.approx(600, abs=30)


async def test_a_long_reason_is_truncated(team: Team) -> None:
    await team.approve(reason="why " * 1000)
    assert len((await team.annotations())["approved-reason"]) == 1000


# -- output


async def test_the_analysis_is_printed_first(team: Team) -> None:
    await team.setup.merge(CANARIES, "podinfo", {"metadata": {"annotations": {
        "paused-by.pullback.dev/a790beef2dcf050a": f"{REVISION} 2026-11-26T10:31:05Z HighLatency",
    }}})  # fmt: skip
    code, out, _ = await team.approve()
    lines = [line.strip() for line in out.splitlines()]
    assert (code, lines[:8]) == (0, [
        f"{team.setup.namespace}/podinfo: revision {REVISION}, Progressing at 10%",
        f"images             {IMAGE} sha256:ab12",
        "stages             0%: 20 min of 15 min",
        "10%: 10 min of 30 min, 20 min left",
        "50%: not reached",
        "checks             rollout error-rate passed: 0.1 of at most 0.5 (3 min ago)",
        "alerts             HighLatency since 2026-11-26 10:31:05Z",
        "approval           none; 1 required",
    ])  # fmt: skip
    answer = "closed, alert-pauses: waiting for alerts to end: HighLatency"
    assert lines[8].startswith(f"confirm-promotion  {answer}")


async def test_the_analysis_as_yaml(team: Team) -> None:
    _, out, _ = await team.approve("-o", "yaml")
    shown = yaml.safe_load(out)["analysis"]
    assert shown["images"] == [{"image": IMAGE, "digest": "sha256:ab12"}]
    assert [(one["stage"], one["weight"], one["over"]) for one in shown["stages"]] == [
        (0, 0, True), (5, 10, False), (50, None, False),
    ]  # fmt: skip
    assert shown["stages"][1]["left"] == pytest.approx(20 * 60, abs=30)
    assert shown["checks"][0]["age"] == pytest.approx(180, abs=30)


async def test_a_revision_without_a_record(team: Team) -> None:
    await team.setup.set_status(revision="unrecorded")
    code, out, _ = await team.approve()
    assert (code, "no CanaryRevision exists for this revision: is `pullback serve` running?" in out) == (0, True)


# -- confirmation


async def test_without_a_terminal_nothing_is_written(team: Team) -> None:
    code, out, err = await team.run("approve", "--reason", "x")
    assert (code, out) == (2, "")
    assert err == "pullback: approve needs a confirmation, and standard input is not a terminal: add --yes\n"
    assert await team.annotations() == {}


@pytest.mark.parametrize("output", ["table", "json"])
@pytest.mark.parametrize(("typed", "code"), [("y", 0), ("YES", 0), ("n", 1), ("", 1), ("maybe", 1)])
async def test_a_terminal_asks_for_confirmation(
    typed: str, code: int, output: str, team: Team, terminal: Terminal
) -> None:
    terminal.type(typed)
    exited, out, err = await team.run("approve", "--reason", "x", "-o", output)
    assert (exited, f"approve {REVISION}? [y/N] " in err) == (code, True)
    # The analysis is always printed, but not into the output for scripts.
    assert "0%: 20 min of 15 min" in (out if output == "table" else err)
    if output == "json" and code == 0:
        assert json.loads(out)["approval"]["by"] == ["alice"]
    assert ("approved" in await team.annotations()) is (code == 0)
    assert ("pullback: not approved" in err) is (code == 1)


@pytest.mark.parametrize("event", ["another revision", "rollback"])
async def test_only_the_printed_revision_is_approved(
    event: str, team: Team, terminal: Terminal, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The canary changes while the user reads the analysis."""
    loop = asyncio.get_running_loop()

    async def change() -> None:
        if event == "rollback":
            await roll_back_canary(team)
        else:
            await team.release_next()

    def confirm(question: str) -> bool:
        asyncio.run_coroutine_threadsafe(change(), loop).result()
        return True

    monkeypatch.setattr(cli_terminal, "confirm", confirm)
    code, _, err = await team.run("approve", "--reason", "x")
    assert (code, "is active" in err or "(revision next) now" in err) == (1, True), err
    assert await team.annotations() == {}


# -- refusals


@pytest.mark.parametrize(("prepare", "more", "found"), REFUSED.values(), ids=REFUSED)
async def test_refused_approvals(prepare: Any, more: tuple[str, ...], found: str, team: Team) -> None:
    await prepare(team)
    assert found in await team.run_refused("approve", "--yes", "--reason", "x", *more)


async def test_an_approval_for_another_user_is_refused(team: Team) -> None:
    found = await team.run_refused("approve", "--yes", "--reason", "x", "--by", "bob")
    assert found == "--by bob: the API server knows you as alice"
    code, _, _ = await team.approve("--by", "alice")
    assert code == 0


@pytest.mark.usefixtures("without_user_name")
async def test_an_approval_needs_a_user_name(team: Team) -> None:
    found = await team.run_refused("approve", "--yes", "--reason", "x", "--by", "alice")
    assert found.startswith("the API server does not report your user name, which is required: ")


async def test_a_user_name_with_a_comma_is_refused(team: Team) -> None:
    found = await team.run_refused("approve", "--yes", "--reason", "x", user="carol,dave")
    assert found.startswith("your user name 'carol,dave' cannot be stored in an annotation: ")


async def test_a_missing_canary_exits_with_1(team: Team) -> None:
    await team.setup.delete(CANARIES, "podinfo")
    code, out, err = await team.approve()
    assert (code, out, err) == (1, "", f"pullback: no canary podinfo in namespace {team.setup.namespace}\n")


# -- approvals of several users


async def test_a_second_approval_keeps_the_expiry_of_the_first(team: Team) -> None:
    team.configure(approvals=2)
    _, out, _ = await team.approve("--expires", "1h", reason="soaked")
    assert "  1 of 2 approvals: another person must approve too" in out.splitlines()
    first = await team.annotations()
    code, out, _ = await team.approve(user="bob", reason="agreed")
    assert (code, "another person" in out) == (0, False)
    assert await team.annotations() == first | {
        "approved-by": "alice,bob", "approved-reason": "alice: soaked; bob: agreed",
    }  # fmt: skip


async def test_two_approvals_of_one_user_are_refused(team: Team) -> None:
    team.configure(approvals=2)
    await team.approve()
    found = await team.run_refused("approve", "--yes", "--reason", "x")
    assert f"alice has already approved revision {REVISION} until " in found


@pytest.mark.parametrize(
    "before",
    [
        {"approved": "another", "approved_by": "alice,bob", "approved_until": LATER},
        {"approved": REVISION, "approved_by": "alice", "approved_until": "2026-11-23T08:00:00Z"},
        {"approved": REVISION, "approved_by": "alice", "approved_until": "whenever"},
        {"approved": REVISION, "approved_by": "", "approved_until": LATER},
        {
            "approved": REVISION, "approved_by": "alice", "approved_until": LATER,
            "approved_used": f"{REVISION} alice {LATER} 2026-11-01T00:00:00Z",
        },
    ],
    ids=["another revision", "expired", "unreadable end", "without a user", "used by an earlier analysis"],
)  # fmt: skip
async def test_an_invalid_approval_is_replaced(before: dict[str, str], team: Team) -> None:
    await team.annotate(**before, approved_reason="old")
    code, out, _ = await team.approve("-o", "json", user="bob", reason="new")
    assert (code, json.loads(out)["approval"]["used"]) == (0, None)
    found = await team.annotations()
    assert (found["approved"], found["approved-by"], found["approved-reason"]) == (REVISION, "bob", "bob: new")
    assert seconds_from_now(found["approved-until"]) < 5 * 3600
    # Only the daemon writes this annotation.
    assert found.get("approved-used") == before.get("approved_used")


async def test_an_approval_that_this_analysis_has_used_is_still_valid(team: Team) -> None:
    await team.annotate(
        approved=REVISION, approved_by="alice", approved_until=LATER,
        approved_used=f"{REVISION} alice {LATER} {builders.ANALYSIS_START}",
    )  # fmt: skip
    assert "alice has already approved" in await team.run_refused("approve", "--yes", "--reason", "x")


async def test_a_second_approval_adds_a_missing_expiry(team: Team) -> None:
    await team.annotate(approved=REVISION, approved_by="alice")
    await team.approve(user="bob")
    found = await team.annotations()
    assert (found["approved-by"], seconds_from_now(found["approved-until"]) <= 4 * 3600) == ("alice,bob", True)


@pytest.mark.parametrize("attempt", range(3))
async def test_two_simultaneous_approvals_are_both_stored(attempt: int, team: Team) -> None:
    team.configure(approvals=2)
    commands = [team.arguments("approve", "--yes", "--reason", "x", user=user) for user in ("alice", "bob")]
    assert await run_concurrently(*commands) == [0, 0]
    assert sorted((await team.annotations())["approved-by"].split(",")) == ["alice", "bob"]


async def test_an_approval_during_the_command_is_not_overwritten(
    team: Team, change_during_command: ChangeDuringCommand
) -> None:
    async def bob() -> None:
        await team.annotate(approved=REVISION, approved_by="bob", approved_until=LATER)

    change_during_command(bob)
    code, _, _ = await team.approve()
    found = await team.annotations()
    assert (code, found["approved-by"], found["approved-until"]) == (0, "bob,alice", LATER)


async def test_an_approval_by_the_same_user_during_the_command_is_refused(
    team: Team, change_during_command: ChangeDuringCommand
) -> None:
    async def alice() -> None:
        await team.annotate(approved=REVISION, approved_by="alice", approved_until=LATER)

    change_during_command(alice)
    code, _, err = await team.approve()
    assert (code, "alice has already approved" in err) == (1, True)
    assert (await team.annotations())["approved-until"] == LATER
