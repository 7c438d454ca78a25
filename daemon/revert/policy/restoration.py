"""Decides which ConfigMaps a revert restores, and names what it leaves. Pure.

It restores only what a release has changed, and what no workload outside that release depends on (invariant 24).
"""

import dataclasses
import itertools
from collections.abc import Iterator
from typing import NamedTuple, override

from daemon.cluster.policy.revisions import compare_tracked
from daemon.model.canary import read_annotations_hash
from daemon.model.configuration import ConfigChange, join_names, name_keys
from daemon.model.revision import PodTemplate
from daemon.model.version import ABSENT, UNKNOWN, have_same_checksums
from daemon.revert.policy.facts import RevertFacts
from daemon.revert.stable_log.policy import settings
from daemon.revert.stable_log.policy.content import ConfigMap


class ConfigWrite(NamedTuple):
    name: str
    current: ConfigMap
    wanted: ConfigMap

    @override
    def __str__(self) -> str:
        if self.current.digest == ABSENT:
            return f"ConfigMap {self.name} (it was deleted)"
        return f"ConfigMap {self.name} ({name_keys(self.current.list_changed_keys(self.wanted))})"


class Left(NamedTuple):
    """An object that keeps its present content."""

    name: str
    why: str
    is_suspect: bool = True
    """Whether something shows that the release has changed the object, so that the revert does not bring the whole
    version back."""

    @override
    def __str__(self) -> str:
        return f"{self.name}, because {self.why}"


@dataclasses.dataclass(frozen=True, slots=True)
class Restoration:
    writes: tuple[ConfigWrite, ...] = ()
    left: tuple[Left, ...] = ()
    sharers: tuple[str, ...] = ()
    """The other workloads of the release that read a restored ConfigMap."""
    stale_pods: tuple[str, ...] = ()
    """The few stable pods that have started with other data. The revert deletes them in place of a restart."""
    failed_eviction: str = dataclasses.field(default="", kw_only=True)
    """Tells a person why all pods restart instead of a few. ``stale_pods`` are then those that were evicted before."""

    @property
    def suspects(self) -> list[Left]:
        return [left for left in self.left if left.is_suspect]

    def describe(self) -> list[str]:
        """One line for each object, for a confirmation."""
        shared = (f"gives that data to {name} too, but keeps its pods" for name in self.sharers)
        restored = (f"restores {write}" for write in self.writes)
        left = (f"leaves {left}" for left in self.left)
        deleted = (f"deletes pod {pod}, which has started with other data" for pod in self.stale_pods)
        return [*restored, *shared, *deleted, *left]


NOTHING = Restoration()


def plan(facts: RevertFacts, wanted: PodTemplate, replaced: PodTemplate | None) -> Restoration:
    """Plans which ConfigMaps a revert restores. ``wanted`` is the version to bring back, in place of ``replaced``."""
    has_hint = replaced is not None and _has_other_checksum(facts, wanted, replaced)
    steps = [_plan_config_map(facts, wanted, name, has_hint=has_hint) for name in wanted.config_sources.config_maps]
    writes = tuple(step for step in steps if isinstance(step, ConfigWrite))
    left = (step for step in steps if isinstance(step, Left))
    return Restoration(writes, (*left, *_list_secrets(facts, wanted, replaced)))


def list_missing(facts: RevertFacts, wanted: PodTemplate, restoration: Restoration) -> list[str]:
    """The ConfigMaps without which the pods cannot start, and that would not exist."""
    deleted = {name for name, found in facts.configuration.config_maps.items() if found.digest == ABSENT}
    deleted -= {write.name for write in restoration.writes}
    return [name for name in wanted.config_sources.required_config_maps if name in deleted]


def _plan_config_map(
    facts: RevertFacts, wanted: PodTemplate, name: str, *, has_hint: bool
) -> ConfigWrite | Left | None:
    known = facts.configuration
    label = f"ConfigMap {name}"
    current = known.config_maps.get(name)
    history = known.history
    digest = wanted.identity.config_maps.get(name, UNKNOWN)
    if digest == UNKNOWN:
        return Left(label, "Pullback does not know its earlier data", has_hint)

    released = {change.after for change in _list_later_changes(facts, wanted) if change.name == name}
    if current is None:
        return Left(label, "you may not get it, or it could not be read") if released else None
    if current.digest == digest:
        has_drifted = wanted.recorded is not None and name in wanted.recorded.changed_later
        return Left(label, "it has changed between releases", is_suspect=False) if has_drifted else None
    if current.digest != ABSENT and not released:
        return Left(label, "it has changed between releases", is_suspect=False)

    if digest == ABSENT:
        return Left(label, "it did not exist before, and a revert deletes nothing")
    if digest not in known.copies:
        return Left(label, "its copy is missing, altered or unreadable")

    is_committed = current.digest not in {ABSENT, *released}
    if is_committed and settings.list_lines(current) == settings.list_lines(known.copies[digest]):
        return None  # the team has brought the content back, with a later stamp
    if obstacle := _find_obstacle(facts, name, current, released):
        source = f" (ConfigMap {history.copies[digest]} has the earlier data)" if digest in history.copies else ""
        return Left(label, obstacle + source)
    return ConfigWrite(name, current, known.copies[digest])


def _list_later_changes(facts: RevertFacts, wanted: PodTemplate) -> list[ConfigChange]:
    """Lists the changes of ConfigMaps by the releases after the wanted version."""
    known = facts.configuration
    pairs = itertools.pairwise(known.history.stable)
    later = list(itertools.takewhile(lambda pair: not pair[0].version.matches(wanted.identity), pairs))
    promoted: list[ConfigChange] = []
    for recorded, earlier in reversed(later):
        # Flagger also releases each new flag or certificate. The way back to another image does not undo those,
        # unless they only try other values for the keys of the release.
        is_release = not have_same_checksums(recorded, earlier) or recorded.version.has_spec_of(wanted.identity)
        keys = {*change.keys for change in promoted}
        promoted += [change for change in recorded.changes if is_release or (change.keys and keys >= set(change.keys))]
    unpromoted = known.deployed if known.deployed != known.history.serving else None
    releases = filter(None, (unpromoted, known.history.candidate))
    return [*known.history.left_changes, *(*recorded.changes for recorded in releases), *promoted]


def _find_obstacle(facts: RevertFacts, name: str, current: ConfigMap, released: set[str]) -> str:
    if current.digest not in {ABSENT, *released}:
        return "it has changed again since the release"
    if current.document.get("immutable"):
        return "it is immutable"
    return facts.configuration.obstacles.get(name, "")


def _list_secrets(facts: RevertFacts, wanted: PodTemplate, replaced: PodTemplate | None) -> Iterator[Left]:
    """Yields a note about the version's Secrets, which a revert leaves as they are.

    Only Flagger's digest shows that one of them has changed, and not which one.
    """
    names = wanted.config_sources.secrets
    if not names:
        return
    has_changed = compare_tracked(facts.canary, facts.revisions).secrets
    has_changed |= replaced is not None and wanted.identity.has_other_secrets(replaced.identity)
    if has_changed:
        yield Left(f"Secret {join_names(names)}", "a Secret has changed, and Pullback keeps none")
    elif wanted.identity.secrets is None:
        yield Left(f"Secret {join_names(names)}", "Pullback reads no Secret", is_suspect=False)


def _has_other_checksum(facts: RevertFacts, wanted: PodTemplate, replaced: PodTemplate) -> bool:
    if facts.canary.tracked_configs:
        return compare_tracked(facts.canary, facts.revisions).config_maps
    return read_annotations_hash(wanted.content_hash) != read_annotations_hash(replaced.content_hash)
