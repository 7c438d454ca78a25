"""CPU time and memory of the measurement of requests: 500 canaries under analysis, with 10 pods each."""

import asyncio
import dataclasses
import time
from collections.abc import Iterator
from multiprocessing import get_context
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import aiohttp

from daemon.detection.clients.pod_metrics import PodMetricsClient
from daemon.model import protocols
from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.measurements import MeasuredPod
from daemon.sandbox.programs.processes import free_port
from tests.bench.results import Figure, median
from tests.support.builders import samples
from tests.support.builders.monitors import build_monitor

_CANARIES, _PODS = 500, 5
_WARM_UP_SECONDS, _MEASURED_SECONDS, _GROWTH_SECONDS = 15.0, 30.0, 60.0
_REQUESTS_PER_SECOND = 20.0
_MAX_CPU_SHARE, _MAX_GROWTH = 0.2, 1.03


def _resident() -> float:
    """The resident memory of this process in MiB."""
    status = Path("/proc/self/status").read_text("utf-8")
    return int(status.partition("VmRSS:")[2].split()[0]) / 1024


async def _serve_pod(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """All pods are this server. Its counters grow with the time."""
    try:
        while await reader.readuntil(b"\r\n\r\n"):
            count = int(time.monotonic() * _REQUESTS_PER_SECOND)
            buckets = "".join(
                f'http_request_duration_seconds_bucket{{status="200",le="{limit}"}} {count}\n'
                for limit in (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, "+Inf")
            )
            others = "".join(f'go_memstats_{number}{{kind="heap"}} {number}\n' for number in range(100))
            body = f'{others}http_requests_total{{status="200"}} {count}\n{buckets}'.encode()
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body))
            await writer.drain()
    except asyncio.IncompleteReadError, ConnectionError:
        writer.close()


def _serve(port: int) -> None:
    async def run() -> None:
        server = await asyncio.start_server(_serve_pod, "127.0.0.1", port, backlog=1024)
        await server.serve_forever()

    asyncio.run(run())


class _Store:
    """Canaries under analysis, and nothing else."""

    def __init__(self) -> None:
        sample = samples.canary()
        refs = [CanaryRef("shop", f"app-{number}") for number in range(_CANARIES)]
        self._canaries = {ref: dataclasses.replace(sample, ref=ref) for ref in refs}

    def canaries(self) -> Iterator[Canary]:
        return iter(self._canaries.values())

    def canary(self, ref: CanaryRef) -> Canary | None:
        return self._canaries.get(ref)

    def workload(self, _: Canary) -> Workload | None:
        return None

    stable_workload = notify = workload

    def revisions(self, _: object) -> tuple[()]:
        return ()

    records = own_routes = routes_to = revisions

    def services(self, _: str) -> dict[str, Any]:
        return {}


class _Pods:
    """Implements ``PodClient``."""

    def __init__(self, port: int) -> None:
        self._endpoint = f"http://127.0.0.1:{port}/metrics"

    async def find_pods(self, canary: Canary, workload: Workload | None, *, stable: bool) -> tuple[MeasuredPod, ...]:
        side = "stable" if stable else "canary"
        return tuple(MeasuredPod(f"{canary.ref.name}-{side}-{number}", (self._endpoint,)) for number in range(_PODS))


async def measure(folder: Path) -> list[Figure]:
    port = free_port()
    server = get_context("spawn").Process(target=_serve, args=(port,), daemon=True)
    server.start()
    connector = aiohttp.TCPConnector(limit=128)
    try:
        async with aiohttp.ClientSession(connector=connector) as session:
            snapshots: Any = SimpleNamespace(weight=lambda _: 10.0, active_rollback=lambda *_: None)
            monitor = build_monitor(
                cast("Any", _Store()),
                snapshots=snapshots,
                leader=SimpleNamespace(is_leading=True),
                pods=_Pods(port),
                metrics=PodMetricsClient(session, timeout=30.0, cpu_time=time.thread_time),
                observer=protocols.Observer(),
                cpu_time=time.thread_time,
                acts=False,
            )
            task = asyncio.create_task(monitor.run())
            await asyncio.sleep(_WARM_UP_SECONDS)
            began, cpu = time.monotonic(), time.thread_time()
            await asyncio.sleep(_MEASURED_SECONDS)
            share = (time.thread_time() - cpu) / (time.monotonic() - began)
            # By now, every canary has been measured several times.
            memory = _resident()
            await asyncio.sleep(_GROWTH_SECONDS)
            grown = _resident()
            measured = monitor.measurements()
            task.cancel()
            await asyncio.gather(task, return_exceptions=True)
    finally:
        server.terminate()
        server.join()
    assert len(measured) == _CANARIES
    assert not any(one.unreadable_pods for one in measured)
    return [
        Figure("detection", "CPU with 500 canaries of 10 pods", share, "cores", 1.0, "one core", _MAX_CPU_SHARE),
        Figure("detection", f"memory {_GROWTH_SECONDS:g} s later", grown, "MiB", memory, "after warm-up", _MAX_GROWTH),
        Figure("detection", "age of a measurement", median([one.age for one in measured]), "s"),
    ]
