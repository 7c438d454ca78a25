"""Reads JSON from other systems, with limits for depth and number of values.

The number of values, not the number of bytes, determines the time and memory that a document needs.
``http_responses.read_body`` limits the bytes.
"""

import re
from typing import Any

import msgspec

MAX_DEPTH = 64
"""The default limit for the levels of nesting. Real Kubernetes objects need about 25."""
MAX_VALUES = 50_000
"""The default limit for the values and containers in one document. A VirtualService with 4,000 simple routes has about
as many."""

_VALUE_BYTES = 100
"""Average memory of a decoded value with its key."""

_NOT_PUNCTUATION = bytes(set(range(256)) - set(b'[]{},"'))
_TO_SQUARE_BRACKETS = bytes.maketrans(b"{}", b"[]")
_STRING_OR_BRACKET = re.compile(rb'"[^"\\]*+(?:\\.[^"\\]*+)*+"|[\[{]|[\]}]', re.DOTALL)


class MalformedJsonError(ValueError):
    """The document is not JSON, or exceeds a limit. The message does not quote it, because it may contain secrets."""


class Document:
    """JSON that is not decoded yet. The limits apply to its punctuation, so no loop in Python visits its values."""

    def __init__(self, raw: bytes | bytearray | str | msgspec.Raw) -> None:
        self._data = raw.encode("utf-8", "replace") if isinstance(raw, str) else bytes(raw)
        self._punctuation = _drop_escapes(self._data).translate(_TO_SQUARE_BRACKETS, _NOT_PUNCTUATION)

    def estimate_memory(self) -> int:
        """The bytes that the decoded document needs, approximately. Many small values need more than a long text."""
        return len(self._data) + _VALUE_BYTES * _count_values(self._punctuation)

    def decode(self, *, depth: int = MAX_DEPTH, values: int = MAX_VALUES) -> Any:
        """The value of the document. Raises only MalformedJsonError."""
        structure = _drop_strings(self._punctuation)
        if _count_values(structure) > values:
            raise MalformedJsonError(f"more than {values} values")
        try:
            found = msgspec.json.decode(self._data)
        except RecursionError:
            raise MalformedJsonError(f"nested deeper than {depth} levels") from None
        except msgspec.MsgspecError as error:
            raise MalformedJsonError(f"not JSON: {error}") from None
        if _is_deeper(structure, depth):
            raise MalformedJsonError(f"nested deeper than {depth} levels")
        return found


def loads(raw: bytes | bytearray | str | msgspec.Raw, *, depth: int = MAX_DEPTH, values: int = MAX_VALUES) -> Any:
    """Decodes a document. Raises only MalformedJsonError."""
    return Document(raw).decode(depth=depth, values=values)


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


def _drop_escapes(data: bytes) -> bytes:
    """Removes escaped quotes and backslashes, so that each quote that is left begins or ends a string."""
    start = data.find(b"\\")
    if start < 0:
        return data
    # The search for one byte is many times quicker than a replacement, and most objects have escapes in one field.
    end = data.rfind(b"\\") + 2
    return b"".join((data[:start], data[start:end].replace(b"\\\\", b"").replace(b'\\"', b""), data[end:]))


def _drop_strings(punctuation: bytes) -> bytes:
    # Most strings have no punctuation. It is quicker to remove those first.
    return b"".join(punctuation.replace(b'""', b"").split(b'"')[::2])


def _count_values(punctuation: bytes) -> int:
    return punctuation.count(b",") + punctuation.count(b"[")


def _is_deeper(structure: bytes, limit: int) -> bool:
    """Whether the brackets are nested deeper than ``limit``. Each round removes the innermost containers, so a document
    lasts as many rounds as it has levels."""
    brackets = structure.replace(b",", b"")
    for levels_left in range(limit, 0, -1):
        if len(brackets) <= 2 * levels_left:
            return False
        brackets = brackets.replace(b"[]", b"")
    return bool(brackets)
