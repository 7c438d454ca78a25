"""A Rollout in virtual time, whose status a test writes. Pods with the setting ``bad`` fail."""

import asyncio

from tests.support.cluster import argo_rollout_setup as argo
from tests.support.cluster.canary_setup import ROUTES
from tests.support.cluster.incident_setup import NAMESPACE
from tests.support.servers.request_pods import PODS, add_pod

REPLICA_SETS = "/apis/apps/v1/namespaces/{}/replicasets"
HASH = "rollouts-pod-template-hash"
FIRST, GOOD, BAD = "5cdfc66d4d", argo.OLD, argo.NEW


class Rollout:
    """Writes what Argo Rollouts writes. Each pod has the setting with which it has started."""

    def __init__(self, incident, setup, spare_pods):
        self.incident, self.setup, self._spare_pods = incident, setup, list(spare_pods)
        self.pods, self.weight, self._number, self._stable, self._setting = {}, 0, 0, FIRST, ""
        self.image = "summit:v1"

    async def create(self):
        document = argo.rollout(NAMESPACE, argo.BY_SERVICES)
        document["spec"] |= {"replicas": 2, "template": _build_template(FIRST, self.image)}
        await self.setup.create(ROUTES, argo.virtual_service(NAMESPACE, 0))
        self._uid = (await self.setup.create(argo.ROLLOUTS, document))["metadata"]["uid"]
        await self.release(FIRST, "first", at_once=True)

    async def commit(self, revision, setting):
        self._setting, self._number = setting, self._number + 1
        self.incident.write_setting(setting)
        annotations = {"rollout.argoproj.io/revision": str(self._number)}
        change = {"metadata": {"annotations": annotations}, "spec": {"template": _build_template(revision, self.image)}}
        await self.setup.merge(argo.ROLLOUTS, argo.NAME, change, manager="helm")

    async def release(self, revision, setting, *, at_once=False):
        await self.commit(revision, setting)
        template = _build_template(revision, self.image)
        template["metadata"]["labels"][HASH] = revision
        labels, status = template["metadata"]["labels"], {"replicas": 2, "readyReplicas": 2, "availableReplicas": 2}
        owner = {"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", "name": argo.NAME, "uid": self._uid}
        name = f"{argo.NAME}-{revision}"
        metadata = {"name": name, "labels": labels, "ownerReferences": [owner | {"controller": True}]}
        metadata["annotations"] = {"rollout.argoproj.io/revision": str(self._number)}
        spec = {"replicas": 2, "selector": {"matchLabels": labels}, "template": template}
        await self.setup.create(REPLICA_SETS, {"metadata": metadata, "spec": spec})
        await self.setup.merge(REPLICA_SETS, f"{name}/status", {"status": status})
        for number in range(2):
            await self.start_pod(f"{revision}-{number}", revision)
        await self.enter("Healthy" if at_once else "Paused", revision, 0 if at_once else 20)

    async def enter(self, phase, revision, weight=0):
        self._stable, self.weight = revision if phase == "Healthy" else self._stable, weight
        await self.setup.merge(ROUTES, argo.NAME, {"spec": argo.virtual_service(NAMESPACE, weight)["spec"]})
        known = (await self.setup.get(argo.ROLLOUTS, argo.NAME)).get("status", {})
        status = argo.status(phase, revision=revision, updated=0 if phase == "Degraded" else 2, stableRS=self._stable)
        completed = {"type": "Completed", "status": str(phase == "Healthy"), "reason": "RolloutCompleted"}
        times = dict.fromkeys(("lastTransitionTime", "lastUpdateTime"), f"{self.incident.loop.now():%FT%TZ}")
        status |= {"canary": None, "conditions": [completed | times | {"message": "RolloutCompleted"}]}
        await self.setup.merge(argo.ROLLOUTS, f"{argo.NAME}/status", {"status": dict.fromkeys(known) | status})
        for name, (_, own, _) in list(self.pods.items()):
            if phase != "Paused" and own != self._stable:
                await self.delete_pod(name)

    async def start_pod(self, name, revision):
        self.pods[name] = self._spare_pods.pop(), revision, self._setting
        await add_pod(self.setup, name, {"app": argo.NAME, HASH: revision}, self.pods[name][0])
        state = {"running": {"startedAt": f"{self.incident.loop.now():%FT%TZ}"}}
        container = {"name": "app", "ready": True, "restartCount": 0, "image": "", "imageID": "", "state": state}
        await self.setup.merge(PODS, f"{name}/status", {"status": {"containerStatuses": [container]}})

    async def delete_pod(self, name):
        del self.pods[name]
        await self.setup.delete(PODS, name)

    async def replace_stable_pod(self, name, successor):
        """The status of its ReplicaSet has one ready pod less meanwhile."""
        status = f"{argo.NAME}-{self._stable}/status"
        await self.delete_pod(name)
        await self.setup.merge(REPLICA_SETS, status, {"status": {"readyReplicas": 1, "availableReplicas": 1}})
        await asyncio.sleep(3)
        await self.start_pod(successor, self._stable)
        await self.setup.merge(REPLICA_SETS, status, {"status": {"readyReplicas": 2, "availableReplicas": 2}})

    async def serve(self):
        while True:
            await asyncio.sleep(0.5)
            for pod, revision, setting in self.pods.values():
                percent = 100 - self.weight if revision == self._stable else self.weight
                pod.serve(percent / 10, 0.6 * (setting == "bad"))


def _build_template(revision, image):
    container = {"name": "app", "image": image, "envFrom": [{"configMapRef": {"name": "settings"}}]}
    metadata = {"labels": {"app": argo.NAME}, "annotations": {"checksum/config": revision}}
    return {"metadata": metadata, "spec": {"containers": [container]}}
