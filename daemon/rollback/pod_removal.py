"""Takes the users from an aborted Rollout that has no router, by removing its pods (invariant 32). A leader task.

Argo Rollouts keeps these pods until stable's replacements are ready, and leaves a lower number as it is. So this task
scales the ReplicaSet of the aborted revision down to what ``capacity.count_needed_pods`` allows. It never scales up,
and changes no other ReplicaSet. The pods end as in any scale-down, with their ``preStop`` and their grace period.
"""

import dataclasses
from collections.abc import Callable
from typing import Protocol

from daemon.cluster.leader.election import Leadership
from daemon.model import capacity, protection
from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.revision import EntryKind, TimelineEntry
from daemon.model.rollback import Rollback, Trigger
from daemon.rollback.context import Task, TaskContext
from daemon.util import errors
from daemon.util.concurrency.ranks import Rank, ranked

_EVIDENCE_SECONDS = 1.0
"""The longest wait for the evidence. The evidence needs the pods, but users wait while they stay."""
_CONFLICT_SECONDS = 0.1


class ReplicaSets(Protocol):
    async def read(self, canary: Canary) -> dict[str, Workload]:
        """The ReplicaSets of the canary's revision and of stable, by revision, as the API server has them now."""
        ...

    async def scale(self, canary: Canary, pods: Workload, replicas: int) -> None:
        """Sets the replicas of a ReplicaSet. Raises Conflict if it has changed since it was read."""
        ...


class PodRemovalTask(Task):
    """The ``LeaderTask`` that scales down the ReplicaSet of an aborted revision that has no router."""

    name = "pod-removal"

    def __init__(
        self,
        context: TaskContext,
        *,
        replica_sets: ReplicaSets,
        find_lost_share: Callable[[Canary], float],
        add_entry: Callable[[CanaryRef, TimelineEntry], None],
    ) -> None:
        """``find_lost_share`` returns the part of its requests that a canary is known not to answer well."""
        super().__init__(context)
        self._replica_sets = replica_sets
        self._find_lost_share = find_lost_share
        self._add_entry = add_entry

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._find_aborted(ref)
        if canary is None or canary.own_stable_workload is None:
            return False
        return self._count_kept(canary, self._store.workload(canary), canary.own_stable_workload) is not None

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        if (canary := self._find_aborted(ref)) is None or not self.concerns(ref):
            return None
        if (record := self._find_record(canary)) is not None and record.evidence is None:
            left = _EVIDENCE_SECONDS - (self._clock.now() - record.started_at).total_seconds()
            if 0 < left <= _EVIDENCE_SECONDS:
                return left
        await self._live.read(ref)
        if (canary := self._find_aborted(ref)) is None:
            return None
        found = await self._replica_sets.read(canary)
        leadership.check()
        try:
            await self._remove(canary, found.get(canary.revision), found.get(canary.promoted_revision))
        except errors.Conflict:
            return _CONFLICT_SECONDS
        return None

    async def _remove(self, canary: Canary, pods: Workload | None, stable_pods: Workload | None) -> None:
        if pods is None or stable_pods is None or canary.own_stable_workload is None:
            return
        ready = min(stable_pods.ready_replicas, stable_pods.replicas)
        stable = dataclasses.replace(canary.own_stable_workload, ready_replicas=ready, has_status=True)
        if (kept := self._count_kept(canary, pods, stable)) is None:
            return
        with ranked(Rank.TRAFFIC):
            await self._replica_sets.scale(canary, pods, kept)
        text = (
            f"ReplicaSet {pods.name} is scaled from {pods.replicas} to {kept}, because its pods get requests "
            f"without a router; {ready} of {stable.replicas} stable pods are ready"
        )
        self._add_entry(canary.ref, TimelineEntry(self._clock.now(), EntryKind.ACTION, f"scaled to {kept}", text))

    def _find_aborted(self, ref: CanaryRef) -> Canary | None:
        """The canary, if it has no router and a rollback has aborted its revision."""
        canary = self._store.canary(ref)
        if canary is None or canary.has_router or not canary.abort_requested or self._dry_run:
            return None
        if self._snapshots.active_rollback(canary, self._states.get(ref)) is None:
            return None
        # Pullback also records the aborts of Rollouts that nobody has given to it (invariant 29).
        record = self._find_record(canary)
        is_foreign = record is not None and record.trigger is Trigger.CONTROLLER and not protection.is_expected(canary)
        return None if is_foreign else canary

    def _find_record(self, canary: Canary) -> Rollback | None:
        return next((record for record in self._store.revision_rollbacks(canary) if record.is_active), None)

    def _count_kept(self, canary: Canary, pods: Workload | None, stable: Workload) -> int | None:
        """The lower number of replicas for the canary's ``pods``. None if all of them stay."""
        if pods is None or not stable.can_serve:
            return None
        # A route to the canary's own Service fails without a pod (invariant 9).
        at_least = 1 if self._snapshots.route_statuses(canary) else 0
        needed = capacity.count_needed_pods(stable, self._find_lost_share(canary), at_least=at_least)
        # A pod that is not ready adds nothing now, and would get users again after its restart.
        kept = min(needed, pods.ready_replicas)
        return kept if kept < pods.replicas else None
