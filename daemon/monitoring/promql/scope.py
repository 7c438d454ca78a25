"""Adds matchers to each selector of a query. It reads tokens, so it also accepts the extensions of MetricsQL."""

import re
from collections.abc import Mapping

_STRING = r"""(?:"(?:[^"\\]|\\.)*+"?|'(?:[^'\\]|\\.)*+'?|`[^`]*+`?)"""
_COMMENT = r"\#[^\n]*+"
_SPACE = rf"(?:\s|{_COMMENT})*+"
_TOKEN = re.compile(
    rf"{_STRING}|{_COMMENT}|\[[^]]*+\]?|[\d.][\w.]*+"
    rf"|(?:by|without|on|ignoring|group_left|group_right){_SPACE}\([^)]*+\)?"
    rf"|\{{(?P<matchers>(?:{_STRING}|{_COMMENT}|[^}}])*+)\}}?"
    rf"|(?P<name>[\w:][\w:.]*+)(?P<continues>(?={_SPACE}(?:[({{]|(?:by|without)\b)))?",
    re.DOTALL | re.IGNORECASE,
)
_LABEL = re.compile(rf"({_STRING}|[\w.]++)(\s*+[=!])?|{_COMMENT}", re.DOTALL)
_KEYWORD = re.compile(
    r"and|or|unless|atan2|bool|offset|group_left|group_right|inf|nan|default|if|ifnot|limit|keep_metric_names",
    re.IGNORECASE,
)


def restrict(query: str, matchers: Mapping[str, str]) -> str:
    """Adds ``matchers``, which are given by label, to each selector of the query. A selector that has its own matcher
    for a label keeps that."""

    def replace(token: re.Match[str]) -> str:
        if (own := token["matchers"]) is not None:
            labels = {name.strip("\"'`") for name, operator in _LABEL.findall(own) if operator}
            return "{" + "".join(f"{one}, " for label, one in matchers.items() if label not in labels) + token[0][1:]
        is_metric = token["name"] and token["continues"] is None and not _KEYWORD.fullmatch(token[0])
        return f"{token[0]}{{{', '.join(matchers.values())}}}" if is_metric else token[0]

    return _TOKEN.sub(replace, query) if matchers else query
