"""Handles changes in the store: enqueues the canary for a pass, for leader tasks and for its revision record."""

from collections.abc import Sequence
from typing import Protocol

from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.canary import CanaryRef
from daemon.rollback.reconcile_state import ReconcileStates


class CanaryQueue(Protocol):
    """Does work for canaries in the background."""

    def enqueue(self, ref: CanaryRef) -> None: ...


class EventHandlers:
    """Passes the changes in the store to the queues. It listens only after every resource has been listed, because
    decisions need all objects (invariant 8)."""

    def __init__(
        self,
        *,
        store: Store,
        states: ReconcileStates,
        reconcile_queue: CanaryQueue,
        task_queues: Sequence[CanaryQueue],
        observer: protocols.Observer,
        background_queues: Sequence[CanaryQueue],
    ) -> None:
        """``reconcile_queue`` gets the canaries that need a pass. ``task_queues`` get every changed canary, and
        ``background_queues`` get it when no burst of alerts is left."""
        self._background_queues = background_queues
        self._store = store
        self._states = states
        self._reconcile_queue = reconcile_queue
        self._task_queues = task_queues
        self._observer = observer

    def handle_sync(self) -> None:
        """Begins to listen, and continues all unfinished work (invariant 5). Called when every resource has been
        listed."""
        self._store.listeners.append(self)
        for record in self._store.all_records():
            if not record.is_finished:
                self._reconcile_queue.enqueue(record.canary)
        with self._store.updates.change(namespace=""):  # a separate backlog, so that new changes do not wait
            self._store.updates.add(self._store.notify, (canary.ref for canary in self._store.canaries()))

    def handle_change(self, ref: CanaryRef) -> None:
        if self._has_work(ref):
            self._reconcile_queue.enqueue(ref)
        elif self._store.canary(ref) is None:
            self._states.forget(ref)
        for queue in (*self._task_queues, *(() if self._store.defer_in_burst(ref) else self._background_queues)):
            try:
                queue.enqueue(ref)
            except Exception as error:  # noqa: BLE001 - reported; the informer that calls this must go on
                self._observer.reconcile_failed(ref, error)

    def handle_deleted_record(self, ref: CanaryRef, name: str) -> None:
        """Ends the active rollback if the deleted record is its own."""
        state = self._states.get(ref)
        if state is not None and state.record_name == name:
            state.end_rollback()

    def _has_work(self, ref: CanaryRef) -> bool:
        state = self._states.get(ref)
        if state is not None and state.request is not None:
            return True
        if any(not record.is_finished for record in self._store.records(ref)):
            return True
        canary = self._store.canary(ref)
        if canary is None:
            return False
        has_expiring_ends = any(not end.is_resumed for end in canary.resolved_alerts)
        return has_expiring_ends or len(canary.alert_pauses) > len(canary.active_alert_pauses)
