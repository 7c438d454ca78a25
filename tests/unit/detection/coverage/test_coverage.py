"""What Pullback says that it sees is what it stops (invariant 14)."""

import asyncio
import collections
import dataclasses
import datetime
import heapq
import math
import random
from typing import NamedTuple

import pytest

from daemon.detection.clients.envoy_clusters import LostRequests
from daemon.detection.clients.pod_client import read_pod
from daemon.detection.clients.request_counters import read_counters
from daemon.detection.coverage.request_signal import RequestSignal
from daemon.detection.policy import verdict
from daemon.detection.policy.pods.states import PodHistory
from daemon.detection.policy.requests.comparison import Comparison, add_interval
from daemon.detection.sampling.gateway_reader import GatewayReader
from daemon.detection.sampling.request_readers import PodReader
from daemon.kubernetes.argo_rollouts.rollout import parse_rollout
from daemon.kubernetes.flagger.canary import read_canary
from daemon.kubernetes.workloads.services import read_service
from daemon.model import protection
from daemon.model.canary import ReportedTraffic
from daemon.model.coverage import Fault
from daemon.model.measurements import DetectionLimits, GatewayInterval, PodInterval, TrafficSplit, add_up
from daemon.model.protection import Evidence, Link
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util import errors
from tests.support.builders import objects, samples
from tests.support.simulation.network import in_virtual_time
from tests.support.traffic.controller import Controller
from tests.support.traffic.gateway_pages import read_services

_OK, _FAILS, _REFUSED, _HANGS, _CLOSES = "ok", Fault.ERRORS, Fault.REFUSALS, Fault.HANGS, Fault.CLOSED
_TIMEOUT = 5.0


class Metric(NamedTuple):
    """``statuses`` are the labels for each end of a request. A source does not count the other ends. ``others`` gives
    further series from the numbers of begun, counted and open requests."""

    counter: str
    labels: str
    statuses: dict
    histogram: str = ""
    per_second: float = 1.0
    others: object = None

    def print(self, version, ended, begun):
        """``ended`` counts requests by their end and their duration."""
        own, lines = self.labels.replace("VERSION", version), []
        counted = {key: count for key, count in ended.items() if key[0] in self.statuses}
        for (end, seconds), count in counted.items():
            labels = f'{own},{self.statuses[end]},took="{seconds}"'
            lines.append(f"{self.counter}{{{labels}}} {count}")
            if self.histogram:
                lines.append(f"{self.histogram}_sum{{{labels}}} {count * seconds * self.per_second}")
                for limit, name in ((0.5, 0.5 * self.per_second), (2.5, 2.5 * self.per_second), (math.inf, "+Inf")):
                    lines.append(f'{self.histogram}_bucket{{{labels},le="{name}"}} {count * (seconds <= limit)}')
        for name, value in self.others(begun, sum(counted.values()), begun - ended.total()) if self.others else ():
            lines.append(f"{name}{{{own}}} {value}")
        return "\n".join(lines) + "\n"


def _label(name, **values):
    ends = {"ok": _OK, "fails": _FAILS, "refused": _REFUSED, "hangs": _HANGS, "closes": _CLOSES}
    return {ends[end]: f'{name}="{value}"' for end, value in values.items()}


def _of_proxy(name, *, hides_grpc=False):
    answers = {"fails": 200, "refused": 200} if hides_grpc else {"fails": 500, "refused": 403}
    return _label(name, ok=200, hangs=499, closes=502, **answers)


def _without_hangs(statuses):
    return {end: labels for end, labels in statuses.items() if end != _HANGS}


def _with_grpc(statuses, name):
    return statuses | {end: f"{statuses[_OK]},{code}" for end, code in _label(name, ok=0, fails=13, refused=7).items()}


