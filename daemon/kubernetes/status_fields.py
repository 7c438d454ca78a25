"""Reads and writes fields of ``Rollback`` and ``CanaryRevision`` objects, and the status sections that both share.

Objects can contain anything, because people can write them. A missing field, or a value of another type, is empty.
"""

import datetime
from collections.abc import Mapping, Sequence
from typing import Any

from daemon.model.notice import DeliveryState
from daemon.model.resources import FLAGGER_CANARY, ObjectKind
from daemon.model.rollback import StatusPatch
from daemon.model.rollback_status import (
    Cleanup,
    CleanupState,
    DeadlineOverride,
    EvidenceRecord,
    FollowUp,
    FollowUpKind,
    FollowUpState,
    PausedAutoscaler,
)
from daemon.parsing import formats, lenient

MAX_TEXT_LENGTH = 1024
"""Characters of a text that people read. The schemas have the same limit."""
_MAX_NUMBER = 10**12
_MAX_ENTRIES = 2_000
"""Entries that are read of a list. The daemon writes longer lists only for routes."""
_MAX_MISSING_EVIDENCE = 64


# Single fields


def read_mapping(document: Any, field: str) -> Mapping[str, Any]:
    return lenient.mapping(lenient.at(document, field))


def read_list(document: Any, field: str, limit: int = _MAX_ENTRIES) -> Sequence[Any]:
    """The first ``limit`` entries."""
    return lenient.sequence(lenient.at(document, field))[:limit] or ()


def read_text(document: Any, field: str) -> str:
    value = lenient.mapping(document).get(field)
    return "" if isinstance(value, dict | list) else str(value or "")


def read_texts(document: Any, field: str) -> tuple[str, ...]:
    return tuple(str(item) for item in read_list(document, field) if not isinstance(item, dict | list))


def read_text_mapping(document: Any, field: str) -> dict[str, str]:
    """The entries of an object whose values are strings."""
    return lenient.string_map(lenient.at(document, field))


def read_number(document: Any, field: str) -> float | None:
    """None also for a number that is too large to calculate with."""
    value = lenient.mapping(document).get(field)
    return value if isinstance(value, int | float) and -_MAX_NUMBER < value < _MAX_NUMBER else None


def read_integer(document: Any, field: str) -> int:
    return int(read_number(document, field) or 0)


def read_time(document: Any, field: str) -> datetime.datetime | None:
    return formats.parse_time(lenient.mapping(document).get(field))


def read_enum(enum: Any, value: object, default: Any) -> Any:
    """The member of ``enum`` with this value."""
    return next((member for member in enum if member.value == value), default)


def read_creation_time(metadata: Mapping[str, Any]) -> datetime.datetime:
    """Raises ValueError if it is missing. The API server always sets it."""
    time = formats.parse_time(metadata.get("creationTimestamp"))
    if time is None:
        raise ValueError("metadata.creationTimestamp: expected a time")
    return time


def format_optional_time(time: datetime.datetime | None) -> str | None:
    return None if time is None else formats.format_time(time)


def without_nulls(fields: dict[str, Any]) -> dict[str, Any]:
    """Removes fields that are None. Within a list a merge patch would write null, which the schema does not allow."""
    return {key: value for key, value in fields.items() if value is not None}


def write_canary_ref(kind: ObjectKind, name: str) -> dict[str, str]:
    """``spec.canaryRef``."""
    return {"apiVersion": kind.api_version, "kind": kind.kind, "name": name}


def read_canary_kind(canary_ref: object) -> ObjectKind:
    """The kind in ``spec.canaryRef``. Flagger's ``Canary`` is the default."""
    default = FLAGGER_CANARY
    return ObjectKind(
        read_text(canary_ref, "apiVersion") or default.api_version, read_text(canary_ref, "kind") or default.kind
    )


# Sections of the status


def write_leader_task_status(patch: StatusPatch) -> dict[str, Any]:
    """The part of the merge patch that leader tasks change."""
    status: dict[str, Any] = {}
    if patch.evidence is not None:
        status["evidence"] = _write_evidence(patch.evidence)
    if patch.cleanup is not None:
        status["cleanup"] = _write_cleanup(patch.cleanup)
    if patch.notices is not None:
        status["notices"] = [write_notice(notice) for notice in patch.notices]
    if patch.follow_ups is not None:
        status["followUps"] = [_write_follow_up(follow_up) for follow_up in patch.follow_ups]
    return status


def _write_evidence(evidence: EvidenceRecord) -> dict[str, Any]:
    return {
        "configMap": evidence.config_map,
        "storedAt": formats.format_time(evidence.at),
        "pods": evidence.pods,
        "missing": [text[:MAX_TEXT_LENGTH] for text in evidence.missing[:_MAX_MISSING_EVIDENCE]],
    }


def read_evidence(section: Any) -> EvidenceRecord | None:
    stored_at = read_time(section, "storedAt")
    if stored_at is None:
        return None
    return EvidenceRecord(
        config_map=read_text(section, "configMap"),
        at=stored_at,
        pods=read_integer(section, "pods"),
        missing=read_texts(section, "missing"),
    )


