"""Derives the hold of a canary from the verdict. The hold is the stored restriction of the detection."""

import dataclasses
import datetime
from collections.abc import Mapping

from daemon.model import annotations, capacity
from daemon.model.canary import Canary, Workload
from daemon.model.cause import Cause
from daemon.model.hold import Hold
from daemon.model.revision import WeightRecord
from daemon.model.service import ServiceSpec
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.model.weights import FULL_PERCENT, exceeds, is_same_weight
from daemon.traffic.controllers import argo_pin, argo_strike
from daemon.traffic.controllers.kinds import controller_of
from daemon.util.parsing import formats

REQUESTED_BY = "pullback hold"
EVIDENCE_TIME = datetime.timedelta(minutes=5)
RETURN_TIME = datetime.timedelta(minutes=1)
_FLAGGER_INTERVAL_SECONDS = 60.0
"""The default of ``analysis.interval``."""


@dataclasses.dataclass(frozen=True, slots=True)
class HoldFacts:
    now: datetime.datetime
    canary: Canary
    verdict: CanaryVerdict
    weight: float
    stable: Workload | None
    _: dataclasses.KW_ONLY
    workload: Workload | None
    """That of the canary."""
    is_overruled: bool = False
    """A person has ended a rollback of the detection, or has reverted to this revision."""
    is_taken_over: bool = False
    """Without a controller: the stable Deployment runs the revision too."""
    weights: tuple[WeightRecord, ...] = ()
    """Those of this analysis, oldest first."""
    steps: tuple[float, ...] = ()
    """The weights that the controller or the stage driver sets."""
    owner_weight: float = 0.0
    """The highest weight that a rule gets back when no limit is left."""
    services: Mapping[str, ServiceSpec] = frozendict()
    """Those of the canary's namespace, by name."""


@dataclasses.dataclass(frozen=True, slots=True)
class NextHold:
    hold: Hold | None
    request: float | None = None
    """The weight to ask the gates for."""

    def apply_to(self, canary: Canary) -> Canary:
        return canary if self.hold == canary.hold else dataclasses.replace(canary, hold=self.hold)


def find_next_hold(facts: HoldFacts) -> NextHold:
    canary = facts.canary
    verdict = facts.verdict
    old = facts.canary.current_hold
    cause = _find_cause(facts, old)
    if cause is None and not verdict.has_no_ready_pod:
        return _end(facts, old)
    hold = _follow_stuck_pods(facts, old or Hold(canary.release, facts.now, verdict.evidence), cause)
    if cause is Cause.RETURN and hold.cause is Cause.STRIKE:
        first = None if canary.has_controller else _find_first_limit(facts, hold)
        returning = dataclasses.replace(hold, cause=cause, since=facts.now, limit=first)
        return NextHold(returning, request=first if hold.requested else None)
    if cause is Cause.RETURN and (higher := _find_next_limit(facts, hold)) is not None:
        hold = dataclasses.replace(hold, since=facts.now, limit=higher)
    if cause is Cause.STRIKE and hold.cause is not Cause.STRIKE:
        hold = _note_capacity(facts, hold)
    if cause is not None and cause is not hold.cause:
        hold = dataclasses.replace(hold, cause=cause, since=facts.now, evidence=verdict.evidence, ended_by="")
    if hold.delays_pods and not argo_strike.can_go_on(canary, hold, facts.weight, facts.now):
        hold = dataclasses.replace(hold, delays_pods=False)
    if hold.has_no_ready_pod != verdict.has_no_ready_pod:
        hold = dataclasses.replace(hold, evidence=verdict.evidence, has_no_ready_pod=verdict.has_no_ready_pod)
    return NextHold(_remember_stage(canary, hold) if canary.stage_driven else hold)


def _follow_stuck_pods(facts: HoldFacts, hold: Hold, cause: Cause | None) -> Hold:
    """One silence gets one pin, so that Pullback takes no turns with a client that undoes it."""
    if cause is not Cause.STRIKE or not facts.verdict.has_stuck_pods:
        return dataclasses.replace(hold, has_stuck_pods=False, pinned_service="")
    if hold.has_stuck_pods and not hold.pinned_service:
        return hold
    service = argo_pin.find_service(facts.canary, facts.workload, facts.services)
    return dataclasses.replace(hold, has_stuck_pods=True, pinned_service=service)


def _note_capacity(facts: HoldFacts, hold: Hold) -> Hold:
    """A strike decides once whether it moves requests, so that the weight does not follow each pod of stable."""
    keeps_weight = not capacity.can_strike(facts.canary, facts.stable, facts.weight, facts.weights)
    pods = facts.workload.ready_replicas if facts.workload is not None and not facts.canary.has_controller else 0
    delays_pods = not keeps_weight and argo_strike.can_begin(facts.canary, facts.now)
    return dataclasses.replace(hold, keeps_weight=keeps_weight, pods=max(pods, hold.pods), delays_pods=delays_pods)


