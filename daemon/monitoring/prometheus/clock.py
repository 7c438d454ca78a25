"""Measures how far the clock of Prometheus is behind Pullback's (invariant 23).

Prometheus dates its alerts. If it is behind, an alert about a new revision looks older than that revision. If it is
ahead, the lag is negative, and an alert about an earlier revision looks newer.
"""

import asyncio
import contextlib
import datetime

from daemon.monitoring.prometheus.api import PrometheusApi
from daemon.util import errors, system

_INTERVAL_SECONDS = 30.0
_MIN_LAG_SECONDS = 2.0
"""A difference of the clocks up to this counts as 0, because VictoriaMetrics rounds the time of a query."""
_MAX_LAG_SECONDS = 3600.0
"""A stated time that is this far from Pullback's is no reading of a clock, so the lag counts as 0."""


class PrometheusClock:
    """Measures in ``lag`` how far the clock of Prometheus is behind. The lag is 0 until Prometheus has answered. After
    an error, the last result stays."""

    def __init__(self, api: PrometheusApi, clock: system.Clock) -> None:
        self._api = api
        self._clock = clock
        self.lag = datetime.timedelta()

    async def run(self) -> None:
        """Measures the lag at an interval, until it is cancelled."""
        while True:
            with contextlib.suppress(errors.ExternalError):
                await self.measure()
            await asyncio.sleep(_INTERVAL_SECONDS)

    async def measure(self) -> None:
        """Asks Prometheus for its time, and updates ``lag``. Raises ExternalError."""
        sent_at = self._clock.now().timestamp()
        match await self._api.read("GET", "query", {"query": "time()"}):
            case {"result": [int(stated) | float(stated), _] | [{"value": [int(stated) | float(stated), _]}]}:
                nearest = min(max(stated, sent_at), self._clock.now().timestamp())
                is_reading = nearest - _MAX_LAG_SECONDS < stated < nearest + _MAX_LAG_SECONDS
                lag = nearest - stated if is_reading else 0
                self.lag = datetime.timedelta(seconds=lag if abs(lag) > _MIN_LAG_SECONDS else 0)
