"""Evidence has a time (invariant 23). Pure. All times are monotonic.

Overload makes samples rare and long. Three rules keep the verdict right:

* A sample is judged by the lowest weight of the time that it covers. Otherwise, the canary would seem to lack requests.
* A gate opens only when a sample lies mostly in the present step. Beside gateways, the pods must have been read in it.
  A Rollout asks no gate, so that sample is due before its pause ends.
* A canary without a recent sample is not healthy. Its release waits for a bounded time, and then people are told.
"""

import dataclasses
import math
from typing import NamedTuple

from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.util.parsing.formats import describe_duration

ROUTE_SECONDS = 1.0
"""Proxies need about this long to learn a weight, so a read that precedes it by less belongs to it."""
_PATIENCE_SECONDS = 15.0
"""The detection is behind if the last sample of a source is older than this."""
_LONG_PATIENCE_SECONDS = 180.0
"""The detection is behind if the last sample of a source that no gate waits for is older than this."""
_STEP_PATIENCE_SECONDS = 30.0
"""The detection is behind if a source has no sample of a step after this time."""
_HOLD_SECONDS = 8.0
"""A busy daemon needs so long to hold a Rollout. A short step gives it only its second half."""
_LEAST_PATIENCE_SECONDS = 3.0
"""An idle daemon needs so long for its first sample of a step."""
_MISSED_READS = 3
"""A source that is read rarely for its own sake is late only after so many of its pauses."""
_LONGEST_WAIT_SECONDS = 120.0
"""The longest time that a release waits in each step for a detection that is behind."""
_MAX_STEPS = 20
_MIN_STABLE_REQUESTS = 20
"""With so many requests of stable, an interval ends after ``_MIN_EMPTY_SECONDS`` even if the canary has completed
none."""
_MIN_EMPTY_SECONDS = 0.9
"""After this time, an interval with ``_MIN_STABLE_REQUESTS`` ends even if the canary has completed no request."""
_MAX_INTERVAL_SECONDS = 10.0
_BEHIND = "the detection is behind, and has not read the latest requests of the canary"
_GIVEN_UP = (
    f"{_BEHIND}; the release has waited for {describe_duration(_LONGEST_WAIT_SECONDS)}; "
    "see PullbackDetectionBehind in docs/runbook.md"
)


def ends_interval(canary: float, stable: float, seconds: float, *, is_silence_near: bool) -> bool:
    """Whether an interval with so many requests is judged. Without requests to both versions, it rather goes on.

    ``is_silence_near``: a few more requests of stable can show that the canary hangs.
    """
    is_long = stable >= _MIN_STABLE_REQUESTS and seconds >= _MIN_EMPTY_SECONDS
    return bool(stable and (canary or is_silence_near)) or is_long or seconds >= _MAX_INTERVAL_SECONDS


class Span(NamedTuple):
    """The time between two reads of one source. Until the second read, it has no beginning."""

    began: float = -math.inf
    ended: float = -math.inf

    def add_read(self, at: float) -> Span:
        return Span(self.ended, at) if at > self.ended else self

    @property
    def middle(self) -> float:
        return (self.began + self.ended) / 2


class Step(NamedTuple):
    since: float
    weight: float | None
    """The canary's weight in percent. None if the routes do not tell it."""


class Steps(NamedTuple):
    """The last weights of a canary, oldest first."""

    known: tuple[Step, ...] = ()

    @property
    def present(self) -> Step:
        return self.known[-1] if self.known else Step(-math.inf, None)

    def follow(self, weight: float | None, now: float) -> Steps:
        if self.known and weight == self.present.weight:
            return self
        return Steps((*self.known, Step(now, weight))[-_MAX_STEPS:])

    def find_weight(self, began: float) -> float | None:
        """The weight for a sample that ``began`` then. None if it was unknown for a part of that time."""
        weights = []
        for step in reversed(self.known):
            if step.weight is None:
                return None
            weights.append(step.weight)
            if step.since <= began + ROUTE_SECONDS:
                break
        return min(weights, default=None)


