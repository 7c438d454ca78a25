"""Decides whether a difference between canary and stable is more than the clusters of healthy traffic. Pure.

The sequential test assumes independent requests. Real requests are not: a client retries, a pod stalls for seconds,
pods reconnect one after the other, and nodes differ. A difference is therefore confirmed only if

- it is significant when each cluster counts as one request (a quasi-likelihood ratio test),
- it exceeds the differences between stable's own pods,
- it goes on, and
- it remains when the worst bursts are left out.

A request is *bad* if it has the outcome that is compared: it failed, was rejected, or was slow.
"""

import dataclasses
import math
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from daemon.detection.policy.requests.sequential import Counts

Tally = tuple[float, float]
"""Requests, and the bad ones among them."""
type Tallies = Mapping[str, Tally]
"""A tally for each pod, by its name."""

MAX_CLUSTER = 8.0
"""The most requests in one cluster. Larger clusters are treated as bursts."""
MIN_CLUSTER = 1.8
"""The smallest estimated size that shows clusters. Smaller estimates are usual for a few independent requests."""

_MAX_STEPS = 60
_SHORTEST_WINDOW = 6
_SUSPECTED = 4.0
"""The log-likelihood ratio from which a difference is suspected."""
_REMAINS = 2.5
"""The log-likelihood ratio that a difference must keep without its worst bursts."""
_REMAINS_ALONE = 5.0
"""The log-likelihood ratio that a difference must keep without its worst bursts, if no second pod can confirm it."""
_IS_BURST = 6.0
"""The log-likelihood ratio from which further seconds stand out from the rest as a burst."""
_COMPARABLE = 0.25
"""A part of a window confirms a difference if it has this fraction of it."""
_MAX_BURSTS = 3
_SECONDS_PER_BURST = 100.0
_RECOVERY_SECONDS = 15.0
"""How long the canary can need longer than stable to recover from a shared outage."""
_OUTAGE_RATE = 0.04
"""Stable had an outage if this fraction of its requests was bad."""
_OUTAGE_PART = 1 / 3
"""Stable also had an outage if its bad fraction reached this part of the canary's."""
_RETRIED_REQUESTS = 4
"""The number of requests that one request makes with its usual retries."""
_RETRY_SECONDS = 6.0
"""The time in which a request and its usual retries come."""
_MIN_BLOCKS = 3
_DEVIATIONS = 4.0
_MAX_USUAL_RATE = 0.02
"""The highest earlier bad fraction of stable that counts as usual. If more of its requests were bad, an outage can be
the cause."""


class Step(NamedTuple):
    """One or more intervals. ``rate`` is the bad fraction of stable's requests plus that of a warm-up, ``peak`` the
    highest of stable shortly before."""

    seconds: float
    canary: Tallies
    stable: Tallies
    rate: float
    peak: float


@dataclasses.dataclass(frozen=True, slots=True)
class Allowance:
    """What a healthy canary can show."""

    tolerance: float
    """The fraction of the canary's requests that can be bad in addition to stable's."""
    burst_seconds: float = 5.0
    is_burst_shared: bool = False
    """Whether a burst can affect all canary pods together."""
    relative: float = 0.0
    """How much the canary's bad fraction can exceed stable's, as a part of stable's."""
    warm_up: float = 0.0
    """The part of ``tolerance`` that only this interval has, because pods are new."""
    cold_pods: Collection[str] = ()
    """The pods whose requests confirm nothing."""
    has_retries: bool = True
    """Whether the canary's bad requests can be the retries of a few, although stable shows no clusters."""


class Difference(NamedTuple):
    """The requests of ``seconds`` in which the canary is worse than stable."""

    counts: Counts
    is_confirmed: bool
    is_clustered: bool
    seconds: float


def total(tallies: Iterable[Tally]) -> Tally:
    requests = bad = 0.0
    for one in tallies:
        requests += one[0]
        bad += one[1]
    return requests, bad


def merge(parts: Iterable[Tallies]) -> dict[str, Tally]:
    """The sums by pod."""
    merged: dict[str, Tally] = {}
    for part in parts:
        for pod, tally in part.items():
            known = merged.get(pod)
            merged[pod] = tally if known is None else (known[0] + tally[0], known[1] + tally[1])
    return merged


def append(steps: tuple[Step, ...], new: Step) -> tuple[Step, ...]:
    """Appends a step, and joins two earlier ones to keep their number bounded. The older a step is, the longer it can
    be."""
    if len(steps) < _MAX_STEPS:
        return (*steps, new)
    age = 0.0
    costs = []
    for index in reversed(range(len(steps) - 1)):
        age += steps[index + 1].seconds
        costs.append(((steps[index].seconds + steps[index + 1].seconds) / age, index))
    index = min(costs)[1]
    return (*steps[:index], _join(steps[index : index + 2]), *steps[index + 2 :], new)


