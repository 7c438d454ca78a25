"""Computes the next ``ConfigHistory`` from an observation. The leader stores it, and a revert computes it again."""

import dataclasses
import datetime
import hashlib

import msgspec
from msgspec.structs import replace

from daemon.model.canary import Workload
from daemon.model.configuration import ConfigChange, ConfigHistory, RecordedVersion
from daemon.model.version import ABSENT, UNKNOWN, Version
from daemon.revert.stable_log.policy import attribution, leftovers, settings
from daemon.revert.stable_log.policy.content import ConfigMap
from daemon.revert.stable_log.policy.observation import Observation

SECOND_LOOK = datetime.timedelta(seconds=3)
"""The time until the ConfigMaps of a new release are read again. ``kubectl apply`` follows the order of its files, so
it can write a ConfigMap this much later than the workload."""
_MAX_STABLE_VERSIONS = 4
_UNDO_REACH = slice(1, 3)
"""The entries of the stack to which a return counts as an undo. The mark of an undo removes two entries from the stack,
so a return to a deeper one would leave an undone version."""
_MAX_KEYS = 50
_SUFFIX_DIGITS = 6
_NOTHING = RecordedVersion(
    release="",
    template_hash="",
    content_hash="",
    version=Version((), ""),
    recorded_at=datetime.datetime.min.replace(tzinfo=datetime.UTC),
)
"""Stands for an entry that the log lacks. It matches no version, and has no ConfigMaps."""


