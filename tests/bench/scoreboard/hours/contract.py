"""Judges a release only by what its clients got, by its end and by its pages. It knows nothing of the detection."""

import bisect
import dataclasses
import math
from typing import NamedTuple

from tests.bench.scoreboard.hours import scenarios
from tests.bench.scoreboard.hours.scenarios import Scenario

ROLLED_BACK, PROMOTED, RUNNING = "rolled back", "promoted", "still running"

_OUTAGE_SECONDS, _BOUND_SECONDS, _REACTION_SECONDS = 90, 120, 30
_OUTAGE_REQUESTS = 55
"""An outage has 50 more than usual. Pullback can only estimate what is usual, so it gets a margin of a tenth."""
_CLEAR_FACTOR, _USUAL_SECONDS = 2, 300
"""An outage adds at least this multiple of the bad answers per second of the time before it."""
_PAGE_SECONDS = 600
"""A page within this time after harm has a reason."""
_HARMLESS = frozenset({scenarios.NO_CAUSE, scenarios.SHORT_DEPENDENCY, scenarios.BAD_MOMENTS})
_BY_CANARY = frozenset({scenarios.CANARY_ANSWERS, scenarios.CANARY_REQUESTS, scenarios.CANARY_PODS})


@dataclasses.dataclass
class Outcome:
    """``spells``: for each time in which a fault was active without a break, when its clients got their bad answers.
    ``usual_harm``: the same for the bad answers that no fault has caused."""

    spells: list[list[float]] = dataclasses.field(default_factory=list)
    usual_harm: list[float] = dataclasses.field(default_factory=list)
    pages: list[tuple[float, str]] = dataclasses.field(default_factory=list)
    end: str = RUNNING
    ended_at: float = math.inf
    evidence: str = ""

    @property
    def harmed(self) -> list[float]:
        return sorted(at for spell in self.spells for at in spell)


class Bound(NamedTuple):
    """The first harmed request of an outage, and the latest time for the rollback or the page."""

    began_at: float
    deadline: float


def find_bound(outcome: Outcome) -> Bound | None:
    """Of the first spell that is clearly an outage before the release ends."""
    for spell in outcome.spells:
        times = sorted(at for at in spell if at <= outcome.ended_at)
        if len(times) < _OUTAGE_REQUESTS:
            continue
        began_at = times[0]
        usual_rate = sum(0 < began_at - at <= _USUAL_SECONDS for at in outcome.usual_harm) / _USUAL_SECONDS
        if (due_at := _find_due(times, outcome.usual_harm, usual_rate)) is None:
            continue
        rate = sum(at <= due_at for at in times) / (due_at - began_at)
        if rate >= _CLEAR_FACTOR * usual_rate:
            return Bound(began_at, max(began_at + _BOUND_SECONDS, due_at + _REACTION_SECONDS))
    return None


def _find_due(times: list[float], usual_harm: list[float], usual_rate: float) -> float | None:
    """When the spell has lasted long enough, and clients have got enough more bad answers than at the usual rate."""
    began_at, others = times[0], sorted(at for at in usual_harm if at >= times[0])
    for harmed, at in enumerate(times, 1):
        # A quiet night has fewer of the usual errors, and a part of the harm only takes their place.
        missing = max(0.0, usual_rate * (at - began_at) - bisect.bisect(others, at))
        if harmed - missing >= _OUTAGE_REQUESTS and at >= began_at + _OUTAGE_SECONDS:
            return at
    return None


def _is_answered(outcome: Outcome, bound: Bound) -> bool:
    is_paged = any(bound.began_at <= paged_at <= bound.deadline for paged_at, _ in outcome.pages)
    return is_paged or (outcome.end == ROLLED_BACK and outcome.ended_at <= bound.deadline)


def find_breach(scenario: Scenario, outcome: Outcome) -> str:
    """What went wrong, in one line. Empty if nothing did."""
    harmed, end = outcome.harmed, f"{outcome.end} at {outcome.ended_at:.0f} s"
    if scenario.cause in _HARMLESS and outcome.end != PROMOTED:
        return f"must ship, but is {end}: {outcome.evidence}"
    if scenario.cause in _HARMLESS:
        for paged_at, text in outcome.pages:
            if not any(0 <= paged_at - at <= _PAGE_SECONDS for at in harmed):
                return f"pages at {paged_at:.0f} s without harm: {text}"
        return ""
    harmed = [at for at in harmed if at <= outcome.ended_at]
    if outcome.end == ROLLED_BACK and not harmed:
        return f"is {end}, before any harm: {outcome.evidence}"
    # The outage of a hotfix is older than its release.
    bound = None if scenario.cause == scenarios.HOTFIX else find_bound(outcome)
    if bound is not None and not _is_answered(outcome, bound):
        outage = f"an outage from {bound.began_at:.0f} s needs a page or a rollback by {bound.deadline:.0f} s"
        return f"{outage}, but the release is {end}, with {len(harmed)} harmed requests: {outcome.evidence}"
    # Behind one counter, harm from before the first weight looks like a migration. It has got its page, and the
    # release is left to its controller. The twin shows whether users fare worse for that.
    is_ambiguous = scenario.is_behind_one_counter and bound is not None and bound.began_at < 0
    if is_ambiguous and outcome.end != ROLLED_BACK:
        return ""
    if scenario.cause in _BY_CANARY and outcome.end != ROLLED_BACK and len(harmed) >= _OUTAGE_REQUESTS:
        return f"has harmed {len(harmed)} requests, but is {end}: {outcome.evidence}"
    return ""
