"""The history of one revision of a canary (``CanaryRevision``), and the state of a revert to an earlier revision.

Soak times are calculated from these objects, so all replicas agree on them and a restart does not reset them.
"""

import dataclasses
import datetime
import enum
import re
from collections.abc import Iterable, Mapping
from typing import Any

from daemon.model.canary import Canary, CanaryRef, Workload, read_spec_hash
from daemon.model.configuration import ConfigHistory, RecordedVersion, add_suffix
from daemon.model.gate import CheckState, ImageDigest
from daemon.model.notice import DeliveryState
from daemon.model.pod_start import PodStart
from daemon.model.resources import FLAGGER_CANARY, ObjectKind
from daemon.model.route import OriginalValue
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.model.version import RESTARTED_AT, ConfigSources, Version, find_sources, template_hash
from daemon.util.parsing.lenient import mapping

_OF_PERSON = re.compile(r"(paused|resumed|advance|approval|rollback)\b|.* clicked ")
"""Matches the keys of the timeline entries about the actions of people. Pullback records its own actions under the same
kind."""


class RevisionPhase(enum.StrEnum):
    """How far the release of a revision has come: ``status.phase`` of a ``CanaryRevision``."""

    PENDING = "Pending"
    """The workload has the revision, but the controller has not started its analysis."""
    ANALYSING = "Analysing"
    PROMOTED = "Promoted"
    FAILED = "Failed"
    REVERTED = "Reverted"
    """Promoted, then replaced by an earlier version."""
    SUPERSEDED = "Superseded"
    """Another revision has started before this one ended."""
    CANCELLED = "Cancelled"
    """The canary was removed or withdrawn, and the stable version has not changed."""
    CONFIGURATION = "Configuration"
    """The record describes no revision, and holds the log of versions. See ``model.configuration``."""


CONFIGURATION_PREFIX = "configuration-"
"""With a number, this prefix is the ``template_hash`` of a record in the phase ``Configuration``. It identifies such a
record before that has a status."""


ENDED_PHASES = frozenset(
    {
        RevisionPhase.PROMOTED,
        RevisionPhase.FAILED,
        RevisionPhase.REVERTED,
        RevisionPhase.SUPERSEDED,
        RevisionPhase.CANCELLED,
    }
)


class EntryKind(enum.StrEnum):
    """What an entry of the timeline is about."""

    PHASE = "phase"
    STAGE = "stage"
    CHECK = "check"
    HOOK = "hook"
    ALERT = "alert"
    ACTION = "action"
    ROLLBACK = "rollback"
    FLAGGER = "flagger"


@dataclasses.dataclass(frozen=True, slots=True)
class TimelineEntry:
    """One entry of the timeline. Repeated events within one stage share one entry.

    Events with the same ``key`` count as the same. ``text`` and the facts describe the last of them, which happened
    at ``last_at`` (None if there was only one).
    """

    at: datetime.datetime
    kind: EntryKind
    key: str
    text: str
    count: int = 1
    last_at: datetime.datetime | None = None
    subject: str = dataclasses.field(default="", kw_only=True)
    """The name of an alert, or the evidence of a hold. Empty for other events."""
    is_firing: bool = dataclasses.field(default=False, kw_only=True)
    """The alert fires, and is not resolved."""
    is_ignored: bool = dataclasses.field(default=False, kw_only=True)
    """The alert has had no effect."""

    @property
    def is_by_person(self) -> bool:
        return self.kind is EntryKind.ACTION and _OF_PERSON.match(self.key) is not None

    @property
    def latest_at(self) -> datetime.datetime:
        """When the last event of this entry happened, also if it was the only one."""
        return self.last_at or self.at


@dataclasses.dataclass(frozen=True, slots=True)
class WeightRecord:
    """A weight of the canary in percent, and its beginning.

    ``version`` is the highest resource version of the routes at that time. A replica with older data adds no entry.
    """

    weight: float
    since: datetime.datetime
    version: str = ""
    stable_pods: int = 0
    """The replicas of stable at that time. 0 if they are unknown."""


