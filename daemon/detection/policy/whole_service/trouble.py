"""Describes what is worse than the baseline now: the kind of harm, its start, and who suffers. It decides nothing.

While both versions run, a source that tells them apart compares only stable with the baseline: the comparison of the
versions already judges the canary. A source that cannot do so compares all requests, as do all sources once the new
version has them all.
"""

import dataclasses
import datetime
import enum
import math
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from daemon.detection.policy import symptoms
from daemon.detection.policy.pods.baseline import Baseline, Course
from daemon.detection.policy.requests.harm import FAILS_FAR_MORE, Sign
from daemon.detection.policy.requests.harm_run import Level, rate
from daemon.detection.policy.requests.persistence import Tally, total
from daemon.detection.policy.requests.slowness import Slowness
from daemon.detection.policy.whole_service import mix
from daemon.detection.policy.whole_service.sources import Sources, SourceState
from daemon.model.measurements import DetectionLimits, Harm
from daemon.model.release_memory import Outage, Source, Symptom

STALE_SECONDS = 10.0
"""A source that has seen no harm for so much longer than another one no longer shows the outage."""
_ADVANTAGE = 3.0
"""One endpoint, or slowness, describes an outage only if it shows so many times as much harm."""
_OUTAGES = (Harm.FAILED, Harm.ABANDONED, Harm.SLOW)
_REFUSALS = frozenset({Harm.REFUSED, Harm.THROTTLED})
"""The kinds of harm that are no outage, because a scanner causes them too."""
_MILD_SECONDS = 15.0
_MILD_TIMES = 2.0
"""Less than this multiple of the usual share never becomes clear evidence."""
_MOST = 0.5
"""One endpoint is an outage if more than this share of its requests fails."""
_LEAST_PART = 0.01
"""One endpoint of which most requests do not fail is an outage only if it harms this part of all requests."""
_TIMES_USUAL_RATE = 1.5
_MORE_PER_SECOND = 3.0
"""The log-likelihood ratio for more harmed requests per second than usual: 20 to 1. Their share has clear evidence of
its own."""


class Hint(enum.Enum):
    """Why harm that a source counts for both versions together fits the canary alone."""

    NONE = enum.auto()
    TIME = enum.auto()
    """Only the time at which the harm began can point at the canary."""
    PODS = enum.auto()
    """The canary's pods lack about as many answers."""


class Trouble(NamedTuple):
    """Clear evidence that the service is worse than its baseline."""

    text: str
    harm: Harm
    symptom: Symptom
    since: datetime.datetime
    harmed_at: datetime.datetime
    share: float
    """The harmed share of the requests, above the usual one."""
    excess: float
    """The harmed requests above the usual number."""
    is_lasting: bool = False
    """Whether the trouble has lasted for longer than that of a healthy canary does."""
    is_from_start: bool = False
    """Whether the trouble began with the first requests that the source has compared."""
    hint: Hint = Hint.NONE
    is_minor: bool = False
    """Whether the trouble is too small for an outage. Only the bake reports it."""


class _Words(NamedTuple):
    """Whose requests are compared, whose durations, and with what."""

    requests: str
    durations: str
    before: str = "before the release"

    @classmethod
    def choose(cls, state: SourceState, share: float, *, is_new_version: bool) -> _Words:
        if not state.is_undivided:
            return cls(" on stable", "on stable")
        if 0 < share < 1:
            return cls(" on both versions together", "on the canary, by its share of all requests")
        return cls("", "now", "with the previous version") if is_new_version else cls("", "now")


class _Worse(NamedTuple):
    """What one test of a course has found. ``counted`` began ``seconds`` ago, and was last harmed ``quiet`` ago."""

    text: str
    harm: Harm
    endpoint: str
    counted: Tally
    usual_share: float
    seconds: float
    quiet: float
    is_lasting: bool
    is_from_start: bool


type Troubles = Mapping[Source, tuple[Trouble, ...]]


