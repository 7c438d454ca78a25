"""Requirements for every kind of route object, tested over HTTP with one sample of each kind."""

import copy
import dataclasses
from collections.abc import AsyncIterator
from typing import Any

import aiohttp
import pytest

from daemon.kubernetes.client import KubernetesClient
from daemon.model.route import CanaryBackends, PatchOperation, Route, RoutePatch, RouteRef, RouteStatus
from daemon.traffic.ownership import USER
from daemon.traffic.routing import routes
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.traffic.routing.kinds.istio import VIRTUAL_SERVICES_V1
from daemon.util import errors
from tests.support.builders import objects as builders
from tests.support.builders.backends import RouteWriter, parse
from tests.support.builders.route_samples import ALB, DIALECTS, NAME, SAMPLES, Json, Sample, backends, collection
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import ROUTES, CanarySetup


@dataclasses.dataclass(frozen=True, slots=True)
class RouteObject:
    """One object of a route kind, and the route client of the daemon."""

    kind: str
    sample: Sample
    namespace: str
    http: aiohttp.ClientSession
    client: RouteWriter
    backends: CanaryBackends

    @property
    def path(self) -> str:
        return collection(self.kind).format(self.namespace)

    async def create(self, name: str = "") -> Route:
        document = self.sample.document(self.namespace)
        document["metadata"]["name"] = name or document["metadata"]["name"]
        async with self.http.post(self.path, json=document) as response:
            resource = ROUTE_KINDS[self.kind].resources[0]
            definition = f"daemon/sandbox/crds/{resource.plural}.{resource.group}.yaml"
            assert response.status != 404, f"the API server does not know {self.kind}: add {definition}"
            assert response.status == 201, await response.text()
            return parse(await response.json())

    async def document(self, ref: RouteRef) -> Json:
        async with self.http.get(f"{self.path}/{ref.name}") as response:
            assert response.status == 200, await response.text()
            found: Json = await response.json()
            return found

    async def merge(self, ref: RouteRef, body: Json) -> None:
        headers = {"Content-Type": "application/merge-patch+json"}
        async with self.http.patch(f"{self.path}/{ref.name}", json=body, headers=headers) as response:
            assert response.status == 200, await response.text()

    async def inspect(self, ref: RouteRef) -> tuple[Route, RouteStatus]:
        route = await self.client.read(ref)
        assert route is not None
        return route, routes.inspect(route, self.backends)

    async def write(self, patch: RoutePatch) -> Route:
        return await self.client.write(patch, self.backends)

    async def zero(self, ref: RouteRef) -> Route:
        _, view = await self.inspect(ref)
        assert view.zero is not None
        return await self.write(view.zero)


@pytest.fixture(params=sorted(DIALECTS))
async def route_object(
    request: pytest.FixtureRequest, cluster: Cluster, namespace: str, http: aiohttp.ClientSession
) -> AsyncIterator[RouteObject]:
    async with await KubernetesClient.connect(kubeconfig=cluster.kubeconfig, context=None, timeout=5.0) as client:
        yield RouteObject(
            DIALECTS[request.param], SAMPLES[request.param], namespace, http, RouteWriter(client), backends(namespace)
        )  # fmt: skip


def without_written_fields(document: Json, patch: RoutePatch, *, written: bool) -> Json:
    """Return the object without its version, and without the fields that a patch writes."""
    remaining = copy.deepcopy(document)
    for field in ("resourceVersion", "generation", "managedFields"):
        remaining["metadata"].pop(field, None)
    # In reverse order, so that the indexes are those at the time of the operation.
    for operation in reversed(patch.operations):
        if written and operation.op == "remove":
            _insert_empty_entry(remaining, operation.path)
    for operation in sorted(patch.operations, key=lambda one: one.path, reverse=True):
        if operation.op != "test":
            _remove(remaining, operation.path, remove_item=operation.op == "remove")
    return remaining


def _insert_empty_entry(document: Any, pointer: str) -> None:
    """Insert an empty entry where a patch has removed one from a list."""
    *parents, last = [token.replace("~1", "/").replace("~0", "~") for token in pointer.split("/")[1:]]
    node = document
    for token in parents:
        node = node[int(token)] if isinstance(node, list) else node.get(token, {})
    if isinstance(node, list):
        node.insert(int(last), None)


def _remove(document: Any, pointer: str, *, remove_item: bool) -> None:
    *parents, last = [token.replace("~1", "/").replace("~0", "~") for token in pointer.split("/")[1:]]
    node = document
    for token in parents:
        node = node[int(token)] if isinstance(node, list) else node.get(token, {})
    if isinstance(node, dict):
        node.pop(last, None)
    elif remove_item:
        del node[int(last)]
    elif int(last) < len(node):
        node[int(last)] = None


