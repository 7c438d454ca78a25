"""Traefik serves the Ingresses of ingress-nginx, and names both versions after the main Ingress."""

import dataclasses

import pytest
import yaml

from daemon.detection.sampling.gateway_reader import GatewayIntervals, GatewayReader, find_counted_routes, find_namesake
from daemon.detection.sampling.whole_service import count_whole_service
from daemon.model.canary import CanaryRef
from daemon.model.measurements import MeasuredPod
from tests.support.builders import objects, samples
from tests.support.cluster.api import ROOT
from tests.support.cluster.observed_cluster import SHOP, ObservedCluster, within
from tests.support.traffic.gateway_pages import read_services

CART = CanaryRef(SHOP, "cart")
CANARY = {"nginx.ingress.kubernetes.io/canary": "true", "nginx.ingress.kubernetes.io/canary-weight": "20"}
FLAGGER, ARGO = "labels-exported-namespace", "argo-stable-hash-alert"
PROVIDER = "@kubernetesingressnginx"

each_setup = pytest.mark.parametrize(
    ("case", "main", "name"),
    [
        (FLAGGER, ("cart", "cart", {"number": 80}), "shop-cart-cart-80"),
        (ARGO, ("public", "cart-stable", {"number": 8080}), "shop-public-cart-stable-8080"),
        (ARGO, ("shop.example", "cart-stable", {"name": "http-web"}), "shop-shop-example-cart-stable-http-web"),
    ],
)


def ingress(name, service, port, annotations=None, namespace=SHOP):
    path = {"path": "/", "backend": {"service": {"name": service, "port": port}}}
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "Ingress",
        "metadata": {"namespace": namespace, "name": name, "annotations": annotations or {}},
        "spec": {"rules": [{"host": "shop.example", "http": {"paths": [path]}}]},
    }


def observe(case, main, canary_service="cart-canary", others=()):
    text = (ROOT / f"tests/data/cases/{case}.yaml").read_text().replace("${now-600}", objects.ANALYSIS_START)
    documents = yaml.safe_load(text)["objects"]
    cluster = ObservedCluster()
    cluster.put(*(within(SHOP, document) for document in documents if document["kind"] != "Service"))
    cluster.put(ingress(*main), ingress("second", canary_service, {"number": 80}, CANARY), *others)
    return cluster.view


def correlate(view, name, **labels):
    labels |= {"alertname": "CanaryErrors", "service": name + PROVIDER}
    match = view.snapshots.correlate_alert(dataclasses.replace(samples.alert(), labels=labels))
    return match.ref or match.reason


async def count(store, name):
    """The interval of both versions, and the counters of the whole service."""
    # The last is the Service "canary" of an Ingress "cart".
    rates = {(name, 200): 80, (f"{name}-canary", 200): 17, (f"{name}-canary", 502): 3, ("shop-cart-canary-80", 500): 9}

    async def find():
        return (MeasuredPod("traefik", ()),)

    async def read(_):
        lines = (
            f'traefik_service_requests_total{{code="{code}",service="{service}{PROVIDER}"}} {rate * second}\n'
            for (service, code), rate in rates.items()
        )
        return read_services("".join(lines))

    reader = GatewayReader(find, read)
    canary, intervals = store.canary(CART), GatewayIntervals(reader)
    intervals.routes = find_counted_routes(store, canary)
    intervals.namesake = find_namesake(store, canary)
    await reader.find()
    for second in (1, 2):
        await reader.read()
        interval = intervals.measure(canary, second, has_lost_pod=False)
        intervals.begin()
    return interval, count_whole_service(store, canary, reader)


@each_setup
async def test_each_version_has_its_own_requests(case, main, name):
    interval, whole_service = await count(observe(case, main).store, name)
    assert (interval.canary.requests, interval.canary.failed, interval.stable.requests) == (20, 3, 80)
    assert whole_service["traefik"].requests == 200


@each_setup
def test_an_alert_means_the_version_whose_series_it_names(case, main, name):
    view = observe(case, main)
    assert correlate(view, f"{name}-canary", namespace="traefik") == CART
    assert correlate(view, name) == "names-stable"
    assert correlate(view, f"{name}-canary", namespace="bank") == "unmatched"
    assert correlate(view, "shop-cart-canary-80") == "unmatched"


@each_setup
def test_the_canary_ingress_of_another_service_does_not_count(case, main, name):
    # The main Ingress of a Rollout leads to a Service that has only stable, so the other Ingress is a canary itself.
    expected = "unmatched" if case == FLAGGER else CanaryRef(SHOP, main[0])
    assert correlate(observe(case, main, canary_service="preview"), f"{name}-canary") == expected


@pytest.mark.parametrize(
    ("case", "service", "foreign", "is_namesake"),
    [
        (FLAGGER, "cart", ("public", "cart", {"number": 80}), True),
        (FLAGGER, "cart", ("public", "cart-80", {"name": "canary"}), True),
        (ARGO, "cart-stable", ("public-cart", "stable", {"number": 80}), True),
        # A copy of the application in a namespace with a longer name is usual, and has other counters.
        (FLAGGER, "cart", ("web-public", "cart", {"number": 80}), False),
        (ARGO, "cart-stable", ("public", "cart-stable", {"number": 81}), False),
    ],
)
async def test_the_failures_of_another_namespace_never_count(case, service, foreign, is_namesake):
    name = f"shop-web-public-{service}-80"
    view = observe(case, ("web-public", service, {"number": 80}), others=[ingress(*foreign, namespace="shop-web")])
    interval, whole_service = await count(view.store, name)
    match = correlate(view, f"{name}-canary")
    if is_namesake:
        assert (interval, whole_service, match) == (None, {}, "unmatched")
        assert "with the Ingress shop-web/public" in find_namesake(view.store, view.store.canary(CART))
    else:
        assert (interval.canary.failed, whole_service["traefik"].requests, match) == (3, 200, CART)
