"""Sets the canary weight in the values of a Helm release to 0 after a rollback. A leader task.

Otherwise the next ``helm upgrade`` would raise the canary again. The task starts when the routes are at zero, and its
failure affects nothing else (invariant 2). The record shows its result.
"""

import asyncio
import datetime
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Protocol, assert_never

from daemon.cluster.leader.election import Leadership
from daemon.follow_ups.helm import policy
from daemon.follow_ups.helm.policy import HelmAction
from daemon.model import steps
from daemon.model.canary import CanaryRef
from daemon.model.gitops import HelmRelease, HelmWeightValue, NextHelmRevision
from daemon.model.rollback import Rollback, StatusPatch
from daemon.model.rollback_status import FollowUp, FollowUpKind, FollowUpState
from daemon.model.route import CanaryBackends
from daemon.rollback.context import Task, TaskContext
from daemon.rollback.policy import succession
from daemon.util import errors

_MAX_READS = 6
"""The most reads of a release in one attempt. Two writes are needed, and other clients can write in between."""


class HelmReleases(Protocol):
    """Reads and writes Helm releases. Raises ExternalError."""

    async def read(self, namespace: str, name: str) -> HelmRelease:
        """Reads a Helm release. An unknown release has no revisions."""
        ...

    async def create_revision(
        self, release: HelmRelease, following: NextHelmRevision, backends: CanaryBackends | None, at: datetime.datetime
    ) -> tuple[str, ...]:
        """Writes a revision whose manifest has weight 0 for the canary.

        Returns the routes (``Kind name``) in the manifest. Raises AlreadyExists if the revision number is taken.
        """
        ...

    async def mark_superseded(self, release: HelmRelease, number: int, at: datetime.datetime) -> None:
        """Marks a revision as superseded. Idempotent. Raises Conflict if the revision has changed."""
        ...


