"""Reads facts from the sentences of a record. Up to schema version 14, a record had only the sentences.

The patterns are those of that time. They do not follow a change of today's sentences.
"""

import dataclasses
import re

from daemon.migrations import names
from daemon.model.revision import EntryKind, GateRecord, TimelineEntry
from daemon.model.rollback import Grounds, Rollback, Trigger
from daemon.model.rollback_status import GITOPS, FollowUp

_CODES = """
    alert-fires rollback-requested canary-is-worse already-rolling-back rollback-active alert-pauses
    alert-suppressed alert-resumed alert-resolved resolved-keeps-rollback nothing-to-resume firing-after-resolved
    policy-ignores no-rule-matches name-not-polled watchdog malformed truncated unmatched not-permitted
    route-unreadable ambiguous names-stable names-another-version controller-state alert-older-than-revision
    already-handled drill-on-real-canary no-active-canary promotion-in-progress stable-not-ready promotion-failed
    deadline-exceeded write-rejected failure-accepted new-revision-began revision-promoted released canary-gone
    dry-run alert-after-promotion revert-in-progress paused open state-unknown unknown-profile check-failed
    check-running check-undecided soaking weight-is-no-step approval-missing approval-of-another-revision
    approval-expired approval-used approved no-rollback recorded
"""
_REASONS = frozenset({*_CODES.split(), *names.REASONS})
_AFTER_PROMOTION = "alert-after-promotion"
_OLDER_TROUBLE = "the service was in trouble before this release, and still is"
_UNDO = " has undone the revert"
_PROBABILITY = re.compile(r"; (if requests fail independently, )?a false alarm (this strong )?happens once in [^;)]*")
_ALERT = re.compile(r"(?P<name>.+?) (?:(?P<fires>fires)|is resolved): ")
_RAISED_ROUTE = re.compile(r"(?:\) raised|commit to(?: the Helm values of)?) (\w+ [^\s/]+/[^\s:;]+)")


def remove_probability(evidence: str) -> str:
    """The evidence without the probability of a false alarm."""
    return _PROBABILITY.sub("", evidence)


def _split_code(text: str) -> tuple[str, str]:
    """The code with which a text begins, and the rest. The code is empty if the text has none."""
    code, separator, rest = text.partition(": ")
    return (code, rest) if separator and code in _REASONS else ("", text)


def _read_statement(detail: str) -> str:
    """The detail of a decision without the command that ends it. Empty if it has no command."""
    statement = (
        detail.partition(": pullback ")[0].partition("; to repair it: ")[0].removesuffix("; revert the workload")
    )
    return "" if statement == detail else statement


def read_grounds(record: Rollback) -> Grounds:
    """The facts in the reason of a rollback. Only Pullback's own words get a shorter form."""
    code, text = _split_code(record.reason)
    text = remove_probability(text)
    return Grounds(
        code=_AFTER_PROMOTION if record.reason.startswith(_AFTER_PROMOTION) else code,
        text="" if record.trigger is Trigger.MANUAL or text == record.reason else text,
        is_older_trouble=_OLDER_TROUBLE in record.reason,
        undo=record.reason.partition("; ")[0] if _UNDO in record.reason else "",
    )


def complete_message(record: Rollback) -> Rollback:
    """Adds the parts of a rollback's message that the record lacks.

    A replica of 0.12.0 replaces the message, and leaves its parts. So a part counts only if the message contains it.
    """
    code, text = _split_code(record.message)
    has_ending = record.ending and record.ending in record.message
    has_statement = record.statement and record.statement in record.message
    return dataclasses.replace(
        record,
        ending=record.ending if has_ending else text if code else "",
        statement=record.statement if has_statement else _read_statement(text),
    )


def complete_gate(gate: GateRecord) -> GateRecord:
    """Separates the command and the probability from the answer of a gate. Returns the same object if it has neither.

    The detail of a pause ends with the words of a person, so it stays whole.
    """
    if gate.statement or gate.reason == "paused":
        return gate
    detail = remove_probability(gate.detail)
    statement = _read_statement(detail)
    return dataclasses.replace(gate, detail=detail, statement=statement) if statement or detail != gate.detail else gate


def complete_entry(entry: TimelineEntry) -> TimelineEntry:
    """Adds the facts of an alert or a hold to a timeline entry, and removes the probability of a false alarm from it.
    Returns the same object if it has the present form."""
    if _PROBABILITY.search(entry.text) and not entry.is_by_person:
        entry = dataclasses.replace(
            entry, text=remove_probability(entry.text), subject=remove_probability(entry.subject)
        )
    if entry.subject:
        return entry
    if entry.kind is EntryKind.CHECK and entry.key in {"hold", "strike"}:
        return dataclasses.replace(entry, subject=entry.text.partition(": ")[2])
    if entry.kind is EntryKind.ALERT and (alert := _ALERT.match(entry.text)):
        is_ignored = ": ignored, " in entry.text
        return dataclasses.replace(entry, subject=alert["name"], is_firing=bool(alert["fires"]), is_ignored=is_ignored)
    return entry


def complete_follow_up(follow_up: FollowUp) -> FollowUp:
    """Adds the drift and its routes to the follow-up of a GitOps object, if its detail names them."""
    if follow_up.kind not in GITOPS or follow_up.drift:
        return follow_up
    routes = tuple(dict.fromkeys(_RAISED_ROUTE.findall(follow_up.detail)))
    if follow_up.is_finished and not routes:
        return follow_up
    start = follow_up.detail.find(f"{follow_up.kind} {follow_up.name} (")
    return dataclasses.replace(follow_up, drift=follow_up.detail[max(0, start) :], routes=routes)
