"""Compares the requests of a service with a baseline: what it did before. Pure."""

import dataclasses
import math
from collections.abc import Container, Iterator
from typing import NamedTuple

from daemon.detection.policy import symptoms
from daemon.detection.policy.pods.states import PodHistory, has_run_out_of_memory, judge_pods
from daemon.detection.policy.requests.harm import FAILS_FAR_MORE, Harms, Sign, build_rules, count_refused
from daemon.detection.policy.requests.harm_run import Context, Level, rate
from daemon.detection.policy.requests.sequential import Counts
from daemon.detection.policy.requests.slow_endpoints import SlowEndpoints
from daemon.detection.policy.requests.slowness import Slowness, count_timed
from daemon.detection.policy.requests.unanswered import NO_ANSWER, with_only_closed
from daemon.detection.policy.rules import RuleName
from daemon.model.comparison import StoredComparison
from daemon.model.measurements import (
    NO_COUNTERS,
    DetectionLimits,
    EndpointCounters,
    Harm,
    RequestCounters,
    Status,
    add_statuses,
    count_harmed,
)
from daemon.model.rollback import OLDER_TROUBLE
from daemon.model.verdict import VerdictState

_DEPENDENCY = "a dependency can be the cause"
_PREVIOUS = "with the previous version"
_MIN_REQUESTS = 30
"""The fewest requests of a baseline. Fewer say too little about the usual errors."""
_MIN_ENDPOINT_REQUESTS = 10
"""The fewest requests of one endpoint's baseline. An endpoint is compared only for large faults."""
_REPLACEMENT_SECONDS = 15.0
"""For so long, errors can be those of replaced pods. A promotion replaces pods, and a gateway can count errors for each
of them."""
_MILD_SECONDS = 60.0
"""Once a version has all requests, mild harm must last so long. Every service has such a bad moment now and then."""
_CERTAIN = 12.0
"""The log-likelihood ratio of harm. It pages a person, so it is higher than for a canary."""
_TIMES = 4.0
"""The past counts at most so many times as much as the present, because usual errors vary with the time."""

_AMPLE_REQUESTS = 1000
"""From so many requests on, the error rate of a baseline counts as exact. A smaller one can lack the usual errors by
chance."""
_LEAST_SHARE = 0.2
"""The smallest share that ``_undilute`` assumes for the canary. Dividing by less would turn the ordinary slow requests
of a service into a slow canary."""


class Baseline(NamedTuple):
    """What a service did before, as the standard for its present requests.

    ``rate`` is the requests per second of the whole service, or 0 if it is unknown. ``start_seconds`` is how long new
    pods of the version can harm users, and then recover. ``lifetime`` has all that the pods of stable have served, for
    endpoints that got too few requests in the analysis.
    """

    stable: RequestCounters
    rate: float = 0.0
    start_seconds: float = 0.0
    lifetime: RequestCounters = NO_COUNTERS


class _Sample(NamedTuple):
    """The past of one endpoint, and the requests to all endpoints in that time."""

    counters: EndpointCounters
    all_requests: float

    def scale_to(self, all_requests: float) -> EndpointCounters:
        return EndpointCounters(self.counters.name, 0.0, 0.0).add(self.counters, all_requests / self.all_requests)


def find_baseline(stored: StoredComparison | None) -> Baseline | None:
    """Builds a baseline for a record that has only its comparison, whose sums do not tell the kinds of harm apart."""
    if stored is None or not stored.rows:
        return None
    counts = stored.rows[0].stable.counts
    if counts.requests < _MIN_REQUESTS:
        return None
    requests = sum(one.canary.requests + one.stable.requests for one in stored.course)
    seconds = sum(one.end - one.start for one in stored.course)
    stable = RequestCounters(
        counts.requests,
        counts.harmed,
        duration=(counts.mean_milliseconds or 0.0) / 1000 * counts.requests,
        abandoned=counts.harmed,
        statuses=((Status("", Harm.REFUSED), counts.harmed),),
    )
    return Baseline(stable, requests / max(1, seconds))


