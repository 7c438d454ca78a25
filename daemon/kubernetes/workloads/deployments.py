"""Parses and scales Deployments. Only the required fields stay in memory, because a cluster can have thousands."""

import datetime
import hashlib
import json
import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.object_parser import object_parser
from daemon.model.annotations import limit_text, read_declared_workloads
from daemon.model.canary import CanaryRef, Revert, Workload
from daemon.model.resources import DEPLOYMENTS
from daemon.model.version import RESTARTED_AT, find_sources, template_hash
from daemon.traffic.ownership import Actor
from daemon.util.parsing import formats
from daemon.util.parsing.lenient import at, field_text, mapping, sequence, string_map

REVISION_NUMBER = "deployment.kubernetes.io/revision"
"""The annotation in which the Deployment controller numbers each revision.

``kubectl rollout undo --to-revision`` takes this number.
"""
REVERTED = "pullback.dev/reverted"
"""The annotation that holds a ``Revert`` as JSON. It is written together with the pod template."""

_MAX_TEXT_LENGTH = 253
_MAX_MESSAGE_LENGTH = 4096
_ROLE_NAMES = re.compile(r"-?(canary|stable|primary)")
_FLAGGER_ID = "flagger-id"
"""An annotation of the stable pod template, to which Flagger gives a new value with each promotion."""


class _Pods(NamedTuple):
    """The numbers of pods in the spec and in the status."""

    desired: int
    total: int
    updated: int
    ready: int
    available: int
    is_observed: bool
    """Whether the status is about the current pod template."""

    @property
    def earlier(self) -> int:
        """The number of pods with an earlier template. All pods count until the controller has observed the current
        one."""
        total = max(self.total, self.ready)
        return max(0, total - self.updated) if self.is_observed else total

    def describe_pending(self) -> str:
        if not self.is_observed:
            return "its controller has not observed the new template yet"
        if self.updated < self.desired:
            return f"{self.updated} of {self.desired} pods run the new template"
        if self.total > self.updated:
            return f"{self.total - self.updated} pods of the previous version still run"
        return f"{self.available} of {self.updated} pods are available" if self.available < self.updated else ""


@object_parser("Deployment")
def read_deployment(document: Mapping[str, Any]) -> Workload:
    metadata = document["metadata"]
    spec = document.get("spec") or {}
    status = document.get("status") or {}
    template = spec.get("template") or {}
    pod_spec = template.get("spec") or {}

    images = _read_images(pod_spec, "containers")
    pods = _count_pods(metadata, spec, status)
    hash_ = template_hash(template)
    annotations = string_map(metadata.get("annotations"))
    revert = _read_revert(annotations)
    revision = status.get("currentPodHash") if pods.is_observed else None
    rolled_out_at = _rolled_out_at(metadata, status)
    changes = template_changed_at(metadata), rolled_out_at
    updates = (formats.parse_time(at(one, "lastUpdateTime")) for one in sequence(status.get("conditions")))

    return Workload(
        namespace=metadata.get("namespace", ""),
        name=metadata["name"],
        labels=dict((template.get("metadata") or {}).get("labels") or {}),
        images=images,
        replicas=pods.desired,
        ready_replicas=pods.ready,
        generation=_read_count(metadata, "generation"),
        template_hash=hash_,
        resource_version=str(metadata.get("resourceVersion", "")),
        revision_number=annotations.get(REVISION_NUMBER, ""),
        has_status=bool(status.get("observedGeneration")),
        template_changed_at=min(filter(None, changes), default=None),
        init_images=_read_images(pod_spec, "initContainers"),
        pending_rollout=pods.describe_pending(),
        revert=revert if revert is not None and revert.template_hash == hash_ else None,
        undone_revert=revert if revert is not None and _is_undone(revert, hash_, revision) else None,
        uid=str(metadata.get("uid", "")),
        earlier_pods=pods.earlier,
        selector=dict((spec.get("selector") or {}).get("matchLabels") or {}),
        content_hash=_hash_content(template, images),
        declared_workloads=read_declared_workloads(annotations, metadata["name"]),
        settled_at=max(filter(None, updates), default=None),
        rolled_out_at=rolled_out_at,
        creation_failure=_read_creation_failure(status),
        config_sources=find_sources(pod_spec),
        template_managers=tuple(str(entry.get("manager")) for entry in _list_template_owners(metadata)),
        last_revert=revert,
        restarted_at=string_map(at(template, "metadata", "annotations")).get(RESTARTED_AT, ""),
        always_pulled=_read_always_pulled(pod_spec),
        is_from_flux=any(".fluxcd." in label for label in string_map(metadata.get("labels"))),
    )


