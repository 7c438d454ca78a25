"""Computes the status of a ``Rollback``: the phase, times and conditions that its record does not contain yet.

- A patch has only the fields that change. All others are ``None``.
- Each time and each condition is written once.
- The phase does not go back, except to ``Escalated`` and from there.
- The first status also says which version is rolled back.
- The number of drift corrections is not written after each correction.
"""

import dataclasses
import datetime

from daemon.cluster.policy import overrules
from daemon.model.canary import Canary
from daemon.model.decision import NO_TRAFFIC_CHANGE_REASONS, CanarySnapshot, Decision, Reason, RollbackRequest, Verdict
from daemon.model.overrule import JudgedVersion
from daemon.model.rollback import FINISHED, Condition, ConditionType, Rollback, RollbackPhase, StatusPatch, Timeline
from daemon.model.route import OriginalValue, describe_shared_paths, list_zero_patches
from daemon.rollback.policy import correction_rate, preconditions, succession
from daemon.rollback.policy.rollback_records import merge_originals

_FAILED_ENDINGS = frozenset({Reason.REVISION_PROMOTED, Reason.NO_ACTIVE_CANARY})
"""Reasons with which a rollback ends although the canary did not stay at 0."""

_PHASE_ORDER = (
    RollbackPhase.PENDING,
    RollbackPhase.ESCALATED,
    RollbackPhase.ZEROED,
    RollbackPhase.PROVED,
    RollbackPhase.DRY_RUN,
    RollbackPhase.FAILED,
    RollbackPhase.COMPLETED,
)
"""The phases from the earliest to the latest."""

_DRIFT_PAUSE_SECONDS = 1.0
"""The number of drift corrections is written when no other correction follows within this time."""


def is_zero_required(request: RollbackRequest, decision: Decision) -> bool:
    """Whether the rollback sets routes to zero. Some escalations move no traffic (invariant 9)."""
    if request.dry_run or decision.verdict not in {Verdict.ROLL_BACK, Verdict.ESCALATE}:
        return False
    return decision.reason not in NO_TRAFFIC_CHANGE_REASONS


class _Progress:
    """Collects the phase, times and conditions that a rollback has reached since the last status update."""

    def __init__(self, snapshot: CanarySnapshot, record: Rollback) -> None:
        self._now = snapshot.now
        self.phase = record.phase
        self.timeline = Timeline()
        self.conditions = {condition.type: condition for condition in record.conditions}
        self.message: str | None = None
        self.ending: str | None = None
        self.statement: str | None = None

    def say(self, message: str, statement: str = "") -> None:
        """Sets the message of the status. ``statement`` is the message without its command, if it has one."""
        self.message = message
        self.statement = statement

    def add_condition(self, condition: ConditionType, reason: str, message: str, *, statement: str = "") -> None:
        """Adds the condition unless the record has it. Its message becomes that of the status in any case."""
        self.conditions.setdefault(condition, Condition(condition, reason, message, self._now))
        self.say(message, statement)

    def reach(self, phase: RollbackPhase) -> None:
        """Changes the phase, but never back to an earlier one, except from ``Escalated``."""
        is_later = _PHASE_ORDER.index(phase) >= _PHASE_ORDER.index(self.phase)
        if is_later or self.phase is RollbackPhase.ESCALATED:
            self.phase = phase


def build_status_patch(
    snapshot: CanarySnapshot, request: RollbackRequest, record: Rollback, decision: Decision
) -> StatusPatch:
    """The patch with everything that the record does not contain yet.

    If several of the steps below set the phase or the message, the last one counts.
    """
    progress = _Progress(snapshot, record)
    if decision.verdict is Verdict.ESCALATE:
        _add_escalation(progress, snapshot, record, decision)

    if snapshot.writes.fallback and ConditionType.FALLBACK_APPLIED not in progress.conditions:
        message = f"a route cannot be written ({snapshot.writes.refused}); {snapshot.writes.fallback}"
        progress.add_condition(ConditionType.FALLBACK_APPLIED, Reason.WRITE_REJECTED, message)

    if is_zero_required(request, decision) or decision.reason is Reason.FAILURE_ACCEPTED:
        _add_zero_and_proof(progress, snapshot, request=request, record=record, decision=decision)

    is_calm_again = decision.reason is Reason.ROLLBACK_ACTIVE and calm_delay(snapshot) == 0
    if is_calm_again:
        progress.phase = RollbackPhase.PROVED
        progress.say("the canary stays at 0% again")

    if decision.reason is Reason.RELEASED and snapshot.restore_patches and not snapshot.writes.refused:
        progress.add_condition(ConditionType.RESTORE_PENDING, decision.reason, "the canary has no ready pods")

    if decision.verdict is Verdict.IGNORE:
        _add_end(progress, snapshot, record, decision)
    return _build_patch(snapshot, request, record, progress)


