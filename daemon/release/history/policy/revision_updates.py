"""Computes the next state of a ``CanaryRevision`` record from an observation of the canary. All replicas agree on it.

- A revision starts as ``Pending``, and is identified by its pod template.
- When its analysis starts, the revision gets the name that the controller has for it.
- If the same template is analysed again, this is a new *attempt*, and its soak times restart.
- An attempt ends as ``Promoted``, ``Failed``, ``Cancelled`` or ``Superseded``. A promoted one can become ``Reverted``.
- A version that stable has got without an analysis gets an attempt that is promoted at once.
- The cache of a replica can be outdated. An observation that is older than the record ends no attempt, and adds no
  weight.
"""

import dataclasses
import datetime
from collections.abc import Iterable, Sequence

from daemon.cluster.correlation import missed_alerts
from daemon.cluster.policy import discovery, way_back
from daemon.cluster.policy.revisions import (
    ANALYSED_PHASES,
    MIN_RUN_INTERVAL,
    has_earlier_content,
    is_new_run,
    is_template_replaced,
)
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase, Revert, Workload, read_spec_hash
from daemon.model.controller_failure import FailureKind
from daemon.model.decision import Reason
from daemon.model.gate import ACCEPTANCE_GATES, CheckState
from daemon.model.revision import (
    DETECTION_GATE,
    AnnotationRecord,
    CanaryRevision,
    CheckRecord,
    EntryKind,
    GateRecord,
    NewRevision,
    RevisionPhase,
    TimelineEntry,
    WeightRecord,
    newest,
)
from daemon.model.rollback_status import shorten_name
from daemon.model.route import OriginalValue, RouteStatus, name_rule
from daemon.model.weights import is_same_weight
from daemon.release.history.policy import deployments, timeline
from daemon.release.history.policy.annotations import advance_value, record_annotations, unbound_advance
from daemon.release.history.policy.timeline import PendingEntries
from daemon.traffic.controllers.kinds import controller_of
from daemon.util.parsing import formats

_MAX_KEPT_RULES = 1_000
"""The most rules that a record lists in ``kept_rules``."""
_MAX_WEIGHTS = 100
"""The most weights that a record keeps. The oldest ones are dropped."""
_TEMPLATE_DIGITS = 10
"""How many digits of the template hash the name of a record has."""


@dataclasses.dataclass(frozen=True, slots=True)
class RevisionObservation:
    """One canary at one time."""

    now: datetime.datetime
    canary: Canary
    workload: Workload | None
    weight: float | None
    """The canary's percentage on the routes. ``None`` if it is unknown."""
    version: str = ""
    """The highest resource version of the routes."""
    known_as: str = ""
    """The version of the workload as people call it."""
    stable: Workload | None = None
    """The stable Deployment of a canary without a controller."""
    opt_in_rules: tuple[OriginalValue, ...] | None = None
    """The opt-in rules that a rollback would replace. ``None`` if a rollback can have begun."""
    statuses: Sequence[RouteStatus] = dataclasses.field(default=(), kw_only=True)
    """Without a controller: the statuses of the canary's route objects."""
    stable_pods: int = 0
    """The replicas of stable, under every controller."""
    bake_seconds: float = dataclasses.field(default=0.0, kw_only=True)
    """How long the bake after a promotion lasts."""
    stable_content: str = dataclasses.field(default="", kw_only=True)
    """``Workload.content_hash`` of Flagger's primary."""
    is_restored: bool = dataclasses.field(default=False, kw_only=True)
    """All pods of Flagger's primary have the version of a revert that has not ended."""
    deployment: deployments.Deployment | None = dataclasses.field(default=None, kw_only=True)
    """Stable has got a version without an analysis. ``known_as`` is then its name."""


# -- which record


def record_name(canary: Canary, template: str) -> str:
    """The name of the record of a pod template: ``<canary>-<first digits of the template hash>``."""
    return shorten_name(canary.ref.name, f"-{template[:_TEMPLATE_DIGITS].lower()}")


