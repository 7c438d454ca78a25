"""Plans the cleanup after a rollback, one step at a time: pods, autoscalers, progress deadline and opt-in rules.

With Flagger, nothing is scaled down before the phase ``Failed``. Flagger treats an empty Deployment as ready, so if it
cannot reach its rollback webhook once, it would promote the empty canary and scale the stable version to 0. Without a
controller, Pullback scales the canary down after zero is proved. Before that, users would get errors.
"""

import dataclasses
import datetime
from collections.abc import Iterable

from daemon.model.canary import Canary, CanaryPhase, Controller, Workload
from daemon.model.rollback import Rollback
from daemon.model.rollback_status import (
    FINISHED_CLEANUPS,
    Cleanup,
    CleanupPolicy,
    CleanupState,
    DeadlineOverride,
    PausedAutoscaler,
)
from daemon.model.steps import RestoreReplicas, ScaleCanaryToZero, Wait

# -- the progress deadline of a Flagger Canary
#
# Flagger does not call its rollback webhook while pods are not ready. After the deadline, it fails the canary itself.

SHORT_DEADLINE_SECONDS = 1
"""With this deadline, Flagger fails a canary without ready pods at its next reconcile."""


@dataclasses.dataclass(frozen=True, slots=True)
class ShortenDeadline:
    """Shorten the deadline if it is still ``original``, and store ``original`` on the canary. ``None``: not set."""

    original: int | None


@dataclasses.dataclass(frozen=True, slots=True)
class RestoreDeadline:
    """Remove the stored value, and set the deadline to ``original`` if it is still ``found``. ``None``: not set."""

    found: int | None
    original: int | None


DeadlineStep = ShortenDeadline | RestoreDeadline | DeadlineOverride
"""A write to the canary, or the new state of the override for the record."""


def has_shortened_deadline(cleanup: Cleanup | None) -> bool:
    """Whether the deadline is or can be shortened."""
    return (
        cleanup is not None and cleanup.deadline_override is not None and cleanup.deadline_override.restored_at is None
    )


def plan_orphan_restore(canary: Canary | None, records: Iterable[Rollback]) -> RestoreDeadline | None:
    """Restores a deadline whose record was deleted. To delete the record ends the rollback."""
    if canary is None or canary.saved_progress_deadline is None:
        return None
    if any(has_shortened_deadline(record.cleanup) for record in records):
        return None
    found = canary.progress_deadline
    return RestoreDeadline(found, canary.saved_progress_deadline.original if found == SHORT_DEADLINE_SECONDS else found)


def plan_deadline(
    canary: Canary, override: DeadlineOverride, now: datetime.datetime, *, finished: bool, patience: float
) -> DeadlineStep | None:
    """The next step for an active override. ``None`` to wait.

    If another client restores the deadline, it is shortened again for up to ``patience`` seconds.
    """
    if canary.phase is CanaryPhase.FAILED or finished:
        return plan_deadline_restore(canary, override, now)
    if override.set_at is None and canary.saved_progress_deadline is not None:
        return dataclasses.replace(override, set_at=now)
    if canary.progress_deadline == SHORT_DEADLINE_SECONDS:
        return None
    # Either the leader stopped before the write, or another client (GitOps, a person) has restored the deadline.
    is_recent = override.set_at is None or (now - override.set_at).total_seconds() < patience
    if canary.progress_deadline == override.original and is_recent:
        return ShortenDeadline(override.original)
    return plan_deadline_restore(canary, override, now)


def plan_deadline_restore(
    canary: Canary | None, override: DeadlineOverride, now: datetime.datetime
) -> RestoreDeadline | DeadlineOverride:
    """Restores the original deadline, unless another client has changed it."""
    if canary is not None:
        found = canary.progress_deadline
        if found == SHORT_DEADLINE_SECONDS != override.original:
            return RestoreDeadline(found, override.original)
        if canary.saved_progress_deadline is not None:
            return RestoreDeadline(found, found)
    return dataclasses.replace(override, restored_at=now)


# -- the pods of the canary

MAX_SCALE_DOWNS = 3
"""After this number of scale-downs, a person must find out which client scales the workload up again."""