_APP = Metric("http_requests_total", 'path="/"', _label("status", ok=200, fails=500, refused=403))
_TIMED_APP = _APP._replace(histogram="http_request_duration_seconds")
_APP_WITH_GAUGE = _TIMED_APP._replace(others=lambda begun, counted, _: [("http_requests_in_progress", begun - counted)])
_QUARKUS = Metric(
    "http_server_requests_seconds_count",
    'uri="/cart"',
    _APP.statuses | {_HANGS: 'outcome="CLIENT_ERROR",status="RESET"'},
    "http_server_requests_seconds",
    others=lambda _begun, _counted, active: [("http_server_active_requests", active)],
)
_GRPC_APP = Metric(
    "grpc_server_handled_total",
    'grpc_service="shop.Cart"',
    _label("grpc_code", ok="OK", fails="Internal", refused="PermissionDenied"),
    "grpc_server_handling_seconds",
)
_HEALTH_CHECKS = Metric("http_requests_total", 'handler="checks"', {"probe": 'status="200"'})
_ISTIO_STATUSES = _of_proxy("response_code") | {_HANGS: 'response_code="0",response_flags="DC"'}
_SIDECAR = Metric(
    "istio_requests_total", 'reporter="destination"', _ISTIO_STATUSES, "istio_request_duration_milliseconds", 1000
)
_GRPC_SIDECAR = _SIDECAR._replace(statuses=_with_grpc(_ISTIO_STATUSES, "grpc_response_status"))
_ISTIO_GATEWAY = 'destination_service="podinfo-VERSION.shop.svc",destination_service_name="podinfo-VERSION"'
_LINKERD = Metric(
    "response_total",
    'direction="inbound"',
    _without_hangs(_of_proxy("status_code")),
    "response_latency_ms",
    1000,
    lambda begun, *_: [("request_total", begun)],
)
_TRAEFIK = Metric(
    "traefik_service_requests_total",
    'service="shop-podinfo-VERSION-80@kubernetescrd"',
    _of_proxy("code"),
    "traefik_service_request_duration_seconds",
)
_GRPC_TRAEFIK = _TRAEFIK._replace(statuses=dict.fromkeys(_TRAEFIK.statuses, 'protocol="grpc",code="2"'))
_NGINX = Metric(
    "nginx_ingress_controller_requests",
    'namespace="shop",service="podinfo-VERSION"',
    _of_proxy("status"),
    "nginx_ingress_controller_request_duration_seconds",
)
_ENVOY = Metric(
    "envoy_cluster_upstream_rq",
    'envoy_cluster_name="service/shop/podinfo-VERSION/80/http"',
    _without_hangs(_of_proxy("envoy_response_code")),
    "envoy_cluster_upstream_rq_time",
    1000,
    lambda *numbers: zip(
        (f"envoy_cluster_upstream_rq_{part}" for part in ("total", "completed", "active")), numbers, strict=True
    ),
)

