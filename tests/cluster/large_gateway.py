"""Gives Traefik the replicas and the metrics of a gateway that a whole company shares."""

import asyncio
import contextlib

from tests.cluster import manifests
from tests.cluster.api import is_ready
from tests.cluster.commands import run
from tests.cluster.runner import CONTROL
from tests.cluster.target import ClusterError

REPLICAS, SERIES = 3, 2000
# Traefik counts each port as a service, with ten series for each status.
OTHERS, PORTS = "others", range(1000, 1220)
FILL_RATE, FILL_SECONDS = 100, 120


async def scale(target, replicas):
    traefik = "deployment/traefik", "--namespace=traefik"
    await run(target, "kubectl", "scale", *traefik, f"--replicas={replicas}")
    await run(target, "kubectl", "rollout", "status", *traefik)


async def count_series(api):
    found = await api.call("GET", "/api/v1/namespaces/traefik/pods?labelSelector=app.kubernetes.io/name=traefik")
    pages = [await api.read_from_pod(pod, 9100, "/metrics") for pod in found["items"] if is_ready(pod)]
    return [page.count("\ntraefik_service_") for page in pages]


async def fill(runner):
    """A replica has the series of a service after its first request."""
    service, split = manifests.service(OTHERS, CONTROL), manifests.weighted_service(OTHERS)
    service["spec"]["ports"] = [{"name": f"http-{port}", "port": port, "targetPort": 8080} for port in PORTS]
    service["spec"]["clusterIP"] = "None"  # spares kube-proxy the rules for each port
    split["spec"]["weighted"]["services"] = [{"name": OTHERS, "port": port} for port in PORTS]
    for body in (service, split, manifests.ingress_route(OTHERS)):
        await runner.api.create(body)
    async with runner.users(OTHERS, FILL_RATE):
        for _ in range(FILL_SECONDS // 3):
            await asyncio.sleep(3)
            series = await count_series(runner.api)
            if len(series) == REPLICAS and min(series) >= SERIES:
                runner.report(f"The replicas of Traefik have {series} series.")
                return
    raise ClusterError(f"the replicas of Traefik have only {series} series")


@contextlib.asynccontextmanager
async def enlarged(runner):
    try:
        await scale(runner.target, REPLICAS)
        await fill(runner)
        yield
    finally:
        await scale(runner.target, 1)
