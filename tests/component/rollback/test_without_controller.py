"""Rollbacks of releases on Istio without a controller. Users or pipelines change their weights."""

import asyncio
import json
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from tests.support.builders import objects as builders
from tests.support.cluster import discovered_canary
from tests.support.cluster.api import Cluster, new_namespace
from tests.support.cluster.canary_setup import AUTOSCALERS, DEPLOYMENTS, ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually, running
from tests.support.cluster.discovered_canary import NAME, weights_by_rule
from tests.support.cluster.staged_release_setup import REVISIONS

GRANTS = "/apis/gateway.networking.k8s.io/v1beta1/namespaces/{}/referencegrants"


@pytest.fixture
async def apps(cluster: Cluster, http: aiohttp.ClientSession) -> AsyncIterator[CanarySetup]:
    """The namespace of the application. The fixture ``setup`` is that of the gateway."""
    async with new_namespace(cluster) as name:
        yield CanarySetup(http, name)


def by_version(setup: CanarySetup, version: str, **labels: str) -> dict[str, Any]:
    """Return an alert without the name of a canary. It has only a namespace and a version."""
    alert = builders.alert(setup.namespace, fingerprint="c0ffee0000000001", **labels)
    del alert["labels"]["canary"]
    alert["labels"]["version"] = version
    return alert


async def fire(daemon: Daemon, alert: dict[str, Any]) -> str:
    status, answer = await daemon.alert(builders.webhook(alert))
    assert status == 200, answer
    one = answer["alerts"][0]
    return f"{one['verdict']} {one['reason']}"


async def test_an_alert_closes_every_path_to_the_canary(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    await discovered_canary.create_release(setup, weight=5)
    async with running(cluster, tmp_path) as daemon:
        assert await fire(daemon, by_version(setup, "v4")) == "ROLL_BACK alert-fires"
        record = await setup.record("Proved")

    assert await weights_by_rule(setup) == {"x-canary": {"stable": 100}, "ordinary": {"stable": 100, "canary": 0}}
    assert await weights_by_rule(setup, f"{NAME}-opt-in") == {
        "x-canary-opt-in": {"stable": 100},
        "ordinary": {"stable": 100},
    }
    assert record["spec"]["canaryRef"] == {
        "apiVersion": "networking.istio.io/v1", "kind": "VirtualService", "name": NAME,
    }  # fmt: skip
    before = {change["path"]: change["before"] for change in record["status"]["weights"]}
    assert before["http[1]"] == 5


async def test_the_canary_is_scaled_down_after_the_proof(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    await discovered_canary.create_release(setup)
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, by_version(setup, "v4"))
        await setup.record("Proved")

        async def is_scaled_down() -> bool:
            document = await setup.get(DEPLOYMENTS, f"{NAME}-canary")
            return bool(document["spec"]["replicas"] == 0)

        await eventually(is_scaled_down)
    assert (await setup.get(DEPLOYMENTS, f"{NAME}-stable"))["spec"]["replicas"] == 2


async def add_gateway_route(setup: CanarySetup, apps: CanarySetup) -> None:
    """Create a VirtualService in the namespace of the gateway, for a canary in the namespace of the application."""
    for track, version in (("stable", "v3"), ("canary", "v4")):
        await apps.create(DEPLOYMENTS, discovered_canary.workload(apps.namespace, track, version))
    await apps.create(discovered_canary.RULES, discovered_canary.destination_rule(apps.namespace))
    text = json.dumps(discovered_canary.routes(setup.namespace, 5))
    name, full_name = json.dumps(NAME), json.dumps(f"{NAME}.{apps.namespace}.svc.cluster.local")
    await setup.create(ROUTES, json.loads(text.replace(f'"host": {name}', f'"host": {full_name}')))


async def test_a_route_in_another_namespace_needs_a_grant_to_declare_a_canary(
    cluster: Cluster, setup: CanarySetup, apps: CanarySetup, tmp_path: Path
) -> None:
    await add_gateway_route(setup, apps)
    async with running(cluster, tmp_path) as daemon:
        status, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace, NAME)))
        assert status == 200
        (one,) = answer["alerts"]
        assert (one["verdict"], one["reason"]) == ("IGNORE", "not-permitted")
        assert "kubernetes.trusted_route_namespaces" in one["detail"]
        await apps.create(GRANTS, {
            "apiVersion": "gateway.networking.k8s.io/v1beta1", "kind": "ReferenceGrant",
            "metadata": {"name": "gateway"},
            "spec": {
                "from": [{"group": "networking.istio.io", "kind": "VirtualService", "namespace": setup.namespace}],
                "to": [{"group": "", "kind": "Service", "name": NAME}],
            },
        })  # fmt: skip

        async def is_rolled_back() -> bool:
            return await fire(daemon, builders.alert(setup.namespace, NAME)) == "ROLL_BACK alert-fires"

        await eventually(is_rolled_back)
        await setup.record("Proved")


