"""Tracks field managers in `metadata.managedFields`, and implements server-side apply of custom resources.

All lists are atomic. This is correct for the spec of every route kind. Server-side apply of built-in kinds, whose lists
have keys, is not supported.
"""

import copy
import datetime as dt
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from daemon.sandbox.kubernetes_api.errors import ApiError, JsonObject
from daemon.sandbox.kubernetes_api.patches import json_equal

type Path = tuple[str, ...]

# Fields that the server sets have no manager.
UNOWNED_METADATA = frozenset(
    {
        "creationTimestamp",
        "deletionGracePeriodSeconds",
        "deletionTimestamp",
        "generation",
        "managedFields",
        "name",
        "namespace",
        "resourceVersion",
        "selfLink",
        "uid",
    }
)


@dataclass(frozen=True, slots=True)
class FieldManager:
    manager: str
    api_version: str
    subresource: str = ""

    def entry(self, fields: JsonObject, operation: str = "Update") -> JsonObject:
        entry = {
            "manager": self.manager,
            "operation": operation,
            "apiVersion": self.api_version,
            "time": timestamp(),
            "fieldsType": "FieldsV1",
            "fieldsV1": fields,
        }
        return {**entry, "subresource": self.subresource} if self.subresource else entry

    def owns(self, entry: JsonObject, operation: str = "Update") -> bool:
        return (
            entry.get("manager") == self.manager
            and entry.get("operation") == operation
            and entry.get("apiVersion") == self.api_version
            and entry.get("subresource", "") == self.subresource
        )


def now() -> dt.datetime:
    """Return the time of the server. A simulation replaces this function."""
    return dt.datetime.now(dt.UTC)


def timestamp() -> str:
    return now().strftime("%Y-%m-%dT%H:%M:%SZ")


def managed_entries(value: JsonObject) -> list[JsonObject]:
    return list(value.get("metadata", {}).get("managedFields") or ())


def requested_entries(old: JsonObject, requested: object, *, subresource: bool) -> list[JsonObject]:
    """Return the ``managedFields`` entries from which a write starts. A client can change them to give up fields.

    A list with one empty entry removes all entries. An empty list changes nothing, so that clients that do not know
    this field cannot remove the entries by accident.
    """
    if subresource or not isinstance(requested, list) or not requested:
        return managed_entries(old)
    if requested == [{}]:
        return []
    complete = all(isinstance(one, dict) and one.get("operation") and one.get("apiVersion") for one in requested)
    return list(requested) if complete else managed_entries(old)


def update_managed_fields(
    old: JsonObject | None, new: JsonObject, manager: FieldManager, entries: list[JsonObject] | None = None
) -> list[JsonObject]:
    """Return the managedFields of ``new``: the writer owns the changed fields, and removed fields have no owner.

    ``entries`` are the entries before this write. The default is the entries of ``old``.
    """
    entries = managed_entries(old or {}) if entries is None else entries
    before = owned_part(old or {})
    after = owned_part(new)
    changed = set(_changes(before, after, ()))
    removed = set(_removals(before, after, ()))
    if not changed and not removed:
        return entries

    kept: list[JsonObject] = []
    own: set[Path] = set()
    for entry in entries:
        owned = owned_paths(entry)
        if manager.owns(entry):
            own |= owned - removed
            continue
        remaining = owned - removed - changed
        if remaining == owned:
            kept.append(entry)
        elif remaining:
            kept.append({**entry, "fieldsV1": path_tree(remaining)})

    own |= changed
    return [*kept, manager.entry(path_tree(own))] if own else kept


_REPLICAS = ("spec", "replicas")


def update_replicas_manager(old: JsonObject, new: JsonObject, manager: FieldManager) -> list[JsonObject]:
    """Return the managedFields after a write to the subresource `scale`.

    In a Scale, 0 replicas are an absent field. An absent field has no manager. If the field had no manager before, the
    writer does not become its manager either.
    """
    entries = managed_entries(old)
    if not any(_REPLICAS in owned_paths(one) for one in entries):
        return entries
    if new["spec"]["replicas"]:
        return update_managed_fields(old, new, manager)
    remaining = [(one, owned_paths(one) - {_REPLICAS}) for one in entries]
    return [{**one, "fieldsV1": path_tree(paths)} for one, paths in remaining if paths]


def owned_part(value: JsonObject) -> JsonObject:
    metadata = {k: v for k, v in value.get("metadata", {}).items() if k not in UNOWNED_METADATA}
    rest = {k: v for k, v in value.items() if k not in {"metadata", "apiVersion", "kind"}}
    return {"metadata": metadata, **rest} if metadata else rest


def _changes(before: Any, after: JsonObject, path_to: Path) -> Iterator[Path]:
    """Yield the paths of new and changed leaves. A list is a leaf. The path of a new map is included."""
    for key, value in after.items():
        path = (*path_to, key)
        old = before.get(key) if isinstance(before, dict) else None
        if isinstance(value, dict):
            if not isinstance(old, dict) and path != ("metadata",):
                yield path
            yield from _changes(old, value, path)
        elif not isinstance(before, dict) or key not in before or not json_equal(old, value):
            yield path


