"""A pod without annotations is read on the ports of its containers."""

import asyncio
import time

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer

from daemon.detection.clients.pod_client import read_pod
from daemon.detection.clients.pod_metrics import PodMetricsClient
from daemon.detection.clients.scraped_ports import ScrapedPorts
from daemon.util import errors


def pod(*ports, annotations=None, scraped=None):
    return read_pod({
        "metadata": {"name": "web", "annotations": annotations},
        "spec": {"containers": [{"ports": [{"name": name, "containerPort": number} for name, number in ports]}]},
        "status": {"phase": "Running", "podIP": "127.0.0.1"},
    }, scraped=scraped, port=0, path="/metrics")  # fmt: skip


def test_only_ports_of_metrics_and_http_are_tried():
    ports = ("postgres", 5432), ("http", 8080), ("https", 8443), ("grpc-web", 81), ("http-metrics", 9090)
    assert [one.split(":")[2] for one in pod(*ports).guesses if one.endswith("0/metrics")] == [
        "9090/metrics",
        "8080/metrics",
    ]
    assert len(pod(*ports).guesses) == 6
    assert pod(*ports, annotations={"prometheus.io/scrape": "false"}).guesses == ()


@pytest.mark.parametrize(("instance", "port"), [("10.0.0.7:9464", 9464), ("web", 8080), (None, 8080)])
async def test_the_port_that_prometheus_scrapes_comes_first(instance, port):
    class Prometheus:
        async def read(self, *_):
            return {"result": [{"metric": {"pod": "web", "instance": instance}}]}

    scraped = await ScrapedPorts(Prometheus()).find("shop")
    assert pod(("http", 8080), scraped=scraped).guesses[0] == f"http://127.0.0.1:{port}/metrics"


@pytest.mark.parametrize("path", ["/actuator/prometheus", "/elsewhere"])
async def test_wrong_guesses_are_not_repeated_with_each_read(path):
    missed = []

    async def answer(request):
        if request.path == path:
            return web.Response(text='http_requests_total{code="200"} 7')
        missed.append(request.path)
        return web.Response(status=404)

    application = web.Application()
    application.router.add_get("/{path:.*}", answer)
    async with TestServer(application, host="127.0.0.1") as server, aiohttp.ClientSession() as session:
        client, measured = PodMetricsClient(session, timeout=30, cpu_time=time.thread_time), pod(("", server.port))
        for _ in range(3):
            if path == "/elsewhere":
                with pytest.raises(errors.Rejected, match="ports of its containers"):
                    await client.read(measured)
            else:
                assert (await client.read(measured)).requests == 7
    assert len(missed) == len(set(missed)) > 0


@pytest.mark.parametrize(("timeout", "text"), [(0.05, "no answer within 0.05 s on port"), (30, "HTTP 403 on port")])
async def test_a_blocked_read_is_not_reported_as_missing_metrics(timeout, text):
    async def answer(_):
        if timeout < 1:
            await asyncio.Event().wait()
        return web.Response(status=403)

    application = web.Application()
    application.router.add_get("/{path:.*}", answer)
    async with TestServer(application, host="127.0.0.1") as server, aiohttp.ClientSession() as session:
        client = PodMetricsClient(session, timeout=timeout, cpu_time=time.thread_time)
        for _ in range(2):
            with pytest.raises(errors.Unavailable, match=text):
                await client.read(pod(("", server.port)))


async def test_counters_that_appear_with_the_first_request_are_read_at_once():
    metrics, paths = ["# TYPE go_goroutines gauge", "go_goroutines 8"], []

    async def answer(request):
        paths.append(request.path)
        return web.Response(text="\n".join(metrics) if request.path == "/metrics" else "<html>")

    application = web.Application()
    application.router.add_get("/{path:.*}", answer)
    async with TestServer(application, host="127.0.0.1") as server, aiohttp.ClientSession() as session:
        client, measured = PodMetricsClient(session, timeout=30, cpu_time=time.thread_time), pod(("", server.port))
        for _ in range(2):
            with pytest.raises(errors.Rejected, match="ports of its containers"):
                await client.read(measured)
        metrics.append('http_requests_total{status="200"} 1')
        assert (await client.read(measured)).requests == 1
    assert paths.count("/q/metrics") == 1
