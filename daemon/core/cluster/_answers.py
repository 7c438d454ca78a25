"""Puts the answers of the API server about known records into the store."""

from daemon.core.cluster.store import Store
from daemon.model.rollback import Rollback


def put_unless_deleted(store: Store, record: Rollback) -> None:
    """The watch can report the deletion before an answer arrives. Nothing would remove the record a second time."""
    if store.record(record.canary, record.name) is not None:
        store.put_record(record)
