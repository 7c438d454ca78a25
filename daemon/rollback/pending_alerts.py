"""Evaluates the alerts of one pass, and answers each as soon as its effect is stored in the cluster."""

import asyncio
import dataclasses
import datetime
import functools
from collections.abc import Callable, Collection, Sequence

from daemon.model import protocols
from daemon.model.alert import Alert, AlertAction, AlertSource, LabelNames, PolicyRule
from daemon.model.annotations import MAX_ALERT_PAUSES
from daemon.model.canary import NO_REVISION, Canary, CanaryRef
from daemon.model.decision import CanarySnapshot, Decision, Reason, RollbackRequest, Verdict
from daemon.model.rollback import AlertRecord, Grounds, Trigger
from daemon.model.snapshot_parts import AlertEvidence
from daemon.model.steps import AddAlertPause, CreateRollback, RemoveAlertPause, Step, StepResult
from daemon.rollback.policy import evaluation, preconditions, resolved_alerts
from daemon.rollback.policy.active_rollback import ActiveRollback, State
from daemon.rollback.policy.rollback_records import add_route_changes
from daemon.rollback.reconcile_state import ReconcileState
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.util import errors, system

REQUESTED_BY = "alertmanager"
_SIGHTING_INTERVAL = datetime.timedelta(minutes=1)
"""The shortest time between two updates of when a pause's alert was last seen. Each update is a write, and polls come
every few seconds."""


@dataclasses.dataclass(slots=True, eq=False)
class PendingAlert:
    """An alert that waits for its answer."""

    alert: Alert
    rule: PolicyRule
    canary: CanaryRef
    received_at: datetime.datetime
    answer: asyncio.Future[Decision]
    source: AlertSource = AlertSource.ALERTMANAGER
    matched_by: str = ""
    evidence: AlertEvidence = dataclasses.field(default_factory=AlertEvidence)

    def reply(self, decision: Decision) -> None:
        if not self.answer.done():
            self.answer.set_result(decision)

    def fail(self, problem: str) -> None:
        """Answers the alert with an error, so that the sender must send it again."""
        if not self.answer.done():
            self.answer.set_exception(errors.NotPersisted(problem))


@dataclasses.dataclass(slots=True)
class PendingReplies:
    """The alerts of one pass that wait for a write."""

    for_gate: dict[Step, list[tuple[PendingAlert, Decision]]] = dataclasses.field(default_factory=dict)
    """The alerts that wait for a pause to be added or removed, by the step that does it."""
    for_record: list[tuple[PendingAlert, Decision]] = dataclasses.field(default_factory=list)
    """The alerts that wait until the record of the rollback exists."""
    reports: list[Callable[[], None]] = dataclasses.field(default_factory=list)
    """The pending calls of the observer. They take as long as the decisions, so they run when the writes are sent
    (invariant 2)."""

    def report(self) -> None:
        reports = self.reports
        self.reports = []
        for report in reports:
            report()

    def answer_step(self, result: StepResult, *, durable: bool) -> None:
        """Answers the alerts that waited for this step. ``durable`` says whether the record of the rollback exists."""
        if isinstance(result.step, AddAlertPause | RemoveAlertPause):
            # An object that refuses all annotations has no pause, so the end of an alert needs no write there.
            is_optional = isinstance(result.step, RemoveAlertPause) and not result.step.fingerprints
            stored = result.error is None or (
                is_optional and isinstance(result.error, errors.Rejected | errors.NotFound)
            )
            _answer(self.for_gate.get(result.step, []), stored=stored, problem=str(result.error))
        elif isinstance(result.step, CreateRollback):
            problem = str(result.error or "the record belongs to another rollback")
            _answer(self.for_record, stored=durable, problem=problem)

    def answer_recorded(self) -> None:
        """Answers the alerts of a rollback whose record exists already."""
        _answer(self.for_record, stored=True, problem="")

    def answer_rest(self, *, durable: bool) -> None:
        """Answers the alerts that still wait at the end of the pass."""
        _answer(self.for_record, stored=durable, problem="the rollback has ended; send the alert again")
        for pending_alerts in self.for_gate.values():
            _answer(pending_alerts, stored=False, problem="the step was not executed; send the alert again")


def _answer(pending_alerts: Sequence[tuple[PendingAlert, Decision]], *, stored: bool, problem: str) -> None:
    for pending, decision in pending_alerts:
        if stored:
            pending.reply(decision)
        else:
            pending.fail(f"the decision cannot be stored now: {problem}")


