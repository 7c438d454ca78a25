"""Pods that serve metrics of requests over HTTP, and grow their counters with the time."""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator
from dataclasses import dataclass, field

from aiohttp import web

from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster.canary_setup import DEPLOYMENTS, CanarySetup

PODS = "/api/v1/namespaces/{}/pods"


@dataclass
class RequestPod:
    """Serves ``rate`` requests per second. ``errors`` is the fraction that fails from now on."""

    rate: float
    port: int = 0
    errors: float = 0.0
    delay: float = 0.0
    status: int = 200
    reads: int = 0
    seconds: float = 0.0
    """The duration of each request. With 0, the pod reports no durations."""
    _at: float = field(default_factory=time.monotonic)
    _requests: float = 0.0
    _failed: float = 0.0

    def set_errors(self, errors: float) -> None:
        self._count()
        self.errors = errors

    def stop(self) -> None:
        """No more requests arrive."""
        self._count()
        self.rate = 0

    def restart(self) -> None:
        """The counters of the pod begin at 0 again."""
        self._count()
        self._requests = self._failed = 0.0

    def count(self) -> tuple[int, int]:
        """Requests and failed requests since the start."""
        self._count()
        return int(self._requests), int(self._failed)

    def _count(self) -> None:
        now = time.monotonic()
        served, self._at = (now - self._at) * self.rate, now
        self._requests += served
        self._failed += served * self.errors

    async def answer(self, _: web.Request) -> web.Response:
        self.reads += 1
        if self.delay:
            await asyncio.sleep(self.delay)
        requests, failed = self.count()
        lines = [
            "# TYPE http_requests_total counter",
            f'http_requests_total{{status="200"}} {requests - failed}',
            f'http_requests_total{{status="500"}} {failed}',
        ]
        if self.seconds:
            lines += [
                "# TYPE http_request_duration_seconds histogram",
                f'http_request_duration_seconds_bucket{{le="0.1"}} {requests if self.seconds <= 0.1 else 0}',
                f'http_request_duration_seconds_bucket{{le="+Inf"}} {requests}',
                f"http_request_duration_seconds_sum {requests * self.seconds}",
                f"http_request_duration_seconds_count {requests}",
            ]
        return web.Response(text="\n".join([*lines, ""]), status=self.status)


@contextlib.asynccontextmanager
async def served(*pods: RequestPod) -> AsyncIterator[None]:
    """Each pod on its own port of this machine."""
    async with contextlib.AsyncExitStack() as stack:
        for pod in pods:
            application = web.Application()
            application.router.add_get("/metrics", pod.answer)
            runner = web.AppRunner(application, access_log=None)
            await runner.setup()
            stack.push_async_callback(runner.cleanup)
            site = web.TCPSite(runner, "127.0.0.1", 0)
            await site.start()
            pod.port = runner.addresses[0][1]
        yield


async def add_pods(setup: CanarySetup, canary: list[RequestPod], stable: list[RequestPod]) -> None:
    """The stable Deployment, and the pods of both versions."""
    primary = builders.deployment(setup.namespace, "podinfo-primary", version="v1")
    primary["spec"]["selector"]["matchLabels"] = {"app": "podinfo-primary"}
    primary["spec"]["template"]["metadata"]["labels"] = {"app": "podinfo-primary", "version": "v1"}
    for app, version, pods in (("podinfo", "v2", canary), ("podinfo-primary", "v1", stable)):
        for number, pod in enumerate(pods):
            await add_pod(setup, f"{app}-{number}", {"app": app, "version": version}, pod)
    # Last, because the daemon lists the pods again when their Deployment changes. On a cluster, its status does that.
    await setup.create(DEPLOYMENTS, primary)


async def add_pod(setup: CanarySetup, name: str, labels: Json, pod: RequestPod) -> None:
    annotations = {"prometheus.io/port": str(pod.port)}
    document = {
        "metadata": {"name": name, "labels": labels, "annotations": annotations},
        "spec": {"containers": [{"name": "app", "image": "podinfo"}]},
    }
    await setup.create(PODS, document)
    status = {"phase": "Running", "podIP": "127.0.0.1"}
    await setup.merge(PODS, f"{name}/status", {"status": status})
