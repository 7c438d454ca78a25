"""The names that ``revert --to`` takes, and the version that a printed command names. Pure.

A name is the tag or the reference of an image, with the suffix that the log has given its version. A command names no
target if the log alone does not show it. ``revert`` then reads the ReplicaSets too.
"""

from collections.abc import Sequence

from daemon.cluster.correlation.versions import image_tag
from daemon.cluster.policy import recorded_stable
from daemon.model import lineage
from daemon.model.canary import Canary, CanaryPhase
from daemon.model.configuration import ConfigHistory, RecordedVersion, add_suffix
from daemon.model.revision import CanaryRevision, RevisionPhase, newest


def list_names(images: Sequence[str], entry: RecordedVersion | None) -> list[str]:
    """The names by which ``revert --to`` can mean a version, the most convenient first. A number alone is left out,
    because it would mean a revision of the workload."""
    names = (add_suffix(name, entry) for name in list_bare_images(images))
    return [name for name in names if name and not name.isdecimal()]


def list_bare_images(images: Sequence[str]) -> list[str]:
    tags = (image_tag(image.partition("@")[0]) for image in images)
    return [*tags, *images, ",".join(images)]


def choose_name(entry: RecordedVersion, log: ConfigHistory) -> str:
    """A name for the version that no other version has. The tag of a sidecar is the same in most. Empty if there is no
    such name."""
    others = (other for other in log.versions if not other.version.matches(entry.version))
    taken = {*list_names(other.version.images, other) for other in others}
    return next((name for name in list_names(entry.version.images, entry) if name not in taken), "")


def find_restored(canary: Canary) -> RecordedVersion | None:
    """The version that must lose the content of a stopped or undone release."""
    log = canary.configuration
    if canary.is_way_back:
        return log.find(canary.release)
    # With a checksum in both Deployments, the entry of stable has that content itself.
    left = {(change.name, change.after) for change in (*log.candidate_changes, *log.left_changes)}
    return log.serving if log.serving is not None and left.isdisjoint(log.serving.version.config_maps.items()) else None


def find_last_good(canary: Canary, revisions: Sequence[CanaryRevision]) -> RecordedVersion | None:
    """The version that a revert would restore. None if the log alone does not show it for certain."""
    log = canary.configuration
    if canary.is_way_back or log.leftover is not None:
        return find_restored(canary)

    # The message about a promotion can come before the leader has moved its version to stable.
    promoted = log.find(canary.release) if canary.phase is CanaryPhase.SUCCEEDED else None
    traced = log.lineage if promoted is None else log.lineage.after(promoted)
    record = newest(record for record in revisions if record.revision == canary.revision)
    if not traced.way_back or record is None:
        return None

    (serving, *below) = traced.stack
    (last_good, *older) = traced.way_back
    # The release can have begun after stable had got its content.
    replaced = {entry.revision for entry in below[: below.index(last_good) + 1]}
    # The log can be a moment behind, or lack a version from a time without a leader.
    is_current = serving.release == canary.release or not canary.has_controller
    is_confirmed = is_current and record.stable_template in replaced

    # Earlier images with a new setting can be an undo too. And the records reach further back than the log.
    has_new_images = not serving.version.has_images_of(last_good.version)
    can_be_undo = has_new_images and any(serving.version.has_images_of(entry.version) for entry in older)
    can_be_undo |= lineage.trace(recorded_stable.list_revisions(canary, revisions)).undone is not None
    reverted = (other for other in revisions if other.phase is RevisionPhase.REVERTED and other is not record)
    has_failed = canary.failed_revisions or any(other.identity.has_images_of(last_good.version) for other in reverted)
    return last_good if is_confirmed and not (serving.is_repeated or can_be_undo or has_failed) else None
