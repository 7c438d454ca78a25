"""Matchers are added to each selector of a query, and to nothing else."""

import pytest

from daemon.monitoring.promql.scope import restrict


@pytest.mark.parametrize(
    "marked",
    [
        "up<> offset 5m > bool 1e3",
        'sum by (le, job) (rate(a:b {^x="}{up", y=~`c=`}[5m:1m])) / ON (job) group_left (pod) count(b<>) without (x)',
        'label_replace({^"http.server", "a.b"="c"}, "c", "up", "", "") # up',
        'a{c="other"} or online<> @ start() unless bytes<> * Inf',
    ],
)
def test_each_selector_is_restricted(marked):
    query, expected = marked.replace("<>", "").replace("^", ""), marked.replace("<>", '{c="1"}').replace("^", 'c="1", ')
    assert restrict(query, {"c": 'c="1"'}) == expected
