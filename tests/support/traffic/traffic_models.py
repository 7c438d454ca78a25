"""Releases whose bad requests come in clusters. Each model draws its parameters at random."""

import dataclasses
import itertools
import math
import random
import statistics
from collections import Counter
from collections.abc import Callable

from daemon.detection.policy.requests.comparison import Comparison, add_interval
from daemon.model.measurements import (
    DetectionLimits,
    EndpointCounters,
    GatewayInterval,
    PodInterval,
    RequestCounters,
    TrafficSplit,
    add_up,
)
from tests.support.traffic.controller import Controller
from tests.support.traffic.release_simulation import poisson
from tests.support.traffic.verdicts import find_first

SECONDS = 300.0
LIMITS = DetectionLimits()
_BUCKETS = (0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5)
_NORMAL = statistics.NormalDist()


def binomial(source, trials, probability):
    if probability > 0.5:
        return trials - binomial(source, trials, 1 - probability)
    if probability < 1e-9 or not trials:
        return 0
    mean = trials * probability
    if mean > 15:
        return min(trials, max(0, round(source.gauss(mean, math.sqrt(mean * (1 - probability))))))
    count, position, scale = -1, 0, math.log1p(-probability)
    while position <= trials:
        position += int(math.log(1 - source.random()) / scale) + 1
        count += 1
    return count


@dataclasses.dataclass
class Pod:
    name: str
    rate: float
    errors: float
    node: str = ""
    failures: list = dataclasses.field(default_factory=list)
    """Beginning, end and probability, here and below."""
    hangs: list = dataclasses.field(default_factory=list)
    rejections: list = dataclasses.field(default_factory=list)
    scans: list = dataclasses.field(default_factory=list)
    """Beginning, end, and additional requests per second that get a 404."""
    slowdown: Callable[[float], float] = lambda _: 1.0
    retries: list = dataclasses.field(default_factory=list)
    is_limited: bool = False
    """Its client errors are 429."""
    served: int = 0


class Routes:
    """2 to 30 endpoints, most of them rare. In every second service, one of them has all the usual failures."""

    def __init__(self, seed):
        source = self.source = random.Random(f"routes {seed}")
        self.names = [f"/{number}" for number in range(source.randint(2, 30))]
        self.weights = list(itertools.accumulate(1 / rank**2 for rank in range(1, len(self.names) + 1)))
        self.fragile = source.choice([None, source.choice(self.names)])

    def choose(self, count, *, are_usual_failures=False):
        if are_usual_failures and self.fragile:
            return [self.fragile] * count
        return self.source.choices(self.names, cum_weights=self.weights, k=count) if count else []

    def count(self, requests, failed):
        """``failed`` has the endpoint of each failed request."""
        served = Counter(self.choose(requests - len(failed)) + failed)
        return tuple(EndpointCounters(name, count, failed.count(name)) for name, count in served.items())


