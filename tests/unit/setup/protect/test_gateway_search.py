"""From the routes of a canary to the pods of its gateway, their metrics, and the namespaces that they may judge."""

import types

import pytest

from daemon.model.route import Route, RouteRef
from daemon.settings import Settings, parse
from daemon.settings.analysis import GatewaySettings
from daemon.setup.protect.gateways import entries
from daemon.setup.protect.gateways.search import GatewaySearch
from daemon.util import errors

CRD = "--providers.kubernetescrd"
METRICS = "--metrics.prometheus=true"
NGINX = "/nginx-ingress-controller"


def document(kind, place, **fields):
    namespace, _, name = place.rpartition("/")
    return {"kind": kind, "metadata": {"namespace": namespace, "name": name}, **fields}


def pod(namespace, image, args="", labels=None, **container):
    spec = {"containers": [{"image": image, "args": args.split(), **container}]}
    found = document("Pod", f"{namespace}/proxy", spec=spec, status={"phase": "Running"})
    found["metadata"]["labels"] = {**(labels or {"run": "edge"}), "pod-template-hash": "5d8f7"}
    return found


def route(kind, **spec):
    return Route(RouteRef(kind, "shop", "podinfo"), "group/v1", "1", 1, spec)


class Cluster:
    """`readers` are pairs: a namespace, and the one whose Secrets its pods may read."""

    def __init__(self, objects, readers):
        self._objects, self._readers = objects, readers

    async def list(self, resource, *_, **__):
        return [one for one in self._objects if one["kind"] == resource.kind], ""

    async def get(self, resource, namespace, name):
        for one in (await self.list(resource))[0]:
            if (one["metadata"]["namespace"], one["metadata"]["name"]) == (namespace, name):
                return one
        raise errors.NotFound(name)

    async def pages(self, resource):
        async def objects():
            for one in (await self.list(resource))[0]:
                yield types.SimpleNamespace(document=one)

        yield types.SimpleNamespace(objects=objects)

    async def create(self, _actor, _resource, _namespace, review):
        asked = review["spec"]["user"].split(":")[2], review["spec"]["resourceAttributes"]["namespace"]
        return {"status": {"allowed": asked in self._readers}}


async def search(of_route, *objects, readers=(("edge", ""),), by_hand=()):
    searching = GatewaySearch(Cluster(objects, readers), Settings(), "shop")
    return [one.entry for one in await searching.find([of_route], by_hand)], "; ".join(searching.problems)


@pytest.mark.parametrize(
    ("kind", "proxy", "port"),
    [
        ("TraefikService", pod("edge", "traefik:v3", f"{CRD} {METRICS}"), 8080),
        (
            "IngressRoute",
            pod("edge", "own:1", f"{CRD} --metrics.prometheus.entryPoint=M --entryPoints.M.address :82"),
            82,
        ),
        ("IngressRoute", pod("edge", "a:5/traefik@sha256:0", env=[{"name": "TRAEFIK_METRICS_PROMETHEUS"}]), 8080),
        ("IngressRoute", pod("edge", "traefik", ports=[{"name": "metrics", "containerPort": 9100}]), 9100),
        ("Ingress", pod("edge", "own:v1.11.3", NGINX), 10254),
        ("Ingress", pod("edge", "own:v1.13.0", f"{NGINX} --enable-metrics --healthz-port=9"), 9),
    ],
)
async def test_the_image_and_the_arguments_tell_the_port(kind, proxy, port):
    expected = GatewaySettings(namespace="edge", labels={"run": "edge"}, port=port, path="/metrics")
    assert await search(route(kind), proxy, proxy, pod("edge", "nginx")) == ([expected], "")


@pytest.mark.parametrize(
    "files",
    [
        {"traefik.yml": "{metrics: {prometheus: {}}, entryPoints: {traefik: {address: ':9000/tcp'}}}"},
        {"traefik.toml": '[metrics.prometheus]\n[entryPoints.traefik]\naddress = ":9000"'},
    ],
)
async def test_the_file_of_traefik_tells_the_port(files):
    proxy = pod("edge", "traefik")
    proxy["spec"]["volumes"] = [{"configMap": {"name": "static"}}]
    (found,), _ = await search(route("IngressRoute"), proxy, document("ConfigMap", "edge/static", data=files))
    assert found.port == 9000


