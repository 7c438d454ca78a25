"""Ends every release without a person (invariant 19): it counts the strikes, and bounds each hold. Pure."""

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
    """``now`` is in the time of ``Sources.pods``, and ``seconds`` have passed since the last verdict.

    ``acts``: the verdict limits the traffic. ``can_cut``: the canary can return from 0%. ``keeps_weight``:
    stable lacks the pods for more requests, so a strike only holds.
    """

    at: datetime.datetime
    now: float
    seconds: float
    weight: float
    acts: bool = True
    can_cut: bool = True
    keeps_weight: bool = False


def decide(before: CanaryVerdict, sources: Sources, limits: DetectionLimits, moment: Moment) -> CanaryVerdict:
    """The next verdict. It has all that the one after it must remember, so a new leader continues from the record."""
    by_pods = judge_pods(
        sources.pods, moment.now, awaits_weight=sources.awaits_weight, is_crash_final=sources.is_crash_final
    )
    is_empty = by_pods is not None and by_pods.has_no_ready_pod
    if before.state is VerdictState.FAILING:
        return dataclasses.replace(before, has_no_ready_pod=is_empty)
    signs = find_signs(sources, limits)
    if any(_is_only_difference(one) for one in signs):
        spent = min(limits.longest_hold, before.different_seconds + moment.seconds)
        before = dataclasses.replace(before, different_seconds=spent)
    verdict = None
    if moment.acts and limits.strike_duration and (by_pods is None or by_pods.state is not VerdictState.FAILING):
        verdict = _strike(before, signs, sources=sources, limits=limits, moment=moment)
    verdict = verdict or _bound_holds(before, by_pods, signs, sources, limits=limits, moment=moment)
    return dataclasses.replace(verdict, has_no_ready_pod=is_empty)


def _strike(
    before: CanaryVerdict, signs: list[Sign], sources: Sources, limits: DetectionLimits, moment: Moment
) -> CanaryVerdict | None:
    """None if no strike begins or lasts."""
    kept = dataclasses.replace(before, is_lasting=False, awaits_evidence=False, is_struck=False)
    clear = [one for one in signs if one.level >= Level.CLEAR]
    valid = _find_valid_strikes(before, moment)
    if not valid:
        if moment.weight == 100:
            return None  # lasting harm to all users needs a page
        can_pass = all(sign.level is Level.CLEAR or _can_be_bad_moment(sign, sources) for sign in clear)
        has_second_chance = can_pass or (
            moment.can_cut and not any(_has_outlasted_strike(one, limits) for one in clear)
        )
        new = clear[0] if clear and has_second_chance else None
    elif final := _find_final_harm(strikes=valid, clear=clear, sources=sources, limits=limits, moment=moment):
        evidence = f"{final.text}; its first strike was at {valid[0].at:%H:%M:%SZ}"
        return dataclasses.replace(
            kept, state=VerdictState.FAILING, evidence=evidence, is_latency=final.is_latency, rule=final.rule
        )
    else:
        new = _find_relapse(clear, sources, limits, _age(valid[0], moment)) if len(valid) == 1 else None
    if new is not None:
        valid = (*valid, Strike(moment.at, new.text, moment.weight))
        kept = dataclasses.replace(kept, strikes=(*before.strikes, valid[-1])[-_MAX_STRIKES:], rule=new.rule)
    if valid and _age(valid[-1], moment) < limits.strike_duration:
        rule = "" if kept.rule == RuleName.STUCK_PODS else kept.rule  # only a silence that goes on may name it
        evidence = valid[-1].evidence
        return dataclasses.replace(kept, state=VerdictState.SUSPECT, evidence=evidence, is_struck=True, rule=rule)
    return None


def _is_only_difference(sign: Sign) -> bool:
    """It shows no harm, or has not proved it."""
    return sign.level is Level.DIFFERENT or sign.is_unproved


def _has_outlasted_strike(sign: Sign, limits: DetectionLimits) -> bool:
    """A strike gives trouble the time to pass. Proved harm that has had that time would only need its proof again."""
    return sign.level is Level.LASTING and sign.harmed_seconds >= limits.strike_duration


def _can_be_bad_moment(sign: Sign, sources: Sources) -> bool:
    """A quiet canary gets away with such harm, and users lose little while it gets the time to end."""
    return sign.is_mild and can_be_one_busy_pod(sources.requests)


def _age(strike: Strike, moment: Moment) -> float:
    return (moment.at - strike.at).total_seconds()


def _find_valid_strikes(verdict: CanaryVerdict, moment: Moment) -> tuple[Strike, ...]:
    """A strike expires only beyond its weight. Otherwise, a fault that needs load could restart the steps for ever."""
    recent = verdict.strikes[-2:]
    return tuple(one for one in recent if _age(one, moment) < _STRIKE_MEMORY_SECONDS or moment.weight <= one.weight)