_ALL = "errors, refusals, slow answers, hangs, closed connections"
TABLE = {
    "HTTP: a counter of the application": (_APP, None, "errors, refusals"),
    "HTTP: the same with a histogram": (_TIMED_APP, None, "errors, refusals, slow answers"),
    "HTTP: the same with a gauge": (_APP_WITH_GAUGE, None, "errors, refusals, slow answers, hangs"),
    "HTTP: classes of statuses, as in FastAPI": (
        _TIMED_APP._replace(statuses=_label("status", ok="2xx", fails="5xx", refused="4xx")),
        None,
        "errors, slow answers",
    ),
    "HTTP: Quarkus": (_QUARKUS, None, "errors, refusals, slow answers, hangs"),
    "HTTP: a sidecar of Istio": (_SIDECAR, None, _ALL),
    "HTTP: a sidecar of Linkerd": (_LINKERD, None, _ALL),
    "HTTP: Traefik": (None, _TRAEFIK, _ALL),
    "HTTP: ingress-nginx": (None, _NGINX, _ALL),
    "HTTP: Envoy Gateway": (None, _ENVOY, _ALL),
    "HTTP: a gateway of Istio": (None, _SIDECAR._replace(labels=_ISTIO_GATEWAY), _ALL),
    "HTTP: nothing": (None, None, ""),
    "gRPC: the application": (_GRPC_APP, None, "errors, refusals, slow answers"),
    "gRPC: the application and Traefik": (_GRPC_APP, _GRPC_TRAEFIK, "errors, refusals, slow answers"),
    "gRPC: health checks and Traefik": (_HEALTH_CHECKS, _GRPC_TRAEFIK, "slow answers"),
    "gRPC: health checks": (_HEALTH_CHECKS, None, ""),
    "gRPC: a sidecar of Istio": (_GRPC_SIDECAR, None, _ALL),
    "gRPC: a sidecar of Linkerd": (
        _LINKERD._replace(statuses=_with_grpc(_LINKERD.statuses, "grpc_status")),
        None,
        _ALL,
    ),
    "gRPC: a gateway of Istio": (None, _GRPC_SIDECAR._replace(labels=_ISTIO_GATEWAY), _ALL),
    "gRPC: ingress-nginx": (
        None,
        _NGINX._replace(statuses=_of_proxy("status", hides_grpc=True)),
        "slow answers, hangs, closed connections",
    ),
    "gRPC: Envoy Gateway": (
        None,
        _ENVOY._replace(statuses=_without_hangs(_of_proxy("envoy_response_code", hides_grpc=True))),
        "slow answers, hangs, closed connections",
    ),
}
_USUAL = collections.Counter({(_OK, 0.04): 500, ("probe", 0.001): 34})


class Cluster:
    """A stable pod that has run for ``seconds``, its Service and its route."""

    def __init__(self, of_pods, of_gateway="", *, port="http", port_fields=None, probe=None, seconds=60):
        self._of_pods, self._of_gateway, self._seconds = of_pods, of_gateway, seconds
        container = {"name": "app", **({"readinessProbe": probe, "livenessProbe": probe} if probe else {})}
        status = {"phase": "Running", "podIP": "10.0.0.1", "startTime": samples.after(0).isoformat()}
        self._pod = read_pod(
            {"metadata": {"name": "old"}, "spec": {"containers": [container]}, "status": status},
            port=0,
            path="/metrics",
            scraped=None,
        )
        ports = [{"name": port, "port": 80, **(port_fields or {})}, {"name": "health", "port": 8080}]
        service = read_service({"metadata": {"name": "podinfo-primary"}, "spec": {"ports": ports}})
        backends = [{"name": f"podinfo-{version}", "port": 80} for version in ("canary", "primary")]
        route = {
            "apiVersion": "gateway.networking.k8s.io/v1",
            "metadata": {"namespace": "shop", "name": "web"},
            "spec": {
                "parentRefs": [{"name": "edge"}],
                "rules": [{"backendRefs": backends}, {"backendRefs": [{"name": "blog", "port": 80}]}],
            },
        }
        self.routes = self.own_routes = lambda _: [ROUTE_KINDS["HTTPRoute"].parse(route, "cluster.local")]
        self.workload = self.stable_workload = lambda _: None
        self.services = lambda _: {service.name: service}

    def now(self):
        return samples.after(0) + datetime.timedelta(seconds=self._seconds)

    async def find_pods(self, *_, **__):
        return (self._pod,)

    async def read_gateway(self, _):
        return read_services(self._of_gateway)

    async def read(self, pod):
        if (found := read_counters(self._of_pods, pod.probe_paths)) is None:
            raise errors.Rejected("no metrics")
        return found

    async def examine(self, traffic=None, **options):
        """The state that all commands derive from the stored evidence."""
        gateways = GatewayReader(self.find_pods, self.read_gateway) if self._of_gateway else None
        self.signal = RequestSignal(self, "act", self, self, gateways, clock=self, **options)
        self.canary = samples.canary(protection="requested", traffic=traffic, webhook_types=frozenset({"rollback"}))
        requests = await self.signal.examine(self.canary, has_traffic=False)
        evidence = Evidence(self.now(), requests, Link(False, "no alerts"), Link(True, "may write"))
        return protection.evaluate(dataclasses.replace(self.canary, protection=evidence.dump()), self.now())


