"""Limits how often Pullback sets a raised weight back to zero.

A client that watches the route can undo each write at once. Without a limit, both would flood the API server and the
proxies. The limit is a token bucket whose state is one time: when the bucket is full again.
"""

import datetime

_BURST = 20
_INTERVAL = datetime.timedelta(seconds=1)
CALM_SECONDS = _BURST * _INTERVAL.total_seconds()
"""After this time at zero, the client that raised the weight counts as stopped."""


def add_correction(full_at: datetime.datetime | None, now: datetime.datetime) -> datetime.datetime:
    """The state after one more correction. The upper bound protects against a clock that jumps back."""
    return min(max(full_at or now, now) + _INTERVAL, now + _BURST * _INTERVAL)


def find_delay(full_at: datetime.datetime | None, now: datetime.datetime) -> float:
    """Seconds until the next correction is allowed."""
    delay = (full_at or now) - now - (_BURST - 1) * _INTERVAL
    return delay.total_seconds() if datetime.timedelta() < delay <= _INTERVAL else 0.0
