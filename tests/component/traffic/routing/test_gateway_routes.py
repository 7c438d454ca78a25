"""Rollbacks with HTTPRoutes and GRPCRoutes, and the patches of the route client."""

from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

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
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.staged_release_setup import check_servers
from tests.support.traffic import gateway_api_evaluator

COLLECTIONS = {
    "HTTPRoute": "/apis/gateway.networking.k8s.io/v1/namespaces/{}/httproutes",
    "GRPCRoute": "/apis/gateway.networking.k8s.io/v1/namespaces/{}/grpcroutes",
}
EMPLOYEES = [{"headers": [{"name": "X-Summit-Employee", "value": "true"}]}]

both_kinds = pytest.mark.parametrize("kind", ["HTTPRoute", "GRPCRoute"])


def to(name: str, weight: int | None = None, **more: Any) -> Json:
    return {"name": name, "port": 80, **more} | ({} if weight is None else {"weight": weight})


def mirror_to(name: str, **fraction: Any) -> Json:
    return {"type": "RequestMirror", "requestMirror": {"backendRef": {"name": name, "port": 80}, **fraction}}


def split(canary: int) -> Json:
    return {"backendRefs": [to("podinfo-primary", 100 - canary), to("podinfo-canary", canary)]}


@dataclass(frozen=True, slots=True)
class GatewayRoutes:
    """Reads and writes the routes of one namespace over HTTP."""

    setup: CanarySetup

    async def add(self, *rules: Json, kind: str = "HTTPRoute", name: str = "podinfo") -> Json:
        return await self.setup.create(COLLECTIONS[kind], {
            "apiVersion": "gateway.networking.k8s.io/v1",
            "kind": kind,
            "metadata": {"namespace": self.setup.namespace, "name": name},
            "spec": {"parentRefs": [{"name": "public"}], "hostnames": ["app.example.com"], "rules": list(rules)},
        })  # fmt: skip

    async def get(self, kind: str = "HTTPRoute", name: str = "podinfo") -> Json:
        return await self.setup.get(COLLECTIONS[kind], name)

    async def set_rules(self, *rules: Json, kind: str = "HTTPRoute", name: str = "podinfo") -> Json:
        return await self.setup.merge(COLLECTIONS[kind], name, {"spec": {"rules": list(rules)}}, manager="flagger")

    async def confirm(self, kind: str = "HTTPRoute", name: str = "podinfo") -> None:
        """Write the status that a gateway writes when it has applied the current object."""
        generation = (await self.get(kind, name))["metadata"]["generation"]
        condition = {"type": "Accepted", "status": "True", "reason": "Accepted", "message": "",
                     "observedGeneration": generation, "lastTransitionTime": "2026-11-23T06:54:26Z"}  # fmt: skip
        parent = {"parentRef": {"name": "public"}, "controllerName": "example.net/gateway", "conditions": [condition]}
        await self.setup.merge(COLLECTIONS[kind], f"{name}/status", {"status": {"parents": [parent]}})

    @property
    def backends(self) -> CanaryBackends:
        namespace = self.setup.namespace
        canary, stable = (frozenset({(namespace, f"podinfo-{role}")}) for role in ("canary", "primary"))
        return canary_backends(namespace, canary, stable, frozenset())

    async def canary_weights(self, kind: str = "HTTPRoute", name: str = "podinfo") -> dict[str, float]:
        """Return the canary weights that a gateway would apply."""
        found = gateway_api_evaluator.canary_shares(
            gateway_api_evaluator.paths(await self.get(kind, name)), self.backends
        )
        return {where: float(weight) for where, weight in found.items()}


@pytest.fixture
async def gateway_routes(setup: CanarySetup) -> GatewayRoutes:
    return GatewayRoutes(setup)


