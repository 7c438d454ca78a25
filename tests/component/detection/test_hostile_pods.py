"""Users of one namespace decide what their pods answer when the daemon reads their metrics."""

import asyncio
import contextlib
import gzip
import time
from collections.abc import AsyncIterator, Mapping

import aiohttp
import pytest
from aiohttp import web

from daemon.detection.clients.pod_metrics import PodMetricsClient
from daemon.model.measurements import MeasuredPod
from daemon.util import errors

MAX_SECONDS = 0.1
"""CPU time in which the event loop does nothing else."""
LARGE = 2_000_000
LABELS = "http_requests_total{" + 'a="",' * 1_600 + "} 1\n"
VALID = 'http_requests_total{status="200"} 7\n'


class LoopMonitor:
    """Measures the longest CPU time of one iteration of the event loop. Other processes do not influence it."""

    def __init__(self) -> None:
        self.longest = 0.0

    async def run(self) -> None:
        before = time.thread_time()
        while True:
            await asyncio.sleep(0)
            now = time.thread_time()
            self.longest, before = max(self.longest, now - before), now


@contextlib.asynccontextmanager
async def serving(body: bytes, headers: Mapping[str, str] | None = None, delay: float = 0.0) -> AsyncIterator[str]:
    """Serve this answer, and return its URL."""

    async def answer(_: web.Request) -> web.Response:
        await asyncio.sleep(delay)
        return web.Response(body=body, headers=headers)

    application = web.Application()
    application.router.add_get("/metrics", answer)
    runner = web.AppRunner(application, access_log=None)
    await runner.setup()
    try:
        await web.TCPSite(runner, "127.0.0.1", 0).start()
        yield f"http://127.0.0.1:{runner.addresses[0][1]}/metrics"
    finally:
        await runner.cleanup()


@pytest.mark.parametrize(
    ("body", "headers"),
    [
        ((LABELS * (LARGE // len(LABELS))).encode(), {}),
        (gzip.compress(b"a" * 200_000_000), {"Content-Encoding": "gzip"}),
    ],
    ids=["many labels", "compressed"],
)
async def test_no_answer_of_a_pod_blocks_the_event_loop(body: bytes, headers: dict[str, str]) -> None:
    monitor = LoopMonitor()
    async with serving(body, headers) as url, aiohttp.ClientSession() as session:
        client = PodMetricsClient(session, timeout=5, cpu_time=time.thread_time)
        task = asyncio.create_task(monitor.run())
        with contextlib.suppress(errors.ExternalError):
            await client.read(MeasuredPod("web", (url,), "intruder"))
        await asyncio.sleep(0.01)  # the monitor must see the end of the last iteration
        task.cancel()
    assert monitor.longest < MAX_SECONDS


async def test_slow_pods_of_one_namespace_do_not_delay_those_of_another() -> None:
    """A pod that answers just before the time limit is not a failing one, so it is read again immediately."""
    async with (
        serving(VALID.encode(), delay=3) as slow,
        serving(VALID.encode()) as fast,
        aiohttp.ClientSession() as session,
    ):
        client = PodMetricsClient(session, timeout=5, cpu_time=time.thread_time)
        reads = [asyncio.create_task(client.read(MeasuredPod(f"{one}", (slow,), "intruder"))) for one in range(100)]
        await asyncio.sleep(0.1)
        found = await asyncio.wait_for(client.read(MeasuredPod("web", (fast,), "shop")), 2)
        assert found.requests == 7
        for one in reads:
            one.cancel()
        await asyncio.gather(*reads, return_exceptions=True)
