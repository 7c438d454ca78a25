"""Writes earlier pod templates, and lets the controller promote them without an analysis."""

import datetime
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from daemon.kubernetes import deployments
from daemon.kubernetes.adapter import ControllerAdapter, release_own_fields
from daemon.kubernetes.adapters import ADAPTERS
from daemon.kubernetes.client import KubernetesClient
from daemon.model import annotations as model_annotations
from daemon.model import errors
from daemon.model.canary import Canary, CanaryRef, Revert
from daemon.model.resources import DEPLOYMENTS, Resource
from daemon.model.revision import PodTemplate, RevertState
from daemon.model.route import PatchOperation
from daemon.ownership import Actor


class KubernetesRevertClient:
    """Implements ``protocols.RevertClient``."""

    def __init__(self, client: KubernetesClient, find_actor: Callable[[Canary], Actor]) -> None:
        """``find_actor`` returns the actor for which objects of a canary are written."""
        self._client = client
        self._find_actor = find_actor

    # Reading

    async def read(self, canary: Canary) -> RevertState:
        return await self._adapter(canary).read_revert_state(canary)

    async def read_history(self, canary: Canary) -> tuple[tuple[PodTemplate, ...], tuple[PodTemplate, ...]]:
        return await self._adapter(canary).read_history(canary)

    def _adapter(self, canary: Canary) -> ControllerAdapter:
        return ADAPTERS[canary.controller](self._client, self._find_actor(canary))

    # Pod templates

    async def write_template(self, canary: Canary, state: RevertState, template: PodTemplate, revert: Revert) -> None:
        resource, document = await self._adapter(canary).read_workload(canary)
        current, metadata = document["spec"]["template"], document["metadata"]
        if deployments.template_hash(current) != state.workload.template_hash:
            raise errors.Conflict(f"the pod template of {state.workload.name} has changed")
        value = deployments.write_revert(revert)
        annotate = PatchOperation("add", model_annotations.json_pointer(deployments.REVERTED), value)
        if not metadata.get("annotations"):
            annotate = PatchOperation("add", "/metadata/annotations", {deployments.REVERTED: value})
        operations = (*_replace_template(current, template.document), annotate)
        await self._patch(canary, resource, metadata["namespace"], metadata["name"], operations)

    async def restore_stable(self, canary: Canary, images: tuple[str, ...]) -> None:
        """Writes the earlier pod template with these images to Flagger's primary, after a failed promotion."""
        namespace, name = canary.workload_namespace, canary.stable_workload
        document = await self._client.get(DEPLOYMENTS, namespace, name)
        if deployments.read_deployment(document).all_images == images:
            return
        _, stable_history = await self.read_history(canary)
        matching = [template for template in stable_history if template.images == images]
        if not matching:
            raise errors.Rejected(f"{name} has no earlier version with {', '.join(images)}")
        operations = _replace_template(document["spec"]["template"], matching[-1].document)
        await self._patch(canary, DEPLOYMENTS, namespace, name, operations)

    async def promote_to_stable(self, canary: Canary, expected_template_hash: str) -> None:
        """Writes the canary's pod template to the stable Deployment, which also gets at least as many replicas.

        It is for canaries without a controller. Raises Conflict if the stable Deployment has another pod template than
        expected.
        """
        namespace, name = canary.workload_namespace, canary.stable_workload
        source = await self._client.get(DEPLOYMENTS, namespace, canary.workload)
        _, stable = await self._adapter(canary).read_workload(canary)
        current = stable["spec"]["template"]
        if deployments.template_hash(current) != expected_template_hash:
            raise errors.Conflict(f"the pod template of {name} has changed")
        operations = _replace_template(current, build_stable_template(current, source["spec"]["template"]))
        replicas = source["spec"].get("replicas", 1)
        if stable["spec"].get("replicas", 1) < replicas:
            operations.append(PatchOperation("add", "/spec/replicas", replicas))
        await self._patch(canary, DEPLOYMENTS, namespace, name, operations)

    async def _patch(
        self, canary: Canary, resource: Resource, namespace: str, name: str, operations: Sequence[PatchOperation]
    ) -> None:
        """Patches an object, then gives up the ownership of its fields: the next deployment changes them again."""
        document = await self._client.patch(self._find_actor(canary), resource, namespace, name, operations)
        await release_own_fields(self._client, self._find_actor(canary), resource, CanaryRef(namespace, name), document)

    # Analysis

    async def skip_analysis(self, canary: Canary, template_hash: str, now: datetime.datetime) -> Canary:
        return await self._adapter(canary).skip_analysis(canary, template_hash, now)

    async def restore_analysis(self, canary: Canary) -> Canary:
        return await self._adapter(canary).restore_analysis(canary)


def build_stable_template(stable: Mapping[str, Any], canary: Mapping[str, Any]) -> dict[str, Any]:
    """The canary's pod template for the stable Deployment.

    The labels of the stable pods stay, because Services and DestinationRules select the pods by them.
    """
    stable_metadata, canary_metadata = stable.get("metadata") or {}, canary.get("metadata") or {}
    annotations = {**(stable_metadata.get("annotations") or {}), **(canary_metadata.get("annotations") or {})}
    labels = {**(canary_metadata.get("labels") or {}), **(stable_metadata.get("labels") or {})}
    metadata = {"labels": labels} | ({"annotations": annotations} if annotations else {})
    return {"metadata": metadata, "spec": canary["spec"]}


def _replace_template(current: Mapping[str, Any], new: Mapping[str, Any]) -> list[PatchOperation]:
    return [PatchOperation("test", "/spec/template", current), PatchOperation("replace", "/spec/template", new)]
