"""The daemon and the Flagger simulator with several revisions.

A rollback applies to one revision only (invariant 4).
"""

import re
from pathlib import Path

import pytest

from daemon.sandbox.flagger.canary import Canary
from tests.support.builders import objects as builders
from tests.support.builders.objects import ago
from tests.support.cluster import kubectl
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CANARIES, ROLLBACKS, CanarySetup
from tests.support.cluster.cli_runner import Pullback, pullback
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.daemon_with_flagger import (
    AT_10,
    ZERO,
    conditions,
    permanent_fields,
    run_with_flagger,
    webhook_calls,
    weight_increases,
)
from tests.support.cluster.flagger_recordings import HOOKS

__all__ = ["pullback"]

A, B, C = "a" * 16, "b" * 16, "c" * 16
"""Fingerprints of alerts for the revisions with these names."""

INITIALIZED = ("full-life", "Initialization done!")


async def test_a_new_revision_that_is_deployed_during_a_rollback_gets_traffic(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        started_at = ago(minutes=1)
        offset = len(system.log())
        assert await system.alert(fingerprint=A, starts_at=started_at) == "ROLL_BACK alert-fires"
        first = (await setup.record("Proved"))["metadata"]["name"]
        await system.resolve(fingerprint=A, starts_at=started_at)
        await system.simulator.run_action("revision 3")
        await system.tick(3)
        lines = [line for line in system.log()[offset:] if not line.startswith("HOOK event")]

        assert lines == [
            "ALERT firing -> ROLL_BACK alert-fires",
            "VS weights=100/0 gen=4",
            "ALERT resolved -> RESUME alert-resolved",
            "LAB revision 3",
            "DEPLOY podinfo replicas=2 rev=3",
            "TICK",
            "CANARY phase=Progressing canaryWeight=0 failedChecks=0 iterations=0 applied=C promoted=A",
            "TICK",
            "HOOK rollback phase=Progressing -> 403",
            "HOOK pre-rollout phase=Progressing -> 200",
            "HOOK confirm-traffic-increase phase=Progressing -> 200",
            "VS weights=95/5 gen=5",
            "CANARY phase=Progressing canaryWeight=5 failedChecks=0 iterations=0 applied=C promoted=A",
            "TICK",
            "HOOK rollback phase=Progressing -> 403",
            "HOOK rollout phase=Progressing -> 200",
            "HOOK confirm-traffic-increase phase=Progressing -> 200",
            "VS weights=90/10 gen=6",
            "CANARY phase=Progressing canaryWeight=10 failedChecks=0 iterations=0 applied=C promoted=A",
        ]
        completed = await system.record(first, "Completed")
        assert conditions(completed)[-1] == ("Completed", "NewRevisionBegan")
        assert completed["status"]["message"].startswith("new-revision-began: ")

        # An alert for revision A does not roll back revision B, even if it fires again.
        assert await system.alert(fingerprint=A, starts_at=started_at) == "IGNORE alert-older-than-revision"
        assert await system.alert(fingerprint=C, starts_at=started_at) == "PAUSE alert-older-than-revision"
        assert await system.simulator.weights() == [90, 10]

        assert await system.alert(fingerprint=B) == "ROLL_BACK alert-fires"
        assert await system.simulator.weights() == ZERO
        assert webhook_calls(await system.tick()) == ["rollback 200", "post-rollout 200"]
        await system.record(f"podinfo-{await system.revision()}", "Completed")
        assert permanent_fields(await system.record(first, "Completed")) == permanent_fields(completed)
        assert len(await setup.records()) == 2


async def test_a_critical_alert_that_keeps_firing_stops_increases_of_the_next_revision(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """Alertmanager does not repeat the alert. The annotation on the Canary keeps it after a restart."""
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        started_at = ago(minutes=1)
        assert await system.alert(fingerprint=A, starts_at=started_at) == "ROLL_BACK alert-fires"
        await setup.record("Proved")
        await eventually(system.has_alert_pause)
        await system.restart()
        await system.simulator.deploy("3")
        lines = await system.tick(3)

        assert (webhook_calls(lines)[-1], weight_increases(lines)) == ("confirm-traffic-increase 403", [])
        assert await system.alert(fingerprint=A, starts_at=started_at) == "PAUSE alert-older-than-revision"
        await system.resolve(fingerprint=A, starts_at=started_at)
        assert weight_increases(await system.tick(2)) == ["weights=95/5", "weights=90/10"]


async def test_a_critical_alert_older_than_the_revision_stops_increases(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        started_at = ago(days=400)
        assert await system.alert(starts_at=started_at) == "PAUSE alert-older-than-revision"
        assert weight_increases(await system.tick(2)) == []
        assert await system.simulator.weights() == [90, 10]
        assert await setup.records() == []


async def test_the_command_in_the_manual_starts_another_analysis_of_the_same_revision(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    """Flagger does not analyse a failed template again, also if the record is deleted."""
    page = (kubectl.CHECKOUT / "docs/how-to/tune.md").read_text("utf-8")
    found = re.search(r"\| Flagger \| `([^`]+)`", page)
    assert found is not None
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        started_at = ago(minutes=1)
        assert await system.alert(fingerprint=A, starts_at=started_at) == "ROLL_BACK alert-fires"
        await system.tick_until("Failed")
        await system.resolve(fingerprint=A, starts_at=started_at)
        first = (await setup.record("Completed"))["metadata"]["name"]
        image = (await system.simulator.target())["spec"]["template"]["spec"]["containers"][0]["image"]
        await setup.delete(ROLLBACKS, first)
        await system.tick(2)
        assert (await system.phase(), await system.simulator.weights()) == ("Failed", ZERO)

        command = found[1].replace("checkout", "podinfo").replace("shop", setup.namespace)
        _, _, problem = await pullback("release", "podinfo", "-n", setup.namespace)
        assert problem.endswith(f"to start another analysis of the same version: {command}\n")
        assert await kubectl.run(cluster, command) == (0, "deployment.apps/podinfo restarted\n")

        await system.tick(2)
        assert (await system.phase(), await system.simulator.weights()) == ("Progressing", [95, 5])
        assert (await system.simulator.target())["spec"]["template"]["spec"]["containers"][0]["image"] == image


async def test_an_alert_that_caused_a_rollback_does_not_roll_back_the_next_revision(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        started_at = ago(seconds=0)
        await system.alert(fingerprint=A, starts_at=started_at)
        await setup.record("Proved")
        await eventually(system.has_alert_pause)
        await system.simulator.deploy("3")
        await system.tick(2)

        # Within the clock tolerance, the alert can be for revision B. But it has already caused a rollback.
        assert await system.alert(fingerprint=A, starts_at=started_at) == "PAUSE already-handled"
        assert len(await setup.records()) == 1
        await system.resolve(fingerprint=A, starts_at=started_at)
        assert weight_increases(await system.tick()) == ["weights=95/5"]


async def test_an_alert_for_a_new_revision_counts_while_the_old_record_cannot_be_completed(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    if cluster.emulator is None:
        pytest.skip("faults need the embedded API")
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        await system.alert(fingerprint=A)
        first = (await setup.record("Proved"))["metadata"]["name"]
        await system.resolve(fingerprint=A)
        cluster.emulator.faults.fail(500, verb="patch", resource="rollbacks", name=first, times=None)
        await system.simulator.deploy("3")
        await system.tick(2)
        assert await system.simulator.weights() == [95, 5]

        body = builders.webhook(builders.alert(setup.namespace, fingerprint=B))
        await system.daemon.alert(body)

        await eventually(system.is_at_zero)
        cluster.emulator.faults.clear()
        await system.record(first, "Completed")
        await system.record(f"podinfo-{await system.revision()}", "Proved")


async def test_the_rollback_webhook_is_closed_for_the_checksum_of_another_revision(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path, until=INITIALIZED) as system:
        old = Canary(await system.simulator.canary()).checksum
        await system.simulator.deploy("2")
        lines = await system.tick(2)  # confirm-rollout contains the old checksum, and the others the new one
        new = Canary(await system.simulator.canary()).checksum
        assert webhook_calls(lines)[0] == "confirm-rollout 200"
        await system.alert()

        assert (await system.call_webhook("rollback", old), await system.call_webhook("rollback", new)) == (403, 200)
        record = await setup.record("Proved")
        assert record["status"]["checksum"] == new

        await system.restart()

        assert (await system.call_webhook("rollback", old), await system.call_webhook("rollback", new)) == (403, 200)
        assert webhook_calls(await system.tick()) == ["rollback 200", "post-rollout 200"]


async def test_confirm_rollout_accepts_the_checksum_of_the_previous_revision(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path) as daemon:
        old, new = builders.hook(setup.namespace, checksum="58b65dd85"), builders.hook(setup.namespace)
        assert (await daemon.hook("confirm-rollout", old))[0] == 200
        await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
        assert (await daemon.hook("confirm-rollout", old))[0] == 403

        assert (await daemon.hook("rollback", new))[0] == 200
        assert (await daemon.hook("rollback", old))[0] == 403


async def test_an_alert_that_pauses_stops_increases_until_it_is_resolved(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    started_at, warning = ago(seconds=0), {"severity": "warning", "alertname": "CanaryLatencyDegradation"}
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        assert await system.alert(**warning, starts_at=started_at) == "PAUSE alert-pauses"
        lines = await system.tick(2)
        assert webhook_calls(lines) == ["rollback 403", "rollout 200", "confirm-traffic-increase 403"] * 2
        assert await system.simulator.weights() == [90, 10]

        await system.restart()

        assert webhook_calls(await system.tick())[-1] == "confirm-traffic-increase 403"
        assert (await system.simulator.canary())["status"]["failedChecks"] == 0
        assert await system.alert(**warning, starts_at=started_at, status="resolved") == "RESUME alert-resolved"
        lines = await system.tick()
        assert (webhook_calls(lines)[-1], weight_increases(lines)) == (
            "confirm-traffic-increase 200",
            ["weights=85/15"],
        )
        assert await system.alert(**warning, starts_at=started_at) == "IGNORE firing-after-resolved"
        assert await system.call_webhook("confirm-traffic-increase") == 200
        assert await setup.records() == []


async def test_a_pause_does_not_apply_to_the_next_revision(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        await system.alert(severity="warning", starts_at=ago(minutes=1))
        assert await system.call_webhook("confirm-traffic-increase") == 403
        await system.simulator.deploy("3")
        lines = await system.tick(2)

        assert weight_increases(lines) == ["weights=95/5"]
        assert await system.alert(severity="warning", starts_at=ago(minutes=1)) == "IGNORE alert-older-than-revision"

        async def has_no_pause() -> bool:
            found = (await setup.get(CANARIES, "podinfo"))["metadata"].get("annotations", {})
            return not any("paused-by" in key for key in found)

        await eventually(has_no_pause)


async def test_a_pause_alert_that_arrives_after_its_resolution_does_not_close_the_gate(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    started_at = ago(seconds=0)
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        assert (
            await system.alert(severity="warning", starts_at=started_at, status="resolved")
            == "IGNORE nothing-to-resume"
        )
        assert await system.alert(severity="warning", starts_at=started_at) == "IGNORE firing-after-resolved"
        assert weight_increases(await system.tick()) == ["weights=85/15"]


async def test_a_rollback_alert_that_arrives_after_its_resolution_still_causes_a_rollback(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    started_at = ago(seconds=0)
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        assert await system.alert(starts_at=started_at, status="resolved") == "IGNORE resolved-keeps-rollback"
        assert await system.alert(starts_at=started_at) == "ROLL_BACK alert-fires"
        assert await system.simulator.weights() == ZERO


async def test_a_second_analysis_of_the_same_revision_has_its_own_record(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path, until=AT_10) as system:
        failed_revision, started_at = await system.revision(), ago(seconds=0)
        await system.alert(fingerprint=A, starts_at=started_at)
        await system.tick()
        first = await system.record(f"podinfo-{failed_revision}", "Completed")
        await system.resolve(fingerprint=A, starts_at=started_at)
        await system.simulator.deploy("1")
        await system.tick()
        await system.simulator.deploy("2")
        lines = await system.tick(3)

        assert await system.revision() == failed_revision
        assert webhook_calls(lines)[:2] == ["confirm-rollout 200", "rollback 403"]
        assert weight_increases(lines) == ["weights=95/5", "weights=90/10"]
        assert await system.alert(fingerprint=A, starts_at=started_at) == "IGNORE already-handled"

        assert await system.alert(fingerprint=B) == "ROLL_BACK alert-fires"
        assert await system.simulator.weights() == ZERO
        assert webhook_calls(await system.tick()) == ["rollback 200", "post-rollout 200"]
        second = await system.record(f"podinfo-{failed_revision}-2", "Completed")
        assert second["spec"]["revision"] == failed_revision
        assert permanent_fields(await system.record(f"podinfo-{failed_revision}", "Completed")) == permanent_fields(
            first
        )


async def test_a_template_that_is_reverted_during_a_rollback_fails_without_traffic(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """The Deployment gets the promoted template again. For Flagger, this is not a new revision."""
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        await system.alert()
        await setup.record("Proved")
        await system.simulator.deploy("1")
        lines = await system.tick()

        assert webhook_calls(lines) == ["rollback 200", "post-rollout 200"]
        assert (await setup.record("Completed"))["spec"]["revision"] != await system.revision()
        assert await system.simulator.weights() == ZERO
        # No analysis is running. The gates for increases stay closed, and a new revision can start.
        assert [await system.call_webhook(kind) for kind in HOOKS] == [200, 403, 200, 403, 403, 403, 200, 200]
