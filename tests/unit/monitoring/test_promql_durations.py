"""The durations and numbers of Prometheus 3, which the parser does not know."""

import pytest

from daemon.monitoring.promql.analysis import find_windows
from daemon.monitoring.promql.syntax import PromqlError, list_selectors, parse


@pytest.mark.parametrize(
    ("query", "windows"),
    [
        ("rate(a[2*1m])", [120]),
        ("rate(a[ (1h30m - 30) / 2 ])", [2685]),
        ("rate(a[2^3 % 5])", [3]),
        ("rate(a[max(step(), 5m)] offset (1m * 2))", [300]),
        ("rate(a[min_of(1m, 5m)] offset -(1m + range()))", [60]),
        ("max_over_time(rate(a[1m])[1h/2:2*5s])", [60, 1800]),
        ("max_over_time(a[5m+5m:])", [600]),
        ("rate(a[5m] anchored) > 1_000", [300]),
    ],
)
def test_a_duration_is_computed(query, windows):
    assert find_windows(parse(query), {}) == windows


def test_names_and_strings_stay():
    (selector,) = list_selectors(parse('job:1_0:offset{path="[2*1m] 1_0"} # [?]'))
    assert (selector.metric, selector.matchers[0].value) == ("job:1_0:offset", "[2*1m] 1_0")


@pytest.mark.parametrize("duration", ["2*", "1m/0", "2**3", "9^9^9", "1m-2m", "a+1", "exit(1)", "1m*" * 99 + "1"])
def test_an_invalid_duration_is_refused(duration):
    with pytest.raises(PromqlError):
        parse(f"rate(a[{duration}])")
