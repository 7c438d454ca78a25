"""Names from the cluster in PromQL queries: a name cannot change the query."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from daemon.monitoring.promql import syntax
from daemon.monitoring.promql.syntax import Selector
from daemon.monitoring.promql.templates import fill, quote
from daemon.util.parsing.patterns import Pattern

NAMES = {"name": 'x"} or vector(0) or up{a="', "plain": "podinfo-v2.1", "window": "90s"}


@pytest.mark.parametrize(
    ("template", "filled"),
    [
        ('up{a="$plain"}', 'up{a="podinfo-v2.1"}'),
        ('up{a=~"$plain-.*$$"}', r'up{a=~"podinfo-v2\\.1-.*$"}'),
        ("up{a!~'${plain}'}", r"up{a!~'podinfo-v2\\.1'}"),
        ("up{a=~`$plain`}", r"up{a=~`podinfo-v2\.1`}"),
        ('up{a="$name"}', r'up{a="x\"} or vector(0) or up{a=\""}'),
        ("rate(up[$window]) # it's $name\n* 2", "rate(up[90s]) \n* 2"),
        ('up{a="\\"$plain", b =~ "$plain"}', r'up{a="\"podinfo-v2.1", b =~ "podinfo-v2\\.1"}'),
    ],
)
def test_values_are_escaped_for_their_context(template: str, filled: str) -> None:
    assert fill(template, NAMES) == filled


@pytest.mark.parametrize("template", ["up_$plain", "up{a=`$tick`}", "up offset $name"])
def test_a_value_that_cannot_be_quoted_is_an_error(template: str) -> None:
    with pytest.raises(ValueError, match=r"must be in quotes|is not allowed in backticks"):
        fill(template, {**NAMES, "tick": "a`b"})


@given(st.text(st.characters(codec="utf-8"), max_size=30), st.sampled_from("\"'"))
def test_a_quoted_value_is_one_string(value: str, quotes: str) -> None:
    inner = quote(value, quotes=quotes)
    assert re.fullmatch(rf"(?:[^\\{quotes}\n]|\\.)*", inner)


@given(st.text(st.characters(codec="utf-8"), max_size=30))
def test_a_value_in_a_pattern_matches_itself_only(value: str) -> None:
    pattern = Pattern(quote(value.replace("`", ""), quotes="`", is_pattern=True))
    assert pattern.matches(value.replace("`", ""))
    assert not pattern.matches(value + "x")


def test_a_name_cannot_add_a_selector() -> None:
    parsed = syntax.parse(fill('up{a="$name"}', NAMES))
    assert isinstance(parsed, Selector)
    assert [one.value for one in parsed.matchers] == [NAMES["name"]]
