"""Runs the work that only the leader may do: the tasks for each canary, and the deletion of old records.

Each task runs separately for each canary that needs it, so a slow or failing task delays no other (invariant 2). A new
leader continues what the previous one has not finished (invariant 5).
"""

import asyncio
from collections.abc import Coroutine, Sequence
from typing import Any, Protocol

from daemon.cluster.leader import policy as retention
from daemon.cluster.leader.election import Leadership, NotLeadingError
from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.canary import CanaryRef
from daemon.model.revision import CanaryRevision
from daemon.util import errors, system
from daemon.util.concurrency import backoff
from daemon.util.concurrency.time_slices import iterate_in_slices

# -- deletion of old records

_MAX_DELETIONS = 100
"""The most records of one kind that a round deletes, so that the API server has time for other requests."""

_NO_CANARY = CanaryRef("", "retention")
"""Stands for the canary in reports of errors that concern none."""


class RetentionTask:
    """Deletes old records in rounds. It is not a ``LeaderTask``, because it does not work for one canary."""

    def __init__(
        self,
        *,
        store: Store,
        rollback_client: protocols.RollbackClient,
        revisions: protocols.RevisionClient,
        clock: system.Clock,
        observer: protocols.Observer,
        retention: retention.Retention,
        interval: float,
    ) -> None:
        """``interval``: seconds between two rounds."""
        self._store = store
        self._rollback_client = rollback_client
        self._revisions = revisions
        self._clock = clock
        self._observer = observer
        self._retention = retention
        self._interval = interval
        self._absent: set[CanaryRef] = set()
        """The services that had records, but no canary, in the last round."""

    async def run(self, leadership: Leadership) -> None:
        """Deletes old records at each interval, until cancelled."""
        while True:
            try:
                await self._remove_owners(leadership)
                await self._delete_old_records(leadership)
            except NotLeadingError:
                raise
            except Exception as error:  # noqa: BLE001 - reported; the leader must go on
                self._observer.reconcile_failed(_NO_CANARY, error)
            await asyncio.sleep(self._interval)

    async def _delete_old_records(self, leadership: Leadership) -> None:
        now = self._clock.now()
        rollbacks = [*retention.find_expired_rollbacks(self._store.all_records(), self._retention, now)]
        revisions = [*retention.find_expired_revisions(self._store.all_revisions(), self._retention, now)]
        # A deployment can replace all objects of a service, so one round without it says nothing.
        was_absent = self._absent
        self._absent = {ref for ref in self._store.list_recorded() if self._store.canary(ref) is None}
        for ref in sorted(was_absent & self._absent):
            abandoned = retention.find_abandoned_rollbacks(self._store.records(ref), self._retention, now)
            rollbacks += [record for record in abandoned if record not in rollbacks]
            revisions += retention.find_abandoned_revisions(self._list_records(ref), self._retention, now)
        for record in rollbacks[:_MAX_DELETIONS]:
            if not await self._delete(record.canary, record.name, self._rollback_client.delete(record), leadership):
                return
        for revision in revisions[:_MAX_DELETIONS]:
            if not await self._delete(revision.canary, revision.name, self._revisions.delete(revision), leadership):
                return

    def _list_records(self, ref: CanaryRef) -> tuple[CanaryRevision, ...]:
        return *self._store.revisions(ref), *self._store.configuration_records(ref)

    async def _remove_owners(self, leadership: Leadership) -> None:
        """Detaches the records of canaries whose object a pipeline can delete. Records of format 13 and before can
        belong to a route object, and would be deleted with it."""
        refs = (canary.ref for canary in self._store.canaries() if not canary.owner_uid)
        for record in [record for ref in refs for record in self._list_records(ref) if record.has_owner]:
            leadership.check()
            try:
                await self._revisions.remove_owner(record)
            except errors.ExternalError as error:
                self._observer.task_failed(record.canary, "retention", error)
                return

    async def _delete(
        self, ref: CanaryRef, name: str, deletion: Coroutine[Any, Any, None], leadership: Leadership
    ) -> bool:
        """Deletes one record. Returns False if the API server does not accept more requests now."""
        try:
            leadership.check()
        except BaseException:
            deletion.close()
            raise
        try:
            await deletion
        except errors.NotFound, errors.Conflict:
            return True  # deleted already, or changed: the next round decides again
        except errors.ExternalError as error:
            self._observer.task_failed(ref, "retention", error)
            return False
        self._observer.record_deleted(ref, name)
        return True


# -- tasks for each canary

_UNEXPECTED_ERROR_SECONDS = 5.0
"""The time until the next attempt after an unexpected error."""
_BACKOFF_INITIAL_SECONDS = 1.0
_BACKOFF_MAX_SECONDS = 60.0
_MIN_RETRY_SECONDS = 2.0
"""The shortest backoff. A change of the canary can shorten the backoff, but not below this."""


