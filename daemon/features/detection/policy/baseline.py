"""Compares a whole service with what stable did before, where no stable version runs beside it. Pure."""

import dataclasses
from typing import NamedTuple

from daemon.features.detection.policy.harm import Harms, Sign, build_rules
from daemon.features.detection.policy.harm_run import Context, Level
from daemon.features.detection.policy.pods import PodHistory, judge_pods
from daemon.features.detection.policy.sequential_test import Counts
from daemon.model.comparison import StoredComparison
from daemon.model.measurements import DetectionLimits, EndpointCounters, Harm, RequestCounters, Status, add_statuses
from daemon.model.verdict import VerdictState

_DEPENDENCY = "a dependency can be the cause"
_MIN_REQUESTS = 30
_REPLACEMENT_SECONDS = 15.0
"""A promotion replaces pods, and a gateway can count errors for each of them."""
_CERTAIN, _TIMES = 12.0, 4.0
"""A log-likelihood ratio, for which the past counts at most so many times as much as the present."""


class Baseline(NamedTuple):
    """``rate``: the requests per second of the whole service. 0 if it is unknown. ``start_seconds``: how long new pods
    of the version can harm users, and then recover."""

    stable: RequestCounters
    rate: float = 0.0
    start_seconds: float = 0.0


def find_baseline(stable: RequestCounters | None, stored: StoredComparison | None) -> Baseline | None:
    """A new leader has only the ``stored`` sums, which do not tell the kinds of harm apart."""
    course = stored.course if stored else ()
    requests = sum(one.canary.requests + one.stable.requests for one in course)
    rate = requests / max(1, sum(one.end - one.start for one in course))
    if (stable is None or stable.requests < _MIN_REQUESTS) and stored and stored.rows:
        counts = stored.rows[0].stable.counts
        stable = RequestCounters(
            counts.requests,
            counts.harmed,
            duration=(counts.mean_milliseconds or 0.0) / 1000 * counts.requests,
            abandoned=counts.harmed,
            statuses=((Status("", Harm.REFUSED), counts.harmed),),
        )
    return Baseline(stable, rate) if stable is not None and stable.requests >= _MIN_REQUESTS else None


@dataclasses.dataclass(frozen=True, slots=True)
class Course:
    """What one source has counted in ``seconds``."""

    harms: Harms = dataclasses.field(default_factory=Harms)
    seconds: float = 0.0

    def add(self, served: RequestCounters, seconds: float, baseline: Baseline, limits: DetectionLimits) -> "Course":
        # A scanner adds requests, so the earlier rate limits how many good answers are expected.
        expected = min(served.requests, baseline.rate * seconds or served.requests)
        past = _scale(
            baseline.stable, _TIMES * expected / baseline.stable.requests, {one.name for one in served.endpoints}
        )
        now, rules = self.seconds + seconds, build_rules(limits, _REPLACEMENT_SECONDS)
        rules = {harm: one._replace(seconds=max(one.seconds, baseline.start_seconds)) for harm, one in rules.items()}
        return Course(self.harms.add(served, past, rules, Context(now, 1 / _TIMES, 1.0, _CERTAIN)), now)

    def find(self, limits: DetectionLimits, application: "Course") -> list[Sign]:
        """Clear harm is only a suspicion, because nothing shows that the release is its cause."""
        signs = self.harms.find(self.seconds, limits, application.harms, describe=_describe)
        return [
            Sign(
                f"{one.text}; {_DEPENDENCY}",
                Level.SUSPECTED if one.level is Level.CLEAR else one.level,
                one.is_latency,
            )
            for one in signs
            if one.level >= Level.CLEAR
        ]


def find_dying_pods(history: PodHistory, now: float) -> list[Sign]:
    """A pod that is down counts no failure, and Traefik counts none for a Service without ready pods."""
    verdict = judge_pods(history, now)
    if verdict is None or verdict.state is not VerdictState.FAILING:
        return []
    ready = f"{history.latest.ready} of {history.latest.wanted} are ready"
    return [Sign(f"its pods crash or lose their readiness, and {ready}; {_DEPENDENCY}", Level.LASTING)]


def _describe(counts: Counts, outcome: str) -> str:
    before = counts.stable_failed / max(1, counts.stable)
    return (
        f"{counts.canary_failed:,} of {counts.canary:,} requests {outcome}, and {before:.1%} with the previous version"
    )


def _scale(counters: RequestCounters, times: float, endpoints: set[str]) -> RequestCounters:
    known = (one for one in counters.endpoints if one.name in endpoints and one.requests >= _MIN_REQUESTS)
    return RequestCounters(
        counters.requests * times,
        counters.failed * times,
        tuple((limit, count * times) for limit, count in counters.buckets),
        rejected=counters.rejected * times,
        other_rejected=counters.other_rejected * times,
        duration=counters.duration * times,
        abandoned=counters.abandoned * times,
        endpoints=tuple(EndpointCounters(one.name, 0.0, 0.0).add(one, times) for one in known),
        statuses=add_statuses((), counters.statuses, times),
    )
