"""The steps of a revert after the workload has the earlier pod template, for all controllers."""

import dataclasses
import datetime

from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.revision import RevertState
from daemon.model.steps import Wait


@dataclasses.dataclass(frozen=True, slots=True)
class SkipAnalysis:
    """Let Flagger promote the version without an analysis."""


@dataclasses.dataclass(frozen=True, slots=True)
class RestoreAnalysis:
    """Restore the fields of the Canary that ``SkipAnalysis`` changed."""


@dataclasses.dataclass(frozen=True, slots=True)
class PromoteFully:
    """Let Argo Rollouts skip the steps."""


@dataclasses.dataclass(frozen=True, slots=True)
class Finished:
    """The version serves all requests. No field is left to restore, unless ``detail`` says who restores it later."""

    detail: str = ""


@dataclasses.dataclass(frozen=True, slots=True)
class Failed:
    """The controller has rejected the version. No field is left to restore."""

    detail: str


type RevertStep = SkipAnalysis | RestoreAnalysis | PromoteFully | Wait | Finished | Failed

STALLED_AFTER = datetime.timedelta(seconds=30)
"""How long a revert waits for Flagger. In this time, Flagger observes a new pod template and calls the confirm-rollout
webhooks more than once."""


def has_ended(canary: Canary, workload: Workload) -> bool:
    """Whether the controller has promoted or rejected the restored version."""
    revert = workload.revert
    if revert is None:
        return True
    promoted = canary.promoted_revision
    if canary.phase is CanaryPhase.FAILED:
        # After an earlier failure, Flagger first writes the name of the new revision, and then starts it.
        has_failed = canary.analysis_started_at is None or canary.analysis_started_at > revert.at
        return canary.revision != revert.revision and (has_failed or canary.revision == promoted)
    return canary.phase is CanaryPhase.SUCCEEDED and promoted == canary.revision and promoted != revert.revision


def wait_for_rollout(state: RevertState) -> RevertStep:
    return Wait(state.pending_rollout) if state.pending_rollout else Finished()
