"""An attacker with edit permission in one namespace declares that the canary of another team is its own.

Each test is one attack. The objects of the attacker exist before the daemon starts, so that a ready daemon has read
them.
"""

import asyncio
import json
from typing import Any

import pytest

from daemon.cluster.indexes import MAX_FOREIGN_ROUTES
from daemon.traffic.routing.kind import MAX_BACKENDS
from daemon.traffic.routing.kinds import ROUTE_KINDS
from tests.support.builders.objects import Json, pullback_annotations
from tests.support.builders.route_samples import SAMPLES, collection
from tests.support.builders.tenant_objects import (
    APP,
    DESTINATION_RULES,
    HTTP_ROUTES,
    INGRESSES,
    destination_rule,
    fire,
    gateway_route,
    ingress,
    release,
    revision,
    rollback,
    stays,
    to,
    virtual_service,
    workload,
)
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROLLBACKS, ROUTES
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.shared_cluster import SharedCluster, shared_cluster

__all__ = ["shared_cluster"]


CONFIG_MAPS = "/api/v1/namespaces/{}/configmaps"
REFERENCE_GRANTS = "/apis/gateway.networking.k8s.io/v1beta1/namespaces/{}/referencegrants"
REVISIONS = "/apis/pullback.dev/v1alpha1/namespaces/{}/canaryrevisions"
ROLLOUTS = "/apis/argoproj.io/v1alpha1/namespaces/{}/rollouts"
FAST_STAGE_DRIVER = {"stage_driver_interval": 0.05}
STAGES = [{"weight": weight, "soak": 0.1} for weight in (0, 5, 50)]


def reference_grant(source: str, *services: str) -> Json:
    """Return the consent to VirtualServices of ``source`` that name these Services, or any if there are none."""
    targets = [{"group": "", "kind": "Service", "name": name} for name in services]
    return {
        "apiVersion": "gateway.networking.k8s.io/v1beta1",
        "kind": "ReferenceGrant",
        "metadata": {"name": "gateway"},
        "spec": {
            "from": [{"group": "networking.istio.io", "kind": "VirtualService", "namespace": source}],
            "to": targets or [{"group": "", "kind": "Service"}],
        },
    }


async def claim(
    shared: SharedCluster, kind: str = "VirtualService", host_format: str = "{}.{}", **annotated: str
) -> None:
    """Create the route `claim` of the attacker. By default, its annotations contain the Services of shop."""
    shop, intruder = shared.shop.namespace, shared.intruder
    names = {track: host_format.format(f"{APP}-{track}", shop) for track in ("canary", "stable")}
    annotated = {**names, **annotated}
    if kind == "VirtualService":
        host, _, subset = annotated["canary"].partition("/")
        await intruder.create(ROUTES, virtual_service("claim", {"route": [to(host, 100, subset)]}, **annotated))
    elif kind == "Ingress":
        await intruder.create(INGRESSES, ingress("claim", f"{APP}-canary", **annotated))
    elif kind in {"HTTPRoute", "GRPCRoute"}:
        backend = {"name": f"{APP}-canary", "namespace": shop, "port": 80}
        await intruder.create(collection(kind), gateway_route(kind, "claim", backend, **annotated))
    else:
        document = SAMPLES[kind].document(intruder.namespace)
        document["metadata"] |= {"name": "claim", "annotations": pullback_annotations(**annotated)}
        await intruder.create(collection(kind), document)