@pytest.mark.parametrize(
    ("kind", "proxy", "reason"),
    [
        ("IngressRoute", pod("edge", "traefik", CRD), METRICS),
        ("IngressRoute", pod("edge", "traefik", "--metrics.prometheus.addServicesLabels=false"), "Labels=true"),
        ("IngressRoute", pod("edge", "traefik", f"{CRD}.namespaces=bank {METRICS}"), "no running pod of Traefik"),
        ("Ingress", pod("edge", "own:v1.12.0", NGINX), "--enable-metrics=true"),
        ("HTTPProxy", pod("edge", "envoy"), "no gateway of a known kind"),
    ],
)
async def test_an_unusable_proxy_has_a_reason(kind, proxy, reason):
    found, problems = await search(route(kind), proxy)
    assert (found, reason in problems) == ([], True)


async def test_the_class_of_an_ingress_chooses_the_controller():
    inner = pod("edge", "own", f"{NGINX} --controller-class=example.com/inner", {"run": "inner"})
    chosen = document("IngressClass", "inner", spec={"controller": "example.com/inner"})
    (found,), _ = await search(route("Ingress", ingressClassName="inner"), chosen, inner, pod("edge", "own", NGINX))
    assert found.labels == {"run": "inner"}


@pytest.mark.parametrize(("provider", "is_found"), [("--providers.kubernetesingress", True), (CRD, False)])
async def test_an_ingress_can_belong_to_traefik(provider, is_found):
    chosen = document("IngressClass", "public", spec={"controller": "traefik.io/ingress-controller"})
    proxies = pod("edge", "traefik", f"{provider} {METRICS}"), pod("edge", "own", NGINX, {"run": "other"})
    found, _ = await search(route("Ingress", ingressClassName="public"), chosen, *proxies)
    assert [one.labels for one in found] == [{"run": "edge"}] * is_found


@pytest.mark.parametrize("gateways", [["edge/public", "mesh"], ["public.edge.svc.cluster.local"], []])
async def test_a_virtual_service_or_its_root_names_the_gateway(gateways):
    root = {"gateways": ["public"], "http": [{"delegate": {"namespace": "shop", "name": "podinfo"}}]}
    (found,), _ = await search(
        route("VirtualService", gateways=gateways, hosts=["*"] if gateways else []),
        document("VirtualService", "edge/root", spec=root),
        document("Gateway", "edge/public", spec={"selector": {"run": "edge"}}),
        *(pod(namespace, "proxyv2", "proxy router") for namespace in ("istio-system", "tenant")),
        pod("edge", "proxyv2", "proxy sidecar"),
    )
    assert found == GatewaySettings(namespace="istio-system", labels={"run": "edge"})


@pytest.mark.parametrize(
    ("controller", "port"),
    [
        ("traefik.io/gateway-controller", 8080),
        ("istio.io/gateway-controller", 15090),
        ("gateway.envoyproxy.io/c", 19001),
    ],
)
async def test_the_class_of_a_gateway_chooses_the_program(controller, port):
    owner = "gateway.envoyproxy.io/owning-gateway"
    envoy = {f"{owner}-namespace": "edge", f"{owner}-name": "public"}
    (found,), _ = await search(
        route("HTTPRoute", parentRefs=[{"namespace": "edge", "name": "public"}, {"kind": "Service", "name": "mesh"}]),
        document("Gateway", "edge/public", spec={"gatewayClassName": "main"}),
        document("GatewayClass", "main", spec={"controllerName": controller}),
        pod("edge", "traefik", f"--providers.kubernetesgateway {METRICS}"),
        pod("edge", "proxyv2", "proxy router", {"gateway.networking.k8s.io/gateway-name": "public"}),
        pod("edge", "envoy", "", envoy, ports=[{"name": "metrics", "containerPort": 19001}]),
    )
    assert found.port == port


@pytest.mark.parametrize("kind", ["ListenerSet", "XListenerSet"])
@pytest.mark.parametrize(
    ("place", "reference", "parent", "gateways"),
    [
        ("shop/https", {}, {"namespace": "edge"}, 1),
        ("edge/https", {"namespace": "edge"}, {}, 1),
        ("shop/another", {}, {"namespace": "edge"}, 0),
    ],
)
async def test_a_listener_set_leads_to_its_gateway(kind, place, reference, parent, gateways):
    found, _ = await search(
        route("HTTPRoute", parentRefs=[{"kind": kind, "name": "https", **reference}]),
        document(kind, place, spec={"parentRef": {"name": "public", **parent}}),
        document("Gateway", "edge/public", spec={"gatewayClassName": "istio"}),
        pod("edge", "proxyv2", "proxy router", {"gateway.networking.k8s.io/gateway-name": "public"}),
    )
    assert len(found) == gateways


