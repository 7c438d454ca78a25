"""Past rollbacks in the HTTP API and in the commands."""

import datetime
import json
from pathlib import Path
from typing import Any

import pytest

from tests.support.builders.objects import Json
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import ROLLBACKS, CanarySetup
from tests.support.cluster.cli_runner import Pullback
from tests.support.cluster.daemon_runner import running


def timestamp(**duration: float) -> str:
    time_before = datetime.datetime.now(datetime.UTC).replace(microsecond=0) - datetime.timedelta(**duration)
    return time_before.isoformat().replace("+00:00", "Z")


def status(phase: str, received: str, **more: Any) -> Json:
    return {"phase": phase, "startedAt": received, "revision": "7b8cb8dc5d", "secondsToZero": 0.02, **more}


def notice_status(channel: str, *pending: str, **more: Any) -> Json:
    return {"channel": channel, "dedupKey": f"k-{channel}", "pending": list(pending), "attempts": 3, **more}


NINE_DAYS_AGO, FIVE_HOURS_AGO, NOW = timestamp(days=9), timestamp(hours=5), timestamp(minutes=2)
ROLLBACK_OBJECTS: dict[str, tuple[Json, Json]] = {
    "a-checkout": ({"canaryRef": {"name": "checkout"}, "reason": "alert-fires: Slow", "trigger": "Alert"},
                   status("Completed", NINE_DAYS_AGO, completedAt=NINE_DAYS_AGO,
                          notices=[notice_status("team", delivered=["decided"])])),
    "b-checkout": ({"canaryRef": {"name": "checkout"}, "reason": "checkout fails", "trigger": "Manual",
                    "requestedBy": "ada"},
                   status("Failed", FIVE_HOURS_AGO, completedAt=FIVE_HOURS_AGO, evidence={
                       "configMap": "b-checkout-evidence", "storedAt": FIVE_HOURS_AGO, "pods": 2},
                       cleanup={"state": "Kept", "at": FIVE_HOURS_AGO, "detail": "policy"})),
    "c-till": ({"canaryRef": {"name": "till"}, "reason": "alert-fires: Errors", "trigger": "Alert"},
               status("Completed", NOW, completedAt=NOW, driftCorrections=4, notices=[
                   notice_status("pager", "decided", "completed", error="HTTP 503"),
                   notice_status("team", rejected=["zeroed"], rejectedAt=NOW, error="channel_not_found"),
                   notice_status("webhook", delivered=["decided", "completed"])])),
}  # fmt: skip


