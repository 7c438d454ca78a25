"""Denials, missing pages and redirects are harm as soon as they replace good answers, also if only a proxy counts."""

import collections
import random
import statistics

import pytest

from daemon.detection.clients.request_counters import read_counters
from daemon.detection.policy.requests.comparison import Comparison, add_interval, find_signs
from daemon.model.measurements import DetectionLimits, GatewayInterval, PodInterval, TrafficSplit
from tests.support.traffic.controller import Controller
from tests.support.traffic.gateway_pages import read_services

_RATE, _SECONDS_AT_ZERO = 25, 20


def _count_at_gateway(statuses):
    series = 'traefik_service_requests_total{{code="{}",protocol="http",service="shop-site-80@kubernetescrd"}} {}'
    counts = {200: 0} | collections.Counter(statuses)
    (counters,) = read_services("\n".join(series.format(*item) for item in counts.items())).values()
    return counters


def release(answer, seed, *, takes_turns=True, scans=0, weights=(20, 30, 50), can_cut=True, limits=None, rate=_RATE):
    """``answer`` gets a random number, whether the canary serves the request, and the weight. It returns a status, or
    nothing for 200. Both versions give 2% of the requests 404. Returns the controller and the changed answers."""
    source, controller = random.Random(seed), Controller(weights, 30, can_cut=can_cut, limits=limits)
    turn = harmed = 0

    def add_second(weight):
        nonlocal turn, harmed
        canary, stable = [403] * scans if weight else [], []
        for _ in range(rate):
            turns, turn = divmod(turn + weight, 100)
            is_canary, chance = bool(turns) if takes_turns else source.random() < weight / 100, source.random()
            status = answer(chance, is_canary, weight)
            harmed += bool(status and is_canary)
            (canary if is_canary else stable).append(status or (404 if chance > 0.98 else 200))
        sent = GatewayInterval(_count_at_gateway(canary), _count_at_gateway(stable))
        controller.comparison = add_interval(
            controller.comparison,
            (),
            (),
            1.0,
            controller.limits,
            sent,
            split=TrafficSplit(weight, 2, 2),
            pod_seconds=None,
        )

    for _ in range(_SECONDS_AT_ZERO):
        add_second(0)
    controller.comparison = controller.comparison.restart(is_after_strike=False)
    for now in range(1, 900):
        add_second(controller.routed)
        controller.advance(now)
        if controller.has_ended:
            break
    return controller, harmed


def _changes(share, new, old=None):
    return lambda chance, is_canary, _: chance < share and (new if is_canary else old)


def _renames_assets(share):
    """Each version has only the assets that its own pages name."""

    def answer(chance, is_canary, weight):
        is_new = chance < share * weight / 100
        return chance < share and is_new != is_canary and 404

    return answer


@pytest.mark.parametrize("can_cut", [True, False])
@pytest.mark.parametrize(("status", "share"), [(403, 0.1), (404, 0.15), (401, 0.3), (405, 0.12), (302, 0.15)])
def test_denials_of_some_requests_are_rolled_back(status, share, can_cut):
    controller, harmed = release(_changes(share, status), seed=status, can_cut=can_cut)
    assert f"(status {status})" in controller.finding
    assert harmed <= 60


def test_random_routing_does_not_hide_them():
    releases = [release(_changes(0.12, 403), seed, takes_turns=False) for seed in range(5)]
    assert all("(status 403)" in controller.finding for controller, _ in releases)
    assert statistics.median(harmed for _, harmed in releases) <= 60


def test_a_denial_in_place_of_the_redirect_after_a_form_is_harm():
    assert "(status 403)" in release(_changes(0.1, 403, old=302), seed=1)[0].finding


@pytest.mark.parametrize(("status", "rate", "share"), [(403, 5, 0.1), (401, 3, 0.2)])
def test_the_promotion_of_a_quiet_site_waits_for_a_decision_about_denials(status, rate, share):
    releases = [release(_changes(share, status), seed, rate=rate, weights=(10, 20, 30, 40, 50)) for seed in range(10)]
    assert sum(controller.is_promoted for controller, _ in releases) <= 1


@pytest.mark.parametrize("seed", range(3))
def test_a_quiet_site_ships_with_the_denials_that_stable_has_too(seed):
    controller, _ = release(_changes(0.03, 401, old=401), seed, rate=5)
    assert controller.is_promoted
    assert not controller.verdict.awaits_evidence


HARMLESS = {
    **{f"a stricter validation with {status}": {"answer": _changes(0.2, status)} for status in (400, 409, 422)},
    "a rate limit": {"answer": _changes(0.3, 429)},
    "a cache": {"answer": _changes(0.6, 304)},
    "500 becomes 404": {"answer": _changes(0.15, 404, old=500)},
    "404 becomes 403": {"answer": _changes(0.15, 403, old=404)},
    "404 becomes a redirect": {"answer": _changes(0.15, 302, old=404)},
    "302 becomes 303": {"answer": _changes(0.15, 303, old=302)},
    "a scanner stays on the canary": {"answer": _changes(0, 200), "scans": 3},
    "renamed assets": {"answer": _renames_assets(0.4)},
    "renamed assets at a low weight": {"answer": _renames_assets(0.7), "weights": (5, 10, 25)},
    "a declared redirect": {"answer": _changes(0.2, 301), "limits": DetectionLimits(intended_changes=("/old/*",))},
}


@pytest.mark.parametrize("takes_turns", [True, False])
@pytest.mark.parametrize("change", HARMLESS)
def test_refusals_that_replace_no_good_answer_ship_without_a_strike(change, takes_turns):
    controller, _ = release(seed=1, takes_turns=takes_turns, **HARMLESS[change])
    assert controller.is_promoted
    assert not controller.verdict.strikes


_VIEWS = [f"page{number}" for number in range(20)]
_SHARES = [(1 + number) ** -1.3 for number in range(20)]


def _count_at_pod(views):
    """django-prometheus has no view for an unknown path."""
    series = 'django_http_responses_total_by_status_view_method_total{{method="GET",status="{}",view="{}"}} {}'
    counts = {_VIEWS[0]: 0} | collections.Counter(views)
    lines = (series.format(200 if view else 404, view or "<unnamed view>", count) for view, count in counts.items())
    return [PodInterval("pod", read_counters("\n".join(lines)))]


def _find_signs_of_views(seed, lost=""):
    """Two minutes at 5%. On both versions, 2% of the requests go to unknown paths."""
    source, comparison, limits = random.Random(seed), Comparison(), DetectionLimits()
    for _ in range(60):
        canary, stable = [], []
        for view in source.choices([*_VIEWS, ""], [*_SHARES, 0.02 * sum(_SHARES)], k=40):
            canary.append("" if view == lost else view) if source.random() < 0.05 else stable.append(view)
        pods = _count_at_pod(canary), _count_at_pod(stable)
        comparison = add_interval(comparison, *pods, 2.0, limits, split=TrafficSplit(5, 1, 1), pod_seconds=None)
        yield from (sign.text for sign in find_signs(comparison, limits))


@pytest.mark.parametrize("seed", range(5))
def test_an_endpoint_without_requests_is_not_missing(seed):
    assert not [text for text in _find_signs_of_views(seed) if "refused" in text]


def test_a_lost_view_is_named_among_requests_for_unknown_paths():
    assert any("to page1 were refused" in text for text in _find_signs_of_views(0, lost="page1"))