class HelmTask(Task):
    """The ``LeaderTask`` that writes the weight 0 for canaries whose weight is a value of a Helm release."""

    name = "helm-follow-up"

    def __init__(
        self,
        context: TaskContext,
        *,
        releases: HelmReleases,
        tracked: Mapping[CanaryRef, HelmWeightValue],
        clock_tolerance: float,
        timeout: float,
        give_up_after: float,
        find_revision_without: Callable[[HelmRelease, Sequence[str]], Awaitable[int | None]],
    ) -> None:
        """``timeout`` is the seconds for one attempt, and ``give_up_after`` the seconds for all attempts."""
        super().__init__(context)
        self._releases = releases
        self._find_revision_without = find_revision_without
        self._tracked = dict(tracked)
        self._clock_tolerance = clock_tolerance
        self._timeout = timeout
        self._give_up_after = give_up_after

    def _find_value(self, ref: CanaryRef) -> HelmWeightValue | None:
        return next(filter(None, map(self._tracked.get, self._store.list_names(ref))), None)

    def concerns(self, ref: CanaryRef) -> bool:
        value = self._find_value(ref)
        if value is None:
            return False
        return any(self._next_turn(record, value) is not HelmAction.NONE for record in self._store.records(ref))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        value = self._find_value(ref)
        if value is None:
            return None
        for name in [record.name for record in reversed(self._store.records(ref))]:
            record = self._store.record(ref, name)
            if record is None or (turn := self._next_turn(record, value)) is HelmAction.NONE:
                continue
            leadership.check()
            begun = policy.start_follow_up(record, FollowUpKind.HELM, str(value), self._clock.now())
            if turn is HelmAction.WRITE:
                await self._update(record, begun)
                await self._try(record, value, begun, leadership)
            else:
                detail = "not changed: another revision has begun, or the rollback has ended without effect"
                await self._update(record, self._finish(begun, FollowUpState.NOT_NEEDED, detail))
        return None

    def _next_turn(self, record: Rollback, value: HelmWeightValue) -> HelmAction:
        canary = self._store.canary(record.canary)
        return policy.choose_action(
            record,
            FollowUpKind.HELM,
            str(value),
            overtaken=succession.is_outdated(record, canary, self._clock_tolerance),
            now=self._clock.now(),
            give_up_after=self._give_up_after,
        )

    async def _try(self, record: Rollback, value: HelmWeightValue, begun: FollowUp, leadership: Leadership) -> None:
        try:
            finished = await self._set_to_zero_in_time(record, value, begun, leadership)
        except errors.ExternalError as error:
            after = policy.record_problem(
                begun,
                str(error),
                policy.upgrade_command(value),
                now=self._clock.now(),
                give_up_after=self._give_up_after,
            )
            leadership.check()
            await self._update(record, after)
            if not after.is_finished:
                raise
            return
        leadership.check()
        await self._update(record, finished)

    async def _set_to_zero_in_time(
        self, record: Rollback, value: HelmWeightValue, begun: FollowUp, leadership: Leadership
    ) -> FollowUp:
        try:
            async with asyncio.timeout(self._timeout):
                return await self._set_to_zero(record, value, begun, leadership)
        except TimeoutError as error:
            raise errors.Unavailable(f"{value} was not updated within {self._timeout:g} s") from error

    async def _set_to_zero(
        self, record: Rollback, value: HelmWeightValue, begun: FollowUp, leadership: Leadership
    ) -> FollowUp:
        written = ""
        for _ in range(_MAX_READS):
            release = await self._releases.read(value.namespace, value.release)
            step = policy.plan_release(release, value, record)
            if isinstance(step, policy.UpToDate):
                # Also done if another client has written a later revision, for example for another canary.
                state = FollowUpState.DONE if step.ours or written else FollowUpState.NOT_NEEDED
                return self._finish(begun, state, written or step.detail)
            if isinstance(step, steps.ManualAction):
                detail = f"{step.detail}; run manually: {policy.upgrade_command(value)}"
                return self._finish(begun, FollowUpState.FAILED, detail)
            if isinstance(step, policy.Retry):
                raise errors.Conflict(step.detail)

            leadership.check()
            latest = self._store.record(record.canary, record.name)
            if latest is None or self._next_turn(latest, value) is not HelmAction.WRITE:
                raise errors.Conflict("the rollback has ended")
            try:
                written = await self._write(record, release, value, step) or written
            except errors.AlreadyExists, errors.Conflict, errors.NotFound:
                continue  # another client has changed the release
        raise errors.Conflict(f"other clients changed {value} during each of {_MAX_READS} attempts")

    async def _write(
        self,
        record: Rollback,
        release: HelmRelease,
        value: HelmWeightValue,
        step: policy.CreateRevision | policy.MarkSuperseded,
    ) -> str:
        """Executes the step, and returns a description of the change. Empty if the change needs none."""
        now = self._clock.now()
        match step:
            case policy.MarkSuperseded(number):
                await self._releases.mark_superseded(release, number, now)
                return ""
            case policy.CreateRevision(revision, before):
                canary = self._store.canary(record.canary)
                backends = self._store.backends_with_ports(canary) if canary is not None else None
                routes = await self._releases.create_revision(release, revision, backends, now)
                change = policy.describe_change(value, revision.number, before, routes)
                workload = self._store.workload(canary) if canary is not None else None
                if workload is None:
                    return change
                earlier = await self._find_revision_without(release, workload.all_images)
                return change if earlier is None else f"{change}; {policy.describe_way_back(value, earlier)}"
        assert_never(step)

    def _finish(self, begun: FollowUp, state: FollowUpState, detail: str) -> FollowUp:
        return policy.end_follow_up(begun, state, detail, self._clock.now())

    async def _update(self, record: Rollback, entry: FollowUp) -> None:
        def change(latest: Rollback) -> StatusPatch:
            others = tuple(one for one in latest.follow_ups if (one.kind, one.name) != (entry.kind, entry.name))
            return StatusPatch() if entry in latest.follow_ups else StatusPatch(follow_ups=(*others, entry))

        await self._rollback_updater.update(record.canary, record.name, change)
