"""Many alerts at once: the daemon and the relay take turns with the same API server, and medians are compared.

The speed of a shared machine changes within minutes, so two single runs say little about each other.
"""

import collections
import functools

import aiohttp

from tests.bench import sizes
from tests.bench.bench_api_server import CANARIES, CONNECTIONS, STORM, for_each, numbered, prepare
from tests.bench.processes import NAMESPACE, Launcher, launch
from tests.bench.results import Figure, median
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES, CanarySetup

BENCH = "api-server-storm"
ROUNDS = sizes.choose(5, smallest=1)
SIDES = ("stable", "canary")
RECORDS = "/apis/pullback.dev/v1alpha1/namespaces/{}/rollbacks"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"


async def reset(bench, names):
    """Each round gets a new revision of each canary, with its weight and its pods."""
    setup = CanarySetup(bench.http, NAMESPACE)
    for collection in (RECORDS.format(NAMESPACE), LEASES):
        async with bench.http.delete(collection) as response:
            assert response.status == 200, await response.text()
            await response.read()

    async def release(name):
        template = {"metadata": {"annotations": {"round": str(bench.answers.total())}}}
        await setup.merge(DEPLOYMENTS, f"{name}-canary", {"spec": {"replicas": 2, "template": template}})
        route = [{"destination": {"host": f"{name}-{side}"}, "weight": 25 + 50 * (side == "stable")} for side in SIDES]
        await setup.merge(ROUTES, name, {"spec": {"http": [{"route": route}]}})

    await for_each(release, names, 16)
    bench.zero_at.clear()


async def take_turns(folder, servers, *, canaries, alerts, rounds=ROUNDS):
    """For each server, and each round: the seconds until all routes are at 0, and its CPU seconds until all answers."""
    names, results = numbered("app", alerts), collections.defaultdict(list)
    async with prepare(folder, canaries=canaries, storm=alerts) as (bench, _):
        for name, start in [*servers.items()] * rounds:
            async with (
                launch(folder) as launcher,
                aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=CONNECTIONS)) as session,
            ):
                server = await start(launcher)
                await server.wait_until_idle(2, attempts=60)
                cpu = server.cpu_seconds()
                seconds = await bench.time_to_zero(bench.sender(session, server), names)
                results[name].append((seconds, server.cpu_seconds() - cpu))
                print(name, results[name][-1], dict(bench.answers), flush=True)
            await reset(bench, names)
    return results, bench.answers


async def measure(folder, *, canaries, alerts):
    servers = {"daemon": Launcher.daemon, "relay": Launcher.relay}
    results, answers = await take_turns(folder, servers, canaries=canaries, alerts=alerts)
    (seconds, cpu), (least, least_cpu) = (map(median, zip(*results[name], strict=True)) for name in servers)
    name = f"{alerts:,} alerts, {canaries:,} canaries"
    return [
        Figure(BENCH, f"{name}: all routes at 0", seconds, "s", least, "relay", round(1 / 0.7, 2)),
        Figure(BENCH, f"{name}: CPU per alert", 1000 * cpu / alerts, "ms", 1000 * least_cpu / alerts, "relay"),
        Figure(BENCH, f"{name}: 503 or closed", answers.total() - answers[200], "webhooks", answers[200], "alerts", 0),
    ]


measure_small = functools.partial(measure, canaries=CANARIES, alerts=STORM)
measure_large = functools.partial(measure, canaries=10 * CANARIES, alerts=5 * STORM)