async def test_an_alert_sets_all_routes_of_a_flagger_canary_to_zero_and_holds_them(
    cluster: Cluster, gateway_routes: GatewayRoutes, tmp_path: Path
) -> None:
    namespace = gateway_routes.setup.namespace
    await gateway_routes.setup.create(DEPLOYMENTS, builders.deployment(namespace, "podinfo"))
    await gateway_routes.add(split(15))
    await gateway_routes.add(
        {"matches": EMPLOYEES, "backendRefs": [to("podinfo-canary")]}, {"backendRefs": [to("podinfo-primary")]},
        name="internal",
    )  # fmt: skip
    await gateway_routes.add(
        {"backendRefs": [to("podinfo-primary")], "filters": [mirror_to("podinfo-canary")]}, kind="GRPCRoute"
    )
    all_routes = [("HTTPRoute", "podinfo"), ("HTTPRoute", "internal"), ("GRPCRoute", "podinfo")]
    for kind, name in all_routes:
        await gateway_routes.confirm(kind, name)
    await gateway_routes.setup.create(CANARIES, builders.canary(namespace, provider="gatewayapi:v1"))
    await gateway_routes.setup.set_status("podinfo")
    async with running(cluster, tmp_path) as daemon:
        status, answer = await daemon.alert(builders.webhook(builders.alert(namespace)))
        assert (status, answer["alerts"][0]["verdict"]) == (200, "ROLL_BACK")
        # The weight in the API is 0. There is no proof before the gateway confirms the object.
        await gateway_routes.setup.record("Zeroed")
        for kind, name in all_routes:
            await gateway_routes.confirm(kind, name)
        record = await gateway_routes.setup.record("Proved")

        assert await gateway_routes.canary_weights() == {"rules[0]": 0}
        assert (
            await gateway_routes.canary_weights(name="internal")
            == await gateway_routes.canary_weights("GRPCRoute")
            == {}
        )
        internal = (await gateway_routes.get(name="internal"))["spec"]["rules"]
        assert [one["backendRefs"][0]["name"] for one in internal] == ["podinfo-primary"] * 2
        saved = {(one["route"].partition(" ")[0], one["field"]) for one in record["status"]["originals"]}
        assert saved == {("HTTPRoute", "backend"), ("GRPCRoute", "filters")}

        async def is_at_zero() -> bool:
            return await gateway_routes.canary_weights() == {"rules[0]": 0}

        for canary in (20, 25):
            await gateway_routes.set_rules(split(canary))
            await eventually(is_at_zero)


async def test_without_the_status_of_a_gateway_the_request_rate_is_the_proof(
    cluster: Cluster, gateway_routes: GatewayRoutes, tmp_path: Path
) -> None:
    namespace = gateway_routes.setup.namespace
    await gateway_routes.setup.create(DEPLOYMENTS, builders.deployment(namespace, "podinfo"))
    await gateway_routes.add(split(15))
    await gateway_routes.setup.create(CANARIES, builders.canary(namespace, provider="gatewayapi:v1"))
    await gateway_routes.setup.set_status("podinfo")
    async with check_servers() as prometheus:
        prometheus.error_rate = 3.0  # requests per second, regardless of the query
        proof = {"window": 0.2, "read_interval": 0.05, "prometheus_url": prometheus.url}
        async with running(cluster, tmp_path, proof=proof) as daemon:
            await daemon.alert(builders.webhook(builders.alert(namespace)))
            await gateway_routes.setup.record("Zeroed")
            prometheus.error_rate = 0.0
            record = await gateway_routes.setup.record("Proved")
    proof_lines = record["status"]["proof"]
    assert any(one.startswith("not confirmed as active: HTTPRoute") for one in proof_lines)
    assert "Prometheus: the canary's request rate is 0" in proof_lines


# -- patches of the route client


@dataclass(frozen=True, slots=True)
class Writer:
    """Plans and writes patches, one step at a time."""

    gateway_routes: GatewayRoutes
    client: RouteWriter

    async def read(self, kind: str) -> Route:
        found = await self.client.read(RouteRef(kind, self.gateway_routes.setup.namespace, "podinfo"))
        assert found is not None
        return found

    async def plan(self, kind: str) -> RoutePatch | None:
        return routes.inspect(await self.read(kind), self.gateway_routes.backends).zero

    async def zero(self, kind: str) -> RoutePatch:
        patch = await self.plan(kind)
        assert patch is not None
        await self.write(patch)
        return patch

    async def write(self, patch: RoutePatch) -> Route:
        return await self.client.write(patch, self.gateway_routes.backends)

    async def restore(self, kind: str, patch: RoutePatch) -> RoutePatch | None:
        return routes.plan_restore(await self.read(kind), self.gateway_routes.backends, patch.originals)


@pytest.fixture
async def writer(cluster: Cluster, gateway_routes: GatewayRoutes) -> AsyncIterator[Writer]:
    client = await KubernetesClient.connect(kubeconfig=cluster.kubeconfig, context=None, timeout=10)
    yield Writer(gateway_routes, RouteWriter(client))
    await client.close()


RULES: list[Json] = [
    {"matches": EMPLOYEES, "backendRefs": [to("podinfo-canary")]},
    {"backendRefs": [to("podinfo-primary", filters=[mirror_to("podinfo-canary", percent=5)]), to("podinfo-canary")]},
    {"backendRefs": [to("podinfo-primary", 5)], "filters": [mirror_to("audit"), mirror_to("podinfo-canary")]},
]


