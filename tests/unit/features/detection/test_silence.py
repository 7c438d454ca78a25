"""A canary without answers is stopped if it loses requests, and left alone if none reaches it."""

import pytest

from daemon.features.detection.policy import detection
from daemon.features.detection.policy.silence import Silence
from daemon.model.measurements import GatewayInterval, PodInterval, RequestCounters, TrafficSplit
from tests.support.traffic.controller import Controller


def _release(rate, *, is_lost, by_gateway, step=60, applies_weight=False):
    """The verdict of every other second. Nothing counts a request of the canary, and no client gives up."""
    controller, verdicts = Controller((20, 50), step, can_cut=False), []
    while not controller.has_ended:
        answered = RequestCounters(2 * rate * (1 - is_lost * controller.weight / 100))
        pods, gateway = ([PodInterval("new", RequestCounters())], [PodInterval("old", answered)]), None
        if by_gateway:
            pods, gateway = ([], []), GatewayInterval(RequestCounters(), answered, applies_weight=applies_weight)
        split = TrafficSplit(controller.weight, 1, 1)
        controller.comparison = detection.add_interval(
            controller.comparison, *pods, 2, controller.limits, gateway, split=split
        )
        controller.advance(2 * (len(verdicts) + 1))
        verdicts.append(controller.verdict)
    return verdicts


@pytest.mark.parametrize("rate", [1, 15, 400])
def test_callers_that_keep_their_connections_cause_no_hold_and_are_named(rate):
    verdicts = _release(rate, is_lost=False, by_gateway=False)
    assert {(verdict.state, verdict.awaits_evidence) for verdict in verdicts} == {("unknown", False)}
    assert "keep their connections" in verdicts[-1].evidence
    assert verdicts[-1].is_lasting
    assert verdicts[-1].is_unjudged


@pytest.mark.parametrize("rate", [1, 15])
@pytest.mark.parametrize("applies_weight", [True, False])
def test_silence_is_no_strike_where_clients_can_stick_to_stable(rate, applies_weight):
    last = _release(rate, is_lost=False, by_gateway=True, applies_weight=applies_weight)[-1]
    assert bool(last.strikes) is applies_weight


@pytest.mark.parametrize("by_gateway", [True, False])
@pytest.mark.parametrize(("rate", "step"), [(8, 60), (10, 20), (25, 30), (400, 12)])
def test_a_hang_that_nothing_counts_is_rolled_back(rate, step, by_gateway):
    assert _release(rate, is_lost=True, by_gateway=by_gateway, step=step)[-1].state == "failing"


def test_the_last_visitor_of_a_quiet_canary_can_leave():
    silence = Silence().add(RequestCounters(30), RequestCounters(30), 60, 50)
    silence = silence.add(RequestCounters(), RequestCounters(60), 120, 50)
    assert silence.find(0.05, 1.0, has_backlog=False).level.name == "DIFFERENT"


def test_the_expected_requests_follow_the_weight_of_each_moment():
    silence = Silence().add(RequestCounters(), RequestCounters(2550), 170, 25)
    silence = silence.add(RequestCounters(), RequestCounters(150), 10, 50)
    assert silence.find(0.01, 1.0, has_backlog=False, has_proxy=False).text.endswith("about 1,000")
