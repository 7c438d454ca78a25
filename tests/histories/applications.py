"""One application for each way to release. Each has a namespace, and tells the observer where to find its state."""

import asyncio

from daemon.kubernetes.flagger import build_webhooks
from daemon.sandbox.flagger.canary import Canary
from daemon.server.authentication import webhook_password
from tests.histories import argo
from tests.histories.argo import REPLICA_SETS, ROLLOUTS, ROUTES
from tests.support.builders import objects as builders
from tests.support.cluster import daemon_runner, discovered_canary, flagger_recordings

DEPLOYMENTS, CANARIES, ROLLBACKS = "deployments.apps", "canaries.flagger.app", "rollbacks.pullback.dev"
_FLAGGER_INTERVAL = 10


class Application:
    """``holder`` is the resource whose object has the annotations. ``stable`` is the workload of the stable pods."""

    name, holder, stable, canary_workload = "", ROUTES, (DEPLOYMENTS, ""), (DEPLOYMENTS, "")
    has_controller, is_staged = True, False

    def __init__(self, run, namespace):
        self.run, self.api, self.namespace = run, run.api, namespace
        self.version, self.never_ready = "v1", set()
        self._ready_version = None

    async def install(self):
        raise NotImplementedError

    def notice_change(self):
        """An object of the namespace has changed."""

    def has_failed(self):
        return False

    def served_version(self):
        """The version of the ready pods behind the canary's backend. None if there is no such pod."""
        return self._ready_version

    def run_pods(self, deployment, status):
        """Returns the status of a Deployment. Earlier pods stay while the new ones do not get ready."""
        if (DEPLOYMENTS, deployment["metadata"]["name"]) != self.canary_workload:
            return status
        version = deployment["spec"]["template"]["spec"]["containers"][0]["image"].rpartition(":")[2]
        if version not in self.never_ready or not deployment["spec"]["replicas"]:
            self._ready_version = version if status.get("readyReplicas") else None
            return status
        earlier = deployment["spec"]["replicas"] if self._ready_version else 0
        counts = {"replicas": earlier + 1, "updatedReplicas": 1, "readyReplicas": earlier, "availableReplicas": earlier}
        return status | counts

    def deploy_with_weight(self, version):
        """One `helm upgrade`. Only a pipeline has weights in its manifests."""
        self.deploy(version)

    def deploy(self, version):
        self.version = version
        patch = [{"op": "add", "path": "/spec/template/spec/containers/0/image", "value": f"{self.name}:{version}"}]
        self.api.patch(*self.canary_workload, self.namespace, patch, manager="pipeline")

    async def raise_weight_later(self):
        """What a pipeline does if Pullback has not observed its deployment in time, and has undone the weight."""

    def read(self, resource, name=""):
        """The stored object itself, which is faster than a copy."""
        stored = self.run.collections[resource].objects.get((self.namespace, name or self.name))
        return stored.value if stored else {}

    def rollbacks(self):
        return [one.value for _, one in self.run.collections[ROLLBACKS].ordered(self.namespace)]

    def pauses(self):
        holder = self.read(self.holder)
        names = [name for name in holder["metadata"].get("annotations", {}) if name.startswith("paused-by.")]
        return names + ["spec.paused"] * bool(holder["spec"].get("paused"))

    def set_weight(self, weight, manager):
        rule = len(self.read(ROUTES)["spec"]["http"]) - 1
        self.api.patch(ROUTES, self.name, self.namespace, argo.weight_patch(rule, weight), manager=manager)

    def set_stable_ready(self, *, ready):
        count = self.read(*self.stable)["spec"]["replicas"] if ready else 0
        status = {"status": {"readyReplicas": count, "availableReplicas": count}}
        self.api.patch(*self.stable, self.namespace, status, subresource="status", manager="kubelet")


class WithFlagger(Application):
    name, holder = flagger_recordings.NAME, CANARIES
    stable, canary_workload = (DEPLOYMENTS, f"{name}-primary"), (DEPLOYMENTS, name)

    async def install(self):
        canary = flagger_recordings.canary_body(self.namespace, "", {"analysis": {"stepWeights": [5, 25, 50]}})
        password = webhook_password(daemon_runner.WEBHOOK_SECRET, self.namespace)
        url = f"http://127.0.0.1:{self.run.replicas.port}"
        canary["spec"]["analysis"]["webhooks"] = build_webhooks(url, self.namespace, password)
        self.api.create(flagger_recordings.deployment_body(self.namespace, {}))
        await self.run.flagger._status_writer.initializing(Canary(self.api.create(canary)))
        self.run.start_for(self, self._tick())
        await self.run.until(lambda: self._phase() == "Initialized", 120, "Flagger initializes the canary")

    async def _tick(self):
        while True:
            await asyncio.sleep(_FLAGGER_INTERVAL)
            await self.run.flagger.tick(self.namespace, self.name)

    def _phase(self):
        return self.read(CANARIES).get("status", {}).get("phase")

    def has_failed(self):
        return self._phase() == "Failed"


class WithArgoRollouts(Application):
    name, holder = argo.NAME, ROLLOUTS
    stable, canary_workload = (REPLICA_SETS, f"{name}-hash-v1"), (ROLLOUTS, name)
    controller = None

    async def install(self):
        self.api.create(argo.recorded("rolled back", f"VirtualService/{self.name}", self.namespace))

    def deploy(self, version):
        if self.controller is None:
            self.version, self.controller = (
                version,
                argo.ArgoRollouts(self.run.loop, self.api, self.namespace, self.never_ready),
            )
            self.controller.install()
        else:
            super().deploy(version)

    def served_version(self):
        return self.controller.served_version() if self.controller is not None else None

    def notice_change(self):
        if self.controller is not None:
            self.controller.notice_change()

    def has_failed(self):
        return self.read(ROLLOUTS).get("status", {}).get("phase") == "Degraded"


class WithPipeline(Application):
    """It has an opt-in rule. The pipeline sets the weight when the pods are ready."""

    name, has_controller = discovered_canary.NAME, False
    stable, canary_workload = (DEPLOYMENTS, f"{name}-stable"), (DEPLOYMENTS, f"{name}-canary")

    async def install(self):
        annotations = builders.pullback_annotations(stage_driver="true") if self.is_staged else {}
        route = discovered_canary.routes(self.namespace, 0, annotations=annotations)
        route["spec"]["http"][-1]["timeout"] = "7s"
        for track in ("stable", "canary"):
            workload = discovered_canary.workload(self.namespace, track, "v1")
            del workload["spec"]["template"]["metadata"]["labels"]["version"]
            workload["spec"]["template"]["spec"]["containers"][0]["image"] = f"{self.name}:v1"
            self.api.create(workload)
        self.api.create(discovered_canary.destination_rule(self.namespace))
        self.api.create(route)

    def deploy(self, version, weight_after=8):
        super().deploy(version)
        self.api.patch(*self.canary_workload, self.namespace, {"spec": {"replicas": 2}}, manager="pipeline")
        if not self.is_staged:
            self.run.loop.call_later(weight_after, self.set_weight, 25, "pipeline")

    def deploy_with_weight(self, version):
        self.deploy(version, weight_after=0.1)

    async def raise_weight_later(self):
        await self.run.calm.wait()
        await asyncio.sleep(2 * self.run.SETTLE_SECONDS)
        if not self.is_staged:
            self.set_weight(25, "pipeline")


class WithStageDriver(WithPipeline):
    is_staged = True


KINDS = (WithFlagger, WithArgoRollouts, WithPipeline, WithStageDriver)
