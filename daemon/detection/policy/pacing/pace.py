"""Decides how often each service is read. Pure. All times are in seconds."""

import enum
import math
from typing import NamedTuple

from daemon.detection.policy.pacing.budget import SPARE_SHARE, Pause

FEW_PODS = 3
"""Of each version outside the analysis, and of stable among many releases."""
_MANY_PODS = 25
"""Of each version. The pods of a larger canary take turns."""
FEW_SERVICES = 10

_URGENT_SECONDS = 1.0
"""For counters that are in memory already, and for a canary with signs of a fault."""
_COMPARISONS_PER_SECOND = 50.0
"""Of the counters of a fast gateway. Each takes about 2 ms, and the pods need time too."""
_DECIDING_SECONDS = 3.0
"""Clear harm needs two or three samples, and must lose its traffic within 15 seconds."""
_SECONDS_PER_RELEASE = 0.45
_BESIDE_GATEWAYS_SECONDS = 45.0
"""Pods add the endpoints to what the gateways count. Their pause grows with the releases, up to this."""
_UNHURRIED_SECONDS = 60.0
"""For reads that no decision waits for."""
_IDLE_INTERVAL_SECONDS = 5.0
"""For canaries without traffic or pods."""
_BAKE_SECONDS = 2.0
_PAST_SECONDS = 10.0
_PAST_SERVICES_PER_SECOND = 5.0
"""How often a protected service is read between its releases. Its last minutes become the next baseline."""

_LIST_SECONDS = 1.3
_BAKE_LIST_SECONDS = 10.0
"""Between two lists of the pods without a sign of a change. Many releases share about one list per second."""
_PROMPTLY_LISTED = 3

_USUAL_STRETCH = 1.3
"""The event loop also waits for the thread that parses."""
_MOST_REDUCTION = 6.0
_USUAL_PART = 0.6
"""Of the CPU share, while gateways count the requests of all releases."""
_REPORTING_GATEWAYS_SECONDS = 2.0
_GATEWAYS_PART = 0.75
_REPORTING_GATEWAYS_PART = 0.2
_IDLE_GATEWAYS_PART = 0.05
"""The parts of the CPU share that the pages of the gateways can use."""


class Role(enum.Enum):
    """Why a service is read."""

    SERVING = enum.auto()
    """Its canary has traffic."""
    HELD = enum.auto()
    """Its canary is watched without a weight, as during a strike."""
    STARTING = enum.auto()
    """Its canary has no weight yet, and the service has no baseline."""
    WAITING = enum.auto()
    """Its canary has no traffic, or nothing counts its requests."""
    ENDED = enum.auto()
    """Its release is promoted or rolled back, and the service is still compared with its past."""
    NEIGHBOR = enum.auto()
    """A release in its namespace can break it."""
    RESTING = enum.auto()


_OF_ANALYSIS = frozenset({Role.SERVING, Role.HELD, Role.STARTING, Role.WAITING})


class Demand(NamedTuple):
    role: Role
    decides: bool = False
    """The detection acts on the canary, or a check waits for its measurement."""
    is_watched: bool = False
    """The states of its pods must be fresh."""
    awaits_recovery: bool = False
    """Its release has just been rolled back."""
    has_signs: bool = False
    is_by_gateway: bool = False
    """The gateways count most of its requests."""


class Crowd(NamedTuple):
    """The numbers of the services that share the reads."""

    analysed: int = 0
    deciding: int = 0
    watched: int = 0
    ended: int = 0
    between_releases: int = 0
    by_pods: int = 0
    """The watched releases whose requests no gateway counts."""


class Pace(NamedTuple):
    """A sample takes what the gateways have counted, and lists the pods if that is due. Only some read the ``pods``."""

    with_news: Pause
    without_news: Pause
    pods: Pause
    canary_pods: int
    stable_pods: int
    list_seconds: float