@pytest.mark.parametrize("setup", TABLE)
async def test_the_coverage_of_each_source_and_protocol(setup):
    (*metrics, seen), protocol = TABLE[setup], setup.partition(":")[0]
    texts = [metric.print("primary", _USUAL, _USUAL.total()) if metric else "" for metric in metrics]
    cluster = Cluster(*texts, port=protocol.lower())
    found = await cluster.examine()
    coverage = found.as_json()["coverage"]
    assert (coverage["protocol"], ", ".join(coverage["sees"])) == (protocol, seen)
    assert (found.state == "protected") is ("errors" in seen)
    assert bool(coverage["remedy"]) is (seen != _ALL)
    assert ("can miss" in found.headline) is ("errors" in seen and seen != _ALL)
    assert cluster.signal.lacks_grpc_status(cluster.canary) is (protocol == "gRPC" and "errors" not in seen)


@pytest.mark.parametrize(
    ("fields", "protocol"),
    [
        ({"name": "grpc", "appProtocol": "kubernetes.io/h2c"}, "gRPC"),
        ({"targetPort": "grpc", "appProtocol": "kubernetes.io/h2c"}, "gRPC"),
        ({"appProtocol": "grpc"}, "gRPC"),
        ({"appProtocol": "kubernetes.io/h2c"}, "HTTP"),
        ({"name": "grpc-gateway", "appProtocol": "http"}, "HTTP"),
    ],
)
async def test_the_port_of_the_service_tells_the_protocol(fields, protocol):
    found = await Cluster("", _ENVOY.print("primary", _USUAL, 500), port_fields=fields).examine()
    assert (found.coverage.protocol, found.state == "protected") == (protocol, protocol == "HTTP")


@pytest.mark.parametrize(("rule", "is_protected"), [(0, True), (1, False)])
async def test_only_the_canarys_own_rule_of_a_shared_route_protects_it(rule, is_protected):
    merged = _ENVOY._replace(labels=f'envoy_cluster_name="httproute/shop/web/rule/{rule}"')
    found = await Cluster("", merged.print("", _USUAL, 500)).examine()
    assert (found.state == "protected") is is_protected


async def test_quarkus_stays_protected_if_some_clients_give_up():
    ended = _USUAL + collections.Counter({(_HANGS, _TIMEOUT): 3})
    assert (await Cluster(_QUARKUS.print("", ended, 503)).examine()).state == "protected"


@pytest.mark.parametrize(("metric", "is_seen"), [(_APP_WITH_GAUGE, False), (_LINKERD, False), (_SIDECAR, True)])
async def test_without_min_share_only_a_status_shows_a_hang(metric, is_seen):
    found = await Cluster(metric.print("", _USUAL, 500)).examine(counts_answers=lambda _: False)
    assert (Fault.HANGS in found.coverage.seen) is is_seen


class _Running(Cluster):
    """Both versions have answered ``requests``, and none of them has failed."""

    def __init__(self, of_pods, of_gateway, port):
        super().__init__("", port=port)
        self._metrics, self.requests = (of_pods, of_gateway), 0

    def _print(self, metric, version):
        ended = collections.Counter({("probe" if metric is _HEALTH_CHECKS else _OK, 0.04): self.requests})
        return metric.print(version, ended, self.requests) if metric else ""

    async def read(self, pod):
        self._of_pods = self._print(self._metrics[0], "any")
        return await super().read(pod)

    async def read_gateway(self, _):
        return read_services("".join(self._print(self._metrics[1], version) for version in ("canary", "primary")))