class Traffic:
    """A healthy release with independent failures, until a model changes it."""

    def __init__(self, seed, *, canary_rate=None, weight=None, canary_pods=None, stable_pods=None, errors=None):
        source = self.source = random.Random(seed)
        self.weight = weight or source.choice([5, 10, 25, 50])
        self.rate = canary_rate * 100 / self.weight if canary_rate else 10 ** source.uniform(1, 3)
        errors = errors or 10 ** source.uniform(-4, -2)
        self.canary = [Pod(f"canary-{one}", 0, errors) for one in range(canary_pods or source.choice([1, 1, 2, 2, 4]))]
        self.stable = [Pod(f"stable-{one}", 0, errors) for one in range(stable_pods or source.randint(2, 8))]
        self.interval, self.retry_delays, self.durations = 0.33, (), None
        self.routes, self.gateway, self.impatient = None, None, 0.0
        self.divide()

    @property
    def pods(self):
        return self.canary + self.stable

    def divide(self):
        for pods, percent in ((self.canary, self.weight), (self.stable, 100 - self.weight)):
            for pod in pods:
                pod.rate = self.rate * percent / 100 / len(pods)

    def add_histograms(self):
        """Durations are log-normal."""
        self.durations = 10 ** self.source.uniform(-1.7, -0.7), self.source.uniform(0.3, 0.8)

    def add_gateway(self, seed):
        """In every second service, up to 3% of the clients leave before the answer."""
        self.gateway = random.Random(f"gateway {seed}")
        self.impatient = self.gateway.choice([0.0, self.gateway.uniform(0, 0.03)])

    def _count_at_gateway(self, pods):
        sent = add_up(pod.counters for pod in pods)
        left = binomial(self.gateway, round(sent.requests - sent.failed - sent.rejected), self.impatient)
        return dataclasses.replace(
            sent, endpoints=(), abandoned=left, rejected=sent.rejected + left, other_rejected=sent.other_rejected + left
        )

    def times(self, every):
        return [self.source.uniform(0, 2 * SECONDS) for _ in range(poisson(self.source, 2 * SECONDS / every))]

    def _during(self, periods, at):
        if not periods:
            return 0.0
        end = at + self.interval
        return sum((min(end, b) - max(at, a)) * value for a, b, value in periods if a < end and b > at) / self.interval

    def _count(self, pod, at):
        source = self.source
        requests = poisson(source, pod.rate * self.interval * max(0.0, 1 - self._during(pod.hangs, at)))
        failed = binomial(source, requests, pod.errors + self._during(pod.failures, at))
        rejected = binomial(source, requests - failed, self._during(pod.rejections, at))
        scanned = poisson(source, self._during(pod.scans, at) * self.interval) if pod.scans else 0
        are_usual = not self._during(pod.failures, at)
        paths = self.routes.choose(failed, are_usual_failures=are_usual) if self.routes else [""] * failed
        if self.retry_delays:
            began = [(at + source.random() * self.interval, path) for path in paths]
            due = pod.retries + [(one + delay, path) for one, path in began for delay in self.retry_delays]
            pod.retries = [one for one in due if one[0] >= at + self.interval]
            paths += [path for one, path in due if one < at + self.interval]
            requests, failed = requests + len(paths) - failed, len(paths)
        buckets = self._buckets(requests, pod.slowdown(at)) if self.durations else ()
        waiting = sum(pod.rate * share * (at - a) for a, b, share in pod.hangs if a <= at < b)
        pod.served += requests
        counters = RequestCounters(
            requests + scanned, failed, buckets, rejected=rejected + scanned, in_progress=waiting,
            other_rejected=(rejected + scanned) * pod.is_limited,
            endpoints=self.routes.count(requests, paths) if self.routes else (),
            duration=self._duration(requests, pod.slowdown(at)) if self.durations and self.gateway else 0.0,
        )  # fmt: skip
        return PodInterval(pod.name, counters, at, pod.node)

    def _duration(self, requests, slowdown):
        """The sum of log-normal durations is about log-normal."""
        median, sigma = self.durations
        variance = math.log1p(math.expm1(sigma**2) / max(1, requests))
        return requests * median * slowdown * self.gateway.lognormvariate((sigma**2 - variance) / 2, variance**0.5)

    def _buckets(self, requests, slowdown):
        median, sigma = self.durations
        buckets, left, above = [], requests, 1.0
        for limit in _BUCKETS:
            if left:
                share = _NORMAL.cdf(math.log(median * slowdown / limit) / sigma)
                left, above = binomial(self.source, left, share / above), share
            buckets.append((limit, requests - left))
        return (*buckets, (math.inf, requests))

    def _add(self, comparison, at, weight):
        split = TrafficSplit(weight, len(self.canary), len(self.stable))
        canary, stable = ([self._count(pod, at) for pod in pods] for pods in (self.canary, self.stable))
        gateway = self.gateway and GatewayInterval(*map(self._count_at_gateway, (canary, stable)), at)
        return add_interval(comparison, canary, stable, self.interval, LIMITS, gateway, split=split, pod_seconds=None)

    def comparisons(self, seconds=SECONDS):
        comparison = Comparison()
        for number in range(round(seconds / self.interval)):
            comparison = self._add(comparison, number * self.interval, self.weight)
            yield comparison

    def release(self, *, can_cut):
        """The controller after a release with one step, and the seconds for which it was held."""
        controller, at, held = Controller((self.weight,), SECONDS, can_cut=can_cut), 0.0, 0.0
        rates = [pod.rate for pod in self.pods]
        moved = sum(pod.rate for pod in self.canary) / len(self.stable)
        at_zero = [0.0] * len(self.canary) + [pod.rate + moved for pod in self.stable]
        while at < 4 * SECONDS and not controller.has_ended:
            for pod, rate in zip(self.pods, rates if controller.routed else at_zero, strict=True):
                pod.rate = rate
            controller.comparison = self._add(controller.comparison, at, controller.weight)
            at += self.interval
            controller.advance(at)
            held += self.interval * (controller.verdict.state == "suspect")
        return controller, held

    def find(self, seconds=SECONDS):
        """The time and the evidence of the rollback, if the canary keeps its weight. Infinite if there is none."""
        return find_first(self.comparisons(seconds), weight=self.weight)


# -- healthy releases


def independent(traffic):
    """Independent failures"""


def outage(traffic):
    """A shared outage of 1 to 60 s; pods reconnect within 5 s of each other"""
    source = traffic.source
    began, lasts, share = source.uniform(0, 230), source.uniform(1, 60), source.choice([0.05, 0.3, 1.0, 1.0])
    for pod in traffic.pods:
        pod.failures.append((began + source.random(), began + lasts + source.uniform(0, 5), share))


def bursts(traffic):
    """Each pod fails for 2 to 5 s once per hour"""
    source = traffic.source
    for pod in traffic.pods:
        pod.failures += [(at, at + source.uniform(2, 5), source.uniform(0.1, 1.0)) for at in traffic.times(3600)]


