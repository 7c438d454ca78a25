"""Follows the content that a stopped or undone release has left, until no stable pod can have it."""

import datetime
from collections.abc import Sequence

from msgspec.structs import replace

from daemon.model.canary import CanaryPhase
from daemon.model.configuration import ConfigChange, ConfigHistory, Leftover, RecordedVersion
from daemon.model.version import ABSENT
from daemon.revert.stable_log.policy.observation import Observation

ACCEPTED_AFTER = datetime.timedelta(days=1)
"""How long a leftover lasts. A team that has undone the rest of the release, and keeps the content this long, wants
it."""
_MAX_PODS = 100


def add(history: ConfigHistory, changes: Sequence[ConfigChange], now: datetime.datetime) -> ConfigHistory:
    known = {(change.name, change.after) for change in history.left_changes}
    new = [change for change in changes if (change.name, change.after) not in known]
    if not new:
        return history
    # Pods can still have the content of an earlier stopped release, so its time counts.
    by_name = {change.name: change for change in history.left_changes}
    for change in new:
        by_name[change.name] = replace(change, written_at=by_name.get(change.name, change).written_at)
    return replace(history, leftover=Leftover(tuple(by_name.values()), now))


def after_promotion(leftover: Leftover | None, promoted: RecordedVersion, observed: Observation) -> Leftover | None:
    """Returns what remains of a leftover after a promotion.

    A promotion replaces all stable pods. Only content that does not belong to the new version is still left.
    """

    def stays(change: ConfigChange) -> bool:
        live = observed.config_maps.get(change.name)
        is_foreign = promoted.version.config_maps.get(change.name, change.after) != change.after
        # Its pods can have started before the content was replaced.
        return is_foreign and (change.is_shared or live is None or live.digest == change.after)

    if leftover is None:
        return None
    changes = tuple(filter(stays, leftover.changes))
    return replace(leftover, changes=changes, pods=()) if changes else None


def is_accepted(leftover: Leftover, observed: Observation) -> bool:
    return observed.now - leftover.since > ACCEPTED_AFTER and observed.canary.phase is not CanaryPhase.FAILED


def follow(leftover: Leftover, observed: Observation) -> Leftover | None:
    if any(change.name not in observed.config_maps for change in leftover.changes):
        return leftover  # a failed read ends nothing (invariant 8)
    replaced_at = _find_replacement(leftover, observed)
    # Flagger's primary has the content in its own copy until the next promotion.
    if observed.pod_starts is None or not leftover.is_shared:
        return replace(leftover, replaced_at=replaced_at)
    if all(change.after == ABSENT for change in leftover.changes):
        return leftover if replaced_at is None else None  # a pod waits for a deleted ConfigMap, and then starts

    written_at = min(change.written_at for change in leftover.changes)
    pods = sorted(
        name
        for name, started_at in observed.pod_starts.items()
        if written_at <= started_at and (replaced_at is None or started_at < replaced_at)
    )
    if replaced_at is not None and not pods:
        return None
    # Only a record before format 13 has a harm. It lasts as long as such pods.
    harm = leftover.harm if pods else ""
    return replace(leftover, replaced_at=replaced_at, pods=tuple(pods[:_MAX_PODS]), harm=harm)


def _find_replacement(leftover: Leftover, observed: Observation) -> datetime.datetime | None:
    if any(_is_present(change, observed) for change in leftover.changes):
        return None
    writes = filter(None, (observed.config_maps[change.name].find_write(change.keys) for change in leftover.changes))
    # A revert gives its keys to the deployment tool, whose time is still that of the release.
    released_at = max(change.written_at for change in leftover.changes)
    return leftover.replaced_at or max((write.at for write in writes if write.at > released_at), default=observed.now)


def _is_present(change: ConfigChange, observed: Observation) -> bool:
    """Whether the ConfigMap still has the values of the change. Its other keys can have changed since."""
    live = observed.config_maps[change.name]
    released = observed.copies.get(change.after)
    if released is None or not change.keys:
        return live.digest == change.after
    return set(change.keys).isdisjoint(live.list_changed_keys(released))