def _find_relapse(clear: list[Sign], sources: Sources, limits: DetectionLimits, age: float) -> Sign | None:
    """New harm soon after a strike of this ``age``. A pod that starts or goes away has trouble of its own."""
    requests = sources.requests
    is_on_probation = 0 <= min(age - limits.strike_duration, requests.seconds) <= _PROBATION_SECONDS
    if not is_on_probation or requests.lost_pods.seconds_since_change < limits.latency_warm_up:
        return None
    return next((one for one in clear if one.seconds < age - _CUT_PART * limits.strike_duration), None)


def _find_final_harm(
    strikes: tuple[Strike, ...], clear: list[Sign], sources: Sources, limits: DetectionLimits, moment: Moment
) -> Sign | None:
    """The harm after these strikes that ends the release."""
    age = _age(strikes[-1], moment)
    if moment.keeps_weight and age < limits.strike_duration:
        # A rollback could move no request until stable has grown, so it waits for harm that goes on.
        clear = [sign for sign in clear if not sign.can_be_burst]
    elif not moment.can_cut and age < limits.strike_duration:
        # Without a time at 0%, the failures that have caused the strike still count.
        clear = [sign for sign in clear if not _can_be_bad_moment(sign, sources)]
    since_cut = age - _CUT_PART * limits.strike_duration
    has_returned = age >= limits.strike_duration and sources.requests.seconds < since_cut
    # A healthy canary can have two short bursts, but hardly the second one in the moment of its return.
    again = next((one for one in clear if one.level is Level.LASTING or (has_returned and one.is_from_start)), None)
    if again is not None or len(strikes) == 1:
        return again if since_cut >= 0 or not moment.can_cut else None
    # Silence proves nothing. The requests that the canary had at the second strike tell what it was.
    waits = "" if sources.is_fix else describe_waits(sources.requests, limits)
    if waits and age < limits.strike_duration and not moment.weight:
        return Sign(waits, Level.LASTING, rule=RuleName.SILENCE)
    return _find_relapse([one for one in clear if waits or not one.is_unproved], sources, limits, age)


def _bound_holds(
    before: CanaryVerdict,
    by_pods: CanaryVerdict | None,
    signs: list[Sign],
    sources: Sources,
    *,
    limits: DetectionLimits,
    moment: Moment,
) -> CanaryVerdict:
    if by_pods is not None and by_pods.state is VerdictState.SUSPECT and not by_pods.has_no_ready_pod:
        signs = [Sign(by_pods.evidence, Level.SUSPECTED, rule=by_pods.rule), *signs]
        by_pods = None
    differences = [one for one in signs if _is_only_difference(one)]
    suspicions = [one for one in signs if one not in differences]
    different = before.different_seconds
    suspected = before.suspected_seconds + moment.seconds * (1.0 if suspicions else -_RECOVERED_PART)
    holding = [one for one in suspicions if suspected < _SUSPICION_SECONDS or one.level is Level.LASTING]
    if different < limits.longest_hold:
        holding += differences
    elif any(one.is_latency for one in differences) and not sources.problem:
        holding += find_far_slower(sources.requests, limits)
    verdict = combine(by_pods, sorted(holding, key=lambda one: -one.level), sources, limits)
    if verdict.state is VerdictState.SUSPECT:
        is_long = suspected >= _NOTICE_SECONDS and bool(suspicions)
        empty_since = sources.pods.empty_since
        is_long |= empty_since is not None and moment.now - empty_since >= _NOTICE_SECONDS
        verdict = dataclasses.replace(verdict, is_lasting=is_long)
    elif verdict.state is not VerdictState.FAILING and signs:
        waited = describe_duration(_SUSPICION_SECONDS if suspicions else limits.longest_hold)
        evidence = f"{signs[0].text}; {waited} have brought no proof of harm"
        # Harm on a rare endpoint can need the requests of the last step for its proof.
        awaits = verdict.awaits_evidence or any(one.is_unproved or one.seconds < math.inf for one in signs)
        state = VerdictState.UNKNOWN if suspicions or awaits else verdict.state
        verdict = dataclasses.replace(
            verdict, state=state, evidence=evidence, is_lasting=True, awaits_evidence=awaits, rule=signs[0].rule
        )
    elif verdict.state is VerdictState.HEALTHY and (note := describe_harmless(sources.requests, limits)):
        verdict = dataclasses.replace(verdict, evidence=note, is_lasting=True)
    suspected = min(max(0.0, suspected), _SUSPICION_SECONDS + _NOTICE_SECONDS)
    return dataclasses.replace(
        verdict, strikes=before.strikes, different_seconds=different, suspected_seconds=suspected
    )
