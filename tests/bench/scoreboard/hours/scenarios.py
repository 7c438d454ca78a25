"""Turns a seed into a release. Times are seconds since the first weight is due."""

import math
import random
from typing import NamedTuple

from tests.bench import sizes
from tests.bench.scoreboard.hours import traffic
from tests.bench.scoreboard.hours.traffic import Mix

NO_CAUSE, SHORT_DEPENDENCY, LONG_DEPENDENCY = "none", "short-dependency", "long-dependency"
CANARY_ANSWERS, CANARY_REQUESTS, CANARY_PODS = "canary-answers", "canary-requests", "canary-pods"
CAUSES = NO_CAUSE, CANARY_PODS, SHORT_DEPENDENCY, CANARY_REQUESTS, LONG_DEPENDENCY, CANARY_ANSWERS
MIGRATION, HOTFIX = "migration", "hotfix"
"""Only the promotion ends their harm: to stable since the first pod, or to both versions since before it."""
SECOND_FIX, SECOND_FAULT = "second-fix", "second-fault"
"""The canary's pods harm both versions, and the next commit arrives during the release. It repairs that, or not."""
CAPACITY, BAD_MOMENTS = "capacity", "bad-moments"
PAST_SECONDS = 600
"""How long Pullback runs before the first pod."""
FLAGGER, ARGO, STAGE_DRIVER = "flagger", "argo", "stage-driver"
DAY = "day"
"""The seed of the healthy release of a day."""

_WEIGHTS = {
    FLAGGER: ((5, 25, 50), (20, 30, 50)),
    ARGO: ((5, 25, 50), (20, 50, 80)),
    STAGE_DRIVER: ((5, 25, 100), (20, 50, 100)),
}
_HOUR = 3600
_LAST_START_SECONDS = 600
"""Before the planned promotion, so that the bound of an outage ends within the analysis."""


class Counters(NamedTuple):
    """``gateway`` is ``divided``, ``undivided`` or None. Only pods count by endpoint."""

    name: str
    gateway: str | None
    has_pod_metrics: bool


COUNTERS = (
    Counters("pods+gateway", "divided", has_pod_metrics=True),
    Counters("pods", None, has_pod_metrics=True),
    Counters("gateway", "divided", has_pod_metrics=False),
    Counters("pods+one-counter", "undivided", has_pod_metrics=True),
    Counters("one-counter", "undivided", has_pod_metrics=False),
)


class Fault(NamedTuple):
    """While it is active, ``share`` of the requests that it reaches get the ``symptom``: 500, 502 or a timeout."""

    start: float
    seconds: float
    share: float
    symptom: str

    def __str__(self) -> str:
        end = f"for {self.seconds:.0f} s" if math.isfinite(self.seconds) else "on"
        return f"{self.share:.0%} get {self.symptom} from {self.start:.0f} s {end}"


class Scenario(NamedTuple):
    """The canary's first pod starts ``pod_lead`` seconds before the first weight, and runs for
    ``unreported_seconds`` until the controller reports its revision."""

    seed: str
    cause: str
    faults: tuple[Fault, ...]
    mix: Mix
    counters: Counters
    controller: str
    weights: tuple[int, ...]
    step_seconds: int
    pod_lead: int
    unreported_seconds: int = 0
    second_commit_at: float = math.inf
    retries: int = 0
    """How often a client repeats a harmed request."""
    older_trouble: Fault | None = None
    """It is mild, affects both versions, and has nothing to do with the release."""

    @property
    def last_start(self) -> float:
        """When the first weight of the last commit is due."""
        return self.second_commit_at + self.pod_lead if math.isfinite(self.second_commit_at) else 0

    @property
    def planned_seconds(self) -> int:
        return len(self.weights) * self.step_seconds

    @property
    def is_behind_one_counter(self) -> bool:
        """Whether only a gateway that counts both versions together sees the harm."""
        is_seen_by_pods = self.counters.has_pod_metrics and all(fault.symptom != "502" for fault in self.faults)
        return self.counters.gateway == "undivided" and not is_seen_by_pods

    @property
    def title(self) -> str:
        kinds = list(self.mix.kinds)
        if self.retries:
            kinds.append("retries")
        if self.older_trouble:
            kinds.append("older-trouble")
        return f"{self.seed} {self.cause} {'+'.join(kinds)} {self.counters.name} {self.controller}"

    def __str__(self) -> str:
        plan = f"{'/'.join(map(str, self.weights))}% for {self.step_seconds // 60} min each"
        parts = f"{self.mix.rate:g} requests/s", f"pods from {-self.pod_lead} s", plan, *map(str, self.faults[:3])
        return f"{self.title} ({', '.join(parts)})"


def generate(seed: int) -> Scenario:
    """Causes, mixes and counters take turns. Their numbers have no common factor, so that all of them meet."""
    source = random.Random(f"scenario {seed}")
    cause, kind, counters = (choices[seed % len(choices)] for choices in (CAUSES, traffic.MIXES, COUNTERS))
    # Without endpoints, nothing tells such a job from an outage: more requests per second fail or are slow.
    if kind in traffic.JOBS and not counters.has_pod_metrics:
        counters = source.choice([other for other in COUNTERS if other.has_pod_metrics])
    controller = source.choice(list(_WEIGHTS))
    weights, step_seconds = source.choice(_WEIGHTS[controller]), source.choice((1200, 1800, 1800, _HOUR))
    planned, pod_lead = len(weights) * step_seconds, source.choice((20, 60, 180))
    rate = source.choice((1, 2) if kind == traffic.STICKY_BURSTS else (2, 4, 8))
    # A job or a flood can also begin in the bake.
    peak = source.randrange(planned) if source.random() < 0.75 else planned + source.randrange(30, 240)
    mix = Mix((kind,), rate, peak, midnight=source.randrange(planned // 2, planned), day=2 * planned)
    faults = () if cause == NO_CAUSE else (_draw_fault(source, cause, counters, planned, pod_lead),)
    return Scenario(str(seed), cause, faults, mix, counters, controller, weights, step_seconds, pod_lead)


def _draw_fault(source: random.Random, cause: str, counters: Counters, planned: int, pod_lead: int) -> Fault:
    early, first_minutes = source.uniform(2 - pod_lead, 0), source.uniform(0, 120)
    start = source.choice((early, first_minutes, *(source.uniform(0, planned - _LAST_START_SECONDS) for _ in range(2))))
    lengths = {SHORT_DEPENDENCY: (15, 30, 45, 60), LONG_DEPENDENCY: (100, 150, 300, 1200)}.get(cause, (math.inf,))
    return Fault(start, source.choice(lengths), source.choice((0.3, 0.6, 1.0)), draw_symptom(source, counters))


def draw_symptom(source: random.Random, counters: Counters) -> str:
    # Only a gateway counts a request that no pod answers.
    return source.choice(("500", "500", "timeout", "502") if counters.gateway else ("500", "500", "timeout"))


def build_day() -> Scenario:
    """A healthy release from noon to noon, with a batch job at night and two short outages of a dependency."""
    mix = Mix((traffic.NIGHT, traffic.SLOW_JOB), rate=4, peak=14 * _HOUR, midnight=12 * _HOUR, day=24 * _HOUR)
    faults = Fault(2 * _HOUR, 45, 0.6, "500"), Fault(21 * _HOUR, 60, 0.6, "500")
    step_seconds = sizes.choose(8 * _HOUR, smallest=60)
    return Scenario(DAY, SHORT_DEPENDENCY, faults, mix, COUNTERS[0], FLAGGER, (5, 25, 50), step_seconds, pod_lead=60)
