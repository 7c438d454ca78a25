"""Reconciles one canary: snapshot, evaluate, plan, execute. Each pass does only the missing steps."""

import asyncio
import contextlib
import dataclasses
import functools
from collections.abc import Awaitable, Callable, Sequence

from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.canary import CanaryRef
from daemon.model.decision import ENDING_REASONS, NO_TRAFFIC_CHANGE_REASONS, CanarySnapshot, Decision, Reason, Verdict
from daemon.model.gitops import WeightDrift
from daemon.model.rollback import RollbackPhase
from daemon.model.route import RouteStatus
from daemon.model.steps import (
    AbortRollout,
    AddAlertPause,
    CreateRollback,
    Fallback,
    Plan,
    PlanResult,
    RemoveAlertPause,
    SetRouteToZero,
    Step,
    StepResult,
    UpdateRollback,
)
from daemon.rollback.executor import Executor
from daemon.rollback.live_reader import LiveReader
from daemon.rollback.pending_alerts import AlertEvaluator, PendingAlert, PendingReplies
from daemon.rollback.policy import (
    active_rollback,
    drift,
    evaluation,
    messages,
    preconditions,
    resolved_alerts,
    rollback_plan,
    rollback_progress,
)
from daemon.rollback.policy.active_rollback import State
from daemon.rollback.policy.rollback_records import is_covered
from daemon.rollback.reconcile_state import ReconcileState, ReconcileStates
from daemon.rollback.rollback_tracking import find_record, track_rollback
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.traffic.routing import routes
from daemon.util import errors, system
from daemon.util.concurrency import backoff

_RELEASE_POLL_SECONDS = 0.25
"""The time between two passes while a released rollback waits until its routes can be restored."""
_LATE_PAUSE_POLL_SECONDS = 5.0
"""The time between two passes while another replica can still write the pause of a resolved alert."""
_CORRECTION_READ_SECONDS = 0.25
"""The longest time for which a drift correction waits for its read."""
_MAX_IMMEDIATE_RETRIES = 5
"""How many passes can follow each other without a pause after conflicts, or while another client changes the routes
back."""


@dataclasses.dataclass(frozen=True, slots=True)
class ReconcileTiming:
    """Backoff after a failed pass, in seconds."""

    backoff_initial: float = 0.05
    backoff_max: float = 2.0
    """The longest pause for every error except 429, for which it is twice as long."""