DETECTION_GATE = "detection"
"""Stands in place of a gate in the ``CheckRecord`` of the comparison of requests."""
AFTER_ROLLBACK_GATE = "after-rollback"
"""Stands in place of a gate in the ``CheckRecord`` that compares the whole service with its past, in the bake of a
rollback."""


@dataclasses.dataclass(frozen=True, slots=True)
class CheckRecord:
    """The newest result of one check for one gate."""

    gate: str
    name: str
    state: CheckState
    detail: str
    at: datetime.datetime
    stored_verdict: CanaryVerdict | None = None

    @property
    def holds_weight(self) -> bool:
        """Whether the detection has first evidence against the canary."""
        is_suspect = self.gate == DETECTION_GATE and self.verdict.state is VerdictState.SUSPECT
        return is_suspect and bool(self.verdict.closes_gates)

    @property
    def verdict(self) -> CanaryVerdict:
        """The stored verdict, or else an unknown one. Only the result of the detection has a verdict."""
        return self.stored_verdict or CanaryVerdict(VerdictState.UNKNOWN)


@dataclasses.dataclass(frozen=True, slots=True)
class GateRecord:
    """The last answer of one gate.

    ``closed_since`` is set while the gate is closed for another reason than a soak time, because its end is unknown.
    """

    hook: str
    opened: bool
    reason: str
    detail: str
    at: datetime.datetime
    closed_since: datetime.datetime | None = None
    statement: str = dataclasses.field(default="", kw_only=True)
    """The ``detail`` without the command that ends it. Empty if it has no command."""

    @property
    def plain_detail(self) -> str:
        """The ``detail`` for an account, whose advice has the command."""
        return self.statement or self.detail


@dataclasses.dataclass(frozen=True, slots=True)
class AnnotationRecord:
    """People's annotations of the canary object when they were last observed. Differences become timeline entries."""

    paused: str = ""
    advance: str = ""
    approval: str = ""
    approval_at: datetime.datetime | None = None
    """When this approval was first observed."""
    stale_approval: str = ""
    """An approval from before this analysis. It applied to an earlier analysis of the same revision."""
    stale_advance: str = ""
    """An ``advance-to`` without a revision from before this revision started. It does not apply to it."""


@dataclasses.dataclass(frozen=True, slots=True)
class Finish:
    """The stable Deployment has taken over this revision, and the canary receives no requests.

    The next revision gets its opt-in rules and ``scaled_from`` (the number of pods) back.
    """

    at: datetime.datetime
    scaled_from: int = 0


@dataclasses.dataclass(frozen=True, slots=True)
class MissedAlert:
    """An alert that would roll a canary back, but matches none or several. ``candidates`` are the active canaries that
    it can mean, and ``at`` is when Pullback first received it."""

    fingerprint: str
    starts_at: datetime.datetime
    alertname: str
    reason: str
    detail: str
    candidates: tuple[CanaryRef, ...]
    at: datetime.datetime
    is_resolved: bool = False
    is_urgent: bool = dataclasses.field(default=True, compare=False)
    """Whether the alert counts for the metric that pages. Not stored."""
    is_suppressed: bool = False
    """The alert has been silenced or inhibited since Pullback first received it."""

    @property
    def key(self) -> tuple[str, datetime.datetime]:
        return self.fingerprint, self.starts_at


@dataclasses.dataclass(frozen=True, slots=True)
class Milestones:
    """What decisions need to know about the past of a revision. The timeline is for people, and drops old entries."""

    promoted_at: datetime.datetime | None = None
    """When a promotion was last observed. A new analysis keeps it and ``failed_at``, and resets the other fields."""
    failed_at: datetime.datetime | None = None
    """When a failure was last observed. A new analysis keeps it and ``promoted_at``, and resets the other fields."""
    closed_at: datetime.datetime | None = None
    """When an analysis without a weight has lost its requests, or a reverted version its last pod."""
    is_undo: bool = False
    """The analysis returns to the last good version. The version that it replaces is then not a good one."""
    has_failed_checks: bool = False
    """The controller's own checks have reached their threshold. Flagger resets its count when it fails a revision."""
    bake_ends_at: datetime.datetime | None = None
    """When the bake of the revision's last promotion ends. A later release can begin before that time."""


