"""Rollbacks with ingress-nginx, with Flagger and without a controller."""

import copy
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from daemon.kubernetes.client import KubernetesClient
from daemon.model.route import CanaryBackends, Route, RoutePatch, RouteRef
from daemon.traffic.routing import routes
from daemon.util import errors
from tests.support.builders import objects as builders
from tests.support.builders.backends import RouteWriter, canary_backends
from tests.support.builders.objects import Json
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually, running
from tests.support.traffic.nginx_ingress_evaluator import Controller

INGRESSES = "/apis/networking.k8s.io/v1/namespaces/{}/ingresses"
PREFIX = "nginx.ingress.kubernetes.io"
FLAGGER = "flagger"


def document(
    namespace: str, name: str, service: str, *, host: str = "app.example.com", prefix: str = PREFIX, **annotations: str
) -> Json:
    """Return an Ingress with one path. ``annotations`` are those of nginx, without their prefix."""
    backend = {"service": {"name": service, "port": {"number": 80}}}
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "Ingress",
        "metadata": {
            "namespace": namespace,
            "name": name,
            "annotations": {f"{prefix}/{key.replace('_', '-')}": value for key, value in annotations.items()},
        },
        "spec": {
            "ingressClassName": "nginx",
            "rules": [
                {"host": host, "http": {"paths": [{"path": "/", "pathType": "Prefix", "backend": backend}]}},
            ],
        },
    }


class IngressSetup:
    """Reads and writes the Ingresses of one namespace over HTTP."""

    def __init__(self, setup: CanarySetup) -> None:
        self.setup = setup

    async def add(self, name: str, service: str, **more: Any) -> Json:
        return await self.setup.create(INGRESSES, document(self.setup.namespace, name, service, **more))

    async def get(self, name: str) -> Json:
        return await self.setup.get(INGRESSES, name)

    async def annotations(self, name: str = "podinfo-canary", prefix: str = PREFIX) -> dict[str, str]:
        found = (await self.get(name))["metadata"].get("annotations") or {}
        return {key.removeprefix(f"{prefix}/"): value for key, value in found.items()}

    async def annotate(self, name: str, *, manager: str = FLAGGER, **annotations: str | None) -> Json:
        prefixed = {f"{PREFIX}/{key.replace('_', '-')}": value for key, value in annotations.items()}
        return await self.setup.merge(INGRESSES, name, {"metadata": {"annotations": prefixed}}, manager=manager)

    async def reached(self, *names: str) -> set[str]:
        """Return every Service that receives requests according to the evaluator of ingress-nginx."""
        documents = [await self.get(name) for name in names]
        return {service for _, service in Controller(documents).reached()}

    async def wait_for_reached(self, names: tuple[str, ...], expected: set[str]) -> None:
        async def are_reached() -> bool:
            return await self.reached(*names) == expected

        await eventually(are_reached)

    async def add_release(self, **annotations: str) -> None:
        """Create a Canary during its analysis, with the two Ingresses of Flagger."""
        namespace = self.setup.namespace
        await self.setup.create(DEPLOYMENTS, builders.deployment(namespace, "podinfo"))
        await self.add("podinfo", "podinfo")
        await self.add("podinfo-canary", "podinfo-canary", canary="true", **annotations)
        canary = builders.canary(namespace, provider="nginx")
        canary["spec"]["ingressRef"] = {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "name": "podinfo"}
        await self.setup.create(CANARIES, canary)
        await self.setup.set_status("podinfo")


@pytest.fixture
async def ingresses(setup: CanarySetup, http: aiohttp.ClientSession) -> AsyncIterator[IngressSetup]:
    """At the end, delete all Ingresses. On a real API server, the daemon of the next test would find them."""
    yield IngressSetup(setup)
    async with http.delete(INGRESSES.format(setup.namespace)) as response:
        assert response.status == 200, await response.text()


BOTH = ("podinfo", "podinfo-canary")


async def fire(daemon: Daemon, alert: Json) -> str:
    status, answer = await daemon.alert(builders.webhook(alert))
    assert status == 200, answer
    one = answer["alerts"][0]
    return f"{one['verdict']} {one['reason']}"


# -- with the daemon


