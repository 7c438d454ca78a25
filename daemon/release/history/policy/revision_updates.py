"""Computes the next state of a ``CanaryRevision`` record from an observation of the canary. All replicas agree on it.

A revision starts as ``Pending`` and is identified by its pod template. When its analysis starts, it gets the revision
name of the controller. If the same template is analysed again, this is a new attempt, and its soak times restart.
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
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase, Workload, read_spec_hash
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
_MAX_WEIGHTS = 100
_TEMPLATE_DIGITS = 10


@dataclasses.dataclass(frozen=True, slots=True)
class RevisionObservation:
    """One canary at one time.

    ``weight`` is its percentage on the routes, ``None`` if unknown. ``version`` is the highest resource version of the
    routes. ``known_as`` is the version of the workload as people call it. ``stable`` is the stable Deployment of a
    canary without a controller.
    """

    now: datetime.datetime
    canary: Canary
    workload: Workload | None
    weight: float | None
    version: str = ""
    known_as: str = ""
    stable: Workload | None = None
    opt_in_rules: tuple[OriginalValue, ...] | None = None
    """What a rollback would replace. ``None`` if one can have begun."""
    statuses: Sequence[RouteStatus] = dataclasses.field(default=(), kw_only=True)
    """Without a controller: those of its route objects."""
    stable_pods: int = 0
    """The replicas of stable, under every controller."""
    bake_seconds: float = dataclasses.field(default=0.0, kw_only=True)
    stable_content: str = dataclasses.field(default="", kw_only=True)
    """``Workload.content_hash`` of Flagger's primary."""
    is_restored: bool = dataclasses.field(default=False, kw_only=True)
    """All pods of Flagger's primary have the version of a revert that has not ended."""
    deployment: deployments.Deployment | None = dataclasses.field(default=None, kw_only=True)
    """Stable has got a version without an analysis. ``known_as`` is then its name."""


# -- which record


def record_name(canary: Canary, template: str) -> str:
    """``<canary>-<first digits of the template hash>``"""
    return shorten_name(canary.ref.name, f"-{template[:_TEMPLATE_DIGITS].lower()}")


def plan_new_record(
    observed: RevisionObservation, records: Iterable[CanaryRevision], *, asked: bool
) -> NewRevision | None:
    """The record to create for a revision under analysis. ``asked``: a webhook is about the next revision already."""
    canary = observed.canary
    workload = observed.workload if observed.deployment is None else observed.deployment.workload
    if workload is None or not workload.template_hash or canary.deleting:
        return None
    known = tuple(records)
    if any(record.template_hash == workload.template_hash for record in known):
        return None
    is_bound = bool(canary.revision) and any(record.revision == canary.revision for record in known)
    if not (asked or observed.deployment) and (is_bound or canary.phase not in ANALYSED_PHASES):
        return None  # the controller has not started the analysis of this template
    return NewRevision(
        namespace=canary.ref.namespace,
        name=record_name(canary, workload.template_hash),
        canary=canary.ref,
        canary_uid=canary.owner_uid,
        template_hash=workload.template_hash,
        images=workload.all_images,
        canary_kind=canary.object_kind,
        version=observed.known_as,
        first_config_hash=canary.config_hash if canary.phase is CanaryPhase.PROGRESSING and not is_bound else "",
    )


# -- the next state


def update_record(
    record: CanaryRevision, records: Iterable[CanaryRevision], observed: RevisionObservation, pending: PendingEntries
) -> CanaryRevision:
    known = tuple(records)
    updated = _start_analysis(_return_to_pending(record, observed), known, observed)
    updated = _record_deployment(updated, observed)
    updated = _record_opt_in_rules(_record_weight(updated, observed), observed)
    updated = _record_failed_checks(updated, observed.canary)
    updated = _record_configuration(updated, observed.canary)
    updated = _record_revert(_record_closing(_end_revision(updated, known, observed), observed), observed)
    updated = record_annotations(updated, observed.canary, observed.now)
    return _add_pending(updated, pending)


