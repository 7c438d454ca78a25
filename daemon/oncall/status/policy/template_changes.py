"""Says what a version changes, from two pod templates without secrets. Pure."""

import difflib
import json
from collections.abc import Iterator

from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import at, mapping, sequence

_CONTAINERS = ("containers", "initContainers")
_DESCRIBED = frozenset({"name", "image", "env", "command", "args", *_CONTAINERS})
_COPY_SUFFIX = "-primary"
"""The suffix that Flagger adds to the names of the ConfigMaps, Secrets and labels that the stable pods use."""


def describe_changes(old: Json, new: Json) -> list[str]:
    """Describes how two pod templates differ: one line for each change, the images first."""
    before = _containers(old)
    after = _containers(new)
    if len(before) == len(after) == 1:
        before = dict(zip(after, before.values(), strict=True))  # two Deployments can name theirs differently
    lines = [f"container {name}: added, with {one.get('image')}" for name, one in after.items() if name not in before]
    lines += [f"container {name}: removed" for name in before if name not in after]
    for compare in (_compare_images, _compare_variables, _compare_arguments, _compare_other_fields):
        for name in filter(before.__contains__, after):
            owner = f"{name}: " if len(after) > 1 else ""
            lines += [owner + line for line in compare(before[name], after[name])]
    return [
        *lines,
        *(f"pod {one}" for one in _compare_other_fields(mapping(old.get("spec")), mapping(new.get("spec")))),
    ]


def _containers(template: Json) -> dict[str, Json]:
    return {name: one for field in _CONTAINERS for name, one in _by_name(at(template, "spec", field)).items()}


def _by_name(entries: object) -> dict[str, Json]:
    return {str(at(one, "name")): mapping(one) for one in sequence(entries)}


def _compare_images(old: Json, new: Json) -> Iterator[str]:
    before = str(old.get("image"))
    after = str(new.get("image"))
    if before != after:
        folder = before[: before.rfind("/") + 1]
        shared = len(folder) if folder == after[: after.rfind("/") + 1] else 0
        yield f"image {before[shared:]} -> {after[shared:]}"


def _compare_variables(old: Json, new: Json) -> Iterator[str]:
    before = _by_name(old.get("env"))
    after = _by_name(new.get("env"))
    for name in after | before:
        first = before.get(name)
        second = after.get(name)
        has_same_source = _is_same(at(first, "valueFrom"), at(second, "valueFrom"))
        if first is None or second is None or first.get("value") != second.get("value") or not has_same_source:
            yield f"variable {name}: {_describe_value(first)} -> {_describe_value(second)}"


def _describe_value(variable: Json | None) -> str:
    if variable is None:
        return "(not set)"
    for kind, source in mapping(variable.get("valueFrom")).items():
        parts = (at(source, field) for field in ("name", "key", "fieldPath", "resource"))
        return f"({kind} {'/'.join(str(one) for one in parts if one)})"
    return str(variable.get("value") or '""')


def _compare_arguments(old: Json, new: Json) -> Iterator[str]:
    before = _list_arguments(old)
    after = _list_arguments(new)
    for change, old_start, old_end, new_start, new_end in difflib.SequenceMatcher(None, before, after).get_opcodes():
        if change != "equal":
            first = " ".join(before[old_start:old_end])
            second = " ".join(after[new_start:new_end])
            yield f"argument {first or '(none)'} -> {second or '(none)'}"


def _list_arguments(container: Json) -> list[str]:
    """The command and the arguments of a container. An option and its value are one entry: a value alone says
    nothing."""
    found: list[str] = []
    for word in map(str, (*sequence(container.get("command")), *sequence(container.get("args")))):
        follows_option = found and found[-1].startswith("-") and not {"=", " "} & set(found[-1])
        if follows_option and not word.startswith("-"):
            found[-1] += f" {word}"
        else:
            found.append(word)
    return found


def _compare_other_fields(old: Json, new: Json) -> Iterator[str]:
    if changed := sorted(one for one in {*old, *new} - _DESCRIBED if not _is_same(old.get(one), new.get(one))):
        yield f"settings: {', '.join(changed)}"


def _is_same(old: object, new: object) -> bool:
    before, after = (json.dumps(one or None, sort_keys=True).replace(f'{_COPY_SUFFIX}"', '"') for one in (old, new))
    return before == after
