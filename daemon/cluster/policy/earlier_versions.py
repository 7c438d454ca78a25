"""Gives a canary what the records know of its earlier versions, so that every text and decision has the same facts."""

import dataclasses
from collections.abc import Iterable, Sequence

from daemon.cluster.policy import bake_failures
from daemon.model.canary import Canary
from daemon.model.configuration import NO_HISTORY
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback


def find_latest(configurations: Iterable[CanaryRevision]) -> CanaryRevision | None:
    """Records that were stored under different names of a service count their generations separately."""
    return max(configurations, key=lambda record: (record.created_at, record.generation), default=None)


def add(
    canary: Canary,
    configurations: Sequence[CanaryRevision],
    revisions: Sequence[CanaryRevision],
    rollbacks: Sequence[Rollback],
) -> Canary:
    latest = find_latest(record for record in configurations if record.configuration)
    history = (latest and latest.configuration) or NO_HISTORY
    failed = frozenset(page.revision for page in bake_failures.list_answered(rollbacks, revisions))
    if (history, failed) == (canary.configuration, canary.failed_revisions):
        return canary
    return dataclasses.replace(canary, configuration=history, failed_revisions=failed)
