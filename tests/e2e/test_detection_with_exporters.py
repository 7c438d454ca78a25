"""The daemon reads real applications with real exporters, while probes and users call them."""

import asyncio
import contextlib
import functools
import time

import aiohttp
import pytest

from daemon.detection.clients.pod_client import read_pod
from daemon.detection.clients.pod_metrics import PodMetricsClient
from daemon.detection.sampling.pod_counter import PodCounter
from daemon.util import errors
from tests import exporters
from tests.support.builders import objects as builders
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.servers.request_pods import PODS, add_pods

pytestmark = [pytest.mark.e2e, pytest.mark.real]

GATES = {
    "checks": {"no-worse": {"kind": "requests", "margin": 0.2}},
    "profiles": {"default": {"rollout": ["no-worse"]}},
    "recheck_interval": 0.2,
}


@pytest.fixture
def start(children, session):
    return functools.partial(exporters.start, packages=exporters.install(), children=children, session=session)


def build_pod(port, *, is_canary=True):
    labels = {"app": "podinfo", "version": "v2"} if is_canary else {"app": "podinfo-primary", "version": "v1"}
    probe = {"httpGet": {"path": "/up", "port": port}, "periodSeconds": 1}
    return {
        "metadata": {"name": f"pod-{port}", "labels": labels, "annotations": {"prometheus.io/port": str(port)}},
        "spec": {"containers": [{"name": "app", "image": "podinfo", "readinessProbe": probe}]},
        "status": {"phase": "Running", "podIP": "127.0.0.1"},
    }


async def call(session, port, answer, path="cart"):
    async with session.get(f"http://127.0.0.1:{port}/{path}?answer={answer}") as response:
        await response.read()


@contextlib.asynccontextmanager
async def traffic(canary, stable):
    """Probes, and users of whom 10% reach the canary. Yields what the canary answers, which the test can change."""
    answer, tasks = {"canary": 200}, []

    async def probes():
        for _ in range(300):
            await asyncio.gather(asyncio.sleep(1), *(call(session, port, 200, "up") for port in (*canary, stable)))

    async def users():
        for number in range(3000):
            tasks.append(asyncio.create_task(call(session, canary[number % len(canary)], answer["canary"])))
            await asyncio.gather(asyncio.sleep(0.06), *(call(session, stable, 200) for _ in range(9)))

    async with aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0)) as session:
        tasks += [asyncio.create_task(probes()), asyncio.create_task(users())]
        try:
            yield answer
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)


async def assert_only_users_count(session, port):
    pod, counter = (
        read_pod(build_pod(port), port=0, path="/metrics", scraped=None),
        PodCounter(PodMetricsClient(session, timeout=30, cpu_time=time.thread_time)),
    )
    await counter.read(pod, 0)
    for second in range(1, 11):
        await call(session, port, 503 if second < 5 else 200, "up")
        assert (await counter.read(pod, second)).requests == 0
    for answer in [200] * 15 + [500] * 3 + [404] * 2:
        await call(session, port, answer)
    await call(session, port, 200, "up")
    found = await counter.read(pod, 11)
    assert (found.failed, found.rejected) == (3, 2)
    assert 19 <= found.requests <= 20, "without a path label, one request can be taken for the next probe"
    assert found.buckets[-1][1] == found.requests


@pytest.mark.parametrize(
    ("name", "fault", "reason"),
    [
        ("express", "hang", None),  # it reports neither requests in progress nor connections
        ("fastapi", "hang", "the canary completed"),
        ("starlette", 401, "were refused"),
        ("flask", 500, "requests failed on the canary"),
        ("django", 500, "requests failed on the canary"),
        ("opentelemetry", 503, "requests failed on the canary"),
    ],
)
async def test_a_healthy_canary_passes_and_a_broken_one_is_rolled_back(
    name, fault, reason, start, session, cluster, setup, tmp_path
):
    *canary, stable = [await start(name) for _ in range(3)]
    await assert_only_users_count(session, canary[0])
    await setup.add_canary()
    await add_pods(setup, [], [])
    for port in (*canary, stable):
        pod = build_pod(port, is_canary=port != stable)
        await setup.create(PODS, pod)
        await setup.merge(PODS, f"pod-{port}/status", {"status": pod["status"]})
    detection = {"mode": "act", "timeout": 10, "strike_duration": 0}
    async with (
        traffic(canary, stable) as answer,
        running(cluster, tmp_path, detection=detection, gates=GATES) as daemon,
    ):

        async def is_open():
            return (await daemon.hook("confirm-traffic-increase", builders.hook(setup.namespace)))[0] == 200

        await eventually(is_open, within=60, every=0.2)
        assert await setup.records() == []
        answer["canary"] = fault
        if reason is None:

            async def is_held():
                _, text = await daemon.hook("confirm-traffic-increase", builders.hook(setup.namespace))
                return "the canary completed" in text

            await eventually(is_held, within=90, every=0.2)
            assert await setup.records() == []
            return
        (record,) = await eventually(setup.records, within=90, every=0.2)
        assert reason in record["spec"]["reason"]


async def test_several_workers_are_reported_with_the_remedy(start, session):
    port = await start("flask", workers=3)
    pod, counter = (
        read_pod(build_pod(port), port=0, path="/metrics", scraped=None),
        PodCounter(PodMetricsClient(session, timeout=30, cpu_time=time.thread_time)),
    )

    async def problem():
        await asyncio.gather(*(call(session, port, 200) for _ in range(10)))
        try:
            await counter.read(pod, asyncio.get_running_loop().time())
        except errors.Rejected as error:
            return str(error)

    assert "PROMETHEUS_MULTIPROC_DIR" in await eventually(problem, within=60)


@pytest.mark.parametrize("name", ["flask", "fastapi", "express"])
@pytest.mark.parametrize("workers", [1, 2])
async def test_one_survey_tells_whether_a_server_has_several_workers(start, session, name, workers):
    port = await start(name, workers=workers)
    await asyncio.gather(*(call(session, port, 200) for _ in range(40)))

    async def survey():
        async with aiohttp.ClientSession() as own:
            pod, counter = (
                read_pod(build_pod(port), port=0, path="/metrics", scraped=None),
                PodCounter(PodMetricsClient(own, timeout=30, cpu_time=time.thread_time)),
            )
            await counter.read(pod, 0)
            await counter.look_for_workers(pod)
            return counter.has_workers

    if workers > 1:
        await eventually(survey)  # until the second worker has started
    right = [await survey() for _ in range(20)].count(workers > 1)
    assert right >= (18 if workers > 1 else 20)