@dataclasses.dataclass(frozen=True, slots=True)
class CanaryRevision:
    """One parsed ``CanaryRevision`` object.

    ``template_hash`` identifies the revision before Flagger does. ``revision`` is Flagger's name, empty until known.
    """

    namespace: str
    name: str
    uid: str
    resource_version: str
    created_at: datetime.datetime
    canary: CanaryRef
    template_hash: str
    images: tuple[str, ...] = ()
    version: str = ""
    """The version label of the pods, else the image tag."""
    revision: str = ""
    phase: RevisionPhase = RevisionPhase.PENDING
    attempt: int = 0
    """How many analyses the revision has had. The same template can return."""
    started_at: datetime.datetime | None = None
    """Start of the current or last analysis."""
    promoted_at: datetime.datetime | None = None
    config_hash: str = ""
    """A hash of the revision's ConfigMaps and Secrets. A change starts another analysis."""
    workload_revision: str = ""
    """``deployment.kubernetes.io/revision``, as ``kubectl rollout undo --to-revision`` takes it."""
    stable_template: str = ""
    """The pod template of the stable version at the start of this analysis. With a controller, its name for it.

    It is the same as ``revision`` if the release changes only ConfigMaps or Secrets."""
    canary_kind: ObjectKind = FLAGGER_CANARY
    route_annotations: Mapping[str, str] = frozendict()
    """Only without a controller: the annotations that describe the canary. They count when its route object no longer
    names the canary, because one deployment has removed the canary and made its version the stable one."""
    weights: tuple[WeightRecord, ...] = ()
    """Weights of this analysis, oldest first."""
    checks: tuple[CheckRecord, ...] = ()
    digests: tuple[ImageDigest, ...] = ()
    gates: tuple[GateRecord, ...] = ()
    annotations: AnnotationRecord = AnnotationRecord()
    timeline: tuple[TimelineEntry, ...] = ()
    dropped_entries: int = 0
    """The number of timeline entries that were deleted because there were too many."""
    notices: tuple[DeliveryState, ...] = ()
    finish: Finish | None = None
    """Set after ``pullback finish`` until the next revision has its routes and pods back."""
    missed_alerts: tuple[MissedAlert, ...] = ()
    opt_in_rules: tuple[OriginalValue, ...] = ()
    """What a rollback would replace. The replica that replaces it can stop before it has written the ``Rollback``."""
    opt_in_version: str = ""
    """The highest resource version of the routes when ``opt_in_rules`` or ``kept_rules`` were read."""
    kept_rules: tuple[str, ...] = dataclasses.field(default=(), kw_only=True)
    """The rules that their owner has kept at 0%, by ``name_rule``. Once all rules are at 0%, nothing else shows
    that."""
    closed_rules: tuple[OriginalValue, ...] = ()
    """The opt-in rules that lead to the stable version until the checks before the first weight pass."""
    config_digests: str = ""
    """``Canary.config_digests`` at the start of this analysis."""
    stable_config_digests: str = ""
    """``Canary.stable_config_digests`` at the start of this analysis."""
    first_config_hash: str = ""
    """The ``config_hash`` under analysis when the record was created. Its first status can be much later."""
    milestones: Milestones = Milestones()
    comparison: str = dataclasses.field(default="", repr=False)
    """What both versions have answered in this analysis, as JSON text. See ``model.comparison``."""
    pod_start: PodStart | None = None
    """Why the pods of the revision are not ready, or were not when this analysis ended."""
    stable_content: str = dataclasses.field(default="", kw_only=True)
    """``Workload.content_hash`` of the stable Deployment at the start of this analysis."""
    configuration: ConfigHistory | None = dataclasses.field(default=None, hash=False, kw_only=True)
    """The log of the service's versions. Only a record in the phase ``Configuration`` has it."""
    version_suffix: str = dataclasses.field(default="", kw_only=True)
    """The suffix that tells the version apart from an earlier one with the same images. See
    ``RecordedVersion.suffix``."""
    stored_name: str = dataclasses.field(default="", kw_only=True)
    """The name in ``spec.canaryRef``, if the cache has replaced it in ``canary`` with that of the service."""
    has_owner: bool = dataclasses.field(default=False, kw_only=True)
    """Kubernetes deletes the record together with the canary's object."""
    is_summary: bool = dataclasses.field(default=False, kw_only=True)
    """This copy of the record lacks the course of its release. See ``cluster.policy.summaries``."""

    @property
    def stored_ref(self) -> CanaryRef:
        """The name in ``spec.canaryRef``."""
        return CanaryRef(self.namespace, self.stored_name or self.canary.name)

    @property
    def generation(self) -> int:
        """The number of a record of the configuration. 0 for that of a revision."""
        number = re.fullmatch(rf"{CONFIGURATION_PREFIX}([0-9]{{1,9}})", self.template_hash)
        return int(number[1]) if number else 0

    @property
    def identity(self) -> Version:
        """The version as far as the record shows it: only its images. The log has the rest."""
        return Version(self.images, "")

    @property
    def began_at(self) -> datetime.datetime:
        """The start of the revision's analysis. Before that, the creation of the record."""
        return self.started_at or self.created_at

    @property
    def last_promoted_at(self) -> datetime.datetime | None:
        """When this attempt was promoted, or else an earlier one."""
        return self.promoted_at or self.milestones.promoted_at

    @property
    def is_ended(self) -> bool:
        return self.phase in ENDED_PHASES

    @property
    def detection(self) -> CheckRecord | None:
        """The result that has the verdict on the canary."""
        return next((one for one in self.checks if one.gate == DETECTION_GATE), None)

    @property
    def checks_after_rollback(self) -> tuple[CheckRecord, ...]:
        """The result of the bake after a rollback, of which there is at most one. It is about the service, so it
        outlasts a new attempt."""
        return tuple(check for check in self.checks if check.gate == AFTER_ROLLBACK_GATE)

    @property
    def has_verdict(self) -> bool:
        return self.detection is not None

    @property
    def has_checks_after_rollback(self) -> bool:
        return bool(self.checks_after_rollback)

    def add_suffix(self, name: str) -> str:
        return f"{name}+{self.version_suffix}" if name and self.version_suffix else name

    def has_stable_changed(self, stable: Workload, canary: Workload | None = None) -> bool:
        """Whether a deployment since the start of this analysis can have given stable the canary's version.

        A restart or a new label counts only if the templates have no other difference, as in a release of a ConfigMap.
        """
        has_kept_content = stable.content_hash == self.stable_content != ""
        equals_canary = canary is not None and canary.has_checksums_of(stable)
        return stable.template_hash != self.stable_template and (equals_canary or not has_kept_content)

    def is_taken_over_by(self, stable: Workload, canary: Workload | None = None) -> bool:
        """Whether a deployment has given the version of this record to the stable Deployment of a canary without a
        controller."""
        return stable.has_images_of(self) and self.has_stable_changed(stable, canary)

    def gate(self, hook: str) -> GateRecord | None:
        return next((one for one in self.gates if one.hook == hook), None)

    def notice(self, channel: str) -> DeliveryState | None:
        """Delivery state of one channel. None if no notice was planned for it."""
        return next((notice for notice in self.notices if notice.channel == channel), None)


