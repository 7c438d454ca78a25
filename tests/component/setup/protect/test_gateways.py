"""What `protect` and `unprotect` write for the gateway of a canary."""

import asyncio
import datetime
import types

import pytest
import yaml

from daemon.cli.cluster import parse_installation
from daemon.kubernetes.client import KubernetesClient
from daemon.setup.protect import verification
from daemon.setup.protect.installation import Installation
from tests.support.builders import objects as builders
from tests.support.cluster.api import new_namespace
from tests.support.cluster.argo_rollout_setup import ROLLOUTS
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, CanarySetup
from tests.support.cluster.cli_runner import pullback
from tests.support.servers.request_pods import PODS

__all__ = ["pullback"]

CONFIG_MAPS = "/api/v1/namespaces/{}/configmaps"
RBAC = "/apis/rbac.authorization.k8s.io/v1/namespaces/{}"


async def add_pod(setup, metadata, *arguments):
    spec = {"containers": [{"name": "main", "image": "own", "args": arguments}]}
    await setup.create(PODS, {"metadata": {"name": "pod", **metadata}, "spec": spec})
    await setup.merge(PODS, "pod/status", {"status": {"phase": "Running"}})


async def add_canary(setup, name, ingress_class, version="canary"):
    await setup.create(DEPLOYMENTS, builders.deployment(setup.namespace, name))
    await setup.create(CANARIES, builders.canary(setup.namespace, name))
    await setup.set_status(name)
    backend = {"service": {"name": f"{name}-{version}", "port": {"number": 80}}}
    rule = {"host": f"{name}.example", "http": {"paths": [{"path": "/", "pathType": "Prefix", "backend": backend}]}}
    marks = {"nginx.ingress.kubernetes.io/canary": "true", "nginx.ingress.kubernetes.io/canary-weight": "0"}
    spec = {"ingressClassName": ingress_class, "rules": [rule]}
    ingress = {"metadata": {"name": f"{name}-canary", "annotations": marks}, "spec": spec}
    await setup.create("/apis/networking.k8s.io/v1/namespaces/{}/ingresses", ingress)


@pytest.fixture
async def shop(cluster, setup, pullback, monkeypatch):
    """The canaries `cart` and `search` are behind the gateway `outer`, and `stock` behind `inner`. No daemon runs."""

    async def verify(*_):
        return ""

    monkeypatch.setattr(verification, "verify", verify)
    async with new_namespace(cluster) as outer, new_namespace(cluster) as inner:
        for namespace in (outer, inner):
            arguments = "/nginx-ingress-controller", f"--ingress-class={namespace}"
            await add_pod(CanarySetup(setup.http, namespace), {"labels": {"run": "edge"}}, *arguments)
        for name, gateway in {"cart": outer, "search": outer, "stock": inner}.items():
            await add_canary(setup, name, gateway)
        config = {
            "kubernetes": {"namespaces": [setup.namespace]},
            "web": {"flagger": {"allow_anonymous": True}},
            "correlation": {"infrastructure_namespaces": [outer, inner]},
        }
        await setup.create(CONFIG_MAPS, {"metadata": {"name": "own"}, "data": {"pullback.yaml": yaml.dump(config)}})
        await setup.create(DEPLOYMENTS, builders.deployment(setup.namespace, "own"))

        async def run(command, name, *further):
            url = ["--url=http://pullback.invalid"] if command == "protect" else []
            own = f"--installation={setup.namespace}/own"
            code, out, err = await pullback(command, f"{setup.namespace}/{name}", own, *url, *(further or ["--yes"]))
            assert code == 0, out + err
            return out, err

        async def read_gateways():
            """Their namespaces. Exactly these have a RoleBinding."""
            found = {
                one.namespace for one in parse_installation(await setup.get(CONFIG_MAPS, "own")).detection.gateways
            }
            for one in (outer, inner):
                assert len((await setup.get(RBAC.format(one), "rolebindings"))["items"]) == (one in found)
            return found

        yield types.SimpleNamespace(run=run, read_gateways=read_gateways, outer=outer, inner=inner)


