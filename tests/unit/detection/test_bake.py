"""After the promotion, single requests are compared with those of the previous version."""

import math
import random
import re

import pytest

from daemon.detection.policy import release
from daemon.detection.policy.pods.baseline import Baseline, Course
from daemon.detection.policy.release import Sample, Situation, Stage
from daemon.detection.policy.requests.harm_run import Level
from daemon.detection.policy.service import Reading
from daemon.model.measurements import DetectionLimits, EndpointCounters, Harm, RequestCounters, add_up
from daemon.model.release_memory import Source
from tests.support.traffic.controller import to_time
from tests.support.traffic.release_simulation import poisson
from tests.support.traffic.small_service import count_at_pod


def unchanged(_):
    return None


def bake(change, *, seed=1, rate=25, in_analysis=unchanged, lifetime=0, intended=(), seconds=300, share=1.0):
    """The time and the text of the finding. Stable has served one minute of the analysis, and ``lifetime`` requests."""
    source, course, limits = random.Random(seed), Course(), DetectionLimits(intended_changes=intended)
    stable, earlier = count_at_pod(source, 60 * rate, 0, in_analysis), count_at_pod(source, lifetime, 0, unchanged)
    baseline = Baseline(stable, rate, lifetime=earlier)
    while course.seconds < seconds:
        served = count_at_pod(source, poisson(source, 2 * rate), course.seconds, change)
        course = course.add(served, 2, baseline, limits, share)
        for sign in course.find(limits, course, frozenset(Harm)):
            if sign.level is Level.LASTING:
                return course.seconds, sign.text
    return math.inf, ""


def at_checkout(share=1.0, **fields):
    return lambda one: one.path == "/checkout" and one.chance < share and fields


def slow_cart(one):
    return one.path == "/cart" and {"seconds": 2.0}


@pytest.mark.parametrize("rate", [2, 25])
@pytest.mark.parametrize("seconds", [0.7, 2.0])
def test_a_version_that_stays_far_slower_is_found_after_two_minutes(seconds, rate):
    at, text = bake(lambda _: {"seconds": seconds}, rate=rate)
    assert 120 <= at < 135
    assert text.startswith(f"requests take about {seconds * 1000:,.0f} ms now, and ")
    assert text.endswith("ms with the previous version; a dependency can be the cause")


@pytest.mark.parametrize("rate", [0.1, 0.3])
@pytest.mark.parametrize("seed", range(3))
def test_a_quiet_service_that_refuses_every_request_is_found_within_30_of_them(rate, seed):
    source, course, limits = random.Random(seed), Course(), DetectionLimits()
    baseline = Baseline(count_at_pod(source, 1000, 0, unchanged), rate)
    while course.harms.total.canary.requests < 30:
        served = count_at_pod(source, poisson(source, 2 * rate), course.seconds, lambda _: {"status": 403})
        course = course.add(served, 2, baseline, limits)
    assert Level.LASTING in {sign.level for sign in course.find(limits, course, frozenset(Harm))}


def test_one_far_slower_endpoint_is_named_unless_it_is_declared():
    assert "requests to /cart take about 2,000 ms now" in bake(slow_cart)[1]
    assert bake(slow_cart, intended=("/cart",), seconds=150)[1] == ""


@pytest.mark.parametrize(
    "change",
    [
        pytest.param(lambda one: one.at < 100 and {"seconds": 2.0}, id="a cold cache"),
        pytest.param(lambda one: {"seconds": one.seconds + 0.4}, id="less than half a second"),
    ],
)
def test_harmless_slowness_is_no_finding(change):
    assert bake(change, seconds=180)[1] == ""


@pytest.mark.parametrize("seconds", [0.8, 3.0])
def test_a_fix_is_not_slower_than_a_version_that_failed_fast(seconds):
    def broken(_):
        return {"path": "", "status": 500}

    assert bake(lambda _: {"path": "", "seconds": seconds}, in_analysis=broken, seconds=150)[1] == ""


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize(("status", "outcome"), [(500, "failed"), (403, "were refused or redirected")])
def test_a_rare_endpoint_that_dies_is_found(status, outcome, seed):
    at, text = bake(at_checkout(status=status), seed=seed)
    assert at < 150
    assert re.search(
        rf"requests to /checkout {outcome}, or [\d.]+%, against \d\.\d% with the previous version \(status {status}\)",
        text,
    )


def test_a_quiet_service_is_compared_with_the_earlier_life_of_stable():
    assert "requests to /checkout failed" in bake(at_checkout(status=500), rate=3, lifetime=3000, seconds=600)[1]


def find_signs_after_young_stable(checkout_fails_at):
    """Stable is 12 seconds old at the first canary pod. Its successor has all requests from second 130."""
    state, lifetime, limits = release.resume("v2", Stage.ANALYSIS, 0.0, None, None, None), [], DetectionLimits()
    for now in range(4, 240, 4):
        at, failed = to_time(now), int(now >= checkout_fails_at)
        endpoints = EndpointCounters("/", 99, 0), EndpointCounters("/checkout", 1, failed)
        lifetime.append(served := RequestCounters(100, failed, endpoints=endpoints))
        reading = Reading(Source.PODS, 4, served, lifetime=(add_up(lifetime),))
        state = release.add(state, Sample(None, (reading,)), limits, at)
        state = release.follow_traffic(state, 100 if now > 130 else 0, at, now, has_traffic=now > 130)
        stage = Stage.BAKE if now > 130 else Stage.ANALYSIS
        state = release.judge(state, Situation(at, now, limits, stage, has_pods=now >= 12, template="v2"))
    return [sign.text for sign in state.signs if sign.level is Level.LASTING]


def test_a_rare_endpoint_counts_if_stable_has_served_it_only_during_the_release():
    (text,) = find_signs_after_young_stable(checkout_fails_at=150)
    assert "requests to /checkout failed" in text
    assert not find_signs_after_young_stable(checkout_fails_at=0)


def test_an_endpoint_that_had_already_failed_on_stable_is_no_finding():
    outage = at_checkout(status=500)
    assert bake(outage, in_analysis=outage, rate=6, lifetime=3000, seconds=600)[1] == ""


def test_a_few_good_answers_of_stable_do_not_show_that_an_endpoint_was_reliable():
    assert bake(at_checkout(0.25, status=500), seconds=600)[1] == ""


def test_a_scanner_is_not_taken_for_an_endpoint_that_nobody_calls():
    def change(one):
        return {"path": "/"} if one.path == "/checkout" else one.chance < 0.02 and {"path": "", "status": 404}

    assert bake(change, lifetime=3000)[1] == ""


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize(
    ("status", "share", "is_found"),
    [
        pytest.param(502, 0.2, True, id="a fifth of the pods closes connections"),
        pytest.param(500, 0.2, False, id="errors that the pods compare"),
    ],
)
def test_without_a_router_the_excess_counts_for_the_share_of_the_canary(status, share, is_found, seed):
    at, _ = bake(lambda one: one.chance < 0.02 and {"status": status}, share=share, seed=seed, seconds=240)
    assert (at < math.inf) is is_found
