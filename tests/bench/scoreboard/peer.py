"""Argo Rollouts without Pullback: the tuned queries of `tests/bench/peers.py` every second, with no scrape delay."""

import collections
import math

from daemon.model.measurements import DetectionLimits, add_up
from daemon.model.verdict import CanaryVerdict, VerdictState
from tests.bench import peers


class Queries:
    """What Prometheus would answer."""

    def __init__(self, longest_window):
        self._readings, self._longest_window, self._answered_at = collections.deque(), longest_window, 0.0

    def add(self, sample, now):
        """The last reading is that of the gateway, if there is one."""
        reading = sample.readings[-1]
        self._readings.append((now, reading))
        while self._readings[0][0] <= now - max(self._longest_window, peers.LATENCY_WINDOW):
            self._readings.popleft()
        if reading.canary.requests:
            self._answered_at = now

    def count_excess_failures(self, now, window):
        canary, stable = self._sum(now - window)
        if not stable.requests:
            return -math.inf
        explained = 2 * canary.requests * (stable.failed + stable.abandoned) / stable.requests
        return canary.failed + canary.abandoned - explained

    def measure_excess_seconds(self, now):
        canary, stable = self._sum(now - peers.LATENCY_WINDOW)
        if not (canary.requests and stable.requests):
            return -math.inf
        return canary.duration / canary.requests - stable.duration / stable.requests

    def measure_silence(self, now):
        return now - self._answered_at

    def _sum(self, since):
        recent = [reading for at, reading in self._readings if at > since]
        return add_up(reading.canary for reading in recent), add_up(reading.stable for reading in recent)


class ArgoAlone:
    """Stands in for the simulation's ``Controller``. Each query counts its own failed checks, as a metric does."""

    def __init__(self, weights, step_seconds, *, setting=peers.SETTINGS["argo-fastest"], **_):
        self._weights, self._step_seconds, self._setting = weights, step_seconds, setting
        self._queries, self._failed_checks, self._checked_at = Queries(setting.window), collections.Counter(), 0.0
        self.limits, self.verdict = DetectionLimits(), CanaryVerdict(VerdictState.HEALTHY)
        self.weight, self.finding, self.is_promoted = weights[0], "", False

    def add(self, sample, now):
        self._queries.add(sample, now)

    def advance(self, now):
        if now - self._checked_at >= 1:
            self._checked_at, self.finding = now, self.finding or self._check(now)
        step = int(now // self._step_seconds)
        self.is_promoted = step >= len(self._weights) and not self.finding
        self.weight = 0 if self.finding else self._weights[min(step, len(self._weights) - 1)]

    def _check(self, now):
        setting, queries = self._setting, self._queries
        has_failed = {
            "errors": queries.count_excess_failures(now, setting.window) > setting.excess - 1,
            "latency": queries.measure_excess_seconds(now) > setting.slow_seconds,
            "silence": queries.measure_silence(now) >= setting.deadline,
        }
        for query, is_failed in has_failed.items():
            delay, failed_checks = setting.find_patience(query)
            self._failed_checks[query] += is_failed and now >= delay
            if self._failed_checks[query] >= failed_checks:
                return f"the query for {query} has failed"
        return ""
