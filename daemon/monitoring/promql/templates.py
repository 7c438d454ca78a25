"""Fills PromQL templates with names from the cluster. The names are escaped, so they cannot change the query.

``$name`` and ``${name}`` are placeholders, ``$$`` is a dollar sign.
"""

import functools
import re
import string
from collections import defaultdict
from collections.abc import Callable, Mapping

from daemon.monitoring.promql import syntax

_LITERAL = re.compile(r"""(?P<comment>\#[^\n]*)|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`""", re.DOTALL)
_NUMBER_OR_DURATION = re.compile(r"[A-Za-z0-9_.]*")
"""Matches the only values that are allowed outside quotes, for example ``90s``."""
_SAMPLE_VALUE = "98765s"
_REGEX_CHARACTERS = str.maketrans({character: f"\\{character}" for character in r"\.+*?()|[]{}^$"})


def quote(value: str, *, quotes: str = '"', is_pattern: bool = False) -> str:
    """Escapes ``value`` for a string in ``quotes`` (``"``, ``'`` or a backtick).

    With ``is_pattern`` the string is a regular expression, and the result matches exactly ``value``. Raises ValueError
    for a backtick within backticks, which PromQL cannot express.
    """
    if is_pattern:
        value = value.translate(_REGEX_CHARACTERS)
    if quotes == "`":
        if "`" in value:
            raise ValueError("a value with a backtick is not allowed in backticks")
        return value
    escaped = value.replace("\\", "\\\\").replace(quotes, f"\\{quotes}")
    return "".join(one if one.isprintable() else f"\\U{ord(one):08x}" for one in escaped)


def fill(template: str, values: Mapping[str, str]) -> str:
    """Returns the query with its placeholders filled in. Raises ValueError for a name outside quotes, and KeyError for
    an unknown placeholder."""
    parts: list[str] = []
    end = 0
    for literal in _LITERAL.finditer(template):
        before = template[end : literal.start()]
        text = literal[0]
        is_pattern = before.rstrip().endswith(("=~", "!~"))
        parts.append(_substitute(before, values, _check_unquoted))
        if literal["comment"] is None:
            escape = functools.partial(quote, quotes=text[0], is_pattern=is_pattern)
            parts.append(_substitute(text, values, escape))
        end = literal.end()
    parts.append(_substitute(template[end:], values, _check_unquoted))
    return "".join(parts)


def _substitute(text: str, values: Mapping[str, str], escape: Callable[[str], str]) -> str:
    template = string.Template(text)
    return template.substitute({name: escape(values[name]) for name in template.get_identifiers()})


def _check_unquoted(value: str) -> str:
    if not _NUMBER_OR_DURATION.fullmatch(value):
        raise ValueError(f"{value!r} must be in quotes: only numbers and durations are allowed outside")
    return value


def metric_names(query: str) -> tuple[str, ...]:
    """The names of the metrics in a query, in their order. Empty if it is not PromQL, as with MetricsQL."""
    try:
        # A duration is valid wherever a placeholder is.
        expression = syntax.parse(string.Template(query).safe_substitute(defaultdict(lambda: _SAMPLE_VALUE)))
    except syntax.PromqlError:
        return ()
    names = (one.metric for one in syntax.list_selectors(expression))
    return tuple(dict.fromkeys(name for name in names if name and _SAMPLE_VALUE not in name))


def name_label(name: str) -> str:
    """Writes the name of a label for PromQL. Names such as ``http.route`` need quotes."""
    return name if name.isascii() and name.isidentifier() else f'"{quote(name)}"'


def select(name: str, matchers: str) -> str:
    metric = select_metric(name)
    return f"{name}{{{matchers}}}" if metric == name else f"{metric[:-1]}, {matchers}}}"


def select_metric(name: str) -> str:
    """The selector of a metric. Names such as ``http.server.duration`` need quotes."""
    return name if name.isascii() and name.replace(":", "_").isidentifier() else f'{{__name__="{quote(name)}"}}'
