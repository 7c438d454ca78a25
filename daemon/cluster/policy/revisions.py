"""Reads the ``CanaryRevision`` records of a canary: which one is current, and what they say about its release."""

import datetime
from collections.abc import Iterable
from typing import NamedTuple

from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.gate import PromotionPolicy
from daemon.model.release_memory import OutagePhase
from daemon.model.revision import CanaryRevision, RevisionPhase, newest
from daemon.model.route import OriginalValue
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.model.weights import FULL_PERCENT, is_same_weight
from daemon.traffic.controllers.kinds import controller_of

ANALYSED_PHASES = frozenset({CanaryPhase.PROGRESSING, CanaryPhase.WAITING_PROMOTION})
"""Phases in which Flagger's status names the revision under analysis. In ``Waiting`` it names the previous one."""
MIN_RUN_INTERVAL = datetime.timedelta(seconds=5)
"""Two analyses of one revision start at least this far apart. Replicas that observe one start differ by less."""
_NO_VERDICT = CanaryVerdict(VerdictState.UNKNOWN)


def find_by_template(records: Iterable[CanaryRevision], template: str) -> CanaryRevision | None:
    return next((record for record in records if template and record.template_hash == template), None)


def find_current(records: Iterable[CanaryRevision], canary: Canary) -> CanaryRevision | None:
    """The record of the canary's revision, if it belongs to the present analysis."""
    bound = [record for record in records if canary.revision and record.revision == canary.revision]
    latest = max(bound, key=lambda record: (record.attempt > 0, record.began_at), default=None)
    return None if latest is None or is_new_run(latest, canary) else latest


def read_verdict(record: CanaryRevision | None) -> CanaryVerdict:
    """The stored verdict of the detection. Without a record or a check, the verdict is unknown and its memory is
    empty."""
    return record.detection.verdict if record is not None and record.detection is not None else _NO_VERDICT


def has_outage(record: CanaryRevision | None) -> bool:
    """Whether the release has an outage that has not recovered. This reads the stored verdict, so it also counts for
    the rollback of a person or an alert."""
    outage = read_verdict(record).memory.outage
    return outage is not None and outage.phase is not OutagePhase.RECOVERED


def is_template_replaced(record: CanaryRevision | None, workload: Workload | None) -> bool:
    """Whether the workload has another pod template than the revision of this record."""
    return record is not None and workload is not None and record.template_hash != workload.template_hash


def find_traffic_end(
    records: Iterable[CanaryRevision], canary: Canary, now: datetime.datetime
) -> datetime.datetime | None:
    """When the release has failed, or has lost its traffic without an end. ``now`` if that is not recorded yet."""
    if canary.phase not in {CanaryPhase.AT_ZERO, CanaryPhase.FAILED} or canary.is_removed:
        return None

    record = find_current(records, canary)
    if record is None:
        return canary.observed_traffic_end
    if record.finish is not None:
        return None

    if canary.phase is CanaryPhase.FAILED:
        return record.milestones.failed_at if record.is_ended else now
    if record.is_ended:
        return None

    if not any(one.weight for one in record.weights):
        # An analysis starts only with requests. They came by opt-in rules, or the write of the weight has failed.
        is_driven = canary.stage_driven or record.phase is not RevisionPhase.ANALYSING
        return canary.observed_traffic_end or (None if is_driven else record.milestones.closed_at or now)
    return now if record.weights[-1].weight else record.weights[-1].since


def is_new_run(record: CanaryRevision, canary: Canary) -> bool:
    """Whether the present analysis is not the one in the record."""
    if record.attempt == 0:
        return True
    if canary.phase not in ANALYSED_PHASES or canary.analysis_started_at is None or record.started_at is None:
        return False
    if record.revision == canary.revision and record.config_hash and record.config_hash != canary.config_hash:
        return True
    return canary.analysis_started_at - record.started_at > MIN_RUN_INTERVAL


