"""``pullback status`` and ``timeline``, with and without a daemon."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.support.builders import objects as builders
from tests.support.builders.objects import ago
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, ROLLBACKS
from tests.support.cluster.cli_runner import read, without_daemon
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.operators import (
    REVISION,
    Team,
    at_ten_percent,
    cluster,
    deploy_next_revision,
    roll_back_canary,
    team,
)

__all__ = ["cluster", "team"]

ENTRIES = [
    {"at": "2026-11-23T07:00:00Z", "kind": "phase", "key": "run 1", "text": "analysis began"},
    {"at": "2026-11-23T10:01:00Z", "kind": "hook", "key": "soaking", "text": "confirm-traffic-increase: soaking",
     "count": 12, "lastAt": "2026-11-23T10:31:05Z"},
    {"at": "2026-11-23T23:59:59Z", "kind": "action", "key": "paused", "text": "paused by alice:\n\u202elunch",
     "count": 2, "lastAt": "2026-11-24T00:00:01Z"},
]  # fmt: skip


async def add_revisions(team: Team) -> None:
    """Create an earlier revision, and a pending one without a name."""
    await team.record(
        "podinfo-0", template="t0", revision="before", phase="Promoted", startedAt="2026-11-23T06:00:00Z", attempt=2,
        promotedAt="2026-11-23T23:59:59Z", timeline=ENTRIES, droppedEntries=7,
    )  # fmt: skip
    await team.record("podinfo-z", template="t2", revision="", phase="Pending", attempt=0, startedAt=ago())


def remove_ages(lines: list[str]) -> list[str]:
    return [line.split("Pending")[0] for line in lines]


# -- timeline


async def test_timeline_prints_the_newest_revision_last(team: Team) -> None:
    await add_revisions(team)
    code, out, err = await team.run("timeline")
    sections = [section.splitlines() for section in out.split("\n\n")]
    assert (code, err) == (0, "")
    started = "started 2026-11-23 06:00:00Z"
    assert sections[0] == [
        f"revision before  Promoted, {started}, promoted 2026-11-23 23:59:59Z, attempt 2  (podinfo-0)",
        "  image registry.example:5000/podinfo:v2",
        "  (7 older events omitted)",
        "  2026-11-23 07:00:00Z  phase   analysis began",
        "  2026-11-23 10:01:00Z  hook    confirm-traffic-increase: soaking  x12 until 10:31:05",
        "  2026-11-23 23:59:59Z  action  paused by alice: lunch  x2 until 2026-11-24 00:00:01",
    ]
    assert sections[1] == [
        f"revision {REVISION}  Analysing, started 2026-11-23 07:00:00Z  (podinfo-a)",
        "  image registry.example:5000/podinfo:v2 sha256:ab12",
        "  no events",
    ]
    assert [remove_ages(section)[0] for section in sections[2:]] == ["revision (unknown)  "]


@pytest.mark.parametrize("output", ["json", "yaml"])
async def test_timeline_for_scripts_has_the_newest_revision_first(output: str, team: Team) -> None:
    await add_revisions(team)
    _, out, _ = await team.run("timeline", "-o", output)
    document = read(output, out)
    assert (document["namespace"], document["name"]) == (team.setup.namespace, "podinfo")
    assert [one["revision"] for one in document["revisions"]] == [None, REVISION, "before"]
    counted = document["revisions"][2]["timeline"][1]
    assert (counted["count"], counted["last"]) == (12, "2026-11-23T10:31:05+00:00")


async def test_timeline_of_one_revision(team: Team) -> None:
    await add_revisions(team)
    code, out, _ = await team.run("timeline", "--revision", "before")
    assert (code, out.startswith("revision before"), REVISION in out) == (0, True, False)
    code, out, err = await team.run("timeline", "--revision", "none")
    message = f"no CanaryRevision for revision none of canary podinfo in namespace {team.setup.namespace}"
    assert (code, out, err) == (1, "", f"pullback: {message}\n")


async def test_timeline_of_a_deleted_canary(team: Team) -> None:
    await team.setup.delete(CANARIES, "podinfo")
    code, out, _ = await team.run("timeline")
    assert (code, REVISION in out) == (0, True)


async def test_timeline_of_an_unknown_canary(team: Team) -> None:
    code, _, err = await team.pullback("timeline", "podinf", "-n", team.setup.namespace)
    assert (code, "no CanaryRevision for canary podinf in" in err) == (1, True)


# -- status


def parse_section(out: str, head: str) -> dict[str, str]:
    """Return the rows of the section that starts with ``head``. ``NAME+`` is the second line of a row."""
    found = next(part for part in out.split("\n\n") if part.startswith(head))
    rows: dict[str, str] = {}
    name = ""
    for line in found.splitlines()[1:]:
        label, _, text = line.strip().partition("  ") if line[2] != " " else (f"{name}+", "", line.strip())
        name = label.rstrip("+")
        rows[label] = text.strip()
    return rows


async def test_status_of_a_canary_under_analysis(team: Team) -> None:
    gate = "confirm-traffic-increase"
    webhook = {"name": gate, "type": gate, "url": f"http://pullback.pullback/webhooks/flagger/{gate}"}
    await team.setup.merge(CANARIES, "podinfo", {"spec": {"analysis": {"webhooks": [webhook]}}})
    await team.setup.merge(CANARIES, "podinfo", {"metadata": {"annotations": {
        "paused-by.pullback.dev/a790beef2dcf050a": f"{REVISION} 2026-11-26T10:31:05Z HighLatency",
    }}})  # fmt: skip
    await team.annotate(
        paused="true", paused_by="alice", paused_reason="lunch", approved=REVISION, approved_by="bob,eve",
        approved_until="2099-01-01T00:00:00Z", approved_reason="bob: fine", advance_to="5", advance_by="alice",
        advance_revision=REVISION,
    )  # fmt: skip
    shop = team.setup.namespace
    code, out, err = await team.pullback("status", "--all", "-o", "wide", "--config", str(team.config))
    lines = [line.split() for line in out.splitlines()]
    assert (code, without_daemon(err)) == (0, "")
    assert lines[:2] == [
        ["NAMESPACE", "CANARY", "CONTROLLER", "PHASE", "REVISION", "WEIGHT", "STAGE", "SOAK-LEFT", "TRAFFIC-INCREASE",
         "ROLLBACK"],
        [shop, "podinfo", "Flagger", "Progressing", REVISION, "10%", "5%", "20", "min", "paused", "-"],
    ]  # fmt: skip
    rows = parse_section(out, f"{shop}/podinfo  version v2 (revision {REVISION})  Progressing at 10%")
    assert (rows["state"], rows["weight"]) == ("blocked since 2026-11-26 10:31:05Z", "10%, controlled by Flagger")
    assert rows["why"] == (
        "HighLatency fires, and 10% of the requests go to the canary. The weight does not rise. Paused by alice: lunch."
    )
    assert rows["next"] == "If the canary harms users, roll it back."
    assert f"pullback rollback podinfo -n {shop} --reason harms-users" in out
    assert rows["next+"].endswith(f"pullback resume podinfo -n {shop} --alerts")
    assert rows["stage"].endswith(", soak time 30 min, 20 min of the soak time left")
    assert rows["paused"] == "by alice: lunch"
    assert rows["alerts"] == "HighLatency since 2026-11-26 10:31:05Z"
    assert rows["advance"] == f"soak times up to 5% of revision {REVISION} skipped by alice"
    assert rows["approval"] == f"revision {REVISION} by bob, eve until 2099-01-01 00:00:00Z (bob: fine)"
    assert rows["confirm-traffic-increase"] == "closed, paused: paused by alice: lunch"
    assert rows["confirm-promotion"] == "closed, paused"
    assert rows["rollback"] == f"closed, no-rollback: no rollback of revision {REVISION} is active"


async def test_status_after_an_accepted_rollback(team: Team) -> None:
    await roll_back_canary(team)
    name = f"podinfo-{REVISION}"
    times = {"startedAt": ago(minutes=2), "zeroedAt": ago(minutes=2), "completedAt": ago(minutes=1)}
    status = {"phase": "Completed", "revision": REVISION, **times}
    await team.setup.merge(ROLLBACKS, f"{name}/status", {"status": status})
    await team.setup.set_weight(0)
    await team.setup.set_status(phase="Failed", weight=0)
    _, out, _ = await team.run("status", "-o", "wide")
    assert (
        parse_section(out, f"{team.setup.namespace}/podinfo")["weight"] == f"0%, set by Pullback with Rollback {name}"
    )


async def test_status_after_a_revert_offers_no_other_revert(team: Team) -> None:
    await team.setup.set_weight(0)
    await team.setup.set_status(phase="Succeeded", weight=0, began=ago())
    command = f"pullback revert podinfo -n {team.setup.namespace}"
    assert command in (await team.run("status"))[1]
    revert = {"templateHash": await team.template(), "by": "ann", "at": ago()}
    annotations = {"pullback.dev/reverted": json.dumps(revert)}
    await team.setup.merge(DEPLOYMENTS, "podinfo", {"metadata": {"annotations": annotations}})
    assert command not in (await team.run("status"))[1]


async def test_status_names_the_version_of_the_revision_before_the_next_analysis(team: Team) -> None:
    stable = builders.deployment(team.setup.namespace, "podinfo-primary")
    await team.setup.create(DEPLOYMENTS, stable)
    await team.setup.set_status(phase="Succeeded")
    await deploy_next_revision(team)
    _, out, _ = await team.run("status", "-o", "wide")
    assert out.startswith(f"{team.setup.namespace}/podinfo  version v2 (revision {REVISION})")


def gate_record(*, opened: bool, reason: str) -> dict[str, Any]:
    return {"hook": "confirm-traffic-increase", "opened": opened, "reason": reason, "detail": "as it was then",
            "at": "2026-11-26T10:00:00Z"}  # fmt: skip


@pytest.mark.parametrize(
    ("last", "expected"),
    [
        (gate_record(opened=False, reason="soaking"), None),
        (gate_record(opened=False, reason="paused"),
         "last answer: closed, paused: as it was then (since 2026-11-26 10:00:00Z)"),
        (gate_record(opened=True, reason="open"), "last answer: open: as it was then (since 2026-11-26 10:00:00Z)"),
    ],
    ids=["the same", "another reason", "another answer"],
)  # fmt: skip
async def test_status_prints_a_different_last_answer_of_a_gate(
    last: dict[str, Any], expected: str | None, team: Team
) -> None:
    await team.setup.delete("/apis/pullback.dev/v1alpha1/namespaces/{}/canaryrevisions", "podinfo-a")
    await team.record(**at_ten_percent(gates=[last]))
    shop = team.setup.namespace
    _, out, _ = await team.run("status", "-n", shop, "-o", "wide")
    rows = parse_section(out, f"{shop}/podinfo")
    assert rows["confirm-traffic-increase"].startswith("closed, soaking: 10% for 10 min of 30 min")
    assert rows.get("confirm-traffic-increase+") == expected


async def test_status_of_one_canary(team: Team) -> None:
    await team.setup.add_canary("other", phase="Succeeded", weight=0)
    await roll_back_canary(team)
    code, out, _ = await team.run("status", "-o", "json")
    document = json.loads(out)
    assert code == 0
    assert [one["name"] for one in document["canaries"]] == ["podinfo"]
    assert [one["name"] for one in document["rollbacks"]] == [f"podinfo-{REVISION}"]
    assert document["canaries"][0]["rollback"] == f"podinfo-{REVISION}"
    code, out, _ = await team.pullback("status", "-n", team.setup.namespace, "-o", "json")
    assert [one["name"] for one in json.loads(out)["canaries"]] == ["other", "podinfo"]


async def test_status_of_a_missing_canary_exits_with_1(team: Team) -> None:
    shop = team.setup.namespace
    expected = f"pullback: no canary nobody in namespace {shop}\n"
    assert await team.pullback("status", "nobody", "-n", shop) == (1, "", expected)
    assert await team.pullback("status", "nobody") == (1, "", "pullback: no canary nobody in any namespace\n")


async def test_status_of_all_canaries_has_no_details_of_a_promoted_one(team: Team) -> None:
    await team.setup.set_status(phase="Succeeded")
    shop = team.setup.namespace
    _, out, _ = await team.pullback("status", "--all", "-o", "wide", "-n", shop)
    assert [part.split()[0] for part in out.split("\n\n")] == ["NAMESPACE", "no"]
    assert f"\n{shop}/podinfo" not in out


# -- with a daemon


async def test_approvals_reach_the_daemon_and_the_timeline(team: Team, tmp_path: Path) -> None:
    """Users approve with the command, and the daemon opens the gate."""
    shop = team.setup.namespace
    policy: builders.Json = {"stages": [], "promotion": {"approval": "required", "approvals": 2}}
    team.configure(approvals=2)
    async with running(team.cluster, tmp_path, policy=policy) as daemon:

        async def answer(text: str) -> tuple[int, str] | None:
            status, line = await daemon.hook("confirm-promotion", builders.hook(shop))
            return (status, line) if text in line else None

        async def timeline() -> list[str]:
            lines = (await team.run("timeline"))[1].splitlines()
            return lines if any("approved by alice, bob until" in line for line in lines) else []

        await team.run("promote", "--weight", "25")
        await team.approve()
        status, line = await eventually(lambda: answer("1 of 2 people have approved (alice)"))
        assert status == 403, line
        await team.approve(user="bob")
        status, line = await eventually(lambda: answer("approved by alice, bob"))
        assert status == 200, line
        lines = await eventually(timeline)
        assert any(line.endswith("soak times up to 25% skipped by alice") for line in lines)
