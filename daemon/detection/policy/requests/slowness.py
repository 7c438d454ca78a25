"""Finds a canary that takes several times as long as stable, from its first requests on. Pure.

It compares the mean durations of *blocks* of requests.
"""

import dataclasses
import math
import statistics
from collections.abc import Sequence
from typing import NamedTuple

from daemon.detection.policy.requests.persistence import log_ratio
from daemon.model.measurements import NO_COUNTERS, DetectionLimits, RequestCounters, add_up


class _Slowdown(NamedTuple):
    """Requests take so many times as long as on stable, and also so many seconds longer."""

    times: float
    seconds: float


FAR_SLOWER_SECONDS = 0.5
_CLEAR = _Slowdown(2.0, 0.05)
_NEARLY_EXTREME = _Slowdown(5.0, FAR_SLOWER_SECONDS)
_EXTREME = _Slowdown(10.0, 1.0)
_STILL_CLEAR = _Slowdown(1.7, 0.035)
"""A suspicion ends only below this slowdown, because each new hold can cost the release a whole step."""
_TIMES_IF_OVERLOADED = 20.0
"""An overloaded canary is extremely slow only from this factor on. A queue alone explains as much on a pod that is busy
95% of the time."""
_BLOCK_SECONDS = 2.0
"""The shortest duration of a block."""
_BLOCK_REQUESTS = 3
"""The fewest requests that each version has in a block."""
_STALE_SECONDS = 120.0
"""After this time without a block, nothing is known of the durations."""
_FEW_BLOCKS = 3
_MANY_BLOCKS = 8
_MIN_SPELL_BLOCKS = 5
_MAX_SPELL_BLOCKS = 30
_SIGNIFICANT = 8.0
_DEVIATIONS = 5.0
_MARGIN = 1.05
_IMPROVING = 0.85
"""The canary improves if the last third of a spell takes less than this part of the time of its first third."""
_START_PART = 0.6
"""How long a spell can last from the first requests on, as a part of ``latency_warm_up``."""
_LATER_PART = 0.4
"""How long a spell that begins later can last, as a part of ``latency_warm_up``."""
_RECENT_BLOCKS = 10
_FAST_SHARE = 0.25
_SHORTEST_MEAN = 1e-6
_VERSIONS = "on the canary", "on stable"


def count_timed(counters: RequestCounters) -> float:
    """Returns the number of requests with a known duration. Envoy adds requests to its histograms every five seconds,
    so this can differ from ``requests``."""
    if counters.buckets:
        return counters.buckets[-1][1]
    return counters.requests if counters.duration else 0.0


def _mean(counters: RequestCounters, *, at_most: bool) -> float:
    """Returns the mean seconds per request. Without the sum of the durations, the histogram gives an upper or a lower
    bound."""
    seconds = counters.duration
    lower = 0.0
    counted = 0.0
    for limit, count in () if seconds else counters.buckets:
        seconds += (count - counted) * (limit if at_most and limit < math.inf else lower)
        lower = limit
        counted = count
    return max(seconds / count_timed(counters), _SHORTEST_MEAN)


class _Means(NamedTuple):
    """Seconds per request in blocks that last ``seconds``."""

    canary: float
    stable: float
    seconds: float

    def shows(self, slowdown: _Slowdown) -> bool:
        return self.canary >= max(slowdown.times * self.stable, self.stable + slowdown.seconds)

    def describe(self, subject: str, versions: tuple[str, str] = _VERSIONS) -> str:
        canary = round(self.canary * 1000)
        stable = max(1, round(self.stable * 1000))
        return f"{subject} take about {canary:,} ms {versions[0]}, and {stable:,} ms {versions[1]}"


def _average(means: Sequence[_Means]) -> _Means:
    canary, stable, seconds = map(sum, zip(*means, strict=True))
    return _Means(canary / len(means), stable / len(means), seconds)


class _Block(NamedTuple):
    canary: RequestCounters = NO_COUNTERS
    stable: RequestCounters = NO_COUNTERS
    seconds: float = 0.0

    @property
    def means(self) -> _Means:
        return _Means(_mean(self.canary, at_most=False), _mean(self.stable, at_most=True), self.seconds)


