"""Remembers sent notices until their record shows them, so that a failure to store it does not repeat them."""

import dataclasses
from collections.abc import Awaitable, Callable

from daemon.cluster.store import Store
from daemon.model.canary import CanaryRef
from daemon.model.notice import DeliveryState
from daemon.util import errors

_MAX_RECORDS = 10_000

type _Change = Callable[[DeliveryState], DeliveryState]
type _Update = Callable[[_Change], Awaitable[DeliveryState]]


class UnstoredDeliveries:
    """Remembers the deliveries to one channel until their records show them.

    A write can fail, and with an outdated definition it succeeds without storing the state.
    """

    def __init__(self) -> None:
        self._states: dict[str, DeliveryState] = {}
        self._services: dict[str, CanaryRef] = {}
        """The canary of each key of ``_states``."""

    def add_to(self, stored: DeliveryState) -> DeliveryState:
        """Returns the ``stored`` state together with the deliveries that it lacks."""
        known = self._states.get(stored.dedup_key)
        if known is None or known.finished_keys <= stored.finished_keys:
            return stored
        return dataclasses.replace(
            known,
            delivered=tuple(dict.fromkeys((*stored.delivered, *known.delivered))),
            rejected=tuple(dict.fromkeys((*stored.rejected, *known.rejected))),
        )

    def include_in(self, ref: CanaryRef, update: _Update) -> _Update:
        """Wraps ``update``, so that it also writes the deliveries that are not stored yet."""

        async def update_with_known(change: _Change) -> DeliveryState:
            stored = await update(lambda one: self._remember(ref, change(self.add_to(one))))
            known = self.add_to(stored)
            if known is stored:
                self._drop(stored.dedup_key)
            return known

        return update_with_known

    def require_stored(self, state: DeliveryState) -> None:
        """Raises Unavailable if the state is not stored yet, so that the caller writes again after a backoff."""
        if state.dedup_key in self._states:
            raise errors.Unavailable(f"the API server does not store which notices {state.channel} has received")

    def forget(self, ref: CanaryRef) -> None:
        for key in [key for key, service in self._services.items() if service == ref]:
            self._drop(key)

    def _remember(self, ref: CanaryRef, state: DeliveryState) -> DeliveryState:
        self._states[state.dedup_key] = state
        self._services[state.dedup_key] = ref
        if len(self._states) > _MAX_RECORDS:
            self._drop(next(iter(self._states)))
        return state

    def _drop(self, key: str) -> None:
        self._states.pop(key, None)
        self._services.pop(key, None)


@dataclasses.dataclass(frozen=True, slots=True)
class DeletedServices:
    """A listener of the store that forgets the unstored deliveries of a deleted service.

    A 404 does not show a deletion, because an API server that starts answers so too.
    """

    store: Store
    deliveries: UnstoredDeliveries

    def handle_change(self, ref: CanaryRef) -> None:
        if self.store.canary(ref) is None and not self.store.records(ref) and not self.store.revisions(ref):
            self.deliveries.forget(ref)

    def handle_deleted_record(self, ref: CanaryRef, name: str) -> None:
        """Does nothing, because ``handle_change`` follows."""