def _join(steps: Sequence[Step]) -> Step:
    # Stable's rate is weighted by the canary's requests, so that a change of the weight makes no difference.
    weights = [total(step.canary.values())[0] for step in steps]
    rate = sum(weight * step.rate for weight, step in zip(weights, steps, strict=True)) / (sum(weights) or 1.0)
    return Step(
        seconds=sum(step.seconds for step in steps),
        canary=merge(step.canary for step in steps),
        stable=merge(step.stable for step in steps),
        rate=rate,
        peak=max(step.peak for step in steps),
    )


def log_ratio(first: Tally, second: Tally) -> float:
    """The log-likelihood ratio of "the first has the higher bad fraction" to "both have the same"."""
    if first[0] <= 0 or second[0] <= 0 or first[1] / first[0] <= second[1] / second[0]:
        return 0.0
    return _log_likelihood(*first) + _log_likelihood(*second) - _log_likelihood(*total((first, second)))


def _log_likelihood(requests: float, bad: float) -> float:
    return sum(count * math.log(count / requests) for count in (bad, requests - bad) if count > 0)


def cluster_size(tallies: Collection[Tally]) -> float | None:
    """How many bad requests come together: the variance, divided by that of independent requests. None if unknown."""
    requests, bad = total(tallies)
    if not 0 < bad < requests:
        return None
    rate = bad / requests
    expected = rate * (1 - rate) * (requests - sum(one[0] ** 2 for one in tallies) / requests)
    return sum((one[1] - one[0] * rate) ** 2 for one in tallies) / expected if expected > 0 else None


def whole_cluster(size: float) -> float:
    """Corrects an estimated cluster size. Clusters that reach into the next block look smaller than they are."""
    return 1 + 1.5 * max(0.0, size - 1)


def find_difference(
    steps: Sequence[Step], allowance: Allowance, *, cluster: float, needed: float, lifetime: Counts
) -> Difference | None:
    """The difference in all ``steps``, or in the last ones. None if there is none, or if it has ended.

    ``cluster`` is the size of stable's clusters, ``needed`` the log-likelihood ratio for a confirmation, and
    ``lifetime`` has all requests of the revision.
    """
    suspected = None
    for last_steps in _windows(steps):
        window = _Window(last_steps, allowance, cluster)
        if window.strength() < _SUSPECTED or not window.goes_on():
            continue
        suspected = suspected or window.difference(is_confirmed=False)
        if math.isinf(needed):
            break
        if allowance.cold_pods:
            window = _Window([_without(step, allowance.cold_pods) for step in last_steps], allowance, cluster)
        if window.is_significant(needed, lifetime) and window.goes_on() and window.remains_without_bursts():
            return window.difference(is_confirmed=True)
    return suspected


