"""Recognises a release that undoes the last promotion (invariant 15).

The log or the records can show it, and either is enough. The leader writes the log only after a release has begun, and
an alert that still fires would stop the undo in that time. A rollback of this very release outranks both.
"""

import dataclasses
from collections.abc import Collection, Sequence

from daemon.cluster.policy import recorded_stable
from daemon.cluster.policy.revisions import has_earlier_content
from daemon.model.canary import Canary
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback

TIMELINE_KEY = "way back"
"""The key of the timeline entry that tells people that a release undoes the last promotion."""


def mark(
    canary: Canary, revisions: Sequence[CanaryRevision], rollbacks: Collection[Rollback], images: Sequence[str] = ()
) -> Canary:
    """The canary with the current value of ``is_way_back``, and with what the records know of the stable version.

    ``images`` are those of the stable pods.
    """
    is_observed = bool(canary.stable_config_digests) and not canary.is_stable_config_inferred
    stable = canary.stable_config_digests if is_observed else recorded_stable.find_configs(canary, revisions, rollbacks)
    in_force = [record for record in rollbacks if record.is_in_force]
    is_earlier = has_earlier_content(canary) or recorded_stable.is_undo(canary, revisions, rollbacks, images)
    is_way_back = is_earlier and not any(_is_about(one, canary) for one in in_force)
    if (is_way_back, stable) == (canary.is_way_back, canary.stable_config_digests):
        return canary
    is_inferred = bool(stable) and not is_observed
    return dataclasses.replace(
        canary, is_way_back=is_way_back, stable_config_digests=stable, is_stable_config_inferred=is_inferred
    )


def _is_about(record: Rollback, canary: Canary) -> bool:
    """Whether the rollback is about the canary's present release.

    A record gets its checksum with its first status. An earlier one without it can be about other ConfigMaps.
    """
    if record.revision != canary.revision or record.checksum not in {"", canary.checksum}:
        return False
    if record.checksum or record.timeline.zeroed_at or not canary.config_digests:
        return True
    return record.started_at >= (canary.analysis_started_at or record.started_at)
