"""``Rollback`` objects: the request for a rollback, its progress and its history."""

import dataclasses
import datetime
import enum
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from daemon.model.canary import CanaryRef
from daemon.model.controller_failure import ControllerFailure, FailureKind
from daemon.model.notice import DeliveryState, Severity
from daemon.model.overrule import JudgedVersion
from daemon.model.resources import FLAGGER_CANARY, ObjectKind
from daemon.model.rollback_status import Cleanup, DrillResult, EvidenceRecord, FollowUp, FollowUpKind
from daemon.model.route import OriginalValue, WeightChange


class RollbackPhase(enum.StrEnum):
    """How far a rollback has come: ``status.phase`` of a ``Rollback``."""

    PENDING = "Pending"
    ZEROED = "Zeroed"
    PROVED = "Proved"
    COMPLETED = "Completed"
    FAILED = "Failed"
    ESCALATED = "Escalated"
    DRY_RUN = "DryRun"


_OWN_ENDS = frozenset({"FailureAccepted", "NewRevisionBegan"})
"""The reasons of the condition ``Completed`` for which no person is needed."""
OLDER_TROUBLE = "the service was in trouble before this release, and still is"
"""Ends the reason of a page about a fix that has not helped. A revert would bring back a version that failed too.

A replica of 0.12.0 decides by these words, so they must not change."""
UNDONE_REVERT = "pullback (undone revert)"
"""Who requests the record about a reverted version that is the stable one again. It moves no traffic, and pages."""

FINISHED = frozenset({RollbackPhase.COMPLETED, RollbackPhase.FAILED, RollbackPhase.DRY_RUN})


class Trigger(enum.StrEnum):
    """``spec.trigger``: the source of the request."""

    ALERT = "Alert"
    MANUAL = "Manual"
    """A person has created the object."""
    CONTROLLER = "Controller"
    """The canary's controller has failed the revision by its own metrics."""
    CRITERIA = "Criteria"
    """The success criteria of a stage have failed, and the stage driver controls the canary."""
    DETECTION = "Detection"
    """The requests of the canary, compared with those of stable."""
    RETURN = "Return"
    """A deployment has brought back a revision that was rolled back."""


@dataclasses.dataclass(frozen=True, slots=True)
class AlertRecord:
    """``spec.alert``: the alert that caused the rollback."""

    fingerprint: str
    starts_at: datetime.datetime
    labels: Mapping[str, str]
    annotations: Mapping[str, str]
    generator_url: str = ""
    external_url: str = ""
    matched_by: str = ""
    """How Pullback has found the canary of the alert."""


@dataclasses.dataclass(frozen=True, slots=True)
class Grounds:
    """``spec.grounds``: the facts in a ``spec.reason`` that Pullback has written."""

    code: str = ""
    """The value of the ``Reason`` for which Pullback has requested the rollback."""
    text: str = ""
    """What was seen, without the code and the probability of a false alarm. Empty if the reason says nothing else."""
    is_older_trouble: bool = False
    """The record is a page about a fix that has not helped."""
    undo: str = ""
    """Says who has undone which revert. Only the page about an undone revert has it."""


@dataclasses.dataclass(frozen=True, slots=True)
class Timeline:
    """The times of the steps in UTC. None if a step has not happened."""

    started_at: datetime.datetime | None = None
    """When Pullback received the alert or request. All time limits start here. None until the first status."""
    decided_at: datetime.datetime | None = None
    zeroed_at: datetime.datetime | None = None
    proved_at: datetime.datetime | None = None
    escalated_at: datetime.datetime | None = None
    completed_at: datetime.datetime | None = None
    next_revision_began_at: datetime.datetime | None = None
    """Start of the revision that ended this rollback. It is stored because Flagger does not report it."""
    received_at: datetime.datetime | None = None
    """``started_at`` as the annotation of the new object states it."""


class ConditionType(enum.StrEnum):
    """``status.conditions[].type``. A condition becomes True once and does not change."""

    ZEROED = "Zeroed"
    PROVED = "Proved"
    FALLBACK_APPLIED = "FallbackApplied"
    """The write to a route was refused, and the fallback was applied."""
    ESCALATED = "Escalated"
    COMPLETED = "Completed"
    ROUTES_RESTORED = "RoutesRestored"
    """The next revision has started, and the replaced fields of the routes have their original values."""
    RESTORE_PENDING = "RestorePending"
    """A person has released the rollback, but the canary had no ready pods. Its routes are restored when it has."""


@dataclasses.dataclass(frozen=True, slots=True)
class Condition:
    """A condition that is True."""

    type: ConditionType
    reason: str
    message: str
    at: datetime.datetime


