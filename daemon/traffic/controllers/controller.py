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
    """One object describes the canary completely, so it changes only with the version of this object."""
    revision_label: str
    """The pod label with the revision, if one workload runs both versions. Otherwise empty."""
    uses_gates: bool
    """The gates of Pullback decide about each increase. Otherwise a pause stops the controller itself."""
    polls_gates: bool
    """It calls the gates in a fixed interval."""
    repeats_analysis: bool
    """It can analyse a failed revision again by itself, which ends the rollback of the earlier analysis."""
    copies_to_stable: bool = False
    """It promotes by copying the canary's workload, replicas included. A lasting field makes it skip its analysis."""
    explains_in_events: bool = False
    """Only its Events say why it has failed a revision."""
    fails_at_deadline: bool = False
    """It always ends a release whose pods are not ready at the progress deadline."""
    restarts_at_zero: bool = False
    """At 0%, it runs its first webhooks and writes its first weight again, so Pullback suspends it."""


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class ControllerTexts:
    """Parts of messages."""

    pause_effect: str
    """What a pause does."""
    stop: str
    """How the canary gets to 0% on paths that Pullback cannot write."""
    stopper: str
    """The subject of the sentence "... sets the canary to 0%"."""
    not_stopped: str
    """What to check if that does not happen."""
    cleanup_wait: str
    """What the cleanup waits for. It follows the word "waiting"."""


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class ControllerCommands:
    """Commands for people about one canary. A command is empty if it does not exist, or is not needed now."""

    stop: tuple[str, ...]
    """Stop the release without Pullback."""
    retry: str
    """Analyse a failed revision again."""
    promote: str
    """Continue a release that does not use the gates."""
    inspect_stable: str
    """Show why the stable pods are not ready."""
    stop_unread: tuple[str, ...] = ()
    """After ``stop``: make the controller close the paths that Pullback cannot write."""
    skip_analysis: str = ""
    """Promote the revision without its remaining steps."""
    restore_analysis: str = ""
    """Undo ``skip_analysis``, if it would apply to later releases too."""


@dataclasses.dataclass(frozen=True, slots=True)
class Promotion:
    """When a revision became the stable version. Alerts that began after ``alerts_since`` can be about it."""

    at: datetime.datetime
    alerts_since: datetime.datetime | None


class RolloutController(Protocol):
    """All methods are pure."""

    @property
    def traits(self) -> ControllerTraits: ...

    @property
    def texts(self) -> ControllerTexts: ...

    def commands(self, canary: Canary, /) -> ControllerCommands: ...

    # The release

    def follow_start(self, canary: Canary, known: Canary, now: datetime.datetime, /) -> Canary:
        """The canary with the start of its analysis. ``known`` is the previous observation of the same object."""
        ...

    def find_promotion(self, canary: Canary, revisions: Sequence[CanaryRevision], /) -> Promotion | None:
        """None unless the last release has made the canary's revision the stable version."""
        ...

    def has_failed(self, canary: Canary, /) -> bool:
        """Whether the controller has given the revision up."""
        ...

    # Traffic

    def describe_unread_paths(self, canary: Canary, routes: Sequence[Route], /) -> str:
        """The paths to the canary that are not among ``routes``. Empty only if all paths were found (invariant 13)."""
        ...

    def reported_weight(self, canary: Canary, /) -> float | None:
        """The canary's percentage according to the controller. None if it is unknown."""
        ...

    def reports_zero(self, canary: Canary, /) -> bool:
        """Whether it has failed the revision and closed all of its paths."""
        ...

    def reports_no_pods(self, canary: Canary, /) -> bool:
        """Whether it has removed the pods of a kind of workload that Pullback does not read."""
        ...

    def stable_services(self, canary: Canary, /) -> frozenset[Service]:
        """The Services by which requests reach the stable pods."""
        ...

    def can_stop(self, canary: Canary, /) -> bool:
        """Whether a limit keeps the weight from rising."""
        ...

    def enforce(self, canary: Canary, limit: TrafficLimit, weight: float, now: datetime.datetime, /) -> Enforcement:
        """What keeps the canary within its limit, beyond the gates. It must not keep stable from scaling."""
        ...

    # A rollback

    def needs_abort(self, canary: Canary, /, *, is_stable_ready: bool) -> bool:
        """Whether the adapter's ``abort`` is due. Without ready stable pods, it must not move traffic (invariant 9)."""
        ...

    def wait_before_zero(self, snapshot: CanarySnapshot, canary: Canary, /) -> Wait | None:
        """None if Pullback writes the routes now."""
        ...

    def plan_cleanup(self, state: CleanupInput, cleanup: Cleanup, canary: Canary, /) -> CleanupStep:
        """The next step for the pods of a revision that is rolled back."""
        ...

    # A revert

    def skips_analysis_first(self, canary: Canary, /) -> bool:
        """Whether the canary object is changed before the pod template."""
        ...

    def plan_revert(self, state: RevertState, /) -> RevertStep:
        """The next step after the pod template is written."""
        ...

    def promotes_revert(self, canary: Canary, /) -> bool:
        """Whether a restored pod template that is under analysis becomes stable without further checks."""
        ...

    def has_revert_stalled(self, state: RevertState, now: datetime.datetime, /) -> bool:
        """Whether the command must deploy the version to the stable Deployment itself."""
        ...

    def describe_revert(self, canary: Canary, /) -> str:
        """The end of the sentence "writes the pod template of NAME"."""
        ...


def leads_to_canary(route: Route, canary: Canary) -> bool:
    """Whether the object names a Service of the canary's pods, with any weight."""
    return any(backend.key in route.services for backend in canary.backends.canary)


def find_gate_opening(canary: Canary, revisions: Sequence[CanaryRevision]) -> datetime.datetime | None:
    """When the promotion gate opened for the canary's revision."""
    current = (one for one in revisions if canary.revision and one.revision == canary.revision)
    gates = (one.gate(WebhookType.CONFIRM_PROMOTION) for one in current)
    return max((gate.at for gate in gates if gate is not None and gate.opened), default=None)
