"""Scales workloads, and pauses their autoscalers: ``HorizontalPodAutoscaler`` and KEDA's ``ScaledObject``."""

import contextlib
import json
from collections.abc import Mapping
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.workloads import deployments
from daemon.kubernetes.workloads.shared_lists import SharedLists
from daemon.migrations.annotations import annotation_key, read_annotation, write_annotation
from daemon.model.annotations import json_pointer
from daemon.model.canary import CanaryRef, Workload
from daemon.model.resources import FIELD_MANAGER, HORIZONTAL_POD_AUTOSCALERS, REPLICA_SETS, SCALED_OBJECTS, Resource
from daemon.model.rollback_status import PausedAutoscaler
from daemon.model.route import PatchOperation
from daemon.traffic.ownership import Actor
from daemon.traffic.routing.kind import read_metadata
from daemon.util import errors
from daemon.util.parsing import json_reader
from daemon.util.parsing.lenient import mapping

KEDA_PAUSED_REPLICAS = "autoscaling.keda.sh/paused-replicas"
"""KEDA keeps this number of replicas and ignores all triggers."""
KEDA_PAUSED = "autoscaling.keda.sh/paused"
ORIGINAL_VALUE = "pullback.dev/paused-autoscaler"
"""JSON of the value to restore, written together with the pause. It is on the autoscaler, so that the value can be
restored even if the ``Rollback`` is deleted."""


class KubernetesWorkloadClient:
    """Implements ``protocols.WorkloadClient``."""

    def __init__(self, client: KubernetesClient) -> None:
        self._client = client
        self._lists = SharedLists(client)

    async def scale(self, canary: CanaryRef, workload: Workload, replicas: int) -> None:
        await deployments.scale(self._client, canary, workload, replicas)

    async def empty_replica_set(self, canary: CanaryRef, pods: Workload) -> None:
        body = {"metadata": {"resourceVersion": pods.resource_version}, "spec": {"replicas": 0}}
        actor = Actor(canary.namespace)
        await self._client.merge(actor, REPLICA_SETS, pods.namespace, pods.name, body, subresource="scale")

    async def list_autoscalers(self, workload: Workload) -> tuple[PausedAutoscaler, ...]:
        """Includes those whose pause was interrupted before Pullback gave up the ownership of its fields."""
        autoscalers = []
        for resource in (HORIZONTAL_POD_AUTOSCALERS, SCALED_OBJECTS):
            for document in await self._list_autoscalers_of(workload, resource):
                original = read_annotation(_read_annotations(document), ORIGINAL_VALUE)
                if not _is_paused(resource, document):
                    autoscalers.append(_to_autoscaler(resource, document, json.dumps(_read_behavior(document))))
                elif original is not None and _find_managers(document, "f:metadata") > {FIELD_MANAGER}:
                    autoscalers.append(_to_autoscaler(resource, document, original))
        return tuple(autoscalers)

    async def list_paused_autoscalers(self, workload: Workload) -> tuple[PausedAutoscaler, ...]:
        autoscalers = []
        for resource in (HORIZONTAL_POD_AUTOSCALERS, SCALED_OBJECTS):
            for document in await self._list_autoscalers_of(workload, resource):
                original = read_annotation(_read_annotations(document), ORIGINAL_VALUE)
                if original is not None:
                    autoscalers.append(_to_autoscaler(resource, document, original))
        return tuple(autoscalers)

    async def pause_autoscaler(self, canary: CanaryRef, autoscaler: PausedAutoscaler) -> None:
        annotations = write_annotation(ORIGINAL_VALUE, autoscaler.original)
        body: dict[str, Any] = {"metadata": {"annotations": annotations}}
        if autoscaler.kind == HORIZONTAL_POD_AUTOSCALERS.kind:
            # By default an autoscaler ignores a workload with 0 replicas, but not with the feature HPAScaleToZero.
            body["spec"] = {"behavior": {"scaleUp": {"selectPolicy": "Disabled"}}}
        else:
            annotations[KEDA_PAUSED_REPLICAS] = "0"
        resource, actor = _find_resource(autoscaler), Actor(canary.namespace)
        with contextlib.suppress(errors.NotFound):
            namespace, name = autoscaler.namespace, autoscaler.name
            document = await self._client.merge(actor, resource, namespace, name, body)
            # Otherwise the deployment of the fix would fail with a conflict.
            await self._client.release_fields(actor, resource, namespace, name, document=document)

    async def restore_autoscaler(self, canary: CanaryRef, autoscaler: PausedAutoscaler) -> None:
        """Undoes the pause, and keeps what others have changed since. Without the annotation, there is no pause."""
        resource, namespace, name = _find_resource(autoscaler), autoscaler.namespace, autoscaler.name
        with contextlib.suppress(errors.NotFound):
            documents, _ = await self._client.list(resource, namespace, fields=f"metadata.name={name}")
            annotations = _read_annotations(documents[0]) if documents else {}
            original = read_annotation(annotations, ORIGINAL_VALUE)
            if original is None:
                return
            annotation = json_pointer(annotation_key(annotations, ORIGINAL_VALUE))
            operations = [PatchOperation("test", annotation, original), PatchOperation("remove", annotation)]
            if resource is HORIZONTAL_POD_AUTOSCALERS:
                operations += _plan_resume(documents[0], mapping(_decode(original)))
            elif annotations.get(KEDA_PAUSED_REPLICAS) == "0":
                operations += _set_or_remove(json_pointer(KEDA_PAUSED_REPLICAS), None)
            actor = Actor(canary.namespace)
            document = await self._client.patch(actor, resource, namespace, name, operations)
            # The status of an autoscaler changes often, and the daemon has no permission to get one. If this fails, the
            # daemon stays the owner of the fields.
            with contextlib.suppress(errors.Conflict, errors.Rejected):
                await self._client.release_fields(actor, resource, namespace, name, document=document)

    async def _list_autoscalers_of(self, workload: Workload, resource: Resource) -> list[Mapping[str, Any]]:
        documents = await self._lists.read(resource, workload.namespace)
        return [document for document in documents if is_autoscaler_of(document, workload)]


