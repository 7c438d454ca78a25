"""Envoy Gateway and Linkerd give some harmed requests no status, or that of a success."""

import collections
import heapq
import math
import random
from pathlib import Path

import pytest

from daemon.detection.clients.envoy_clusters import Lost, LostRequests, Totals
from daemon.detection.clients.request_counters import read_counters
from daemon.detection.policy.requests.comparison import add_interval
from daemon.model.measurements import NO_COUNTERS, GatewayInterval, PodInterval, TrafficSplit
from tests.support.traffic.controller import Controller
from tests.support.traffic.gateway_pages import read_services

_INTERVAL, _FLUSH_SECONDS, _TIMEOUT = 0.5, 5.0, 5.0


def _read_sample(name):
    """Recorded from Envoy Gateway 1.9.0. The first lines of each file say what the clients got."""
    return read_services((Path(__file__).parents[2] / f"data/envoy-gateway/{name}.prom").read_text())


def test_envoy_has_counted_what_the_clients_got():
    (found,) = _read_sample("failures").values()
    assert (found.requests, found.failed, found.abandoned, found.rejected - found.abandoned) == (80, 50, 10, 10)


@pytest.mark.parametrize(
    ("sample", "requests"),
    [
        ("merged", {"cart-canary": 10, "cart-stable": 10}),
        ("default", {"httproute/eg/cart/rule/0": 20, "httproute/eg/cart-empty/rule/0/backend/0": 7}),
        ("dotted", {f"httproute/eg/cart.example_com/rule/0/backend/{index}": n for index, n in enumerate((8, 12))}),
    ],
)
def test_good_answers_are_found_under_each_name_of_a_cluster(sample, requests):
    found = _read_sample(sample)
    assert {name: counters.requests for (_, name), counters in found.items()} == requests
    assert not any(counters.failed or counters.rejected for counters in found.values())


def test_an_answer_that_arrives_late_is_no_restart():
    """The detection and the check of the protection read the same gateway. 40 clients gave up long ago."""
    lost = LostRequests()
    for began, answered in ((0.0, 100), (1.0, 110), (2.1, 121), (2.0, 120), (3.0, 130)):
        totals = Totals(answered + 40, answered, 0, answered, answered, answered)
        assert lost.add({"stable": totals}, began) == {"stable": Lost()}


class Proxy:
    """The counts of both versions. ``send`` lists the kinds of requests."""

    def __init__(self):
        self.counts = {version: collections.Counter() for version in ("canary", "stable")}
        self._events, self._flushed_at = [], -math.inf

    def send(self, version, at, kind, seconds):
        first = {"total": 1, "active": 1}
        answer, end = {"completed": 1}, {"active": -1, "ended": 1, "milliseconds": 1000 * seconds}
        events = {
            "good": [(0, first), (seconds, answer | end)],
            "hangs": [(0, first), (_TIMEOUT, {"active": -1})],
            "breaks": [(0, first), (seconds, answer | {"active": -1})],
            "stream": [(0, first), (seconds, answer), (20, end)],
            "retried": [(0, first), (0, {"total": 1, "retry": 1}), (seconds, answer | end)],
        }
        for delay, changes in events[kind]:
            heapq.heappush(self._events, (at + delay, version, tuple(changes.items())))

    def advance(self, now):
        while self._events and self._events[0][0] <= now:
            _, version, changes = heapq.heappop(self._events)
            self.counts[version].update(dict(changes))
        if now - self._flushed_at >= _FLUSH_SECONDS:
            self._flushed_at = now
            for counts in self.counts.values():
                counts["time_count"] = counts["ended"]


class Envoy(Proxy):
    def __init__(self):
        super().__init__()
        self._lost = LostRequests()

    def read(self, now):
        lines = []
        for version, counts in self.counts.items():
            cluster = f'envoy_cluster_name="service/shop/{version}/80/http"'
            lines.append(f'envoy_cluster_upstream_rq{{envoy_response_code="200",{cluster}}} {counts["completed"]}')
            parts = ("total", "completed", "active", "retry", "time_count")
            lines += [f"envoy_cluster_upstream_rq_{part}{{{cluster}}} {counts[part]}" for part in parts]
        found = read_services("\n".join(lines), count_lost=lambda totals: self._lost.add(totals, now))
        return [found.get(("shop", version), NO_COUNTERS) for version in self.counts]

    def to_sources(self, canary, stable):
        return (), (), GatewayInterval(canary, stable)


