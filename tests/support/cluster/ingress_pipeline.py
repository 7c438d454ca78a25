"""A pipeline that creates a canary Ingress for each release and deletes it at the end, beside a daemon."""

import asyncio
import contextlib
import dataclasses

import pytest
import yaml

from daemon.detection.coverage import checker
from tests.support.cluster import route_shapes
from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.daemon_runner import running
from tests.support.cluster.route_shapes import NGINX
from tests.support.servers.request_pods import PODS, RequestPod, add_pod, served

INGRESSES, SERVICES = "/apis/networking.k8s.io/v1/namespaces/{}/ingresses", "/api/v1/namespaces/{}/services"
READY = {"observedGeneration": 9, "replicas": 2, "updatedReplicas": 2, "readyReplicas": 2, "availableReplicas": 2}


@dataclasses.dataclass(frozen=True)
class Track:
    """The names of one version's objects."""

    deployment: str
    ingress_and_service: str
    labels: dict


PLAIN = Track("cart", "cart", {"app": "cart"}), Track("cart-canary", "cart-canary", {"app": "cart-canary"})
GITLAB = (
    Track("production", "production-auto-deploy", {"app": "production", "track": "stable"}),
    Track("production-canary", "production-canary-auto-deploy", {"app": "production-canary", "track": "canary"}),
)


class Pipeline:
    def __init__(self, setup, pullback, tracks):
        self.setup, self._pullback = setup, pullback
        self.stable, self.canary = tracks
        self.stable_pod, self.good_pod, self.bad_pod = RequestPod(150), RequestPod(50), RequestPod(50, errors=0.3)

    async def install(self, track, version, pod, annotations=None):
        setup, name = self.setup, track.ingress_and_service
        service = route_shapes.service(setup.namespace, name)
        service["spec"]["selector"] = track.labels
        workload = route_shapes.deployment(setup.namespace, track.deployment, version)
        workload["spec"]["selector"]["matchLabels"] = workload["spec"]["template"]["metadata"]["labels"] = track.labels
        await setup.create(SERVICES, service)
        await setup.create(DEPLOYMENTS, workload)
        await setup.merge(DEPLOYMENTS, f"{track.deployment}/status", {"status": READY})
        await add_pod(setup, track.deployment, track.labels, pod)
        await setup.create(INGRESSES, route_shapes.ingress(name, name, annotations))

    async def begin_release(self, version, pod):
        await self.install(self.canary, version, pod, {NGINX: "true", f"{NGINX}-weight": "25"})

    async def end_release(self):
        for collection in (INGRESSES, SERVICES):
            await self.setup.delete(collection, self.canary.ingress_and_service)
        for collection in (DEPLOYMENTS, PODS):
            await self.setup.delete(collection, self.canary.deployment)
        await asyncio.sleep(2)

    async def run(self, command, selection, *more):
        namespace = self.setup.namespace
        code, out, err = await self._pullback(
            command, selection, "-n", namespace, f"--installation={namespace}/own", "--yes", *more
        )
        assert code == 0, out + err
        return out

    async def read_annotations(self, collection, track):
        return (await self.setup.get(collection, track.ingress_and_service))["metadata"].get("annotations") or {}

    async def is_at_zero(self):
        return (await self.read_annotations(INGRESSES, self.canary))[f"{NGINX}-weight"] == "0"

    async def list_marks(self):
        lists = [await self.setup.get(*collection.rsplit("/", 1)) for collection in (INGRESSES, SERVICES)]
        annotations = (item["metadata"].get("annotations") or {} for found in lists for item in found["items"])
        return [name for names in annotations for name in names if name.startswith("pullback.dev/")]


@pytest.fixture
def start(cluster, setup, tmp_path, pullback, monkeypatch):
    for name in ("_TICK_SECONDS", "_RELEASE_SECONDS", "_AGAIN_SECONDS", "_PODS_START_SECONDS"):
        monkeypatch.setattr(checker, name, 0.2)

    @contextlib.asynccontextmanager
    async def start(tracks=PLAIN):
        config = {"pullback.yaml": yaml.dump({"kubernetes": {"namespaces": [setup.namespace]}})}
        await setup.create("/api/v1/namespaces/{}/configmaps", {"metadata": {"name": "own"}, "data": config})
        pipeline = Pipeline(setup, pullback, tracks)
        pods = served(pipeline.stable_pod, pipeline.good_pod, pipeline.bad_pod)
        async with pods, running(cluster, tmp_path, detection={"warm_up": 0.1}):
            await pipeline.install(pipeline.stable, "1.0", pipeline.stable_pod)
            yield pipeline

    return start