def plan_new_record(
    observed: RevisionObservation, records: Iterable[CanaryRevision], *, asked: bool
) -> NewRevision | None:
    """The record to create for a revision under analysis. None if it has one, or needs none yet.

    ``asked`` says that a webhook is about the next revision already.
    """
    canary = observed.canary
    workload = observed.workload if observed.deployment is None else observed.deployment.workload
    if workload is None or not workload.template_hash or canary.deleting:
        return None
    known = tuple(records)
    if any(record.template_hash == workload.template_hash for record in known):
        return None

    # If another record has the controller's revision, the controller has not started the analysis of this template.
    names_other_record = bool(canary.revision) and any(record.revision == canary.revision for record in known)
    is_analysed = canary.phase in ANALYSED_PHASES and not names_other_record
    if not (is_analysed or asked or observed.deployment):
        return None

    is_progressing = is_analysed and canary.phase is CanaryPhase.PROGRESSING
    return NewRevision(
        namespace=canary.ref.namespace,
        name=record_name(canary, workload.template_hash),
        canary=canary.ref,
        canary_uid=canary.owner_uid,
        template_hash=workload.template_hash,
        images=workload.all_images,
        canary_kind=canary.object_kind,
        version=observed.known_as,
        first_config_hash=canary.config_hash if is_progressing else "",
    )


# -- the next state


def update_record(
    record: CanaryRevision, records: Iterable[CanaryRevision], observed: RevisionObservation, pending: PendingEntries
) -> CanaryRevision:
    """The record after this observation, and with what this replica has ``pending`` for it.

    ``records`` are all records of the canary. Each step returns the record unchanged if it has nothing to add.
    """
    known = tuple(records)
    updated = _return_to_pending(record, observed)
    updated = _start_analysis(updated, known, observed)
    updated = _record_deployment(updated, observed)

    updated = _record_weight(updated, observed)
    updated = _record_opt_in_rules(updated, observed)
    updated = _record_failed_checks(updated, observed.canary)
    updated = _record_configuration(updated, observed.canary)

    updated = _end_revision(updated, known, observed)
    updated = _record_closing(updated, observed)
    updated = _record_revert(updated, observed)

    updated = record_annotations(updated, observed.canary, observed.now)
    return _add_pending(updated, pending)


# -- the start of an attempt


def _return_to_pending(record: CanaryRevision, observed: RevisionObservation) -> CanaryRevision:
    """Makes a superseded revision without an analysis pending again, if the workload has its template again.

    This also corrects a replica with an outdated cache, which marked the revision as superseded too early.
    """
    is_present = observed.workload is not None and observed.workload.template_hash == record.template_hash
    if record.phase is not RevisionPhase.SUPERSEDED or record.attempt or not is_present:
        return record
    without_gates = dataclasses.replace(record, gates=())
    return _change_phase(without_gates, RevisionPhase.PENDING, observed, "the workload has this template again")


def _start_analysis(
    record: CanaryRevision, records: tuple[CanaryRevision, ...], observed: RevisionObservation
) -> CanaryRevision:
    """Starts a new attempt if the template of the record is under analysis, or completes the attempt that runs."""
    canary = observed.canary
    workload = observed.workload
    if canary.phase not in ANALYSED_PHASES or not canary.revision or workload is None:
        return record
    if not _is_record_of_analysis(record, records, canary, workload):
        return record

    if record.revision == canary.revision and not is_new_run(record, canary):
        return _complete_attempt(record, observed, workload)

    started = _begin_attempt(record, records, observed, workload)
    started = _keep_replaced_version(started, record, observed)
    return _record_start(started, record, observed)


def _is_record_of_analysis(
    record: CanaryRevision, records: tuple[CanaryRevision, ...], canary: Canary, workload: Workload
) -> bool:
    """Whether the analysis that runs now is about the pod template of this record."""
    bound = next((known for known in records if known.revision == canary.revision), None)
    if bound is not None and bound.name != record.name:
        return False

    traits = controller_of(canary).traits
    has_template = workload.template_hash == record.template_hash
    if record.revision == canary.revision:
        # If the pods have the revision in a label, it also identifies a template that returns in another spelling.
        return has_template or bool(traits.revision_label)

    # Flagger scales up before it names the revision. So without pods, the cache can have the previous template.
    lacks_pods = not (workload.replicas or canary.is_drill)
    return has_template and not (traits.polls_gates and lacks_pods)