def find_pace(demand: Demand, crowd: Crowd, interval: float) -> Pace:
    """``interval`` is ``detection.interval``."""
    shortest, longest = _find_pause(demand, crowd, interval)
    releases = crowd.analysed + crowd.ended
    is_crowded, is_serving = releases > FEW_SERVICES, demand.role is Role.SERVING
    is_compared = (is_serving and demand.decides) if is_crowded else demand.role in _OF_ANALYSIS

    if demand.has_signs:
        of_pods = 2 * _DECIDING_SECONDS if demand.is_by_gateway and is_crowded else _URGENT_SECONDS
    elif demand.is_by_gateway:
        most = _BESIDE_GATEWAYS_SECONDS if is_serving else 2 * _UNHURRIED_SECONDS
        of_pods = max(longest, min(most, longest / _DECIDING_SECONDS * _SECONDS_PER_RELEASE * releases))
    else:
        of_pods = longest
    of_news = max(_URGENT_SECONDS, releases / _COMPARISONS_PER_SECOND) if is_serving and demand.decides else longest
    return Pace(
        with_news=Pause.between(shortest, of_news),
        without_news=Pause.between(2 * longest if is_crowded else shortest, 2 * longest),
        pods=Pause.between(shortest, of_pods),
        canary_pods=_MANY_PODS if is_compared else FEW_PODS,
        # A failure can be on any canary pod, but each stable pod tells the same.
        stable_pods=_MANY_PODS if is_compared and not is_crowded else FEW_PODS,
        list_seconds=_find_list_seconds(demand, crowd),
    )


def _find_pause(demand: Demand, crowd: Crowd, interval: float) -> Pause:
    match demand.role:
        case Role.SERVING:
            return Pause.between(interval, _DECIDING_SECONDS if demand.decides else _UNHURRIED_SECONDS / 2)
        case Role.HELD:
            return Pause.between(max(interval, _LIST_SECONDS / 2), _DECIDING_SECONDS)
        case Role.STARTING:  # a new leader has only the seconds before the first weight for its baseline
            return Pause.between(_BAKE_SECONDS, _IDLE_INTERVAL_SECONDS)
        case Role.WAITING:
            return Pause.between(_IDLE_INTERVAL_SECONDS, _PAST_SECONDS if demand.decides else _UNHURRIED_SECONDS)
        case Role.ENDED:
            return Pause.between(_BAKE_SECONDS, _BAKE_SECONDS if demand.awaits_recovery else _PAST_SECONDS)
        case Role.NEIGHBOR:
            return Pause(_PAST_SECONDS, _PAST_SECONDS)
        case Role.RESTING:
            shortest = max(_PAST_SECONDS, crowd.between_releases / _PAST_SERVICES_PER_SECOND)
            return Pause.between(shortest, _UNHURRIED_SECONDS)


def _find_list_seconds(demand: Demand, crowd: Crowd) -> float:
    if demand.is_watched:
        return _LIST_SECONDS + max(0, crowd.watched - _PROMPTLY_LISTED)
    return max(_BAKE_LIST_SECONDS, crowd.ended) if demand.role is Role.ENDED else math.inf


def find_share(crowd: Crowd, cpu_share: float) -> float:
    """The whole share is for releases that only their pods can judge. A detection that only reports gets little."""
    least = min(cpu_share, SPARE_SHARE)
    if not (crowd.deciding or crowd.ended or crowd.between_releases):
        return least
    return cpu_share if crowd.by_pods else max(least, _USUAL_PART * cpu_share)


def reduce_share(share: float, stretch: float) -> float:
    """A daemon that gets only a part of a core must keep time for alerts. ``stretch``: seconds per CPU second."""
    return share / min(max(1.0, stretch / _USUAL_STRETCH), _MOST_REDUCTION)


def find_gateway_pause(crowd: Crowd, interval: float, round_cpu_seconds: float, cpu_share: float) -> float:
    """From one round of all replicas to the next, as far as the daemon is concerned."""
    if crowd.deciding:
        # Like other reads, rounds before they are due use only the spare share. Half of it is left to the pods.
        shortest, part = min(2 * round_cpu_seconds / SPARE_SHARE, _DECIDING_SECONDS), _GATEWAYS_PART
    elif crowd.analysed or crowd.ended:
        shortest, part = _REPORTING_GATEWAYS_SECONDS, _REPORTING_GATEWAYS_PART
    else:
        shortest, part = _PAST_SECONDS / 2, _IDLE_GATEWAYS_PART
    return max(interval, shortest, round_cpu_seconds / (part * cpu_share))
