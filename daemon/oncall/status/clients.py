"""The pods of both versions as ``kubectl get pods`` shows them, for the dashboard."""

from collections.abc import Mapping
from typing import Any

from daemon.detection.clients.pod_client import select_pods
from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import Canary, Workload
from daemon.model.resources import PODS
from daemon.util.parsing.fields import read_integer, read_list, read_mapping, read_text

_MAX_PODS = 50


async def list_pods(
    client: KubernetesClient, canary: Canary, workloads: tuple[Workload | None, Workload | None]
) -> list[dict[str, Any]]:
    """Lists the pods of both versions. ``workloads`` are those of the canary and of stable. Raises ExternalError."""
    pods = {}
    for role, workload in zip(("canary", "stable"), workloads, strict=True):
        if selector := select_pods(canary, workload, stable=role == "stable"):
            found, _ = await client.list(PODS, canary.workload_namespace, labels=selector, limit=_MAX_PODS)
            for pod in map(_describe, found[:_MAX_PODS]):
                # The labels of stable can be a part of the canary's. Between releases, a Rollout has only stable pods.
                if pod["name"] not in pods or canary.revision == canary.promoted_revision:
                    pods[pod["name"]] = pod | {"role": role}
    return sorted(pods.values(), key=lambda one: (one["role"], one["ready"], one["name"]))


def _describe(pod: Mapping[str, Any]) -> dict[str, Any]:
    metadata = read_mapping(pod, "metadata")
    status = read_mapping(pod, "status")
    containers = [*read_list(status, "initContainerStatuses"), *read_list(status, "containerStatuses")]
    waiting = (read_text(read_mapping(one, "state").get("waiting"), "reason") for one in containers)
    conditions = {read_text(one, "type"): read_text(one, "status") for one in read_list(status, "conditions")}
    state = next(filter(None, waiting), read_text(status, "phase"))
    return {
        "name": read_text(metadata, "name"),
        "state": "Terminating" if metadata.get("deletionTimestamp") else state,
        "ready": conditions.get("Ready") == "True",
        "restarts": sum(read_integer(one, "restartCount") for one in containers),
        "created": read_text(metadata, "creationTimestamp"),
    }
