"""What the protection check says about the sources of the detection."""

import dataclasses
import itertools
import types

import pytest

from daemon.detection.clients.pod_calls import count_answer
from daemon.detection.coverage.request_signal import RequestSignal
from daemon.detection.sampling.gateway_reader import GatewayReader
from daemon.detection.sampling.request_readers import PodReader
from daemon.model.blind_spots import BlindSpot
from daemon.model.measurements import EndpointCounters, MeasuredPod, RequestCounters
from daemon.model.probe import read_probes
from daemon.monitoring.request_metrics.families import SEVERAL_WORKERS
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util import errors
from tests.support.builders import samples
from tests.support.traffic.gateway_pages import read_services

CANARY = samples.canary(protection="requested")
FLASK = RequestCounters(50, 0, ((1.0, 50),), "flask_http_request_total", duration=1.0, is_from_application=True)
TRAEFIK = 'traefik_service_requests_total{code="200",service="shop-podinfo-primary-80@kubernetescrd"} 9'
ENVOY = 'envoy_cluster_upstream_rq{{envoy_response_code="200",envoy_cluster_name="{}"}} 9'
ISTIO = (
    'istio_requests_total{{reporter="{}",destination_service="podinfo-primary.shop.svc.cluster.local",'
    'destination_service_name="podinfo-primary",response_code="200"}} 9'
)


class Cluster:
    """The pods give the ``answers`` in turns."""

    def __init__(self, *answers, gateway="", mode="act"):
        self.answers, self.gateway, self.reads, self.reader = itertools.cycle(answers), gateway, 0, None
        backends = [{"name": f"podinfo-{one}", "port": 80} for one in ("canary", "primary")]
        document = {
            "apiVersion": "gateway.networking.k8s.io/v1",
            "metadata": {"namespace": "shop", "name": "web"},
            "spec": {"parentRefs": [{"name": "edge"}], "rules": [{"backendRefs": backends}]},
        }
        self.routes = self.own_routes = lambda _: [ROUTE_KINDS["HTTPRoute"].parse(document, "cluster.local")]
        self.workload = self.stable_workload = lambda _: None
        self.services = lambda _: {}
        gateways = GatewayReader(self.find_pods, self.read_gateway) if gateway else None
        self.signal = RequestSignal(self, mode, self, self, gateways, lambda _: self.reader)

    async def find_pods(self, *_, stable=False):
        return (MeasuredPod(str(stable), ()),)

    async def read_gateway(self, _):
        return read_services(self.gateway)

    async def read(self, _):
        self.reads += 1
        if isinstance(answer := next(self.answers), Exception):
            raise answer
        return answer

    async def examine(self, *, has_traffic=False):
        return await self.signal.examine(CANARY, has_traffic=has_traffic)


@pytest.mark.parametrize(("gateway", "is_application"), [("", True), ("", False), (TRAEFIK, True)])
async def test_the_link_says_what_is_unseen_without_a_proxy(gateway, is_application):
    link = await Cluster(dataclasses.replace(FLASK, is_from_application=is_application), gateway=gateway).examine()
    assert link.holds
    assert FLASK.source in link.text
    assert ("cannot see closed connections" in link.text) is (is_application and not gateway)


@pytest.mark.parametrize("difference", [{"requests": 40}, {"duration": 1.1}])
@pytest.mark.parametrize(("gateway", "mode"), [("", "act"), ("", "report"), (TRAEFIK, "act")])
async def test_several_workers_need_a_gateway(difference, gateway, mode):
    cluster = Cluster(*[FLASK] * 6, dataclasses.replace(FLASK, **difference), gateway=gateway, mode=mode)
    link = await cluster.examine()
    assert link.holds is bool(gateway)
    assert SEVERAL_WORKERS in link.text
    assert "GunicornInternalPrometheusMetrics" in link.fix
    assert cluster.signal.split_counters(CANARY) == {FLASK.source}
    cluster.answers, cluster.reads = itertools.repeat(FLASK), 0
    assert await cluster.examine() == link, "also if only one worker answers now"
    assert cluster.reads <= 2