@pytest.mark.parametrize("setup", TABLE)
@in_virtual_time
async def test_a_verdict_is_healthy_only_if_errors_would_be_seen(setup):
    of_pods, of_gateway, seen = TABLE[setup]
    cluster = _Running(of_pods, of_gateway, setup.partition(":")[0].lower())
    gateways = GatewayReader(cluster.find_pods, cluster.read_gateway)
    reader, comparison, limits = PodReader(cluster, cluster, gateways), Comparison(), DetectionLimits()
    for _ in range(5):
        await asyncio.sleep(3)
        cluster.requests += 50
        await gateways.refresh()
        reader.follow_routes(cluster, samples.canary())
        if found := await reader.measure(samples.canary(), (None, None), 1):
            comparison = add_interval(
                comparison, found.canary, found.stable, found.seconds, limits, found.gateway, pod_seconds=None
            )
    sources = verdict.Sources(PodHistory(), comparison, problem=reader.problem())
    judged = verdict.combine(None, verdict.find_signs(sources, limits), sources, limits)
    assert judged.state == ("healthy" if "errors" in seen else "unknown"), judged.evidence


def _release(of_pods, of_gateway, fault):
    """The fault reaches each request of the canary from its fifth second. Returns the finding."""
    source, controller, lost = random.Random(1), Controller((20, 30, 50), 30, can_cut=True), LostRequests()
    ended = {version: collections.Counter(_USUAL) for version in ("canary", "primary")}
    begun, under_way, before = dict.fromkeys(ended, _USUAL[_OK, 0.04]), [], None
    for counts in ended.values():
        del counts["probe", 0.001]
    for now in range(400):
        for _ in range(25):
            version = "canary" if source.random() < controller.routed / 100 else "primary"
            end = fault if version == "canary" and now >= 5 else _OK
            end, seconds = {Fault.SLOW: (_OK, 4.0), _HANGS: (end, _TIMEOUT)}.get(end, (end, 0.04))
            begun[version] += 1
            heapq.heappush(under_way, (now + seconds, version, end, seconds))
        while under_way and under_way[0][0] <= now + 1:
            _, version, *outcome = heapq.heappop(under_way)
            ended[version][tuple(outcome)] += 1
        pods = [of_pods and read_counters(of_pods.print(name, ended[name], begun[name])) for name in ended]
        sent = [None, None]
        if of_gateway:
            text = "".join(of_gateway.print(name, ended[name], begun[name]) for name in ended)
            found = read_services(text, count_lost=lambda totals, now=now: lost.add(totals, now))
            sent = [add_up(found[key] for key in found if key[1].endswith(name)) for name in ended]
        if before is not None:
            new = [after and after.since(earlier) for after, earlier in zip((*pods, *sent), before, strict=True)]
            served = [
                [PodInterval(name, counters)] if all(pods) else []
                for name, counters in zip(ended, new[:2], strict=True)
            ]
            gateway, split = of_gateway and GatewayInterval(*new[2:]), TrafficSplit(controller.weight, 1, 1)
            controller.comparison = add_interval(
                controller.comparison, *served, 1.0, controller.limits, gateway, split=split, pod_seconds=None
            )
            controller.advance(now)
        before = (*pods, *sent)
        if controller.has_ended:
            break
    return controller.finding


@pytest.mark.parametrize(
    ("setup", "fault"), [(setup, fault) for setup, row in TABLE.items() for fault in Fault if fault in row[2]]
)
def test_each_covered_fault_is_rolled_back(setup, fault):
    assert _release(*TABLE[setup][:2], fault)


@pytest.mark.parametrize("setup", [setup for setup, row in TABLE.items() if row[2] == _ALL])
def test_the_same_release_ships_without_a_fault(setup):
    assert not _release(*TABLE[setup][:2], _OK)


@pytest.mark.parametrize(
    "probe",
    [
        {"httpGet": {"path": "/ready"}},
        {"exec": {"command": ["checker", "http", "localhost:8080/ready"]}},
        {"exec": {"command": ["sh", "-c", "wget -qO- 127.0.0.1:8080/ready || exit 1"]}},
        {"exec": {"command": ["/app/healthcheck"]}},
    ],
)
@pytest.mark.parametrize(("requests", "state"), [(125, "unknown"), (400, "protected")])
async def test_probes_are_no_evidence(probe, requests, state):
    """Two probes send 120 requests in ten minutes."""
    found = await Cluster(f'http_requests_total{{status="200"}} {requests}', probe=probe, seconds=600).examine()
    assert found.state == state


