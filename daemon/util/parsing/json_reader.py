"""Reads JSON from other systems, with limits for depth and number of values.

The number of values, not the number of bytes, determines the time and memory that a document needs.
``http_responses.read_body`` limits the bytes.
"""

import re
from typing import Any

import msgspec

MAX_DEPTH = 64
"""Levels of nesting. Real Kubernetes objects need about 25."""
MAX_VALUES = 50_000
"""Values and containers in one document. A VirtualService with 4,000 simple routes has about as many."""

_VALUE_BYTES = 100
"""Average memory of a decoded value with its key."""

_STRING = re.compile(rb'"[^"\\]*+(?:\\.[^"\\]*+)*+"', re.DOTALL)
_STRING_OR_BRACKET = re.compile(rb'"[^"\\]*+(?:\\.[^"\\]*+)*+"|[\[{]|[\]}]', re.DOTALL)


class MalformedJsonError(ValueError):
    """The document is not JSON, or exceeds a limit. The message does not quote it, because it may contain secrets."""


def loads(raw: bytes | bytearray | str | msgspec.Raw, *, depth: int = MAX_DEPTH, values: int = MAX_VALUES) -> Any:
    """Decodes a document. Raises only MalformedJsonError."""
    data = raw.encode("utf-8", "replace") if isinstance(raw, str) else bytes(raw)
    if _has_more_values(data, values):
        raise MalformedJsonError(f"more than {values} values")
    try:
        found = msgspec.json.decode(data)
    except RecursionError:
        raise MalformedJsonError(f"nested deeper than {depth} levels") from None
    except msgspec.MsgspecError as error:
        raise MalformedJsonError(f"not JSON: {error}") from None
    if _count_filled_containers(data) >= depth and _is_deeper(found, depth):
        raise MalformedJsonError(f"nested deeper than {depth} levels")
    return found


def estimate_memory(raw: bytes) -> int:
    """The bytes that a decoded document needs, approximately. Many small values need more than a long text."""
    return len(raw) + _VALUE_BYTES * _separators(raw)


def flatten(raw: bytes, depth: int) -> bytes:
    """Replaces every container below ``depth`` levels with ``null``.

    It needs about 100 ns per bracket and string, so it is only for documents that are too deep for the decoder.
    """
    kept: list[bytes] = []
    level = 0
    since = 0
    for token in _STRING_OR_BRACKET.finditer(raw):
        first = raw[token.start()]
        if first in b"[{":
            level += 1
            if level == depth + 1:
                kept += (raw[since : token.start()], b"null")
        elif first in b"]}":
            if level == depth + 1:
                since = token.end()
            level -= 1
    return b"".join([*kept, raw[since:]]) if level <= depth else b"".join(kept)


def _has_more_values(data: bytes, limit: int) -> bool:
    # The first count includes separators within strings. Only a document above the limit needs the exact count.
    return _separators(data) > limit and _separators(_STRING.sub(b"", data)) > limit


def _separators(data: bytes) -> int:
    return data.count(b",") + data.count(b"{") + data.count(b"[")


def _count_filled_containers(data: bytes) -> int:
    """At least the depth minus one. Most objects have too few of them to be too deep."""
    return data.count(b"{") + data.count(b"[") - data.count(b"{}")


def _is_deeper(value: Any, limit: int) -> bool:
    level = [value] if isinstance(value, dict | list) else []
    for _ in range(limit):
        if not level:
            return False
        level = [
            child
            for container in level
            for child in (container.values() if type(container) is dict else container)
            if type(child) is dict or type(child) is list
        ]
    return bool(level)