@dataclasses.dataclass(frozen=True, slots=True)
class CleanupOptions:
    """Settings. Times are in seconds."""

    policy: CleanupPolicy = CleanupPolicy.SCALE_TO_ZERO
    shorten_progress_deadline: bool = False
    shorten_progress_deadline_after: float = 15.0
    """Time after the routes are at 0. A controller whose pods are ready does not need a shorter deadline."""
    grace: float = 60.0
    """Time for which pods must exist after ``Failed``. At the start of a release, Flagger scales the canary up shortly
    before it changes the phase."""
    settle: float = 12.0
    """Time for the data plane to apply the routes, before a scale-down ends the last requests."""
    evidence_within: float = 20.0
    """Time for evidence to be stored. After it, the pods are deleted without evidence."""


@dataclasses.dataclass(frozen=True, slots=True)
class CleanupInput:
    """Everything that the next step depends on. ``raised_since`` is the time since which a failed canary has pods."""

    now: datetime.datetime
    record: Rollback
    canary: Canary | None
    workload: Workload | None
    routes_at_zero: bool
    shared_paths: str = ""
    """Paths by which the canary gets requests for as long as it has pods; see ``RouteStatus.shared_paths``."""
    scalers: tuple[PausedAutoscaler, ...] = ()
    """Active autoscalers of the workload, with the values to restore."""
    raised_since: datetime.datetime | None = None
    evidence_waited: float = 0.0
    """Seconds for which this leader has waited for evidence. A new leader starts from 0."""
    options: CleanupOptions = CleanupOptions()


@dataclasses.dataclass(frozen=True, slots=True)
class RecordCleanup:
    """Write this state into the record."""

    cleanup: Cleanup


@dataclasses.dataclass(frozen=True, slots=True)
class PauseAutoscalers:
    scalers: tuple[PausedAutoscaler, ...]


@dataclasses.dataclass(frozen=True, slots=True)
class ResumeAutoscalers:
    scalers: tuple[PausedAutoscaler, ...]


CleanupStep = (
    Wait | RecordCleanup | ShortenDeadline | RestoreDeadline | PauseAutoscalers | ResumeAutoscalers | ScaleCanaryToZero
    | RestoreReplicas
)  # fmt: skip


def plan_cleanup(state: CleanupInput) -> CleanupStep:
    """The next step. Saved values are restored before anything else happens."""
    record, canary, cleanup = state.record, state.canary, state.record.cleanup
    if record.dry_run:
        return Wait()
    if cleanup is None:
        template = state.workload.template_hash if state.workload else ""
        first = Cleanup(CleanupState.WAITING, _describe_wait(canary), state.now, template)
        return Wait() if record.is_finished and _is_superseded(state, first) else RecordCleanup(first)
    if canary is None or _is_superseded(state, cleanup):
        return _plan_release(state, cleanup)
    if cleanup.deadline_override is not None and has_shortened_deadline(cleanup):
        step = plan_deadline(
            canary, cleanup.deadline_override, state.now,
            finished=record.is_finished, patience=state.options.shorten_progress_deadline_after,
        )  # fmt: skip
        return _convert_deadline_step(state, cleanup, step)
    if canary.controller is Controller.FLAGGER:
        return _plan_with_flagger(state, cleanup, canary)
    if canary.controller is Controller.ARGO:  # one Rollout runs both versions, and only Argo Rollouts can separate them
        detail = "Argo Rollouts scales the aborted ReplicaSet down itself (abortScaleDownDelaySeconds)"
        is_failed = canary.phase is CanaryPhase.FAILED
        return _finish(state, cleanup, CleanupState.KEPT, detail) if is_failed else Wait()
    return _plan_without_controller(state, cleanup, canary)


def has_paused_autoscalers(record: Rollback) -> bool:
    return record.cleanup is not None and any(one.restored_at is None for one in record.cleanup.autoscalers)


def _describe_wait(canary: Canary | None) -> str:
    if canary is not None and canary.controller is Controller.FLAGGER:
        return "for Flagger to accept the failure and scale the canary down"
    if canary is not None and canary.controller is Controller.ARGO:
        return "for Argo Rollouts to abort the revision"
    return "for the proof of 0%"


def _is_superseded(state: CleanupInput, cleanup: Cleanup) -> bool:
    """Whether the workload belongs to another revision now, or to no canary."""
    canary, workload = state.canary, state.workload
    if canary is None or canary.deleting or canary.revision != state.record.revision:
        return True
    if canary.phase in {CanaryPhase.PROMOTING, CanaryPhase.FINALISING, CanaryPhase.SUCCEEDED, CanaryPhase.INITIALIZED}:
        return True
    if state.record.released_by or (canary.is_under_analysis and state.record.is_finished):
        return True  # a person has released the rollback, or the same revision is analysed again
    return workload is not None and bool(cleanup.template_hash) and workload.template_hash != cleanup.template_hash


