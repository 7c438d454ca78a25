"""Finds the series of a canary's gateways in Prometheus, or the monitor that provides them.

- Each gateway names a version in its own way: by Service, by port, or by the place of its backend in a route.
- Envoy Gateway tells the versions apart only if it counts each backend of a rule.
- The monitor keeps only the request counter of a gateway.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import yarl

from daemon.model.route import Route, Service, WeightedBackend
from daemon.monitoring.request_metrics import gateway_series, traefik_ingresses
from daemon.monitoring.request_metrics.description import PLACES, Naming, escape, select_place
from daemon.monitoring.request_metrics.gateway_series import GatewaySeries, Version
from daemon.setup.protect.gateways.programs import Program
from daemon.setup.protect.gateways.search import Gateway
from daemon.setup.protect.monitoring import Endpoint
from daemon.util import errors
from daemon.util.parsing.lenient import at, sequence, text

METRICS = {
    Program.TRAEFIK: gateway_series.TRAEFIK,
    Program.NGINX: gateway_series.NGINX,
    Program.ISTIO: gateway_series.ISTIO,
    Program.ENVOY_GATEWAY: gateway_series.ENVOY_GATEWAY,
}
"""The request metric of each kind of gateway."""


def describe_version(versions: Sequence[frozenset[Service]], routes: Sequence[Route], *, is_stable: bool) -> Version:
    """Returns the names by which the routes refer to stable, or to the canary.

    ``versions`` has the Services of the canary, and then those of stable. Each version gets the port names of both,
    because between releases a route can have only the port of stable.
    """
    of_canary = versions[0]
    of_stable = versions[1]
    services = of_stable if is_stable else of_canary
    ports = set()
    clusters = set()
    for cluster, service, entry in _list_backends(routes):
        if service in of_canary or service in of_stable:
            ports.add(_read_port_name(entry))
        if service in services:
            clusters.add(cluster)
    return Version(
        namespace=min(services)[0],
        services={name for _, name in services},
        is_stable=is_stable,
        ports=ports - {""},
        clusters=clusters,
    )


def _list_backends(routes: Sequence[Route]) -> Iterator[tuple[str, Service, WeightedBackend]]:
    """Yields each entry that leads to a Service, after the name of its cluster in Envoy Gateway and that Service.

    The second entry of the first rule of the HTTPRoute ``shop/web`` is ``httproute/shop/web/rule/0/backend/1``.
    """
    for route in routes:
        name = f"{route.ref.kind.lower()}/{route.ref.namespace}/{route.ref.name}"
        for rule in route.rules:
            for index, entry in enumerate(rule.backends):
                if entry.backend is not None:
                    yield f"{name}/rule/{rule.index}/backend/{index}", entry.backend.key, entry


def _read_port_name(entry: WeightedBackend) -> str:
    """Returns the name of the entry's port. Empty if the entry gives a number, or no port."""
    return text(entry.native.get("port") or at(entry.native, "service", "port", "name"))


def describe_series(gateway: Gateway, canary: Version, stable: Version, routes: Sequence[Route]) -> GatewaySeries:
    """Returns the series in which the gateway counts both versions. ``routes`` are those that lead to either one."""
    if gateway.pod.is_on(f"providers.{traefik_ingresses.PROVIDER}"):
        backends = traefik_ingresses.name_backends(routes).items()
        of_stable = {name for name, (_, service) in backends if service in stable.services}
        of_canary = {name for name, (_, service) in backends if service in canary.services}
        # Between releases, the canary Ingress can be missing.
        of_canary.update(map(traefik_ingresses.name_canary, of_stable))
        canary = canary._replace(ingress_backends=of_canary)
        stable = stable._replace(ingress_backends=of_stable)
    return GatewaySeries(METRICS[gateway.pod.program], canary, stable, (gateway.entry.namespace,))


def select_scraped(gateway: Gateway, series: GatewaySeries) -> str:
    """Returns PromQL that has a result if Prometheus scrapes the gateway, even before its first request."""
    name = escape(at(gateway.pod.document, "metadata", "name"))
    pods = (select_place(place, gateway.entry.namespace, name) for place in PLACES if place.naming is Naming.POD)
    up_queries = (f"up{{{matchers}}} == 1" for matchers in pods)
    return " or ".join((*series.select(stable=True), *up_queries))


async def tells_versions_apart(prometheus: Endpoint, gateway: Gateway, stable: Version) -> bool:
    """Whether the gateway has a counter for each version. True if that is unknown.

    By default, Envoy Gateway counts all backends of a rule together.
    """
    if gateway.pod.program is not Program.ENVOY_GATEWAY:
        return True

    entry = gateway.entry
    name = at(gateway.pod.document, "metadata", "name")
    url = yarl.URL(f"http://{name}:{entry.port}{entry.path}")
    try:
        metrics = await prometheus.of_pod(entry.namespace, name, url).read_text(["envoy_cluster_"])
    except errors.ExternalError:
        return True

    forms = gateway_series.ENVOY_GATEWAY.select(stable)
    return any(re.search(f'^{form.counter}.*"({form.pattern})"', metrics, re.MULTILINE) for form in forms)


def build_monitor(gateway: Gateway, scrape_seconds: int) -> dict[str, Any]:
    """Returns the spec of a PodMonitor. It keeps only the counter, because a gateway can have very many series."""
    entry = gateway.entry
    pod = gateway.pod
    counter = gateway_series.ENVOY_COUNTERS if pod.program is Program.ENVOY_GATEWAY else METRICS[pod.program].counter
    endpoint: dict[str, Any] = {
        "path": entry.path.partition("?")[0],
        "interval": f"{scrape_seconds}s",
        "metricRelabelings": [{"action": "keep", "sourceLabels": ["__name__"], "regex": counter}],
    }
    endpoint |= select_port(pod.document, pod.container, entry.port)
    return {
        "namespaceSelector": {"matchNames": [entry.namespace]},
        "selector": {"matchLabels": entry.labels},
        "podMetricsEndpoints": [endpoint],
    }


def select_port(pod: Mapping[str, Any], container: Mapping[str, Any], port: int) -> dict[str, Any]:
    """Returns the fields with which the endpoint of a PodMonitor scrapes this port.

    Prometheus discovers only the ports that a container declares. For any other port, the fields keep the targets of
    the container and rewrite their address: for the port 9100, to ``10.0.0.7:9100`` or ``[fd00::7]:9100``.
    """
    if any(at(declared, "containerPort") == port for declared in sequence(container.get("ports"))):
        return {"targetPort": port}

    is_ipv6 = ":" in text(at(pod, "status", "podIP"))
    host = "[$1]" if is_ipv6 else "$1"
    keep_container = {
        "action": "keep",
        "sourceLabels": ["__meta_kubernetes_pod_container_name"],
        "regex": container["name"],
    }
    set_address = {
        "action": "replace",
        "sourceLabels": ["__meta_kubernetes_pod_ip"],
        "targetLabel": "__address__",
        "replacement": f"{host}:{port}",
    }
    return {"relabelings": [keep_container, set_address]}
