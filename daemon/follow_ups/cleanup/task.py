"""Cleans up after a rollback: scales the canary down, and restores autoscalers and the progress deadline afterwards.

This is a leader task. ``policy`` decides each step. The original values are saved in the record before they change.
"""

import asyncio
import dataclasses
import datetime
from collections.abc import Awaitable, Callable, Iterable, Sequence
from typing import assert_never

from daemon.cluster.leader.election import Leadership
from daemon.cluster.policy import empty_routes, revisions
from daemon.follow_ups.cleanup import policy
from daemon.model import steps
from daemon.model.canary import Canary, CanaryPhase, CanaryRef, Workload
from daemon.model.field_owner import FieldOwner
from daemon.model.rollback import Rollback, StatusPatch
from daemon.model.rollback_status import FINISHED_CLEANUPS, Cleanup, CleanupState, FollowUpState, PausedAutoscaler
from daemon.model.route import Route, describe_needed_pods
from daemon.rollback.context import Task, TaskContext
from daemon.rollback.zero_proof import describe_paths_to_pods
from daemon.traffic.controllers import cleanup_steps, early_pass
from daemon.util import errors

_MAX_PROBLEM_CHARACTERS = 500
_MAX_STEPS = 12
"""The most steps of one cleanup in one call. No cleanup needs more."""
_OBSERVE_SECONDS = 1.0
"""The wait until the informer shows the result of a scale-down."""


