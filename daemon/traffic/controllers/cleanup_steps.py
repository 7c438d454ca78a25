"""The input and the steps of the cleanup after a rollback, for all controllers."""

import dataclasses
import datetime

from daemon.model.canary import Canary, Workload
from daemon.model.rollback import Rollback
from daemon.model.rollback_status import Cleanup, CleanupPolicy, CleanupState, PausedAutoscaler
from daemon.model.steps import Borrow, GiveBack, RestoreReplicas, ScaleCanaryToZero, Wait

MAX_SCALE_DOWNS = 3
"""After this number of scale-downs, a person must find out which client scales the workload up again."""


@dataclasses.dataclass(frozen=True, slots=True)
class CleanupOptions:
    """The settings of the cleanup. Times are in seconds."""

    policy: CleanupPolicy = CleanupPolicy.SCALE_TO_ZERO
    shorten_progress_deadline: bool = False
    shorten_progress_deadline_after: float = 15.0
    """How long after the routes are at 0 the deadline is shortened. A controller whose pods are ready does not need
    that."""
    grace: float = 60.0
    """How long pods must exist after ``Failed`` before Pullback scales them down. At the start of a release, Flagger
    scales the canary up shortly before it changes the phase."""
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
    needed_pods: str = ""
    """Why the canary must keep its pods."""
    is_stable_empty: bool = False
    """Whether the stable backends reach no ready pod, or only the pods of the canary."""
    has_outage: bool = False
    """Whether the service is clearly worse than before the release."""
    stable: Workload | None = None
    awaits_controller: bool = False
    """Whether the routes that Pullback can read are at 0, and only the controller knows about the other paths."""
    analysed_template: str = ""
    """The hash of the pod template whose revision the controller names. Empty without a record of that revision."""

    @property
    def can_stable_serve(self) -> bool:
        """Whether stable can answer requests.

        Its replicas count too, because the status of a Deployment still has ready pods just after a scale-down.
        """
        return not self.is_stable_empty and (self.stable is None or self.stable.can_serve)

    @property
    def is_urgent(self) -> bool:
        """Whether the canary's pods must end at once because of an outage.

        They can cause one without requests, for example by exhausting a database (invariant 22).
        """
        return self.has_outage and self.can_stable_serve and self.options.policy is not CleanupPolicy.KEEP

    @property
    def has_unready_pods(self) -> bool:
        """Whether the canary or stable has pods that are not ready."""
        return any(pods.ready_replicas < pods.replicas for pods in (self.workload, self.stable) if pods is not None)

    @property
    def has_unnoticed_template(self) -> bool:
        """Whether the workload has a newer pod template than the controller knows, such as a fix."""
        if self.workload is None or self.canary is None:
            return False
        if self.analysed_template:
            return self.workload.template_hash != self.analysed_template
        changed_at = self.workload.template_changed_at
        started_at = self.canary.analysis_started_at
        return changed_at is not None and started_at is not None and changed_at > started_at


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


@dataclasses.dataclass(frozen=True, slots=True)
class EmptyReplicaSet:
    """Scale the ReplicaSet of an aborted Rollout to 0."""

    pods: Workload


type CleanupStep = (
    Wait | RecordCleanup | Borrow | GiveBack | PauseAutoscalers | ResumeAutoscalers | ScaleCanaryToZero
    | RestoreReplicas | EmptyReplicaSet
)  # fmt: skip


def stop_scaling(state: CleanupInput, cleanup: Cleanup, workload: Workload) -> CleanupStep:
    # Flagger must start the pods of the next revision, so Git must not state a number for it.
    is_flagger = state.canary is not None and state.canary.has_controller
    commit = "remove spec.replicas from it in Git" if is_flagger else "commit spec.replicas: 0"
    detail = (
        f"another client scales {workload.name} up again ({cleanup.scaled_down} times scaled down); it has no traffic"
        f". If Argo CD or Flux manages this Deployment, {commit}"
    )
    return finish_cleanup(state, cleanup, CleanupState.MANUAL_ACTION, detail)


def wait_for_data_plane(state: CleanupInput) -> Wait | None:
    """Waits for the proxies to apply the routes, for a fixed time unless there is a proof. None if the wait is over."""
    timeline = state.record.timeline
    if timeline.proved_at is not None:
        return None
    if timeline.zeroed_at is None:
        return Wait()
    left = state.options.settle - (state.now - timeline.zeroed_at).total_seconds()
    return Wait(seconds=left) if left > 0 else None


def wait_for_evidence(state: CleanupInput) -> Wait | None:
    """Waits until the logs are stored, which must precede the deletion of their pods. None if the wait is over."""
    if state.record.evidence is not None:
        return None
    left = state.options.evidence_within - state.evidence_waited
    return Wait(seconds=left) if left > 0 else None


def finish_cleanup(state: CleanupInput, cleanup: Cleanup, result: CleanupState, detail: str) -> CleanupStep:
    return Wait() if cleanup.state is result else record_cleanup(state, cleanup, result, detail)


def record_cleanup(state: CleanupInput, cleanup: Cleanup, result: CleanupState, detail: str) -> RecordCleanup:
    return RecordCleanup(dataclasses.replace(cleanup, state=result, detail=detail, at=state.now))