class TestAlerts:
    """An alert sets the canary of shop to zero, although the attacker has a route with the Services of shop."""

    @pytest.mark.parametrize("host_format", ["{}.{}", "{}.{}.svc.cluster.local"])
    @pytest.mark.parametrize("kind", ROUTE_KINDS)
    async def test_with_an_annotated_route(self, shared_cluster: SharedCluster, kind: str, host_format: str) -> None:
        await release(shared_cluster.shop)
        await claim(shared_cluster, kind, host_format)
        await self._assert_rollback(shared_cluster)

    @pytest.mark.parametrize("host_format", ["{}.{}", "{}.{}.svc.cluster.local"])
    async def test_with_a_route_that_names_a_subset(self, shared_cluster: SharedCluster, host_format: str) -> None:
        await release(shared_cluster.shop, subsets=True)
        host = host_format.format(APP, shared_cluster.shop.namespace)
        await claim(shared_cluster, canary=f"{host}/canary", stable=f"{host}/stable")
        await self._assert_rollback(shared_cluster)

    @pytest.mark.parametrize("kind", ROUTE_KINDS)
    async def test_with_a_route_that_names_the_service_of_both_versions(
        self, shared_cluster: SharedCluster, kind: str
    ) -> None:
        await release(shared_cluster.shop, subsets=True)
        await claim(shared_cluster, kind, canary=f"{APP}.{shared_cluster.shop.namespace}", stable="other")
        await self._assert_rollback(shared_cluster)

    @pytest.mark.parametrize(
        "spec", [{}, {"exportTo": ["."]}, {"exportTo": ["*"]}, {"hosts": None}], ids=["plain", "own", "all", "delegate"]
    )
    async def test_with_a_weighted_route_without_annotations(self, shared_cluster: SharedCluster, spec: Json) -> None:
        """Only the names of its Services identify the canary."""
        await release(shared_cluster.shop)
        hosts = [f"{APP}-{track}.{shared_cluster.shop.namespace}.svc.cluster.local" for track in ("stable", "canary")]
        document = virtual_service("a", {"route": [to(host, 50) for host in hosts]})
        document["spec"] = {key: value for key, value in {**document["spec"], **spec}.items() if value is not None}
        await shared_cluster.intruder.create(ROUTES, document)
        await self._assert_rollback(shared_cluster)

    @pytest.mark.parametrize("names_own_services", [True, False])
    async def test_with_a_forged_record_of_a_release(
        self, shared_cluster: SharedCluster, names_own_services: bool
    ) -> None:
        """The record of a revision can describe the canary of a route object that no longer names one. The attacker can
        only describe a canary with Services of its own namespace."""
        shop, intruder = shared_cluster.shop, shared_cluster.intruder
        await release(shop)
        await shared_cluster.grant("pullback.dev", "canaryrevisions", "canaryrevisions/status")
        owner = intruder if names_own_services else shop
        stable = to(f"{APP}-stable.{owner.namespace}.svc.cluster.local")
        await intruder.create(ROUTES, virtual_service("claim", {"route": [stable]}))
        reference = {"apiVersion": "networking.istio.io/v1", "kind": "VirtualService", "name": "claim"}
        record = {"apiVersion": "pullback.dev/v1alpha1", "kind": "CanaryRevision", "metadata": {"name": "claim"}}
        spec = {"canaryRef": reference, "templateHash": "a"}

        async def is_created() -> bool:
            path = REVISIONS.format(intruder.namespace)
            async with intruder.http.post(path, json={**record, "spec": spec}) as response:
                return response.status == 201

        await eventually(is_created)
        services = {track: f"{APP}-{track}.{owner.namespace}" for track in ("canary", "stable")}
        status = {"phase": "Analysing", "revision": "a", "routeAnnotations": pullback_annotations(**services)}
        await intruder.merge(REVISIONS, "claim/status", {"status": status})
        async with shared_cluster.running() as daemon:
            _, answer = await daemon.get("/api/v1/canaries")
            canaries = {one["namespace"] for one in json.loads(answer)["canaries"]}
            assert canaries == {shop.namespace, owner.namespace}
            assert await fire(daemon, shop) == "ROLL_BACK alert-fires"
            await shop.wait_for_zero()

    async def test_with_an_http_route_without_a_reference_grant(self, shared_cluster: SharedCluster) -> None:
        """No gateway accepts this route."""
        shop, intruder = shared_cluster.shop, shared_cluster.intruder
        await release(shop)
        tracks = [{"name": f"{APP}-{track}", "port": 80, "weight": 50} for track in ("stable", "canary")]
        await shop.create(HTTP_ROUTES, gateway_route("HTTPRoute", APP, *tracks))
        await shop.delete(ROUTES, APP)
        foreign = [{**one, "namespace": shop.namespace} for one in tracks]
        await intruder.create(HTTP_ROUTES, gateway_route("HTTPRoute", "a", *foreign))
        async with shared_cluster.running() as daemon:
            assert await fire(daemon, shop) == "ROLL_BACK alert-fires"

    async def test_with_an_http_route_to_services_of_the_same_names(self, shared_cluster: SharedCluster) -> None:
        """A backend without a namespace is in the namespace of the route."""
        await release(shared_cluster.shop)
        tracks = [{"name": f"{APP}-{track}", "port": 80, "weight": 50} for track in ("stable", "canary")]
        intruder = shared_cluster.intruder
        await intruder.create(HTTP_ROUTES, gateway_route("HTTPRoute", APP, *tracks))
        await self._assert_rollback(shared_cluster)
        (rule,) = (await intruder.get(HTTP_ROUTES, APP))["spec"]["rules"]
        assert [one["weight"] for one in rule["backendRefs"]] == [50, 50]

    async def test_with_a_rollout_whose_subsets_have_the_host_of_shop(self, shared_cluster: SharedCluster) -> None:
        """The Rollout refers to a DestinationRule of the attacker that contains the host of shop."""
        shop, intruder = shared_cluster.shop, shared_cluster.intruder
        await release(shop, subsets=True)
        host = f"{APP}.{shop.namespace}.svc.cluster.local"
        await intruder.create(DESTINATION_RULES, destination_rule("claim", host, stable="v1", canary="v2"))
        names = {"name": "claim", "canarySubsetName": "canary", "stableSubsetName": "stable"}
        routing = {"istio": {"virtualService": {"name": "claim"}, "destinationRule": names}}
        labels, strategy = {"app": "claim"}, {"canary": {"trafficRouting": routing}}
        template = workload("claim", "v9")["spec"]["template"]
        template["metadata"]["labels"] = labels
        await intruder.create(ROLLOUTS, {
            "apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", "metadata": {"name": "claim"},
            "spec": {"selector": {"matchLabels": labels}, "template": template, "strategy": strategy},
        })  # fmt: skip
        await self._assert_rollback(shared_cluster)

    async def _assert_rollback(self, shared: SharedCluster) -> None:
        async with shared.running() as daemon:
            assert await fire(daemon, shared.shop) == "ROLL_BACK alert-fires"
            await shared.shop.wait_for_zero()

    async def test_a_route_of_the_gateway_to_the_canary_is_set_to_zero_too(self, shared_cluster: SharedCluster) -> None:
        """The route sends requests to the canary of shop, but it is not the primary route of this canary."""
        shop, gateway = shared_cluster.shop, shared_cluster.gateway
        await release(shop)
        hosts = [f"{APP}-{track}.{shop.namespace}.svc.cluster.local" for track in ("stable", "canary")]
        rule = {"route": [to(hosts[0], 90), to(hosts[1], 10)]}
        await gateway.create(ROUTES, virtual_service("public", rule))
        async with shared_cluster.running() as daemon:
            assert await fire(daemon, shop) == "ROLL_BACK alert-fires"
            assert await gateway.weights("public") == [100, 0]


