"""Finds the series of a canary's gateways in Prometheus, or the monitor that provides them."""

import re
from collections.abc import Mapping, Sequence
from typing import Any

import yarl

from daemon.model.route import Route, Service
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


def describe_version(versions: Sequence[frozenset[Service]], routes: Sequence[Route], *, is_stable: bool) -> Version:
    """``versions``: the Services of canary and stable. Between releases, a route can have only the port of stable."""
    services = versions[is_stable]
    ports = set()
    clusters = set()
    for route in routes:
        name = f"{route.ref.kind.lower()}/{route.ref.namespace}/{route.ref.name}"
        for rule in route.rules:
            for index, entry in enumerate(rule.backends):
                if entry.backend is None:
                    continue
                if entry.backend.key in versions[0] | versions[1]:
                    ports.add(text(entry.native.get("port") or at(entry.native, "service", "port", "name")))
                if entry.backend.key in services:
                    clusters.add(f"{name}/rule/{rule.index}/backend/{index}")
    return Version(
        namespace=min(services)[0],
        services={name for _, name in services},
        is_stable=is_stable,
        ports=ports - {""},
        clusters=clusters,
    )


def describe_series(gateway: Gateway, canary: Version, stable: Version, routes: Sequence[Route]) -> GatewaySeries:
    """``routes`` lead to either version."""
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
    """PromQL that has a result if Prometheus scrapes the gateway, even before its first request."""
    name = escape(at(gateway.pod.document, "metadata", "name"))
    pods = (select_place(one, gateway.entry.namespace, name) for one in PLACES if one.naming is Naming.POD)
    return " or ".join((*series.select(stable=True), *(f"up{{{one}}} == 1" for one in pods)))


async def tells_versions_apart(prometheus: Endpoint, gateway: Gateway, stable: Version) -> bool:
    """By default, Envoy Gateway counts all backends of a rule together. True if that is unknown."""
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
    """The spec of a PodMonitor. It keeps only the counter, because a gateway can have very many series."""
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
    """Fields of a PodMonitor's endpoint. Prometheus discovers only the ports that a container declares."""
    if any(at(one, "containerPort") == port for one in sequence(container.get("ports"))):
        return {"targetPort": port}
    host = "[$1]" if ":" in text(at(pod, "status", "podIP")) else "$1"
    address = {"targetLabel": "__address__", "replacement": f"{host}:{port}"}
    keep = {"action": "keep", "sourceLabels": ["__meta_kubernetes_pod_container_name"], "regex": container["name"]}
    return {"relabelings": [keep, {"action": "replace", "sourceLabels": ["__meta_kubernetes_pod_ip"], **address}]}
