"""The fields that ``Rollback`` and ``CanaryRevision`` objects share."""

import datetime
from collections.abc import Mapping
from typing import Any

from daemon.model.resources import FLAGGER_CANARY, ObjectKind
from daemon.util.parsing import formats
from daemon.util.parsing.fields import read_text

MAX_TEXT_LENGTH = 1024
"""The most characters of a stored text that people read. The schemas have the same limit."""


def read_creation_time(metadata: Mapping[str, Any]) -> datetime.datetime:
    """Reads ``creationTimestamp``. Raises ValueError if it is missing, although the API server always sets it."""
    time = formats.parse_time(metadata.get("creationTimestamp"))
    if time is None:
        raise ValueError("metadata.creationTimestamp: expected a time")
    return time


def without_nulls(fields: dict[str, Any]) -> dict[str, Any]:
    """Removes fields that are None. Within a list a merge patch would write null, which the schema does not allow."""
    return {key: value for key, value in fields.items() if value is not None}


def write_canary_ref(kind: ObjectKind, name: str) -> dict[str, str]:
    """Builds the ``spec.canaryRef`` of a record."""
    return {"apiVersion": kind.api_version, "kind": kind.kind, "name": name}


def read_canary_kind(canary_ref: object) -> ObjectKind:
    """The kind in ``spec.canaryRef``. Flagger's ``Canary`` is the default."""
    default = FLAGGER_CANARY
    return ObjectKind(
        read_text(canary_ref, "apiVersion") or default.api_version, read_text(canary_ref, "kind") or default.kind
    )
