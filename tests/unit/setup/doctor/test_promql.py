"""Labels, windows and thresholds of PromQL expressions."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from daemon.monitoring.promql import syntax
from daemon.monitoring.promql.analysis import ALL_LABELS, Labels, find_error_threshold, find_labels, find_windows
from daemon.monitoring.promql.syntax import Binary, Number, PromqlError, Selector

ALL = "everything"


def find_result_labels(text: str, **recorded: Labels) -> set[str] | str:
    found = find_labels(syntax.parse(text), recorded)
    return set(found.names) if found.is_exact else ALL if found == ALL_LABELS else f"all but {sorted(found.names)}"


@pytest.mark.parametrize(
    ("text", "left"),
    [
        ("up", ALL),
        ("sum(up)", set()),
        ("sum by (a, b) (up)", {"a", "b"}),
        ("sum(up) by (a)", {"a"}),
        ("SUM by (a,) (up)", {"a"}),
        ("sum without (a) (up)", "all but ['a']"),
        ("sum by (a) (sum by (a, b) (up))", {"a"}),
        ("sum by (a, c) (sum by (a, b) (up))", {"a"}),
        ("sum without (b) (sum by (a, b) (up))", {"a"}),
        ("topk(3, sum by (a) (up))", {"a"}),
        ('count_values by (a) ("v", up)', {"a", "v"}),
        ("histogram_quantile(0.95, sum by (le, a) (rate(x_bucket[5m])))", {"a"}),
        ('label_replace(sum by (a) (up), "b", "$1", "a", "(.*)")', {"a", "b"}),
        ('label_join(sum by (a) (up), "b", "-", "a")', {"a", "b"}),
        ("sum by (a) (up) / 2", {"a"}),
        ("2 > sum by (a) (up)", {"a"}),
        ("sum by (a, b) (x) / on (a) sum by (a) (y)", {"a"}),
        ("sum by (a, b) (x) / ignoring (b) sum by (a) (y)", {"a"}),
        ("sum by (a, b) (x) / on (a) group_left () sum by (a) (y)", {"a", "b"}),
        ("sum by (a, b) (x) / on (a) group_left (c) sum by (a, c) (y)", {"a", "b", "c"}),
        ("sum by (a) (x) * on (a) group_right sum by (a, d) (y)", {"a", "d"}),
        ("sum by (a) (x) and on () sum(y)", {"a"}),
        ("sum by (a, b) (x) or sum by (a) (y)", {"a"}),
        ("sum by (a) (x) unless sum by (b) (y)", {"a"}),
        ("vector(1)", set()),
        ("time() - sum by (a) (x)", {"a"}),
        ('absent(up{job="x", a=~"y"})', {"job"}),
        ("-sum by (a) (up)", {"a"}),
        ("sum by (a) (max_over_time(rate(x[1m])[10m:30s]))", {"a"}),
        ("sum by (a) (x offset -5m @ start())", {"a"}),
        ("round(sum by (a) (x), 0.1)", {"a"}),
        ("job:x:ratio > 0.5 # a comment\n", ALL),
        ('{__name__="x", a="b"}', ALL),
        ('{"a.metric", b="c"}', ALL),
        ("sum by (by) (x)", {"by"}),
    ],
)
def test_labels_of_results(text: str, left: set[str] | str) -> None:
    assert find_result_labels(text) == left


def test_labels_of_recorded_series() -> None:
    recorded = {"job:x:rate": Labels(True, frozenset({"a"}))}
    assert find_result_labels("job:x:rate > 1", **recorded) == {"a"}
    assert find_result_labels("sum by (a, b) (job:x:rate)", **recorded) == {"a"}


@pytest.mark.parametrize(
    "text",
    [
        "",
        "sum(",
        "up{a=b}",
        "up{a}",
        "up[5x]",
        "1 +",
        "sum by a (up)",
        "up }",
        "up{a='x}",
        "§",
        "rate(up)",
        "up offset",
        'up{a=~"("}',
        "sum(1)",
        "foo(up)",
        "up[5m] > 1",
        "1 and up",
        "{}",
        "up == bool",
        'up{a="b" or a="c"}',
    ],
)
def test_invalid_promql(text: str) -> None:
    with pytest.raises(PromqlError):
        syntax.parse(text)


@pytest.mark.parametrize("text", ["(" * 100_000 + "x" + ")" * 100_000, "-" * 100_000 + "x", "x or " * 50_000 + "x"])
def test_deep_nesting_is_refused(text: str) -> None:
    with pytest.raises(PromqlError, match="at most 250 operators and brackets"):
        syntax.parse(text)


@pytest.mark.parametrize("text", ["(" * 250 + "x" + ")" * 250, "-" * 250 + "x", "x + " * 250 + "x", "x ^ " * 250 + "x"])
def test_the_deepest_allowed_expression_can_be_analysed(text: str) -> None:
    found = syntax.parse(text)
    assert find_labels(found, {}) == ALL_LABELS
    assert find_error_threshold(found, {}) is None
    assert find_windows(found, {}) == []


@given(st.text(alphabet="sumbyrate(){}[]<>=!~\"'`abc 015.:,#\n+-*/%^@\\", max_size=60))
def test_random_texts_raise_only_the_documented_error(text: str) -> None:
    try:
        found = syntax.parse(text)
    except PromqlError:
        return
    find_labels(found, {})
    find_error_threshold(found, {})
    find_windows(found, {})


def test_operator_precedence() -> None:
    found = syntax.parse("a + b * c > 2 and d or e")
    assert isinstance(found, Binary)
    assert found.operator == "or"
    left = found.left
    assert isinstance(left, Binary)
    assert (left.operator, left.right) == ("and", Selector("d", ()))
    power = syntax.parse("-2 ^ 3 ^ 2")
    assert power == Binary("*", Number(-1.0), Binary("^", Number(2), Binary("^", Number(3), Number(2))))


@pytest.mark.parametrize(
    ("text", "share"),
    [
        ("sum(rate(e[1m])) / sum(rate(r[1m])) > 0.005", 0.005),
        ("sum(rate(e[1m])) / sum(rate(r[1m])) * 100 > 0.5", 0.005),
        ("100 * sum(e) / sum(r) >= 0.5", 0.005),
        ("0.005 < sum(e) / sum(r)", 0.005),
        ("1 - sum(ok) / sum(r) > 0.01", 0.01),
        ("sum(ok) / sum(r) < 0.99", 0.01),
        ("100 - sum(ok) / sum(r) * 100 > 0.5", 0.005),
        ("sum(e) / sum(r) > 1 / 200", 0.005),
        ("sum(r) > 20 and sum(e) / sum(r) > 0.02", 0.02),
        ("sum(e) / sum(r) - on (a) group_left () stable > 0.015", 0.015),
        ("sum(e) / 60 > 0.5", None),
        ("sum(e) > 5", None),
        ("histogram_quantile(0.95, sum by (le) (rate(x[1m]))) > 0.2", None),
    ],
)
def test_error_thresholds(text: str, share: float | None) -> None:
    found = find_error_threshold(syntax.parse(text), {})
    assert found == (None if share is None else pytest.approx(share))


def test_recording_rules_are_followed() -> None:
    recordings = {
        "job:e:ratio": syntax.parse("sum(rate(e[2m])) / sum(rate(r[2m]))"),
        "loop": syntax.parse("loop > 1"),
    }
    expression = syntax.parse("job:e:ratio > 0.01")
    assert find_windows(expression, recordings) == [120.0, 120.0]
    assert find_error_threshold(expression, recordings) == pytest.approx(0.01)
    assert find_windows(syntax.parse("loop"), recordings) == []
