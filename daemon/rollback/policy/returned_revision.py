"""Recognizes a rolled-back version that a deployment tool has brought back (invariants 6 and 24).

- A rolled-back version that returns after another one is rolled back again, unless a person has released it.
- The same pod template with a corrected ConfigMap is another version.
- A new label or a restart makes a new revision, but no new version.
- A controller judges its own failures again, so they do not count here.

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
"""The requester in the record of a rollback that a returned revision has caused."""


def find_last_rollback(canary: Canary, records: Iterable[Rollback]) -> Rollback | None:
    """The latest real rollback of the canary's revision."""
    if not canary.revision:
        return None
    real = (record for record in records if record.revision == canary.revision and not record.is_rehearsal)
    return max(real, key=lambda record: record.started_at, default=None)


# -- a version that returns as the same revision


def has_returned(
    canary: Canary,
    workload: Workload | None,
    last: Rollback,
    revisions: Sequence[CanaryRevision],
    earlier: Iterable[Rollback],
) -> bool:
    """Whether the revision of ``last`` runs again after another one, although no person has released it.

    If v2 is rolled back at 12:00, v3 starts at 12:10, and v2 runs again at 12:15, v2 has returned. Without v3 in
    between, the new analysis is a retry, unless a restored rollback window has undone the abort.

    ``earlier`` rollbacks can have stopped the revision with other ConfigMaps.
    """
    if workload is None or not _still_applies(last, canary, workload, revisions):
        return False
    if last.checksum not in {"", canary.checksum}:
        return False  # its ConfigMaps or Secrets have changed
    if canary.is_in_rollback_window:
        return True  # Argo Rollouts skips its steps, so nothing would judge other content before it has all requests

    same_name = (record for record in earlier if record.revision == canary.revision and not record.is_drill)
    applying = [last, *(record for record in same_name if _still_applies(record, canary, workload, revisions))]
    if all(_can_have_other_content(canary, workload, record, last.started_at) for record in applying):
        return False
    return _has_other_revision_followed(last, canary, revisions)


def _has_other_revision_followed(rollback: Rollback, canary: Canary, revisions: Sequence[CanaryRevision]) -> bool:
    """Whether another revision than the canary's present one has started since the rollback."""
    if rollback.timeline.next_revision_began_at is not None:
        return True
    starts = (record.started_at for record in revisions if record.revision != canary.revision)
    return any(start is not None and start > rollback.started_at for start in starts)


def _still_applies(rollback: Rollback, canary: Canary, workload: Workload, revisions: Sequence[CanaryRevision]) -> bool:
    """Whether a finished rollback is still a reason to stop the canary, if that has the same version."""
    has_stopped_version = rollback.is_finished and rollback.timeline.zeroed_at is not None
    if not has_stopped_version or rollback.released_by:
        return False
    if rollback.trigger is Trigger.CONTROLLER:
        return False  # a controller judges its own failures again
    if canary.deleting or (canary.has_controller and canary.phase is not CanaryPhase.PROGRESSING):
        return False

    is_reverted_or_was_stable = is_under_way(canary, workload) or is_known_good(workload, revisions)
    return not is_reverted_or_was_stable


def _can_have_other_content(
    canary: Canary, workload: Workload, rollback: Rollback, read_after: datetime.datetime
) -> bool:
    """Whether the canary's ConfigMaps can differ from those that were rolled back.

    The same pod template with a corrected ConfigMap is another version, which can be the fix (invariant 15). Only
    content that the leader has read after ``read_after`` decides.
    """
    history = canary.configuration
    if rollback.judged is None or not rollback.judged.version.config_maps or not history.versions:
        return False

    recorded = history.find(canary.release)
    if recorded is not None and recorded.recorded_at > read_after:
        return not recorded.version.matches(rollback.judged.version)

    # The leader is about to read the ConfigMaps. The guard waits for that only while no user can get this version.
    ready_pods = canary.ready_pod_count
    if ready_pods is None:
        ready_pods = workload.ready_replicas - workload.earlier_pods
    return ready_pods <= 0


# -- a version that returns as another revision


def find_renamed(
    canary: Canary,
    workload: Workload | None,
    stable: Workload | None,
    records: Iterable[Rollback],
    revisions: Sequence[CanaryRevision],
) -> Rollback | None:
    """The rollback of this version, if it follows a failed fix with a new label or a restart, and so with a new name.

    Example: revision A with the image v2 is rolled back. Its fix with v3 fails. Revision C has v2 again and a new
    label. The result is the rollback of A.

    In doubt the result is None: the canary counts as another version, which alerts and the detection judge as usual.
    """
    real = [record for record in records if not record.is_rehearsal]
    if not real or workload is None:
        return None
    judged = _identify_exactly(canary, workload, stable, revisions)
    if judged is None:
        return None

    same_name = [record for record in real if record.revision == canary.revision]
    same_version = [record for record in real if record.judged is not None and record.judged.is_same(judged)]
    last = max(same_name + same_version, key=lambda record: record.started_at, default=None)
    if last is None or last in same_name or not _still_applies(last, canary, workload, revisions):
        return None

    same_images = [record for record in revisions if record.identity.has_images_of(judged.version)]
    if not any(record.revision == last.revision for record in same_images):
        return None  # the workload was ahead of its controller at that time, so another version was rolled back
    return last if _has_failed_fix_followed(last, canary, revisions, same_images) else None


def _has_failed_fix_followed(
    rollback: Rollback, canary: Canary, revisions: Sequence[CanaryRevision], same_images: Sequence[CanaryRevision]
) -> bool:
    """Whether other images have followed the rollback, and no revision since then has become stable.

    After a promotion or an undo, the team releases the rolled-back version on purpose. So it does with a restart alone.
    ``same_images`` are the revisions that have the images of that version.
    """
    later = [
        record for record in revisions if record.started_at is not None and record.started_at > rollback.started_at
    ]
    has_moved_on = any(record.promoted_at or record.revision == canary.promoted_revision for record in later)
    return not has_moved_on and any(record not in same_images for record in later)


def _identify_exactly(
    canary: Canary, workload: Workload, stable: Workload | None, revisions: Sequence[CanaryRevision]
) -> JudgedVersion | None:
    """The version under analysis. None if it can be that of stable, or can have a fix that Pullback does not see."""
    judged = overrules.identify(canary, workload)
    current = find_current(revisions, canary)
    if judged is None or current is None or not current.identity.has_images_of(judged.version):
        return None

    has_new_images = stable is not None and not stable.has_images_of(current)
    differs_from_stable = has_new_images or canary.has_new_content
    is_content_known = judged.version.is_known or bool(canary.config_digests) or workload.config_sources == NO_SOURCES
    return judged if differs_from_stable and is_content_known and not canary.is_way_back else None


# -- the new rollback


def build_request(
    canary: Canary, last: Rollback, records: Iterable[Rollback], now: datetime.datetime
) -> RollbackRequest:
    """The request to roll the returned version back again. ``last`` is its previous rollback.

    The new rollback also takes over the rules that are not restored yet, so that a release restores them.
    """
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