def _return_to_pending(record: CanaryRevision, observed: RevisionObservation) -> CanaryRevision:
    """A superseded revision without an analysis is pending again if the workload has its template again.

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
    canary = observed.canary
    workload = observed.workload
    if canary.phase not in ANALYSED_PHASES or not canary.revision or workload is None:
        return record
    bound = next((one for one in records if one.revision == canary.revision), None)
    # If the pods have the revision in a label, it also identifies a template that returns in another spelling.
    has_label = bool(controller_of(canary).traits.revision_label)
    is_same = workload.template_hash == record.template_hash or (has_label and record.revision == canary.revision)
    if not is_same or (bound is not None and bound.name != record.name):
        return record
    lacks_pods = not (workload.replicas or canary.is_drill)
    if controller_of(canary).traits.polls_gates and lacks_pods and record.revision != canary.revision:
        return record  # Flagger scales up before it names the revision, so the cache can have the previous template
    route_annotations = {**record.route_annotations, **discovery.build_route_annotations(canary)}
    stable_template = observed.stable.template_hash if observed.stable is not None else canary.promoted_revision
    if record.revision == canary.revision and not is_new_run(record, canary):
        return dataclasses.replace(
            record,
            config_hash=record.config_hash or canary.config_hash,
            # The replica that has started the record can have missed the time before the release.
            stable_config_digests=record.stable_config_digests
            or (record.config_digests and canary.stable_config_digests),
            workload_revision=workload.revision_number or record.workload_revision,
            stable_template=record.stable_template or stable_template,
            route_annotations=route_annotations,
        )
    started = dataclasses.replace(
        record,
        route_annotations=route_annotations,
        revision=canary.revision,
        phase=RevisionPhase.ANALYSING,
        attempt=record.attempt + 1,
        started_at=_find_start(record, records, observed),
        promoted_at=None,
        config_hash=canary.config_hash,
        config_digests=canary.config_digests,
        stable_config_digests=canary.stable_config_digests,
        workload_revision=workload.revision_number,
        stable_template=stable_template,
        stable_content=observed.stable.content_hash if observed.stable is not None else observed.stable_content,
        weights=(),
        pod_start=None,
        version_suffix="",
        checks=record.checks_after_rollback if record.attempt else record.checks,
        gates=(),
        annotations=_reset_annotations(record, canary),
        opt_in_rules=() if record.promoted_at else record.opt_in_rules,  # the promotion has closed them
    )
    return _record_start(_keep_replaced_version(started, record, observed), record, observed)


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
    """Such a release begins and ends at once. An earlier attempt has left nothing that still applies."""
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
    """If the promotion has already begun, only the earlier, open attempt knows which version it replaces."""
    is_open = earlier.phase is RevisionPhase.ANALYSING
    if not (is_open and earlier.stable_template and _is_taken_over(earlier, observed)):
        return started
    return dataclasses.replace(started, stable_template=earlier.stable_template, stable_content=earlier.stable_content)


def _find_start(
    record: CanaryRevision, records: tuple[CanaryRevision, ...], observed: RevisionObservation
) -> datetime.datetime:
    """A controller can keep the start time of the analysis that this one replaces."""
    started_at = observed.canary.analysis_started_at or observed.now
    deployed_at = observed.workload.template_changed_at if observed.workload is not None else None
    if record.started_at is not None:
        has_other_configs = record.started_at >= started_at and bool(record.config_hash)
    else:
        is_same_analysis = record.created_at >= started_at - MIN_RUN_INTERVAL
        has_other_configs = is_same_analysis and record.first_config_hash not in {"", observed.canary.config_hash}
    if has_other_configs:
        return observed.now  # nothing shows when a ConfigMap or Secret has changed
    is_inherited = any(
        one.started_at >= started_at
        if one.started_at is not None
        # The status of the earlier record was never written.
        else started_at - MIN_RUN_INTERVAL <= one.created_at <= record.created_at
        for one in records
        if one.name != record.name
    )
    return max(started_at, deployed_at) if is_inherited and deployed_at is not None else started_at


def _reset_annotations(record: CanaryRevision, canary: Canary) -> AnnotationRecord:
    """Annotations that are older than the revision, or than this analysis of it, do not apply to it."""
    is_repeated = record.attempt > 0
    advance = advance_value(canary.advance_request) if is_repeated else unbound_advance(canary)
    return AnnotationRecord(
        approval=record.annotations.approval,
        approval_at=record.annotations.approval_at,  # a new attempt does not extend an approval
        stale_approval=canary.approval.key if canary.approval is not None and is_repeated else "",
        stale_advance=advance,
    )


def _end_revision(
    record: CanaryRevision, records: tuple[CanaryRevision, ...], observed: RevisionObservation
) -> CanaryRevision:
    canary = observed.canary
    workload = observed.workload
    if record.is_ended or _is_outdated(record, canary):
        return record
    if _is_analysed(record, canary):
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
    has_successor = record.phase is RevisionPhase.ANALYSING and bool(canary.revision)
    is_overtaken = has_successor and _has_successor_started(records, canary)
    is_replaced = record.phase is RevisionPhase.PENDING and is_template_replaced(record, workload)
    is_stable = record.revision == canary.promoted_revision != record.stable_template
    if (is_overtaken and is_stable) or (has_successor and _is_taken_over(record, observed)):
        # The promotion was not observed, or an opt-in rule has kept the release open until the next one.
        return _promote(record, observed, observed.now, "promoted")
    if is_overtaken or is_replaced:
        return _change_phase(record, RevisionPhase.SUPERSEDED, observed, "replaced by another revision")
    return record


def _has_successor_started(records: Iterable[CanaryRevision], canary: Canary) -> bool:
    """Without a controller, one deployment can end the successor's release before the earlier record is written."""
    if canary.phase in ANALYSED_PHASES:
        return True
    latest = newest(records)
    return not canary.has_controller and latest is not None and latest.revision == canary.revision


