"""Which pods and ports the requests to a backend reach."""

import pytest

from daemon.cluster.indexes import RouteIndex
from daemon.cluster.policy.empty_routes import Destinations, follow, keep_earlier_labels
from daemon.model.canary import Controller, Workload
from daemon.model.route import Backend, CanaryBackends
from daemon.traffic.routing import routes
from tests.support.builders import samples

STABLE, CANARY = Backend("shop", "cart", "stable"), Backend("shop", "cart", "canary")
SERVICES = CanaryBackends("shop", frozenset({Backend("shop", "next")}), frozenset({Backend("shop", "cart")}))


def deployment(version, ready=2, earlier=0):
    labels = {"app": "cart", "version": version}
    return Workload("shop", "cart", labels, (), 2, ready, template_hash=version, has_status=True, earlier_pods=earlier)


@pytest.mark.parametrize(
    ("labels", "observed", "expected"),
    [
        ({"version": "v2"}, [deployment("v1")], "none"),
        ({"version": "v2"}, [deployment("v1"), deployment("v2", 2, 2), deployment("v2", 2, 2)], "none"),
        ({"version": "v2"}, [deployment("v1"), deployment("v2", 3, 2)], "pods"),
        ({"version": "v1"}, [deployment("v1"), deployment("v2", 2, 2), deployment("v3", 2, 2)], "pods"),
        ({"version": "v1"}, [deployment("v1"), deployment("v2", 2, 2), deployment("v2")], "none"),
        ({"app": "cart"}, [deployment("v1"), deployment("v2", 2, 2)], "pods"),
        ({"version": "v2"}, [deployment("v2", 2, 2)], "unknown"),
        ({"added-by-mesh": "true"}, [deployment("v1")], "unknown"),
    ],
)
def test_the_pods_of_a_subset_during_a_rolling_update(labels, observed, expected):
    known = None
    for one in observed:
        known = keep_earlier_labels(one, known)
    backends = CanaryBackends("shop", frozenset({CANARY}), frozenset({STABLE}))
    canary = samples.canary(controller=Controller.NONE, explicit_backends=backends, explicit_stable_workload="cart")

    reach = follow(Destinations(canary, (), {"cart": known}, {STABLE.key: {"stable": labels}}), STABLE)

    assert (bool(reach.ready), reach.is_empty) == (expected == "pods", expected == "none")


@pytest.mark.parametrize(("own_pods", "is_empty"), [(None, True), (1, False)], ids=["Deployment", "workloadRef"])
def test_a_deployment_without_pods_can_hold_the_template_of_a_rollout(own_pods, is_empty):
    canary = samples.canary(explicit_backends=SERVICES, workload="cart", ready_pod_count=own_pods)
    reach = follow(Destinations(canary, (), {"cart": deployment("v2", ready=0)}, {}), Backend("shop", "next"))
    assert (reach is not None and reach.is_empty) is is_empty


def http_route(namespace, name, **ports):
    references = [{"namespace": "shop", "name": service, "port": port} for service, port in ports.items()]
    document = {"metadata": {"namespace": namespace, "name": name}, "spec": {"rules": [{"backendRefs": references}]}}
    return routes.parse("HTTPRoute", document, "cluster.local")


@pytest.mark.parametrize(
    ("other", "expected"),
    [
        (http_route("shop", "main", cart=80, next=8081), 80),
        (http_route("shop", "main", cart=80), 80),
        (http_route("shop", "main", cart=80, next=80), 8081),
        (http_route("blog", "main", cart=80, next=8081), 8081),
    ],
    ids=["one rule", "only ports", "second port of both", "other namespace"],
)
def test_a_separate_rule_gets_the_port_of_stable_and_its_own_back(other, expected):
    index, staff = RouteIndex(), http_route("shop", "staff", next=8081)
    for route in (staff, other):
        index.put(route)
        zero = index.status(staff, SERVICES).zero

    closed = routes.preview(staff, zero.operations)

    assert closed.spec == http_route("shop", "staff", cart=expected).spec
    assert routes.preview(closed, routes.plan_restore(closed, SERVICES, zero.originals).operations).spec == staff.spec
