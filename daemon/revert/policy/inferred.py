"""Completes the log from ReplicaSets, and from what ``recorded_stable`` infers. Pure.

The log lacks the time before an upgrade or before ``protect``, and that in which no leader ran. Each of the three
sources lists a part of what stable has run, the newest first. Where they agree, the one that knows more counts.
"""

import difflib
import itertools
from collections.abc import Sequence
from typing import NamedTuple

from daemon.cluster.policy import recorded_stable
from daemon.model.canary import read_spec_hash
from daemon.model.configuration import RecordedVersion
from daemon.model.revision import CanaryRevision, PodTemplate, RevisionPhase, newest
from daemon.model.version import have_same_checksums
from daemon.revert.policy.entries import (
    NO_ENTRY,
    Entry,
    describe_dropped,
    describe_unknown,
    describe_workload,
    of_log,
    of_template,
)
from daemon.revert.policy.facts import RevertFacts


class Past(NamedTuple):
    entries: list[Entry]
    """The versions that stable has run, the newest first. The first one serves."""
    predecessor: Entry
    """The last entry with another pod template. Unlike the log, this also shows a restart or a new label."""
    serving_revision: str


def read_past(facts: RevertFacts, deployed: PodTemplate) -> Past:
    by_records = _list_recorded(facts, deployed)
    by_replica_sets = _list_served(facts)
    serving = by_records[0]
    inferred = _merge(by_records, by_replica_sets, serving)
    logged = [_add_template(facts, recorded, serving.template) for recorded in facts.configuration.history.stable]
    head, *earlier = _merge(logged, inferred, serving)
    entries = [of_log(head.recorded, serving.template), *earlier]
    predecessors = (_find_predecessor(source, serving) for source in (by_records, by_replica_sets))
    predecessor = max(predecessors, key=lambda entry: entry.is_kept)
    return Past([*entries, NO_ENTRY, *_list_older(facts, entries[-1])], predecessor, serving.recorded.revision)


def find_deployed(facts: RevertFacts) -> PodTemplate:
    """Finds the pod template that the workload has, if possible as its ReplicaSet has it.

    A ReplicaSet has the defaults of the API in its template, and a Rollout has none. Its revision connects them.
    """
    workload = facts.state.workload
    same = (template for template in reversed(facts.history) if template.template_hash == workload.template_hash)
    named = (template for template in facts.history if template.revision == facts.canary.revision != "")
    return next(itertools.chain(same, named), describe_workload(workload))


def find_named(facts: RevertFacts, revision: str, deployed: PodTemplate) -> PodTemplate | None:
    """The template for which the controller has the name ``revision``."""
    hashes = {record.template_hash for record in facts.revisions if record.revision == revision != ""}
    known = (*facts.history, deployed)
    named = (template for template in known if template.revision == revision != "" or template.template_hash in hashes)
    return next(named, None)


def _merge(better: Sequence[Entry], other: Sequence[Entry], serving: Entry) -> list[Entry]:
    """Returns ``better`` plus the pod specs that only ``other`` has. A revert must not pass over one of those."""
    # A source can be behind the cluster, so both begin with the spec that serves.
    (_, *head), *better_runs = _group_by_spec([serving, *better])
    _, *other_runs = _group_by_spec([serving, *other])
    better_specs, other_specs = ([run[0].version.spec for run in runs] for runs in (better_runs, other_runs))
    differences = difflib.SequenceMatcher(a=better_specs, b=other_specs, autojunk=False).get_opcodes()
    merged = head or [serving]
    for change, start, end, other_start, other_end in differences:
        missed = itertools.chain(*other_runs[other_start:other_end]) if change != "equal" else ()
        # A template that cannot be identified can be one that `better` has too, as long as that has any left.
        merged += (entry for entry in missed if entry.is_kept or start == len(better_runs))
        merged += itertools.chain(*better_runs[start:end])
    return merged


def _find_predecessor(entries: Sequence[Entry], serving: Entry) -> Entry:
    return next(itertools.dropwhile(serving.has_template_of, entries), NO_ENTRY)


def _group_by_spec(entries: Sequence[Entry]) -> list[list[Entry]]:
    return [list(run) for _, run in itertools.groupby(entries, key=lambda entry: entry.version.spec)]


# -- the sources


