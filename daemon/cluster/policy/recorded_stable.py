"""Infers from the records what was stable, for the services and the time that the log does not cover. Pure.

- The records know a version only by the name that its controller has given it.
- A record shows two stable versions: the one at the start of its analysis, and its own after its promotion.
- A release is an undo if it returns to the last good version.
- If the records lack a promotion, a release that follows its page counts as the undo. To stop an undo would leave
  users worse off than no Pullback at all.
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
    """A revision that stable has run. It implements ``lineage.LogEntry``."""

    name: str
    is_undo: bool = False
    is_partial: bool = False

    @property
    def version(self) -> Version:
        return Version((), self.name)


def list_revisions(canary: Canary, records: Sequence[CanaryRevision]) -> list[StableRevision]:
    """Lists the revisions that stable has run, the newest first. A revision can appear several times.

    Under a controller, the first one serves, even if no record shows its promotion.
    """
    sightings = [*_list_sightings(record, canary) for record in records]
    oldest_first = sorted(sightings, key=lambda sighting: sighting.at)
    recorded = [sighting.revision for sighting in reversed(oldest_first)]
    if not canary.has_controller:
        return recorded

    serving = canary.revision if canary.has_begun_promotion else canary.promoted_revision
    is_undo = any(record.milestones.is_undo for record in records if record.revision == serving)
    return [StableRevision(serving, is_undo), *recorded]


class _Sighting(NamedTuple):
    """A time at which a record shows that a revision was stable."""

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
    """Returns Flagger's digests of the ConfigMaps and Secrets of stable. Empty if they are unknown.

    Records arrive later than their canary, so they outrank what was inferred for the canary earlier.
    """
    is_waiting = canary.phase is CanaryPhase.WAITING
    inferred = "" if is_waiting else canary.stable_config_digests
    if last := newest(record for record in revisions if record.config_digests):
        recorded = last.config_digests if last.phase is RevisionPhase.PROMOTED else last.stable_config_digests
        return recorded or inferred

    # While the first release waits at its first gate, Flagger's status is still that of the stable version.
    # After a failure, it is already that of the next release.
    if is_waiting and canary.revision == canary.promoted_revision:
        has_failed_before = any(rollback.timeline.zeroed_at for rollback in rollbacks)
        if not has_failed_before:
            return canary.config_digests
    return inferred


# -- whether a release is an undo


def is_undo(
    canary: Canary, revisions: Sequence[CanaryRevision], rollbacks: Collection[Rollback], images: Sequence[str]
) -> bool:
    """Whether the release under analysis returns to the last good version. ``images`` are those of the stable pods."""
    return _was_replaced_last(canary, revisions, rollbacks) or _precedes_bad(canary, revisions, rollbacks, images)


def _was_replaced_last(canary: Canary, revisions: Sequence[CanaryRevision], rollbacks: Collection[Rollback]) -> bool:
    """Whether the revision under analysis is the one that the last promotion has replaced.

    For example, stable has run v1, v2 and v3. That is true for a release of v2, but not for one of v1 or v4.
    """
    if not canary.is_under_analysis or not canary.revision:
        return False

    by_name = {record.revision: record for record in revisions}
    has_stable_template = canary.revision == canary.promoted_revision
    if has_stable_template:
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
    """Whether stable runs a later version than a canary without a controller, and that version has a rollback.

    The records can lack the promotion of that version, so the ``images`` of the stable pods identify it.
    """
    if canary.has_controller or not canary.is_under_analysis:
        return False
    own = find_by_template(revisions, canary.revision)
    stable_images = tuple(images)
    if own is None or own.images == stable_images:
        return False

    rolled_back = {rollback.revision for rollback in rollbacks if rollback.is_in_force}
    bad = (record for record in revisions if record.template_hash in rolled_back)
    return any(record.created_at > own.created_at and record.images == stable_images for record in bad)


def _follows_unrecorded_release(
    canary: Canary,
    revisions: Sequence[CanaryRevision],
    rollbacks: Collection[Rollback],
) -> bool:
    """Whether this release follows the page of an alert about a promotion that no record shows.

    A controller can promote a revision while its record cannot be written. What that promotion has replaced is unknown.
    After an alert about it, this release can be the undo.
    """
    if any(record.milestones.promoted_at for record in revisions):
        return False

    last = max(rollbacks, key=lambda rollback: rollback.started_at, default=None)
    if last is None or last.alert is None or last.is_rehearsal or last.timeline.zeroed_at:
        return False

    # Only a record without a status shows that there was a release. An installation has replaced nothing.
    had_release = any(not record.revision and record.created_at <= last.started_at for record in revisions)
    return had_release and last.revision == canary.promoted_revision


def _restores_configs(canary: Canary, record: CanaryRevision | None, rollbacks: Collection[Rollback]) -> bool:
    """Whether the release undoes one that has changed only ConfigMaps or Secrets.

    Both releases have the same revision, so they share one ``record``. The undo replaces the facts in it.

    For example, the record shows a release from the digests A to B. A canary with A is its undo. Once the record has A
    too, only its milestone shows that.
    """
    if record is None or not canary.config_digests:
        return False

    is_about_this_release = record.config_digests == canary.config_digests
    if is_about_this_release:
        return record.phase is RevisionPhase.ANALYSING and record.milestones.is_undo

    has_changed_only_configs = record.stable_template == canary.revision
    if not has_changed_only_configs or record.milestones.is_undo:
        return False

    is_promoted = record.phase is RevisionPhase.PROMOTED
    if record.stable_config_digests:
        # Either the promotion is not stored yet, or there was none. In both cases, this is the last good version.
        is_open = record.phase is RevisionPhase.ANALYSING
        return (is_promoted or is_open) and record.stable_config_digests == canary.config_digests

    # What the promotion has replaced is unknown. After an alert about it, this release can be the undo.
    if not is_promoted or not record.config_digests:
        return False
    return any(rollback.config_digests == record.config_digests for rollback in rollbacks)
