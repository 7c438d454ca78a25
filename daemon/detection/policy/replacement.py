"""Follows how a promoted fix replaces the pods that fail. Pure.

The counters of the service mix both versions until the last earlier pod is gone, and a version answers only for its own
pods (invariant 15). So harm causes no page while the update makes progress. A new leader begins this wait again.
"""

from typing import NamedTuple

_STALL_SECONDS = 120.0
"""For each pod. Invariant 22 gives an outage the same time."""
_DRAIN_SECONDS = 5.0
"""A Deployment no longer counts a pod that is being deleted, and a gateway can still send requests to it."""
_LAST_CALL_SECONDS = 30.0
"""Nothing pages after the bake, so the wait ends some samples earlier."""


class Replacement(NamedTuple):
    """The times are monotonic."""

    fewest_pods: int
    """Of the earlier version, so far. An autoscaler can add some again."""
    progressed_at: float
    seen_at: float
    """When an earlier pod last ran."""

    def is_overdue(self, now: float, bake_seconds_left: float) -> bool:
        is_late = now - self.progressed_at >= _STALL_SECONDS or bake_seconds_left <= _LAST_CALL_SECONDS
        return is_late and self.seen_at == now


def follow(known: Replacement | None, earlier_pods: int, now: float) -> Replacement | None:
    """None once the earlier pods serve no more."""
    if not earlier_pods:
        return known if known is not None and now - known.seen_at < _DRAIN_SECONDS else None
    if known is None or earlier_pods < known.fewest_pods:
        return Replacement(earlier_pods, now, now)
    return known._replace(seen_at=now)
