"""The questions that every rollout controller answers.

The parser of a controller says in ``Canary.phase`` whether a release is in progress, promoted or failed. All other
differences between controllers are members of ``RolloutController``. No member has a default, and no controller
inherits from another one, so mypy reports a missing answer. ``kubernetes.adapters`` has the I/O of each controller.
"""

import dataclasses
import datetime
from collections.abc import Sequence
from typing import Protocol

from daemon.model.canary import Canary, Controller
from daemon.model.decision import CanarySnapshot
from daemon.model.gate import WebhookType
from daemon.model.limit import TrafficLimit
from daemon.model.resources import Resource
from daemon.model.revision import CanaryRevision, RevertState
from daemon.model.rollback_status import Cleanup
from daemon.model.rollout_steps import Enforcement
from daemon.model.route import Route, Service
from daemon.model.steps import Wait
from daemon.traffic.controllers.cleanup_steps import CleanupInput, CleanupStep
from daemon.traffic.controllers.revert_steps import RevertStep


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class ControllerTraits:
    """Facts that are the same for all canaries of a controller."""

    name: Controller
    resource: Resource | None
    """The objects that describe its canaries. None if route objects describe them."""
    has_one_object: bool
    """Whether one object describes the canary completely, so that it changes only with the version of this object."""
    revision_label: str
    """The pod label with the revision, if one workload runs both versions. Otherwise empty."""
    uses_gates: bool
    """Whether the gates of Pullback decide about each increase. Otherwise a pause stops the controller itself."""
    polls_gates: bool
    """Whether the controller calls the gates at a fixed interval."""
    repeats_analysis: bool
    """Whether the controller can analyze a failed revision again by itself, which ends the earlier analysis's
    rollback."""
    copies_to_stable: bool = False
    """Whether the controller promotes by copying the canary's workload, replicas included. A lasting field makes such a
    controller skip its analysis."""
    explains_in_events: bool = False
    """Whether only the controller's Events say why it has failed a revision."""
    fails_at_deadline: bool = False
    """Whether the controller always ends a release whose pods are not ready at the progress deadline."""
    restarts_at_zero: bool = False
    """Whether the controller runs its first webhooks and writes its first weight again at 0%, so Pullback suspends
    it."""


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class ControllerTexts:
    """The parts of messages that differ between controllers."""

    pause_effect: str
    """What a pause does."""
    stop: str
    """How the canary gets to 0% on paths that Pullback cannot write."""
    stopper: str
    """The subject of the sentence "... sets the canary to 0%"."""
    not_stopped: str
    """What to check if the canary does not get to 0%."""
    cleanup_wait: str
    """What the cleanup waits for. It follows the word "waiting"."""


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class ControllerCommands:
    """Commands for people about one canary. A command is empty if it does not exist, or is not needed now."""

    stop: tuple[str, ...]
    """The commands that stop the release without Pullback."""
    retry: str
    """The command that analyzes a failed revision again."""
    promote: str
    """The command that continues a release that does not use the gates."""
    inspect_stable: str
    """The command that shows why the stable pods are not ready."""
    stop_unread: tuple[str, ...] = ()
    """The commands that follow ``stop``, and make the controller close the paths that Pullback cannot write."""
    skip_analysis: str = ""
    """The command that promotes the revision without its remaining steps."""
    restore_analysis: str = ""
    """The command that undoes ``skip_analysis``, if that would apply to later releases too."""


@dataclasses.dataclass(frozen=True, slots=True)
class Promotion:
    """When a revision became the stable version. Alerts that began after ``alerts_since`` can be about it."""

    at: datetime.datetime
    alerts_since: datetime.datetime | None


class RolloutController(Protocol):
    """The decisions that differ between rollout controllers. All methods are pure."""

    @property
    def traits(self) -> ControllerTraits: ...

    @property
    def texts(self) -> ControllerTexts: ...

    def commands(self, canary: Canary, /) -> ControllerCommands: ...

    # The release

    def follow_start(self, canary: Canary, known: Canary, now: datetime.datetime, /) -> Canary:
        """Returns the canary with the start of its analysis. ``known`` is the previous observation of the same
        object."""
        ...

    def find_promotion(self, canary: Canary, revisions: Sequence[CanaryRevision], /) -> Promotion | None:
        """Returns when the canary's revision became the stable version. None unless the last release has promoted
        it."""
        ...

    def has_failed(self, canary: Canary, /) -> bool:
        """Whether the controller has given the revision up."""
        ...

    # Traffic

    def describe_unread_paths(self, canary: Canary, routes: Sequence[Route], /) -> str:
        """Describes the canary's paths that are not among ``routes``. Empty only if all were found (invariant 13)."""
        ...

    def reported_weight(self, canary: Canary, /) -> float | None:
        """The canary's percentage according to the controller. None if it is unknown."""
        ...

    def reports_zero(self, canary: Canary, /) -> bool:
        """Whether the controller has failed the revision and closed all of its paths."""
        ...

    def reports_no_pods(self, canary: Canary, /) -> bool:
        """Whether the controller has removed the pods of a kind of workload that Pullback does not read."""
        ...

    def stable_services(self, canary: Canary, /) -> frozenset[Service]:
        """The Services by which requests reach the stable pods."""
        ...

    def can_stop(self, canary: Canary, /) -> bool:
        """Whether a limit keeps the weight from rising."""
        ...

    def enforce(self, canary: Canary, limit: TrafficLimit, weight: float, now: datetime.datetime, /) -> Enforcement:
        """Plans what keeps the canary within its limit, beyond the gates. That must not keep stable from scaling."""
        ...

    # A rollback

    def needs_abort(self, canary: Canary, /, *, is_stable_ready: bool) -> bool:
        """Whether the adapter's ``abort`` is due. Without ready stable pods, it must not move traffic (invariant 9)."""
        ...

    def wait_before_zero(self, snapshot: CanarySnapshot, canary: Canary, /) -> Wait | None:
        """Returns what a rollback waits for before it writes 0%. None if Pullback writes the routes at once."""
        ...

    def plan_cleanup(self, state: CleanupInput, cleanup: Cleanup, canary: Canary, /) -> CleanupStep:
        """The next step for the pods of a revision that is rolled back."""
        ...

    # A revert

    def skips_analysis_first(self, canary: Canary, /) -> bool:
        """Whether a revert changes the canary object before the pod template."""
        ...

    def plan_revert(self, state: RevertState, /) -> RevertStep:
        """The next step of a revert after the pod template is written."""
        ...

    def promotes_revert(self, canary: Canary, /) -> bool:
        """Whether a restored pod template that is under analysis becomes stable without further checks."""
        ...

    def has_revert_stalled(self, state: RevertState, now: datetime.datetime, /) -> bool:
        """Whether the command of a revert must deploy the version to the stable Deployment itself."""
        ...

    def describe_revert(self, canary: Canary, /) -> str:
        """The end of the sentence "writes the pod template of NAME", which describes a revert."""
        ...


def leads_to_canary(route: Route, canary: Canary) -> bool:
    """Whether the route object names a Service of the canary's pods, with any weight."""
    return any(backend.key in route.services for backend in canary.backends.canary)


def find_gate_opening(canary: Canary, revisions: Sequence[CanaryRevision]) -> datetime.datetime | None:
    """When the promotion gate opened for the canary's revision."""
    current = (one for one in revisions if canary.revision and one.revision == canary.revision)
    gates = (one.gate(WebhookType.CONFIRM_PROMOTION) for one in current)
    return max((gate.at for gate in gates if gate is not None and gate.opened), default=None)
