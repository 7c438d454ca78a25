"""At 25 requests per second, faults stop a release of 90 seconds, and healthy events do not."""

import itertools
import math
import statistics

import pytest

from daemon.model.measurements import DetectionLimits
from tests.support.traffic.small_service import FAULTS, HARMLESS, HEALTHY, PASSING_TROUBLE, SmallService, ordinary

_SETUPS = pytest.mark.parametrize(
    "setup",
    [{}, {"pods": 2, "timeout": 10, "read_every": 4}, {"after": 0, "read_every": math.inf}],
    ids=["one pod", "two expensive pods", "only a gateway, from the first request"],
)


@_SETUPS
@pytest.mark.parametrize(
    ("fault", "hold", "finding", "text"),
    [
        ("30% of the connections close", 10, 16, "requests failed on the canary"),
        ("The same, but the gateway retries: 11% get 502", 25, 30, "requests failed on the canary"),
        ("All pods deadlock", 8, 17, "hung until the client gave up"),
        ("One pod deadlocks", 10, 23, "hung until the client gave up"),
        ("Requests take 3 s", 10, 45, "on the canary"),
    ],
)
def test_a_fault_is_held_and_then_found(fault, hold, finding, text, setup):
    result = SmallService(1, fault=FAULTS[fault], **setup).release()
    assert result.seconds_to_hold <= hold
    assert result.seconds_to_finding <= finding
    assert text in result.finding


@pytest.mark.parametrize("seed", range(4))
def test_a_rare_endpoint_is_held_by_its_fourth_failure_and_found_by_its_tenth(seed):
    result = SmallService(seed, fault=FAULTS["An endpoint with 1% of the requests fails"], pods=1 + seed % 2).release()
    assert result.held[0] < result.harmed[3]
    assert len(result.harmed) <= 10
    assert "requests to /checkout failed" in result.finding


@pytest.mark.parametrize(("seed", "usual_errors"), [(1, 0.05), (6, 0.05), (3, 0.1), (23, 0.1)])
def test_a_dead_endpoint_is_found_although_it_sometimes_fails_on_stable(seed, usual_errors):
    failed_on = []

    def fail(one):
        if one.path == "/checkout" and ("canary" in one.pod or one.chance < usual_errors):
            failed_on.append(one.pod.partition("-")[0])
            return {"status": 500}
        return None

    result = SmallService(seed, event=fail, pods=1 + seed % 2, usual=ordinary).release()
    assert "requests to /checkout failed" in result.finding
    assert "stable" in failed_on
    assert failed_on.count("canary") <= 15


@pytest.mark.parametrize("seed", range(3))
def test_after_a_strike_the_release_waits_for_a_request_to_the_endpoint_that_failed(seed):
    def fail(one):
        """The endpoint gets no request for 200 seconds."""
        return one.path == "/cart" and ({"path": "/"} if 40 < one.at < 240 else {"status": 500})

    result = SmallService(seed, event=lambda one: "canary" in one.pod and fail(one), can_cut=True).release()
    assert result.seconds > 240
    assert "/cart" in result.finding


@pytest.mark.parametrize("seconds", [4, 7])
def test_late_answers_from_before_a_strike_do_not_count_as_the_recovery_of_their_endpoint(seconds):
    def delay(one):
        return one.path == "/cart" and ({"path": "/"} if 50 < one.at < 260 else {"seconds": seconds})

    for seed in range(2):
        result = SmallService(seed, fault=delay, timeout=30, can_cut=True).release()
        assert result.seconds > 260
        assert "/cart" in result.finding


@pytest.mark.parametrize("seed", [54, 68, 76])
def test_a_few_errors_of_stable_excuse_no_closed_connections(seed):
    fault = FAULTS["The same, but the gateway retries: 11% get 502"]
    assert SmallService(seed, fault=fault, usual=ordinary).release().seconds_to_finding < 30


@pytest.mark.parametrize("share", [0.1, 1.0])
def test_an_outage_is_shared_although_only_the_canary_closes_its_connections(share):
    def fail(one):
        return 30 < one.at < 70 and one.chance < share and {"status": 500 if "stable" in one.pod else 502}

    assert SmallService(1, event=fail, usual=ordinary).release().is_promoted