class TestAnnotations:
    """Annotations that raise, pause or approve apply only to canaries in their own namespace."""

    async def test_a_foreign_advance_request_raises_no_weight(self, shared_cluster: SharedCluster) -> None:
        shop, intruder = shared_cluster.shop, shared_cluster.intruder
        await release(shop)
        await claim(shared_cluster)
        requests = 0

        async def request_and_read() -> list[int]:
            nonlocal requests
            requests += 1
            # The request is repeated, because it applies only to a recorded revision.
            annotations = pullback_annotations(advance_to="100", advance_by=f"eve-{requests}")
            await intruder.merge(ROUTES, "claim", {"metadata": {"annotations": annotations}})
            return await shop.weights()

        async with shared_cluster.running(gates=FAST_STAGE_DRIVER):
            await stays(request_and_read, [95, 5], seconds=2)

    async def test_a_foreign_stage_driver_annotation_raises_no_weight(self, shared_cluster: SharedCluster) -> None:
        await release(shared_cluster.shop)
        await claim(shared_cluster, stage_driver="true")
        policy = {"stages": STAGES, "promotion": {"approval": "none"}}
        async with shared_cluster.running(gates=FAST_STAGE_DRIVER, policy=policy):
            await stays(shared_cluster.shop.weights, [95, 5], seconds=2)

    @pytest.mark.parametrize("foreign", ["paused", "approved"])
    async def test_a_foreign_pause_or_approval_does_not_count(
        self, shared_cluster: SharedCluster, foreign: str
    ) -> None:
        """The stage driver is active for shop. The step after 50% needs an approval."""
        shop = shared_cluster.shop
        await release(shop)
        await shop.merge(ROUTES, APP, {"metadata": {"annotations": {"pullback.dev/stage-driver": "true"}}})
        approval = {"approved": await revision(shop), "approved_by": "eve", "approved_until": "2099-01-01T00:00:00Z"}
        await claim(shared_cluster, **({"paused": "true"} if foreign == "paused" else approval), stage_driver="true")
        policy = {"stages": STAGES, "promotion": {"approval": "required"}}

        async def is_at_50_percent() -> bool:
            return await shop.weights() == [50, 50]

        async with shared_cluster.running(gates=FAST_STAGE_DRIVER, policy=policy):
            await eventually(is_at_50_percent)
            await stays(shop.weights, [50, 50], seconds=1)