def _find_samples(baseline: Baseline) -> dict[str, _Sample]:
    """Returns the past of each endpoint that has had enough requests.

    An endpoint that has failed in the analysis can have lost its dependency, so its earlier life does not count.
    """
    failing = {one.name for one in baseline.stable.endpoints if one.failed or count_harmed(one.statuses, Harm.REFUSED)}
    earlier = [_Sample(one, baseline.lifetime.requests) for one in baseline.lifetime.endpoints]
    recent = [_Sample(one, baseline.stable.requests) for one in baseline.stable.endpoints]
    samples = (*(one for one in earlier if one.counters.name not in failing), *recent)
    return {one.counters.name: one for one in samples if one.counters.requests >= _MIN_ENDPOINT_REQUESTS}


@dataclasses.dataclass(frozen=True, slots=True)
class Course:
    """The comparison of what one source has counted in ``seconds`` with the baseline."""

    harms: Harms = dataclasses.field(default_factory=Harms)
    seconds: float = 0.0
    slowness: Slowness = dataclasses.field(default_factory=Slowness)
    slow_endpoints: SlowEndpoints = dataclasses.field(default_factory=SlowEndpoints)
    unrefused: float = 0.0
    """The requests that the service has not turned away."""
    idle_seconds: float = 0.0
    """The time since the last reading with a request."""

    def add(
        self, served: RequestCounters, seconds: float, baseline: Baseline, limits: DetectionLimits, share: float = 1.0
    ) -> Course:
        """Adds the requests of one reading. ``share`` is the part of them that the new version has got."""
        now = self.seconds + seconds
        waited = self.idle_seconds + seconds
        accepted = served.requests - max(count_refused(served), served.rejected - served.abandoned)
        unrefused = self.unrefused + accepted
        # A scanner or a flood adds requests, so the earlier rate limits how many good answers are expected. But these
        # are turned away, so a higher rate of other answers means that the service has more users than before.
        # A quiet service has no request in most readings. What was expected in them counts for the next one.
        of_users = max(baseline.rate, unrefused / now) * waited if baseline.rate and seconds else served.requests
        expected = min(served.requests, of_users)

        # Nobody may be calling the other endpoints now.
        in_use = {*self.harms.endpoints, *(one.name for one in served.endpoints)}
        samples = {name: one for name, one in _find_samples(baseline).items() if name in in_use}
        endpoints = tuple(one.scale_to(_TIMES * expected) for one in samples.values())
        past = scale_counters(baseline.stable, _TIMES * expected / baseline.stable.requests, endpoints)

        rules = build_rules(limits, _REPLACEMENT_SECONDS)
        mild_seconds = _MILD_SECONDS if share == 1 else 0.0
        rules = {
            harm: rule._replace(seconds=max(rule.seconds, baseline.start_seconds), mild_seconds=mild_seconds)
            for harm, rule in rules.items()
        }
        sample_size = baseline.stable.requests if baseline.stable.requests < _AMPLE_REQUESTS else math.inf
        if 0 < share < 1 and self.harms.total.name_status(Harm.FAILED) in NO_ANSWER:
            # Both versions run, so the counters of their pods compare the other failures.
            served = with_only_closed(served)
            past = with_only_closed(past)
            rules[Harm.FAILED] = rules[Harm.FAILED]._replace(share=share)
            # Closed connections are no usual errors, and nothing else shows them. A small baseline would hide them.
            sample_size = math.inf

        sizes = {name: one.counters.requests for name, one in samples.items()}
        context = Context(now, 1 / _TIMES, 1.0, _CERTAIN, sample_size=sample_size)
        harms = self.harms.add(canary=served, stable=past, rules=rules, context=context, sample_sizes=sizes)
        slowness = self.slowness.add(_undilute(served, baseline.stable, share), past, seconds)
        slow_endpoints = self.slow_endpoints.add(served, past, seconds, harms)
        return Course(
            harms,
            seconds=now,
            slowness=slowness,
            slow_endpoints=slow_endpoints,
            unrefused=unrefused,
            idle_seconds=0.0 if served.requests else waited,
        )

    def find(self, limits: DetectionLimits, application: Course, kinds: Container[Harm]) -> list[Sign]:
        """Returns the signs of these ``kinds`` of harm against the baseline. Clear harm is only a suspicion, because
        nothing shows that the release is its cause."""
        harms = self.harms.find(self.seconds, limits, application.harms, describe=_describe, kinds=kinds)
        signs = (*harms, *(self._find_far_slower(limits, application) if Harm.SLOW in kinds else ()))
        is_fix = self.harms.repaired_share >= FAILS_FAR_MORE
        return [
            Sign(
                f"{one.text}; {_DEPENDENCY}",
                Level.SUSPECTED if one.level is Level.CLEAR else one.level,
                one.is_latency,
                rule=one.rule,
            )
            for one in signs
            if one.level >= Level.CLEAR and not (one.is_latency and is_fix)
        ]

    def _find_far_slower(self, limits: DetectionLimits, application: Course) -> Iterator[Sign]:
        """Yields a sign for the service, and for each endpoint, that has stayed far slower.

        A version can be slow only with all of the load. It gets as long to warm up as a canary.
        """
        total = {} if application.harms.is_slow_by_intent(limits) else {"requests": self.slowness}
        for subject, slowness in (total | self.slow_endpoints.by_subject(limits)).items():
            if slowness.has_stayed_far_slower(limits.longest_hold):
                text = slowness.describe_spell(subject, ("now", _PREVIOUS))
                yield Sign(text, Level.LASTING, is_latency=True, rule=RuleName.FAR_SLOWER)