def read_max_unavailable(document: Mapping[str, Any]) -> int:
    """Reads ``maxUnavailable`` of a Deployment or a Rollout, in pods. Kubernetes rounds a percentage down."""
    spec = mapping(document.get("spec"))
    strategy = mapping(spec.get("strategy"))
    limit = "100%" if strategy.get("type") == "Recreate" else "25%"
    for kind in ("rollingUpdate", "canary", "blueGreen"):
        limit = mapping(strategy.get(kind)).get("maxUnavailable", limit)
    if (parsed := re.fullmatch(r"(\d{1,9})(%?)", str(limit))) is None:
        return 0  # the definition of a Rollout allows any text
    number = int(parsed[1])
    is_percentage = bool(parsed[2])
    return _read_count(spec, "replicas") * number // 100 if is_percentage else number


def _read_creation_failure(status: Mapping[str, Any]) -> str:
    for condition in map(mapping, sequence(status.get("conditions"))):
        if condition.get("reason") == "FailedCreate" and condition.get("status") == "True":
            return field_text(condition, "message")[:_MAX_MESSAGE_LENGTH]
    return ""


def _hash_content(template: Mapping[str, Any], images: tuple[str, ...]) -> str:
    """Hashes the spec and the annotations of a pod template, without labels and the names of roles.

    Annotations count, because charts put checksums of ConfigMaps there.
    """
    annotations = {**mapping(mapping(template.get("metadata")).get("annotations")), RESTARTED_AT: "", _FLAGGER_ID: ""}
    spec = mapping(template.get("spec"))
    # In the name of an image, such as app:stable, that word is a real difference.
    texts = _without_roles(spec) + " ".join(images), _without_roles(annotations)
    return "/".join(hashlib.sha256(text.encode()).hexdigest()[:16] for text in texts)


def _without_roles(fields: Mapping[str, Any]) -> str:
    return _ROLE_NAMES.sub("", json.dumps(fields, sort_keys=True))


def template_changed_at(metadata: Mapping[str, Any]) -> datetime.datetime | None:
    """The last write of a field manager that owns a part of the pod template, else the creation of the object."""
    times = [formats.parse_time(entry.get("time")) for entry in _list_template_owners(metadata)]
    return max((time for time in times if time), default=formats.parse_time(metadata.get("creationTimestamp")))