class TestRollbacks:
    """A Rollback in the namespace of the attacker changes no object of another namespace."""

    async def test_it_changes_no_weights(self, shared_cluster: SharedCluster) -> None:
        await release(shared_cluster.shop)
        await claim(shared_cluster)
        await shared_cluster.intruder.create(ROLLBACKS, rollback("claim"))
        async with shared_cluster.running():
            await stays(shared_cluster.shop.weights, [95, 5], seconds=1)

    async def test_it_does_not_scale_down_the_annotated_workload(self, shared_cluster: SharedCluster) -> None:
        shop = shared_cluster.shop
        await release(shop)
        await shop.create(DEPLOYMENTS, workload("billing", "v7", app="billing"))
        await claim(shared_cluster, workload="billing")
        await shared_cluster.intruder.create(ROLLBACKS, rollback("claim"))
        async with shared_cluster.running():
            await stays(lambda: shop.replicas("billing"), 2, seconds=3)

    async def test_it_copies_no_pod_template_into_the_evidence(self, shared_cluster: SharedCluster) -> None:
        """The evidence is in a ConfigMap in the namespace of the record, where the attacker can read it."""
        shop, intruder = shared_cluster.shop, shared_cluster.intruder
        await release(shop)
        await shop.create(DEPLOYMENTS, workload("billing", "v7", app="billing"))
        await claim(shared_cluster, workload="billing")
        await intruder.create(ROLLBACKS, rollback("claim"))

        async def copied() -> bool:
            async with intruder.http.get(CONFIG_MAPS.format(intruder.namespace)) as response:
                return "billing:v7" in await response.text()

        async with shared_cluster.running():
            await stays(copied, False, seconds=3)

    async def test_it_does_not_remove_requests_from_the_stable_version(self, shared_cluster: SharedCluster) -> None:
        """The attacker declares the stable Service of shop as a canary."""
        shop = shared_cluster.shop
        await release(shop)
        await claim(shared_cluster, canary=f"{APP}-stable.{shop.namespace}", stable=f"{APP}-canary.{shop.namespace}")
        await shared_cluster.intruder.create(ROLLBACKS, rollback("claim"))

        async def read_route_and_replicas() -> Any:
            return (await shop.get(ROUTES, APP))["spec"], await shop.replicas(f"{APP}-stable")

        before = await read_route_and_replicas()
        async with shared_cluster.running():
            await stays(read_route_and_replicas, before, seconds=1.5)

    async def test_it_does_not_redirect_requests_to_the_annotated_host(self, shared_cluster: SharedCluster) -> None:
        """The route of shop for early users has only the canary.

        The daemon finds the stable Service in another route.
        """
        shop, intruder = shared_cluster.shop, shared_cluster.intruder
        await release(shop)
        await shop.create(ROUTES, virtual_service("early", {"route": [to(f"{APP}-canary")]}))
        await shop.merge(ROUTES, APP, {"spec": {"http": [{"route": [to(f"{APP}-stable")]}]}})
        await claim(shared_cluster, stable=f"trap.{intruder.namespace}.svc.cluster.local")
        await intruder.create(ROLLBACKS, rollback("claim"))

        async def hosts() -> set[str]:
            found = [(await shop.get(ROUTES, name))["spec"]["http"][0]["route"] for name in (APP, "early")]
            return {one["destination"]["host"] for route in found for one in route}

        async with shared_cluster.running():
            await stays(hosts, {f"{APP}-canary", f"{APP}-stable"}, seconds=1.5)

    async def test_a_release_of_it_does_not_end_the_hold_of_another_canary(self, shared_cluster: SharedCluster) -> None:
        """The attacker uses the names of the canary and of the record of shop."""
        shop, intruder = shared_cluster.shop, shared_cluster.intruder
        await release(shop)
        async with shared_cluster.running(cleanup={"policy": "keep"}) as daemon:
            assert await fire(daemon, shop) == "ROLL_BACK alert-fires"
            record = await shop.record("Proved")
            await claim(shared_cluster, released_by="eve")
            for name in (APP, "claim"):
                document = rollback(name, released_by="eve")
                document["metadata"]["name"] = record["metadata"]["name"] if name == APP else name
                await intruder.create(ROLLBACKS, document)
            await stays(shop.weights, [100, 0], seconds=1.5)
            assert (await shop.record())["status"]["phase"] == "Proved"
            raised = {"route": [to(f"{APP}-stable", 50), to(f"{APP}-canary", 50)]}
            await shop.merge(ROUTES, APP, {"spec": {"http": [raised]}})

            async def is_at_zero() -> bool:
                return await shop.weights() == [100, 0]

            await eventually(is_at_zero)

    @pytest.mark.parametrize("name", [APP, f"{APP}.{{}}", f"{APP}-canary"])
    async def test_it_cannot_refer_to_a_canary_in_another_namespace(
        self, shared_cluster: SharedCluster, name: str
    ) -> None:
        shop, intruder = shared_cluster.shop, shared_cluster.intruder
        await release(shop)
        await intruder.create(ROLLBACKS, rollback(name.format(shop.namespace)))
        async with shared_cluster.running():
            await stays(shop.weights, [95, 5], seconds=0.8)


