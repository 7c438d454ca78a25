"""Gives the records of earlier releases the present form, when a client reads them.

An outdated definition drops the fields that it lacks, so a record of this release can have an earlier form too.
"""

import collections
import dataclasses
import operator
from collections.abc import Mapping
from typing import Any

from daemon.migrations import names, sentences, verdicts
from daemon.model.revision import CanaryRevision, Changes, EntryKind, Milestones
from daemon.model.rollback import Grounds, Rollback
from daemon.util.parsing.lenient import at, sequence

_INGRESS_MATCH = ("host", "path", "pathType")


def upgrade_rollback(document: Mapping[str, Any]) -> Mapping[str, Any]:
    """A ``Rollback`` of any release in the current form."""
    upgraded: dict[str, Any] = names.ROLLBACK.upgrade(dict(document))
    status = upgraded.get("status")
    if isinstance(status, dict) and isinstance(status.get("originals"), list):
        status["originals"] = _upgrade_originals([one for one in status["originals"] if isinstance(one, dict)])
    return upgraded


def upgrade_revision(document: Mapping[str, Any]) -> Mapping[str, Any]:
    """A ``CanaryRevision`` of any release in the current form."""
    upgraded: dict[str, Any] = names.CANARY_REVISION.upgrade(dict(document))
    status: Any = upgraded.get("status")
    # Up to version 0.4, ``finish`` stored the rules that it had closed.
    if originals := sequence(at(status, "finish", "originals")):
        closed = sequence(status.get("closedRules"))
        status["closedRules"] = [*closed, *(one for one in originals if one not in closed)]
    return upgraded


def complete_rollback(record: Rollback) -> Rollback:
    """Adds the facts of a ``Rollback`` that an earlier release has stored only in texts."""
    return dataclasses.replace(
        sentences.complete_message(record),
        grounds=sentences.read_grounds(record) if record.grounds == Grounds() else record.grounds,
        follow_ups=tuple(map(sentences.complete_follow_up, record.follow_ups)),
    )


def complete_revision(record: CanaryRevision) -> CanaryRevision:
    """Adds the facts of a ``CanaryRevision`` that an earlier release has stored only in texts."""
    checks = tuple(map(verdicts.complete_check, record.checks))
    milestones = _read_milestones(record) if record.milestones == Milestones() else record.milestones
    timeline = tuple(map(sentences.complete_entry, record.timeline))
    gates = tuple(map(sentences.complete_gate, record.gates))
    stored = (*record.checks, *record.timeline, *record.gates)
    is_complete = all(map(operator.is_, (*checks, *timeline, *gates), stored, strict=True))
    if is_complete and milestones == record.milestones:
        return record
    return dataclasses.replace(record, checks=checks, milestones=milestones, timeline=timeline, gates=gates)


def _read_milestones(record: CanaryRevision) -> Milestones:
    entries = [one for one in record.timeline if one.kind is EntryKind.PHASE]
    times = {one.key: one.last_at or one.at for one in entries}
    undo_at = times.get("way back")
    return Milestones(
        promoted_at=times.get("Promoted"),
        failed_at=times.get("Failed"),
        closed_at=entries[-1].at if entries and entries[-1].key == "routes closed" else None,
        is_undo=undo_at is not None and undo_at >= times.get(f"run {record.attempt}", undo_at),
    )


def upgrade_changes(before: CanaryRevision, changed: Changes) -> Changes:
    """Adds the closed rules to a write that replaces ``finish``. They can have been read from that field, so the write
    must store them."""
    if "finish" in changed and before.finish is not None:
        return {"closed_rules": before.closed_rules, **changed}
    return changed


def with_old_trigger(rollback: Mapping[str, Any]) -> dict[str, Any]:
    """Gives a ``Rollback`` a trigger that the first definition accepts. Its nearest trigger to a detection is
    ``Criteria``."""
    trigger = next((old for old, new in names.TRIGGERS.items() if new == rollback["spec"]["trigger"]), "Criteria")
    return {**rollback, "spec": {**rollback["spec"], "trigger": trigger}}


def _upgrade_originals(originals: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Gives the entries of ``status.originals`` their common form. In earlier releases, each route kind has its own."""
    upgraded: list[dict[str, Any]] = names.ORIGINAL.upgrade(originals)
    replaced_by_rule = collections.defaultdict(list)
    for before, entry in zip(originals, upgraded, strict=True):
        written = entry.get("replacedWith")
        if entry.get("field") != "backend" or not isinstance(written, dict):
            continue
        if before["field"] != "backend":
            replaced_by_rule[str([entry.get(key) for key in ("route", "section", "rule")])].append(written)
        elif match := {key: written.pop(key) for key in _INGRESS_MATCH if key in written}:
            # A path of an Ingress is now a rule with one backend, and its host and path are its name.
            written["match"] = match
            entry.update(ruleName=f"{match.get('host', '')}{match.get('path', '')}", index=0)
    for replaced in replaced_by_rule.values():
        for written in replaced if len(replaced) > 1 else ():
            written["backends"] = len(replaced)
    return upgraded
