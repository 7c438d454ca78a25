"""What callers of earlier releases expect from ``PodReader``."""

from typing import Any


def has_lost_canary(reader: Any) -> bool:
    """Whether stable can be read, and the canary could be read only earlier."""
    canary, stable = reader.versions
    is_lost = not canary.counters and canary.failed_at > 0
    return is_lost and bool(stable.counters) and not reader.uses_gateways