async def test_an_alert_sets_a_flagger_canary_to_zero_and_holds_it(
    cluster: Cluster, ingresses: IngressSetup, tmp_path: Path
) -> None:
    await ingresses.add_release(canary_weight="10", affinity="cookie")
    before = await ingresses.get("podinfo-canary")
    assert await ingresses.reached(*BOTH) == {"podinfo", "podinfo-canary"}
    async with running(cluster, tmp_path) as daemon:
        assert await fire(daemon, builders.alert(ingresses.setup.namespace)) == "ROLL_BACK alert-fires"
        record = await ingresses.setup.record("Proved")

        after = await ingresses.get("podinfo-canary")
        assert await ingresses.annotations() == {
            "canary": "true", "canary-weight": "0", "affinity": "cookie", "affinity-canary-behavior": "legacy",
        }  # fmt: skip
        assert after["spec"] == before["spec"]
        assert await ingresses.reached(*BOTH) == {"podinfo"}
        assert [(one["path"], one["before"], one["after"]) for one in record["status"]["weights"]] == [
            ("canary-weight", 10, 0), ("affinity", 100, 0),
        ]  # fmt: skip

        for weight in ("15", "20"):
            await ingresses.annotate("podinfo-canary", canary="true", canary_weight=weight)
            await ingresses.wait_for_reached(BOTH, {"podinfo"})
        assert (await ingresses.setup.record())["status"]["phase"] == "Proved"


async def test_a_rollback_does_not_change_the_main_ingress(
    cluster: Cluster, ingresses: IngressSetup, tmp_path: Path
) -> None:
    await ingresses.add_release(canary_weight="10")
    before = await ingresses.get("podinfo")
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, builders.alert(ingresses.setup.namespace))
        await ingresses.setup.record("Proved")
    assert await ingresses.get("podinfo") == before


async def test_a_rollback_also_removes_header_cookie_and_opt_in_host(
    cluster: Cluster, ingresses: IngressSetup, tmp_path: Path
) -> None:
    await ingresses.add_release(canary_by_header="x-canary", canary_by_header_value="eu-1", canary_by_cookie="beta")
    await ingresses.add("beta", "podinfo-canary", host="beta.example.com")
    names = (*BOTH, "beta")
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, builders.alert(ingresses.setup.namespace))
        record = await ingresses.setup.record("Proved")

        assert await ingresses.reached(*names) == {"podinfo", "podinfo-primary"}
        saved = {one["section"].removeprefix(f"{PREFIX}/"): one["value"] for one in record["status"]["originals"]}
        assert saved["canary-by-header"] == {f"{PREFIX}/canary-by-header": "x-canary"}
        assert saved["canary-by-cookie"] == {f"{PREFIX}/canary-by-cookie": "beta"}
        assert saved["rules"]["service"]["name"] == "podinfo-canary"

        # Flagger writes the next step of an A/B test.
        await ingresses.annotate("podinfo-canary", canary="true", canary_by_header="x-canary")
        await ingresses.wait_for_reached(names, {"podinfo", "podinfo-primary"})


async def test_a_rollback_with_a_custom_annotation_prefix(
    cluster: Cluster, ingresses: IngressSetup, tmp_path: Path
) -> None:
    prefix = "custom.ingress.kubernetes.io"
    await ingresses.add_release()
    await ingresses.setup.delete(INGRESSES, "podinfo-canary")
    await ingresses.add("podinfo-canary", "podinfo-canary", prefix=prefix, canary="true", canary_weight="10")
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, builders.alert(ingresses.setup.namespace))
        await ingresses.setup.record("Proved")
    assert (await ingresses.annotations(prefix=prefix))["canary-weight"] == "0"