def is_back_at_stable(canary: Canary, records: Iterable[CanaryRevision]) -> bool:
    """Whether the workload has the stable pod template again after a failed or withdrawn release.

    Flagger then keeps the phase ``Failed``. It has the same status if only a ConfigMap or Secret has failed.
    """
    if canary.phase is CanaryPhase.SUCCEEDED and canary.has_controller:
        current = find_current(records, canary)
        return current is not None and current.phase is RevisionPhase.CANCELLED
    if canary.phase is not CanaryPhase.FAILED or canary.promotion_failed:
        return False
    last = newest(one for one in records if one.attempt)
    has_failed = last is not None and last.revision == canary.revision and last.phase is not RevisionPhase.PROMOTED
    return canary.revision == canary.promoted_revision != "" and not (has_failed and canary.config_hash)


def is_after_failure(canary: Canary, records: Iterable[CanaryRevision]) -> bool:
    """Whether Flagger names a revision that was deployed after the failed one, and has not analysed it.

    It keeps the phase ``Failed`` while stable is not ready, and if the new template is that of stable.
    """
    if canary.phase is not CanaryPhase.FAILED or not controller_of(canary).traits.polls_gates:
        return False
    last = newest(one for one in records if one.attempt)
    return last is not None and last.revision != canary.revision


def find_earlier_end(canary: Canary, records: Iterable[CanaryRevision]) -> datetime.datetime | None:
    """When the release before this one was promoted or replaced. None if it had no weight, or has failed."""
    last = newest(one for one in records if one.attempt and one.revision != canary.revision)
    if last is None or last.phase is RevisionPhase.FAILED or not any(step.weight for step in last.weights):
        return None
    return last.promoted_at or canary.analysis_started_at


def skips_other_version(canary: Canary, workload: Workload | None) -> bool:
    """Whether Flagger would promote a new version without an analysis, because a revert has not ended."""
    skipped = canary.analysis_skipped
    return skipped is not None and workload is not None and workload.template_hash != skipped.template_hash


def is_under_way(canary: Canary, workload: Workload | None) -> bool:
    """Whether the revision under analysis is a version that a revert restores."""
    if workload is None or workload.revert is None or not canary.is_under_analysis:
        return False
    return controller_of(canary).promotes_revert(canary)


def is_known_good(workload: Workload, records: Iterable[CanaryRevision], revision: str = "") -> bool:
    """Whether a record shows that this pod template was stable before. Only Pullback can write these records.

    ``revision`` is the controller's name for the template, if its pods have that name in a label.
    """
    return any(
        record.stable_template == revision != ""
        or (
            record.last_promoted_at is not None
            and (record.template_hash == workload.template_hash or record.revision == revision != "")
        )
        for record in records
    )


def has_reached_full(record: CanaryRevision) -> bool:
    """Whether the revision has had 100% of the requests in this analysis."""
    return any(is_same_weight(one.weight, FULL_PERCENT) for one in record.weights)


def has_taken_over(canary: Canary, workload: Workload, stable: Workload, record: CanaryRevision | None) -> bool:
    """Whether a person has deployed the canary's version to the stable Deployment.

    Both have the same images then. If they had the same images before, because only the configuration differs, the
    stable Deployment must also have changed since the start of the release.
    """
    if not workload.has_images_of(stable):
        return False
    is_requested = canary.finish_revision != "" and canary.finish_revision == canary.revision
    return is_requested or record is None or record.has_stable_changed(stable, workload)


def is_finishing(
    canary: Canary, workload: Workload | None, stable: Workload | None, record: CanaryRevision | None
) -> bool:
    """Whether the release ends, so that the stage driver must not raise the weight again.

    ``helm upgrade`` writes the new image and also the weight of the chart, which is less than 100%.
    """
    if workload is None or stable is None or record is None or not has_reached_full(record):
        return False
    return has_taken_over(canary, workload, stable, record)


