"""Computes the status of a ``Rollback``: the phase, times and conditions that its record does not contain yet."""

import dataclasses

from daemon.cluster.policy import overrules
from daemon.model.canary import Canary
from daemon.model.decision import NO_TRAFFIC_CHANGE_REASONS, CanarySnapshot, Decision, Reason, RollbackRequest, Verdict
from daemon.model.overrule import JudgedVersion
from daemon.model.rollback import FINISHED, Condition, ConditionType, Rollback, RollbackPhase, StatusPatch, Timeline
from daemon.model.route import describe_shared_paths, list_zero_patches
from daemon.rollback.policy import correction_rate, preconditions, succession
from daemon.rollback.policy.rollback_records import merge_originals

_FAILED_ENDINGS = frozenset({Reason.REVISION_PROMOTED, Reason.NO_ACTIVE_CANARY})
"""Reasons with which a rollback ends although the canary did not stay at 0."""

_PHASE_ORDER = (RollbackPhase.PENDING, RollbackPhase.ESCALATED, RollbackPhase.ZEROED, RollbackPhase.PROVED,
                RollbackPhase.DRY_RUN, RollbackPhase.FAILED, RollbackPhase.COMPLETED)  # fmt: skip

_DRIFT_PAUSE_SECONDS = 1.0
"""The number of drift corrections is written when no other correction follows within this time."""


def is_zero_required(request: RollbackRequest, decision: Decision) -> bool:
    """Whether the rollback sets routes to zero. Some escalations move no traffic (invariant 9)."""
    if request.dry_run:
        return False
    return (
        decision.verdict in {Verdict.ROLL_BACK, Verdict.ESCALATE} and decision.reason not in NO_TRAFFIC_CHANGE_REASONS
    )


class _Progress:
    """Collects the phase, times and conditions that a rollback has reached since the last status update."""

    def __init__(self, snapshot: CanarySnapshot, record: Rollback) -> None:
        self._now = snapshot.now
        self.phase = record.phase
        self.timeline = Timeline()
        self.conditions = {condition.type: condition for condition in record.conditions}
        self.message: str | None = None

    def add_condition(self, condition: ConditionType, reason: str, message: str) -> None:
        self.conditions.setdefault(condition, Condition(condition, reason, message, self._now))
        self.message = message

    def reach(self, phase: RollbackPhase) -> None:
        """Changes the phase, but never back to an earlier one, except from ``Escalated``."""
        is_later = _PHASE_ORDER.index(phase) >= _PHASE_ORDER.index(self.phase)
        self.phase = phase if is_later or self.phase is RollbackPhase.ESCALATED else self.phase


def build_status_patch(
    snapshot: CanarySnapshot, request: RollbackRequest, record: Rollback, decision: Decision
) -> StatusPatch:
    """Everything that the record does not contain yet."""
    progress = _Progress(snapshot, record)
    if decision.verdict is Verdict.ESCALATE and record.timeline.escalated_at is None:
        progress.timeline = dataclasses.replace(progress.timeline, escalated_at=snapshot.now)
        progress.add_condition(ConditionType.ESCALATED, decision.reason, decision.detail)
        progress.phase = RollbackPhase.ESCALATED
    elif decision.verdict is Verdict.ESCALATE and snapshot.zero.since is None and record.timeline.zeroed_at:
        # The canary has traffic again after an earlier escalation had ended.
        progress.message = decision.detail if record.phase is not RollbackPhase.ESCALATED else None
        progress.phase = RollbackPhase.ESCALATED
    if snapshot.writes.fallback and ConditionType.FALLBACK_APPLIED not in progress.conditions:
        message = f"a route cannot be written ({snapshot.writes.refused}); {snapshot.writes.fallback}"
        progress.add_condition(ConditionType.FALLBACK_APPLIED, Reason.WRITE_REJECTED, message)
    if is_zero_required(request, decision) or decision.reason is Reason.FAILURE_ACCEPTED:
        _add_zero(progress, snapshot, request=request, record=record, decision=decision)
    if decision.reason is Reason.ROLLBACK_ACTIVE and calm_delay(snapshot) == 0:
        progress.phase = RollbackPhase.PROVED
        progress.message = "the canary stays at 0% again"
    if decision.reason is Reason.RELEASED and snapshot.restore_patches and not snapshot.writes.refused:
        progress.add_condition(ConditionType.RESTORE_PENDING, decision.reason, "the canary has no ready pods")
    if decision.verdict is Verdict.IGNORE:
        is_zeroed = (record.timeline.zeroed_at or progress.timeline.zeroed_at) is not None
        progress.timeline = dataclasses.replace(progress.timeline, completed_at=snapshot.now)
        progress.add_condition(ConditionType.COMPLETED, decision.reason, _describe_end(snapshot, decision))
        progress.phase = _final_phase(decision, is_zeroed=is_zeroed)
    return _build_patch(snapshot, request, record, progress)


