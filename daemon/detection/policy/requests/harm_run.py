"""Weighs the evidence of one kind of harm, in all requests or in those of one endpoint. Pure.

A *run* has the requests of both versions from a harmed request on the canary until good answers refute it.
"""

import dataclasses
import enum
import math
from typing import NamedTuple

from daemon.detection.policy.requests.outcomes import Peak
from daemon.detection.policy.requests.persistence import Tally, log_ratio, total

_NONE: Tally = (0.0, 0.0)
ATTEMPT_SECONDS = 3.5
"""One request and its retries come within this time."""
_ATTEMPT_REQUESTS = 4
"""So many failures within ``ATTEMPT_SECONDS`` can be one request and its retries."""
_MIN_HARMED = 3
_MIN_SECONDS = 1.0
"""Harm must last so long to be clear evidence. A shared outage can reach the canary this much earlier than stable."""
_MIN_EXCESS = 0.03
"""A run ends if the canary's share of harm exceeds stable's by less than this. Smaller differences are left to the
sequential test."""
_SEVERE_SHARE = 0.1
"""Harm is mild if its share of the requests exceeds stable's by less than this."""
_SEVERE_REQUESTS = 10
"""Harm to fewer requests is mild."""
_REFUTING_GAPS = 5
"""A run ends when this many of its harmed requests are overdue."""
_MIN_REFUTING = 25
"""The fewest good answers in a row that end a run."""
_MIN_STABLE_ANSWERS = 3
"""Clear harm needs so many good answers of stable during the run. Only these show that stable has no outage."""
_EARLIER_PER_ANSWER = 4
"""Each good answer of stable during the run lets so many of its earlier requests count."""
_RECOVERY_SECONDS = 20.0
"""For this time, the canary may have ``_TIMES_PEAK`` times the harm that stable had shortly before."""
_TIMES_PEAK = 3.0
"""For ``_RECOVERY_SECONDS``, the canary may have this multiple of the harm that stable had shortly before."""
_SUSPECTED = 5.5
"""The log-likelihood ratio from which harm is suspected."""
_CLEAR = 7.0
"""The log-likelihood ratio from which harm is clear."""
_CLEAR_AGAIN = 4.5
"""The log-likelihood ratio from which harm to the first requests after a strike is clear."""
_FIRST_SECONDS = 5.0
_FIRST_REQUESTS = 30
_SHARE_BY_CHANCE = 1.5
_FEW_REQUESTS = 100
"""With fewer requests on stable, half of ``Rule.times`` applies. The likelihood ratio already allows for an uncertain
rate."""
_USUAL_RATE = 0.02
_UNLIKELY = 0.1
_EXACT = 1e6
_HOLD_SECONDS_PER_ATTEMPT = 60.0
"""How long a suspicion waits for the next request."""


class Level(enum.IntEnum):
    """How strong the evidence of a sign is."""

    DIFFERENT = enum.auto()
    """The versions differ, as a healthy one can for ever."""
    SUSPECTED = enum.auto()
    CLEAR = enum.auto()
    """Users are harmed now. It can be passing trouble."""
    LASTING = enum.auto()


class Routing(enum.Enum):
    """How the counted requests were divided between the versions."""

    UNKNOWN = enum.auto()
    BY_CONNECTION = enum.auto()
    """A client can stay on one pod, or call it directly."""
    BY_REQUEST = enum.auto()


class Rule(NamedTuple):
    """How much of one kind of harm a canary may cause.

    It may harm ``times`` stable's fraction of the requests plus ``tolerance``, and always the fraction ``least``. Harm
    is lasting after ``seconds``, and mild harm only after ``mild_seconds`` too. The canary serves only the part
    ``share`` of the requests.
    """

    times: float
    tolerance: float
    seconds: float
    least: float = 0.0
    has_retries: bool = False
    share: float = 1.0
    mild_seconds: float = 0.0


def rate(tally: Tally) -> float:
    return tally[1] / tally[0] if tally[0] else 0.0