class Reconciler:
    """Runs one pass at a time for each canary. The work queue of the canary ensures this."""

    def __init__(
        self,
        *,
        store: Store,
        states: ReconcileStates,
        snapshots: SnapshotBuilder,
        alert_evaluator: AlertEvaluator,
        executor: Executor,
        observer: protocols.Observer,
        random_source: system.Random,
        timing: ReconcileTiming,
        fallback: Fallback,
        argocd_namespace: str = "argocd",
        live: LiveReader,
    ) -> None:
        """``argocd_namespace`` is the namespace of Applications that a route names without a namespace."""
        self._store = store
        self._states = states
        self._snapshots = snapshots
        self._alert_evaluator = alert_evaluator
        self._executor = executor
        self._observer = observer
        self._random_source = random_source
        self._timing = timing
        self._fallback = fallback
        self._argocd_namespace = argocd_namespace
        self._live = live

    async def reconcile(self, ref: CanaryRef, pending_alerts: Sequence[PendingAlert]) -> float | None:
        """Runs one pass, and returns the seconds until the next. ``None`` if only a change in the cluster or an alert
        needs one."""
        await self._store.wait_for_updates(ref)
        if not pending_alerts:  # an alert can cause the first zero of another revision
            await self._read_before_correction(ref)
        state = self._states.get_or_create(ref)
        replies, snapshot = self._evaluate_alerts(state, pending_alerts)
        decision = self._decide(state, snapshot)

        # These can concern the same annotations as the alerts, so they wait for the next pass.
        tidying = (
            ()
            if replies.for_gate
            else (
                *self._plan_late_pauses(state, snapshot),
                *rollback_plan.plan_alert_pauses(snapshot),
                *resolved_alerts.plan_expiry(snapshot),
            )
        )
        steps = [*replies.for_gate, *tidying, *rollback_plan.plan_superseded_records(snapshot)]
        was_zero = state.rollback is not None and state.rollback.was_zero
        if decision is not None:
            planned = rollback_plan.plan_rollback(snapshot, decision, self._fallback).steps
            steps += [self._with_guard(step) for step in planned] if was_zero else planned
        if state.is_recorded:
            replies.answer_recorded()
        if not pending_alerts and steps and all(map(_is_progress, steps)) and self._store.defer_in_burst(ref):
            return None

        unwritten_routes = sum(isinstance(step, SetRouteToZero) for step in steps)

        def handle_result(step_result: StepResult) -> None:
            nonlocal unwritten_routes
            if isinstance(step_result.step, SetRouteToZero) and step_result.error is None:
                unwritten_routes -= 1
                if not unwritten_routes:
                    state.apply(active_rollback.RoutesWritten())
            if isinstance(step_result.step, CreateRollback) and state.request is not None:
                exists = step_result.error is None and self._is_open(step_result.step)
                state.apply(active_rollback.Recorded(state.request.record_name, exists))
            replies.answer_step(step_result, durable=state.is_recorded)
            replies.report()

        hold_zero = functools.partial(self._hold_zero, state)
        confirm = self._build_confirmation(state, steps)
        result = await self._executor.execute(Plan(tuple(steps)), handle_result, hold_zero, confirm=confirm)

        replies.answer_rest(durable=state.is_recorded)
        replies.report()
        requeue_after = self._record_result(state, snapshot, decision, result, was_zero=was_zero)
        if state.is_empty:
            self._states.forget(ref)
        if state.late_pauses_until is not None and (requeue_after is None or requeue_after > _LATE_PAUSE_POLL_SECONDS):
            return _LATE_PAUSE_POLL_SECONDS
        return requeue_after

    def _evaluate_alerts(
        self, state: ReconcileState, pending_alerts: Sequence[PendingAlert]
    ) -> tuple[PendingReplies, CanarySnapshot]:
        """Evaluates the alerts with one observation of the cluster. The returned snapshot includes what the alerts have
        started."""
        observed = self._snapshots.observe(state.ref)
        snapshot = self._track(state, observed)
        if snapshot.canary is not None:
            ended = filter(snapshot.canary.has_resolved, tuple(state.pending_alert_pauses.values()))
            state.forget_written_pauses((*snapshot.canary.alert_pauses, *ended))
        replies = self._alert_evaluator.evaluate(pending_alerts, state, snapshot)
        if state.request is not None and state.request is not snapshot.request:
            observed = dataclasses.replace(observed, now=state.request.decided_at)
        return replies, self._track(state, observed) if pending_alerts else snapshot

    def _build_confirmation(self, state: ReconcileState, steps: Sequence[Step]) -> Callable[[Step], Awaitable[None]]:
        """Builds the confirmation that precedes each step. Only the steps that permit or end something wait for a live
        read. The others are sent beside it."""
        is_adopted = state.rollback is not None and state.rollback.is_adopted
        needs_read = functools.partial(rollback_plan.needs_live_read, is_adopted=is_adopted)
        read = self._live.expect_unchanged(state.ref) if any(map(needs_read, steps)) else None

        async def confirm(step: Step) -> None:
            if read is not None and needs_read(step):
                await read()

        return confirm

    async def _read_before_correction(self, ref: CanaryRef) -> None:
        """Makes a live read before a drift correction, because after the first zero, a raised route can belong to the
        fix. Without a quick answer, the cache decides."""
        state = self._states.get(ref)
        if state is None or state.rollback is None or not state.rollback.was_zero:
            return
        canary = self._store.canary(ref)
        is_raised = any(one.zero is not None and one.has_consent for one in self._snapshots.route_statuses(canary))
        if is_raised and not self._snapshots.is_superseded(state.rollback.request, canary):
            with contextlib.suppress(errors.ExternalError, TimeoutError):
                async with asyncio.timeout(_CORRECTION_READ_SECONDS):
                    await self._live.read(ref)

    async def _hold_zero(self, state: ReconcileState) -> float:
        """Writes the routes again while the pass waits for a slow record (invariant 2). Returns the backoff."""
        await self._read_before_correction(state.ref)
        statuses = self._snapshots.route_statuses(self._store.canary(state.ref))
        rollback = state.rollback
        if rollback is None or not rollback.has_started or all(status.zero is None for status in statuses):
            return 0.0

        snapshot = self._snapshots.add_state(self._snapshots.observe(state.ref), state)
        has_ended = snapshot.record is not None and snapshot.record.is_finished
        if has_ended or self._snapshots.is_superseded(rollback.request, snapshot.canary):
            return 0.0

        planned = rollback_plan.plan_rollback(snapshot, evaluation.evaluate_active(snapshot)).steps
        steps = tuple(self._with_guard(step) for step in planned if isinstance(step, SetRouteToZero | AbortRollout))
        if not steps:
            return 0.0
        if not snapshot.routes_at_zero:
            state.apply(active_rollback.Raised())
        result = await self._executor.execute(
            Plan(steps), lambda _: None, confirm=self._build_confirmation(state, steps)
        )
        return self._record_result(state, snapshot, None, result, was_zero=rollback.was_zero) or 0.0

    @staticmethod
    def _plan_late_pauses(state: ReconcileState, snapshot: CanarySnapshot) -> tuple[Step, ...]:
        """Plans the removal of pauses that another replica writes after this one has received the resolved alert.

        The other replica writes its pauses only after the proof. A pause that appears after ``late_pauses_until``
        stays, because an alert can fire again with the same ``startsAt``.
        """
        if state.late_pauses_until is None:
            return ()
        resolved = evaluation.find_resolved_pauses(snapshot)
        if snapshot.awaits_proof:
            state.expect_late_pauses(snapshot.now)
        elif not resolved and snapshot.now >= state.late_pauses_until:
            state.late_pauses_until = None
        return (RemoveAlertPause(state.ref, resolved),) if resolved else ()

    def _with_guard(self, step: Step) -> Step:
        """Adds a guard to a drift correction: every replica tries to write it, and only the one that succeeds reports
        it.
        """
        if not isinstance(step, SetRouteToZero):
            return step
        route = self._store.route(step.patch.route)
        if route is None:
            return step
        return dataclasses.replace(step, patch=routes.add_tests(route, step.patch))

    def _track(self, state: ReconcileState, observed: CanarySnapshot) -> CanarySnapshot:
        """Begins or ends the rollback in memory as the cluster demands, and returns the complete snapshot."""
        track_rollback(state, observed)
        if state.request is not None and self._snapshots.is_superseded(state.request, observed.canary):
            # The rollback ends in memory first, so that work for the new revision waits for no write about the old one.
            state.end_rollback()
            track_rollback(state, observed)

        request = state.request
        record = find_record(state, observed)
        canary = observed.canary
        if request is None or record is None:
            return self._snapshots.add_state(observed, state)
        if record.is_open_for(dry_run=request.dry_run):
            if not state.is_recorded:
                state.apply(active_rollback.Recorded(record.name, exists=True))
        elif record.is_finished and (state.is_recorded or is_covered(record, request)):
            # Another replica or a person has finished this rollback, or one that includes the alert of this request.
            state.end_rollback()
            track_rollback(state, observed)
        else:
            # The name belongs to a record of an earlier analysis that the store did not have yet, or one of the two
            # rollbacks is a dry run. Neither may write into the record of the other.
            name = self._snapshots.next_record_name(canary, dry_run=request.dry_run) if canary else request.record_name
            state.apply(active_rollback.Recorded(name, exists=False))
            track_rollback(state, observed)
        return self._snapshots.add_state(observed, state)

    def _decide(self, state: ReconcileState, snapshot: CanarySnapshot) -> Decision | None:
        before = state.rollback
        if before is None:
            return None
        if before.has_started:
            return evaluation.evaluate_active(snapshot)
        decision = evaluation.evaluate_request(snapshot)
        state.apply(active_rollback.Evaluated(snapshot, decision))
        if before.state is State.REQUESTED:
            self._observer.rollback_decided(state.ref, state.request or before.request, decision)
        return decision

    def _is_open(self, step: CreateRollback) -> bool:
        record = self._store.record(step.rollback.canary, step.rollback.name)
        return record is not None and record.is_open_for(dry_run=step.rollback.dry_run)

    # -- after the steps

    def _record_result(
        self,
        state: ReconcileState,
        snapshot: CanarySnapshot,
        decision: Decision | None,
        result: PlanResult,
        *,
        was_zero: bool,
    ) -> float | None:
        """Updates the state with the results of the steps, and reports them. Returns the seconds until the next pass.

        ``was_zero`` says that the routes had been at 0 before these steps, so a route write is a drift correction.
        """
        if was_zero:
            self._report_drift(state, snapshot, result)
        state.apply(active_rollback.Executed(snapshot, result.steps, is_correction=was_zero))
        for step_result in result.steps:
            self._observer.step_done(state.ref, step_result)
            self._update_state(state, step_result)
            self._report_phase(state.ref, snapshot, step_result)

        if state.request is not None and decision is not None:
            after = self._store.record(state.ref, state.request.record_name)
            is_outdated = any(isinstance(error, errors.Conflict) for error in result.errors)
            if not (is_outdated and decision.verdict is Verdict.IGNORE):
                self._report_escalation(state, snapshot, decision)
            if decision.reason in ENDING_REASONS and decision.verdict is Verdict.IGNORE:
                nothing_written = after is None and not result.steps
                if nothing_written or (after is not None and after.is_finished):
                    state.end_rollback()
        return self._requeue_after(state, snapshot, result)

    def _update_state(self, state: ReconcileState, result: StepResult) -> None:
        match result.step:
            case SetRouteToZero() if result.error is None:
                state.rewrites += 1
            case AddAlertPause(_, pause) if result.error is None:
                state.pending_alert_pauses.pop(pause.fingerprint, None)
            case UpdateRollback(record) if isinstance(result.error, errors.NotFound):
                self._store.drop_record(record.namespace, record.name)
            case _:
                pass

    def _report_drift(self, state: ReconcileState, snapshot: CanarySnapshot, result: PlanResult) -> None:
        statuses = {status.ref: status for status in snapshot.routes}
        count = snapshot.drift.corrections
        for one in result.steps:
            if isinstance(one.step, SetRouteToZero) and one.error is None:
                raised = statuses[one.step.patch.route]
                count = count + 1
                self._observer.drift_corrected(state.ref, raised, self._find_drift_source(raised), count)

    def _find_drift_source(self, raised: RouteStatus) -> WeightDrift | None:
        """Returns the GitOps controller that raised the weight.

        Only routes with the canary's consent count. A route object of another namespace can name any owner, and
        Pullback could suspend that owner.
        """
        route = self._store.route(raised.ref) if raised.has_consent else None
        return drift.find_drift(raised, route, self._argocd_namespace) if route is not None else None

    def _report_phase(self, ref: CanaryRef, snapshot: CanarySnapshot, result: StepResult) -> None:
        if not isinstance(result.step, CreateRollback | UpdateRollback) or result.error is not None:
            return
        name = result.step.rollback.name
        before = next((record for record in snapshot.records if record.name == name), None)
        after = self._store.record(ref, name)
        if after is not None and (before is None or before.phase is not after.phase):
            self._observer.phase_changed(before, after)

    def _report_escalation(self, state: ReconcileState, snapshot: CanarySnapshot, decision: Decision) -> None:
        needs_operator = decision.verdict is Verdict.ESCALATE or decision.reason is Reason.REVISION_PROMOTED
        if needs_operator and state.rollback is not None and not state.rollback.is_escalated:
            state.apply(active_rollback.Escalated())
            commands = () if decision.reason in NO_TRAFFIC_CHANGE_REASONS else messages.zero_commands(snapshot)
            self._observer.escalated(state.ref, decision.reason, decision.detail, commands)

    # -- when the next pass runs

    def _requeue_after(self, state: ReconcileState, snapshot: CanarySnapshot, result: PlanResult) -> float | None:
        failures = result.errors
        if not any(isinstance(step_result.step, SetRouteToZero) for step_result in result.steps):
            state.rewrites = 0
        if not failures:
            state.failures = state.conflicts = 0
            if not result.steps:
                if snapshot.restore_patches is None:
                    return _RELEASE_POLL_SECONDS
                return self._seconds_until_deadline(state, snapshot)
            # The next pass checks what this one has written. It waits if another client changes the routes back.
            too_many = state.rewrites - _MAX_IMMEDIATE_RETRIES
            return 0.0 if too_many <= 0 else self._backoff(too_many)

        if all(isinstance(error, errors.Conflict | errors.NotFound) for error in failures):
            state.conflicts += 1
            if state.conflicts <= _MAX_IMMEDIATE_RETRIES:
                return 0.0
        state.failures += 1
        throttled = max((error.retry_after for error in failures if isinstance(error, errors.RateLimited)), default=0.0)
        return min(max(throttled, self._backoff(state.failures)), 2 * self._timing.backoff_max)

    def _backoff(self, failures: int) -> float:
        return backoff.delay(failures, self._timing.backoff_initial, self._timing.backoff_max, self._random_source)

    @staticmethod
    def _seconds_until_deadline(state: ReconcileState, snapshot: CanarySnapshot) -> float | None:
        delays = [
            rollback_plan.zero_delay(snapshot),
            preconditions.remaining_hold_seconds(snapshot),
            rollback_progress.drift_update_delay(snapshot),
            rollback_progress.calm_delay(snapshot),
            resolved_alerts.expiry_delay(snapshot),
        ]
        rollback = state.rollback
        if rollback is not None and snapshot.awaits_proof and not rollback.is_escalated:
            left = snapshot.limits.deadline - (snapshot.now - rollback.request.received_at).total_seconds()
            delays.append(None if left <= 0 and any(delays) else max(0.01, left))
        return min(filter(None, delays), default=None)


def _is_progress(step: Step) -> bool:
    """Whether the step only records a success. An escalation notifies a person, so it does not wait."""
    return isinstance(step, UpdateRollback) and step.patch.phase in {None, RollbackPhase.ZEROED, RollbackPhase.PROVED}
