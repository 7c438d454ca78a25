"""What a revert does if a colleague, a pipeline or a controller writes the workload meanwhile. Pure.

1. If that client has written the images of the chosen version, a failed revert takes no ConfigMap back.
2. If it has written the spec of that version, the revert joins it.
3. If it has only restarted the bad images after the revert has restored a ConfigMap, the revert writes again.
4. Any other pod template can be a fix, so it stays.
"""

import dataclasses

from daemon.model.canary import Workload
from daemon.revert.policy import ChosenVersion


def was_written(earlier: Workload, latest: Workload) -> bool:
    """Whether the workload has another template or revert. A revert that keeps the template writes only its
    annotation."""
    return (latest.template_hash, latest.last_revert) != (earlier.template_hash, earlier.last_revert)


def is_overtaken(choice: ChosenVersion, replaced: Workload, latest: Workload) -> bool:
    """Whether a colleague or a pipeline has written the images of the chosen version since ``replaced`` was read.

    The spec cannot tell, because a pipeline writes that of a Rollout without the defaults that its ReplicaSet has.
    """
    return was_written(replaced, latest) and latest.identity.has_images_of(choice.template.identity)


def repeat_after_conflict(choice: ChosenVersion, replaced: Workload, latest: Workload) -> ChosenVersion | None:
    """What to write over the pod template of another client. None if that can be a fix, which must stay."""
    restores = bool(choice.restoration.writes)
    if latest.identity.has_spec_of(choice.template.identity) and not choice.is_deployed:
        # The pods of that client can have started before the ConfigMaps were restored.
        return dataclasses.replace(choice, restarts=choice.restarts | restores)
    # A controller such as Reloader answers a restored ConfigMap with a new template of the bad images.
    return choice if restores and latest.has_images_of(replaced) else None
