"""Restores the ConfigMaps of a team. Only a person's command may do that (invariant 24)."""

import asyncio
from collections.abc import Mapping
from typing import Any, NamedTuple

from daemon.kubernetes.access_review import is_allowed
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.workloads import deployments, hand_over
from daemon.model.canary import Canary
from daemon.model.resources import CONFIG_MAPS, DEPLOYMENTS, PODS, REPLICA_SETS, ROLLOUTS, Resource
from daemon.model.route import PatchOperation
from daemon.model.version import ABSENT, find_sources
from daemon.revert.policy.restoration import ConfigWrite
from daemon.revert.stable_log.policy import obstacles
from daemon.revert.stable_log.policy.content import MISSING, SECTIONS, ConfigMap
from daemon.traffic.ownership import Actor
from daemon.util import errors
from daemon.util.parsing.lenient import at, mapping, sequence

_ONLY_PEOPLE = "only a person's command changes a ConfigMap"
_TEMPLATE = ("spec", "template", "spec")
_POD_SPECS = {
    DEPLOYMENTS: _TEMPLATE,
    REPLICA_SETS: _TEMPLATE,
    ROLLOUTS: _TEMPLATE,
    Resource("apps", "v1", "statefulsets", "StatefulSet"): _TEMPLATE,
    Resource("apps", "v1", "daemonsets", "DaemonSet"): _TEMPLATE,
    Resource("batch", "v1", "cronjobs", "CronJob"): ("spec", "jobTemplate", *_TEMPLATE),
    PODS: ("spec",),
}
_OPTIONAL = frozenset({ROLLOUTS, PODS})
"""The kinds that a user need not be able to list. Roles name Rollouts only where they are installed, and pods only add
the workloads of operators."""


async def find_obstacles(
    client: KubernetesClient, actor: Actor, canary: Canary, config_maps: Mapping[str, ConfigMap]
) -> dict[str, str]:
    """Returns why this actor must not write each ConfigMap, by name. The text is empty if the actor may."""
    if not actor.is_user:
        return dict.fromkeys(config_maps, _ONLY_PEOPLE)

    async def check_permission(name: str) -> str:
        verb, named = ("create", "") if config_maps[name].digest == ABSENT else ("patch", name)
        try:
            may_write = await is_allowed(
                client,
                actor,
                verb=verb,
                group="",
                resource=CONFIG_MAPS.plural,
                namespace=canary.workload_namespace,
                name=named,
            )
        except errors.ExternalError:
            return ""  # the write itself shows it
        return "" if may_write else f"you lack the permission to {verb} it"

    existing = {name: found for name, found in config_maps.items() if found.digest != ABSENT}
    denials, uses = await asyncio.gather(
        asyncio.gather(*map(check_permission, config_maps)), _describe_other_uses(client, canary, existing)
    )
    return {name: denial or uses.get(name, "") for name, denial in zip(config_maps, denials, strict=True)}


async def _describe_other_uses(
    client: KubernetesClient, canary: Canary, config_maps: Mapping[str, ConfigMap]
) -> dict[str, str]:
    try:
        users = await list_users(client, canary, config_maps)
    except errors.Rejected as error:
        return dict.fromkeys(config_maps, str(error))
    independent = {name: found.all - found.released for name, found in users.items()}
    return {name: obstacles.describe_users(found) for name, found in independent.items() if found}


class Users(NamedTuple):
    """The other workloads that read a ConfigMap."""

    all: set[str]
    released: set[str]
    """The workloads that have changed together with the ConfigMap."""