@pytest.fixture
async def old_rollbacks(setup: CanarySetup) -> CanarySetup:
    """Create three finished rollbacks: two of one canary, one of another."""
    for name, (spec, status_fields) in ROLLBACK_OBJECTS.items():
        head = {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": {"name": name}}
        await setup.create(ROLLBACKS, {**head, "spec": {"revision": "7b8cb8dc5d"} | spec})
        await setup.merge(ROLLBACKS, f"{name}/status", {"status": status_fields})
    return setup


# These settings keep the records during the test.
LONG_RETENTION: Any = {"interval": 600, "max_age": 365 * 86400}


@pytest.mark.parametrize(
    ("query", "names"),
    [
        ({}, ["c-till", "b-checkout", "a-checkout"]),
        ({"canary": "checkout"}, ["b-checkout", "a-checkout"]),
        ({"canary": "checkout", "limit": "1"}, ["b-checkout"]),
        ({"limit": "2"}, ["c-till", "b-checkout"]),
        ({"phase": "Completed"}, ["c-till", "a-checkout"]),
        ({"phase": "Failed", "canary": "till"}, []),
        ({"trigger": "Manual"}, ["b-checkout"]),
        ({"since": FIVE_HOURS_AGO}, ["c-till", "b-checkout"]),
        ({"since": FIVE_HOURS_AGO.replace("Z", "+00:00")}, ["c-till", "b-checkout"]),
        ({"since": timestamp(days=1), "trigger": "Alert", "phase": "Completed"}, ["c-till"]),
        ({"canary": "nobody"}, []),
    ],
)
async def test_the_api_returns_the_rollbacks_that_match_all_parameters(
    query: dict[str, str], names: list[str], old_rollbacks: CanarySetup, cluster: Cluster, tmp_path: Path
) -> None:
    async with running(cluster, tmp_path, retention=LONG_RETENTION) as daemon:
        path, parameters = "/api/v1/rollbacks", {"namespace": old_rollbacks.namespace} | query
        async with daemon.http.get(path, params=parameters) as response:
            assert response.status == 200
            found = (await response.json())["rollbacks"]
        assert [one["name"] for one in found] == names


async def test_the_api_returns_the_rollbacks_of_one_or_all_namespaces(
    old_rollbacks: CanarySetup, cluster: Cluster, tmp_path: Path
) -> None:
    async with running(cluster, tmp_path, retention=LONG_RETENTION) as daemon:
        async with daemon.http.get("/api/v1/rollbacks", params={"namespace": "elsewhere"}) as response:
            assert (await response.json())["rollbacks"] == []
        async with daemon.http.get("/api/v1/rollbacks") as response:
            all_rollbacks = (await response.json())["rollbacks"]
        assert {one["name"] for one in all_rollbacks if one["namespace"] == old_rollbacks.namespace} == set(
            ROLLBACK_OBJECTS
        )


@pytest.mark.parametrize(
    ("query", "error"),
    [
        ({"phase": "Over"}, "phase: expected one of Pending, "),
        ({"trigger": "alert"}, "trigger: expected one of Alert, "),
        ({"since": "yesterday"}, "since: expected an RFC 3339 time"),
        ({"since": "2026-11-23T07:00:00"}, "since: expected an RFC 3339 time"),
        ({"limit": "0"}, "limit: expected a number from 1 "),
        ({"limit": "all"}, "limit: expected a number from 1 "),
        ({"limit": "000000001" + 5000 * "9"}, "limit: expected a number from 1 "),
        ([("limit", "1"), ("limit", "2")], "limit: given twice"),
        ({"cannary": "till"}, "cannary: no such parameter; expected some of namespace, canary"),
    ],
)
async def test_invalid_parameters_are_errors(
    query: dict[str, str] | list[tuple[str, str]], error: str, cluster: Cluster, tmp_path: Path
) -> None:
    async with running(cluster, tmp_path) as daemon, daemon.http.get("/api/v1/rollbacks", params=query) as response:
        assert response.status == 400
        assert error in (await response.json())["error"]


async def test_the_api_returns_evidence_and_cleanup_of_a_rollback(
    old_rollbacks: CanarySetup, cluster: Cluster, tmp_path: Path
) -> None:
    async with running(cluster, tmp_path, retention=LONG_RETENTION) as daemon:
        parameters = {"namespace": old_rollbacks.namespace, "trigger": "Manual"}
        async with daemon.http.get("/api/v1/rollbacks", params=parameters) as response:
            (rollback,) = (await response.json())["rollbacks"]
    assert rollback["requestedBy"] == "ada"
    assert rollback["evidence"]["configMap"] == "b-checkout-evidence"
    assert rollback["cleanup"]["state"] == "Kept"


# -- commands


def own_rows(out: str, setup: CanarySetup) -> list[list[str]]:
    """Return the table rows of this namespace. Two spaces separate the columns."""
    rows = [[cell.strip() for cell in line.split("  ") if cell.strip()] for line in out.splitlines()]
    return [row for row in rows if any(cell.startswith(f"{setup.namespace}/") for cell in row)]


async def test_history_prints_the_newest_rollback_first(old_rollbacks: CanarySetup, pullback: Pullback) -> None:
    code, out, _ = await pullback("history", "-o", "wide")
    assert code == 0
    assert out.split()[:4] == ["RECEIVED", "(UTC)", "CANARY", "REVISION"]
    rows = own_rows(out, old_rollbacks)
    assert [row[1] for row in rows] == [
        f"{old_rollbacks.namespace}/{name}" for name in ("till", "checkout", "checkout")
    ]
    assert [row[0] for row in rows] == [when[:19].replace("T", " ") for when in (NOW, FIVE_HOURS_AGO, NINE_DAYS_AGO)]
    manual = rows[1]
    assert {"checkout fails", "ada", "Failed", "Kept", "b-checkout-evidence"} <= set(manual)
    assert "4" in rows[0], "the number of corrected increases"


@pytest.mark.parametrize(
    ("arguments", "names"),
    [
        ([], ["c-till", "b-checkout", "a-checkout"]),
        (["--limit", "1"], ["c-till"]),
        (["--phase", "Completed"], ["c-till", "a-checkout"]),
        (["--trigger", "Manual"], ["b-checkout"]),
    ],
)
async def test_history_applies_the_filters_of_the_command(
    arguments: list[str],
    names: list[str],
    old_rollbacks: CanarySetup,
    pullback: Pullback,
) -> None:
    code, out, _ = await pullback("history", "-n", old_rollbacks.namespace, "-o", "json", *arguments)
    assert code == 0
    assert [one["name"] for one in json.loads(out)["rollbacks"]] == names


async def test_history_without_rollbacks(setup: CanarySetup, cluster: Cluster, pullback: Pullback) -> None:
    code, out, _ = await pullback("history", "-n", setup.namespace)
    assert (code, out.strip()) == (0, "no rollbacks")


async def test_status_lists_undelivered_notices(old_rollbacks: CanarySetup, pullback: Pullback) -> None:
    _, overview, _ = await pullback("status")
    assert f"{old_rollbacks.namespace}/c-till  pager has not accepted a notification: HTTP 503" in overview
    code, out, _ = await pullback("status", "--all", "-o", "wide")
    assert code == 0
    *_, table = out.strip().split("\n\n")
    assert table.split()[:3] == ["ROLLBACK", "CHANNEL", "UNDELIVERED"]
    rows = {row[1]: row for row in own_rows(table, old_rollbacks)}
    assert set(rows) == {"pager", "team"}, "delivered notices are not listed"
    assert rows["pager"][0] == rows["team"][0] == f"{old_rollbacks.namespace}/c-till"
    assert rows["pager"][2] == "decided, completed"
    assert {"3", "HTTP 503"} <= set(rows["pager"])
    assert rows["team"][2] == "zeroed"
    assert {"3", "channel_not_found"} <= set(rows["team"])


async def test_status_prints_no_table_of_notices_without_undelivered_ones(
    setup: CanarySetup, cluster: Cluster, pullback: Pullback
) -> None:
    if cluster.emulator is None:
        pytest.skip("a real cluster is shared")
    await setup.add_canary(weight=25)
    code, out, _ = await pullback("status", "--all", "-o", "wide")
    assert (code, out.strip().splitlines()[-1]) == (0, "no rollbacks")
