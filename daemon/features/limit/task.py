"""Enforces the traffic limit. Each pass compares the limit with the routes and the controller, and writes the rest."""

import asyncio
import dataclasses
from collections.abc import Awaitable, Callable, Mapping

from daemon import errors, protocols
from daemon.concurrency.ranks import Rank, ranked
from daemon.core.cluster.policy import revisions
from daemon.core.cluster.record_updater import RevisionUpdater
from daemon.core.cluster.route_writer import RouteWriter
from daemon.core.cluster.store import Store
from daemon.core.leader.election import Leadership
from daemon.core.rollback.live_reader import LiveReader
from daemon.core.rollback.policy.rollback_records import merge_originals
from daemon.core.rollback.reconcile_state import ReconcileStates
from daemon.core.rollback.snapshot import SnapshotBuilder
from daemon.features.detection.request_monitor import RequestMonitor
from daemon.features.history.policy import timeline
from daemon.features.history.revision_recorder import CURRENT_REVISION, RevisionRecorder
from daemon.features.limit.policy import limit_plan
from daemon.features.limit.policy.holds import HoldFacts, NextHold, derive_hold
from daemon.features.limit.policy.limit_plan import LimitPlan
from daemon.model.canary import Canary, CanaryRef
from daemon.model.gate import ENFORCED_STAGE
from daemon.model.limit import PROMOTED_WHILE_HELD, Cause, TrafficLimit
from daemon.model.revision import CanaryRevision, EntryKind, TimelineEntry
from daemon.model.rollback import Trigger
from daemon.model.rollout_steps import Enforcement
from daemon.model.route import RoutePatch
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.routing import routes