@dataclasses.dataclass(frozen=True, slots=True)
class Run:
    """The requests of both versions since a harmed one on the canary. ``answers`` are the good ones of the canary since
    ``harmed_at``. ``bursts`` counts periods with harm."""

    began_at: float
    earlier_requests: float
    canary: Tally = _NONE
    stable: Tally = _NONE
    harmed_at: float = 0.0
    answers: float = 0.0
    bursts: int = 0
    burst_at: float = -math.inf

    def add(self, canary: Tally, stable: Tally, now: float) -> Run:
        run = dataclasses.replace(self, canary=total((self.canary, canary)), stable=total((self.stable, stable)))
        if not canary[1]:
            return dataclasses.replace(run, answers=self.answers + canary[0])
        if now - self.burst_at >= ATTEMPT_SECONDS:
            run = dataclasses.replace(run, bursts=self.bursts + 1, burst_at=now)
        return dataclasses.replace(run, harmed_at=now, answers=0.0)

    @property
    def seconds(self) -> float:
        return self.harmed_at - self.began_at

    @property
    def is_from_start(self) -> bool:
        return self.began_at <= _FIRST_SECONDS or self.earlier_requests <= _FIRST_REQUESTS

    def has_lasted(self, rule: Rule) -> bool:
        """Whether the harm has kept coming for longer than a healthy canary can show it."""
        _, harmed = self.canary
        is_mild = harmed < _SEVERE_REQUESTS or rate(self.canary) - rate(self.stable) < _SEVERE_SHARE
        if is_mild and self.seconds < rule.mild_seconds:
            return False
        return self.seconds >= rule.seconds and self.bursts > min(_MIN_HARMED, rule.seconds // ATTEMPT_SECONDS)

    def count_refuting(self, rule: Rule) -> float:
        """How many good answers in a row end the run."""
        usual_gap = (self.canary[0] - self.answers) / self.canary[1]
        patience = 1 if rule.has_retries else 2  # separate clusters of retries must not join
        return patience * max(_MIN_REFUTING, _REFUTING_GAPS * usual_gap)

    def is_refuted(self, rule: Rule) -> bool:
        is_over = self.answers >= self.count_refuting(rule)
        return is_over or rate(self.canary) < max(rule.least, rate(self.stable)) + _MIN_EXCESS * rule.share


class Context(NamedTuple):
    """What weighing one interval needs besides its requests.

    ``ratio`` is the canary's requests for each one of stable. ``cluster`` is how many failures come together on stable.
    ``needed`` is the log-likelihood ratio of lasting harm.
    """

    now: float
    ratio: float
    cluster: float
    needed: float
    is_after_strike: bool = False
    most_slow: float = math.inf
    """The most slow answers that an endpoint can have, by the histogram. An endpoint has only a mean duration, which
    one long request raises."""
    sample_size: float = math.inf
    """Stable's numbers are no more certain than those of so many requests."""
    routing: Routing = Routing.UNKNOWN


@dataclasses.dataclass(frozen=True, slots=True)
class Watch:
    """Follows one kind of harm, and its present run. ``canary`` and ``stable`` are all requests up to ``at``."""

    canary: Tally = _NONE
    stable: Tally = _NONE
    at: float = 0.0
    peak: Peak = dataclasses.field(default_factory=Peak)
    run: Run | None = None
    level: Level | None = None
    refuting: float = 0.0
    """After a strike for harm that no retries explain: until so many good answers, new harm is the same one."""
    burst: float = 0.0
    """The harmed requests of the largest run that has ended, and that was too dense for chance."""

    def add(self, canary: Tally, stable: Tally, rule: Rule, context: Context) -> Watch:
        now = context.now
        run = self.run
        if run is not None or canary[1]:
            earlier = self.canary[0] if self.canary[0] > self.refuting else 0.0
            run = (run or Run(now, earlier)).add(canary, stable, now)
        peak = self.peak.add(stable, now - self.at)
        added = Watch(
            total((self.canary, canary)),
            total((self.stable, stable)),
            now,
            peak,
            refuting=self.refuting,
            burst=self.burst,
        )
        if run is None:
            return added
        if run.is_refuted(rule):
            return dataclasses.replace(added, burst=max(self.burst, added._count_burst(run, rule)))
        level = added.weigh(run, rule, context)
        if level is not None and not canary[1]:
            # Later good answers of stable can be the end of a shared outage.
            level = min(level, self.level or Level.SUSPECTED)
        is_struck = level is not None and level >= Level.CLEAR and not rule.has_retries
        refuting = run.count_refuting(rule) if is_struck else self.refuting
        return dataclasses.replace(added, run=run, level=level, refuting=refuting)

    def _count_burst(self, run: Run, rule: Rule) -> float:
        """Returns the harmed requests of a run that has ended. 0 if a low, steady rate can have caused them."""
        requests, harmed = run.canary
        allowed = max(_USUAL_RATE, self._allowed_rate(run, rule))
        is_dense = _compare_exactly((requests - run.answers, harmed), allowed) >= _CLEAR
        return harmed if is_dense and harmed >= _MIN_HARMED else 0.0

    def is_current(self, now: float) -> bool:
        return self.run is not None and now - self.run.harmed_at <= _HOLD_SECONDS_PER_ATTEMPT * self.run.bursts

    def is_clear_overall(self, rule: Rule) -> bool:
        """Whether the harm is clear by all requests, and not only those of the run."""
        allowed = min(1.0, rule.times * rate(self.stable) + rule.tolerance)
        strength = log_ratio(self.canary, (self.stable[0], self.stable[0] * allowed))
        return self.canary[1] >= _MIN_HARMED and strength >= _CLEAR

    def weigh(self, run: Run, rule: Rule, context: Context) -> Level | None:
        good = run.canary[0] - run.canary[1]
        harmed = run.canary[1]
        good_on_stable = run.stable[0] - run.stable[1]
        if rule.least:
            # Only refusals that replace good answers are harm. Those of a scanner come in addition.
            harmed = min(harmed, _SHARE_BY_CHANCE * good_on_stable * context.ratio - good)
        if harmed <= 0:
            return None

        attempts = max(run.bursts, math.ceil(harmed / _ATTEMPT_REQUESTS)) if rule.has_retries else harmed
        seen = (good + harmed, harmed)
        without_retries = ((good + harmed) * attempts / harmed, attempts)
        allowed = self._allowed_rate(run, rule)
        requests = min(self.stable[0], run.stable[0] + _EARLIER_PER_ANSWER * good_on_stable, context.sample_size)

        def strength(canary: Tally) -> float:
            found = log_ratio(canary, (requests, requests * allowed))
            return min(found, _compare_exactly(canary, rule.least)) if rule.least else found

        is_again = context.is_after_strike and run.is_from_start
        is_long = is_again or run.seconds >= _MIN_SECONDS
        if harmed >= _MIN_HARMED and attempts > 1 and good_on_stable >= _MIN_STABLE_ANSWERS and is_long:
            cluster = context.cluster if rule.has_retries else 1.0
            is_clear = max(strength(seen) / cluster, strength(without_retries)) >= (
                _CLEAR_AGAIN if is_again else _CLEAR
            )
            # A strike has had clear evidence of its own, and both together are enough.
            is_certain = (is_clear and context.is_after_strike) or strength(without_retries) >= context.needed
            if is_certain and run.has_lasted(rule):
                return Level.LASTING
            if is_clear:
                return Level.CLEAR

        # The release can end before the next request to an endpoint that has never worked.
        has_never_worked = self.canary[0] == self.canary[1] and rate(self.stable) ** self.canary[1] < _UNLIKELY
        is_unusual = _compare_exactly(without_retries, max(_USUAL_RATE, allowed)) >= _SUSPECTED
        is_enough = rule.has_retries or harmed >= _MIN_HARMED
        return Level.SUSPECTED if has_never_worked or (is_unusual and is_enough and rate(seen) > rule.least) else None

    def _allowed_rate(self, run: Run, rule: Rule) -> float:
        usual = max(rate(run.stable), rate(self.stable))
        times = max(1.0, rule.times / 2) if self.stable[0] < _FEW_REQUESTS else rule.times
        after_outage = _TIMES_PEAK * self.peak.rate if run.seconds < _RECOVERY_SECONDS else 0.0
        return min(1.0, max(min(times * usual, (1 + usual) / 2), after_outage) + rule.tolerance)


def _compare_exactly(canary: Tally, allowed: float) -> float:
    return log_ratio(canary, (_EXACT, _EXACT * allowed))
