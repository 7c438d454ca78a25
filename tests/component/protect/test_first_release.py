"""A service with subsets is protected before its first canary exists."""

import yaml

from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES
from tests.support.cluster.cli_runner import pullback
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME, RULES, destination_rule, routes, to, weights_by_rule, workload
from tests.support.servers.request_pods import RequestPod, add_pod, served

__all__ = ["pullback"]


async def test_the_first_release_loses_its_traffic(cluster, setup, tmp_path, pullback):
    async def deploy(track, version, pod):
        await setup.create(DEPLOYMENTS, workload(setup.namespace, track, version))
        await add_pod(setup, track, {"app": NAME, "track": track, "version": version}, pod)

    async def is_at_zero():
        return (await weights_by_rule(setup))["ordinary"]["canary"] == 0

    new, old, route = RequestPod(50), RequestPod(200), routes(setup.namespace, 20)
    config = {"pullback.yaml": yaml.dump({"kubernetes": {"namespaces": [setup.namespace]}})}
    await setup.create("/api/v1/namespaces/{}/configmaps", {"metadata": {"name": "own"}, "data": config})
    await setup.create(RULES, destination_rule(setup.namespace))
    await setup.create(ROUTES, {**route, "spec": {**route["spec"], "http": [{"route": [to("stable")]}]}})
    async with served(new, old), running(cluster, tmp_path, detection={"warm_up": 0.1}):
        await deploy("stable", "v3", old)
        own = f"--installation={setup.namespace}/own"
        code, out, err = await pullback("protect", f"{setup.namespace}/{NAME}", own, "--yes", "--timeout=30s")
        assert (code, "is protected" in out) == (0, True), out + err
        new.set_errors(1.0)
        await deploy("canary", "v4", new)
        await setup.merge(ROUTES, NAME, {"spec": route["spec"]})
        await eventually(is_at_zero)
