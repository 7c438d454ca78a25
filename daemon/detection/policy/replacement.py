"""Follows how a promoted fix replaces the pods that fail. Pure.

The counters of the service mix both versions until the last earlier pod is gone, and a version answers only for its own
pods (invariant 15). So harm causes no page while the update makes progress. A new leader begins this wait again.
"""

from typing import NamedTuple

_STALL_SECONDS = 120.0
"""The time that the replacement of each pod may take. Invariant 22 gives an outage the same time."""
_DRAIN_SECONDS = 5.0
"""The wait after the last earlier pod. A Deployment no longer counts a pod that is being deleted, and a gateway can
still send requests to it."""
_LAST_CALL_SECONDS = 30.0
"""The wait ends so long before the bake does, which leaves some samples. Nothing pages after the bake."""


class Replacement(NamedTuple):
    """The progress of a fix in replacing the earlier pods. The times are monotonic."""

    fewest_pods: int
    """The fewest pods of the earlier version so far. An autoscaler can add some again."""
    progressed_at: float
    seen_at: float
    """When an earlier pod last ran."""

    def is_overdue(self, now: float, bake_seconds_left: float) -> bool:
        is_late = now - self.progressed_at >= _STALL_SECONDS or bake_seconds_left <= _LAST_CALL_SECONDS
        return is_late and self.seen_at == now


def follow(known: Replacement | None, earlier_pods: int, now: float) -> Replacement | None:
    """Returns the progress with so many ``earlier_pods``, or None once they serve no more."""
    if not earlier_pods:
        return known if known is not None and now - known.seen_at < _DRAIN_SECONDS else None
    if known is None or earlier_pods < known.fewest_pods:
        return Replacement(earlier_pods, now, now)
    return known._replace(seen_at=now)
