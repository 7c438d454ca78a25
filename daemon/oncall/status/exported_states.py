"""Keeps the state and the first cause of each canary for the metrics.

The dashboard's cache renews a few canaries with each of its many reads. Scrapes are rare, so each renews all.
"""

import asyncio
import math
from collections.abc import Callable
from typing import NamedTuple

from daemon.cluster.store import Store
from daemon.model.canary import Canary, CanaryRef
from daemon.oncall.status.health_cache import ChangeFeed
from daemon.oncall.status.policy.canary_health import CanaryHealth
from daemon.util.concurrency.time_slices import iterate_in_slices

_MAX_AGE_SECONDS = 20.0
"""The age at which a canary is evaluated again, because some causes begin without a change of the store.

At the usual 15 seconds, every second scrape renews a canary.
"""
_SCRAPE_SECONDS = 2.0
"""The time that one scrape may spend on evaluations.

Prometheus gives up after 10 seconds by default. In a very large cluster, the next scrape does the rest.
"""
_MAX_CHANGES = 100_000
_NO_CAUSE = "none"


class ExportedState(NamedTuple):
    canary: CanaryRef
    state: str
    cause: str


class ExportedStates:
    def __init__(self, store: Store, evaluate: Callable[[Canary], CanaryHealth], changes: ChangeFeed) -> None:
        self._store = store
        self._evaluate = evaluate
        self._changes = changes.follow_forever(_MAX_CHANGES)
        self._states: dict[CanaryRef, ExportedState] = {}
        self._evaluated_at: dict[CanaryRef, float] = {}
        """When each canary was last evaluated. The canaries that have changed since are missing."""

    async def read(self, report_error: Callable[[CanaryRef, Exception], None]) -> list[ExportedState]:
        loop = asyncio.get_running_loop()
        began_at = loop.time()
        async for ref in iterate_in_slices(self._list_due(began_at)):
            if loop.time() - began_at > _SCRAPE_SECONDS:
                break
            try:
                self._renew(ref, loop.time())
            except Exception as error:  # noqa: BLE001 - reported: one canary must not end the scrape (invariant 12)
                report_error(ref, error)
        return list(self._states.values())

    def _list_due(self, now: float) -> list[CanaryRef]:
        """The canaries to evaluate again. Those that are new, changed or deleted come first, and then the oldest."""
        changed = self._changes.take()
        for ref in tuple(self._evaluated_at) if changed is None else changed:
            self._evaluated_at.pop(ref, None)
        refs = (*self._states, *(canary.ref for canary in self._store.canaries()))
        ages = {ref: now - self._evaluated_at.get(ref, -math.inf) for ref in refs}
        return sorted((ref for ref, age in ages.items() if age > _MAX_AGE_SECONDS), key=lambda ref: -ages[ref])

    def _renew(self, ref: CanaryRef, now: float) -> None:
        self._states.pop(ref, None)
        if (canary := self._store.canary(ref)) is None:
            return
        health = self._evaluate(canary)
        cause = next((name for name, _ in health.causes), _NO_CAUSE)
        self._states[ref] = ExportedState(ref, health.state.value, cause)
        self._evaluated_at[ref] = now
