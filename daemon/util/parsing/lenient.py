"""Reads decoded JSON or YAML that can contain anything. A missing value, or one of another type, is empty."""

from collections.abc import Iterator, Mapping
from typing import Any


def mapping(value: object) -> Mapping[str, Any]:
    """The value if it is an object, else an empty one."""
    return value if type(value) is dict or isinstance(value, Mapping) else {}


def sequence(value: object) -> list[Any]:
    """The value if it is a list, else an empty one."""
    return value if isinstance(value, list) else []


def text(value: object) -> str:
    """The value if it is a string, else an empty one."""
    return value if isinstance(value, str) else ""


def count(value: object) -> int:
    """The value if it is a positive integer of 32 bits, else 0."""
    return value if isinstance(value, int) and 0 < value < 2**31 else 0


def string_map(value: object) -> dict[str, str]:
    """The entries of an object whose values are strings."""
    return {key: entry for key, entry in mapping(value).items() if isinstance(entry, str)}


def list_mappings(parent: Mapping[str, Any], field: str) -> Iterator[tuple[int, Mapping[str, Any]]]:
    """The objects of a list with their indexes."""
    return ((index, entry) for index, entry in enumerate(sequence(parent.get(field))) if isinstance(entry, Mapping))


def field_text(parent: Mapping[str, Any], field: str) -> str:
    """The field as a string, also if it is a number. Empty if it is missing, null, false, 0 or empty."""
    return str(parent.get(field) or "")


def list_texts(parent: Mapping[str, Any], field: str) -> tuple[str, ...]:
    return tuple(map(str, sequence(parent.get(field))))


def at(value: object, *path: str) -> Any:
    """The value in nested objects. ``None`` if it is missing."""
    for name in path:
        value = mapping(value).get(name)
    return value
