"""Reads from the record of a rollback how far it is, and whether it needs a person."""

from collections.abc import Iterable

from daemon.cluster.policy.bake_failures import has_reason
from daemon.model.decision import NO_TRAFFIC_CHANGE_REASONS, Reason
from daemon.model.notice import RollbackState
from daemon.model.revision import CanaryRevision, newest
from daemon.model.rollback import Rollback, RollbackPhase


def find_state(record: Rollback) -> RollbackState:
    if record.phase is RollbackPhase.FAILED:
        is_promoted = has_reason(record, Reason.REVISION_PROMOTED)
        return RollbackState.ACTION_REQUIRED if is_promoted else RollbackState.COMPLETED
    if record.is_finished:
        return RollbackState.COMPLETED
    if record.phase is RollbackPhase.ESCALATED:
        return RollbackState.ACTION_REQUIRED
    return RollbackState.AT_ZERO if record.timeline.zeroed_at else RollbackState.IN_PROGRESS


def find_analysis(record: Rollback, revisions: Iterable[CanaryRevision]) -> CanaryRevision | None:
    """The record of the revision that was rolled back."""
    return newest(revision for revision in revisions if revision.revision == record.revision)


def is_after_promotion(record: Rollback) -> bool:
    """Whether no traffic is moved, because the stable version has the new template already."""
    return has_reason(record, *NO_TRAFFIC_CHANGE_REASONS - {Reason.STABLE_NOT_READY}, Reason.REVISION_PROMOTED)