@pytest.mark.parametrize("can_cut", [True, False])
def test_ordinary_errors_do_not_delay_the_finding_of_closed_connections(can_cut):
    fault = FAULTS["The same, but the gateway retries: 11% get 502"]
    results = [SmallService(seed, fault=fault, usual=ordinary, can_cut=can_cut).release() for seed in range(5)]
    assert statistics.median(len(one.harmed) for one in results) <= 13


@pytest.mark.parametrize("timeout", [2, 10])
@pytest.mark.parametrize("event", HEALTHY)
def test_a_healthy_release_is_promoted(event, timeout):
    result = SmallService(timeout, timeout=timeout, **HEALTHY[event]).release()
    assert result.harmed
    assert result.is_promoted
    assert result.seconds < (240 if result.strikes else 130)


def test_a_release_without_events_is_not_held():
    assert SmallService(1).release().held == []


@_SETUPS
def test_clear_slowness_holds_until_it_ends(setup):
    result = SmallService(1, fault=lambda one: one.at < 100 and {"seconds": 0.3}, **setup).release()
    assert result.seconds_to_hold < 15
    assert 100 < result.held[-1] < 120
    assert result.is_promoted
    assert result.seconds > 160


@pytest.mark.parametrize("seed", range(3))
def test_a_canary_that_is_about_twice_as_slow_is_held_only_once(seed):
    def delay(one):
        extra = 0.05 + max(0, 1 - one.at / 30) if "canary" in one.pod else 0
        return {"seconds": 0.02 + 0.05 * one.chance + extra}

    result = SmallService(seed, event=delay).release()
    assert result.is_promoted
    assert max(later - earlier for earlier, later in itertools.pairwise(result.held)) < 1


def test_an_extremely_slow_canary_that_keeps_improving_is_promoted():
    service = SmallService(1, fault=lambda one: one.at < 100 and {"seconds": 4 - one.at / 25}, after=0)
    assert service.release().is_promoted


def test_a_few_long_requests_of_both_versions_do_not_hold():
    assert SmallService(1, event=lambda one: one.chance < 0.03 and {"seconds": 4}).release().held == []


def test_a_fix_is_not_slower_than_a_stable_version_that_fails_fast():
    result = SmallService(1, event=lambda one: {"status": 500} if "stable" in one.pod else {"seconds": 1.2}).release()
    assert result.held == []


def test_clients_that_also_leave_stable_are_no_harm():
    def leave(one):
        return one.at < 60 and one.chance < (0.08 if "stable" in one.pod else 0.4) and {"status": 499}

    result = SmallService(1, event=leave).release()
    assert result.is_promoted


@pytest.mark.parametrize("can_cut", [True, False])
@pytest.mark.parametrize(
    ("fault", "harmed", "text"),
    [
        ("All get 403", 100, "(status 403)"),
        ("All get 429", 300, "(status 429)"),
        ("All are redirected", 100, "(status 302)"),
        ("An endpoint with 10% of the requests gets 404", 30, "to /cart were refused"),
        ("15% take 6 s", 50, "were much slower"),
    ],
)
def test_harm_without_a_server_error_is_rolled_back(fault, harmed, text, can_cut):
    result = SmallService(1, fault=FAULTS[fault], usual=ordinary, timeout=30, can_cut=can_cut).release()
    assert text in result.finding
    assert len(result.harmed) <= harmed


def test_a_lost_route_is_found_although_the_framework_does_not_name_it():
    result = SmallService(1, fault=lambda one: one.path == "/cart" and {"status": 404, "path": ""}, after=0).release()
    assert "to /cart were refused" in result.finding


@pytest.mark.parametrize("is_fix", [False, True])
def test_a_far_slower_canary_is_rolled_back_after_two_minutes_unless_stable_is_broken(is_fix):
    result = SmallService(1, fault=FAULTS["Requests take 0.9 s"], after=0, usual=ordinary, is_fix=is_fix).release()
    assert result.is_promoted is is_fix
    assert result.held == [] if is_fix else 120 < result.seconds_to_finding < 150


@pytest.mark.parametrize("event", HARMLESS | PASSING_TROUBLE)
def test_harmless_differences_and_passing_trouble_ship(event):
    result = SmallService(1, event=(HARMLESS | PASSING_TROUBLE)[event], usual=ordinary, can_cut=True).release()
    assert result.is_promoted
    assert result.seconds < 270
    assert result.strikes == (event in PASSING_TROUBLE or "JVM" in event)


