"""Suspends the GitOps object that raises a canary during a rollback, and resumes it afterwards.

``DriftRecorder`` writes into the record which GitOps controller has caused a drift. ``GitOpsTask`` is a leader task
that works on these entries. The weight stays 0 without either of them. The original state is saved in the record and on
the GitOps object before it changes, so the object is resumed after a change of the leader, or if the record is deleted.
"""

import asyncio
import contextlib
import dataclasses
import datetime
from collections.abc import Awaitable, Callable, Iterable, Sequence
from typing import Protocol, override

from daemon.cluster.leader.election import Leadership
from daemon.follow_ups.gitops import policy
from daemon.follow_ups.gitops.policy import GitOpsAction
from daemon.model import git_changes, protocols, steps
from daemon.model.canary import Canary, CanaryRef
from daemon.model.field_owner import FieldOwner
from daemon.model.gitops import GitOpsOwner, GitOpsState, Suspension, WeightDrift
from daemon.model.protocols import Observer
from daemon.model.rollback import Rollback, StatusPatch
from daemon.model.rollback_status import GITOPS, FollowUp, FollowUpState
from daemon.model.route import Route, RouteRef, RouteStatus, describe_needed_pods
from daemon.rollback.context import Task, TaskContext
from daemon.rollback.policy import drift, succession
from daemon.util import errors

_TASK_NAME = "gitops-follow-up"

_MAX_READS = 6
"""The most reads of a GitOps object in one attempt, if other clients write it, too."""
_CHECK_SECONDS = 30.0
"""The time between two checks whether a suspended object is still suspended."""
_MAX_RECORDING = 64
"""The most simultaneous writes of the drift recorder. A drift beyond that is recorded when it happens again."""


class GitOpsOwners(Protocol):
    """Reads and writes the objects by which GitOps controllers apply routes. Raises ExternalError."""

    async def read(self, owner: GitOpsOwner, route: RouteRef | None) -> GitOpsState | None:
        """The state of the GitOps object, or ``None`` if it does not exist. With ``route``, the state shows whether the
        object manages that route."""
        ...

    async def suspend(self, state: GitOpsState, suspension: Suspension) -> None:
        """Suspends the object and saves its original state on it. Raises Conflict if it has changed since ``state``."""
        ...

    async def update_holders(self, state: GitOpsState, suspension: Suspension) -> None:
        """Changes only the saved state of a suspended object. Raises Conflict if the object has changed."""
        ...

    async def resume(self, state: GitOpsState) -> None:
        """Removes the saved state, and gives the field back. Raises Conflict."""
        ...


