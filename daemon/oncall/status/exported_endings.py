"""Keeps the endings of each service's releases for the metrics. A scrape reads only the records that have changed."""

import datetime
from collections import Counter

from daemon.cluster.store import Store
from daemon.model.canary import CanaryRef
from daemon.oncall.status.health_cache import ChangeFeed
from daemon.oncall.status.policy.endings import Ended, Ending, list_endings
from daemon.util import system
from daemon.util.concurrency.time_slices import iterate_in_slices

_PERIOD = datetime.timedelta(days=30)
"""How long an ending counts: the default retention. The newest records are kept forever, but must not count forever."""
_MAX_CHANGES = 100_000


class ExportedEndings:
    def __init__(self, store: Store, changes: ChangeFeed, clock: system.Clock) -> None:
        self._store = store
        self._changes = changes.follow_forever(_MAX_CHANGES)
        self._clock = clock
        self._known: dict[CanaryRef, tuple[Ended, ...]] = {}

    async def read(self) -> list[tuple[CanaryRef, str, int]]:
        """Counts the endings of the recent releases. Each canary that exists has a number for each kind of ending."""
        changed = self._changes.take()
        since = self._clock.now() - _PERIOD
        for ref in tuple(self._known) if changed is None else changed:
            self._known.pop(ref, None)
        found: list[tuple[CanaryRef, str, int]] = []
        async for ref in iterate_in_slices([canary.ref for canary in self._store.canaries() if not canary.is_drill]):
            if ref not in self._known:
                self._known[ref] = tuple(list_endings(self._store.revisions(ref), self._store.records(ref)))
            counts = Counter(ending for ending, at in self._known[ref] if at >= since)
            found += ((ref, ending.value, counts[ending]) for ending in Ending)
        return found
