"""Compares how often requests have one bad outcome on canary and stable, in two steps. Pure.

The sequential test finds first evidence. ``persistence`` then decides whether the difference is confirmed. A
confirmation needs both, so the guarantee of the sequential test applies to it.
"""

import dataclasses
import math

from daemon.detection.policy.requests import persistence, sequential
from daemon.detection.policy.requests.persistence import Allowance, Difference, Step, Tallies, Tally
from daemon.detection.policy.requests.sequential import NO_REQUESTS, Counts, SequentialTest

MAX_PART = 0.28
"""The highest growth of the logarithm of the evidence in one interval, as a part of the growth that leads to a
finding."""
_MAX_PART_PER_SECOND = 0.68
"""The highest growth of the logarithm of the evidence per second, as a part of the growth that leads to a finding.
Failures in one second are often dependent, so a burst of one second does not decide."""
_FEW = 4
"""So many bad requests among many good ones are no burst, and can count more."""
_FIRST_EVIDENCE = 0.05
"""From this multiple of the threshold on, the evidence is examined for a difference."""
_MAX_EVIDENCE = 1000.0
"""The upper limit of the evidence, as a multiple of the threshold. It lets the evidence of a burst fade."""
_WINDOWS_PENALTY = 1.5
"""Added to the log-likelihood ratio that confirms a difference, because several windows are tried."""
_SUSPECTED_SECONDS = 15.0
"""How long a suspicion lasts after its last evidence."""
_REVIEW_PART = 0.05
"""A difference is examined again after this part of its duration."""
_MAX_REVIEW_SECONDS = 3.0
"""The longest time until a difference is examined again."""
_BLOCK_SECONDS = 3.0
_CLUSTER_MEMORY = 0.98
_BURST_REQUESTS = 20
_BURST_RATE = 0.2
_RECENT_SECONDS = 2.0
_PEAK_SECONDS = 15.0


@dataclasses.dataclass(frozen=True, slots=True)
class _Clusters:
    """Learns from stable's pods how many bad requests come together."""

    previous: tuple[Tally, ...] = ()
    block: Tallies = dataclasses.field(default_factory=dict)
    seconds: float = 0.0
    sizes: float = 0.5
    blocks: float = 0.5
    has_bursts: bool = False

    @property
    def size(self) -> float:
        return persistence.whole_cluster(self.sizes / self.blocks)

    def add(self, stable: Tallies, seconds: float) -> _Clusters:
        block = persistence.merge((self.block, stable))
        if self.seconds + seconds < _BLOCK_SECONDS:
            return _Clusters(
                self.previous,
                block,
                seconds=self.seconds + seconds,
                sizes=self.sizes,
                blocks=self.blocks,
                has_bursts=self.has_bursts,
            )

        tallies = (*self.previous, *block.values())
        size = persistence.cluster_size(tallies)
        sizes = self.sizes
        blocks = self.blocks
        has_burst = any(bad >= max(_BURST_REQUESTS, _BURST_RATE * requests) for requests, bad in tallies)
        has_burst = has_burst and (size or 0.0) > persistence.MAX_CLUSTER
        if size is not None and not has_burst:
            sizes = sizes * _CLUSTER_MEMORY + min(size, 2 * persistence.MAX_CLUSTER)
            blocks = blocks * _CLUSTER_MEMORY + 1
        return _Clusters(
            previous=tuple(block.values()),
            block={},
            seconds=0.0,
            sizes=sizes,
            blocks=blocks,
            has_bursts=self.has_bursts or has_burst,
        )


@dataclasses.dataclass(frozen=True, slots=True)
class Peak:
    """The highest bad fraction that stable certainly had in the last seconds."""

    recent: Tally = (0.0, 0.0)
    rate: float = 0.0

    def add(self, stable: Tally, seconds: float) -> Peak:
        kept = math.exp(-seconds / _RECENT_SECONDS)
        requests = self.recent[0] * kept + stable[0]
        bad = self.recent[1] * kept + stable[1]
        at_least = (bad - 1.5 * math.sqrt(bad)) / requests if requests else 0.0
        return Peak((requests, bad), max(at_least, self.rate * math.exp(-seconds / _PEAK_SECONDS)))


