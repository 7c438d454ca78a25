"""Asks ``blame`` about the outage of a running release, and turns its answer into the next phase and the verdict.

- Each outage begins as ``HELD``: the weight does not rise.
- In the phases ``ONLY_STABLE`` and ``TOLERATED``, the release continues.
- After a strike (``CUT``), the release starts again if the service has recovered.
- Such a recovery is remembered. If the harm comes back with the canary, that is evidence against the canary.
- ``ROLLED_BACK`` makes the verdict ``FAILING``.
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
"""A recovery follows the strike if the harm ends within this part of the strike."""
_CUT_PART = 0.25
"""With a slow API server, this part of a strike can pass until the route has 0%."""
_START_SECONDS = 20.0
"""A canary that is the way out of an outage can fail requests for so long, while it connects or warms up."""
_DISCOVERY_SECONDS = 20.0
"""A gateway or a load balancer can need this time to send requests to a pod that has become ready."""
_LATE_SHARE = 1.1
"""A late start says less than a prompt one, so the failures may exceed the canary's share only by this factor."""
_MAX_RECOVERIES = 5
"""The memory of a release keeps only so many recoveries."""
_NOTICE_SECONDS = 30.0
"""People hear of a hold once its outage has lasted so long."""
_CONTINUING = frozenset({OutagePhase.ONLY_STABLE, OutagePhase.TOLERATED})
"""The phases in which the release continues."""


class Circumstances(NamedTuple):
    """The time of a step, and what Pullback can do about an outage at that time."""

    at: datetime.datetime
    strike_seconds: float
    """The length of a strike. 0 if the canary cannot return from 0%."""
    overruled_since: datetime.datetime | None = None
    """The start of the hold or strike that a person has ended."""
    can_stable_serve: bool = True


class Step(NamedTuple):
    """The result of ``advance``."""

    memory: ReleaseMemory
    is_accepted: bool = False
    """Whether the present state of the service is its new baseline."""


def advance(memory: ReleaseMemory, outage: Outage, trouble: Trouble | None, circumstances: Circumstances) -> Step:
    """Ends the outage of a release under analysis, or moves it to the phase that ``blame`` asks for."""
    at = circumstances.at
    if outages.is_forgotten(outage, at):
        return Step(_with_outage(memory, None))
    if outages.has_ended(outage, at):
        if outage.phase is OutagePhase.CUT:
            return Step(_end_strike(memory, outage, circumstances))
        return Step(_with_outage(memory, None))

    if outage.phase is OutagePhase.ONLY_STABLE and _is_canary_harmed(memory, outage):
        # The time in which only stable failed does not count against the canary.
        held = enter(outage, OutagePhase.HELD, at)
        outage = dataclasses.replace(held, since=at, harmed_at=at, follows_weight=False)

    case = _build_case(memory, outage, trouble, circumstances)
    match blame.decide(case).effect:
        case Effect.ACCEPT:
            return Step(_with_outage(memory, None), is_accepted=True)
        case Effect.PAGE if outage.phase is not OutagePhase.ONLY_STABLE:
            outage = enter(outage, OutagePhase.ONLY_STABLE, at)
        case Effect.TOLERATE if outage.phase is not OutagePhase.TOLERATED:
            outage = enter(outage, OutagePhase.TOLERATED, at)
        case Effect.HOLD if outage.phase is not OutagePhase.HELD and outage.is_overdue:
            outage = enter(outage, OutagePhase.HELD, at)
        case Effect.STRIKE if outage.phase is not OutagePhase.CUT:
            outage = enter(outage, OutagePhase.CUT, at)
        case Effect.ROLLBACK:
            evidence = f"{outage.evidence}; {_give_reason(memory, outage, case)}"
            outage = dataclasses.replace(roll_back(outage, at), evidence=evidence)
    return Step(_with_outage(memory, outage))


