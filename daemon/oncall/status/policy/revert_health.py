"""Finds the rollbacks and pages that still count for the status after a revert. Pure.

- A revert settles the rollbacks of the revision that it replaces, unless that version has returned as a canary.
- A page after the promotion no longer counts once its revision has begun another analysis.
- While a revert replaces a version, the page about that version counts until its last pod is gone.
- If a deployment undoes a revert, the record about that counts until a person ends it. It does not during an analysis.
"""

import datetime
from collections.abc import Iterable

from daemon.cluster.policy.bake_failures import is_page_after_promotion
from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.notice import RollbackState
from daemon.model.revision import CanaryRevision, RevisionPhase
from daemon.model.rollback import UNDONE_REVERT, Rollback, Trigger
from daemon.model.stable_update import count_earlier_pods, is_ahead_of_controller
from daemon.oncall.accounts.rollback_state import find_state, is_after_promotion
from daemon.revert.policy import MAX_REVERT_DURATION


def find_current_rollbacks(
    canary: Canary, records: Iterable[Rollback], revisions: Iterable[CanaryRevision], stable: Workload | None
) -> list[Rollback]:
    """Returns the rollbacks of the canary's revision that still count.

    A revert has settled them, unless the version has returned as a canary.
    """
    revisions = tuple(revisions)
    own = [record for record in records if record.revision == canary.revision and not _is_followed(record, revisions)]
    if stable is not None and stable.is_reverting(canary.revision):
        # Stable has the version of the revert again, also if no record shows the promotion.
        own = [record for record in own if record.requested_by != UNDONE_REVERT]

    phases = (revision.phase for revision in revisions if revision.revision == canary.revision)
    if RevisionPhase.REVERTED in phases:
        return [record for record in own if record.trigger is Trigger.RETURN and record.requested_by != UNDONE_REVERT]
    return own


def _is_followed(page: Rollback, revisions: Iterable[CanaryRevision]) -> bool:
    """Whether the record is a finished page after a promotion, and its revision has begun another analysis since.

    Flagger gives a release of only ConfigMaps the revision of the version that it replaces.
    """
    if not (page.is_finished and is_page_after_promotion(page)):
        return False
    starts = (record.started_at for record in revisions if record.revision == page.revision)
    return any(started_at > page.started_at for started_at in filter(None, starts))


def find_undone_revert(canary: Canary, workload: Workload | None, records: Iterable[Rollback]) -> Rollback | None:
    """Returns the record that pages because a deployment has undone the last revert, or None if none counts.

    ``workload`` is the one that a revert writes.
    """
    if workload is None or workload.undone_revert is None or canary.is_under_analysis:
        return None
    for record in records:
        is_current = record.started_at >= workload.undone_revert.at and not record.released_by
        if record.requested_by == UNDONE_REVERT and is_current:
            return record
    return None


def find_answered_page(
    canary: Canary,
    workload: Workload | None,
    stable: Workload | None,
    records: Iterable[Rollback],
    revisions: Iterable[CanaryRevision],
    now: datetime.datetime,
) -> Rollback | None:
    """Returns the newest page about a version that a revert is replacing, or None once its last pod is gone."""
    written = workload if canary.has_controller else stable
    revert = written.revert if written is not None else None
    if revert is None:
        return None
    if canary.phase is CanaryPhase.FAILED or now - revert.at > MAX_REVERT_DURATION:
        return None  # other causes tell of a revert that has failed or is stuck
    if is_gone(revert.revision, revisions) or not _still_serves(revert.revision, canary, workload, stable):
        return None

    own = (record for record in records if record.revision == revert.revision and is_after_promotion(record))
    pages = (record for record in own if find_state(record) is RollbackState.ACTION_REQUIRED)
    return max(pages, key=lambda record: record.started_at, default=None)


def _still_serves(revision: str, canary: Canary, workload: Workload | None, stable: Workload | None) -> bool:
    """Whether the ``revision`` that a revert replaces is still the stable one, or stable still has earlier pods."""
    is_named = canary.has_controller and revision in {canary.revision, canary.promoted_revision}
    is_stable = is_named and not is_ahead_of_controller(canary, workload, stable)
    return is_stable or bool(count_earlier_pods(canary, stable))


def is_gone(revision: str, revisions: Iterable[CanaryRevision]) -> bool:
    """Whether a revert has replaced the last pod of this revision."""
    own = (record for record in revisions if record.revision == revision)
    return any(record.phase is RevisionPhase.REVERTED and record.milestones.closed_at for record in own)
