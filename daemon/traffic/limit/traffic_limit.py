"""Combines the restrictions of a canary into its limit."""

from daemon.model import capacity
from daemon.model.canary import Canary, Workload
from daemon.model.cause import Cause
from daemon.model.limit import Restriction, TrafficLimit
from daemon.model.weights import FULL_PERCENT, exceeds
from daemon.traffic.limit.restrictions import LimitFacts, describe_freeze_breach, state_all

_ORDER = tuple(Cause)


def find_limit(facts: LimitFacts) -> TrafficLimit:
    """Finds the strictest of all restrictions. If stable cannot take the requests, they only close the gates."""
    stated = (one for one in state_all(facts) if _applies(one, facts))
    restrictions = tuple(sorted(stated, key=lambda one: _ORDER.index(one.cause)))

    is_running = facts.canary.is_under_analysis and not facts.is_finishing
    demanded = [one.max_weight for one in restrictions if is_running or one.cause.traits.between_releases]
    kept = _find_kept_weight(facts) if None in demanded else None
    share = next((one.share for one in restrictions if one.share is not None), None)
    kept = min(kept, share.weight) if kept and share else kept

    breach = describe_freeze_breach(facts)
    if not restrictions or not can_take_requests(facts.canary, facts.stable):
        # The kept weight applies again when stable is back.
        return TrafficLimit(restrictions, kept_weight=kept, freeze_breach=breach)

    weight = min((one for one in (*demanded, kept) if one is not None and one < FULL_PERCENT), default=None)
    closes_opt_in = any(one.closes_opt_in for one in restrictions)
    return TrafficLimit(
        restrictions,
        weight,
        closes_opt_in,
        kept_weight=kept,
        rules=share.rules if share and not facts.canary.has_controller else None,
        freeze_breach=breach,
    )


def find_stored_limit(canary: Canary) -> TrafficLimit:
    """Finds the limit from the canary alone, whose annotations store its pauses, alerts and holds."""
    return find_limit(LimitFacts(canary))


def can_take_requests(canary: Canary, stable: Workload | None) -> bool:
    """Whether stable can take the canary's requests (invariant 9). If the controller has scaled stable down, it needs
    half of its pods."""
    if stable is None:
        return True
    has_enough = not canary.dynamic_stable_scale or 2 * stable.ready_replicas >= stable.replicas
    return stable.can_serve and has_enough


def _applies(restriction: Restriction, facts: LimitFacts) -> bool:
    canary = facts.canary
    cause = restriction.cause
    if restriction.release != canary.release or (facts.dry_run and not cause.traits.in_dry_run):
        return False
    if canary.progress is not None and canary.progress.skips_steps:
        return cause is Cause.ROLLBACK
    return not (cause.traits.can_resume and canary.is_hold_ended)


def _find_kept_weight(facts: LimitFacts) -> float | None:
    """Finds the weight at which a restriction without a weight of its own keeps the canary.

    A controller stops by itself. Without one, any client can raise the weight, so an annotation stores it. The stored
    weight follows the routes down, or a version that has lost its requests could get them again. It stays while stable
    lacks the pods for the lower weight, so that a person can undo a step that overloads stable.
    """
    present = facts.weight
    stored = facts.canary.paused_weight
    if facts.canary.has_controller or stored is None:
        return present
    if present is None or not exceeds(stored, present):
        return stored
    history = facts.record.weights if facts.record is not None else ()
    return present if capacity.can_lower(facts.stable, history, weight=stored, lowered=present) else stored
