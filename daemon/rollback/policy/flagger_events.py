"""Finds in Flagger's Events why it has failed a revision. The status of a failed ``Canary`` does not say it.

All of these Events have the reason ``Synced``, so only their messages differ. Any of them can be missing: after 25
Events about one object, Flagger's client sends only one in five minutes. Stored facts therefore decide first.
"""

import datetime
import re
from collections.abc import Iterable

from daemon.model.controller_failure import ControllerFailure, FailureKind
from daemon.model.event import Event
from daemon.model.revision import CanaryRevision, EntryKind

_FORMS = {
    FailureKind.CHECK: (
        r"Halt \S+ advancement (?:external|pre-rollout) check (?P<check>.+?) failed ?(?P<quote>.*)",
        r"Halt \S+ advancement (?P<check>.+?) (?P<quote>\S+ [<>] \S+)$",
    ),
    FailureKind.MEASUREMENT: (
        r"Halt advancement (?P<quote>no values found) for (?:custom )?metric: (?P<check>[^:]+)",
        r"Halt advancement (?P<quote>no values found) for \S* metric (?P<check>\S+)",
        r"(?:Prometheus|Metric) query failed for (?P<check>[^:]+): (?P<quote>.*)",
        r"Metric template (?P<check>\S+) (?P<quote>.*)",
        r"(?P<quote>(?:Prometheus query failed|Metric query failed|Error building Prometheus client).*)",
    ),
    FailureKind.WEBHOOK: (r"Rollback check (?P<check>.+) passed$",),
    FailureKind.DEADLINE: (
        r"canary (?:deployment|daemonset) \S+ not ready[^:]*: (?P<quote>.*)",
        r"Rolling back \S+ progress deadline exceeded ?(?P<quote>.*)",
    ),
    FailureKind.STABLE_NOT_READY: (r"(?:primary daemonset )?\S+-primary\.\S+ not ready: (?P<quote>.*)",),
}
_THRESHOLD = re.compile(r"Rolling back \S+ failed checks threshold reached")
_OF_CHECKS = frozenset({FailureKind.CHECK, FailureKind.MEASUREMENT})
_LAST_PASS = datetime.timedelta(seconds=5)
"""Flagger sends the Events of the pass that fails a revision within this time before the failure."""


def find_failure(record: CanaryRevision, events: Iterable[Event], failed_at: datetime.datetime) -> ControllerFailure:
    own_events = _list_newest_first(record, events)
    reports = [(event.at, failure) for event in own_events if (failure := _read_message(event.message))]
    last_check = next((failure for _, failure in reports if failure.kind in _OF_CHECKS), None)
    if record.milestones.has_failed_checks or any(_THRESHOLD.match(event.message) for event in own_events):
        return last_check or ControllerFailure(FailureKind.CHECK)

    # Nearly every release begins with an Event about pods that are not ready, so an earlier one explains nothing.
    last_report = next((failure for at, failure in reports if at >= failed_at - _LAST_PASS), None)
    if last_report is not None:
        return last_report
    if record.pod_start is not None:
        return ControllerFailure(FailureKind.DEADLINE)  # Flagger runs no check while it waits for pods
    return last_check or ControllerFailure(FailureKind.UNKNOWN)


def _list_newest_first(record: CanaryRevision, events: Iterable[Event]) -> list[Event]:
    """The Events of this analysis, newest first. If Flagger calls the ``event`` webhook, the timeline has them all."""
    entries = (entry for entry in record.timeline if entry.kind is EntryKind.FLAGGER)
    received = (Event(entry.latest_at, "", entry.text) for entry in entries)
    started_at = record.began_at.replace(microsecond=0)
    own_events = (event for event in (*events, *received) if event.at >= started_at)
    return sorted(own_events, key=lambda event: event.at)[::-1]


def _read_message(message: str) -> ControllerFailure | None:
    """The failure that the message of an Event reports. None for all other messages, such as those about a closed
    gate."""
    for kind, forms in _FORMS.items():
        for form in forms:
            if found := re.match(form, message, re.DOTALL):
                return ControllerFailure(kind, **found.groupdict())
    return None
