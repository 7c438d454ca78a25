"""Decides whether a rejected webhook still explains the state of a release. Pure."""

import datetime
from collections.abc import Iterable

from daemon.features.notices.policy import alarms
from daemon.model.revision import CanaryRevision, EntryKind

_FROM_WEBHOOKS = frozenset({EntryKind.HOOK, EntryKind.FLAGGER})
"""Entries of the timeline that show an accepted webhook."""
_EVENT_RESOLUTION = datetime.timedelta(seconds=1)
"""Times of events have no fractions of a second."""


def is_last_webhook(rejected_at: datetime.datetime, revisions: Iterable[CanaryRevision]) -> bool:
    """Whether Pullback has not accepted a webhook of the canary since then."""
    entries = (entry for record in revisions for entry in record.timeline)
    accepted = (alarms.read_last_time(entry) for entry in entries if entry.kind in _FROM_WEBHOOKS)
    return max(accepted, default=rejected_at) <= rejected_at + _EVENT_RESOLUTION