def _add_escalation(progress: _Progress, snapshot: CanarySnapshot, record: Rollback, decision: Decision) -> None:
    """Notes the first escalation with its time and condition. A later one only changes the phase and the message."""
    if record.timeline.escalated_at is None:
        progress.timeline = dataclasses.replace(progress.timeline, escalated_at=snapshot.now)
        progress.add_condition(ConditionType.ESCALATED, decision.reason, decision.detail, statement=decision.statement)
        progress.phase = RollbackPhase.ESCALATED
        return

    has_traffic_again = snapshot.zero.since is None and record.timeline.zeroed_at is not None
    earlier_escalation_has_ended = record.phase is not RollbackPhase.ESCALATED
    if has_traffic_again and earlier_escalation_has_ended:
        progress.say(decision.detail, decision.statement)
        progress.phase = RollbackPhase.ESCALATED


def _add_zero_and_proof(
    progress: _Progress, snapshot: CanarySnapshot, request: RollbackRequest, record: Rollback, decision: Decision
) -> None:
    """Notes that the routes are at 0, and that this is proved, if the record does not say so yet."""
    if record.timeline.zeroed_at is None and snapshot.zero.since is not None:
        progress.timeline = dataclasses.replace(progress.timeline, zeroed_at=snapshot.zero.since)
        progress.reach(RollbackPhase.ZEROED)
        progress.add_condition(ConditionType.ZEROED, decision.reason, _describe_zero(snapshot, request))

    if record.timeline.proved_at is None and snapshot.zero.proof is not None:
        progress.timeline = dataclasses.replace(progress.timeline, proved_at=snapshot.zero.proof.at)
        progress.reach(RollbackPhase.PROVED)
        progress.add_condition(ConditionType.PROVED, decision.reason, "; ".join(snapshot.zero.proof.statements))


def _describe_zero(snapshot: CanarySnapshot, request: RollbackRequest) -> str:
    """The message of the condition ``Zeroed``: what is at 0, and what else a person must know."""
    canary = snapshot.canary
    parts = [_describe_closed_paths(snapshot, request)]
    if ended_pause := preconditions.describe_ended_pause(snapshot):
        parts.append(ended_pause)
    if snapshot.abort.ends_rollback_window and canary is not None:
        state = "is not removed yet" if canary.is_in_rollback_window else "is removed"
        parts.append(f"rollbackWindow, with which Argo Rollouts undoes an abort, {state}")
    if shared := describe_shared_paths(snapshot.routes):
        parts.append(f"{shared} uses a Service that selects the canary's pods too, until they are deleted")
    return "; ".join(parts)


def _describe_closed_paths(snapshot: CanarySnapshot, request: RollbackRequest) -> str:
    """Names the routes at 0. For paths that Pullback cannot read, it says why they count as closed."""
    # A route whose backend was replaced has no path to the canary any more, and is at 0 too.
    at_zero = {route.ref for route in snapshot.routes} | {change.route for change in request.weights}
    routes = f"routes at 0: {', '.join(map(str, sorted(at_zero))) or 'none reach the canary'}"
    canary = snapshot.canary
    if snapshot.routes_known or canary is None:
        return routes

    if snapshot.traffic.controller_reports_zero or canary.referenced_pods:
        unread_paths = f"{canary.controller} reports 0%"
    else:
        unread_paths = "no pods left"
    return f"{routes}; {unread_paths}" if at_zero else unread_paths


