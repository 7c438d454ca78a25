"""Recognizes a rolled-back version that a deployment tool has brought back (invariants 6 and 24).

A fix ends the rollback. If its deployment fails, ``helm upgrade --rollback-on-failure`` or Flux applies the previous
manifests again, which contain the failed revision and its weight.
"""

import datetime
from collections.abc import Iterable, Sequence

from daemon.cluster.policy import overrules
from daemon.cluster.policy.revisions import find_current, is_known_good, is_under_way
from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.decision import RollbackRequest
from daemon.model.overrule import JudgedVersion
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback, Trigger
from daemon.model.version import NO_SOURCES
from daemon.rollback.policy.rollback_records import next_record_name

REQUESTED_BY = "pullback"


def find_last_rollback(canary: Canary, records: Iterable[Rollback]) -> Rollback | None:
    """The latest real rollback of the canary's revision."""
    real = (one for one in records if one.revision == canary.revision and not one.is_rehearsal)
    return max(real, key=lambda one: one.started_at, default=None) if canary.revision else None


def has_returned(
    canary: Canary,
    workload: Workload | None,
    last: Rollback,
    revisions: Sequence[CanaryRevision],
    earlier: Iterable[Rollback],
) -> bool:
    """Whether the revision of ``last`` runs again after another one, although no person has released it.

    Another analysis without a revision in between is a retry, unless a restored rollback window has undone the abort.
    A controller judges its own failures again. ``earlier`` rollbacks can have stopped it with other ConfigMaps.
    """
    if workload is None or not _still_applies(last, canary, workload, revisions):
        return False
    if last.checksum not in {"", canary.checksum}:
        return False  # its ConfigMaps or Secrets have changed
    if canary.is_in_rollback_window:
        return True  # Argo Rollouts skips its steps, so nothing would judge other content before it has all requests
    same_name = (record for record in earlier if record.revision == canary.revision and not record.is_drill)
    stopped = [last, *(record for record in same_name if _still_applies(record, canary, workload, revisions))]
    if all(_can_have_other_content(canary, workload, record, last.started_at) for record in stopped):
        return False
    starts = (one.started_at for one in revisions if one.revision != canary.revision and one.started_at is not None)
    return last.timeline.next_revision_began_at is not None or any(start > last.started_at for start in starts)


def _still_applies(last: Rollback, canary: Canary, workload: Workload, revisions: Sequence[CanaryRevision]) -> bool:
    if (
        not last.is_finished
        or last.released_by
        or last.timeline.zeroed_at is None
        or last.trigger is Trigger.CONTROLLER
    ):
        return False
    if canary.deleting or (canary.has_controller and canary.phase is not CanaryPhase.PROGRESSING):
        return False
    return not (is_under_way(canary, workload) or is_known_good(workload, revisions))


def _can_have_other_content(
    canary: Canary, workload: Workload, rollback: Rollback, read_after: datetime.datetime
) -> bool:
    """The same pod template with a corrected ConfigMap is another version, which can be the fix (invariant 15)."""
    history = canary.configuration
    if rollback.judged is None or not rollback.judged.version.config_maps or not history.versions:
        return False
    recorded = history.find(canary.release)
    if recorded is not None and recorded.recorded_at > read_after:
        return not recorded.version.matches(rollback.judged.version)
    # The leader is about to read the ConfigMaps. The guard waits for that only while no user can get this version.
    ready = (
        workload.ready_replicas - workload.earlier_pods if canary.ready_pod_count is None else canary.ready_pod_count
    )
    return ready <= 0


def find_renamed(
    canary: Canary,
    workload: Workload | None,
    stable: Workload | None,
    records: Iterable[Rollback],
    revisions: Sequence[CanaryRevision],
) -> Rollback | None:
    """The rollback of this version, if it follows a failed fix with a new label or a restart, and so with a new name.

    In doubt it is another version, which alerts and the detection judge as usual.
    """
    real = [record for record in records if not record.is_rehearsal]
    if not real or workload is None or (judged := _identify_exactly(canary, workload, stable, revisions)) is None:
        return None
    same_name = [record for record in real if record.revision == canary.revision]
    same_version = [record for record in real if record.judged is not None and record.judged.is_same(judged)]
    last = max(same_name + same_version, key=lambda record: record.started_at, default=None)
    if last is None or last in same_name or not _still_applies(last, canary, workload, revisions):
        return None
    same_images = [record for record in revisions if record.identity.has_images_of(judged.version)]
    if not any(record.revision == last.revision for record in same_images):
        return None  # the workload was ahead of its controller at that time, so another version was rolled back
    later = [record for record in revisions if record.started_at is not None and record.started_at > last.started_at]
    # After a promotion or an undo, the team releases the version on purpose. So it does with a restart alone.
    has_moved_on = any(record.promoted_at or record.revision == canary.promoted_revision for record in later)
    return last if any(record not in same_images for record in later) and not has_moved_on else None


def _identify_exactly(
    canary: Canary, workload: Workload, stable: Workload | None, revisions: Sequence[CanaryRevision]
) -> JudgedVersion | None:
    """The version under analysis. None if it can be that of stable, or can have a fix that Pullback does not see."""
    judged = overrules.identify(canary, workload)
    current = find_current(revisions, canary)
    if judged is None or current is None or not current.identity.has_images_of(judged.version):
        return None
    has_new_images = stable is not None and not stable.has_images_of(current)
    is_new = has_new_images or canary.has_new_content
    is_known = judged.version.is_known or bool(canary.config_digests) or workload.config_sources == NO_SOURCES
    return judged if is_new and is_known and not canary.is_way_back else None


def build_request(
    canary: Canary, last: Rollback, records: Iterable[Rollback], now: datetime.datetime
) -> RollbackRequest:
    """The new rollback also takes over the rules that are not restored yet, so that a release restores them."""
    return RollbackRequest(
        canary=canary.ref,
        revision=canary.revision,
        trigger=Trigger.RETURN,
        reason=f"a deployment has brought back the revision of Rollback {last.name}, which no person has released",
        requested_by=REQUESTED_BY,
        alert=None,
        dry_run=False,
        received_at=now,
        decided_at=now,
        record_name=next_record_name(canary, records),
        checksum=canary.checksum,
        analysis_id=canary.analysis_id,
        originals=last.originals if last.needs_route_restore else (),
        severity=last.severity,
    )
