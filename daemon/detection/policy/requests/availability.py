"""Finds faults that leave no status code: requests that never complete, and containers that crash. Pure."""

import dataclasses
import math
from collections.abc import Mapping, Sequence

from daemon.detection.policy.requests import persistence
from daemon.model.measurements import MeasuredPod, PodInterval
from daemon.util.parsing.formats import describe_duration

# -- completed requests
#
# Stable can get requests that do not follow the weight, for example from clients that bypass the route. A low share
# alone is therefore no fault, and neither is a canary that no sticky client reaches.
# Only the requests in progress show a hang.

_OF_WEIGHT = 0.02
_OF_EARLIER = 0.25
_MEMORY_SECONDS = 30.0
_SUSPECTED_SECONDS = 1.0
"""A lack of completed requests is suspected after this time."""
_CONFIRMED_SECONDS = 11.0
"""A lack of completed requests is confirmed after this time. It is longer than a stall of a pod, and than the time in
which proxies learn a new weight."""
_SUSPECTED_REQUESTS = 20
_CONFIRMED_REQUESTS = 100
_MIN_RATE = 1.0
"""The fewest missing requests per second that count. Health checks of load balancers, which only reach stable, can
explain fewer."""
_SIGNIFICANT = 3.0
_LATEST_REQUESTS = 100.0
_EXACT = 1000.0
"""The factor by which the requests that a weight means count more in a test, because a weight is no sample."""


@dataclasses.dataclass(frozen=True, slots=True)
class _Period:
    """Completed requests of both versions, and those that the canary should have by its weight."""

    seconds: float = 0.0
    canary: float = 0.0
    stable: float = 0.0
    expected: float = 0.0

    def add(self, new: _Period, kept: float = 1.0) -> _Period:
        return _Period(
            self.seconds * kept + new.seconds,
            self.canary * kept + new.canary,
            self.stable * kept + new.stable,
            self.expected * kept + new.expected,
        )


@dataclasses.dataclass(frozen=True, slots=True)
class Completions:
    """Compares the completed requests of the canary with its weight. ``gap`` is the time up to now in which it
    completes too few, and ``earlier`` the time before."""

    earlier: _Period = _Period()
    gap: _Period = _Period()
    weight: float = 0.0
    latest: _Period = _Period()
    """About the last hundred requests."""

    def add(self, canary: float, stable: float, seconds: float, weight: float) -> Completions:
        """Adds the completed requests of one interval. ``weight`` is in percent, above 0 and below 100."""
        if weight < self.weight:
            return Completions(weight=weight)
        new = _Period(seconds, canary, stable, stable * weight / (100 - weight))
        gap = self.gap.add(new)
        latest = self.latest.add(new, math.exp(-min(stable, new.expected) / _LATEST_REQUESTS))
        if gap.canary < self._usual(gap) * (_OF_EARLIER if self._has_served else _OF_WEIGHT):
            return Completions(self.earlier, gap, weight, latest)
        return Completions(self.earlier.add(gap, math.exp(-gap.seconds / _MEMORY_SECONDS)), _Period(), weight, latest)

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
        """Whether the canary has lacked many requests for a long time. ``request_seconds`` is how long a request can
        take on stable."""
        return self._lacks(_CONFIRMED_REQUESTS, _CONFIRMED_SECONDS + request_seconds)

    def is_below(self, share: float) -> bool:
        """Whether the canary has recently completed less than this part of the requests of its weight."""
        recent = self.earlier.add(self.gap)
        least = share * recent.expected
        ratio = persistence.log_ratio((recent.stable + least, least), (recent.stable + recent.canary, recent.canary))
        return ratio >= _SIGNIFICANT

    def lacks_share(self, share: float) -> bool:
        """Whether the canary has recently completed less than this part of the requests of its weight. Unlike
        ``is_below``, it needs many requests, and uses no test."""
        recent = self.earlier.add(self.gap)
        is_enough = min(recent.expected, recent.stable) >= _CONFIRMED_REQUESTS and recent.seconds >= _CONFIRMED_SECONDS
        return is_enough and recent.canary < share * recent.expected

    def is_above(self, share: float) -> bool:
        """Whether the latest requests show that the canary completes more than this part of those of its weight."""
        latest = self.latest
        least = share * self.latest.expected
        by_weight = (latest.stable + least) * _EXACT, least * _EXACT
        return persistence.log_ratio((latest.stable + latest.canary, latest.canary), by_weight) >= _SIGNIFICANT

    def describe(self) -> str:
        period = self.gap if self.is_suspected else self.latest
        return (
            f"the canary completed {period.canary:,.0f} requests in {describe_duration(period.seconds)}, and its "
            f"weight of {self.weight:g}% means about {period.expected:,.0f}"
        )


_IDLE_REQUESTS = 2
"""So many requests can be in progress in a pod without users: a probe, and the read of its metrics."""
_MIN_WAITING = 3
_TIMES_STABLE_WAITING = 2.0
_HANGING_SECONDS = 10.0


@dataclasses.dataclass(frozen=True, slots=True)
class Backlog:
    """The ``requests`` that are in progress on the canary. For ``seconds``, each pod has had far more than a stable
    pod."""

    requests: float = 0.0
    seconds: float = 0.0

    def add(self, canary: Sequence[PodInterval], stable: Sequence[PodInterval], seconds: float) -> Backlog:
        new, old = (
            [pod.counters.in_progress for pod in pods if pod.counters.in_progress < math.inf]
            for pods in (canary, stable)
        )
        waiting = sum(new) - _IDLE_REQUESTS * len(new)
        if waiting < max(_MIN_WAITING, _TIMES_STABLE_WAITING * max(old, default=0.0) * len(new)):
            return Backlog()
        return Backlog(waiting, self.seconds + seconds)

    def shows_hang(self, completions: Completions, request_seconds: float, min_share: float) -> bool:
        """Whether requests are missing because they wait. A slow canary completes all of them in the end."""
        if self.requests and completions.is_confirmed(request_seconds):
            return True
        latest = completions.latest
        wait = _HANGING_SECONDS + request_seconds
        is_stuck = self.seconds >= _CONFIRMED_SECONDS and self.requests * latest.seconds > wait * latest.canary
        return is_stuck and not completions.is_above(min_share) and latest.expected >= _SUSPECTED_REQUESTS


# -- crashes

_LOOP_CRASHES = 2
_CRASH_MEMORY_SECONDS = 600.0
_CRASH_SUSPECTED_SECONDS = 60.0
_MAX_CRASHES = 100
_TIMES_STABLE = 4.0


@dataclasses.dataclass(frozen=True, slots=True)
class Crashes:
    """The pods of one version, and by pod the times at which its crashes of the last minutes were seen."""

    pods: Sequence[MeasuredPod] = ()
    times: Mapping[str, tuple[float, ...]] = frozendict()

    def observe(self, pods: Sequence[MeasuredPod], now: float) -> Crashes:
        """Adds the crashes since the last observation. Those before a pod is first seen count only if it is still
        down."""
        known = {pod.name: pod.crashes for pod in self.pods}
        times = {}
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
    is_stable_well = 2 * sum(pod.is_ready for pod in stable.pods) >= max(1, len(stable.pods))
    text = (
        f"crashes of containers: {canary.count} in {len(canary.times)} of {len(canary.pods)} canary pods, "
        f"{stable.count} on stable"
    )
    return text, is_stable_well and 2 * looping > len(canary.pods)
