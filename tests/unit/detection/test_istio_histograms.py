"""Pullback asks an Istio sidecar for little. The stand-in filters by Envoy's internal names."""

import re

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer

from daemon.detection.clients import pod_client
from daemon.detection.clients.istio_histograms import IstioHistograms
from daemon.detection.clients.pod_metrics import PodMetricsClient
from daemon.model.measurements import RequestCounters
from daemon.util import errors
from tests.bench.fleet import proxies, traffic
from tests.support.simulation.network import in_virtual_time
from tests.support.traffic.gateway_pages import read_services

NEW, OLD = "istiocustom.{name}.reporter.{reporter}.destination_app.web", "reporter=.={reporter};.;_{name}"


@pytest.mark.parametrize(("form", "peers", "is_timed"), [(NEW, 60, True), (NEW, 150, False), (OLD, 20, True)])
async def test_counters_stay_readable_and_histograms_are_read_rarely(monkeypatch, form, peers, is_timed):
    sizes = []

    async def answer(request):
        lines = []
        for reporter in ("source", "destination"):
            labels = f'reporter="{reporter}",response_code="200",others="{"x" * 900}"'
            series = {
                "istio_requests_total": [f"{{{labels}}} {len(sizes) + 1}"],
                "istio_request_duration_milliseconds": [f'_bucket{{{labels},le="{one}"}} 1' for one in range(20)],
            }
            for name, rests in series.items():
                if re.search(request.query["filter"], form.format(name=name, reporter=reporter)):
                    lines += [name + rest for rest in rests] * peers
        sizes.append(len(lines))
        return web.Response(text="\n".join(lines))

    application = web.Application()
    application.router.add_get("/stats/prometheus", answer)
    async with TestServer(application, host="127.0.0.1") as server, aiohttp.ClientSession() as session:
        monkeypatch.setattr(pod_client, "_SIDECAR_PORT", server.port)
        status = {"phase": "Running", "podIP": "127.0.0.1"}
        pod = pod_client.read_pod(
            {"spec": {"containers": [{"name": "istio-proxy"}]}, "status": status}, port=0, path="/metrics", scraped=None
        )
        client = PodMetricsClient(session, timeout=30, cpu_time=lambda: 0.0)
        first, second = await client.read(pod), await client.read(pod)
    assert second.since(first).requests == peers
    assert bool(second.buckets) is is_timed
    assert sizes[0] == 21 * sizes[-1]


def test_a_histogram_that_was_not_read_before_does_not_bring_its_history():
    new = RequestCounters(1010, buckets=((1.0, 1010),), duration=500).since(RequestCounters(1000))
    assert (new.requests, new.buckets, new.duration) == (10, ((1.0, 0),), 0)


@in_virtual_time
async def test_a_gateway_with_too_many_histograms_is_asked_for_those_of_the_releases():
    gateway = proxies.Istio.Gateway(
        "edge", [traffic.Service("shop", f"app{number}", 1, 1, 1) for number in range(12)], 1
    )

    async def read(url):
        if len(page := gateway.answer(url)) > 50_000:
            raise errors.Unavailable("too large")
        return read_services(page.decode()), 0.001

    histograms, timed = IstioHistograms(), []
    for _ in range(3):
        found = await histograms.read("edge", "/stats/prometheus?filter=istio_requests_total", read, {"app1-primary"})
        assert sum("/" not in name for _, name in found) == 12
        timed.append([name for (_, name), counters in found.items() if counters.buckets and "/" not in name])
    assert timed == [[], ["app1-primary"], ["app1-primary"]]