def _plan_release(state: CleanupInput, cleanup: Cleanup) -> CleanupStep:
    """Restores everything for the next revision."""
    if cleanup.deadline_override is not None and has_shortened_deadline(cleanup):
        step = plan_deadline_restore(state.canary, cleanup.deadline_override, state.now)
        return _convert_deadline_step(state, cleanup, step)
    paused = tuple(one for one in cleanup.autoscalers if one.restored_at is None)
    if paused:
        return ResumeAutoscalers(paused)
    canary, workload = state.canary, state.workload
    if workload is not None and cleanup.scaled_from:
        # Without a controller, people raise the weight, and the canary needs its pods before that.
        needs_pods = canary is not None and (
            canary.phase is CanaryPhase.PROGRESSING or canary.controller is Controller.NONE
        )
        if workload.replicas == 0 and needs_pods:
            return RestoreReplicas(state.record.canary, workload, cleanup.scaled_from)
        if workload.replicas > 0 and cleanup.template_hash and workload.template_hash != cleanup.template_hash:
            return RecordCleanup(dataclasses.replace(cleanup, scaled_from=0))  # the new template has its own pods
    if cleanup.state in FINISHED_CLEANUPS:
        return Wait()
    return _record(state, cleanup, CleanupState.SUPERSEDED, "the pods belong to another revision now")


def _convert_deadline_step(state: CleanupInput, cleanup: Cleanup, step: DeadlineStep | None) -> CleanupStep:
    """A new state of the override becomes a write to the record."""
    if step is None:
        return Wait()
    if not isinstance(step, DeadlineOverride):
        return step
    changed = dataclasses.replace(cleanup, deadline_override=step)
    if step.restored_at is None:
        return RecordCleanup(changed)
    return _record(state, changed, CleanupState.WAITING, _describe_wait(state.canary))


# -- Flagger


def _plan_with_flagger(state: CleanupInput, cleanup: Cleanup, canary: Canary) -> CleanupStep:
    workload = state.workload
    if canary.phase is not CanaryPhase.FAILED:
        return _plan_before_failed(state, cleanup, canary)
    if canary.promotion_failed or not state.routes_at_zero:
        return Wait()  # the canary can be the only healthy version, or still has traffic
    if canary.workload_kind != "Deployment":
        detail = f"a {canary.workload_kind} has no replicas, and Flagger has stopped it"
        return _finish(state, cleanup, CleanupState.KEPT, detail)
    if state.options.policy is CleanupPolicy.KEEP:
        return _finish(state, cleanup, CleanupState.KEPT, "cleanup.policy is keep: only Flagger scales the canary")
    if workload is None or workload.replicas == 0:
        return _finish(state, cleanup, CleanupState.DONE, "Flagger reports Failed and the canary has 0 replicas")
    # Flagger scales the canary down once, when it fails. Another client has scaled it up after that.
    if cleanup.scaled_down >= MAX_SCALE_DOWNS:
        return _stop_scaling(state, cleanup, workload)
    elapsed = (state.now - state.raised_since).total_seconds() if state.raised_since else 0.0
    if elapsed < state.options.grace:
        return Wait(seconds=max(0.05, state.options.grace - elapsed))
    return _wait_for_evidence(state) or ScaleCanaryToZero(state.record.canary, workload)


def _plan_before_failed(state: CleanupInput, cleanup: Cleanup, canary: Canary) -> CleanupStep:
    """Shortens the progress deadline if pods are not ready, because Flagger then does not call its webhook."""
    workload, zeroed_at = state.workload, state.record.timeline.zeroed_at
    is_stuck = workload is not None and workload.replicas > 0 and workload.ready_replicas < workload.replicas
    if not (state.options.shorten_progress_deadline and is_stuck and zeroed_at and state.routes_at_zero):
        return Wait()
    if not canary.is_under_analysis or cleanup.deadline_override is not None or state.record.is_finished:
        return Wait()
    if canary.saved_progress_deadline is not None or canary.progress_deadline == SHORT_DEADLINE_SECONDS:
        return Wait()  # an earlier change is not restored yet, or the deadline is already short
    left = state.options.shorten_progress_deadline_after - (state.now - zeroed_at).total_seconds()
    if left > 0:
        return Wait(seconds=left)
    changed = dataclasses.replace(cleanup, deadline_override=DeadlineOverride(canary.progress_deadline, state.now))
    detail = (
        "pods are not ready, so Flagger does not call its rollback webhook: "
        f"progress deadline set to {SHORT_DEADLINE_SECONDS} s for a short time"
    )
    return _record(state, changed, CleanupState.DEADLINE_SHORTENED, detail)


