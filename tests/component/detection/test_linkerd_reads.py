"""What Pullback reads from a pod with a sidecar of Linkerd."""

import collections
import contextlib
import dataclasses
import time
import types
from pathlib import Path

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer

from daemon.detection.clients.linkerd import OwnReads, count_answers
from daemon.detection.clients.pod_client import read_pod
from daemon.detection.clients.pod_metrics import PodMetricsClient
from daemon.detection.clients.request_counters import read_counters
from daemon.detection.sampling.looks import look_at_pods
from daemon.detection.sampling.pod_counter import PodCounter
from daemon.detection.sampling.request_readers import PodReader
from daemon.detection.sampling.version_reader import VersionReader
from daemon.model.measurements import INCOMPLETE
from daemon.util import errors
from tests.support.builders import samples
from tests.support.cluster.daemon_runner import eventually

PAGES = Path(__file__).parents[2] / "data/metrics/linkerd"
"""Recorded from Linkerd's proxy, so many seconds after the first weight."""
USERS_PORT = 8080


class MeshedPod:
    """As in Linkerd, each read of the application passes the sidecar, unless its port is skipped."""

    def __init__(self, *, status=200, is_skipped=False, rest=""):
        self.status, self.is_skipped, self.rest = status, is_skipped, rest
        self.answers = collections.Counter({(USERS_PORT, 200): 1})
        self.reads = 0

    async def application(self, request):
        self.reads += 1
        self.answers[request.url.port, self.status] += not self.is_skipped
        return web.Response(text='http_requests_total{path="/items",status="200"} 1\n', status=self.status)

    async def sidecar(self, _):
        series = 'response_total{{direction="inbound",target_port="{}",route_name="default",status_code="{}"}} {}\n'
        inbound = "".join(series.format(*answer, number) for answer, number in self.answers.items())
        return web.Response(text=self.rest + inbound)

    @contextlib.asynccontextmanager
    async def served(self):
        application, sidecar = web.Application(), web.Application()
        application.router.add_get("/metrics", self.application)
        sidecar.router.add_get("/metrics", self.sidecar)
        async with TestServer(application) as inner, TestServer(sidecar) as admin, aiohttp.ClientSession() as session:
            self.port = inner.port
            proxy = {"name": "linkerd-proxy", "ports": [{"name": "linkerd-admin", "containerPort": admin.port}]}
            document = {
                "metadata": {"name": "cart-1", "annotations": {"prometheus.io/port": str(inner.port)}},
                "spec": {"containers": [{"name": "app"}], "initContainers": [proxy]},
                "status": {"phase": "Running", "podIP": "127.0.0.1"},
            }
            yield (
                PodMetricsClient(session, timeout=20, cpu_time=time.thread_time),
                read_pod(document, port=0, path="/metrics", scraped=None),
            )


@pytest.mark.parametrize("users", [0, 3])
@pytest.mark.parametrize(("status", "is_skipped"), [(200, False), (404, False), (502, False), (200, True)])
async def test_reads_of_the_application_are_no_requests_of_users(status, is_skipped, users):
    """The detection reads the application, while the proof counts the requests."""
    meshed = MeshedPod(status=status, is_skipped=is_skipped)
    async with meshed.served() as (client, pod):
        proof = PodCounter(client)
        await proof.read(pod, 0.0)
        for _ in range(4):
            detection = VersionReader(client)
            detection.set_pods((pod,))
            await detection.read(1, 1.0)
            meshed.answers[USERS_PORT if is_skipped else meshed.port, 200] += users
            counted = await proof.read(pod, 0.0)
    assert meshed.reads >= 4
    assert (counted.requests, counted.failed, counted.rejected, counted.statuses) == (4 * users, 0, 0, ())


async def test_a_sidecar_that_restarts_loses_no_request_of_a_user():
    meshed = MeshedPod()
    async with meshed.served() as (client, pod):
        await client.read(dataclasses.replace(pod, endpoints=pod.endpoints[1:], has_sidecar=False))
        assert (await client.read(pod)).requests == 1
        del meshed.answers[meshed.port, 200]
        await client.read(pod)
        meshed.answers[meshed.port, 200] = 5
        assert (await client.read(pod)).requests == 6


@pytest.mark.parametrize("services", [60, 450])
async def test_a_pod_that_calls_many_services_is_read_at_its_sidecar(services):
    outbound, inbound = ((PAGES / name).read_text() for name in ("outbound-of-one-service.txt", "reset.canary.45s.txt"))
    async with MeshedPod(rest=outbound * services + inbound + outbound).served() as (client, pod):
        counters = await client.read(pod)
    assert (counters.source, counters.requests, counters.failed) == ("response_total", 47, 5)


@pytest.mark.parametrize(("is_stable_alike", "compares"), [(True, True), (False, False)])
async def test_an_application_that_replaces_its_sidecar_is_reported(is_stable_alike, compares):
    """Only the same counter on both versions can be compared."""
    huge = 'response_total{direction="inbound",status_code="200"} 0\n' * 5001
    new, old = MeshedPod(rest=huge), MeshedPod(rest=huge * is_stable_alike)
    async with new.served() as (client, canary), old.served() as (_, stable_pod):

        async def find_pods(*_, stable):
            return (dataclasses.replace(stable_pod, name="cart-0") if stable else canary,)

        reader = PodReader(types.SimpleNamespace(find_pods=find_pods), client, gateways=None)

        async def read():
            await reader.read_all(samples.canary(), (None, None), 1)
            return look_at_pods(reader).sight

        seen = await eventually(read)
    assert seen.problem == "the sidecar of the canary cannot be read: more than 5,000 series of response_total"
    assert seen.compares == compares


@pytest.mark.parametrize(
    ("fault", "statuses"),
    [
        ("reset", [INCOMPLETE.name]),
        ("cut-bare", [INCOMPLETE.name]),
        ("errors", ["500"]),
        ("errors-grpc", ["gRPC 2"]),
        ("port", ["502"]),
        ("none-idle-bare", []),
    ],
)
def test_a_failure_has_the_status_that_the_sidecar_has_seen(fault, statuses):
    counters = read_counters((PAGES / f"{fault}.canary.45s.txt").read_text(), ("/readyz", "/healthz"))
    assert [status.name for status, _ in counters.statuses] == statuses
    assert counters.failed == sum(number for _, number in counters.statuses)


def test_a_canary_without_users_has_no_requests():
    page, own = (PAGES / "none-idle.canary.45s.txt").read_text(), OwnReads()
    for _ in range(27):
        own.add(USERS_PORT, 200, 0.01)
    assert read_counters(page).requests == 27
    assert own.subtract(read_counters(page), count_answers(page)).requests == 0


async def test_a_policy_that_denies_all_ports_is_reported_for_the_sidecar():
    meshed = MeshedPod(status=403)
    meshed.sidecar = meshed.application
    async with meshed.served() as (client, pod):
        with pytest.raises(errors.Unavailable, match=f"HTTP 403 on port {pod.linkerd_port}$"):
            await client.read(pod)
