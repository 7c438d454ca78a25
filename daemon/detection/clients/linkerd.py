"""Takes Pullback's own requests out of the counters of a Linkerd sidecar.

Each read of the application's own metrics passes the sidecar, which counts it without a path. Pullback's own requests
are no evidence (invariant 26), so they are subtracted, whatever their status was.
"""

import dataclasses
import re
from collections import Counter

from daemon.detection.clients.request_counters import read_counters
from daemon.model.measurements import RequestCounters

_ANSWERS = re.compile(
    r'response_total(?<!\wresponse_total)\{direction="inbound"(?!.*route_name="probe")'
    r'(?=.*target_port="(\d{1,5})")(?=.*status_code="(\d{3})").*\} (\d{1,15})'
)

Answer = tuple[int | None, int]
"""A port and a status."""


def count_answers(lines: str) -> Counter[Answer]:
    """Counts the inbound answers in a sidecar's series by port and status, without the answers to probes."""
    counted = Counter[Answer]()
    for port, status, number in _ANSWERS.findall(lines):
        counted[int(port), int(status)] += int(number)
    return counted


class OwnReads:
    """Pullback's reads of the application in one pod."""

    def __init__(self) -> None:
        self._pending = Counter[Answer]()
        """The reads that the sidecar has not shown yet."""
        self._counted = Counter[Answer]()
        """All answers on the last page."""
        self._own = Counter[Answer]()
        """The part of ``_counted`` that answered Pullback's own reads."""
        self._last_seconds = self._own_seconds = 0.0

    def add(self, port: int | None, status: int, seconds: float) -> None:
        self._pending[port, status] += 1
        self._last_seconds = seconds

    def subtract(self, counters: RequestCounters, counted: Counter[Answer]) -> RequestCounters:
        """Returns ``counters`` without Pullback's own reads. The result never falls while they rise.

        ``counters`` and ``counted`` must be from the same page.
        """
        # Only what the sidecar has counted is subtracted, because the port of the metrics can bypass it.
        shown = self._pending & (counted - self._counted)
        self._pending = self._pending - shown
        self._counted = counted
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
