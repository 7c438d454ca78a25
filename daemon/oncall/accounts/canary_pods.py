"""What is known of the canary's pods after its rollback, and the commands that show the pods of one version."""

import json
import shlex
from typing import NamedTuple

from daemon.model.account import Advice
from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.rollback_status import Cleanup, CleanupState
from daemon.oncall.accounts import words
from daemon.traffic.controllers.kinds import controller_of


class Remains(NamedTuple):
    """What remains of a canary after its rollback: its current workload, and the cleanup of that rollback."""

    workload: Workload | None = None
    cleanup: Cleanup | None = None

    @property
    def is_replaced(self) -> bool:
        """Whether the pods belong to a later deployment, such as a fix."""
        if self.cleanup is None or self.workload is None:
            return False
        has_other_template = self.cleanup.template_hash not in {"", self.workload.template_hash}
        return has_other_template or self.cleanup.state is CleanupState.SUPERSEDED


def explain_staying(canary: Canary, remains: Remains) -> tuple[str, Advice] | None:
    """Explains why the canary's pods do not end by themselves, and how to end them.

    Returns None if the pods are gone, or about to go.
    """
    workload, cleanup = remains
    if workload is None or cleanup is None or remains.is_replaced or canary.is_under_analysis:
        return None
    if not (workload.replicas if canary.ready_pod_count is None else canary.pod_count):
        return None
    # Flagger scales the canary down before it reports the failure.
    is_scaled_by_flagger = canary.phase is CanaryPhase.FAILED and not canary.promotion_failed
    if canary.ready_pod_count is None and (is_scaled_by_flagger or cleanup.scaled_down):
        why = "Another client has started the canary's pods again, as self-heal of Argo CD or Flux does."
        return why, _end_returned(canary, workload)
    if cleanup.state is CleanupState.KEPT:
        return words.sentence(f"Pullback keeps the canary's pods: {cleanup.detail}"), advise_removal(canary, workload)
    return None


def _end_returned(canary: Canary, workload: Workload) -> Advice:
    # Flagger must start the pods of the next revision, so Git must not state a number for it.
    commit = "Remove spec.replicas from" if canary.has_controller else "Set spec.replicas: 0 for"
    return Advice(
        f"{commit} Deployment {canary.workload} in Git, or suspend its sync. "
        "Then end the pods, unless another release has begun.",
        _scale_down(workload),
    )


def _scale_down(workload: Workload) -> str:
    """The command that scales the workload to 0, unless its revision has changed.

    A late paste must not empty the next release: Flagger would promote it, and scale stable to 0.
    """
    revision = "/metadata/annotations/deployment.kubernetes.io~1revision"
    guards = [{"op": "test", "path": revision, "value": workload.revision_number}] if workload.revision_number else []
    patch = json.dumps([*guards, {"op": "add", "path": "/spec/replicas", "value": 0}], separators=(",", ":"))
    return shlex.join(
        ["kubectl", "patch", "deployment", workload.name, "-n", workload.namespace, "--type=json", "-p", patch]
    )


def advise_removal(canary: Canary, workload: Workload | None) -> Advice:
    """Advises how to remove the canary's pods.

    The advice has no command that scales, because a route or the controller can still need the pods.
    """
    if canary.has_controller:
        step = f"Find out why {canary.controller} has not scaled the canary down."
    else:
        step = f"Once no route needs them, set the replicas of {canary.workload} to 0 where it is defined."
    command = list_pods(select_canary(canary, workload), canary)
    return Advice(f"{step} Deleted pods come back.{' These are the pods.' if command else ''}", command)


def select_canary(canary: Canary, workload: Workload | None) -> str:
    """The label selector of the canary's pods. Empty if it is unknown."""
    label = controller_of(canary).traits.revision_label
    return f"{label}={canary.revision}" if label else select(workload)


def select(workload: Workload | None) -> str:
    labels = (workload.selector or workload.labels) if workload is not None else {}
    return ",".join(f"{name}={value}" for name, value in sorted(labels.items()))


def list_pods(selector: str, canary: Canary) -> str:
    return f"kubectl get pods -l {shlex.quote(selector)} -n {canary.workload_namespace}" if selector else ""