def _windows(steps: Sequence[Step]) -> Iterator[Sequence[Step]]:
    while steps:
        yield steps
        steps = steps[len(steps) // 3 :] if len(steps) > _SHORTEST_WINDOW else ()


def _without(step: Step, pods: Collection[str]) -> Step:
    return step._replace(canary={pod: tally for pod, tally in step.canary.items() if pod not in pods})


class _Window:
    """Consecutive steps up to now."""

    def __init__(self, steps: Sequence[Step], allowance: Allowance, cluster: float) -> None:
        self._steps = steps
        self._allowance = allowance
        self._cluster = cluster
        self._sum = _join(steps)
        self._canary = total(self._sum.canary.values())
        self._stable = total(self._sum.stable.values())
        tolerance = allowance.tolerance - allowance.warm_up
        self._margin = max(tolerance, allowance.relative * self._sum.rate + self._spread())

    def difference(self, *, is_confirmed: bool) -> Difference:
        counts = Counts(*(round(number) for number in (*self._canary, *self._stable)))
        return Difference(counts, is_confirmed, self._cluster >= MIN_CLUSTER, self._sum.seconds)

    def strength(self) -> float:
        return self._compare(self._canary, self._sum.rate)

    def is_significant(self, needed: float, lifetime: Counts) -> bool:
        # The canary can meet a cluster before stable does.
        own = max(self._own_cluster(0.0), self._own_cluster(_RETRY_SECONDS))
        if len(self._sum.canary) >= _MIN_BLOCKS:
            own = max(own, cluster_size(self._sum.canary.values()) or 1.0)  # retries stay on their pod
        if own >= MIN_CLUSTER and self._allowance.has_retries:
            needed *= max(1.0, min(whole_cluster(own), MAX_CLUSTER) / self._cluster)
        # The canary's bad requests choose the window, and stable can have unusually few in it.
        earlier = min(lifetime.stable_failed / lifetime.stable, _MAX_USUAL_RATE)
        return self._compare(self._canary, max(self._sum.rate, earlier)) >= needed

    def _own_cluster(self, seconds: float) -> float:
        """The size of the canary's clusters in blocks of this length."""
        if self._sum.seconds < _MIN_BLOCKS * seconds:
            return 1.0
        tallies = list[Tally]()
        first = 0
        length = 0.0
        for end, step in enumerate(self._steps, 1):
            length += step.seconds
            if length >= seconds or end == len(self._steps):
                tallies += merge(one.canary for one in self._steps[first:end]).values()
                first = end
                length = 0.0
        return cluster_size(tallies) or 1.0

    def goes_on(self) -> bool:
        last = _join(self._steps[-max(1, len(self._steps) // 3) :])
        return self._is_comparable(total(last.canary.values()), last.rate)

    def remains_without_bursts(self) -> bool:
        """Whether the difference remains without the worst seconds of one pod, and without further ones that stand out
        from the rest."""
        seconds = self._allowance.burst_seconds
        is_shared = self._allowance.is_burst_shared
        if self._sum.peak >= min(_OUTAGE_RATE, _OUTAGE_PART * self._canary[1] / self._canary[0]):
            seconds = max(seconds, _RECOVERY_SECONDS)
            is_shared = True
        steps = list(self._steps)
        if is_shared:
            steps = [step._replace(canary={"": total(step.canary.values())}) for step in steps]

        is_alone = is_shared or len(self._sum.canary) == 1
        needed = _REMAINS_ALONE if is_alone else _REMAINS
        fewest = _RETRIED_REQUESTS + 1 if is_alone and self._allowance.has_retries else 0

        before = self._canary
        for number in range(_MAX_BURSTS + min(_MAX_BURSTS, int(self._sum.seconds / _SECONDS_PER_BURST))):
            steps = _remove_worst_burst(steps, seconds)
            joined = _join(steps)
            rest = total(joined.canary.values())
            if number and log_ratio((before[0] - rest[0], before[1] - rest[1]), rest) < _IS_BURST:
                break
            is_significant = rest[1] >= fewest and self._compare(rest, joined.rate) >= needed
            if not is_significant or not self._is_comparable(rest, joined.rate):
                return False
            before = rest
        return True

    def _compare(self, canary: Tally, rate: float) -> float:
        return log_ratio(canary, (self._stable[0], self._stable[0] * (rate + self._margin))) / self._cluster

    def _is_comparable(self, part: Tally, rate: float) -> bool:
        excess = self._canary[1] / self._canary[0] - self._sum.rate
        return part[0] > 0 and part[1] / part[0] - rate >= max(self._margin, _COMPARABLE * excess)

    def _spread(self) -> float:
        """By how much the canary can differ from stable only because it has other pods."""
        pods = self._sum.stable
        rate = self._stable[1] / self._stable[0]
        beyond_chance = max(0.0, (cluster_size(pods.values()) or 1.0) - MIN_CLUSTER)
        variance = beyond_chance * rate * (1 - rate) * len(pods) / self._stable[0]
        spread = _DEVIATIONS * math.sqrt(variance * (1 / max(1, len(self._sum.canary)) + 1 / len(pods)))
        # One broken stable pod must not excuse a canary that is completely broken.
        return min(spread, (1 - rate) / 2)


def _remove_worst_burst(steps: Sequence[Step], seconds: float) -> list[Step]:
    """Returns the steps without the worst ``seconds`` of one pod. A burst can begin at the end of one step, and end at
    the beginning of another."""
    worst = (0.0, "", 0, 0)
    for pod in {*step.canary for step in steps}:
        first = 0
        excess = 0.0
        inner = 0.0
        excesses = [bad - count * step.rate for step in steps for count, bad in (step.canary.get(pod, (0, 0)),)]
        for last, new in enumerate(excesses):
            excess += new
            inner += steps[last - 1].seconds if last - first > 1 else 0.0
            while first < last and (inner >= seconds or excesses[first] <= 0):
                excess -= excesses[first]
                first += 1
                inner -= steps[first].seconds if first < last else 0.0
            if excess > worst[0] or (excess == worst[0] and pod > worst[1]):
                worst = (excess, pod, first, last + 1)
    _, pod, first, end = worst
    return [*steps[:first], *(_without(step, (pod,)) for step in steps[first:end]), *steps[end:]]
