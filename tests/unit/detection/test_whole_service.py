"""What gateways have counted for a service whose requests no route divides."""

from types import SimpleNamespace

import pytest

from daemon.detection.sampling.gateway_reader import GatewayReader
from daemon.detection.sampling.whole_service import count_whole_service
from daemon.model.canary import Controller, ReportedTraffic
from daemon.model.measurements import PLAIN_INGRESS, MeasuredPod, RequestCounters
from daemon.model.route import Backend, CanaryBackends, Route, RouteRef
from daemon.model.service import ServiceSpec
from daemon.traffic.routing import routes
from tests.support.builders import samples
from tests.support.simulation.virtual_time import run_in_virtual_time
from tests.support.traffic.gateway_pages import read_services

BLUE_GREEN = samples.canary(
    controller=Controller.ARGO, traffic=ReportedTraffic(100), explicit_backends=CanaryBackends("shop")
)


def count(revision, route_namespace):
    """The requests that a plain Ingress of Traefik has sent to the Service of this revision."""

    async def find():
        return (MeasuredPod("gateway", ()),)

    async def read(_):
        return {(PLAIN_INGRESS, "shop-active"): RequestCounters(50), (PLAIN_INGRESS, "shop-other"): RequestCounters(7)}

    selector = {"app": "podinfo", "rollouts-pod-template-hash": revision}
    store = SimpleNamespace(
        workload=lambda _: SimpleNamespace(labels={"app": "podinfo"}),
        services=lambda namespace: (
            {"active": ServiceSpec("shop", "active", selector, ())} if namespace == "shop" else {}
        ),
        routes_to=lambda _: [Route(RouteRef("Ingress", route_namespace, "front"), "group/v1", "1", 1, {})],
        routes=lambda _: [],
        own_routes=lambda _: [],
        grants=SimpleNamespace(allow_reference=lambda *_: False),
    )
    gateways = GatewayReader(find, read)
    run_in_virtual_time(gateways.refresh())
    return sum(one.requests for one in count_whole_service(store, BLUE_GREEN, gateways).values())


@pytest.mark.parametrize(("revision", "requests"), [(BLUE_GREEN.revision, 50), ("earlier", 0)])
def test_the_active_service_counts_once_it_selects_the_revision(revision, requests):
    assert count(revision, "shop") == requests


def test_a_route_of_another_namespace_voids_the_counters():
    assert count(BLUE_GREEN.revision, "tenant") == 0


@pytest.mark.parametrize(("other", "counted"), [("cart-canary", (27, 7)), ("search", (0, 0))])
def test_envoy_gateway_counts_a_whole_rule_which_must_lead_only_to_this_service(other, counted):
    """The series are those of Envoy Gateway 1.9 with its default settings."""
    text = (
        'envoy_cluster_upstream_rq{envoy_response_code="200",envoy_cluster_name="httproute/eg/cart/rule/0"} 20\n'
        'envoy_cluster_upstream_rq{envoy_response_code="503",envoy_cluster_name="httproute/eg/cart/rule/0"} 7\n'
        'envoy_cluster_upstream_rq{envoy_response_code="200",envoy_cluster_name="httproute/eg/shop/rule/0"} 9\n'
    )

    async def find():
        return (MeasuredPod("gateway", ()),)

    async def read(_):
        return read_services(text)

    rule = {"backendRefs": [{"name": name, "port": 80, "weight": 50} for name in ("cart-primary", other)]}
    document = {"apiVersion": "gateway.networking.k8s.io/v1", "metadata": {"namespace": "eg", "name": "cart"}}
    route = routes.parse("HTTPRoute", document | {"spec": {"rules": [rule]}}, "cluster.local")
    new, old = (frozenset({Backend("eg", name)}) for name in ("cart-canary", "cart-primary"))
    store = SimpleNamespace(
        workload=lambda _: None,
        services=lambda _: {},
        routes=lambda _: [route],
        own_routes=lambda _: [route],
        routes_to=lambda _: (),
    )
    gateways = GatewayReader(find, read)
    run_in_virtual_time(gateways.refresh())
    canary = samples.canary(explicit_backends=CanaryBackends("eg", new, old))
    (found,) = count_whole_service(store, canary, gateways).values()
    assert (found.requests, found.failed) == counted
