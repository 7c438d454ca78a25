"""One bounded work queue and one worker for each canary.

Canaries are reconciled in parallel, the passes of one canary in sequence. A pass takes all alerts that wait, so many
alerts cost one snapshot. A queue without work is removed.
"""

import asyncio
from collections.abc import Awaitable, Callable, Sequence

from daemon.cluster.burst import AlertBurst
from daemon.model import protocols
from daemon.model.canary import CanaryRef
from daemon.rollback.pending_alerts import PendingAlert
from daemon.util import errors
from daemon.util.concurrency import backoff

type Reconcile = Callable[[CanaryRef, Sequence[PendingAlert]], Awaitable[float | None]]
"""Runs one pass. Returns the seconds until the next one. ``None`` if none is needed."""

_ERROR_RETRY_SECONDS = 0.5
"""The time until the next pass after an unexpected error."""


class WorkQueue:
    """The pending work of one canary: alerts that wait for an answer, and the request for a pass."""

    def __init__(
        self,
        ref: CanaryRef,
        reconcile: Reconcile,
        *,
        observer: protocols.Observer,
        capacity: int,
        handle_stop: Callable[[], None],
    ) -> None:
        self._ref = ref
        self._reconcile = reconcile
        self._observer = observer
        self._capacity = capacity
        self._handle_stop = handle_stop
        self._pending_alerts: list[PendingAlert] = []
        self._wakeup = asyncio.Event()
        self._closing = False

    def enqueue(self) -> None:
        self._wakeup.set()

    def enqueue_alert(self, pending: PendingAlert) -> None:
        """Adds an alert for the next pass. Raises NotPersisted if the queue is full. The sender then sends the alert
        again."""
        if len(self._pending_alerts) >= self._capacity:
            raise errors.NotPersisted(f"{self._ref}: {self._capacity} alerts are waiting already")
        self._pending_alerts.append(pending)
        self._wakeup.set()

    def close(self) -> None:
        """Stops the worker after the current pass."""
        self._closing = True
        self._wakeup.set()

    async def work(self) -> None:
        """Runs passes until there is no more work. However it ends, every alert gets an answer."""
        batch: list[PendingAlert] = []
        try:
            while True:
                self._wakeup.clear()
                batch = self._pending_alerts
                self._pending_alerts = []
                requeue_after = await self._run_pass(batch)
                if not await self._wait(requeue_after):
                    return
        finally:
            # Without an await since the last check of ``_wakeup``, so that no work enters a stopped queue.
            self._handle_stop()
            for pending in batch + self._pending_alerts:
                pending.fail("shutting down")

    async def _run_pass(self, batch: Sequence[PendingAlert]) -> float | None:
        try:
            return await self._reconcile(self._ref, batch)
        except Exception as error:  # noqa: BLE001 - reported, answered with 503 and retried: rollbacks must stay active
            self._observer.reconcile_failed(self._ref, error)
            for pending in batch:
                pending.fail(f"the pass failed: {type(error).__name__}")
            return _ERROR_RETRY_SECONDS

    async def _wait(self, requeue_after: float | None) -> bool:
        """Waits until the next pass is due. Returns False if there is no more work."""
        if self._closing:
            return False
        if requeue_after == 0 or self._wakeup.is_set():
            # Lets the workers of other canaries run between two passes.
            await asyncio.sleep(0)
            return True
        if requeue_after is None:
            return False
        await backoff.sleep(requeue_after, self._wakeup)
        return not self._closing


class WorkQueues:
    """The work queues of all canaries. They are created on demand."""

    def __init__(self, *, reconcile: Reconcile, observer: protocols.Observer, capacity: int, burst: AlertBurst) -> None:
        self._burst = burst
        self._reconcile = reconcile
        self._observer = observer
        self._capacity = capacity
        self._queues: dict[CanaryRef, tuple[WorkQueue, asyncio.Task[None]]] = {}
        self._closing = False

    def enqueue(self, ref: CanaryRef) -> None:
        """Requests a pass for this canary."""
        if not self._closing:
            self._get_or_create(ref).enqueue()

    def enqueue_alert(self, ref: CanaryRef, pending: PendingAlert) -> None:
        """Adds an alert to the queue of its canary. Raises NotPersisted if the queue is full or the daemon stops."""
        if self._closing:
            raise errors.NotPersisted("shutting down")
        self._get_or_create(ref).enqueue_alert(pending)
        self._burst.add(ref, pending.answer)

    async def drain(self, seconds: float) -> None:
        """Accepts no more work, waits up to ``seconds`` for running passes, and cancels the rest."""
        self._closing = True
        for queue, _ in self._queues.values():
            queue.close()
        tasks = [task for _, task in self._queues.values()]
        if not tasks:
            return
        _, late = await asyncio.wait(tasks, timeout=seconds)
        for task in late:
            task.cancel()
        await asyncio.gather(*late, return_exceptions=True)

    def _get_or_create(self, ref: CanaryRef) -> WorkQueue:
        found = self._queues.get(ref)
        if found is not None:
            return found[0]
        queue = WorkQueue(
            ref,
            self._reconcile,
            observer=self._observer,
            capacity=self._capacity,
            handle_stop=lambda: self._remove(ref),
        )
        task = asyncio.get_running_loop().create_task(queue.work(), name=f"work queue {ref}")
        self._queues[ref] = (queue, task)
        return queue

    def _remove(self, ref: CanaryRef) -> None:
        self._queues.pop(ref, None)
