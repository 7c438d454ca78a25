"""Infers from records and ReplicaSets what was stable, for the time that the log does not cover. Pure.

That is the time before an upgrade or before ``protect``, and that in which no leader ran.
"""

import functools
import itertools
from typing import NamedTuple

from daemon.features.revert.facts import RevertFacts
from daemon.model.canary import PRIMARY_CHANGING, Workload
from daemon.model.revision import PodTemplate, newest

Past = list[PodTemplate | None]
"""The templates that were stable, the newest first. None stands for one that the history no longer has."""


class Inferred(NamedTuple):
    serving: PodTemplate | None
    serving_revision: str
    by_records: Past
    by_replica_sets: Past


def infer(facts: RevertFacts, deployed: PodTemplate) -> Inferred:
    revision, by_replica_sets = _name_serving(facts), _list_stable_history(facts)
    if not facts.canary.has_controller:
        return Inferred(deployed, revision, [None], by_replica_sets)
    by_records = _list_recorded(facts, revision, deployed)
    primary = as_template(facts.state.stable) if facts.state.stable is not None else None
    return Inferred(by_records[0] or _find_in_history(facts, primary), revision, by_records, by_replica_sets)


def find_replaced(facts: RevertFacts, inferred: Inferred) -> PodTemplate | None:
    """The last stable template with another spec. The records know it only if they have the last promotion."""
    last = newest(record for record in facts.revisions if record.promoted_at)
    is_recorded = last is not None and last.revision == inferred.serving_revision
    sources = inferred.by_records if is_recorded else [], inferred.by_replica_sets
    has_serving_spec = functools.partial(has_same_spec, inferred.serving)
    found = (next(itertools.dropwhile(has_serving_spec, past), None) for past in sources)
    return next(filter(None, found), None)


def has_same_spec(first: PodTemplate | None, second: PodTemplate | None) -> bool:
    return first is not None and second is not None and first.identity.has_spec_of(second.identity)


def as_template(workload: Workload) -> PodTemplate:
    """For a comparison. It has no document that a revert could write."""
    return PodTemplate("", 0, workload.template_hash, workload.all_images, {}, content_hash=workload.content_hash)


def find_named(facts: RevertFacts, revision: str, deployed: PodTemplate) -> PodTemplate | None:
    """The template for which the controller has the name ``revision``."""
    if not revision:
        return None
    hashes = {record.template_hash for record in facts.revisions if record.revision == revision}
    known = (*facts.history, deployed)
    named = (template for template in known if template.revision == revision or template.template_hash in hashes)
    return next(named, None)


def _name_serving(facts: RevertFacts) -> str:
    canary = facts.canary
    if canary.has_controller:
        is_promoting = canary.phase in PRIMARY_CHANGING or canary.promotion_failed
        return canary.revision if is_promoting else canary.promoted_revision
    promoted = newest(record for record in facts.revisions if record.promoted_at is not None)
    return promoted.revision if promoted is not None and promoted.images == facts.state.workload.all_images else ""


def _list_recorded(facts: RevertFacts, serving_revision: str, deployed: PodTemplate) -> Past:
    """Each record names the stable version at its start. That also shows versions that have no record themselves."""
    names = []
    for record in sorted(facts.revisions, key=lambda record: record.started_at or record.created_at):
        names += [record.stable_template, record.revision if record.promoted_at else ""]
    names.append(facts.canary.promoted_revision)
    return [find_named(facts, name, deployed) for name in (serving_revision, *filter(None, reversed(names)))]


def _list_stable_history(facts: RevertFacts) -> Past:
    by_number = {number: template for template in facts.served for number in template.numbers}
    return [_find_in_history(facts, by_number[number]) for number in sorted(by_number, reverse=True)]


def _find_in_history(facts: RevertFacts, stable: PodTemplate | None) -> PodTemplate | None:
    """Flagger's primary has a copy of the template, with other labels. Other clients can change that copy further."""
    if stable is None or stable in facts.history:
        return stable
    same_images = [template for template in facts.history if template.images == stable.images]
    same_version = [template for template in same_images if template.version == stable.version]
    same_content = [template for template in same_version if template.content_hash == stable.content_hash]
    # The history can have dropped the original, and kept a canary with the same images that was never stable.
    unpromoted = {record.template_hash for record in facts.revisions if record.milestones.promoted_at is None}
    possible_originals = [
        template
        for template in same_images
        if template.template_hash not in unpromoted and not _is_created_later(template, stable)
    ]
    candidates = same_content or same_version or possible_originals
    return candidates[-1] if len({template.version for template in candidates}) == 1 else None


def _is_created_later(template: PodTemplate, other: PodTemplate) -> bool:
    return template.created_at is not None and other.created_at is not None and template.created_at > other.created_at
