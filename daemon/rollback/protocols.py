"""The interface through which the proof asks a monitoring system."""

import datetime
from typing import Protocol

from daemon.model.canary import Canary


class TrafficMetrics(Protocol):
    """Reads the traffic of canaries from the metrics of the data plane."""

    def has_canary_metrics(self, canary: Canary) -> bool:
        """Whether the metrics distinguish this canary's requests from those of the stable version."""
        ...

    async def read_canary_rate(self, canary: Canary) -> float | None:
        """Requests per second that reach the canary. None without data."""
        ...

    async def read_last_request_time(
        self, canary: Canary, since: datetime.datetime, until: datetime.datetime
    ) -> datetime.datetime | None:
        """The time after which no request to the canary is counted. None if none is counted in this period."""
        ...

    async def read_missing_metrics(self) -> tuple[str, ...]:
        """Required metrics that the metrics server does not have."""
        ...

    async def read_propagation_time(self) -> float | None:
        """Seconds in which all proxies of the mesh have recently applied a change. None if it is not measured."""
        ...
