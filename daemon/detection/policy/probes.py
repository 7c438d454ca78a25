"""Decides when Pullback probes a canary, and what the answers show (invariant 34). Pure. All times are monotonic.

- Pullback probes only where users give no evidence. Each ``Occasion`` has a ``Trial`` of its own.
- The rules of ``requests.harm`` compare the answers. A trial gives only signs, so it never makes a verdict better.
- Stable is probed only after a bad answer of the canary. So a healthy release adds nothing to its counters.
- Waiting harms nobody at 0%. So there, trouble has as long to pass as a strike would give it.
- A blocked probe is no answer. If stable fails too, the probes show nothing, and a trial at 0% ends.
- No probe is sent where an analysis of the team could count it.

One example: a version fails a fifth of its requests. Its third probe fails, so stable is probed too, and the first
users keep waiting. At 60 s, the trial forgets these failures. At 80 s, the new ones are lasting: the release fails.
"""

import dataclasses
import enum
import math
from collections.abc import Iterator
from typing import NamedTuple

from daemon.detection.policy.requests.harm import Harms, Sign, build_rules, tally_harms
from daemon.detection.policy.requests.harm_run import Context, Level
from daemon.detection.policy.rules import RuleName
from daemon.model.measurements import NO_COUNTERS, DetectionLimits, Harm, RequestCounters
from daemon.model.verdict import CanaryVerdict, VerdictState

PAUSE_SECONDS = 0.25
"""The pause between two probes of one version."""
_GOOD_ANSWERS = 32
"""The canary passes with so many good answers in a row. A version that fails a fifth of its requests gives them once in
1,000 releases."""
_GOOD_ANSWERS_AFTER_HARM = 64
"""After a bad answer, the canary needs so many good ones in a row."""
_MAX_BLOCKED = 40
"""After so many blocked probes in a row, the probes do not reach the canary. A pod without a readiness probe is ready
before it listens."""
_MAX_BAD_ON_STABLE = 5
_COLD_SECONDS = 60.0
"""The least time for a cold start."""
_PROOF_SECONDS = 120.0
"""How long a trial goes on after the cold start. Harm that needs longer for its proof is left to the requests of
users."""
_POD_SECONDS = 300.0
"""How long the first users wait for a pod to probe. A paused Rollout does not reach its progress deadline."""
_STRIKE_SECONDS = 20.0
"""The probes fill so many last seconds of a strike."""
_STRIKE_END_SECONDS = 5.0
"""Only harm in so many last seconds of a strike shows that the canary still fails."""
_FALSE_ALARM_PART = 0.02
"""The share of ``false_alarm`` for the probes, as for each kind of harm to users."""


class Occasion(enum.Enum):
    BEFORE_USERS = enum.auto()
    STRIKE = enum.auto()
    UNCOUNTED = enum.auto()
    """The canary has users, and nothing counts their requests by version."""


def find_occasion(
    verdict: CanaryVerdict, *, strike_seconds_left: float, is_counted: bool, lookback: float | None
) -> Occasion | None:
    """Returns the occasion for probes now, or None if none may be sent.

    ``lookback`` is ``Canary.analysis_lookback``. Probes neither delay a fix (invariant 15) nor add to an outage.
    """
    memory = verdict.memory
    if verdict.state is VerdictState.FAILING or memory.is_fix or memory.outage is not None or lookback == math.inf:
        return None
    if memory.has_traffic:
        return Occasion.UNCOUNTED if not is_counted and lookback is None else None
    if not memory.raised_at:
        return Occasion.BEFORE_USERS
    return Occasion.STRIKE if 0 < strike_seconds_left <= _STRIKE_SECONDS and not lookback else None


class Findings(NamedTuple):
    """What the probes add to the verdict. ``note`` says what they have shown apart from the ``signs``."""

    signs: tuple[Sign, ...] = ()
    note: str = ""
    is_awaited: bool = False
    """Whether the first users wait for the probes."""
    loads_pods: bool = False
    """Whether the pods get probes before their first users, so that their crashes and their readiness count from now
    on."""

    def apply(self, verdict: CanaryVerdict) -> CanaryVerdict:
        """Adds the note to an unknown verdict. It changes no state, and no text about harm."""
        if not self.note or verdict.state is not VerdictState.UNKNOWN or verdict.is_lasting:
            return verdict
        if self.is_awaited:
            return dataclasses.replace(verdict, evidence=self.note, rule=RuleName.AWAITED_PROBES)
        return dataclasses.replace(verdict, evidence="; ".join(filter(None, (verdict.evidence, self.note))))