def _complete_attempt(record: CanaryRevision, observed: RevisionObservation, workload: Workload) -> CanaryRevision:
    """Adds to a running attempt what was unknown at its start, or has changed since."""
    canary = observed.canary
    # The replica that has started the record can have missed the time before the release.
    observed_stable_digests = canary.stable_config_digests if record.config_digests else ""
    return dataclasses.replace(
        record,
        config_hash=record.config_hash or canary.config_hash,
        stable_config_digests=record.stable_config_digests or observed_stable_digests,
        workload_revision=workload.revision_number or record.workload_revision,
        stable_template=record.stable_template or _read_stable_template(observed),
        route_annotations=_merge_route_annotations(record, canary),
    )


def _begin_attempt(
    record: CanaryRevision, records: tuple[CanaryRevision, ...], observed: RevisionObservation, workload: Workload
) -> CanaryRevision:
    """The record at the start of its next attempt, without what applied only to the last one."""
    canary = observed.canary
    return dataclasses.replace(
        record,
        route_annotations=_merge_route_annotations(record, canary),
        revision=canary.revision,
        phase=RevisionPhase.ANALYSING,
        attempt=record.attempt + 1,
        started_at=_find_start(record, records, observed),
        promoted_at=None,
        config_hash=canary.config_hash,
        config_digests=canary.config_digests,
        stable_config_digests=canary.stable_config_digests,
        workload_revision=workload.revision_number,
        stable_template=_read_stable_template(observed),
        stable_content=observed.stable.content_hash if observed.stable is not None else observed.stable_content,
        weights=(),
        pod_start=None,
        version_suffix="",
        checks=record.checks_after_rollback if record.attempt else record.checks,
        gates=(),
        annotations=_reset_annotations(record, canary),
        opt_in_rules=() if record.promoted_at else record.opt_in_rules,  # the promotion has closed them
    )


def _read_stable_template(observed: RevisionObservation) -> str:
    """The hash of stable's pod template. With a controller, the controller's name for that template."""
    return observed.stable.template_hash if observed.stable is not None else observed.canary.promoted_revision


def _merge_route_annotations(record: CanaryRevision, canary: Canary) -> dict[str, str]:
    return {**record.route_annotations, **discovery.build_route_annotations(canary)}


def _record_start(started: CanaryRevision, record: CanaryRevision, observed: RevisionObservation) -> CanaryRevision:
    """Gives a new attempt its timeline entries and milestones. ``record`` is the state before it."""
    canary = observed.canary
    if canary.is_way_back:
        entry = TimelineEntry(observed.now, EntryKind.PHASE, way_back.TIMELINE_KEY, "returns to the last good version")
        started = timeline.add_entry(started, entry)

    attempt = f" (attempt {started.attempt})" if record.attempt else ""
    text = f"analysis of revision {canary.revision} started{attempt}"
    started = timeline.add_entry(started, TimelineEntry(observed.now, EntryKind.PHASE, f"run {started.attempt}", text))

    milestones = dataclasses.replace(
        record.milestones, closed_at=None, is_undo=canary.is_way_back, has_failed_checks=False
    )
    return dataclasses.replace(started, milestones=milestones)


def _record_deployment(record: CanaryRevision, observed: RevisionObservation) -> CanaryRevision:
    """Records the release of a version that stable has got without an analysis.

    Such a release begins and ends at once. An earlier attempt has left nothing that still applies.
    """
    if observed.deployment is None or record.template_hash != observed.deployment.workload.template_hash:
        return record

    entry, replaced, _ = observed.deployment
    is_undo = observed.canary.configuration.lineage.undone is not None
    deployed = dataclasses.replace(
        record,
        route_annotations=discovery.build_route_annotations(observed.canary),
        revision=entry.revision,
        attempt=record.attempt + 1,
        started_at=entry.recorded_at,
        stable_template=replaced.revision,
        stable_content=replaced.content_hash,
        version_suffix=entry.suffix,
        weights=(),
        checks=record.checks_after_rollback,
        milestones=dataclasses.replace(record.milestones, is_undo=is_undo),
    )
    return _promote(deployed, observed, entry.recorded_at, "promoted: stable has got it without an analysis")