class GitOpsTask(Task):
    """The ``LeaderTask`` that suspends and resumes the GitOps objects in ``status.followUps``."""

    name = _TASK_NAME

    def __init__(
        self,
        context: TaskContext,
        *,
        owners: GitOpsOwners,
        may_suspend: Callable[[Sequence[CanaryRef]], bool],
        argocd_namespace: str,
        clock_tolerance: float,
        timeout: float,
        give_up_after: float,
    ) -> None:
        """``may_suspend`` tells whether the settings allow a suspension for a canary.

        ``timeout`` is the seconds for one attempt, and ``give_up_after`` the seconds for all attempts to suspend an
        object. There is no limit for resuming it.
        """
        super().__init__(context)
        self._owners = owners
        self._may_suspend = may_suspend
        self._argocd_namespace = argocd_namespace
        self._clock_tolerance = clock_tolerance
        self._timeout = timeout
        self._give_up_after = give_up_after
        self._checked_at: dict[tuple[str, str], datetime.datetime] = {}
        self._searched: dict[CanaryRef, frozenset[str]] = {}
        """The uids of the records at the last search for objects whose record is deleted."""

    def concerns(self, ref: CanaryRef) -> bool:
        if any(self._next_turn(record, entry) is not GitOpsAction.NONE for record, entry in self._find_entries(ref)):
            return True
        return self._needs_search(ref) and bool(self._find_owners(ref))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        failure: errors.ExternalError | None = None
        waits = []
        try:
            if self._needs_search(ref):
                await self._resume_without_record(ref, leadership)
        except errors.ExternalError as error:
            failure = error
        for record, entry in self._find_entries(ref):
            try:
                waits.append(await self._work_on(record, entry, leadership))
            except errors.ExternalError as error:
                failure = failure or error
        if failure is not None:
            raise failure
        return min((seconds for seconds in waits if seconds is not None), default=None)

    def _find_entries(self, ref: CanaryRef) -> list[tuple[Rollback, FollowUp]]:
        """The GitOps entries of the canary's records. Objects to resume come first, because a new rollback can suspend
        the same object again."""
        records = self._store.records(ref)
        found = [(record, entry) for record in records for entry in record.follow_ups if entry.kind in GITOPS]
        return sorted(found, key=lambda pair: self._next_turn(*pair) is not GitOpsAction.RESUME)

    def _next_turn(self, record: Rollback, entry: FollowUp) -> GitOpsAction:
        canary = self._store.canary(record.canary)
        overtaken = succession.is_outdated(record, canary, self._clock_tolerance)
        return policy.choose_action(
            record, entry, overtaken=overtaken, suspends=self._may_suspend(self._store.list_names(record.canary))
        )

    async def _work_on(self, record: Rollback, entry: FollowUp, leadership: Leadership) -> float | None:
        now = self._clock.now()
        key = (policy.holder_name(record), entry.name)
        if self._next_turn(record, entry) is GitOpsAction.RESUME:
            await self._live.read(record.canary)
        match self._next_turn(record, entry):
            case GitOpsAction.SUSPEND:
                await self._suspend(record, entry, leadership)
                return _CHECK_SECONDS
            case GitOpsAction.CHECK:
                elapsed = (now - self._checked_at.get(key, entry.at)).total_seconds()
                if elapsed < _CHECK_SECONDS:
                    return _CHECK_SECONDS - max(0.0, elapsed)
                self._checked_at[key] = now
                await self._suspend_in_time(record, entry, leadership)
                return _CHECK_SECONDS
            case GitOpsAction.RESUME:
                await self._resume(record, entry, leadership)
                self._checked_at.pop(key, None)
        return None

    # -- suspend

    async def _suspend(self, record: Rollback, entry: FollowUp, leadership: Leadership) -> None:
        try:
            await self._suspend_in_time(record, entry, leadership)
        except errors.ExternalError as error:
            now = self._clock.now()
            problem = str(error)
            if (now - entry.at).total_seconds() < self._give_up_after:
                await self._update(record, entry, lambda one: policy.after_attempt(one, "not suspended yet", problem))
                raise
            detail = f"given up: {problem}"
            # The last write can have succeeded without an answer. Then the object is resumed after the rollback.
            await self._update(
                record,
                entry,
                lambda one: policy.after_failure(
                    one, FollowUpState.FAILED, detail, now, needs_restore=one.saved_values is not None
                ),
            )

    async def _suspend_in_time(self, record: Rollback, entry: FollowUp, leadership: Leadership) -> None:
        """Suspends the object within the timeout. Returns when it is suspended, or when the record shows why it cannot
        be."""
        owner = _owner(entry)
        try:
            async with asyncio.timeout(self._timeout):
                for _ in range(_MAX_READS):
                    found = await self._owners.read(owner, self._find_route(record.canary, owner))
                    if await self._execute_suspension(record, entry, found, leadership):
                        return
        except TimeoutError as error:
            raise errors.Unavailable(f"{owner} was not suspended within {self._timeout:g} s") from error
        raise errors.Conflict(f"other clients changed {owner} during each of {_MAX_READS} attempts")

    async def _execute_suspension(
        self, record: Rollback, entry: FollowUp, found: GitOpsState | None, leadership: Leadership
    ) -> bool:
        """Takes the next step of the suspension. Returns False if the object must be read again."""
        owner = _owner(entry)
        holder = policy.holder_name(record)
        now = self._clock.now()
        was_suspended = entry.state is FollowUpState.SUSPENDED
        match policy.plan_suspension(found, owner, holder, was_suspended=was_suspended):
            case policy.Suspend(suspension) if found is not None:
                saved_values = policy.original_fields(suspension, owner)
                await self._update(record, entry, lambda one: dataclasses.replace(one, saved_values=saved_values))
                leadership.check()
                latest = self._store.record(record.canary, record.name)
                if latest is None or not policy.is_holding(latest, overtaken=False):
                    raise errors.Conflict("the rollback has ended")
                with contextlib.suppress(errors.Conflict):
                    await self._owners.suspend(found, suspension)
                return False
            case policy.IsSuspended():
                if not was_suspended:
                    await self._update(record, entry, lambda one: policy.after_suspension(one, owner, now))
            case policy.NotNeeded(detail) if found is not None and not found.corrects_drift:
                state = FollowUpState.NOT_NEEDED
                await self._update(
                    record, entry, lambda one: dataclasses.replace(one, state=state, detail=detail, at=now)
                )
            case policy.NotNeeded(detail):
                await self._update(
                    record,
                    entry,
                    lambda one: policy.after_failure(
                        one, FollowUpState.MANUAL_ACTION, detail, now, needs_restore=False
                    ),
                )
            case steps.ManualAction(detail):
                needs_restore = (
                    found is not None and found.suspension is not None and holder in found.suspension.holders
                )
                await self._update(
                    record,
                    entry,
                    lambda one: policy.after_failure(
                        one, FollowUpState.FAILED, detail, now, needs_restore=needs_restore
                    ),
                )
        return True

    def _find_route(self, ref: CanaryRef, owner: GitOpsOwner) -> RouteRef | None:
        """Returns a route of the canary that this object applies."""
        routes = self._list_routes(ref)
        return next((one.ref for one in routes if owner in drift.find_owners(one, self._argocd_namespace)), None)

    def _list_routes(self, ref: CanaryRef) -> list[Route]:
        canary = self._store.canary(ref)
        return self._store.own_routes(canary) if canary is not None else []

    # -- resume

    async def _resume(self, record: Rollback, entry: FollowUp, leadership: Leadership) -> None:
        owner = _owner(entry)
        try:
            async with asyncio.timeout(self._timeout):
                found = await self._owners.read(owner, None)
                step = policy.plan_resumption(found, (policy.holder_name(record),))
                await self._execute_resumption(found, step, leadership)
        except (errors.ExternalError, TimeoutError) as error:
            problem = str(error) or f"no answer within {self._timeout:g} s"
            await self._update(record, entry, lambda one: policy.after_attempt(one, "not resumed yet", problem))
            raise errors.Unavailable(f"{owner} is not resumed yet: {problem}") from error
        now = self._clock.now()
        await self._update(
            record, entry, lambda one: policy.after_resumption(before=one, owner=owner, state=found, step=step, now=now)
        )

    async def _execute_resumption(
        self,
        found: GitOpsState | None,
        step: policy.Resume | policy.KeepSuspended | None,
        leadership: Leadership,
    ) -> None:
        if found is None or step is None:
            return
        leadership.check()
        await write_resumption(self._owners, found, step)

    # -- objects whose record was deleted

    def _needs_search(self, ref: CanaryRef) -> bool:
        return self._may_suspend(self._store.list_names(ref)) and self._searched.get(ref) != self._record_uids(ref)

    def _record_uids(self, ref: CanaryRef) -> frozenset[str]:
        return frozenset(record.uid for record in self._store.records(ref))

    def _find_owners(self, ref: CanaryRef) -> set[GitOpsOwner]:
        return {*drift.find_owners(one, self._argocd_namespace) for one in self._list_routes(ref)}

    async def _resume_without_record(self, ref: CanaryRef, leadership: Leadership) -> None:
        uids = self._record_uids(ref)
        for owner in sorted(self._find_owners(ref)):
            try:
                found = await self._owners.read(owner, None)
            except errors.Rejected:
                self._searched[ref] = uids  # without the permission to read it, Pullback cannot have suspended it
                raise
            if found is not None and found.suspension is not None:
                await self._live.read(ref)
                deleted = policy.find_deleted_holders(found.suspension, ref, self._store.records(ref))
                step = policy.plan_resumption(found, deleted)
                await self._execute_resumption(found, step, leadership)
        self._searched[ref] = uids

    async def _update(self, record: Rollback, entry: FollowUp, change: Callable[[FollowUp], FollowUp]) -> None:
        def change_record(latest: Rollback) -> StatusPatch:
            before = latest.follow_up(entry.kind, entry.name)
            if before is None:
                raise errors.NotFound(
                    f"{entry.kind} {entry.name} is not in Rollback {latest.namespace}/{latest.name} any more"
                )
            after = change(before)
            return StatusPatch() if after == before else _replace_entry(latest, after)

        await self._rollback_updater.update(record.canary, record.name, change_record)