@dataclasses.dataclass(slots=True)
class HistoryUpdate:
    history: ConfigHistory
    observed: Observation
    contents: dict[str, ConfigMap] = dataclasses.field(init=False)
    """All known content, by digest."""

    def __post_init__(self) -> None:
        live = {config_map.digest: config_map for config_map in self.observed.config_maps.values()}
        self.contents = {**self.observed.copies, **live}

    def run(self) -> ConfigHistory:
        # Without a controller, one deployment can change both workloads. The candidate differs from the old stable.
        if self.observed.canary.has_controller:
            self._follow_stable()
            self._follow_candidate()
        else:
            self._follow_candidate()
            self._follow_stable()
            self._note_partial()
        self._follow_leftover()
        self._follow_other_changes()
        return self.history

    @property
    def _serving(self) -> RecordedVersion:
        return self.history.serving or _NOTHING

    @property
    def _last_good(self) -> RecordedVersion:
        return next(iter(self.history.lineage.way_back), _NOTHING)

    @property
    def _candidate(self) -> RecordedVersion:
        return self.history.candidate or _NOTHING

    # -- releases

    def _follow_stable(self) -> None:
        observed = self.observed
        candidate = self.history.candidate
        release = self.observed.stable_release
        if candidate is not None and self._is_promoted(candidate):
            self.history = replace(self.history, candidate=None, is_stopped=False)
            self._promote(candidate)
        elif release not in {"", self._serving.release} and observed.settled is not None:
            differs = not observed.workload.has_checksums_of(observed.settled)
            if not self.history.stable and differs and (observed.is_running or observed.is_rolled_back):
                return  # the ConfigMaps can be those of the canary
            self._promote(self._describe(observed.settled, release))
            if observed.canary.has_controller:
                self.history = replace(self.history, candidate=None, is_stopped=False)

    def _is_promoted(self, candidate: RecordedVersion) -> bool:
        """Whether the controller has promoted the candidate. The next release can have begun before that was
        observed."""
        canary = self.observed.canary
        serving = self.history.serving
        has_new_name = serving is not None and canary.promoted_revision == candidate.revision != serving.revision
        is_overtaken = has_new_name and not self.observed.stable_release
        return canary.has_controller and (candidate.release == self.observed.stable_release or is_overtaken)

    def _promote(self, promoted: RecordedVersion) -> None:
        self._accept_partial(promoted)
        earlier = self.history.stable
        serving = self._serving
        if promoted.version.matches(serving.version):
            # Restarts must not push the way back out of the history.
            promoted = replace(
                promoted,
                recorded_at=serving.recorded_at,
                changes=serving.changes,
                is_undo=serving.is_undo,
                is_partial=serving.is_partial,
                is_repeated=True,
                is_restored=promoted.is_undo or serving.is_restored,
            )
            earlier = earlier[1:]
        elif any(
            self._returns_to(entry.version, promoted.version) for entry in self.history.lineage.stack[_UNDO_REACH]
        ):
            # A canary counts as an undo only of the last release. But no revert may take a longer one back either.
            promoted = replace(promoted, is_undo=True)

        own = tuple(change for change in promoted.changes if change.name in promoted.version.config_maps)
        promoted = replace(promoted, changes=own)  # no pod needs the pruned ones any more
        leftover = leftovers.after_promotion(self.history.leftover, promoted, self.observed)
        self.history = replace(self.history, stable=(promoted, *earlier)[:_MAX_STABLE_VERSIONS], leftover=leftover)

    def _note_partial(self) -> None:
        """Marks the serving entry as partial if it has got the content of the canary without its images.

        The canary's release has changed the content, so the revert of that release must restore it too.
        """
        serving = self._serving
        candidate = self._candidate
        released = {(change.name, change.after) for change in candidate.changes}
        has_content = any((change.name, change.after) in released for change in self.history.list_sole_changes())
        if has_content and not candidate.version.has_images_of(serving.version):
            self._replace_serving(replace(serving, is_partial=True))

    def _accept_partial(self, promoted: RecordedVersion) -> None:
        """Removes the mark ``is_partial`` from content that has served for a day before the next release began.

        Such content is wanted. A release that follows sooner can be a fix.
        """
        serving = self._serving
        candidate = self._candidate
        began_at = candidate.recorded_at if candidate.version.has_images_of(promoted.version) else self.observed.now
        if serving.is_partial and began_at - serving.recorded_at > leftovers.ACCEPTED_AFTER:
            self._replace_serving(replace(serving, is_partial=False))

    def _replace_serving(self, serving: RecordedVersion) -> None:
        self.history = replace(self.history, stable=(serving, *self.history.stable[1:]))

    def _follow_candidate(self) -> None:
        observed = self.observed
        if observed.has_candidate and self._needs_description():
            self._note_overtaken()
            candidate = self._describe(observed.workload, observed.canary.release)
            candidate = replace(candidate, changes=candidate.changes or self._list_changes_of_stable())
            self.history = replace(self.history, candidate=candidate, is_stopped=False)
        self._note_pruned()
        last = self.history.candidate
        if last is None or self.history.is_stopped or observed.is_running:
            return
        # Without a controller, a canary also loses its requests when a pipeline promotes it.
        if observed.canary.has_controller or observed.is_rolled_back or self._list_withdrawn():
            shared = [change for change in last.changes if change.is_shared]
            self.history = leftovers.add(replace(self.history, is_stopped=True), shared, observed.now)

    def _list_changes_of_stable(self) -> tuple[ConfigChange, ...]:
        """Lists the changes of ConfigMaps that stable has got together with the canary's pod template.

        A checksum in both templates gives stable the content of a release, often just before its canary exists.
        """
        observed = self.observed
        changes = () if observed.canary.has_controller else self.history.list_sole_changes()
        deployed_at = observed.workload.template_changed_at or observed.now
        return tuple(change for change in changes if abs(deployed_at - change.written_at) <= attribution.SAME_TOOL)

    def _note_pruned(self) -> None:
        """Adds the deleted ConfigMaps that stable still needs to the candidate's changes.

        A tool deletes the ConfigMap with the earlier name when it deploys the canary.
        """
        observed = self.observed
        candidate = self.history.candidate
        serving = self._serving
        if candidate is None or self.history.is_stopped or observed.canary.tracked_configs:
            return
        deleted = {name for name, live in observed.config_maps.items() if live.digest == ABSENT}
        deleted -= {change.name for change in candidate.changes}
        pruned = tuple(
            ConfigChange(name, digest, ABSENT, observed.now, is_shared=True)
            for name, digest in serving.version.config_maps.items()
            if name in deleted and digest not in {ABSENT, UNKNOWN}
        )
        self.history = replace(self.history, candidate=replace(candidate, changes=candidate.changes + pruned))

    def _note_overtaken(self) -> None:
        """Notes as a leftover what a running release has written, if a commit has replaced it and taken that back.

        Stable pods can have started with its content until then.
        """
        if not self.history.is_stopped:
            self.history = leftovers.add(self.history, self._list_withdrawn(), self.observed.now)

    def _list_unpromoted(self) -> list[ConfigChange]:
        """What the candidate has written into the ConfigMaps of stable, unless stable has got it as a version."""
        candidate = self._candidate
        serving = self._serving
        # Without a controller, the candidate outlasts its promotion, and also the revert of that promotion.
        if serving.recorded_at > candidate.recorded_at:
            return []
        digests = serving.version.config_maps
        return [
            change for change in candidate.changes if change.is_shared and change.before == digests.get(change.name)
        ]

    def _list_withdrawn(self) -> list[ConfigChange]:
        return [change for change in self._list_unpromoted() if self._is_taken_back(change)]

    def _is_taken_back(self, change: ConfigChange) -> bool:
        """Whether the ConfigMap again has its settings from before the change.

        The commit that does so can have a later stamp. One more stamp alone takes nothing back.
        """
        before = self.contents.get(change.before)
        live = self.observed.config_maps.get(change.name)
        if before is None or live is None:
            return False
        released = self.contents.get(change.after, ConfigMap({}))
        has_earlier_settings = settings.list_lines(live) == settings.list_lines(before) != settings.list_lines(released)
        return has_earlier_settings or live.digest == change.before

    def _needs_description(self) -> bool:
        observed = self.observed
        known = self._candidate
        if known.release != observed.canary.release:
            return True
        if not observed.is_running:
            return False
        if self.history.is_stopped or not observed.workload.has_checksums_of(known):
            return True
        is_incomplete = not {UNKNOWN, ABSENT}.isdisjoint(known.version.config_maps.values())
        is_early = observed.now - known.recorded_at < 2 * SECOND_LOOK and not (known.changes or known.is_undo)
        is_read = observed.config_maps.keys() >= known.version.config_maps.keys()
        return (is_incomplete or is_early) and is_read and self._read_version(observed.workload) != known.version

    # -- one version

    def find_deployed(self) -> RecordedVersion | None:
        """The version of the workload that a revert writes, also if Flagger has not noticed it yet."""
        observed = self.observed
        history = self.history
        if not observed.canary.has_controller:
            return history.serving
        known = history.find(observed.canary.release)
        if known is not None and observed.workload.has_checksums_of(known):
            expected = {*known.version.config_maps.items(), *((left.name, left.after) for left in history.left_changes)}
            read = (name for name in known.version.config_maps if name in observed.config_maps)
            if all(observed.is_shared(name) or (name, observed.config_maps[name].digest) in expected for name in read):
                return known
        return self._describe(observed.workload, "")

    def _describe(self, workload: Workload, release: str) -> RecordedVersion:
        """The version of the workload with the ConfigMaps as they are now. Notes what has changed before it."""
        version = self._leave_out_undone(workload, self._read_version(workload))
        found = [self._find_change(name, digest, workload) for name, digest in version.config_maps.items()]
        is_named_undo = self.observed.canary.is_way_back and release == self.observed.canary.release
        return RecordedVersion(
            release,
            workload.template_hash,
            content_hash=workload.content_hash,
            version=version,
            recorded_at=self.observed.now,
            changes=tuple(filter(None, found)),
            suffix=self._choose_suffix(version),
            is_undo=self._is_undo(version, is_named_undo=is_named_undo),
        )

    def _read_version(self, workload: Workload) -> Version:
        sources = workload.config_sources
        live = self.observed.config_maps
        digests = {name: live[name].digest if name in live else UNKNOWN for name in sources.config_maps}
        _, _, tracked_secrets = self.observed.canary.config_digests.partition("/")
        secrets = (tracked_secrets or None) if sources.secrets else ""
        return replace(workload.identity, config_maps=digests, secrets=secrets)

    def _leave_out_undone(self, workload: Workload, version: Version) -> Version:
        """Returns ``version`` with the earlier content if people have undone only the pod template.

        Such an undo stands for the whole earlier version. The newer content becomes a leftover.
        """
        serving = self._serving
        last_good = self._last_good
        if not workload.has_checksums_of(last_good) or workload.has_checksums_of(serving):
            return version
        earlier = last_good.version.config_maps
        kept = (change for change in serving.changes if version.config_maps.get(change.name) == change.after)
        left = [change for change in kept if change.name in earlier]
        self.history = leftovers.add(self.history, left, self.observed.now)
        return replace(
            version, config_maps=version.config_maps | {change.name: earlier[change.name] for change in left}
        )

    def _find_change(self, name: str, digest: str, workload: Workload) -> ConfigChange | None:
        observed = self.observed
        stable_digests = self._serving.version.config_maps
        is_renamed = name not in stable_digests
        before = _find_renamed(name, stable_digests, workload) if is_renamed else stable_digests[name]
        if before == digest or UNKNOWN in {before, digest}:
            return None

        just_before = (
            None
            if is_renamed
            else attribution.find_before(name, workload, history=self.history, observed=observed, stable_digest=before)
        )
        if just_before is not None:
            self._note_other_change(name, before, just_before)
            before = just_before.digest
        if before == digest:
            return None

        old = self.contents.get(before)
        new = self.contents.get(digest)
        keys = new.list_changed_keys(old) if old is not None and new is not None else []
        write = observed.config_maps[name].find_write(keys)
        written_at = write.at if write is not None else observed.now
        is_shared = observed.is_shared(name) and not is_renamed
        return ConfigChange(
            name, before, after=digest, written_at=written_at, keys=tuple(keys[:_MAX_KEYS]), is_shared=is_shared
        )

    def _is_undo(self, version: Version, *, is_named_undo: bool) -> bool:
        """Whether the release of ``version`` is an undo.

        ``is_named_undo`` says that the controller's names show one. They decide where the content is unknown.
        """
        serving = self._serving.version
        previous = self.history.previous
        if UNKNOWN in {*version.config_maps.values(), *serving.config_maps.values()}:
            return is_named_undo
        if version.matches(serving):
            # It replaces the stable pods that can have content of a stopped release.
            return is_named_undo or self._has_stopped_content()
        if previous is None or UNKNOWN in previous.version.config_maps.values():
            return is_named_undo
        return self._returns_to(self._last_good.version, version)

    def _returns_to(self, earlier: Version, version: Version) -> bool:
        """Whether ``version`` is a return to ``earlier``.

        A stamp hides no return, but a row of releases that change only a stamp goes nowhere.
        """
        is_earlier = settings.are_equal(version, earlier, self.contents)
        is_serving = settings.are_equal(version, self._serving.version, self.contents)
        return version.matches(earlier) or (is_earlier and not is_serving)

    def _has_stopped_content(self) -> bool:
        """Whether a stopped release has written content into the ConfigMaps of stable.

        What an interrupted undo has left does not count, because it is the content of the last good version.
        """
        stopped = (*self._list_unpromoted(), *self.history.left_changes)
        last_good = self._last_good.version.config_maps
        return any(change.after != last_good.get(change.name) for change in stopped)

    def _choose_suffix(self, version: Version) -> str:
        namesakes = [recorded for recorded in self.history.stable if recorded.version.has_images_of(version)]
        if same := next((recorded for recorded in namesakes if recorded.version.matches(version)), None):
            return same.suffix
        return hashlib.sha256(msgspec.json.encode(version)).hexdigest()[:_SUFFIX_DIGITS] if namesakes else ""

    # -- between releases

    def _follow_leftover(self) -> None:
        leftover = self.history.leftover
        observed = self.observed
        if leftover is None:
            return
        if not leftovers.is_accepted(leftover, observed):
            self.history = replace(self.history, leftover=leftovers.follow(leftover, observed))
            return
        self.history = replace(self.history, leftover=None)
        for change in leftover.changes:
            if change.name in observed.config_maps:
                self._note_other_change(change.name, change.before, observed.config_maps[change.name])

    def _follow_other_changes(self) -> None:
        """Notes the changes between releases. Content that has stood for a while is what the service runs with."""
        observed = self.observed
        history = self.history
        last = self._candidate if observed.is_running else self._serving
        left = {change.name for change in history.left_changes}
        for name, digest in last.version.config_maps.items():
            live = observed.config_maps.get(name)
            if live is None or live.digest == digest or name in left or self._can_be_release(name, digest):
                continue
            write = live.find_write(())
            deployed_at = observed.workload.template_changed_at  # the controller can be about to begin a release
            if write is not None and observed.now - max(write.at, deployed_at or write.at) > attribution.SAME_TOOL:
                self._note_other_change(name, digest, live)

    def _can_be_release(self, name: str, digest: str) -> bool:
        observed = self.observed
        candidate = self.history.candidate
        if digest == UNKNOWN:
            return candidate is not None  # otherwise this read only makes up for a failed one
        # Content of another version is one half of its release or of an undo, whose pods can follow much later.
        of_versions = {recorded.version.config_maps.get(name) for recorded in self.history.versions}
        return observed.config_maps[name].digest in of_versions or not observed.is_shared(name)

    def _note_other_change(self, name: str, old_digest: str, new: ConfigMap) -> None:
        history = self.history

        def update(recorded: RecordedVersion) -> RecordedVersion:
            version = recorded.version
            if version.config_maps.get(name) != old_digest or old_digest == new.digest:
                return recorded
            version = replace(version, config_maps=version.config_maps | {name: new.digest})
            if old_digest == UNKNOWN:
                return replace(recorded, version=version) if recorded is history.serving else recorded
            return replace(recorded, version=version, changed_later=tuple(sorted({*recorded.changed_later, name})))

        self.contents[new.digest] = new
        candidate = update(history.candidate) if history.candidate is not None else None
        self.history = replace(history, stable=tuple(map(update, history.stable)), candidate=candidate)


def _find_renamed(name: str, stable_digests: dict[str, str], workload: Workload) -> str:
    """Returns the digest of a ConfigMap under its earlier name, or ``UNKNOWN``.

    Kustomize gives each content its own name, which ends with a hash.
    """
    stem, _, _ = name.rpartition("-")
    dropped = (old for old in stable_digests if old not in workload.config_sources.config_maps)
    return next((stable_digests[old] for old in dropped if old.rpartition("-")[0] == stem), UNKNOWN)