async def test_a_pod_of_a_tenant_judges_no_other_namespace():
    pods = [pod(namespace, "traefik", METRICS) for namespace in ("edge", "partner", "shop", "tenant")]
    readers = [("edge", ""), ("partner", "shop"), ("tenant", "tenant")]
    found, problems = await search(route("IngressRoute"), *pods, readers=readers)
    assert {one.namespace: one.serves for one in found} == {"edge": (), "partner": ("shop",), "shop": ("shop",)}
    assert "Traefik in tenant" in problems
    trusted = Settings(**entries.add({}, found)).label_names.infrastructure_namespaces
    assert {"edge", "partner", "shop"}.intersection(trusted) == {"edge"}


async def test_an_entry_by_hand_is_used_as_it_is():
    own = GatewaySettings(namespace="edge", labels={"run": "edge"}, port=7)
    assert await search(route("IngressRoute"), pod("edge", "traefik", CRD), by_hand=[own]) == ([own], "")


def test_discovered_gateways_follow_those_of_the_chart():
    chart = "detection: {gateways: [{namespace: a, labels: {k: v}, port: 1}]}"
    found = "detection: {gateways: [{namespace: a, labels: {k: v}, port: 2}, {namespace: b, labels: {k: v}, port: 3}]}"
    assert [one.port for one in parse(chart, "chart", {}, found).detection.gateways] == [1, 3]


async def test_a_failed_list_of_all_pods_is_not_repeated_for_each_canary():
    lists = []

    class Overloaded(Cluster):
        async def list(self, resource, *_, **__):
            lists.append(resource.kind)
            raise errors.Unavailable("no answer in time")

    searching = GatewaySearch(Overloaded((), ()), Settings(), "")
    for namespace in ("shop", "blog"):
        with pytest.raises(errors.Unavailable):
            await searching.for_namespace(namespace).find([route("TraefikService")], ())
    assert lists == ["Pod"]


SUCCESSOR = "--providers.kubernetesIngressNGINX"


@pytest.mark.parametrize(
    ("class_name", "flags", "is_found"),
    [
        ("nginx", SUCCESSOR, True),
        ("nginx", f"{SUCCESSOR}.watchNamespace=shop", True),
        ("nginx", f"{SUCCESSOR}.watchNamespace=bank", False),
        ("nginx", f"{SUCCESSOR}=false", False),
        ("nginx", "--providers.kubernetesIngress", False),
        ("internal", SUCCESSOR, False),
        ("internal", f"{SUCCESSOR}.controllerClass=k8s.io/internal", True),
        ("internal", f"{SUCCESSOR}.ingressClass=internal", False),
        ("internal", f"{SUCCESSOR}.ingressClass=internal {SUCCESSOR}.ingressClassByName", True),
        ("", SUCCESSOR, False),
        ("", f"{SUCCESSOR}.watchIngressWithoutClass", True),
    ],
)
async def test_traefik_can_take_over_the_class_of_ingress_nginx(class_name, flags, is_found):
    found, problems = await search(
        route("Ingress", ingressClassName=class_name),
        document("IngressClass", "nginx", spec={"controller": "k8s.io/ingress-nginx"}),
        document("IngressClass", "internal", spec={"controller": "k8s.io/internal"}),
        pod("edge", "traefik:v3.7", f"{flags} {METRICS}"),
    )
    assert bool(found) == is_found
    assert problems == ("" if is_found else "no running pod of ingress-nginx or Traefik serves its routes")


async def test_both_gateways_count_during_the_migration_from_ingress_nginx():
    found, _ = await search(
        route("Ingress", ingressClassName="nginx"),
        pod("edge", "traefik:v3.7", f"{SUCCESSOR} {METRICS}", {"run": "new"}),
        pod("edge", "controller", NGINX, {"run": "old"}),
    )
    assert {entry.port for entry in found} == {8080, 10254}
