"""Rolls back a reverted version that returns as a canary (invariant 6), and pages if it is the stable one."""

import datetime
from collections.abc import Awaitable, Callable

from daemon.cluster.leader.election import Leadership
from daemon.cluster.policy.reverted_version import is_canary_again
from daemon.model.canary import Canary, CanaryPhase, CanaryRef, Revert
from daemon.model.field_owner import FieldOwner
from daemon.model.rollback import UNDONE_REVERT, Grounds, NewRollback, Trigger
from daemon.rollback.context import Task, TaskContext
from daemon.rollback.policy import returned_revision
from daemon.rollback.policy.rollback_records import next_record_name
from daemon.traffic.controllers.kinds import controller_of

_MAX_AGE = datetime.timedelta(hours=1)
"""How long after its return a reverted version causes a page. For an earlier one, the record can have been deleted."""


class UndoneRevertTask(Task):
    """Implements ``LeaderTask``."""

    name = "undone-revert"

    def __init__(self, context: TaskContext, *, find_owner: Callable[[Canary], Awaitable[FieldOwner | None]]) -> None:
        super().__init__(context)
        self._find_owner = find_owner

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._store.canary(ref)
        return canary is not None and self._find_unhandled(canary) is not None

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        canary = self._store.canary(ref)
        found = self._find_unhandled(canary) if canary is not None else None
        if canary is None or found is None:
            return None
        revert, requested_by = found

        owner = await self._find_owner(canary)
        now = self._clock.now()
        actor = "a deployment" if owner is None else str(owner.owner)
        undo = f"{actor} has undone the revert by {revert.by}"
        record = NewRollback(
            namespace=ref.namespace,
            name=next_record_name(canary, self._store.records(ref), dry_run=self._dry_run),
            canary=ref,
            revision=canary.revision,
            trigger=Trigger.RETURN,
            reason=f"{undo}; revert the release in Git or in the Helm values",
            grounds=Grounds(undo=undo),
            requested_by=requested_by,
            alert=None,
            dry_run=self._dry_run,
            started_at=now,
            decided_at=now,
            canary_kind=canary.object_kind,
        )

        leadership.check()
        await self._store.put_answer(self._rollback_client.create(record))
        return None

    def _find_unhandled(self, canary: Canary) -> tuple[Revert, str] | None:
        """Finds an undone revert without a record, and who requests that record.

        One record is enough, so a person can release it.
        """
        workload = self._store.workload(canary) if canary.has_controller else self._store.stable_workload(canary)
        revert = (workload.undone_revert or workload.last_revert) if workload is not None else None
        if workload is None or revert is None or canary.deleting:
            return None

        is_analysed = canary.has_controller and canary.phase is CanaryPhase.PROGRESSING
        if workload.undone_revert is None:
            if not (is_analysed and is_canary_again(canary, workload, self._store.revisions(canary.ref))):
                return None
            requested_by = returned_revision.REQUESTED_BY
        elif controller_of(canary).traits.revision_label and canary.revision != revert.revision:
            return None  # the controller has not observed the template yet
        elif not canary.has_controller or canary.promoted_revision == revert.revision:
            if self._clock.now() - max(revert.at, workload.template_changed_at or revert.at) > _MAX_AGE:
                return None
            requested_by = UNDONE_REVERT
        elif is_analysed and canary.revision == revert.revision:
            requested_by = returned_revision.REQUESTED_BY
        else:
            return None

        later = (one for one in self._store.records(canary.ref) if one.started_at >= revert.at)
        return None if any(one.requested_by == requested_by for one in later) else (revert, requested_by)