def retries(traffic):
    """Clients retry three times on the same pod, after 0 to 1 s each"""
    delay = traffic.source.choice([0.0, 0.025, 0.25, 1.0])
    traffic.retry_delays = (delay, 2 * delay, 3 * delay)


def warm_up(traffic):
    """New pods take up to 5 times as long, for 100 to 200 s"""
    traffic.add_histograms()
    extra, lasts = traffic.source.uniform(0.5, 4), traffic.source.uniform(100, 200)
    shape = traffic.source.choice([lambda part: part < 1, lambda part: max(0, 1 - part), lambda part: 0.1**part])
    for pod in traffic.canary:
        pod.slowdown = lambda at: 1 + extra * shape(at / lasts)


def overload(traffic):
    """One canary pod carries 50% and queues"""
    traffic.add_histograms()
    traffic.canary, traffic.weight = traffic.canary[:1], 50
    traffic.divide()
    busy, began = traffic.source.uniform(0.5, 0.95), traffic.source.choice([0, 100])
    traffic.canary[0].slowdown = lambda at: (1 - busy / len(traffic.stable)) / (1 - busy) if at >= began else 1.0


def unequal_pods(traffic):
    """Pods differ by up to 20% in speed, and by a factor of 2 in failures"""
    traffic.add_histograms()
    for pod in traffic.pods:
        speed = traffic.source.uniform(1, 1.2)
        pod.errors, pod.slowdown = pod.errors * 2 ** traffic.source.uniform(-0.5, 0.5), lambda _, speed=speed: speed


def other_clients(traffic):
    """Up to 80% of stable's requests bypass the route; pods stall for 2 to 5 s"""
    source = traffic.source
    factor = source.uniform(1, 5)
    for pod in traffic.stable:
        pod.rate *= factor
    for pod in traffic.pods:
        pod.hangs += [(at, at + source.uniform(2, 5), 1.0) for at in traffic.times(1200)]


def scanner(traffic):
    """A scanner gets 404 from one canary pod for up to 60 s"""
    began = traffic.source.uniform(0, 240)
    traffic.canary[0].scans.append((began, began + traffic.source.uniform(5, 60), traffic.source.uniform(5, 100)))


def cold_cache(traffic):
    """New pods take 10 times as long until they have served 10,000 requests"""
    traffic.add_histograms()
    for pod in traffic.canary:
        pod.slowdown = lambda _, pod=pod: 10.0 if pod.served < 10_000 else 1.0


def rate_limit(traffic):
    """Clients of the canary hit a rate limit, and up to 90% of its requests get 429"""
    began, share = traffic.source.uniform(0, 200), traffic.source.uniform(0.2, 0.9)
    for pod in traffic.canary:
        pod.is_limited, pod.rejections = True, [(began, math.inf, share)]


def sticky_clients(traffic):
    """Twenty clients each stay on one pod"""
    chosen = traffic.source.choices(traffic.pods, [pod.rate for pod in traffic.pods], k=20)
    for pod in traffic.pods:
        pod.rate = traffic.rate * sum(one is pod for one in chosen) / 20


MODELS = {
    model.__name__: model
    for model in (
        independent, outage, bursts, retries, warm_up, overload, unequal_pods, other_clients, scanner, cold_cache,
        rate_limit, sticky_clients,
    )
}  # fmt: skip


def observe_healthy(model, seed, **options):
    """As ``Traffic.release``. Half of the releases have a gateway, and half can return from 0%."""
    traffic = Traffic(seed, **options)
    traffic.routes = Routes(seed)
    if seed % 2 == 0:
        traffic.add_gateway(seed)
    MODELS[model](traffic)
    if traffic.durations:
        traffic.interval = 1.0  # histograms are expensive, and these models change slowly
    return traffic.release(can_cut=seed % 4 < 2)


def false_rollback(model, seed):
    """The finding about a healthy release. Empty if there is none."""
    controller, _ = observe_healthy(model, seed)
    assert controller.has_ended, "the release needs a person"
    return controller.finding


# -- broken releases


def _all_pods(periods, share):
    def add(traffic, began):
        for pod in traffic.canary:
            getattr(pod, periods).append((began, math.inf, share))

    return add


FAULTS = {
    "5% fail": _all_pods("failures", 0.05),
    "all fail": _all_pods("failures", 1.0),
    "all hang": _all_pods("hangs", 1.0),
    "half hang": _all_pods("hangs", 0.5),
    "all get 404": _all_pods("rejections", 1.0),
}


def delay(fault, seed, *, model="independent", pods=2, began=30.0, weight=10):
    """Seconds until a fault is found, at 50 requests per second on the canary."""
    traffic = Traffic(seed, canary_rate=50, weight=weight, canary_pods=pods, stable_pods=5, errors=0.001)
    MODELS[model](traffic)
    FAULTS[fault](traffic, began)
    return traffic.find(began + SECONDS)[0] - began
