"""Reduces the page of a Linkerd sidecar to the requests of the pod's users.

* The page has every call that the pod makes, 39 KB for each Service, and no filter. These lines are dropped as they
  arrive, so they take no memory, and do not count towards the size of an answer.
* Each read of the application's own metrics passes the sidecar, which counts it without a path. Pullback's own
  requests are no evidence (invariant 26), so they are subtracted, whatever their status was.
"""

import dataclasses
import re
from collections import Counter
from collections.abc import AsyncIterable, AsyncIterator

from daemon.features.detection.clients.request_counters import read_counters
from daemon.model.measurements import RequestCounters

_MAX_DROPPED_BYTES = 32 * 1024 * 1024
"""About 800 Services."""
_MAX_LINE_BYTES = 8192
_OUTBOUND = re.compile(rb'\n(?:outbound_|\w++\{direction="outbound").*+')
_ANSWERS = re.compile(
    r'\nresponse_total\{direction="inbound"(?!.*route_name="probe")'
    r'(?=.*target_port="(\d{1,5})")(?=.*status_code="(\d{3})").*\} (\d{1,15})'
)

_Answer = tuple[int | None, int]
"""A port and a status."""


async def drop_outbound(chunks: AsyncIterable[bytes]) -> AsyncIterator[bytes]:
    """A page or a line without an end is passed on as it is, and so exceeds the limit of an answer."""
    unfinished, dropped = b"\n", 0
    async for chunk in chunks:
        received = unfinished + chunk
        end = max(received.rfind(b"\n"), len(received) - _MAX_LINE_BYTES)
        lines, unfinished = received[:end], received[end:]
        kept = _OUTBOUND.sub(b"", lines) if dropped < _MAX_DROPPED_BYTES else lines
        dropped += len(lines) - len(kept)
        yield kept
    yield unfinished


class OwnReads:
    """Pullback's reads of the application in one pod."""

    def __init__(self) -> None:
        self._pending = Counter[_Answer]()
        """The reads that the sidecar has not shown yet."""
        self._counted = Counter[_Answer]()
        """All answers on the last page."""
        self._own = Counter[_Answer]()
        """Pullback's part of these."""
        self._last_seconds = self._own_seconds = 0.0

    def add(self, port: int | None, status: int, seconds: float) -> None:
        self._pending[port, status] += 1
        self._last_seconds = seconds

    def subtract(self, counters: RequestCounters, page: str) -> RequestCounters:
        """``counters`` are those of the ``page``. The result never falls while they rise."""
        counted = Counter[_Answer]()
        for port, status, number in _ANSWERS.findall(page):
            counted[int(port), int(status)] += int(number)
        # Only what the sidecar has counted is subtracted, because the port of the metrics can bypass it.
        shown = self._pending & (counted - self._counted)
        self._pending, self._counted = self._pending - shown, counted
        self._own = (self._own + shown) & counted  # a sidecar that restarts forgets them
        self._own_seconds += shown.total() * self._last_seconds

        series = (
            f'response_total{{direction="inbound",status_code="{status}"}} {number}'
            for (_, status), number in self._own.items()
        )
        if (own := read_counters("\n".join(series))) is None:
            return counters
        buckets = tuple((limit, own.requests) for limit, _ in counters.buckets)
        return counters.since(dataclasses.replace(own, buckets=buckets, duration=self._own_seconds))
