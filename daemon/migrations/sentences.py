"""Reads facts from the sentences of a record. Up to schema version 14, a record had only the sentences.

The patterns are those of that time. They do not follow a change of today's sentences.
"""

import dataclasses
import re

from daemon.model.revision import EntryKind, TimelineEntry
from daemon.model.rollback_status import GITOPS, FollowUp

_ALERT = re.compile(r"(?P<name>.+?) (?:(?P<fires>fires)|is resolved): ")
_RAISED_ROUTE = re.compile(r"(?:\) raised|commit to(?: the Helm values of)?) (\w+ [^\s/]+/[^\s:;]+)")


def complete_entry(entry: TimelineEntry) -> TimelineEntry:
    """Adds the facts of an alert or a hold to a timeline entry. Returns the same object if it lacks nothing."""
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
