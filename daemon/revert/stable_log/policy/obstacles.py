"""What keeps a revert from restoring a ConfigMap. The command decides by these rules, and so does the advice.

Other workloads may share the ConfigMap if the same release has changed them, because they ran with the earlier content
until then. The leader sees fewer kinds of workloads than a person, so it only finds a part of the obstacles.
"""

import datetime
from collections.abc import Iterable, Mapping, Sequence

from daemon.model.canary import Workload
from daemon.model.configuration import ConfigChange, ConfigHistory, join_names
from daemon.model.version import ABSENT
from daemon.revert.stable_log.policy.attribution import SAME_TOOL
from daemon.revert.stable_log.policy.content import ConfigMap


def was_released_with(workload: Workload, written_at: datetime.datetime) -> bool:
    """Whether a workload has changed together with a ConfigMap, or a revert has changed it since.

    A new workload does not count, because it has never had the earlier content.
    """
    if workload.last_revert is not None and workload.last_revert.at >= written_at:
        return True
    changed_at = workload.template_changed_at
    return workload.generation > 1 and changed_at is not None and abs(changed_at - written_at) <= SAME_TOOL


def describe_users(names: Iterable[str]) -> str:
    return f"it is also used by {join_names(sorted(names))}"


def find(history: ConfigHistory, config_maps: Mapping[str, ConfigMap], others: Sequence[Workload]) -> dict[str, str]:
    """Finds what keeps a revert from restoring each ConfigMap that has the content of a release, by name.

    ``others`` are the workloads of other services.
    """
    found = {}
    for change in reversed(list(history.list_changes())):  # the newest change decides
        live = config_maps.get(change.name)
        if live is not None and live.digest == change.after:
            found[change.name] = _explain(change, history, others)
    return {name: why for name, why in found.items() if why}


def _explain(change: ConfigChange, history: ConfigHistory, others: Sequence[Workload]) -> str:
    if change.before not in history.copies:
        return "Pullback has no copy of the earlier data"
    is_renamed = all(entry.version.config_maps.get(change.name) != change.before for entry in history.stable)
    if change.after == ABSENT or is_renamed:
        return ""  # a revert creates it, or returns to another name
    users = (workload for workload in others if change.name in workload.config_sources.config_maps)
    independent = {workload.name for workload in users if not was_released_with(workload, change.written_at)}
    return describe_users(independent) if independent else ""
