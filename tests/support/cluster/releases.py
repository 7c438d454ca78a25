"""Releases of several services in one namespace, under Flagger or Argo Rollouts. The test acts as the controller."""

import json

from tests.support.builders import objects
from tests.support.cluster import argo_rollout_setup as argo
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, ROUTES
from tests.support.cluster.daemon_runner import eventually

REVISIONS = "/apis/pullback.dev/v1alpha1/namespaces/{}/canaryrevisions"
FIX = "5f6d7c8b9d"


class Releases:
    collection = ""

    def __init__(self, setup, daemon):
        self.setup, self.daemon = setup, daemon

    async def is_held(self, name):
        annotations = (await self.setup.get(self.collection, name))["metadata"].get("annotations", {})
        return any(key.startswith("paused-by.") for key in annotations)

    async def list_rolled_back(self):
        return sorted(one["spec"]["canaryRef"]["name"] for one in await self.setup.records())

    async def roll_back(self, name):
        """As the detection does, before a slow rule fires."""
        alert = objects.alert(self.setup.namespace, name, fingerprint="1" * 16, starts_at="2126-01-01T00:00:00Z")
        assert await self.daemon.deliver(alert) == "ROLL_BACK alert-fires"

        async def is_zeroed():
            return any(one.get("status", {}).get("zeroedAt") for one in await self.setup.records())

        await eventually(is_zeroed)
        await self.fail(name)

    async def _set_status(self, name, status, phase):
        """Returns when the daemon shows the phase."""
        await self.setup.merge(self.collection, f"{name}/status", {"status": status})

        async def is_seen():
            series = f'canary="{name}",namespace="{self.setup.namespace}",phase="{phase}"'
            return series in (await self.daemon.get("/metrics"))[1]

        await eventually(is_seen)

    async def _wait_for_record(self, name, weight):
        """The tests give each version of a service another weight."""

        async def is_recorded():
            async with self.setup.http.get(REVISIONS.format(self.setup.namespace)) as response:
                records = [one for one in (await response.json())["items"] if one["metadata"]["name"].startswith(name)]
            steps = (step for one in records for step in one.get("status", {}).get("weights", ()))
            return any(step.get("weight", 0) == weight for step in steps)

        await eventually(is_recorded)


class FlaggerReleases(Releases):
    collection = CANARIES

    async def start(self, name, weight=20, **pod_labels):
        namespace = self.setup.namespace
        deployment = objects.deployment(namespace, name)
        deployment["spec"]["template"]["metadata"]["labels"] = {"app": name, **pod_labels}
        await self.setup.create(DEPLOYMENTS, deployment)
        await self.setup.create(ROUTES, objects.virtual_service(namespace, name, canary_weight=weight))
        await self.setup.create(CANARIES, objects.canary(namespace, name))
        await self._set_status(name, objects.canary_status(weight=weight), "Progressing")
        await self._wait_for_record(name, weight)

    async def deploy_fix(self, name, weight):
        await self.setup.record("Completed")
        pods = objects.deployment("", name, version="v3")["spec"]["template"]["spec"]
        await self.setup.merge(DEPLOYMENTS, name, {"spec": {"template": {"spec": pods}}})
        status = objects.canary_status(revision=FIX, weight=weight, began=objects.ago(seconds=0))
        await self._set_status(name, status, "Progressing")
        await self.setup.set_weight(weight, name)
        await self._wait_for_record(name, weight)

    async def fail(self, name):
        await self._set_status(name, {"phase": "Failed", "canaryWeight": 0}, "Failed")

    async def promote(self, name):
        await self._set_status(name, {"phase": "Promoting"}, "Promoting")
        await self.setup.set_weight(0, name)
        await self._set_status(name, {"phase": "Succeeded", "canaryWeight": 0}, "Succeeded")


class ArgoReleases(Releases):
    collection = argo.ROLLOUTS

    async def start(self, name, weight=20, **pod_labels):
        rollout = _rename(argo.rollout(self.setup.namespace, argo.BY_SERVICES), name)
        rollout["spec"]["template"]["metadata"]["labels"] |= pod_labels
        await self.setup.create(ROUTES, _rename(argo.virtual_service(self.setup.namespace, weight), name))
        await self.setup.create(argo.ROLLOUTS, rollout)
        await self._set_status(name, _rename(argo.status(), name), "Progressing")
        await self._wait_for_record(name, weight)

    async def deploy_fix(self, name, weight):
        await self.setup.record("Completed")
        pods = {"containers": [{"name": "app", "image": "registry.example/summit:v5"}]}
        await self.setup.merge(argo.ROLLOUTS, name, {"spec": {"template": {"spec": pods}}})
        status = _rename(argo.status(revision=FIX), name) | {"abort": None, "abortedAt": None}
        await self._set_status(name, status, "Progressing")
        await self.setup.merge(ROUTES, name, _rename(argo.virtual_service(self.setup.namespace, weight), name))
        await self._wait_for_record(name, weight)

    async def fail(self, name):
        await self._set_status(name, _rename(argo.status("Degraded", updated=0), name), "Failed")

    async def promote(self, name):
        await self.setup.merge(ROUTES, name, _rename(argo.virtual_service(self.setup.namespace, 0), name))
        status = _rename(argo.status("Healthy", updated=4, stableRS=argo.NEW), name)
        await self._set_status(name, status | {"pauseConditions": None, "controllerPause": None}, "Succeeded")


def _rename(document, name):
    return json.loads(json.dumps(document).replace(argo.NAME, name))
