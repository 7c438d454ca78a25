"""Reads annotations under their first names too."""

from collections.abc import Mapping

from daemon.migrations.renames import Renames

_OLD_ANNOTATIONS = {
    "pullback.dev/revision": "pullback.dev/release",
    "pullback.dev/suspended": "pullback.dev/stopped",
}
"""The first names of annotations, by their present names."""

SUSPENSION = Renames({"for": "holders"})
"""The renames within the JSON of the annotation ``pullback.dev/suspended``."""


def read_annotation(annotations: Mapping[str, str], name: str) -> str | None:
    return annotations.get(name, annotations.get(_OLD_ANNOTATIONS[name]))


def write_annotation(name: str, value: str | None) -> dict[str, str | None]:
    """Annotations for a merge patch that sets or removes ``name``, and leaves nothing under its old key."""
    return {name: value, _OLD_ANNOTATIONS[name]: None}
