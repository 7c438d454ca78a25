"""The health of a canary in words for people on call: what happened, since when, why, and what to do next. Pure."""

import dataclasses
import datetime
import enum

from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.decision import has_no_pods
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback, Trigger
from daemon.oncall.accounts import rollbacks
from daemon.oncall.accounts.words import sentence


class HealthState(enum.StrEnum):
    """The states of a canary's health, the most urgent first.

    ``CanaryHealth.rank`` puts canaries that affect users before the others.
    """

    ACTION_REQUIRED = "action-required"
    """Pullback cannot protect the users. A person must act now."""
    ROLLING_BACK = "rolling-back"
    """Pullback is setting the canary to 0%."""
    ROLLED_BACK = "rolled-back"
    """The revision failed, and the canary is at 0%."""
    BLOCKED = "blocked"
    """An alert, a hold or a failed check prevents a higher weight. The canary can still have traffic."""
    WAITING_FOR_APPROVAL = "waiting-for-approval"
    """The promotion needs the approval of a person."""
    PAUSED = "paused"
    """A person paused the canary."""
    PROGRESSING = "progressing"
    """A revision is under analysis."""
    IDLE = "idle"
    """No revision is under analysis."""


NEEDS_ATTENTION = frozenset(HealthState) - {HealthState.PROGRESSING, HealthState.IDLE}
"""States that are unhealthy, or that wait for a person."""

NO_PROBLEM = "No problem is known."
NOTHING = "Nothing."
NO_ANALYSIS = "No revision is under analysis."
_ENDED = frozenset({CanaryPhase.FAILED, CanaryPhase.AT_ZERO})
_RANKS = {state: rank for rank, state in enumerate(HealthState)}


@dataclasses.dataclass(frozen=True, slots=True)
class CanaryHealth:
    """The state of a canary, its causes, and the next steps.

    ``why`` and ``next_step`` are sentences. ``command`` does the next step, and is empty if no command does it. ``why``
    begins with what Pullback knows. Texts of alerts and people come after that. ``since`` is when the canary came into
    this state, or None if that is unknown. ``alternative`` is a condition, and the command for the case that it is
    true.
    """

    state: HealthState
    why: str
    since: datetime.datetime | None
    next_step: str
    command: str = ""
    alternative: tuple[str, str] | None = None
    affects_users: bool = False
    """Whether users get a version for which an alert fires or a rollback is necessary."""
    bake_ends_at: datetime.datetime | None = None
    """When the bake of the promotion ends. Set only while an idle canary is in that bake."""
    is_promoting: bool = False
    """Whether the analysis of a progressing canary has ended, and its revision becomes the stable version."""
    further_steps: tuple[tuple[str, str], ...] = ()
    """The steps that follow the ``alternative``. Each is a condition and a command too."""
    causes: tuple[tuple[str, str], ...] = ()
    """The name and the sentences of each cause, the most urgent first. ``why`` consists of them and ``course``."""
    course: str = ""
    """How the release goes on. Empty if a cause stops it."""
    quotes: tuple[str, ...] = ()
    """The words of people in ``why``. No reader may change them."""

    @property
    def rank(self) -> tuple[bool, int, float]:
        """The key that sorts the most urgent canary first, and the newest first within a state."""
        is_urgent = self.affects_users or self.state in {HealthState.ACTION_REQUIRED, HealthState.ROLLING_BACK}
        return not is_urgent, _RANKS[self.state], -self.since.timestamp() if self.since is not None else 0.0


def describe_weight(canary: Canary, weight: float, rollback: Rollback | None, record: CanaryRevision | None) -> str:
    """Says what determines the weight. ``rollback`` is the newest one of the revision, and ``record`` the revision."""
    if rollback is not None and rollback.is_active:
        return f"Rollback {rollback.name} is active" if weight else f"kept at 0% by Rollback {rollback.name}"
    if not weight and canary.phase in _ENDED:
        if record is not None and record.finish is not None:
            return f"set by Pullback, because {canary.stable_workload} runs this version"
        if rollback is not None and rollback.timeline.zeroed_at and not (rollback.dry_run or rollback.released_by):
            if rollback.trigger is Trigger.CONTROLLER:
                return f"set by {canary.controller}, because the revision failed"
            return f"set by Pullback with Rollback {rollback.name}"
    if not weight and canary.is_held:
        return "kept at 0% by a hold"
    if canary.has_controller:
        return f"controlled by {canary.controller}"
    return f"controlled by {'the stage driver' if canary.stage_driven else 'people or a pipeline'}"


def is_zero_unproved(canary: Canary, rollback: Rollback | None, workload: Workload | None) -> bool:
    """Whether a canary that was stopped can get requests at 0%. ``rollback`` is the newest one of the revision."""
    if canary.referenced_pods:
        return True
    if rollback is not None and rollback.is_in_force and (rollback.is_active or canary.phase in _ENDED):
        return not rollback.is_proved
    return (canary.is_held or canary.is_given_up) and not has_no_pods(workload)


def began_at(rollback: Rollback) -> datetime.datetime:
    """When the alert began to fire; without an alert, when the rollback was requested."""
    return rollback.alert.starts_at if rollback.alert is not None else rollback.started_at


def describe_cause(rollback: Rollback) -> str:
    """Says why the canary was rolled back. Unlike a message, a page of the dashboard has space for all words of a
    person."""
    if rollback.trigger is Trigger.MANUAL and rollback.alert is None:
        return sentence(rollbacks.quote_request(rollback))
    return rollbacks.describe_cause(rollback)
