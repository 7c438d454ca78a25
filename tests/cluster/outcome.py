"""What the users of one release got. The cluster adds the times of faults, the weights and the notices."""

import itertools
from dataclasses import dataclass, field
from functools import cached_property

from tests.cluster.scenarios import NEW, REQUESTS_PER_SECOND, STABLE, STEPS, Scenario

# Traefik takes turns by weight, so six seconds show the weight within a few percent.
WINDOW = 6 * REQUESTS_PER_SECOND
QUIET_SECONDS, PROMOTED_SECONDS = 8, 5
GAP_SECONDS = 3


@dataclass
class Outcome:
    scenario: Scenario
    name: str
    splits_at_random: bool
    answers: list = field(default_factory=list)
    control_answers: list = field(default_factory=list)
    kills: dict = field(default_factory=dict)
    """The time at which each container of the new version has ended."""
    unready_at: float | None = None
    disturbed_at: float | None = None
    paged_at: float | None = None
    rolled_back: bool = False
    rolled_back_at: float | None = None
    pods_gone_at: float | None = None
    """When the last pod of the new version has ended, after the rollback."""
    weights: list = field(default_factory=list)
    """The time and the new weight of each change of the route."""
    pages: list = field(default_factory=list)
    messages: list = field(default_factory=list)

    @cached_property
    def of_canary(self):
        """A request that stable has not answered went to the canary, unless the run is overloaded."""
        return [one for one in self.answers if one.version != STABLE]

    @cached_property
    def failures(self):
        return [one for one in self.answers if one.failed]

    @property
    def overloaded(self):
        has_stable_failed = not self.scenario.harms_stable and any(one.version == STABLE for one in self.failures)
        return any(one.failed for one in self.control_answers) or has_stable_failed

    def last(self, seconds):
        return self.answers[-seconds * self.scenario.rate :]

    @property
    def promoted(self):
        versions = {one.version for one in self.last(PROMOTED_SECONDS)}
        return STABLE not in versions and (NEW in versions or not self.scenario.healthy)

    @property
    def zero_at(self):
        """The time of the last request to the canary, if the run has ended without any."""
        if self.of_canary and all(one.version == STABLE for one in self.last(QUIET_SECONDS)):
            return self.of_canary[-1].sent
        return None

    def seconds_with_traffic(self, since):
        """The time at 0% after a first strike does not count."""
        times = (one.sent for one in self.of_canary if one.sent >= since)
        return sum(b - a for a, b in itertools.pairwise(times) if b - a < GAP_SECONDS)

    @property
    def seconds_to_zero(self):
        if self.zero_at is None:
            return None
        return self.seconds_with_traffic(self.failures[0].sent) if self.failures else 0.0

    @cached_property
    def increases(self):
        """The time at which the share of the canary first reached each step after the first."""
        if self.splits_at_random:
            return {weight: at for at, weight in reversed(self.weights) if weight > STEPS[0]}
        sums = [0, *itertools.accumulate(one.version != STABLE for one in self.answers)]
        reached = {}
        for start in range(len(sums) - WINDOW):
            share = 100 * (sums[start + WINDOW] - sums[start]) / WINDOW
            for lower, higher in itertools.pairwise((*STEPS, 100)):
                if share > (lower + higher) / 2:
                    reached.setdefault(higher, self.answers[start + WINDOW // 2].sent)
        return reached

    def __str__(self):
        began = (self.of_canary or self.answers)[0].sent
        events = [(at, f"{weight}%") for at, weight in self.weights] + [(self.paged_at, "page")]
        events += [(self.rolled_back_at, "rollback"), (self.pods_gone_at, "pods gone")]
        events += [(at, "kill") for at in self.kills.values()]
        events += [(one.sent, "first failure") for one in self.failures[:1]]
        events += [(self.unready_at, "no ready pod"), (self.disturbed_at, "disturbed"), (self.answers[-1].sent, "end")]
        course = ", ".join(f"{at - began:.0f} s {what}" for at, what in sorted(one for one in events if one[0]))
        end = "promoted" if self.promoted else "still has traffic"
        if self.zero_at:
            end = f"0% after {self.seconds_to_zero:.1f} s with traffic"
        return f"{self.scenario}: {'OVERLOADED, ' * self.overloaded}{end}, {len(self.failures)} failed ({course})"
