"""Statistics of the load generator, and the configurable errors of the application."""

import itertools
from typing import Any

import pytest

from daemon.sandbox.demo.application import Application, Behaviour
from daemon.sandbox.demo.load import Response, Tally


@pytest.fixture
def tally() -> Tally:
    tally = Tally()
    for answer in (
        Response(1.0, 1.1, "v1", 200),
        Response(2.0, 2.1, "v2", 200),
        Response(3.0, 3.1, "v2", 500),
        Response(4.0, 5.5, "v2", 500),
        Response(5.0, 5.1, "v1", 200),
        Response(6.0, 6.1, "none", 503),
    ):
        tally.add(answer)
    return tally


def test_the_first_error_of_the_canary(tally: Tally) -> None:
    assert tally.first_error_at("v2") == 3.1
    assert tally.first_error_at("v1") is None


def test_requests_before_the_change_are_not_counted_as_sent_after_it(tally: Tally) -> None:
    assert tally.sent_after(4.5, "v2") == 0
    assert tally.responded_after(4.5, "v2") == 1
    assert tally.last_response_at("v2") == 5.5
    assert tally.last_sent_at("v2") == 4.0


def test_totals(tally: Tally) -> None:
    assert (tally.total, tally.failed) == (6, 3)
    assert tally.by_version_and_status["v2", 500] == 2
    assert tally.share("v2") == 0.5
    assert tally.share("v2", since=100.0) == 0.0


def test_errors_are_evenly_distributed() -> None:
    application = Application("v2", Behaviour(error_ratio=0.05))
    fails = [application._must_fail() for _ in range(100)]
    assert fails.count(True) == 5
    assert fails[19]


def test_errors_can_be_independent() -> None:
    application = Application("v2", Behaviour(error_ratio=0.5, random_errors=True))
    fails = [application._must_fail() for _ in range(1000)]
    assert 350 < fails.count(True) < 650
    assert any(before and after for before, after in itertools.pairwise(fails))


@pytest.mark.parametrize("behaviour", [{"error_ratio": 1.1}, {"error_ratio": -0.1}, {"latency_seconds": 61}])
def test_behaviour_has_limits(behaviour: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match="must be within"):
        Behaviour(**behaviour)
