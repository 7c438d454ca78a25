"""Starts a rollback if requests of the canary fail or are slow more often than those of stable.

After a promotion, the same record moves no traffic. It pages a person, or starts the revert.
"""

from daemon.cluster.leader.election import Leadership
from daemon.cluster.policy.bake_failures import is_page_after_promotion
from daemon.detection.request_monitor import RequestMonitor
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryRef
from daemon.model.decision import Reason
from daemon.model.measurements import RequestFinding
from daemon.model.revision import newest
from daemon.model.rollback import NewRollback, Trigger
from daemon.rollback.context import Task, TaskContext
from daemon.rollback.policy.rollback_records import next_record_name
from daemon.rollback.rollback_start import start_rollback

REQUESTED_BY = "pullback detection"


class DetectionTask(Task):
    """Implements ``leader_tasks.LeaderTask``. The record starts the rollback on every replica."""

    name = "detection"

    def __init__(self, context: TaskContext, *, monitor: RequestMonitor) -> None:
        super().__init__(context)
        self._monitor = monitor

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._store.canary(ref)
        return canary is not None and self._due(canary) is not None

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        canary = self._store.canary(ref)
        finding = self._due(canary) if canary is not None else None
        if canary is None or finding is None:
            return None
        leadership.check()
        now = self._clock.now()
        is_promoted = canary.phase in PRIMARY_CHANGING or self._is_baking(canary)
        reason = Reason.ALERT_AFTER_PROMOTION if is_promoted else Reason.CANARY_IS_WORSE
        record = NewRollback(
            namespace=ref.namespace,
            name=next_record_name(canary, self._store.records(ref), dry_run=self._dry_run),
            canary=ref,
            revision=canary.revision,
            trigger=Trigger.DETECTION,
            reason=f"{reason}: {finding.text}",
            requested_by=REQUESTED_BY,
            alert=None,
            dry_run=self._dry_run,
            started_at=now,
            decided_at=now,
            analysis_id=canary.analysis_id,
            is_drill=canary.is_drill,
            canary_kind=canary.object_kind,
        )
        await start_rollback(record, self._rollback_client, self._store, self._states)
        return None

    def _is_baking(self, canary: Canary) -> bool:
        return not canary.is_under_analysis and self._monitor.bake.is_baking(canary)

    def _due_after_analysis(self, canary: Canary) -> RequestFinding | None:
        """A version gets one page. A record that has not become a page delays it only until the bake."""
        if (finding := self._monitor.bake.finding(canary)) is None:
            return None
        record = newest(one for one in self._store.revisions(canary.ref) if one.revision == canary.revision)
        since = record.started_at if record is not None else None
        own = (one for one in self._store.records(canary.ref) if one.revision == canary.revision and not one.is_drill)
        recent = [one for one in own if since is None or one.started_at >= since]
        is_reported = any(not one.is_finished or one.released_by or is_page_after_promotion(one) for one in recent)
        workload = self._store.workload(canary)
        is_reverted = workload is not None and workload.is_reverting(canary.revision)
        return None if is_reported or (recent and (is_reverted or not self._is_baking(canary))) else finding

    def _due(self, canary: Canary) -> RequestFinding | None:
        """The finding, unless it has already led to a rollback or a dry run of this revision.

        If a person releases a rollback of a finding, later findings about the same version do not act.
        """
        if canary.overrule is not None:
            return None
        if not canary.is_under_analysis:
            return self._due_after_analysis(canary)
        if (finding := self._monitor.finding(canary)) is None:
            return None
        if not (canary.detection_acts or self._monitor.profile(canary).acts):
            return None
        records = [record for record in self._store.records(canary.ref) if record.revision == canary.revision]
        active = any(not record.is_finished for record in records)
        earlier = [record for record in records if record.trigger is Trigger.DETECTION]
        # A record that does not name its version stands for its whole revision.
        is_released = any(record.released_by and record.judged is None for record in earlier)
        return None if active or is_released or (self._dry_run and earlier) else finding