@dataclasses.dataclass(frozen=True, slots=True)
class Rollback:
    """One parsed ``Rollback`` object.

    If a person created it without a revision, ``revision`` is empty until Pullback sets it.
    """

    namespace: str
    name: str
    uid: str
    resource_version: str
    created_at: datetime.datetime
    canary: CanaryRef
    revision: str
    trigger: Trigger
    reason: str
    requested_by: str
    alert: AlertRecord | None
    dry_run: bool
    phase: RollbackPhase
    timeline: Timeline
    version: str = ""
    """The version label of the pods, else the image tag."""
    checksum: str = ""
    analysis_id: str = dataclasses.field(default="", kw_only=True)
    """``Canary.analysis_id`` at the time of the decision. Empty if it is unknown."""
    drift_corrections: int = 0
    weights: tuple[WeightChange, ...] = ()
    originals: tuple[OriginalValue, ...] = ()
    proof: tuple[str, ...] = ()
    conditions: tuple[Condition, ...] = ()
    message: str = ""
    ending: str = dataclasses.field(default="", kw_only=True)
    """The ``message`` about the end of the rollback, without its code. Empty before the end."""
    statement: str = dataclasses.field(default="", kw_only=True)
    """The ``message`` without its code and its command. Empty if it has no command."""
    grounds: Grounds = dataclasses.field(default=Grounds(), kw_only=True)
    severity: Severity | None = None
    """Severity of the matching policy rule. None if a person created the object without one."""
    evidence: EvidenceRecord | None = None
    cleanup: Cleanup | None = None
    notices: tuple[DeliveryState, ...] = ()
    is_drill: bool = False
    """The rollback belongs to a drill. It opens no incident and is not counted in metrics of real rollbacks."""
    drill_result: DrillResult | None = None
    follow_ups: tuple[FollowUp, ...] = ()
    """Changes to Helm releases and GitOps objects after the canary was at zero."""
    canary_kind: ObjectKind = FLAGGER_CANARY
    released_by: str = ""
    """The person who released the rollback (``pullback.dev/released-by``). Empty if it is not released."""
    released_reason: str = ""
    next_template: str = ""
    """The hash of a newer pod template that had the requests already. Its revision is rolled back too."""
    config_digests: str = ""
    """``Canary.config_digests`` of what was rolled back."""
    service: str = dataclasses.field(default="", kw_only=True)
    """The stable Service of a canary without a controller. 0.12.0 lacks it, and has rolled back a whole route."""
    failure: ControllerFailure | None = None
    """Why the controller has stopped the release. Set only with the trigger ``Controller``. Its quote is part of
    ``reason``."""
    judged: JudgedVersion | None = dataclasses.field(default=None, hash=False, kw_only=True)
    """The version that was rolled back. A record before schema version 11 gets it when a person overrules it."""
    stored_name: str = dataclasses.field(default="", kw_only=True)
    """The name in ``spec.canaryRef``, if the cache has replaced it in ``canary`` with that of the service."""

    @property
    def stored_ref(self) -> CanaryRef:
        """The name in ``spec.canaryRef``."""
        return CanaryRef(self.namespace, self.stored_name or self.canary.name)

    @property
    def is_manual(self) -> bool:
        """Whether a person has requested the rollback, from Pullback or from the controller."""
        return self.trigger is Trigger.MANUAL or (self.failure is not None and self.failure.kind is FailureKind.ABORT)

    @property
    def is_rehearsal(self) -> bool:
        """Whether the rollback is a dry run or a drill. Neither says anything about the version."""
        return self.dry_run or self.is_drill

    @property
    def plain_reason(self) -> str:
        """Why the rollback was requested, without a code and statistics. A person's words are whole."""
        return self.grounds.text or self.reason

    @property
    def plain_message(self) -> str:
        """The present state as text, without a code."""
        return self.ending or self.message

    @property
    def is_in_force(self) -> bool:
        """Whether the rollback is no rehearsal, and no person has released its revision."""
        return not (self.is_rehearsal or self.released_by)

    @property
    def is_finished(self) -> bool:
        return self.phase in FINISHED

    @property
    def is_proved(self) -> bool:
        """No request reaches the canary. An escalation puts an earlier proof in doubt."""
        return self.timeline.proved_at is not None and self.phase is not RollbackPhase.ESCALATED

    @property
    def is_active(self) -> bool:
        """The rollback holds its canary at zero, or will do so."""
        return not (self.is_finished or self.dry_run)

    @property
    def needs_route_restore(self) -> bool:
        """Route objects still have backends that this rollback wrote in place of the canary.

        They return to the owner's values when the next revision starts, or when a person releases the rollback.
        """
        reached = {condition.type for condition in self.conditions}
        # A release after the end of the rollback has restored nothing.
        had_ended = any(condition.reason in _OWN_ENDS for condition in self.conditions)
        is_released = (
            self.is_finished and self.released_by and not (had_ended or ConditionType.RESTORE_PENDING in reached)
        )
        return bool(self.originals) and not (self.dry_run or is_released or ConditionType.ROUTES_RESTORED in reached)

    @property
    def is_accepted(self) -> bool:
        """Pullback has evaluated the request and written the first status."""
        return self.timeline.started_at is not None

    @property
    def is_undated(self) -> bool:
        """A person has written the object, and its only time is that of the API server that has stored it."""
        return self.timeline.started_at is None and self.timeline.received_at is None

    @property
    def started_at(self) -> datetime.datetime:
        return self.timeline.started_at or self.timeline.received_at or self.created_at

    def is_open_for(self, *, dry_run: bool) -> bool:
        """Whether a rollback with this value of ``dry_run`` may write into this record. A dry run and a real rollback
        never share one."""
        return not self.is_finished and self.dry_run is dry_run

    def has_same_progress(self, other: Rollback) -> bool:
        """Whether both records have the same progress towards zero. Leader tasks write their fields independently of
        that progress."""
        blank: dict[str, Any] = {
            "resource_version": "",
            "evidence": None,
            "cleanup": None,
            "notices": (),
            "drill_result": None,
            "follow_ups": (),
        }
        return dataclasses.replace(self, **blank) == dataclasses.replace(other, **blank)

    def notice(self, channel: str) -> DeliveryState | None:
        """Delivery state of one channel. None if no notice was planned for it."""
        return next((notice for notice in self.notices if notice.channel == channel), None)

    def follow_up(self, kind: FollowUpKind, name: str) -> FollowUp | None:
        """One follow-up. None if it has not started."""
        return next((one for one in self.follow_ups if (one.kind, one.name) == (kind, name)), None)


