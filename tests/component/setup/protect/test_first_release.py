"""A service with subsets is protected before its first canary exists."""

import pytest
import yaml

from tests.support.cluster import gitops_setup
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES
from tests.support.cluster.cli_runner import pullback
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import (
    NAME,
    RULES,
    destination_rule,
    opt_in,
    routes,
    to,
    weights_by_rule,
    workload,
)
from tests.support.cluster.finish_setup import kubelet
from tests.support.servers.request_pods import RequestPod, add_pod, served

__all__ = ["pullback"]


async def install(setup):
    """Returns the argument that names the installation."""
    config = {"pullback.yaml": yaml.dump({"kubernetes": {"namespaces": [setup.namespace]}})}
    await setup.create("/api/v1/namespaces/{}/configmaps", {"metadata": {"name": "own"}, "data": config})
    return f"--installation={setup.namespace}/own"


@pytest.mark.parametrize(
    ("selection", "destinations", "has_opt_in"),
    [
        pytest.param(NAME, [to("stable")], False, id="by name"),
        pytest.param("--all", [to("stable")], False, id="only stable"),
        pytest.param("--all", [to("stable", 100), to("canary", 0)], False, id="weight 0"),
        pytest.param("--all", [to("stable")], True, id="opt-in route"),
    ],
)
async def test_the_first_release_loses_its_traffic(
    cluster, setup, tmp_path, pullback, selection, destinations, has_opt_in
):
    async def list_failures():
        _, out, _ = await pullback("doctor", own)
        assert "cluster/" in out
        return [line for line in out.splitlines() if "fail  canary/" in line and setup.namespace in line]

    async def deploy(track, version, pod):
        await setup.create(DEPLOYMENTS, workload(setup.namespace, track, version))
        await add_pod(setup, track, {"app": NAME, "track": track, "version": version}, pod)

    async def is_at_zero():
        return (await weights_by_rule(setup))["ordinary"]["canary"] == 0

    new, old, route = RequestPod(50), RequestPod(200), routes(setup.namespace, 20)
    own = await install(setup)
    if has_opt_in:
        await setup.create(ROUTES, opt_in(setup.namespace))
    await setup.create(RULES, destination_rule(setup.namespace))
    await setup.create(ROUTES, {**route, "spec": {**route["spec"], "http": [{"route": destinations}]}})
    async with served(new, old), running(cluster, tmp_path, detection={"warm_up": 0.1}):
        await deploy("stable", "v3", old)
        assert await list_failures() == []
        code, out, err = await pullback("protect", selection, "-n", setup.namespace, own, "--yes", "--timeout=30s")
        assert (code, "protected" in out) == (0, True), out + err
        assert await list_failures() == []
        new.set_errors(1.0)
        await deploy("canary", "v4", new)
        await setup.merge(ROUTES, NAME, {"spec": route["spec"]})
        await eventually(is_at_zero)


async def test_subsets_and_deployments_with_other_names_need_no_annotation(cluster, setup, tmp_path, pullback):
    """As in public charts: only the labels of the Service and of a subset together lead to a Deployment."""
    own, pods = await install(setup), {"production": RequestPod(200), "canary": RequestPod(50, errors=1.0)}
    rule, route = destination_rule(setup.namespace), routes(setup.namespace, 0)
    rule["spec"]["subsets"] = [{"name": subset, "labels": {"track": subset}} for subset in pods]
    route["spec"]["http"] = [{"route": [to("production", 100), to("canary", 0)]}]
    service = {"metadata": {"name": NAME}, "spec": {"selector": {"app": "store"}, "ports": [{"port": 80}]}}
    await setup.create("/api/v1/namespaces/{}/services", service)
    await setup.create(RULES, rule)
    await setup.create(ROUTES, route)

    async def is_scaled_down():
        if not (await weights_by_rule(setup))["ordinary"]["canary"]:
            pods["canary"].stop()
        return (await setup.get(DEPLOYMENTS, "storecanary"))["spec"]["replicas"] == 0

    detection = {"warm_up": 0.1, "strike_duration": 0}
    async with served(*pods.values()), kubelet(cluster, setup), running(cluster, tmp_path, detection=detection):
        for subset, pod in pods.items():
            labels, deployment = {"app": "store", "track": subset}, workload(setup.namespace, subset, subset)
            deployment["metadata"]["name"] = f"store{subset}"
            deployment["spec"]["selector"]["matchLabels"] = labels
            deployment["spec"]["template"]["metadata"]["labels"] = labels
            await setup.create(DEPLOYMENTS, deployment)
            await add_pod(setup, subset, labels, pod)
        code, out, err = await pullback("protect", NAME, "-n", setup.namespace, own, "--yes", "--timeout=30s")
        assert code == 0, out + err
        await setup.merge(ROUTES, NAME, {"spec": {"http": [{"route": [to("production", 80), to("canary", 20)]}]}})
        await eventually(is_scaled_down)


async def test_a_route_without_pods_does_not_fail_the_other_services(cluster, setup, tmp_path, pullback):
    used, unused = routes(setup.namespace, 0), routes(setup.namespace, 0)
    destinations = [{"destination": {"host": "archive-stable"}, "weight": 100}]
    unused["metadata"]["name"] = "archive"
    unused["spec"] = {"hosts": ["archive"], "http": [{"route": destinations}]}
    await setup.create(RULES, destination_rule(setup.namespace))
    await setup.create(ROUTES, used)
    await setup.create(ROUTES, unused)
    own, stable = await install(setup), RequestPod(200)
    async with served(stable), running(cluster, tmp_path):
        await setup.create(DEPLOYMENTS, workload(setup.namespace, "stable", "v3"))
        await add_pod(setup, "stable", {"app": NAME, "track": "stable", "version": "v3"}, stable)
        code, out, err = await pullback("protect", "--all", "-n", setup.namespace, own, "--yes", "--timeout=30s")
    assert (code, NAME in out, "archive" in out) == (0, True, False), out + err
    assert "/archive is not protected, because its stable version has no ready pods" in " ".join(err.split())


async def test_an_ordinary_route_needs_its_name(setup, pullback):
    route = routes(setup.namespace, 0)
    route["spec"]["http"] = [{"route": [{"destination": {"host": "database-primary"}}]}]
    await setup.create(ROUTES, route)
    code, out, _ = await pullback("protect", "--all", await install(setup), "--yes")
    assert (code, "give the name of its route object" in out) == (1, True), out


async def test_protect_warns_that_git_would_undo_a_rollback(setup, pullback):
    await gitops_setup.create_release(setup, gitops_setup.KUSTOMIZATION)
    _, _, err = await pullback("protect", "--all", "-n", setup.namespace, await install(setup), "-o", "yaml")
    assert "the failed version keeps its pods" in " ".join(err.split())