def _join(blocks: Sequence[_Block]) -> _Block:
    canary, stable, seconds = zip(*blocks, strict=True)
    return _Block(add_up(canary), add_up(stable), sum(seconds))


def _histograms_differ(block: _Block) -> bool:
    """Whether significantly more of the canary's requests exceed some limit of the histogram. A few long requests raise
    a mean, but do not make this true."""
    new = count_timed(block.canary)
    old = count_timed(block.stable)
    on_stable = dict(block.stable.buckets)
    return any(
        log_ratio((new, new - count), (old, old - on_stable[limit])) >= _SIGNIFICANT
        for limit, count in block.canary.buckets
        if limit in on_stable and count <= new and on_stable[limit] <= old
    )


@dataclasses.dataclass(frozen=True, slots=True)
class _Spell:
    """The time in which the canary is at least nearly extremely slow. One faster block does not end it."""

    is_from_start: bool
    means: tuple[_Means, ...]
    seconds: float = 0.0
    was_fast: bool = False
    """Whether the canary was about as fast as stable before the spell."""

    def add(self, new: _Means) -> _Spell | None:
        if not (new.shows(_NEARLY_EXTREME) or self.means[-1].shows(_NEARLY_EXTREME)):
            return None
        return dataclasses.replace(
            self, means=(*self.means, new)[-_MAX_SPELL_BLOCKS:], seconds=self.seconds + new.seconds
        )

    def is_overdue(self, limits: DetectionLimits) -> bool:
        return self.seconds >= limits.latency_warm_up * (_START_PART if self.is_from_start else _LATER_PART)

    def stays_above(self, slowdown: _Slowdown) -> bool:
        if len(self.means) < _MIN_SPELL_BLOCKS:
            return False
        third = len(self.means) // 3
        # The first block can have requests from before the spell.
        first = _average(self.means[1 : third + 1])
        last = _average(self.means[-third:])
        improves = min(last.canary, self.means[-1].canary) < _IMPROVING * first.canary
        if improves or not (last.shows(slowdown) and self.means[-1].shows(slowdown)):
            return False
        ratios = [math.log(one.canary / one.stable) for one in self.means[1:]]
        by_chance = _DEVIATIONS * statistics.stdev(ratios) / math.sqrt(len(ratios))
        return statistics.fmean(ratios) - by_chance >= math.log(_MARGIN * slowdown.times)


