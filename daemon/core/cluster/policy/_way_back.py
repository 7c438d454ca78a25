"""Recognises a release that undoes the last promotion (invariant 15)."""

import dataclasses
from collections.abc import Iterable, Sequence

from daemon.model.canary import Canary
from daemon.model.revision import CanaryRevision, EntryKind, RevisionPhase
from daemon.model.rollback import Rollback

TIMELINE_KEY = "way back"
"""Marks the record of such a release. The version that it has replaced is then not the last good one."""


def mark(canary: Canary, revisions: Sequence[CanaryRevision], rollbacks: Iterable[Rollback]) -> Canary:
    """The canary with the current value of ``is_way_back``."""
    is_way_back = _was_replaced_last(canary, revisions) and not any(
        one.revision == canary.revision and not (one.dry_run or one.is_drill or one.released_by) for one in rollbacks
    )
    return canary if is_way_back is canary.is_way_back else dataclasses.replace(canary, is_way_back=is_way_back)


def _was_replaced_last(canary: Canary, revisions: Sequence[CanaryRevision]) -> bool:
    if not canary.is_under_analysis or not canary.revision or canary.revision == canary.promoted_revision:
        return False
    promotions = sorted(
        (entry.last_at or entry.at, index)
        for index, one in enumerate(revisions)
        for entry in one.timeline
        if (entry.kind, entry.key) == (EntryKind.PHASE, RevisionPhase.PROMOTED)
    )
    promoted = [revisions[index] for _, index in promotions]
    if not promoted or promoted[-1].phase is not RevisionPhase.PROMOTED:
        return False
    if any((entry.kind, entry.key) == (EntryKind.PHASE, TIMELINE_KEY) for entry in promoted[-1].timeline):
        return False
    if canary.has_controller:
        return promoted[-1].stable_template == canary.revision
    # The stable Deployment has another pod template than the canary had for the same version.
    return len(promoted) > 1 and promoted[-2].revision == canary.revision != promoted[-1].revision
