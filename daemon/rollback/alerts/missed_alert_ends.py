"""Records the end of alerts that caused no rollback. Polling gets no resolved alerts: they only leave the list."""

import dataclasses
import datetime
from collections.abc import Awaitable, Callable

from daemon.cluster.correlation import missed_alerts
from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.alert import AlertGroup
from daemon.util.concurrency.time_slices import iterate_in_slices

_ENDED_AFTER = datetime.timedelta(seconds=15)
"""The peers of Alertmanager can differ for a moment."""
_REFILLED_AFTER = datetime.timedelta(minutes=3)
"""A restarted Alertmanager knows a firing alert again when Prometheus repeats it, after about a minute."""


@dataclasses.dataclass(slots=True)
class MissedAlertEnds:
    store: Store
    observer: protocols.Observer
    read_start: Callable[[], Awaitable[datetime.datetime | None]]
    """Since when Alertmanager runs."""
    _ends_at: dict[str, datetime.datetime] = dataclasses.field(default_factory=dict)
    """By fingerprint: when an open alert counts as ended, unless a list has it again."""

    async def update(self, group: AlertGroup, now: datetime.datetime) -> None:
        """Must be called with every complete list of firing alerts."""
        open_alerts = {
            missed.fingerprint: missed
            async for record in iterate_in_slices(self.store.with_missed_alerts())
            if (canary := self.store.canary(record.canary)) is not None
            for missed in (*missed_alerts.find_open(record, canary), *missed_alerts.find_lasting(record, canary))
        }
        # An alert that this replica has never seen in a list gets more time.
        known = {fingerprint: self._ends_at.get(fingerprint, now + _REFILLED_AFTER) for fingerprint in open_alerts}
        self._ends_at = known | {alert.fingerprint: now + _ENDED_AFTER for alert in group.alerts}
        ended = [missed for fingerprint, missed in open_alerts.items() if self._ends_at[fingerprint] < now]
        if not ended or await self._has_restarted(now):
            return
        for missed in ended:
            self.observer.alert_missed(dataclasses.replace(missed, is_resolved=True))

    async def _has_restarted(self, now: datetime.datetime) -> bool:
        started_at = await self.read_start()
        return started_at is not None and now - started_at < _REFILLED_AFTER
