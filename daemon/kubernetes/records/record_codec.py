"""Converts the classes of the model to the JSON of a record, and back. The classes are the only list of fields.

A field ``is_lasting`` is stored as ``lasting``, and ``last_at`` as ``lastAt``. ``_NAMES`` has the exceptions.

People can write records, and a later release can have more states. Therefore, a wrong text or number is empty, and a
section or an entry of a list is left out if it lacks its time or its state.
"""

import dataclasses
import datetime
import enum
import functools
import typing
from collections.abc import Callable, Mapping
from typing import Any

import cattrs
from cattrs import gen
from pydantic.alias_generators import to_camel

from daemon.kubernetes.records import status_fields, verdict_fields
from daemon.model import configuration, overrule, revision, rollback, rollback_status, route
from daemon.model.canary import CanaryRef
from daemon.model.gate import CheckState, ImageDigest
from daemon.model.notice import DeliveryState
from daemon.model.pod_start import StartCause
from daemon.model.verdict import CanaryVerdict
from daemon.util.parsing import formats, json_reader, lenient
from daemon.util.parsing.fields import as_number, as_text, read_enum

_NAMES: Mapping[type, Mapping[str, str]] = {
    rollback.AlertRecord: {"generator_url": "generatorURL", "external_url": "externalURL"},
    rollback.Condition: {"at": "lastTransitionTime"},
    rollback.StatusPatch: {"next_template": "nextTemplateHash", "judged": "judgedVersion", "drill_result": "drill"},
    rollback_status.EvidenceRecord: {"at": "storedAt"},
    revision.CheckRecord: {"stored_verdict": "verdict"},
    revision.CanaryRevision: {
        "stable_template": "stableTemplateHash",
        "stable_content": "stableContentHash",
        "digests": "images",
    },
}
_UNKNOWN: Mapping[type, enum.Enum] = {
    type(member): member
    for member in (
        rollback.RollbackPhase.PENDING,
        revision.RevisionPhase.PENDING,
        revision.EntryKind.FLAGGER,
        CheckState.UNDECIDED,
        StartCause.UNKNOWN,
    )
}
"""For each enum, the member that a state of a later release counts as. Other unknown states make a section
unreadable."""
_KEYS: Mapping[type, str] = {DeliveryState: "channel", ImageDigest: "image"}
"""The field that identifies a list entry of each class. An entry without it is left out."""
_SPARSE = frozenset(
    {
        "stable_pods",
        "is_suppressed",
        "matched_by",
        "subject",
        "is_firing",
        "is_ignored",
        "drift",
        "routes",
        "statement",
        "is_older_trouble",
        "undo",
    }
)
"""The fields whose default is not written, because older definitions lack them."""
_FIELD_WRITERS: Mapping[str, Callable[[Any], Any]] = {
    **dict.fromkeys(
        ("detail", "error", "message", "statement", "text", "undo"), lambda text: text[: status_fields.MAX_TEXT_LENGTH]
    ),
    "has_failed_checks": lambda has_failed: has_failed or None,
}
_MAX_ENTRIES = 2_000
"""The most entries that are read from a list. Only the lists about routes can be longer."""

_converter = cattrs.Converter(detailed_validation=False)


def read[T](kind: type[T], stored: object) -> T | None:
    """Reads a section of a record as ``kind``. Returns None if the section is missing or unreadable."""
    return _converter.structure(stored, kind | None)  # type: ignore[arg-type]


def read_fields(kind: type, stored: Mapping[str, Any], names: frozenset[str]) -> dict[str, Any]:
    """Reads the fields of ``kind`` that are in ``names``, as far as the section has them."""
    return {
        field.name: read_value(value, field.type)
        for stored_name, field, read_value in _list_readers(kind, names)
        if (value := stored.get(stored_name)) is not None
    }


@functools.cache
def _list_readers(kind: type, names: frozenset[str]) -> list[tuple[str, Any, Callable[[Any, Any], Any]]]:
    fields = (field for field in dataclasses.fields(kind) if field.name in names)
    return [(_name(kind, field.name), field, _converter.get_structure_hook(field.type)) for field in fields]


def write_fields(kind: type, values: Mapping[str, Any]) -> dict[str, Any]:
    """Converts values of fields of ``kind`` to a merge patch. None removes a field, and a list replaces the stored
    one."""
    return {_name(kind, name): write(value) for name, value in values.items()}


def write(value: object) -> Any:
    return _converter.unstructure(value)


# -- classes


@functools.cache
def _name(kind: type, field: str) -> str:
    return _NAMES.get(kind, {}).get(field) or to_camel(field.removeprefix("is_").removeprefix("has_"))


def _is_section(kind: Any) -> bool:
    return dataclasses.is_dataclass(kind) and kind not in _SINGLE_VALUES