async def test_pods_and_autoscalers_belong_to_the_namespace_of_the_services(
    cluster: Cluster, setup: CanarySetup, apps: CanarySetup, tmp_path: Path
) -> None:
    """The administrator trusts routes in the namespace of the gateway."""
    await add_gateway_route(setup, apps)
    spec = {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": f"{NAME}-canary"},
            "maxReplicas": 5}  # fmt: skip
    for namespace_setup in (apps, setup):
        await namespace_setup.create(AUTOSCALERS, {
            "apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "canary"},
            "spec": spec,
        })  # fmt: skip
    trusted = {"trusted_route_namespaces": [setup.namespace]}
    async with running(cluster, tmp_path, kubernetes=trusted) as daemon:
        assert await fire(daemon, builders.alert(setup.namespace, NAME)) == "ROLL_BACK alert-fires"

        async def is_scaled_down() -> bool:
            return bool((await apps.get(DEPLOYMENTS, f"{NAME}-canary"))["spec"]["replicas"] == 0)

        await eventually(is_scaled_down)
        behavior = (await apps.get(AUTOSCALERS, "canary"))["spec"]["behavior"]
        assert behavior["scaleUp"]["selectPolicy"] == "Disabled"
        assert "behavior" not in (await setup.get(AUTOSCALERS, "canary"))["spec"]
        assert (await setup.record())["status"]["cleanup"]["autoscalers"][0]["namespace"] == apps.namespace


async def test_a_canary_without_a_known_workload_is_not_scaled_down(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.create(ROUTES, discovered_canary.routes(setup.namespace, 5))
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, builders.alert(setup.namespace, NAME))
        await setup.record("Proved")

        async def finished_cleanup() -> Any:
            cleanup = (await setup.record())["status"].get("cleanup", {})
            return cleanup if cleanup.get("state") != "Waiting" else None

        cleanup = await eventually(finished_cleanup)
    assert cleanup["state"] == "Kept"
    assert "pullback.dev/workload" in cleanup["detail"]


async def test_a_canary_is_held_at_zero_until_the_next_version(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await discovered_canary.create_release(setup)
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, by_version(setup, "v4"))
        await setup.record("Proved")
        # As after `helm upgrade --reuse-values`: the same version with its old weight.
        await setup.merge(ROUTES, NAME, {"spec": discovered_canary.routes(setup.namespace, 25)["spec"]}, manager="helm")

        async def is_at_zero() -> bool:
            return bool((await weights_by_rule(setup))["ordinary"] == {"stable": 100, "canary": 0})

        await eventually(is_at_zero)
        assert (await setup.record())["status"]["phase"] == "Proved"

        fixed = discovered_canary.workload(setup.namespace, "canary", "v5")
        await setup.merge(DEPLOYMENTS, f"{NAME}-canary", {"spec": fixed["spec"]})
        await setup.record("Completed")
        await setup.merge(ROUTES, NAME, {"spec": discovered_canary.routes(setup.namespace, 5)["spec"]}, manager="helm")
        assert await fire(daemon, by_version(setup, "v4", deployment=f"{NAME}-canary")) == (
            "IGNORE names-another-version"
        )
        assert (await weights_by_rule(setup))["ordinary"] == {"stable": 95, "canary": 5}