async def test_a_patch_sets_the_canary_weight_to_zero(route_object: RouteObject) -> None:
    ref = (await route_object.create()).ref
    _, before = await route_object.inspect(ref)
    assert not before.at_zero
    assert before.weight == 10
    written = await route_object.zero(ref)
    read, after = await route_object.inspect(ref)
    assert after.at_zero
    assert after.weight == 0
    assert read.resource_version == written.resource_version
    assert "pullback" in written.writers


async def test_a_route_at_zero_needs_no_patch(route_object: RouteObject) -> None:
    ref = (await route_object.create()).ref
    written = await route_object.zero(ref)
    route, view = await route_object.inspect(ref)
    assert view.zero is None
    assert route.resource_version == written.resource_version


async def test_a_patch_changes_no_other_field(route_object: RouteObject) -> None:
    ref = (await route_object.create()).ref
    before = await route_object.document(ref)
    _, view = await route_object.inspect(ref)
    assert view.zero is not None
    await route_object.write(view.zero)
    after = without_written_fields(await route_object.document(ref), view.zero, written=True)
    assert after == without_written_fields(before, view.zero, written=False)


async def test_after_an_interruption_only_the_remaining_patches_are_planned(route_object: RouteObject) -> None:
    refs = [(await route_object.create(f"{NAME}-{number}")).ref for number in range(3)]
    views = [(await route_object.inspect(ref))[1] for ref in refs]
    patches = [view.zero for view in views]
    for completed in range(len(refs)):
        remaining_patches = [(await route_object.inspect(ref))[1].zero for ref in refs]
        assert remaining_patches == [None] * completed + patches[completed:]
        await route_object.zero(refs[completed])
    assert [(await route_object.inspect(ref))[1].at_zero for ref in refs] == [True] * 3


async def test_a_patch_applies_also_if_the_weights_have_changed(route_object: RouteObject) -> None:
    ref = (await route_object.create()).ref
    _, view = await route_object.inspect(ref)
    assert view.zero is not None
    await route_object.merge(ref, route_object.sample.raised)
    if route_object.sample is SAMPLES[ALB]:
        # One text has the weights and the backends, so a patch cannot test the backends alone.
        with pytest.raises(errors.Conflict):
            await route_object.write(view.zero)
        _, view = await route_object.inspect(ref)
    await route_object.write(view.zero)
    assert (await route_object.inspect(ref))[1].weight == 0


async def test_a_patch_fails_if_the_destinations_have_changed(route_object: RouteObject) -> None:
    """The API server responds with 422 if the object differs from the planned one."""
    ref = (await route_object.create()).ref
    _, view = await route_object.inspect(ref)
    assert view.zero is not None
    await route_object.merge(ref, route_object.sample.replace_canary_patch)
    with pytest.raises(errors.Conflict):
        await route_object.write(view.zero)


async def test_a_raised_weight_is_set_to_zero_again(route_object: RouteObject) -> None:
    ref = (await route_object.create()).ref
    await route_object.zero(ref)
    await route_object.merge(ref, route_object.sample.raised)
    _, view = await route_object.inspect(ref)
    assert view.weight == 40
    await route_object.zero(ref)
    assert (await route_object.inspect(ref))[1].at_zero


async def test_a_deleted_route_is_missing(route_object: RouteObject) -> None:
    ref = (await route_object.create()).ref
    _, view = await route_object.inspect(ref)
    assert view.zero is not None
    async with route_object.http.delete(f"{route_object.path}/{ref.name}") as response:
        assert response.status in {200, 202}
    assert await route_object.client.read(ref) is None
    with pytest.raises(errors.NotFound):
        await route_object.write(view.zero)


async def test_a_rejected_write_is_an_error(route_object: RouteObject, cluster: Cluster) -> None:
    if cluster.emulator is None:
        pytest.skip("faults need the embedded API")
    ref = (await route_object.create()).ref
    _, view = await route_object.inspect(ref)
    assert view.zero is not None
    plural = ROUTE_KINDS[route_object.kind].resources[0].plural
    cluster.emulator.faults.fail(403, "denied", verb="patch", resource=plural, times=None)
    with pytest.raises(errors.Rejected):
        await route_object.write(view.zero)
    cluster.emulator.faults.clear()
    assert not (await route_object.inspect(ref))[1].at_zero


