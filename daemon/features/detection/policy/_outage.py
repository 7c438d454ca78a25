"""Decides what an outage of the service means for a release (invariant 21). Pure.

A canary that locks a table looks like a failed database: both versions suffer. Only taking the canary away tells the
two apart. So the release holds, and then gets a strike::

    HELD -> CUT -> the service recovers -> the harm comes back with the canary -> ROLLED_BACK
             `-> SHARED: it goes on at 0%, and the release waits for its end

Where the canary cannot return from 0%, the time decides instead. A canary that answers well while stable fails is the
way out (ONLY_STABLE).
"""

import dataclasses
import datetime
from typing import NamedTuple

from daemon.features.detection.policy import _symptoms
from daemon.features.detection.policy._service import Reading, Trouble
from daemon.model.release_memory import Outage, OutagePhase, Recovery, ReleaseMemory
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.parsing.formats import describe_duration

_AFTER_RAISE_SECONDS = 30.0
"""Harm that begins so soon after a higher weight can follow from it."""
_BLIP_SECONDS = 10.0
"""A pod that stalls or goes away harms users for no longer."""
_UNPROMPTED_SECONDS = 60.0
"""Harm that follows no weight waits so long for its strike, because most outages of a dependency end sooner."""
_ABORT_SECONDS = 90.0
"""Where 0% is impossible. It is also the time in which a canary can warm up, if no source tells the versions apart."""
_LONGEST_SECONDS = 270.0
"""No hold keeps harmful traffic for five minutes. The rest of them is for the rollback."""
_SHARED_SECONDS = 1800.0
_QUIET_SECONDS = 5.0
"""An outage has ended only after this time without harm."""
_FORGOTTEN_SECONDS = 300.0
"""Without requests, nothing shows the end of an outage."""
_PROMPT_PART = 0.75
"""A recovery follows the strike if the harm ends within this part of it."""
_REPORT_SECONDS = 60.0
"""The time that the service has to recover after a rollback."""
_NOTICE_SECONDS = 30.0
_LIKELY = 4.0
"""Log odds of 55 to 1."""
_MAX_RECOVERIES = 5
_AT_ZERO = frozenset({OutagePhase.CUT, OutagePhase.SHARED})


class Circumstances(NamedTuple):
    at: datetime.datetime
    trouble: Trouble | None
    strike_seconds: float
    """0 if the canary cannot return from 0%."""
    is_overruled: bool = False
    """A person has ended a strike."""
    can_stable_serve: bool = True


class Step(NamedTuple):
    """``is_accepted``: the state of the service is its new baseline."""

    memory: ReleaseMemory
    is_accepted: bool = False


def observe(outage: Outage, reading: Reading, at: datetime.datetime) -> Outage:
    """Adds the requests of one reading."""
    symptom = outage.symptom
    if reading.source is not symptom.source:
        return outage
    evidence = _symptoms.weigh(reading.whole if symptom.is_undivided else reading.stable, symptom)
    stable_odds, canary_odds = _symptoms.add_odds(outage.stable_odds, evidence), outage.canary_odds
    if reading.canary is not None and not symptom.is_undivided:
        canary_odds = _symptoms.add_odds(canary_odds, _symptoms.weigh(reading.canary, symptom))
    harmed_at = at if evidence > 0 and stable_odds > 0 else outage.harmed_at
    return dataclasses.replace(outage, stable_odds=stable_odds, canary_odds=canary_odds, harmed_at=harmed_at)


def advance(memory: ReleaseMemory, circumstances: Circumstances) -> Step:
    """One step during the analysis."""
    outage, trouble = memory.outage, circumstances.trouble
    if outage is None:
        return Step(
            _with(memory, _begin(memory, trouble, circumstances.at)) if trouble and memory.has_traffic else memory
        )
    if outage.phase in _AT_ZERO:
        return _advance_strike(memory, outage, circumstances)
    if outage.phase not in {OutagePhase.HELD, OutagePhase.ONLY_STABLE}:
        return Step(memory)
    if _has_ended(outage, circumstances.at) or _is_forgotten(outage, circumstances.at):
        return Step(_with(memory, None))
    if outage.phase is OutagePhase.HELD and _seconds(outage.since, circumstances.at) >= _SHARED_SECONDS:
        return Step(_with(memory, None), is_accepted=True)  # the canary has had no traffic to lose
    if trouble is not None and outage.symptom.is_undivided and not trouble.symptom.is_undivided:
        outage = dataclasses.replace(outage, symptom=trouble.symptom, evidence=trouble.text)
    return Step(_with(memory, _advance_hold(memory, outage, circumstances)))


