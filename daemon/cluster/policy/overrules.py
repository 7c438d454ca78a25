"""Decides whether a person has overruled the detection for the version of a canary. Pure.

All facts are in the records, so every replica, a new leader and each command agree.
"""

import dataclasses
import datetime
from collections.abc import Iterable, Sequence

from daemon.cluster.policy.revisions import find_current
from daemon.model.canary import Canary, Workload
from daemon.model.overrule import JudgedVersion, Overrule
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback, Trigger


def identify(canary: Canary, workload: Workload | None) -> JudgedVersion | None:
    """The version that the detection judges. The recorded version comes first, because the workload can have the next
    one before its controller notices."""
    if (recorded := canary.configuration.find(canary.release)) is not None:
        return JudgedVersion(recorded.version, recorded.content_hash, canary.config_digests)
    if workload is None:
        return None
    return JudgedVersion(workload.identity, workload.content_hash, canary.config_digests)


def list_findings(
    canary: Canary, workload: Workload | None, rollbacks: Iterable[Rollback], revisions: Sequence[CanaryRevision]
) -> list[Rollback]:
    """The detection's rollbacks of the canary's version, since stable has last changed."""
    version = identify(canary, workload)
    promoted_at = _find_earlier_promotion(canary, revisions)
    real = (rollback for rollback in rollbacks if not rollback.is_rehearsal)
    recent = (rollback for rollback in real if promoted_at is None or rollback.started_at > promoted_at)
    return [
        rollback
        for rollback in recent
        if rollback.trigger is Trigger.DETECTION and _is_about(rollback, canary, version)
    ]


def mark(
    canary: Canary, workload: Workload | None, rollbacks: Iterable[Rollback], revisions: Sequence[CanaryRevision]
) -> Canary:
    """The canary with the current value of ``overrule``."""
    released = [rollback for rollback in rollbacks if rollback.released_by]
    overrule = None
    if released and (findings := list_findings(canary, workload, released, revisions)):
        record = find_current(revisions, canary)
        last = findings[-1]
        ends_at = record.milestones.bake_ends_at if record is not None and record.promoted_at else None
        overrule = Overrule(last.released_by, last.released_reason, ends_at)
    return canary if overrule == canary.overrule else dataclasses.replace(canary, overrule=overrule)


def _is_about(rollback: Rollback, canary: Canary, version: JudgedVersion | None) -> bool:
    if rollback.judged is not None and version is not None:
        return rollback.judged.is_same(version)
    return rollback.revision == canary.revision and rollback.config_digests in {"", canary.config_digests}


def _find_earlier_promotion(canary: Canary, revisions: Sequence[CanaryRevision]) -> datetime.datetime | None:
    """The time of the last promotion before the present release."""
    current = find_current(revisions, canary)
    others = (record for record in revisions if record is not current or record.promoted_at is None)
    return max(filter(None, (record.last_promoted_at for record in others)), default=None)