@dataclasses.dataclass(frozen=True, slots=True)
class NewRevision:
    """A ``CanaryRevision`` to create."""

    namespace: str
    name: str
    canary: CanaryRef
    canary_uid: str
    """The UID of the object that owns the record. See ``Canary.owner_uid``."""
    template_hash: str
    images: tuple[str, ...]
    canary_kind: ObjectKind = FLAGGER_CANARY
    version: str = ""
    first_config_hash: str = ""


type Changes = Mapping[str, Any]
"""Fields of ``CanaryRevision`` and their new values."""


def changes(before: CanaryRevision, after: CanaryRevision) -> Changes:
    """The fields that differ, with the values of ``after``."""
    return {
        field.name: getattr(after, field.name)
        for field in dataclasses.fields(CanaryRevision)
        if getattr(before, field.name) != getattr(after, field.name)
    }


def newest(records: Iterable[CanaryRevision]) -> CanaryRevision | None:
    """The revision that started last."""
    return max(records, key=order_of_start, default=None)


def order_of_start(record: CanaryRevision) -> tuple[datetime.datetime, datetime.datetime, str]:
    return record.began_at, record.created_at, record.name


def list_recent(records: Iterable[CanaryRevision]) -> list[CanaryRevision]:
    """The records about which something can still happen. The others are summaries."""
    return [record for record in records if not record.is_summary]


