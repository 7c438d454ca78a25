"""Lists what was stable as far as the records show it, for the time that the log does not cover. Pure.

The records know a version only by the name that its controller has given it.
"""

import datetime
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from daemon.model.canary import PRIMARY_CHANGING, Canary
from daemon.model.revision import CanaryRevision
from daemon.model.version import Version


class StableRevision(NamedTuple):
    """Implements ``lineage.LogEntry``."""

    name: str
    is_undo: bool = False
    is_partial: bool = False

    @property
    def version(self) -> Version:
        return Version((), self.name)


def list_revisions(canary: Canary, records: Sequence[CanaryRevision]) -> list[StableRevision]:
    """The newest first. Under a controller, the first one serves, even if no record shows its promotion."""
    sightings = [sighting for record in records for sighting in _list_sightings(record, canary)]
    earlier = [revision for _, revision in sorted(sightings, key=lambda sighting: sighting.at)][::-1]
    if not canary.has_controller:
        return earlier
    is_promoting = canary.phase in PRIMARY_CHANGING or canary.promotion_failed
    name = canary.revision if is_promoting else canary.promoted_revision
    is_undo = any(record.milestones.is_undo for record in records if record.revision == name)
    return [StableRevision(name, is_undo), *earlier]


class _Sighting(NamedTuple):
    at: datetime.datetime
    revision: StableRevision


def _list_sightings(record: CanaryRevision, canary: Canary) -> Iterator[_Sighting]:
    # This also shows versions that have no record. Without a controller, stable has other templates than the canary.
    if record.stable_template and canary.has_controller:
        yield _Sighting(record.started_at or record.created_at, StableRevision(record.stable_template))
    if record.promoted_at:
        yield _Sighting(record.promoted_at, StableRevision(record.revision, record.milestones.is_undo))
    elif record.milestones.promoted_at:  # in an earlier analysis
        yield _Sighting(record.milestones.promoted_at, StableRevision(record.revision))
