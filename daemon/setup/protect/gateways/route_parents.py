"""Follows a route object to a description of the proxies that serve it."""

from collections.abc import AsyncIterator, Callable, Mapping
from typing import NamedTuple

from daemon.cluster.store import Store
from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import Canary
from daemon.model.resources import LISTENER_SETS, SERVICES, Resource
from daemon.model.route import Route
from daemon.monitoring.request_metrics import traefik_ingresses
from daemon.setup.protect import changes
from daemon.setup.protect.gateways.programs import Program, ProxyPod
from daemon.traffic.ownership import has_consent
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import at, sequence, string_map, text

_INGRESS_CLASSES = Resource("networking.k8s.io", "v1", "ingressclasses", "IngressClass")
_NGINX_CONTROLLER = "k8s.io/ingress-nginx"
_ENVOY_OWNER = "gateway.envoyproxy.io/owning-gateway"


class Parent(NamedTuple):
    """Describes the proxies that serve a route: their program, and a test for their pods.

    ``namespace`` is that of the Gateway object which the route names, if there is one.
    """

    program: Program
    selects: Callable[[ProxyPod], bool]
    namespace: str = ""


def find_routes(store: Store, canary: Canary) -> list[Route]:
    """Finds the routes to either version of a canary.

    Those that reach only stable count too: between releases, Flagger's TraefikService does not name the canary.
    """
    backends = canary.backends
    return [one for one in store.routes_to(backends.of_both_versions) if has_consent(one, backends, store.grants)]


async def find_parents(client: KubernetesClient, route: Route) -> list[Parent]:
    """Describes the proxies that serve a route. Raises ``ExternalError``.

    The result is empty for a route within a mesh, and for a proxy whose metrics Pullback does not know.
    """
    match route.ref.kind:
        case "TraefikService" | "IngressRoute":
            return [_select_traefik("kubernetescrd", route)]
        case "Ingress" if route.splits_by_alternative:  # an AWS load balancer has no pods
            return await _follow_ingress(client, route)
        case "VirtualService":
            return [one async for one in _follow_virtual_service(client, route)]
        case "HTTPRoute" | "GRPCRoute":
            return [one async for one in _follow_parent_refs(client, route)]
    return []


def _select_traefik(provider: str, route: Route) -> Parent:
    def selects(pod: ProxyPod) -> bool:
        can_have_provider = pod.is_on(f"providers.{provider}") or not pod.is_on("providers")
        return can_have_provider and pod.watches(f"providers.{provider}.namespaces", route.ref.namespace)

    return Parent(Program.TRAEFIK, selects)


def _select_labels(program: Program, namespace: str, *selectors: Mapping[str, str]) -> Parent:
    return Parent(program, lambda pod: any(map(pod.has_labels, selectors)), namespace)


async def _follow_ingress(client: KubernetesClient, route: Route) -> list[Parent]:
    """Describes the proxies that serve the class of an Ingress. During a migration, both ingress-nginx and Traefik
    do."""
    name = text(route.spec.get("ingressClassName")) or route.annotations.get("kubernetes.io/ingress.class", "")
    controller = at(await _find_class(client, _INGRESS_CLASSES, name), "spec", "controller")
    successor = _select_nginx_successor(route, name, text(controller))
    if "traefik" in (text(controller) or name):
        return [_select_traefik("kubernetesingress", route), successor]

    def selects(pod: ProxyPod) -> bool:
        if controller:
            has_class = pod.options.get("controller-class", _NGINX_CONTROLLER) == controller
        else:
            has_class = name in {"", pod.options.get("ingress-class", "nginx")}
        return bool(has_class) and pod.watches("watch-namespace", route.ref.namespace)

    return [Parent(Program.NGINX, selects), successor]


def _select_nginx_successor(route: Route, class_name: str, controller: str) -> Parent:
    """Describes a Traefik that serves the Ingresses of ingress-nginx. ``controller`` is empty if the class is
    unknown."""
    provider = f"providers.{traefik_ingresses.PROVIDER}"

    def has_class(pod: ProxyPod) -> bool:
        if not class_name:
            return pod.is_on(f"{provider}.watchingresswithoutclass")
        has_name = class_name == pod.options.get(f"{provider}.ingressclass", "nginx")
        if not controller or not route.spec.get("ingressClassName"):
            return has_name
        has_controller = controller == pod.options.get(f"{provider}.controllerclass", _NGINX_CONTROLLER)
        return has_controller or (has_name and pod.is_on(f"{provider}.ingressclassbyname"))

    def selects(pod: ProxyPod) -> bool:
        return pod.is_on(provider) and has_class(pod) and pod.watches(f"{provider}.watchnamespace", route.ref.namespace)

    return Parent(Program.TRAEFIK, selects)


