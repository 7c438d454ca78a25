"""Lists of matchers in Pullback's configuration."""

import pytest

from daemon.util.parsing.matchers import parse_matchers


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("severity='critical'", ['severity="critical"']),
        ("severity = \u201ccritical\u201d", ['severity="critical"']),
        ("severity=critical,team=a", ['severity="critical"', 'team="a"']),
        ("""{a="x,y", b!~'p,q', c="='z',",}""", ['a="x,y"', 'b!~"p,q"', "c=\"='z',\""]),
        ('"service name"=web, k8s.pod=a, größe=1', ['"service name"="web"', 'k8s.pod="a"', 'größe="1"']),
        (r"code=~5\d{1,2}", [r'code=~"5\d{1,2}"']),
    ],
)
def test_matchers_are_read_as_meant(text, expected):
    assert list(map(str, parse_matchers(text))) == expected


@pytest.mark.parametrize("text", ["", "{}", "a==b", "a=b c=d", "a='b", "severity=critical,warning", "a: b"])
def test_a_matcher_that_would_never_match_is_an_error(text):
    with pytest.raises(ValueError, match="expected"):
        parse_matchers(text)
