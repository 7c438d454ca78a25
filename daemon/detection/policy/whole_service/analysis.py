"""Asks ``blame`` about the outage of a running release, and turns its answer into the next phase and the verdict.

Each outage begins as ``HELD``. After a strike (``CUT``), the release starts again if the service has recovered.
"""

import dataclasses
import datetime
import math
from typing import NamedTuple

from daemon.detection.policy import symptoms
from daemon.detection.policy.rules import RuleName
from daemon.detection.policy.whole_service import blame
from daemon.detection.policy.whole_service import outage as outages
from daemon.detection.policy.whole_service.blame import Case, Effect
from daemon.detection.policy.whole_service.outage import enter, seconds_between
from daemon.detection.policy.whole_service.trouble import Hint, Trouble
from daemon.model.release_memory import Outage, OutagePhase, Recovery, ReleaseMemory
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.model.weights import FULL_PERCENT
from daemon.util.parsing.formats import describe_duration

_LIKELY = 5.0
"""Log odds of 150 to 1. One ordinary error never reaches them."""
_PLAUSIBLE = 2.0
"""Log odds of 7 to 1."""
_PROMPT_PART = 0.75
"""A recovery follows the strike if the harm ends within this part of it."""
_CUT_PART = 0.25
"""With a slow API server, this part of a strike can pass until the route has 0%."""
_START_SECONDS = 20.0
"""The way out can fail its first requests, while it connects or warms up."""
_DISCOVERY_SECONDS = 20.0
"""A gateway or a load balancer can need this time to send requests to a pod that has become ready."""
_LATE_SHARE = 1.1
"""A late start says less than a prompt one, so the failures may exceed the canary's share only by this factor."""
_MAX_RECOVERIES = 5
_NOTICE_SECONDS = 30.0
_CONTINUING = frozenset({OutagePhase.ONLY_STABLE, OutagePhase.TOLERATED})
AT_ZERO = frozenset({OutagePhase.CUT, OutagePhase.SHARED})


class Circumstances(NamedTuple):
    at: datetime.datetime
    strike_seconds: float
    """0 if the canary cannot return from 0%."""
    overruled_since: datetime.datetime | None = None
    """The start of the hold or strike that a person has ended."""
    can_stable_serve: bool = True


class Step(NamedTuple):
    """``is_accepted``: the state of the service is its new baseline."""

    memory: ReleaseMemory
    is_accepted: bool = False


def advance(memory: ReleaseMemory, outage: Outage, trouble: Trouble | None, circumstances: Circumstances) -> Step:
    """One step during the analysis."""
    at = circumstances.at
    if outages.is_forgotten(outage, at):
        return Step(_with(memory, None))
    if outages.has_ended(outage, at):
        return Step(_end_strike(memory, outage, circumstances) if outage.phase in AT_ZERO else _with(memory, None))
    if outage.phase is OutagePhase.ONLY_STABLE and _is_canary_harmed(memory, outage):
        # The time in which only stable failed does not count against the canary.
        held = enter(outage, OutagePhase.HELD, at)
        outage = dataclasses.replace(held, since=at, harmed_at=at, follows_weight=False)

    case = _describe(memory, outage, trouble, circumstances)
    match blame.decide(case).effect:
        case Effect.ACCEPT:
            return Step(_with(memory, None), is_accepted=True)
        case Effect.PAGE if outage.phase is not OutagePhase.ONLY_STABLE:
            outage = enter(outage, OutagePhase.ONLY_STABLE, at)
        case Effect.TOLERATE if outage.phase is not OutagePhase.TOLERATED:
            outage = enter(outage, OutagePhase.TOLERATED, at)
        case Effect.HOLD if outage.phase is not OutagePhase.HELD and outage.is_overdue:
            outage = enter(outage, OutagePhase.HELD, at)
        case Effect.STRIKE if outage.phase not in AT_ZERO:
            outage = enter(outage, OutagePhase.CUT, at)
        case Effect.ROLLBACK:
            evidence = f"{outage.evidence}; {_give_reason(memory, outage, case)}"
            outage = dataclasses.replace(roll_back(outage, at), evidence=evidence)
    return Step(_with(memory, outage))


def _describe(memory: ReleaseMemory, outage: Outage, trouble: Trouble | None, circumstances: Circumstances) -> Case:
    at = circumstances.at
    symptom = outage.symptom
    is_cut = outage.phase in AT_ZERO
    hint = Hint.NONE if trouble is None else trouble.hint
    # A fix answers only for what its own pods are known to cause (invariant 15).
    is_excused = memory.is_fix and (hint is not Hint.PODS or bool(symptom.slower_than))
    cut_seconds = seconds_between(outage.changed_at, at) if is_cut else 0.0
    has_strike_failed = _keeps_traffic(memory, outage) and cut_seconds > _CUT_PART * circumstances.strike_seconds
    is_young = outage.seconds < blame.LONGEST_HOLD_SECONDS and not outage.is_overdue
    can_cut = bool(circumstances.strike_seconds and memory.raised_at) and is_young
    has_come_back = memory.has_traffic and _find_precedent(memory, outage) is not None
    canary_odds = 0.0 if symptom.is_undivided else outage.canary_odds
    is_only_stable = canary_odds <= -symptoms.CERTAIN and outage.stable_odds >= _LIKELY
    is_against_canary = _is_against_canary(memory, outage)
    is_prompted = is_against_canary and symptom.is_undivided and outage.follows_weight
    is_from_start = trouble is not None and (trouble.is_from_start or _can_be_late_start(memory, outage, trouble))
    overruled_since = circumstances.overruled_since
    return Case(
        seconds=outage.seconds,
        is_real=outage.is_real,
        is_fix=is_excused,
        is_overruled=overruled_since is not None and outages.follows(overruled_since, [outage.since], math.inf),
        # At 100%, stable often has no pods by design. The rollback then keeps the traffic itself, and pages.
        can_stable_serve=circumstances.can_stable_serve or memory.weight == FULL_PERCENT,
        can_strike=can_cut and not (has_strike_failed or has_come_back),
        is_canary_well=is_only_stable or outage.phase is OutagePhase.ONLY_STABLE,
        seems_canary_well=canary_odds <= -_PLAUSIBLE,
        is_against_canary=is_against_canary,
        is_prompted=is_prompted,
        can_be_warm_up=symptom.is_undivided and bool(symptom.slower_than),
        has_come_back=has_come_back,
        is_explained=hint is Hint.PODS or (hint is Hint.TIME and is_prompted and is_from_start),
        is_lasting=trouble is not None and trouble.is_lasting,
        has_one_counter=symptom.is_undivided and outage.weight < FULL_PERCENT,
    )


