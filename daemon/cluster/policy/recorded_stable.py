"""Infers from the records what was stable, for the services and the time that the log does not cover. Pure.

The records know a version only by the name that its controller has given it. If they lack a promotion, a release that
follows its page counts as the undo: to stop an undo would leave users worse off than no Pullback at all.
"""

import datetime
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from daemon.cluster.policy.revisions import find_by_template
from daemon.model import lineage
from daemon.model.canary import Canary, CanaryPhase
from daemon.model.revision import CanaryRevision, RevisionPhase, newest
from daemon.model.rollback import Rollback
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
    sightings = [*_list_sightings(record, canary) for record in records]
    earlier = [revision for _, revision in sorted(sightings, key=lambda sighting: sighting.at)][::-1]
    if not canary.has_controller:
        return earlier
    name = canary.revision if canary.has_begun_promotion else canary.promoted_revision
    is_undo = any(record.milestones.is_undo for record in records if record.revision == name)
    return [StableRevision(name, is_undo), *earlier]


class _Sighting(NamedTuple):
    at: datetime.datetime
    revision: StableRevision


def _list_sightings(record: CanaryRevision, canary: Canary) -> Iterator[_Sighting]:
    # This also shows versions that have no record. Without a controller, stable has other templates than the canary.
    if record.stable_template and canary.has_controller:
        yield _Sighting(record.began_at, StableRevision(record.stable_template))
    if record.promoted_at:
        yield _Sighting(record.promoted_at, StableRevision(record.revision, record.milestones.is_undo))
    elif record.milestones.promoted_at:  # in an earlier analysis
        yield _Sighting(record.milestones.promoted_at, StableRevision(record.revision))


def find_configs(canary: Canary, revisions: Sequence[CanaryRevision], rollbacks: Collection[Rollback]) -> str:
    """Flagger's digests of stable. Records arrive later than their canary, so they outrank an earlier inference."""
    is_waiting = canary.phase is CanaryPhase.WAITING
    earlier = "" if is_waiting else canary.stable_config_digests
    if last := newest(one for one in revisions if one.config_digests):
        return (last.config_digests if last.phase is RevisionPhase.PROMOTED else last.stable_config_digests) or earlier
    # While the first release waits at its first gate, Flagger's status is still that of the stable version.
    # After a failure, it is already that of the next release.
    is_first = canary.revision == canary.promoted_revision and not any(one.timeline.zeroed_at for one in rollbacks)
    return canary.config_digests if is_waiting and is_first else earlier


# -- whether a release is an undo


def is_undo(
    canary: Canary, revisions: Sequence[CanaryRevision], rollbacks: Collection[Rollback], images: Sequence[str]
) -> bool:
    """``images`` are those of the stable pods."""
    return _was_replaced_last(canary, revisions, rollbacks) or _precedes_bad(canary, revisions, rollbacks, images)


def _was_replaced_last(canary: Canary, revisions: Sequence[CanaryRevision], rollbacks: Collection[Rollback]) -> bool:
    if not canary.is_under_analysis or not canary.revision:
        return False
    by_name = {record.revision: record for record in revisions}
    if canary.revision == canary.promoted_revision:
        return _restores_configs(canary, by_name.get(canary.revision), rollbacks)
    if _is_known_as_new(canary.revision, revisions):
        return False  # the usual case, and each change of a canary would trace all its releases
    traced = lineage.trace(list_revisions(canary, revisions))
    if not traced.way_back:
        return _follows_unrecorded_release(canary, revisions, rollbacks)
    serving, last_good, *_ = traced.stack
    # Without a controller, a revert changes stable at once. Flagger begins a release for it.
    is_serving = canary.has_controller or by_name[serving.name].phase is RevisionPhase.PROMOTED
    return is_serving and last_good.name == canary.revision


def _is_known_as_new(revision: str, records: Sequence[CanaryRevision]) -> bool:
    """Whether the records show promotions, and none of them shows that stable has run this revision."""
    promoted = {record.revision for record in records if record.last_promoted_at}
    replaced = {record.stable_template for record in records}
    return revision not in promoted | replaced and any(record.milestones.promoted_at for record in records)


def _precedes_bad(
    canary: Canary, revisions: Sequence[CanaryRevision], rollbacks: Collection[Rollback], images: Sequence[str]
) -> bool:
    """Whether stable runs a later version that has a rollback. The records can lack the promotion of that version."""
    own = find_by_template(revisions, canary.revision)
    if canary.has_controller or not canary.is_under_analysis or own is None or own.images == tuple(images):
        return False
    bad = {one.revision for one in rollbacks if one.is_in_force}
    later = (one for one in revisions if one.template_hash in bad and one.created_at > own.created_at)
    return any(one.images == tuple(images) for one in later)


def _follows_unrecorded_release(
    canary: Canary,
    revisions: Sequence[CanaryRevision],
    rollbacks: Collection[Rollback],
) -> bool:
    """A controller can promote a revision while its record cannot be written."""
    if any(record.milestones.promoted_at for record in revisions):
        return False
    # What the promotion has replaced is unknown. After an alert about it, this release can be the undo.
    last = max(rollbacks, key=lambda one: one.started_at, default=None)
    if last is None or last.alert is None or last.is_rehearsal or last.timeline.zeroed_at:
        return False
    # Only a record without a status shows that there was a release. An installation has replaced nothing.
    had_release = any(not one.revision and one.created_at <= last.started_at for one in revisions)
    return had_release and last.revision == canary.promoted_revision


def _restores_configs(canary: Canary, record: CanaryRevision | None, rollbacks: Collection[Rollback]) -> bool:
    """A release of only ConfigMaps or Secrets and its undo have one record. The undo replaces the facts in it."""
    if record is None or not canary.config_digests:
        return False
    if record.config_digests == canary.config_digests:
        return record.phase is RevisionPhase.ANALYSING and record.milestones.is_undo
    if record.stable_template != canary.revision or record.milestones.is_undo:
        return False
    is_promoted = record.phase is RevisionPhase.PROMOTED
    if record.stable_config_digests:
        # Either the promotion is not stored yet, or there was none. In both cases, this is the last good version.
        is_open = record.phase is RevisionPhase.ANALYSING
        return (is_promoted or is_open) and record.stable_config_digests == canary.config_digests
    # What the promotion has replaced is unknown. After an alert about it, this release can be the undo.
    return is_promoted and any(one.config_digests == record.config_digests != "" for one in rollbacks)