def _was_withdrawn(record: CanaryRevision, observed: RevisionObservation) -> bool:
    """Flagger ignores the return of the stable template, and promotes its pods under the name of the withdrawn one."""
    workload = observed.workload
    if workload is None or workload.template_hash == record.template_hash:
        return False
    if workload.revert is not None and workload.revert.replaced_content == record.stable_content:
        return False  # the release has changed only ConfigMaps, so equal templates show nothing
    return workload.content_hash == record.stable_content == observed.stable_content != ""


def _end_release_by_deployment(record: CanaryRevision, observed: RevisionObservation) -> CanaryRevision:
    """A person or a pipeline ends a release without a controller, usually with one ``helm upgrade``."""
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
    is_discovered = not observed.canary.has_controller
    workload = observed.stable if is_discovered else observed.workload
    revert = workload.revert if workload is not None else None
    if record.phase is RevisionPhase.REVERTED and observed.is_restored:
        # Flagger's next pass replaces those pods again, so their number no longer shows that this version is gone.
        closed_at = record.milestones.closed_at or observed.now
        return dataclasses.replace(record, milestones=dataclasses.replace(record.milestones, closed_at=closed_at))
    if record.phase is not RevisionPhase.PROMOTED:
        return record
    if (revert is None or revert.revision != record.revision) and _has_stable_returned(record, observed):
        text = "reverted by a deployment: the previous version is restored"
        return _change_phase(record, RevisionPhase.REVERTED, observed, text)
    if revert is None or not revert.replaced_template_hash:
        return record
    # The stable Deployment has other labels in its pod template than the canary's.
    is_replaced = (
        record.revision == revert.revision
        if is_discovered or controller_of(observed.canary).traits.revision_label
        else record.template_hash == revert.replaced_template_hash
    )
    # A controller can end the promotion after the revert that replaces it. A pipeline does so only in a second try.
    tried_at = record.promoted_at if is_discovered else record.started_at
    if not is_replaced or (tried_at is not None and tried_at > revert.at):
        return record
    text = f"reverted by {revert.by}: {revert.reason or 'the previous version is restored'}"
    return _change_phase(record, RevisionPhase.REVERTED, observed, text)


