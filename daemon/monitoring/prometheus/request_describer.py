"""Asks Prometheus how it counts the requests of a canary."""

import asyncio
import math
from collections.abc import Sequence

from daemon.model.canary import Canary
from daemon.monitoring.prometheus import request_series
from daemon.monitoring.prometheus.api import PrometheusApi
from daemon.monitoring.request_metrics import discovery
from daemon.monitoring.request_metrics.description import RequestDescription
from daemon.monitoring.request_metrics.families import Family
from daemon.monitoring.request_metrics.spellings import Series
from daemon.util import errors

_FOUND_SECONDS = 300.0
"""How long the description of a canary is used before Prometheus is asked again."""
_MISSING_SECONDS = 60.0
"""How long the answer that no series describe a canary is used before Prometheus is asked again."""
_MAX_ANSWERS = 10_000
_MAX_QUERIES = 4
_MAX_ANSWER_BYTES = 4 * 1024 * 1024


class RequestDescriber:
    """Finds and caches the description of each canary's requests. ``custom`` are the metrics of
    ``detection.metrics``."""

    def __init__(self, api: PrometheusApi, custom: Sequence[Family] = ()) -> None:
        self._api = api
        self._custom = custom
        self._queries = asyncio.Semaphore(_MAX_QUERIES)
        self._answers: dict[tuple[str, str], tuple[RequestDescription | None, float]] = {}
        """The cached descriptions by name and UID of the canary, each with the time until which it is used."""

    async def describe(self, canary: Canary) -> RequestDescription | None:
        """Returns the description of the canary's requests, or None if no series describe them. Raises ExternalError if
        Prometheus does not answer."""
        key = (str(canary.ref), canary.uid)
        now = asyncio.get_running_loop().time
        async with self._queries:
            found, until = self._answers.get(key, (None, -math.inf))
            if now() >= until:
                found = await self._ask(canary)
                if len(self._answers) >= _MAX_ANSWERS:
                    self._answers.clear()
                self._answers[key] = found, now() + (_FOUND_SECONDS if found else _MISSING_SECONDS)
        return found

    async def _ask(self, canary: Canary) -> RequestDescription | None:
        series = await request_series.find(self._query, canary, self._custom)
        try:
            return discovery.describe_series(canary, series, custom=self._custom)
        except errors.Rejected:
            return None

    async def _query(self, query: str) -> list[Series]:
        data = await self._api.read("POST", "query", {"query": query}, max_bytes=_MAX_ANSWER_BYTES)
        try:
            return [
                ({str(name): str(value) for name, value in one["metric"].items()}, float(one["value"][1]))
                for one in data["result"]
            ]
        except (AttributeError, LookupError, TypeError, ValueError) as error:
            raise errors.Rejected(f"{self._api.name}: expected an instant vector") from error
