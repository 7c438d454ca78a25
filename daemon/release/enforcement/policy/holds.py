"""Derives the hold of a canary from the verdict. The hold is the stored restriction of the detection.

- A suspect canary is held. The cause of the hold is a strike, lost sight or a suspicion.
- A canary without a ready pod is held, whatever else the verdict says.
- A strike can be followed by a *return*: the canary must serve requests for a time before its release continues.
- A release also waits while the detection is behind, and at its last step while there are too few requests.
- After a person has ended a hold, only a new strike, newly lost sight or a lack of ready pods holds the release again.
- When a hold ends without a controller, Pullback asks the gates for the weight that the hold has remembered.
"""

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
"""The author of an ``advance-to`` with which Pullback itself asks for a weight after a hold."""
EVIDENCE_TIME = datetime.timedelta(minutes=5)
"""The longest time for which a release waits at its last step for more requests."""
RETURN_TIME = datetime.timedelta(minutes=1)
"""How long a canary must serve requests at each step of its return after a strike."""
_FLAGGER_INTERVAL_SECONDS = 60.0
"""The default of Flagger's ``analysis.interval``."""


@dataclasses.dataclass(frozen=True, slots=True)
class HoldFacts:
    """Everything that the next hold of a canary depends on."""

    now: datetime.datetime
    canary: Canary
    verdict: CanaryVerdict
    weight: float
    stable: Workload | None
    _: dataclasses.KW_ONLY
    workload: Workload | None
    """The workload of the canary."""
    is_overruled: bool = False
    """A person has ended a rollback of the detection, or has reverted to this revision."""
    is_taken_over: bool = False
    """Without a controller: the stable Deployment runs the revision too."""
    weights: tuple[WeightRecord, ...] = ()
    """The weights that the canary has had in this analysis, oldest first."""
    steps: tuple[float, ...] = ()
    """The weights that the controller or the stage driver sets."""
    owner_weight: float = 0.0
    """The highest weight that a rule gets back when no limit is left."""
    services: Mapping[str, ServiceSpec] = frozendict()
    """The Services of the canary's namespace, by name."""


@dataclasses.dataclass(frozen=True, slots=True)
class NextHold:
    """The hold that a canary must have next. ``hold`` is None if it must have none."""

    hold: Hold | None
    request: float | None = None
    """The weight to ask the gates for."""

    def apply_to(self, canary: Canary) -> Canary:
        return canary if self.hold == canary.hold else dataclasses.replace(canary, hold=self.hold)


def find_next_hold(facts: HoldFacts) -> NextHold:
    """Begins, continues or ends the hold of the canary's release."""
    canary = facts.canary
    verdict = facts.verdict
    old = canary.current_hold
    cause = _find_cause(facts, old)
    if cause is None and not verdict.has_no_ready_pod:
        return _end(facts, old)

    hold = old or Hold(canary.release, facts.now, verdict.evidence)
    hold = _follow_stuck_pods(facts, hold, cause)
    if cause is Cause.RETURN and hold.cause is Cause.STRIKE:
        return _begin_return(facts, hold)

    hold = _follow_cause(facts, hold, cause)
    if hold.delays_pods and not argo_strike.can_go_on(canary, hold, facts.weight, facts.now):
        hold = dataclasses.replace(hold, delays_pods=False)
    if hold.has_no_ready_pod != verdict.has_no_ready_pod:
        hold = dataclasses.replace(hold, evidence=verdict.evidence, has_no_ready_pod=verdict.has_no_ready_pod)
    if canary.stage_driven:
        hold = _remember_stage(canary, hold)
    return NextHold(hold)


# -- the cause


def _find_cause(facts: HoldFacts, old: Hold | None) -> Cause | None:
    """Why the release must be held now. None if there is no cause, apart from a possible lack of ready pods."""
    verdict = facts.verdict
    is_only_copy = facts.stable is not None and not facts.stable.can_serve
    if is_only_copy or facts.is_overruled or facts.is_taken_over:
        return None
    if old is not None and old.ended_by:
        return _find_cause_after_resume(verdict, old)

    if verdict.state is VerdictState.FAILING:
        return old.cause if old is not None else None  # the rollback follows at once
    if verdict.state is VerdictState.SUSPECT:
        return _find_cause_of_suspect(verdict)

    if old is not None and _must_return(facts, old):
        return Cause.RETURN
    if verdict.awaits_sample:
        return Cause.NO_SAMPLE
    if verdict.awaits_evidence and _is_new_at_last_step(facts):
        return Cause.FEW_REQUESTS
    return None


def _find_cause_of_suspect(verdict: CanaryVerdict) -> Cause:
    if verdict.is_struck:
        return Cause.STRIKE
    if verdict.memory.sight.lost_since:
        return Cause.LOST_SIGHT
    return Cause.SUSPICION


