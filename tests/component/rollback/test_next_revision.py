"""A rollback follows the pods, not the name of a revision (invariants 6 and 9), in virtual time."""

import asyncio

import pytest

from tests.support.simulation import simulated_release
from tests.support.simulation.simulated_release import NAMESPACE

ROUTES = "virtualservices.networking.istio.io"


async def stays_at_zero(release, seconds):
    await release.wait_for(lambda: release.weight == 0, within=0.5, every=0.01)
    for _ in range(seconds):
        await asyncio.sleep(1)
        assert release.weight == 0


async def roll_back_a_pipeline(release, seconds):
    release.api.patch(ROUTES, release.name, NAMESPACE, {"metadata": {"annotations": None}})
    await asyncio.sleep(10)
    release.set_weight(25)
    await asyncio.sleep(10)
    await release.send_alert()
    await release.send_alert(status="resolved")
    await asyncio.sleep(seconds)


@pytest.mark.parametrize("seconds", [1, 60], ids=["the old pods run", "after the scale-down"])
def test_a_fix_gets_its_weight_when_it_has_replaced_the_pods(seconds, tmp_path):
    async def scenario(release):
        async with release.daemon():
            await roll_back_a_pipeline(release, seconds)
            release.deploy("never-ready")
            await release.kubelet.break_pods(NAMESPACE, release.deployment)
            release.set_weight(25)
            await stays_at_zero(release, 20)
        async with release.daemon():
            release.set_weight(25)
            await stays_at_zero(release, 20)
            assert release.rollbacks == ["Proved"]
            release.deploy("fix")
            release.set_weight(10)
            await stays_at_zero(release, 3)
            await release.wait_for(lambda: release.weight == 10, within=60)
            assert release.rollbacks == ["Completed"]
            (record,) = release.api.list("rollbacks.pullback.dev", NAMESPACE)
            assert not record["status"].get("driftCorrections"), "the weight of a fix undoes no rollback"

    simulated_release.run_staged(scenario, tmp_path, seed=0)


@pytest.mark.parametrize("is_fix", [False, True], ids=["before the alert", "after the alert"])
def test_a_second_push_is_rolled_back_if_its_pods_had_the_requests(is_fix, tmp_path):
    async def scenario(release):
        async with release.daemon():
            release.deploy("first")
            await release.wait_for(lambda: release.weight > 0, within=120)
            started_at = release.loop.now()
            await asyncio.sleep(1.5)
            release.deploy("second")
            await asyncio.sleep(7)  # its pods are ready, and Flagger's interval is not over
            started_at = started_at if is_fix else release.loop.now()
            assert await release.alert(started_at) == 200
            assert await release.alert(started_at, status="resolved") == 200
            await release.wait_for(lambda: release.phase in {"Failed", "Succeeded"}, within=600, every=1)
            await asyncio.sleep(20)
            expected = ("Succeeded", ["Completed"]) if is_fix else ("Failed", ["Completed", "Completed"])
            assert (release.phase, release.rollbacks) == expected

    simulated_release.run(scenario, tmp_path, seed=0)


def test_flagger_removes_the_pods_only_after_the_proof_window(tmp_path):
    async def scenario(release):
        async with release.daemon():
            release.deploy("bad")
            await release.wait_for(lambda: release.weight > 0, within=120)
            await asyncio.sleep(8)  # Flagger asks again in 2 s
            await release.send_alert()
            await stays_at_zero(release, simulated_release.TIMES["proof"]["window"])
            assert release.phase == "Progressing"
            await release.wait_for(lambda: release.phase == "Failed", within=10)

    simulated_release.run(scenario, tmp_path, seed=0)


def test_a_person_can_roll_back_a_fix_that_waits_for_its_pods(tmp_path):
    async def scenario(release):
        async with release.daemon():
            await roll_back_a_pipeline(release, 1)
            release.deploy("fix")
            release.set_weight(25)
            await asyncio.sleep(1)
            spec = {"canaryRef": {"name": release.name}, "reason": "wrong image"}
            metadata = {"namespace": NAMESPACE, "name": "the-fix"}
            release.api.create(
                {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": metadata, "spec": spec}
            )
            await stays_at_zero(release, 40)
            assert release.rollbacks == ["Completed", "Proved"]

    simulated_release.run_staged(scenario, tmp_path, seed=0)


def test_a_new_revision_without_replicas_and_weight_ends_the_rollback(tmp_path):
    async def scenario(release):
        async with release.daemon():
            await roll_back_a_pipeline(release, 1)
            release.api.patch("deployments.apps", release.deployment, NAMESPACE, {"spec": {"replicas": 0}})
            release.deploy("previous")
            await release.wait_for(lambda: release.rollbacks == ["Completed"], within=20)

    simulated_release.run_staged(scenario, tmp_path, seed=0)


def test_a_weight_for_the_rolled_back_revision_does_not_go_to_the_fix(tmp_path):
    async def scenario(release):
        async with release.daemon():
            await roll_back_a_pipeline(release, 1)
            release.set_weight(25)
            await asyncio.sleep(1.5)
            release.deploy("fix")
            await stays_at_zero(release, 30)
            assert release.rollbacks == ["Completed"]

    simulated_release.run_staged(scenario, tmp_path, seed=0)
