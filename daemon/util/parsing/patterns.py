"""Regular expressions in RE2 syntax, as in Alertmanager and Prometheus.

RE2 matches in time linear in the length of the text. It has no backreferences and no look-around assertions. A short
pattern can still need megabytes to compile, so patterns that others than the administrator write have limits.
"""

import re
from typing import override

import re2

_OPTIONS = re2.Options()
# The error is raised; without this RE2 also prints it to standard error.
_OPTIONS.log_errors = False

_FOREIGN_OPTIONS = re2.Options()
_FOREIGN_OPTIONS.log_errors = False
_FOREIGN_OPTIONS.max_mem = 128 * 1024
_MAX_FOREIGN_LENGTH = 4096
_MAX_COSTLY_PARTS = 8
"""The limit for Unicode classes and counted repetitions in a foreign pattern. RE2 expands them before it applies its
limit of memory."""
_COSTLY_PART = re.compile(r"\\[pP]|\{\d*,?\d{3}")
_TOO_LARGE = "pattern too large"


class CostlyPatternError(ValueError):
    """The pattern can be valid, but it exceeds the limits for foreign patterns."""


class Pattern:
    """One compiled pattern. Equal to another one with the same text."""

    __slots__ = ("_compiled", "text")

    def __init__(self, text: str, *, is_foreign: bool = False) -> None:
        """Raises ValueError with the reason when ``text`` is not valid RE2 syntax, or is foreign and too costly."""
        self.text = text
        if is_foreign and (len(text) > _MAX_FOREIGN_LENGTH or len(_COSTLY_PART.findall(text)) > _MAX_COSTLY_PARTS):
            raise CostlyPatternError(f"the regular expression {text[:40]!r} is too large")
        try:
            self._compiled = re2.compile(text, _FOREIGN_OPTIONS if is_foreign else _OPTIONS)
        except UnicodeEncodeError as error:
            raise ValueError(f"{text!r} is not a regular expression: not valid Unicode") from error
        except re2.error as error:
            reason = error.args[0]
            message = reason.decode(errors="replace") if isinstance(reason, bytes) else str(reason)
            if is_foreign and message.startswith(_TOO_LARGE):
                raise CostlyPatternError(f"the regular expression {text[:40]!r} is too large") from error
            raise ValueError(f"{text!r} is not a regular expression (RE2 syntax): {message}") from error

    def estimate_steps(self, text: str) -> int:
        """The most steps that a comparison with this text can need."""
        return int(self._compiled.programsize) * len(text)

    def matches(self, text: str) -> bool:
        """Whether the whole text matches."""
        return self._compiled.fullmatch(_encoded(text)) is not None

    def is_found_in(self, text: str) -> bool:
        """Whether any part of the text matches."""
        return self._compiled.search(_encoded(text)) is not None

    def replace(self, text: str, replacement: str, *, group: str) -> str:
        """Replaces every match. Where the pattern has groups whose name begins with ``group``, only the text of such a
        group is replaced."""
        raw = _encoded(text)
        groups = [index for name, index in self._compiled.groupindex.items() if name.startswith(group)]
        parts: list[bytes] = []
        end = 0
        for match in self._compiled.finditer(raw):
            spans = [match.span(index) for index in groups if match.start(index) >= 0]
            for start, stop in spans or [match.span()]:
                parts += [raw[end:start], replacement.encode()]
                end = stop
        return b"".join([*parts, raw[end:]]).decode() if parts else text

    @override
    def __eq__(self, other: object) -> bool:
        return isinstance(other, Pattern) and other.text == self.text

    @override
    def __hash__(self) -> int:
        return hash(self.text)

    @override
    def __repr__(self) -> str:
        return f"Pattern({self.text!r})"


def _encoded(text: str) -> bytes:
    # JSON can contain lone surrogates, which UTF-8 cannot represent.
    return text.encode(errors="replace")
