"""The API server rejects writes to the route. The tests cover the fallback, its notices, and the restoration."""

import asyncio
import json
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster import discovered_canary
from tests.support.cluster.api import CRDS, Cluster
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, ROLLBACKS, ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually, running
from tests.support.cluster.discovered_canary import NAME

SHOP = "shop"
SERVICES = "/api/v1/namespaces/{}/services"
REDIRECT = {"fallback": "redirect"}
SCALE = {"fallback": "redirect-or-scale"}
DENIED = "admission webhook denied the request: change freeze"
MARK = {"object": "shop/podinfo-canary", "original": {"app": "podinfo"}, "value": {"app": "podinfo-primary"}}
REDIRECTED = {
    "metadata": {"annotations": {"borrowed.pullback.dev/selector": json.dumps(MARK)}},
    "spec": {"selector": MARK["value"]},
}
REDIRECTED_IN_FORMAT_14 = {
    "metadata": {"annotations": {"pullback.dev/original-selector": '{"app": "podinfo"}'}},
    "spec": {"selector": {"app": "podinfo-primary"}},
}


@pytest.fixture
async def cluster_without_route_writes(tmp_path: Path) -> AsyncIterator[tuple[Cluster, CanarySetup]]:
    """Create a separate cluster that rejects writes to routes."""
    async with KubernetesApi(CRDS, [SHOP]) as api, aiohttp.ClientSession(api.url) as http:
        api.faults.fail(403, DENIED, verb="patch", resource="virtualservices", times=None)
        yield Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api), CanarySetup(http, SHOP)


def service(name: str, selector: str, *, port: int = 80) -> Json:
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"namespace": SHOP, "name": name},
        "spec": {"selector": {"app": selector}, "ports": [{"name": "http", "port": port, "targetPort": 9898}]},
    }


async def create_canary_with_services(setup: CanarySetup, *, port: int = 80) -> None:
    await setup.add_canary(weight=10)
    await setup.create(SERVICES, service("podinfo-canary", "podinfo"))
    await setup.create(SERVICES, service("podinfo-primary", "podinfo-primary", port=port))


async def selector(setup: CanarySetup) -> Any:
    return (await setup.get(SERVICES, "podinfo-canary"))["spec"]["selector"]


async def fire(daemon: Daemon, name: str = "podinfo") -> None:
    status, answer = await daemon.alert(builders.webhook(builders.alert(SHOP, name)))
    assert (status, answer["alerts"][0]["verdict"]) == (200, "ROLL_BACK")


async def wait_for_fallback(setup: CanarySetup) -> str:
    """Wait until the rollback has escalated and used its fallback. Return the message of the fallback."""

    async def fallback_message() -> Any:
        (record,) = await setup.records()
        conditions = {one["type"]: one["message"] for one in record.get("status", {}).get("conditions", [])}
        return conditions.get("Escalated") and conditions.get("FallbackApplied")

    message: str = await eventually(fallback_message)
    return message


async def test_the_service_of_the_canary_selects_the_stable_pods_until_the_rollback_ends(
    cluster_without_route_writes: tuple[Cluster, CanarySetup], tmp_path: Path
) -> None:
    cluster, setup = cluster_without_route_writes
    await create_canary_with_services(setup)
    async with running(cluster, tmp_path, rollback=REDIRECT) as daemon:
        await fire(daemon)
        message = await wait_for_fallback(setup)
        assert await selector(setup) == {"app": "podinfo-primary"}
        assert "Service shop/podinfo-canary selects the stable pods" in message
        assert DENIED in message
        # Flagger restores its selector in the next tick. The daemon changes it again.
        await setup.merge(SERVICES, "podinfo-canary", {"spec": {"selector": {"app": "podinfo"}}})

        async def is_redirected() -> bool:
            return bool(await selector(setup) == {"app": "podinfo-primary"})

        await eventually(is_redirected)
        (record,) = await setup.records()
        release = {"metadata": {"annotations": {"pullback.dev/released-by": "alice"}}}
        await setup.merge(ROLLBACKS, record["metadata"]["name"], release)

        async def is_restored() -> bool:
            annotations = (await setup.get(SERVICES, "podinfo-canary"))["metadata"].get("annotations", {})
            return await selector(setup) == {"app": "podinfo"} and "pullback.dev" not in str(annotations)

        await eventually(is_restored)


async def test_deletion_of_the_record_restores_the_service(
    cluster_without_route_writes: tuple[Cluster, CanarySetup], tmp_path: Path
) -> None:
    cluster, setup = cluster_without_route_writes
    await create_canary_with_services(setup)
    async with running(cluster, tmp_path, rollback=REDIRECT) as daemon:
        await fire(daemon)
        await wait_for_fallback(setup)

        async def has_leader_seen_it():
            return (await setup.records())[0]["status"].get("notices")

        await eventually(has_leader_seen_it)
        (record,) = await setup.records()
        await setup.delete(ROLLBACKS, record["metadata"]["name"])

        async def is_restored() -> bool:
            return bool(await selector(setup) == {"app": "podinfo"})

        await eventually(is_restored)
        await setup.merge(SERVICES, "podinfo-canary", REDIRECTED)  # by a replica that has not seen the deletion yet
        await eventually(is_restored)

        async def is_handed_over():
            return not (await setup.get(SERVICES, "podinfo-canary"))["metadata"].get("annotations")

        # Until the hand-over, the mark of the ended loan would hide one of an earlier format.
        await eventually(is_handed_over)
        await setup.merge(SERVICES, "podinfo-canary", REDIRECTED_IN_FORMAT_14)
        await eventually(is_restored)
        assert await setup.records() == []


