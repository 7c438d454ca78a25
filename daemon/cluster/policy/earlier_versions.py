"""Gives a canary what the records know of its earlier versions, so that every text and decision has the same facts."""

import dataclasses
from collections.abc import Iterable, Sequence

import msgspec

from daemon.cluster.policy import bake_failures
from daemon.model.canary import Canary
from daemon.model.configuration import NO_HISTORY
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback


def find_latest(configurations: Iterable[CanaryRevision]) -> CanaryRevision | None:
    """The latest record of the configuration. Its creation decides, because records that were stored under different
    names of a service count their generations separately."""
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


def without_other_services(canary: Canary, own: Sequence[CanaryRevision], others: Sequence[CanaryRevision]) -> Canary:
    """Removes the versions of ``others`` from the log. Two services that have had one name have written one log."""
    templates = {record.stable_template for record in others} - {record.stable_template for record in own}
    images = {record.images for record in others} - {record.images for record in own}
    log = canary.configuration
    stable = tuple(
        entry for entry in log.stable if entry.revision not in templates and entry.version.images not in images
    )
    if stable == log.stable:
        return canary
    return dataclasses.replace(canary, configuration=msgspec.structs.replace(log, stable=stable))
