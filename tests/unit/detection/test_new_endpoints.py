"""An endpoint that only the canary serves has no duration on stable to compare with."""

import pytest

from daemon.model.measurements import DetectionLimits
from tests.support.traffic.small_service import SmallService, ordinary


def release(on_canary, on_stable, **setup):
    """Both are the changed fields of every tenth request."""

    def event(one):
        return one.path == "/cart" and (on_canary if "canary" in one.pod else on_stable)

    return SmallService(1, event=event, usual=ordinary, **setup).release()


@pytest.mark.parametrize(
    ("seconds", "on_stable"),
    [
        (3, {"path": "/export", "status": 404}),
        (8, {"path": "", "status": 404}),
        (4, {"path": "/export", "status": 500}),
    ],
)
def test_a_slow_answer_is_better_than_none(seconds, on_stable):
    result = release({"path": "/export", "seconds": seconds}, on_stable, timeout=30)
    assert (result.is_promoted, result.held) == (True, [])


def test_a_new_endpoint_can_be_declared_although_stable_gets_no_request_to_it():
    limits = DetectionLimits(intended_changes=("/export",))
    result = release({"path": "/export", "seconds": 4}, None, limits=limits)
    assert result.is_promoted
    assert result.report.endswith("this change is intended")


def test_a_new_name_does_not_excuse_an_endpoint_that_stable_serves():
    assert "were much slower" in release({"path": "/carts/{id}", "seconds": 4}, None).finding


def test_a_new_endpoint_does_not_excuse_the_others():
    def event(one):
        if one.path == "/cart":
            return {"path": "/export", "seconds": 8} if "canary" in one.pod else {"path": "", "status": 404}
        return "canary" in one.pod and {"seconds": 0.7}

    assert (
        "requests to / take about 700 ms" in SmallService(1, event=event, usual=ordinary, timeout=30).release().finding
    )
