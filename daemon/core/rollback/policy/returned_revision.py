"""Recognizes a rolled-back revision that a deployment tool has brought back (invariant 6).

A fix ends the rollback. If its deployment fails, ``helm upgrade --rollback-on-failure`` or Flux applies the previous
manifests again, which contain the failed revision and its weight.
"""

import datetime
from collections.abc import Iterable, Sequence

from daemon.core.cluster.policy.revisions import is_known_good, is_under_way
from daemon.core.rollback.policy import rollback_plan
from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.decision import RollbackRequest
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback, Trigger

REQUESTED_BY = "pullback"


def find_last_rollback(canary: Canary, records: Iterable[Rollback]) -> Rollback | None:
    """The latest real rollback of the canary's revision."""
    real = (one for one in records if one.revision == canary.revision and not (one.dry_run or one.is_drill))
    return max(real, key=lambda one: one.started_at, default=None) if canary.revision else None


def has_returned(
    canary: Canary, workload: Workload | None, last: Rollback, revisions: Sequence[CanaryRevision]
) -> bool:
    """Whether the revision of ``last`` runs again after another one, although no person has released it.

    Another analysis without a revision in between is a retry, unless a restored rollback window has undone the abort.
    A controller judges its own failures again.
    """
    if (
        not last.is_finished
        or last.released_by
        or last.timeline.zeroed_at is None
        or last.trigger is Trigger.CONTROLLER
    ):
        return False
    if workload is None or canary.deleting or (canary.has_controller and canary.phase is not CanaryPhase.PROGRESSING):
        return False
    if last.checksum not in {"", canary.checksum}:
        return False  # its ConfigMaps or Secrets have changed
    if is_under_way(canary, workload) or is_known_good(workload, revisions):
        return False
    if canary.is_in_rollback_window:
        return True
    starts = (one.started_at for one in revisions if one.revision != canary.revision and one.started_at is not None)
    return last.timeline.next_revision_began_at is not None or any(start > last.started_at for start in starts)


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
        record_name=rollback_plan.next_record_name(canary, records),
        checksum=canary.checksum,
        originals=last.originals if last.needs_route_restore else (),
        severity=last.severity,
    )
