"""The last versions of a protected service, each with the digests of its ConfigMaps.

The record of a release cannot hold them: the first stable version has none, and Flagger's releases of one pod template
share theirs. So a ``CanaryRevision`` in the phase ``Configuration`` stores them as JSON text. It has no values.
"""

import datetime
from collections.abc import Iterator, Sequence
from typing import override

import msgspec

from daemon.model.lineage import Lineage, trace
from daemon.model.version import ABSENT, UNKNOWN, Version
from daemon.util.parsing.text import abridge

_MAX_NAMED = 3
"""The most keys, ConfigMaps or pods that one sentence names. The next step must still fit into a page."""


class _Stored(msgspec.Struct, frozen=True, omit_defaults=True, rename="camel"):
    """The base of the stored classes. The names of their fields are a stored format."""


class ConfigChange(_Stored, frozen=True):
    """What a release has done to one ConfigMap. ``before`` and ``after`` are digests."""

    name: str
    before: str
    after: str
    written_at: datetime.datetime
    keys: tuple[str, ...] = ()
    is_shared: bool = False
    """The stable pods read this very object, and not a copy or one with another name."""

    @override
    def __str__(self) -> str:
        if self.after == ABSENT:
            return f"ConfigMap {self.name} (deleted)"
        return f"ConfigMap {self.name} ({name_keys(self.keys)})" if self.keys else f"ConfigMap {self.name}"


class RecordedVersion(_Stored, frozen=True):
    """One version in the log of a service.

    A change between releases belongs to no version, so it replaces the digest in all that had the old content.
    """

    release: str
    """``Canary.release``. For the stable Deployment of a canary without a controller, the hash of its template."""
    template_hash: str
    content_hash: str
    version: Version
    recorded_at: datetime.datetime
    changes: tuple[ConfigChange, ...] = ()
    """The changes of ConfigMaps from the version that was stable before."""
    changed_later: tuple[str, ...] = ()
    """The ConfigMaps that have changed between releases since this version was recorded."""
    suffix: str = ""
    """The suffix of the name that tells this version apart from an earlier one with the same images."""
    is_undo: bool = False
    is_repeated: bool = False
    """The last release of this version has only restarted or relabelled it."""
    is_restored: bool = False
    """A release that only repeated this version has removed what a stopped release had left. Unlike an undo, it blames
    no earlier stable version."""
    is_partial: bool = False
    """Stable has got the new content of a canary without its images, by a checksum in both templates."""

    @property
    def has_new_content(self) -> bool:
        """Whether the last release of this version has changed a ConfigMap."""
        return bool(self.changes) and not self.is_repeated

    @property
    def revision(self) -> str:
        revision, _, _ = self.release.partition("/")
        return revision


class Leftover(_Stored, frozen=True):
    """Content of a stopped or undone release, which the stable version can still get."""

    changes: tuple[ConfigChange, ...]
    since: datetime.datetime
    replaced_at: datetime.datetime | None = None
    """When the last of the changed ConfigMaps got other content."""
    pods: tuple[str, ...] = ()
    """The stable pods that have started with the left content."""
    harm: str = ""
    """How requests have failed while ``pods`` served, outside a bake. It stays until the last of these pods is gone."""

    @property
    def is_shared(self) -> bool:
        """Whether the stable pods read the changed ConfigMaps themselves. Otherwise Flagger's primary has the content
        in its own copy."""
        return all(change.is_shared for change in self.changes)