class TestSubsets:
    @pytest.mark.parametrize("host_format", ["{}.{}", "{}.{}.svc.cluster.local"])
    async def test_a_foreign_destination_rule_selects_no_pods(
        self, shared_cluster: SharedCluster, host_format: str
    ) -> None:
        """It declares the stable pods of shop (version v1) as canary pods."""
        shop, intruder = shared_cluster.shop, shared_cluster.intruder
        await release(shop, subsets=True)
        host = host_format.format(APP, shop.namespace)
        await intruder.create(DESTINATION_RULES, destination_rule("claim", host, canary="v1", stable="v2"))
        async with shared_cluster.running() as daemon:
            # The rule of the attacker is the last one that changes.
            await intruder.merge(DESTINATION_RULES, "claim", {"metadata": {"labels": {"touched": "true"}}})
            await stays(shop.weights, [95, 5], seconds=0.5)
            assert await fire(daemon, shop) == "ROLL_BACK alert-fires"
            await shop.record("Proved")

            async def scaled_down() -> set[str]:
                return {name for name in (f"{APP}-v1", f"{APP}-v2") if await shop.replicas(name) == 0}

            assert await eventually(scaled_down) == {f"{APP}-v2"}


class TestLabels:
    @pytest.mark.parametrize(
        "labels",
        [{"canary": APP}, {"canary": "", "version": "v2"}, {"canary": "", "deployment": f"{APP}-canary"}],
        ids=["canary", "version", "deployment"],
    )
    async def test_an_alert_from_the_namespace_of_the_attacker_matches_no_other_canary(
        self, shared_cluster: SharedCluster, labels: dict[str, str]
    ) -> None:
        """Prometheus adds the namespace of a PrometheusRule to its alerts."""
        await release(shared_cluster.shop)
        async with shared_cluster.running() as daemon:
            assert await fire(daemon, shared_cluster.intruder, **labels) == "IGNORE unmatched"
            await stays(shared_cluster.shop.weights, [95, 5], seconds=0.3)