def _list_template_owners(metadata: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    return [
        entry
        for entry in metadata.get("managedFields") or ()
        if not entry.get("subresource") and "f:template" in ((entry.get("fieldsV1") or {}).get("f:spec") or {})
    ]


def _rolled_out_at(metadata: Mapping[str, Any], status: Mapping[str, Any]) -> datetime.datetime | None:
    """When all pods first ran the current template. Unlike ``managedFields``, this stays after a change of replicas."""
    is_observed = status.get("observedGeneration") == metadata.get("generation")
    if not is_observed or not status.get("replicas") or status["replicas"] != status.get("updatedReplicas"):
        return None
    completed = (one for one in status.get("conditions") or () if one.get("reason") == "NewReplicaSetAvailable")
    return next((formats.parse_time(one.get("lastUpdateTime")) for one in completed), None)


def _count_pods(metadata: Mapping[str, Any], spec: Mapping[str, Any], status: Mapping[str, Any]) -> _Pods:
    desired = spec.get("replicas")
    observed = str(status.get("observedGeneration") or "0")  # a string in a Rollout
    return _Pods(
        desired=1 if desired is None else int(desired),
        total=_read_count(status, "replicas"),
        updated=_read_count(status, "updatedReplicas"),
        ready=_read_count(status, "readyReplicas"),
        available=_read_count(status, "availableReplicas"),
        is_observed=observed.isdigit() and int(observed) >= _read_count(metadata, "generation"),
    )


def _read_count(fields: Mapping[str, Any], name: str) -> int:
    """Reads a number of an object. A missing one is 0, because Kubernetes leaves a number out if it is 0."""
    return int(fields.get(name) or 0)


def _is_undone(revert: Revert, current_hash: str, revision: str | None) -> bool:
    """Whether the workload again has the pod template that the revert has replaced.

    An apply leaves the defaults that a revert has written into a Rollout. They do not change its revision.
    """
    is_replaced = current_hash == revert.replaced_template_hash or revision == revert.revision
    # Without a replaced template, the revert has only given the same version new pods.
    return is_replaced and bool(revert.replaced_template_hash) and current_hash != revert.template_hash


def write_revert(revert: Revert) -> str:
    """The value of the annotation ``REVERTED``."""
    return json.dumps(
        {
            "templateHash": revert.template_hash,
            "replacedTemplateHash": revert.replaced_template_hash,
            "revision": revert.revision,
            "by": revert.by,
            **({"reason": revert.reason} if revert.reason else {}),
            **({"deployed": True} if revert.was_deployed else {}),
            **({"replacedContent": revert.replaced_content} if revert.replaced_content else {}),
            "at": formats.format_time(revert.at),
        }
    )


def _read_revert(annotations: Mapping[str, str]) -> Revert | None:
    """Parses the annotation ``REVERTED``, which can be about an earlier template. None if it is missing or invalid."""
    value = annotations.get(REVERTED)
    if not value:
        return None
    try:
        fields = mapping(json.loads(value))
    except TypeError, ValueError, RecursionError:
        return None
    at = formats.parse_time(fields.get("at"))
    if at is None:
        return None

    written_hash, replaced_hash, revision, by = (
        field_text(fields, name)[:_MAX_TEXT_LENGTH]
        for name in ("templateHash", "replacedTemplateHash", "revision", "by")
    )
    return Revert(
        template_hash=written_hash,
        replaced_template_hash=replaced_hash,
        revision=revision,
        by=" ".join(by.split()),
        at=at,
        reason=limit_text(field_text(fields, "reason")),
        was_deployed=fields.get("deployed") is True,
        replaced_content=field_text(fields, "replacedContent")[:_MAX_TEXT_LENGTH],
    )


def _read_images(pod_spec: Mapping[str, Any], field: str) -> tuple[str, ...]:
    return tuple(field_text(container, "image") for container in pod_spec.get(field) or ())


def _read_always_pulled(pod_spec: Mapping[str, Any]) -> tuple[str, ...]:
    policies = {
        str(at(container, "image")): at(container, "imagePullPolicy")
        for container in sequence(pod_spec.get("containers"))
    }
    return tuple(image for image, policy in policies.items() if policy == "Always" and "@" not in image)


async def scale(client: KubernetesClient, canary: CanaryRef, workload: Workload, replicas: int) -> None:
    """Sets the replicas of a Deployment. Raises Conflict if it has changed since it was read."""
    body = {"metadata": {"resourceVersion": workload.resource_version}, "spec": {"replicas": replicas}}
    await client.merge(
        actor=Actor(canary.namespace),
        resource=DEPLOYMENTS,
        namespace=workload.namespace,
        name=workload.name,
        body=body,
        subresource="scale",
    )