@_converter.register_structure_hook_factory(_is_section)
def _build_section_reader(kind: type) -> Callable[[Any, Any], Any]:
    fields = [field for field in dataclasses.fields(kind) if field.compare]
    renames: dict[str, Any] = {field.name: gen.override(rename=_name(kind, field.name)) for field in fields}
    if kind is revision.TimelineEntry:
        renames["count"] = gen.override(struct_hook=lambda count, _: max(1, int(as_number(count) or 0)))
    structure: Any = gen.make_dict_structure_fn(kind, _converter, **renames)
    required = dict.fromkeys(_name(kind, field.name) for field in fields if field.default is dataclasses.MISSING)
    return lambda stored, _: structure({**required, **lenient.mapping(stored)}, kind)


@_converter.register_unstructure_hook_factory(_is_section)
def _build_section_writer(kind: type) -> Callable[[Any], Any]:
    overrides: dict[str, Any] = {
        field.name: gen.override(
            rename=_name(kind, field.name),
            omit=not field.compare,
            omit_if_default=field.name in _SPARSE,
            unstruct_hook=_FIELD_WRITERS.get(field.name),
        )
        for field in dataclasses.fields(kind)
    }
    return gen.make_dict_unstructure_fn(kind, _converter, **overrides)


# -- lists and optional values


def _is_list(kind: Any) -> bool:
    return typing.get_origin(kind) is tuple or kind is tuple


@_converter.register_structure_hook_factory(_is_list)
def _build_list_reader(kind: Any) -> Callable[[Any, Any], Any]:
    entry_kind = typing.get_args(kind)[0]
    read_entry = _converter.get_structure_hook(entry_kind)
    key = _KEYS.get(entry_kind)
    limit = json_reader.MAX_VALUES if entry_kind in {route.OriginalValue, route.WeightChange} else _MAX_ENTRIES
    has_sections = _is_section(entry_kind)

    def read_list(stored: Any, _: Any) -> tuple[Any, ...]:
        entries = []
        for entry in lenient.sequence(stored)[:limit]:
            if isinstance(entry, dict) is has_sections and (key is None or entry.get(key)):
                try:
                    entries.append(read_entry(entry, entry_kind))
                except ValueError:
                    continue
        return tuple(entries)

    return read_list


def _write_list(entries: tuple[Any, ...]) -> list[Any]:
    """Writes a list without null fields. In a list, a merge patch would store null, which the schema does not allow."""
    return [status_fields.without_nulls(one) if isinstance(one, dict) else one for one in map(write, entries)]


@_converter.register_structure_hook_factory(lambda kind: type(None) in typing.get_args(kind))
def _build_optional_reader(kind: Any) -> Callable[[Any, Any], Any]:
    inner = typing.get_args(kind)[0]
    read_inner = _converter.get_structure_hook(inner)

    def read_optional(stored: Any, _: Any) -> Any:
        try:
            return None if stored is None else read_inner(stored, inner)
        except ValueError:
            return None

    return read_optional


# -- single values


def _require[T](value: T | None) -> T:
    if value is None:
        raise ValueError("unreadable")
    return value


def _read_state(stored: Any, kind: Any) -> Any:
    return _require(read_enum(kind, stored, _UNKNOWN.get(kind)))


def _read_route(stored: Any) -> route.RouteRef:
    kind, _, path = as_text(stored).partition(" ")
    return route.RouteRef(kind, *path.partition("/")[::2])


_SINGLE_VALUES: Mapping[Any, tuple[Callable[[Any], Any], Callable[[Any], Any]]] = {
    str: (as_text, str),
    bool: (lambda stored: stored is True, bool),
    int: (lambda stored: int(as_number(stored) or 0), int),
    float: (lambda stored: float(_require(as_number(stored))), lambda number: number),
    datetime.datetime: (lambda stored: _require(formats.parse_time(stored)), formats.format_time),
    route.RouteRef: (_read_route, str),
    CanaryRef: (lambda stored: CanaryRef(*as_text(stored).partition("/")[::2]), str),
    CanaryVerdict: (lambda stored: verdict_fields.read(lenient.mapping(stored)), verdict_fields.write),
    overrule.JudgedVersion: (lambda stored: overrule.read_judged_version(lenient.text(stored)), lambda one: one.dump()),
    configuration.ConfigHistory: (
        lambda stored: configuration.read_history(lenient.text(stored)),
        configuration.write_history,
    ),
}
"""For each type that is stored as one value: the function that reads it, and the function that writes it."""


def _register(kind: Any, read_value: Callable[[Any], Any], write_value: Callable[[Any], Any]) -> None:
    _converter.register_structure_hook(kind, lambda stored, _: read_value(stored))
    _converter.register_unstructure_hook(kind, write_value)


for _kind, _functions in _SINGLE_VALUES.items():
    _register(_kind, *_functions)
_converter.register_unstructure_hook_func(_is_list, _write_list)
_converter.register_structure_hook_func(lambda kind: kind == Mapping[str, str], lambda one, _: lenient.string_map(one))
_converter.register_structure_hook(enum.StrEnum, _read_state)
_converter.register_unstructure_hook(enum.StrEnum, lambda state: state.value)
