"""No controller: people, a pipeline or the stage driver change the weights, and Pullback removes the pods."""

import dataclasses
import datetime
from collections.abc import Sequence
from typing import override

from daemon.model.canary import Canary, CanaryPhase, Controller
from daemon.model.decision import CanarySnapshot
from daemon.model.limit import TrafficLimit
from daemon.model.revision import CanaryRevision, RevertState, RevisionPhase
from daemon.model.rollback_status import Cleanup, CleanupPolicy, CleanupState
from daemon.model.rollout_steps import Enforcement
from daemon.model.route import Route, Service
from daemon.model.steps import ScaleCanaryToZero, Wait
from daemon.model.weights import FULL_PERCENT, is_same_weight
from daemon.traffic.controllers.cleanup_steps import (
    MAX_SCALE_DOWNS,
    CleanupInput,
    CleanupStep,
    PauseAutoscalers,
    finish_cleanup,
    stop_scaling,
    wait_for_data_plane,
    wait_for_evidence,
)
from daemon.traffic.controllers.controller import (
    ControllerCommands,
    ControllerTexts,
    ControllerTraits,
    Promotion,
    find_gate_opening,
)
from daemon.traffic.controllers.revert_steps import RevertStep, wait_for_rollout


class NoController:
    """Implements ``RolloutController``."""

    traits = ControllerTraits(
        name=Controller.NONE,
        resource=None,
        has_one_object=False,
        revision_label="",
        uses_gates=True,
        polls_gates=False,
        repeats_analysis=False,
    )
    texts = ControllerTexts(
        pause_effect="Pullback undoes every increase of the weight, also by Helm, until `pullback promote` or `resume`",
        stop="a person must set it to 0%",
        stopper="A person",
        not_stopped="no controller removes the traffic",
        cleanup_wait="for the proof of 0%",
    )

    def commands(self, canary: Canary) -> ControllerCommands:
        inspect = f"kubectl rollout status deployment/{canary.stable_workload} -n {canary.workload_namespace}"
        return ControllerCommands(stop=(), retry="", promote="", inspect_stable=inspect)

    def follow_start(self, canary: Canary, _known: Canary, _now: datetime.datetime) -> Canary:
        """Notes on a canary at 0% when its requests have ended. The discovery keeps the start of a known revision."""
        if canary.phase is not CanaryPhase.AT_ZERO or canary.revision != _known.revision:
            return canary
        ended_at = _now if _known.phase is CanaryPhase.PROGRESSING else _known.observed_traffic_end
        return dataclasses.replace(canary, observed_traffic_end=ended_at)

    def find_promotion(self, canary: Canary, revisions: Sequence[CanaryRevision]) -> Promotion | None:
        """Finds the promotion in the revision record, which alone shows that stable has taken over the canary's
        version."""
        promoted = (canary.revision, RevisionPhase.PROMOTED)
        record = next((one for one in revisions if (one.revision, one.phase) == promoted), None)
        if canary.phase is not CanaryPhase.AT_ZERO or record is None or record.promoted_at is None:
            return None
        later = (
            one for one in revisions if one.started_at and record.started_at and one.started_at > record.started_at
        )
        if any(one.promoted_at or any(is_same_weight(at.weight, FULL_PERCENT) for at in one.weights) for one in later):
            return None  # a later release has replaced it, and this is its return
        return Promotion(record.promoted_at, find_gate_opening(canary, revisions) or record.started_at)

    def has_failed(self, _canary: Canary) -> bool:
        return False

    def describe_unread_paths(self, canary: Canary, _routes: Sequence[Route]) -> str:
        """Names no path unless the Services are unknown: the route objects define this canary, so it has no others."""
        return "" if canary.services else "unknown Services"

    def reported_weight(self, _canary: Canary) -> float | None:
        return None

    def reports_zero(self, _canary: Canary) -> bool:
        return False

    def reports_no_pods(self, _canary: Canary) -> bool:
        return False

    def stable_services(self, canary: Canary) -> frozenset[Service]:
        return frozenset(one.key for one in canary.backends.stable)

    def can_stop(self, canary: Canary) -> bool:
        return not canary.is_by_replicas

    def enforce(self, _canary: Canary, limit: TrafficLimit, weight: float, _now: datetime.datetime) -> Enforcement:
        return Enforcement(lower_to=None if limit.permits(weight) else limit.weight)

    def needs_abort(self, _canary: Canary, *, is_stable_ready: bool) -> bool:  # noqa: ARG002
        return False

    def wait_before_zero(self, _snapshot: CanarySnapshot, _canary: Canary) -> Wait | None:
        return None

    def plan_cleanup(self, state: CleanupInput, cleanup: Cleanup, canary: Canary) -> CleanupStep:
        """Scales the canary down after zero is proved. Before that, users would get errors."""
        workload = state.workload
        timeline = state.record.timeline
        if state.options.policy is CleanupPolicy.KEEP:
            return finish_cleanup(state, cleanup, CleanupState.KEPT, "cleanup.policy is keep")
        if not state.routes_at_zero:
            return Wait()

        if state.needed_pods:
            return finish_cleanup(state, cleanup, CleanupState.KEPT, state.needed_pods)

        # If a Service selects the pods of both versions, zero cannot be proved before the canary pods are deleted.
        # In an outage, a proof by Prometheus would take too long.
        if timeline.proved_at is None and not (state.shared_paths or state.is_urgent):
            return Wait()
        if wait := wait_for_data_plane(state):
            return wait

        if workload is None and not canary.workload:
            return finish_cleanup(
                state, cleanup, CleanupState.KEPT, "the Deployment of its pods is unknown (pullback.dev/workload)"
            )
        if workload is None or workload.replicas == 0:
            return finish_cleanup(state, cleanup, CleanupState.DONE, "the canary has 0% and 0 replicas")
        if workload.name == canary.stable_workload:
            detail = f"Deployment {workload.name} also runs the stable version: see pullback.dev/workload"
            return finish_cleanup(state, cleanup, CleanupState.KEPT, detail)
        if cleanup.scaled_down >= MAX_SCALE_DOWNS:
            return stop_scaling(state, cleanup, workload)

        ended_requests = f"the requests of {state.shared_paths} to the canary" if state.shared_paths else ""
        return (
            wait_for_evidence(state)
            or (PauseAutoscalers(state.scalers) if state.scalers else None)
            or ScaleCanaryToZero(state.record.canary, workload, ended_requests)
        )

    def skips_analysis_first(self, _canary: Canary) -> bool:
        return False

    def plan_revert(self, state: RevertState) -> RevertStep:
        return wait_for_rollout(state)

    def promotes_revert(self, _canary: Canary) -> bool:
        """Always false, because a revert changes the stable Deployment, not the canary."""
        return False

    def has_revert_stalled(self, _state: RevertState, _now: datetime.datetime) -> bool:
        return False

    def describe_revert(self, _canary: Canary) -> str:
        return ""


