"""Status of the leader tasks after a rollback: cleanup, follow-ups, evidence and the result of a drill."""

import dataclasses
import datetime
import enum
import hashlib
from collections.abc import Mapping


class CleanupPolicy(enum.StrEnum):
    """What happens to the canary's pods after a rollback."""

    SCALE_TO_ZERO = "scale-to-zero"
    """The controller scales the pods down. Without a controller Pullback does so when zero is proved."""
    KEEP = "keep"
    """The pods keep running without traffic, so that people can examine them."""


class CleanupState(enum.StrEnum):
    """How far the cleanup of the canary's pods has come: ``status.cleanup.state``."""

    WAITING = "Waiting"
    """The cleanup waits until the controller has accepted the failure, or until zero is proved."""
    DEADLINE_SHORTENED = "DeadlineShortened"
    """Pullback has shortened the progress deadline, so that the controller accepts the failure now."""
    DONE = "Done"
    """The workload is scaled to 0."""
    KEPT = "Kept"
    """The pods keep running because of the configuration, or because the workload cannot be scaled."""
    SUPERSEDED = "Superseded"
    """The workload runs another revision, so Pullback does not change it."""
    MANUAL_ACTION = "ManualAction"
    """A person must act; ``detail`` says why. Traffic is not affected."""


FINISHED_CLEANUPS = frozenset(
    {CleanupState.DONE, CleanupState.KEPT, CleanupState.SUPERSEDED, CleanupState.MANUAL_ACTION}
)


@dataclasses.dataclass(frozen=True, slots=True)
class DeadlineOverride:
    """A temporary value of ``spec.progressDeadlineSeconds`` in a Flagger ``Canary``.

    ``original`` is the value to restore, or None if the field was absent. ``at`` is the time of the decision and
    ``set_at`` of the confirmed write. A replica can stop between the two.
    """

    original: int | None
    at: datetime.datetime
    set_at: datetime.datetime | None = None
    restored_at: datetime.datetime | None = None


@dataclasses.dataclass(frozen=True, slots=True)
class PausedAutoscaler:
    """An autoscaler that Pullback has paused so that it does not scale the workload up.

    ``original`` is the value to restore as JSON (null: the field was absent). ``namespace`` is that of the workload,
    which can differ from that of the canary object.
    """

    kind: str
    namespace: str
    name: str
    original: str
    restored_at: datetime.datetime | None = None


@dataclasses.dataclass(frozen=True, slots=True)
class Cleanup:
    """The cleanup of the canary's pods after a rollback: ``status.cleanup``.

    ``template_hash`` identifies the pod template that was rolled back; Pullback scales down no other. ``scaled_down``
    is the number of times that Pullback scaled the workload to 0, and ``scaled_from`` its replicas before that.
    """

    state: CleanupState
    detail: str
    at: datetime.datetime
    template_hash: str = ""
    deadline_override: DeadlineOverride | None = None
    autoscalers: tuple[PausedAutoscaler, ...] = ()
    scaled_down: int = 0
    scaled_from: int = 0

    @property
    def has_shortened_deadline(self) -> bool:
        return self.deadline_override is not None and self.deadline_override.restored_at is None

    @property
    def needs_restore(self) -> bool:
        """Pullback has not restored all original values."""
        return self.has_shortened_deadline or any(scaler.restored_at is None for scaler in self.autoscalers)


class FollowUpKind(enum.StrEnum):
    """``status.followUps[].kind``: what owns the weight besides the route."""

    HELM = "Helm"
    APPLICATION = "Application"
    """An ``Application`` of Argo CD."""
    KUSTOMIZATION = "Kustomization"
    """A ``Kustomization`` of Flux."""
    HELM_RELEASE = "HelmRelease"
    """A ``HelmRelease`` of Flux."""
    FLAGGER_HOOKS = "FlaggerHooks"
    """Only in stored records: a webhook with invalid credentials has named the canary."""