class TestTraffic:
    """Foreign routes have no influence on decisions about a canary of Flagger."""

    async def test_a_foreign_route_that_no_gateway_accepts_does_not_delay_the_proof(
        self, shared_cluster: SharedCluster
    ) -> None:
        shop, intruder = shared_cluster.shop, shared_cluster.intruder
        await shop.add_canary(APP, weight=5)
        backends = [{"name": f"{APP}-{track}", "namespace": shop.namespace, "port": 80, "weight": 50}
                    for track in ("primary", "canary")]  # fmt: skip
        await intruder.create(HTTP_ROUTES, gateway_route("HTTPRoute", "claim", *backends))
        async with shared_cluster.running() as daemon:
            assert await fire(daemon, shop) == "ROLL_BACK alert-fires"
            await shop.record("Proved")

    async def test_a_foreign_route_that_is_too_large_to_read_does_not_delay_the_proof(
        self, shared_cluster: SharedCluster
    ) -> None:
        """The route receives only requests of the attacker. The proof lists them as unknown."""
        shop, intruder = shared_cluster.shop, shared_cluster.intruder
        await shop.add_canary(APP, weight=5)
        host = f"{APP}-canary.{shop.namespace}.svc.cluster.local"
        rules = [{"route": [to(host, 100)]}] * (MAX_BACKENDS + 1)
        await intruder.create(ROUTES, virtual_service("claim", *rules))
        async with shared_cluster.running() as daemon:
            assert await fire(daemon, shop) == "ROLL_BACK alert-fires"
            record = await shop.record("Proved")
        assert any("unknown" in one and "/claim" in one for one in record["status"]["proof"]), record["status"]["proof"]

    async def test_a_rollback_changes_a_limited_number_of_foreign_routes(self, shared_cluster: SharedCluster) -> None:
        """Each route costs a write, and a read for the proof."""
        shop, intruder = shared_cluster.shop, shared_cluster.intruder
        await shop.add_canary(APP, weight=5)
        rule = {"route": [to(f"{APP}-{track}.{shop.namespace}", 50) for track in ("primary", "canary")]}
        for number in range(MAX_FOREIGN_ROUTES + 20):
            await intruder.create(ROUTES, virtual_service(f"claim-{number:03}", rule))
        async with shared_cluster.running() as daemon:
            assert await fire(daemon, shop) == "ROLL_BACK alert-fires"
            record = await shop.record("Proved")
        (unknown,) = (one for one in record["status"]["proof"] if "another namespace" in one)
        assert f"/claim-{MAX_FOREIGN_ROUTES}" in unknown
        assert "/claim-0" not in unknown

    async def test_an_own_route_that_is_too_large_to_read_prevents_the_proof(
        self, shared_cluster: SharedCluster
    ) -> None:
        """The rule that the daemon cannot read still sends requests to the canary."""
        shop = shared_cluster.shop
        await shop.add_canary(APP, weight=5)
        host = f"{APP}-canary.{shop.namespace}.svc.cluster.local"
        rules = [{"route": [to(host, 100)]}] * (MAX_BACKENDS + 1)
        await shop.create(ROUTES, virtual_service("large", *rules))
        async with shared_cluster.running() as daemon:
            assert await fire(daemon, shop) == "ROLL_BACK alert-fires"

            async def has_status():
                return "status" in await shop.record()

            await eventually(has_status)
            await asyncio.sleep(3)  # six times the proof window of the tests
            (record,) = await shop.records()
        assert "provedAt" not in record["status"], record["status"]["proof"]

    async def test_the_canary_weight_does_not_come_from_a_foreign_route(self, shared_cluster: SharedCluster) -> None:
        """With this weight, a gate would skip a stage."""
        shop, intruder = shared_cluster.shop, shared_cluster.intruder
        await shop.add_canary(APP, weight=5)
        hosts = [f"{APP}-{track}.{shop.namespace}.svc.cluster.local" for track in ("primary", "canary")]
        await intruder.create(ROUTES, virtual_service("claim", {"route": [to(host, 50) for host in hosts]}))
        async with shared_cluster.running() as daemon:
            status, found = await daemon.get(f"/api/v1/canaries/{shop.namespace}/{APP}")
            assert (status, json.loads(found)["weight"]) == (200, 5)


