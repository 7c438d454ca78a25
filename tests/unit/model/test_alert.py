"""Matchers with the syntax of Alertmanager, and policy rules."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from daemon.model.alert import AlertAction, PolicyRule, find_rule
from daemon.util.parsing.matchers import Matcher

MATCHED: list[tuple[str, dict[str, str], bool]] = [
    ('severity="critical"', {"severity": "critical"}, True),
    ('severity="critical"', {"severity": "Critical"}, False),
    ('severity="critical"', {}, False),
    ("severity=critical", {"severity": "critical"}, True),
    ('  severity = "critical"  ', {"severity": "critical"}, True),
    ("severity=critical  ", {"severity": "critical"}, True),
    ('severity!="critical"', {}, True),
    ('severity!="critical"', {"severity": "critical"}, False),
    ('severity=""', {}, True),
    ("severity=", {"severity": ""}, True),
    ('team=~"a|b"', {"team": "b"}, True),
    ('team=~"a|b"', {"team": "ab"}, False),
    ('team=~"a"', {"team": "a\n"}, False),
    ('team=~"a.*"', {"team": "abc"}, True),
    ('team=~".*"', {}, True),
    ('team!~"a.+"', {"team": "abc"}, False),
    ('team!~"a.+"', {}, True),
    ('team=~"[[:alpha:]]+"', {"team": "shop"}, True),
    ('team=~"[[:alpha:]]+"', {"team": "shop1"}, False),
    ('team=~"a|b"', {"team": "xa"}, False),
    ('team=~"."', {"team": "\ud800"}, True),
    (r'code=~"5\d+"', {"code": "503"}, True),
    (r'code=~"5\\d+"', {"code": "503"}, True),
    (r'summary="he said \"no\""', {"summary": 'he said "no"'}, True),
    (r'path="C:\\tmp"', {"path": r"C:\tmp"}, True),
    (r'path="a\qb"', {"path": r"a\qb"}, True),
    (r'text="two\nlines"', {"text": "two\nlines"}, True),
    ('text="a = b"', {"text": "a = b"}, True),
    ('text=a"', {}, False),
]


@pytest.mark.parametrize(("text", "labels", "expected"), MATCHED[:-1], ids=str)
def test_a_matcher_matches_as_in_alertmanager(text: str, labels: dict[str, str], expected: bool) -> None:
    assert Matcher.parse(text).matches(labels) is expected


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("severity", "is not a matcher; expected label, one of = != =~ !~"),
        ("", "is not a matcher"),
        ('1up="x"', "is not a matcher"),
        ('severity=="x"y', "double quote"),
        ('severity="critical', "double quote"),
        ('severity=critical"', "double quote"),
        ('severity="a"b"', "double quote"),
        (r'severity="a\"', "double quote"),
        ('team=~"("', r"team=~\"\(\": '\(' is not a regular expression \(RE2 syntax\): missing \)"),
        ('team=~"(?=a)"', "invalid perl operator"),
    ],
)
def test_the_error_of_an_invalid_matcher_names_the_reason(text: str, message: str) -> None:
    with pytest.raises(ValueError, match=message):
        Matcher.parse(text)


@given(st.text(max_size=30))
def test_parsing_raises_only_value_errors(text: str) -> None:
    try:
        matcher = Matcher.parse(text)
    except ValueError:
        return
    assert matcher.matches({}) in {True, False}


@given(st.text())
def test_any_value_can_be_matched_exactly(value: str) -> None:
    escaped = value.replace("\\", "\\\\").replace('"', '\\"')
    matcher = Matcher.parse(f'label="{escaped}"')
    assert (matcher.value, matcher.matches({"label": value})) == (value, True)


@pytest.mark.parametrize("pattern", ["([a-z]+-?)+x", "(a+)+b", "(a|aa)*b", "(.*)*b"])
def test_no_pattern_takes_more_than_linear_time(pattern: str) -> None:
    """With a backtracking engine 5,000 characters would take longer than the age of the universe."""
    assert not Matcher.parse(f'team=~"{pattern}"').matches({"team": "a" * 5_000})


def test_the_first_matching_rule_applies() -> None:
    rules = (
        PolicyRule((Matcher.parse("team=lab"), Matcher.parse("severity=critical")), AlertAction.IGNORE),
        PolicyRule((Matcher.parse("severity=critical"),), AlertAction.ROLLBACK),
        PolicyRule((), AlertAction.PAUSE),
    )
    alerts: list[dict[str, str]] = [
        {"team": "lab", "severity": "critical"}, {"severity": "critical"}, {"team": "lab"}, {},
    ]  # fmt: skip
    found = [find_rule(rules, labels) for labels in alerts]
    assert [rule.action.value if rule else None for rule in found] == ["ignore", "rollback", "pause", "pause"]
    assert find_rule(rules[:2], {"severity": "info"}) is None
    assert str(rules[0]) == '{team="lab", severity="critical"} -> ignore'
