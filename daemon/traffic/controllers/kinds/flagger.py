"""Flagger: it asks the gates in every interval, and does not watch its routes in between."""

import dataclasses
import datetime
import shlex
from collections.abc import Sequence

from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase, Controller
from daemon.model.decision import CanarySnapshot
from daemon.model.gate import WebhookType
from daemon.model.limit import TrafficLimit
from daemon.model.resources import CANARIES, DEPLOYMENT
from daemon.model.revision import CanaryRevision, RevertState
from daemon.model.rollback_status import Cleanup, CleanupPolicy, CleanupState, DeadlineOverride
from daemon.model.rollout_steps import Enforcement, HeldAt
from daemon.model.route import Route, Service
from daemon.model.steps import ScaleCanaryToZero, Wait
from daemon.traffic.controllers.cleanup_steps import (
    MAX_SCALE_DOWNS,
    CleanupInput,
    CleanupStep,
    finish_cleanup,
    record_cleanup,
    stop_scaling,
    wait_for_evidence,
)
from daemon.traffic.controllers.controller import (
    ControllerCommands,
    ControllerTexts,
    ControllerTraits,
    Promotion,
    find_gate_opening,
    leads_to_canary,
)
from daemon.traffic.controllers.progress_deadline import SHORT_DEADLINE_SECONDS
from daemon.traffic.controllers.revert_steps import (
    STALLED_AFTER,
    Failed,
    Finished,
    RestoreAnalysis,
    RevertStep,
    SkipAnalysis,
    has_ended,
    wait_for_rollout,
)
from daemon.traffic.controllers.start_times import correct_analysis_start
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util.parsing import formats

_RESTARTABLE_KINDS = frozenset({"deployment", "daemonset"})
"""The kinds of target that kubectl can restart. The third kind is a Service of Kubernetes or Knative."""
_FAIL_PATCH = '{"status":{"failedChecks":1000000}}'
"""The patch with which a person makes Flagger fail a release. The number is above any threshold, and below the one that
Pullback writes itself and takes back without a rollback."""
_DEFAULT_INTERVAL_SECONDS = 60.0
_SHORTEST_INTERVAL_SECONDS = 10.0