def _keep_replaced_version(
    started: CanaryRevision, earlier: CanaryRevision, observed: RevisionObservation
) -> CanaryRevision:
    """Gives a new attempt the stable version of the ``earlier`` one, if the promotion has already begun.

    Only that earlier, open attempt then knows which version the revision replaces.
    """
    is_open = earlier.phase is RevisionPhase.ANALYSING
    if not (is_open and earlier.stable_template and _is_taken_over(earlier, observed)):
        return started
    return dataclasses.replace(started, stable_template=earlier.stable_template, stable_content=earlier.stable_content)


def _find_start(
    record: CanaryRevision, records: tuple[CanaryRevision, ...], observed: RevisionObservation
) -> datetime.datetime:
    """When the new attempt has started. A controller can keep the start time of the analysis that this one replaces.

    The analysis of A has started at 12:00, B is deployed at 12:10, and the controller still states 12:00. The attempt
    of B then starts at 12:10. If only a ConfigMap of A has changed, the new attempt starts with this observation.
    """
    stated_start = observed.canary.analysis_started_at or observed.now
    if _has_new_configs(record, observed.canary, stated_start):
        return observed.now  # nothing shows when a ConfigMap or Secret has changed

    deployed_at = observed.workload.template_changed_at if observed.workload is not None else None
    others = (other for other in records if other.name != record.name)
    is_inherited = any(_has_had_start(other, stated_start, successor=record) for other in others)
    return max(stated_start, deployed_at) if is_inherited and deployed_at is not None else stated_start


def _has_new_configs(record: CanaryRevision, canary: Canary, stated_start: datetime.datetime) -> bool:
    """Whether the template was already under analysis since ``stated_start``, with other ConfigMaps or Secrets."""
    if record.started_at is not None:
        return record.started_at >= stated_start and bool(record.config_hash)
    is_same_analysis = record.created_at >= stated_start - MIN_RUN_INTERVAL
    return is_same_analysis and record.first_config_hash not in {"", canary.config_hash}


def _has_had_start(other: CanaryRevision, stated_start: datetime.datetime, *, successor: CanaryRevision) -> bool:
    """Whether ``stated_start`` belongs to the analysis of the ``other`` record, and not to that of its successor."""
    if other.started_at is not None:
        return other.started_at >= stated_start
    # The status of the other record was never written.
    return stated_start - MIN_RUN_INTERVAL <= other.created_at <= successor.created_at


def _reset_annotations(record: CanaryRevision, canary: Canary) -> AnnotationRecord:
    """The annotations with which an attempt starts.

    Those that are older than the revision, or than this analysis of it, do not apply to it, and are marked as stale.
    """
    is_repeated = record.attempt > 0
    advance = advance_value(canary.advance_request) if is_repeated else unbound_advance(canary)
    return AnnotationRecord(
        approval=record.annotations.approval,
        approval_at=record.annotations.approval_at,  # a new attempt does not extend an approval
        stale_approval=canary.approval.key if canary.approval is not None and is_repeated else "",
        stale_advance=advance,
    )


# -- the end of an attempt


def _end_revision(
    record: CanaryRevision, records: tuple[CanaryRevision, ...], observed: RevisionObservation
) -> CanaryRevision:
    """Gives the record its final phase, if the release of its revision has ended."""
    if record.is_ended or _is_outdated(record, observed.canary):
        return record
    if _is_analysed(record, observed.canary):
        return _end_current_revision(record, observed)
    return _end_other_revision(record, records, observed)


def _end_current_revision(record: CanaryRevision, observed: RevisionObservation) -> CanaryRevision:
    """Ends the attempt of the canary's own revision, if the phase of the canary shows an end."""
    canary = observed.canary
    workload = observed.workload
    if canary.phase in PRIMARY_CHANGING and workload is not None and workload.is_reverting(record.revision):
        # Flagger ends this promotion with the pods of the revert, so its end would look like a withdrawal.
        return _promote(record, observed, observed.now, "promoted: stable has begun to run it")

    if canary.phase is CanaryPhase.SUCCEEDED and _was_withdrawn(record, observed):
        text = "withdrawn: a deployment has brought the stable version back during the analysis"
        return _change_phase(record, RevisionPhase.CANCELLED, observed, text)
    if canary.phase is CanaryPhase.SUCCEEDED:
        promoted_at = canary.analysis_started_at or observed.now
        return _promote(record, observed, promoted_at, "promoted: it is the stable version now")
    if canary.phase is CanaryPhase.FAILED:
        return _change_phase(record, RevisionPhase.FAILED, observed, "failed: the controller has stopped it")

    if record.finish is not None and canary.phase is CanaryPhase.AT_ZERO:
        return _promote(record, observed, record.finish.at, "promoted: the stable Deployment runs it now")
    return _end_release_by_deployment(record, observed)