def _find_cause(facts: HoldFacts, old: Hold | None) -> Cause | None:
    """A person who has ended a hold has accepted a difference. Only a new strike or lost sight holds it again."""
    verdict = facts.verdict
    sight = facts.verdict.memory.sight
    of_suspect = Cause.STRIKE if verdict.is_struck else Cause.LOST_SIGHT if sight.lost_since else Cause.SUSPICION
    is_only_copy = facts.stable is not None and not facts.stable.can_serve
    if is_only_copy or facts.is_overruled or facts.is_taken_over:
        return None
    if old is not None and old.ended_by:
        return of_suspect if (verdict.is_struck or sight.is_lasting) and old.cause is not of_suspect else None
    if verdict.state is VerdictState.FAILING:
        return old.cause if old is not None else None  # the rollback follows at once
    if verdict.state is VerdictState.SUSPECT:
        return of_suspect
    if old is not None and _returns(facts, old):
        return Cause.RETURN
    if verdict.awaits_sample:
        return Cause.NO_SAMPLE
    return Cause.FEW_REQUESTS if verdict.awaits_evidence and _is_new_at_last_step(facts) else None


def _returns(facts: HoldFacts, old: Hold) -> bool:
    """Whether the canary must serve requests for a time before its release continues after a strike.

    A pipeline does not repeat its steps, so the hold stands in for the first one. Flagger counts the iterations of an
    A/B test or a mirror also while the canary gets no requests. Without the hold, it would promote a version that its
    own checks have hardly seen.
    """
    canary = facts.canary
    has_iterations = controller_of(canary).traits.polls_gates and not facts.steps
    if old.cause is Cause.RETURN:
        interval = formats.duration_or_default(canary.analysis_interval, _FLAGGER_INTERVAL_SECONDS)
        # At its closed promotion gate, Flagger needs two intervals to send requests to the canary again.
        delay = datetime.timedelta(seconds=2 * interval if has_iterations else 0)
        return facts.now - old.since < RETURN_TIME + delay or _find_next_limit(facts, old) is not None
    owed = old.requested or facts.owner_weight
    skips_first = not canary.has_controller and exceeds(owed, _find_first_limit(facts, old))
    return old.cause is Cause.STRIKE and not old.keeps_weight and (has_iterations or skips_first)


def _find_first_limit(facts: HoldFacts, hold: Hold) -> float:
    return min(_find_first_weight(facts), capacity.find_bearable_weight(facts.workload, hold.pods, facts.owner_weight))


def _find_next_limit(facts: HoldFacts, hold: Hold) -> float | None:
    """A further step of a return, if it is due and the canary still lacks the pods for its owner's weight.

    An autoscaler removes the pods of a canary at 0%, and adds them again only under load. So the limit always rises.
    """
    if hold.limit is None or facts.now - hold.since < RETURN_TIME:
        return None
    bearable = capacity.find_bearable_weight(facts.workload, hold.pods, facts.owner_weight)
    higher = max(bearable, capacity.add_headroom(hold.limit))
    return higher if exceeds(facts.owner_weight, higher) else None


def _find_first_weight(facts: HoldFacts) -> float:
    return next((one.weight for one in facts.weights if one.weight), FULL_PERCENT)


def _is_new_at_last_step(facts: HoldFacts) -> bool:
    last = max((one for one in facts.steps if one < FULL_PERCENT), default=0.0)
    reached = [one.since for one in facts.weights if one.weight and not exceeds(last, one.weight)]
    is_known = bool(facts.steps) or facts.canary.has_controller
    return is_known and bool(reached) and not exceeds(last, facts.weight) and facts.now - reached[0] < EVIDENCE_TIME


def _remember_stage(canary: Canary, hold: Hold) -> Hold:
    """The stage driver repeats its stages after a strike. After a lack of pods, it continues where it was."""
    if hold.cause is Cause.STRIKE:
        return dataclasses.replace(hold, requested=None)
    if hold.has_no_ready_pod:
        return dataclasses.replace(hold, requested=hold.requested or canary.reached_stage or None)
    return hold


def _end(facts: HoldFacts, old: Hold | None) -> NextHold:
    """The decision of a person stays until the release ends."""
    if old is None:
        return NextHold(None)
    canary = facts.canary
    advance = facts.canary.advance_request
    cause = old.cause if facts.verdict.is_struck or old.cause is Cause.LOST_SIGHT else Cause.SUSPICION
    rest = Hold(old.release, old.since, old.evidence, ended_by=old.ended_by, cause=cause) if old.ended_by else None
    is_advanced = advance is not None and advance.by not in {"", REQUESTED_BY} and advance.revision == canary.revision
    is_decided = facts.is_taken_over or canary.has_controller or is_advanced
    requested = None if is_decided else _find_requested(old, facts.weight)
    return NextHold(rest, requested if requested and exceeds(requested, facts.weight) else None)


def _find_requested(hold: Hold, weight: float) -> float | None:
    """The last weight that another client has set counts. After a lower one, nothing is left to give back."""
    if hold.limit is None or is_same_weight(weight, hold.limit):
        return hold.requested
    return weight if weight > hold.limit else None


def write_hold(canary: Canary, planned: NextHold) -> dict[str, str | None]:
    """The annotations that the canary lacks."""
    changes: dict[str, str | None] = {}
    if planned.hold != canary.hold:
        changes[annotations.HOLD] = planned.hold.dump() if planned.hold is not None else None
    if planned.request is not None:
        changes[annotations.ADVANCE_TO] = f"{planned.request:g}"
        changes |= {annotations.ADVANCE_BY: REQUESTED_BY, annotations.ADVANCE_REVISION: canary.revision}
    return changes


def end_by_hand(canary: Canary, person: str) -> dict[str, str | None]:
    """The annotations with which a person lets a held release continue. Empty if there is nothing to end."""
    hold = canary.current_hold
    if hold is None or hold.ended_by or hold.has_no_ready_pod:
        return {}
    return {annotations.HOLD: dataclasses.replace(hold, ended_by=person or "a person").dump()}
