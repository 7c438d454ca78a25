"""Plans what each rule of a canary's routes gets: the lower of what its owner gave it, and the limit (invariant 20).

The ``CanaryRevision`` stores a copy of the owner's values before a rule changes, and keeps it until the rule has them
again. A controller sets the weights of its own routes again by itself, so these need no copy.
"""

import dataclasses
import datetime
import json
from collections.abc import Iterable, Mapping, Sequence

from daemon.model.canary import Canary
from daemon.model.cause import Cause
from daemon.model.limit import TrafficLimit
from daemon.model.rollback import Rollback
from daemon.model.route import OriginalValue, Route, RoutePatch, RouteRef
from daemon.model.weights import FULL_PERCENT
from daemon.release.enforcement.policy.limit_plan import holds_weight
from daemon.rollback.policy.rollback_records import limit_originals
from daemon.traffic.routing import owner_weights
from daemon.traffic.routing.owner_writes import find_withdrawn
from daemon.util.parsing.lenient import mapping


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class RuleFacts:
    now: datetime.datetime
    canary: Canary
    limit: TrafficLimit
    weight: float | None
    routes: Sequence[Route]
    zero_patches: Mapping[RouteRef, RoutePatch]
    """For each route that still reaches the canary, the patch that closes all its paths."""
    stored: tuple[OriginalValue, ...] | None
    """The copies in the record of the revision. None if no record can store any."""
    rollbacks: Sequence[Rollback]
    may_reach_canary: bool
    is_taken_over: bool
    """Whether the stable Deployment of a canary without a controller runs the revision too."""
    is_closed_for_weight: bool = False
    """Whether the rules name only the canary, so that only a closed route keeps it below the limit."""


@dataclasses.dataclass(frozen=True, slots=True)
class RulePlan:
    """The patches for the rules of a canary, and the ``copies`` that its record must store. A patch can be written when
    the record has its ``originals``."""

    copies: tuple[OriginalValue, ...] = ()
    lowering: tuple[RoutePatch, ...] = ()
    raising: tuple[RoutePatch, ...] = ()


def plan_rules(facts: RuleFacts) -> RulePlan:
    limit = facts.limit
    stored = facts.stored or ()
    # In a strike, Argo Rollouts writes the weight itself. Opt-in rules stay for as long as others reach the canary too.
    is_left_to_controller = facts.canary.progress is not None and limit.find(Cause.STRIKE) is not None
    is_at_zero = not facts.weight or (limit.weight == 0 and not is_left_to_controller)
    is_closed = facts.is_closed_for_weight or (limit.closes_opt_in and is_at_zero)
    highest = limit.weight if limit.weight is not None and not facts.canary.has_controller else FULL_PERCENT
    may_rise = facts.may_reach_canary and not holds_weight(limit)

    # The next write would hide that the owner has applied a closed rule, so its copy goes first.
    withdrawn = [*find_withdrawn(route, stored) for route in facts.routes]
    closed = [copy for copy in stored if not copy.is_weights and copy not in withdrawn]
    owed = _find_owed(facts)

    weights: list[OriginalValue] = []
    lowering: list[RoutePatch] = []
    raising: list[RoutePatch] = []
    for route in facts.routes:
        limited = owner_weights.limit_weights(
            route,
            facts.canary.backends,
            stored=owed,
            limit=0.0 if is_closed else highest,
            now=facts.now,
            may_rise=may_rise,
            by_rule=limit.rules,
        )
        copies = limited.copies if _keeps_weights(facts, route) else ()
        weights += copies
        patch = _choose_patch(facts, route, limited.patch, is_closed=is_closed)
        if patch is None:
            continue
        replaced = () if route.controller_owner else patch.originals
        closed += replaced
        rises = any(change.after > change.before for change in patch.changes)
        (raising if rises else lowering).append(dataclasses.replace(patch, originals=(*copies, *replaced)))

    # A rule with sessions loses the canary's backend when it closes. Its weight returns after that backend.
    waiting = [copy for copy in owed if _place(copy) in set(map(_place, closed))]
    copies = limit_originals(_newest((*waiting, *weights, *closed)))
    return RulePlan(copies, tuple(lowering), tuple(raising))


def _choose_patch(facts: RuleFacts, route: Route, weights: RoutePatch | None, *, is_closed: bool) -> RoutePatch | None:
    if not is_closed:
        return weights
    if route.controller_owner:
        # Before its first checks have passed, only the controller's own gates keep its routes closed.
        return facts.zero_patches.get(route.ref) if facts.limit.weight == 0 else None
    return weights if facts.stored is None else facts.zero_patches.get(route.ref)


def _keeps_weights(facts: RuleFacts, route: Route) -> bool:
    """Whether the route's weights are Pullback's to give back.

    The stage driver, a person's request and a controller set weights themselves. A controller writes the object that it
    has created. If it has created none, any route can be its own.
    """
    canary = facts.canary
    request = facts.canary.advance_request
    if facts.stored is None or facts.is_taken_over or canary.stage_driven:
        return False
    if not canary.has_controller:
        return request is None or request.revision != canary.revision
    return not route.controller_owner and any(other.controller_owner for other in facts.routes)


def _find_owed(facts: RuleFacts) -> list[OriginalValue]:
    """The stored weights that still count. No weight from before a rollback returns (invariant 1)."""
    rolled_back = [rollback.started_at for rollback in facts.rollbacks if not rollback.dry_run]
    kept = {route.ref for route in facts.routes if _keeps_weights(facts, route)}

    def counts(copy: OriginalValue) -> bool:
        stored_at = owner_weights.read_time(copy)
        return copy.route in kept and stored_at is not None and all(start < stored_at for start in rolled_back)

    return [copy for copy in facts.stored or () if copy.is_weights and counts(copy)]


def _place(copy: OriginalValue) -> tuple[RouteRef, str, int]:
    return copy.route, copy.section, copy.rule


def _newest(copies: Iterable[OriginalValue]) -> Iterable[OriginalValue]:
    """Keeps only the last copy of each field, because the owner can have changed a rule that was closed before."""

    def identify(copy: OriginalValue) -> tuple[object, ...]:
        match = json.dumps(mapping(copy.replaced_with).get("match"), sort_keys=True)
        return *_place(copy), copy.field, copy.index, match

    return {identify(copy): copy for copy in copies}.values()
