"""Argo Rollouts without Pullback: the tuned queries of `tests/bench/peers.py` every second, with no scrape delay."""

import collections

from daemon.model.measurements import DetectionLimits, add_up
from daemon.model.verdict import CanaryVerdict, VerdictState

_ERROR_SECONDS, _LATENCY_SECONDS, _SILENCE_SECONDS = 10, 5, 20
_EXCESS_FAILURES, _EXCESS_SECONDS = 2, 2


class ArgoAlone:
    """Stands in for the simulation's ``Controller``. One failed check aborts the release."""

    def __init__(self, weights, step_seconds, **_):
        self._weights, self._step_seconds = weights, step_seconds
        self._readings, self._answered_at, self._checked_at = collections.deque(), 0.0, 0.0
        self.limits, self.verdict = DetectionLimits(), CanaryVerdict(VerdictState.HEALTHY)
        self.weight, self.finding, self.is_promoted = weights[0], "", False

    def add(self, sample, now):
        """The last reading is that of the gateway, if there is one."""
        reading = sample.readings[-1]
        self._readings.append((now, reading))
        while self._readings[0][0] <= now - _ERROR_SECONDS:
            self._readings.popleft()
        if reading.canary.requests:
            self._answered_at = now

    def advance(self, now):
        if now - self._checked_at >= 1:
            self._checked_at, self.finding = now, self._check(now)
        step = int(now // self._step_seconds)
        self.is_promoted = step >= len(self._weights) and not self.finding
        self.weight = 0 if self.finding else self._weights[min(step, len(self._weights) - 1)]

    def _sum(self, since):
        recent = [reading for at, reading in self._readings if at > since]
        return add_up(reading.canary for reading in recent), add_up(reading.stable for reading in recent)

    def _check(self, now):
        canary, stable = self._sum(now - _ERROR_SECONDS)
        if stable.requests:
            explained = 2 * canary.requests * (stable.failed + stable.abandoned) / stable.requests
            if canary.failed + canary.abandoned - explained > _EXCESS_FAILURES:
                return "the query for errors has failed"
        canary, stable = self._sum(now - _LATENCY_SECONDS)
        if canary.requests and stable.requests:
            excess = canary.duration / canary.requests - stable.duration / stable.requests
            if excess > _EXCESS_SECONDS:
                return "the query for latency has failed"
        return "the query for silence has failed" if now - self._answered_at >= _SILENCE_SECONDS else ""
