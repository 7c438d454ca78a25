"""Reads the histograms of Istio's proxies less often than their counters, because they are twenty times as large."""

import asyncio
import contextlib
import dataclasses
import math
import re
import urllib.parse
from collections import ChainMap
from collections.abc import Awaitable, Callable, Collection, Mapping

from daemon.detection.policy.pacing.read_cost import EXTRA_SHARE, ReadCost
from daemon.model.measurements import RequestCounters
from daemon.model.route import Service
from daemon.util import errors

_COUNTERS = "filter=istio_requests_total"
_WITH_HISTOGRAMS = "filter=istio_request(s_total%7C_duration_milliseconds)"
_FLUSH_SECONDS = 5.0
"""The shortest time between two reads of a proxy's histograms. Envoy updates them no more often."""
_AFTER_ERROR_SECONDS = 60.0
_KEPT_SECONDS = 300.0
_MAX_NAMED = 60
"""The most Services whose histograms are requested by name. Those of more Services make the answer too large again."""

type _Counters = Mapping[Service, RequestCounters]


@dataclasses.dataclass(frozen=True, slots=True)
class _Known:
    """The last answer of one proxy that had histograms."""

    counters: _Counters = dataclasses.field(default_factory=dict)
    cost: ReadCost = dataclasses.field(default_factory=ReadCost)
    due_at: float = -math.inf
    has_too_many: bool = False
    """Whether the read of all histograms of the proxy has failed."""


class IstioHistograms:
    """Decides which reads of an Istio proxy include its histograms. The other reads get the last known histograms."""

    def __init__(self) -> None:
        self._known: dict[tuple[str, str], _Known] = {}
        self._cleaned_at = -math.inf

    async def read(
        self,
        pod: str,
        url: str,
        read: Callable[[str], Awaitable[tuple[_Counters, float]]],
        released: Collection[str] = (),
    ) -> _Counters:
        """Returns the counters of a proxy, with new histograms if they are due.

        ``read`` returns the counters at a URL, and the seconds that the answer took. A ``url`` that does not ask for
        Istio's counter is read as it is. A gateway with too many histograms is asked only for those of the Services
        with the ``released`` names.
        """
        if _COUNTERS not in url:
            return (await read(url))[0]

        now = asyncio.get_running_loop().time()
        if now - self._cleaned_at > _KEPT_SECONDS:
            self._known = {key: one for key, one in self._known.items() if now - one.due_at < _KEPT_SECONDS}
            self._cleaned_at = now

        known = self._known.get((pod, url), _Known())
        named = released if known.has_too_many else ()
        if now < known.due_at or len(named) > _MAX_NAMED:
            found, _ = await read(url)
            timed = {key: _with_histogram(found[key], known.counters[key]) for key in known.counters if key in found}
            return ChainMap(timed, found) if timed else found  # type: ignore[arg-type]  # nobody writes to it

        with contextlib.suppress(errors.ExternalError, TimeoutError):
            found, seconds = await read(url.replace(_COUNTERS, _write_filter(named)))
            cost = known.cost.add(seconds)
            kept = {key: found[key] for key in found if key[1].partition("/")[0] in named} if named else found
            due_at = now + max(_FLUSH_SECONDS, cost.seconds / EXTRA_SHARE)
            self._known[pod, url] = _Known(kept, cost, due_at, has_too_many=bool(named))
            return found

        # The read with histograms has failed, but the much smaller page of the counters can still succeed.
        found, _ = await read(url)
        can_ask_for_fewer = bool(released) and not named
        self._known[pod, url] = _Known(
            due_at=now + (0 if can_ask_for_fewer else _AFTER_ERROR_SECONDS), has_too_many=True
        )
        return found


def _write_filter(services: Collection[str]) -> str:
    """Returns the query for the counters, and for the histograms of ``services``, or of all Services if it is empty.

    In Envoy's own name of a series, the labels follow the metric. In old releases of Istio, they come first.
    """
    if not services:
        return _WITH_HISTOGRAMS
    names = "|".join(re.sub("[^a-z0-9-]", ".", name) for name in sorted(services))
    return f"{_WITH_HISTOGRAMS[:-1]}{urllib.parse.quote(f'($|.*[.]({names})[.])')})"


def _with_histogram(counters: RequestCounters, earlier: RequestCounters) -> RequestCounters:
    if counters.buckets or counters.is_below(earlier):
        return counters
    return dataclasses.replace(counters, buckets=earlier.buckets, duration=earlier.duration)
