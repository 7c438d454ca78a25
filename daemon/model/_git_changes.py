"""Describes a change of an object as the change that a person must commit."""

import json
import re
from collections.abc import Mapping, Sequence

from daemon.model._field_owner import split_pointer
from daemon.model.route import PatchOperation, RouteRef

_MAX_CHANGES = 6
_MAX_VALUE_LENGTH = 120
_PLAIN_KEY = re.compile(r"[A-Za-z_]\w*")


def describe_commit(route: RouteRef, labels: Mapping[str, str], operations: Sequence[PatchOperation]) -> str:
    """One line with the new value of each field, and the old one if the patch tests it."""
    tested = {one.path: one.value for one in operations if one.op == "test"}
    writes = [one for one in operations if one.op != "test"]
    changes = [_describe_change(one, tested.get(one.path)) for one in writes[:_MAX_CHANGES]]
    if len(writes) > _MAX_CHANGES:
        changes.append(f"and the same in {len(writes) - _MAX_CHANGES} more fields")
    # The object does not show which values of a chart set its fields.
    is_chart = labels.get("app.kubernetes.io/managed-by") == "Helm" or "helm.toolkit.fluxcd.io/name" in labels
    return f"commit to {'the Helm values of ' if is_chart else ''}{route}: {', '.join(changes)}"


def _describe_change(operation: PatchOperation, before: object) -> str:
    path = "".join(
        f".{part}" if _PLAIN_KEY.fullmatch(part) else f"[{part if part.isdigit() else json.dumps(part)}]"
        for part in split_pointer(operation.path)
    ).removeprefix(".")
    if operation.op == "remove":
        return f"remove {path}"
    return f"{path}: {'' if before is None else f'{_format(before)} -> '}{_format(operation.value)}"


def _format(value: object) -> str:
    text = json.dumps(value, default=str)
    return text if len(text) <= _MAX_VALUE_LENGTH else f"{text[:_MAX_VALUE_LENGTH]}…"
