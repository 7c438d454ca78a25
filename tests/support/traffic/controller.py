"""The steps of a simulated release, and what the verdict does to them."""

import datetime
import math

from daemon.features.detection.policy import probation
from daemon.features.detection.policy.detection import Comparison
from daemon.features.detection.policy.pods import PodHistory
from daemon.features.detection.policy.verdict import Sources
from daemon.model.measurements import DetectionLimits
from daemon.model.verdict import CanaryVerdict, VerdictState

_EVIDENCE_SECONDS = 300.0


class Controller:
    """With ``can_cut``, a strike sets 0%, as under Flagger. Otherwise it returns to the first step, as under Argo
    Rollouts. ``routed`` follows ``weight`` by ``route_seconds``. The caller adds each interval to ``comparison``."""

    def __init__(self, weights, step_seconds, *, can_cut, limits=None, is_fix=False, route_seconds=1.0):
        self._route_seconds = route_seconds
        self._weights, self._step_seconds, self._can_cut, self._is_fix = weights, step_seconds, can_cut, is_fix
        self._step, self._step_at, self._now, self._set_at = 0, 0.0, 0.0, -math.inf
        self.limits, self.comparison = limits or DetectionLimits(), Comparison()
        self.weight = self.routed = weights[0]
        self.verdict, self.is_promoted = CanaryVerdict(VerdictState.UNKNOWN), False

    @property
    def finding(self):
        return self.verdict.evidence if self.verdict.state is VerdictState.FAILING else ""

    @property
    def has_ended(self):
        return self.is_promoted or bool(self.finding and not self.routed)

    def advance(self, now):
        at = datetime.datetime.fromtimestamp(now, datetime.UTC)
        moment = probation.Moment(at, now, now - self._now, self.weight, can_cut=self._can_cut)
        sources = Sources(PodHistory(), self.comparison, has_traffic=bool(self.weight), is_fix=self._is_fix)
        verdict = self.verdict = probation.decide(self.verdict, sources, self.limits, moment)
        self._now, overdue = now, now - self._step_at - self._step_seconds
        if verdict.is_struck:
            self._step, self._step_at = 0, now
        elif overdue >= 0 and verdict.state in {VerdictState.HEALTHY, VerdictState.UNKNOWN}:
            if self._step + 1 < len(self._weights):
                self._step, self._step_at = self._step + 1, now
            else:
                self.is_promoted = not verdict.awaits_evidence or overdue >= _EVIDENCE_SECONDS
        self._set(0 if self.finding or (verdict.is_struck and self._can_cut) else self._weights[self._step])

    def _set(self, weight):
        if bool(weight) != bool(self.weight):
            self.comparison = self.comparison.restart(is_after_strike=bool(self.verdict.strikes))
        if weight != self.weight:
            self.weight, self._set_at = weight, self._now
        if round(self._now - self._set_at, 1) >= self._route_seconds:
            self.routed = weight