def _add_zero(
    progress: _Progress, snapshot: CanarySnapshot, request: RollbackRequest, record: Rollback, decision: Decision
) -> None:
    if record.timeline.zeroed_at is None and snapshot.zero.since is not None:
        # A route whose backend was replaced has no path to the canary any more, and is at 0 too.
        at_zero = {route.ref for route in snapshot.routes} | {change.route for change in request.weights}
        message = f"routes at 0: {', '.join(map(str, sorted(at_zero))) or 'none reach the canary'}"
        if not snapshot.routes_known and snapshot.canary is not None:
            other = (
                f"{snapshot.canary.controller} reports 0%"
                if snapshot.traffic.controller_reports_zero or snapshot.canary.referenced_pods
                else "no pods left"
            )
            message = f"{message}; {other}" if at_zero else other
        message = "; ".join(filter(None, (message, preconditions.describe_ended_pause(snapshot))))
        if snapshot.abort.ends_rollback_window and snapshot.canary is not None:
            window = "is not removed yet" if snapshot.canary.is_in_rollback_window else "is removed"
            message += f"; rollbackWindow, with which Argo Rollouts undoes an abort, {window}"
        shared = describe_shared_paths(snapshot.routes)
        if shared:
            message += f"; {shared} uses a Service that selects the canary's pods too, until they are deleted"
        progress.timeline = dataclasses.replace(progress.timeline, zeroed_at=snapshot.zero.since)
        progress.reach(RollbackPhase.ZEROED)
        progress.add_condition(ConditionType.ZEROED, decision.reason, message)
    if record.timeline.proved_at is None and snapshot.zero.proof is not None:
        progress.timeline = dataclasses.replace(progress.timeline, proved_at=snapshot.zero.proof.at)
        progress.reach(RollbackPhase.PROVED)
        progress.add_condition(ConditionType.PROVED, decision.reason, "; ".join(snapshot.zero.proof.statements))


def _build_patch(
    snapshot: CanarySnapshot, request: RollbackRequest, record: Rollback, progress: _Progress
) -> StatusPatch:
    timeline = progress.timeline
    conditions = tuple(progress.conditions.values())
    is_first = record.timeline.started_at is None
    if is_first:
        timeline = dataclasses.replace(timeline, started_at=request.received_at, decided_at=request.decided_at)
    # The replica that has written the routes can have stopped before it recorded what it had replaced.
    recorded = snapshot.opt_in_rules.get(request.revision, ()) if timeline.zeroed_at or timeline.proved_at else ()
    is_complete = not recorded and request.originals in (record.originals, ())
    originals = record.originals if is_complete else merge_originals(record.originals, request.originals, recorded)
    seconds = (timeline.zeroed_at - request.received_at).total_seconds() if timeline.zeroed_at else None
    # In the phase Failed, Flagger's status already names the ConfigMaps and Secrets of the next release.
    checksum = record.checksum or request.checksum or snapshot.checksum
    canary = snapshot.canary
    digests = canary.config_digests if is_first and canary is not None and canary.checksum == checksum else ""
    return StatusPatch(
        phase=progress.phase if progress.phase is not record.phase else None,
        revision=request.revision if is_first or (request.revision and not record.revision) else None,
        version=succession.name_version(snapshot, request) or None if is_first else None,
        timeline=timeline,
        seconds_to_zero=None if seconds is None else round(max(0.0, seconds), 6),
        checksum=checksum if checksum != record.checksum else None,
        analysis_id=request.analysis_id or None if is_first and not record.analysis_id else None,
        config_digests=digests or None,
        service=_name_service(canary) if is_first else None,
        judged=_identify(snapshot, request) if is_first else None,
        drift_corrections=snapshot.drift.corrections if _is_drift_due(snapshot, record, progress) else None,
        weights=request.weights if is_first or len(request.weights) > len(record.weights) else None,
        originals=originals if is_first or len(originals) > len(record.originals) else None,
        proof=snapshot.zero.proof.statements if timeline.proved_at is not None and snapshot.zero.proof else None,
        conditions=conditions if conditions != record.conditions else None,
        message=progress.message,
        next_template=succession.find_served_template(snapshot, request) or None if is_first else None,
    )


