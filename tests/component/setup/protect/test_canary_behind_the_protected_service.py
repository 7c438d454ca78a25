"""A second Deployment behind the Service of stable has a share of its requests, also if that Service is protected."""

import contextlib
import json

import pytest
import yaml

from tests.support.builders import objects as builders
from tests.support.cluster import route_shapes
from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.cli_runner import pullback
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.ingress_pipeline import INGRESSES, READY, SERVICES
from tests.support.servers.request_pods import RequestPod, add_pod, served

__all__ = ["pullback"]
DECLARATION = {"pullback.dev/workload": "cart-canary", "pullback.dev/stable-workload": "cart"}


async def deploy(setup, name, track, version, pod):
    workload, labels = route_shapes.deployment(setup.namespace, name, version), {"app": "cart", "track": track}
    workload["spec"]["selector"]["matchLabels"] = workload["spec"]["template"]["metadata"]["labels"] = labels
    await setup.create(DEPLOYMENTS, workload)
    await setup.merge(DEPLOYMENTS, f"{name}/status", {"status": READY})
    await add_pod(setup, name, labels, pod)


@pytest.fixture
def release(cluster, setup, tmp_path, pullback):
    async def run(*words):
        return await pullback(*words, "-n", setup.namespace, f"--installation={setup.namespace}/own")

    @contextlib.asynccontextmanager
    async def release(*, is_protected=True, declaring=(DEPLOYMENTS, "cart-canary")):
        settings = {"kubernetes": {"namespaces": [setup.namespace]}, "lease": {"namespace": "default"}}
        config = {"metadata": {"name": "own"}, "data": {"pullback.yaml": yaml.dump(settings)}}
        await setup.create("/api/v1/namespaces/{}/configmaps", config)
        stable, canary = RequestPod(160), RequestPod(40, errors=0.3)
        async with served(stable, canary), running(cluster, tmp_path, detection={"warm_up": 0.1}) as daemon:
            await deploy(setup, "cart", "stable", "1.0", stable)
            await setup.create(SERVICES, route_shapes.service(setup.namespace, "cart"))
            await setup.create(INGRESSES, route_shapes.ingress("cart", "cart"))
            if is_protected:
                code, out, err = await run("protect", "cart", "--yes")
                assert code == 0, out + err
            await deploy(setup, "cart-canary", "canary", "1.1", canary)
            await setup.merge(*declaring, {"metadata": {"annotations": DECLARATION}})
            yield daemon, run

    return release


@pytest.mark.parametrize("is_protected", [False, True], ids=["control", "protected"])
@pytest.mark.parametrize(
    "declaring",
    [(DEPLOYMENTS, "cart-canary"), (SERVICES, "cart"), (INGRESSES, "cart")],
    ids=["Deployment", "Service", "Ingress"],
)
async def test_an_alert_scales_the_canary_to_zero(release, setup, is_protected, declaring):
    async def has_half_of_the_pods():
        return '"weight": 50' in (await run("status", "-o", "json"))[1]

    async def is_rolled_back():
        return not (await daemon.deliver(alert)).startswith("IGNORE") and await setup.replicas("cart-canary") == 0

    labels = {"alertname": "CanaryHighErrorRate", "severity": "critical", "namespace": setup.namespace}
    async with release(is_protected=is_protected, declaring=declaring) as (daemon, run):
        await eventually(has_half_of_the_pods)
        alert = builders.alert(setup.namespace) | {"labels": labels | {"deployment": "cart-canary"}}
        await eventually(is_rolled_back, within=20)


async def test_no_gate_opens_for_the_failing_canary(release, setup):
    async with release() as (_, run):
        code, out, err = await run("wait", "cart", "--for=promotion", "--timeout=30s")
    assert code == 1, out + err
    assert "cart failed" in out
    assert await setup.replicas("cart-canary") == 0


async def test_the_service_is_still_protected_after_that_release(release, setup):
    async with release() as (_, run):
        await setup.delete(DEPLOYMENTS, "cart-canary")
        code, out, err = await run("status", "cart", "-o", "json")
    assert code == 0, err
    assert json.loads(out)["canaries"][0]["settings"]["detection"]["mode"] == "act"