def describe(
    sources: Sources, source: Source, limits: DetectionLimits, share: float, *, is_new_version: bool
) -> tuple[Course, tuple[Trouble, ...]]:
    """Returns the course of one source, and its troubles. The course loses the harm that is none, which must not age a
    later outage.

    ``share`` is the part of the requests that the canary gets. ``is_new_version`` is true if the compared requests are
    not those of the version that the baseline describes.
    """
    state = sources[source]
    troubles = []
    course = _forget_mild_runs(state.course)
    baseline = state.baseline
    at = state.compared_at
    if baseline is None or at is None:
        return course, ()

    counted_part = state.coverage * (1.0 if state.is_undivided else 1 - share)
    for worse in _list_worse(state, baseline, limits, _Words.choose(state, share, is_new_version=is_new_version)):
        symptom = _build_symptom(source, state, baseline, worse)
        (requests, harmed) = worse.counted
        by_time = worse.usual_share * _find_usual_rate(baseline, worse.endpoint) * counted_part * worse.seconds
        has_fewer_users = harmed < _TIMES_USUAL_RATE * by_time
        if has_fewer_users or mix.is_another_mix(sources, symptom, worse.seconds, is_new_version=is_new_version):
            course = _forget(course, worse)
        elif _is_clearly_more(harmed, by_time):
            trouble = Trouble(
                worse.text,
                worse.harm,
                symptom,
                since=at - datetime.timedelta(seconds=worse.seconds),
                harmed_at=at - datetime.timedelta(seconds=worse.quiet),
                share=rate(worse.counted) - worse.usual_share,
                excess=max(0.0, harmed - max(by_time, worse.usual_share * requests)) / state.coverage,
                is_lasting=worse.is_lasting,
                is_from_start=worse.is_from_start,
                is_minor=_is_minor(worse, baseline),
            )
            troubles.append(trouble)
            course = _forget(course, worse) if trouble.is_minor and not is_new_version else course
    return course, tuple(troubles)


def _is_minor(worse: _Worse, baseline: Baseline) -> bool:
    if not worse.endpoint or (worse.harm is not Harm.SLOW and rate(worse.counted) > _MOST):
        return False
    part = symptoms.select(baseline.stable, worse.endpoint).requests / baseline.stable.requests
    return part * (rate(worse.counted) - worse.usual_share) < _LEAST_PART


def weigh_excess(harm: Trouble | Outage) -> float:
    """How well these requests describe an outage.

    The total can become clear later than one endpoint, although it has the harm of the others too. And a request that
    hangs is slow too, but must not pass for a warm-up.
    """
    advantages = (not harm.symptom.endpoint) + (not harm.symptom.slower_than)
    return harm.excess * _ADVANTAGE**advantages


def find_signs(sources: Sources, troubles: Troubles, limits: DetectionLimits) -> list[Sign]:
    """Returns the signs of a new version that has all requests: its refusals, and the kinds of harm that these troubles
    have."""
    application = sources.get(Source.PODS, SourceState()).course
    signs = []
    for source, state in sources.items():
        if state.is_undivided:
            kinds = _REFUSALS | {trouble.harm for trouble in troubles.get(source, ())}
            signs += state.course.find(limits, application, kinds)
    return signs


def _build_symptom(source: Source, state: SourceState, baseline: Baseline, worse: _Worse) -> Symptom:
    usual = mix.select_usual(baseline, worse.endpoint)
    slower_than = symptoms.far_slower_than(usual) if worse.harm is Harm.SLOW else 0.0
    before = rate(symptoms.count_symptom(usual, "", slower_than))
    usual_share, harmed_share = symptoms.bound_shares(before, rate(worse.counted))
    usual_rate = before * _find_usual_rate(baseline, worse.endpoint)
    return Symptom(
        source,
        worse.endpoint,
        slower_than=slower_than,
        usual_share=usual_share,
        harmed_share=harmed_share,
        is_undivided=state.is_undivided,
        usual_rate=usual_rate,
    )


def _forget_mild_runs(course: Course) -> Course:
    """Ends the runs of only a little more harm than usual. Such a run never ends by itself, and would dilute a later
    outage."""
    harms = course.harms
    for endpoint, scope in (("", harms.total), *harms.endpoints.items()):
        for harm in _OUTAGES:
            watch = scope.find_watch(harm)
            if (run := watch.run) is None or run.seconds < _MILD_SECONDS:
                continue
            usual = rate(run.stable)
            if (watch.level or 0) < Level.CLEAR and rate(run.canary) < min(_MILD_TIMES * usual, (1 + usual) / 2):
                harms = harms.end_run(endpoint, harm)
    return course if harms is course.harms else dataclasses.replace(course, harms=harms)


