"""Reads fields of objects that people can write. A missing field, or a value of another type, is empty.

Unlike ``lenient``, these functions limit the length of a list and the size of a number.
"""

import functools
from collections.abc import Mapping, Sequence
from typing import Any

from daemon.util.parsing import lenient

_MAX_NUMBER = 10**12
_MAX_ENTRIES = 2_000


def read_mapping(document: Any, field: str) -> Mapping[str, Any]:
    return lenient.mapping(lenient.at(document, field))


def read_list(document: Any, field: str, limit: int = _MAX_ENTRIES) -> Sequence[Any]:
    """The first ``limit`` entries of the list in this field."""
    return lenient.sequence(lenient.at(document, field))[:limit] or ()


def read_text(document: Any, field: str) -> str:
    return as_text(lenient.at(document, field))


def as_text(value: object) -> str:
    return "" if isinstance(value, (dict, list)) else str(value or "")


def read_texts(document: Any, field: str) -> tuple[str, ...]:
    return tuple(str(item) for item in read_list(document, field) if not isinstance(item, dict | list))


def read_text_mapping(document: Any, field: str) -> dict[str, str]:
    """The entries of an object whose values are strings."""
    return lenient.string_map(lenient.at(document, field))


def as_number(value: object) -> float | None:
    """The value if it is a number, else None. A number that is too large to calculate with gives None too."""
    return value if isinstance(value, (int, float)) and -_MAX_NUMBER < value < _MAX_NUMBER else None


def read_integer(document: Any, field: str) -> int:
    return int(as_number(lenient.at(document, field)) or 0)


def read_enum(enum: Any, value: object, default: Any) -> Any:
    """The member of ``enum`` with this text as its value."""
    return _index_members(enum).get(value, default) if isinstance(value, str) else default


@functools.cache
def _index_members(enum: Any) -> Mapping[str, Any]:
    return {member.value: member for member in enum}
