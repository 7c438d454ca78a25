"""Cleans and truncates texts of unknown origin before they are sent or printed."""

import re
from collections.abc import Sequence

ELLIPSIS = "…"

# All control characters except line breaks and tabs, and the marks that change the text direction: with them a line
# can look different from what it contains.
_INVISIBLE = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]")
_URL_CREDENTIALS = re.compile(r"://[^\s/?#]+@")


def without_credentials(text: str) -> str:
    """Removes the user and the password from each URL in the text."""
    return _URL_CREDENTIALS.sub("://", text)


def clean(text: str) -> str:
    """Removes invisible characters, and replaces what UTF-8 cannot encode."""
    return _INVISIBLE.sub("", text).encode("utf-8", "replace").decode("utf-8")


def to_single_line(text: str) -> str:
    """Cleans the text and replaces each sequence of white space with one space."""
    return " ".join(clean(text).split())


def utf16_length(text: str) -> int:
    """The length in UTF-16 code units. No vendor of a notification channel counts more for a character."""
    return len(text.encode("utf-16-le")) // 2


def truncate(text: str, limit: int) -> str:
    """Shortens a text to at most ``limit`` UTF-16 code units. A truncated text ends with an ellipsis."""
    if utf16_length(text) <= limit:
        return text
    return text.encode("utf-16-le")[: 2 * (limit - 1)].decode("utf-16-le", "ignore") + ELLIPSIS


def truncate_line(text: str, limit: int) -> str:
    """The text on one line, with at most ``limit`` UTF-16 code units."""
    return truncate(to_single_line(text), limit)


def quote_line(text: str, limit: int) -> str:
    """Prepares foreign text as the end of a sentence. The result has no backticks, because they mark the commands of
    Pullback."""
    return truncate_line(text.replace("`", "'"), limit).rstrip(".")


def abridge(names: Sequence[object], limit: int) -> str:
    """The first ``limit`` names, and the number of the others: ``a, b and 3 more``."""
    more = f" and {len(names) - limit} more" if len(names) > limit else ""
    return ", ".join(map(str, names[:limit])) + more


def truncate_bytes(text: str, max_bytes: int) -> str:
    """Shortens a text to at most ``max_bytes`` of UTF-8. A truncated text ends with an ellipsis."""
    content = text.encode()
    if len(content) <= max_bytes:
        return text
    return content[: max_bytes - len(ELLIPSIS.encode())].decode("utf-8", "ignore") + ELLIPSIS


def utf8_prefix(text: str, max_bytes: int) -> str:
    """The beginning of the text in UTF-8, without a partial character at the end and without an ellipsis."""
    return text.encode(errors="replace")[:max_bytes].decode(errors="ignore")