@pytest.mark.parametrize("redirect", [REDIRECTED, REDIRECTED_IN_FORMAT_14], ids=["current", "format-14"])
async def test_a_redirect_without_any_record_ends_when_the_routes_are_at_zero(
    cluster_without_route_writes, tmp_path, redirect
):
    """Until then, it can belong to a rollback whose record cannot be written either."""
    cluster, setup = cluster_without_route_writes
    await create_canary_with_services(setup)
    await setup.merge(SERVICES, "podinfo-canary", redirect)

    async def is_restored():
        return await selector(setup) == {"app": "podinfo"}

    async with running(cluster, tmp_path, rollback=REDIRECT):
        await asyncio.sleep(1)
        assert not await is_restored()
        rules = (await setup.get(ROUTES, "podinfo"))["spec"]["http"]
        stable, canary = rules[0]["route"]
        stable["weight"], canary["weight"] = 100, 0
        await _replace(setup, "podinfo", rules)
        await eventually(is_restored)


async def test_a_redirect_without_any_record_stays_while_no_route_is_known(cluster_without_route_writes, tmp_path):
    """A route that Pullback does not see can still send requests to that Service."""
    cluster, setup = cluster_without_route_writes
    await create_canary_with_services(setup)
    await setup.delete(ROUTES, "podinfo")
    await setup.merge(SERVICES, "podinfo-canary", REDIRECTED)
    async with running(cluster, tmp_path, rollback=REDIRECT):
        await asyncio.sleep(1)
        assert await selector(setup) == {"app": "podinfo-primary"}


async def test_services_with_different_ports_are_not_redirected(
    cluster_without_route_writes: tuple[Cluster, CanarySetup], tmp_path: Path
) -> None:
    cluster, setup = cluster_without_route_writes
    await create_canary_with_services(setup, port=8080)
    async with running(cluster, tmp_path, rollback=SCALE) as daemon:
        await fire(daemon)
        record = await setup.record("Escalated")
        assert await selector(setup) == {"app": "podinfo"}
        # The pods stay, because Flagger would promote a Deployment with 0 replicas.
        assert (await setup.get(DEPLOYMENTS, "podinfo"))["spec"]["replicas"] == 2
        assert "FallbackApplied" not in {one["type"] for one in record["status"]["conditions"]}
    assert (await setup.get(CANARIES, "podinfo"))["status"]["phase"] == "Progressing"


@pytest.mark.parametrize(("weight", "replicas"), [(5, 0), (60, 2)])
async def test_without_a_controller_the_pods_are_scaled_to_zero_only_at_a_low_weight(
    weight: int, replicas: int, cluster_without_route_writes: tuple[Cluster, CanarySetup], tmp_path: Path
) -> None:
    cluster, setup = cluster_without_route_writes
    await discovered_canary.create_release(setup, weight=weight)
    async with running(cluster, tmp_path, rollback=SCALE) as daemon:
        await fire(daemon, NAME)
        await setup.record("Escalated")

        async def has_replicas() -> bool:
            document = await setup.get(DEPLOYMENTS, f"{NAME}-canary")
            return bool(document["spec"]["replicas"] == replicas)

        await eventually(has_replicas)
        if not replicas:
            assert "is scaled to 0" in await wait_for_fallback(setup)


async def test_without_a_configured_fallback_the_rollback_only_escalates(
    cluster_without_route_writes: tuple[Cluster, CanarySetup], tmp_path: Path
) -> None:
    cluster, setup = cluster_without_route_writes
    await create_canary_with_services(setup)
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon)
        await setup.record("Escalated")
        assert await selector(setup) == {"app": "podinfo"}


async def test_a_release_restores_the_routes_after_an_earlier_rejected_write(
    cluster_without_route_writes: tuple[Cluster, CanarySetup], tmp_path: Path
) -> None:
    """A person sets the canary to 0, and writes are possible again. The daemon then restores the Service."""
    cluster, setup = cluster_without_route_writes
    await discovered_canary.create_release(setup, weight=10)
    async with running(cluster, tmp_path, cleanup={"policy": "keep"}) as daemon:
        await fire(daemon, NAME)
        await setup.record("Escalated")
        opt_in = discovered_canary.opt_in(SHOP)["spec"]
        opt_in_rule, default_rule = opt_in["http"]
        await _replace(setup, NAME, discovered_canary.routes(SHOP, 0)["spec"]["http"][1:])
        await _replace(
            setup, f"{NAME}-opt-in", [{**opt_in_rule, "route": [discovered_canary.to("stable")]}, default_rule]
        )

        async def proved_name() -> Any:
            (record,) = await setup.records()
            return record["metadata"]["name"] if record["status"].get("provedAt") else None

        name = await eventually(proved_name)
        assert cluster.emulator is not None
        cluster.emulator.faults.clear()
        await setup.merge(ROLLBACKS, name, {"metadata": {"annotations": {"pullback.dev/released-by": "alice"}}})
        record = await setup.record("Completed")
        assert "not restored" not in record["status"]["message"]
        assert (await setup.get(ROUTES, f"{NAME}-opt-in"))["spec"] == opt_in


async def _replace(setup: CanarySetup, name: str, rules: list[Json]) -> None:
    """Replace the object with PUT, because the API server rejects only patches."""
    document = await setup.get(ROUTES, name)
    document["spec"]["http"] = rules
    async with setup.http.put(f"{ROUTES.format(SHOP)}/{name}", json=document) as response:
        assert response.status == 200, await response.text()