@dataclasses.dataclass(frozen=True, slots=True)
class NewRollback:
    """A ``Rollback`` to create. It is stored before Pullback responds to the alert."""

    namespace: str
    name: str
    canary: CanaryRef
    revision: str
    trigger: Trigger
    reason: str
    requested_by: str
    alert: AlertRecord | None
    dry_run: bool
    started_at: datetime.datetime
    decided_at: datetime.datetime
    analysis_id: str = dataclasses.field(default="", kw_only=True)
    """``Canary.analysis_id`` at the time of the decision. Empty if it is unknown."""
    weights: tuple[WeightChange, ...] = ()
    severity: Severity | None = None
    is_drill: bool = False
    canary_kind: ObjectKind = FLAGGER_CANARY
    failure: ControllerFailure | None = None
    grounds: Grounds = dataclasses.field(default=Grounds(), kw_only=True)


@dataclasses.dataclass(frozen=True, slots=True)
class StatusPatch:
    """Changes to ``status``. None does not change a field."""

    phase: RollbackPhase | None = None
    revision: str | None = None
    version: str | None = None
    timeline: Timeline = Timeline()
    seconds_to_zero: float | None = None
    checksum: str | None = None
    analysis_id: str | None = dataclasses.field(default=None, kw_only=True)
    drift_corrections: int | None = None
    weights: tuple[WeightChange, ...] | None = None
    originals: tuple[OriginalValue, ...] | None = None
    proof: tuple[str, ...] | None = None
    conditions: tuple[Condition, ...] | None = None
    message: str | None = None
    ending: str | None = dataclasses.field(default=None, kw_only=True)
    statement: str | None = dataclasses.field(default=None, kw_only=True)
    evidence: EvidenceRecord | None = None
    cleanup: Cleanup | None = None
    notices: tuple[DeliveryState, ...] | None = None
    drill_result: DrillResult | None = None
    follow_ups: tuple[FollowUp, ...] | None = None
    next_template: str | None = None
    config_digests: str | None = None
    service: str | None = dataclasses.field(default=None, kw_only=True)
    judged: JudgedVersion | None = dataclasses.field(default=None, hash=False, kw_only=True)

    def __bool__(self) -> bool:
        return self != StatusPatch()


@dataclasses.dataclass(frozen=True, slots=True)
class RollbackFilter:
    """Selects rollbacks that match all given fields, at most the newest ``limit``."""

    namespace: str | None = None
    canary: str | None = None
    phase: RollbackPhase | None = None
    trigger: Trigger | None = None
    since: datetime.datetime | None = None
    """Selects the rollbacks that were received at this time or later."""
    limit: int | None = None

    def select(self, records: Iterable[Rollback], find_ref: Callable[[CanaryRef], CanaryRef]) -> list[Rollback]:
        """The matching rollbacks, newest first. ``find_ref`` returns the service that a name means."""
        found = (record for record in records if self._matches(record, find_ref))
        return sorted(found, key=lambda one: (one.created_at, one.name), reverse=True)[: self.limit]

    def _matches(self, record: Rollback, find_ref: Callable[[CanaryRef], CanaryRef]) -> bool:
        return (
            self.namespace in {None, record.namespace}
            and (self.canary is None or find_ref(CanaryRef(record.namespace, self.canary)) == record.canary)
            and self.phase in {None, record.phase}
            and self.trigger in {None, record.trigger}
            and (self.since is None or record.started_at >= self.since)
        )