def _can_be_late_start(memory: ReleaseMemory, outage: Outage, trouble: Trouble) -> bool:
    """Whether the failures can be those of the first requests to a pod that the gateway has found late."""
    if outage.symptom.slower_than:
        return False  # a warm-up that begins late would lose the time that it is granted
    fits_canary = trouble.share <= _LATE_SHARE * memory.weight / FULL_PERCENT
    return fits_canary and outages.follows(outage.since, memory.raised_at[:1], within=_DISCOVERY_SECONDS)


def _is_canary_harmed(memory: ReleaseMemory, outage: Outage) -> bool:
    if outage.symptom.is_undivided:
        # One counter shows only the time. Harm from before the canary's first request can be a migration.
        return outages.follows(outage.since, memory.raised_at, within=math.inf)
    has_started = any(seconds_between(at, outage.harmed_at) >= _START_SECONDS for at in memory.raised_at)
    return has_started and outage.canary_odds >= _LIKELY


def _is_against_canary(memory: ReleaseMemory, outage: Outage) -> bool:
    return _is_canary_harmed(memory, outage) and not outage.is_peak


def _keeps_traffic(memory: ReleaseMemory, outage: Outage) -> bool:
    """Without a weight, as in an A/B test, any route counts."""
    return memory.weight > 0 if outage.weight else memory.has_traffic


def _find_precedent(memory: ReleaseMemory, outage: Outage) -> Recovery | None:
    """An earlier strike that has ended the same harm. A late recovery proves less, so it takes two."""
    similar = [recovery for recovery in memory.recoveries if outage.weight <= recovery.weight]
    is_proof = len(similar) > 1 or any(recovery.is_prompt for recovery in similar)
    return similar[-1] if is_proof else None


def _end_strike(memory: ReleaseMemory, outage: Outage, circumstances: Circumstances) -> ReleaseMemory:
    """The service is well again."""
    if seconds_between(outage.changed_at, circumstances.at) < circumstances.strike_seconds:
        return _with(memory, outage)
    if _keeps_traffic(memory, outage):
        return _with(memory, None)
    went_on = seconds_between(outage.changed_at, outage.harmed_at)
    is_prompt = outage.phase is OutagePhase.CUT and went_on <= _PROMPT_PART * circumstances.strike_seconds
    recovery = Recovery(outage.changed_at, outage.weight, is_prompt=is_prompt)
    return dataclasses.replace(memory, outage=None, recoveries=(*memory.recoveries, recovery)[-_MAX_RECOVERIES:])


def _give_reason(memory: ReleaseMemory, outage: Outage, case: Case) -> str:
    if case.has_come_back and (recovery := _find_precedent(memory, outage)):
        recovered = f"the service recovered after the strike of {recovery.cut_at:%H:%M:%SZ}"
        return f"{recovered}, and the harm came back with the canary"
    began = f"began when the canary got {outage.weight:g}%, and " if outage.follows_weight else ""
    lasted = f"this {began}has lasted {describe_duration(case.seconds)}"
    if case.is_explained:
        return f"{lasted}; the share of the canary explains it"
    lasted += "" if outage.symptom.is_undivided else ", and harms the canary too"
    return f"{lasted}; the canary's pods or a dependency can be the cause"


def roll_back(outage: Outage, at: datetime.datetime) -> Outage:
    return dataclasses.replace(enter(outage, OutagePhase.ROLLED_BACK, at), has_pods=True)


def _with(memory: ReleaseMemory, outage: Outage | None) -> ReleaseMemory:
    return dataclasses.replace(memory, outage=outage)


def apply(verdict: CanaryVerdict) -> CanaryVerdict:
    """The worse of the verdict on the canary itself, and of what the outage in its memory demands."""
    outage = verdict.memory.outage
    if outage is None or verdict.state is VerdictState.FAILING or outage.phase in _CONTINUING:
        return verdict
    worse = f"the service is worse than before the release: {outage.evidence}"
    held = dataclasses.replace(
        verdict, state=VerdictState.SUSPECT, evidence=worse, awaits_evidence=False, rule=RuleName.OUTAGE
    )
    if outage.phase is OutagePhase.HELD:
        # Only requests can show that the canary is the way out, so it gets its first weight.
        needs_requests = not (verdict.memory.weight or _is_against_canary(verdict.memory, outage))
        if verdict.is_struck or verdict.has_no_ready_pod or needs_requests:
            return verdict
        return dataclasses.replace(held, is_lasting=outage.seconds >= _NOTICE_SECONDS)
    if outage.phase in AT_ZERO:
        return dataclasses.replace(held, is_struck=True, is_lasting=False)
    is_latency = bool(outage.symptom.slower_than)
    return dataclasses.replace(held, state=VerdictState.FAILING, is_lasting=False, is_latency=is_latency)