def _begin(memory: ReleaseMemory, trouble: Trouble, at: datetime.datetime) -> Outage:
    since = at - datetime.timedelta(seconds=trouble.seconds)
    # A reading covers a second or more, so the harm can seem to begin just before the weight.
    delays = (_seconds(raised_at, since) for raised_at in memory.raised_at)
    return Outage(
        evidence=trouble.text,
        symptom=trouble.symptom,
        since=since,
        harmed_at=at,
        changed_at=at,
        weight=memory.weight,
        follows_weight=any(-_QUIET_SECONDS <= delay <= _AFTER_RAISE_SECONDS for delay in delays),
        stable_odds=_symptoms.CERTAIN,
    )


def _advance_hold(memory: ReleaseMemory, outage: Outage, circumstances: Circumstances) -> Outage:
    at, lasted = circumstances.at, _seconds(outage.since, outage.harmed_at)
    is_canary_harmed = outage.symptom.is_undivided or outage.canary_odds >= _LIKELY
    if outage.phase is OutagePhase.ONLY_STABLE:
        # The time in which only stable failed does not count against the canary.
        held = dataclasses.replace(_enter(outage, OutagePhase.HELD, at), since=at, follows_weight=False)
        return held if is_canary_harmed else outage
    if outage.canary_odds <= -_symptoms.CERTAIN and lasted >= _BLIP_SECONDS:
        return _enter(outage, OutagePhase.ONLY_STABLE, at)
    can_cut = bool(circumstances.strike_seconds) and not circumstances.is_overruled
    patience = _find_patience(outage, can_cut=can_cut) if is_canary_harmed else _LONGEST_SECONDS
    if lasted < patience or not circumstances.can_stable_serve:
        return outage
    if not memory.has_traffic:
        return _enter(outage, OutagePhase.CUT, at) if can_cut else outage
    if recovery := _find_precedent(memory, outage):
        cause = f"the service recovered after the strike of {recovery.cut_at:%H:%M:%SZ}"
        return _roll_back(outage, at, f"{cause}, and the harm came back with the canary")
    if can_cut:
        return _enter(outage, OutagePhase.CUT, at)
    began = f"began when the canary got {outage.weight:g}%, and " if outage.follows_weight else ""
    return _roll_back(outage, at, f"this {began}has lasted {describe_duration(lasted)}; a dependency can be the cause")


def _find_patience(outage: Outage, *, can_cut: bool) -> float:
    """How long the harm must last before the canary loses its traffic."""
    if not can_cut:
        return _ABORT_SECONDS if outage.follows_weight else _LONGEST_SECONDS
    if outage.symptom.is_undivided and outage.symptom.slower_than:
        return _ABORT_SECONDS
    return _BLIP_SECONDS if outage.follows_weight else _UNPROMPTED_SECONDS


def _find_precedent(memory: ReleaseMemory, outage: Outage) -> Recovery | None:
    """An earlier strike that has ended the same harm. A recovery long after its strike proves less, so it takes two."""
    similar = [
        recovery
        for recovery in memory.recoveries
        if outage.weight <= recovery.weight and (outage.follows_weight or not recovery.follows_weight)
    ]
    return similar[-1] if len(similar) > 1 or any(recovery.is_prompt for recovery in similar) else None


