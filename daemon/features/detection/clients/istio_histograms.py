"""Reads the histograms of Istio's proxies less often than their counters, because they are twenty times as large."""

import asyncio
import contextlib
import dataclasses
import math
from collections.abc import Awaitable, Callable, Mapping

from daemon import errors
from daemon.features.detection.policy.read_cost import EXTRA_SHARE, ReadCost
from daemon.model.measurements import RequestCounters
from daemon.model.route import Service

_COUNTERS, _WITH_HISTOGRAMS = "filter=istio_requests_total", "filter=istio_request(s_total%7C_duration_milliseconds)"
_FLUSH_SECONDS = 5.0
"""Envoy updates its histograms no more often."""
_AFTER_ERROR_SECONDS = 60.0
_KEPT_SECONDS = 300.0

_Counters = Mapping[Service, RequestCounters]


@dataclasses.dataclass(frozen=True, slots=True)
class _Known:
    """The last answer of one proxy that had histograms."""

    counters: _Counters = dataclasses.field(default_factory=dict)
    cost: ReadCost = dataclasses.field(default_factory=ReadCost)
    due_at: float = -math.inf


class IstioHistograms:
    """Between two reads of a histogram, the counters have the last one."""

    def __init__(self) -> None:
        self._known: dict[tuple[str, str], _Known] = {}
        self._cleaned_at = -math.inf

    async def read(self, pod: str, url: str, read: Callable[[str], Awaitable[tuple[_Counters, float]]]) -> _Counters:
        """``read`` returns the counters at a URL, and the seconds that the answer took. A ``url`` that does not ask for
        Istio's counter is read as it is."""
        if _COUNTERS not in url:
            return (await read(url))[0]
        now = asyncio.get_running_loop().time()
        if now - self._cleaned_at > _KEPT_SECONDS:
            self._known = {key: one for key, one in self._known.items() if now - one.due_at < _KEPT_SECONDS}
            self._cleaned_at = now
        known = self._known.get((pod, url), _Known())
        if now < known.due_at:
            found, _ = await read(url)
            if not known.counters:
                return found
            return {key: _with_histogram(one, known.counters.get(key)) for key, one in found.items()}
        with contextlib.suppress(errors.ExternalError, TimeoutError):
            found, seconds = await read(url.replace(_COUNTERS, _WITH_HISTOGRAMS))
            cost = known.cost.add(seconds)
            self._known[pod, url] = _Known(found, cost, now + max(_FLUSH_SECONDS, cost.seconds / EXTRA_SHARE))
            return found
        found, _ = await read(url)
        self._known[pod, url] = _Known(due_at=now + _AFTER_ERROR_SECONDS)
        return found


def _with_histogram(counters: RequestCounters, earlier: RequestCounters | None) -> RequestCounters:
    if earlier is None or counters.buckets or counters.is_below(earlier):
        return counters
    return dataclasses.replace(counters, buckets=earlier.buckets, duration=earlier.duration)
