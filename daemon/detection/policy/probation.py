"""Ends every release without a person (invariant 19): it counts the strikes, and bounds each hold. Pure.

- The first clear harm gets a strike, unless the canary has all users, or the harm allows no second chance.
- After a strike, lasting harm ends the release. So does harm to the first requests after the canary's return.
- A short burst of harm within two minutes of the return is a second strike. A third burst ends the release.
- A strike expires after an hour, once the canary has passed the weight that it had.
- A suspicion of harm holds the release for five minutes at most.
- Differences without harm hold it for ``DetectionLimits.longest_hold`` in all.

The examples in this module use the default ``strike_duration`` of 60 seconds.
"""

import dataclasses
import datetime
import math
from typing import NamedTuple

from daemon.detection.policy.pods.states import judge_pods
from daemon.detection.policy.requests.comparison import (
    can_be_one_busy_pod,
    describe_harmless,
    describe_waits,
    find_far_slower,
)
from daemon.detection.policy.requests.harm import Sign
from daemon.detection.policy.requests.harm_run import Level
from daemon.detection.policy.rules import RuleName
from daemon.detection.policy.verdict import Sources, combine, find_signs
from daemon.model.measurements import DetectionLimits
from daemon.model.verdict import CanaryVerdict, Strike, VerdictState
from daemon.util.parsing.formats import describe_duration

_SUSPICION_SECONDS = 300.0
"""The longest hold for a suspicion of harm, so that every release ends without a person."""
_RECOVERED_PART = 0.25
"""Each second without a suspicion gives this part of a second back, so that a later one can hold again."""
_NOTICE_SECONDS = 60.0
"""Most suspicions end sooner, so people hear only of one that lasts so long."""
_CUT_PART = 0.25
"""With a slow API server, this part of a strike can pass until the route has 0%."""
_STRIKE_MEMORY_SECONDS = 3600.0
"""A healthy canary can have one bad moment an hour, so a strike expires after this time."""
_MAX_STRIKES = 10
"""The record keeps only so many, because its size is limited."""
_PROBATION_SECONDS = 120.0
"""For so long after a strike, even a short burst of harm is another strike."""


class Moment(NamedTuple):
    """The time of a verdict, and what a strike can do at that time."""

    at: datetime.datetime
    now: float
    """The time on the scale of ``Sources.pods``."""
    seconds: float
    """The time since the last verdict."""
    weight: float
    acts: bool = True
    """Whether the verdict limits the traffic."""
    can_cut: bool = True
    """Whether the canary can return from 0%."""
    keeps_weight: bool = False
    """Whether stable lacks the pods for more requests, so that a strike only holds."""


def decide(before: CanaryVerdict, sources: Sources, limits: DetectionLimits, moment: Moment) -> CanaryVerdict:
    """Returns the verdict that follows ``before``. ``FAILING`` is final.

    The verdict has all that the next one must remember, so a new leader continues from the record.
    """
    by_pods = judge_pods(
        sources.pods, moment.now, awaits_weight=sources.awaits_weight, is_crash_final=sources.is_crash_final
    )
    has_no_ready_pod = by_pods is not None and by_pods.has_no_ready_pod
    if before.state is VerdictState.FAILING:
        return dataclasses.replace(before, has_no_ready_pod=has_no_ready_pod)

    signs = find_signs(sources, limits)
    if any(_is_only_difference(sign) for sign in signs):
        spent = min(limits.longest_hold, before.different_seconds + moment.seconds)
        before = dataclasses.replace(before, different_seconds=spent)

    verdict = None
    are_pods_failing = by_pods is not None and by_pods.state is VerdictState.FAILING
    if moment.acts and limits.strike_duration and not are_pods_failing:
        verdict = _judge_strikes(before, signs, sources=sources, limits=limits, moment=moment)
    if verdict is None:
        verdict = _bound_holds(before, by_pods, signs, sources, limits=limits, moment=moment)
    return dataclasses.replace(verdict, has_no_ready_pod=has_no_ready_pod)


def _is_only_difference(sign: Sign) -> bool:
    """Whether the sign shows no harm, or has not proved it."""
    return sign.level is Level.DIFFERENT or sign.is_unproved


# -- strikes


def _judge_strikes(
    before: CanaryVerdict, signs: list[Sign], sources: Sources, limits: DetectionLimits, moment: Moment
) -> CanaryVerdict | None:
    """Returns the verdict if a strike begins or lasts, or if harm after a strike ends the release. Otherwise None."""
    verdict = dataclasses.replace(before, is_lasting=False, awaits_evidence=False, is_struck=False, false_alarm=0.0)
    clear = [sign for sign in signs if sign.level >= Level.CLEAR]
    strikes = _find_valid_strikes(before, moment)

    new_harm = None
    if not strikes:
        new_harm = _find_first_harm(clear, sources, limits, moment)
    elif final := _find_final_harm(strikes=strikes, clear=clear, sources=sources, limits=limits, moment=moment):
        evidence = f"{final.text}; its first strike was at {strikes[0].at:%H:%M:%SZ}"
        return dataclasses.replace(
            verdict,
            state=VerdictState.FAILING,
            evidence=evidence,
            is_latency=final.is_latency,
            rule=final.rule,
            false_alarm=final.false_alarm,
        )
    elif len(strikes) == 1:
        new_harm = _find_relapse(clear, sources, limits, _age(strikes[0], moment))

    if new_harm is not None:
        strike = Strike(moment.at, new_harm.text, moment.weight)
        strikes = (*strikes, strike)
        verdict = dataclasses.replace(verdict, strikes=(*before.strikes, strike)[-_MAX_STRIKES:], rule=new_harm.rule)

    if strikes and _age(strikes[-1], moment) < limits.strike_duration:
        return _keep_struck(verdict, strikes[-1])
    return None


