"""Updates ``Rollback`` and ``CanaryRevision`` objects, and repeats an update after a conflict."""

import dataclasses
from collections.abc import Awaitable, Callable

from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.canary import CanaryRef
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback, StatusPatch
from daemon.util import errors
from daemon.util.concurrency import conflicts
from daemon.util.concurrency.turns import Turns


class RecordUpdater:
    """Updates the status of ``Rollback`` objects."""

    def __init__(self, *, store: Store, rollback_client: protocols.RollbackClient) -> None:
        self._store = store
        self._rollback_client = rollback_client
        self._locks = Turns()
        """One lock for each record, so that the updates of this process do not conflict with each other."""

    async def update(self, ref: CanaryRef, name: str, change: Callable[[Rollback], StatusPatch]) -> Rollback:
        """Applies ``change`` to the latest version. An empty patch is not written.

        ``change`` is called again after a conflict. Raises ExternalError: NotFound if the record was deleted, Conflict
        after too many attempts.
        """

        async def write(record: Rollback) -> Rollback:
            patch = change(record)
            if not patch:
                return record
            request = self._rollback_client.update_status(
                ref.namespace, name, patch, resource_version=record.resource_version
            )
            return dataclasses.replace(await self._store.put_answer(request), canary=ref)

        async with self._locks[ref, name]:
            return await _write_with_retry(
                f"Rollback {ref.namespace}/{name}",
                read_store=lambda: self._store.record(ref, name),
                write=write,
                read=lambda: self._store.put_answer(self._rollback_client.read(ref.namespace, name)),
            )


class RevisionUpdater:
    """Updates ``CanaryRevision`` objects."""

    def __init__(self, *, store: Store, revisions: protocols.RevisionClient) -> None:
        self._store = store
        self._revisions = revisions
        self._locks = Turns()

    async def update(
        self, ref: CanaryRef, name: str, change: Callable[[CanaryRevision], CanaryRevision]
    ) -> CanaryRevision:
        """Applies ``change`` to the latest version of a record. It retries and raises like ``RecordUpdater.update``."""

        async def write(record: CanaryRevision) -> CanaryRevision:
            after = change(record)
            if after == record and not record.is_summary:  # the client refuses a summary, so the record is read
                return record
            written = await self._store.put_answer(self._revisions.update_status(record, after))
            return dataclasses.replace(written, canary=ref)

        async with self._locks[ref, name]:
            return await _write_with_retry(
                f"CanaryRevision {ref.namespace}/{name}",
                read_store=lambda: next((one for one in self._store.revisions(ref) if one.name == name), None),
                write=write,
                read=lambda: self._store.put_answer(self._revisions.read(ref.namespace, name)),
            )


async def _write_with_retry[Record](
    description: str,
    *,
    read_store: Callable[[], Record | None],
    write: Callable[[Record], Awaitable[Record]],
    read: Callable[[], Awaitable[Record | None]],
) -> Record:
    """Writes a record, starting from its version in the store. After a conflict, reads the current version into the
    store and tries again."""

    def require(record: Record | None) -> Record:
        if record is None:
            raise errors.NotFound(f"{description} does not exist")
        return record

    async def refresh() -> None:
        require(await read())

    return await conflicts.retry(lambda: write(require(read_store())), refresh=refresh)