class SourceProgress(NamedTuple):
    """The ``last`` sample of the pods or the gateways. Requests count ``since`` the canary got or lost its traffic."""

    since: float
    last: Span
    pause: float
    """The seconds between two reads that the source's own cost, or the settings, demand."""
    decides: bool = True
    """Whether the verdict relies on this source. False for pods while the gateways count the same requests."""

    def age(self, now: float) -> float:
        """The seconds of requests that no sample covers yet."""
        return now - (self.last.ended if math.isfinite(self.last.began) else self.since)

    def is_late(self, now: float, *, acts: bool) -> bool:
        patience = _PATIENCE_SECONDS if acts and self.decides else _LONG_PATIENCE_SECONDS
        return self.age(now) > max(patience, _MISSED_READS * self.pause)

    def find_deadline(self, step: Step, step_seconds: float) -> float:
        """When a sample must cover this step. In a pause of 20 seconds, that is after 12 seconds."""
        if self.covers(step):
            return math.inf
        usual = max(_STEP_PATIENCE_SECONDS, _MISSED_READS * self.pause)
        before_end = max(step_seconds - _HOLD_SECONDS, step_seconds / 2, _LEAST_PATIENCE_SECONDS)
        return max(step.since, self.since) + min(usual, before_end)

    def covers(self, step: Step) -> bool:
        """Whether the last sample says enough about this step."""
        if self.decides:
            return self.last.middle >= step.since
        return math.isfinite(self.last.began) and self.last.ended >= step.since + ROUTE_SECONDS

    @property
    def is_coarse(self) -> bool:
        """Whether overload has put the requests of several samples into the last one."""
        seconds = self.last.ended - self.last.began
        return self.decides and max(_PATIENCE_SECONDS / 2, _MISSED_READS * self.pause) < seconds < math.inf


class Freshness(NamedTuple):
    """How the samples keep up with one release. A new leader begins anew, so a step can wait once more."""

    step: Step = Step(-math.inf, None)
    sampled_weight: float = 0.0
    """The weight of ``step`` once the samples cover it. Until then a lower one, with which the gates stay closed."""
    is_behind: bool = False
    waited: float = 0.0
    """The seconds for which the detection has been behind in this step, or without a break."""
    at: float = 0.0
    deadline: float = math.inf
    """Without a sample of ``step``, the detection is behind from this time on."""

    def is_outdated(self, now: float) -> bool:
        return now > self.deadline and not self.is_behind

    def follow(
        self,
        step: Step,
        sources: tuple[SourceProgress, ...],
        now: float,
        *,
        acts: bool,
        has_signs: bool = False,
        step_seconds: float = math.inf,
    ) -> Freshness:
        """Returns how the samples keep up now. ``sources`` is empty while the canary has no traffic.

        ``has_signs`` is true while evidence of a fault is rising. After ``step_seconds``, the controller leaves the
        step without asking.
        """
        # One sample never proves harm, however long it is. The release must not advance before the next one.
        is_behind = any(source.is_late(now, acts=acts) or (has_signs and source.is_coarse) for source in sources)
        deadline = min((source.find_deadline(step, step_seconds) for source in sources if acts), default=math.inf)
        is_behind |= now > deadline

        weight = step.weight or 0.0
        if all(source.covers(step) for source in sources):
            sampled_weight = weight
        else:
            # Each new value is a write of the record, so the one of the step before stays.
            sampled_weight = self.sampled_weight if self.sampled_weight < weight else 0.0

        waited = self.waited + (now - self.at if self.is_behind else 0.0)
        if step != self.step and not is_behind:
            waited = 0.0
        return Freshness(step, sampled_weight, is_behind=is_behind, waited=waited, at=now, deadline=deadline)

    def apply(self, verdict: CanaryVerdict, *, acts: bool) -> CanaryVerdict:
        """Adds the sampled weight to a verdict, and makes it unknown while the detection is behind.

        Evidence of harm stands, however old it is. A fix never waits (invariant 15).
        """
        has_given_up = self.is_behind and self.waited >= _LONGEST_WAIT_SECONDS
        waits = acts and not (has_given_up or verdict.memory.is_fix)
        sampled_weight = 0.0 if self.is_behind else self.sampled_weight
        verdict = dataclasses.replace(verdict, sampled_weight=sampled_weight if waits else None, awaits_sample=False)
        if verdict.sampled_weight and not verdict.evidence:
            # A verdict without evidence is not stored, and the gate would wait for it.
            return dataclasses.replace(verdict, evidence="no requests have been compared yet")

        if not self.is_behind or verdict.state in {VerdictState.SUSPECT, VerdictState.FAILING}:
            return verdict
        return dataclasses.replace(
            verdict,
            state=VerdictState.UNKNOWN,
            evidence=_GIVEN_UP if acts and has_given_up and not verdict.memory.is_fix else _BEHIND,
            awaits_sample=waits,
            rule="",
            is_lasting=acts and not waits,
        )
