"""The log as a revert reads it: what serves, what is deployed, and the way back. Pure."""

import dataclasses
from collections.abc import Mapping, Sequence

from daemon.model import lineage
from daemon.model.configuration import ConfigHistory, RecordedVersion
from daemon.model.revision import PodTemplate, RevisionPhase
from daemon.model.version import have_same_checksums
from daemon.revert.policy import inferred
from daemon.revert.policy.entries import NO_ENTRY, Entry, describe_unknown, describe_workload, of_log, of_template
from daemon.revert.policy.facts import ConfigFacts, RevertFacts
from daemon.revert.stable_log.policy.content import ConfigMap
from daemon.revert.stable_log.policy.observation import Observation, as_replica_set_has_it
from daemon.revert.stable_log.policy.updates import HistoryUpdate


@dataclasses.dataclass(frozen=True, slots=True)
class Log:
    """The versions that matter for a revert. ``NO_ENTRY`` stands for one that does not exist, or that nothing shows."""

    serving: Entry
    """What the stable pods run, or begin to run in a promotion."""
    serving_revision: str
    """The name under which ``serving`` was last released. Empty if that is unknown."""
    earlier: Sequence[Entry]
    """All versions that the stable pods have run before, the newest first."""
    way_back: Sequence[Entry]
    """The last good version and those before it, as in ``Lineage.way_back``, without those that a revert has
    replaced."""
    undone: Entry
    """The version from which people have returned to ``serving``."""
    renewed: Entry
    """The earlier template of ``serving``, if its last release has changed no known part of the version."""
    deployed: Entry
    """The version of the workload that a revert writes."""
    incoming: Entry
    """What the pods of the canary run, or are about to run."""

    @property
    def last_good(self) -> Entry:
        return next(iter(self.way_back), NO_ENTRY)

    @property
    def previous(self) -> Entry:
        """The version before ``serving``, good or not."""
        return next((entry for entry in self.earlier if not entry.is_same(self.serving)), NO_ENTRY)

    @property
    def is_undo(self) -> bool:
        return self.undone is not NO_ENTRY

    @property
    def has_returned(self) -> bool:
        """Whether ``serving`` is the result of an undo.

        It is also true if people have only taken away what an unpromoted release had left, or unknown content.
        """
        return self.is_undo or self.serving.has_returned

    def find_content(self, template: PodTemplate) -> Entry:
        """Returns the entry of a template, which stands for the last content with which the template was stable."""
        stable = [entry for entry in (self.serving, *self.earlier) if have_same_checksums(entry.template, template)]
        own = min(stable, key=lambda entry: entry.template != template, default=of_template(template))
        return of_log(own.recorded, template)


def read(facts: RevertFacts) -> Log:
    template = inferred.find_deployed(facts)
    entries, predecessor, serving_revision = inferred.read_past(facts, template)
    serving, *earlier = entries
    traced = lineage.trace(entries)
    reverted = _list_reverted(facts, traced.stack)
    deployed = _describe(template, facts.configuration.deployed, is_undo=facts.is_way_back)
    stored = facts.configuration.history
    is_renewed = predecessor.has_spec_of(serving) and (stored.previous is None or serving.recorded.is_repeated)
    return Log(
        serving,
        serving_revision,
        earlier,
        way_back=[entry for entry in traced.way_back if entry not in reverted],
        undone=traced.undone or NO_ENTRY,
        renewed=predecessor if is_renewed else NO_ENTRY,
        deployed=deployed,
        incoming=deployed if facts.canary.has_controller else _describe_canary(facts),
    )


def _list_reverted(facts: RevertFacts, stack: Sequence[Entry]) -> list[Entry]:
    """Lists the entries of ``stack`` that a revert has replaced.

    A reverted version can still precede the next release, if a deployment tool has undone the revert.
    """
    # Flagger's releases of one template share a record, which is about the last of them.
    last_by_revision = {entry.recorded.revision: entry for entry in reversed(stack)}
    reverted = {record.revision for record in facts.revisions if record.phase is RevisionPhase.REVERTED}
    return [last_by_revision[revision] for revision in reverted & last_by_revision.keys()]


def _describe(template: PodTemplate, recorded: RecordedVersion | None, *, is_undo: bool = False) -> Entry:
    """Builds the entry of a template. ``is_undo`` counts only if the log does not have this template."""
    if recorded is not None and recorded.version.has_spec_of(template.identity):
        return of_log(recorded, template)
    return of_template(template, is_undo=is_undo)


def _describe_canary(facts: RevertFacts) -> Entry:
    workload = facts.canary_workload
    template = describe_unknown("the canary") if workload is None else describe_workload(workload)
    return _describe(template, facts.configuration.history.candidate)


def catch_up(
    facts: RevertFacts, history: ConfigHistory, config_maps: Mapping[str, ConfigMap], copies: Mapping[str, ConfigMap]
) -> ConfigFacts:
    """Brings the stored history up to date with what a revert has just read.

    The leader can be a moment behind, or away. So a revert applies the same update as the leader.
    """
    if not history.versions:
        return ConfigFacts(config_maps=config_maps)

    canary = dataclasses.replace(facts.canary, is_way_back=facts.is_way_back)
    state = facts.state
    if canary.has_controller:
        workload = as_replica_set_has_it(state.workload, canary, facts.history)
        stable = state.stable
    else:
        workload = facts.canary_workload or state.workload
        stable = state.workload

    # Only the leader lets time pass, because the clock of a laptop can be wrong.
    now = max(recorded.recorded_at for recorded in history.versions)
    observed = Observation(
        now,
        canary,
        workload=workload,
        stable=stable,
        is_rolled_back=facts.is_rolled_back,
        config_maps=config_maps,
        copies=copies,
    )

    update = HistoryUpdate(history, observed)
    update.run()
    deployed = update.find_deployed()
    return ConfigFacts(update.history, deployed, config_maps, update.contents)