@dataclasses.dataclass(frozen=True, slots=True)
class OutcomeTest:
    """The test of one bad outcome on canary and stable.

    ``rise`` is the logarithm of the growth of the evidence since it began to rise, and ``steps`` are the requests since
    then. ``difference`` is set while the canary is suspected.
    """

    evidence: SequentialTest = dataclasses.field(default_factory=sequential.for_a_fault)
    rise: float = 0.0
    steps: tuple[Step, ...] = ()
    lifetime: Counts = NO_REQUESTS
    clusters: _Clusters = dataclasses.field(default_factory=_Clusters)
    peak: Peak = dataclasses.field(default_factory=Peak)
    difference: Difference | None = None
    suspected_at: float = 0.0
    """When a difference was last found, on the scale of ``evidence.seconds``."""
    review_at: float = 0.0
    """When the next review is due, on the scale of ``evidence.seconds``."""

    def add(
        self, canary: Tallies, stable: Tallies, seconds: float, allowance: Allowance, threshold: float
    ) -> OutcomeTest:
        """Adds one interval. ``threshold``: the evidence that a confirmation needs."""
        served = persistence.total(canary.values())
        baseline = persistence.total(stable.values())
        counts = Counts(round(served[0]), round(served[1]), round(baseline[0]), round(baseline[1]))
        evidence, rise = self._update(counts, seconds, allowance.tolerance, threshold)
        peak = self.peak.add(baseline, seconds)

        steps = self.steps if rise > 0 else ()
        if rise > 0 and counts.stable:
            rate = baseline[1] / baseline[0] + allowance.warm_up
            steps = persistence.append(steps, Step(seconds, canary, stable=stable, rate=rate, peak=peak.rate))

        is_suspected = evidence.seconds - self.suspected_at < _SUSPECTED_SECONDS
        added = OutcomeTest(
            evidence,
            rise,
            steps=steps,
            lifetime=self.lifetime + counts,
            clusters=self.clusters.add(stable, seconds),
            peak=peak,
            difference=self.difference if is_suspected else None,
            suspected_at=self.suspected_at,
            review_at=self.review_at,
        )

        is_due = evidence.value >= threshold * _FIRST_EVIDENCE and evidence.seconds >= self.review_at
        return _review(added, allowance, threshold) if is_due else added

    def _update(
        self, counts: Counts, seconds: float, tolerance: float, threshold: float
    ) -> tuple[SequentialTest, float]:
        known = sum(self.evidence.bets)
        needed = max(math.log(threshold), math.log(threshold / known) + self.rise)
        limit = needed * min(MAX_PART, seconds * _MAX_PART_PER_SECOND)
        if counts.canary_failed <= min(_FEW, _BURST_RATE * counts.canary):
            limit *= 2
        evidence = sequential.update(self.evidence, counts, tolerance=tolerance, seconds=seconds, max_growth=limit)
        if evidence.value > (highest := threshold * _MAX_EVIDENCE):
            evidence = dataclasses.replace(evidence, bets=tuple(min(bet, highest) for bet in evidence.bets))
        growth = (sum(evidence.bets) - (self.evidence.reserve - evidence.reserve)) / known
        return evidence, max(0.0, self.rise + math.log(growth)) if growth > 0 else 0.0


def _review(test: OutcomeTest, allowance: Allowance, threshold: float) -> OutcomeTest:
    needed = math.log(threshold) + _WINDOWS_PENALTY if test.evidence.value >= threshold else math.inf
    found = persistence.find_difference(
        test.steps, allowance, cluster=test.clusters.size, needed=needed, lifetime=test.lifetime
    )
    now = test.evidence.seconds
    review_at = now + min(_MAX_REVIEW_SECONDS, _REVIEW_PART * sum(step.seconds for step in test.steps))
    if found is None:
        return dataclasses.replace(test, review_at=review_at)
    return dataclasses.replace(test, difference=found, suspected_at=now, review_at=review_at)
