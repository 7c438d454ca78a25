"""Ends the release of a canary without a controller, when the stable Deployment has taken over its version.

The task records the end and scales the canary. The limit task closes the routes, and opens them for the next revision.
``pullback finish`` uses the same input as this task.
"""

import dataclasses

from daemon.cluster.leader.election import Leadership
from daemon.cluster.policy import revisions
from daemon.model import steps
from daemon.model.canary import Canary, CanaryRef
from daemon.model.revision import CanaryRevision, Finish
from daemon.model.route import describe_needed_pods
from daemon.release.gates.gate_context import GateContext
from daemon.release.stage_driver import policy
from daemon.rollback.context import Task, TaskContext

_STEP_SECONDS = 2.0
"""The pause between two steps of a finish."""
_IDLE_SECONDS = 10.0
"""The pause between two checks while there is nothing to do."""


class ReleaseEndTask(Task):
    """The ``LeaderTask`` that takes the steps of ``policy.plan_finish`` for a canary without a controller."""

    name = "finish"

    def __init__(self, context: TaskContext, *, gate_context: GateContext) -> None:
        super().__init__(context)
        self._gate_context = gate_context

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._store.canary(ref)
        if canary is None or self._dry_run or canary.has_controller:
            return False
        if canary.is_removed and not all(status.at_zero for status in self._snapshots.route_statuses(canary)):
            return True
        return policy.needs_finish_plan(canary) or self._find_finished(canary) is not None

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        canary = self._store.canary(ref)
        if canary and self.concerns(ref) and not isinstance(policy.plan_finish(self.build_input(canary)), steps.Wait):
            await self._live.read(ref)
            canary = self._store.canary(ref)
        if canary is None or not self.concerns(ref):
            return None

        state = self.build_input(canary)
        step = policy.plan_finish(state)
        if isinstance(step, steps.Wait):
            return _IDLE_SECONDS if step.seconds is None else step.seconds

        leadership.check()
        match step:
            case policy.CloseRoutes(record):
                await self.close_routes(canary, record)
            case steps.ScaleCanaryToZero(_, workload):
                assert state.record is not None  # noqa: S101 - this step needs a record
                for autoscaler in await self._workloads.list_autoscalers(workload):
                    await self._workloads.pause_autoscaler(ref, autoscaler)
                # Recorded first, so that the next revision gets its pods even after a crash.
                await self._record_replicas(state.record, workload.replicas)
                await self._workloads.scale(ref, workload, 0)
            case steps.RestoreReplicas(_, workload, replicas):
                await self._workloads.scale(ref, workload, replicas)
            case policy.RestoreOptInRules(finished):
                await self.restore_routes(canary, finished)
        return _STEP_SECONDS

    def build_input(self, canary: Canary) -> policy.FinishInput:
        return policy.FinishInput(
            now=self._clock.now(),
            canary=canary,
            weight=self._snapshots.weight(canary),
            at_zero=all(status.at_zero for status in self._snapshots.route_statuses(canary)),
            workload=self._store.workload(canary),
            stable=self._store.reachable_stable(canary),
            record=revisions.find_current(self._store.revisions(canary.ref), canary),
            finished=self._find_finished(canary),
            needed_pods=describe_needed_pods(self._snapshots.route_statuses(canary)),
            rollback=self._gate_context.active_rollback(canary),
            fresh=self._gate_context.is_current(canary),
            keeps_opt_in_closed=self._gate_context.limit(canary).keeps_opt_in_closed,
        )

    def _find_finished(self, canary: Canary) -> CanaryRevision | None:
        """Returns the record of an earlier revision whose changes are not restored yet."""
        records = self._store.revisions(canary.ref)
        return next((one for one in records if one.finish is not None and one.revision != canary.revision), None)

    async def close_routes(self, canary: Canary, record: CanaryRevision) -> None:
        """Stores ``finish`` in the record. That makes the traffic limit 0, so the limit task closes the routes."""

        def change(latest: CanaryRevision) -> CanaryRevision:
            return dataclasses.replace(latest, finish=latest.finish or Finish(self._clock.now()))

        await self._revision_updater.update(canary.ref, record.name, change)

    async def _record_replicas(self, record: CanaryRevision, replicas: int) -> None:
        def change(latest: CanaryRevision) -> CanaryRevision:
            if latest.finish is None:
                return latest
            return dataclasses.replace(latest, finish=dataclasses.replace(latest.finish, scaled_from=replicas))

        await self._revision_updater.update(record.canary, record.name, change)

    async def restore_routes(self, canary: Canary, finished: CanaryRevision) -> None:
        """Removes ``finish`` from the record, so that its closed rules can open."""
        await self._revision_updater.update(
            canary.ref, finished.name, lambda one: dataclasses.replace(one, finish=None)
        )
