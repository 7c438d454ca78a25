"""Plans the writes that bring a canary within its limit, and those that follow the end of a restriction."""

import dataclasses
import datetime
from collections.abc import Iterable, Mapping

from daemon.model import annotations
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase, Workload
from daemon.model.cause import Cause
from daemon.model.limit import TrafficLimit
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback
from daemon.model.rollout_steps import Enforcement
from daemon.model.weights import FULL_PERCENT
from daemon.release.enforcement.policy.holds import NextHold, write_hold
from daemon.traffic.controllers import argo_pin, argo_strike
from daemon.traffic.controllers.kinds import controller_of

_NO_HOLD = frozendict({annotations.HELD_AT: None, annotations.REQUEST_REPEATED: None})
"""A hold that has ended leaves nothing behind, even if its last write has not changed the controller."""


@dataclasses.dataclass(frozen=True, slots=True)
class LimitPlan:
    limit: TrafficLimit
    enforcement: Enforcement
    annotations: Mapping[str, str | None]

    @property
    def has_writes(self) -> bool:
        return bool(self.annotations) or self.enforcement.changes_controller or self.enforcement.lower_to is not None

    @property
    def needs_live_read(self) -> bool:
        """Whether the plan ends a restriction, gives a weight back, or stores a weight as the permitted one. Such a
        plan must follow from a live read (invariant 17)."""
        if self.enforcement.lower_to == 0:
            return False
        ends = self.limit.blocker is None and self.enforcement.lower_to is None
        stores_weight = not self.annotations.keys().isdisjoint({annotations.PAUSED_WEIGHT, annotations.ADVANCE_TO})
        return (ends and self.has_writes) or stores_weight or None in self.annotations.values()


def plan_limit(
    canary: Canary, hold: NextHold, limit: TrafficLimit, weight: float | None, now: datetime.datetime
) -> LimitPlan:
    """Plans the annotations and the changes of the controller that enforce ``limit``, which includes the next ``hold``.
    A rollback writes the routes and stops the controller itself."""
    changes = write_hold(canary, hold)

    if limit.find(Cause.ROLLBACK) is not None:
        left = Enforcement()
        if argo_strike.has_outlived_strike(canary):
            left = Enforcement(ready_delay=0, lifts_deadline=False)  # the deadline has only made room for the delay
        left = argo_pin.add_to(left, hold.apply_to(canary))
        if not has_outlived_attempt(canary):
            return LimitPlan(limit, dataclasses.replace(left, held_at=canary.held_at), changes)
        return LimitPlan(limit, left, {**changes, annotations.HELD_AT: None})

    enforcement = controller_of(canary).enforce(hold.apply_to(canary), limit, weight or 0.0, now)
    if enforcement.held_at != canary.held_at:
        changes |= {annotations.HELD_AT: enforcement.held_at.dump()} if enforcement.held_at is not None else _NO_HOLD
    if not canary.has_controller and limit.kept_weight != canary.paused_weight:
        changes[annotations.PAUSED_WEIGHT] = None if limit.kept_weight is None else f"{limit.kept_weight:g}"
    return LimitPlan(limit, enforcement, changes)


def has_outlived_attempt(canary: Canary) -> bool:
    """Whether an aborted Rollout still notes its passed steps. A retry must run them again."""
    return canary.phase is CanaryPhase.FAILED and canary.abort_requested and canary.held_at is not None


def may_reach_canary(canary: Canary, limit: TrafficLimit, workload: Workload | None) -> bool:
    """Whether a rule that Pullback has taken from the canary can return: only ready pods of this release answer it."""
    if workload is None or not workload.can_serve or workload.earlier_pods or limit.keeps_opt_in_closed:
        return False
    if canary.pod_count is not None and workload.pending_rollout:
        return False  # the canary's Service of a Rollout selects the previous pods until all new ones are ready
    return not canary.has_controller or (canary.is_under_analysis and not canary.abort_requested)


def holds_weight(limit: TrafficLimit) -> bool:
    """Whether the limit keeps the present weight. Like a gate, such a limit lets no rule return to a higher one."""
    return limit.blocker is not None or limit.kept_weight is not None


def owes_weights(canary: Canary, record: CanaryRevision, rollbacks: Iterable[Rollback]) -> bool:
    """Whether the weights in the record are those of the present version, from after its ``rollbacks``."""
    raised_at = max((step.since for step in record.weights if step.weight), default=record.created_at)
    is_rolled_back = any(rollback.started_at > raised_at for rollback in rollbacks if not rollback.dry_run)
    return record.revision == canary.revision and not is_rolled_back


def list_deployed_full_weights(canary: Canary) -> list[str]:
    """The rules to which the deployment of a fix has given 100%, while the rollback before it was still active."""
    request = canary.advance_request
    if request is None or (request.revision, request.weight) != (canary.revision, FULL_PERCENT):
        return []
    return [rule for rule, percent in request.rules if percent == FULL_PERCENT]


def find_reopened(
    canary: Canary, limit: TrafficLimit, workload: Workload | None, records: Iterable[CanaryRevision]
) -> CanaryRevision | None:
    """Finds a record whose closed opt-in rules can lead to the canary again. The rules of a record with a finish wait
    for the end of that finish."""
    closed = (record for record in records if not all(copy.is_weights for copy in record.closed_rules))
    due = next((record for record in closed if record.finish is None), None)
    return due if may_reach_canary(canary, limit, workload) else None


def record_opening(record: CanaryRevision, now: datetime.datetime) -> CanaryRevision:
    """Returns the record as it is after its opt-in rules have opened. The stage at 0% begins when these rules reach the
    canary."""
    weights = record.weights
    if len(weights) == 1 and not weights[0].weight:
        weights = (dataclasses.replace(weights[0], since=now),)
    lowered = tuple(copy for copy in record.closed_rules if copy.is_weights)
    return dataclasses.replace(record, closed_rules=lowered, weights=weights)


def describe_breach(canary: Canary, stored: TrafficLimit, *, is_taken_over: bool) -> str:
    """Describes what held a release that was promoted all the same. Returns an empty text if there is no such breach.
    ``stored`` is the limit with the hold that the canary still has."""
    if canary.has_controller:
        was_stopped = canary.current_held_at is not None and canary.current_held_at.step is not None
        is_breached = was_stopped and canary.phase in {*PRIMARY_CHANGING, CanaryPhase.SUCCEEDED}
    else:
        is_breached = is_taken_over and canary.is_held
    held = next((stated for stated in stored.restrictions if stated.cause.traits.pages_if_promoted), None)
    if held is None or not is_breached or canary.analysis_skipped is not None:
        return ""
    return f"The release was promoted although it was held: {held.detail}"