_CONFLICT_SECONDS = 0.2
_REWRITE_SECONDS = 0.5
"""Between two corrections, in case another client undoes each at once."""
_HOLD_SECONDS = 5.0
"""Between two passes during a hold, which needs renewals and can end by time."""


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
    clock: protocols.Clock
    observer: protocols.Observer
    dry_run: bool = False
    name: str = "hold"

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self.store.canary(ref)
        if canary is None or canary.is_by_replicas or canary.deleting:
            return False
        if canary.hold is None and self.snapshots.active_rollback(canary, self.states.get(ref)):
            return False
        plan = self._plan(canary)
        has_rules = self._plan_closing(canary, plan.limit) or self._find_reopened(canary, plan.limit)
        return plan.has_writes or canary.is_held or bool(has_rules)

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        canary = self.store.canary(ref)
        if canary is None or not self.concerns(ref):
            return None
        plan = self._plan(canary)
        if plan.needs_live_read or self._find_reopened(canary, plan.limit):
            await self.live.read(ref)
        if (canary := self.store.canary(ref)) is None:
            return None
        leadership.check()
        try:
            await self._apply(canary, self._plan(canary))
        except errors.Conflict:
            await self.live.read(ref)
            return _CONFLICT_SECONDS
        return _HOLD_SECONDS

    # -- the plan

    def _plan(self, canary: Canary) -> LimitPlan:
        hold = self._plan_hold(canary)
        held = canary if hold.hold == canary.hold else dataclasses.replace(canary, hold=hold.hold)
        limit = self.snapshots.limit(held, self.states.get(canary.ref))
        return limit_plan.plan_limit(canary, hold, limit, self.snapshots.weight(canary), self.clock.now())

    def _plan_hold(self, canary: Canary) -> NextHold:
        monitor = self.monitor if self.monitor is not None and self.monitor.acts_on(canary) else None
        if not canary.is_under_analysis or (monitor is None and canary.hold is None):
            return NextHold(None)
        rollbacks = [one for one in self.store.records(canary.ref) if one.revision == canary.revision]
        if active := [one for one in rollbacks if one.is_active]:
            return NextHold(None if any(one.timeline.zeroed_at for one in active) else canary.current_hold)
        verdict = monitor.verdict(canary) if monitor is not None else CanaryVerdict(VerdictState.UNKNOWN)
        if verdict is None:
            return NextHold(canary.current_hold)
        is_released = any(one.released_by for one in rollbacks if one.trigger is Trigger.DETECTION)
        record = self._find_record(canary)
        facts = HoldFacts(
            now=self.clock.now(),
            canary=canary,
            verdict=verdict,
            weight=self.snapshots.weight(canary) or 0.0,
            stable=self.store.reachable_stable(canary),
            is_overruled=is_released or revisions.is_under_way(canary, self.store.workload(canary)),
            is_taken_over=self._is_taken_over(canary),
            weights=record.weights if record is not None else (),
            steps=self.snapshots.weight_steps(canary),
        )
        return derive_hold(facts)

    def _find_record(self, canary: Canary) -> CanaryRevision | None:
        return revisions.find_current(self.store.revisions(canary.ref), canary)

    def _is_taken_over(self, canary: Canary) -> bool:
        workload, stable = self.store.workload(canary), self.store.stable_workload(canary)
        record = self._find_record(canary)
        if canary.has_controller or workload is None or stable is None or record is None:
            return False
        return revisions.has_taken_over(canary, workload, stable, record)

    def _may_write_rules(self, canary: Canary) -> bool:
        return not self.dry_run and not any(one.is_active for one in self.store.records(canary.ref))

    def _plan_closing(self, canary: Canary, limit: TrafficLimit) -> list[RoutePatch]:
        """Skips the routes that a controller has created, because it opens them only with a weight."""
        is_due = limit.closes_opt_in and not limit.find(Cause.ROLLBACK) and not self.snapshots.weight(canary)
        if not (is_due and self._may_write_rules(canary) and self.snapshots.template_record(canary)):
            return []
        own = {route.ref for route in self.store.own_routes(canary) if not route.controller_owner}
        return [one.zero for one in self.snapshots.route_statuses(canary) if one.zero is not None and one.ref in own]

    def _find_reopened(self, canary: Canary, limit: TrafficLimit) -> CanaryRevision | None:
        record = limit_plan.find_reopened(canary, limit, self.store.workload(canary), self.store.revisions(canary.ref))
        return record if self._may_write_rules(canary) else None

    # -- the writes

    async def _apply(self, canary: Canary, plan: LimitPlan) -> None:
        reopened = self._find_reopened(canary, plan.limit)
        await self._report_breach(canary)
        if canary.has_controller:
            await _both(self._lower(canary, plan), self._store_limit(canary, plan))
        else:
            await self._store_limit(canary, plan)  # it has the weight to give back
            await self._lower(canary, plan)
        await self._close_rules(canary, plan.limit)
        if reopened is not None:
            await self._open_rules(canary, reopened)
        if plan.enforcement.lower_to is not None or plan.enforcement.is_paused:
            await asyncio.sleep(_REWRITE_SECONDS)

    async def _store_limit(self, canary: Canary, plan: LimitPlan) -> None:
        """Only a write that can permit something needs a precondition (invariant 17)."""
        only_restricts = plan.enforcement.lower_to == 0 and None not in plan.annotations.values()
        latest = canary
        with ranked(Rank.PROGRESS if plan.needs_live_read else Rank.TRAFFIC):
            if plan.annotations:
                expected = dataclasses.replace(canary, resource_version="") if only_restricts else canary
                latest = await self.store.put_answer(self.annotate(expected, plan.annotations))
                self._record_hold(canary, latest)
            if plan.enforcement.changes_controller and (latest.run, latest.progress) == (canary.run, canary.progress):
                await self.store.put_answer(self.restrain(latest, plan.enforcement))

    async def _lower(self, canary: Canary, plan: LimitPlan) -> None:
        weight, before = plan.enforcement.lower_to, self.snapshots.weight(canary)
        if weight is None or self.dry_run:
            return
        above = {one.ref for one in self.snapshots.route_statuses(canary) if one.weight > weight}
        found = (route for route in self.store.own_routes(canary) if route.ref in above)
        patches = [patch for route in found if (patch := routes.plan_weight(route, canary.backends, weight))]
        await self.writer.set_weight(canary, patches, weight, Rank.TRAFFIC)
        if patches:
            strictest = next(one for one in plan.limit.restrictions if one.max_weight in {None, weight})
            key = ENFORCED_STAGE if strictest.cause is Cause.STAGE else f"set back to {weight:g}"
            subject = "the canary is " if strictest.cause in {Cause.PERSON, Cause.ALERT} else ""
            text = f"{before or 0:g}% was set back to {weight:g}%: {subject}{strictest.detail}"
            self._record(canary, EntryKind.ACTION, key, text)

    async def _close_rules(self, canary: Canary, limit: TrafficLimit) -> None:
        """The record is first, so that the rules open again after a crash."""
        patches, record = self._plan_closing(canary, limit), self.snapshots.template_record(canary)
        if not patches or record is None:
            return

        def change(latest: CanaryRevision) -> CanaryRevision:
            originals = merge_originals(latest.closed_rules, *(one.originals for one in patches))
            return dataclasses.replace(latest, closed_rules=originals)

        with ranked(Rank.TRAFFIC):
            record = await self.records.update(canary.ref, record.name, change)
        if not record.closed_rules:
            raise errors.Rejected(f"CanaryRevision {record.name} cannot store the opt-in rules, so they stay open")
        await self.writer.close(patches, canary.backends)

    async def _open_rules(self, canary: Canary, record: CanaryRevision) -> None:
        await self.writer.restore(self.snapshots.plan_restorations(canary, record.closed_rules), canary.backends)
        await self.records.update(canary.ref, record.name, lambda one: limit_plan.record_opening(one, self.clock.now()))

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


async def _both(first: Awaitable[None], second: Awaitable[None]) -> None:
    """Neither write waits for the other, or ends with its error."""
    for result in await asyncio.gather(first, second, return_exceptions=True):
        if isinstance(result, BaseException):
            raise result
