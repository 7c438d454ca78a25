"""The store finds the same canaries however changes and the updates of earlier changes interleave."""

from __future__ import annotations

from hypothesis import example, given, settings
from hypothesis import strategies as st

from tests import builders
from tests.builders import Json
from tests.component.tenant_objects import destination_rule, gateway_route, to, virtual_service
from tests.unit.observed_cluster import SHOP, ChangedCanaries, ObservedCluster, within
from tests.unit.stepped_loop import SteppedLoop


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
    return {(one.ref, one.object_kind, one.backends, one.phase, one.route_names) for one in canaries}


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
