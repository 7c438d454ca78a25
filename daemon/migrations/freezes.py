"""Reads the freeze of 0.12.0: an annotation of each ``Canary`` and ``Rollout``, and of a pipeline's stable Service."""

import dataclasses
import json
from collections.abc import Iterable, Mapping
from typing import Any

from daemon.model.freeze import Freeze, Request
from daemon.util.parsing import json_reader
from daemon.util.parsing.lenient import at, field_text, mapping
from daemon.util.parsing.text import truncate_line

ANNOTATION = "pullback.dev/freeze"
PASSED = "pullback.dev/freeze-passed"
NEXT_RELEASE = "next"
_MAX_TEXT_LENGTH = 1000


@dataclasses.dataclass(frozen=True, slots=True)
class EarlierFreeze:
    """The freeze annotations of one object."""

    uid: str
    request: Request
    passed: str
    """The release that a person has let through."""
    is_migrated: bool

    def dump_as_migrated(self) -> str:
        """The value of the annotation with the mark that it is migrated. It still freezes for a replica of 0.12.0."""
        return json.dumps({"by": self.request.by, "reason": self.request.reason, "migrated": True})


def read(document: Mapping[str, Any]) -> EarlierFreeze | None:
    """Reads the freeze annotations of an object, or returns None if it has no freeze. An unreadable value freezes
    too."""
    annotations = mapping(at(document, "metadata", "annotations"))
    if not annotations.get(ANNOTATION):
        return None
    try:
        fields = mapping(json_reader.loads(str(annotations[ANNOTATION]).encode()))
    except RecursionError, ValueError:
        fields = {}
    return EarlierFreeze(
        uid=field_text(document["metadata"], "uid"),
        request=Request(*(truncate_line(field_text(fields, name), _MAX_TEXT_LENGTH) for name in ("by", "reason"))),
        passed=field_text(annotations, PASSED).strip(),
        is_migrated=fields.get("migrated") is True,
    )


def combine(namespace: str, found: Iterable[EarlierFreeze]) -> Freeze | None:
    """The freeze that the annotations of a namespace still state."""
    requests = sorted({earlier.request for earlier in found if not earlier.is_migrated})
    return Freeze(namespace, tuple(requests)) if requests else None
