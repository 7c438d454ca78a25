"""Counts slow requests in histograms, whose limits are rarely the ones that a rule needs. Pure."""

import math
import statistics
from collections.abc import Mapping

from daemon.detection.policy.requests import persistence
from daemon.detection.policy.requests.persistence import Tally
from daemon.model.measurements import RequestCounters

MAX_SLOWDOWN = 1.2
"""A canary can take this many times as long as stable, and still pass a check."""

_HARMFUL_SECONDS = 2.5
_TIMES_USUAL = 5.0
_MIN_SHARE = 1e-5
_SIGNIFICANT = 3.0
_NORMAL = statistics.NormalDist()

type Shares = Mapping[float, float]
"""By limit in seconds, the fraction of requests that took longer."""


def count_slow_answers(counters: RequestCounters, usual_seconds: float, *, at_most: bool) -> Tally:
    """The timed requests, and a lower or upper bound of those that took so long that they harm a user."""
    limit = max(_HARMFUL_SECONDS, _TIMES_USUAL * usual_seconds)
    buckets = counters.buckets or ((math.inf, counters.requests if counters.duration else 0.0),)
    timed = buckets[-1][1]
    fast = 0.0
    fast_seconds = 0.0
    for bound, count in buckets:
        if bound <= limit:
            fast_seconds += (count - fast) * bound
            fast = count
    possible = max(0.0, timed - fast)
    if at_most:
        return timed, min(possible, counters.duration / limit) if counters.duration else possible
    if counters.duration - fast_seconds >= possible * limit:
        return timed, possible
    return timed, max(0.0, timed - next((count for bound, count in buckets if bound >= limit), timed))


def allowed_excess(shares: Shares, limit: float) -> float:
    """How many more of its requests stable would have above the limit with ``MAX_SLOWDOWN``. Between two limits,
    durations are taken as log-normal."""
    lower = max((one for one in shares if one <= limit / MAX_SLOWDOWN), default=None)
    other = lower or min((one for one in shares if one > limit), default=None)
    if other is None or limit not in shares:
        return 0.0
    here, there = (_NORMAL.inv_cdf(min(max(shares[one], _MIN_SHARE), 1 - _MIN_SHARE)) for one in (limit, other))
    return _NORMAL.cdf(here + (there - here) * math.log(MAX_SLOWDOWN) / math.log(limit / other)) - shares[limit]


def find_slow_limit(canary: RequestCounters, stable: RequestCounters, tolerance: float) -> float | None:
    """A limit that significantly more requests exceed on the canary, beyond ``MAX_SLOWDOWN`` and the ``tolerance``."""
    new = dict(canary.buckets)
    old = dict(stable.buckets)
    if not new.get(math.inf) or not old.get(math.inf):
        return None
    shares = {limit: 1 - count / old[math.inf] for limit, count in old.items() if 0 < limit < math.inf}
    for limit in sorted(shares.keys() & new.keys(), reverse=True):
        allowed = min(1.0, shares[limit] + max(tolerance, allowed_excess(shares, limit)))
        slow = new[math.inf], new[math.inf] - new[limit]
        if persistence.log_ratio(slow, (old[math.inf], allowed * old[math.inf])) >= _SIGNIFICANT:
            return limit
    return None
