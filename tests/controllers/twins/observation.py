"""What the API server has shown of a release, and how twins may differ. It uses no code of the daemon."""

import dataclasses
import enum
import itertools
import math
from typing import NamedTuple

from tests.support.traffic.canary_shares import MAIN_RULE

LASTING_SECONDS = 5.0
"""Pullback and the controllers need a moment for their writes. A split that lasts longer is no transition."""
_OVERLOAD_SECONDS = 2.0
"""The route and the ReplicaSets do not change in the same write."""
_HEADROOM = 4 / 3
_LONGEST_OUTAGE_SECONDS = 120.0


class End(enum.StrEnum):
    PROMOTED = "promoted"
    ABORTED = "aborted"
    WAITING = "waiting"


class Split(NamedTuple):
    """The percentages of the new version by rule, from a time on."""

    since: float
    shares: dict


class Load(NamedTuple):
    """The percentage of the ordinary requests that one ready pod gets, by version, from a time on."""

    since: float
    by_version: dict


@dataclasses.dataclass
class Observation:
    """All times are seconds since the deployment."""

    end: End = End.WAITING
    ended_at: float = math.inf
    splits: list[Split] = dataclasses.field(default_factory=list)
    loads: list[Load] = dataclasses.field(default_factory=list)
    pods_gone_at: float = math.inf
    """When an aborted release had no pods of the new version left."""
    fewest_ready_pods: float = math.inf
    """Of both versions together, from the abort until then."""
    last_step: int = -1
    doomed_at: float | None = None
    """When the check began that is going to fail."""
    restricted_at: float | None = None
    freed_at: float = math.inf
    is_noticed: bool = False
    """Pullback has written to the object of the canary."""
    runs: dict = dataclasses.field(default_factory=dict)
    """How often each webhook, analysis and experiment of the team has started. Each can be a migration."""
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

    def peak_load(self, version):
        """The highest load that a pod of the version has had for more than a moment."""
        changes = itertools.pairwise([*self.loads, Load(self.ended_at, {})])
        periods = [(load.by_version[version], following.since - load.since) for load, following in changes]
        total_seconds = 0.0
        for percent, seconds in sorted(periods, reverse=True):
            total_seconds += seconds
            if total_seconds > _OVERLOAD_SECONDS:
                return percent
        return 0.0

    def seconds_to_removal(self):
        """From the start of the failing check. The time at 0% counts, because pods can do harm without requests."""
        return self.pods_gone_at - (self.ended_at if self.doomed_at is None else self.doomed_at)

    def increases(self, start, stop):
        """The weights to which the main rule has risen between two times."""
        weights = [(split.since, split.shares.get(MAIN_RULE, 0)) for split in self.splits]
        return [new for (_, old), (at, new) in itertools.pairwise(weights) if new > old and start < at < stop]

    def seconds_to_abort(self):
        """A hold before a check delays that check, so the time counts from its start. At 0%, nobody is harmed."""
        if self.doomed_at is None:
            return 0.0
        return sum(seconds for shares, seconds in self.periods(self.doomed_at) if shares)


def find_violations(alone, twin, interval, resting_seconds=0.0):
    """Invariant 20. ``interval`` is the time between two measurements of the controller.

    ``resting_seconds`` is the time for which a strike may keep the controller from measuring.
    """
    if twin.end is End.PROMOTED and alone.end is not End.PROMOTED:
        yield f"it is promoted, but alone it is {alone.end}"
    elif alone.end is End.ABORTED and twin.end is not End.ABORTED:
        yield "it is not aborted"
    elif alone.end is End.ABORTED and (delay := twin.seconds_to_abort() - alone.seconds_to_abort()) > interval:
        yield f"it is aborted {delay:.0f} s later"
    for rule in sorted({rule for split in twin.splits for rule in split.shares}):
        if twin.peak(rule) > alone.peak(rule):
            yield f"the rule {rule!r} gets {twin.peak(rule)}%, but alone at most {alone.peak(rule)}%"
    for name, count in twin.runs.items():
        if count > alone.runs.get(name, 0):
            yield f"{name} runs {count} times, but alone {alone.runs.get(name, 0)}"
    yield from _find_closed_rules(alone, twin)
    yield from _find_overloads(alone, twin)
    if alone.end is twin.end is End.ABORTED:
        delay = twin.seconds_to_removal() - alone.seconds_to_removal()
        if delay > interval + resting_seconds or twin.seconds_to_removal() > _LONGEST_OUTAGE_SECONDS:
            yield f"the pods of the failed version are gone {delay:.0f} s later"


def find_removal_faults(alone, twin, plan):
    """Invariants 20 and 32 after an abort without a router."""
    seconds, seconds_alone = (seen.pods_gone_at - seen.ended_at for seen in (twin, alone))
    fails_most = plan.lost_share > 0.5
    has_half = plan.strategy["canary"]["steps"][0]["setWeight"] <= 50
    if seconds > LASTING_SECONDS + (0 if fails_most and has_half else seconds_alone):
        yield f"the pods of the failed version are gone after {seconds:.0f} s, and alone after {seconds_alone:.0f} s"
    needed = min(alone.fewest_ready_pods, math.ceil(plan.replicas / (2 if fails_most else _HEADROOM)))
    if twin.fewest_ready_pods < needed:
        yield f"only {twin.fewest_ready_pods} pods are ready, but users need {needed}"


def _find_overloads(alone, twin):
    """A hold can make a load last that is brief alone. So each pod may also get what stable's had at the start."""
    usual = alone.loads[0].by_version["v1"]
    for version in ("v1", "v2"):
        load, load_alone = twin.peak_load(version), max(usual, alone.peak_load(version))
        if load > _HEADROOM * load_alone:
            yield f"a pod of {version} gets {load:.0f}% of the requests, but alone at most {load_alone:.0f}%"


def _find_closed_rules(alone, twin):
    """If the rule of the employees stays closed, customers test the version in their place."""
    for shares in twin.lasting_shares(twin.freed_at):
        weight = shares.get(MAIN_RULE)
        same_weight = [split.shares for split in alone.splits if weight and split.shares.get(MAIN_RULE) == weight]
        if same_weight and not any(original.keys() <= shares.keys() for original in same_weight):
            yield f"after the restriction, the rules have {shares}, but alone {same_weight[0]}"