@pytest.mark.parametrize(("path", "status", "ships"), [("/cart", 410, True), ("/", 301, True), ("/cart", 500, False)])
def test_an_intended_change_ships_and_is_reported_unless_it_fails(path, status, ships):
    limits = DetectionLimits(intended_changes=("/car*", "/"))
    result = SmallService(1, fault=lambda one: one.path == path and {"status": status}, limits=limits).release()
    assert result.is_promoted is ships
    assert bool(result.report) is ships


def test_a_canary_that_nothing_counts_is_rolled_back_because_stable_has_lost_its_share():
    result = SmallService(1, fault=lambda _: {"status": 0}, after=0, can_cut=True).release()
    assert "completed 0 requests" in result.finding


def test_requests_that_bypass_the_route_fail_no_release():
    assert SmallService(1, fault=lambda _: {"pod": "stable-0"}, after=0, can_cut=True).release().is_promoted


@pytest.mark.parametrize("seed", range(3))
def test_the_promotion_of_a_quiet_canary_waits_for_evidence(seed):
    assert (
        SmallService(seed, fault=lambda one: one.chance < 0.11 and {"status": 500}, after=0, rate=2).release().finding
    )


def test_a_canary_that_falls_silent_is_rolled_back_without_a_time_at_zero():
    assert "completed 0 requests" in SmallService(1, fault=lambda _: {"status": 0}).release().finding


@pytest.mark.parametrize("can_cut", [True, False])
def test_clients_that_move_to_stable_fail_no_release(can_cut):
    assert SmallService(1, fault=lambda _: {"pod": "stable-0"}, can_cut=can_cut).release().is_promoted


@pytest.mark.parametrize("can_cut", [True, False])
@pytest.mark.parametrize("after", [0, 40])
def test_the_application_does_not_excuse_answers_that_never_pass_the_gateway(after, can_cut):
    result = SmallService(1, fault=lambda _: {"breaks_off": True}, after=after, can_cut=can_cut).release()
    assert "the answer did not end" in result.finding
    assert len(result.harmed) < 150


@pytest.mark.parametrize("can_cut", [True, False])
@pytest.mark.parametrize(("share", "read_every"), [(0.55, 0), (0.3, 4), (0.2, 0)])
def test_a_part_of_the_answers_that_breaks_off_is_rolled_back(share, read_every, can_cut):
    def fault(one):
        return one.chance < share and {"breaks_off": True}

    options = {"read_every": read_every, "can_cut": can_cut, "takes_turns": True}
    result = SmallService(2, fault=fault, usual=ordinary, **options).release()
    assert "the answer did not end" in result.finding


def test_a_canary_that_answers_far_less_than_its_weight_is_held_and_reported():
    result = SmallService(1, fault=lambda one: one.chance < 0.55 and {"status": 0}, after=0).release()
    assert result.held[-1] - result.held[0] > 100
    assert "its weight of" in result.report


@pytest.mark.parametrize("can_cut", [True, False])
@pytest.mark.parametrize(("share", "seconds", "ships"), [(0.05, 4, False), (0.06, 3, False), (0.01, 4, True)])
def test_a_few_percent_of_very_late_answers_are_harm(share, seconds, ships, can_cut):
    def delay(one):
        return one.chance < share and {"seconds": seconds}

    result = SmallService(2, fault=delay, usual=ordinary, can_cut=can_cut).release()
    assert result.is_promoted is ships
    assert ships or "were much slower" in result.finding


@pytest.mark.parametrize("status", [404, 302])
def test_a_refused_endpoint_that_only_a_gateway_counts_is_rolled_back(status):
    def refuse(one):
        return one.path == "/cart" and {"status": status}

    assert f"(status {status})" in SmallService(1, fault=refuse, usual=ordinary, read_every=math.inf).release().finding


@pytest.mark.parametrize("status", [400, 422])
def test_people_hear_of_a_stricter_validation_that_only_a_gateway_counts(status):
    def refuse(one):
        return one.path == "/cart" and {"status": status}

    result = SmallService(1, fault=refuse, usual=ordinary, read_every=math.inf).release()
    assert "got a client error or a redirect" in result.report