def _forget(course: Course, worse: _Worse) -> Course:
    course = dataclasses.replace(course, harms=course.harms.end_run(worse.endpoint, worse.harm))
    is_all_slow = worse.harm is Harm.SLOW and not worse.endpoint
    return dataclasses.replace(course, slowness=Slowness()) if is_all_slow else course


def _find_usual_rate(baseline: Baseline, endpoint: str) -> float:
    """Returns the requests per second of an endpoint in the baseline, or of the whole service."""
    return baseline.rate * symptoms.select(baseline.stable, endpoint).requests / baseline.stable.requests


def _is_clearly_more(harmed: float, expected: float) -> bool:
    """Whether ``harmed`` is significantly above ``expected``. It takes both for counts of independent events."""
    return not expected or harmed * math.log(harmed / expected) - (harmed - expected) >= _MORE_PER_SECOND


def _list_worse(state: SourceState, baseline: Baseline, limits: DetectionLimits, words: _Words) -> Iterator[_Worse]:
    """Yields what is clearly worse than the baseline: the whole service before its endpoints, and failures before
    slowness."""
    course = state.course
    # Errors are fast, so a service that has failed a lot is no standard for speed.
    is_speed_known = rate(symptoms.count_failures(baseline.stable)) < FAILS_FAR_MORE
    for endpoint, scope in (("", course.harms.total), *course.harms.endpoints.items()):
        counts_speed = is_speed_known and not (state.is_undivided and limits.intends(endpoint))
        for harm in _OUTAGES:
            watch = scope.find_watch(harm)
            if (run := watch.run) is None or (watch.level or 0) < Level.CLEAR:
                continue
            if watch.is_current(course.seconds) and (counts_speed or harm is not Harm.SLOW):
                (requests, harmed) = run.canary
                before = rate(run.stable)
                text = f"{harmed:,.0f} of {requests:,.0f} {_name(endpoint)} {harm.words}{words.requests}"
                text += f", or {harmed / max(1, requests):.1%}, against {before:.1%} {words.before}"
                if harm is Harm.FAILED:
                    text += scope.describe_status(harm)
                yield _Worse(
                    text,
                    harm,
                    endpoint=endpoint,
                    counted=run.canary,
                    usual_share=before,
                    seconds=course.seconds - run.began_at,
                    quiet=course.seconds - run.harmed_at,
                    is_lasting=watch.level is Level.LASTING,
                    is_from_start=run.is_from_start,
                )

        slowness = course.slow_endpoints.by_name.get(endpoint) if endpoint else course.slowness
        if counts_speed and slowness is not None:
            yield from _list_far_slower(slowness, endpoint, baseline=baseline, limits=limits, words=words)


def _list_far_slower(
    slowness: Slowness, endpoint: str, baseline: Baseline, limits: DetectionLimits, words: _Words
) -> Iterator[_Worse]:
    if slowness.spell is None or not slowness.has_stayed_far_slower(0.0):
        return
    usual = mix.select_usual(baseline, endpoint)
    limit = symptoms.far_slower_than(usual)
    requests, slow = total(symptoms.count_slower(block.canary, limit) for block in slowness.latest)
    # Only the last blocks of the spell have kept their counters.
    times = slowness.spell.seconds / sum(block.seconds for block in slowness.latest)

    yield _Worse(
        text=slowness.describe_spell(_name(endpoint), (words.durations, words.before)),
        harm=Harm.SLOW,
        endpoint=endpoint,
        counted=(times * requests, times * slow),
        usual_share=rate(symptoms.count_slower(usual, limit)),
        seconds=slowness.spell.seconds,
        quiet=slowness.unfinished.seconds,
        is_lasting=slowness.is_extreme(limits, is_overloaded=False),
        is_from_start=slowness.spell.is_from_start,
    )


def _name(endpoint: str) -> str:
    return f"requests to {endpoint}" if endpoint else "requests"