def _keep_struck(verdict: CanaryVerdict, strike: Strike) -> CanaryVerdict:
    """Returns the verdict for the time of this strike."""
    rule = "" if verdict.rule == RuleName.STUCK_PODS else verdict.rule  # only a silence that goes on may name it
    return dataclasses.replace(verdict, state=VerdictState.SUSPECT, evidence=strike.evidence, is_struck=True, rule=rule)


def _age(strike: Strike, moment: Moment) -> float:
    return (moment.at - strike.at).total_seconds()


def _find_valid_strikes(verdict: CanaryVerdict, moment: Moment) -> tuple[Strike, ...]:
    """Returns those of the last two strikes that have not expired.

    A strike expires only beyond its weight. Otherwise, a fault that needs load could restart the steps for ever.
    For example, a strike at 30% from two hours ago still counts at 30%, and has expired at 40%.
    """
    return tuple(
        strike
        for strike in verdict.strikes[-2:]
        if _age(strike, moment) < _STRIKE_MEMORY_SECONDS or moment.weight <= strike.weight
    )


def _find_first_harm(clear: list[Sign], sources: Sources, limits: DetectionLimits, moment: Moment) -> Sign | None:
    """Returns the harm for which a canary gets its first strike.

    None if there is no harm, or if the canary gets no second chance. Its signs then hold or end the release.
    """
    if not clear:
        return None
    if moment.weight == 100:
        return None  # lasting harm to all users needs a page

    can_pass = all(sign.level is Level.CLEAR or _can_be_bad_moment(sign, sources) for sign in clear)
    if can_pass:
        return clear[0]
    if moment.can_cut and not any(_has_outlasted_strike(sign, limits) for sign in clear):
        return clear[0]
    return None


def _has_outlasted_strike(sign: Sign, limits: DetectionLimits) -> bool:
    """Whether proved harm has already lasted as long as a strike.

    A strike gives trouble the time to pass. Harm that has had that time would only need its proof again.
    """
    return sign.level is Level.LASTING and sign.harmed_seconds >= limits.strike_duration


def _can_be_bad_moment(sign: Sign, sources: Sources) -> bool:
    """Whether the harm is mild, and a few bad seconds of one busy pod can explain it.

    A quiet canary gets away with such harm, and users lose little while it gets the time to end.
    """
    return sign.is_mild and can_be_one_busy_pod(sources.requests)


def _seconds_since_cut(age: float, limits: DetectionLimits) -> float:
    """Returns for how long a strike of this ``age`` has certainly been in the route. Negative in its first 15 s."""
    return age - _CUT_PART * limits.strike_duration


def _find_relapse(clear: list[Sign], sources: Sources, limits: DetectionLimits, age: float) -> Sign | None:
    """Returns new harm during the probation after a strike of this ``age``.

    Example: 100 seconds after a strike, the canary has been back for 40 seconds, so it is on probation. Harm is new
    if it has begun in the last 85 seconds, because the route can have needed the first 15 to reach 0%.
    """
    requests = sources.requests
    seconds_since_return = min(age - limits.strike_duration, requests.seconds)
    is_on_probation = 0 <= seconds_since_return <= _PROBATION_SECONDS
    if not is_on_probation:
        return None
    if requests.lost_pods.seconds_since_change < limits.latency_warm_up:
        return None  # a pod that starts or goes away has trouble of its own
    return next((sign for sign in clear if sign.seconds < _seconds_since_cut(age, limits)), None)


def _find_final_harm(
    strikes: tuple[Strike, ...], clear: list[Sign], sources: Sources, limits: DetectionLimits, moment: Moment
) -> Sign | None:
    """Returns the harm that ends the release after these one or two strikes. None if the release goes on."""
    age = _age(strikes[-1], moment)
    is_struck = age < limits.strike_duration
    if is_struck:
        clear = _select_during_strike(clear, sources, moment)

    if (repeated := _find_repeated_harm(clear, sources, limits, age)) is not None:
        is_route_written = _seconds_since_cut(age, limits) >= 0
        return repeated if is_route_written or not moment.can_cut else None
    if len(strikes) == 1:
        return None

    # Silence proves nothing. The requests that the canary had at the second strike tell what it was.
    waits = "" if sources.is_fix else describe_waits(sources.requests, limits)
    if waits and is_struck and not moment.weight:
        return Sign(waits, Level.LASTING, rule=RuleName.SILENCE)
    proved = [sign for sign in clear if waits or not sign.is_unproved]
    return _find_relapse(proved, sources, limits, age)


