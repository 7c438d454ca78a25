"""The store finds the same canaries however changes and the updates of earlier changes interleave."""

import asyncio

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from daemon.model.canary import CanaryRef
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.builders.tenant_objects import destination_rule, gateway_route, to, virtual_service
from tests.support.cluster.observed_cluster import SHOP, ChangedCanaries, ObservedCluster, within
from tests.support.simulation.stepped_loop import SteppedLoop


def split(*services: str) -> Json:
    return {"route": [to(f"{name}-{track}.{SHOP}", 50) for name in services for track in ("canary", "stable")]}


GRANT = {
    "apiVersion": "gateway.networking.k8s.io/v1beta1",
    "kind": "ReferenceGrant",
    "metadata": {"namespace": SHOP, "name": "gateway"},
    "spec": {
        "from": [{"group": "networking.istio.io", "kind": "VirtualService", "namespace": "gateway"}],
        "to": [{"group": "", "kind": "Service"}],
    },
}
GATEWAY_ROUTE = within("gateway", virtual_service("shared", split("web")))
ROUTES = [
    *(virtual_service(name, split(*services)) for name in "abc" for services in (["web"], ["api"], ["web", "api"])),
    virtual_service("a", {"route": [to("web-canary")]}),
    virtual_service("d", {"route": [to("web", 5, "next-canary"), to("web", 95, "stable")]}),
    gateway_route("HTTPRoute", "a", *({"name": f"api-{track}", "port": 80} for track in ("canary", "stable"))),
    destination_rule("web", "web", **{"next-canary": "v2"}),
]
OBJECTS = [
    *(within(SHOP, one) for one in ROUTES),
    *(builders.deployment(SHOP, "web-canary", version=version) for version in ("v2", "v3")),
    builders.canary(SHOP, "api"),
    GATEWAY_ROUTE,
    GRANT,
]


def describe(cluster: ObservedCluster) -> set[object]:
    """A canary keeps the revision of a deleted Deployment, so the revision depends on the order of the changes."""
    canaries = cluster.view.store.canaries()
    return {(one.ref, one.object_kind, one.backends, one.phase, one.other_names) for one in canaries}


@settings(max_examples=300, deadline=None)
@given(st.lists(st.tuples(st.sampled_from(OBJECTS), st.booleans(), st.integers(0, 8)), min_size=3, max_size=20))
@example([(GRANT, False, 0), (GATEWAY_ROUTE, False, 0), (GRANT, True, 0)])
def test_the_canaries_equal_those_of_a_new_store(changes: list[tuple[Json, bool, int]]) -> None:
    cluster, loop = ObservedCluster(), SteppedLoop()
    loop.drive(cluster.view.store.updates)
    changed, objects = ChangedCanaries(cluster), dict[tuple[str, str], Json]()
    for document, is_deleted, steps in changes:
        key = document["kind"], document["metadata"]["name"]
        if is_deleted and key in objects:
            cluster.delete(objects.pop(key))
        else:
            objects[key] = document
            cluster.put(document)
        loop.run(steps)
    loop.run()

    restarted = ObservedCluster()
    restarted.put(*objects.values())
    assert describe(cluster) == describe(restarted)
    assert {one.ref for one in cluster.view.store.canaries()} <= set(changed.refs)


@pytest.mark.parametrize(
    "change",
    [
        virtual_service("a", split("web"), canary="web-stable", stable="web-canary"),
        virtual_service("b", split("api"), workload="web-canary"),
        builders.deployment(SHOP, "web-canary", version="v3"),
    ],
    ids=["swapped backends", "second route", "new revision"],
)
async def test_a_canary_is_up_to_date_before_the_backlog_of_its_namespace_ends(change: Json) -> None:
    cluster, loop = ObservedCluster(), SteppedLoop()
    store = cluster.view.store
    others = (virtual_service(f"x-{n}", split(f"x-{n}"), stable_workload="shared") for n in range(50))
    routes = (within(SHOP, one) for one in (*others, virtual_service("a", split("web"), workload="web-canary")))
    cluster.put(*routes, builders.deployment(SHOP, "web-canary"))
    before = cluster.canary("a")
    loop.drive(store.updates)
    cluster.put(builders.deployment(SHOP, "shared"), within(SHOP, change))
    assert cluster.canary("a") == before
    assert not store.has_updates("other")

    waiting = asyncio.create_task(store.wait_for_updates(CanaryRef(SHOP, "a")))
    async with asyncio.timeout(10):
        while not waiting.done():
            loop.run(1)
            await asyncio.sleep(0)

    after = cluster.canary("a")
    assert store.has_updates(SHOP)
    loop.run()
    assert before != after == cluster.canary("a")


async def test_the_background_tasks_of_one_namespace_do_not_all_run_before_those_of_another() -> None:
    store, order = ObservedCluster().view.store, []

    async def work(namespace: str) -> None:
        await store.wait_in_background(CanaryRef(namespace, "web"))
        order.append(namespace)

    await asyncio.gather(*(work("intruder") for _ in range(50)), work(SHOP))
    assert order.index(SHOP) == 1