def _add_end(progress: _Progress, snapshot: CanarySnapshot, record: Rollback, decision: Decision) -> None:
    """Notes the end of the rollback, with its final phase."""
    is_zeroed = (record.timeline.zeroed_at or progress.timeline.zeroed_at) is not None
    progress.timeline = dataclasses.replace(progress.timeline, completed_at=snapshot.now)
    if decision.reason is Reason.DRY_RUN:
        progress.ending = message = _describe_dry_run(snapshot)
    else:
        progress.ending = _describe_end(snapshot, decision)
        message = f"{decision.reason}: {progress.ending}"
    progress.add_condition(ConditionType.COMPLETED, decision.reason, message, statement=decision.statement)
    progress.phase = _final_phase(decision, is_zeroed=is_zeroed)


def _build_patch(
    snapshot: CanarySnapshot, request: RollbackRequest, record: Rollback, progress: _Progress
) -> StatusPatch:
    """The patch that writes the progress into the record. A field that is ``None`` does not change."""
    is_first = record.timeline.started_at is None
    timeline = progress.timeline
    if is_first:
        timeline = dataclasses.replace(timeline, started_at=request.received_at, decided_at=request.decided_at)

    # In the phase Failed, Flagger's status already names the ConfigMaps and Secrets of the next release.
    checksum = record.checksum or request.checksum or snapshot.checksum
    originals = _collect_originals(snapshot, request, record, timeline)
    conditions = tuple(progress.conditions.values())
    new_proof = snapshot.zero.proof if timeline.proved_at is not None else None
    return StatusPatch(
        # How far the rollback has come
        phase=progress.phase if progress.phase is not record.phase else None,
        timeline=timeline,
        seconds_to_zero=_seconds_to_zero(request, timeline.zeroed_at) if timeline.zeroed_at else None,
        proof=new_proof.statements if new_proof else None,
        conditions=conditions if conditions != record.conditions else None,
        message=progress.message,
        ending=progress.ending,
        statement=progress.statement if progress.statement != record.statement else None,
        drift_corrections=snapshot.drift.corrections if _is_drift_due(snapshot, record, progress) else None,
        # What a later status can still add
        revision=request.revision if is_first or (request.revision and not record.revision) else None,
        checksum=checksum if checksum != record.checksum else None,
        weights=request.weights if is_first or len(request.weights) > len(record.weights) else None,
        originals=originals if is_first or len(originals) > len(record.originals) else None,
        # What only the first status has
        version=(succession.name_version(snapshot, request) or None) if is_first else None,
        analysis_id=(request.analysis_id or None) if is_first and not record.analysis_id else None,
        config_digests=_find_config_digests(snapshot.canary, checksum) if is_first else None,
        service=_name_service(snapshot.canary) if is_first else None,
        judged=_identify(snapshot, request) if is_first else None,
        next_template=(succession.find_served_template(snapshot, request) or None) if is_first else None,
    )


def _collect_originals(
    snapshot: CanarySnapshot, request: RollbackRequest, record: Rollback, new_times: Timeline
) -> tuple[OriginalValue, ...]:
    """All known values that the rollback has replaced in the routes.

    The replica that has written the routes can have stopped before it recorded what it had replaced. So the patch that
    notes the zero or its proof also adds the opt-in rules from the record of the revision.
    """
    notes_zero = new_times.zeroed_at or new_times.proved_at
    opt_in_rules = snapshot.opt_in_rules.get(request.revision, ()) if notes_zero else ()
    is_complete = not opt_in_rules and request.originals in (record.originals, ())
    return record.originals if is_complete else merge_originals(record.originals, request.originals, opt_in_rules)


def _seconds_to_zero(request: RollbackRequest, zeroed_at: datetime.datetime) -> float:
    """The seconds from the receipt of the request until the routes were at 0. Never negative."""
    return round(max(0.0, (zeroed_at - request.received_at).total_seconds()), 6)


def _find_config_digests(canary: Canary | None, checksum: str) -> str | None:
    """The digests of the canary's ConfigMaps and Secrets, if it has any and is still the release with this checksum."""
    if canary is None or canary.checksum != checksum:
        return None
    return canary.config_digests or None


def _name_service(canary: Canary | None) -> str | None:
    """The stable Service of a canary without a controller. None for other canaries."""
    if canary is None or canary.has_controller:
        return None
    return min((backend.service for backend in canary.backends.stable), default=None)