async def test_a_restore_returns_everything_except_the_weights(route_object: RouteObject) -> None:
    ref = (await route_object.create()).ref
    _, view = await route_object.inspect(ref)
    assert view.zero is not None
    await route_object.write(view.zero)
    zeroed, _ = await route_object.inspect(ref)
    patch = routes.plan_restore(zeroed, route_object.backends, view.zero.originals)
    assert patch is not None
    await route_object.write(patch)
    route, after = await route_object.inspect(ref)
    # Opt-in requests reach the canary again. Only a person or a stage raises the weight.
    assert {path.path for path in after.paths if path.fraction and not path.weighted} == {
        path.path for path in view.paths if path.fraction and not path.weighted
    }
    assert after.weight == 0
    assert routes.plan_restore(route, route_object.backends, view.zero.originals) is None


async def test_a_new_weight_applies_only_to_the_route_that_was_read(route_object: RouteObject) -> None:
    ref = (await route_object.create()).ref
    route, _ = await route_object.inspect(ref)
    patch = routes.plan_weight(route, route_object.backends, 25)
    assert patch is not None
    await route_object.merge(ref, route_object.sample.raised)
    with pytest.raises(errors.Conflict):
        await route_object.write(patch)
    route, _ = await route_object.inspect(ref)
    patch = routes.plan_weight(route, route_object.backends, 25)
    assert patch is not None
    await route_object.write(patch)
    assert (await route_object.inspect(ref))[1].weight == 25
    route, _ = await route_object.inspect(ref)
    assert routes.plan_weight(route, route_object.backends, 25) is None


async def test_a_patch_for_the_canary_of_another_namespace_is_not_sent(route_object: RouteObject) -> None:
    route, status = await route_object.inspect((await route_object.create()).ref)
    before = await route_object.document(route.ref)

    with pytest.raises(errors.Rejected, match="not part of this canary"):
        await route_object.client.write(status.zero, backends("intruder"))

    assert await route_object.document(route.ref) == before


@pytest.mark.parametrize("value", ["a&&b", "<a>", "größe=日本", "😀", 'a\\.b"\n', "\u2028"], ids=ascii)
async def test_a_patch_can_test_any_text(value: str, cluster: Cluster, setup: CanarySetup) -> None:
    """A real API server compares the texts of a ``test`` operation as they are encoded."""
    document = builders.virtual_service(setup.namespace)
    match = document["spec"]["http"][0]["match"] = [{"headers": {"cookie": {"regex": value}}}]
    await setup.create(ROUTES, document)
    operations = [PatchOperation("test", "/spec/http/0/match", match), PatchOperation("add", "/spec/hosts", ["new"])]

    async with await KubernetesClient.connect(kubeconfig=cluster.kubeconfig, context=None, timeout=5.0) as client:
        written = await client.patch(USER, VIRTUAL_SERVICES_V1, setup.namespace, "podinfo", operations)

    assert (written["spec"]["hosts"], written["spec"]["http"][0]["match"]) == (["new"], match)


def _port_references(node):
    if isinstance(node, dict) and "port" in node and isinstance(node.get("name", node.get("host")), str):
        yield node
    for child in node.values() if isinstance(node, dict) else node if isinstance(node, list) else ():
        yield from _port_references(child)


@pytest.mark.parametrize("kind", sorted(ROUTE_KINDS))
def test_a_rule_that_moves_to_stable_gets_the_port_of_stable(kind):
    document = SAMPLES[kind].document("shop")
    for entry in (entry for rule in document["spec"].get("http", ()) for entry in rule["route"]):
        entry["destination"]["port"] = {}
    if kind == "Ingress":  # only a plain Ingress names both Services
        document["metadata"]["annotations"] = {}
        stable = {"service": {"name": f"{NAME}-primary", "port": {}}}
        document["spec"]["rules"][0]["http"]["paths"].append({"path": "/all", "backend": stable})

    def ports(document):
        found = (one for one in _port_references(document["spec"]) if "canary" not in one.get("name", one.get("host")))
        return {one["port"]["number"] if isinstance(one["port"], dict) else one["port"] for one in found}

    for one in _port_references(document["spec"]):
        number = 8080 if "canary" in one.get("name", one.get("host")) else 80
        one["port"] = {"number": number} if isinstance(one["port"], dict) else number
    route = parse(document)
    patch = routes.inspect(route, backends("shop")).zero

    assert ports(routes.patched_document(route, patch.operations)) == ports(document)
    restored = routes.undo_rollback(routes.preview(route, patch.operations), patch.originals)
    assert [one.native for one in restored.rules[0].backends] == [one.native for one in route.rules[0].backends]
