"""Writes earlier pod templates, and lets the controller promote them without an analysis."""

import contextlib
import datetime
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any

from daemon.kubernetes.adapter import ControllerAdapter, release_own_fields
from daemon.kubernetes.adapters import ADAPTERS
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.workloads import deployments, hand_over, pod_selectors
from daemon.model import version
from daemon.model.annotations import json_pointer
from daemon.model.canary import Canary, CanaryRef, Revert, Workload, read_spec_hash
from daemon.model.resources import DEPLOYMENTS, Resource
from daemon.model.revision import PodTemplate, RevertState
from daemon.model.route import PatchOperation
from daemon.model.version import RESTARTED_AT
from daemon.revert.clients import config_maps as _config_maps
from daemon.revert.clients import primary
from daemon.revert.policy.restoration import ConfigWrite
from daemon.revert.stable_log.clients import KubernetesConfigClient
from daemon.revert.stable_log.policy.content import ConfigMap
from daemon.traffic.ownership import Actor
from daemon.util import errors
from daemon.util.concurrency import conflicts
from daemon.util.parsing.lenient import at


class KubernetesRevertClient:
    """Implements ``RevertClient``."""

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
        current = document["spec"]["template"]
        metadata = document["metadata"]
        if version.template_hash(current) != state.workload.template_hash:
            raise errors.Conflict(f"the pod template of {state.workload.name} has changed")

        value = deployments.write_revert(revert)
        annotate = PatchOperation("add", json_pointer(deployments.REVERTED), value)
        if not metadata.get("annotations"):
            annotate = PatchOperation("add", "/metadata/annotations", {deployments.REVERTED: value})
        restored = current if revert.was_deployed else template.document
        operations = [*_replace_template(current, restored), annotate]
        # A client-side apply replaces the lists of a custom resource, so it leaves nothing in a Rollout's containers.
        if resource == DEPLOYMENTS:
            operations += hand_over.plan_last_applied(document, {"spec": {"template": {"spec": restored["spec"]}}})

        actor = self._find_actor(canary)
        written = await self._client.patch(
            actor, resource, namespace=metadata["namespace"], name=metadata["name"], operations=operations
        )
        appliers = hand_over.find_appliers(document, "spec", "template", "spec")
        await hand_over.to_appliers(self._client, actor, resource=resource, written=written, appliers=appliers)

    async def scale_target(self, canary: Canary, workload: Workload, replicas: int) -> None:
        await deployments.scale(self._client, canary.ref, workload, replicas)

    async def restore_stable(self, canary: Canary, images: tuple[str, ...]) -> None:
        """Writes the earlier pod template with these images to Flagger's primary, if Flagger does not promote it.

        Among several, it takes the one with the settings of the target, because a release can change only those.
        """
        namespace = canary.workload_namespace
        name = canary.stable_workload
        document = await self._client.get(DEPLOYMENTS, namespace, name)
        _, target = await self._adapter(canary).read_workload(canary)
        stable = deployments.read_deployment(document)
        wanted = deployments.read_deployment(target)
        _, stable_history = await self.read_history(canary)
        same_images = [template for template in stable_history if template.images == images]
        same_version = [template for template in same_images if template.identity.matches(wanted.identity)]

        revert = wanted.revert
        current = document["spec"]["template"]
        has_spec = stable.all_images == images and (stable.has_version_of(wanted) or not same_version)
        # After a release of only ConfigMaps, the primary has the right spec all along. It needs new pods, once.
        restart_at = (
            revert.at if revert and read_spec_hash(revert.replaced_content) == wanted.identity.spec_hash else None
        )
        is_restarted = (
            restart_at is None or at(current, "metadata", "annotations", RESTARTED_AT) == restart_at.isoformat()
        )
        if has_spec and is_restarted:
            return

        if not same_images:
            raise errors.Rejected(f"{name} has no earlier version with {', '.join(images)}")
        template = (same_version or same_images)[-1]
        await primary.copy_config_maps(
            self._client, actor=self._find_actor(canary), canary=canary, target=wanted, template=template
        )
        operations = _replace_template(current, (template.restart(restart_at) if restart_at else template).document)
        await self._patch(canary, resource=DEPLOYMENTS, namespace=namespace, name=name, operations=operations)

    async def promote_to_stable(
        self, canary: Canary, expected_template_hash: str, seen_template_hash: str
    ) -> tuple[str, ...]:
        """Writes the canary's pod template to the stable Deployment, which also gets at least as many replicas.

        It is for canaries without a controller. Raises Conflict if the stable Deployment has another pod template than
        expected, or the canary another one than the person has seen. Returns the fields that it has added. A deployment
        tool does not own them, so it never removes them.
        """
        namespace = canary.workload_namespace
        name = canary.stable_workload
        source = await self._client.get(DEPLOYMENTS, namespace, canary.workload)
        _, stable = await self._adapter(canary).read_workload(canary)
        current = stable["spec"]["template"]
        if version.template_hash(current) != expected_template_hash:
            raise errors.Conflict(f"the pod template of {name} has changed")
        if version.template_hash(source["spec"]["template"]) != seen_template_hash:
            images = ", ".join(str(one.get("image")) for one in source["spec"]["template"]["spec"]["containers"])
            raise errors.Conflict(f"{canary.workload} has another version now, so nothing is changed: {images}")

        selected = await pod_selectors.read_selected_labels(self._client, canary, stable, source)
        template = build_stable_template(current, source["spec"]["template"], selected)
        operations = _replace_template(current, template)
        replicas = source["spec"].get("replicas", 1)
        if stable["spec"].get("replicas", 1) < replicas:
            operations.append(PatchOperation("add", "/spec/replicas", replicas))
        await self._patch(canary, resource=DEPLOYMENTS, namespace=namespace, name=name, operations=operations)
        return tuple(_find_added(current, template, "template"))

    async def _patch(
        self, canary: Canary, resource: Resource, namespace: str, name: str, operations: Sequence[PatchOperation]
    ) -> None:
        """Patches an object, then gives up the ownership of its fields: the next deployment changes them again."""
        document = await self._client.patch(
            actor=self._find_actor(canary), resource=resource, namespace=namespace, name=name, operations=operations
        )
        await release_own_fields(
            self._client,
            actor=self._find_actor(canary),
            resource=resource,
            ref=CanaryRef(namespace, name),
            document=document,
        )

    # ConfigMaps

    async def read_config_maps(
        self, canary: Canary, names: Iterable[str], *, is_strict: bool = False
    ) -> dict[str, ConfigMap]:
        if canary.workload_namespace != canary.ref.namespace and not self._find_actor(canary).is_user:
            return {}  # invariant 11
        return await KubernetesConfigClient(self._client).read(canary.workload_namespace, names, is_strict=is_strict)

    async def read_copies(self, canary: Canary) -> dict[str, ConfigMap]:
        return await KubernetesConfigClient(self._client).read_copies(canary.ref.namespace, canary.configuration.copies)

    async def find_obstacles(self, canary: Canary, config_maps: Mapping[str, ConfigMap]) -> dict[str, str]:
        return await _config_maps.find_obstacles(self._client, self._find_actor(canary), canary, config_maps)

    async def list_sharers(self, canary: Canary, config_maps: Mapping[str, ConfigMap]) -> dict[str, list[str]]:
        users = await _config_maps.list_users(self._client, canary, config_maps)
        return {name: sorted(found.released) for name, found in users.items()}

    async def read_pod_starts(self, stable: Workload) -> dict[str, datetime.datetime]:
        return await KubernetesConfigClient(self._client).read_pod_starts(stable)

    async def delete_pod(self, canary: Canary, name: str) -> None:
        actor = self._find_actor(canary)
        if not actor.is_user:
            raise errors.Rejected("only a person's command deletes a pod")
        with contextlib.suppress(errors.NotFound):
            await self._client.evict(actor, canary.workload_namespace, name)

    async def write_config_map(self, canary: Canary, change: ConfigWrite) -> bool:
        _, workload = await self._adapter(canary).read_workload(canary)
        # A colleague can write the same content at the same moment.
        return await conflicts.retry(
            lambda: _config_maps.write(self._client, self._find_actor(canary), workload, change), attempts=3
        )

    # Analysis

    async def skip_analysis(self, canary: Canary, template_hash: str, now: datetime.datetime) -> Canary:
        return await self._adapter(canary).skip_analysis(canary, template_hash, now)

    async def restore_analysis(self, canary: Canary) -> Canary:
        return await self._adapter(canary).restore_analysis(canary)


