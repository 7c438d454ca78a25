"""The verdict of the detection in the status of a ``CanaryRevision``.

The classes of the model are its only description. pydantic derives the JSON from them, and also the schema that
``make generate`` writes.
"""

import dataclasses
import datetime
from collections.abc import Mapping
from typing import Any

import pydantic
from pydantic.alias_generators import to_camel

from daemon.kubernetes.records import status_fields
from daemon.model.verdict import CanaryVerdict, Strike, VerdictState
from daemon.util.parsing import formats
from daemon.util.parsing.fields import read_enum, read_text

_MAX_REPAIRS = 8


def _name_field(name: str) -> str:
    """The name under which a field is stored. For example, ``is_struck`` is stored as ``struck``."""
    return to_camel(name.removeprefix("is_").removeprefix("has_"))


@dataclasses.dataclass(frozen=True)
class _Strike:
    """Clear evidence of harm."""

    # pydantic would store the tuple ``Strike`` as a list.
    at: pydantic.AwareDatetime
    """When it began."""
    evidence: str = ""
    """What was seen."""
    weight: float = 0.0
    """The weight that the canary had, in percent."""


@dataclasses.dataclass(frozen=True, slots=True)
class _Verdict(CanaryVerdict):
    state: VerdictState = VerdictState.UNKNOWN
    strikes: tuple[_Strike, ...] = ()  # type: ignore[assignment]


class StoredVerdict(pydantic.RootModel[_Verdict]):
    """``status.checks[].verdict``."""

    model_config = pydantic.ConfigDict(alias_generator=_name_field, allow_inf_nan=False, defer_build=True)


def _copy_fields(verdict: CanaryVerdict, **changes: Any) -> dict[str, Any]:
    return {field.name: getattr(verdict, field.name) for field in dataclasses.fields(verdict)} | changes


def write(verdict: CanaryVerdict) -> dict[str, Any]:
    """Converts a verdict to JSON. Fields with their default are left out."""
    stored = _Verdict(**_copy_fields(verdict, strikes=tuple(_Strike(*strike) for strike in verdict.strikes)))
    fields = StoredVerdict.model_construct(stored).model_dump(by_alias=True, exclude_defaults=True, warnings=False)
    # Definitions before schema version 7 accept only whole seconds.
    seconds = {name: round(fields[name]) for name in ("differentSeconds", "suspectedSeconds") if name in fields}
    written: dict[str, Any] = _to_json({"state": verdict.state} | fields | seconds)
    return written


def _to_json(value: Any) -> Any:
    match value:
        case dict():
            return {name: _to_json(part) for name, part in value.items()}
        case tuple():
            return [_to_json(part) for part in value]
        case datetime.datetime():
            return formats.format_time(value)
        case str():
            return str(value)[: status_fields.MAX_TEXT_LENGTH]
    return value


def read(fields: Mapping[str, Any]) -> CanaryVerdict | None:
    """Reads a stored verdict. An unreadable value gets its default, and an unreadable entry of a list is left out."""
    if not fields:
        return None
    document: Any = dict(fields)
    for _ in range(_MAX_REPAIRS):
        try:
            stored = StoredVerdict.model_validate(document).root
        except pydantic.ValidationError as error:
            problem = error.errors(include_input=False)[0]
            document = _without(document, problem["loc"][: -1 if problem["type"] == "missing" else None])
        else:
            strikes = tuple(Strike(strike.at, strike.evidence, strike.weight) for strike in stored.strikes)
            return CanaryVerdict(**_copy_fields(stored, strikes=strikes))
    state = read_enum(VerdictState, fields.get("state"), VerdictState.UNKNOWN)
    return CanaryVerdict(state, read_text(fields, "evidence"))


def _without(document: Any, path: tuple[int | str, ...]) -> Any:
    """Returns a copy of ``document`` that lacks the value at ``path``."""
    if not path or not isinstance(document, dict | list):
        return {}
    key, *rest = path
    copy: Any = document.copy()
    if rest:
        copy[key] = _without(copy[key], tuple(rest))
    else:
        del copy[key]
    return copy