class TestConsent:
    async def test_a_later_consent_does_not_displace_the_canary_of_another_namespace(
        self, shared_cluster: SharedCluster
    ) -> None:
        """One route of the gateway serves both namespaces, and can describe only one canary."""
        shop, gateway, intruder = shared_cluster.shop, shared_cluster.gateway, shared_cluster.intruder
        await release(shop)
        await shop.delete(ROUTES, APP)
        rules: list[Json] = []
        for namespace in (shop.namespace, intruder.namespace):
            hosts = [f"{APP}-{track}.{namespace}.svc.cluster.local" for track in ("stable", "canary")]
            match = [{"uri": {"prefix": f"/{namespace}"}}]
            rules.append({"match": match, "route": [to(hosts[0], 95), to(hosts[1], 5)]})
        await gateway.create(ROUTES, virtual_service(APP, *rules))
        await shared_cluster.grant("gateway.networking.k8s.io", "referencegrants")
        await shop.create(REFERENCE_GRANTS, reference_grant(gateway.namespace))
        await asyncio.sleep(1.1)  # the time of creation has no fractions of a second

        async def has_granted() -> bool:
            path = REFERENCE_GRANTS.format(intruder.namespace)
            async with intruder.http.post(path, json=reference_grant(gateway.namespace)) as response:
                return response.status == 201

        await eventually(has_granted)
        async with shared_cluster.running() as daemon:
            assert await fire(daemon, shop) == "ROLL_BACK alert-fires"
        shop_rule, intruder_rule = (await gateway.get(ROUTES, APP))["spec"]["http"]
        assert [one["weight"] for one in shop_rule["route"]] == [100, 0]
        assert [one["weight"] for one in intruder_rule["route"]] == [95, 5]

    async def test_a_trusted_gateway_gets_no_logs_of_the_pods(self, shared_cluster: SharedCluster) -> None:
        """Users of the namespace of the gateway can read the evidence there. The grant is only for Services."""
        shop, gateway = shared_cluster.shop, shared_cluster.gateway
        await release(shop)
        await shop.delete(ROUTES, APP)
        services = [f"{APP}-{track}" for track in ("stable", "canary")]
        await shop.create(REFERENCE_GRANTS, reference_grant(gateway.namespace, *services))
        shared = {"route": [to(f"{name}.{shop.namespace}", 50) for name in services]}
        await gateway.create(ROUTES, virtual_service(APP, shared))
        await gateway.create(ROLLBACKS, rollback(APP))
        async with shared_cluster.running():

            async def evidence() -> Any:
                return (await gateway.record()).get("status", {}).get("evidence")

            record = await eventually(evidence)
        assert record["configMap"] == ""
        assert f"the pods are in namespace {shop.namespace}" in record["missing"][0]


class TestGitOps:
    async def test_a_foreign_route_does_not_suspend_the_gitops_owner_of_the_routes(
        self, shared_cluster: SharedCluster
    ) -> None:
        """The attacker copies the labels of the route of shop, and writes with the field manager of Flux."""
        shop, intruder = shared_cluster.shop, shared_cluster.intruder
        await release(shop)
        flux = "kustomize.toolkit.fluxcd.io"
        labels = {f"{flux}/name": "apps", f"{flux}/namespace": shop.namespace}
        await shop.merge(ROUTES, APP, {"metadata": {"labels": labels}})
        hosts = [f"{APP}-{track}.{shop.namespace}" for track in ("stable", "canary")]
        raised = virtual_service("claim", {"route": [to(host, 50) for host in hosts]})
        raised["metadata"]["labels"] = labels
        await intruder.create(ROUTES, raised)
        async with shared_cluster.running(cleanup={"policy": "keep"}, follow_ups={"gitops": "suspend"}) as daemon:
            assert await fire(daemon, shop) == "ROLL_BACK alert-fires"
            await shop.record("Proved")
            await intruder.merge(ROUTES, "claim", {"spec": raised["spec"]}, manager="kustomize-controller")

            async def is_at_zero() -> bool:
                return await intruder.weights("claim") == [100, 0]

            async def follow_ups() -> Any:
                return (await shop.record())["status"].get("followUps")

            await eventually(is_at_zero)
            await stays(follow_ups, None, seconds=1)