async def test_a_probe_that_reads_a_file_sends_no_request():
    probe = {"exec": {"command": ["sh", "-c", "test -f /tmp/ready"]}}
    assert (await Cluster('http_requests_total{status="200"} 5', probe=probe, seconds=600).examine()).signals


async def test_a_quiet_canary_with_metrics_needs_only_requests():
    found = await Cluster("# TYPE http_requests_total counter\n").examine()
    assert found.state == "unknown"
    assert found.fix.startswith("wait for requests")
    assert "a queue consumer, name a counter of its own in detection.metrics" in found.fix


_PROMETHEUS_NET = "".join(
    f'{name}{{code="200",endpoint="/cart"}} 500\n'
    for name in ("http_request_duration_seconds_count", "http_requests_received_total")
)
_BY_ENDPOINT = 'http_requests_total{status="200",path="/cart"} 500'


@pytest.mark.parametrize(
    ("of_pods", "gateway", "has_router", "blind_spots"),
    [
        (_BY_ENDPOINT, None, True, set()),
        (_BY_ENDPOINT, None, False, {"kept-connections", "no-pause"}),
        (_BY_ENDPOINT.replace("cart", "api/graphql"), None, True, {"errors-in-content"}),
        (_BY_ENDPOINT, _TRAEFIK, True, {"broken-off"}),
        ("", _NGINX, True, {"no-endpoints"}),
        (_PROMETHEUS_NET, None, True, {"exceptions"}),
        (_PROMETHEUS_NET, _NGINX, True, set()),
    ],
)
async def test_only_the_limits_of_this_service_are_named(of_pods, gateway, has_router, blind_spots):
    cluster = Cluster(of_pods, gateway.print("primary", _USUAL, 500) if gateway else "")
    found = await cluster.examine(traffic=ReportedTraffic(0, is_routed=has_router))
    assert found.blind_spots == {"content", *blind_spots}
    assert len(found.as_json()["limits"]) == len(found.blind_spots)


def _rollout(**strategy):
    template = objects.deployment("shop")["spec"]["template"]
    return parse_rollout({"metadata": {"name": "web"}, "spec": {"template": template, "strategy": strategy}}).canary


def _flagger(**analysis):
    document = objects.canary("shop")
    document["spec"]["analysis"] = analysis
    return dataclasses.replace(read_canary(document), webhook_types=frozenset({"rollback"}))


@pytest.mark.parametrize(
    ("canary", "can_roll_back", "remedy"),
    [
        (_rollout(blueGreen={"activeService": "web"}), False, "postPromotionAnalysis"),
        (_rollout(blueGreen={"postPromotionAnalysis": {"templates": [{"templateName": "wait"}]}}), True, None),
        (_rollout(canary={"steps": [{"setWeight": 20}]}), True, "and a pause"),
        (_rollout(canary={"steps": [{"setWeight": 20}, {"pause": {}}]}), True, None),
        (_flagger(iterations=5), False, "on_alert: revert"),
        (_flagger(iterations=5, mirror=True), True, None),
        (_flagger(stepWeight=10), True, None),
    ],
)
def test_a_strategy_without_time_for_a_rollback_is_promised_none(canary, can_roll_back, remedy):
    evidence = Evidence(samples.after(0), Link(True, "counted"), Link(False, "no alerts"), Link(True, "may write"))
    found = protection.evaluate(dataclasses.replace(canary, protection=evidence.dump()), evidence.at)
    assert found.headline == "protected by requests" + ("" if can_roll_back else ", but cannot roll back")
    assert [remedy in limit for limit in found.limits] == ([True] if remedy else [])
