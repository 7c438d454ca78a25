"""Finds faults that leave no status code: requests that never complete, and containers that crash. Pure."""

import dataclasses
import math
from collections.abc import Mapping, Sequence

from daemon.features.detection.policy import persistence
from daemon.model.measurements import MeasuredPod
from daemon.parsing.formats import describe_duration

# -- completed requests
#
# Stable can get requests that do not follow the weight, for example from clients that bypass the route. A low share
# alone is therefore no fault. It is one if the canary completes almost nothing, or far less than it did before.

_OF_WEIGHT, _OF_EARLIER = 0.02, 0.25
_MEMORY_SECONDS = 30.0
_SUSPECTED_SECONDS, _CONFIRMED_SECONDS = 1.0, 11.0
"""The second is longer than a stall of a pod, and than the time in which proxies learn a new weight."""
_SUSPECTED_REQUESTS, _CONFIRMED_REQUESTS = 20, 100
_MIN_RATE = 1.0
"""Missing requests per second. Health checks of load balancers, which only reach stable, can explain fewer."""
_SIGNIFICANT = 3.0


@dataclasses.dataclass(frozen=True, slots=True)
class _Period:
    """Completed requests of both versions, and those that the canary should have by its weight."""

    seconds: float = 0.0
    canary: float = 0.0
    stable: float = 0.0
    expected: float = 0.0

    def add(self, new: "_Period", kept: float = 1.0) -> "_Period":
        return _Period(
            self.seconds * kept + new.seconds, self.canary * kept + new.canary,
            self.stable * kept + new.stable, self.expected * kept + new.expected,
        )  # fmt: skip


@dataclasses.dataclass(frozen=True, slots=True)
class Completions:
    """``gap`` is the time up to now in which the canary completes too few requests, ``earlier`` the time before."""

    earlier: _Period = _Period()
    gap: _Period = _Period()
    weight: float = 0.0

    def add(self, canary: float, stable: float, seconds: float, weight: float) -> "Completions":
        """``weight`` in percent, above 0 and below 100."""
        if weight < self.weight:
            return Completions(weight=weight)
        new = _Period(seconds, canary, stable, stable * weight / (100 - weight))
        gap = self.gap.add(new)
        if gap.canary < self._usual(gap) * (_OF_EARLIER if self._has_served else _OF_WEIGHT):
            return Completions(self.earlier, gap, weight)
        return Completions(self.earlier.add(gap, math.exp(-gap.seconds / _MEMORY_SECONDS)), _Period(), weight)

    @property
    def _has_served(self) -> bool:
        return self.earlier.canary >= _SUSPECTED_REQUESTS and self.earlier.stable > 0

    def _usual(self, period: _Period) -> float:
        """The requests that a healthy canary completes. More requests on stable alone do not raise this number."""
        if not self._has_served:
            return period.expected
        before = self.earlier
        return min(period.expected, before.canary * min(period.stable / before.stable, period.seconds / before.seconds))

    def _lacks(self, requests: float, seconds: float) -> bool:
        usual = self._usual(self.gap)
        is_enough = min(usual, self.gap.stable) >= requests and usual >= _MIN_RATE * self.gap.seconds
        return is_enough and self.gap.seconds >= seconds

    @property
    def is_suspected(self) -> bool:
        return self._lacks(_SUSPECTED_REQUESTS, _SUSPECTED_SECONDS)

    def is_confirmed(self, request_seconds: float) -> bool:
        """``request_seconds``: how long a request can take on stable."""
        return self._lacks(_CONFIRMED_REQUESTS, _CONFIRMED_SECONDS + request_seconds)

    def is_below(self, share: float) -> bool:
        """Whether the canary has recently completed less than this part of the requests of its weight."""
        recent = self.earlier.add(self.gap)
        least = share * recent.expected
        ratio = persistence.log_ratio((recent.stable + least, least), (recent.stable + recent.canary, recent.canary))
        return ratio >= _SIGNIFICANT

    def describe(self) -> str:
        period = self.gap if self.is_suspected else self.earlier.add(self.gap)
        return (
            f"the canary completed {period.canary:,.0f} requests in {describe_duration(period.seconds)}, and its "
            f"weight of {self.weight:g}% means about {period.expected:,.0f}: requests hang, or do not reach it"
        )


# -- crashes

_LOOP_CRASHES = 2
_CRASH_MEMORY_SECONDS, _CRASH_SUSPECTED_SECONDS = 600.0, 60.0
_MAX_CRASHES = 100
_TIMES_STABLE = 4.0


@dataclasses.dataclass(frozen=True, slots=True)
class Crashes:
    """The pods of one version, and by pod the times at which its crashes of the last minutes were seen."""

    pods: Sequence[MeasuredPod] = ()
    times: Mapping[str, tuple[float, ...]] = dataclasses.field(default_factory=dict)

    def observe(self, pods: Sequence[MeasuredPod], now: float) -> "Crashes":
        """Crashes before a pod is first seen count only if it is still down."""
        known, times = {pod.name: pod.crashes for pod in self.pods}, {}
        for pod in pods:
            new = pod.crashes - known.get(pod.name, max(0, pod.crashes - _LOOP_CRASHES * pod.is_down))
            recent = [at for at in self.times.get(pod.name, ()) if now - at < _CRASH_MEMORY_SECONDS]
            if recent or new > 0:
                times[pod.name] = (*recent, *[now] * min(new, _MAX_CRASHES))[-_MAX_CRASHES:]
        return Crashes(pods, times)

    @property
    def count(self) -> int:
        return sum(map(len, self.times.values()))


def compare_crashes(canary: Crashes, stable: Crashes, now: float) -> tuple[str, bool]:
    """Why the canary is suspected, or an empty text, and whether most of its pods are in a crash loop."""
    if canary.count * len(stable.pods) <= _TIMES_STABLE * stable.count * len(canary.pods):
        return "", False
    is_recent = any(now - times[-1] < _CRASH_SUSPECTED_SECONDS for times in canary.times.values())
    if not is_recent and not any(pod.is_down for pod in canary.pods):
        return "", False
    looping = sum(len(times) >= _LOOP_CRASHES for times in canary.times.values())
    is_stable_well = 2 * sum(pod.is_ready for pod in stable.pods) > len(stable.pods)
    text = (
        f"crashes of containers: {canary.count} in {len(canary.times)} of {len(canary.pods)} canary pods, "
        f"{stable.count} on stable"
    )
    return text, is_stable_well and 2 * looping > len(canary.pods)
