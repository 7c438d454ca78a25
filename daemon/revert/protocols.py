"""The interface through which a revert reads and writes the cluster."""

import datetime
from collections.abc import Iterable, Mapping
from typing import Protocol

from daemon.model.canary import Canary, Revert, Workload
from daemon.model.revision import PodTemplate, RevertState
from daemon.revert.policy.restoration import ConfigWrite
from daemon.revert.stable_log.policy.content import ConfigMap


class RevertClient(Protocol):
    """Reads and writes the objects that a revert to an earlier version changes.

    Each write raises Conflict if the object has changed since it was read.
    """

    async def read(self, canary: Canary) -> RevertState:
        """Reads the canary and its workloads from the API server. Raises NotFound if it or its workload does not
        exist."""
        ...

    async def read_history(self, canary: Canary) -> tuple[tuple[PodTemplate, ...], tuple[PodTemplate, ...]]:
        """The earlier pod templates of the workload that is written, and of the Deployment that serves requests."""
        ...

    async def write_template(self, canary: Canary, state: RevertState, template: PodTemplate, revert: Revert) -> None:
        """Writes the pod template, and by the same write the annotation that identifies it as a revert."""
        ...

    async def skip_analysis(self, canary: Canary, template_hash: str, now: datetime.datetime) -> Canary:
        """Lets the controller promote this pod template without an analysis. Idempotent."""
        ...

    async def restore_analysis(self, canary: Canary) -> Canary:
        """Restores what ``skip_analysis`` changed, unless somebody else has changed it since. Idempotent."""
        ...

    async def scale_target(self, canary: Canary, workload: Workload, replicas: int) -> None:
        """Scales the canary's Deployment. Raises Conflict if it has changed since ``workload`` was read."""
        ...

    async def restore_stable(self, canary: Canary, images: tuple[str, ...]) -> None:
        """Writes the earlier pod template with these images to Flagger's primary. Raises Rejected if there is none."""
        ...

    async def read_config_maps(
        self, canary: Canary, names: Iterable[str], *, is_strict: bool = False
    ) -> dict[str, ConfigMap]:
        """Reads ConfigMaps by name, and leaves out those that cannot be read.

        With ``is_strict``, a temporary error raises ExternalError instead.
        """
        ...

    async def read_copies(self, canary: Canary) -> dict[str, ConfigMap]:
        """Reads the copies of the canary's ConfigMaps, by digest. A copy whose content has another digest is left
        out."""
        ...

    async def find_obstacles(self, canary: Canary, config_maps: Mapping[str, ConfigMap]) -> dict[str, str]:
        """Returns why the caller must not write each ConfigMap, by name."""
        ...

    async def write_config_map(self, canary: Canary, change: ConfigWrite) -> bool | None:
        """Restores a ConfigMap. Returns True without a write if another client has restored that content already."""
        ...

    async def read_pod_starts(self, stable: Workload) -> dict[str, datetime.datetime]: ...

    async def delete_pod(self, canary: Canary, name: str) -> None: ...

    async def list_sharers(self, canary: Canary, config_maps: Mapping[str, ConfigMap]) -> dict[str, list[str]]:
        """Lists the other workloads that have changed together with each ConfigMap, by its name."""
        ...
