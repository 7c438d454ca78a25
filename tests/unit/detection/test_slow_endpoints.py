"""An endpoint gets the same two minutes to warm up as the whole service."""

import pytest

from daemon.model.measurements import DetectionLimits
from tests.support.traffic.small_service import SmallService, ordinary


def release(change, seed=1, **setup):
    """``change`` gets each request to /cart, and whether the canary serves it."""

    def event(one):
        return one.path == "/cart" and change(one, "canary" in one.pod)

    return SmallService(seed, event=event, usual=ordinary, **setup).release()


@pytest.mark.parametrize(("seconds", "can_cut"), [(0.9, False), (1.2, True), (2.0, False), (2.0, True)])
def test_an_endpoint_that_stays_far_slower_is_rolled_back(seconds, can_cut):
    result = release(lambda _, is_canary: is_canary and {"seconds": seconds}, can_cut=can_cut)
    assert f"requests to /cart take about {seconds * 1000:,.0f} ms on the canary" in result.finding
    assert "pullback.dev/intended-change" in result.finding
    assert 120 < result.seconds_to_finding < 160
    assert not result.strikes


_HARMLESS = {
    "a cold cache": lambda one, is_canary: is_canary and one.at < 100 and {"seconds": 2.0},
    "less than half a second": lambda one, is_canary: is_canary and {"seconds": one.seconds + 0.35},
    "less than five times": lambda one, is_canary: {"seconds": (0.1 + 0.6 * one.chance) * (3 if is_canary else 1)},
    "both versions": lambda one, _: one.at > 20 and {"seconds": 2.0},
    "a new endpoint": lambda _, is_canary: {"seconds": 2.0} if is_canary else {"status": 404},
    "a repaired endpoint": lambda _, is_canary: {"seconds": 2.0} if is_canary else {"status": 500},
}


@pytest.mark.parametrize("change", _HARMLESS)
def test_harmless_slowness_of_an_endpoint_ships(change):
    assert release(_HARMLESS[change]).is_promoted


def test_a_declared_endpoint_may_stay_slow():
    limits = DetectionLimits(intended_changes=("/cart",))
    assert release(lambda _, is_canary: is_canary and {"seconds": 2.0}, limits=limits).is_promoted
