"""Recognizes the version that a revert has replaced, when a deployment brings it back (invariant 6)."""

import dataclasses
from collections.abc import Sequence

from daemon.cluster.policy.revisions import find_current
from daemon.model.canary import Canary, Revert, Workload
from daemon.model.revision import CanaryRevision
from daemon.traffic.controllers.kinds import controller_of


def check_content(canary: Canary, workload: Workload | None) -> Workload | None:
    """The reverted pod template with a corrected ConfigMap is another version, so it has undone no revert."""
    if workload is None or workload.undone_revert is None:
        return workload
    is_other = _compare_content(canary, workload, workload.undone_revert) is False
    return dataclasses.replace(workload, undone_revert=None) if is_other else workload


def is_canary_again(canary: Canary, workload: Workload, revisions: Sequence[CanaryRevision]) -> bool:
    """Whether the controller analyses that version under another name, as after a restart or with a new label."""
    revert = workload.last_revert
    record = find_current(revisions, canary)
    if revert is None or not revert.replaced_content or record is None or record.started_at is None:
        return False
    is_named = controller_of(canary).traits.revision_label or record.template_hash == workload.template_hash
    # The annotation stays for ever. After the promotion of the revert, one more shows that the team has moved on.
    promotions = [other for other in revisions if other.promoted_at is not None and other.promoted_at > revert.at]
    if not is_named or canary.is_way_back or len(promotions) > 1:
        return False
    if (is_same := _compare_content(canary, workload, revert)) is not None:
        return is_same and not (workload.revert is not None and canary.revision == revert.revision)
    tracked = {other.config_digests for other in revisions if other.revision == revert.revision}
    has_same_checksums = (canary.pod_content_hash or workload.content_hash) == revert.replaced_content
    return workload.revert is None and has_same_checksums and tracked <= {canary.config_digests}


def _compare_content(canary: Canary, workload: Workload, revert: Revert) -> bool | None:
    """Whether it is the same version. None if the content is not known well enough, so that the checksums decide."""
    history = canary.configuration
    earlier = (recorded for recorded in history.stable if recorded.recorded_at <= revert.at)
    names = {revert.revision, revert.replaced_template_hash}
    replaced = next((recorded.version for recorded in earlier if recorded.revision in names), None)
    if replaced is None or not replaced.config_maps:
        return None  # without a ConfigMap, an annotation can be the fix, and nothing needs to wait for a read
    current = history.find(canary.release if canary.has_controller else workload.template_hash)
    is_named_late = controller_of(canary).traits.polls_gates
    if current is None or (is_named_late and current.template_hash != workload.template_hash):
        return False  # it can be a fix, and the leader is about to read its ConfigMaps
    if not current.version.matches(replaced) or current.version.has_other_secrets(replaced):
        return False
    return True if current.version.is_known and replaced.is_known else None
