"""Reads and writes ``Rollback`` objects.

The API server ignores ``status`` when an object is created. Times that a restart must not lose before the first status
update are therefore annotations of the new object.
"""

import dataclasses
import datetime
from collections.abc import Mapping
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.object_parser import object_parser
from daemon.kubernetes.records import record_codec, status_fields
from daemon.migrations import names, records
from daemon.model.canary import CanaryRef
from daemon.model.controller_failure import ControllerFailure, FailureKind
from daemon.model.notice import Severity
from daemon.model.resources import ROLLBACKS
from daemon.model.rollback import (
    AlertRecord,
    Condition,
    Grounds,
    NewRollback,
    Rollback,
    RollbackPhase,
    StatusPatch,
    Timeline,
    Trigger,
)
from daemon.model.rollback_status import Cleanup
from daemon.traffic.ownership import DAEMON
from daemon.util import errors
from daemon.util.parsing import formats
from daemon.util.parsing.fields import read_enum, read_mapping, read_text, read_text_mapping
from daemon.util.parsing.text import without_credentials

RECEIVED_AT = "pullback.dev/received-at"
DECIDED_AT = "pullback.dev/decided-at"
ANALYSIS = "pullback.dev/analysis"

RELEASED_BY = "pullback.dev/released-by"
"""The annotation by which a person ends the rollback. Pullback then restores the replaced fields of routes."""
RELEASED_REASON = "pullback.dev/released-reason"
JUDGED_VERSION = "pullback.dev/judged-version"
"""Stands in for ``status.judgedVersion`` in an older record, because a person may not write the status."""

_MAX_LABEL_LENGTH = 2048
"""The most characters that a record keeps of a label, annotation or URL of an alert."""
_MAX_LABELS_BYTES = 64 * 1024
"""The size limit for all labels of an alert, and for all annotations. The API server rejects too large an object."""
_MAX_MISSING_EVIDENCE = 64
_STATUS = frozenset(field.name for field in dataclasses.fields(StatusPatch)) - {"timeline"}
_MAX_CREATION_DELAY = datetime.timedelta(hours=1)
"""The longest time from the receipt of an alert to the creation of the object, if the API server does not respond."""


class KubernetesRollbackClient:
    """Implements ``protocols.RollbackClient``."""

    def __init__(self, client: KubernetesClient) -> None:
        self._client = client

    async def create(self, record: NewRollback) -> Rollback:
        try:
            return read_rollback(await self._create(record.namespace, as_document(record)))
        except errors.AlreadyExists:
            return read_rollback(await self._client.get(ROLLBACKS, record.namespace, record.name))

    async def _create(self, namespace: str, document: dict[str, Any]) -> dict[str, Any]:
        try:
            return await self._client.create(DAEMON, ROLLBACKS, namespace, document)
        except errors.Rejected as error:
            if "spec.trigger" not in str(error):
                raise
        # An outdated definition must not prevent the rollback.
        return await self._client.create(DAEMON, ROLLBACKS, namespace, records.with_old_trigger(document))

    async def update_status(self, namespace: str, name: str, patch: StatusPatch, *, resource_version: str) -> Rollback:
        body = {"metadata": {"resourceVersion": resource_version}, "status": as_status(patch)}
        body = names.ROLLBACK.extend_removals(body)
        return read_rollback(
            await self._client.merge(
                actor=DAEMON, resource=ROLLBACKS, namespace=namespace, name=name, body=body, subresource="status"
            )
        )

    async def read(self, namespace: str, name: str) -> Rollback | None:
        try:
            return read_rollback(await self._client.get(ROLLBACKS, namespace, name))
        except errors.NotFound:
            return None

    async def delete(self, record: Rollback) -> None:
        await self._client.delete(
            DAEMON, ROLLBACKS, record.namespace, record.name, uid=record.uid, resource_version=record.resource_version
        )


# Writing