# -- reverts to the pod template of an earlier revision


@dataclasses.dataclass(frozen=True, slots=True)
class PodTemplate:
    """One pod template of a workload's history, as a ReplicaSet keeps it."""

    replica_set: str
    number: int
    """The workload controller's revision number, as ``--to-revision`` takes it."""
    template_hash: str
    """The hash of the template, computed like ``Workload.template_hash``."""
    images: tuple[str, ...]
    document: Mapping[str, Any] = dataclasses.field(repr=False)
    """The pod template itself, without the labels that the workload controller adds."""
    revision: str = ""
    """The rollout controller's name for this template, if the ReplicaSet states it."""
    content_hash: str = ""
    """The hash of the pod's spec and annotations, computed like ``Workload.content_hash``."""
    created_at: datetime.datetime | None = None
    earlier_numbers: tuple[int, ...] = ()
    """The numbers that the template had before. It gets a new one each time that the workload returns to it."""
    recorded: RecordedVersion | None = dataclasses.field(default=None, compare=False, kw_only=True)
    """The configuration that the template has run with, if that is known. One template can have run with several."""
    has_pods: bool = dataclasses.field(default=False, compare=False, kw_only=True)

    @property
    def identity(self) -> Version:
        known = self.recorded.version if self.recorded is not None else Version((), "")
        return Version(self.images, read_spec_hash(self.content_hash), known.config_maps, known.secrets)

    @property
    def name(self) -> str:
        return add_suffix(", ".join(self.images), self.recorded)

    @property
    def config_sources(self) -> ConfigSources:
        return find_sources(mapping(self.document.get("spec")))

    def restart(self, at: datetime.datetime) -> PodTemplate:
        """Returns a template of the same version that starts new pods, as ``kubectl rollout restart`` does."""
        metadata = mapping(self.document.get("metadata"))
        annotations = {**mapping(metadata.get("annotations")), RESTARTED_AT: at.isoformat()}
        document = {**self.document, "metadata": {**metadata, "annotations": annotations}}
        return dataclasses.replace(self, document=document, template_hash=template_hash(document))

    @property
    def numbers(self) -> tuple[int, ...]:
        return *self.earlier_numbers, self.number

    @property
    def labels(self) -> Mapping[str, str]:
        return mapping(mapping(self.document.get("metadata")).get("labels"))

    @property
    def version(self) -> tuple[str, ...]:
        """A value that is equal for templates that differ only in their role, their labels and their annotations."""
        return *self.images, read_spec_hash(self.content_hash)


@dataclasses.dataclass(frozen=True, slots=True)
class RevertState:
    """A canary and its workloads as the API server returned them.

    ``workload`` is the Deployment or Rollout whose pod template is written. ``stable`` is the Deployment that serves
    requests; None if it is the same object. ``pending_rollout`` and ``pending_stable_rollout`` say what is missing
    until all their pods run the current template. They are empty if the rollout is complete.
    """

    canary: Canary
    workload: Workload
    pending_rollout: str
    stable: Workload | None = None
    pending_stable_rollout: str = ""
    skips_analysis: bool = False
    """The controller promotes without an analysis: ``spec.skipAnalysis`` (Flagger), ``status.promoteFull`` (Argo)."""
    max_unavailable: int = dataclasses.field(default=0, kw_only=True)
    """How many stable pods the strategy of their workload lets stop at once."""