def _select_during_strike(clear: list[Sign], sources: Sources, moment: Moment) -> list[Sign]:
    """Returns the signs that can end the release while its strike still lasts."""
    if moment.keeps_weight:
        # A rollback could move no request until stable has grown, so it waits for harm that goes on.
        return [sign for sign in clear if not sign.can_be_burst]
    if not moment.can_cut:
        # Without a time at 0%, the failures that have caused the strike still count.
        return [sign for sign in clear if not _can_be_bad_moment(sign, sources)]
    return clear


def _find_repeated_harm(clear: list[Sign], sources: Sources, limits: DetectionLimits, age: float) -> Sign | None:
    """Returns harm that lasts, or that begins with the canary's return from a strike of this ``age``.

    A healthy canary can have two short bursts, but hardly the second one in the moment of its return.
    """
    has_returned = age >= limits.strike_duration and sources.requests.seconds < _seconds_since_cut(age, limits)
    for sign in clear:
        if sign.level is Level.LASTING or (has_returned and sign.is_from_start):
            return sign
    return None


# -- holds


def _bound_holds(
    before: CanaryVerdict,
    by_pods: CanaryVerdict | None,
    signs: list[Sign],
    sources: Sources,
    *,
    limits: DetectionLimits,
    moment: Moment,
) -> CanaryVerdict:
    """Returns the verdict outside a strike. A sign holds the release only until the time for its kind is used up.

    Example: a suspicion holds the release for 200 seconds, and ends. The next 400 seconds without one give 100 back.
    So a new suspicion can hold for 200 of the 300 seconds.
    """
    if by_pods is not None and by_pods.state is VerdictState.SUSPECT and not by_pods.has_no_ready_pod:
        # As a sign, a suspicion about the pods has the same bound as any other.
        signs = [Sign(by_pods.evidence, Level.SUSPECTED, rule=by_pods.rule), *signs]
        by_pods = None

    differences = [sign for sign in signs if _is_only_difference(sign)]
    suspicions = [sign for sign in signs if sign not in differences]
    suspected_seconds = before.suspected_seconds + moment.seconds * (1.0 if suspicions else -_RECOVERED_PART)

    holding = [sign for sign in suspicions if suspected_seconds < _SUSPICION_SECONDS or sign.level is Level.LASTING]
    holding += _select_differences(differences, before.different_seconds, sources, limits)
    verdict = combine(by_pods, sorted(holding, key=lambda sign: -sign.level), sources, limits)

    if verdict.state is VerdictState.SUSPECT:
        is_long_suspicion = bool(suspicions) and suspected_seconds >= _NOTICE_SECONDS
        verdict = dataclasses.replace(verdict, is_lasting=is_long_suspicion or _lacks_pods_for_long(sources, moment))
    elif verdict.state is not VerdictState.FAILING and signs:
        verdict = _report_ended_hold(verdict, signs, limits, has_suspicions=bool(suspicions))
    elif verdict.state is VerdictState.HEALTHY and (note := describe_harmless(sources.requests, limits)):
        verdict = dataclasses.replace(verdict, evidence=note, is_lasting=True)

    return dataclasses.replace(
        verdict,
        strikes=before.strikes,
        different_seconds=before.different_seconds,
        suspected_seconds=min(max(0.0, suspected_seconds), _SUSPICION_SECONDS + _NOTICE_SECONDS),
    )


def _select_differences(
    differences: list[Sign], held_seconds: float, sources: Sources, limits: DetectionLimits
) -> list[Sign]:
    """Returns the signs that count for these differences, after differences have held for ``held_seconds``.

    When their time is used up, only slowness that is harm still counts.
    """
    if held_seconds < limits.longest_hold:
        return differences
    if any(sign.is_latency for sign in differences) and not sources.problem:
        return list(find_far_slower(sources.requests, limits))
    return []


def _lacks_pods_for_long(sources: Sources, moment: Moment) -> bool:
    """Whether the canary has had no ready pod for so long that people must hear of it."""
    empty_since = sources.pods.empty_since
    return empty_since is not None and moment.now - empty_since >= _NOTICE_SECONDS


def _report_ended_hold(
    verdict: CanaryVerdict, signs: list[Sign], limits: DetectionLimits, *, has_suspicions: bool
) -> CanaryVerdict:
    """Returns the verdict on a canary whose signs remain, but have used up their time to hold the release."""
    waited = describe_duration(_SUSPICION_SECONDS if has_suspicions else limits.longest_hold)
    evidence = f"{signs[0].text}; {waited} have brought no proof of harm"
    # Harm on a rare endpoint can need the requests of the last step for its proof.
    awaits_evidence = verdict.awaits_evidence or any(sign.is_unproved or sign.seconds < math.inf for sign in signs)
    state = VerdictState.UNKNOWN if has_suspicions or awaits_evidence else verdict.state
    return dataclasses.replace(
        verdict, state=state, evidence=evidence, is_lasting=True, awaits_evidence=awaits_evidence, rule=signs[0].rule
    )
