"""Decides which changes of a ConfigMap have come with a release, and which between two releases.

A revert must not undo a feature flag or a certificate. The API server stores which client has last written a key, and
when. So a key belongs to the release if it was written together with the pod template.
"""

import datetime

from daemon.model.canary import Workload
from daemon.model.configuration import ConfigHistory
from daemon.revert.stable_log.policy.content import ConfigMap, Write
from daemon.revert.stable_log.policy.observation import Observation

SAME_TOOL = datetime.timedelta(minutes=2)
"""How far apart one tool can write the ConfigMaps and the workloads of a release. It can wait between them, for example
for a migration."""
_OTHER_TOOL = datetime.timedelta(seconds=3)
"""How far apart different tools can write a ConfigMap and a workload of one release. A controller that restarts pods
for a new ConfigMap, or the next command of a script, follows within this time."""


def find_before(
    name: str, workload: Workload, history: ConfigHistory, observed: Observation, stable_digest: str
) -> ConfigMap | None:
    """What the ConfigMap had just before the release. None if that is the recorded content of stable."""
    live = observed.config_maps[name]
    kept = observed.copies.get(stable_digest)
    is_tracked = not observed.is_shared(name)
    has_same_template = history.serving is not None and workload.has_checksums_of(history.serving)
    if (is_tracked and has_same_template) or _is_of_other_release(name, live.digest, workload, history):
        return None
    # Flagger begins its analysis anew with each commit, also with one that changes only the ConfigMap.
    window = datetime.timedelta.max if is_tracked else SAME_TOOL
    if kept is None:
        return None if _is_with_template(live.find_write(()), workload, window) else live
    changed = live.list_changed_keys(kept)
    # A patch that only removes a key leaves no time. The leader has noted each removal that is older than a minute.
    removed = set(changed).difference(*live.content.values())
    released = removed | {key for key in changed if _is_with_template(_find_first_write(live, key), workload, window)}
    return None if len(released) == len(changed) else live.take_keys(released, kept)


def _find_first_write(live: ConfigMap, key: str) -> Write | None:
    """Finds the earliest write that owns a key. An apply of an equal value shares it with the client that changed
    it."""
    owners = (write for write in live.writes if key in write.keys)
    return min(owners, key=lambda write: write.at, default=live.find_write(()))


def _is_of_other_release(name: str, digest: str, workload: Workload, history: ConfigHistory) -> bool:
    """Whether this content of a ConfigMap has come with another release.

    A stopped release leaves its content to the next one, and an undo brings earlier content back.
    """
    unpromoted = (*history.left_changes, *(history.candidate.changes if history.candidate is not None else ()))
    is_left = any((change.name, change.after) == (name, digest) for change in unpromoted)
    same_spec = (recorded.version for recorded in history.stable if recorded.version.has_spec_of(workload.identity))
    return is_left or any(version.config_maps.get(name) == digest for version in same_spec)


def _is_with_template(write: Write | None, workload: Workload, window: datetime.timedelta) -> bool:
    deployed_at = workload.template_changed_at
    if write is None or deployed_at is None:
        return True
    is_same_tool = _name_tool(write.manager) in map(_name_tool, workload.template_managers)
    return abs(deployed_at - write.at) <= (window if is_same_tool else _OTHER_TOOL)


def _name_tool(manager: str) -> str:
    """The tool behind a field manager. kubectl has one manager for each of its commands."""
    return "kubectl" if manager.startswith("kubectl") else manager
