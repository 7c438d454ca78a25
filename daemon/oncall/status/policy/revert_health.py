"""Which rollbacks still count after a revert. Pure."""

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
    """Those of the canary's revision. A revert has settled them, unless the version has returned as a canary."""
    revisions = tuple(revisions)
    own = [one for one in records if one.revision == canary.revision and not _is_followed(one, revisions)]
    if stable is not None and stable.is_reverting(canary.revision):
        # Stable has the version of the revert again, also if no record shows the promotion.
        own = [record for record in own if record.requested_by != UNDONE_REVERT]
    if any(one.phase is RevisionPhase.REVERTED for one in revisions if one.revision == canary.revision):
        return [one for one in own if one.trigger is Trigger.RETURN and one.requested_by != UNDONE_REVERT]
    return own


def _is_followed(page: Rollback, revisions: Iterable[CanaryRevision]) -> bool:
    """Flagger gives a release of only ConfigMaps the revision of the version that it replaces."""
    starts = filter(None, (record.started_at for record in revisions if record.revision == page.revision))
    return page.is_finished and is_page_after_promotion(page) and max(starts, default=page.started_at) > page.started_at


def find_undone_revert(canary: Canary, workload: Workload | None, records: Iterable[Rollback]) -> Rollback | None:
    """``workload`` is the one that a revert writes."""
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
    """The page about a version that a revert is replacing, until the last pod of that version is gone."""
    written = workload if canary.has_controller else stable
    revert = written.revert if written is not None else None
    if revert is None or canary.phase is CanaryPhase.FAILED or now - revert.at > MAX_REVERT_DURATION:
        return None  # other causes tell of a revert that has failed or is stuck
    is_named = canary.has_controller and revert.revision in {canary.revision, canary.promoted_revision}
    is_stable = is_named and not is_ahead_of_controller(canary, workload, stable)
    if is_gone(revert.revision, revisions) or not (is_stable or count_earlier_pods(canary, stable)):
        return None
    own = (record for record in records if record.revision == revert.revision and is_after_promotion(record))
    pages = (record for record in own if find_state(record) is RollbackState.ACTION_REQUIRED)
    return max(pages, key=lambda record: record.started_at, default=None)


def is_gone(revision: str, revisions: Iterable[CanaryRevision]) -> bool:
    """Whether a revert has replaced the last pod of this revision."""
    own = (record for record in revisions if record.revision == revision)
    return any(record.phase is RevisionPhase.REVERTED and record.milestones.closed_at for record in own)