def build_stable_template(
    stable: Mapping[str, Any], canary: Mapping[str, Any], selected: Collection[str]
) -> dict[str, Any]:
    """The canary's pod template for the stable Deployment.

    The labels of the stable pods stay, except for version labels that are not ``selected`` by a Service or a subset.
    """
    stable_metadata = stable.get("metadata") or {}
    canary_metadata = canary.get("metadata") or {}
    annotations = {**(stable_metadata.get("annotations") or {}), **(canary_metadata.get("annotations") or {})}
    labels = {**(canary_metadata.get("labels") or {}), **(stable_metadata.get("labels") or {})}
    versions = {name: value for name, value in pod_selectors.read_labels(canary).items() if name.endswith("version")}
    labels = pod_selectors.keep_selected(labels | versions, stable, selected)
    metadata = {"labels": labels} | ({"annotations": annotations} if annotations else {})
    return {"metadata": metadata, "spec": canary["spec"]}


def _find_added(before: Any, after: Any, path: str) -> Iterator[str]:
    """Yields the paths of the fields that only ``after`` has. List entries count by name, as in a server-side apply."""
    fields = _by_name(after)
    if before is None and (not fields or "name" in fields):
        yield path
        return
    for name, value in fields.items():
        if value is not None:
            yield from _find_added(_by_name(before).get(name), value, f"{path}.{name}")


def _by_name(value: Any) -> Mapping[str, Any]:
    if isinstance(value, list):
        return {one["name"]: one for one in value if isinstance(one, Mapping) and "name" in one}
    return value if isinstance(value, Mapping) else {}


def _replace_template(current: Mapping[str, Any], new: Mapping[str, Any]) -> list[PatchOperation]:
    return [PatchOperation("test", "/spec/template", current), PatchOperation("replace", "/spec/template", new)]
