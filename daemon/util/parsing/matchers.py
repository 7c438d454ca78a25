"""Label matchers with the syntax and meaning of Alertmanager's ``matchers``."""

import dataclasses
import re
from collections.abc import Mapping
from typing import override

from daemon.util.parsing.patterns import Pattern

_QUOTED = r'"(?:[^"\\]|\\.)*+"'
_QUOTED_OR_REST = _QUOTED + "?"
"""Matches a text in quotes. A quote that is not closed takes the rest of the text, because each later quote would
otherwise search the rest again."""
_NAME = r"""(?!\d)[^\s{}!=~,\\"'`]+"""
_LABEL_AND_OPERATOR = re.compile(rf"\s*(?P<label>{_QUOTED}|{_NAME})\s*(?P<operator>=~|!~|!=|=)")
_ESCAPE = re.compile(r'\\([n"\\])')
"""The escape sequences of Alertmanager. It keeps any other backslash, as in ``\\d``."""
_LIST_ITEM = re.compile(rf"(?:{_QUOTED_OR_REST}|[^,])+", re.DOTALL)
_OTHER_QUOTES = re.compile(
    rf"{_QUOTED_OR_REST}|(?<=[=~])\s*+"
    r"(?P<quoted>'[^']*+'|`[^`]*+`|\u2018[^\u2018\u2019]*+\u2019|\u201c[^\u201c\u201d]*+\u201d)(?=\s*+(?:[,}]|$))",
    re.DOTALL,
)
_SECOND_MATCHER = re.compile(r"\s[\w.]+\s*(?:=|!=|!~)")


@dataclasses.dataclass(frozen=True, slots=True)
class Matcher:
    """One label matcher. Regular expressions match the whole value. An absent label counts as an empty string."""

    label: str
    operator: str
    value: str
    pattern: Pattern | None = None

    @classmethod
    def build(cls, label: str, operator: str, value: str, *, is_foreign: bool = False) -> Matcher:
        """Builds a matcher, and compiles its regular expression if it has one. Raises ValueError if that is invalid."""
        return cls(label, operator, value, Pattern(value, is_foreign=is_foreign) if operator in {"=~", "!~"} else None)

    @classmethod
    def parse(cls, text: str) -> Matcher:
        """Parses ``severity="critical"``. Raises ValueError with the reason and the expected form."""
        return _parse_one(_with_double_quotes(text))

    def matches(self, labels: Mapping[str, str]) -> bool:
        actual = labels.get(self.label, "")
        if self.pattern is not None:
            return self.pattern.matches(actual) is (self.operator == "=~")
        return (actual == self.value) is (self.operator == "=")

    @override
    def __str__(self) -> str:
        label = self.label if re.fullmatch(_NAME, self.label) else f'"{self.label}"'
        return f'{label}{self.operator}"{self.value}"'


def parse_route_matchers(text: str) -> tuple[Matcher, ...]:
    """Parses ``{a="b", c=d}`` as Alertmanager does, for which single quotes belong to a value. Raises ValueError."""
    return tuple(_parse_one(item, is_foreign=True) for item in _split(text))


def parse_matchers(text: str) -> tuple[Matcher, ...]:
    """Parses a list in Pullback's own configuration, where all kinds of quotes enclose a value.

    Raises ValueError, also for mistakes with which a matcher would be valid but never match.
    """
    text = _with_double_quotes(text)
    items = _split(text) or [text]
    head = _LABEL_AND_OPERATOR.match(text)
    if head is not None and "~" in head["operator"] and not all(map(_LABEL_AND_OPERATOR.match, items)):
        items = [text]  # the comma belongs to a regular expression without quotes, such as 5\d{1,2}
    matchers = tuple(map(_parse_one, items))
    for item, matcher in zip(items, matchers, strict=True):
        if not item.endswith('"') and (matcher.value.startswith(("=", "'")) or _SECOND_MATCHER.search(matcher.value)):
            raise ValueError(
                f"{item!r} compares {matcher.label} with {matcher.value!r}; expected one of = != =~ !~, "
                "a value in double quotes, and commas between matchers"
            )
    return matchers


def _split(text: str) -> list[str]:
    text = text.strip()
    inner = text[1:].removesuffix("}") if text.startswith("{") else text
    return [item.strip() for item in _LIST_ITEM.findall(inner) if item.strip()]


def _with_double_quotes(text: str) -> str:
    def replace(match: re.Match[str]) -> str:
        return '"' + match["quoted"][1:-1].replace('"', '\\"') + '"' if match["quoted"] else match[0]

    return _OTHER_QUOTES.sub(replace, text)


def _parse_one(text: str, *, is_foreign: bool = False) -> Matcher:
    head = _LABEL_AND_OPERATOR.match(text)
    if head is None:
        raise ValueError(
            f'{text!r} is not a matcher; expected label, one of = != =~ !~, and a value, as in severity="critical"'
        )
    label = _unquote(head["label"], text)
    value = _unquote(text[head.end() :].strip(), text)
    try:
        return Matcher.build(label, head["operator"], value, is_foreign=is_foreign)
    except ValueError as error:
        raise ValueError(f"{text}: {error}") from error


def _unquote(part: str, text: str) -> str:
    if len(part) > 1 and part[0] == part[-1] == '"':
        part = part[1:-1]
    unescaped = _ESCAPE.sub("", part)
    if '"' in unescaped or unescaped.endswith("\\"):
        raise ValueError(f"{text!r} has a double quote that is not closed, or not escaped")
    return _ESCAPE.sub(lambda escape: "\n" if escape[1] == "n" else escape[1], part)
