"""The route writes of the limit task: it lowers and closes rules, and gives them back to their owner."""

import asyncio
import dataclasses
import functools
from collections.abc import Awaitable, Callable, Iterable

from daemon.cluster.policy.revisions import find_current
from daemon.cluster.record_updater import RecordUpdater, RevisionUpdater
from daemon.cluster.route_writer import RouteWriter
from daemon.cluster.store import Store
from daemon.follow_ups.cleanup.policy import find_restorable
from daemon.model import capacity
from daemon.model.canary import Canary, CanaryPhase, CanaryRef
from daemon.model.cause import Cause
from daemon.model.decision import Reason
from daemon.model.field_owner import MANAGERS
from daemon.model.limit import TrafficLimit
from daemon.model.revision import CanaryRevision, newest
from daemon.model.rollback import Condition, ConditionType, Rollback, StatusPatch
from daemon.model.route import OriginalValue, Route, RoutePatch, RouteRef
from daemon.model.weights import FULL_PERCENT
from daemon.release.enforcement.policy import limit_plan
from daemon.release.enforcement.policy.rule_plan import RuleFacts, RulePlan, plan_rules
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.traffic.routing.planner import find_splits
from daemon.util import errors, system
from daemon.util.concurrency.ranks import Rank, ranked


@dataclasses.dataclass(frozen=True, slots=True)
class RuleWork:
    """What is missing in the routes of one canary, and in the records that have the copies of their rules."""

    canary: Canary
    record: CanaryRevision | None = None
    """The record of the present revision."""
    plan: RulePlan = dataclasses.field(default_factory=RulePlan)
    reopened: CanaryRevision | None = None
    restorable: tuple[Rollback, ...] = ()
    outdated: tuple[CanaryRevision, ...] = ()
    """Records with weights that no rule gets back: those of an earlier revision, or from before a rollback."""

    @property
    def stored(self) -> tuple[OriginalValue, ...]:
        return self.record.closed_rules if self.record is not None else ()

    @property
    def permits(self) -> bool:
        """Whether the work gives something back, or forgets a copy. That needs a live read (invariant 17)."""
        forgets = not self.plan.lowering and self.plan.copies != self.stored
        return bool(forgets or self.plan.raising or self.reopened or self.restorable)

    @property
    def has_writes(self) -> bool:
        return self.permits or bool(self.plan.lowering or self.outdated)

    def find_ready(self, patches: Iterable[RoutePatch]) -> list[RoutePatch]:
        """The patches whose copies are stored, so that the rules return also after a crash."""
        return [patch for patch in patches if all(copy in self.stored for copy in patch.originals)]