def _has_stable_returned(record: CanaryRevision, observed: RevisionObservation) -> bool:
    """Without a controller, a commit can give stable its previous version back, with no release that shows it."""
    stable = observed.stable
    workload = observed.workload
    if stable is None or record.revision != observed.canary.revision or not record.stable_content:
        return False
    # The cache of this replica can still have stable as it was before the promotion.
    is_newer = stable.template_changed_at and record.promoted_at and stable.template_changed_at > record.promoted_at
    if not is_newer or (workload is not None and stable.has_version_of(workload)):
        return False
    if stable.has_images_of(record):
        return stable.content_hash == record.stable_content and workload is not None
    return read_spec_hash(stable.content_hash) == read_spec_hash(record.stable_content)


def _is_analysed(record: CanaryRevision, canary: Canary) -> bool:
    """Whether it is the record of the canary's revision, and its analysis runs."""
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


def _record_weight(record: CanaryRevision, observed: RevisionObservation) -> CanaryRevision:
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
    if canary.failure is None or canary.failure.kind is not FailureKind.CHECK or _is_outdated(record, canary):
        return record
    if not _is_analysed(record, canary):
        return record
    return dataclasses.replace(record, milestones=dataclasses.replace(record.milestones, has_failed_checks=True))


def _record_configuration(record: CanaryRevision, canary: Canary) -> CanaryRevision:
    """The leader reads the ConfigMaps a moment after the start of the analysis."""
    candidate = canary.configuration.candidate
    is_current = (record.revision, record.config_hash) == (canary.revision, canary.config_hash)
    if candidate is None or candidate.release != canary.release or record.is_ended or not is_current:
        return record
    if canary.is_way_back and has_earlier_content(canary):
        record = dataclasses.replace(record, milestones=dataclasses.replace(record.milestones, is_undo=True))
    return dataclasses.replace(record, version_suffix=record.version_suffix or candidate.suffix)


def _record_closing(record: CanaryRevision, observed: RevisionObservation) -> CanaryRevision:
    """Without a recorded weight, nothing else says when a release without a controller has lost its requests."""
    canary = observed.canary
    is_current = _is_analysed(record, canary)
    if not is_current or canary.phase is not CanaryPhase.AT_ZERO or canary.stage_driven or record.milestones.closed_at:
        return record
    if any(one.weight or _is_older(observed.version, one.version) for one in record.weights):
        return record
    entry = TimelineEntry(observed.now, EntryKind.PHASE, "routes closed", "no route leads to the canary any more")
    milestones = dataclasses.replace(record.milestones, closed_at=observed.now)
    return dataclasses.replace(timeline.add_entry(record, entry), milestones=milestones)


def _record_opt_in_rules(record: CanaryRevision, observed: RevisionObservation) -> CanaryRevision:
    """Replicas with different caches must not overwrite each other, so outdated routes do not count."""
    rules = observed.opt_in_rules
    kept = _list_kept_rules(record, observed.statuses)
    is_current = _is_analysed(record, observed.canary)
    is_newer = observed.version != record.opt_in_version and not _is_older(observed.version, record.opt_in_version)
    if rules is None or (rules, kept) == (record.opt_in_rules, record.kept_rules) or not (is_current and is_newer):
        return record
    return dataclasses.replace(record, opt_in_rules=rules, kept_rules=kept, opt_in_version=observed.version)


