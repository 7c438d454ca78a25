"""Writes earlier pod templates, and lets Flagger and Argo Rollouts promote them without an analysis."""

import contextlib
import copy
import dataclasses
import datetime
import shlex
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from daemon.kubernetes import argo_rollouts, flagger, workload_client
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.object_parser import object_parser, parse_readable
from daemon.model import annotations as model_annotations
from daemon.model import errors
from daemon.model.canary import Canary, Controller, Revert, SkippedAnalysis, Workload
from daemon.model.resources import CANARIES, DEPLOYMENT, DEPLOYMENTS, REPLICA_SETS, ROLLOUTS, Resource
from daemon.model.revision import PodTemplate, RevertState
from daemon.model.route import PatchOperation
from daemon.ownership import Actor

_REVISION_ANNOTATIONS = (workload_client.REVISION_NUMBER, "rollout.argoproj.io/revision")
_CONTROLLER_LABELS = frozenset({"pod-template-hash", argo_rollouts.POD_HASH})
"""Labels that a controller adds to the pod template of a ReplicaSet."""
_PROMOTE_FULL: Mapping[str, Any] = {"status": {"promoteFull": True}}
"""The patch that ``kubectl argo rollouts promote --full`` sends to the status subresource."""


class KubernetesRevertClient:
    """Implements ``protocols.RevertClient``."""

    def __init__(self, client: KubernetesClient, find_actor: Callable[[Canary], Actor]) -> None:
        """``find_actor`` returns the actor for which objects of a canary are written."""
        self._client = client
        self._find_actor = find_actor

    # Reading

    async def read(self, canary: Canary) -> RevertState:
        canary, skips_analysis = await self._read_canary(canary)
        document = await self._read_workload(canary)
        # Argo Rollouts reports the progress in its phase. A Deployment that it references has no pods.
        has_own_rollout = canary.controller is not Controller.ARGO
        stable: dict[str, Any] | None = None
        if canary.controller is Controller.FLAGGER:
            stable = await self._client.get(DEPLOYMENTS, canary.workload_namespace, canary.stable_workload)
        return RevertState(
            canary=canary,
            workload=workload_client.read_deployment(document),
            pending_rollout=workload_client.describe_pending_rollout(document) if has_own_rollout else "",
            stable=None if stable is None else workload_client.read_deployment(stable),
            pending_stable_rollout="" if stable is None else workload_client.describe_pending_rollout(stable),
            skips_analysis=skips_analysis,
        )

    async def read_history(self, canary: Canary) -> tuple[tuple[PodTemplate, ...], tuple[PodTemplate, ...]]:
        namespace = canary.workload_namespace
        replica_sets, _ = await self._client.list(REPLICA_SETS, namespace)
        workload = await self._read_workload(canary)
        owner_uids = {str(workload["metadata"].get("uid"))}
        if canary.controller is Controller.ARGO:
            owner_uids.add(canary.uid)  # with a workloadRef, the Rollout owns the ReplicaSets
        history = _read_templates(replica_sets, owner_uids)
        if canary.controller is not Controller.FLAGGER:
            return history, history if canary.controller is Controller.NONE else ()
        stable = await self._client.get(DEPLOYMENTS, namespace, canary.stable_workload)
        return history, _read_templates(replica_sets, {str(stable["metadata"].get("uid"))})

    async def _read_canary(self, canary: Canary) -> tuple[Canary, bool]:
        """The current canary, and whether its controller promotes without an analysis."""
        ref = canary.ref
        if canary.controller is Controller.FLAGGER:
            document = await self._client.get(CANARIES, ref.namespace, ref.name)
            return flagger.read_canary(document), bool(document["spec"].get("skipAnalysis"))
        if canary.controller is Controller.ARGO:
            document = await self._client.get(ROLLOUTS, ref.namespace, ref.name)
            rollout = argo_rollouts.read_rollout(document, lambda _namespace, _name: None)
            if rollout is None:
                raise errors.NotFound(f"Rollout {ref} no longer has a canary strategy")
            current = dataclasses.replace(
                canary, phase=rollout.phase, revision=rollout.revision, promoted_revision=rollout.promoted_revision
            )
            return current, bool((document.get("status") or {}).get("promoteFull"))
        return canary, False

    async def _read_workload(self, canary: Canary) -> dict[str, Any]:
        """The object whose pod template a revert writes. Without a controller this is the stable Deployment."""
        if canary.controller is Controller.ARGO:
            rollout = await self._client.get(ROLLOUTS, canary.ref.namespace, canary.ref.name)
            if (rollout.get("spec") or {}).get("template"):
                return rollout
        elif canary.controller is Controller.FLAGGER and canary.workload_kind != DEPLOYMENT:
            name, namespace = shlex.quote(canary.ref.name), shlex.quote(canary.ref.namespace)
            raise errors.Rejected(
                f"{canary.ref} runs a {canary.workload_kind}, and Pullback can only revert Deployments. To promote the "
                "previous version without an analysis, run this command and deploy that version again: kubectl patch "
                f'canaries.flagger.app {name} -n {namespace} --type=merge -p \'{{"spec":{{"skipAnalysis":true}}}}\''
            )
        name = canary.stable_workload if canary.controller is Controller.NONE else canary.workload
        if not name:
            raise errors.NotFound(f"the stable Deployment of {canary.ref} is unknown")
        return await self._client.get(DEPLOYMENTS, canary.workload_namespace, name)

    # Pod templates

    async def write_template(self, canary: Canary, state: RevertState, template: PodTemplate, revert: Revert) -> None:
        document = await self._read_workload(canary)
        current, metadata = document["spec"]["template"], document["metadata"]
        if workload_client.template_hash(current) != state.workload.template_hash:
            raise errors.Conflict(f"the pod template of {state.workload.name} has changed")
        value = workload_client.write_revert(revert)
        annotate = PatchOperation("add", model_annotations.json_pointer(workload_client.REVERTED), value)
        if not metadata.get("annotations"):
            annotate = PatchOperation("add", "/metadata/annotations", {workload_client.REVERTED: value})
        operations = (*_replace_template(current, template.document), annotate)
        resource = ROLLOUTS if document.get("kind") == ROLLOUTS.kind else DEPLOYMENTS
        await self._patch(canary, resource, metadata["namespace"], metadata["name"], operations)

    async def restore_stable(self, canary: Canary, images: tuple[str, ...]) -> None:
        """Writes the earlier pod template with these images to Flagger's primary, after a failed promotion."""
        namespace, name = canary.workload_namespace, canary.stable_workload
        document = await self._client.get(DEPLOYMENTS, namespace, name)
        if workload_client.read_deployment(document).all_images == images:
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
        stable = await self._read_workload(canary)
        current = stable["spec"]["template"]
        if workload_client.template_hash(current) != expected_template_hash:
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
        await self._release_fields(canary, resource, namespace, name, document)

    async def _release_fields(
        self, canary: Canary, resource: Resource, namespace: str, name: str, document: dict[str, Any] | None = None
    ) -> None:
        # The change itself is complete, so an error here must not cause a retry of the change.
        with contextlib.suppress(errors.ExternalError):
            await self._client.release_fields(self._find_actor(canary), resource, namespace, name, document=document)

    # Analysis

    async def skip_analysis(self, canary: Canary, template_hash: str, now: datetime.datetime) -> Canary:
        if canary.controller is Controller.ARGO:
            await self._promote_rollout(canary)
            return canary
        document = await self._client.get(CANARIES, canary.ref.namespace, canary.ref.name)
        previous = flagger.read_canary(document).analysis_skipped
        current = _read_analysis_fields(document)
        changes = {name: value for name, value in flagger.SKIP_ANALYSIS_FIELDS.items() if current.get(name) != value}
        if not current.get("suspend"):
            changes.pop("suspend", None)  # absent means false
        if not isinstance(document["spec"].get("analysis"), dict):
            changes.pop("interval", None)
        originals = {name: current.get(name) for name in changes} | dict(previous.originals if previous else ())
        skipped = SkippedAnalysis(template_hash, now, tuple(sorted(originals.items())))
        return await self._write_analysis_fields(canary, document, changes, flagger.write_skipped_analysis(skipped))

    async def restore_analysis(self, canary: Canary) -> Canary:
        document = await self._client.get(CANARIES, canary.ref.namespace, canary.ref.name)
        skipped = flagger.read_canary(document).analysis_skipped
        if skipped is None:
            return flagger.read_canary(document)
        current = _read_analysis_fields(document)
        changes = {
            name: value for name, value in skipped.originals
            if current.get(name) == flagger.SKIP_ANALYSIS_FIELDS[name]
        }  # fmt: skip
        restored = await self._write_analysis_fields(canary, document, changes, None)
        await self._release_fields(canary, CANARIES, canary.ref.namespace, canary.ref.name)
        return restored

    async def _write_analysis_fields(
        self, canary: Canary, document: Mapping[str, Any], fields: Mapping[str, Any], annotation: str | None
    ) -> Canary:
        spec = {name: value for name, value in fields.items() if name != "interval"}
        if "interval" in fields:
            spec["analysis"] = {"interval": fields["interval"]}
        metadata = {
            "resourceVersion": document["metadata"].get("resourceVersion"),
            "annotations": {flagger.ANALYSIS_SKIPPED: annotation},
        }
        body, ref = {"metadata": metadata, "spec": spec}, canary.ref
        updated = await self._client.merge(self._find_actor(canary), CANARIES, ref.namespace, ref.name, body)
        return flagger.read_canary(updated)

    async def _promote_rollout(self, canary: Canary) -> None:
        ref, actor = canary.ref, self._find_actor(canary)
        try:
            await self._client.merge(actor, ROLLOUTS, ref.namespace, ref.name, _PROMOTE_FULL, subresource="status")
        except errors.NotFound:
            # Argo Rollouts can be installed without the status subresource.
            await self._client.merge(actor, ROLLOUTS, ref.namespace, ref.name, _PROMOTE_FULL)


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


