"""Sums of the requests of the last seconds, by version and by pod. They explain a difference. Pure."""

import dataclasses
import math
from collections.abc import Mapping

from daemon.detection.policy.requests.harm_run import rate
from daemon.model.measurements import NO_COUNTERS, RequestCounters

_OVERLOAD = 1.3
"""A canary pod with this many times the requests of a stable pod can be slow only because of them."""
_SAME_MEAN = 0.1
_MOST = 0.6
_BY_CHANCE = 0.01
MEMORY_SECONDS = 10.0

type ByPod = tuple[tuple[str, float], ...]


@dataclasses.dataclass(frozen=True, slots=True)
class Load:
    """Sums of one version over the last seconds."""

    per_pod: float = 0.0
    timed: float = 0.0
    duration: float = 0.0
    requests: float = 0.0
    refused: float = 0.0
    """The requests that were refused with 401 or 404."""
    histogram: RequestCounters = NO_COUNTERS
    failed: float = 0.0

    def add(self, counters: RequestCounters, pods: int, kept: float) -> Load:
        return Load(
            per_pod=self.per_pod * kept + counters.requests / max(pods, 1),
            timed=self.timed * kept + timed_requests(counters),
            duration=self.duration * kept + counters.duration,
            requests=self.requests * kept + counters.requests,
            refused=self.refused * kept + counters.rejected - counters.other_rejected,
            histogram=decayed(self.histogram, counters, kept),
            failed=self.failed * kept + counters.failed,
        )

    @property
    def error_share(self) -> float:
        return rate((self.requests, self.failed + self.refused))

    @property
    def mean(self) -> float:
        """Seconds per request. 0 if it is unknown."""
        return self.duration / (self.timed or self.requests or math.inf)


def timed_requests(counters: RequestCounters) -> float:
    return counters.buckets[-1][1] if counters.buckets else 0.0


def decayed(before: RequestCounters, new: RequestCounters, kept: float) -> RequestCounters:
    earlier = dict(before.buckets)
    buckets = tuple((limit, earlier.get(limit, 0.0) * kept + count) for limit, count in new.buckets)
    return RequestCounters(before.requests * kept + new.requests, 0.0, buckets or before.buckets)


def refuses_most(canary: Load, stable: Load) -> bool:
    """Whether most requests get a 401 or 404 on the canary, and at most half as many on stable."""
    shares = [rate((one.requests, one.refused)) for one in (canary, stable)]
    return shares[0] > max(0.5, 2 * shares[1])


def has_same_mean(canary: Load, stable: Load) -> bool:
    """Whether both versions have about the same mean duration. If most requests end just below a limit of the
    histogram, a tiny delay makes all of them slow."""
    means = [one.duration / one.timed for one in (canary, stable) if one.duration and one.timed]
    return len(means) == 2 and math.isclose(*means, rel_tol=_SAME_MEAN)


def describe_overload(canary: Load, stable: Load) -> str:
    if not 0 < _OVERLOAD * stable.per_pod < canary.per_pod:
        return ""
    return f"; each canary pod serves {canary.per_pod / stable.per_pod:.1f} times as many requests as a stable pod"


def add_by_pod(before: ByPod, new: Mapping[str, float], seconds: float) -> ByPod:
    earlier = dict(before)
    kept = math.exp(-seconds / MEMORY_SECONDS)
    return tuple((pod, earlier.get(pod, 0.0) * kept + count) for pod, count in new.items())


def is_one_pod(by_pod: ByPod) -> bool:
    """Whether one pod has more of the failures than chance explains."""
    total = sum(count for _, count in by_pod)
    if len(by_pod) < 2 or not total:
        return False
    share = max(count for _, count in by_pod) / total
    expected = 1 / len(by_pod)
    if share < max(_MOST, expected):
        return False
    # The Chernoff bound for independent failures that reach every pod with the same probability.
    distance = share * math.log(share / expected)
    if share < 1:
        distance += (1 - share) * math.log((1 - share) / (1 - expected))
    return len(by_pod) * math.exp(-total * distance) < _BY_CHANCE


def describe_pod(by_pod: ByPod) -> str:
    return f"; mostly on pod {max(by_pod, key=lambda one: one[1])[0]}" if is_one_pod(by_pod) else ""