class CleanupTask(Task):
    """The ``LeaderTask`` that cleans up after the newest rollback of a canary, and after older ones with values that
    are not restored yet."""

    name = "cleanup"

    def __init__(
        self,
        context: TaskContext,
        *,
        options: cleanup_steps.CleanupOptions,
        find_owners: Callable[[Canary, Iterable[Route]], Awaitable[list[tuple[Route, FieldOwner]]]],
    ) -> None:
        """``find_owners`` returns the GitOps objects that deploy the weights."""
        super().__init__(context)
        self._find_owners = find_owners
        self._options = options
        self._replicas_since: dict[CanaryRef, datetime.datetime] = {}
        """Since when the workload of a failed canary has replicas."""
        self._without_evidence_since: dict[str, float] = {}
        """Since when each rollback lacks its evidence, by the uid of its record, as time of the event loop."""
        self._without_paused_autoscalers: dict[CanaryRef, str] = {}
        """The revision at which an earlier call has found no paused autoscaler without a record.

        Each revision needs a new search, because a person can have applied a copy of a paused autoscaler since.
        """

    def _forget_if_deleted(self, ref: CanaryRef) -> None:
        """Forgets what the task remembers of a deleted canary. Both ``concerns`` and ``work`` do this, because the
        leader calls ``concerns`` after a change, or else ``work`` again."""
        if self._store.canary(ref) is None:
            self._replicas_since.pop(ref, None)
            self._without_paused_autoscalers.pop(ref, None)

    def concerns(self, ref: CanaryRef) -> bool:
        self._forget_if_deleted(ref)
        records = self._store.records(ref)
        if any(self._is_open(record) for record in self._find_records(ref)):
            return True
        return self._can_have_forgotten_autoscalers(ref, records) or self._plan_interval(ref) is not None

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        self._forget_if_deleted(ref)
        await self._restore_without_record(ref, leadership)
        waits: list[float | None] = []
        failure: errors.ExternalError | None = None
        for name in [record.name for record in self._find_records(ref) if self._is_open(record)]:
            try:
                waits.append(await self._clean_up(ref, name, leadership))
            except errors.Rejected as error:
                await self._record_rejection(ref, name, error)
                failure = failure or error
            except errors.ExternalError as error:
                failure = failure or error
        if (change := self._plan_interval(ref)) is not None:
            leadership.check()
            await self._change_field(ref, change)
        if failure is not None:
            raise failure
        return min((seconds for seconds in waits if seconds is not None), default=None)

    def _plan_interval(self, ref: CanaryRef) -> steps.Borrow | steps.GiveBack | None:
        if (canary := self._store.canary(ref)) is None:
            return None
        active = (record for record in self._store.records(ref) if record.is_active and self._is_open(record))
        is_due = any(early_pass.is_pass_due(self._build_input(record), canary) for record in active)
        return early_pass.plan_interval(canary, is_due=is_due)

    # -- values whose record was deleted

    def _can_have_forgotten_autoscalers(self, ref: CanaryRef, records: Sequence[Rollback]) -> bool:
        canary = self._store.canary(ref)
        if canary is None or canary.has_controller:
            return False
        if any(one.finish is not None and one.revision == canary.revision for one in self._store.revisions(ref)):
            # The end of a release pauses them until the next revision.
            self._without_paused_autoscalers.pop(ref, None)
            return False
        is_searched = self._without_paused_autoscalers.get(ref) == canary.revision
        return not (is_searched or any(map(policy.has_paused_autoscalers, records)))

    async def _restore_without_record(self, ref: CanaryRef, leadership: Leadership) -> None:
        canary = self._store.canary(ref)
        records = self._store.records(ref)
        if any(map(policy.has_paused_autoscalers, records)):
            self._without_paused_autoscalers.pop(ref, None)
        workload = self._find_workload(canary)
        if canary is not None and workload is not None and self._can_have_forgotten_autoscalers(ref, records):
            for autoscaler in await self._workloads.list_paused_autoscalers(workload):
                leadership.check()
                await self._workloads.restore_autoscaler(ref, autoscaler)
            self._without_paused_autoscalers[ref] = canary.revision

    # -- one record

    def _find_records(self, ref: CanaryRef) -> list[Rollback]:
        records = self._store.records(ref)
        return [one for one in records[:-1] if one.cleanup and one.cleanup.needs_restore] + list(records[-1:])

    def _find_workload(self, canary: Canary | None) -> Workload | None:
        return self._store.workload(canary) if canary else None

    def _is_open(self, record: Rollback) -> bool:
        canary = self._store.canary(record.canary)
        cleanup = record.cleanup
        if record.dry_run or not record.is_accepted:
            return False
        if cleanup is None:
            return not record.is_finished or (canary is not None and canary.phase is CanaryPhase.FAILED)
        if cleanup.needs_restore or cleanup.state not in FINISHED_CLEANUPS:
            return True
        workload = self._find_workload(canary)
        if workload is None:
            return False
        if cleanup.state is CleanupState.KEPT and workload.replicas:
            return any(one.state is FollowUpState.SUSPENDED for one in record.follow_ups)
        # A finished cleanup continues if another client scales the workload up, or if a release needs the pods again.
        return cleanup.state is CleanupState.DONE if workload.replicas else bool(cleanup.scaled_from)

    async def _clean_up(self, ref: CanaryRef, name: str, leadership: Leadership) -> float | None:
        for _ in range(_MAX_STEPS):
            record = self._store.record(ref, name)
            if record is not None and policy.needs_live_read(self._plan_from_cache(record)):
                await self._live.read(ref)
                record = self._store.record(ref, name)
            if record is None:
                return None
            step = await self._plan(record)
            if isinstance(step, steps.Wait):
                return step.seconds
            leadership.check()
            await self._execute(record, step, leadership)
            if isinstance(step, steps.ScaleCanaryToZero | steps.RestoreReplicas):
                break
        return _OBSERVE_SECONDS

    def _plan_from_cache(self, record: Rollback) -> cleanup_steps.CleanupStep:
        return policy.plan_cleanup(self._build_input(record))

    async def _plan(self, record: Rollback) -> cleanup_steps.CleanupStep:
        """Plans the next step. It lists the autoscalers only directly before a scale-down."""
        state = self._build_input(record)
        step = policy.plan_cleanup(state)
        if not isinstance(step, steps.ScaleCanaryToZero) or state.canary is None or state.canary.has_controller:
            return step
        if not state.shared_paths and (reason := await self._describe_returning_weight(state.canary)):
            return policy.plan_cleanup(dataclasses.replace(self._build_input(record), needed_pods=reason))
        autoscalers = await self._workloads.list_autoscalers(step.workload)
        return policy.plan_cleanup(dataclasses.replace(self._build_input(record), scalers=autoscalers))

    async def _describe_returning_weight(self, canary: Canary) -> str:
        """Why the pods must stay: a GitOps object can set the weight again. Empty if none can.

        Until Pullback has corrected a weight from Git, its requests need pods (invariant 9).
        """
        if canary.stage_driven:
            return ""
        for _, owner in await self._find_owners(canary, self._store.own_routes(canary)):
            if owner.may_undo:
                return (
                    f"{owner.describe('the weight 0')}, and those requests need pods; together with the weight 0, "
                    f"commit spec.replicas: 0 for Deployment {canary.workload}"
                )
        return ""

    def _build_input(self, record: Rollback) -> cleanup_steps.CleanupInput:
        ref = record.canary
        now = self._clock.now()
        canary = self._store.canary(ref)
        workload = self._find_workload(canary)
        if canary is not None and canary.phase is CanaryPhase.FAILED and workload is not None and workload.replicas:
            self._replicas_since.setdefault(ref, now)
        else:
            self._replicas_since.pop(ref, None)

        without_canary = cleanup_steps.CleanupInput(
            now=now,
            record=record,
            canary=None,
            workload=None,
            routes_at_zero=False,
            awaits_controller=True,
            evidence_waited=self._seconds_without_evidence(record),
            options=self._options,
        )
        if canary is None:
            return without_canary

        routes_known = self._store.routes_known(canary)
        statuses = self._snapshots.route_statuses(canary)
        is_at_zero = all(status.at_zero for status in statuses)
        revision = revisions.find_current(self._store.revisions(ref), canary)
        return dataclasses.replace(
            without_canary,
            canary=canary,
            workload=workload,
            routes_at_zero=routes_known and is_at_zero,
            awaits_controller=is_at_zero and not routes_known,
            shared_paths=describe_paths_to_pods(self._store, canary, statuses),
            is_stable_empty=empty_routes.is_stable_empty(self._store.destinations(canary)),
            needed_pods=describe_needed_pods(statuses),
            raised_since=self._replicas_since.get(ref),
            has_outage=revisions.has_outage(revision),
            stable=self._store.stable_workload(canary),
            analysed_template=revision.template_hash if revision is not None else "",
        )

    def _seconds_without_evidence(self, record: Rollback) -> float:
        """Seconds for which the rollback has lacked its evidence, since this leader first observed it."""
        if record.evidence is not None:
            self._without_evidence_since.pop(record.uid, None)
            return 0.0
        now = asyncio.get_running_loop().time()
        return now - self._without_evidence_since.setdefault(record.uid, now)

    # -- one step

    async def _execute(self, record: Rollback, step: cleanup_steps.CleanupStep, leadership: Leadership) -> None:
        match step:
            case steps.Wait():
                return
            case cleanup_steps.RecordCleanup(cleanup):
                await self._update(record, cleanup)
            case steps.Borrow() | steps.GiveBack():
                await self._change_field(record.canary, step)
            case cleanup_steps.PauseAutoscalers(autoscalers):
                await self._pause_autoscalers(record, autoscalers, leadership)
            case cleanup_steps.ResumeAutoscalers(autoscalers):
                await self._restore_autoscalers(record, autoscalers)
            case steps.ScaleCanaryToZero(_, workload, ends):
                await self._scale_to_zero(record, workload, ends, leadership)
            case cleanup_steps.EmptyReplicaSet(pods):
                await self._workloads.empty_replica_set(record.canary, pods)
                await self._record_scale_down(record, _cleanup(record), pods)
            case steps.RestoreReplicas(_, workload, replicas):
                await self._workloads.scale(record.canary, workload, replicas)
                await self._update(record, dataclasses.replace(_cleanup(record), scaled_from=0))
            case _:
                assert_never(step)

    async def _change_field(self, ref: CanaryRef, step: steps.Borrow | steps.GiveBack) -> None:
        if (canary := self._store.canary(ref)) is not None:
            change = self._canaries.borrow if isinstance(step, steps.Borrow) else self._canaries.give_back
            await self._store.put_answer(change(canary, step.loan))

    async def _scale_to_zero(self, record: Rollback, workload: Workload, ends: str, leadership: Leadership) -> None:
        saved = dataclasses.replace(_cleanup(record), scaled_from=workload.replicas)
        await self._update(record, saved)
        leadership.check()
        await self._workloads.scale(record.canary, workload, 0)
        await self._record_scale_down(record, saved, workload, ends)

    async def _record_scale_down(self, record: Rollback, saved: Cleanup, workload: Workload, ends: str = "") -> None:
        detail = f"{workload.name} scaled from {workload.replicas} to 0"
        detail += f", which ends {ends}" if ends else ""
        done = dataclasses.replace(
            saved, state=CleanupState.DONE, detail=detail, at=self._clock.now(), scaled_down=saved.scaled_down + 1
        )
        await self._update(record, done)

    async def _pause_autoscalers(
        self, record: Rollback, autoscalers: tuple[PausedAutoscaler, ...], leadership: Leadership
    ) -> None:
        self._without_paused_autoscalers.pop(record.canary, None)
        cleanup = _cleanup(record)
        saved = {(one.kind, one.namespace, one.name) for one in cleanup.autoscalers if one.restored_at is None}
        new = tuple(one for one in autoscalers if (one.kind, one.namespace, one.name) not in saved)
        if new:
            await self._update(record, dataclasses.replace(cleanup, autoscalers=(*cleanup.autoscalers, *new)))
        for autoscaler in autoscalers:
            leadership.check()
            await self._workloads.pause_autoscaler(record.canary, autoscaler)

    async def _restore_autoscalers(self, record: Rollback, autoscalers: tuple[PausedAutoscaler, ...]) -> None:
        for autoscaler in autoscalers:
            await self._workloads.restore_autoscaler(record.canary, autoscaler)
        now = self._clock.now()
        cleanup = _cleanup(record)
        restored = tuple(
            dataclasses.replace(one, restored_at=now) if one.restored_at is None else one for one in cleanup.autoscalers
        )
        await self._update(record, dataclasses.replace(cleanup, autoscalers=restored))

    async def _update(self, record: Rollback, cleanup: Cleanup) -> None:
        def change(latest: Rollback) -> StatusPatch:
            return StatusPatch() if latest.cleanup == cleanup else StatusPatch(cleanup=cleanup)

        await self._rollback_updater.update(record.canary, record.name, change)

    async def _record_rejection(self, ref: CanaryRef, name: str, error: errors.Rejected) -> None:
        """Notes a rejected step in the record, so that people see what is missing. The step is retried, because a
        person can grant the permission."""
        record = self._store.record(ref, name)
        if record is not None and record.cleanup is not None and record.cleanup.state not in FINISHED_CLEANUPS:
            detail = f"rejected, will be retried: {str(error)[:_MAX_PROBLEM_CHARACTERS]}"
            await self._update(record, dataclasses.replace(record.cleanup, detail=detail))


def _cleanup(record: Rollback) -> Cleanup:
    assert record.cleanup is not None  # noqa: S101 - the first step of every cleanup is a RecordCleanup
    return record.cleanup
