"""The pause that a critical alert leaves for the fix."""

from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.daemon_with_flagger import run_with_flagger, stays_false


async def test_a_restart_does_not_undo_the_resume_of_the_pause_that_a_rollback_leaves(
    cluster, setup, tmp_path, pullback
):
    async def read_pauses():
        annotations = (await setup.get(CANARIES, "podinfo"))["metadata"].get("annotations", {})
        return [name for name in annotations if name.startswith("paused-by.")]

    await setup.add_canary(weight=10)
    alert = builders.webhook(builders.alert(setup.namespace))
    async with running(cluster, tmp_path) as daemon:
        await daemon.alert(alert)
        await eventually(read_pauses)
    assert (await pullback("resume", "podinfo", "-n", setup.namespace, "--alerts"))[0] == 0

    async with running(cluster, tmp_path):
        await stays_false(read_pauses, within=1)


async def test_an_alert_that_arrives_after_flagger_has_failed_the_revision_holds_the_fix(cluster, setup, tmp_path):
    async with run_with_flagger(cluster, setup, tmp_path, hooks=("confirm-traffic-increase",)) as system:
        system.simulator.stub.answers["rollout"] = 500
        await system.tick_until("Failed")
        await setup.record("Completed")

        assert await system.alert() == "IGNORE no-active-canary"
        _, answer = await system.daemon.alert(builders.webhook(builders.alert(setup.namespace)))
        assert "holds the next revision" in answer["alerts"][0]["detail"]

        system.simulator.stub.answers["rollout"] = 200
        await system.simulator.deploy("3")
        await system.tick(4)
        assert (await system.phase(), await system.has_alert_pause()) == ("Progressing", True)
        assert (await system.simulator.weights())[1] <= 5
        await system.resolve()
