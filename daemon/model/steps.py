"""The steps of a plan and their results. Each step is idempotent and holds all that its execution needs."""

import dataclasses
import datetime
import enum
from collections.abc import Mapping
from typing import Any

from daemon.model.canary import AlertPause, CanaryRef, ResolvedAlert, Workload
from daemon.model.loans import Loan
from daemon.model.rollback import NewRollback, Rollback, StatusPatch
from daemon.model.route import CanaryBackends, RoutePatch
from daemon.util.errors import ExternalError


@dataclasses.dataclass(frozen=True, slots=True)
class SetRouteToZero:
    """Set one route object to zero for the canary with these backends."""

    patch: RoutePatch
    backends: CanaryBackends


@dataclasses.dataclass(frozen=True, slots=True)
class RestoreRoute:
    """Restore what a rollback replaced or removed in one route object, after a person has released it."""

    patch: RoutePatch
    backends: CanaryBackends


@dataclasses.dataclass(frozen=True, slots=True)
class AbortRollout:
    """Request that the canary's controller aborts the revision."""

    canary: CanaryRef
    revision: str = dataclasses.field(default="", compare=False)
    """The step is dropped if the canary has another revision by then."""


@dataclasses.dataclass(frozen=True, slots=True)
class RedirectService:
    """Point the canary's Service at the stable pods, because its route cannot be written."""

    canary: CanaryRef
    namespace: str
    service: str
    stable_service: str


@dataclasses.dataclass(frozen=True, slots=True)
class ScaleCanaryToZero:
    """Scale the canary to 0, because its route cannot be written and its Service cannot be redirected."""

    canary: CanaryRef
    workload: Workload
    ended_requests: str = ""
    """The requests that only the scale-down ends, for the record."""


@dataclasses.dataclass(frozen=True, slots=True)
class RestoreReplicas:
    """Scale the canary to the replicas that it had before Pullback scaled it to 0."""

    canary: CanaryRef
    workload: Workload
    replicas: int


@dataclasses.dataclass(frozen=True, slots=True)
class Borrow:
    """Change a field of the canary's object for a time."""

    loan: Loan


@dataclasses.dataclass(frozen=True, slots=True)
class GiveBack:
    """Restore a field of the canary's object."""

    loan: Loan


@dataclasses.dataclass(frozen=True, slots=True)
class Wait:
    """Do nothing now. ``seconds`` is the time until the next step; ``None`` means until something changes."""

    detail: str = ""
    seconds: float | None = None


@dataclasses.dataclass(frozen=True, slots=True)
class ManualAction:
    """Pullback cannot do the rest. ``detail`` says what a person must do or check."""

    detail: str


@dataclasses.dataclass(frozen=True, slots=True)
class CreateRollback:
    """Create a ``Rollback``, so that a restart does not lose the request."""

    rollback: NewRollback


@dataclasses.dataclass(frozen=True, slots=True)
class UpdateRollback:
    """Write progress into the status of a ``Rollback``, if its progress has not changed since the plan."""

    rollback: Rollback
    patch: StatusPatch


@dataclasses.dataclass(frozen=True, slots=True)
class AddAlertPause:
    """Annotate the canary object with an alert that keeps its traffic-increase gate closed."""

    canary: CanaryRef
    pause: AlertPause


@dataclasses.dataclass(frozen=True, slots=True)
class RemoveAlertPause:
    """Remove the annotations of alerts that kept the gate closed."""

    canary: CanaryRef
    fingerprints: tuple[str, ...]
    resolved: ResolvedAlert | None = None
    """An alert whose end this write stores too."""


@dataclasses.dataclass(frozen=True, slots=True)
class ForgetResolvedAlerts:
    """Remove the annotations of alerts that have ended some time ago."""

    canary: CanaryRef
    fingerprints: tuple[str, ...]


@dataclasses.dataclass(frozen=True, slots=True)
class RequestWeight:
    """Annotate the canary object with the weight that a client has deployed for a revision without ready pods."""

    canary: CanaryRef
    revision: str
    weight: float
    by: str
    rules: tuple[tuple[str, float], ...] = ()
    """The rules that the client has written, each with its percentage. See ``AdvanceRequest.rules``."""


Step = (SetRouteToZero | RestoreRoute | AbortRollout | RedirectService | ScaleCanaryToZero | CreateRollback
        | UpdateRollback | AddAlertPause | RemoveAlertPause | ForgetResolvedAlerts | RequestWeight)  # fmt: skip


@dataclasses.dataclass(frozen=True, slots=True)
class Plan:
    """Independent steps that are executed concurrently (invariant 2). An empty plan requires no change."""

    steps: tuple[Step, ...] = ()

    def __bool__(self) -> bool:
        return bool(self.steps)


@dataclasses.dataclass(frozen=True, slots=True)
class StepResult:
    """The result of one step. ``error`` is None if it succeeded; ``at`` is the time of the response."""

    step: Step
    at: datetime.datetime
    error: ExternalError | None = None


@dataclasses.dataclass(frozen=True, slots=True)
class PlanResult:
    """The results of all steps of a plan."""

    steps: tuple[StepResult, ...] = ()

    @property
    def errors(self) -> tuple[ExternalError, ...]:
        return tuple(step.error for step in self.steps if step.error is not None)


class Fallback(enum.StrEnum):
    """What Pullback does if it cannot write a route: the setting ``rollback.fallback``."""

    NONE = "none"
    REDIRECT = "redirect"
    """Point the canary's Service at the stable pods."""
    REDIRECT_OR_SCALE = "redirect-or-scale"
    """Point the canary's Service at the stable pods. If that is impossible, scale the canary to 0, even if its requests
    then fail."""


ABORT_ROLLOUT_PATCH: Mapping[str, Any] = {"status": {"abort": True}}
"""The patch that ``kubectl argo rollouts abort`` sends to the status subresource."""
