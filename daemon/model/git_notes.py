"""Entries of the timeline that ask a person for a commit. Their keys are stored in the records."""

from collections.abc import Iterable

from daemon.model.revision import CanaryRevision, EntryKind, TimelineEntry

REVERT = "gitops-revert"


def find(records: Iterable[CanaryRevision], key: str) -> TimelineEntry | None:
    """The newest entry with this key."""
    entries = (one for record in records for one in record.timeline if one.kind is EntryKind.ACTION and one.key == key)
    return max(entries, key=lambda one: one.latest_at, default=None)
