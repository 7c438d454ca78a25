"""What happens to a service with 200 to 20,000 requests per second, and how its release should end."""

import dataclasses
import functools
import math
import random
from collections.abc import Callable
from typing import NamedTuple

WEIGHTS = 5, 25, 50
PAST, POD_LEAD, BAKE = 300, 30, 600
"""In seconds."""
APP = "app"
CANARY, ALWAYS = "app-canary", math.inf
SETUPS = (200, "flagger", "both"), (2000, "argo", "pods"), (20_000, "flagger", "gateway"), (20_000, "argo", "both")


class Event(NamedTuple):
    """More ``errors``, or a ``slow`` share that takes ``delay`` seconds longer, on the pods whose names begin with
    ``pods``. Times count from the first weight. ``by_weight``: only for the canary's share of the requests."""

    start: float
    seconds: float
    errors: float = 0.0
    pods: str = APP
    endpoint: str = ""
    slow: float = 0.0
    delay: float = 0.0
    by_weight: bool = False


def steady(service, at, pod):
    """The load as a multiple of the rate, the share of errors, and the mean duration."""
    return 1.0, 0.0005, 0.04


class Case(NamedTuple):
    """``right`` is ``ships``, ``stopped``, ``held``, or ``paged`` in the bake."""

    name: str
    right: str = "ships"
    events: tuple[Event, ...] = ()
    usual: Callable = steady
    rate: int = 2000
    controller: str = "flagger"
    source: str = "pods"
    neighbors: int = 0
    step: int = 1800
    seed: int = 0

    @property
    def services(self):
        return APP, *(f"other{number:02}" for number in range(self.neighbors))

    def __str__(self):
        return f"{self.name} {self.rate}/s {self.controller} {self.source}"


@dataclasses.dataclass
class Result:
    """``harmed``: the requests that the events have changed. ``late``: seconds beyond the plan."""

    end: str = "held"
    at: float = 0.0
    harmed: float = 0.0
    late: float = 0.0
    strikes: int = 0
    text: str = ""
    pages: dict = dataclasses.field(default_factory=dict)


@functools.cache
def luck(*key):
    return random.Random(str(key)).random()


def drift(service, at, pod):
    """The errors of both versions wander between 0.02% and 0.4%."""
    return 1, 0.0002 * 20 ** (0.35 * (1 - math.cos(at / 700)) + 0.3 * luck(at // 60)), 0.04


def morning(service, at, pod):
    """Load, errors and durations triple, and the pods double."""
    load = 1 + 2 * min(1, max(0, at / 5400))
    return load, 0.0005 * load, 0.04 * load


morning.scale = lambda at: 1 + min(1, max(0, at // 600 / 9))


def zones(service, at, pod):
    """Each pod has its own errors, up to 0.3%, and takes up to twice as long."""
    return 1, 0.003 * luck(pod) ** 2, 0.04 * (1 + luck(pod, "seconds"))


def spread(name, right="ships", *events, setups=SETUPS, **fields):
    return [Case(name, right, events, rate=rate, controller=by, source=source, **fields) for rate, by, source in setups]


def list_cases():
    for usual in (drift, morning, zones):
        yield from spread(usual.__name__, usual=usual, setups=SETUPS[:3])
    bursts = (Event(at, 5, 0.1) for at in range(500, 6000, 1300))
    yield from spread("bursts", "ships", *bursts, setups=SETUPS[:3])
    yield from spread("rare-endpoint-fails", "ships", Event(900, 180, 0.1, endpoint="/export"))
    yield from spread("rare-endpoint-slow", "ships", Event(900, 180, endpoint="/export", slow=1, delay=1.3))
    yield from spread("canary-pod-blip", "ships", Event(4000, 15, 0.1, f"{CANARY}-01"))
    yield from spread("canary-pod-5%", "ships", Event(600, 15, 0.05, f"{CANARY}-00"), setups=SETUPS[1::2])
    yield from spread("bake-5%", "paged", Event(5600, ALWAYS, 0.05), setups=SETUPS[:2])
    yield from spread("bake-50%", "paged", Event(5600, 20, 0.5), setups=SETUPS[:2])
    yield from spread("bake-blip", "ships", Event(5600, 20, 0.05), setups=SETUPS[:3])
    blip = Event(1810, 180, 0.1, "other03", "/export")
    yield from spread("neighbor-endpoint-fails", "ships", blip, neighbors=5, setups=SETUPS[1:2])
    for share in (0.006, 0.01, 0.02, 0.05, 1):
        yield from spread(f"canary-{100 * share:g}%", "stopped", Event(0, ALWAYS, share - 0.0005, CANARY))
    yield from spread("both-30%", "stopped", Event(600, ALWAYS, 0.3))
    yield from spread("both-lose-endpoint", "stopped", Event(600, ALWAYS, 1, endpoint="/export"), setups=SETUPS[:2])
    broken = Event(0, ALWAYS, 1, "other00", by_weight=True)
    yield from spread("breaks-caller", "held", broken, neighbors=1, setups=SETUPS[:2])