def _find_cause_after_resume(verdict: CanaryVerdict, ended: Hold) -> Cause | None:
    """Why a release is held again after a person has ended its hold.

    That person has accepted a difference, so only a new strike or lost sight counts.
    """
    if not (verdict.is_struck or verdict.memory.sight.is_lasting):
        return None
    cause = _find_cause_of_suspect(verdict)
    return None if cause is ended.cause else cause


def _is_new_at_last_step(facts: HoldFacts) -> bool:
    """Whether the canary is at its last step below 100%, and first reached it less than ``EVIDENCE_TIME`` ago.

    With the steps 10, 50 and 100, a canary that has reached 50% at 12:00 is new there until 12:05.
    """
    are_steps_known = bool(facts.steps) or facts.canary.has_controller
    last_step = max((step for step in facts.steps if step < FULL_PERCENT), default=0.0)
    if not are_steps_known or exceeds(last_step, facts.weight):
        return False

    reached_at = [record.since for record in facts.weights if record.weight and not exceeds(last_step, record.weight)]
    return bool(reached_at) and facts.now - reached_at[0] < EVIDENCE_TIME


# -- a hold that begins or continues


def _follow_stuck_pods(facts: HoldFacts, hold: Hold, cause: Cause | None) -> Hold:
    """Notes in the hold whether a strike is for stuck pods, and which Service is pinned to stable for them.

    One silence of the pods gets one pin, so that Pullback takes no turns with a client that undoes it.
    """
    if cause is not Cause.STRIKE or not facts.verdict.has_stuck_pods:
        return dataclasses.replace(hold, has_stuck_pods=False, pinned_service="")
    if hold.has_stuck_pods and not hold.pinned_service:
        return hold
    service = argo_pin.find_service(facts.canary, facts.workload, facts.services)
    return dataclasses.replace(hold, has_stuck_pods=True, pinned_service=service)


def _follow_cause(facts: HoldFacts, hold: Hold, cause: Cause | None) -> Hold:
    """Gives the hold its present cause, and a return its next limit. Both start the time of the hold anew."""
    if cause is Cause.RETURN and (higher_limit := _find_next_limit(facts, hold)) is not None:
        hold = dataclasses.replace(hold, since=facts.now, limit=higher_limit)
    if cause is None or cause is hold.cause:
        return hold

    if cause is Cause.STRIKE:
        hold = _note_capacity(facts, hold)
    return dataclasses.replace(hold, cause=cause, since=facts.now, evidence=facts.verdict.evidence, ended_by="")


def _note_capacity(facts: HoldFacts, hold: Hold) -> Hold:
    """Notes in the hold whether and how a new strike moves requests, and how many pods the canary has before it.

    A strike decides that once, so that the weight does not follow each pod of stable.
    """
    canary = facts.canary
    keeps_weight = not capacity.can_strike(canary, facts.stable, facts.weight, facts.weights)
    delays_pods = not keeps_weight and argo_strike.can_begin(canary, facts.now)
    pods = facts.workload.ready_replicas if facts.workload is not None and not canary.has_controller else 0
    return dataclasses.replace(hold, keeps_weight=keeps_weight, pods=max(pods, hold.pods), delays_pods=delays_pods)


def _remember_stage(canary: Canary, hold: Hold) -> Hold:
    """Notes in the hold the stage at which the stage driver continues.

    After a strike, the stage driver repeats its stages. After a lack of pods, it continues where it was.
    """
    if hold.cause is Cause.STRIKE:
        return dataclasses.replace(hold, requested=None)
    if hold.has_no_ready_pod:
        return dataclasses.replace(hold, requested=hold.requested or canary.reached_stage or None)
    return hold


# -- the return after a strike


def _must_return(facts: HoldFacts, old: Hold) -> bool:
    """Whether the canary must serve requests for a time before its release continues after a strike.

    A pipeline does not repeat its steps, so the hold stands in for the first one. Flagger counts the iterations of an
    A/B test or a mirror also while the canary gets no requests. Without the hold, it would promote a version that its
    own checks have hardly seen.
    """
    if old.cause is Cause.RETURN:
        is_serving = facts.now - old.since < _find_return_time(facts)
        return is_serving or _find_next_limit(facts, old) is not None
    if old.cause is not Cause.STRIKE or old.keeps_weight:
        return False

    owed_weight = old.requested or facts.owner_weight
    skips_first_step = not facts.canary.has_controller and exceeds(owed_weight, _find_first_limit(facts, old))
    return _counts_iterations(facts) or skips_first_step


