"""Adds the ``keep_firing_for`` of their rules to polled alerts. No alert waits for Prometheus (invariant 2)."""

import contextlib
import dataclasses
import datetime
import math
from collections.abc import Awaitable, Callable, Mapping

from daemon.model.alert import Alert, AlertGroup
from daemon.model.decision import GroupAnswer, Reason
from daemon.util import errors

_MAX_AGE = datetime.timedelta(minutes=1)
_EARLIER = frozenset({Reason.ALERT_OLDER_THAN_REVISION, Reason.ALREADY_HANDLED, Reason.AMBIGUOUS})
"""The reasons that show that an alert can be about earlier pods. Only such an alert needs its ``keep_firing_for``."""


class KeepFiring:
    """Remembers the ``keep_firing_for`` of each alerting rule. Until the rules are read, that time is unknown, and
    counts as infinite (invariant 8)."""

    def __init__(self, read: Callable[[], Awaitable[Mapping[str, float]]]) -> None:
        self._read = read
        self._seconds: Mapping[str, float] | None = None
        self._asked_at: datetime.datetime | None = None

    def add_to(self, group: AlertGroup) -> AlertGroup:
        alerts = tuple(self._add(one) if isinstance(one, Alert) else one for one in group.alerts)
        return dataclasses.replace(group, alerts=alerts)

    def _add(self, alert: Alert) -> Alert:
        seconds = math.inf if self._seconds is None else self._seconds.get(alert.name)
        return dataclasses.replace(alert, keep_firing_for=seconds) if seconds else alert

    async def refresh(self, answer: GroupAnswer, now: datetime.datetime) -> None:
        """Reads the rules for the next poll, if an alert of this one depends on them."""
        is_due = self._asked_at is None or now - self._asked_at >= _MAX_AGE
        if is_due and any(one.decision.reason in _EARLIER for one in answer.alerts):
            self._asked_at = now
            with contextlib.suppress(errors.ExternalError):  # the last answer stays valid
                self._seconds = await self._read()
