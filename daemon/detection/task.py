"""Starts a rollback if requests of the canary fail or are slow more often than those of stable.

- A finding of the ``RequestMonitor`` becomes a ``Rollback`` record.
- After a promotion, the same record moves no traffic. It pages a person, or starts the revert.
- A revision gets no further record while it has an unfinished one.
- A promoted version gets one page.
- No finding acts while a person has overruled the detection.
"""

from daemon.cluster.leader.election import Leadership
from daemon.cluster.policy.bake_failures import is_page_after_promotion
from daemon.detection.request_monitor import RequestMonitor
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryRef
from daemon.model.decision import Reason
from daemon.model.measurements import RequestFinding
from daemon.model.revision import newest
from daemon.model.rollback import Grounds, NewRollback, Rollback, Trigger
from daemon.model.verdict import add_false_alarm
from daemon.rollback.context import Task, TaskContext
from daemon.rollback.policy.rollback_records import next_record_name
from daemon.rollback.rollback_start import start_rollback

REQUESTED_BY = "pullback detection"
"""The requester in the records that this task creates."""


class DetectionTask(Task):
    """Creates the ``Rollback`` record for a finding. The record starts the rollback on every replica.

    Implements ``leader_tasks.LeaderTask``.
    """

    name = "detection"

    def __init__(self, context: TaskContext, *, monitor: RequestMonitor) -> None:
        super().__init__(context)
        self._monitor = monitor

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._store.canary(ref)
        return canary is not None and self._find_due(canary) is not None

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        canary = self._store.canary(ref)
        finding = self._find_due(canary) if canary is not None else None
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
            reason=f"{reason}: {add_false_alarm(finding.text, finding.false_alarm)}",
            grounds=Grounds(reason.value, finding.text, finding.is_older_trouble),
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

    def _find_due(self, canary: Canary) -> RequestFinding | None:
        """Returns the finding that needs a record now. None if there is no finding, or if it must not act."""
        if canary.overrule is not None:
            return None
        if canary.is_under_analysis:
            return self._find_due_in_analysis(canary)
        return self._find_due_after_analysis(canary)

    def _find_due_in_analysis(self, canary: Canary) -> RequestFinding | None:
        """Returns the finding about a running release, unless a rollback of its revision is unfinished, or a dry run
        has already reported it.

        If a person releases a rollback of a finding, later findings about the same version do not act.
        """
        if (finding := self._monitor.finding(canary)) is None:
            return None
        if not (canary.detection_acts or self._monitor.profile(canary).acts):
            return None

        records = [record for record in self._store.records(canary.ref) if record.revision == canary.revision]
        if any(not record.is_finished for record in records):
            return None

        of_detection = [record for record in records if record.trigger is Trigger.DETECTION]
        # A record that does not name its version stands for its whole revision.
        if any(record.released_by and record.judged is None for record in of_detection):
            return None
        if self._dry_run and of_detection:
            return None
        return finding

    def _find_due_after_analysis(self, canary: Canary) -> RequestFinding | None:
        """Returns the finding about a promoted version, unless that version has had its one page.

        A record that has not become a page delays the page only until the bake. If a revert already replaces the
        version, no page follows such a record.
        """
        if (finding := self._monitor.bake.finding(canary)) is None:
            return None
        records = self._list_records_of_release(canary)
        if not records:
            return finding

        if any(not record.is_finished or record.released_by or is_page_after_promotion(record) for record in records):
            return None
        workload = self._store.workload(canary)
        if workload is not None and workload.is_reverting(canary.revision):
            return None
        return finding if self._is_baking(canary) else None

    def _list_records_of_release(self, canary: Canary) -> list[Rollback]:
        """Returns the rollbacks of the canary's revision since its last release began, without those of drills."""
        release = newest(record for record in self._store.revisions(canary.ref) if record.revision == canary.revision)
        since = release.started_at if release is not None else None
        return [
            record
            for record in self._store.records(canary.ref)
            if record.revision == canary.revision and not record.is_drill
            if since is None or record.started_at >= since
        ]
