"""Suspends the GitOps object that would undo a revert, and resumes it when Git no longer has the reverted version.

A revert has no record, so only the GitOps object stores this suspension.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence

from daemon.cluster.leader.election import Leadership
from daemon.follow_ups.gitops import policy
from daemon.follow_ups.gitops.task import GitOpsOwners, write_resumption
from daemon.model.canary import Canary, CanaryRef, Revert
from daemon.model.field_owner import FieldOwner
from daemon.model.gitops import COMPARISON_DELAY, GitOpsOwner, GitOpsState
from daemon.model.rollback_status import FollowUpKind
from daemon.model.steps import ManualAction
from daemon.revert.protocols import RevertClient
from daemon.rollback.context import Task, TaskContext
from daemon.util import errors

_MAX_ATTEMPTS = 6
_CHECK_SECONDS = 10.0
_SYNC_SECONDS = 10.0
"""The longest wait for a sync that has begun. After this time, the sync usually waits only for healthy pods."""
_POLL_SECONDS = 0.25
"""The time between two reads of a GitOps object whose sync has begun."""


def name_holder(ref: CanaryRef) -> str:
    """The name under which a revert holds a suspension. It differs from those of rollbacks, which end with records."""
    return f"{ref}:revert"


def _is_needed(state: GitOpsState, revert: Revert | None) -> bool:
    if revert is None or state.is_reconciling:
        return False
    return state.synced_at is None or state.synced_at < revert.at + COMPARISON_DELAY


def _describe_suspension(owner: GitOpsOwner) -> str:
    if owner.kind is FollowUpKind.APPLICATION:
        return f"self-heal of {owner} is off until Git has the good version; any other commit undoes the revert"
    command = f"flux resume {owner.kind.lower()} {owner.name} -n {owner.namespace}"
    return f"{owner} is suspended and deploys nothing; when Git has the good version: {command}"


class RevertSuspension:
    def __init__(
        self,
        owners: GitOpsOwners,
        find_owner: Callable[[Canary], Awaitable[FieldOwner | None]],
        may_suspend: Callable[[Sequence[CanaryRef]], bool],
        report: Callable[[str], None],
    ) -> None:
        """``find_owner`` returns the owner of the pod template. ``report`` gets the result of a suspension."""
        self._owners = owners
        self._find_owner = find_owner
        self.may_suspend = may_suspend
        self._report = report

    @contextlib.asynccontextmanager
    async def hold(self, canary: Canary) -> AsyncIterator[str]:
        """Suspends the owner that would undo a revert, and yields the result, if any.

        The block writes the pod template in any case (invariant 15).
        """
        owner = await self._find_owner(canary) if self.may_suspend(canary.names) else None
        if owner is None or not owner.may_undo:
            yield ""
            return

        own_writes: list[GitOpsState] = []
        try:
            result = await self._suspend(canary.ref, owner, own_writes)
        except errors.ExternalError as error:
            result = f"{owner.owner} is not suspended: {error}"
        self._report(result)

        try:
            yield result
        except errors.ExternalError:
            if own_writes:  # otherwise the suspension protects an earlier revert
                with contextlib.suppress(errors.ExternalError):
                    await self.resume_unless_needed(canary, None, lambda: None)
            raise

    async def _suspend(self, ref: CanaryRef, owner: FieldOwner, own_writes: list[GitOpsState]) -> str:
        """Suspends the owner, and describes the result.

        It adds each state that it has changed to ``own_writes``, also if it fails afterwards.
        """
        for _ in range(_MAX_ATTEMPTS):
            state = await self._owners.read(owner.owner, owner.target)
            step = policy.plan_suspension(state, owner.owner, name_holder(ref), was_suspended=False)
            if isinstance(step, ManualAction | policy.NotNeeded):
                return step.detail
            if isinstance(step, policy.IsSuspended) or state is None:
                await self._wait_for_sync(owner.owner)
                return _describe_suspension(owner.owner)
            with contextlib.suppress(errors.Conflict):
                await self._owners.suspend(state, step.suspension)
                own_writes.append(state)
        raise errors.Conflict(f"other clients changed it during each of {_MAX_ATTEMPTS} attempts")

    async def _wait_for_sync(self, owner: GitOpsOwner) -> None:
        """Waits for the end of a running sync. The first pause lets a controller report one that it has just begun."""
        with contextlib.suppress(errors.ExternalError, TimeoutError):
            async with asyncio.timeout(_SYNC_SECONDS):
                while True:
                    await asyncio.sleep(_POLL_SECONDS)
                    state = await self._owners.read(owner, None)
                    if state is None or not state.is_deploying:
                        return

    async def resume_unless_needed(
        self, canary: Canary, read_revert: Callable[[], Awaitable[Revert | None]] | None, check: Callable[[], None]
    ) -> bool:
        """Resumes the owner unless a revert still needs the suspension, and returns whether it is still suspended for
        one.

        ``check`` is called before the write.
        """
        owner = await self._find_owner(canary)
        state = await self._owners.read(owner.owner, owner.target) if owner is not None else None
        step = policy.plan_resumption(state, (name_holder(canary.ref),))
        if state is None or step is None:
            return False
        if read_revert is not None and _is_needed(state, await read_revert()):
            return True
        check()
        await write_resumption(self._owners, state, step)
        return False


class RevertSuspensionTask(Task):
    """Implements ``LeaderTask``. It reads the owner of a reverted workload, and once after each later change."""

    name = "revert-suspension"

    def __init__(self, context: TaskContext, *, reverts: RevertClient, suspension: RevertSuspension) -> None:
        super().__init__(context)
        self._reverts = reverts
        self._suspension = suspension
        self._settled: dict[CanaryRef, str] = {}
        """For each canary, the hash of the pod template at which its owner had no suspension."""

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._store.canary(ref)
        if canary is None:
            self._settled.pop(ref, None)
            return False
        workload = self._store.reverted_workload(canary)
        if workload is None or not (
            workload.revert or workload.undone_revert or self._suspension.may_suspend(self._store.list_names(ref))
        ):
            return False
        return self._settled.get(ref) != workload.template_hash

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        canary = self._store.canary(ref)
        if canary is None or not self.concerns(ref):
            return None
        workload = self._store.reverted_workload(canary)

        async def read_revert() -> Revert | None:
            return (await self._reverts.read(canary)).workload.revert

        # Without the permission to read the owner, Pullback cannot resume it.
        with contextlib.suppress(errors.Rejected):
            if await self._suspension.resume_unless_needed(canary, read_revert, leadership.check):
                return _CHECK_SECONDS
        self._settled[ref] = workload.template_hash if workload is not None else ""
        return None
