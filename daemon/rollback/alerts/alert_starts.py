"""Finds out when an alert has begun by Pullback's clock. Its sender states that time by another one (invariant 23).

The order of events outranks the stated time:

1. An alert has begun before it first arrived.
2. An alert that Alertmanager lists has begun after the last list that lacked it.

Between these bounds, the stated time counts, corrected by what is known about the clock of Prometheus.
"""

import dataclasses
import datetime
from collections.abc import Callable
from typing import NamedTuple

from daemon.model.alert import Alert, AlertGroup
from daemon.util.parsing import formats

_PRECISION = datetime.timedelta(seconds=2)
"""The difference between two clocks that is ignored. Pullback knows the time of the API server only to about a
second."""
_MAX_CLOCK_ERROR = datetime.timedelta(minutes=10)
"""The largest difference that counts as the error of a clock. A larger one has another cause, such as a sender that
could not reach Alertmanager."""
_MAX_DELIVERY = datetime.timedelta(seconds=90)
"""How much earlier than its arrival a sender with the right time can date an alert. For vmalert, that is one interval
and 30 seconds."""
_REFILL = datetime.timedelta(minutes=3)
"""How long the lists of Alertmanager count as incomplete after its start. It lacks each alert until the sender repeats
it."""
_MAX_CORRECTIONS = 10_000

type _Key = tuple[str, datetime.datetime]


class _Correction(NamedTuple):
    lag: datetime.timedelta
    is_listed_late: bool = False


class AlertStarts:
    """Corrects the start times of alerts. It remembers each bound that has replaced a stated time, because a repeated
    alert does not show that bound again."""

    def __init__(self, read_prometheus_lag: Callable[[], datetime.timedelta]) -> None:
        """``read_prometheus_lag`` returns how far the clock of Prometheus is behind. It is negative for a clock that is
        ahead."""
        self._read_prometheus_lag = read_prometheus_lag
        self._corrections: dict[_Key, _Correction] = {}
        self._listed: set[_Key] = set()
        """The alerts of the last list, and those of earlier lists that could still look new."""
        self._listed_at: datetime.datetime | None = None
        """When the last list was requested. None if Alertmanager can have lacked alerts that were firing."""
        self._starts: tuple[str, ...] | None = None
        self._refilled_at = datetime.datetime.max.replace(tzinfo=datetime.UTC)

    def correct(self, alert: Alert, received_at: datetime.datetime, *, is_listed: bool) -> Alert:
        """Returns the alert with its corrected ``began_at``. ``is_listed`` says that the alert is from a list that
        ``remember_list`` has not had yet."""
        lag = max(self._read_prometheus_lag(), datetime.timedelta())
        found = self._corrections.get(alert.key) or self._find_bound(alert, lag, received_at, is_listed=is_listed)
        if found is None:
            return dataclasses.replace(alert, clock_lag=lag) if lag else alert
        self._corrections[alert.key] = found
        if len(self._corrections) > _MAX_CORRECTIONS:
            del self._corrections[next(iter(self._corrections))]
        return dataclasses.replace(alert, clock_lag=found.lag, is_listed_late=found.is_listed_late)

    def _find_bound(
        self, alert: Alert, lag: datetime.timedelta, received_at: datetime.datetime, *, is_listed: bool
    ) -> _Correction | None:
        began_at = formats.add_seconds(alert.starts_at, lag.total_seconds())
        if _PRECISION < began_at - received_at < _MAX_CLOCK_ERROR:
            # Only now is Prometheus known to be the sender, if it is ahead. If it is behind, the sender is another one.
            return _Correction(min(received_at - alert.starts_at, self._read_prometheus_lag(), datetime.timedelta()))
        if not is_listed or self._listed_at is None or alert.key in self._listed:
            return None
        is_late = _MAX_DELIVERY < self._listed_at - began_at < _MAX_CLOCK_ERROR
        return _Correction(self._listed_at - alert.starts_at, is_listed_late=True) if is_late else None

    def remember_list(self, group: AlertGroup, starts: tuple[str, ...] | None, requested_at: datetime.datetime) -> None:
        """Remembers which alerts Alertmanager has listed. Must be called after each complete list of firing alerts,
        with the starts of Alertmanager after that list."""
        if starts is None or starts != self._starts:
            self._refilled_at = requested_at + _REFILL
        self._starts = starts
        self._listed_at = requested_at if requested_at >= self._refilled_at else None
        recent = {key for key in self._listed if abs(requested_at - key[1]) < 2 * _MAX_CLOCK_ERROR}
        self._listed = recent | {alert.key for alert in group.alerts if isinstance(alert, Alert)}