class Flagger:
    """Implements ``RolloutController``."""

    traits = ControllerTraits(
        name=Controller.FLAGGER,
        resource=CANARIES,
        has_one_object=True,
        revision_label="",
        uses_gates=True,
        polls_gates=True,
        repeats_analysis=True,
        copies_to_stable=True,
        explains_in_events=True,
        fails_at_deadline=True,
        restarts_at_zero=True,
    )
    texts = ControllerTexts(
        pause_effect="Flagger does not raise the weight",
        stop="Flagger rolls it back at its next reconcile",
        stopper="Flagger, after its next interval,",
        not_stopped="only the rollback webhook has an effect",
        cleanup_wait="for Flagger to accept the failure and scale the canary down",
    )

    def commands(self, canary: Canary) -> ControllerCommands:
        kind = canary.workload_kind.lower()
        namespace = canary.workload_namespace
        restart = f"kubectl rollout restart {kind}/{shlex.quote(canary.workload)} -n {namespace}"
        # Flux removes the fields of every manager whose name begins with "kubectl". The failed revision would return.
        if canary.can_be_from_flux:
            restart += " --field-manager=flux-client-side-apply"

        patch = f"kubectl patch canaries.flagger.app {canary.ref.name} -n {canary.ref.namespace} --type merge -p "
        fail = (
            f"kubectl patch canaries.flagger.app {canary.ref.name} -n {canary.ref.namespace} --subresource=status "
            f"--type merge -p {shlex.quote(_FAIL_PATCH)}"
        )

        return ControllerCommands(
            stop=(),
            stop_unread=(fail,) if canary.is_under_analysis and not canary.is_told_to_fail else (),
            # Flagger does not analyse a pod template again that has failed. A restart changes the template.
            retry=restart if kind in _RESTARTABLE_KINDS else "",
            promote="",
            skip_analysis=patch + shlex.quote('{"spec":{"skipAnalysis":true}}'),
            restore_analysis=patch + shlex.quote('{"spec":{"skipAnalysis":null}}'),
            inspect_stable=f"kubectl rollout status deployment/{shlex.quote(canary.stable_workload)} -n {namespace}",
        )

    def follow_start(self, canary: Canary, known: Canary, now: datetime.datetime) -> Canary:
        """Corrects the start of the analysis, and carries the digests of stable's configuration over from ``known``.

        During an analysis, the status no longer names the ConfigMaps and Secrets of the stable version.
        """
        is_promoted = known.phase in PRIMARY_CHANGING
        stable = known.config_digests if is_promoted else known.stable_config_digests
        if stable and not canary.stable_config_digests:
            is_inferred = known.is_stable_config_inferred and not is_promoted
            canary = dataclasses.replace(canary, stable_config_digests=stable, is_stable_config_inferred=is_inferred)
        return correct_analysis_start(canary, known, now)

    def find_promotion(self, canary: Canary, revisions: Sequence[CanaryRevision]) -> Promotion | None:
        """Finds the promotion of the canary's revision. In the phase ``Succeeded``, it is the last transition."""
        if canary.phase is not CanaryPhase.SUCCEEDED or canary.analysis_started_at is None:
            return None
        return Promotion(canary.analysis_started_at, find_gate_opening(canary, revisions))

    def has_failed(self, canary: Canary) -> bool:
        return canary.phase is CanaryPhase.FAILED

    def describe_unread_paths(self, canary: Canary, routes: Sequence[Route]) -> str:
        """Names the canary's provider if ``routes`` has none of its route objects.

        Without ``spec.provider``, a flag of Flagger selects the provider. Only a route of Flagger shows which.
        """
        local = (one for one in routes if one.ref.namespace == canary.ref.namespace)
        created = CANARIES.kind, canary.service
        # An object that is read only in part can lead to the canary in its other part.
        own = (
            one
            for one in local
            if leads_to_canary(one, canary) or ((one.controller_owner, one.ref.name) == created and not one.problem)
        )
        if canary.provider:
            is_found = any(canary.provider in ROUTE_KINDS[one.ref.kind].flagger_providers for one in own)
        else:
            is_found = any(one.controller_owner == CANARIES.kind or one.ref.name == canary.service for one in own)
        return "" if is_found else canary.provider or "Flagger's default provider"

    def reported_weight(self, canary: Canary) -> float | None:
        if canary.phase is CanaryPhase.WAITING_PROMOTION:
            # The status has the weight 0 in this phase, while the routes stay at the last step.
            return max(canary.weight_steps, default=None)
        return None if canary.phase is CanaryPhase.UNKNOWN else float(canary.status_weight)

    def reports_zero(self, canary: Canary) -> bool:
        """Whether Flagger has failed the canary. It writes the routes and removes the pods before it writes the
        phase."""
        return canary.phase is CanaryPhase.FAILED and not canary.promotion_failed

    def reports_no_pods(self, canary: Canary) -> bool:
        return canary.workload_kind != DEPLOYMENT and self.reports_zero(canary)

    def stable_services(self, canary: Canary) -> frozenset[Service]:
        """The stable Services, and the one without a suffix, which selects the same pods. With ingress-nginx, clients
        use that one."""
        return frozenset(one.key for one in canary.backends.stable) | canary.backends.shared

    def can_stop(self, canary: Canary) -> bool:
        return WebhookType.CONFIRM_TRAFFIC_INCREASE in canary.webhook_types | canary.hold_webhook_types

    def enforce(self, canary: Canary, limit: TrafficLimit, weight: float, _now: datetime.datetime) -> Enforcement:
        """Lowers a weight above the limit, and notes a hold. The closed gates stop Flagger itself.

        Flagger reads its route, so from 0% it continues with its first step.
        """
        has_begun = canary.revision and canary.phase in {CanaryPhase.PROGRESSING, CanaryPhase.WAITING_PROMOTION}
        held_at = HeldAt(canary.run) if has_begun and limit.blocker is not None and self.can_stop(canary) else None
        return Enforcement(held_at, None if limit.permits(weight) else limit.weight)

    def needs_abort(self, _canary: Canary, *, is_stable_ready: bool) -> bool:  # noqa: ARG002
        """Always false, because Flagger learns of a rollback through its webhook."""
        return False

    def wait_before_zero(self, _snapshot: CanarySnapshot, _canary: Canary) -> Wait | None:
        return None

    def plan_cleanup(self, state: CleanupInput, cleanup: Cleanup, canary: Canary) -> CleanupStep:
        """Plans the next step for the canary's pods. Nothing is scaled down before the phase ``Failed``.

        Flagger treats an empty Deployment as ready. If it cannot reach its rollback webhook once, it would promote the
        empty canary and scale the stable version to 0.
        """
        workload = state.workload
        if canary.phase is not CanaryPhase.FAILED:
            return _plan_before_failed(state, cleanup, canary)
        if canary.promotion_failed or not state.routes_at_zero:
            return Wait()  # the canary can be the only healthy version, or still has traffic

        if canary.workload_kind != "Deployment":
            detail = f"a {canary.workload_kind} has no replicas, and Flagger has stopped it"
            return finish_cleanup(state, cleanup, CleanupState.KEPT, detail)
        if state.options.policy is CleanupPolicy.KEEP:
            return finish_cleanup(
                state, cleanup, CleanupState.KEPT, "cleanup.policy is keep: only Flagger scales the canary"
            )
        if workload is None or workload.replicas == 0:
            return finish_cleanup(
                state, cleanup, CleanupState.DONE, "Flagger reports Failed and the canary has 0 replicas"
            )

        # Flagger scales the canary down once, when it fails. Another client has scaled it up after that.
        if cleanup.scaled_down >= MAX_SCALE_DOWNS:
            return stop_scaling(state, cleanup, workload)
        elapsed = (state.now - state.raised_since).total_seconds() if state.raised_since else 0.0
        if elapsed < state.options.grace:
            return Wait(seconds=max(0.05, state.options.grace - elapsed))
        return wait_for_evidence(state) or ScaleCanaryToZero(state.record.canary, workload)

    def skips_analysis_first(self, canary: Canary) -> bool:
        """Whether the analysis is skipped first, so that Flagger completes an interrupted revert.

        That is safe only in the phase ``Succeeded``. During an analysis, Flagger would promote the present canary.
        """
        return canary.phase is CanaryPhase.SUCCEEDED

    def plan_revert(self, state: RevertState) -> RevertStep:
        canary = state.canary
        skipped = state.canary.analysis_skipped
        if canary.promotion_failed:
            # All requests go to the pods of the target, and Flagger ignores a version that was stable before.
            return wait_for_rollout(state)

        if has_ended(canary, state.workload):
            if skipped is not None:
                return RestoreAnalysis()
            if canary.phase is CanaryPhase.FAILED and canary.revision != canary.promoted_revision:
                reason = state.pending_rollout or f"see kubectl describe canary {canary.ref.name}"
                return Failed(f"Flagger has rejected the restored version: {reason}")
            if state.stable is not None and not state.stable.replicas:
                return Failed(f"Deployment {canary.stable_workload} has 0 replicas; scale it to its usual number")
            missing = state.pending_stable_rollout
            return Wait(f"{canary.stable_workload}: {missing}") if missing else Finished()

        if skipped is None or not state.skips_analysis:
            if canary.phase in {CanaryPhase.PROGRESSING, CanaryPhase.WAITING_PROMOTION} and not state.workload.replicas:
                # Flagger scales its target up only at the start of a release (invariant 9).
                return Wait(f"{canary.workload} has 0 replicas, which Flagger would copy to stable; scale it up")
            return SkipAnalysis()
        return Wait(f"{canary.ref} is {canary.phase}" + (f": {state.pending_rollout}" if state.pending_rollout else ""))

    def promotes_revert(self, canary: Canary) -> bool:
        return canary.analysis_skipped is not None

    def has_revert_stalled(self, state: RevertState, now: datetime.datetime) -> bool:
        """Whether the revert cannot wait for Flagger.

        Flagger does not run, Pullback does not answer its confirm-rollout webhook, or its next pass is far off.
        """
        canary = state.canary
        workload = state.workload
        revert = state.workload.revert
        # A revert that replaces no template undoes ConfigMaps or Secrets, which only Flagger copies.
        if revert is None or not revert.replaced_template_hash or has_ended(canary, workload):
            return False
        if canary.tracked_configs and revert.was_deployed and not revert.replaced_content:
            return False  # the templates differ only in a checksum

        interval = formats.duration_or_default(canary.analysis_interval, _DEFAULT_INTERVAL_SECONDS)
        is_slow = interval > _SHORTEST_INTERVAL_SECONDS
        # Ready pods show that the version still starts. A primary that is stuck would block the next fix.
        if is_slow and workload.ready_replicas > 0 and not state.pending_rollout:
            return True
        first_pass = datetime.timedelta(seconds=min(interval, _DEFAULT_INTERVAL_SECONDS) if is_slow else 0)
        is_idle = canary.phase in {CanaryPhase.SUCCEEDED, CanaryPhase.FAILED, CanaryPhase.WAITING}
        return is_idle and now - revert.at > first_pass + STALLED_AFTER

    def describe_revert(self, canary: Canary) -> str:
        return "" if canary.promotion_failed else ", and lets Flagger promote it without an analysis"


