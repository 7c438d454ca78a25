"""Counts the requests that show an outage, and weighs whether it goes on. Pure."""

import math

from daemon.detection.policy.requests.persistence import Tally, log_ratio
from daemon.detection.policy.requests.slowness import FAR_SLOWER_SECONDS, count_timed
from daemon.model.measurements import NO_COUNTERS, Harm, RequestCounters, count_harmed
from daemon.model.release_memory import Symptom

CERTAIN = 7.0
"""Log odds of 1,000 to 1. The odds go no further, so that they turn soon after the outage begins or ends."""
_FAR_SLOWER_TIMES = 5.0
_LEAST_USUAL_SHARE = 0.005
"""The lowest share of harm that counts as usual. One ordinary error must not prove an outage, even if the baseline had
none."""
_MOST_USUAL_SHARE = 0.9
_LEAST_EXCESS = 0.01


def mean_seconds(counters: RequestCounters) -> float:
    """Returns the mean seconds per request, or 0 if it is unknown."""
    return counters.duration / (count_timed(counters) or math.inf)


def far_slower_than(usual: RequestCounters) -> float:
    """The seconds from which a request is far slower than these."""
    mean = mean_seconds(usual)
    return max(_FAR_SLOWER_TIMES * mean, mean + FAR_SLOWER_SECONDS)


def count_failures(counters: RequestCounters) -> Tally:
    return counters.requests, min(counters.requests, counters.failed + counters.abandoned)


def count_slower(counters: RequestCounters, limit: float) -> Tally:
    """The timed requests, and how many of them can have taken longer than ``limit`` seconds."""
    timed = count_timed(counters)
    fast = max((count for bound, count in counters.buckets if bound <= limit), default=0.0)
    return timed, max(0.0, min(timed - fast, counters.duration / limit if counters.duration else timed))


def select(counters: RequestCounters, endpoint: str) -> RequestCounters:
    """The requests to one endpoint, or all of them."""
    if not endpoint:
        return counters
    found = next((part for part in counters.endpoints if part.name == endpoint), None)
    if found is None:
        return NO_COUNTERS
    abandoned = count_harmed(found.statuses, Harm.ABANDONED)
    return RequestCounters(found.requests, found.failed, duration=found.duration, abandoned=abandoned)


def count_symptom(counters: RequestCounters, endpoint: str, slower_than: float) -> Tally:
    selected = select(counters, endpoint)
    return count_slower(selected, slower_than) if slower_than else count_failures(selected)


def bound_shares(usual: float, seen: float) -> tuple[float, float]:
    """The two shares that ``weigh`` compares. The first requests of an outage tend to overstate it, hence the half."""
    usual = min(max(usual, _LEAST_USUAL_SHARE), _MOST_USUAL_SHARE)
    return usual, usual + max(_LEAST_EXCESS, (min(1.0, seen) - usual) / 2)


def find_seen_excess(symptom: Symptom) -> float:
    """The share above the usual one from which ``bound_shares`` has made this symptom."""
    return 2 * (symptom.harmed_share - symptom.usual_share)


def weigh(counters: RequestCounters, symptom: Symptom) -> float:
    """The log-likelihood ratio of "the outage goes on" to "these requests are as before the release"."""
    requests, harmed = count_symptom(counters, symptom.endpoint, symptom.slower_than)
    usual = symptom.usual_share
    expected = symptom.harmed_share
    if not 0 < usual < expected < 1:
        return -requests  # the record is damaged, so the outage must be found again
    return harmed * math.log(expected / usual) + (requests - harmed) * math.log((1 - expected) / (1 - usual))


def weigh_worse(counters: RequestCounters, *, than: RequestCounters, times: float = 1.0) -> float:
    """The log-likelihood ratio that more of these requests are harmed than so many ``times`` the others."""
    limit = min(far_slower_than(counters), far_slower_than(than))
    failures = count_failures(counters), count_failures(than)
    slow = count_slower(counters, limit), count_slower(than, limit)
    return max(
        log_ratio(worse, (requests, min(requests, times * harmed + _LEAST_EXCESS * requests)))
        for worse, (requests, harmed) in (failures, slow)
    )


def add_odds(odds: float, evidence: float) -> float:
    return min(max(odds + evidence, -CERTAIN), CERTAIN)