def _write_cleanup(cleanup: Cleanup) -> dict[str, Any]:
    override = cleanup.deadline_override
    return {
        "state": cleanup.state.value,
        "detail": cleanup.detail[:MAX_TEXT_LENGTH],
        "at": formats.format_time(cleanup.at),
        "templateHash": cleanup.template_hash,
        "deadlineOverride": None if override is None else {
            "original": override.original,
            "at": formats.format_time(override.at),
            "setAt": format_optional_time(override.set_at),
            "restoredAt": format_optional_time(override.restored_at),
        },
        "autoscalers": [_write_autoscaler(autoscaler) for autoscaler in cleanup.autoscalers],
        "scaledDown": cleanup.scaled_down,
        "scaledFrom": cleanup.scaled_from,
    }  # fmt: skip


def read_cleanup(section: Any, namespace: str) -> Cleanup | None:
    """``namespace`` is the namespace of the ``Rollback``. An unknown state counts as a missing section."""
    at = read_time(section, "at")
    if at is None:
        return None
    state = read_enum(CleanupState, section.get("state"), None)
    if state is None:
        return None
    return Cleanup(
        state=state,
        detail=read_text(section, "detail"),
        at=at,
        template_hash=read_text(section, "templateHash"),
        deadline_override=_read_deadline_override(read_mapping(section, "deadlineOverride")),
        autoscalers=tuple(_read_autoscaler(item, namespace) for item in read_list(section, "autoscalers")),
        scaled_down=read_integer(section, "scaledDown"),
        scaled_from=read_integer(section, "scaledFrom"),
    )


def _read_deadline_override(section: Mapping[str, Any]) -> DeadlineOverride | None:
    at = read_time(section, "at")
    if at is None:
        return None
    return DeadlineOverride(
        original=None if read_number(section, "original") is None else read_integer(section, "original"),
        at=at,
        set_at=read_time(section, "setAt"),
        restored_at=read_time(section, "restoredAt"),
    )


def _write_autoscaler(autoscaler: PausedAutoscaler) -> dict[str, Any]:
    return without_nulls({
        "kind": autoscaler.kind,
        "namespace": autoscaler.namespace,
        "name": autoscaler.name,
        "original": autoscaler.original,
        "restoredAt": format_optional_time(autoscaler.restored_at),
    })  # fmt: skip


def _read_autoscaler(item: Mapping[str, Any], default_namespace: str) -> PausedAutoscaler:
    return PausedAutoscaler(
        kind=read_text(item, "kind"),
        namespace=read_text(item, "namespace") or default_namespace,
        name=read_text(item, "name"),
        original=read_text(item, "original"),
        restored_at=read_time(item, "restoredAt"),
    )


def write_notice(notice: DeliveryState) -> dict[str, Any]:
    return without_nulls({
        "channel": notice.channel,
        "dedupKey": notice.dedup_key,
        "pending": list(notice.pending),
        "delivered": list(notice.delivered),
        "rejected": list(notice.rejected),
        "inFlight": list(notice.in_flight),
        "reference": notice.reference,
        "attempts": notice.attempts,
        "error": notice.error[:MAX_TEXT_LENGTH],
        "plannedAt": format_optional_time(notice.planned_at),
        "deliveredAt": format_optional_time(notice.delivered_at),
        "rejectedAt": format_optional_time(notice.rejected_at),
    })  # fmt: skip


def read_notices(document: Any) -> tuple[DeliveryState, ...]:
    """``notices`` of a status, without entries that name no channel."""
    items = read_list(document, "notices")
    return tuple(_read_notice(item) for item in items if lenient.at(item, "channel"))


def _read_notice(item: Mapping[str, Any]) -> DeliveryState:
    return DeliveryState(
        channel=read_text(item, "channel"),
        dedup_key=read_text(item, "dedupKey"),
        pending=read_texts(item, "pending"),
        delivered=read_texts(item, "delivered"),
        rejected=read_texts(item, "rejected"),
        in_flight=read_texts(item, "inFlight"),
        reference=read_text(item, "reference"),
        attempts=read_integer(item, "attempts"),
        error=read_text(item, "error"),
        planned_at=read_time(item, "plannedAt"),
        delivered_at=read_time(item, "deliveredAt"),
        rejected_at=read_time(item, "rejectedAt"),
    )


def _write_follow_up(follow_up: FollowUp) -> dict[str, Any]:
    return without_nulls({
        "kind": follow_up.kind.value,
        "name": follow_up.name,
        "state": follow_up.state.value,
        "detail": follow_up.detail[:MAX_TEXT_LENGTH],
        "at": formats.format_time(follow_up.at),
        "savedValues": None if follow_up.saved_values is None else dict(follow_up.saved_values),
    })  # fmt: skip


def read_follow_ups(document: Any) -> tuple[FollowUp, ...]:
    """``followUps`` of a status, without entries of an unknown kind or state."""
    found = (_read_follow_up(item) for item in read_list(document, "followUps") if isinstance(item, dict))
    return tuple(follow_up for follow_up in found if follow_up is not None)


def _read_follow_up(item: Mapping[str, Any]) -> FollowUp | None:
    kind = read_enum(FollowUpKind, item.get("kind"), None)
    state, at = read_enum(FollowUpState, item.get("state"), None), read_time(item, "at")
    if kind is None or state is None or at is None:
        return None
    saved_values = item.get("savedValues")
    return FollowUp(
        kind=kind,
        name=read_text(item, "name"),
        state=state,
        detail=read_text(item, "detail"),
        at=at,
        saved_values={str(key): str(value) for key, value in saved_values.items()}
        if isinstance(saved_values, dict) else None,
    )  # fmt: skip
