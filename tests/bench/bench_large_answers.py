"""The time until a canary whose requests all fail is found, with 12 sidecars that answer 1 MB each."""

import asyncio
import time
from multiprocessing import get_context
from types import SimpleNamespace

import aiohttp
from aiohttp import web

from daemon.detection.clients.pod_metrics import PodMetricsClient
from daemon.model import protocols
from daemon.model.measurements import MeasuredPod
from daemon.sandbox.programs.processes import free_port
from tests.bench.results import Figure, median
from tests.support.builders import samples
from tests.support.builders.monitors import build_monitor
from tests.support.cluster.daemon_runner import eventually

_RATE, _HEALTHY_SECONDS, _RUNS = 25, 8.0, 3
_LABELS = 'reporter="destination",' + "".join(f'destination_label_{one}="a-usual-value",' for one in range(23))
_CLIENTS_IN_1_MB = 46


def _idle_series(client):
    labels, name = (
        f'{_LABELS}source_workload="client-{client}",response_code="200"',
        "istio_request_duration_milliseconds",
    )
    lines = [f'{name}_bucket{{{labels},le="{limit}"}} 5\n' for limit in (*(2**one for one in range(19)), "+Inf")]
    return "".join(
        lines + [f"{one}{{{labels}}} 5\n" for one in ("istio_requests_total", f"{name}_sum", f"{name}_count")]
    )


def _serve(port):
    idle = [_idle_series(client).encode() for client in range(_CLIENTS_IN_1_MB)]

    async def answer(request):
        now, breaks_at = time.monotonic(), float(request.query["breaks_at"])
        seconds = {200: min(now, breaks_at), 500: max(0, now - breaks_at)}
        lines = [f'istio_requests_total{{{_LABELS}response_code="{code}"}} {int(seconds[code] * _RATE)}\n'.encode()
                 for code in seconds]  # fmt: skip
        return web.Response(body=b"".join(lines + idle[: int(request.query["clients"])]))

    application = web.Application()
    application.router.add_get("/stats", answer)
    web.run_app(application, host="127.0.0.1", port=port, access_log=None, print=None)


async def _seconds_to_finding(session, port, clients):
    canary, breaks_at = samples.canary(), time.monotonic() + _HEALTHY_SECONDS

    async def find_pods(*_, stable):
        url = f"http://127.0.0.1:{port}/stats?clients={clients}&breaks_at={'inf' if stable else breaks_at}"
        return tuple(MeasuredPod(f"{stable}-{one}", (url,), has_sidecar=True) for one in range(10 if stable else 2))

    async def finding():
        return monitor.finding(canary)

    cluster = SimpleNamespace(
        canaries=lambda: [canary], canary=lambda _: canary, weight=lambda _: 17, is_leading=True, find_pods=find_pods,
        **dict.fromkeys(("workload", "stable_workload", "active_rollback", "notify"), lambda *_: None),
        **dict.fromkeys(("revisions", "records", "own_routes", "routes_to"), lambda _: ()), services=lambda _: {},
    )  # fmt: skip
    monitor = build_monitor(
        cluster,
        metrics=PodMetricsClient(session, timeout=5, cpu_time=time.thread_time),
        observer=protocols.Observer(),
        cpu_time=time.thread_time,
        acts=False,
    )
    task = asyncio.create_task(monitor.run())
    try:
        await eventually(finding, within=60, every=0.05)
        return time.monotonic() - breaks_at
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


async def measure(folder):
    port = free_port()
    server = get_context("spawn").Process(target=_serve, args=(port,), daemon=True)
    server.start()
    try:
        async with aiohttp.ClientSession() as session:
            took = [await _seconds_to_finding(session, port, clients) for clients in (1, _CLIENTS_IN_1_MB) * _RUNS]
    finally:
        server.terminate()
        server.join()
    small, large = median(took[::2]), median(took[1::2])
    return [Figure("large-answers", "total failure, 12 answers of 1 MB", large, "s", small, "answers of 24 KB", 2.0)]
