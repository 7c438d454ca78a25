"""The daemon and the Flagger simulator after a restart of the daemon (invariant 5)."""

import asyncio
import datetime
from pathlib import Path

import pytest

from daemon.sandbox.flagger.controller import wall_clock
from tests.support.builders import objects as builders
from tests.support.builders.objects import ago
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.daemon_with_flagger import run_with_flagger
from tests.support.cluster.staged_release_setup import REVISIONS

A, C = "a" * 16, "c" * 16


async def test_after_a_restart_an_alert_older_than_the_revision_causes_no_rollback(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        starts_at = ago(minutes=1)
        await system.alert(fingerprint=A, starts_at=starts_at)
        await setup.record("Proved")
        await system.resolve(fingerprint=A, starts_at=starts_at)
        await system.simulator.deploy("3")
        await system.tick(2)
        await setup.record("Completed")
        assert await system.alert(fingerprint=C, starts_at=starts_at) == "PAUSE alert-older-than-revision"

        await system.restart()

        assert await system.alert(fingerprint=C, starts_at=starts_at) == "PAUSE alert-older-than-revision"
        assert await system.simulator.weights() == [95, 5]


async def test_after_a_restart_an_alert_about_a_replaced_revision_causes_no_rollback(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """Flagger keeps the start time of the first analysis. Only the record has that of the second one."""
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        starts_at = ago(minutes=1)
        await system.simulator.deploy("3")
        await system.tick()
        revision = await system.revision()

        async def is_recorded() -> bool:
            async with setup.http.get(REVISIONS.format(setup.namespace)) as response:
                records = (await response.json())["items"]
            return any(one.get("status", {}).get("revision") == revision for one in records)

        await eventually(is_recorded)
        await system.restart()

        assert await system.alert(starts_at=starts_at) == "PAUSE alert-older-than-revision"
        assert await setup.records() == []


async def test_gates_stay_closed_until_a_restarted_daemon_has_read_all_rollbacks(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    if cluster.emulator is None:
        pytest.skip("faults need the embedded API")
    await setup.add_canary(weight=10)
    body = builders.hook(setup.namespace)
    async with running(cluster, tmp_path) as daemon:
        assert (await daemon.hook("pre-rollout", body))[0] == 200
        await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
        await setup.record("Proved")
    cluster.emulator.faults.slow(0.7, verb="list", resource="rollbacks", user_agent="pullback")
    gates = ["confirm-rollout", "pre-rollout", "confirm-traffic-increase", "confirm-promotion"]
    async with running(cluster, tmp_path, wait=False) as daemon:
        async with asyncio.timeout(5):
            ready = False
            while not ready:
                ready = (await daemon.get("/readyz"))[0] == 200
                answers = [(await daemon.hook(kind, body))[0] for kind in gates]

                assert answers == [403] * 4

        assert (await daemon.hook("rollback", body))[0] == 200


async def test_an_old_rollback_does_not_apply_to_an_analysis_that_started_while_the_daemon_was_stopped(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """The canary fails and is analysed again. The old rollback does not apply any more."""
    async with run_with_flagger(cluster, setup, tmp_path, hooks=["rollback"], now=wall_clock) as system:
        failed_revision = await system.revision()
        await system.alert(starts_at=ago(seconds=0))
        # Time must really pass, because Pullback corrects a clock of Flagger that jumps ahead.
        next_start = wall_clock() + datetime.timedelta(seconds=8)
        await setup.record("Proved")
        pause = system.simulator.flagger.pause_after("rollback")
        tick = asyncio.create_task(system.simulator.flagger.tick(setup.namespace, "podinfo"))
        await pause.reached(within=60)
        await system.stop()  # Flagger has received the status 200
        pause.release()
        await tick
        assert await system.phase() == "Failed"
        await system.simulator.deploy("1")
        await system.tick()
        await asyncio.sleep((next_start - wall_clock()).total_seconds())
        await system.simulator.deploy("2")
        await system.tick(2)
        assert await system.simulator.weights() == [95, 5]

        await system.start()

        await system.record(f"podinfo-{failed_revision}", "Completed")
        assert await system.simulator.weights() == [95, 5]
        assert await system.call_webhook("rollback") == 403
