"""What the API server has shown of a release, and how twins may differ. It uses no code of the daemon."""

import dataclasses
import enum
import itertools
import math
from typing import NamedTuple

from tests.support.traffic.canary_shares import MAIN_RULE

LASTING_SECONDS = 5.0
"""Pullback and the controllers need a moment for their writes. A split that lasts longer is no transition."""


class End(enum.StrEnum):
    PROMOTED = "promoted"
    ABORTED = "aborted"
    WAITING = "waiting"


class Split(NamedTuple):
    """The percentages of the new version by rule, from a time on."""

    since: float
    shares: dict


@dataclasses.dataclass
class Observation:
    """All times are seconds since the deployment."""

    end: End = End.WAITING
    ended_at: float = math.inf
    splits: list[Split] = dataclasses.field(default_factory=list)
    last_step: int = -1
    doomed_at: float | None = None
    """When the check began that is going to fail."""
    restricted_at: float | None = None
    freed_at: float = math.inf
    is_noticed: bool = False
    """Pullback has written to the object of the canary."""
    pre_rollout_calls: int = 0
    trace: list[str] = dataclasses.field(default_factory=list)

    def periods(self, start, stop=math.inf):
        """The shares between two times, each with the seconds that it has lasted."""
        for split, following in itertools.pairwise([*self.splits, Split(self.ended_at, {})]):
            seconds = min(stop, following.since) - max(start, split.since)
            if seconds > 0:
                yield split.shares, seconds

    def lasting_shares(self, start, stop=math.inf):
        return [shares for shares, seconds in self.periods(start, stop) if seconds > LASTING_SECONDS]

    def peak(self, rule):
        return max((split.shares.get(rule, 0) for split in self.splits), default=0)

    def increases(self, start, stop):
        """The weights to which the main rule has risen between two times."""
        weights = [(split.since, split.shares.get(MAIN_RULE, 0)) for split in self.splits]
        return [new for (_, old), (at, new) in itertools.pairwise(weights) if new > old and start < at < stop]

    def seconds_to_abort(self):
        """A hold before a check delays that check, so the time counts from its start. At 0%, nobody is harmed."""
        if self.doomed_at is None:
            return 0.0
        return sum(seconds for shares, seconds in self.periods(self.doomed_at) if shares)


def find_violations(alone, twin, interval):
    """Invariant 20. ``interval`` is the time between two measurements of the controller."""
    if twin.end is End.PROMOTED and alone.end is not End.PROMOTED:
        yield f"it is promoted, but alone it is {alone.end}"
    elif alone.end is End.ABORTED and twin.end is not End.ABORTED:
        yield "it is not aborted"
    elif alone.end is End.ABORTED and (delay := twin.seconds_to_abort() - alone.seconds_to_abort()) > interval:
        yield f"it is aborted {delay:.0f} s later"
    for rule in sorted({rule for split in twin.splits for rule in split.shares}):
        if twin.peak(rule) > alone.peak(rule):
            yield f"the rule {rule!r} gets {twin.peak(rule)}%, but alone at most {alone.peak(rule)}%"
    yield from _find_closed_rules(alone, twin)


def _find_closed_rules(alone, twin):
    """If the rule of the employees stays closed, customers test the version in their place."""
    for shares in twin.lasting_shares(twin.freed_at):
        weight = shares.get(MAIN_RULE)
        same_weight = [split.shares for split in alone.splits if weight and split.shares.get(MAIN_RULE) == weight]
        if same_weight and not any(original.keys() <= shares.keys() for original in same_weight):
            yield f"after the restriction, the rules have {shares}, but alone {same_weight[0]}"