def _read_analysis_fields(document: Mapping[str, Any]) -> dict[str, Any]:
    """The fields that ``skip_analysis`` can change, with the names of ``flagger.SKIP_ANALYSIS_FIELDS``."""
    spec = document.get("spec") or {}
    return {**spec, "interval": (spec.get("analysis") or {}).get("interval")}


def _read_templates(replica_sets: list[dict[str, Any]], owner_uids: set[str]) -> tuple[PodTemplate, ...]:
    """The pod templates of the ReplicaSets that these controllers own, oldest first."""
    owned = [
        replica_set for replica_set in replica_sets
        if any(owner.get("controller") and str(owner.get("uid")) in owner_uids
               for owner in replica_set["metadata"].get("ownerReferences") or ())
    ]  # fmt: skip
    return tuple(sorted(parse_readable(_read_template, owned), key=lambda template: template.number))


@object_parser("ReplicaSet")
def _read_template(replica_set: Mapping[str, Any]) -> PodTemplate:
    metadata = replica_set["metadata"]
    template = copy.deepcopy(replica_set["spec"]["template"])
    labels = template.get("metadata", {}).get("labels") or {}
    for label in _CONTROLLER_LABELS & labels.keys():
        del labels[label]
    annotations = metadata.get("annotations") or {}
    number = next((annotations[name] for name in _REVISION_ANNOTATIONS if annotations.get(name)), "0")
    workload: Workload = workload_client.read_deployment({"metadata": metadata, "spec": {"template": template}})
    return PodTemplate(
        replica_set=metadata["name"],
        number=int(number) if number.isascii() and number.isdigit() else 0,
        template_hash=workload.template_hash,
        images=workload.all_images,
        document=template,
    )
