"""The inputs of the decision about a revert."""

import dataclasses
import datetime
from collections.abc import Mapping

from daemon.model.canary import Canary, Workload
from daemon.model.configuration import ConfigHistory, RecordedVersion
from daemon.model.revision import CanaryRevision, PodTemplate, RevertState
from daemon.model.rollback import Rollback
from daemon.revert.stable_log.policy.content import ConfigMap


@dataclasses.dataclass(frozen=True, slots=True)
class ConfigFacts:
    """What is known of the ConfigMaps. Only a protected service has a history and copies."""

    history: ConfigHistory = dataclasses.field(default_factory=ConfigHistory)
    deployed: RecordedVersion | None = None
    """The version of the workload that a revert writes."""
    config_maps: Mapping[str, ConfigMap] = frozendict()
    """The live ConfigMaps, by name."""
    copies: Mapping[str, ConfigMap] = frozendict()
    """The copies of earlier content, by digest."""
    obstacles: Mapping[str, str] = frozendict()
    """Why the caller must not write a ConfigMap, by its name."""
    pod_starts: Mapping[str, datetime.datetime] = frozendict()
    """When each stable pod has last started a container. Empty if that is unknown."""


@dataclasses.dataclass(frozen=True, slots=True)
class RevertFacts:
    """What the cluster stores about the releases of one canary."""

    state: RevertState
    history: tuple[PodTemplate, ...]
    """The pod templates of the workload that a revert writes, the oldest first."""
    served: tuple[PodTemplate, ...]
    """The pod templates of the stable Deployment, which were all stable once. A Rollout has no such Deployment."""
    revisions: tuple[CanaryRevision, ...]
    rollbacks: tuple[Rollback, ...] = ()
    is_way_back: bool = False
    """The value of ``Canary.is_way_back``, which a live read does not set."""
    weight: float | None = None
    """The canary's weight. It counts only without a controller, where a revert writes the stable Deployment."""
    canary_workload: Workload | None = None
    """The canary's own workload. It counts only without a controller, where a revert writes the stable Deployment."""
    configuration: ConfigFacts = dataclasses.field(default_factory=ConfigFacts, kw_only=True)

    @property
    def canary(self) -> Canary:
        return self.state.canary

    @property
    def stable_workload(self) -> Workload:
        """The ReplicaSet or the Deployment of the stable pods."""
        return self.canary.own_stable_workload or self.state.stable or self.state.workload

    @property
    def rollbacks_in_force(self) -> list[Rollback]:
        return [record for record in self.rollbacks if record.is_in_force]

    @property
    def is_rolled_back(self) -> bool:
        return any(record.is_active and record.revision == self.canary.revision for record in self.rollbacks_in_force)