# -- no controller


def _plan_without_controller(state: CleanupInput, cleanup: Cleanup, canary: Canary) -> CleanupStep:
    workload, timeline = state.workload, state.record.timeline
    if state.options.policy is CleanupPolicy.KEEP:
        return _finish(state, cleanup, CleanupState.KEPT, "cleanup.policy is keep")
    if not state.routes_at_zero:
        return Wait()
    if timeline.proved_at is None:
        # If a Service selects the pods of both versions, zero cannot be proved before the canary pods are deleted.
        if not state.shared_paths or timeline.zeroed_at is None:
            return Wait()
        left = state.options.settle - (state.now - timeline.zeroed_at).total_seconds()
        if left > 0:
            return Wait(seconds=left)
    if workload is None and not canary.workload:
        return _finish(
            state, cleanup, CleanupState.KEPT, "the Deployment of its pods is unknown (pullback.dev/workload)"
        )
    if workload is None or workload.replicas == 0:
        return _finish(state, cleanup, CleanupState.DONE, "0% is proved, and the canary has 0 replicas")
    if workload.name == canary.stable_workload:
        detail = f"Deployment {workload.name} also runs the stable version: see pullback.dev/workload"
        return _finish(state, cleanup, CleanupState.KEPT, detail)
    if cleanup.scaled_down >= MAX_SCALE_DOWNS:
        return _stop_scaling(state, cleanup, workload)
    ended_requests = f"the requests of {state.shared_paths} to the canary" if state.shared_paths else ""
    return (
        _wait_for_evidence(state)
        or (PauseAutoscalers(state.scalers) if state.scalers else None)
        or ScaleCanaryToZero(state.record.canary, workload, ended_requests)
    )


# -- all canaries


def _stop_scaling(state: CleanupInput, cleanup: Cleanup, workload: Workload) -> CleanupStep:
    detail = (
        f"another client scales {workload.name} up again ({cleanup.scaled_down} times scaled down); it has no traffic"
    )
    return _finish(state, cleanup, CleanupState.MANUAL_ACTION, detail)


def _wait_for_evidence(state: CleanupInput) -> Wait | None:
    """Logs must be stored before their pods are deleted."""
    if state.record.evidence is not None:
        return None
    left = state.options.evidence_within - state.evidence_waited
    return Wait(seconds=left) if left > 0 else None


def _finish(state: CleanupInput, cleanup: Cleanup, result: CleanupState, detail: str) -> CleanupStep:
    return Wait() if cleanup.state is result else _record(state, cleanup, result, detail)


def _record(state: CleanupInput, cleanup: Cleanup, result: CleanupState, detail: str) -> RecordCleanup:
    return RecordCleanup(dataclasses.replace(cleanup, state=result, detail=detail, at=state.now))


# -- opt-in rules that a rollback has changed
#
# Internal users and other users who opt in test the next revision. So their routes are restored as soon as that
# revision has pods. If a person releases the rollback, they are restored immediately (`controller.snapshot`).


def find_restorable(
    canary: Canary | None, workload: Workload | None, records: Iterable[Rollback]
) -> tuple[Rollback, ...]:
    """The rollbacks whose replaced routes can be restored now, oldest first."""
    known = tuple(records)
    if canary is None or canary.deleting or any(record.is_active for record in known):
        return ()
    found = tuple(record for record in known if record.needs_route_restore and _has_new_revision(canary, record))
    return found if found and _has_new_pods(workload) else ()


def _has_new_revision(canary: Canary, record: Rollback) -> bool:
    if canary.controller is Controller.NONE:
        return bool(canary.revision) and canary.revision != record.revision
    return canary.is_under_analysis


def _has_new_pods(workload: Workload | None) -> bool:
    """While a Deployment replaces its pods, some of them still run the version that was rolled back."""
    if workload is None or not workload.replicas:
        return False
    return not workload.pending_rollout or not workload.has_status