@dataclasses.dataclass(frozen=True, slots=True)
class Trial:
    """The answers on one occasion. ``name`` is that of ``name_probes``."""

    occasion: Occasion
    name: str
    created_at: float
    limits: DetectionLimits
    is_after_strike: bool = False
    began_at: float = math.inf
    """When the first probe was sent."""
    harms: Harms = dataclasses.field(default_factory=Harms)
    good_answers: int = 0
    """The good answers of the canary in a row."""
    blocked: int = 0
    """The probes of the canary in a row that have got no answer of the application."""
    bad_on_stable: int = 0
    harmed_at: float = -math.inf
    """When the canary last gave a bad answer."""
    is_warm: bool = False
    """Whether the time for a cold start is over, and its failures are forgotten."""
    result: str = ""
    """The end of a sentence that begins with ``name``, such as "have found no harm". Empty until the trial has
    ended."""
    ended_at: float = math.inf

    @property
    def needs_stable(self) -> bool:
        return math.isfinite(self.harmed_at) and self.good_answers < _GOOD_ANSWERS_AFTER_HARM

    def begin(self, now: float) -> Trial:
        return dataclasses.replace(self, began_at=min(self.began_at, now))

    def block(self) -> Trial:
        return dataclasses.replace(self, blocked=self.blocked + 1)

    def add_canary(self, answer: RequestCounters, now: float) -> Trial:
        added = dataclasses.replace(self._compare(answer, NO_COUNTERS, now), blocked=0)
        if is_bad(answer):
            return dataclasses.replace(added, good_answers=0, harmed_at=now)
        return dataclasses.replace(added, good_answers=self.good_answers + 1)

    def add_stable(self, answer: RequestCounters | None, now: float) -> Trial:
        """Adds an answer of stable. ``answer`` is None for a blocked probe."""
        bad_on_stable = self.bad_on_stable + (answer is None or is_bad(answer))
        return dataclasses.replace(self._compare(NO_COUNTERS, answer or NO_COUNTERS, now), bad_on_stable=bad_on_stable)

    def _compare(self, canary: RequestCounters, stable: RequestCounters, now: float) -> Trial:
        rules = dict(build_rules(self.limits))
        rules[Harm.FAILED] = rules[Harm.FAILED]._replace(has_retries=False)
        context = Context(
            now=now - self.began_at,
            ratio=1.0,
            cluster=1.0,
            needed=-math.log(self.limits.false_alarm * _FALSE_ALARM_PART),
            is_after_strike=self.is_after_strike,
        )
        return dataclasses.replace(self, harms=self.harms.add(canary, stable, rules, context))

    def advance(self, now: float) -> Trial:
        """Ends the trial, or its time for a cold start, when that is due. Call it before each probe. Beside users, a
        trial has no end."""
        if self.result or self.occasion is Occasion.UNCOUNTED:
            return self
        if result := self._find_result(now):
            return dataclasses.replace(self, result=result, ended_at=now)
        if not self.is_warm and now - self.began_at >= self._cold_seconds:
            return dataclasses.replace(self, harms=self.harms.restart(), bad_on_stable=0, is_warm=True)
        return self

    @property
    def _cold_seconds(self) -> float:
        return max(_COLD_SECONDS, self.limits.strike_duration, self.limits.latency_warm_up)

    def _find_result(self, now: float) -> str:
        if self.good_answers >= _GOOD_ANSWERS and not self.needs_stable:
            return "have found no harm"
        if self.blocked >= _MAX_BLOCKED:
            return "do not reach the canary"
        has_difference = bool(self.harms.total.stable.requests) and any(self._compare_versions(now))
        if self.bad_on_stable >= _MAX_BAD_ON_STABLE and not has_difference:
            return "show nothing, because they fail on stable too"
        return "have brought no proof of harm" if now - self.began_at >= self._cold_seconds + _PROOF_SECONDS else ""

    def _compare_versions(self, now: float) -> Iterator[Sign]:
        """Yields the signs that the canary answers the probes worse than stable, the strongest first."""
        signs = self.harms.find(now - self.began_at, self.limits, self.harms)
        for sign in sorted(signs, key=lambda sign: -sign.level):
            yield sign._replace(text=f"in {self.name}, {sign.text}", rule=RuleName.PROBES, is_mild=False)

    def find(self, now: float, *, strike_seconds_left: float, lookback: float) -> Findings:
        """Returns what the trial adds to the verdict. After the probes, the first users wait for ``lookback``, so that
        no check of the team counts them."""
        if self.result:
            is_awaited = self.occasion is Occasion.BEFORE_USERS and now - self.ended_at < lookback
            reason = ", and must first leave the window of Flagger's metrics" if is_awaited else ""
            return Findings(note=f"{self.name} {self.result}{reason}", is_awaited=is_awaited)
        signs = tuple(self._compare_versions(now))
        if self.occasion is Occasion.BEFORE_USERS:
            return self._find_before_users(signs, now)
        if self.occasion is Occasion.STRIKE:
            still_fails = strike_seconds_left + now - self.harmed_at <= _STRIKE_END_SECONDS
            clear = (sign for sign in signs if still_fails and sign.level >= Level.CLEAR)
            return Findings(tuple(sign._replace(level=Level.LASTING) for sign in clear))
        reach = "do not reach the canary" if self.blocked >= _MAX_BLOCKED else "are the only requests that are compared"
        return Findings(signs, f"{self.name} {reach}")

    def _find_before_users(self, signs: tuple[Sign, ...], now: float) -> Findings:
        if self.began_at == math.inf:
            return Findings(note=f"{self.name} need a ready pod", is_awaited=now - self.created_at < _POD_SECONDS)
        lasting = (sign for sign in signs if self.is_warm and sign.level is Level.LASTING)
        # The time for a cold start has been its second chance.
        final = tuple(sign._replace(harmed_seconds=now - self.began_at) for sign in lasting)
        note = f"{signs[0].text}; this can be a cold start" if signs else f"{self.name} have not passed yet"
        return Findings(final, note, is_awaited=True, loads_pods=True)


def is_bad(answer: RequestCounters) -> bool:
    """Whether one answer would be harm if stable did not give it too."""
    harms = tally_harms(answer, 0.0, is_stable=False)
    return any(harmed for _, harmed in harms.values())
