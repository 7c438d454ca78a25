"""Describes a change of an object as the change that a person must commit."""

import dataclasses
import json
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import override

from daemon.model.field_owner import FieldOwner
from daemon.model.route import PatchOperation, RouteRef
from daemon.util.parsing import lenient
from daemon.util.parsing.pointers import split_pointer
from daemon.util.parsing.text import to_single_line

_MAX_CHANGES = 6
_MAX_VALUE_LENGTH = 120
_PLAIN_KEY = re.compile(r"[A-Za-z_]\w*")
_INNERMOST_OBJECT = re.compile(r"\{[^{}]*\}")
_STABLE_VALUE = re.compile("stable|primary", re.IGNORECASE)


@dataclasses.dataclass(frozen=True, slots=True)
class Commit:
    """A commit that a person must make, because ``owner`` can undo ``change``. ``advice`` says what to commit, so that
    the change lasts."""

    owner: FieldOwner
    change: str
    advice: str

    @override
    def __str__(self) -> str:
        return to_single_line(f"{self.owner.describe(self.change)}; {self.advice}")


def plan_template(owner: FieldOwner, change: str, images: Iterable[str]) -> Commit:
    return Commit(owner, change, f"commit the pod template with {', '.join(images)} to {owner.target}")


def plan_pause(owner: FieldOwner) -> Commit:
    return Commit(owner, "the pause", f"remove spec.paused from {owner.target} in Git")


def describe_values(owner: FieldOwner, before: float, after: float) -> str:
    """Names the Helm values that hold the weight, in a clause that continues ``describe_commit``. Empty unless exactly
    one Helm value of the owner has the weight ``before``."""
    canary = [path for path, one in owner.weight_values if one == before and not _STABLE_VALUE.search(path)]
    stable = [path for path, one in owner.weight_values if one == 100 - before and _STABLE_VALUE.search(path)]
    if len(canary) != 1 or len(stable) > 1:
        return ""
    values = [
        f"{canary[0]}: {before:g} -> {after:g}",
        *(f"{one}: {100 - before:g} -> {100 - after:g}" for one in stable),
    ]
    return f"; the Helm values of {owner.owner} have this weight in {', '.join(values)}"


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
    if groups := _describe_groups(before, operation.value):
        return f"{path}: {groups}"
    return f"{path}: {'' if before is None else f'{_format(before)} -> '}{_format(operation.value)}"


def _describe_groups(before: object, after: object) -> str:
    """The changed objects within a JSON text, such as the target groups of an ALB. Empty for other values."""
    old, new = (_INNERMOST_OBJECT.findall("".join(lenient.text(value).split())) for value in (before, after))
    changed = [pair for pair in zip(old, new, strict=False) if pair[0] != pair[1]]
    return ", ".join(" -> ".join(group[:_MAX_VALUE_LENGTH] for group in pair) for pair in changed[:_MAX_CHANGES])


def _format(value: object) -> str:
    text = json.dumps(value, default=str)
    return text if len(text) <= _MAX_VALUE_LENGTH else f"{text[:_MAX_VALUE_LENGTH]}…"
