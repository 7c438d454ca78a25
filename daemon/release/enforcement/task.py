"""Enforces the traffic limit. Each pass compares the limit with the routes and the controller, and writes the rest."""

import asyncio
import contextlib
import dataclasses
from collections.abc import Awaitable, Callable

from daemon.cluster.leader.election import Leadership
from daemon.cluster.policy import revisions
from daemon.cluster.route_writer import RouteWriter
from daemon.detection.request_monitor import RequestMonitor
from daemon.model import loans, protocols
from daemon.model.canary import Canary, CanaryRef
from daemon.model.cause import Cause
from daemon.model.gate import ENFORCED_STAGE
from daemon.model.limit import PROMOTED_WHILE_HELD, TrafficLimit
from daemon.model.revision import CanaryRevision, EntryKind, TimelineEntry
from daemon.model.rollout_steps import Enforcement
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.release.enforcement.policy import limit_plan
from daemon.release.enforcement.policy.holds import HoldFacts, NextHold, find_next_hold
from daemon.release.enforcement.policy.limit_plan import LimitPlan
from daemon.release.enforcement.rule_writer import RuleWork, RuleWriter, write_all
from daemon.release.history.policy import timeline
from daemon.release.history.revision_recorder import CURRENT_REVISION, RevisionRecorder
from daemon.rollback.context import Task, TaskContext
from daemon.traffic.routing import owner_weights
from daemon.util import errors
from daemon.util.concurrency.ranks import Rank, ranked

_CONFLICT_SECONDS = 0.2
_REWRITE_SECONDS = 0.5
"""The pause between two corrections, in case another client undoes each at once."""
_HOLD_SECONDS = 5.0
"""The pause between two passes during a hold, which needs renewals and can end by time."""
_CATCH_UP_SECONDS = 1.0
"""The longest time that a weight above the limit stays while the task finds out which revision it belongs to."""
_RECORD_POLL_SECONDS = 0.05