def _undilute(served: RequestCounters, usual: RequestCounters, share: float) -> RequestCounters:
    """Returns ``served`` with the durations that the canary has, if about its share of the requests is far slower than
    ``usual``.

    A service that slows down a little with its load has no such requests, and stays as it is.
    """
    if not 0 < share < 1:
        return served
    share = max(share, _LEAST_SHARE)
    limit = symptoms.far_slower_than(usual)
    if rate(symptoms.count_slower(served, limit)) < rate(symptoms.count_slower(usual, limit)) + share / 2:
        return served
    expected = symptoms.mean_seconds(usual) * count_timed(served)
    return dataclasses.replace(served, duration=max(served.duration, expected + (served.duration - expected) / share))


def find_dying_pods(history: PodHistory, now: float) -> list[Sign]:
    """Returns a sign if the pods of a promoted version keep dying.

    Requests do not show this: a pod that is down counts no failure, and Traefik counts none for a Service without ready
    pods.
    """
    verdict = judge_pods(history, now)
    if verdict is None or verdict.state is not VerdictState.FAILING:
        return []
    ready = f"{history.latest.ready} of {history.latest.wanted} are ready"
    if has_run_out_of_memory(history):
        text = f"its pods run out of memory (OOMKilled), and {ready}"
    elif history.evictions:
        text = f"its pods are evicted for their own use of memory or disk, and {ready}"
    else:
        text = f"its pods crash or lose their readiness, and {ready}; {_DEPENDENCY}"
    return [Sign(text, Level.LASTING, rule=RuleName.PODS)]


def add_lack_of_memory(sign: Sign, history: PodHistory) -> Sign:
    """Names a lack of memory as the cause in a sign, if a pod has run out of it. The requests can fail before enough
    pods have died, and the page then names the better cause."""
    if not has_run_out_of_memory(history):
        return sign
    return sign._replace(text=sign.text.replace(_DEPENDENCY, "a pod has run out of memory (OOMKilled)"))


def blame_older_trouble(sign: Sign, *, has_recovered: bool) -> Sign:
    """Rewords a sign for the bake of a fix. The previous version had trouble too, so a revert may not help."""
    text = sign.text.replace(_PREVIOUS, "earlier")
    history = "the service had recovered from the trouble before this release" if has_recovered else OLDER_TROUBLE
    is_older_trouble = _DEPENDENCY in text and not has_recovered
    return sign._replace(text=text.replace(_DEPENDENCY, history), is_older_trouble=is_older_trouble)


def _describe(counts: Counts, outcome: str) -> str:
    before = counts.stable_failed / max(1, counts.stable)
    shares = f"{counts.canary_failed / max(1, counts.canary):.1%}, against {before:.1%} {_PREVIOUS}"
    return f"{counts.canary_failed:,} of {counts.canary:,} requests {outcome}, or {shares}"


def scale_counters(counters: RequestCounters, times: float, endpoints: tuple[EndpointCounters, ...]) -> RequestCounters:
    return RequestCounters(
        counters.requests * times,
        counters.failed * times,
        tuple((limit, count * times) for limit, count in counters.buckets),
        rejected=counters.rejected * times,
        other_rejected=counters.other_rejected * times,
        duration=counters.duration * times,
        abandoned=counters.abandoned * times,
        endpoints=endpoints,
        statuses=add_statuses((), counters.statuses, times),
    )