async def test_a_route_that_is_deleted_and_created_again_is_still_held_at_zero(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """After ``kubectl replace --force`` or a new installation of the chart, revision and weights are the same."""
    await discovered_canary.create_release(setup)
    async with running(cluster, tmp_path, cleanup={"policy": "keep"}) as daemon:
        await fire(daemon, by_version(setup, "v4"))
        await setup.record("Proved")
        for name in (NAME, f"{NAME}-opt-in"):
            await setup.delete(ROUTES, name)

        async def is_deleted() -> bool:
            return NAME not in (await daemon.get("/api/v1/canaries"))[1]

        await eventually(is_deleted)
        await asyncio.sleep(0.3)
        assert (await setup.record())["status"]["phase"] == "Proved"
        await setup.create(ROUTES, discovered_canary.routes(setup.namespace, 25))

        async def is_at_zero() -> bool:
            found = await weights_by_rule(setup)
            return found == {"x-canary": {"stable": 100}, "ordinary": {"stable": 100, "canary": 0}}

        await eventually(is_at_zero)
        assert (await setup.record())["status"]["phase"] == "Proved"


async def test_an_alert_for_a_canary_at_zero_causes_no_rollback(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await discovered_canary.create_release(setup, weight=0)
    await setup.delete(ROUTES, f"{NAME}-opt-in")
    ordinary_rule = discovered_canary.routes(setup.namespace, 0)["spec"]["http"][1]
    await setup.merge(ROUTES, NAME, {"spec": {"http": [ordinary_rule]}})
    async with running(cluster, tmp_path) as daemon:
        alert = builders.alert(setup.namespace, NAME)
        assert await fire(daemon, alert) == "IGNORE no-active-canary"
    assert not await setup.records()


async def test_annotations_can_declare_canary_and_workloads(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    annotations = {
        "pullback.dev/canary": f"{NAME}/v4", "pullback.dev/stable": f"{NAME}/v3",
        "pullback.dev/workload": "blue", "pullback.dev/stable-workload": "green",
    }  # fmt: skip
    document = discovered_canary.routes(setup.namespace, 10, annotations=annotations)
    document["spec"]["http"] = [{"route": [discovered_canary.to("v3", 90), discovered_canary.to("v4", 10)]}]
    await setup.create(ROUTES, document)
    await setup.create(DEPLOYMENTS, builders.deployment(setup.namespace, "blue", version="v4"))
    await setup.create(DEPLOYMENTS, builders.deployment(setup.namespace, "green", version="v3"))
    async with running(cluster, tmp_path) as daemon:
        alert = builders.alert(setup.namespace, deployment="green", fingerprint="c0ffee0000000002")
        del alert["labels"]["canary"]
        assert await daemon.deliver(alert) == "IGNORE names-stable"
        alert["labels"]["deployment"] = "blue"
        assert await fire(daemon, alert) == "ROLL_BACK alert-fires"
        await setup.record("Proved")
    assert await weights_by_rule(setup) == {"ordinary": {"v3": 100, "v4": 0}}


async def test_if_the_stable_version_has_no_pods_the_rollback_escalates(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """Only the canary has ready pods (invariant 9)."""
    await discovered_canary.create_release(setup, weight=50)
    await setup.merge(DEPLOYMENTS, f"{NAME}-stable", {"spec": {"replicas": 0}})
    async with running(cluster, tmp_path) as daemon:
        assert await fire(daemon, by_version(setup, "v4")) == "ESCALATE stable-not-ready"
        record = await setup.record("Escalated")
        assert (await weights_by_rule(setup))["ordinary"] == {"stable": 50, "canary": 50}
        assert "0 of" in record["status"]["message"]


async def test_the_routes_of_a_flagger_canary_declare_no_other_canary(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """The routes have the usual names. The alert finds this canary, and not another one with the same name."""
    await setup.add_canary(weight=10)
    await setup.create(
        ROUTES,
        {
            "apiVersion": "networking.istio.io/v1",
            "kind": "VirtualService",
            "metadata": {"namespace": setup.namespace, "name": "opt-in"},
            "spec": {
                "hosts": ["podinfo"],
                "http": [{"route": [{"destination": {"host": "podinfo-canary"}}]}],
            },
        },
    )
    async with running(cluster, tmp_path) as daemon:
        _, listed = await daemon.get("/api/v1/canaries")
        assert listed.count('"name"') == 1, listed
        assert await fire(daemon, builders.alert(setup.namespace)) == "ROLL_BACK alert-fires"
        record = await setup.record("Proved")
        assert record["spec"]["canaryRef"]["kind"] == "Canary"


async def test_an_opt_in_route_uses_the_stable_destination_of_the_main_route(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """One of the two route objects has only an opt-in host."""
    document = discovered_canary.routes(setup.namespace, 0)
    document["metadata"]["name"] = "early"
    document["spec"] = {
        "hosts": ["early.summit.internal"], "http": [{"route": [{"destination": {"host": f"{NAME}-canary"}}]}],
    }  # fmt: skip
    main = discovered_canary.routes(setup.namespace, 0)
    main["spec"]["http"] = [{"route": [{"destination": {"host": NAME}}]}]
    await setup.create(DEPLOYMENTS, discovered_canary.workload(setup.namespace, "canary", "v4"))
    await setup.create(ROUTES, document)
    async with running(cluster, tmp_path) as daemon:
        alert = by_version(setup, "v4")
        assert await fire(daemon, alert) == "IGNORE unmatched"  # it is the only version, and therefore not a canary
        await setup.create(ROUTES, main)

        async def is_known() -> bool:
            _, listed = await daemon.get("/api/v1/canaries")
            return '"early"' in listed

        await eventually(is_known)
        assert await fire(daemon, alert) == "ROLL_BACK alert-fires"
        await setup.record("Proved")
    (rule,) = (await setup.get(ROUTES, "early"))["spec"]["http"]
    assert rule["route"] == [{"destination": {"host": NAME}}]


async def test_a_change_of_the_replicas_during_a_restart_does_not_start_a_new_revision(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """The alert is older than the change of the Deployment, but of the same revision."""
    await discovered_canary.create_release(setup)
    name = f"{NAME}-canary"
    (creator,) = [
        one["manager"] for one in (await setup.get(DEPLOYMENTS, name))["metadata"]["managedFields"]
        if "f:template" in one["fieldsV1"].get("f:spec", {})
    ]  # fmt: skip
    short_tolerance = {"clock_tolerance": 0.1}
    async with running(cluster, tmp_path, correlation=short_tolerance):

        async def has_record() -> bool:
            async with setup.http.get(REVISIONS.format(setup.namespace)) as response:
                items = (await response.json())["items"]
            return bool(items and items[0].get("status", {}).get("startedAt"))

        await eventually(has_record)
    alert = by_version(setup, "v4")
    await asyncio.sleep(1.2)  # the times of the API server have a resolution of one second
    await setup.merge(DEPLOYMENTS, name, {"spec": {"replicas": 3}}, manager=creator)
    async with running(cluster, tmp_path, correlation=short_tolerance) as daemon:
        assert await fire(daemon, alert) == "ROLL_BACK alert-fires"