class AlertEvaluator:
    """Evaluates alerts with the snapshot of their canary, and starts rollbacks in the reconcile state."""

    def __init__(
        self,
        *,
        snapshots: SnapshotBuilder,
        observer: protocols.Observer,
        clock: system.Clock,
        labels: LabelNames,
        dry_run: bool,
    ) -> None:
        self._snapshots = snapshots
        self._observer = observer
        self._clock = clock
        self._labels = labels
        self._dry_run = dry_run

    def evaluate(
        self, pending_alerts: Sequence[PendingAlert], state: ReconcileState, snapshot: CanarySnapshot
    ) -> PendingReplies:
        """Evaluates the alerts of a pass. Answers those that need no write, and returns the others."""
        replies = PendingReplies()
        # Drills come last, so that they find the rollbacks of real alerts.
        for pending in sorted(pending_alerts, key=lambda pending: pending.alert.is_drill):
            try:
                decision = evaluation.evaluate_alert(
                    snapshot, pending.alert, rule=pending.rule, labels=self._labels, evidence=pending.evidence
                )
            except Exception as error:  # noqa: BLE001 - reported and answered 503; the other alerts are still evaluated
                self._observer.reconcile_failed(state.ref, error)
                pending.fail(f"the alert could not be evaluated: {type(error).__name__}")
                continue

            if not pending.alert.firing:
                state.remember_resolved(pending.alert.key)
            if decision.reason is Reason.RESOLVED_KEEPS_ROLLBACK:
                state.expect_late_pauses(snapshot.now)
            replies.reports.append(
                functools.partial(self._observer.alert_evaluated, pending.source, decision, state.ref, pending.alert)
            )

            match decision.verdict:
                case Verdict.IGNORE | Verdict.PAUSE | Verdict.RESUME:
                    step = _gate_step(snapshot, pending, decision)
                    if step is None or not _has_room(snapshot.canary, replies.for_gate, step):
                        pending.reply(decision)
                    else:
                        replies.for_gate.setdefault(step, []).append((pending, decision))
                case Verdict.ROLL_BACK | Verdict.ESCALATE:
                    pause = evaluation.build_lasting_pause(snapshot, pending.alert, decision, pending.evidence)
                    if pause is not None and not self._dry_run:
                        state.remember_alert_pause(pause)
                    if state.request is None or self._replaces(pending, state.request):
                        request = self._begin_rollback(state, snapshot, pending, decision)
                        replies.reports.append(
                            functools.partial(self._observer.rollback_decided, state.ref, request, decision)
                        )
                        snapshot = dataclasses.replace(snapshot, request=request)
                    replies.for_record.append((pending, decision))
        return replies

    def _replaces(self, pending: PendingAlert, request: RollbackRequest) -> bool:
        """Whether the alert replaces the active request, because a dry run does not prevent a real rollback. The record
        of the dry run is finished afterwards."""
        return request.dry_run and not self._dry_run and not pending.alert.is_drill

    def _begin_rollback(
        self, state: ReconcileState, snapshot: CanarySnapshot, pending: PendingAlert, decision: Decision
    ) -> RollbackRequest:
        canary = snapshot.canary
        assert canary is not None  # noqa: S101 - evaluate_alert() ignores alerts without a canary
        alert = pending.alert
        dry_run = self._dry_run or alert.is_dry_run or (alert.is_drill and not canary.is_drill)
        parts = (alert.name or decision.reason.value, preconditions.describe_unwritable_routes(snapshot))
        text = "; ".join(filter(None, parts))
        request = RollbackRequest(
            canary=canary.ref,
            revision=canary.revision,
            trigger=Trigger.ALERT,
            reason=f"{decision.reason}: {text}" if alert.name else text,
            grounds=Grounds(decision.reason.value, text),
            requested_by=REQUESTED_BY,
            alert=_alert_record(alert, pending.matched_by),
            dry_run=dry_run,
            received_at=pending.received_at,
            decided_at=self._clock.now(),
            record_name=self._snapshots.next_record_name(canary, dry_run=dry_run),
            checksum=canary.checksum,
            analysis_id=canary.analysis_id,
            severity=pending.rule.severity,
            is_drill=alert.is_drill,
        )
        request = add_route_changes(request, snapshot)
        state.begin(ActiveRollback(request, State.ZEROING))
        return request


def _alert_record(alert: Alert, matched_by: str) -> AlertRecord:
    return AlertRecord(
        fingerprint=alert.fingerprint,
        starts_at=alert.starts_at,
        labels=alert.labels,
        annotations=alert.annotations,
        generator_url=alert.generator_url,
        external_url=alert.external_url,
        matched_by=matched_by,
    )


def _has_room(canary: Canary | None, planned: Collection[Step], step: Step) -> bool:
    """Whether the canary object can take the pause of ``step``, beside those that this pass has ``planned``."""
    if canary is None or not isinstance(step, AddAlertPause):
        return True
    added = [other.pause for other in planned if isinstance(other, AddAlertPause)]
    fingerprints = {pause.fingerprint for pause in (*canary.alert_pauses, *added)}
    if len(fingerprints) < MAX_ALERT_PAUSES or step.pause.fingerprint in fingerprints:
        return True
    # One pause closes the gate. Notes close none, so they must not keep the first pause out.
    is_held = any(pause.revision != NO_REVISION for pause in (*canary.active_alert_pauses, *added))
    return not is_held and step.pause.revision != NO_REVISION


def _gate_step(snapshot: CanarySnapshot, pending: PendingAlert, decision: Decision) -> Step | None:
    """Returns the step that pauses or resumes the canary. ``None`` if nothing has to be written."""
    canary = snapshot.canary
    alert = pending.alert
    if snapshot.is_by_replicas:
        return None
    if not alert.firing:
        return resolved_alerts.plan_resolution(snapshot, alert, pending.rule, decision)
    if canary is None:
        return None

    pause = None
    if decision.verdict is not Verdict.IGNORE:
        pause = evaluation.build_pause(canary, alert, decision)
    elif pending.rule.action is AlertAction.ROLLBACK:
        pause = evaluation.build_ignored_pause(snapshot, alert, decision, pending.evidence)
    if pause is None or canary.has_resumed(pause):
        return None

    stored = next((known for known in canary.known_alerts if known == pause), None)
    if decision.verdict is Verdict.IGNORE:
        return None if stored else AddAlertPause(canary.ref, pause)
    is_full = len(canary.alert_pauses) >= MAX_ALERT_PAUSES  # so many sightings are not worth their writes
    if stored is not None and (is_full or snapshot.now - stored.last_seen < _SIGHTING_INTERVAL):
        return None
    return AddAlertPause(canary.ref, dataclasses.replace(pause, seen_at=snapshot.now))
