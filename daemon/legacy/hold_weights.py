"""A hold that remembers one weight for all rules. The limit task stores the weights of each rule instead."""

import dataclasses

from daemon.features.enforcement.policy.holds import HoldFacts, NextHold, find_next_hold
from daemon.limit.traffic_limit import can_take_requests
from daemon.model.hold import Hold
from daemon.model.limit import Cause
from daemon.model.weights import FULL_PERCENT, exceeds, is_same_weight


def derive_hold(facts: HoldFacts) -> NextHold:
    if facts.canary.has_controller:
        # With a step, no hold follows a strike.
        return find_next_hold(dataclasses.replace(facts, steps=facts.steps or (FULL_PERCENT,)))
    planned, old = find_next_hold(facts), facts.canary.current_hold
    hold = planned.hold
    if hold is None or not hold.is_active or planned.request is not None:
        return planned
    return NextHold(_follow_weight(facts, dataclasses.replace(hold, requested=old.requested if old else None)))


def _follow_weight(facts: HoldFacts, hold: Hold) -> Hold:
    """Without a controller, a hold keeps its lowest weight, and remembers the one to give back."""
    canary, can_move = facts.canary, can_take_requests(facts.canary, facts.stable)
    if hold.cause is Cause.RETURN and not facts.weight and canary.advance_request is not None:
        return hold  # the gates have not given it the first weight yet
    lowest = facts.weight if hold.limit is None else min(hold.limit, facts.weight)
    limit = 0.0 if hold.takes_traffic and can_move else lowest
    requested = _find_requested(hold, facts.weight)
    if requested is None and can_move and exceeds(facts.weight, limit):
        requested = facts.weight
    if canary.stage_driven and requested:
        # A request skips soak times, so it must not exceed the stage that the driver has reached.
        reached = hold.requested or min(requested, canary.reached_stage)
        requested = None if hold.cause is Cause.STRIKE else reached or None
    return dataclasses.replace(hold, limit=limit, requested=requested)


def _find_requested(hold: Hold, weight: float) -> float | None:
    """The last weight that another client has set counts. After a lower one, nothing is left to give back."""
    if hold.limit is None or is_same_weight(weight, hold.limit):
        return hold.requested
    return weight if weight > hold.limit else None