async def test_one_annotation_declares_a_canary_without_flagger(
    cluster: Cluster, ingresses: IngressSetup, tmp_path: Path
) -> None:
    namespace = ingresses.setup.namespace
    for name, version in (("shop", "v1"), ("shop-canary", "v2")):
        await ingresses.setup.create(DEPLOYMENTS, builders.deployment(namespace, name, version=version))
    await ingresses.add("shop", "shop", host="shop.example.com")
    canary_ingress = document(
        namespace, "shop-canary", "shop-canary", host="shop.example.com", canary="true", canary_weight="5"
    )
    canary_ingress["metadata"]["annotations"]["pullback.dev/stable"] = "shop"
    await ingresses.setup.create(INGRESSES, canary_ingress)
    async with running(cluster, tmp_path) as daemon:
        assert await fire(daemon, builders.alert(namespace, "shop-canary")) == "ROLL_BACK alert-fires"
        record = await ingresses.setup.record("Proved")

        assert await ingresses.reached("shop", "shop-canary") == {"shop"}
        assert record["spec"]["canaryRef"] == {
            "apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "name": "shop",
        }  # fmt: skip
        await ingresses.annotate("shop-canary", canary_weight="25", manager="kubectl-edit")
        await ingresses.wait_for_reached(("shop", "shop-canary"), {"shop"})


async def test_a_completed_rollback_writes_nothing(cluster: Cluster, ingresses: IngressSetup, tmp_path: Path) -> None:
    await ingresses.add_release(canary_weight="10")
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, builders.alert(ingresses.setup.namespace))
        await ingresses.setup.record("Proved")

        async def read_version_without_own_fields():
            metadata = (await ingresses.get("podinfo-canary"))["metadata"]
            is_owned = any(one["manager"] == "pullback" for one in metadata["managedFields"])
            return None if is_owned else metadata["resourceVersion"]

        written = await eventually(read_version_without_own_fields)
        # After an accepted failure, Flagger itself sets the weight to 0 and removes header and cookie.
        await ingresses.setup.set_status("podinfo", "Failed", weight=0)
        await ingresses.setup.record("Completed")
        assert (await ingresses.get("podinfo-canary"))["metadata"]["resourceVersion"] == written


# -- patches of the route client


@dataclass(frozen=True, slots=True)
class Writer:
    """Plans and writes patches, one step at a time."""

    ingresses: IngressSetup
    client: RouteWriter

    @property
    def backends(self) -> CanaryBackends:
        namespace = self.ingresses.setup.namespace
        canary, stable = (frozenset({(namespace, f"podinfo-{role}")}) for role in ("canary", "primary"))
        return canary_backends(namespace, canary, stable, frozenset())

    async def plan(self, name: str = "podinfo-canary") -> RoutePatch:
        patch = routes.inspect(await self.read(name), self.backends).zero
        assert patch is not None
        return patch

    async def read(self, name: str = "podinfo-canary") -> Route:
        found = await self.client.read(RouteRef("Ingress", self.ingresses.setup.namespace, name))
        assert found is not None
        return found

    async def write(self, patch: RoutePatch) -> Route:
        return await self.client.write(patch, self.backends)

    async def restore(self, patch: RoutePatch) -> None:
        restore_patch = routes.plan_restore(await self.read(patch.route.name), self.backends, patch.originals)
        assert restore_patch is not None
        await self.write(restore_patch)


@pytest.fixture
async def writer(cluster: Cluster, ingresses: IngressSetup) -> AsyncIterator[Writer]:
    client = await KubernetesClient.connect(kubeconfig=cluster.kubeconfig, context=None, timeout=10)
    yield Writer(ingresses, RouteWriter(client))
    await client.close()


async def test_a_patch_applies_also_if_the_weight_has_changed(writer: Writer, ingresses: IngressSetup) -> None:
    await ingresses.add("podinfo-canary", "podinfo-canary", canary="true", canary_weight="5", canary_by_header="x")
    patch = await writer.plan()
    await ingresses.annotate("podinfo-canary", canary_weight="30")

    written = await writer.write(patch)
    assert written == await writer.read()
    assert routes.inspect(written, writer.backends).at_zero
    assert "pullback" in written.writers


async def test_a_patch_fails_if_the_backend_or_the_canary_annotation_has_changed(
    writer: Writer, ingresses: IngressSetup
) -> None:
    created = await ingresses.add("podinfo-canary", "podinfo-canary", canary="true", canary_weight="5")
    patch = await writer.plan()

    await ingresses.annotate("podinfo-canary", canary="false")
    with pytest.raises(errors.Conflict):
        await writer.write(patch)
    await ingresses.annotate("podinfo-canary", canary="true")
    other_backend = copy.deepcopy(created["spec"])
    other_backend["rules"][0]["http"]["paths"][0]["backend"]["service"]["name"] = "cart-canary"
    await ingresses.setup.merge(INGRESSES, "podinfo-canary", {"spec": other_backend})
    with pytest.raises(errors.Conflict):
        await writer.write(patch)
    assert (await ingresses.annotations())["canary-weight"] == "5"