@dataclasses.dataclass(frozen=True, slots=True)
class Slowness:
    """The durations that one source reports. ``suspected`` is set while the canary is clearly slower."""

    unfinished: _Block = dataclasses.field(default_factory=_Block)
    latest: tuple[_Block, ...] = ()
    slow_in_a_row: int = 0
    suspected: _Means | None = None
    spell: _Spell | None = None
    recent: tuple[_Means, ...] = ()
    spent: float = 0.0
    """The length of the spell that a time at 0% has interrupted. Only the first block can continue it."""
    was_fast: bool = False
    """Whether the canary was about as fast as stable before the interrupted spell."""

    def restart(self) -> Slowness:
        """Begins anew, but keeps the length of the spell, because a canary gets its time to warm up only once."""
        if self.spell is None:
            return Slowness(spent=self.spent, was_fast=self.was_fast)
        return Slowness(spent=self.spell.seconds, was_fast=self.spell.was_fast)

    def add(self, canary: RequestCounters, stable: RequestCounters, seconds: float) -> Slowness:
        """Adds one interval."""
        block = self.unfinished._replace(seconds=self.unfinished.seconds + seconds)
        if count_timed(canary) or count_timed(stable):
            new, old = (dataclasses.replace(one, endpoints=()) if one.endpoints else one for one in (canary, stable))
            block = _join((block, _Block(new, old)))
        if block.seconds > _STALE_SECONDS:
            return Slowness(spent=self.spent, was_fast=self.was_fast)
        if (
            block.seconds < _BLOCK_SECONDS
            or min(count_timed(block.canary), count_timed(block.stable)) < _BLOCK_REQUESTS
        ):
            return dataclasses.replace(self, unfinished=block)
        return self._add_block(block)

    def _add_block(self, block: _Block) -> Slowness:
        means = block.means
        latest = (*self.latest, block)[-_FEW_BLOCKS:]
        in_a_row = self.slow_in_a_row + 1 if means.shows(_CLEAR) else 0
        slow = [one for one in latest if one.means.shows(_STILL_CLEAR if self.suspected else _CLEAR)]
        is_suspected = bool(slow) and (
            self.suspected is not None
            or in_a_row >= _MANY_BLOCKS
            or (in_a_row > 1 and _histograms_differ(_join(latest)))
        )

        spell = self.spell.add(means) if self.spell else None
        if spell is None and means.shows(_NEARLY_EXTREME):
            # The last block can already have requests of the spell.
            was_fast = self.was_fast or (
                len(self.recent) >= _FEW_BLOCKS and not _average(self.recent[:-1]).shows(_CLEAR)
            )
            spell = _Spell(len(self.latest) <= 1, (means,), self.spent, was_fast)

        recent = (*self.recent, means)[-_RECENT_BLOCKS:]
        return Slowness(
            unfinished=_Block(),
            latest=latest,
            slow_in_a_row=in_a_row,
            suspected=slow[-1].means if is_suspected else None,
            spell=spell,
            recent=recent,
        )

    @property
    def is_far_slower(self) -> bool:
        """Whether the canary is five times and half a second slower now."""
        return self.suspected is not None and _join(self.latest).means.shows(_NEARLY_EXTREME)

    @property
    def stays_far_slower(self) -> bool:
        half = len(self.recent) // 2
        return half > 1 and all(
            _average(part).shows(_NEARLY_EXTREME) for part in (self.recent[:half], self.recent[half:])
        )

    @property
    def began_fast(self) -> bool:
        """Whether the canary is far slower now, and was not in its first two blocks."""
        return self.spell is not None and not self.spell.is_from_start

    def has_stayed_far_slower(self, seconds: float) -> bool:
        """Whether it is beyond chance that the canary has been far slower for so long, without improving."""
        return self.spell is not None and self.spell.seconds >= seconds and self.spell.stays_above(_NEARLY_EXTREME)

    def is_extreme(self, limits: DetectionLimits, *, is_overloaded: bool) -> bool:
        """Whether the canary stays ten times and a second slower, and does not improve."""
        slowdown = _EXTREME._replace(times=_TIMES_IF_OVERLOADED) if is_overloaded else _EXTREME
        return self.spell is not None and self.spell.is_overdue(limits) and self.spell.stays_above(slowdown)

    def has_become_slow(self, limits: DetectionLimits) -> bool:
        """Whether a canary that was fast stays far slower. It gets only the time to rule out a disturbance."""
        spell = self.spell
        if spell is None or not spell.was_fast:
            return False
        return spell.stays_above(_EXTREME) or (spell.is_overdue(limits) and spell.stays_above(_NEARLY_EXTREME))

    def is_slow_start(self, limits: DetectionLimits) -> bool:
        """Whether a new canary answers, but slowly. If only a part of its requests hangs, the others are fast."""
        if self.spell is None or not self.spell.is_from_start or self.spell.is_overdue(limits):
            return False
        canary = _join(self.latest).canary
        fast = max((count for limit, count in canary.buckets if limit <= _NEARLY_EXTREME.seconds), default=0.0)
        return fast < _FAST_SHARE * (canary.requests - canary.abandoned)

    def describe(self) -> str:
        """Returns the suspicion in words, or an empty text if there is none."""
        return "" if self.suspected is None else self.suspected.describe("requests")

    def describe_spell(self, subject: str, versions: tuple[str, str] = _VERSIONS) -> str:
        """Returns the durations of the spell in words. Empty unless the canary has been far slower in several blocks,
        and still is."""
        slow = [one for one in self.spell.means if one.shows(_NEARLY_EXTREME)] if self.spell else []
        return _average(slow).describe(subject, versions) if len(slow) >= _FEW_BLOCKS else ""
