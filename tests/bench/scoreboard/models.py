"""Services, and what can happen in their releases. Every event is run on every service."""

import math
from collections.abc import Callable

from tests.bench.scoreboard.simulation import ISTIO_BUCKETS, RESET, STABLE, UNCOUNTED, Change, Service, Simulation

Event = Callable[[Simulation], Change | None]

SERVICES = (
    Service("shop", 25, 0.04, 0.003, (20, 30, 50), 30, timeout=5, takes_turns=True, tick=1 / 3),
    Service(
        "lookup", 2000, 0.002, 0.0001, (1, 5, 20), 30, "sidecar", 1, pods=(2, 4), buckets=ISTIO_BUCKETS, tick=1 / 3
    ),
    Service(
        "llm", 2, 12, 0.01, (5, 25, 50), 300, timeout=120, spread=0.8, endpoints=((0.85, 1.6), (0.1, 0.02), (0.05, 0.5))
    ),
    Service("admin", 0.2, 0.15, 0, (5, 25, 50), 1800, "application", 30, pods=(1, 2), tick=5),
    Service("flaky", 50, 0.12, 0.1, (20, 50), 120, "gateway", pods=(2, 2)),
    Service("long", 20, 0.06, 0.002, (5, 25, 50), 1800, "sidecar", 15, pods=(2, 4), buckets=ISTIO_BUCKETS, tick=3),
    Service(
        "reports",
        10,
        0.08,
        0.005,
        (20, 50),
        180,
        timeout=60,
        spread=1.1,
        endpoints=((0.7, 1), (0.18, 2), (0.1, 1), (0.02, 100)),
    ),
    Service("keep-alive", 100, 0.02, 0.001, (20, 50), 150, "application", 5, pods=(1, 4), clients=8),
    Service("bursty", 30, 0.2, 0.02, (5, 20, 50), 90, timeout=30, burst=9, buckets=(0.1, 1, math.inf)),
    # A few visitors at a time load pages with their assets, and a cookie keeps each on one version.
    Service("sticky", 1, 0.05, 0.001, (5, 25, 50), 600, "gateway", 30, burst=6, clients=4, connection=300),
)


def moment(simulation: Simulation, room: float = 30) -> float:
    """A time in the release."""
    return simulation.random.uniform(10, simulation.length - room)


def tenth(simulation: Simulation) -> int:
    """The endpoint whose share is nearest to 10%."""
    shares = [share for share, _ in simulation.service.endpoints]
    return min(range(len(shares)), key=lambda path: abs(shares[path] - 0.1))


# -- healthy: the release should be promoted without a strike


def plain(_: Simulation) -> None:
    """Both versions are the same."""


def gc_pauses(simulation: Simulation) -> Change:
    """Each pod of either version stops for 0.2 to 2 s about once a minute."""
    pods = (*range(8), *range(STABLE, STABLE + 8))
    pauses = {
        pod: (simulation.random.uniform(40, 80), simulation.random.uniform(0, 80), simulation.random.uniform(0.2, 2))
        for pod in pods
    }

    def change(at: float, pod: int, _: int, status: int, seconds: float) -> tuple[int, float] | None:
        period, phase, length = pauses[pod]
        left = length - (at + phase) % period
        return (status, seconds + left) if left > 0 else None

    return change


def autoscaling(simulation: Simulation) -> Change:
    """Traffic rises by half. Each version gets another pod, which is three times as slow for 30 s."""
    began, (new, old) = moment(simulation, 45), simulation.service.pods
    simulation.load = lambda at: 1.5 if at > began else 1
    simulation.scale = lambda at: (new + (at > began + 10), old + (at > began + 15))
    return lambda at, pod, _, status, seconds: pod in {new, STABLE + old} and at < began + 45 and (status, 3 * seconds)


def shared_outage(simulation: Simulation) -> Change:
    """The database is gone for 10 to 60 s. The pods reconnect within 8 s of each other."""
    began, length = moment(simulation), simulation.random.uniform(10, 60)
    late = [simulation.random.uniform(0, 8) for _ in range(2 * STABLE)]
    return lambda at, pod, _, __, seconds: began < at < began + length + late[pod] and (500, seconds)


def shared_slowness(simulation: Simulation) -> Change:
    """A dependency adds 2 to 8 s to 60% of the requests of both versions, for 40 s."""
    began, extra, rand = moment(simulation), simulation.random.uniform(2, 8), simulation.random.random
    return lambda at, _, __, status, seconds: began < at < began + 40 and rand() < 0.6 and (status, seconds + extra)


def slightly_slower(_: Simulation) -> Change:
    """The canary takes 30% longer."""
    return lambda _, pod, __, status, seconds: pod < STABLE and (status, 1.3 * seconds)


def jit(simulation: Simulation) -> Change:
    """A new pod spends up to 0.4 s more on a request. Half of that has gone after 50 requests."""
    return lambda _, pod, __, status, seconds: (
        pod < STABLE and (status, seconds + 0.4 / (1 + simulation.served[pod] / 50))
    )


def poison_retries(simulation: Simulation) -> None:
    """About every five minutes, a client sends one bad request 4 to 12 times to the same pod, and gets 500."""
    source, tick = simulation.random, simulation.service.tick
    simulation.further = lambda _: (
        [(simulation.pick(), 0, 500, 0.01)] * source.randint(4, 12) if source.random() < tick / 300 else ()
    )