def as_document(record: NewRollback) -> dict[str, Any]:
    """Builds the ``Rollback`` object to create.

    It does not contain the original values of routes. They are written to ``status`` immediately afterwards: a release
    restores them, and only Pullback may write there.
    """
    spec: dict[str, Any] = {
        "canaryRef": status_fields.write_canary_ref(record.canary_kind, record.canary.name),
        "revision": record.revision,
        "trigger": record.trigger.value,
        "reason": record.reason[: status_fields.MAX_TEXT_LENGTH],
        "requestedBy": record.requested_by,
        "dryRun": record.dry_run,
    }
    if record.grounds != Grounds():
        spec["grounds"] = record_codec.write(record.grounds)
    if record.is_drill:
        spec["drill"] = True
    if record.severity is not None:
        spec["severity"] = record.severity.value
    if record.failure is not None:
        spec["failure"] = {"kind": record.failure.kind.value, "check": record.failure.check}
    if record.alert is not None:
        spec["alert"] = _write_alert(record.alert)

    return {
        "apiVersion": ROLLBACKS.api_version,
        "kind": ROLLBACKS.kind,
        "metadata": {
            "namespace": record.namespace,
            "name": record.name,
            "annotations": {
                RECEIVED_AT: formats.format_time(record.started_at),
                DECIDED_AT: formats.format_time(record.decided_at),
                **({ANALYSIS: record.analysis_id} if record.analysis_id else {}),
            },
            "labels": {"app.kubernetes.io/managed-by": "pullback"},
        },
        "spec": spec,
    }


def as_status(patch: StatusPatch) -> dict[str, Any]:
    """The merge patch of ``status``, with the changed fields only."""
    values = {name: getattr(patch, name) for name in _STATUS} | dataclasses.asdict(patch.timeline)
    del values["received_at"]  # an annotation has it
    status = record_codec.write_fields(StatusPatch, status_fields.without_nulls(values))
    if patch.evidence is not None:
        missing = patch.evidence.missing[:_MAX_MISSING_EVIDENCE]
        status["evidence"]["missing"] = [text[: status_fields.MAX_TEXT_LENGTH] for text in missing]
    if patch.conditions is not None:
        status["conditions"] = [_write_condition(condition) for condition in patch.conditions]
    return status


def _write_alert(alert: AlertRecord) -> dict[str, Any]:
    return {
        "fingerprint": alert.fingerprint,
        "startsAt": formats.format_time(alert.starts_at),
        "labels": _limit_labels(alert.labels),
        "annotations": _limit_labels(alert.annotations),
        "generatorURL": alert.generator_url[:_MAX_LABEL_LENGTH],
        "externalURL": alert.external_url[:_MAX_LABEL_LENGTH],
        **({"matchedBy": alert.matched_by[:_MAX_LABEL_LENGTH]} if alert.matched_by else {}),
    }


def _limit_labels(labels: Mapping[str, str]) -> dict[str, str]:
    limited: dict[str, str] = {}
    remaining_bytes = _MAX_LABELS_BYTES
    for name, value in labels.items():
        truncated = value[:_MAX_LABEL_LENGTH]
        remaining_bytes -= len(name.encode()) + len(truncated.encode())
        if remaining_bytes < 0:
            break
        limited[name] = truncated
    return limited


