"""The pipeline of docs/how-to/without-controller.md, and a chart that omits its weight, with a real API server."""

import asyncio

import pytest
import yaml

from tests.support.cluster import route_shapes
from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.finish_setup import image, kubelet
from tests.support.cluster.limit_setup import verdicts
from tests.support.cluster.real_programs import real_program
from tests.support.cluster.route_shapes import CANARY, REST, STABLE, Shape
from tests.support.cluster.scripted_verdicts import HEALTHY, STRUCK
from tests.support.docs.guide_pipeline import CHART, GuidePipeline

__all__ = ["verdicts"]
pytestmark = [pytest.mark.real, pytest.mark.timeout(400)]
ROUTE = Shape("TraefikService")


async def test_the_pipeline_promotes_a_good_version_and_the_fix_of_a_bad_one(cluster, setup, pullback, tmp_path):
    async def has_traffic():
        return ROUTE.read_shares(await setup.get(ROUTE.collection, "cart"))[REST]

    pods = {tag: {"containers": [{"name": "app", "image": f"cart:{tag}"}]} for tag in ("v1", "good", "bad", "fix")}
    values, config, helm = tmp_path / "values.yaml", tmp_path / "pullback.yaml", real_program("helm")
    values.write_text(yaml.dump({"pods": pods}))
    config.write_text(yaml.dump({"lease": {"namespace": "default"}, "kubernetes": {"namespaces": [setup.namespace]}}))
    options = "-n", setup.namespace, "-f", values, "--kubeconfig", cluster.kubeconfig
    assert await (await asyncio.create_subprocess_exec(helm, "install", "cart", CHART, *options)).wait() == 0
    pipeline = GuidePipeline(
        "cart", setup.namespace, 1, kubeconfig=cluster.kubeconfig, helm=str(helm), options=(f"--config={config}",)
    )
    async with kubelet(cluster, setup), running(cluster, tmp_path, kubernetes={"namespaces": [setup.namespace]}):
        code, output = await pipeline.run("good")
        assert (code, await image(setup, STABLE)) == (0, "cart:good"), output

        release = asyncio.create_task(pipeline.run("bad"))
        await eventually(has_traffic)
        code, *texts = await pullback("rollback", f"{setup.namespace}/cart", "--reason=errors", f"--config={config}")
        assert code == 0, texts
        code, output = await release
        assert (code, await image(setup, STABLE), await has_traffic()) == (1, "cart:good", 0), output

        code, output = await pipeline.run("fix")
        assert (code, await image(setup, STABLE), await has_traffic()) == (0, "cart:fix", 0), output


async def test_a_server_side_apply_removes_a_weight_that_a_strike_has_given_back(cluster, setup, tmp_path, verdicts):
    async def wait_for(weight):
        async def has_weight():
            return shape.read_shares(await setup.get(shape.collection, CANARY))[REST] == weight

        await eventually(has_weight)

    shape, namespace = Shape("Ingress", tool="helm"), setup.namespace
    for name, version in ((STABLE, "v1"), (CANARY, "v2")):
        await setup.create("/api/v1/namespaces/{}/services", route_shapes.service(namespace, name))
        await setup.create(DEPLOYMENTS, route_shapes.deployment(namespace, name, version))
    async with kubelet(cluster, setup), running(cluster, tmp_path, kubernetes={"namespaces": [namespace]}):
        for manifest in (route_shapes.ingress("cart", STABLE), shape.render(20)):
            assert await shape.apply(setup.http, namespace, manifest)
        await asyncio.sleep(2)
        verdicts.set(namespace, STRUCK)
        await wait_for(0)
        verdicts.set(namespace, HEALTHY)
        await wait_for(20)
        await asyncio.sleep(5)
        assert await shape.apply(setup.http, namespace, shape.render(0))
        await asyncio.sleep(2)
        assert shape.read_shares(await setup.get(shape.collection, CANARY))[REST] == 0
