"""Simulated releases for the tests of the detection: what the pods of both versions count, interval by interval.

A healthy release has a canary that fails exactly as stable does, and everything that looks like a fault and is none:
a daily pattern of traffic and errors, traffic peaks, outages of a shared dependency, clients that send several bad
requests on one connection, one second of failures on one pod, cold caches, and a slow first minute.
"""

import math
import random
import zlib
from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from daemon.detection.policy.requests.comparison import Comparison, add_interval
from daemon.model.measurements import DetectionLimits, PodInterval, RequestCounters
from daemon.model.verdict import VerdictState
from tests.support.traffic.controller import Controller
from tests.support.traffic.verdicts import find_first

_LATENCY_LIMITS = (0.05, 0.1, 0.25, 0.5, 1.0, 2.5, math.inf)
_DAY = 86_400.0
_LIMITS = DetectionLimits()


def poisson(random_source: random.Random, mean: float) -> int:
    """A number of independent events."""
    if mean > 30:
        return max(0, round(random_source.gauss(mean, math.sqrt(mean))))
    limit, product, count = math.exp(-mean), random_source.random(), 0
    while product > limit:
        product *= random_source.random()
        count += 1
    return count


def successes(random_source: random.Random, trials: int, probability: float) -> int:
    """How many of independent trials succeed, approximately."""
    if probability > 0.5:
        return trials - successes(random_source, trials, 1 - probability)
    return min(trials, poisson(random_source, trials * probability))


@dataclass
class Disturbance:
    """Failures or slow requests between two times. ``pod``: on one pod only; None: on all pods of both versions."""

    begins: float
    ends: float
    probability: float
    pod: str | None = None
    is_slow: bool = False

    def at(self, pod: str, since: float, until: float) -> float:
        if self.pod not in {None, pod}:
            return 0.0
        return self.probability * max(0.0, min(until, self.ends) - max(since, self.begins)) / (until - since)