class LeaderTask(Protocol):
    """One kind of work for a canary."""

    @property
    def name(self) -> str: ...

    def concerns(self, ref: CanaryRef) -> bool:
        """Whether there is work for this canary. Called at every change, so it must be fast."""
        ...

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        """Does what is possible now.

        Returns the seconds until the next call. ``None`` if only a change of the canary needs one. Calls
        ``leadership.check()`` before each write. After an ExternalError, it is called again with backoff.
        """
        ...


class LeaderTaskRunner:
    """Runs the leader tasks of each canary. ``run`` works while this replica is the leader. ``enqueue`` must be called
    for each change of a canary."""

    def __init__(
        self,
        *,
        store: Store,
        tasks: Sequence[LeaderTask],
        retention_task: RetentionTask,
        observer: protocols.Observer,
        random_source: system.Random,
    ) -> None:
        self._store = store
        self._tasks = tuple(tasks)
        self._retention_task = retention_task
        self._observer = observer
        self._random_source = random_source
        self._leadership: Leadership | None = None
        self._running: dict[tuple[str, CanaryRef], tuple[asyncio.Task[None], asyncio.Event]] = {}

    async def run(self, leadership: Leadership) -> None:
        """Runs the leader tasks until cancelled, then ends all of them."""
        self._leadership = leadership
        try:
            # Canaries with rollbacks first. Others can need work, too: a saved value stays when its record is deleted.
            refs = dict.fromkeys(record.canary for record in self._store.all_records())
            refs |= dict.fromkeys(CanaryRef(freeze.namespace, "") for freeze in self._store.all_freezes())
            refs |= dict.fromkeys(canary.ref for canary in self._store.canaries())
            async for ref in iterate_in_slices(refs):
                self.enqueue(ref)
            await self._retention_task.run(leadership)
        finally:
            self._leadership = None
            tasks = [task for task, _ in self._running.values()]
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    def enqueue(self, ref: CanaryRef) -> None:
        """Starts the tasks that have work for this canary. Does nothing on other replicas than the leader."""
        leadership = self._leadership
        if leadership is None:
            return
        for leader_task in self._tasks:
            # Also a task that waits after a failure hears of each change. The next one can undo it.
            has_work = self._concerns(leader_task, ref)
            running = self._running.get((leader_task.name, ref))
            if running is not None:
                running[1].set()
            elif has_work:
                self._start(leader_task, ref, leadership)

    def _concerns(self, leader_task: LeaderTask, ref: CanaryRef) -> bool:
        try:
            return leader_task.concerns(ref)
        except Exception as error:  # noqa: BLE001 - reported; the caller handles a change and must go on
            self._observer.reconcile_failed(ref, error)
            return False

    def _start(self, leader_task: LeaderTask, ref: CanaryRef, leadership: Leadership) -> None:
        wakeup = asyncio.Event()
        work = self._work(leader_task, ref, leadership, wakeup)
        task = asyncio.get_running_loop().create_task(work, name=f"{leader_task.name} {ref}")
        self._running[leader_task.name, ref] = (task, wakeup)

    async def _work(
        self, leader_task: LeaderTask, ref: CanaryRef, leadership: Leadership, wakeup: asyncio.Event
    ) -> None:
        failures = 0
        try:
            while True:
                wakeup.clear()
                try:
                    await self._store.wait_in_background(ref)
                    requeue_after = await leader_task.work(ref, leadership)
                    failures = 0
                except NotLeadingError:
                    return
                except errors.ExternalError as error:
                    failures += 1
                    self._observer.task_failed(ref, leader_task.name, error)
                    await _wait_after_failure(wakeup, self._backoff(failures, error))
                    continue
                except Exception as error:  # noqa: BLE001 - reported and retried; other tasks must go on
                    self._observer.reconcile_failed(ref, error)
                    await asyncio.sleep(_UNEXPECTED_ERROR_SECONDS)
                    continue

                if requeue_after is not None:
                    await backoff.sleep(requeue_after, wakeup)
                elif not wakeup.is_set():
                    return
        finally:
            # Without an await since the last check of ``wakeup``, so that no change is lost between two tasks.
            self._running.pop((leader_task.name, ref), None)

    def _backoff(self, failures: int, error: errors.ExternalError) -> float:
        delay = backoff.delay(failures - 1, _BACKOFF_INITIAL_SECONDS, _BACKOFF_MAX_SECONDS, self._random_source)
        retry_after = error.retry_after if isinstance(error, errors.RateLimited) else 0.0
        return max(retry_after, delay)


async def _wait_after_failure(wakeup: asyncio.Event, seconds: float) -> None:
    """Waits for the backoff after a failure. The failed attempt can itself have changed a record, so only later changes
    shorten the backoff."""
    shortest = min(seconds, _MIN_RETRY_SECONDS)
    wakeup.clear()
    await asyncio.sleep(shortest)
    await backoff.sleep(seconds - shortest, wakeup)
