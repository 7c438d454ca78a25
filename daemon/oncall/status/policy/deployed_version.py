"""The version that the workload of a canary has now, and the name by which a person confirms it. Pure.

A controller names a deployment only when it has noticed it: Flagger at its next interval, and a stopped controller
never. So its revision stands for the deployed version only if a record ties the two together, and the controller has
written its status since the deployment. Otherwise the name has the hash of the pod template too: ``RELEASE@TEMPLATE``.
"""

import dataclasses
from collections.abc import Sequence

from daemon.cluster.policy.revisions import find_current, is_template_replaced
from daemon.cluster.policy.standstill import awaits_release
from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.revision import CanaryRevision


@dataclasses.dataclass(frozen=True, slots=True)
class DeployedVersion:
    name: str = ""
    """The name by which people call the version. Empty if it is unknown."""
    template_hash: str = ""
    """The hash of the workload's pod template. Empty if the workload is unknown."""
    is_unnamed: bool = False
    """Whether the controller still names the version before this one."""
    has_earlier_pods: bool = False
    is_after_status: bool = False
    """Whether the controller has written no status since the deployment. If the version before this one has no record,
    the record of this one can then have that version's revision."""


def find_deployed(
    canary: Canary, workload: Workload | None, stable: Workload | None, revisions: Sequence[CanaryRevision], name: str
) -> DeployedVersion:
    """Finds the version that ``workload`` has now. ``name`` is what people call that version."""
    if workload is None:
        return DeployedVersion(name)
    record = find_current(revisions, canary)
    # After a failure, Flagger's status follows each pod template before a release begins.
    is_first = record is None and canary.phase is not CanaryPhase.FAILED
    is_unnamed = is_template_replaced(record, workload) or (
        is_first and awaits_release(canary, workload, stable, revisions)
    )
    # A version label can outlast the images that it has named.
    is_ambiguous = is_unnamed and record is not None and record.version == name and not workload.has_images_of(record)
    return DeployedVersion(
        name=", ".join(workload.images) if is_ambiguous else name,
        template_hash=workload.template_hash,
        is_unnamed=is_unnamed and canary.has_controller,
        has_earlier_pods=workload.earlier_pods > 0,
        is_after_status=_is_after_status(canary, workload),
    )


def _is_after_status(canary: Canary, workload: Workload) -> bool:
    """Whether the deployment can have followed the controller's last status. Both times are in whole seconds."""
    deployed_at = workload.template_changed_at
    written_at = canary.status_written_at
    return deployed_at is not None and written_at is not None and deployed_at >= written_at


def name_release(canary: Canary, deployed: DeployedVersion, record: CanaryRevision | None) -> str:
    """The value of ``--revision`` that means the deployed version. ``record`` is that of the canary's revision."""
    is_tied = not canary.has_controller or not (record is None or deployed.is_unnamed or deployed.is_after_status)
    return canary.release if is_tied or not deployed.template_hash else f"{canary.release}@{deployed.template_hash}"


def is_pending(canary: Canary, deployed: DeployedVersion) -> bool:
    """Whether the status still shows the version before the deployed one. In ``Waiting``, it shows the new one."""
    return deployed.is_unnamed and canary.phase is not CanaryPhase.WAITING


def is_deployed(seen: str | None, canary: Canary, deployed: DeployedVersion) -> bool:
    """Whether ``seen``, a value of ``--revision``, means the deployed version. None means any."""
    if seen is None:
        return True
    release, _, template_hash = seen.partition("@")
    if not template_hash:
        return canary.is_named(release) and not deployed.is_unnamed
    # Once the controller has given the pod template its own name, the earlier one says nothing about the ConfigMaps.
    is_renamed = read_revision(seen) != canary.revision
    return template_hash == deployed.template_hash and (is_renamed or canary.is_named(release))


def read_revision(seen: str) -> str:
    """The controller's revision in a value of ``--revision``."""
    return seen.partition("@")[0].partition("/")[0]