@dataclass
class Release:
    """One release. ``fault``: additional failure probability of the canary from ``fault_begins`` on."""

    random_source: random.Random
    canary_rate: float = 50.0
    stable_rate: float = 450.0
    errors: float = 0.001
    canary_pods: int = 2
    stable_pods: int = 5
    fault: float = 0.0
    fault_begins: float = 0.0
    interval: float = 0.33
    healthy_noise: bool = False
    disturbances: list[Disturbance] = field(default_factory=list)
    day_began: float = 0.0
    slow: float = 0.02
    histogram_seconds: float = 0.0
    """Envoy adds requests to its histograms at this interval. 0: with the request."""
    _waiting: dict[str, tuple[int, int]] = field(default_factory=dict)
    """By pod, the requests and slow requests that are not in the histogram yet."""
    _near: list[Disturbance] = field(default_factory=list)
    """The disturbances that can overlap the present interval."""

    @classmethod
    def healthy(cls, seed: int, seconds: float, interval: float = 1.0) -> Release:
        """A release with random traffic and every disturbance that this module knows."""
        source = random.Random(seed)
        share = source.choice([0.01, 0.05, 0.1, 0.25, 0.5])
        total = 10 ** source.uniform(0.7, 3.0)
        release = cls(
            source, total * share, total * (1 - share), 10 ** source.uniform(-4, -2), source.randint(1, 5),
            source.randint(2, 10), interval=interval, healthy_noise=True, day_began=source.uniform(0, _DAY),
            slow=source.uniform(0, 0.05), histogram_seconds=source.choice([0.0, 5.0]),
        )  # fmt: skip
        pods = [pod for pod, _ in release.pods()]
        for _ in range(poisson(source, seconds / 600)):
            began = source.uniform(0, seconds)
            outage = Disturbance(began, began + source.uniform(1, 60), source.choice([0.05, 0.3, 1.0]))
            release.disturbances += [outage, replace(outage, is_slow=True)]
        for _ in range(poisson(source, seconds / 600)):
            began = source.uniform(0, seconds)
            one_pod = Disturbance(began, began + 1.0, source.choice([0.3, 1.0]), source.choice(pods))
            release.disturbances += [one_pod, replace(one_pod, is_slow=True)]
        return release

    def pods(self) -> list[tuple[str, bool]]:
        """Names, and whether it is a canary pod."""
        names = [(f"canary-{number}", True) for number in range(self.canary_pods)]
        return names + [(f"stable-{number}", False) for number in range(self.stable_pods)]

    def intervals(self, seconds: float) -> Iterator[tuple[float, list[PodInterval], list[PodInterval]]]:
        """The end of each interval, and what the pods of the canary and of stable counted in it."""
        for number in range(round(seconds / self.interval)):
            since = number * self.interval
            canary: list[PodInterval] = []
            stable: list[PodInterval] = []
            peak, daily = self._load(since)
            batch = self._bad_batch()
            self._near = [one for one in self.disturbances if one.begins - self.interval - 1 < since < one.ends]
            for pod, is_canary in self.pods():
                rate = (self.canary_rate / self.canary_pods) if is_canary else (self.stable_rate / self.stable_pods)
                requests = poisson(self.random_source, rate * self.interval * peak * daily)
                # Pods are read one after the other, so their intervals differ a little.
                shift = self.random_source.uniform(0, 0.05) if self.healthy_noise else 0.0
                until = since + shift + self.interval
                probability = self._probability(pod, since + shift, until, daily, canary=is_canary)
                failed = successes(self.random_source, requests, probability)
                if pod == batch[0]:
                    requests, failed = requests + batch[1], failed + batch[1]
                slow = self._slow_share(pod, since + shift, until, canary=is_canary)
                counters = RequestCounters(requests, failed, self._buckets(pod, since, requests, slow))
                (canary if is_canary else stable).append(PodInterval(pod, counters, since if is_canary else math.inf))
            yield since + self.interval, canary, stable

    def _load(self, at: float) -> tuple[float, float]:
        if not self.healthy_noise:
            return 1.0, 1.0
        daily = 1 + 0.6 * math.sin(2 * math.pi * (self.day_began + at) / _DAY)
        return (3.0 if int(at) % 97 < 5 else 1.0), daily

    def _bad_batch(self) -> tuple[str, int]:
        """Several bad requests on one connection: they all go to one pod. About once in two minutes."""
        if not self.healthy_noise or self.random_source.random() > self.interval / 120:
            return "", 0
        pods, total = self.pods(), self.canary_rate + self.stable_rate
        weights = [
            (self.canary_rate / self.canary_pods if is_canary else self.stable_rate / self.stable_pods) / total
            for _, is_canary in pods
        ]
        return self.random_source.choices(pods, weights)[0][0], self.random_source.randint(2, 15)

    def _probability(self, pod: str, since: float, until: float, daily: float, *, canary: bool) -> float:
        probability = self.errors * daily + self._disturbed(pod, since, until, is_slow=False)
        if canary and since >= self.fault_begins:
            probability += self.fault
        if canary and self.healthy_noise:
            probability += 0.02 * math.exp(-since / 5)
        return min(1.0, probability)

    def _disturbed(self, pod: str, since: float, until: float, *, is_slow: bool) -> float:
        return sum(one.at(pod, since, until) for one in self._near if one.is_slow is is_slow) if self._near else 0.0

    def _slow_share(self, pod: str, since: float, until: float, *, canary: bool) -> float:
        cold = 0.6 * math.exp(-since / 20) if canary and self.healthy_noise else 0.0
        return min(1.0, self.slow + cold + self._disturbed(pod, since, until, is_slow=True))

    def _buckets(self, pod: str, since: float, requests: int, slow_share: float) -> tuple[tuple[float, float], ...]:
        slow = successes(self.random_source, requests, slow_share)
        waiting = self._waiting.get(pod, (0, 0))
        requests, slow = requests + waiting[0], slow + waiting[1]
        self._waiting[pod] = (0, 0)
        if self.histogram_seconds:
            # Each pod has its own start, and therefore its own times.
            phase = zlib.crc32(pod.encode()) % 1000 / 1000 * self.histogram_seconds
            if (since + phase) // self.histogram_seconds == (since + phase + self.interval) // self.histogram_seconds:
                self._waiting[pod] = (requests, slow)
                requests = slow = 0
        return tuple((limit, requests if limit > 0.25 else requests - slow) for limit in _LATENCY_LIMITS)


def compare(release, seconds):
    comparison = Comparison()
    for _, canary, stable in release.intervals(seconds):
        comparison = add_interval(comparison, canary, stable, release.interval, _LIMITS, pod_seconds=None)
        yield comparison


def seconds_to_finding(release, seconds, state=VerdictState.FAILING):
    """When the verdict first has this state, and its evidence. Infinite if it never has."""
    return find_first(compare(release, seconds), state)


def find_false_alarm(seed, seconds):
    """Why a healthy release is rolled back. Empty if it is not. In every second one, a strike sets 0%."""
    release = Release.healthy(seed, seconds)
    canary_rate, total = release.canary_rate, release.canary_rate + release.stable_rate
    controller = Controller((100 * canary_rate / total,), math.inf, can_cut=seed % 2 == 0)
    for now, canary, stable in release.intervals(seconds):
        controller.comparison = add_interval(
            controller.comparison, canary, stable, release.interval, _LIMITS, pod_seconds=None
        )
        controller.advance(now)
        if controller.finding:
            break
        release.canary_rate = canary_rate if controller.routed else 0.0
        release.stable_rate = total - release.canary_rate
    return controller.finding
