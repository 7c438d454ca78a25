"""Recognizes the version that a revert has replaced, when a deployment brings it back (invariant 6).

- A restart or a new label gives that version another revision, but it stays the same version.
- The same pod template with other data in a ConfigMap or a Secret is another version, and can be the fix.
- If the content is not known well enough, the checksums of the pod template decide.
- After two promotions since the revert, the team has moved on, and no canary counts as that version.
"""

import dataclasses
from collections.abc import Sequence

from daemon.cluster.policy.revisions import find_current
from daemon.model.canary import Canary, Revert, Workload
from daemon.model.revision import CanaryRevision
from daemon.model.version import Version
from daemon.traffic.controllers.kinds import controller_of


def check_content(canary: Canary, workload: Workload | None) -> Workload | None:
    """Returns the workload, without its ``undone_revert`` if its content is not that of the reverted version.

    The reverted pod template with a corrected ConfigMap is another version, so it has undone no revert.
    """
    if workload is None or workload.undone_revert is None:
        return workload
    is_other = _compare_content(canary, workload, workload.undone_revert) is False
    return dataclasses.replace(workload, undone_revert=None) if is_other else workload


def is_canary_again(canary: Canary, workload: Workload, revisions: Sequence[CanaryRevision]) -> bool:
    """Whether the controller analyses the reverted version under another name, as after a restart or a new label."""
    revert = workload.last_revert
    if revert is None or not revert.replaced_content:
        return False
    record = find_current(revisions, canary)
    if record is None or record.started_at is None:
        return False

    is_named = controller_of(canary).traits.revision_label or record.template_hash == workload.template_hash
    if not is_named or canary.is_way_back or _has_team_moved_on(revert, revisions):
        return False

    is_same = _compare_content(canary, workload, revert)
    if is_same is None:
        return workload.revert is None and _has_same_checksums(canary, workload, revert, revisions)
    is_being_reverted = workload.revert is not None and canary.revision == revert.revision
    return is_same and not is_being_reverted


def _has_team_moved_on(revert: Revert, revisions: Sequence[CanaryRevision]) -> bool:
    """Whether another promotion has followed that of the revert. The annotation of a revert stays for ever."""
    promotions = [record for record in revisions if record.promoted_at is not None and record.promoted_at > revert.at]
    return len(promotions) > 1


def _has_same_checksums(
    canary: Canary, workload: Workload, revert: Revert, revisions: Sequence[CanaryRevision]
) -> bool:
    """Whether the canary has the content hash of the reverted version, and no record shows other digests of Flagger."""
    if (canary.pod_content_hash or workload.content_hash) != revert.replaced_content:
        return False
    reverted = (record for record in revisions if record.revision == revert.revision)
    return all(record.config_digests == canary.config_digests for record in reverted)


def _compare_content(canary: Canary, workload: Workload, revert: Revert) -> bool | None:
    """Whether the log shows that the deployed version is the one that the revert has replaced.

    Returns None if the content is not known well enough, so that the checksums decide.
    """
    replaced = _find_replaced(canary, revert)
    if replaced is None or not replaced.config_maps:
        return None  # without a ConfigMap, an annotation can be the fix, and nothing needs to wait for a read

    deployed = _find_deployed(canary, workload)
    if deployed is None:
        return False  # it can be a fix, and the leader is about to read its ConfigMaps
    if not deployed.matches(replaced) or deployed.has_other_secrets(replaced):
        return False
    return True if deployed.is_known and replaced.is_known else None


def _find_replaced(canary: Canary, revert: Revert) -> Version | None:
    """Returns the version that the revert has replaced, or None if the log does not have it."""
    names = {revert.revision, revert.replaced_template_hash}
    earlier = (recorded for recorded in canary.configuration.stable if recorded.recorded_at <= revert.at)
    return next((recorded.version for recorded in earlier if recorded.revision in names), None)


def _find_deployed(canary: Canary, workload: Workload) -> Version | None:
    """Returns the version of the workload, or None if the log does not have it yet."""
    recorded = canary.configuration.find(canary.release if canary.has_controller else workload.template_hash)
    if recorded is None:
        return None
    # Flagger names a new template late. Until then, its release is that of the previous template.
    is_outdated = controller_of(canary).traits.polls_gates and recorded.template_hash != workload.template_hash
    return None if is_outdated else recorded.version
