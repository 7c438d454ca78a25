"""An expression or a pattern from outside has a bounded cost. The tests count the work, and measure no time."""

import urllib.parse

import pytest
import re2

from daemon.cluster.correlation.alert_expression import correlate_alert
from daemon.model.alert import DefaultMode
from daemon.model.canary import CanaryRef
from daemon.monitoring.promql import syntax
from daemon.monitoring.promql.syntax import LabelMatcher, PromqlError
from daemon.util.parsing import matchers
from tests.support.builders.identities import CART, identity, index, outcome
from tests.support.simulation.cpu_time import is_linear


@pytest.fixture
def compiled(monkeypatch):
    """The patterns that RE2 compiles. The PromQL parser must get none, because it compiles them without a limit."""
    patterns, compile_pattern, parse = [], re2.compile, syntax.parser.parse

    def record(text, options):
        assert options.max_mem <= 128 * 1024
        patterns.append(text)
        return compile_pattern(text, options)

    def parse_without_patterns(text):
        assert "~" not in text
        return parse(text)

    monkeypatch.setattr(re2, "compile", record)
    monkeypatch.setattr(syntax.parser, "parse", parse_without_patterns)
    return patterns


def find(expression, *canaries):
    known = index(*canaries or [identity(CART)], fallback=DefaultMode.AUTO)
    url = "/graph?g0.expr=" + urllib.parse.quote_plus(expression)
    return correlate_alert({"alertname": "CanaryErrors"}, url, known, lambda one, _: known.correlate(one))


def select(label, pattern, count):
    return "a{" + ",".join(f'{label}!~"{pattern}{number}"' for number in range(count)) + "}"


def test_patterns_of_labels_that_no_canary_has_are_not_compiled(compiled):
    assert outcome(find(select("b1", r"\\pL{200}", 50))) == "shop/cart"
    assert compiled == []


@pytest.mark.parametrize(
    "expression",
    [
        select("pod", r"\\pL{200}", 50),
        select("pod", r"\\pL" * 1000, 1),
        select("pod", "a{1000}" * 500, 1),
        select("pod", "x", 200),
        " or ".join(["a"] * 240),
        select("b", "x", 1000) + "+a" * 200,
    ],
    ids=["large", "classes", "repetitions", "many patterns", "many selectors", "copies"],
)
def test_a_costly_expression_is_reported_and_matches_nothing(expression, compiled):
    result = find(expression)
    assert (outcome(result), "the expression cannot be read" in result.detail) == ("unmatched", True)
    assert len(compiled) <= 16


def test_a_pattern_is_compiled_once_for_all_canaries(compiled):
    canaries = [identity(CanaryRef("shop", f"app{number}")) for number in range(50)]
    assert outcome(find('a{pod=~"app7-.+"} / b{pod=~"app7-.+"}', *canaries)) == "shop/app7"
    assert compiled == ["app7-.+"]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (r'a{b=~"c\\.d"}', [LabelMatcher("b", "=~", r"c\.d")]),
        ("a{b !~ # why\n `c\\d`, e='=~'}", [LabelMatcher("b", "!~", r"c\d"), LabelMatcher("e", "=", "=~")]),
        ('{b!~""} # c=~"', [LabelMatcher("b", "!~", "")]),
    ],
)
def test_the_parser_returns_patterns_as_they_are_written(text, expected):
    assert list(syntax.parse(text).matchers) == expected


@pytest.mark.parametrize("text", ['a{b=~"("}', "a{b=~c}", 'a{b=~"c}', '{b=~".*"}', 'a =~ "b"'])
def test_invalid_matchers_stay_errors(text):
    with pytest.raises(PromqlError):
        syntax.parse(text)


def test_a_costly_pattern_of_an_alertmanager_route_is_refused():
    with pytest.raises(ValueError, match="too large"):
        matchers.parse_route_matchers(r'a=~"\pL{200}"')
    assert matchers.parse_matchers(r'a=~"\pL{20}"')[0].matches({"a": "é" * 20})


@pytest.mark.parametrize("parse", [matchers.parse_matchers, matchers.parse_route_matchers, syntax.parse])
def test_a_quote_that_is_not_closed_needs_linear_time(parse):
    def reject(size):
        with pytest.raises(ValueError, match=r"."):
            parse('{a="' + r"\"" * size)

    assert is_linear(reject, 2000)
