"""Recognises a release that undoes the last promotion (invariant 15)."""

import dataclasses
from collections.abc import Collection, Sequence

from daemon.core.cluster.policy import recorded_stable
from daemon.core.cluster.policy.revisions import find_by_template, has_earlier_content
from daemon.model import lineage
from daemon.model.canary import Canary, CanaryPhase
from daemon.model.revision import CanaryRevision, RevisionPhase, newest
from daemon.model.rollback import Rollback

TIMELINE_KEY = "way back"
"""Of the entry that tells people about such a release."""


def mark(
    canary: Canary, revisions: Sequence[CanaryRevision], rollbacks: Collection[Rollback], images: Sequence[str] = ()
) -> Canary:
    """The canary with the current value of ``is_way_back``, and with what the records know of the stable version.

    ``images`` are those of the stable pods.
    """
    is_observed = bool(canary.stable_config_digests) and not canary.is_stable_config_inferred
    stable = canary.stable_config_digests if is_observed else _infer_stable_configs(canary, revisions, rollbacks)
    in_force = [one for one in rollbacks if not (one.is_rehearsal or one.released_by)]
    is_earlier = _was_replaced_last(canary, revisions, rollbacks) or _precedes_bad(canary, revisions, in_force, images)
    is_earlier |= has_earlier_content(canary)
    is_way_back = is_earlier and not any(_is_about(one, canary) for one in in_force)
    if (is_way_back, stable) == (canary.is_way_back, canary.stable_config_digests):
        return canary
    is_inferred = bool(stable) and not is_observed
    return dataclasses.replace(
        canary, is_way_back=is_way_back, stable_config_digests=stable, is_stable_config_inferred=is_inferred
    )


def _is_about(record: Rollback, canary: Canary) -> bool:
    """A record gets its checksum with its first status. An earlier one without it can be about other ConfigMaps."""
    if record.revision != canary.revision or record.checksum not in {"", canary.checksum}:
        return False
    if record.checksum or record.timeline.zeroed_at or not canary.config_digests:
        return True
    return record.started_at >= (canary.analysis_started_at or record.started_at)


def _infer_stable_configs(canary: Canary, revisions: Sequence[CanaryRevision], rollbacks: Collection[Rollback]) -> str:
    """Records arrive later than their canary, so they outrank an earlier inference."""
    is_waiting = canary.phase is CanaryPhase.WAITING
    earlier = "" if is_waiting else canary.stable_config_digests
    if last := newest(one for one in revisions if one.config_digests):
        return (last.config_digests if last.phase is RevisionPhase.PROMOTED else last.stable_config_digests) or earlier
    # While the first release waits at its first gate, Flagger's status is still that of the stable version.
    # After a failure, it is already that of the next release.
    is_first = canary.revision == canary.promoted_revision and not any(one.timeline.zeroed_at for one in rollbacks)
    return canary.config_digests if is_waiting and is_first else earlier


def _was_replaced_last(canary: Canary, revisions: Sequence[CanaryRevision], rollbacks: Collection[Rollback]) -> bool:
    if not canary.is_under_analysis or not canary.revision:
        return False
    by_name = {record.revision: record for record in revisions}
    if canary.revision == canary.promoted_revision:
        return _restores_configs(canary, by_name.get(canary.revision), rollbacks)
    traced = lineage.trace(recorded_stable.list_revisions(canary, revisions))
    if not traced.way_back:
        return _follows_unrecorded_release(canary, revisions, rollbacks)
    serving, last_good, *_ = traced.stack
    # Without a controller, a revert changes stable at once. Flagger begins a release for it.
    is_serving = canary.has_controller or by_name[serving.name].phase is RevisionPhase.PROMOTED
    return is_serving and last_good.name == canary.revision


def _precedes_bad(
    canary: Canary, revisions: Sequence[CanaryRevision], rollbacks: Collection[Rollback], images: Sequence[str]
) -> bool:
    """Whether stable runs a later version that has a rollback. The records can lack the promotion of that version."""
    own = find_by_template(revisions, canary.revision)
    if canary.has_controller or not canary.is_under_analysis or own is None or own.images == tuple(images):
        return False
    bad = {one.revision for one in rollbacks}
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