def _build_case(memory: ReleaseMemory, outage: Outage, trouble: Trouble | None, circumstances: Circumstances) -> Case:
    """Collects the facts by which ``blame`` decides. ``Case`` explains them."""
    symptom = outage.symptom
    is_slowness = bool(symptom.slower_than)
    hint = Hint.NONE if trouble is None else trouble.hint
    # A fix answers only for what its own pods are known to cause (invariant 15).
    is_excused = memory.is_fix and (hint is not Hint.PODS or is_slowness)
    has_come_back = memory.has_traffic and _find_precedent(memory, outage) is not None

    canary_odds = 0.0 if symptom.is_undivided else outage.canary_odds
    is_only_stable = canary_odds <= -symptoms.CERTAIN and outage.stable_odds >= _LIKELY
    is_against_canary = _is_against_canary(memory, outage)
    is_prompted = is_against_canary and symptom.is_undivided and outage.follows_weight
    is_from_start = trouble is not None and (trouble.is_from_start or _can_be_late_start(memory, outage, trouble))
    is_explained_by_time = hint is Hint.TIME and is_prompted and is_from_start

    return Case(
        seconds=outage.seconds,
        is_real=outage.is_real,
        is_fix=is_excused,
        is_overruled=_is_overruled(outage, circumstances),
        # At 100%, stable often has no pods by design. The rollback then keeps the traffic itself, and pages.
        can_stable_serve=circumstances.can_stable_serve or memory.weight == FULL_PERCENT,
        can_strike=_can_strike(memory, outage, circumstances) and not has_come_back,
        is_canary_well=is_only_stable or outage.phase is OutagePhase.ONLY_STABLE,
        seems_canary_well=canary_odds <= -_PLAUSIBLE,
        is_against_canary=is_against_canary,
        is_prompted=is_prompted,
        can_be_warm_up=symptom.is_undivided and is_slowness,
        has_come_back=has_come_back,
        is_explained=hint is Hint.PODS or is_explained_by_time,
        is_lasting=trouble is not None and trouble.is_lasting,
        has_one_counter=symptom.is_undivided and outage.weight < FULL_PERCENT,
    )


def _is_overruled(outage: Outage, circumstances: Circumstances) -> bool:
    """Whether a person has ended a hold or a strike that began during this outage."""
    overruled_since = circumstances.overruled_since
    return overruled_since is not None and outages.follows(overruled_since, [outage.since], within=math.inf)


def _can_strike(memory: ReleaseMemory, outage: Outage, circumstances: Circumstances) -> bool:
    """Whether a strike can take the canary's traffic, and the outage is young enough to wait for the result."""
    can_cut = bool(circumstances.strike_seconds and memory.raised_at)
    is_young = outage.seconds < blame.LONGEST_HOLD_SECONDS and not outage.is_overdue
    return can_cut and is_young and not _has_strike_failed(memory, outage, circumstances)


def _has_strike_failed(memory: ReleaseMemory, outage: Outage, circumstances: Circumstances) -> bool:
    """Whether the canary keeps its traffic although the route has had time: 15 seconds of a strike of 60."""
    struck_seconds = seconds_between(outage.changed_at, circumstances.at) if outage.phase is OutagePhase.CUT else 0.0
    return _keeps_traffic(memory, outage) and struck_seconds > _CUT_PART * circumstances.strike_seconds


def _can_be_late_start(memory: ReleaseMemory, outage: Outage, trouble: Trouble) -> bool:
    """Whether the failures can be those of the first requests to a pod that the gateway has found late.

    For a canary at 10%, they must begin within 20 seconds of its first weight, and add at most 11% of all requests to
    the usual failures.
    """
    if outage.symptom.slower_than:
        return False  # a warm-up that begins late would lose the time that it is granted
    fits_canary = trouble.share <= _LATE_SHARE * memory.weight / FULL_PERCENT
    return fits_canary and outages.follows(outage.since, memory.raised_at[:1], within=_DISCOVERY_SECONDS)


def _is_canary_harmed(memory: ReleaseMemory, outage: Outage) -> bool:
    """Whether the outage harms the canary's requests too. Behind one counter: whether it began after the first one."""
    if outage.symptom.is_undivided:
        # One counter shows only the time. Harm from before the canary's first request can be a migration.
        return outages.follows(outage.since, memory.raised_at, within=math.inf)
    has_started = any(seconds_between(at, outage.harmed_at) >= _START_SECONDS for at in memory.raised_at)
    return has_started and outage.canary_odds >= _LIKELY


def _is_against_canary(memory: ReleaseMemory, outage: Outage) -> bool:
    """Whether the canary is harmed too, and no peak explains that."""
    return _is_canary_harmed(memory, outage) and not outage.is_peak


