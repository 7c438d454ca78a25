"""Finds a version that stable has got without an analysis, so that it gets a record and a bake (invariant 25). Pure.

A pipeline or a revert can write the stable Deployment, and Argo Rollouts can switch in one pass. Only the log shows
that. Its newest entry is such a *deployment* if all of these hold:

1. It is new. A first version and a restart are not, and neither is a version whose bake would be over.
2. No record shows its release.
3. No release runs. The recorder also checks that no canary waits at 0% or is held there by a rollback, because the
   new record gives the canary another revision.
"""

import datetime
from collections.abc import Iterable
from typing import NamedTuple

from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.configuration import RecordedVersion
from daemon.model.revision import CanaryRevision, RevisionPhase

_BETWEEN_RELEASES = frozenset({CanaryPhase.SUCCEEDED, CanaryPhase.AT_ZERO})


class Deployment(NamedTuple):
    entry: RecordedVersion
    replaced: RecordedVersion
    workload: Workload
    """The workload with the template that the deployment's record gets. The log has the template of a Rollout's
    ReplicaSet."""


def find(
    canary: Canary, workload: Workload | None, records: Iterable[CanaryRevision], since: datetime.datetime
) -> Deployment | None:
    """Finds the deployment that still needs a record, if there is one. ``workload`` has the template of stable. A bake
    that has begun before ``since`` is over."""
    if workload is None or canary.phase not in _BETWEEN_RELEASES:
        return None
    # The log can be a moment behind the cluster.
    present = canary.release if canary.has_controller else workload.template_hash
    match canary.configuration.stable:
        case [entry, replaced, *_] if entry.release == present and not entry.is_repeated:
            is_recorded = any(_shows_release(record, entry, replaced) for record in records)
            is_due = entry.recorded_at > since and not is_recorded
            return Deployment(entry, replaced, workload) if is_due else None
    return None


def _shows_release(record: CanaryRevision, entry: RecordedVersion, replaced: RecordedVersion) -> bool:
    if not record.identity.has_images_of(entry.version):
        return False
    # The log can have begun during that release. But if only a setting is new, the promotion can be the replaced one.
    has_new_images = not entry.version.has_images_of(replaced.version)
    active_at = (record.promoted_at if has_new_images else None) or record.started_at
    return record.phase is RevisionPhase.ANALYSING or (active_at is not None and active_at > replaced.recorded_at)
