"""What a source has counted for a service as a whole, as the sampler passes it to the decisions. Pure."""

from collections.abc import Sequence
from typing import NamedTuple

from daemon.model.measurements import RequestCounters, add_up
from daemon.model.release_memory import Source


class Reading(NamedTuple):
    """What one source has counted in ``seconds``. Without ``canary``, ``stable`` has the requests of both versions."""

    source: Source
    seconds: float
    stable: RequestCounters
    canary: RequestCounters | None = None
    lifetime: Sequence[RequestCounters] = ()
    """What pods or gateways have counted since their start."""
    coverage: float = 1.0
    """The part of the service's pods, or of the gateway's replicas, that has counted these requests."""

    @property
    def requests(self) -> float:
        return self.stable.requests + (0.0 if self.canary is None else self.canary.requests)

    @property
    def whole(self) -> RequestCounters:
        return self.stable if self.canary is None else add_up((self.stable, self.canary))

    def join(self, later: Reading) -> Reading:
        canary = None if self.canary is None or later.canary is None else add_up((self.canary, later.canary))
        stable = add_up((self.whole, later.whole) if canary is None else (self.stable, later.stable))
        lifetime = later.lifetime or self.lifetime
        return Reading(
            self.source,
            self.seconds + later.seconds,
            stable=stable,
            canary=canary,
            lifetime=lifetime,
            coverage=later.coverage,
        )
