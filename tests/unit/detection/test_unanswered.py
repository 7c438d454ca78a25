"""Few requests get no answer. Only the gateway counts them, and it knows no endpoints."""

import pytest

from tests.support.traffic.small_service import SmallService, ordinary

HANGS, CLOSES = {"seconds": 3600}, {"status": 502}


@pytest.mark.parametrize("can_cut", [True, False])
@pytest.mark.parametrize("change", [HANGS, CLOSES], ids=["hangs", "closes"])
def test_a_rare_endpoint_without_answers_is_named_and_rolled_back(change, can_cut):
    service = SmallService(1, fault=lambda one: one.path == "/checkout" and change, usual=ordinary, can_cut=can_cut)
    result = service.release()
    assert "no request to /checkout" in result.finding
    assert len(result.harmed) <= 20


@pytest.mark.parametrize("share", [0.03, 0.05])
def test_a_small_part_of_hanging_requests_is_rolled_back(share):
    result = SmallService(1, fault=lambda one: one.chance < share and HANGS, usual=ordinary).release()
    assert "(status 499)" in result.finding


@pytest.mark.parametrize(
    "trouble",
    [
        pytest.param(lambda one: one.chance < 0.01 and CLOSES, id="both versions lose connections"),
        pytest.param(lambda one: one.chance < 0.01 and HANGS, id="both versions hang"),
        pytest.param(lambda one: "canary" in one.pod and 40 < one.at < 41 and CLOSES, id="one burst"),
        pytest.param(lambda one: "canary" in one.pod and one.chance < 0.01 and {"status": 499}, id="clients leave"),
    ],
)
def test_an_endpoint_that_only_the_clients_of_stable_call_is_no_harm(trouble):
    def change(one):
        return {"path": "/"} if "canary" in one.pod and one.path == "/checkout" else trouble(one)

    result = SmallService(1, event=change, usual=ordinary).release()
    assert (result.strikes, result.is_promoted) == (0, True)


def test_after_a_strike_the_release_waits_for_a_request_to_the_endpoint():
    def fail(one):
        return one.path == "/checkout" and ({"path": "/"} if 150 < one.at < 350 else CLOSES)

    result = SmallService(
        1, event=lambda one: ("canary" in one.pod or 150 < one.at < 350) and fail(one), can_cut=True
    ).release()
    assert result.seconds > 350
    assert "/checkout" in result.finding
