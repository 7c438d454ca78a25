"""Measures which part of its requests a canary fails to answer well. Pure.

It accuses no canary. After a rollback without a router, it tells whether the canary's pods still add capacity.
Only good answers are counted, so errors, late answers, hangs and closed connections all weigh the same.
"""

import dataclasses
import math
from collections.abc import Sequence

from daemon.detection.policy.requests.harm import tally_harms
from daemon.model.capacity import MOST
from daemon.model.measurements import PodInterval, RequestCounters, add_up
from daemon.model.release_memory import OutagePhase, ReleaseMemory
from daemon.model.weights import FULL_PERCENT

_MEMORY_SECONDS = 15.0
"""The time constant with which old answers fade. Harm that has ended must not count for long."""
_CLEAR_ANSWERS = 3.0
"""Chance can keep a pod so many good answers below half of those of a stable pod."""
_UNREAD_SECONDS = 4.0
"""After this time without a read of both versions, the counters of the pods no longer describe the present."""


@dataclasses.dataclass(frozen=True, slots=True)
class Shortfall:
    """The good answers of the canary's pods, and those of as many stable pods, since the canary fell below half."""

    good: float = 0.0
    expected: float = 0.0
    unread_seconds: float = math.inf

    def add(self, canary: Sequence[PodInterval], stable: Sequence[PodInterval], seconds: float) -> Shortfall:
        if not (canary and stable):
            return self.wait(seconds)
        of_canary = add_up(pod.counters for pod in canary)
        of_stable = add_up(pod.counters for pod in stable)
        usual_seconds = of_stable.duration / (of_stable.requests or math.inf)
        kept = math.exp(-seconds / _MEMORY_SECONDS)
        good = kept * self.good + _count_good(of_canary, usual_seconds)
        expected = kept * self.expected + _count_good(of_stable, usual_seconds) * len(canary) / len(stable)
        return Shortfall(good, expected, 0.0) if good < MOST * expected else Shortfall(unread_seconds=0.0)

    def wait(self, seconds: float) -> Shortfall:
        """Adds a time in which the pods of one version were not read."""
        return dataclasses.replace(self, unread_seconds=self.unread_seconds + seconds)

    @property
    def share(self) -> float:
        """The part of the expected answers that is missing. 0 unless most of them clearly are."""
        is_clear = MOST * self.expected - self.good >= _CLEAR_ANSWERS
        return 1 - self.good / self.expected if is_clear else 0.0


def find_lost_share(shortfall: Shortfall, memory: ReleaseMemory) -> float:
    """Returns the share of its requests that the canary does not answer well, from 0 to 1.

    Without recent counters of the pods, only an outage for which the canary is blamed can tell.
    """
    outage = memory.outage
    if shortfall.unread_seconds < _UNREAD_SECONDS or outage is None or outage.phase is not OutagePhase.ROLLED_BACK:
        return shortfall.share
    rate = max((stored.rate for stored in memory.baselines), default=0.0)
    sent = rate * outage.seconds * max(outage.weight, memory.weight) / FULL_PERCENT
    return min(1.0, outage.excess / sent) if sent else shortfall.share


def _count_good(counters: RequestCounters, usual_seconds: float) -> float:
    harmed = sum(count for _, count in tally_harms(counters, usual_seconds, is_stable=False).values())
    return max(0.0, counters.requests - harmed)
