"""How the daemon handles the alerts of drills, and real alerts at the same time."""

import asyncio
from pathlib import Path
from typing import Any

import pytest

from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CANARIES, ROLLBACKS, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually, running

EVENTS = "/api/v1/namespaces/{}/events"


def drill_webhook(setup: CanarySetup, name: str = "podinfo", *, identity: str = "d1", **labels: str) -> Json:
    arguments: Any = {"fingerprint": f"d{identity}", "alertname": "PullbackDrill", "drill": identity, **labels}
    return builders.webhook(builders.alert(setup.namespace, name, **arguments))


async def list_ignore_events(setup: CanarySetup) -> list[str]:
    async with setup.http.get(EVENTS.format(setup.namespace)) as response:
        events = (await response.json())["items"]
    return [one["message"] for one in events if one["reason"] == "DrillIgnored"]


async def add_test_canary(setup: CanarySetup) -> None:
    await setup.add_canary("own", weight=50)
    await setup.merge(CANARIES, "own", {
        "spec": {"suspend": True}, "metadata": {"annotations": {"pullback.dev/drill": "true"}},
    })  # fmt: skip


async def test_a_drill_alert_sets_its_test_canary_to_zero(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    await add_test_canary(setup)
    async with running(cluster, tmp_path) as daemon:
        status, answer = await daemon.alert(drill_webhook(setup, "own"))
        assert (status, answer["alerts"][0]["reason"]) == (200, "alert-fires")
        record = await setup.record("Proved")
        assert record["spec"]["drill"] is True
        assert await setup.weights("own") == [100, 0]
        _, metrics = await daemon.get("/metrics")
        assert 'pullback_rollbacks_total{outcome="Completed",trigger="Alert"} 0.0' in metrics
        assert "pullback_last_drill_timestamp_seconds{" not in metrics
        result = {"outcome": "Passed", "at": "2026-11-23T07:00:00Z"}
        await setup.merge(ROLLBACKS, f"{record['metadata']['name']}/status", {"status": {"drill": result}})

        await eventually(lambda: has_passed_drill(daemon))
    async with running(cluster, tmp_path) as daemon:
        await eventually(lambda: has_passed_drill(daemon))  # read from the record after the restart


async def has_passed_drill(daemon: Daemon) -> bool:
    _, text = await daemon.get("/metrics")
    return 'pullback_last_drill_timestamp_seconds{outcome="passed"} 1.795' in text


@pytest.mark.parametrize(("name", "labels", "reason"), [
    ("podinfo", {}, "drill-on-real-canary: "),
    ("nobody", {}, "unmatched: "),
    ("podinfo", {"severity": "info"}, "no-rule-matches: "),
    ("podinfo", {"severity": "warning"}, "policy-ignores: "),
])  # fmt: skip
async def test_an_event_explains_an_ignored_drill_alert(
    name: str, labels: dict[str, str], reason: str, cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    body = drill_webhook(setup, name, **labels)
    async with running(cluster, tmp_path) as daemon:
        for _ in range(2):
            status, answer = await daemon.alert(body)
            assert (status, answer["alerts"][0]["verdict"]) == (200, "IGNORE")

        async def result() -> list[str]:
            return await list_ignore_events(setup)

        (message,) = await eventually(result)
        assert message.startswith(reason)
    assert await setup.weights() == [75, 25]
    assert await setup.records() == []
    canary = await setup.get(CANARIES, "podinfo")
    assert not canary["metadata"].get("annotations"), "the alert of a drill must not close a gate"


async def test_repeated_alerts_of_a_dry_run_drill_create_one_dry_run(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    body = drill_webhook(setup, drill_mode="dry-run")
    async with running(cluster, tmp_path) as daemon:
        for _ in range(3):
            assert (await daemon.alert(body))[0] == 200
            await setup.record("DryRun")
        record = await setup.record("DryRun")
        assert (record["spec"]["dryRun"], record["spec"]["drill"]) == (True, True)
        assert await setup.weights() == [75, 25]


async def test_a_real_alert_does_not_wait_for_a_dry_run_drill(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    if cluster.emulator is None:
        pytest.skip("needs faults")
    await setup.add_canary(weight=25)
    async with running(cluster, tmp_path) as daemon:
        refused = cluster.emulator.faults.fail(403, verb="patch", resource="rollbacks", subresource="status",
                                               times=None)  # fmt: skip
        assert (await daemon.alert(drill_webhook(setup, drill_mode="dry-run")))[0] == 200
        assert (await setup.record())["spec"]["dryRun"] is True
        status, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
        assert (status, answer["alerts"][0]["reason"]) == (200, "alert-fires")
        assert await setup.weights() == [100, 0]
        assert refused.hits
        cluster.emulator.faults.clear()

        async def is_rollback_proved() -> bool:
            phases = {one["spec"]["dryRun"]: one.get("status", {}).get("phase") for one in await setup.records()}
            return phases.get(False) == "Proved"

        await eventually(is_rollback_proved)
        await setup.set_weight(25)  # Pullback sets it to 0 again

        async def is_at_zero() -> bool:
            return await setup.weights() == [100, 0]

        await eventually(is_at_zero)
        await setup.set_status(phase="Failed", weight=0)

        async def are_all_ended() -> bool:
            phases = {one.get("status", {}).get("phase") for one in await setup.records()}
            return phases <= {"Completed", "DryRun", "Failed"}

        await eventually(are_all_ended)


async def test_a_dry_run_drill_does_not_end_a_real_rollback(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """One replica receives the real alert, and at the same time the other one that of the drill."""
    await setup.add_canary(weight=25)
    async with running(cluster, tmp_path) as one, running(cluster, tmp_path) as other:
        body = drill_webhook(setup, drill_mode="dry-run")
        real = builders.webhook(builders.alert(setup.namespace))
        (status, _), _ = await asyncio.gather(one.alert(real), other.alert(body))
        while status == 503:  # conflict with the record of the drill: Alertmanager tries again
            status, _ = await one.alert(real)

        async def is_proved() -> bool:
            records = [one for one in await setup.records() if not one["spec"]["dryRun"]]
            return [record.get("status", {}).get("phase") for record in records] == ["Proved"]

        await eventually(is_proved)
        assert await setup.weights() == [100, 0]
