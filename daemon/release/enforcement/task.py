"""Enforces the traffic limit. Each pass compares the limit with the routes and the controller, and writes the rest."""

import asyncio
import contextlib
import dataclasses
import functools
from collections.abc import Awaitable, Callable, Mapping

from daemon.cluster.leader.election import Leadership
from daemon.cluster.policy import revisions
from daemon.cluster.record_updater import RecordUpdater, RevisionUpdater
from daemon.cluster.route_writer import RouteWriter
from daemon.cluster.store import Store
from daemon.detection.request_monitor import RequestMonitor
from daemon.model import protocols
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
from daemon.rollback.live_reader import LiveReader
from daemon.rollback.reconcile_state import ReconcileStates
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.traffic.routing import owner_weights
from daemon.util import errors, system
from daemon.util.concurrency.ranks import Rank, ranked

_CONFLICT_SECONDS = 0.2
_REWRITE_SECONDS = 0.5
"""Between two corrections, in case another client undoes each at once."""
_HOLD_SECONDS = 5.0
"""Between two passes during a hold, which needs renewals and can end by time."""
_CATCH_UP_SECONDS = 1.0
"""The longest time that a weight above the limit stays while the task finds out which revision it belongs to."""
_RECORD_POLL_SECONDS = 0.05


@dataclasses.dataclass(frozen=True, kw_only=True)
class LimitTask:
    """Implements ``LeaderTask``. Without ``monitor``, no hold begins."""

    store: Store
    states: ReconcileStates
    live: LiveReader
    snapshots: SnapshotBuilder
    monitor: RequestMonitor | None
    annotate: Callable[[Canary, Mapping[str, str | None]], Awaitable[Canary]]
    restrain: Callable[[Canary, Enforcement], Awaitable[Canary]]
    writer: RouteWriter
    records: RevisionUpdater
    revision_recorder: RevisionRecorder
    clock: system.Clock
    observer: protocols.Observer
    dry_run: bool = False
    name: str = "hold"

    @functools.cached_property
    def _rules(self) -> RuleWriter:
        return RuleWriter(
            store=self.store,
            snapshots=self.snapshots,
            writer=self.writer,
            revisions=self.records,
            rollbacks=RecordUpdater(store=self.store, rollback_client=self.live.rollbacks),
            clock=self.clock,
            find_limit=lambda canary: self._plan(canary).limit,
            is_taken_over=self._is_taken_over,
            dry_run=self.dry_run,
        )

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self.store.canary(ref)
        if canary is None or canary.is_by_replicas or canary.deleting:
            return False
        has_leftovers = canary.hold is not None or limit_plan.has_outlived_attempt(canary)
        if not has_leftovers and self.snapshots.active_rollback(canary, self.states.get(ref)):
            return bool(revisions.find_owner_weights(self.store.revisions(ref), canary))
        plan = self._plan(canary)
        # A hold, and a pause on the way to a check of a Rollout, also end by time.
        is_waiting = canary.is_held or (canary.progress is not None and canary.current_held_at is not None)
        return plan.has_writes or is_waiting or self._rules.plan(canary, plan.limit).has_writes

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        canary = self.store.canary(ref)
        if canary is None or not self.concerns(ref):
            return None
        plan = self._plan(canary)
        rules = self._rules.plan(canary, plan.limit)
        is_read = plan.needs_live_read or (rules.permits and not rules.plan.lowering)
        if is_read:
            await self.live.read(ref)
        is_correction = not plan.annotations  # the limit is stored already, so the owner has written since
        if rules.plan.lowering and self._has_deployed_weights(canary) and (is_correction or rules.record is None):
            await self._catch_up(ref)
        if (canary := self.store.canary(ref)) is None:
            return None
        leadership.check()
        try:
            await self._apply(canary, self._plan(canary), is_read=is_read)
        except errors.Conflict:
            await self.live.read(ref)
            return _CONFLICT_SECONDS
        return _HOLD_SECONDS

    def _has_deployed_weights(self, canary: Canary) -> bool:
        """Whether people or a pipeline set the weights. Nobody sets such a weight again if Pullback loses it."""
        return canary.is_by_pipeline and self.store.workload(canary) is not None

    async def _catch_up(self, ref: CanaryRef) -> None:
        """One deployment can write the next revision and its weight, and the watch of the routes can be first.

        The limit of the previous revision must not take that weight, and only the new record can give it back.
        """
        with contextlib.suppress(errors.ExternalError, TimeoutError):
            async with asyncio.timeout(_CATCH_UP_SECONDS):
                await self.live.read(ref)
                while (canary := self.store.canary(ref)) is not None:
                    if self.snapshots.template_record(canary) is not None:
                        return
                    await asyncio.sleep(_RECORD_POLL_SECONDS)

    # -- the plan

    def _plan(self, canary: Canary) -> LimitPlan:
        hold = self._plan_hold(canary)
        limit = self.snapshots.limit(hold.apply_to(canary), self.states.get(canary.ref))
        return limit_plan.plan_limit(canary, hold, limit, self.snapshots.weight(canary), self.clock.now())

    def _plan_hold(self, canary: Canary) -> NextHold:
        monitor = self.monitor if self.monitor is not None and self.monitor.acts_on(canary) else None
        if not canary.is_under_analysis or (monitor is None and canary.hold is None):
            return NextHold(None)
        rollbacks = self.store.revision_rollbacks(canary)
        if active := [one for one in rollbacks if one.is_active]:
            return NextHold(None if any(one.timeline.zeroed_at for one in active) else canary.current_hold)
        verdict = monitor.verdict(canary) if monitor is not None else CanaryVerdict(VerdictState.UNKNOWN)
        if verdict is None:
            return NextHold(canary.current_hold)
        lowered = revisions.find_owner_weights(self.store.revisions(canary.ref), canary)
        record = self._find_record(canary)
        facts = HoldFacts(
            now=self.clock.now(),
            canary=canary,
            verdict=verdict,
            weight=self.snapshots.weight(canary) or 0.0,
            stable=self.store.reachable_stable(canary),
            is_overruled=self.snapshots.is_overruled(canary),
            is_taken_over=self._is_taken_over(canary),
            weights=record.weights if record is not None else (),
            steps=self.snapshots.weight_steps(canary),
            owner_weight=max(map(owner_weights.read_percent, lowered), default=0.0),
            workload=self.store.workload(canary),
        )
        return find_next_hold(facts)

    def _find_record(self, canary: Canary) -> CanaryRevision | None:
        return revisions.find_current(self.store.revisions(canary.ref), canary)

    def _is_taken_over(self, canary: Canary) -> bool:
        workload, stable = self.store.workload(canary), self.store.stable_workload(canary)
        record = self._find_record(canary)
        if canary.has_controller or workload is None or stable is None or record is None:
            return False
        return revisions.has_taken_over(canary, workload, stable, record)

    # -- the writes

    async def _apply(self, canary: Canary, plan: LimitPlan, *, is_read: bool) -> None:
        """``is_read``: the plan follows from a live read, so it may give traffic back."""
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
        """Only a write that can permit something needs a precondition (invariant 17)."""
        only_restricts = plan.enforcement.lower_to == 0 and None not in plan.annotations.values()
        latest = canary
        with ranked(Rank.PROGRESS if plan.needs_live_read else Rank.TRAFFIC):
            if plan.annotations:
                expected = dataclasses.replace(canary, resource_version="") if only_restricts else canary
                try:
                    latest = await self.store.put_answer(self.annotate(expected, plan.annotations))
                except (errors.Rejected, errors.RateLimited):
                    # A Rollout asks no gate, so it must stop also without the annotation.
                    if plan.enforcement.changes_controller and plan.limit.blocker is not None:
                        await self.store.put_answer(self.restrain(canary, plan.enforcement))
                    raise
                self._record_hold(canary, latest)
            if plan.enforcement.changes_controller and (latest.run, latest.progress) == (canary.run, canary.progress):
                await self.store.put_answer(self.restrain(latest, plan.enforcement))

    async def _lower(self, rules: RuleWork, limit: TrafficLimit) -> None:
        canary, weight = rules.canary, limit.weight or 0.0
        before = self.snapshots.weight(canary) or 0.0
        await self._rules.lower(rules, weight)
        if rules.plan.lowering and not limit.permits(before) and limit.find(Cause.PROMOTED) is None:
            strictest = next(one for one in limit.restrictions if one.max_weight in {None, weight})
            key = ENFORCED_STAGE if strictest.cause is Cause.STAGE else f"set back to {weight:g}"
            subject = "the canary is " if strictest.cause.traits.is_pause else ""
            text = f"{before:g}% was set back to {weight:g}%: {subject}{strictest.detail}"
            self._record(canary, EntryKind.ACTION, key, text)

    async def _report_breach(self, canary: Canary) -> None:
        """Before the annotations that show it are removed. The entry of the timeline pages a person."""
        stored, record = self.snapshots.limit(canary), self.snapshots.template_record(canary)
        text = limit_plan.describe_breach(canary, stored, is_taken_over=self._is_taken_over(canary))
        if text and record is not None:
            entry = TimelineEntry(self.clock.now(), EntryKind.ACTION, PROMOTED_WHILE_HELD, text)
            await self.records.update(canary.ref, record.name, lambda one: timeline.add_entry(one, entry))

    def _record_hold(self, before: Canary, after: Canary) -> None:
        old, new = (one.current_hold if one.is_held else None for one in (before, after))
        if new is not None and (old is None or old.evidence != new.evidence):
            key = "strike" if new.cause is Cause.STRIKE else "hold"
            self._record(after, EntryKind.CHECK, key, f"a {key} begins: {new.evidence}")
        elif old is not None and new is None:
            self._record(after, EntryKind.CHECK, "end of hold", "the hold ends")

    def _record(self, canary: Canary, kind: EntryKind, key: str, text: str) -> None:
        self.observer.hold_changed(canary.ref, text)
        entries = timeline.PendingEntries(entries=(TimelineEntry(self.clock.now(), kind, key, text),))
        self.revision_recorder.add_entries(canary.ref, CURRENT_REVISION, entries)


async def _in_turn(first: Callable[[], Awaitable[None]], second: Callable[[], Awaitable[None]]) -> None:
    """The second write follows also if the API server refuses the first."""
    try:
        await first()
    except (errors.Rejected, errors.RateLimited):
        await second()
        raise
    await second()
