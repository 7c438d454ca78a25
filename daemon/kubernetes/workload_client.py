"""Parses Deployments, scales workloads, pauses their autoscalers, and redirects their Services.

The supported autoscalers are ``HorizontalPodAutoscaler`` and KEDA's ``ScaledObject``.
"""

import contextlib
import datetime
import hashlib
import json
from collections.abc import Mapping
from typing import Any

from daemon.compat import stored
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.object_parser import object_parser
from daemon.model import annotations as model_annotations
from daemon.model import errors, formats, json_reader
from daemon.model.canary import CanaryRef, Revert, Workload
from daemon.model.resources import DEPLOYMENTS, HORIZONTAL_POD_AUTOSCALERS, SCALED_OBJECTS, SERVICES, Resource
from daemon.model.rollback_status import PausedAutoscaler
from daemon.model.route import PatchOperation
from daemon.ownership import Actor
from daemon.routing.kind import mapping

# -- Deployments. Only the required fields stay in memory, because a cluster can have thousands


REVISION_NUMBER = "deployment.kubernetes.io/revision"
"""Written by the Deployment controller. ``kubectl rollout undo --to-revision`` takes this number."""
REVERTED = "pullback.dev/reverted"
"""JSON of ``Revert``, written together with the pod template."""

_MAX_TEXT_LENGTH = 253


@object_parser("Deployment")
def read_deployment(document: Mapping[str, Any]) -> Workload:
    metadata = document["metadata"]
    spec = document.get("spec") or {}
    status = document.get("status") or {}
    template = spec.get("template") or {}
    pod_spec = template.get("spec") or {}
    replicas, hash_ = spec.get("replicas"), template_hash(template)
    return Workload(
        namespace=metadata.get("namespace", ""),
        name=metadata["name"],
        labels=dict((template.get("metadata") or {}).get("labels") or {}),
        images=_read_images(pod_spec, "containers"),
        replicas=1 if replicas is None else int(replicas),
        ready_replicas=int(status.get("readyReplicas") or 0),
        generation=int(metadata.get("generation") or 0),
        template_hash=hash_,
        resource_version=str(metadata.get("resourceVersion", "")),
        revision_number=str((metadata.get("annotations") or {}).get(REVISION_NUMBER) or ""),
        has_status=bool(status.get("observedGeneration")),
        template_changed_at=template_changed_at(metadata),
        init_images=_read_images(pod_spec, "initContainers"),
        pending_rollout=describe_pending_rollout(document),
        revert=_read_revert(metadata, hash_),
    )


def template_hash(template: Mapping[str, Any]) -> str:
    """A hash that identifies a pod template."""
    text = json.dumps(template, sort_keys=True, separators=(",", ":"))
    return hashlib.sha256(text.encode()).hexdigest()[:16]


def template_changed_at(metadata: Mapping[str, Any]) -> datetime.datetime | None:
    """The last write of a field manager that owns a part of the pod template, else the creation of the object."""
    times = [
        formats.parse_time(entry.get("time"))
        for entry in metadata.get("managedFields") or ()
        if not entry.get("subresource") and "f:template" in ((entry.get("fieldsV1") or {}).get("f:spec") or {})
    ]
    return max((time for time in times if time), default=formats.parse_time(metadata.get("creationTimestamp")))


def describe_pending_rollout(document: Mapping[str, Any]) -> str:
    """What is missing until all pods run the current template, as in ``kubectl rollout status``.

    Empty if the rollout is complete.
    """
    spec, status = document.get("spec") or {}, document.get("status") or {}
    desired = 1 if spec.get("replicas") is None else int(spec["replicas"])
    observed = str(status.get("observedGeneration") or "0")  # a string in a Rollout
    if not observed.isdigit() or int(observed) < int(document["metadata"].get("generation") or 0):
        return "its controller has not observed the new template yet"
    updated, total = int(status.get("updatedReplicas") or 0), int(status.get("replicas") or 0)
    if updated < desired:
        return f"{updated} of {desired} pods run the new template"
    if total > updated:
        return f"{total - updated} pods of the previous version still run"
    available = int(status.get("availableReplicas") or 0)
    return f"{available} of {updated} pods are available" if available < updated else ""


def write_revert(revert: Revert) -> str:
    """The value of the annotation ``REVERTED``."""
    return json.dumps({
        "templateHash": revert.template_hash,
        "replacedTemplateHash": revert.replaced_template_hash,
        "revision": revert.revision,
        "by": revert.by,
        "at": formats.format_time(revert.at),
    })  # fmt: skip


def _read_revert(metadata: Mapping[str, Any], current_template_hash: str) -> Revert | None:
    """None without a valid annotation, and for an annotation about an earlier template."""
    value = (metadata.get("annotations") or {}).get(REVERTED)
    if not value:
        return None
    try:
        fields = json.loads(value)
    except (TypeError, ValueError, RecursionError):
        return None
    at = formats.parse_time(fields.get("at")) if isinstance(fields, dict) else None
    if at is None or fields.get("templateHash") != current_template_hash:
        return None
    replaced_hash, revision, by = (
        str(fields.get(name) or "")[:_MAX_TEXT_LENGTH] for name in ("replacedTemplateHash", "revision", "by")
    )
    return Revert(current_template_hash, replaced_hash, revision, " ".join(by.split()), at)