def _add_template(facts: RevertFacts, recorded: RecordedVersion, serving: PodTemplate) -> Entry:
    """Gives a logged version its pod template. If no ReplicaSet has its own, another one of that version is as good."""

    def rank(template: PodTemplate) -> tuple[bool, ...]:
        is_own = template.template_hash == recorded.template_hash or template.revision == recorded.revision
        return is_own, have_same_checksums(template, recorded), template == serving

    same = (template for template in (*reversed(facts.history), serving) if template.identity.matches(recorded.version))
    dropped = describe_dropped(recorded, recorded.version.images)
    return of_log(recorded, max(same, key=rank, default=dropped))


def _list_recorded(facts: RevertFacts, deployed: PodTemplate) -> list[Entry]:
    """Lists the stable versions that the records show, the newest first. The first one serves."""
    if not facts.canary.has_controller:
        return [_describe_stable_deployment(facts, deployed)]
    images = {record.revision: record.images for record in facts.revisions}

    def describe(revision: recorded_stable.StableRevision) -> Entry:
        # Without a ReplicaSet, its images still show that a canary can be its return.
        dropped = describe_unknown(*images.get(revision.name, [f"revision {revision.name}"]))
        template = find_named(facts, revision.name, deployed) or dropped
        return of_template(template, revision.name, is_undo=revision.is_undo, is_trusted=True)

    serving, *earlier = map(describe, recorded_stable.list_revisions(facts.canary, facts.revisions))
    if not serving.is_kept and facts.state.stable is not None:
        original = _find_original(facts, describe_workload(facts.state.stable))
        serving = of_template(original, serving.recorded.revision, is_undo=serving.is_undo)
    return [serving, *earlier]


def _describe_stable_deployment(facts: RevertFacts, deployed: PodTemplate) -> Entry:
    """Describes the version of the stable Deployment of a canary without a controller.

    Its records have the templates of the canary. Only their images lead to stable.
    """
    promoted = newest(record for record in facts.revisions if record.promoted_at is not None)
    if promoted is None:
        return of_template(deployed)
    # The history can have dropped a template before it returned. Otherwise its numbers show whether that was an undo.
    is_back = read_spec_hash(promoted.stable_content) == deployed.identity.spec_hash
    is_released = promoted.identity.has_images_of(deployed.identity)
    is_undo = promoted.phase is RevisionPhase.REVERTED if is_back else is_released and promoted.milestones.is_undo
    revision = promoted.revision if is_released else ""
    return of_template(deployed, revision, is_undo=is_undo and not deployed.earlier_numbers)


def _list_served(facts: RevertFacts) -> list[Entry]:
    by_number = {number: template for template in facts.served for number in template.numbers}
    return [of_template(_find_original(facts, by_number[number])) for number in sorted(by_number)[::-1]]


def _find_original(facts: RevertFacts, stable: PodTemplate) -> PodTemplate:
    """Finds the template in the workload's history from which a stable template comes.

    Flagger's primary has a copy of the template, with other labels. Other clients can change that copy further.
    """
    if stable in facts.history:
        return stable
    same_images = [template for template in facts.history if template.identity.has_images_of(stable.identity)]
    same_version = [template for template in same_images if template.identity.has_spec_of(stable.identity)]
    same_content = [template for template in same_version if have_same_checksums(template, stable)]
    # The history can have dropped the original, and kept a canary with the same images that was never stable.
    unpromoted = {record.template_hash for record in facts.revisions if record.milestones.promoted_at is None}
    possible_originals = [
        template
        for template in same_images
        if template.template_hash not in unpromoted and not _is_created_later(template, stable)
    ]

    candidates = same_content or same_version or possible_originals
    if len({template.version for template in candidates}) == 1:
        return candidates[-1]
    return describe_dropped(stable, stable.images)


def _is_created_later(template: PodTemplate, other: PodTemplate | CanaryRevision) -> bool:
    return template.created_at is not None and other.created_at is not None and template.created_at > other.created_at


def _list_older(facts: RevertFacts, oldest: Entry) -> list[Entry]:
    """Lists the templates from before all sources. A return to one is an undo, but they can have failed as canaries."""
    # If the history had dropped the oldest one before it returned, its number shows no order. The records have a time.
    if any(_is_created_later(oldest.template, record) for record in facts.revisions):
        return []
    older = (template for template in facts.history if min(template.numbers) < min(oldest.template.numbers))
    return [
        of_template(describe_dropped(template, template.images))
        for template in sorted(older, key=lambda template: -min(template.numbers))
    ]