class LimitTask(Task):
    """The ``LeaderTask`` that keeps each canary within its traffic limit. Without ``monitor``, no hold begins."""

    name = "hold"

    def __init__(
        self,
        context: TaskContext,
        *,
        monitor: RequestMonitor | None,
        revision_recorder: RevisionRecorder,
        observer: protocols.Observer,
    ) -> None:
        super().__init__(context)
        self._monitor = monitor
        self._revision_recorder = revision_recorder
        self._observer = observer
        self._writer = RouteWriter(context.store, context.routes)
        self._rules = RuleWriter(
            store=context.store,
            snapshots=context.snapshots,
            writer=self._writer,
            revisions=context.revision_updater,
            rollbacks=context.rollback_updater,
            clock=context.clock,
            find_limit=lambda canary: self._plan(canary).limit,
            is_taken_over=self._is_taken_over,
            dry_run=context.dry_run,
        )

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._store.canary(ref)
        if canary is None or canary.is_by_replicas or canary.deleting:
            return False
        has_leftovers = canary.hold is not None or limit_plan.has_outlived_attempt(canary)
        has_leftovers |= not canary.borrowed.isdisjoint({loans.READY_DELAY, loans.STABLE_SERVICE})
        if not has_leftovers and self._snapshots.active_rollback(canary, self._states.get(ref)):
            return bool(revisions.find_owner_weights(self._store.revisions(ref), canary))
        plan = self._plan(canary)
        # A hold, and a pause on the way to a check of a Rollout, also end by time.
        is_waiting = canary.is_held or (canary.progress is not None and canary.current_held_at is not None)
        is_waiting |= loans.ROLLOUT_DEADLINE in canary.borrowed
        return plan.has_writes or is_waiting or self._rules.plan(canary, plan.limit).has_writes

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        canary = self._store.canary(ref)
        if canary is None or not self.concerns(ref):
            return None

        plan = self._plan(canary)
        if plan.enforcement.delays_first:
            leadership.check()
            await self._delay_pods(canary, plan.enforcement)

        rules = self._rules.plan(canary, plan.limit)
        is_read = plan.needs_live_read or (rules.permits and not rules.plan.lowering)
        if is_read:
            await self._live.read(ref)
        is_correction = not plan.annotations  # the limit is stored already, so the owner has written since
        if rules.plan.lowering and self._has_deployed_weights(canary) and (is_correction or rules.record is None):
            await self._catch_up(ref)

        if (canary := self._store.canary(ref)) is None:
            return None
        leadership.check()
        try:
            await self._apply(canary, self._plan(canary), is_read=is_read)
        except errors.Conflict:
            await self._live.read(ref)
            return _CONFLICT_SECONDS
        return _HOLD_SECONDS

    async def _delay_pods(self, canary: Canary, planned: Enforcement) -> None:
        """Delays the readiness of a Rollout's pods. This comes before all other work, because the pods of a frozen
        Rollout can be ready within a second.

        If the API server refuses the delay, a pause must still stop the Rollout.
        """
        delay = Enforcement(planned.held_at, ready_delay=planned.ready_delay, lifts_deadline=True)
        with ranked(Rank.TRAFFIC), contextlib.suppress(errors.Rejected):
            await self._store.put_answer(self._canaries.restrain(canary, delay))

    def _has_deployed_weights(self, canary: Canary) -> bool:
        """Whether people or a pipeline set the weights. Nobody sets such a weight again if Pullback loses it.

        A freeze also limits a route that has arrived just before its Deployment.
        """
        return canary.is_by_pipeline and (self._store.workload(canary) is not None or canary.is_frozen)

    async def _catch_up(self, ref: CanaryRef) -> None:
        """Waits briefly until the cache has the present revision and its record.

        One deployment can write the next revision and its weight, and the watch of the routes can be first. The limit
        of the previous revision must not take that weight, and only the new record can give it back.
        """
        with contextlib.suppress(errors.ExternalError, TimeoutError):
            async with asyncio.timeout(_CATCH_UP_SECONDS):
                await self._live.read(ref)
                while (canary := self._store.canary(ref)) is not None:
                    if self._snapshots.template_record(canary) is not None:
                        return
                    await asyncio.sleep(_RECORD_POLL_SECONDS)

    # -- the plan

    def _plan(self, canary: Canary) -> LimitPlan:
        hold = self._plan_hold(canary)
        limit = self._snapshots.limit(hold.apply_to(canary), self._states.get(canary.ref))
        return limit_plan.plan_limit(
            canary, hold, limit=limit, weight=self._snapshots.weight(canary), now=self._clock.now()
        )

    def _plan_hold(self, canary: Canary) -> NextHold:
        monitor = self._monitor if self._monitor is not None and self._monitor.acts_on(canary) else None
        if not canary.is_under_analysis or (monitor is None and canary.hold is None):
            return NextHold(None)

        rollbacks = self._store.revision_rollbacks(canary)
        if active := [one for one in rollbacks if one.is_active]:
            return NextHold(None if any(one.timeline.zeroed_at for one in active) else canary.current_hold)

        verdict = monitor.verdict(canary) if monitor is not None else CanaryVerdict(VerdictState.UNKNOWN)
        if verdict is None:
            return NextHold(canary.current_hold)

        lowered = revisions.find_owner_weights(self._store.revisions(canary.ref), canary)
        record = self._find_record(canary)
        facts = HoldFacts(
            now=self._clock.now(),
            canary=canary,
            verdict=verdict,
            weight=self._snapshots.weight(canary) or 0.0,
            stable=self._store.reachable_stable(canary),
            is_overruled=self._snapshots.is_overruled(canary),
            is_taken_over=self._is_taken_over(canary),
            weights=record.weights if record is not None else (),
            steps=self._snapshots.weight_steps(canary),
            owner_weight=max(map(owner_weights.read_percent, lowered), default=0.0),
            workload=self._store.workload(canary),
            services=self._store.services(canary.ref.namespace),
        )
        return find_next_hold(facts)

    def _find_record(self, canary: Canary) -> CanaryRevision | None:
        return revisions.find_current(self._store.revisions(canary.ref), canary)

    def _is_taken_over(self, canary: Canary) -> bool:
        workload = self._store.workload(canary)
        stable = self._store.stable_workload(canary)
        record = self._find_record(canary)
        if canary.has_controller or workload is None or stable is None or record is None:
            return False
        return revisions.has_taken_over(canary, workload, stable, record)

    # -- the writes

    async def _apply(self, canary: Canary, plan: LimitPlan, *, is_read: bool) -> None:
        """Makes the writes of the plan. ``is_read`` says that the plan follows from a live read, so it may give traffic
        back."""
        rules = self._rules.plan(canary, plan.limit)
        await self._report_breach(canary)
        if canary.has_controller:
            await write_all(self._lower(rules, plan.limit), self._store_limit(canary, plan))
        else:
            # The annotations are first, because they are on a route and have its version as their precondition.
            await _in_turn(lambda: self._store_limit(canary, plan), lambda: self._lower(rules, plan.limit))
        await self._rules.forget(rules)
        if is_read and not rules.plan.lowering:
            await self._rules.give_back(canary.ref)
        if plan.enforcement.lower_to is not None or plan.enforcement.is_paused or rules.plan.lowering:
            await asyncio.sleep(_REWRITE_SECONDS)

    async def _store_limit(self, canary: Canary, plan: LimitPlan) -> None:
        """Writes the annotations of the plan, and restrains the controller. Only a write that can permit something
        needs a precondition (invariant 17)."""
        only_restricts = plan.enforcement.lower_to == 0 and None not in plan.annotations.values()
        latest = canary
        with ranked(Rank.PROGRESS if plan.needs_live_read else Rank.TRAFFIC):
            if plan.annotations:
                expected = dataclasses.replace(canary, resource_version="") if only_restricts else canary
                try:
                    latest = await self._store.put_answer(self._canaries.annotate(expected, plan.annotations))
                except errors.Rejected, errors.RateLimited:
                    # A Rollout asks no gate, so it must stop also without the annotation.
                    if plan.enforcement.changes_controller and plan.limit.blocker is not None:
                        await self._store.put_answer(self._canaries.restrain(canary, plan.enforcement))
                    raise
                self._record_hold(canary, latest)
            rest = plan.enforcement.without_first_delay()  # ``_delay_pods`` has tried that
            if rest.changes_controller and (latest.run, latest.progress) == (canary.run, canary.progress):
                await self._store.put_answer(self._canaries.restrain(latest, rest))

    async def _lower(self, rules: RuleWork, limit: TrafficLimit) -> None:
        canary = rules.canary
        weight = limit.weight or 0.0
        before = self._snapshots.weight(canary) or 0.0
        await self._rules.lower(rules, weight)
        if rules.plan.lowering and not limit.permits(before) and limit.find(Cause.PROMOTED) is None:
            strictest = next(one for one in limit.restrictions if one.max_weight in {None, weight})
            key = ENFORCED_STAGE if strictest.cause is Cause.STAGE else f"set back to {weight:g}"
            subject = "the canary is " if strictest.cause.traits.is_pause else ""
            text = f"{before:g}% was set back to {weight:g}%: {subject}{strictest.detail}"
            self._record(canary, EntryKind.ACTION, key, text)

    async def _report_breach(self, canary: Canary) -> None:
        """Adds an entry to the timeline if the release was promoted although it was held. The entry pages a person.

        This must run before the annotations that show the breach are removed.
        """
        stored = self._snapshots.limit(canary)
        record = self._snapshots.template_record(canary)
        text = limit_plan.describe_breach(canary, stored, is_taken_over=self._is_taken_over(canary))
        if text and record is not None:
            entry = TimelineEntry(self._clock.now(), EntryKind.ACTION, PROMOTED_WHILE_HELD, text)
            await self._revision_updater.update(canary.ref, record.name, lambda one: timeline.add_entry(one, entry))

    def _record_hold(self, before: Canary, after: Canary) -> None:
        old, new = (one.current_hold if one.is_held else None for one in (before, after))
        if new is not None and (old is None or old.evidence != new.evidence):
            key = "strike" if new.cause is Cause.STRIKE else "hold"
            self._record(after, EntryKind.CHECK, key=key, text=f"a {key} begins: {new.evidence}", subject=new.evidence)
        elif old is not None and new is None:
            self._record(after, EntryKind.CHECK, "end of hold", "the hold ends")

    def _record(self, canary: Canary, kind: EntryKind, key: str, text: str, *, subject: str = "") -> None:
        self._observer.hold_changed(canary.ref, text)
        entry = TimelineEntry(at=self._clock.now(), kind=kind, key=key, text=text, subject=subject)
        entries = timeline.PendingEntries(entries=(entry,))
        self._revision_recorder.add_entries(canary.ref, CURRENT_REVISION, entries)


async def _in_turn(first: Callable[[], Awaitable[None]], second: Callable[[], Awaitable[None]]) -> None:
    """Makes two writes, one after the other. The second follows also if the API server refuses the first."""
    try:
        await first()
    except errors.Rejected, errors.RateLimited:
        await second()
        raise
    await second()