def _read_images(pod_spec: Mapping[str, Any], field: str) -> tuple[str, ...]:
    return tuple(str(container.get("image") or "") for container in pod_spec.get(field) or ())


# -- replicas and autoscalers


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

    async def scale(self, canary: CanaryRef, workload: Workload, replicas: int) -> None:
        body = {"metadata": {"resourceVersion": workload.resource_version}, "spec": {"replicas": replicas}}
        await self._client.merge(
            Actor(canary.namespace), DEPLOYMENTS, workload.namespace, workload.name, body, subresource="scale"
        )

    async def list_autoscalers(self, workload: Workload) -> tuple[PausedAutoscaler, ...]:
        autoscalers = []
        for document in await self._list_autoscalers_of(workload, HORIZONTAL_POD_AUTOSCALERS):
            behavior = mapping(document.get("spec")).get("behavior")
            if mapping(mapping(behavior).get("scaleUp")).get("selectPolicy") != "Disabled":
                autoscalers.append(_to_autoscaler(HORIZONTAL_POD_AUTOSCALERS, document, json.dumps(behavior)))
        for document in await self._list_autoscalers_of(workload, SCALED_OBJECTS):
            annotations = _read_annotations(document)
            if KEDA_PAUSED_REPLICAS not in annotations and annotations.get(KEDA_PAUSED, "").lower() != "true":
                autoscalers.append(_to_autoscaler(SCALED_OBJECTS, document, "null"))
        return tuple(autoscalers)

    async def list_paused_autoscalers(self, workload: Workload) -> tuple[PausedAutoscaler, ...]:
        autoscalers = []
        for resource in (HORIZONTAL_POD_AUTOSCALERS, SCALED_OBJECTS):
            for document in await self._list_autoscalers_of(workload, resource):
                original = stored.read_annotation(_read_annotations(document), ORIGINAL_VALUE)
                if original is not None:
                    autoscalers.append(_to_autoscaler(resource, document, original))
        return tuple(autoscalers)

    async def pause_autoscaler(self, canary: CanaryRef, autoscaler: PausedAutoscaler) -> None:
        annotations = stored.write_annotation(ORIGINAL_VALUE, autoscaler.original)
        body: dict[str, Any] = {"metadata": {"annotations": annotations}}
        if autoscaler.kind == HORIZONTAL_POD_AUTOSCALERS.kind:
            # By default an autoscaler ignores a workload with 0 replicas, but not with the feature HPAScaleToZero.
            body["spec"] = {"behavior": {"scaleUp": {"selectPolicy": "Disabled"}}}
        else:
            annotations[KEDA_PAUSED_REPLICAS] = "0"
        resource, actor = _find_resource(autoscaler), Actor(canary.namespace)
        with contextlib.suppress(errors.NotFound):
            await self._client.merge(actor, resource, autoscaler.namespace, autoscaler.name, body)

    async def restore_autoscaler(self, canary: CanaryRef, autoscaler: PausedAutoscaler) -> None:
        """Restores the value in the autoscaler's annotation. Without the annotation there is nothing to restore."""
        resource, namespace, name = _find_resource(autoscaler), autoscaler.namespace, autoscaler.name
        with contextlib.suppress(errors.NotFound):
            documents, _ = await self._client.list(resource, namespace, fields=f"metadata.name={name}")
            annotations = _read_annotations(documents[0]) if documents else {}
            original = stored.read_annotation(annotations, ORIGINAL_VALUE)
            if original is None:
                return
            annotation = model_annotations.json_pointer(stored.annotation_key(annotations, ORIGINAL_VALUE))
            operations = [PatchOperation("test", annotation, original), PatchOperation("remove", annotation)]
            if resource is HORIZONTAL_POD_AUTOSCALERS:
                # A merge patch would keep the default values that the API server has added.
                operations += _set_or_remove("/spec/behavior", _decode(original))
            else:
                operations += _set_or_remove(model_annotations.json_pointer(KEDA_PAUSED_REPLICAS), None)
            actor = Actor(canary.namespace)
            document = await self._client.patch(actor, resource, namespace, name, operations)
            # The status of an autoscaler changes often, and the daemon has no permission to get one. If this fails, the
            # daemon stays the owner of the fields.
            with contextlib.suppress(errors.Conflict, errors.Rejected):
                await self._client.release_fields(actor, resource, namespace, name, document=document)

    async def _list_autoscalers_of(self, workload: Workload, resource: Resource) -> list[dict[str, Any]]:
        try:
            documents, _ = await self._client.list(resource, workload.namespace)
        except errors.NotFound:
            return []  # the kind is not installed
        return [document for document in documents if is_autoscaler_of(document, workload)]


