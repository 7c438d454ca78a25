"""Reads decoded JSON or YAML that can contain anything. A missing value, or one of another type, is empty."""

from collections.abc import Mapping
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


def string_map(value: object) -> dict[str, str]:
    """The entries of an object whose values are strings."""
    return {key: entry for key, entry in mapping(value).items() if isinstance(entry, str)}


def at(value: object, *path: str) -> Any:
    """The value in nested objects. ``None`` if it is missing."""
    for name in path:
        value = mapping(value).get(name)
    return value
