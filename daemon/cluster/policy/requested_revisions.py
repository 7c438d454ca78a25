"""Finds the revision of a person's ``Rollback`` that names none. Pure.

- The first write of its status stores the revision. If that write is late, the record must not stop the fix.
- A record that arrives during a release is for that release. This needs no clock.
- Any other record is not for a version that was deployed after its creation.
- The clock of one API server can be wrong. So in doubt, a record stays without a revision, and stops the present one.
"""

import dataclasses
from collections.abc import Iterable

from daemon.model.canary import Canary, Workload
from daemon.model.revision import CanaryRevision, newest
from daemon.model.rollback import Rollback


def add_at_arrival(record: Rollback, known: Rollback | None, canary: Canary | None) -> Rollback:
    """Gives a new record the revision that is being released. ``known`` is the record's earlier version."""
    if not _lacks_revision(record):
        return record
    if known is not None and known.uid == record.uid:
        return dataclasses.replace(record, revision=known.revision)
    return dataclasses.replace(record, revision=canary.revision) if canary and canary.is_releasing else record


def add_by_creation(
    record: Rollback, canary: Canary, workload: Workload | None, revisions: Iterable[CanaryRevision]
) -> Rollback:
    """Gives the record the revision of the last release before its creation, if another one was deployed since.

    The start of a release can be the time at which a late watch has shown it, so the deployment must be later too.
    Nobody rolls a version back after its bake, so that order would rather show a wrong clock.
    """
    created_at = record.created_at
    times = canary.analysis_started_at, workload and workload.template_changed_at
    if not _lacks_revision(record) or not all(time and time > created_at for time in times):
        return record
    earlier = newest(one for one in revisions if one.attempt and one.began_at <= created_at)
    if earlier is None or (earlier.milestones.bake_ends_at or created_at) < created_at:
        return record
    return dataclasses.replace(record, revision=earlier.revision)


def _lacks_revision(record: Rollback) -> bool:
    return record.is_undated and not (record.revision or record.is_finished)
