"""After `helm uninstall`, the autoscaler of a pipeline's canary works again.

`finish` pauses it after each release, and only the daemon ends that pause. No manifest has the paused field, so no
deployment removes it. KEDA then keeps each later canary at 0 pods, and an HPA never scales it up.
"""

import json

import pytest

from tests.support.cluster import discovered_canary
from tests.support.cluster.canary_setup import AUTOSCALERS, DEPLOYMENTS, ROUTES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME
from tests.support.cluster.finish_setup import CANARY, kubelet

SCALED_OBJECTS = "/apis/keda.sh/v1alpha1/namespaces/{}/scaledobjects"
TARGET = {"apiVersion": "apps/v1", "kind": "Deployment", "name": CANARY}
MANIFESTS = {
    SCALED_OBJECTS: {
        "apiVersion": "keda.sh/v1alpha1",
        "kind": "ScaledObject",
        "spec": {"scaleTargetRef": TARGET, "minReplicaCount": 2, "triggers": [{"type": "cpu", "metadata": {}}]},
    },
    AUTOSCALERS: {
        "apiVersion": "autoscaling/v2",
        "kind": "HorizontalPodAutoscaler",
        "spec": {"scaleTargetRef": TARGET, "minReplicas": 2, "maxReplicas": 20},
    },
}


async def deploy(setup, collection):
    """A server-side apply, as Helm 4 sends it."""
    body = MANIFESTS[collection] | {"metadata": {"name": CANARY}}
    path = f"{collection.format(setup.namespace)}/{CANARY}"
    headers, parameters = {"Content-Type": "application/apply-patch+yaml"}, {"fieldManager": "helm", "force": "true"}
    async with setup.http.patch(path, data=json.dumps(body), headers=headers, params=parameters) as answer:
        assert answer.ok or answer.status == 415, await answer.text()
    if answer.status == 415:  # the embedded server has no server-side apply for an HPA
        await setup.merge(collection, CANARY, body, manager="helm")


async def read_pause(setup, collection):
    found = await setup.get(collection, CANARY)
    policy = found["spec"].get("behavior", {}).get("scaleUp", {}).get("selectPolicy")
    replicas = found["metadata"].get("annotations", {}).get("autoscaling.keda.sh/paused-replicas")
    return "scaleUp is Disabled" if policy == "Disabled" else replicas and f"paused-replicas is {replicas}"


@pytest.fixture(params=MANIFESTS, ids=["KEDA", "HPA"])
async def collection(request, setup, monkeypatch, pullback):
    """It comes after ``pullback``, which clears the environment."""
    monkeypatch.setenv("PULLBACK_KUBERNETES__NAMESPACES", json.dumps([setup.namespace]))
    monkeypatch.setenv("PULLBACK_LEASE__NAMESPACE", setup.namespace)
    await setup.create(request.param, MANIFESTS[request.param] | {"metadata": {"name": CANARY}})
    await deploy(setup, request.param)
    return request.param


async def read_replicas(setup):
    return (await setup.get(DEPLOYMENTS, CANARY))["spec"]["replicas"]


@pytest.mark.parametrize("option", ["--uninstall", "--yes"])
async def test_the_next_release_can_scale(cluster, setup, tmp_path, pullback, collection, option):
    await discovered_canary.create_release(setup, weight=100)
    replicas = await read_replicas(setup)
    async with kubelet(cluster, setup), running(cluster, tmp_path):
        code, out, err = await pullback("finish", NAME, "-n", setup.namespace, "--yes")
        assert (code, bool(await read_pause(setup, collection))) == (0, True), out + err

    code, out, err = await pullback("unprotect", "--all", option)

    assert (code, await read_pause(setup, collection), await read_replicas(setup)) == (0, None, replicas), out + err
    assert "pullback.dev" not in str((await setup.get(collection, CANARY))["metadata"].get("annotations"))


@pytest.mark.parametrize("is_reached", [False, True], ids=["at 0%", "with a weight"])
async def test_a_rolled_back_version_gets_no_pods_that_users_reach(
    cluster, setup, tmp_path, pullback, collection, is_reached
):
    async def is_scaled_down():
        return not await read_replicas(setup)

    await discovered_canary.create_release(setup, weight=25)
    route = await setup.get(ROUTES, NAME)
    async with kubelet(cluster, setup), running(cluster, tmp_path, cleanup={"grace_period": 0.1}):
        assert (await pullback("rollback", NAME, "-n", setup.namespace, "--reason", "errors"))[0] == 0
        await eventually(is_scaled_down)
    if is_reached:
        await setup.merge(ROUTES, NAME, {"spec": route["spec"]})

    code, out, _ = await pullback("unprotect", "--all", "--uninstall")

    left = bool(code), bool(await read_pause(setup, collection)), await is_scaled_down(), CANARY in out.splitlines()[-1]
    assert left == (is_reached,) * 4, out