def is_autoscaler_of(document: Mapping[str, Any], workload: Workload) -> bool:
    """Whether a ``HorizontalPodAutoscaler`` or ``ScaledObject`` scales this Deployment."""
    target = mapping(mapping(document.get("spec")).get("scaleTargetRef"))
    return bool(target.get("name") == workload.name and target.get("kind", "Deployment") == "Deployment")


def _to_autoscaler(resource: Resource, document: Mapping[str, Any], original: str) -> PausedAutoscaler:
    metadata = document["metadata"]
    return PausedAutoscaler(resource.kind, metadata["namespace"], metadata["name"], original)


def _read_annotations(document: Mapping[str, Any]) -> Mapping[str, str]:
    return document["metadata"].get("annotations") or {}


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


# -- the fallback for a canary whose route cannot be written

ORIGINAL_SELECTOR = "pullback.dev/original-selector"
"""JSON of the selector before the redirect, written together with the new selector. It is on the Service, so that the
selector can be restored even if the ``Rollback`` is deleted."""


class KubernetesFallbackClient:
    """Implements ``protocols.FallbackClient``."""

    def __init__(self, client: KubernetesClient) -> None:
        self._client = client
        self._workloads = KubernetesWorkloadClient(client)

    async def redirect_service(self, canary: CanaryRef, namespace: str, service: str, stable: str) -> None:
        canary_service = await self._client.get(SERVICES, namespace, service)
        stable_service = await self._client.get(SERVICES, namespace, stable)
        selector, stable_selector = _read_selector(canary_service), _read_selector(stable_service)
        if selector == stable_selector:
            return
        difference = _describe_difference(canary_service, stable_service)
        if difference:
            raise errors.Rejected(f"Service {namespace}/{service} cannot be redirected to {stable}: {difference}")
        # An existing annotation stays: after a repeated redirect the current selector may not be the original one.
        original = _read_annotation(canary_service) or json.dumps(selector, sort_keys=True)
        await self._write(canary, canary_service, stable_selector, original)

    async def restore_service(self, canary: CanaryRef, namespace: str, service: str) -> None:
        try:
            document = await self._client.get(SERVICES, namespace, service)
        except errors.NotFound:
            return
        annotation = _read_annotation(document)
        if not annotation:
            return
        try:
            original = json_reader.loads(annotation)
        except ValueError:
            original = None
        if isinstance(original, dict) and original:
            await self._write(canary, document, original, None)
            await self._client.release_fields(Actor(canary.namespace), SERVICES, namespace, service)

    async def scale_down(self, canary: CanaryRef, workload: Workload) -> None:
        await self._workloads.scale(canary, workload, 0)

    async def _write(
        self, canary: CanaryRef, service: Mapping[str, Any], selector: Mapping[str, Any], annotation: str | None
    ) -> None:
        metadata = service["metadata"]
        # A merge patch keeps the labels that it does not name, so the old ones are set to null.
        changes = {**dict.fromkeys(_read_selector(service)), **selector}
        body = {
            "metadata": {
                "resourceVersion": metadata.get("resourceVersion"),
                "annotations": stored.write_annotation(ORIGINAL_SELECTOR, annotation),
            },
            "spec": {"selector": changes},
        }  # fmt: skip
        namespace = metadata.get("namespace", "")
        await self._client.merge(Actor(canary.namespace), SERVICES, namespace, metadata["name"], body)


def _read_selector(service: Mapping[str, Any]) -> dict[str, Any]:
    selector = (service.get("spec") or {}).get("selector")
    return dict(selector) if isinstance(selector, Mapping) else {}


def _read_annotation(service: Mapping[str, Any]) -> str:
    return str(stored.read_annotation(_read_annotations(service), ORIGINAL_SELECTOR) or "")


def _describe_difference(canary_service: Mapping[str, Any], stable_service: Mapping[str, Any]) -> str:
    """Why requests would fail after a redirect. Empty if they would not."""
    canary_spec, stable_spec = canary_service.get("spec") or {}, stable_service.get("spec") or {}
    for spec, name in ((canary_spec, "the canary's Service"), (stable_spec, "the stable Service")):
        if spec.get("type") == "ExternalName" or not spec.get("selector"):
            return f"{name} selects no pods"
    canary_ports, stable_ports = _read_ports(canary_spec), _read_ports(stable_spec)
    return f"ports {canary_ports}, expected {stable_ports}" if canary_ports != stable_ports else ""


def _read_ports(spec: Mapping[str, Any]) -> list[tuple[Any, ...]]:
    ports = (port for port in spec.get("ports") or () if isinstance(port, Mapping))
    return sorted(
        (
            port.get("port"), str(port.get("targetPort") or port.get("port")), port.get("protocol") or "TCP",
            port.get("name"),
        )
        for port in ports
    )  # fmt: skip