async def test_a_gateway_is_added_once(shop, setup):
    for_git, _ = await shop.run("protect", "cart", "-o", "yaml")
    assert [one["kind"] for one in yaml.safe_load_all(for_git)] == ["Canary", "Role", "RoleBinding"]
    assert ("port: 10254" in for_git, await shop.read_gateways()) == (True, set())
    await shop.run("protect", "cart")
    restarted = await setup.get(DEPLOYMENTS, "own")
    assert "Nothing to change" in (await shop.run("protect", "cart"))[0]
    assert "Role" not in (await shop.run("protect", "search"))[0]
    assert (await setup.get(DEPLOYMENTS, "own"), await shop.read_gateways()) == (restarted, {shop.outer})

    await setup.merge(DEPLOYMENTS, "own", {"spec": {"template": {"metadata": {"annotations": None}}}})
    await shop.run("protect", "cart")
    assert (await setup.get(DEPLOYMENTS, "own"))["spec"] == restarted["spec"], "an interrupted run is completed"


async def test_simultaneous_runs_add_all_gateways_and_each_leaves_with_its_last_canary(shop):
    await asyncio.gather(*(shop.run("protect", name) for name in ("cart", "cart", "search", "stock")))
    for name, left in {"cart": {shop.outer, shop.inner}, "search": {shop.inner}, "stock": set()}.items():
        await shop.run("unprotect", name)
        assert await shop.read_gateways() == left


async def test_a_route_that_has_only_stable_leads_to_the_gateway(shop, setup):
    await add_canary(setup, "idle", shop.inner, "primary")
    await shop.run("protect", "idle")
    assert await shop.read_gateways() == {shop.inner}


async def test_without_a_gateway_the_unseen_failures_are_named(shop, setup):
    await add_canary(setup, "alone", "other")
    assert "closed or refused connections" in " ".join((await shop.run("protect", "alone"))[1].split())


async def test_a_pod_from_before_the_change_is_outdated(shop, setup, cluster):
    await add_pod(setup, (await setup.get(DEPLOYMENTS, "own"))["spec"]["template"]["metadata"])
    config_map, now = await setup.get(CONFIG_MAPS, "own"), datetime.datetime.now(datetime.UTC)
    async with await KubernetesClient.connect(kubeconfig=cluster.kubeconfig, context=None, timeout=10.0) as client:
        installation = Installation(client, config_map, parse_installation(config_map))
        assert not await installation.has_outdated_pods(now)
        await shop.run("protect", "cart")
        assert await installation.has_outdated_pods(now)


async def test_unprotect_leaves_the_gateway_of_another_namespace_that_git_protects(shop, setup, cluster, pullback):
    async with new_namespace(cluster) as other:
        config = yaml.safe_load((await setup.get(CONFIG_MAPS, "own"))["data"]["pullback.yaml"])
        config["kubernetes"]["namespaces"].append(other)
        await setup.merge(CONFIG_MAPS, "own", {"data": {"pullback.yaml": yaml.dump(config)}})
        await add_canary(CanarySetup(setup.http, other), "trial", shop.outer)
        canary, *_ = yaml.safe_load_all((await shop.run("protect", "cart", "-o", "yaml"))[0])
        await setup.merge(CANARIES, "cart", canary)
        for command in (["protect", "--url=http://pullback.invalid"], ["unprotect"]):
            assert (await pullback(*command, f"{other}/trial", f"--installation={setup.namespace}/own", "--yes"))[
                0
            ] == 0
        assert await shop.read_gateways() == {shop.outer}


@pytest.mark.parametrize(
    ("strategy", "selected"),
    [({"canary": {}}, {}), ({"blueGreen": {"activeService": "front"}}, {"rollouts-pod-template-hash": "5d8f7"})],
    ids=["no router", "blue-green"],
)
async def test_the_service_of_a_rollout_without_weights_leads_to_the_gateway(shop, setup, strategy, selected):
    spec = builders.deployment(setup.namespace, "plain")["spec"]
    rollout = {"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", "metadata": {"name": "plain"}}
    await setup.create(ROLLOUTS, rollout | {"spec": spec | {"strategy": strategy}})
    await setup.merge(ROLLOUTS, "plain/status", {"status": {"currentPodHash": "5d8f7", "stableRS": "5d8f7"}})
    service = {"selector": spec["selector"]["matchLabels"] | selected, "ports": [{"port": 80}]}
    await setup.create("/api/v1/namespaces/{}/services", {"metadata": {"name": "front"}, "spec": service})
    backend = {"service": {"name": "front", "port": {"number": 80}}}
    ingress = {"metadata": {"name": "front"}, "spec": {"ingressClassName": shop.inner, "defaultBackend": backend}}
    await setup.create("/apis/networking.k8s.io/v1/namespaces/{}/ingresses", ingress)
    await shop.run("protect", "plain")
    assert await shop.read_gateways() == {shop.inner}
