"""The time until the daemon sets a failing canary to 0%, alone and among 50 releases. The pods are stand-ins."""

import asyncio
import math
import time

import aiohttp
from aiohttp import web
from aiohttp.test_utils import TestServer

from tests.bench.processes import NAMESPACE, launch
from tests.bench.results import Figure, median
from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import DEPLOYMENTS, CanarySetup
from tests.support.servers.request_pods import PODS

_RELEASES, _PODS, _RUNS = 50, 2, 3
_RATES = {"canary": 5, "primary": 20}
_WEIGHT, _ERRORS, _HEALTHY_SECONDS = 20, 0.2, 15.0
_ROUTES, _LIMITS = 10, (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, "+Inf")
_MEMORY_LIMIT = 512
_BROKEN = "app-0"


def _histogram(name, labels, count, limits):
    buckets = [f'{name}_bucket{{{labels},le="{limit}"}} {count}' for limit in limits]
    return [*buckets, f"{name}_sum{{{labels}}} {count * 0.002}", f"{name}_count{{{labels}}} {count}"]


class _Traffic:
    """The counters grow with the time. Requests and failures go to the pods and their routes in turns."""

    def __init__(self, names):
        self._names, self._began, self.breaks_at = names, time.monotonic(), math.inf

    def _count(self, name, version):
        """By status."""
        now, rate = time.monotonic(), _RATES[version]
        broken = max(0, now - self.breaks_at) if (name, version) == (_BROKEN, "canary") else 0
        return {200: int((now - self._began - broken * _ERRORS) * rate), 500: int(broken * _ERRORS * rate)}

    async def answer_as_pod(self, request):
        name, version, pod = (request.match_info[one] for one in ("name", "version", "pod"))
        lines = [f"process_memory_{number} {number}" for number in range(100)]
        counts = self._count(name, version)
        for route in range(_ROUTES):
            own = {code: (count + route * _PODS + int(pod)) // (_PODS * _ROUTES) for code, count in counts.items()}
            path = f'path="/page{route}"'
            lines += [f'http_requests_total{{{path},status="{code}"}} {count}' for code, count in own.items()]
            lines += _histogram("http_request_duration_seconds", path, sum(own.values()), _LIMITS)
        return web.Response(text="\n".join(lines))

    async def answer_as_gateway(self, _):
        lines = []
        for name in self._names:
            for version in _RATES:
                for code, count in self._count(name, version).items():
                    labels = f'code="{code}",protocol="http",service="{NAMESPACE}-{name}-{version}-80@kubernetescrd"'
                    lines.append(f"traefik_service_requests_total{{{labels}}} {count}")
                    lines += _histogram("traefik_service_request_duration_seconds", labels, count, _LIMITS[-5:])
        return web.Response(text="\n".join(lines))


async def _add_pod(setup, name, labels, annotations):
    metadata = {"name": name, "labels": labels, "annotations": annotations}
    await setup.create(PODS, {"metadata": metadata, "spec": {"containers": [{"name": "app", "image": "app"}]}})
    await setup.merge(PODS, f"{name}/status", {"status": {"phase": "Running", "podIP": "127.0.0.1"}})


async def _add_release(setup, name, port):
    await setup.add_canary(name, weight=_WEIGHT)
    await setup.create(DEPLOYMENTS, builders.deployment(NAMESPACE, f"{name}-primary"))
    for version, app in (("canary", name), ("primary", f"{name}-primary")):
        for pod in range(_PODS):
            annotations = {"prometheus.io/port": str(port), "prometheus.io/path": f"/metrics/{name}/{version}/{pod}"}
            await _add_pod(setup, f"{app}-{pod}", {"app": app, "version": "v2"}, annotations)


async def _run(folder, releases, source):
    """The seconds to 0%, and the daemon's MiB and cores."""
    names = [f"app-{number}" for number in range(releases)]
    traffic, application = _Traffic(names), web.Application()
    application.router.add_get("/metrics/{name}/{version}/{pod}", traffic.answer_as_pod)
    application.router.add_get("/metrics", traffic.answer_as_gateway)
    async with (
        TestServer(application, host="127.0.0.1") as server,
        launch(folder) as launcher,
        aiohttp.ClientSession((await launcher.api()).url) as http,
    ):
        setup = CanarySetup(http, NAMESPACE)
        for name in names:
            await _add_release(setup, name, server.port)
        gateway = {"namespace": NAMESPACE, "labels": {"app": "traefik"}, "port": server.port, "path": "/metrics"}
        await _add_pod(setup, "traefik", gateway["labels"], {})
        daemon = await launcher.daemon(
            detection={"mode": "act", "strike_duration": 0, "source": source, "gateways": [gateway]}
        )
        await asyncio.sleep(_HEALTHY_SECONDS)
        assert await setup.weights(_BROKEN) == [100 - _WEIGHT, _WEIGHT]
        traffic.breaks_at, cpu = time.monotonic(), daemon.cpu_seconds()
        await setup.wait_for_zero(_BROKEN)
        seconds = time.monotonic() - traffic.breaks_at
        await setup.record()  # fails if a healthy release has one too
        return seconds, daemon.resident() / 2**20, (daemon.cpu_seconds() - cpu) / seconds


async def measure(folder):
    figures = []
    for source, name in (("auto", "with a gateway"), ("pods", "only pods")):
        sizes = enumerate((1, _RELEASES) * _RUNS)
        runs = [await _run(folder / f"{source}-{number}", releases, source) for number, releases in sizes]
        alone, many = ([median(values) for values in zip(*runs[first::2], strict=True)] for first in (0, 1))
        figures += [
            Figure("many-releases", f"{name}: 20% errors → 0% among 50", many[0], "s", alone[0], "one release", 2.0),
            Figure("many-releases", f"{name}: memory", many[1], "MiB", _MEMORY_LIMIT, "limit of the chart", 1.0),
            Figure("many-releases", f"{name}: CPU", many[2], "cores", alone[2], "one release"),
        ]
    return figures