def _removals(before: JsonObject, after: Any, path_to: Path) -> Iterator[Path]:
    for key, value in before.items():
        path = (*path_to, key)
        new = after.get(key) if isinstance(after, dict) else None
        if not isinstance(after, dict) or key not in after:
            yield path
        if isinstance(value, dict):
            yield from _removals(value, new, path)


def path_tree(paths: set[Path]) -> JsonObject:
    root: JsonObject = {}
    for path in sorted(paths):
        node = root
        for step in path:
            node = node.setdefault(f"f:{step}", {})
    parents = {p[:i] for p in paths for i in range(1, len(p))}
    for path in paths & parents:
        node = root
        for step in path:
            node = node[f"f:{step}"]
        node["."] = {}
    return root


def owned_paths(entry: JsonObject) -> set[Path]:
    return set(_paths(entry.get("fieldsV1") or {}, ()))


def _paths(node: JsonObject, path_to: Path) -> Iterator[Path]:
    for key, inner in node.items():
        if key == ".":
            yield path_to
        elif not inner:
            yield (*path_to, key[2:])
        else:
            yield from _paths(inner, (*path_to, key[2:]))


OPERATION = "Apply"


def apply_configuration(
    live: JsonObject | None, config: JsonObject, manager: FieldManager, *, force: bool
) -> JsonObject:
    """Return the object after the apply, with its ``managedFields``.

    Raises ApiError (409) if the configuration changes a field of another manager, unless ``force`` is set.
    """
    before = live or {"metadata": {}}
    entries = managed_entries(before)
    own = [one for one in entries if manager.owns(one, OPERATION)]
    others = [one for one in entries if one not in own]

    configured = dict(_leaves(owned_part(config), ()))
    changed = {path for path, value in configured.items() if not json_equal(_value(before, path), value)}
    conflicts = [(one, path) for one in others for path in sorted(owned_paths(one) & changed)]
    if conflicts and not force:
        raise _conflict(conflicts)

    after = copy.deepcopy(before)
    kept = {*owned_paths(one) for one in others}
    for path in {*owned_paths(one) for one in own} - set(configured) - kept:
        _remove(after, path)
    for path, value in configured.items():
        _set(after, path, copy.deepcopy(value))

    if own and not changed and owned_paths(own[0]) == set(configured):
        return after  # the real server does not update the time of the entry either
    remaining = [(one, owned_paths(one) - changed) for one in others]
    after["metadata"]["managedFields"] = [
        *({**one, "fieldsV1": path_tree(paths)} for one, paths in remaining if paths),
        manager.entry(path_tree(set(configured)), OPERATION),
    ]
    return after


def _leaves(value: JsonObject, path_to: Path) -> Iterator[tuple[Path, object]]:
    for key, inner in value.items():
        if isinstance(inner, dict) and inner:
            yield from _leaves(inner, (*path_to, key))
        else:
            yield (*path_to, key), inner


def _value(holder: JsonObject, path: Path) -> object:
    found: object = holder
    for key in path:
        found = found.get(key) if isinstance(found, dict) else None
    return found


def _set(holder: JsonObject, path: Path, value: object) -> None:
    for key in path[:-1]:
        inner = holder.get(key)
        holder[key] = inner if isinstance(inner, dict) else {}
        holder = holder[key]
    holder[path[-1]] = value


def _remove(holder: JsonObject, path: Path) -> None:
    """Remove the field at ``path``, and each map that is empty without it."""
    inner = holder.get(path[0])
    if path[1:] and isinstance(inner, dict) and path[1] in inner:
        _remove(inner, path[1:])
        if not inner:
            del holder[path[0]]
    elif not path[1:]:
        holder.pop(path[0], None)


def _conflict(conflicts: list[tuple[JsonObject, Path]]) -> ApiError:
    described = [(f"conflict with {_describe_entry(entry)}", f".{'.'.join(path)}") for entry, path in conflicts]
    causes = [{"reason": "FieldManagerConflict", "message": manager, "field": field} for manager, field in described]
    if len(described) == 1:
        message = f"Apply failed with 1 conflict: {described[0][0]}: {described[0][1]}"
    else:
        by_manager: dict[str, list[str]] = {}
        for manager, field in described:
            by_manager.setdefault(manager.replace("conflict", "conflicts", 1), []).append(f"- {field}")
        lines = [line for manager in sorted(by_manager) for line in (f"{manager}:", *by_manager[manager])]
        message = f"Apply failed with {len(described)} conflicts: " + "\n".join(lines)
    return ApiError(409, "Conflict", message, {"causes": causes})


def _describe_entry(entry: JsonObject) -> str:
    name = f'"{entry["manager"]}"'
    if entry.get("subresource"):
        name += f' with subresource "{entry["subresource"]}"'
    if entry["operation"] == OPERATION:
        return name
    return f"{name} using {entry['apiVersion']}" + (f" at {entry['time']}" if entry.get("time") else "")