def _list_kept_rules(record: CanaryRevision, statuses: Iterable[RouteStatus]) -> tuple[str, ...]:
    """A route object without any weight says nothing about its owner's choice, so its entries stay."""
    kept = set(record.kept_rules)
    for status in (status for status in statuses if status.has_weight):
        is_zero = {name_rule(status.ref, path.path): not path.fraction for path in status.paths if path.weighted}
        kept = (kept - is_zero.keys()) | set(filter(is_zero.get, is_zero))
    return tuple(sorted(kept)[:_MAX_KEPT_RULES])


def _is_older(version: str, other: str) -> bool:
    return version.isdigit() and other.isdigit() and int(version) < int(other)


# -- observations of this replica


def _add_pending(record: CanaryRevision, pending: PendingEntries) -> CanaryRevision:
    updated = record
    for entry in pending.entries:
        updated = timeline.add_entry(updated, entry)
    if pending.gates:
        gates = {gate.hook: gate for gate in record.gates}
        for gate in pending.gates:
            gates[gate.hook] = _merge_gate(gates.get(gate.hook), gate)
        updated = dataclasses.replace(updated, gates=tuple(gates[hook] for hook in sorted(gates)))
    if pending.checks:
        newer = (_keep_first_pass(check, record) for check in pending.checks if not _hides_failure(check, record))
        checks = {(check.gate, check.name): check for check in (*record.checks, *newer)}
        updated = dataclasses.replace(updated, checks=tuple(checks[key] for key in sorted(checks)))
    if pending.missed_alerts:
        missed = missed_alerts.merge(record.missed_alerts, pending.missed_alerts)
        updated = dataclasses.replace(updated, missed_alerts=missed)
    if pending.digests:
        digests = {digest.image: digest for digest in (*record.digests, *pending.digests)}
        updated = dataclasses.replace(updated, digests=tuple(digests[image] for image in sorted(digests)))
    return updated


def _hides_failure(check: CheckRecord, record: CanaryRevision) -> bool:
    """A failed check restricts the traffic until it passes. A run without a result ends nothing (invariant 8)."""
    failed = {(one.gate, one.name) for one in record.checks if one.state is CheckState.FAILED}
    return check.state is CheckState.UNDECIDED and check.gate != DETECTION_GATE and (check.gate, check.name) in failed


def _keep_first_pass(check: CheckRecord, record: CanaryRevision) -> CheckRecord:
    """The soak at 0% begins with that time, so a check that runs again must not restart it."""
    if check.state is not CheckState.PASSED or check.gate not in ACCEPTANCE_GATES:
        return check
    passed_at = {(known.gate, known.name): known.at for known in record.checks if known.state is CheckState.PASSED}
    return dataclasses.replace(check, at=passed_at.get((check.gate, check.name), check.at))


def _merge_gate(before: GateRecord | None, gate: GateRecord) -> GateRecord:
    """``closed_since`` stays if only the reason changes. Soak times do not count, because their end is known."""
    if before is not None and (before.opened, before.reason) == (gate.opened, gate.reason):
        return dataclasses.replace(before, detail=gate.detail)
    if gate.opened or gate.reason == Reason.SOAKING:
        return dataclasses.replace(gate, closed_since=None)
    closed_since = before.closed_since if before is not None and not before.opened else None
    return dataclasses.replace(gate, closed_since=closed_since or gate.at)


def is_same_status(before: CanaryRevision, after: CanaryRevision) -> bool:
    """Whether two records differ only in details, times and counts."""
    old, new = ([check.stored_verdict and check.verdict.milestones for check in one.checks] for one in (before, after))
    return old == new and _without_details(before) == _without_details(after)


def _without_details(record: CanaryRevision) -> CanaryRevision:
    time = record.created_at
    return dataclasses.replace(
        record,
        timeline=tuple(dataclasses.replace(one, text="", count=1, last_at=None) for one in record.timeline),
        gates=tuple(dataclasses.replace(one, detail="", at=time) for one in record.gates),
        checks=tuple(dataclasses.replace(one, detail="", at=time, stored_verdict=None) for one in record.checks),
    )