async def _follow_virtual_service(client: KubernetesClient, route: Route) -> AsyncIterator[Parent]:
    roots = [(route.ref.namespace, route.spec)]
    if not route.spec.get("hosts"):
        others = await changes.find_all(client, _in_group_of(route, "virtualservices", "VirtualService"))
        roots += [(one["metadata"]["namespace"], one["spec"]) for one in others if _delegates_to(one, route)]
    for own_namespace, spec in roots:
        matches = (*sequence(at(rule, "match")) for rule in sequence(spec.get("http")))
        references = {text(one) for part in (spec, *matches) for one in sequence(at(part, "gateways"))}
        for reference in sorted(references - {"mesh", ""}):
            namespace, slash, name = reference.partition("/")
            if not slash:  # NAME, or NAME.NAMESPACE.svc.cluster.local
                name, namespace, *_ = (*reference.split("."), ".")
            namespace = own_namespace if namespace == "." else namespace
            gateway = await changes.find(client, _in_group_of(route, "gateways", "Gateway"), namespace, name)
            yield _select_labels(Program.ISTIO, namespace, string_map(at(gateway, "spec", "selector")))


def _delegates_to(document: Json, route: Route) -> bool:
    delegates = (at(rule, "delegate") for rule in sequence(at(document, "spec", "http")))
    names = ((at(one, "namespace") or document["metadata"]["namespace"], at(one, "name")) for one in delegates)
    return (route.ref.namespace, route.ref.name) in names


async def _list_gateways(client: KubernetesClient, route: Route) -> AsyncIterator[tuple[str, str]]:
    """The namespace and name of each Gateway that the route names, itself or through a ListenerSet."""
    for reference in sequence(route.spec.get("parentRefs")):
        kind, namespace, name = _read_reference(reference, route.ref.namespace)
        if kind in LISTENER_SETS and (listeners := await changes.find(client, LISTENER_SETS[kind], namespace, name)):
            kind, namespace, name = _read_reference(at(listeners, "spec", "parentRef"), namespace)
        if kind == "Gateway" and name:
            yield namespace, name


def _read_reference(reference: object, own_namespace: str) -> tuple[str, str, str]:
    kind, namespace, name = (text(at(reference, field)) for field in ("kind", "namespace", "name"))
    return kind or "Gateway", namespace or own_namespace, name


async def _follow_parent_refs(client: KubernetesClient, route: Route) -> AsyncIterator[Parent]:
    async for namespace, name in _list_gateways(client, route):
        gateway = await changes.find(client, _in_group_of(route, "gateways", "Gateway"), namespace, name)
        class_name = text(at(gateway, "spec", "gatewayClassName"))
        found = await _find_class(client, _in_group_of(route, "gatewayclasses", "GatewayClass"), class_name)
        controller = text(at(found, "spec", "controllerName")) or class_name
        if "traefik" in controller:
            yield _select_traefik("kubernetesgateway", route)
        elif "istio" in controller:
            yield await _follow_istio_gateway(client, namespace, name, gateway)
        elif "envoy" in controller:
            own = {f"{_ENVOY_OWNER}-namespace": namespace, f"{_ENVOY_OWNER}-name": name}
            merged = {f"{_ENVOY_OWNER}class": class_name}
            yield _select_labels(Program.ENVOY_GATEWAY, namespace, own, merged)


async def _follow_istio_gateway(client: KubernetesClient, namespace: str, name: str, gateway: Json | None) -> Parent:
    """Describes the pods that serve a Gateway of Istio. Istio creates them beside the Gateway, unless its address names
    the Service of existing ones."""
    selectors = [{f"{group}/gateway-name": name} for group in ("gateway.networking.k8s.io", "istio.io")]
    for address in sequence(at(gateway, "spec", "addresses")):
        if at(address, "type") == "Hostname":
            service = await changes.find(client, SERVICES, namespace, text(at(address, "value")).partition(".")[0])
            selectors.append(string_map(at(service, "spec", "selector")))
    return Parent(
        Program.ISTIO, lambda pod: pod.namespace == namespace and any(map(pod.has_labels, selectors)), namespace
    )


def _in_group_of(route: Route, plural: str, kind: str) -> Resource:
    group, _, version = route.api_version.partition("/")
    return Resource(group, version, plural, kind)


async def _find_class(client: KubernetesClient, resource: Resource, name: str) -> Json | None:
    return next((one for one in await changes.find_all(client, resource) if one["metadata"]["name"] == name), None)
