"""Reads and writes ``CanaryRevision`` objects. Those of a controller's canary are deleted together with it."""

import dataclasses
from collections.abc import Mapping
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.object_parser import object_parser
from daemon.kubernetes.records import record_codec, status_fields
from daemon.migrations import names, records
from daemon.model.canary import CanaryRef
from daemon.model.resources import CANARY_REVISIONS, CONTROLLER_KINDS
from daemon.model.revision import CanaryRevision, Changes, EntryKind, NewRevision, changes
from daemon.traffic.ownership import DAEMON
from daemon.util import errors
from daemon.util.parsing.fields import read_list, read_mapping, read_text, read_texts

CANARY_LABEL = "pullback.dev/record-of"
_FIRST_CONFIG_HASH = "pullback.dev/first-config-hash"
_METADATA = {"namespace", "name", "uid", "resource_version", "created_at", "first_config_hash", "has_owner"}
_SPEC = {"canary", "canary_kind", "template_hash", "images", "version"}
_OF_CACHE = {"stored_name", "is_summary"}
_STATUS = frozenset(field.name for field in dataclasses.fields(CanaryRevision)) - _METADATA - _SPEC - _OF_CACHE
_COURSE = frozenset({"checks", "images", "gates", "notices", "comparison"})
"""The stored fields of which a summary keeps nothing."""


class KubernetesRevisionClient:
    """Implements ``protocols.RevisionClient``."""

    def __init__(self, client: KubernetesClient) -> None:
        self._client = client

    async def create(self, record: NewRevision) -> CanaryRevision:
        try:
            created = await self._client.create(DAEMON, CANARY_REVISIONS, record.namespace, as_document(record))
            return read_revision(created)
        except errors.AlreadyExists:
            return read_revision(await self._client.get(CANARY_REVISIONS, record.namespace, record.name))

    async def update_status(self, before: CanaryRevision, after: CanaryRevision) -> CanaryRevision:
        if before.is_summary:
            raise errors.Conflict(f"a list of {before.name} would lose the entries that its summary lacks")
        body = {
            "metadata": {"resourceVersion": before.resource_version},
            "status": as_status(records.upgrade_changes(before, changes(before, after))),
        }
        body = names.CANARY_REVISION.extend_removals(body)
        updated = await self._client.merge(
            actor=DAEMON,
            resource=CANARY_REVISIONS,
            namespace=before.namespace,
            name=before.name,
            body=body,
            subresource="status",
        )
        return read_revision(updated)

    async def read(self, namespace: str, name: str) -> CanaryRevision | None:
        try:
            return read_revision(await self._client.get(CANARY_REVISIONS, namespace, name))
        except errors.NotFound:
            return None

    async def remove_owner(self, record: CanaryRevision) -> None:
        body = {"metadata": {"ownerReferences": None}}
        await self._client.merge(
            actor=DAEMON, resource=CANARY_REVISIONS, namespace=record.namespace, name=record.name, body=body
        )

    async def delete(self, record: CanaryRevision) -> None:
        preconditions = {"uid": record.uid, "resource_version": record.resource_version}
        await self._client.delete(DAEMON, CANARY_REVISIONS, record.namespace, record.name, **preconditions)


# Writing


def as_document(record: NewRevision) -> dict[str, Any]:
    """Builds the ``CanaryRevision`` object to create."""
    canary_ref = status_fields.write_canary_ref(record.canary_kind, record.canary.name)
    has_lasting_name = record.canary_kind.kind in CONTROLLER_KINDS
    labels = {CANARY_LABEL: build_canary_label(record.canary.name)} if has_lasting_name else {}
    return {
        "apiVersion": CANARY_REVISIONS.api_version,
        "kind": CANARY_REVISIONS.kind,
        "metadata": {
            "namespace": record.namespace,
            "name": record.name,
            "labels": {"app.kubernetes.io/managed-by": "pullback", **labels},
            **({"ownerReferences": [{**canary_ref, "uid": record.canary_uid}]} if record.canary_uid else {}),
            **({"annotations": {_FIRST_CONFIG_HASH: record.first_config_hash}} if record.first_config_hash else {}),
        },
        "spec": {
            "canaryRef": canary_ref,
            "templateHash": record.template_hash,
            "version": record.version,
            "images": list(record.images),
        },
    }


def build_canary_label(name: str) -> str:
    """Shortens a canary's name to the value of a label: at most 63 characters, which end with a letter or a digit."""
    return name[:63].rstrip("-.")


def as_status(changed: Changes) -> dict[str, Any]:
    """The merge patch of ``status``, with the changed fields only. A changed list is written completely."""
    status = record_codec.write_fields(CanaryRevision, {name: changed[name] for name in changed.keys() & _STATUS})
    if "route_annotations" in changed:
        status["routeAnnotations"] = dict(changed["route_annotations"]) or None
    if "weights" in changed:
        status["weight"] = changed["weights"][-1].weight if changed["weights"] else None
    return status


# Reading


@object_parser("CanaryRevision")
def read_revision(document: Mapping[str, Any]) -> CanaryRevision:
    """Parses a ``CanaryRevision`` object. Unknown and unreadable values are left out."""
    document = records.upgrade_revision(document)
    metadata = document["metadata"]
    spec = read_mapping(document, "spec")
    status = read_mapping(document, "status")
    namespace = metadata.get("namespace", "")
    canary_name = read_text(read_mapping(spec, "canaryRef"), "name")

    record = CanaryRevision(
        namespace=namespace,
        name=metadata["name"],
        uid=str(metadata.get("uid", "")),
        resource_version=str(metadata.get("resourceVersion", "")),
        created_at=status_fields.read_creation_time(metadata),
        canary=CanaryRef(namespace, canary_name),
        has_owner=bool(metadata.get("ownerReferences")),
        template_hash=read_text(spec, "templateHash"),
        images=read_texts(spec, "images"),
        version=read_text(spec, "version"),
        first_config_hash=read_text(metadata.get("annotations"), _FIRST_CONFIG_HASH),
        canary_kind=status_fields.read_canary_kind(spec.get("canaryRef")),
        **record_codec.read_fields(CanaryRevision, status, _STATUS),
    )
    return records.complete_revision(record)


def read_without_course(document: Mapping[str, Any]) -> CanaryRevision:
    """Parses an object like ``read_revision``, but skips most of what a summary lacks. It is only for ``summarize``."""
    status = {name: value for name, value in read_mapping(document, "status").items() if name not in _COURSE}
    entries = read_list(status, "timeline")
    status["timeline"] = [
        entry for entry in entries if isinstance(entry, dict) and entry.get("kind") == EntryKind.PHASE
    ]
    return read_revision({**document, "status": status})
