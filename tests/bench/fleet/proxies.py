"""The routes and the series of each proxy that a fleet can have."""

import collections
import re
import urllib.parse

from tests.bench.fleet import traffic

_VERSIONS = "primary", "canary"
_ENVOY_LIMITS = (0.5, 1, 5, 10, 25, 50, 100, 250, 500, 1e3, 2500, 5e3, 1e4, 3e4, 6e4, 3e5, 6e5, 18e5, 36e5)


def _divide(service, weight):
    """By the name of the Service."""
    return {f"{service.name}-primary": 100 - weight, f"{service.name}-canary": weight}


class Traefik:
    Pod, Gateway = traffic.SpringPod, traffic.Traefik
    provider, route_api, route_kind = "traefik", "traefik.io/v1alpha1", "TraefikService"

    def route_spec(self, service, weight):
        backend, shares = {"namespace": service.namespace, "port": 80}, _divide(service, weight).items()
        return {
            "weighted": {"services": [backend | {"name": name, "weight": share} for name, share in shares if share]}
        }

    def read_weight(self, spec):
        return sum(
            entry.get("weight", 0) for entry in spec["weighted"]["services"] if entry["name"].endswith("-canary")
        )


class _IstioSeries:
    histogram, counters = "istio_request_duration_milliseconds", ("istio_requests_total",)
    limits, per_second, port = _ENVOY_LIMITS, 1000, 15090

    def answer(self, path):
        """Envoy matches the filter with its own name of a series, in which the labels follow the metric."""
        wanted = re.compile(urllib.parse.parse_qs(urllib.parse.urlsplit(path).query).get("filter", [""])[0])
        self.render(self.counters)
        return b"".join(
            lines
            for family, by_key in self._lines.items()
            for key, lines in by_key.items()
            if wanted.search(f"istiocustom.{family}.{self.name_labels(key)}")
        )

    @staticmethod
    def write_labels(reporter, service, version, status, caller):
        name, namespace = f"{service.name}-{version}", service.namespace
        workload = service.name if version == "canary" else name
        peers = "".join(
            f'{side}_workload="{peer}",{side}_workload_namespace="{namespace}",{side}_app="{peer}",'
            f'{side}_principal="spiffe://cluster.local/ns/{namespace}/sa/default",{side}_cluster="Kubernetes",'
            f'{side}_canonical_service="{peer}",{side}_canonical_revision="latest",'
            for side, peer in (("source", f"caller-{caller}"), ("destination", workload))
        )
        return (
            f'reporter="{reporter}",{peers}destination_service="{name}.{namespace}.svc.cluster.local",'
            f'destination_service_name="{name}",destination_service_namespace="{namespace}",request_protocol="http",'
            f'response_code="{status}",grpc_response_status="",response_flags="-"'
        )


class _Sidecar(_IstioSeries, traffic.SpringPod):
    container = "istio-proxy"

    def count(self, key, seconds, requests=1):
        _, status = key
        super().count(status, seconds, requests)

    def labels(self, key):
        return self.write_labels("destination", self.service, _VERSIONS["-primary-" not in self.name], key, 0)

    def name_labels(self, key):
        return "reporter.destination"

    def answer(self, path):
        self.reads += 1
        return super().answer(path) if "filter=" in path else b""  # the application has no metrics


class _IstioGateway(_IstioSeries, traffic.Traefik):
    namespace, path, takes_turns, closed_status = "istio-system", "/stats/prometheus", False, 503

    def labels(self, key):
        return self.write_labels("source", *key)

    def name_labels(self, key):
        service, version, *_ = key
        return f"reporter.source.destination_service.{service.name}-{version}.{service.namespace}.svc.cluster.local"


class Istio:
    Pod, Gateway = _Sidecar, _IstioGateway
    provider, route_api, route_kind = "istio", "networking.istio.io/v1", "VirtualService"

    def route_spec(self, service, weight):
        route = [{"destination": {"host": name}, "weight": share} for name, share in _divide(service, weight).items()]
        return {"hosts": [service.name], "gateways": ["mesh", "istio-system/public"], "http": [{"route": route}]}

    def read_weight(self, spec):
        return spec["http"][0]["route"][1].get("weight", 0)


class _EnvoyProxy(traffic.Traefik):
    """With ``mergeBackends``. A cluster has one histogram, and a counter for each status."""

    namespace, port, path = "envoy-gateway-system", 19001, "/stats/prometheus"
    histogram, limits, per_second = "envoy_cluster_upstream_rq_time", _ENVOY_LIMITS, 1000
    counters = "envoy_cluster_upstream_rq_total", "envoy_cluster_upstream_rq_completed"
    takes_turns, closed_status = False, 503

    def __init__(self, name, services, series):
        self._statuses = collections.Counter()
        super().__init__(name, services, series)

    def count(self, key, seconds, requests=1):
        service, version, status, _ = key
        cluster = f'envoy_cluster_name="service/{service.namespace}/{service.name}-{version}/80/http"'
        self._statuses[f'envoy_cluster_upstream_rq{{envoy_response_code="{status}",{cluster}}}'] += requests
        super().count(cluster, seconds, requests)

    def labels(self, key):
        return key

    def answer(self, path):
        return "".join(f"{series} {count}\n" for series, count in self._statuses.items()).encode() + self.render()


class EnvoyGateway:
    Pod, Gateway = traffic.SpringPod, _EnvoyProxy
    provider, route_api, route_kind = "gatewayapi:v1", "gateway.networking.k8s.io/v1", "HTTPRoute"

    def route_spec(self, service, weight):
        backends = [{"name": name, "port": 80, "weight": share} for name, share in _divide(service, weight).items()]
        return {"parentRefs": [{"name": "public"}], "rules": [{"backendRefs": backends}]}

    def read_weight(self, spec):
        return spec["rules"][0]["backendRefs"][1]["weight"]


BY_NAME = {"traefik": Traefik(), "istio": Istio(), "envoy": EnvoyGateway()}