def _name_service(canary: Canary | None) -> str | None:
    stable = () if canary is None or canary.has_controller else canary.backends.stable
    return min((backend.service for backend in stable), default=None)


def _identify(snapshot: CanarySnapshot, request: RollbackRequest) -> JudgedVersion | None:
    """None if the next release has begun before the first status."""
    canary = snapshot.canary
    if canary is None or canary.revision != request.revision or request.checksum not in {"", canary.checksum}:
        return None
    return overrules.identify(canary, snapshot.workload)


def _is_drift_due(snapshot: CanarySnapshot, record: Rollback, progress: _Progress) -> bool:
    """Whether to write the number of drift corrections.

    Another client can raise the weight ten times a second for minutes. So the number is written when it has doubled,
    after a pause, and with each important change.
    """
    count = snapshot.drift.corrections
    if count <= record.drift_corrections:
        return False
    is_important = progress.timeline.escalated_at is not None or progress.timeline.proved_at is not None
    has_doubled = count.bit_length() > record.drift_corrections.bit_length()
    return progress.phase in FINISHED or is_important or has_doubled or drift_update_delay(snapshot) == 0


def drift_update_delay(snapshot: CanarySnapshot) -> float | None:
    """Seconds until the number of drift corrections is written. ``None`` if the record has it."""
    record = snapshot.record
    if record is None or record.is_finished or snapshot.drift.last_at is None:
        return None
    if snapshot.drift.corrections <= record.drift_corrections:
        return None
    return max(0.0, _DRIFT_PAUSE_SECONDS - (snapshot.now - snapshot.drift.last_at).total_seconds())


def calm_delay(snapshot: CanarySnapshot) -> float | None:
    """Seconds until a rollback that has escalated after its proof counts as proved again. ``None`` for all others."""
    record = snapshot.record
    since = snapshot.zero.since
    if record is None or since is None or record.phase is not RollbackPhase.ESCALATED or not record.timeline.proved_at:
        return None
    return max(0.0, correction_rate.CALM_SECONDS - (snapshot.now - since).total_seconds())


def _final_phase(decision: Decision, *, is_zeroed: bool) -> RollbackPhase:
    if decision.reason is Reason.DRY_RUN:
        return RollbackPhase.DRY_RUN
    if decision.reason in _FAILED_ENDINGS or not is_zeroed:
        return RollbackPhase.FAILED
    return RollbackPhase.COMPLETED


def _describe_end(snapshot: CanarySnapshot, decision: Decision) -> str:
    if decision.reason is Reason.RELEASED and snapshot.restore_patches:
        left = ", ".join(str(patch.route) for patch in snapshot.restore_patches)
        why = (
            ", because the write was rejected" if snapshot.writes.refused else " until the canary has ready pods again"
        )
        return f"{decision.reason}: {decision.detail}; not restored{why}: {left}"
    if decision.reason is not Reason.DRY_RUN:
        return f"{decision.reason}: {decision.detail}"
    patches = list_zero_patches(snapshot.routes)
    changes = [
        f"{change.route} {change.path}: {change.before:g}% -> {change.after:g}%"
        for patch in patches
        for change in patch.changes
    ]
    return "dry run; would write " + ("; ".join(changes) if changes else "nothing, the routes are at 0")


def build_superseded_patch(snapshot: CanarySnapshot, record: Rollback, canary: Canary) -> StatusPatch:
    has_other_configs = succession.has_other_configs(record, canary)
    is_same_revision = canary.revision == record.revision and not has_other_configs
    again = "analysed with other ConfigMaps or Secrets" if has_other_configs else "analysed again"
    state = again if canary.revision == record.revision else "being rolled out"
    message = (
        f"{Reason.NEW_REVISION_BEGAN}: revision {canary.revision} is {state}, this rollback was for {record.revision}"
    )
    condition = Condition(ConditionType.COMPLETED, Reason.NEW_REVISION_BEGAN, message, snapshot.now)
    return StatusPatch(
        phase=RollbackPhase.COMPLETED if record.timeline.zeroed_at else RollbackPhase.FAILED,
        timeline=Timeline(
            started_at=record.started_at if record.timeline.started_at is None else None,
            completed_at=snapshot.now,
            next_revision_began_at=None if is_same_revision else canary.analysis_started_at,
        ),
        originals=None if record.originals or record.dry_run else snapshot.opt_in_rules.get(record.revision),
        conditions=(*record.conditions, condition),
        message=message,
    )
