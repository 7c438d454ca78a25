"""Reads the ReplicaSets of a Rollout from the API server, and scales the ReplicaSet of an aborted revision."""

from daemon.kubernetes.argo_rollouts.rollout import POD_HASH, read_replica_set
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.workloads import deployments
from daemon.model.canary import Canary, Workload
from daemon.model.resources import REPLICA_SETS
from daemon.traffic.ownership import Actor


class KubernetesReplicaSets:
    """Implements ``pod_removal.ReplicaSets``."""

    def __init__(self, client: KubernetesClient) -> None:
        self._client = client

    async def read(self, canary: Canary) -> dict[str, Workload]:
        labels = f"{POD_HASH} in ({canary.revision},{canary.promoted_revision})"
        documents, _ = await self._client.list(REPLICA_SETS, canary.ref.namespace, labels=labels)
        return {
            parsed.revision: deployments.read_deployment(document)
            for document in documents
            if (parsed := read_replica_set(document)) is not None and parsed.rollout == canary.ref
        }

    async def scale(self, canary: Canary, pods: Workload, replicas: int) -> None:
        body = {"metadata": {"resourceVersion": pods.resource_version}, "spec": {"replicas": replicas}}
        actor = Actor(canary.ref.namespace)
        await self._client.merge(
            actor, resource=REPLICA_SETS, namespace=pods.namespace, name=pods.name, body=body, subresource="scale"
        )
