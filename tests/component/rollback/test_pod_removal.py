"""After the abort of a Rollout without a router, its pods go as far as users gain. Argo Rollouts does not run here."""

import asyncio

import pytest

from tests.support.cluster.api import Cluster
from tests.support.cluster.argo_rollout_setup import ROLLOUTS
from tests.support.cluster.controller_recordings import objects_at
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.recorded_rollouts import COLLECTIONS, fire, load
from tests.support.cluster.scripted_verdicts import ScriptedVerdicts

RECORDING, REPLICA_SETS = "rollback-argo-replicas", COLLECTIONS["ReplicaSet"]
STATUS = objects_at(RECORDING, "released")["Rollout/cart"]["status"]
CANARY, STABLE = f"cart-{STATUS['currentPodHash']}", f"cart-{STATUS['stableRS']}"


@pytest.fixture
def cluster(emulator, tmp_path):
    return Cluster(emulator.kubeconfig(tmp_path / "kubeconfig"), emulator.url, emulator)


@pytest.fixture
def lost_shares(monkeypatch):
    return ScriptedVerdicts(monkeypatch).lost_shares


@pytest.fixture(autouse=True)
async def _half_of_four_pods(setup):
    await load(setup, RECORDING)
    for name in (CANARY, STABLE):
        await set_pods(setup, name, 2)


async def set_pods(setup, name, ready, replicas=2):
    await setup.merge(REPLICA_SETS, name, {"spec": {"replicas": replicas}})
    await setup.merge(REPLICA_SETS, f"{name}/status", {"status": {"replicas": replicas, "readyReplicas": ready}})


async def count(setup, name=CANARY):
    return (await setup.get(REPLICA_SETS, name))["spec"]["replicas"]


async def until_scaled(setup, replicas):
    async def is_scaled():
        return await count(setup) == replicas

    await eventually(is_scaled)


async def assert_stays(setup):
    await asyncio.sleep(1.5)  # longer than the wait for the evidence
    assert await count(setup) == 2


async def test_a_canary_that_fails_most_requests_loses_all_pods(cluster, setup, tmp_path, lost_shares):
    lost_shares[setup.namespace] = 0.9
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, setup)
        await until_scaled(setup, 0)
    assert await count(setup, STABLE) == 2


async def test_another_canary_loses_its_pods_as_those_of_stable_get_ready(cluster, setup, tmp_path, pullback):
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, setup)
        await until_scaled(setup, 1)
        await set_pods(setup, CANARY, 1, replicas=1)
        _, status, _ = await pullback("status", "cart", "-n", setup.namespace)
        assert "the pods of the canary still get 33.3% of the requests" in " ".join(status.split())

        await set_pods(setup, STABLE, 3, replicas=4)
        await until_scaled(setup, 0)


async def test_pods_that_are_not_ready_do_not_come_back(cluster, setup, tmp_path):
    await set_pods(setup, CANARY, 0)
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, setup)
        await until_scaled(setup, 0)


async def test_the_only_ready_pods_stay_although_a_late_watch_shows_others(cluster, setup, tmp_path, lost_shares):
    lost_shares[setup.namespace] = 1.0
    async with running(cluster, tmp_path) as daemon:
        cluster.emulator.faults.freeze_watches("replicasets")
        await set_pods(setup, STABLE, 0)
        await fire(daemon, setup)
        await assert_stays(setup)


async def test_a_dry_run_removes_no_pod(cluster, setup, tmp_path, lost_shares):
    lost_shares[setup.namespace] = 1.0
    await setup.merge(ROLLOUTS, "cart/status", {"status": {"abort": True}})
    async with running(cluster, tmp_path, rollback={"dry_run": True}) as daemon:
        await fire(daemon, setup)
        await assert_stays(setup)


@pytest.mark.parametrize("is_protected", [True, False])
async def test_the_abort_of_another_client_counts_only_for_a_protected_rollout(cluster, setup, tmp_path, is_protected):
    async def has_revision():
        return (await setup.get("/apis/pullback.dev/v1alpha1/namespaces/{}/canaryrevisions", ""))["items"]

    if is_protected:
        await setup.protect("cart", ROLLOUTS)
    async with running(cluster, tmp_path):
        await eventually(has_revision)
        await load(setup, RECORDING, "rolled back", kinds=["Rollout"], exists=True)
        await setup.record()
        await (until_scaled(setup, 1) if is_protected else assert_stays(setup))