async def test_a_service_without_metrics_is_told_of_probes_first():
    link = await Cluster(errors.Rejected("no metrics of requests")).examine()
    assert link.holds is False
    assert link.fix.startswith("name a path that is safe to call: `pullback protect shop/podinfo --probe /PATH`; or")
    assert link.coverage.describe().startswith("In HTTP traffic, Pullback can miss errors, refusals")


async def test_a_probe_protects_a_service_with_several_workers():
    async def answer(_pod, probe):
        return count_answer(probe, 200, 0.01)

    cluster = Cluster(*[FLASK] * 6, dataclasses.replace(FLASK, requests=40))
    monitor = types.SimpleNamespace(read_in_turn=lambda read: read(), is_busy=False)
    monitor.probe_sources = cluster, types.SimpleNamespace(probe=answer)
    canary = dataclasses.replace(CANARY, own_probes=read_probes("http/cart"))
    link = await dataclasses.replace(cluster.signal, monitor=monitor).examine(canary, has_traffic=False)
    assert link.holds
    assert "the probes of /cart" in link.text
    assert "GunicornInternalPrometheusMetrics" in link.coverage.remedy


@pytest.mark.parametrize(
    ("gateway", "obstacle"),
    [
        (ENVOY.format("service/shop/podinfo-primary/80/http"), ""),
        (ENVOY.format("httproute/shop/web/rule/0/backend/1"), ""),
        (ENVOY.format("httproute/shop/web/rule/0/backend/0"), "no request of stable"),
        (ENVOY.format("httproute/shop/web/rule/0"), ""),
        (ISTIO.format("source"), ""),
        (TRAEFIK.replace('code="200"', 'code="2",protocol="grpc"'), "cannot tell whether they succeed"),
        (ISTIO.format("waypoint"), "can bypass it"),
    ],
)
async def test_a_service_without_metrics_needs_a_gateway_that_sees_its_errors(gateway, obstacle):
    link = await Cluster(errors.Rejected("no metrics"), gateway=gateway).examine()
    assert link.holds is (not obstacle)
    assert obstacle in link.text


async def test_during_a_release_only_the_reader_of_the_detection_counts():
    cluster, blocked = Cluster(FLASK), Cluster(errors.Unavailable("no answer within 1 s"))
    cluster.reader = PodReader(blocked, blocked, gateways=None)
    await cluster.reader.measure(CANARY, (None, None), 1)
    link = await cluster.examine(has_traffic=True)
    assert (link.holds, cluster.reads) == (False, 0)
    assert "no answer within 1 s" in link.text
    assert "policies" in link.fix


async def test_a_canary_that_the_detection_has_not_read_yet_is_not_called_unready():
    cluster = Cluster(FLASK)
    cluster.reader = PodReader(cluster, cluster, gateways=None)
    assert (await cluster.examine(has_traffic=True)).holds


async def test_a_survey_of_workers_that_times_out_is_repeated():
    cluster = Cluster(*[FLASK] * 6, errors.Unavailable("no answer within 1 s"))
    assert (await cluster.examine()).holds is None
    cluster.answers = itertools.repeat(FLASK)
    assert (await cluster.examine()).holds


async def test_a_canary_that_no_request_reaches_is_told_about_connections():
    class Unreached(Cluster):
        async def read(self, pod):
            is_stable = pod.name == "True"
            return FLASK if is_stable else FLASK.since(FLASK)

    link = await Unreached().examine(has_traffic=True)
    assert link.holds is None
    assert "keep their connections" in link.fix


@pytest.mark.parametrize("endpoints", [(), (EndpointCounters("/checkout", 50, 0),)])
async def test_the_route_label_of_an_application_counts_behind_a_sidecar(endpoints):
    class Mesh(Cluster):
        async def find_pods(self, *_, stable=False):
            return (MeasuredPod(str(stable), ("sidecar", "application"), has_sidecar=True),)

        async def read(self, pod):
            of_sidecar = RequestCounters(50, 0, source="istio_requests_total")
            return of_sidecar if pod.has_sidecar else dataclasses.replace(FLASK, endpoints=endpoints)

    link = await Mesh().examine()
    assert (BlindSpot.NO_ENDPOINTS in link.coverage.blind_spots) is (not endpoints)
