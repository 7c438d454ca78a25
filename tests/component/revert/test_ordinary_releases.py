"""`revert` and `promote --full` with the daemon and the simulated Flagger."""

import asyncio

import pytest

from tests.support.builders import objects
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.revert_setup import image, promoted, ticking

LONG_BAKE = {"policy": {"promotion": {"bake": "3650d", "approval": "none"}}}


@pytest.mark.parametrize("had_alarm", [False, True], ids=["control", "after an alarm"])
async def test_an_alarm_that_is_over_is_no_evidence_against_stable(cluster, setup, tmp_path, pullback, had_alarm):
    """An alert in the bake of podinfo:2 ends. The next canary fails, and a pipeline runs `wait || revert --yes`."""
    canary = ("podinfo", "-n", setup.namespace)
    async with promoted(cluster, setup, tmp_path, groups=LONG_BAKE) as system:
        if had_alarm:
            alert = objects.alert(setup.namespace, canary="", deployment="podinfo-primary")
            await system.daemon.alert(objects.webhook(alert))
            await setup.record("Failed")
            await asyncio.sleep(2)
            await system.daemon.alert(objects.webhook(alert | {"status": "resolved"}))
            await asyncio.sleep(5)
            status = " ".join((await pullback("status", *canary))[1].split())
            assert "action required" not in status, status
        await system.simulator.deploy("3")
        await system.tick(2)
        await pullback("rollback", *canary, "--reason", "errors")
        await system.tick_until("Failed")
        async with ticking(system):
            _, out, err = await pullback("revert", *canary, "--yes")
        assert await image(system, "podinfo-primary") == "podinfo:2", out + err


async def test_promote_full_right_after_the_deployment_of_a_hotfix(cluster, setup, tmp_path, pullback):
    """Flagger notices a deployment only at its next interval. The person has named no revision."""

    async def skips_analysis():
        return (await setup.get(CANARIES, "podinfo"))["spec"].get("skipAnalysis")

    async with promoted(cluster, setup, tmp_path) as system:
        await system.simulator.deploy("3")
        command = asyncio.create_task(pullback("promote", "podinfo", "-n", setup.namespace, "--full"))
        await asyncio.wait([command], timeout=4)
        # The simulated analysis can end between two reads of the command, so Flagger rests until it is told to skip it.
        await system.tick_until("Progressing")
        await eventually(skips_analysis)
        async with ticking(system):
            code, out, err = await command
        assert (code, "without its remaining steps" in out) == (0, True), out + err
        assert await image(system, "podinfo-primary") == "podinfo:3"


async def test_the_command_that_status_prints_finishes_the_undo_of_a_config_map(cluster, setup, tmp_path, pullback):
    canary = ("podinfo", "-n", setup.namespace)

    async def commit(checksum):
        metadata = {"annotations": checksum and {"checksum/config": checksum}}
        await setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"template": {"metadata": metadata}}})
        await system.tick(2)

    async with promoted(cluster, setup, tmp_path) as system:
        await commit("bad")
        await system.tick_until("Succeeded")
        await commit(None)
        assert "pullback revert" in (await pullback("status", *canary))[1]
        result = await pullback("revert", *canary, "--yes", "--wait", "0")
        assert not await setup.records(), result