class ConfigHistory(_Stored, frozen=True):
    """The log of a service: its last versions, and the content that a stopped or undone release has left."""

    stable: tuple[RecordedVersion, ...] = ()
    """The version that serves, and then those before it."""
    candidate: RecordedVersion | None = None
    """The version of the last release, until its promotion."""
    is_stopped: bool = False
    """The release of ``candidate`` has ended."""
    leftover: Leftover | None = None
    copies: dict[str, str] = msgspec.field(default_factory=dict)
    """The names of the ConfigMaps in which Pullback keeps the content, by digest."""
    obstacles: dict[str, str] = msgspec.field(default_factory=dict)
    """Why a revert cannot restore a ConfigMap that a release has changed, by its name."""
    is_copy_refused: bool = False
    """The API server has refused a copy that is still missing."""

    @property
    def serving(self) -> RecordedVersion | None:
        return self.stable[0] if self.stable else None

    @property
    def previous(self) -> RecordedVersion | None:
        return self.stable[1] if len(self.stable) > 1 else None

    @property
    def lineage(self) -> Lineage[RecordedVersion]:
        return trace(self.stable)

    @property
    def versions(self) -> tuple[RecordedVersion, ...]:
        """The candidate and the stable versions, the newest first."""
        return self.stable if self.candidate is None else (self.candidate, *self.stable)

    @property
    def left_changes(self) -> tuple[ConfigChange, ...]:
        return self.leftover.changes if self.leftover is not None else ()

    @property
    def candidate_changes(self) -> tuple[ConfigChange, ...]:
        return self.candidate.changes if self.candidate is not None else ()

    @property
    def left_harm(self) -> str:
        return self.leftover.harm if self.leftover is not None else ""

    @property
    def stable_names(self) -> list[str]:
        """The ConfigMaps of the version that serves."""
        own = self.serving.version.config_maps if self.serving is not None else {}
        return [*own, *(change.name for change in self.left_changes)]

    @property
    def digests(self) -> set[str]:
        """The digests of all content that needs a copy."""
        named = {*recorded.version.config_maps.values() for recorded in self.versions}
        return named.union(change.before for change in self.left_changes) - {UNKNOWN, ABSENT}

    def find(self, release: str) -> RecordedVersion | None:
        return next((recorded for recorded in self.versions if recorded.release == release), None)

    def find_at(self, revision: str, at: datetime.datetime) -> RecordedVersion | None:
        """The version that the controller's name stood for at that time."""
        named = [recorded for recorded in self.versions if recorded.revision == revision]
        return next((recorded for recorded in named if recorded.recorded_at <= at), named[-1] if named else None)

    def list_needed_changes(self) -> tuple[ConfigChange, ...]:
        """The changes that a revert must undo to be of any help, because no earlier spec of the pods can end the
        harm."""
        return self.left_changes or self.list_sole_changes()

    def list_sole_changes(self) -> tuple[ConfigChange, ...]:
        """The changes of the version that serves, if nothing else tells it from the last good one."""
        match self.lineage:
            case Lineage([serving, last_good, *_], None) if serving.version.has_spec_of(last_good.version):
                return serving.changes
        return ()

    def list_changes(self) -> Iterator[ConfigChange]:
        yield from self.left_changes
        for recorded in self.versions:
            yield from recorded.changes


NO_HISTORY = ConfigHistory()


def write_history(history: ConfigHistory | None) -> str | None:
    return None if history is None else msgspec.json.encode(history).decode()


def read_history(stored: str) -> ConfigHistory | None:
    try:
        return msgspec.json.decode(stored, type=ConfigHistory) if stored else None
    except ValueError, RecursionError, msgspec.DecodeError:
        return None


def add_suffix(name: str, recorded: RecordedVersion | None) -> str:
    """Adds the suffix of a version to its name: ``v2+3fa1c2`` for a version that has the images of ``v2``."""
    return f"{name}+{recorded.suffix}" if name and recorded is not None and recorded.suffix else name


def are_few(pods: Sequence[str], ready_pods: int) -> bool:
    """Whether ``pods`` may stop at once, because at least half of the ready pods keep serving."""
    return 2 * len(pods) <= ready_pods


def can_stop(pods: Sequence[str], ready_pods: int, log: ConfigHistory, *, spare: int) -> bool:
    """Whether pods with left content may stop at once. While requests succeed, only ``spare`` ones may."""
    return are_few(pods, ready_pods) and (len(pods) <= spare or bool(log.left_harm))


def name_keys(keys: Sequence[str]) -> str:
    return f"{'key' if len(keys) == 1 else 'keys'} {join_names(keys)}"


def join_names(names: Sequence[object]) -> str:
    return abridge(names, _MAX_NAMED)
