"""A rolled-back revision stays at 0 when a deployment brings it back (invariant 6), in virtual time."""

import asyncio

import pytest

from tests.support.simulation import simulated_release
from tests.support.simulation.simulated_release import NAMESPACE

ROLLBACKS = "rollbacks.pullback.dev"


async def roll_back_and_fix(release):
    release.deploy("bad")
    await release.wait_for(lambda: release.weight > 0, within=120)
    await release.send_alert()
    await asyncio.sleep(30)
    await release.send_alert(status="resolved")
    release.deploy("fix")
    await release.wait_for(lambda: release.weight > 0, within=120)
    await release.wait_for(lambda: release.rollbacks == ["Completed"], within=1)  # the fix waits for no record


async def is_held(release):
    await release.wait_for(lambda: len(release.rollbacks) == 2 and release.weight == 0, within=30)
    for _ in range(60):
        await asyncio.sleep(1)
        assert release.weight == 0
    first, second = release.api.list(ROLLBACKS, NAMESPACE)
    assert (second["spec"]["trigger"], second["spec"]["revision"]) == ("Return", first["spec"]["revision"])
    return second["metadata"]["name"]


@pytest.mark.parametrize("end", ["release", "delete"])
def test_without_a_controller_it_is_held_until_a_person_ends_the_rollback(end, tmp_path):
    async def scenario(release):
        async with release.daemon(), release.replica():
            await roll_back_and_fix(release)
            release.deploy("bad")
            release.set_weight(25)
            await release.wait_for(lambda: release.weight == 0, within=0.1, every=0.01)
            name = await is_held(release)
            if end == "release":
                released = {"metadata": {"annotations": {"pullback.dev/released-by": "alice"}}}
                release.api.patch(ROLLBACKS, name, NAMESPACE, released)
            else:
                release.api.delete(ROLLBACKS, name, NAMESPACE)
                release.api.patch("deployments.apps", release.deployment, NAMESPACE, {"spec": {"replicas": 2}})
            await release.wait_for(lambda: release.weight > 0, within=120)
            await asyncio.sleep(10)
            assert release.weight > 0
            assert set(release.rollbacks) == {"Completed"}

    simulated_release.run_staged(scenario, tmp_path, seed=0)


@pytest.mark.parametrize("run", [simulated_release.run, simulated_release.run_staged], ids=["Flagger", "stage driver"])
def test_it_is_held_if_it_returns_while_the_daemon_is_stopped(run, tmp_path):
    async def scenario(release):
        async with release.daemon():
            await roll_back_and_fix(release)
        release.deploy("bad")
        async with release.daemon():
            await is_held(release)
            release.deploy("good")
            await release.wait_for(lambda: release.weight > 0, within=120)

    run(scenario, tmp_path, seed=0)
