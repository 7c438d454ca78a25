"""Reads the new pods of a release."""

from collections.abc import Sequence

from daemon.cluster.policy.new_pods import NewPods
from daemon.kubernetes import events
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.workloads import deployments
from daemon.model.canary import Workload
from daemon.model.event import Event
from daemon.model.resources import PODS, REPLICA_SETS
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import at, sequence

_MAX_OBJECTS = 200
_TEMPLATE_LABEL = "pod-template-hash"


class KubernetesPodReader:
    """The ``PodReader`` of ``daemon.release.pod_start.task`` that lists pods and Events from the API server."""

    def __init__(self, client: KubernetesClient) -> None:
        self._client = client

    async def list_pods(self, new_pods: NewPods) -> Sequence[Json]:
        selector = new_pods.label_selector
        if new_pods.deployment is not None:
            selector = await self._select_current_template(new_pods.deployment, selector)
        if not selector:
            return ()
        pods, _ = await self._client.list(PODS, new_pods.namespace, labels=selector, limit=_MAX_OBJECTS)
        return list(filter(_is_replica, pods))

    async def list_events(self, kind: str, namespace: str, name: str) -> Sequence[Event]:
        return await events.list_events(self._client, kind, namespace, name)

    async def _select_current_template(self, deployment: Workload, selector: str) -> str:
        """Narrows the selector to the pods of the Deployment's present template, because a fix must not answer for the
        pods that it replaces. Returns an empty text if only those exist."""
        found, _ = await self._client.list(REPLICA_SETS, deployment.namespace, labels=selector, limit=_MAX_OBJECTS)
        for replica_set in found:
            metadata = replica_set["metadata"]
            is_own = any(at(owner, "name") == deployment.name for owner in sequence(metadata.get("ownerReferences")))
            if is_own and at(metadata, "annotations", deployments.REVISION_NUMBER) == deployment.revision_number:
                return f"{selector},{_TEMPLATE_LABEL}={at(metadata, 'labels', _TEMPLATE_LABEL)}"
        return "" if found else selector


def _is_replica(pod: Json) -> bool:
    """Whether the pod belongs to no Job and is not being deleted. Charts often give the pods of their Jobs the labels
    of the Deployment."""
    is_of_job = any(at(owner, "kind") == "Job" for owner in sequence(at(pod, "metadata", "ownerReferences")))
    return not is_of_job and not at(pod, "metadata", "deletionTimestamp")
