"""Reads the records and annotations that earlier releases have stored."""

import collections
from collections.abc import Iterable, Mapping
from typing import Any

from daemon.migrations import names

_OLD_ANNOTATIONS = {new: old for old, new in names.ANNOTATIONS.items()}
_INGRESS_MATCH = ("host", "path", "pathType")


def upgrade_rollback(document: Mapping[str, Any]) -> Mapping[str, Any]:
    """A ``Rollback`` of any release in the current form."""
    upgraded: dict[str, Any] = names.ROLLBACK.upgrade(dict(document))
    status = upgraded.get("status")
    if isinstance(status, dict) and isinstance(status.get("originals"), list):
        status["originals"] = _upgrade_originals([one for one in status["originals"] if isinstance(one, dict)])
    return upgraded


def upgrade_revision(document: Mapping[str, Any]) -> Mapping[str, Any]:
    """A ``CanaryRevision`` of any release in the current form."""
    upgraded: dict[str, Any] = names.CANARY_REVISION.upgrade(dict(document))
    return upgraded


def read_milestones(timeline: Iterable[Any], attempt: int) -> dict[str, Any]:
    """The fields of ``Milestones`` for a record that has them only in its timeline, also under an old definition."""
    entries = [one for one in timeline if one.kind == "phase"]
    times = {str(one.key): one.last_at or one.at for one in entries}
    undo_at = times.get("way back")
    found = {
        "promoted_at": times.get("Promoted"),
        "failed_at": times.get("Failed"),
        "closed_at": entries[-1].at if entries and entries[-1].key == "routes closed" else None,
        "is_undo": undo_at is not None and undo_at >= times.get(f"run {attempt}", undo_at),
    }
    return {name: value for name, value in found.items() if value}


def tells_of_older_trouble(reason: str) -> bool:
    """An old definition drops the verdict of a ``CanaryRevision``. Only the reason of its page then shows a fix."""
    return "the service was in trouble before this release, and still is" in reason


def with_old_trigger(rollback: Mapping[str, Any]) -> dict[str, Any]:
    """A ``Rollback`` that the first definition accepts. Its nearest trigger to a detection is ``Criteria``."""
    trigger = next((old for old, new in names.TRIGGERS.items() if new == rollback["spec"]["trigger"]), "Criteria")
    return {**rollback, "spec": {**rollback["spec"], "trigger": trigger}}


def _upgrade_originals(originals: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Each route kind had its own form of these entries."""
    upgraded: list[dict[str, Any]] = names.ORIGINAL.upgrade(originals)
    replaced_by_rule = collections.defaultdict(list)
    for before, entry in zip(originals, upgraded, strict=True):
        written = entry.get("replacedWith")
        if entry.get("field") != "backend" or not isinstance(written, dict):
            continue
        if before["field"] != "backend":
            replaced_by_rule[str([entry.get(key) for key in ("route", "section", "rule")])].append(written)
        elif match := {key: written.pop(key) for key in _INGRESS_MATCH if key in written}:
            # A path of an Ingress is now a rule with one backend, and its host and path are its name.
            written["match"] = match
            entry.update(ruleName=f"{match.get('host', '')}{match.get('path', '')}", index=0)
    for replaced in replaced_by_rule.values():
        for written in replaced if len(replaced) > 1 else ():
            written["backends"] = len(replaced)
    return upgraded


def annotation_key(annotations: Mapping[str, Any], name: str) -> str:
    """The key under which an object has the annotation ``name``."""
    old = _OLD_ANNOTATIONS[name]
    return old if old in annotations and name not in annotations else name


def read_annotation(annotations: Mapping[str, str], name: str) -> str | None:
    return annotations.get(annotation_key(annotations, name))


def write_annotation(name: str, value: str | None) -> dict[str, str | None]:
    """Annotations for a merge patch that sets or removes ``name``, and leaves nothing under its old key."""
    return {name: value, _OLD_ANNOTATIONS[name]: None}
