"""Writes JSON for the API server."""

import json

_GO_ESCAPES = {ord(character): f"\\u{ord(character):04x}" for character in "<>&\u2028\u2029"}


def dumps_as_go(value: object, *, separators: tuple[str, str] | None = None) -> str:
    """Encodes JSON, and escapes the same characters as Go does.

    The operation ``test`` of a JSON Patch compares encoded texts. With another spelling of ``&`` or ``ö``, it fails.
    """
    return json.dumps(value, ensure_ascii=False, separators=separators).translate(_GO_ESCAPES)
