"""A gateway counts both versions together, and the pods have no metrics.

Pullback cannot tell the versions apart, so it pages, and users fare as under the controller alone (invariant 21).
"""

import pytest

from tests.bench.scoreboard.hours import incidents, report


@pytest.mark.parametrize("seed", [24, 4], ids=["migration", "peak"])
def test_an_outage_behind_one_counter_ends_as_without_pullback(seed):
    result = report.judge(incidents.generate(seed))
    assert not result.failures.is_less_safe, f"{result.end}: {result.failures}"