def _end_other_revision(
    record: CanaryRevision, records: tuple[CanaryRevision, ...], observed: RevisionObservation
) -> CanaryRevision:
    """Ends a record that is pending, or whose analysis is not the present one, if another revision has followed it."""
    canary = observed.canary
    has_successor = record.phase is RevisionPhase.ANALYSING and bool(canary.revision)
    is_overtaken = has_successor and _has_successor_started(records, canary)
    has_become_stable = record.revision == canary.promoted_revision and record.revision != record.stable_template
    if (is_overtaken and has_become_stable) or (has_successor and _is_taken_over(record, observed)):
        # The promotion was not observed, or an opt-in rule has kept the release open until the next one.
        return _promote(record, observed, observed.now, "promoted")

    is_replaced = record.phase is RevisionPhase.PENDING and is_template_replaced(record, observed.workload)
    if is_overtaken or is_replaced:
        return _change_phase(record, RevisionPhase.SUPERSEDED, observed, "replaced by another revision")
    return record


def _has_successor_started(records: Iterable[CanaryRevision], canary: Canary) -> bool:
    """Whether the analysis of the canary's present revision has started.

    Without a controller, one deployment can end that release before the record of the earlier revision is written.
    """
    if canary.phase in ANALYSED_PHASES:
        return True
    latest = newest(records)
    return not canary.has_controller and latest is not None and latest.revision == canary.revision


def _was_withdrawn(record: CanaryRevision, observed: RevisionObservation) -> bool:
    """Whether a deployment has brought the stable template back during the analysis.

    Flagger ignores that return, and promotes the pods of the stable template under the name of the withdrawn one.
    """
    workload = observed.workload
    if workload is None or workload.template_hash == record.template_hash:
        return False
    if workload.revert is not None and workload.revert.replaced_content == record.stable_content:
        return False  # the release has changed only ConfigMaps, so equal templates show nothing
    return workload.content_hash == record.stable_content == observed.stable_content != ""


def _end_release_by_deployment(record: CanaryRevision, observed: RevisionObservation) -> CanaryRevision:
    """Records that a person or a pipeline has ended a release without a controller, usually by one ``helm upgrade``."""
    canary = observed.canary
    stable = observed.stable
    if canary.has_controller or canary.phase is not CanaryPhase.AT_ZERO or stable is None:
        return record
    if _is_taken_over(record, observed):
        return _promote(record, observed, observed.now, f"promoted: {stable.name} runs it now")
    if canary.is_removed:
        text = f"cancelled: the canary is removed, and {stable.name} runs another version"
        return _change_phase(record, RevisionPhase.CANCELLED, observed, text)
    return record


def _is_taken_over(record: CanaryRevision, observed: RevisionObservation) -> bool:
    """Whether the stable Deployment of a canary without a controller has got the version of the record."""
    return observed.stable is not None and record.is_taken_over_by(observed.stable, observed.workload)


def _record_revert(record: CanaryRevision, observed: RevisionObservation) -> CanaryRevision:
    """Marks a promoted revision as reverted, if a revert or a deployment has restored the previous version."""
    if record.phase is RevisionPhase.REVERTED and observed.is_restored:
        # Flagger's next pass replaces those pods again, so their number no longer shows that this version is gone.
        closed_at = record.milestones.closed_at or observed.now
        return dataclasses.replace(record, milestones=dataclasses.replace(record.milestones, closed_at=closed_at))
    if record.phase is not RevisionPhase.PROMOTED:
        return record

    reverted_workload = observed.workload if observed.canary.has_controller else observed.stable
    revert = reverted_workload.revert if reverted_workload is not None else None
    is_named_by_revert = revert is not None and revert.revision == record.revision
    if not is_named_by_revert and _has_stable_returned(record, observed):
        text = "reverted by a deployment: the previous version is restored"
        return _change_phase(record, RevisionPhase.REVERTED, observed, text)

    if revert is not None and _undoes_promotion(revert, record, observed.canary):
        text = f"reverted by {revert.by}: {revert.reason or 'the previous version is restored'}"
        return _change_phase(record, RevisionPhase.REVERTED, observed, text)
    return record