class ByReplicas(NoController):
    """The case without a weight: the canary shares a Service with stable, and gets requests while it has pods."""

    texts = ControllerTexts(
        pause_effect="a canary without a weight cannot be paused",
        stop="it scales the canary to 0",
        stopper="Pullback",
        not_stopped="the canary still has pods",
        cleanup_wait="until the canary has no pods",
    )

    @override
    def commands(self, canary: Canary) -> ControllerCommands:
        scale = f"kubectl scale deployment/{canary.workload} -n {canary.workload_namespace} --replicas=0"
        inspect = super().commands(canary).inspect_stable
        return ControllerCommands(stop=(scale,), retry="", promote="", inspect_stable=inspect)

    @override
    def describe_unread_paths(self, canary: Canary, _routes: Sequence[Route]) -> str:
        return f"the shared Service {canary.service}"

    @override
    def reported_weight(self, _canary: Canary) -> float | None:
        return _canary.traffic.weight if _canary.traffic is not None else None

    @override
    def plan_cleanup(self, state: CleanupInput, cleanup: Cleanup, canary: Canary) -> CleanupStep:
        """Ends the cleanup once the canary is at 0%, because the rollback itself removes the pods.

        Nothing restores them, because that would raise the traffic.
        """
        if state.record.timeline.zeroed_at is None:
            return Wait()
        return finish_cleanup(state, cleanup, CleanupState.DONE, f"{canary.workload} has 0 replicas")