def is_finished(canary: Canary, record: CanaryRevision | None) -> bool:
    """Whether Pullback has found that stable runs the revision of a canary whose release it ends itself."""
    is_requested = canary.stage_driven or canary.is_removed or canary.finish_revision == canary.revision
    return record is not None and record.finish is not None and is_requested and not canary.has_controller


def find_owner_weights(records: Iterable[CanaryRevision], canary: Canary) -> list[OriginalValue]:
    """The weights that the owner of the routes has given the canary's revision, and that Pullback has lowered."""
    current = (record for record in records if record.revision == canary.revision)
    return [copy for record in current for copy in record.closed_rules if copy.is_weights]


class TrackedChanges(NamedTuple):
    config_maps: bool = False
    secrets: bool = False


def compare_tracked(canary: Canary, records: Iterable[CanaryRevision]) -> TrackedChanges:
    """What the release has changed, by Flagger's digests."""
    record = newest(record for record in records if record.revision == canary.revision)
    if record is None or not (record.config_digests and record.stable_config_digests):
        return TrackedChanges()
    config_maps, _, secrets = record.config_digests.partition("/")
    stable_config_maps, _, stable_secrets = record.stable_config_digests.partition("/")
    return TrackedChanges(config_maps != stable_config_maps, secrets != stable_secrets)


def has_changed_only_config(canary: Canary, records: Iterable[CanaryRevision]) -> bool:
    """Whether the release has changed only Secrets, or ConfigMaps without a copy. A revert cannot undo that."""
    if canary.has_new_content:
        return False
    return bool(canary.tracked_configs) and any(
        one.revision == one.stable_template == canary.revision for one in records
    )


def is_recorded_undo(canary: Canary, records: Iterable[CanaryRevision]) -> bool:
    """Whether the release returns to the last good version. Unlike ``is_way_back``, this lasts through the bake."""
    record = find_current(records, canary)
    return record is not None and record.milestones.is_undo


def has_earlier_content(canary: Canary) -> bool:
    """Whether the content shows that the release is an undo. A new label or checksum gives it another name."""
    candidate = canary.configuration.candidate
    return (
        canary.is_under_analysis and candidate is not None and candidate.release == canary.release and candidate.is_undo
    )


def follows_broken_version(canary: Canary, records: Iterable[CanaryRevision]) -> bool:
    """Whether the service was failing before this release. A revert would deploy a version that has failed too."""
    checks = (record.detection for record in records if record.revision == canary.revision)
    return any(baseline.is_broken for check in checks if check for baseline in check.verdict.memory.baselines)


def find_baking_stable(records: Iterable[CanaryRevision], at: datetime.datetime) -> CanaryRevision | None:
    """The record of the present stable version, if it was in its bake ``at`` that time."""
    stable = newest(record for record in records if record.promoted_at is not None)
    if stable is None or stable.promoted_at is None or stable.phase is not RevisionPhase.PROMOTED:
        return None
    # A record before schema version 10 does not have that time.
    usual_end = stable.promoted_at + datetime.timedelta(seconds=PromotionPolicy().bake)
    began_at = stable.started_at or stable.promoted_at
    return stable if began_at <= at <= (stable.milestones.bake_ends_at or usual_end) else None


def can_revert(canary: Canary, workload: Workload | None, records: Iterable[CanaryRevision]) -> bool:
    """Whether a revert can help. ``workload`` is the one that it writes.

    False if a revert refuses, or if a deployment has undone the last one. Also false after an undo, because a revert
    would deploy the version again that people have taken back.
    """
    records = tuple(records)
    log = canary.configuration
    if any(change.name in log.obstacles for change in log.list_needed_changes()):
        return False
    is_refused = has_changed_only_config(canary, records) or (workload is not None and workload.undone_revert)
    return canary.configuration.leftover is not None or not (is_refused or is_recorded_undo(canary, records))