def _undoes_promotion(revert: Revert, record: CanaryRevision, canary: Canary) -> bool:
    """Whether the revert has replaced the revision of the record, and that revision was not tried again afterwards.

    A controller can end the promotion after the revert that replaces it. A pipeline does so only in a second try. So a
    revert at 12:10 undoes a release that has started at 12:00 and is promoted at 12:11, but only under a controller.
    """
    if not revert.replaced_template_hash or not _has_replaced(revert, record, canary):
        return False
    tried_at = record.started_at if canary.has_controller else record.promoted_at
    return tried_at is None or tried_at <= revert.at


def _has_replaced(revert: Revert, record: CanaryRevision, canary: Canary) -> bool:
    """Whether the pod template that the revert has replaced is that of the record."""
    # Without a controller, the stable Deployment has other labels in its pod template than the canary's.
    if not canary.has_controller or controller_of(canary).traits.revision_label:
        return record.revision == revert.revision
    return record.template_hash == revert.replaced_template_hash


def _has_stable_returned(record: CanaryRevision, observed: RevisionObservation) -> bool:
    """Whether stable has the version again that the record has replaced.

    Without a controller, a commit can give stable that version back, with no release that shows it.
    """
    stable = observed.stable
    workload = observed.workload
    if stable is None or record.revision != observed.canary.revision or not record.stable_content:
        return False

    # The cache of this replica can still have stable as it was before the promotion.
    changed_at = stable.template_changed_at
    if changed_at is None or record.promoted_at is None or changed_at <= record.promoted_at:
        return False
    if workload is not None and stable.has_version_of(workload):
        return False

    if stable.has_images_of(record):
        return stable.content_hash == record.stable_content and workload is not None
    return read_spec_hash(stable.content_hash) == read_spec_hash(record.stable_content)


def _is_analysed(record: CanaryRevision, canary: Canary) -> bool:
    """Whether the record is that of the canary's revision, and its analysis runs."""
    return record.phase is RevisionPhase.ANALYSING and record.revision == canary.revision


def _is_outdated(record: CanaryRevision, canary: Canary) -> bool:
    """Whether the cache of this replica still has the canary as it was before the recorded analysis."""
    if canary.analysis_started_at is None or record.started_at is None:
        return False
    return record.started_at - canary.analysis_started_at > MIN_RUN_INTERVAL


def _promote(
    record: CanaryRevision, observed: RevisionObservation, promoted_at: datetime.datetime, text: str
) -> CanaryRevision:
    bake_ends_at = formats.add_seconds(promoted_at, observed.bake_seconds)
    milestones = dataclasses.replace(record.milestones, bake_ends_at=bake_ends_at)
    promoted = dataclasses.replace(record, promoted_at=promoted_at, milestones=milestones)
    return _change_phase(promoted, RevisionPhase.PROMOTED, observed, text)


def _change_phase(
    record: CanaryRevision, phase: RevisionPhase, observed: RevisionObservation, text: str
) -> CanaryRevision:
    entry = TimelineEntry(observed.now, EntryKind.PHASE, phase.value, text)
    milestones = dataclasses.replace(
        record.milestones,
        promoted_at=observed.now if phase is RevisionPhase.PROMOTED else record.milestones.promoted_at,
        failed_at=observed.now if phase is RevisionPhase.FAILED else record.milestones.failed_at,
        closed_at=None,
    )
    return dataclasses.replace(timeline.add_entry(record, entry), phase=phase, milestones=milestones)


# -- the course of an attempt


def _record_weight(record: CanaryRevision, observed: RevisionObservation) -> CanaryRevision:
    """Adds a new weight to the record and its timeline, unless the routes of this replica are outdated."""
    weight = observed.weight
    if not _is_analysed(record, observed.canary) or weight is None:
        return record
    last = record.weights[-1] if record.weights else None
    if last is not None and (is_same_weight(last.weight, weight) or _is_older(observed.version, last.version)):
        return record

    reached = WeightRecord(weight, observed.now, observed.version, observed.stable_pods)
    weights = (*record.weights, reached)[-_MAX_WEIGHTS:]
    previous = f"{last.weight:g}% -> " if last is not None else ""
    entry = TimelineEntry(observed.now, EntryKind.STAGE, f"{weight:g}", f"{previous}{weight:g}% of traffic")
    return timeline.add_entry(dataclasses.replace(record, weights=weights), entry)


