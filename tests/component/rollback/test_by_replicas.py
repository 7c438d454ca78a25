"""The canary of the Kubernetes documentation: two Deployments behind one Service."""

import pytest

from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROLLBACKS
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME, workload
from tests.support.cluster.finish_setup import CANARY, STABLE, kubelet


@pytest.fixture(autouse=True)
async def release(setup):
    canary = workload(setup.namespace, "canary", "v4", replicas=1)
    canary["metadata"]["annotations"] = {"pullback.dev/stable-workload": STABLE}
    service = {"metadata": {"name": NAME}, "spec": {"selector": {"app": NAME}, "ports": [{"port": 80}]}}
    await setup.create("/api/v1/namespaces/{}/services", {"apiVersion": "v1", "kind": "Service", **service})
    await setup.create(DEPLOYMENTS, workload(setup.namespace, "stable", "v3", replicas=3))
    await setup.create(DEPLOYMENTS, canary)


def alert(setup, **labels):
    return builders.webhook(builders.alert(setup.namespace, "", deployment=CANARY, **labels))


async def wait_for(setup, phases, replicas):
    async def is_reached():
        found = [one.get("status", {}).get("phase") for one in (await setup.get(ROLLBACKS, ""))["items"]]
        return (found, (await setup.get(DEPLOYMENTS, CANARY))["spec"]["replicas"]) == (phases, replicas)

    await eventually(is_reached, within=20)


async def test_it_has_no_pods_until_the_fix(cluster, setup, tmp_path, pullback):
    async with kubelet(cluster, setup), running(cluster, tmp_path) as daemon:
        assert "25%" in (await pullback("status", CANARY, "-n", setup.namespace))[1]
        assert "cannot roll it back" not in (await pullback("doctor"))[1]
        assert (await daemon.alert(alert(setup, severity="warning")))[0] == 200
        await wait_for(setup, [], 1)
        assert (await daemon.alert(alert(setup)))[0] == 200
        await wait_for(setup, ["Proved"], 0)
        await setup.merge(DEPLOYMENTS, CANARY, {"spec": {"replicas": 2}})
        await wait_for(setup, ["Proved"], 0)
        await setup.merge(DEPLOYMENTS, CANARY, {"spec": workload(setup.namespace, "canary", "v5")["spec"]})
        await wait_for(setup, ["Completed"], 2)


async def test_the_only_healthy_copy_stays_until_stable_is_back(cluster, setup, tmp_path):
    await setup.merge(DEPLOYMENTS, STABLE, {"spec": {"replicas": 0}})
    async with kubelet(cluster, setup), running(cluster, tmp_path) as daemon:
        await daemon.alert(alert(setup))
        await wait_for(setup, ["Escalated"], 1)
        await setup.merge(DEPLOYMENTS, STABLE, {"spec": {"replicas": 1}})
        await wait_for(setup, ["Proved"], 0)


async def test_a_dry_run_leaves_the_pods(cluster, setup, tmp_path):
    async with kubelet(cluster, setup), running(cluster, tmp_path, rollback={"dry_run": True}) as daemon:
        await daemon.alert(alert(setup))
        await wait_for(setup, ["DryRun"], 1)
