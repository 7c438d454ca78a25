"""Tells whether a running release takes the last one back. A revert never stops that (invariant 20). Pure."""

from collections.abc import Sequence

from daemon.core.cluster.policy import bake_failures
from daemon.core.cluster.policy.revisions import (
    compare_tracked,
)
from daemon.features.configuration.policy import settings
from daemon.features.revert._inferred import has_same_spec
from daemon.features.revert._progress import find_last_release
from daemon.features.revert._versions import (
    Versions,
    is_older,
    is_same_version,
)
from daemon.features.revert.facts import RevertFacts
from daemon.model.configuration import RecordedVersion
from daemon.model.revision import PodTemplate


def is_certain(facts: RevertFacts, versions: Versions, incoming: PodTemplate | None) -> bool:
    if incoming is None:
        return False
    recorded = incoming.recorded
    if not has_same_spec(incoming, versions.serving):
        # People can take the image back, and keep the setting that came with it.
        keeps_content = recorded is None or not recorded.changes or recorded.is_undo
        return is_same_version(incoming, versions.last_good) or (
            keeps_content and has_same_spec(incoming, versions.last_good)
        )
    return facts.canary.has_controller and (facts.is_way_back if recorded is None else recorded.is_undo)


def was_kept(facts: RevertFacts, versions: Versions) -> bool:
    """Whether a revert has written the stable template. If it has spared all pods, no release shows that."""
    revert, serving = facts.state.workload.last_revert, versions.serving
    if revert is None or serving is None or not serving.identity.config_maps:
        return False
    return revert.template_hash == serving.template_hash


def is_repeated(facts: RevertFacts, versions: Versions, incoming: PodTemplate | None) -> bool:
    """The commit that follows a revert has the same version. With a new label or checksum, it is one more release."""
    has_returned = versions.is_undo or versions.is_restored or was_kept(facts, versions)
    if not (facts.canary.has_controller and has_returned and is_same_version(incoming, versions.serving)):
        return False
    last = find_last_release(facts)
    revert = facts.state.workload.last_revert if was_kept(facts, versions) else None
    times = (*(record.promoted_at for record in facts.revisions), revert.at if revert is not None else None)
    undone_at = max(filter(None, times), default=None)
    if last is None or last.started_at is None or undone_at is None:
        return False
    has_new_secret = compare_tracked(facts.canary, facts.revisions).secrets
    return last.started_at - undone_at < bake_failures.INCIDENT and not has_new_secret


def is_possible(facts: RevertFacts, versions: Versions, incoming: PodTemplate | None) -> bool:
    """Whether the canary resembles an earlier version, other than the one that people have just undone."""
    serving = versions.serving
    if incoming is None or serving is None:
        return facts.is_way_back
    if incoming.recorded is not None and is_partial(facts, (incoming.recorded, *facts.configuration.history.stable)):
        return True
    if has_same_spec(incoming, serving) and not is_same_version(incoming, serving):
        earlier = filter(None, (versions.predecessor, *versions.earlier))
        is_earlier = any(_has_content_of(incoming, template, serving) for template in earlier)
        # The commit that takes a stopped release back differs from stable in its stamp.
        known = facts.configuration
        restores = known.history.leftover is not None and settings.are_equal(
            incoming.identity, serving.identity, known.copies
        )
        return facts.is_way_back or restores or (is_earlier and not versions.is_undo)
    if is_same_version(incoming, serving):
        # Both releases can have changed a ConfigMap. Its checksum need not return, because it often covers labels.
        before = versions.predecessor
        if before is None or not is_same_version(before, serving):
            return False
        return serving.content_hash not in {before.content_hash, incoming.content_hash}
    if versions.is_undo and is_same_version(incoming, versions.previous):
        return False
    has_earlier_images = incoming.images != serving.images and any(
        template.images == incoming.images for template in versions.earlier
    )
    return facts.is_way_back or has_earlier_images or is_older(facts, incoming, serving)


def is_partial(facts: RevertFacts, entries: Sequence[RecordedVersion]) -> bool:
    """Whether the first of these entries takes back some of the second one. To take an undo back is a second try."""
    match entries:
        case [new, replaced, earlier, *_] if not (replaced.is_undo or is_partial(facts, entries[1:])):
            return settings.goes_back(new.version, replaced.version, earlier.version, facts.configuration.copies)
    return False


def _has_content_of(incoming: PodTemplate, earlier: PodTemplate, serving: PodTemplate) -> bool:
    """Also true for an undo of only the setting, with the image that came with it."""
    if earlier.recorded is not None:
        return earlier.identity.config_maps == incoming.identity.config_maps
    # The content before the first copy is unknown, so another checksum can stand for this one.
    is_first = serving.recorded is not None and not (serving.recorded.changes or serving.recorded.is_repeated)
    return is_first and has_same_spec(earlier, serving) and earlier.content_hash != serving.content_hash