def _record_failed_checks(record: CanaryRevision, canary: Canary) -> CanaryRevision:
    """Notes that the controller's own checks have failed this attempt."""
    has_failed_checks = canary.failure is not None and canary.failure.kind is FailureKind.CHECK
    if not has_failed_checks or _is_outdated(record, canary) or not _is_analysed(record, canary):
        return record
    return dataclasses.replace(record, milestones=dataclasses.replace(record.milestones, has_failed_checks=True))


def _record_configuration(record: CanaryRevision, canary: Canary) -> CanaryRevision:
    """Adds what the ConfigMaps show: the suffix of the version, and whether the release is an undo.

    The leader reads the ConfigMaps a moment after the start of the analysis.
    """
    candidate = canary.configuration.candidate
    if candidate is None or candidate.release != canary.release:
        return record
    is_current = (record.revision, record.config_hash) == (canary.revision, canary.config_hash)
    if record.is_ended or not is_current:
        return record

    if canary.is_way_back and has_earlier_content(canary):
        record = dataclasses.replace(record, milestones=dataclasses.replace(record.milestones, is_undo=True))
    return dataclasses.replace(record, version_suffix=record.version_suffix or candidate.suffix)


def _record_closing(record: CanaryRevision, observed: RevisionObservation) -> CanaryRevision:
    """Records when a release without a controller has lost its requests.

    Without a recorded weight, nothing else shows that time.
    """
    canary = observed.canary
    has_lost_requests = _is_analysed(record, canary) and canary.phase is CanaryPhase.AT_ZERO
    if not has_lost_requests or canary.stage_driven or record.milestones.closed_at:
        return record
    if any(reached.weight or _is_older(observed.version, reached.version) for reached in record.weights):
        return record

    entry = TimelineEntry(observed.now, EntryKind.PHASE, "routes closed", "no route leads to the canary any more")
    milestones = dataclasses.replace(record.milestones, closed_at=observed.now)
    return dataclasses.replace(timeline.add_entry(record, entry), milestones=milestones)


def _record_opt_in_rules(record: CanaryRevision, observed: RevisionObservation) -> CanaryRevision:
    """Records the opt-in rules of the routes, and the rules that their owner keeps at 0%.

    Replicas with different caches must not overwrite each other, so outdated routes do not count.
    """
    rules = observed.opt_in_rules
    if rules is None or not _is_analysed(record, observed.canary):
        return record
    if observed.version == record.opt_in_version or _is_older(observed.version, record.opt_in_version):
        return record

    kept = _list_kept_rules(record, observed.statuses)
    if (rules, kept) == (record.opt_in_rules, record.kept_rules):
        return record
    return dataclasses.replace(record, opt_in_rules=rules, kept_rules=kept, opt_in_version=observed.version)


def _list_kept_rules(record: CanaryRevision, statuses: Iterable[RouteStatus]) -> tuple[str, ...]:
    """The rules that their owner keeps at 0%, while another rule of the same route object has a weight.

    A route object without any weight says nothing about its owner's choice, so its entries stay. If ``/shop`` has 20%
    and ``/pay`` has 0%, the list has only ``/pay``. That stays so when both are at 0%.
    """
    kept = set(record.kept_rules)
    for status in statuses:
        if not status.has_weight:
            continue
        fractions = {name_rule(status.ref, path.path): path.fraction for path in status.paths if path.weighted}
        at_zero = {rule for rule, fraction in fractions.items() if not fraction}
        kept = (kept - fractions.keys()) | at_zero
    return tuple(sorted(kept)[:_MAX_KEPT_RULES])


def _is_older(version: str, other: str) -> bool:
    """Whether a resource version is lower than the ``other`` one. False unless both are numbers."""
    return version.isdigit() and other.isdigit() and int(version) < int(other)


# -- observations of this replica


