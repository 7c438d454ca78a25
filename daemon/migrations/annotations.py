"""Reads annotations under their first names too. Most hold the only copy of a value that Pullback must restore."""

from collections.abc import Mapping
from typing import Any

from daemon.migrations.renames import Renames

_OLD_ANNOTATIONS = {
    "pullback.dev/revision": "pullback.dev/release",
    "pullback.dev/saved-progress-deadline": "pullback.dev/deadline-lent",
    "pullback.dev/original-selector": "pullback.dev/diverted-from",
    "pullback.dev/paused-autoscaler": "pullback.dev/paused-scaler",
    "pullback.dev/suspended": "pullback.dev/stopped",
}
"""By their present names."""

SUSPENSION = Renames({"was": "original", "for": "holders"})
"""The JSON in the annotation ``pullback.dev/suspended``."""


def annotation_key(annotations: Mapping[str, Any], name: str) -> str:
    """The key under which an object has the annotation ``name``."""
    old = _OLD_ANNOTATIONS[name]
    return old if old in annotations and name not in annotations else name


def read_annotation(annotations: Mapping[str, str], name: str) -> str | None:
    return annotations.get(annotation_key(annotations, name))


def write_annotation(name: str, value: str | None) -> dict[str, str | None]:
    """Annotations for a merge patch that sets or removes ``name``, and leaves nothing under its old key."""
    return {name: value, _OLD_ANNOTATIONS[name]: None}
