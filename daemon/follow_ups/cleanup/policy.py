"""Plans the cleanup after a rollback, one step at a time: pods, autoscalers, progress deadline and opt-in rules.

The canary's controller decides what happens to the pods. This module restores what the next revision needs.
"""

import dataclasses
from collections.abc import Iterable

from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.rollback import Rollback
from daemon.model.rollback_status import FINISHED_CLEANUPS, Cleanup, CleanupState, DeadlineOverride
from daemon.model.steps import RestoreReplicas, ScaleCanaryToZero, Wait
from daemon.traffic.controllers.cleanup_steps import (
    CleanupInput,
    CleanupStep,
    PauseAutoscalers,
    RecordCleanup,
    ResumeAutoscalers,
    record_cleanup,
)
from daemon.traffic.controllers.kinds import NO_CONTROLLER, controller_of
from daemon.traffic.controllers.progress_deadline import DeadlineStep, plan_deadline, plan_deadline_restore


def plan_cleanup(state: CleanupInput) -> CleanupStep:
    """The next step of the cleanup. Saved values are restored before anything else happens."""
    record = state.record
    canary = state.canary
    cleanup = state.record.cleanup
    if record.dry_run:
        return Wait()
    if cleanup is None:
        template = state.workload.template_hash if state.workload else ""
        first = Cleanup(CleanupState.WAITING, _describe_wait(canary), state.now, template)
        return Wait() if record.is_finished and _is_superseded(state, first) else RecordCleanup(first)

    if canary is None or _is_superseded(state, cleanup):
        return _plan_release(state, cleanup)
    if cleanup.deadline_override is not None and cleanup.has_shortened_deadline:
        step = plan_deadline(
            canary,
            cleanup.deadline_override,
            state.now,
            finished=record.is_finished or state.has_unnoticed_template,
            patience=state.options.shorten_progress_deadline_after,
        )
        return _convert_deadline_step(state, cleanup, step)

    planned = controller_of(canary).plan_cleanup(state, cleanup, canary)
    if not state.can_stable_serve and isinstance(planned, ScaleCanaryToZero | PauseAutoscalers):
        return Wait("the canary has the only ready pods")  # invariant 9
    return planned


def needs_live_read(step: CleanupStep) -> bool:
    """Whether the step changes the cluster or ends the cleanup (invariant 17)."""
    return step.cleanup.state in FINISHED_CLEANUPS if isinstance(step, RecordCleanup) else not isinstance(step, Wait)


def has_paused_autoscalers(record: Rollback) -> bool:
    return record.cleanup is not None and any(one.restored_at is None for one in record.cleanup.autoscalers)


def _describe_wait(canary: Canary | None) -> str:
    return (NO_CONTROLLER if canary is None else controller_of(canary)).texts.cleanup_wait


def _is_superseded(state: CleanupInput, cleanup: Cleanup) -> bool:
    """Whether the workload belongs to another revision now, or to no canary."""
    canary = state.canary
    workload = state.workload
    if canary is None or canary.deleting or canary.revision != state.record.revision:
        return True
    if canary.phase in {CanaryPhase.PROMOTING, CanaryPhase.FINALISING, CanaryPhase.SUCCEEDED, CanaryPhase.INITIALIZED}:
        return True
    if state.record.released_by or (canary.is_under_analysis and state.record.is_finished):
        return True  # a person has released the rollback, or the same revision is analysed again
    return workload is not None and _has_other_template(workload, cleanup)


def _has_other_template(workload: Workload, cleanup: Cleanup) -> bool:
    return bool(cleanup.template_hash) and workload.template_hash != cleanup.template_hash


def _plan_release(state: CleanupInput, cleanup: Cleanup) -> CleanupStep:
    """Restores everything for the next revision."""
    if cleanup.deadline_override is not None and cleanup.has_shortened_deadline:
        step = plan_deadline_restore(state.canary, cleanup.deadline_override, state.now)
        return _convert_deadline_step(state, cleanup, step)
    paused = tuple(one for one in cleanup.autoscalers if one.restored_at is None)
    if paused:
        return ResumeAutoscalers(paused)

    canary = state.canary
    workload = state.workload
    if workload is not None and cleanup.scaled_from:
        # Without a controller, people raise the weight, and the canary needs its pods before that.
        needs_pods = canary is not None and (canary.phase is CanaryPhase.PROGRESSING or not canary.has_controller)
        if workload.replicas == 0 and needs_pods:
            return RestoreReplicas(state.record.canary, workload, cleanup.scaled_from)
        if workload.replicas > 0 and _has_other_template(workload, cleanup):
            return RecordCleanup(dataclasses.replace(cleanup, scaled_from=0))  # the new template has its own pods
    if cleanup.state in FINISHED_CLEANUPS:
        return Wait()
    return record_cleanup(state, cleanup, CleanupState.SUPERSEDED, "the pods belong to another revision now")


def _convert_deadline_step(state: CleanupInput, cleanup: Cleanup, step: DeadlineStep | None) -> CleanupStep:
    """Converts a step of the deadline into a step of the cleanup. A new state of the override becomes a write to the
    record."""
    if step is None:
        return Wait()
    if not isinstance(step, DeadlineOverride):
        return step
    changed = dataclasses.replace(cleanup, deadline_override=step)
    if step.restored_at is None:
        return RecordCleanup(changed)
    return record_cleanup(state, changed, CleanupState.WAITING, _describe_wait(state.canary))


# -- opt-in rules that a rollback has changed
#
# Internal users and other users who opt in test the next revision. So their routes are restored as soon as that
# revision has pods. If a person releases the rollback, they are restored immediately (`rollback.snapshot`).


def find_restorable(
    canary: Canary | None, workload: Workload | None, records: Iterable[Rollback]
) -> tuple[Rollback, ...]:
    """The rollbacks whose replaced routes can be restored now, oldest first."""
    known = tuple(records)
    if canary is None or canary.deleting or any(record.is_active for record in known):
        return ()
    found = tuple(record for record in known if record.needs_route_restore and _has_new_revision(canary, record))
    return found if _has_new_pods(workload) else ()


def _has_new_revision(canary: Canary, record: Rollback) -> bool:
    if not canary.has_controller:
        return bool(canary.revision) and (canary.revision != record.revision or bool(record.released_by))
    return canary.is_under_analysis and not canary.abort_requested


def _has_new_pods(workload: Workload | None) -> bool:
    """Whether the workload has pods, all of its present template. While a Deployment replaces its pods, some of them
    still run the version that was rolled back."""
    if workload is None or not workload.replicas:
        return False
    return not workload.pending_rollout or not workload.has_status