def is_autoscaler_of(document: Mapping[str, Any], workload: Workload) -> bool:
    """Whether a ``HorizontalPodAutoscaler`` or ``ScaledObject`` scales this Deployment."""
    target = mapping(mapping(document.get("spec")).get("scaleTargetRef"))
    return bool(target.get("name") == workload.name and target.get("kind", "Deployment") == "Deployment")


def _read_behavior(document: Mapping[str, Any]) -> Any:
    return mapping(document.get("spec")).get("behavior")


def _is_paused(resource: Resource, document: Mapping[str, Any]) -> bool:
    if resource is HORIZONTAL_POD_AUTOSCALERS:
        return mapping(mapping(_read_behavior(document)).get("scaleUp")).get("selectPolicy") == "Disabled"
    annotations = _read_annotations(document)
    return KEDA_PAUSED_REPLICAS in annotations or annotations.get(KEDA_PAUSED, "").lower() == "true"


def _find_managers(document: Mapping[str, Any], field: str) -> set[str]:
    return set(read_metadata("", document, managed_field=field)["writers"])


def _plan_resume(document: Mapping[str, Any], original: Mapping[str, Any]) -> list[PatchOperation]:
    """Restores ``selectPolicy`` of a ``HorizontalPodAutoscaler``. ``original`` is its behavior before the pause."""
    if not _is_paused(HORIZONTAL_POD_AUTOSCALERS, document):
        return []
    unchanged = PatchOperation("test", "/spec/behavior", _read_behavior(document))
    if not original and _find_managers(document, "f:spec/f:behavior") <= {FIELD_MANAGER}:
        # The rest of the behavior consists of the defaults that the API server has added to the pause.
        return [unchanged, PatchOperation("remove", "/spec/behavior")]
    policy = mapping(original.get("scaleUp")).get("selectPolicy")
    return [unchanged, *_set_or_remove("/spec/behavior/scaleUp/selectPolicy", policy)]


def _to_autoscaler(resource: Resource, document: Mapping[str, Any], original: str) -> PausedAutoscaler:
    metadata = document["metadata"]
    return PausedAutoscaler(resource.kind, metadata["namespace"], metadata["name"], original)


def _read_annotations(document: Mapping[str, Any]) -> Mapping[str, str]:
    return mapping(document["metadata"].get("annotations"))


def _find_resource(autoscaler: PausedAutoscaler) -> Resource:
    return HORIZONTAL_POD_AUTOSCALERS if autoscaler.kind == HORIZONTAL_POD_AUTOSCALERS.kind else SCALED_OBJECTS


def _decode(original: str) -> Any:
    """None for an invalid value: other people can write the annotation too."""
    try:
        return json_reader.loads(original)
    except ValueError:
        return None


def _set_or_remove(path: str, value: Any) -> list[PatchOperation]:
    """Sets the field, or removes it if ``value`` is empty. It does not matter whether the field exists."""
    if value:
        return [PatchOperation("add", path, value)]
    return [PatchOperation("add", path, ""), PatchOperation("remove", path)]