GITOPS = frozenset({FollowUpKind.APPLICATION, FollowUpKind.KUSTOMIZATION, FollowUpKind.HELM_RELEASE})
"""The kinds of GitOps objects. Such a follow-up exists only if the GitOps controller has raised the canary's weight."""


class FollowUpState(enum.StrEnum):
    """How far a follow-up has come: ``status.followUps[].state``."""

    PENDING = "Pending"
    """In progress. ``detail`` says what it waits for, or why the last attempt failed."""
    DONE = "Done"
    FAILED = "Failed"
    """Failed permanently. ``detail`` says why, and what a person must do. Traffic is not affected."""
    NOT_NEEDED = "NotNeeded"
    """The Helm release or GitOps object was in sync already, or the rollback ended first."""
    SUSPENDED = "Suspended"
    """The GitOps object is suspended while the rollback is active. ``saved_values`` are restored afterwards."""
    MANUAL_ACTION = "ManualAction"
    """Pullback changes nothing. ``detail`` names the controller that raises the weight, and the required change."""


FINISHED_FOLLOW_UPS = frozenset(
    {FollowUpState.DONE, FollowUpState.FAILED, FollowUpState.NOT_NEEDED, FollowUpState.MANUAL_ACTION}
)


@dataclasses.dataclass(frozen=True, slots=True)
class FollowUp:
    """A change to a Helm release or GitOps object after a rollback. ``name`` is its ``<namespace>/<name>``.

    ``at`` is the time of the last change of ``state``. ``saved_values`` are the original values by field, which are
    restored when the rollback ends. None if there are none.
    """

    kind: FollowUpKind
    name: str
    state: FollowUpState
    detail: str
    at: datetime.datetime
    saved_values: Mapping[str, str] | None = None
    drift: str = dataclasses.field(default="", kw_only=True)
    """Says which routes the GitOps object has raised, and which commit prevents that. Empty for a Helm release."""
    routes: tuple[str, ...] = dataclasses.field(default=(), kw_only=True)
    """The routes that ``drift`` names, each as ``KIND NAMESPACE/NAME``."""

    @property
    def is_finished(self) -> bool:
        return self.state in FINISHED_FOLLOW_UPS


MAX_OBJECT_NAME_LENGTH = 253
"""Length limit of object names (RFC 1123 subdomains) and of keys in a ConfigMap."""


@dataclasses.dataclass(frozen=True, slots=True)
class EvidenceRecord:
    """``status.evidence``: the ConfigMap with states, events and manifests of canary pods.

    ``config_map`` is its name in the rollback's namespace, and ``pods`` the number of pods in it. ``missing`` lists
    everything that could not be read in time.
    """

    config_map: str
    at: datetime.datetime
    pods: int
    missing: tuple[str, ...]


def evidence_config_map_name(record: str) -> str:
    """The name of the ConfigMap with the evidence of a rollback. Notices link it before it exists."""
    return shorten_name(record, "-evidence")


def shorten_name(name: str, suffix: str) -> str:
    """``name`` with ``suffix``. If the result is too long, a hash replaces the end of ``name``."""
    if len(name) + len(suffix) <= MAX_OBJECT_NAME_LENGTH:
        return name + suffix
    digest = hashlib.sha256(name.encode()).hexdigest()[:8]
    return f"{name[: MAX_OBJECT_NAME_LENGTH - len(suffix) - len(digest) - 1].rstrip('-.')}-{digest}{suffix}"


class DrillOutcome(enum.StrEnum):
    """Whether a drill has passed: ``status.drill.outcome``."""

    PASSED = "Passed"
    FAILED = "Failed"


@dataclasses.dataclass(frozen=True, slots=True)
class DrillResult:
    """The result of a drill: ``status.drill``. ``pullback drill`` writes it, because only that command knows how long
    the webhook took."""

    outcome: DrillOutcome
    at: datetime.datetime
    message: str = ""