def scanner(simulation: Simulation) -> None:
    """For 40 s, a scanner adds 10 requests per second that get 404. The route divides them."""
    began, size = moment(simulation), round(10 * simulation.service.tick)
    simulation.further = lambda at: (
        [(simulation.pick(), 0, 404, 0.002) for _ in range(size)] if began < at < began + 40 else ()
    )


def kept_connections(simulation: Simulation) -> None:
    """Each caller that keeps a connection has opened it before the release, and never opens another."""
    simulation.pick = lambda: STABLE + simulation.random.randrange(simulation.service.pods[1])


def visitors_leave(simulation: Simulation) -> None:
    """The traffic changes every two minutes, between a third and twice its usual rate."""
    factors = [simulation.random.uniform(1 / 3, 2) for _ in range(50)]
    simulation.load = lambda at: factors[int(at // 120) % len(factors)]


# -- passing trouble: a strike is right, and a rollback is a loss


def cold_errors(simulation: Simulation) -> Change:
    """30% of the canary's requests fail in its first 10 s."""
    return lambda at, pod, _, __, seconds: (
        pod < STABLE and at < 10 and simulation.random.random() < 0.3 and (500, seconds)
    )


def cold_start(simulation: Simulation) -> Change:
    """The canary takes 1 to 3 s longer in its first 30 s."""
    uniform = simulation.random.uniform
    return lambda at, pod, _, status, seconds: pod < STABLE and at < 30 and (status, seconds + uniform(1, 3))


def lost_database(simulation: Simulation) -> Change:
    """One canary pod loses its database for 5 to 15 s."""
    began, length = moment(simulation), simulation.random.uniform(5, 15)
    return lambda at, pod, _, __, seconds: pod == 0 and began < at < began + length and (500, seconds)


def eviction(simulation: Simulation) -> Change:
    """A canary pod is replaced, and its connections are reset for 2 s."""
    began = moment(simulation)
    return lambda at, pod, _, __, ___: pod == 0 and began < at < began + 2 and (RESET, 0.001)


# -- faults: the release should be rolled back


def fault(
    name: str,
    share: float = 1.0,
    status: int | None = None,
    seconds: Callable[[float], float] = lambda usual: usual,
    *,
    where: Callable[[Simulation, float, int, int], bool] = lambda *_: True,
) -> Event:
    """``where`` gets the time, pod and endpoint of a request of the canary."""

    def event(simulation: Simulation) -> Change:
        rand = simulation.random.random
        return lambda at, pod, path, usual, spent: (
            pod < STABLE
            and rand() < share
            and where(simulation, at, pod, path)
            and (usual if status is None else status, seconds(spent))
        )

    event.__name__ = name
    return event


def harms_both(name: str, share: float, status: int | None, extra: float, *, from_step: int = 0) -> Event:
    """While the canary has had a request in the last three seconds, both versions suffer."""

    def event(simulation: Simulation) -> Change:
        simulation.harms_stable, last = True, -math.inf

        def change(at: float, pod: int, _: int, usual: int, seconds: float) -> tuple[int, float] | None:
            nonlocal last
            if pod < STABLE and simulation.weight >= simulation.service.weights[from_step]:
                last = at
            if at - last > 3 or simulation.random.random() >= share:
                return None
            return status or usual, seconds + extra

        return change

    event.__name__ = name
    return event


def long_outage(simulation: Simulation) -> Change:
    """A dependency fails 30% of all requests for five minutes. That outlasts a hold under Argo Rollouts."""
    began, rand = moment(simulation), simulation.random.random
    return lambda at, _, __, ___, seconds: began < at < began + 300 and rand() < 0.3 and (500, seconds)


BOTH_VERSIONS: tuple[Event, ...] = (
    harms_both("both_fail", 0.3, 500, 0),
    harms_both("both_slow", 1, None, 4),
    harms_both("both_fail_under_load", 0.3, 500, 0, from_step=-1),
)
HEALTHY: tuple[Event, ...] = (
    plain,
    gc_pauses,
    autoscaling,
    shared_outage,
    shared_slowness,
    slightly_slower,
    jit,
    poison_retries,
    scanner,
    kept_connections,
    visitors_leave,
)
PASSING: tuple[Event, ...] = (cold_errors, cold_start, lost_database, eviction)
FAULTS: tuple[Event, ...] = (
    fault("all_fail", status=500),
    fault("fifth_fails", 0.2, 500),
    fault("three_percent_fail", 0.03, 500),
    fault("resets", 0.3, RESET),
    fault("all_hang", seconds=lambda _: math.inf),
    fault("half_uncounted", 0.5, UNCOUNTED),
    fault("unreachable", status=UNCOUNTED),
    fault("all_403", status=403),
    fault("much_slower", seconds=lambda usual: 4 * usual + 3),
    fault("slow_tail", 0.15, seconds=lambda usual: 4 * usual + 6),
    fault("endpoint_fails", status=500, where=lambda simulation, _, __, path: path == tenth(simulation)),
    fault("endpoint_404", status=404, where=lambda simulation, _, __, path: path == tenth(simulation)),
    fault(
        "fails_under_load", 0.3, 500, where=lambda simulation, *_: simulation.weight >= simulation.service.weights[-1]
    ),
    fault("hangs_later", seconds=lambda _: math.inf, where=lambda simulation, at, *_: at > 0.45 * simulation.length),
    fault("fails_in_spells", status=500, where=lambda _, at, *__: at % 30 > 24),
)