def _counts_iterations(facts: HoldFacts) -> bool:
    """Whether the release is an A/B test or a mirror of Flagger, which has iterations in place of weights."""
    return controller_of(facts.canary).traits.polls_gates and not facts.steps


def _find_return_time(facts: HoldFacts) -> datetime.timedelta:
    """How long one step of a return lasts.

    At its closed promotion gate, Flagger needs two intervals to send requests to the canary again. So the return of an
    A/B test with an interval of 30 seconds lasts 60 + 2 * 30 = 120 seconds.
    """
    if not _counts_iterations(facts):
        return RETURN_TIME
    interval = formats.duration_or_default(facts.canary.analysis_interval, _FLAGGER_INTERVAL_SECONDS)
    return RETURN_TIME + datetime.timedelta(seconds=2 * interval)


def _begin_return(facts: HoldFacts, strike: Hold) -> NextHold:
    """Turns the hold of a strike into that of a return. Only a canary without a controller gets a limit."""
    first_limit = None if facts.canary.has_controller else _find_first_limit(facts, strike)
    returning = dataclasses.replace(strike, cause=Cause.RETURN, since=facts.now, limit=first_limit)
    return NextHold(returning, request=first_limit if strike.requested else None)


def _find_first_limit(facts: HoldFacts, hold: Hold) -> float:
    """The limit with which a return begins: the first weight of the analysis, or less if the canary has lost pods.

    A canary has begun at 25%, and had four pods for 50% before its strike. With four pods, it returns at 25%. With one
    pod, it returns at 16%, which is a third more than the 12.5% that each pod had.
    """
    first_weight = next((record.weight for record in facts.weights if record.weight), FULL_PERCENT)
    bearable_weight = capacity.find_bearable_weight(facts.workload, hold.pods, facts.owner_weight)
    return min(first_weight, bearable_weight)


def _find_next_limit(facts: HoldFacts, hold: Hold) -> float | None:
    """The limit of a further step of a return, if it is due and the canary still lacks the pods for its owner's weight.

    An autoscaler removes the pods of a canary at 0%, and adds them again only under load. So the limit always rises,
    by at least a third. With one of four pods left, a return to 50% has the limits 16%, 22%, 30% and 40%.
    """
    if hold.limit is None or facts.now - hold.since < RETURN_TIME:
        return None
    bearable_weight = capacity.find_bearable_weight(facts.workload, hold.pods, facts.owner_weight)
    higher_limit = max(bearable_weight, capacity.add_headroom(hold.limit))
    return higher_limit if exceeds(facts.owner_weight, higher_limit) else None


# -- the end of a hold


def _end(facts: HoldFacts, old: Hold | None) -> NextHold:
    """Ends the hold, and asks for the weight that it still owes the canary."""
    if old is None:
        return NextHold(None)
    return NextHold(_keep_decision_of_person(facts.verdict, old), _find_weight_to_request(facts, old))


def _keep_decision_of_person(verdict: CanaryVerdict, old: Hold) -> Hold | None:
    """What remains of a hold that a person has ended. That decision stays until the release ends.

    A strike remains the cause only while it lasts, so that ``_find_cause_after_resume`` takes the next one for new.
    """
    if not old.ended_by:
        return None
    keeps_cause = verdict.is_struck or old.cause is Cause.LOST_SIGHT
    cause = old.cause if keeps_cause else Cause.SUSPICION
    return Hold(old.release, old.since, old.evidence, ended_by=old.ended_by, cause=cause)


def _find_weight_to_request(facts: HoldFacts, old: Hold) -> float | None:
    """The weight to ask the gates for after the hold. None if others decide the weight, or if it would not rise."""
    canary = facts.canary
    if facts.is_taken_over or canary.has_controller or _has_advance_of_others(canary):
        return None
    requested = _find_requested(old, facts.weight)
    return requested if requested and exceeds(requested, facts.weight) else None


def _has_advance_of_others(canary: Canary) -> bool:
    """Whether a named person or client has written an ``advance-to`` for this revision."""
    advance = canary.advance_request
    return advance is not None and advance.by not in {"", REQUESTED_BY} and advance.revision == canary.revision


def _find_requested(hold: Hold, weight: float) -> float | None:
    """The weight that is wanted for the canary. If another client has moved it from the limit, that weight counts.

    With a limit of 10% and a request for 50%, the result is 50% at a ``weight`` of 10%, and 30% at one of 30%. After a
    lower weight, such as 5%, nothing is left to give back.
    """
    if hold.limit is None or is_same_weight(weight, hold.limit):
        return hold.requested
    return weight if weight > hold.limit else None


# -- the annotations


def write_hold(canary: Canary, planned: NextHold) -> dict[str, str | None]:
    """The annotations that the canary lacks for the planned hold. A value of None removes one."""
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
