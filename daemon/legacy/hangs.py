"""Finds requests that hang by what a proxy counts: answers stay away, and clients give up (status 499). Pure."""

import dataclasses

from daemon.features.detection.policy.outcomes import OutcomeTest
from daemon.features.detection.policy.persistence import Allowance, Tally
from daemon.features.detection.policy.sequential import NO_REQUESTS, Counts
from daemon.model.measurements import RequestCounters

_TOLERANCE = 0.02
_TIMES_STABLE = 10.0
"""Some clients always leave early, and more of them leave a version that is a little slower."""
_MIN_ABANDONED = 3
_BEYOND_BURST_SECONDS = 3.0


def count_answers(counters: RequestCounters) -> float:
    """The requests whose clients got an answer, including errors."""
    return max(0.0, counters.requests - counters.abandoned)


def _tally(counters: RequestCounters) -> Tally:
    return counters.requests, min(counters.abandoned, counters.requests)


@dataclasses.dataclass(frozen=True, slots=True)
class Hangs:
    """``test`` compares the abandoned requests. ``silence`` has the requests since the canary's last answer."""

    test: OutcomeTest = dataclasses.field(default_factory=OutcomeTest)
    silence: Counts = NO_REQUESTS
    silent_seconds: float = 0.0

    def add(
        self, canary: RequestCounters, stable: RequestCounters, seconds: float, burst_seconds: float, threshold: float
    ) -> "Hangs":
        """Adds one interval. A healthy canary can hang for ``burst_seconds``."""
        test, new, old = self.test, _tally(canary), _tally(stable)
        if canary.abandoned or stable.abandoned or test.evidence.seconds:
            test = test.add({"": new}, {"": old}, seconds, Allowance(_TOLERANCE, burst_seconds), threshold)
        if count_answers(canary):
            return Hangs(test)
        counts = Counts(*(round(number) for number in (*new, *old)))
        return Hangs(test, self.silence + counts, self.silent_seconds + seconds)

    def is_only_on_canary(self, counts: Counts) -> bool:
        """Whether stable has practically no abandoned requests, compared with those in ``counts``."""
        on_stable = max(one.stable_failed / max(1, one.stable) for one in (counts, self.test.lifetime))
        return counts.canary_failed > _TIMES_STABLE * on_stable * counts.canary

    def is_stuck(self, burst_seconds: float) -> bool:
        """Whether the canary has long answered nothing, and its first clients give up. They show that the missing
        requests do reach it, so the decision need not wait for more of them."""
        is_long = self.silent_seconds >= burst_seconds + _BEYOND_BURST_SECONDS
        return is_long and self.silence.canary_failed >= _MIN_ABANDONED and self.is_only_on_canary(self.silence)
