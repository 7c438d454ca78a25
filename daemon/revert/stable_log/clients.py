"""Reads the ConfigMaps of a service, and keeps their copies. It reads no Secret, and changes no existing object."""

import asyncio
import contextlib
import datetime
import json
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.workloads.pod_templates import list_templates
from daemon.model.canary import Canary, Workload
from daemon.model.resources import CANARY_REVISIONS, CONFIG_MAPS, PODS
from daemon.model.revision import CanaryRevision, PodTemplate
from daemon.revert.stable_log.policy.content import MISSING, ConfigMap
from daemon.traffic.ownership import Actor
from daemon.traffic.routing.kind import LAST_APPLIED
from daemon.util import errors
from daemon.util.parsing import formats, json_reader
from daemon.util.parsing.lenient import at, mapping, sequence, string_map

_ORIGINAL = "pullback.dev/original"
"""The annotation of a copy that holds the labels and annotations of the original. As the copy's own, they would make a
deployment tool prune it."""
_MAX_CONFIG_MAPS = 64
_MAX_PODS = 500
_TIMEOUT_SECONDS = 3.0


class KubernetesConfigClient:
    """Implements ``ConfigClient`` of ``daemon.revert.stable_log.task``."""

    def __init__(self, client: KubernetesClient) -> None:
        self._client = client

    async def read(self, namespace: str, names: Iterable[str], *, is_strict: bool = False) -> dict[str, ConfigMap]:
        """Reads ConfigMaps by name, and leaves out those that cannot be read.

        With ``is_strict``, a temporary error raises ExternalError instead.
        """
        wanted = list(dict.fromkeys(names))[:_MAX_CONFIG_MAPS]
        found = await asyncio.gather(*(self._read_one(namespace, name, is_strict=is_strict) for name in wanted))
        return {name: config_map for name, config_map in zip(wanted, found, strict=True) if config_map is not None}

    async def _read_one(self, namespace: str, name: str, *, is_strict: bool) -> ConfigMap | None:
        try:
            async with asyncio.timeout(_TIMEOUT_SECONDS):
                config_map = ConfigMap(await self._client.get(CONFIG_MAPS, namespace, name))
        except errors.NotFound:
            return MISSING
        except errors.Rejected, errors.Unreadable:
            return None
        except (errors.ExternalError, TimeoutError) as error:
            if is_strict:
                raise errors.Unavailable(
                    f"cannot read ConfigMap {namespace}/{name}: {str(error) or 'timeout'}"
                ) from error
            return None
        return None if config_map.is_oversized else config_map

    async def read_copies(self, namespace: str, names: Mapping[str, str]) -> dict[str, ConfigMap]:
        found = await self.read(namespace, names.values())
        # Others can replace a copy, but not its digest in the record.
        genuine = (copy for name, copy in found.items() if names.get(copy.digest) == name)
        return {copy.digest: _as_original(copy) for copy in genuine}

    async def keep(self, owner: CanaryRevision, name: str, original: ConfigMap) -> None:
        with contextlib.suppress(errors.AlreadyExists):
            copy = _build_copy(owner, name, original)
            await self._client.create(Actor(owner.namespace), CONFIG_MAPS, owner.namespace, copy)

    async def list_templates(self, canary: Canary) -> Sequence[PodTemplate]:
        return await list_templates(self._client, canary.ref.namespace, canary.uid)

    async def read_pod_starts(self, stable: Workload) -> dict[str, datetime.datetime]:
        labels = ",".join(f"{name}={value}" for name, value in stable.selector.items())
        pods, _ = await self._client.list(PODS, stable.namespace, labels=labels, limit=_MAX_PODS)
        starts = {pod["metadata"]["name"]: _find_start(pod) for pod in pods if _is_serving_replica(pod, stable)}
        return {name: started_at for name, started_at in starts.items() if started_at is not None}


def _build_copy(owner: CanaryRevision, name: str, original: ConfigMap) -> dict[str, Any]:
    metadata = mapping(original.document.get("metadata"))
    annotations = {key: value for key, value in string_map(metadata.get("annotations")).items() if key != LAST_APPLIED}
    described = {"name": metadata.get("name"), "labels": string_map(metadata.get("labels")), "annotations": annotations}
    owner_type = {"apiVersion": CANARY_REVISIONS.api_version, "kind": CANARY_REVISIONS.kind}
    return {
        "apiVersion": CONFIG_MAPS.api_version,
        "kind": CONFIG_MAPS.kind,
        "metadata": {
            "name": name,
            "labels": {"app.kubernetes.io/managed-by": "pullback"},
            "annotations": {_ORIGINAL: json.dumps(described)},
            "ownerReferences": [{**owner_type, "name": owner.name, "uid": owner.uid}],
        },
        "immutable": True,
        **original.content,
    }


def _as_original(copy: ConfigMap) -> ConfigMap:
    try:
        described = json_reader.loads(str(at(copy.document, "metadata", "annotations", _ORIGINAL)))
    except ValueError:
        described = {}
    metadata = {field: string_map(at(described, field)) for field in ("labels", "annotations")}
    return ConfigMap({"metadata": metadata, **copy.content})


def _is_serving_replica(pod: Mapping[str, Any], stable: Workload) -> bool:
    """Whether a pod belongs to stable, and is neither failed nor being deleted.

    The selector of stable can also select the pods of the canary, or those of a Job.
    """
    template_hash = at(pod, "metadata", "labels", "pod-template-hash")
    owners = {at(owner, "name") for owner in sequence(at(pod, "metadata", "ownerReferences"))}
    is_own = owners <= {stable.name, f"{stable.name}-{template_hash}"}
    return is_own and not at(pod, "metadata", "deletionTimestamp") and at(pod, "status", "phase") != "Failed"


def _find_start(pod: Mapping[str, Any]) -> datetime.datetime | None:
    """When the pod has last started a container. A container reads its variables again with each restart."""
    containers = sequence(at(pod, "status", "containerStatuses"))
    starts = (formats.parse_time(at(container, "state", "running", "startedAt")) for container in containers)
    return max(filter(None, starts), default=formats.parse_time(at(pod, "metadata", "creationTimestamp")))