class Linkerd(Proxy):
    def read(self, _):
        text = (
            'request_total{{direction="inbound"}} {0[total]}\n'
            'response_total{{direction="inbound",status_code="200",classification="success"}} {0[ended]}\n'
            'response_latency_ms_bucket{{direction="inbound",status_code="200",le="+Inf"}} {0[completed]}\n'
            'response_latency_ms_sum{{direction="inbound",status_code="200"}} {0[milliseconds]}\n'
        )
        return [read_counters(text.format(counts)) for counts in self.counts.values()]

    def to_sources(self, canary, stable):
        return [PodInterval("canary", canary)], [PodInterval("stable", stable)], None


def release(proxy, *, on_canary=None, on_both=None, seconds=0.04, can_cut=True):
    """The arguments are a kind of request and its share. Returns the controller and the changed canary requests."""
    source, controller = random.Random(1), Controller((20, 30, 50), 30, can_cut=can_cut)
    at, harmed, before = -30.0, 0, None
    for step in range(-20, 1200):
        now = step * _INTERVAL
        while at < now:
            version = "canary" if at > 0 and source.random() < controller.routed / 100 else "stable"
            kind, share = (on_canary if version == "canary" else None) or on_both or ("good", 0)
            is_changed = source.random() < share
            harmed += is_changed and version == "canary"
            proxy.send(version, at, kind if is_changed else "good", seconds * source.uniform(0.5, 1.5))
            at += source.expovariate(25)
        proxy.advance(now)
        counters = proxy.read(now)
        if step > 0:
            assert not any(new.is_below(old) for new, old in zip(counters, before, strict=True))
            canary, stable, sent = proxy.to_sources(
                *(new.since(old) for new, old in zip(counters, before, strict=True))
            )
            split = TrafficSplit(controller.weight, 1, 1)
            controller.comparison = add_interval(
                controller.comparison, canary, stable, _INTERVAL, controller.limits, sent, split=split, pod_seconds=None
            )
            controller.advance(now)
        before = counters
        if controller.has_ended:
            break
    return controller, harmed


@pytest.mark.parametrize("can_cut", [True, False])
@pytest.mark.parametrize(
    ("proxy", "fault", "text"),
    [
        (Envoy, ("hangs", 0.4), "hung until the client gave up"),
        (Envoy, ("hangs", 0.1), "hung until the client gave up"),
        (Envoy, ("breaks", 0.5), "the answer did not end"),
        (Envoy, ("breaks", 0.1), "the answer did not end"),
        (Envoy, ("breaks", 1.0), "the answer did not end"),
        (Linkerd, ("hangs", 0.4), "hung until the client gave up"),
    ],
)
def test_requests_without_a_true_status_are_rolled_back(proxy, fault, text, can_cut):
    controller, harmed = release(proxy(), on_canary=fault, can_cut=can_cut)
    assert text in controller.finding
    assert harmed <= 100


@pytest.mark.parametrize("proxy", [Envoy, Linkerd])
@pytest.mark.parametrize(
    "traffic",
    [{}, {"seconds": 12.0}, {"on_canary": ("stream", 0.3)}, {"on_both": ("hangs", 0.05)}, {"on_both": ("breaks", 0.1)}],
    ids=["plain", "long requests", "new streams", "clients leave both", "clients close streams of both"],
)
def test_requests_that_are_under_way_are_not_lost(proxy, traffic):
    controller, _ = release(proxy(), **traffic)
    assert controller.is_promoted
    assert not controller.verdict.strikes


def test_a_retry_is_no_lost_request():
    envoy = Envoy()
    release(envoy, on_canary=("retried", 0.5))
    assert not envoy.read(math.inf)[0].abandoned


def test_losses_from_before_the_first_read_or_a_pause_do_not_count():
    envoy = Envoy()
    for start in (0, 100):
        for number in range(100):
            envoy.send("stable", start - 20, "hangs" if number % 2 else "breaks", 0.1)
        for now in range(start, start + 20):
            envoy.send("stable", now, "good", 0.1)
            envoy.advance(now)
            stable = envoy.read(now)[1]
            assert (stable.failed, stable.abandoned) == (0, 0)