async def test_a_restore_returns_original_annotations_unless_another_client_has_changed_them(
    writer: Writer, ingresses: IngressSetup
) -> None:
    await ingresses.add(
        "podinfo-canary", "podinfo-canary", canary="true", canary_by_header="x", canary_by_cookie="beta"
    )
    patch = await writer.plan()
    await writer.write(patch)
    await ingresses.annotate("podinfo-canary", canary_by_cookie="other", manager="somebody")

    await writer.restore(patch)
    assert await ingresses.annotations() == {
        "canary": "true", "canary-weight": "0", "canary-by-header": "x", "canary-by-cookie": "other",
    }  # fmt: skip


async def test_a_mirror_annotation_is_removed_and_restored(writer: Writer, ingresses: IngressSetup) -> None:
    mirror_url = f"http://podinfo-canary.{ingresses.setup.namespace}.svc$request_uri"
    await ingresses.add("podinfo", "podinfo", mirror_target=mirror_url)
    patch = await writer.plan("podinfo")
    assert (await writer.write(patch)).annotations == {}

    await writer.restore(patch)
    assert await ingresses.annotations("podinfo") == {"mirror-target": mirror_url}


async def test_a_new_weight_applies_only_to_the_ingress_that_was_read(writer: Writer, ingresses: IngressSetup) -> None:
    await ingresses.add(
        "podinfo-canary", "podinfo-canary", canary="true", canary_weight="5", canary_weight_total="1000"
    )
    raised = routes.plan_weight(await writer.read(), writer.backends, 2.5)
    assert raised is not None
    await writer.write(raised)
    assert (await ingresses.annotations())["canary-weight"] == "25"
    with pytest.raises(errors.Conflict):
        await writer.write(raised)


# -- Ingresses in the API server


async def test_a_change_of_annotations_does_not_increase_the_generation(ingresses: IngressSetup) -> None:
    created = await ingresses.add("podinfo", "podinfo")
    assert created["metadata"]["generation"] == 1
    assert (await ingresses.annotate("podinfo", canary="true"))["metadata"]["generation"] == 1
    spec = {"rules": document("", "", "other")["spec"]["rules"]}
    changed = await ingresses.setup.merge(INGRESSES, "podinfo", {"spec": spec})
    assert changed["metadata"]["generation"] == 2


async def test_status_and_spec_are_written_separately(ingresses: IngressSetup) -> None:
    await ingresses.add("podinfo", "podinfo")
    status = {"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.7"}]}}, "spec": {"rules": None}}
    await ingresses.setup.merge(INGRESSES, "podinfo/status", status)
    found = await ingresses.get("podinfo")
    assert found["status"]["loadBalancer"]["ingress"] == [{"ip": "192.0.2.7"}]
    assert found["spec"]["rules"][0]["host"] == "app.example.com"


async def test_a_write_of_the_status_can_change_annotations(ingresses: IngressSetup) -> None:
    """For built-in kinds, the permission for `ingresses/status` also allows changes of the annotations that Pullback
    reads.
    """
    await ingresses.add("podinfo", "podinfo", canary="true")
    change = {"metadata": {"annotations": {"pullback.dev/approved": "r2"}, "labels": {}}}
    await ingresses.setup.merge(INGRESSES, "podinfo/status", change)
    found = (await ingresses.get("podinfo"))["metadata"]["annotations"]
    assert found == {f"{PREFIX}/canary": "true", "pullback.dev/approved": "r2"}


async def test_discovery_returns_the_names_for_kubectl(http: aiohttp.ClientSession) -> None:
    async with http.get("/apis/networking.k8s.io/v1") as response:
        served = {one["name"]: one for one in (await response.json())["resources"]}
    assert served["ingresses"]["shortNames"] == ["ing"]
    assert (served["ingresses"]["kind"], served["ingresses"]["namespaced"]) == ("Ingress", True)
    assert "ingresses/status" in served