def _keeps_traffic(memory: ReleaseMemory, outage: Outage) -> bool:
    """Whether the canary still gets requests. If the outage began without a weight, as in an A/B test, any route
    counts."""
    return memory.weight > 0 if outage.weight else memory.has_traffic


def _find_precedent(memory: ReleaseMemory, outage: Outage) -> Recovery | None:
    """Returns an earlier strike that has ended the same harm. A late recovery proves less, so it takes two.

    Harm is the same if it begins at no higher weight. A prompt recovery from harm at 20% is a precedent for harm at
    10% or 20%, but not at 30%.
    """
    similar = [recovery for recovery in memory.recoveries if outage.weight <= recovery.weight]
    is_proof = len(similar) > 1 or any(recovery.is_prompt for recovery in similar)
    return similar[-1] if is_proof else None


def _end_strike(memory: ReleaseMemory, outage: Outage, circumstances: Circumstances) -> ReleaseMemory:
    """Returns the memory when the service is well again during a strike. The strike still lasts its full time.

    A recovery is remembered only if the canary has lost its traffic. With a strike of 60 seconds, the recovery is
    prompt if the harm has ended within 45.
    """
    if seconds_between(outage.changed_at, circumstances.at) < circumstances.strike_seconds:
        return _with_outage(memory, outage)
    if _keeps_traffic(memory, outage):
        return _with_outage(memory, None)

    harmed_seconds = seconds_between(outage.changed_at, outage.harmed_at)
    is_prompt = outage.phase is OutagePhase.CUT and harmed_seconds <= _PROMPT_PART * circumstances.strike_seconds
    recovery = Recovery(outage.changed_at, outage.weight, is_prompt=is_prompt)
    return dataclasses.replace(memory, outage=None, recoveries=(*memory.recoveries, recovery)[-_MAX_RECOVERIES:])


def _give_reason(memory: ReleaseMemory, outage: Outage, case: Case) -> str:
    """Returns the sentence that tells people why the outage leads to a rollback."""
    if case.has_come_back and (recovery := _find_precedent(memory, outage)):
        recovered = f"the service recovered after the strike of {recovery.cut_at:%H:%M:%SZ}"
        return f"{recovered}, and the harm came back with the canary"

    began = f"began when the canary got {outage.weight:g}%, and " if outage.follows_weight else ""
    lasted = f"this {began}has lasted {describe_duration(case.seconds)}"
    if case.is_explained:
        return f"{lasted}; the share of the canary explains it"
    if not outage.symptom.is_undivided:
        lasted += ", and harms the canary too"
    return f"{lasted}; the canary's pods or a dependency can be the cause"


def roll_back(outage: Outage, at: datetime.datetime) -> Outage:
    """Returns the outage at the start of a rollback, when the canary's pods still run."""
    return dataclasses.replace(enter(outage, OutagePhase.ROLLED_BACK, at), has_pods=True)


def _with_outage(memory: ReleaseMemory, outage: Outage | None) -> ReleaseMemory:
    return dataclasses.replace(memory, outage=outage)


def apply(verdict: CanaryVerdict) -> CanaryVerdict:
    """Returns the worse of the verdict on the canary itself, and of what the outage in its memory demands."""
    outage = verdict.memory.outage
    if outage is None or verdict.state is VerdictState.FAILING or outage.phase in _CONTINUING:
        return verdict

    worse = f"the service is worse than before the release: {outage.evidence}"
    held = dataclasses.replace(
        verdict, state=VerdictState.SUSPECT, evidence=worse, awaits_evidence=False, rule=RuleName.OUTAGE
    )
    if outage.phase is OutagePhase.HELD:
        if verdict.is_struck or verdict.has_no_ready_pod or _needs_first_weight(verdict.memory, outage):
            return verdict
        return dataclasses.replace(held, is_lasting=outage.seconds >= _NOTICE_SECONDS)
    if outage.phase is OutagePhase.CUT:
        return dataclasses.replace(held, is_struck=True, is_lasting=False)

    is_latency = bool(outage.symptom.slower_than)
    return dataclasses.replace(held, state=VerdictState.FAILING, is_lasting=False, is_latency=is_latency)


def _needs_first_weight(memory: ReleaseMemory, outage: Outage) -> bool:
    """Whether the canary is at 0% without evidence against it.

    Only requests can show that the canary is the way out, so it gets its first weight in spite of the outage.
    """
    return not memory.weight and not _is_against_canary(memory, outage)
