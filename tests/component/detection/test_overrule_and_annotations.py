"""An annotation makes no new version, so an overrule outlasts it, whether or not the pods use a ConfigMap.

Flagger advises a new annotation in the pod template to retry a release. Many pipelines write one too.
"""

import json

import pytest

from tests.support.builders import objects
from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.daemon_with_flagger import stays_false
from tests.support.servers.request_pods import RequestPod, add_pods, served

DETECTION = {"mode": "act", "warm_up": 0.1, "interval": 0.2, "strike_duration": 0}
CONFIG_MAPS = "/api/v1/namespaces/{}/configmaps"
ANNOTATION = "timestamp"


@pytest.mark.parametrize("has_config_map", [True, False], ids=["with a ConfigMap", "without a ConfigMap"])
@pytest.mark.usefixtures("prompt_reads")
async def test_a_retry_by_annotation_keeps_the_overrule(cluster, setup, tmp_path, pullback, has_config_map):
    canary, stable = RequestPod(50, errors=1.0), RequestPod(400)
    name = f"{setup.namespace}/podinfo"
    spec = objects.deployment(setup.namespace, "podinfo", version="v2")["spec"]["template"]["spec"]
    if has_config_map:
        spec["containers"][0]["envFrom"] = [{"configMapRef": {"name": "settings"}}]
        manifest = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"}, "data": {"a": "1"}}
        await setup.create(CONFIG_MAPS, manifest)

    async def deploy(revision):
        template = {"metadata": {"annotations": {ANNOTATION: revision}}, "spec": spec}
        await setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"replicas": 2, "template": template}})
        await setup.set_status(revision=revision)
        await setup.set_weight(10)

    async def has_completed():
        return {record.get("status", {}).get("phase") for record in await setup.records()} == {"Completed"}

    async def has_lost_traffic():
        return await setup.weights() != [90, 10]

    async def is_judged():
        _, output, _ = await pullback("status", name, "-o", "json")
        return "It reports" in json.loads(output)["canaries"][0]["health"]["why"] or await has_lost_traffic()

    async with served(canary, stable):
        await setup.add_canary(revision="first")
        await deploy("first")
        await add_pods(setup, [canary], [stable])
        async with running(cluster, tmp_path, detection=DETECTION):
            await setup.wait_for_zero()
            canary.stop()
            await setup.set_status(phase="Failed", revision="first")
            await eventually(has_completed)
            code, output, _ = await pullback("release", name, "--reason", "intended")
            assert (code, "overruled for v2" in output) == (0, True)

            await deploy("retry")
            canary.restart()
            canary.rate = 50
            await eventually(is_judged)
            await stays_false(has_lost_traffic, within=1)