@dataclasses.dataclass(frozen=True, kw_only=True)
class RuleWriter:
    """Lowers, closes and restores the rules of routes.

    Each write takes time, in which a rollback can begin. So each step plans again from the store.
    """

    store: Store
    snapshots: SnapshotBuilder
    writer: RouteWriter
    revisions: RevisionUpdater
    rollbacks: RecordUpdater
    clock: system.Clock
    find_limit: Callable[[Canary], TrafficLimit]
    is_taken_over: Callable[[Canary], bool]
    dry_run: bool
    _closed_by_promotion: dict[CanaryRef, set[RouteRef]] = dataclasses.field(default_factory=dict, init=False)
    """The routes that were closed between two releases. If Argo CD or Flux opens one again, it is as without Pullback,
    and a correction would fight with Git until the next release. The next leader closes it once more."""

    def plan(self, canary: Canary, limit: TrafficLimit, *, can_store: bool = True) -> RuleWork:
        records = self.store.revisions(canary.ref)
        rollbacks = self.store.records(canary.ref)
        if not self._is_between_releases(canary):
            self._closed_by_promotion.pop(canary.ref, None)

        with_weights = tuple(record for record in records if any(copy.is_weights for copy in record.closed_rules))
        if limit.find(Cause.ROLLBACK) or any(rollback.is_active for rollback in rollbacks):
            return RuleWork(canary, outdated=with_weights)  # the rollback writes the routes itself

        workload = self.store.workload(canary)
        may_reach_canary = limit_plan.may_reach_canary(canary, limit, workload)
        restorable = find_restorable(canary, workload, rollbacks) if may_reach_canary else ()
        if limit_plan.holds_weight(limit) and limit_plan.list_deployed_full_weights(canary):
            restorable = ()  # one write gives back the opt-in rules and that weight
        if self.dry_run or not (limit.restrictions or any(record.closed_rules for record in records)):
            return RuleWork(canary, restorable=restorable)

        own_record = self.snapshots.template_record(canary)
        # Until Flagger notices a pod template, the record of the previous one stores the closed rules.
        record = own_record or (newest(records) if canary.webhook_types else find_current(records, canary))
        is_promoted = limit.find(Cause.PROMOTED) is not None and not canary.has_controller
        routes = self._find_routes(canary, record, is_promoted=is_promoted)
        if own_record is None and canary.has_controller and not canary.is_held:
            routes = self._drop_weights_of_team(canary, routes)

        facts = RuleFacts(
            now=self.clock.now(),
            canary=canary,
            limit=limit,
            weight=self.snapshots.weight(canary),
            routes=routes,
            zero_patches={status.ref: status.zero for status in self.snapshots.route_statuses(canary) if status.zero},
            stored=record.closed_rules if record is not None and can_store else None,
            rollbacks=rollbacks,
            may_reach_canary=may_reach_canary,
            is_taken_over=is_promoted or self.is_taken_over(canary),
            is_closed_for_weight=self._exceeds_by_backend(canary, limit, record),
        )

        reopened = limit_plan.find_reopened(canary, limit, workload, records)
        if reopened is not None and limit_plan.holds_weight(limit) and self._has_full_weight(canary, reopened):
            reopened = None
        outdated = tuple(other for other in with_weights if other is not record)
        return RuleWork(
            canary, record, plan=plan_rules(facts), reopened=reopened, restorable=restorable, outdated=outdated
        )

    def _exceeds_by_backend(self, canary: Canary, limit: TrafficLimit, record: CanaryRevision | None) -> bool:
        """Whether the weight is 100% because the rules name only the canary, and the limit is lower.

        Pullback adds no backend, so the only lower weight is 0%. Stable needs the pods for that.
        """
        if limit.permits(FULL_PERCENT) or canary.has_controller:
            return False
        is_divided = any(any(find_splits(route, canary.backends)) for route in self.store.routes(canary))
        has_weight = any(path.weighted for status in self.snapshots.route_statuses(canary) for path in status.paths)
        stable = self.store.reachable_stable(canary)
        history = record.weights if record is not None else ()
        return has_weight and not is_divided and capacity.can_lower(stable, history, weight=FULL_PERCENT, lowered=0.0)

    def _find_owed(self, canary: Canary, record: CanaryRevision) -> frozenset[str]:
        """The rules that get a weight of 100% back from this record."""
        is_owed = limit_plan.owes_weights(canary, record, self.store.revision_rollbacks(canary))
        return self.snapshots.find_rules_for_all(canary) if is_owed else frozenset()

    def _has_full_weight(self, canary: Canary, record: CanaryRevision) -> bool:
        restore = functools.partial(self.snapshots.plan_restorations, canary, record.closed_rules)
        return restore(self._find_owed(canary, record)) != restore()

    def _find_routes(self, canary: Canary, record: CanaryRevision | None, *, is_promoted: bool) -> list[Route]:
        """The routes to limit. Before Pullback removes the pods, it also closes the routes of namespaces without
        consent, but only once.

        A route with sessions does not name the canary while it is closed. Its stored weights still belong to it.
        """
        is_last_chance = is_promoted and not all(status.at_zero for status in self.snapshots.route_statuses(canary))
        reaching = self.store.routes(canary) if is_last_chance else self.store.own_routes(canary)
        lowered = self.store.replaced_routes(
            copy for copy in (record.closed_rules if record else ()) if copy.is_weights
        )
        closed = self._closed_by_promotion.get(canary.ref, ())
        routes = {route.ref: route for route in (*reaching, *lowered)}.values()
        return [route for route in routes if route.ref not in closed or MANAGERS.keys().isdisjoint(route.writers[:1])]

    def _is_between_releases(self, canary: Canary) -> bool:
        """Whether the canary is in the time from a promotion by its controller until the next revision has a ready
        pod."""
        workload = self.store.workload(canary)
        is_promoted = canary.phase in {CanaryPhase.FINALISING, CanaryPhase.SUCCEEDED}
        lacks_pods = workload is not None and not workload.can_serve and not canary.is_held
        return canary.has_controller and (is_promoted or lacks_pods)

    def _drop_weights_of_team(self, canary: Canary, routes: Iterable[Route]) -> list[Route]:
        """Leaves out the team's own routes that give the canary a weight. Only the record of the new revision can give
        such weights back, so these routes wait for that record."""
        statuses = self.snapshots.route_statuses(canary)
        weighted = {status.ref for status in statuses if any(path.weighted and path.fraction for path in status.paths)}
        return [route for route in routes if route.controller_owner or route.ref not in weighted]

    def _plan_again(self, ref: CanaryRef, *, can_store: bool = True) -> RuleWork:
        if (canary := self.store.canary(ref)) is None:
            raise errors.Conflict(f"the canary {ref} has just been removed")
        return self.plan(canary, self.find_limit(canary), can_store=can_store)

    async def lower(self, work: RuleWork, weight: float) -> None:
        """Lowers the rules to the limit ``weight``. Rules that need no copy do not wait for the record."""
        ref = work.canary.ref
        ready = work.find_ready(work.plan.lowering)
        forgets = any(copy not in work.plan.copies for copy in work.stored)
        if len(ready) == len(work.plan.lowering) and not (ready and work.record and (forgets or work.record.finish)):
            await self._write(work.canary, ready, weight)
            return

        await self._write(
            work.canary, [patch for patch in ready if not patch.originals and work.canary.has_controller], weight
        )
        try:
            work = await self._prepare(work)
        except errors.Rejected:
            # It is better to lose the owner's weights than to leave a harmful canary its traffic.
            await self._write(work.canary, self._plan_again(ref, can_store=False).plan.lowering, weight)
            raise
        await self._write(work.canary, work.plan.lowering, weight)

    async def _prepare(self, work: RuleWork) -> RuleWork:
        """Stores the copies, and returns the work that they cover. Raises Rejected if the record does not keep them."""
        with ranked(Rank.TRAFFIC):
            await self._store_copies(work)
        latest = self._plan_again(work.canary.ref)
        if len(latest.find_ready(latest.plan.lowering)) == len(latest.plan.lowering):
            return latest
        if latest.stored == work.stored:
            # An outdated definition drops the field, and a record has a limited size.
            raise errors.Rejected(f"the CanaryRevision of {work.canary.ref} cannot store its rules, so some stay open")
        raise errors.Conflict(f"the routes of {work.canary.ref} have changed")

    async def _write(self, canary: Canary, patches: Iterable[RoutePatch], weight: float) -> None:
        """Writes all patches at the same time, so that a route that refuses its write does not keep the others open."""
        await write_all(*(self._write_route(canary, patch, weight) for patch in patches))

    async def _write_route(self, canary: Canary, patch: RoutePatch, weight: float) -> None:
        await self.writer.set_weight(canary, [patch], weight, Rank.TRAFFIC)
        if self._is_between_releases(canary):
            self._closed_by_promotion.setdefault(canary.ref, set()).add(patch.route)
            for removed in [ref for ref in self._closed_by_promotion if self.store.canary(ref) is None]:
                del self._closed_by_promotion[removed]

    async def _store_copies(self, work: RuleWork) -> None:
        def change(latest: CanaryRevision) -> CanaryRevision:
            if latest.closed_rules != work.stored:
                raise errors.Conflict(f"the rules in CanaryRevision {latest.name} have changed")
            finish = latest.finish
            if finish is not None and work.plan.lowering:
                # The canary keeps its pods until the proxies have applied this write.
                finish = dataclasses.replace(finish, at=self.clock.now())
            return dataclasses.replace(latest, closed_rules=work.plan.copies, finish=finish)

        if work.record is not None:
            await self.revisions.update(work.canary.ref, work.record.name, change)

    async def forget(self, work: RuleWork) -> None:
        def change(latest: CanaryRevision) -> CanaryRevision:
            closed = tuple(copy for copy in latest.closed_rules if not copy.is_weights)
            return dataclasses.replace(latest, closed_rules=closed)

        for record in work.outdated:
            await self.revisions.update(work.canary.ref, record.name, change)

    async def give_back(self, ref: CanaryRef) -> None:
        """Takes one step toward giving the rules back to their owner. The change that the step causes starts the next
        pass, with a new live read."""
        work = self._plan_again(ref)
        canary = work.canary
        if work.restorable:
            await self._restore(canary, work.restorable[0])
        elif work.reopened is not None:
            owed = self._find_owed(canary, work.reopened)
            patches = self.snapshots.plan_restorations(canary, work.reopened.closed_rules, owed)
            await self.writer.restore(patches, canary.backends)
            now = self.clock.now()
            await self.revisions.update(ref, work.reopened.name, lambda latest: limit_plan.record_opening(latest, now))
        elif work.plan.copies != work.stored:
            await self._store_copies(work)
        else:
            await self.writer.restore(work.plan.raising, canary.backends)

    async def _restore(self, canary: Canary, rollback: Rollback) -> None:
        """Restores the rules that a rollback has changed, and notes that in its record.

        Skips routes that a controller has created, because the controller writes them for each revision.
        """
        managed = {route.ref for route in self.store.replaced_routes(rollback.originals) if route.controller_owner}
        originals = [original for original in rollback.originals if original.route not in managed]
        patches = self.snapshots.plan_restorations(canary, originals, limit_plan.list_deployed_full_weights(canary))
        await self.writer.restore(patches, canary.backends)

        names = ", ".join(str(patch.route) for patch in patches)
        text = (
            f"revision {canary.revision} has pods; {f'restored: {names}' if names else 'nothing was left to restore'}"
        )
        condition = Condition(ConditionType.ROUTES_RESTORED, Reason.NEW_REVISION_BEGAN, text, self.clock.now())

        def change(latest: Rollback) -> StatusPatch:
            if not latest.needs_route_restore:
                return StatusPatch()
            return StatusPatch(conditions=(*latest.conditions, condition))

        await self.rollbacks.update(rollback.canary, rollback.name, change)


async def write_all(*writes: Awaitable[None]) -> None:
    """Runs the writes at the same time, and raises the first error afterward. No write waits for another, or ends with
    the error of another."""
    for result in await asyncio.gather(*writes, return_exceptions=True):
        if isinstance(result, BaseException):
            raise result