@both_kinds
async def test_one_patch_closes_every_path_to_the_canary(
    writer: Writer, gateway_routes: GatewayRoutes, kind: str
) -> None:
    created = await gateway_routes.add(*RULES, kind=kind)
    assert created["spec"]["rules"][0]["backendRefs"][0]["weight"] == 1  # the default value in the definition
    patch = await writer.zero(kind)

    assert await gateway_routes.canary_weights(kind) == {"rules[1]": 0}
    assert [(one.path, one.before) for one in patch.changes] == [
        ("rules[0]", 100), ("rules[1]", 50), ("rules[1].backendRefs[0].filters[0]", 5), ("rules[2].filters[1]", 100),
    ]  # fmt: skip
    weights = [one["weight"] for one in (await gateway_routes.get(kind))["spec"]["rules"][1]["backendRefs"]]
    assert weights == [2, 0]
    assert await writer.plan(kind) is None


@both_kinds
async def test_a_patch_applies_also_if_the_weights_have_changed(
    writer: Writer, gateway_routes: GatewayRoutes, kind: str
) -> None:
    await gateway_routes.add(split(5), kind=kind)
    patch = await writer.plan(kind)
    await gateway_routes.set_rules(split(60), kind=kind)
    assert patch is not None

    written = await writer.write(patch)

    assert written == await writer.read(kind)
    assert [one["weight"] for one in written.spec["rules"][0]["backendRefs"]] == [100, 0]
    assert "pullback" in written.writers


@both_kinds
@pytest.mark.parametrize(
    "rules",
    [
        [{"backendRefs": [to("podinfo-canary", 5), to("podinfo-primary", 95)]}],
        [{"backendRefs": [to("podinfo-primary", 95)]}],
        [{"backendRefs": [to("podinfo-primary", 95), to("podinfo-canary", 5, namespace="other")]}],
    ],
    ids=["swapped", "gone", "of another namespace"],
)
async def test_a_patch_fails_if_the_backends_have_changed(
    writer: Writer, gateway_routes: GatewayRoutes, kind: str, rules: list[Json]
) -> None:
    await gateway_routes.add(split(5), kind=kind)
    patch = await writer.plan(kind)
    before = await gateway_routes.set_rules(*rules, kind=kind)
    assert patch is not None

    with pytest.raises(errors.Conflict):
        await writer.write(patch)
    assert await gateway_routes.get(kind) == before


@both_kinds
async def test_a_restore_returns_the_original_backends_unless_another_client_has_changed_them(
    writer: Writer, gateway_routes: GatewayRoutes, kind: str
) -> None:
    created = await gateway_routes.add(*RULES, kind=kind)
    patch = await writer.zero(kind)

    restore_patch = await writer.restore(kind, patch)
    assert restore_patch is not None
    restored = await writer.write(restore_patch)

    expected = created["spec"]["rules"]
    # A restore does not raise weights.
    expected[1]["backendRefs"][0]["weight"], expected[1]["backendRefs"][1]["weight"] = 2, 0
    assert restored.spec["rules"] == expected

    patch = await writer.zero(kind)
    other_rule = {**RULES[0], "backendRefs": [to("podinfo-v3")]}
    changed = await gateway_routes.set_rules(other_rule, kind=kind)
    assert await writer.restore(kind, patch) is None
    assert await gateway_routes.get(kind) == changed


@both_kinds
async def test_a_new_weight_applies_only_to_the_routes_that_were_read(
    writer: Writer, gateway_routes: GatewayRoutes, kind: str
) -> None:
    await gateway_routes.add(split(5), kind=kind)
    raised = routes.plan_weight(await writer.read(kind), gateway_routes.backends, 25)
    assert raised is not None
    await writer.write(raised)
    assert await gateway_routes.canary_weights(kind) == {"rules[0]": 0.25}
    with pytest.raises(errors.Conflict):
        await writer.write(raised)


@both_kinds
async def test_a_change_is_pending_until_the_gateway_has_applied_it(
    writer: Writer, gateway_routes: GatewayRoutes, kind: str
) -> None:
    await gateway_routes.add(split(5), kind=kind)
    assert routes.pending_reason(await writer.read(kind)) == "no gateway has accepted it (generation 1)"
    await gateway_routes.confirm(kind)
    assert routes.pending_reason(await writer.read(kind)) == ""
    await writer.zero(kind)
    assert routes.pending_reason(await writer.read(kind)) == (
        f"Gateway {gateway_routes.setup.namespace}/public (example.net/gateway) has not applied generation 2: its "
        "condition Accepted is for generation 1"
    )
    await gateway_routes.confirm(kind)
    assert routes.pending_reason(await writer.read(kind)) == ""


async def test_the_deprecated_api_version_returns_the_same_object(gateway_routes: GatewayRoutes) -> None:
    await gateway_routes.add(split(5))
    old = await gateway_routes.setup.get(COLLECTIONS["HTTPRoute"].replace("/v1/", "/v1beta1/"), "podinfo")
    assert old["apiVersion"] == "gateway.networking.k8s.io/v1beta1"
    assert old["spec"] == (await gateway_routes.get())["spec"]