def _advance_strike(memory: ReleaseMemory, outage: Outage, circumstances: Circumstances) -> Step:
    at, is_cut = circumstances.at, outage.phase is OutagePhase.CUT
    age, went_on = _seconds(outage.changed_at, at), _seconds(outage.changed_at, outage.harmed_at)
    if circumstances.is_overruled or age >= _SHARED_SECONDS:
        return Step(_with(memory, None), is_accepted=True)
    if _is_forgotten(outage, at):
        return Step(_with(memory, None))
    # Without a weight, as in an A/B test, any route counts.
    keeps_traffic = memory.weight > 0 if outage.weight else memory.has_traffic
    if _has_ended(outage, at) and circumstances.trouble is None:
        if is_cut and age < circumstances.strike_seconds:
            return Step(memory)
        recovery = Recovery(outage.changed_at, outage.weight, outage.follows_weight, is_prompt=is_cut)
        recoveries = memory.recoveries if keeps_traffic else (*memory.recoveries, recovery)[-_MAX_RECOVERIES:]
        return Step(dataclasses.replace(memory, outage=None, recoveries=recoveries))
    if is_cut and keeps_traffic and went_on >= _ABORT_SECONDS and circumstances.can_stable_serve:
        outage = _roll_back(outage, at, "a strike has not taken the traffic of the canary, and the harm lasts")
    elif is_cut and not keeps_traffic and went_on > _PROMPT_PART * circumstances.strike_seconds:
        outage = _enter(outage, OutagePhase.SHARED, at)
    return Step(_with(memory, outage))


def follow_rollback(outage: Outage, at: datetime.datetime) -> Outage | None:
    """After a release has ended without a promotion: finds out whether the service recovers."""
    if outage.phase in {OutagePhase.RECOVERED, OutagePhase.UNRECOVERED}:
        return outage
    if outage.phase is not OutagePhase.ROLLED_BACK:
        return None
    if _seconds(outage.changed_at, outage.harmed_at) >= _REPORT_SECONDS:
        return _enter(outage, OutagePhase.UNRECOVERED, at)
    if _has_ended(outage, at) and _seconds(outage.harmed_at, at) >= _NOTICE_SECONDS:
        return _enter(outage, OutagePhase.RECOVERED, at)
    return None if _is_forgotten(outage, at) else outage


def apply(verdict: CanaryVerdict, outage: Outage | None) -> CanaryVerdict:
    """The worse of the verdict on the canary itself, and of what the outage demands."""
    if outage is None or verdict.state is VerdictState.FAILING or outage.phase is OutagePhase.ONLY_STABLE:
        return verdict
    worse = f"the service is worse than before the release: {outage.evidence}"
    held = dataclasses.replace(verdict, state=VerdictState.SUSPECT, evidence=worse, awaits_evidence=False)
    if outage.phase is OutagePhase.HELD:
        is_lasting = _seconds(outage.since, outage.harmed_at) >= _NOTICE_SECONDS
        is_urgent = verdict.is_struck or verdict.has_no_ready_pod
        return verdict if is_urgent else dataclasses.replace(held, is_lasting=is_lasting)
    if outage.phase is OutagePhase.CUT:
        return dataclasses.replace(held, is_struck=True, is_lasting=False)
    if outage.phase is OutagePhase.SHARED:
        evidence = f"the service fails without the canary too: {outage.evidence}"
        return dataclasses.replace(held, evidence=evidence, is_struck=True, is_lasting=False)
    is_latency = bool(outage.symptom.slower_than)
    return dataclasses.replace(held, state=VerdictState.FAILING, is_lasting=False, is_latency=is_latency)


def _has_ended(outage: Outage, at: datetime.datetime) -> bool:
    return outage.stable_odds <= -_symptoms.CERTAIN and _seconds(outage.harmed_at, at) >= _QUIET_SECONDS


def _is_forgotten(outage: Outage, at: datetime.datetime) -> bool:
    return _seconds(outage.harmed_at, at) >= _FORGOTTEN_SECONDS


def _enter(outage: Outage, phase: OutagePhase, at: datetime.datetime) -> Outage:
    return dataclasses.replace(outage, phase=phase, changed_at=at)


def _roll_back(outage: Outage, at: datetime.datetime, reason: str) -> Outage:
    return dataclasses.replace(_enter(outage, OutagePhase.ROLLED_BACK, at), evidence=f"{outage.evidence}; {reason}")


def _with(memory: ReleaseMemory, outage: Outage | None) -> ReleaseMemory:
    return dataclasses.replace(memory, outage=outage)


def _seconds(earlier: datetime.datetime, later: datetime.datetime) -> float:
    return (later - earlier).total_seconds()