def _owner(entry: FollowUp) -> GitOpsOwner:
    namespace, _, name = entry.name.partition("/")
    return GitOpsOwner(entry.kind, namespace, name)


async def write_resumption(
    owners: GitOpsOwners, state: GitOpsState, step: policy.Resume | policy.KeepSuspended
) -> None:
    if isinstance(step, policy.KeepSuspended):
        await owners.update_holders(state, step.suspension)
    else:
        await owners.resume(state)


def _replace_entry(record: Rollback, entry: FollowUp) -> StatusPatch:
    others = tuple(one for one in record.follow_ups if (one.kind, one.name) != (entry.kind, entry.name))
    return StatusPatch(follow_ups=(*others, entry))


class DriftRecorder(Task, Observer):
    """Notes in the rollback's record which GitOps object has raised the canary. It records each object once, on the
    replica that has corrected the drift."""

    def __init__(
        self,
        context: TaskContext,
        *,
        may_suspend: Callable[[Sequence[CanaryRef]], bool],
        observer: protocols.Observer,
        find_owners: Callable[[Canary, Iterable[Route]], Awaitable[list[tuple[Route, FieldOwner]]]],
    ) -> None:
        """``may_suspend`` tells whether the settings allow suspending the object that raises this canary."""
        super().__init__(context)
        self._find_owners = find_owners
        self._may_suspend = may_suspend
        self._observer = observer
        self._tasks: dict[tuple[str, WeightDrift], asyncio.Task[None]] = {}

    @override
    def drift_corrected(
        self,
        canary: CanaryRef,
        route: RouteStatus,
        by: WeightDrift | None = None,
        times: int = 1,
    ) -> None:
        record = self._find_active(canary)
        if by is None or record is None or self._plan_entry(record, by) is None:
            return
        key = (f"{canary} {record.name}", by)
        if key in self._tasks or len(self._tasks) >= _MAX_RECORDING:
            return
        task = asyncio.get_running_loop().create_task(self._write(record, by, route), name=f"record drift {canary}")
        self._tasks[key] = task
        task.add_done_callback(lambda _: self._tasks.pop(key, None))

    async def stop(self) -> None:
        """Cancels the writes. Another replica records the drift if it happens again."""
        tasks = list(self._tasks.values())
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def _find_active(self, canary: CanaryRef) -> Rollback | None:
        records = self._store.records(canary)
        return next((one for one in reversed(records) if policy.is_holding(one, overtaken=False)), None)

    def _plan_entry(self, record: Rollback, by: WeightDrift) -> StatusPatch | None:
        """The patch that adds the drift to the record. ``None`` if the record has this entry already."""
        entry = policy.build_follow_up(
            record, by, suspends=self._may_suspend(self._store.list_names(record.canary)), now=self._clock.now()
        )
        return _replace_entry(record, entry) if entry is not None else None

    async def _describe_values(self, ref: CanaryRef, raised: RouteStatus) -> str:
        canary = self._store.canary(ref)
        route = self._store.route(raised.ref)
        if canary is None or route is None or not raised.weight:
            return ""
        owners = await self._find_owners(canary, [route])
        return "".join(git_changes.describe_values(owner, raised.weight, 0) for _, owner in owners)

    def _describe_replicas(self, ref: CanaryRef) -> str:
        """The advice to also set the canary's replicas to 0, or an empty text. If the weight is in Git, the replicas
        are there too."""
        canary = self._store.canary(ref)
        if canary is None or not canary.is_by_pipeline or not canary.workload:
            return ""
        if describe_needed_pods(self._store.statuses(canary.backends)):
            return ""
        return f"; in the same commit, set replicas: 0 in Deployment {canary.workload_namespace}/{canary.workload}"

    async def _write(self, record: Rollback, by: WeightDrift, raised: RouteStatus) -> None:
        values = await self._describe_values(record.canary, raised)
        by = dataclasses.replace(by, advice=by.advice + values + self._describe_replicas(record.canary))
        try:
            await self._rollback_updater.update(
                record.canary, record.name, lambda latest: self._plan_entry(latest, by) or StatusPatch()
            )
        except errors.ExternalError as error:
            self._observer.task_failed(record.canary, _TASK_NAME, error)