def count_early_pods(state: RevertState) -> int:
    """Returns how many pods a revert starts itself, because Flagger's first pass can be a whole interval away.

    Flagger would start as many, and copies their number to the primary. The result is 0 if the revert starts none.
    """
    canary = state.canary
    workload = state.workload
    interval = formats.duration_or_default(canary.analysis_interval, _DEFAULT_INTERVAL_SECONDS)
    is_waiting = canary.phase is CanaryPhase.SUCCEEDED and state.skips_analysis and not has_ended(canary, workload)
    if state.stable is None or workload.replicas or not is_waiting or interval <= _SHORTEST_INTERVAL_SECONDS:
        return 0
    return state.stable.replicas


def _plan_before_failed(state: CleanupInput, cleanup: Cleanup, canary: Canary) -> CleanupStep:
    """Shortens the progress deadline if pods are not ready, because Flagger then does not call its webhook."""
    workload = state.workload
    zeroed_at = state.record.timeline.zeroed_at
    is_stuck = workload is not None and workload.replicas > 0 and workload.ready_replicas < workload.replicas
    is_needed = state.has_unready_pods if state.is_urgent else is_stuck and state.options.shorten_progress_deadline
    if not (is_needed and zeroed_at and state.routes_at_zero):
        return Wait()
    if not canary.is_under_analysis or cleanup.deadline_override is not None or state.record.is_finished:
        return Wait()
    if state.has_unnoticed_template:
        # Flagger checks stable's pods before it looks for a new revision. If its deadline fails the release there, it
        # stores the present template as the failed one, and never analyses it.
        return Wait()
    if canary.progress_deadline == SHORT_DEADLINE_SECONDS:
        return Wait()  # an earlier change is not restored yet, or the deadline is already short

    left = state.options.shorten_progress_deadline_after - (state.now - zeroed_at).total_seconds()
    if left > 0:
        return Wait(seconds=left)

    changed = dataclasses.replace(cleanup, deadline_override=DeadlineOverride(canary.progress_deadline, state.now))
    detail = (
        "pods are not ready, so Flagger does not call its rollback webhook: "
        f"progress deadline set to {SHORT_DEADLINE_SECONDS} s for a short time"
    )
    return record_cleanup(state, changed, CleanupState.DEADLINE_SHORTENED, detail)
