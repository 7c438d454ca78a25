"""Records the end of alerts that caused no rollback. Polling gets no resolved alerts: they only leave the list."""

import dataclasses
import datetime

from daemon.cluster.correlation import missed_alerts
from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.alert import AlertGroup
from daemon.util.concurrency.time_slices import iterate_in_slices

_ENDED_AFTER = datetime.timedelta(seconds=15)
"""An alert has ended if the lists lack it for this long. The peers of Alertmanager can differ for a moment."""
_REFILLED_AFTER = datetime.timedelta(minutes=3)
"""Replaces ``_ENDED_AFTER`` for an alert that no list has had since Alertmanager started. A restarted Alertmanager
knows a firing alert again when Prometheus repeats it, after about a minute."""


@dataclasses.dataclass(slots=True)
class MissedAlertEnds:
    store: Store
    observer: protocols.Observer
    _starts: tuple[str, ...] | None = None
    _ends_at: dict[str, datetime.datetime] = dataclasses.field(default_factory=dict)
    """When each open alert counts as ended, unless a list has it again. The key is its fingerprint."""

    async def update(self, group: AlertGroup, starts: tuple[str, ...] | None, now: datetime.datetime) -> None:
        """Reports the open alerts that have left the list. Must be called with every complete list of firing alerts,
        and the starts of Alertmanager after that list."""
        if starts is not None and starts != self._starts:
            self._ends_at.clear()
            self._starts = starts
        open_alerts = {
            missed.fingerprint: missed
            async for record in iterate_in_slices(self.store.with_missed_alerts())
            if (canary := self.store.canary(record.canary)) is not None
            for missed in (*missed_alerts.find_open(record, canary), *missed_alerts.find_lasting(record, canary))
        }
        # An alert that this replica has not seen in a list since the start of Alertmanager gets more time.
        known = {fingerprint: self._ends_at.get(fingerprint, now + _REFILLED_AFTER) for fingerprint in open_alerts}
        self._ends_at = known | {alert.fingerprint: now + _ENDED_AFTER for alert in group.alerts}
        ended = [missed for fingerprint, missed in open_alerts.items() if self._ends_at[fingerprint] < now]
        for missed in ended:
            self.observer.alert_missed(dataclasses.replace(missed, is_resolved=True))