def _add_pending(record: CanaryRevision, pending: PendingEntries) -> CanaryRevision:
    """Adds what this replica has observed itself: timeline entries, gates, checks, missed alerts and digests."""
    updated = record
    for entry in pending.entries:
        updated = timeline.add_entry(updated, entry)

    if pending.gates:
        updated = dataclasses.replace(updated, gates=_merge_gates(record, pending.gates))
    if pending.checks:
        updated = dataclasses.replace(updated, checks=_merge_checks(record, pending.checks))
    if pending.missed_alerts:
        missed = missed_alerts.merge(record.missed_alerts, pending.missed_alerts)
        updated = dataclasses.replace(updated, missed_alerts=missed)
    if pending.digests:
        digests = {digest.image: digest for digest in (*record.digests, *pending.digests)}
        updated = dataclasses.replace(updated, digests=tuple(digests[image] for image in sorted(digests)))
    return updated


def _merge_checks(record: CanaryRevision, results: Iterable[CheckRecord]) -> tuple[CheckRecord, ...]:
    """The checks of the record after the new results, with one entry for each gate and name."""
    newer = (_keep_first_pass(check, record) for check in results if not _hides_failure(check, record))
    checks = {(check.gate, check.name): check for check in (*record.checks, *newer)}
    return tuple(checks[key] for key in sorted(checks))


def _hides_failure(check: CheckRecord, record: CanaryRevision) -> bool:
    """Whether a run without a result would replace the recorded failure of a check.

    A failed check restricts the traffic until it passes. A run without a result ends nothing (invariant 8).
    """
    failed = {(known.gate, known.name) for known in record.checks if known.state is CheckState.FAILED}
    return check.state is CheckState.UNDECIDED and check.gate != DETECTION_GATE and (check.gate, check.name) in failed


def _keep_first_pass(check: CheckRecord, record: CanaryRevision) -> CheckRecord:
    """The result of a check, with the time of its first pass if it has passed an acceptance gate again.

    The soak at 0% begins with that time, so a check that runs again must not restart it.
    """
    if check.state is not CheckState.PASSED or check.gate not in ACCEPTANCE_GATES:
        return check
    passed_at = {(known.gate, known.name): known.at for known in record.checks if known.state is CheckState.PASSED}
    return dataclasses.replace(check, at=passed_at.get((check.gate, check.name), check.at))


def _merge_gates(record: CanaryRevision, answers: Iterable[GateRecord]) -> tuple[GateRecord, ...]:
    """The gates of the record after the new answers, with one entry for each hook."""
    gates = {gate.hook: gate for gate in record.gates}
    for answer in answers:
        gates[answer.hook] = _merge_gate(gates.get(answer.hook), answer)
    return tuple(gates[hook] for hook in sorted(gates))


def _merge_gate(before: GateRecord | None, gate: GateRecord) -> GateRecord:
    """The entry of a gate after a new answer.

    ``closed_since`` stays if only the reason changes. Soak times do not count, because their end is known. A gate that
    soaks from 12:00, and is closed for a check from 12:05 and for an approval from 12:07, is closed since 12:05.
    """
    if before is not None and (before.opened, before.reason) == (gate.opened, gate.reason):
        return dataclasses.replace(before, detail=gate.detail, statement=gate.statement)
    if gate.opened or gate.reason == Reason.SOAKING:
        return dataclasses.replace(gate, closed_since=None)
    closed_since = before.closed_since if before is not None and not before.opened else None
    return dataclasses.replace(gate, closed_since=closed_since or gate.at)


def is_same_status(before: CanaryRevision, after: CanaryRevision) -> bool:
    """Whether two records differ only in details, times and counts."""
    has_same_verdicts = _list_verdict_milestones(before) == _list_verdict_milestones(after)
    return has_same_verdicts and _without_details(before) == _without_details(after)


def _list_verdict_milestones(record: CanaryRevision) -> list[tuple[object, ...] | None]:
    """For each check, the parts of its verdict that the next leader must not miss. None for one without a verdict."""
    return [check.verdict.milestones if check.stored_verdict is not None else None for check in record.checks]


def _without_details(record: CanaryRevision) -> CanaryRevision:
    time = record.created_at
    return dataclasses.replace(
        record,
        timeline=tuple(TimelineEntry(entry.at, entry.kind, entry.key, text="") for entry in record.timeline),
        gates=tuple(dataclasses.replace(gate, detail="", statement="", at=time) for gate in record.gates),
        checks=tuple(dataclasses.replace(check, detail="", at=time, stored_verdict=None) for check in record.checks),
    )
