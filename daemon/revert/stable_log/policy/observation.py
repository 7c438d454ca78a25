"""What the cluster shows about the versions of a canary, in the same terms for every controller."""

import dataclasses
import datetime
from collections.abc import Mapping, Sequence

from daemon.cluster.policy.discovery import is_new_version
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase, Workload, read_annotations_hash
from daemon.model.revision import PodTemplate
from daemon.revert.stable_log.policy.content import ConfigMap
from daemon.traffic.controllers.kinds import controller_of

_PROMOTED = frozenset({CanaryPhase.INITIALIZED, CanaryPhase.SUCCEEDED, *PRIMARY_CHANGING})
_ANALYSED = frozenset({CanaryPhase.PROGRESSING, CanaryPhase.WAITING_PROMOTION})


@dataclasses.dataclass(frozen=True, slots=True)
class Observation:
    now: datetime.datetime
    canary: Canary
    workload: Workload
    """The workload of the canary's pods."""
    stable: Workload | None
    is_rolled_back: bool = False
    config_maps: Mapping[str, ConfigMap] = frozendict()
    """The live ConfigMaps, by name. Those that could not be read are missing."""
    copies: Mapping[str, ConfigMap] = frozendict()
    """The copies of earlier content, by digest."""
    pod_starts: Mapping[str, datetime.datetime] | None = None
    """When each stable pod has last started a container. None if the pods were not read."""

    @property
    def is_running(self) -> bool:
        return self.canary.phase in _ANALYSED and not self.is_rolled_back

    @property
    def has_candidate(self) -> bool:
        if not self.canary.has_controller:
            return bool(self.canary.revision) and self.workload is not self.stable  # it can wait at 0% for hours
        # After a failure, Flagger's status follows each change of the workload, so it no longer names the release.
        is_aborted = self.canary.phase is CanaryPhase.FAILED and not controller_of(self.canary).traits.polls_gates
        return self.canary.phase in _ANALYSED or is_aborted

    @property
    def stable_release(self) -> str:
        """The release that stable runs, as in ``RecordedVersion.release``. Empty during a release of a controller."""
        if not self.canary.has_controller:
            return self.stable.template_hash if self.stable is not None else ""
        return self.canary.release if self.canary.phase in _PROMOTED else ""

    @property
    def settled(self) -> Workload | None:
        """The workload with the template of ``stable_release``. None if it has the next one already."""
        if not self.canary.has_controller:
            return self.stable
        if self.stable is None or not controller_of(self.canary).traits.copies_to_stable:
            return self.workload
        # Other clients can change the spec of Flagger's primary. So another spec counts only in a later commit.
        workload = self.workload
        primary = self.stable
        checksums = {read_annotations_hash(side.content_hash) for side in (workload, primary)}
        return workload if len(checksums) == 1 and not is_new_version(workload, primary) else None

    def is_shared(self, name: str) -> bool:
        """Whether stable reads this very ConfigMap. Flagger gives the stable pods their own copy of each that it
        tracks."""
        return f"configmap/{name}" not in self.canary.tracked_configs


def as_replica_set_has_it(workload: Workload, canary: Canary, templates: Sequence[PodTemplate]) -> Workload:
    """Returns the workload with the pod template as the ReplicaSet of the canary's revision has it.

    A Rollout can spell one template with or without the defaults of the API. Its ReplicaSet always has them.
    """
    template = next((template for template in templates if template.revision == canary.revision != ""), None)
    if template is None:
        return workload
    return dataclasses.replace(
        workload,
        images=template.images,
        init_images=(),
        template_hash=template.template_hash,
        content_hash=template.content_hash,
        config_sources=template.config_sources,
    )