def _write_condition(condition: Condition) -> dict[str, str]:
    return {
        "type": condition.type.value,
        "status": "True",
        # The API conventions require CamelCase here.
        "reason": "".join(part[:1].upper() + part[1:] for part in condition.reason.split("-")) or "Unknown",
        "message": condition.message[: status_fields.MAX_TEXT_LENGTH],
        "lastTransitionTime": condition.at.astimezone(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ"),
    }


# Reading


@object_parser("Rollback")
def read_rollback(document: Mapping[str, Any]) -> Rollback:
    """Parses an object that Pullback or a person has created. A field of an unexpected type counts as empty."""
    document = records.upgrade_rollback(document)
    metadata = document["metadata"]
    spec = read_mapping(document, "spec")
    status = read_mapping(document, "status")
    annotations = read_text_mapping(metadata, "annotations")
    namespace = metadata.get("namespace", "")
    created_at = status_fields.read_creation_time(metadata)
    canary_ref = read_mapping(spec, "canaryRef")

    defaults = {
        "phase": RollbackPhase.PENDING,
        "judgedVersion": annotations.get(JUDGED_VERSION),
        "analysisId": annotations.get(ANALYSIS),
    }
    stored_status = defaults | {name: value for name, value in status.items() if value}

    record = Rollback(
        namespace=namespace,
        name=metadata["name"],
        uid=str(metadata.get("uid", "")),
        resource_version=str(metadata.get("resourceVersion", "")),
        created_at=created_at,
        canary=CanaryRef(namespace, read_text(canary_ref, "name")),
        canary_kind=status_fields.read_canary_kind(canary_ref),
        revision=read_text(spec, "revision") or read_text(status, "revision"),
        trigger=read_enum(Trigger, spec.get("trigger"), Trigger.MANUAL),
        reason=read_text(spec, "reason"),
        grounds=record_codec.read(Grounds, spec.get("grounds")) or Grounds(),
        requested_by=read_text(spec, "requestedBy"),
        alert=_read_alert(spec.get("alert")),
        failure=_read_failure(read_mapping(spec, "failure")),
        dry_run=bool(spec.get("dryRun")),
        is_drill=bool(spec.get("drill")),
        severity=read_enum(Severity, spec.get("severity"), None),
        timeline=_read_timeline(status, annotations, created_at),
        released_by=read_text(annotations, RELEASED_BY).strip(),
        released_reason=read_text(annotations, RELEASED_REASON).strip(),
        cleanup=_read_cleanup(status.get("cleanup"), namespace),
        **record_codec.read_fields(StatusPatch, stored_status, _STATUS - {"revision", "seconds_to_zero", "cleanup"}),
    )
    return records.complete_rollback(record)


def _read_failure(section: Mapping[str, Any]) -> ControllerFailure | None:
    kind = read_enum(FailureKind, section.get("kind"), FailureKind.UNKNOWN)
    return ControllerFailure(kind, read_text(section, "check")) if section else None


def _read_cleanup(section: Any, namespace: str) -> Cleanup | None:
    """Reads ``status.cleanup``. An autoscaler without a namespace is in the namespace of the record."""
    cleanup = record_codec.read(Cleanup, section)
    if cleanup is None:
        return None
    autoscalers = (dataclasses.replace(one, namespace=one.namespace or namespace) for one in cleanup.autoscalers)
    return dataclasses.replace(cleanup, autoscalers=tuple(autoscalers))


def _read_timeline(
    status: Mapping[str, Any], annotations: Mapping[str, str], created_at: datetime.datetime
) -> Timeline:
    timeline = record_codec.read(Timeline, status) or Timeline()
    decided_at = timeline.decided_at or formats.parse_time(annotations.get(DECIDED_AT))
    return dataclasses.replace(timeline, decided_at=decided_at, received_at=_read_receipt_time(annotations, created_at))


def _read_receipt_time(annotations: Mapping[str, str], created_at: datetime.datetime) -> datetime.datetime | None:
    """When the alert was received. Only a time near the creation is credible, because people can write it too."""
    received_at = formats.parse_time(annotations.get(RECEIVED_AT))
    is_credible = received_at is not None and abs(received_at - created_at) <= _MAX_CREATION_DELAY
    return received_at if is_credible else None


def _read_alert(section: Any) -> AlertRecord | None:
    alert = record_codec.read(AlertRecord, section)
    if alert is None:
        return None
    return dataclasses.replace(
        alert,
        generator_url=without_credentials(alert.generator_url),
        external_url=without_credentials(alert.external_url),
    )
