"""Reads from the metadata of an object which clients have written its fields."""

from daemon.model.field_owner import MANAGERS
from daemon.model.rollback_status import FollowUpKind
from daemon.traffic.routing.kind import LAST_APPLIED
from daemon.util.parsing import json_reader
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import at, mapping, sequence, text


def list_entries(document: Json) -> list[Json]:
    return list(map(mapping, sequence(at(document, "metadata", "managedFields"))))


def owns(entry: Json, *path: str) -> bool:
    return at(entry, "fieldsV1", *(f"f:{name}" for name in path)) is not None


def list_owning_entries(document: Json, *path: str) -> list[Json]:
    """The entries of ``managedFields`` that have this field, or a field below it."""
    return [entry for entry in list_entries(document) if owns(entry, *path)]


def list_owners(document: Json, *path: str) -> set[str]:
    """The managers of this field, or of a field below it."""
    return {text(entry.get("manager")) for entry in list_owning_entries(document, *path)}


def add_entry(entries: list[Json], added: Json) -> list[Json]:
    """Merges ``added`` into the entry of the same manager, or else appends it.

    The API server drops the entry of a manager that has lost its last field, so ``added`` can be new.
    """
    for index, entry in enumerate(entries):
        if all(entry.get(name) == added.get(name) for name in ("manager", "operation", "subresource")):
            fields = unite(mapping(entry.get("fieldsV1")), mapping(added.get("fieldsV1")))
            return [*entries[:index], {**entry, "fieldsV1": fields}, *entries[index + 1 :]]
    return [*entries, added]


def unite(first: Json, second: Json) -> Json:
    """The union of two values of ``fieldsV1``."""
    return {name: unite(mapping(first.get(name)), mapping(second.get(name))) for name in {**first, **second}}


def find_gitops_tool(document: Json) -> str:
    """Returns ``Argo CD`` or ``Flux`` if that tool has written the object's spec, and otherwise an empty string."""
    kinds = {MANAGERS[manager] for manager in list_owners(document, "spec") & MANAGERS.keys()}
    if not kinds:
        return ""
    return "Argo CD" if FollowUpKind.APPLICATION in kinds else "Flux"


def read_last_applied(document: Json) -> Json:
    """The manifest of the last client-side apply. Empty if there was none."""
    try:
        return mapping(json_reader.loads(text(at(document, "metadata", "annotations", LAST_APPLIED)) or "{}"))
    except RecursionError, ValueError:
        return {}