def _identify(snapshot: CanarySnapshot, request: RollbackRequest) -> JudgedVersion | None:
    """The version that is rolled back. None if the next release has begun before the first status."""
    canary = snapshot.canary
    if canary is None or canary.revision != request.revision or request.checksum not in {"", canary.checksum}:
        return None
    return overrules.identify(canary, snapshot.workload)


def _is_drift_due(snapshot: CanarySnapshot, record: Rollback, progress: _Progress) -> bool:
    """Whether to write the number of drift corrections.

    Another client can raise the weight ten times a second for minutes. So the number is written when it has doubled (at
    1, 2, 4, 8 and so on), after a pause, and with each important change. If the record has 4, the count 7 waits for a
    second without a correction, and the count 8 is written at once.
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
    """Seconds until a rollback that has escalated after its proof counts as proved again. ``None`` for all others.

    The routes must stay at 0 for ``correction_rate.CALM_SECONDS``. After 5 of those 20 seconds, 15 remain.
    """
    record = snapshot.record
    zero_since = snapshot.zero.since
    if record is None or zero_since is None:
        return None
    has_escalated_after_proof = record.phase is RollbackPhase.ESCALATED and record.timeline.proved_at is not None
    if not has_escalated_after_proof:
        return None
    return max(0.0, correction_rate.CALM_SECONDS - (snapshot.now - zero_since).total_seconds())


def _final_phase(decision: Decision, *, is_zeroed: bool) -> RollbackPhase:
    """The phase in which a rollback ends. It has failed if the canary did not reach 0, or did not stay there."""
    if decision.reason is Reason.DRY_RUN:
        return RollbackPhase.DRY_RUN
    if decision.reason in _FAILED_ENDINGS or not is_zeroed:
        return RollbackPhase.FAILED
    return RollbackPhase.COMPLETED


def _describe_end(snapshot: CanarySnapshot, decision: Decision) -> str:
    """Says how a real rollback has ended, and which routes a release has not restored."""
    ending = decision.detail
    if decision.reason is not Reason.RELEASED or not snapshot.restore_patches:
        return ending

    routes = ", ".join(str(patch.route) for patch in snapshot.restore_patches)
    if snapshot.writes.refused:
        return f"{ending}; not restored, because the write was rejected: {routes}"
    return f"{ending}; not restored until the canary has ready pods again: {routes}"


def _describe_dry_run(snapshot: CanarySnapshot) -> str:
    """Says which weights a real rollback would write."""
    changes = [
        f"{change.route} {change.path}: {change.before:g}% -> {change.after:g}%"
        for patch in list_zero_patches(snapshot.routes)
        for change in patch.changes
    ]
    return "dry run; would write " + ("; ".join(changes) if changes else "nothing, the routes are at 0")


def build_superseded_patch(snapshot: CanarySnapshot, record: Rollback, canary: Canary) -> StatusPatch:
    """The patch that closes a record, because the canary has a new revision, other configuration or a new analysis."""
    if canary.revision != record.revision:
        state = "being rolled out"
        next_revision_began_at = canary.analysis_started_at
    elif succession.has_other_configs(record, canary):
        state = "analysed with other ConfigMaps or Secrets"
        next_revision_began_at = canary.analysis_started_at
    else:
        state = "analysed again"
        next_revision_began_at = None

    ending = f"revision {canary.revision} is {state}, this rollback was for {record.revision}"
    message = f"{Reason.NEW_REVISION_BEGAN}: {ending}"
    condition = Condition(ConditionType.COMPLETED, Reason.NEW_REVISION_BEGAN, message, snapshot.now)
    return StatusPatch(
        phase=RollbackPhase.COMPLETED if record.timeline.zeroed_at else RollbackPhase.FAILED,
        timeline=Timeline(
            started_at=record.started_at if record.timeline.started_at is None else None,
            completed_at=snapshot.now,
            next_revision_began_at=next_revision_began_at,
        ),
        originals=None if record.originals or record.dry_run else snapshot.opt_in_rules.get(record.revision),
        conditions=(*record.conditions, condition),
        message=message,
        ending=ending,
        statement="",
    )
