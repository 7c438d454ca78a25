"""Two replicas with random connection failures. They must never run leader tasks at the same time."""

import asyncio
import contextlib
import functools
import itertools
import math
import os
import random
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from daemon.app.dependencies import SystemClock, SystemRandom
from daemon.cluster.leader.clients import KubernetesLeaseClient
from daemon.cluster.leader.election import LeaderElector, Leadership
from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import LeaderElectionConfig
from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.support.cluster.api import CRDS, Cluster
from tests.support.cluster.proxied import through_proxy
from tests.support.seeds import nightly
from tests.support.servers.tcp_proxy import Mode, Proxy

RUNS = int(os.environ.get("PULLBACK_PAIRS", "200"))
CONCURRENT_RUNS = 20
SECONDS = 5.0
"""The duration of one run with connection failures."""
CONFIG = LeaderElectionConfig(duration=1.5, renew_deadline=1.0, retry=0.2)


@dataclass(slots=True)
class Period:
    """One period of leadership, in seconds of the event loop."""

    identity: str
    started_at: float
    ended_at: float = math.inf


@dataclass(slots=True)
class Replicas:
    """The periods of leadership of two replicas."""

    periods: list[Period] = field(default_factory=list)
    failures: int = 0
    has_led: asyncio.Event = field(default_factory=asyncio.Event)

    async def work(self, identity: str, leadership: Leadership) -> None:
        loop = asyncio.get_running_loop()
        period = Period(identity, loop.time())
        leadership.check()
        self.periods.append(period)
        self.has_led.set()
        try:
            # The work does not check the leadership itself. It only records when it is cancelled.
            await asyncio.Event().wait()
        finally:
            period.ended_at = loop.time()

    def overlaps(self) -> list[tuple[Period, Period]]:
        periods = sorted(self.periods, key=lambda one: one.started_at)
        return [
            (a, b)
            for a, b in itertools.combinations(periods, 2)
            if b.started_at <= a.ended_at and a.identity != b.identity
        ]


def _ignore_event(what: str, detail: str) -> None:
    """Ignore the events of the elector."""


async def run(number: int, seed: int, cluster: Cluster, folder: Path) -> Replicas:
    random_source = random.Random(seed)
    replicas = Replicas()
    async with contextlib.AsyncExitStack() as stack:
        proxies, electors = [], []
        for identity in ("a", "b"):
            proxy = await stack.enter_async_context(Proxy(cluster.url, delay=0.15))
            own_cluster = through_proxy(cluster, proxy, folder / f"{number}-{identity}")
            client = await KubernetesClient.connect(kubeconfig=own_cluster.kubeconfig, context=None, timeout=0.4)
            await stack.enter_async_context(client)
            elector = LeaderElector(
                client=KubernetesLeaseClient(client, namespace="default", name=f"pair-{number}"),
                identity=identity,
                config=CONFIG,
                report=_ignore_event,
                clock=SystemClock(),
                random_source=SystemRandom(),
            )
            proxies.append(proxy)
            electors.append(asyncio.create_task(elector.run(functools.partial(replicas.work, identity))))
        deadline = asyncio.get_running_loop().time() + SECONDS
        while asyncio.get_running_loop().time() < deadline:
            await asyncio.sleep(random_source.uniform(0.1, 0.6))
            random_source.choice(proxies).set_mode(random_source.choice(list(Mode)))
            replicas.failures += 1
        for proxy in proxies:
            proxy.set_mode(Mode.PASS)
        await asyncio.sleep(CONFIG.duration + 4 * CONFIG.retry)
        with contextlib.suppress(TimeoutError):  # on a busy machine, requests also time out without a fault
            await asyncio.wait_for(replicas.has_led.wait(), 30)
        running = set(electors)
        while running:  # a cancellation at the same time as the timeout of an HTTP request can be lost
            for task in running:
                task.cancel()
            _, running = await asyncio.wait(running, timeout=5)
    assert replicas.periods, f"no replica was the leader in run {number} (seed {seed})"
    return replicas


@pytest.mark.slow
@pytest.mark.parametrize("runs", [2 * CONCURRENT_RUNS, *nightly(RUNS)])
async def test_two_replicas_with_random_connection_failures_never_work_at_the_same_time(
    runs: int, tmp_path: Path, capsys: Any
) -> None:
    seed = random.SystemRandom().randrange(10**6)
    periods = 0
    async with KubernetesApi(CRDS, []) as api:
        cluster = Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api)
        for start in range(0, runs, CONCURRENT_RUNS):
            numbers = range(start, min(start + CONCURRENT_RUNS, runs))
            pairs = await asyncio.gather(*(run(number, seed + number, cluster, tmp_path) for number in numbers))
            for number, replicas in zip(numbers, pairs, strict=True):
                assert replicas.overlaps() == [], f"run {number}, seed {seed}"
                periods += len(replicas.periods)
    with capsys.disabled():
        print(f"\n{runs} pairs (seed {seed}), {periods} leaderships, 0 overlaps")
    assert periods > runs, "the leadership must change in some runs, otherwise the test is not meaningful"