async def list_users(
    client: KubernetesClient, canary: Canary, config_maps: Mapping[str, ConfigMap]
) -> dict[str, Users]:
    """Lists the other workloads that read each ConfigMap, by its name. Raises Rejected if a kind cannot be listed."""

    async def list_objects(resource: Resource) -> list[dict[str, Any]] | None:
        try:
            documents, _ = await client.list(resource, canary.workload_namespace)
        except errors.ExternalError as error:
            return [] if isinstance(error, errors.NotFound) or resource in _OPTIONAL else None
        return documents

    own = {f"Deployment {canary.workload}", f"Deployment {canary.stable_workload}"}
    own.add(f"{canary.object_kind.kind} {canary.object_ref.name}")
    users = {name: Users(set(), set()) for name in config_maps}
    for resource, documents in zip(_POD_SPECS, await asyncio.gather(*map(list_objects, _POD_SPECS)), strict=True):
        if documents is None:
            raise errors.Rejected(f"another workload can use it, and you could not list {resource.plural}")
        for document in documents:
            workload = _name_workload(resource, document)
            sources = find_sources(mapping(at(document, *_POD_SPECS[resource])))
            for name in users.keys() & sources.config_maps if workload and workload not in own else ():
                users[name].all.add(workload)
                if resource not in {PODS, REPLICA_SETS} and _was_released_with(document, config_maps[name]):
                    users[name].released.add(workload)
    return users


def _was_released_with(document: Mapping[str, Any], config_map: ConfigMap) -> bool:
    last = config_map.find_write(())
    return last is not None and obstacles.was_released_with(deployments.read_deployment(document), last.at)


def _name_workload(resource: Resource, document: Mapping[str, Any]) -> str:
    """Names the workload of an object. Empty if it will start no pod, or if another listed kind describes it."""
    name = f"{resource.kind} {document['metadata']['name']}"
    if resource not in {PODS, REPLICA_SETS}:
        return name
    owner = next(iter(sequence(document["metadata"].get("ownerReferences"))), None)
    has_ended = at(document, "spec", "replicas") == 0 or at(document, "status", "phase") in {"Succeeded", "Failed"}
    if has_ended or at(owner, "kind") in {REPLICA_SETS.kind, "Job"}:
        return ""
    return f"{at(owner, 'kind')} {at(owner, 'name')}" if owner is not None else name


async def write(client: KubernetesClient, actor: Actor, workload: Mapping[str, Any], change: ConfigWrite) -> bool:
    """Writes the wanted content to a ConfigMap, which is created if it was deleted.

    Returns True if it has that content already. Raises Conflict if it has neither that nor the expected one.
    """
    if not actor.is_user:
        raise errors.Rejected(_ONLY_PEOPLE)

    namespace = workload["metadata"]["namespace"]
    try:
        live = ConfigMap(await client.get(CONFIG_MAPS, namespace, change.name))
    except errors.NotFound:
        live = MISSING
    if live.digest == change.wanted.digest:
        return True
    if live.digest != change.current.digest:
        raise errors.Conflict(f"ConfigMap {change.name} has changed; run the command again")

    if live.digest == ABSENT:
        # Helm takes over only an object that has its labels and annotations.
        metadata = {field: at(change.wanted.document, "metadata", field) or {} for field in ("labels", "annotations")}
        body = {"apiVersion": CONFIG_MAPS.api_version, "kind": CONFIG_MAPS.kind, **change.wanted.content}
        try:
            written = await client.create(
                actor, CONFIG_MAPS, namespace, body | {"metadata": metadata | {"name": change.name}}
            )
        except errors.AlreadyExists as error:
            raise errors.Conflict(f"another client has created ConfigMap {change.name}") from error
        appliers = hand_over.find_appliers(workload, *_TEMPLATE)
    else:
        sections = [section for section in SECTIONS if live.content[section] != change.wanted.content[section]]
        restored = {section: change.wanted.content[section] for section in sections}
        operations = [
            PatchOperation("test", "/metadata/resourceVersion", live.document["metadata"]["resourceVersion"]),
            *(PatchOperation("add", f"/{section}", values) for section, values in restored.items()),
            *hand_over.plan_last_applied(live.document, restored),
        ]
        written = await client.patch(
            actor, resource=CONFIG_MAPS, namespace=namespace, name=change.name, operations=operations
        )
        appliers = hand_over.find_appliers(live.document, sections[0]) or hand_over.find_appliers(live.document)

    await hand_over.to_appliers(client, actor, resource=CONFIG_MAPS, written=written, appliers=appliers)
    return False
