"""One rollback, many rollbacks, and an idle daemon, with a real kube-apiserver and canaries without a controller.

A watch of the benchmark observes when a route is at 0, for the daemon and for the raw PATCH requests alike.
"""

import asyncio
import collections
import contextlib
import json
import time

import aiohttp
from prometheus_client.parser import text_string_to_metric_families

from tests.bench import sizes
from tests.bench.processes import NAMESPACE, Launcher, launch
from tests.bench.relay_server import set_to_zero
from tests.bench.results import Figure, median
from tests.support.builders import objects as builders
from tests.support.cluster.api import CRDS
from tests.support.cluster.apiserver import ControlPlane
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import TOKEN
from tests.support.cluster.real_programs import real_program

BENCH = "api-server"
CONNECTIONS = 200
CANARIES = sizes.choose(260, smallest=4)
STORM = sizes.choose(200, smallest=2)
"""So many canaries get their alerts at once. The others are for single rollbacks."""
SINGLE_ROLLBACKS = sizes.choose(30, smallest=1)
WINDOW_SECONDS = sizes.choose(30, smallest=0.5)
MEGABYTE = 1024 * 1024
SERVER_RESOURCES = {"", "endpoints", "endpointslices", "namespaces", "servicecidrs", "ipaddresses", "resourcequotas"}
"""The API server requests these itself. Its own Lease counts for the daemon."""


class Bench:
    def __init__(self, http):
        self.http = http
        self.zero_at = collections.defaultdict(asyncio.get_running_loop().create_future)
        self.answers = collections.Counter()

    async def create(self, name, *, is_canary=True):
        setup = CanarySetup(self.http, NAMESPACE)
        sides = {"stable": 75, "canary": 25} if is_canary else {"blue": 75, "green": 25}
        for side in sides if is_canary else ():
            await setup.create(DEPLOYMENTS, builders.deployment(NAMESPACE, f"{name}-{side}", version=side))
        route = [{"destination": {"host": f"{name}-{side}"}, "weight": weight} for side, weight in sides.items()]
        spec = {"hosts": [name], "http": [{"route": route}]}
        await setup.create(
            ROUTES, builders.virtual_service(NAMESPACE, name) | {"metadata": {"name": name}, "spec": spec}
        )

    async def watch(self):
        async with self.http.get(ROUTES.format(NAMESPACE), params={"limit": "1"}) as response:
            query = {"watch": "true", "resourceVersion": (await response.json())["metadata"]["resourceVersion"]}
        for _ in range(100):  # the API server ends a watch that reads too slowly
            async with self.http.get(ROUTES.format(NAMESPACE), params=query) as response:
                async for line in response.content:
                    route = json.loads(line)["object"]
                    query["resourceVersion"] = route["metadata"]["resourceVersion"]
                    zero_at = self.zero_at[route["metadata"]["name"]]
                    if not route["spec"]["http"][0]["route"][1]["weight"] and not zero_at.done():
                        zero_at.set_result(time.perf_counter())

    async def patch(self, name):
        await set_to_zero(self.http, name)

    def sender(self, session, daemon):
        async def alert(name):
            """Repeats the webhook, as Alertmanager does."""
            body, headers = builders.webhook(builders.alert(NAMESPACE, name)), {"Authorization": f"Bearer {TOKEN}"}
            for _ in range(20):
                try:
                    async with session.post(
                        f"{daemon.url}/webhooks/alertmanager", json=body, headers=headers
                    ) as answer:
                        await answer.read()
                        self.answers[answer.status] += 1
                        if answer.status == 200:
                            return
                except aiohttp.ClientError:
                    self.answers["closed"] += 1
                await asyncio.sleep(0.5)
            raise AssertionError(f"{name}: {self.answers}")

        return alert

    async def time_to_zero(self, send, names):
        started_at = time.perf_counter()
        await for_each(send, names, CONNECTIONS)
        return max([await self.zero_at[name] for name in names]) - started_at

    async def requests(self):
        async with self.http.get("/metrics") as response:
            lines = [one for one in (await response.text()).splitlines() if one.startswith("apiserver_request_total")]
        counts = collections.Counter()
        for family in text_string_to_metric_families("\n".join(lines)):
            for sample in family.samples:
                if sample.labels["resource"] not in SERVER_RESOURCES:
                    counts[f"{sample.labels['verb']} {sample.labels['resource']}"] += sample.value
        return counts


async def for_each(act, names, concurrency):
    remaining = iter(names)

    async def work():
        for name in remaining:
            await act(name)

    await asyncio.gather(*(work() for _ in range(min(concurrency, len(names)))))


def numbered(prefix, stop, start=0):
    return [f"{prefix}{number}" for number in range(start, stop)]


@contextlib.asynccontextmanager
async def prepare(folder, *, canaries, storm):
    """Yields the benchmark, and the time for ``storm`` raw requests."""
    await asyncio.to_thread(folder.mkdir, parents=True)
    async with contextlib.AsyncExitStack() as stack:
        plane = stack.enter_context(ControlPlane(real_program("kube-apiserver").parent, folder, CRDS, NAMESPACE))
        plane.write_kubeconfig(folder / "api.kubeconfig", plane.token)
        http = aiohttp.ClientSession(
            plane.url,
            headers={"Authorization": f"Bearer {plane.token}"},
            connector=aiohttp.TCPConnector(ssl=False, limit=0),
            timeout=aiohttp.ClientTimeout(total=None),
        )
        bench = Bench(await stack.enter_async_context(http))
        await for_each(bench.create, numbered("app", canaries), 16)
        stack.callback(asyncio.create_task(bench.watch()).cancel)
        # This also opens the connections of the raw requests. They run before the daemon starts and competes with them.
        others = numbered("raw", storm) + numbered("single", SINGLE_ROLLBACKS)
        await for_each(lambda name: bench.create(name, is_canary=False), others, CONNECTIONS)
        yield bench, await bench.time_to_zero(bench.patch, numbered("raw", storm))


@contextlib.asynccontextmanager
async def running(folder, *, canaries, storm, start=Launcher.daemon):
    """Yields the benchmark, the daemon, its sender of alerts, and the time for ``storm`` raw requests."""
    async with (
        prepare(folder, canaries=canaries, storm=storm) as (bench, raw),
        launch(folder) as launcher,
        aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0)) as session,
    ):
        daemon = await start(launcher)
        yield bench, daemon, bench.sender(session, daemon), raw


async def measure_storm(bench, daemon, alert, count, raw, name, min_rate):
    """The daemon has one thread. So its CPU time is the least time that all answers can take."""
    bench.answers.clear()
    cpu = daemon.cpu_seconds()
    seconds = await bench.time_to_zero(alert, numbered("app", count))
    failed = bench.answers.total() - bench.answers[200]
    return [
        Figure(BENCH, f"{name}: all routes at 0", seconds, "s", raw, "raw PATCH requests", round(1 / min_rate, 2)),
        Figure(BENCH, f"{name}: 503 or closed", failed, "webhooks", count, "alerts", 0),
        Figure(BENCH, f"{name}: CPU of the server", daemon.cpu_seconds() - cpu, "s", raw, "raw PATCH requests"),
    ]


async def measure_idle(bench, daemon):
    await daemon.wait_until_idle(2, attempts=30)
    before, cpu = await bench.requests(), daemon.cpu_seconds()
    await asyncio.sleep(WINDOW_SECONDS)
    cpu, idle = daemon.cpu_seconds() - cpu, await bench.requests() - before
    print("idle requests:", dict(idle))
    return idle, [
        Figure(BENCH, "idle: API requests", idle.total() / WINDOW_SECONDS, "/s", 1, "one per second", 1),
        Figure(BENCH, "idle: CPU", cpu, "s", WINDOW_SECONDS, "one core", 0.02),
        Figure(BENCH, "idle: memory", daemon.resident() / MEGABYTE, "MiB", 90, "budget", 1),
    ]


async def measure_single(bench, alert, idle):
    before = await bench.requests()
    await alert(f"app{CANARIES - 1}")
    await asyncio.sleep(WINDOW_SECONDS)
    after = await bench.requests() - before - idle
    used = {key: count for key, count in after.items() if not key.startswith("WATCH") and not key.endswith("leases")}
    print("requests of one rollback:", used)
    return [
        await measure_latency(bench, alert, "webhook sent → route at 0, p50"),
        Figure(BENCH, "API requests of one rollback in 30 s", sum(used.values()), "requests", 25, "budget", 1),
    ]


async def measure_latency(bench, alert, title):
    own, raw = [], []
    for number in range(SINGLE_ROLLBACKS):
        for times, send, name in ((own, alert, f"app{STORM + number}"), (raw, bench.patch, f"single{number}")):
            times.append(1000 * await bench.time_to_zero(send, [name]))
            await asyncio.sleep(0.2)
    return Figure(BENCH, title, median(own), "ms", median(raw), "raw PATCH", 1.2)


async def measure(folder):
    async with running(folder / "idle", canaries=CANARIES, storm=STORM) as (bench, daemon, alert, raw):
        idle, figures = await measure_idle(bench, daemon)
        figures += await measure_single(bench, alert, idle)
        figures += await measure_storm(bench, daemon, alert, STORM, raw, f"{STORM} alerts", 0.8)
        await asyncio.sleep(WINDOW_SECONDS)
        figures.append(Figure(BENCH, "memory after them", daemon.resident() / MEGABYTE, "MiB", 128, "the chart", 1))
    return figures


async def measure_start(folder):
    async with running(folder, canaries=CANARIES, storm=STORM) as (bench, daemon, alert, raw):
        return await measure_storm(bench, daemon, alert, STORM, raw, f"{STORM} alerts after a start", 0.8)


async def measure_relay(folder):
    """The same alerts for a server that only writes. Its result is the limit for the daemon."""
    async with running(folder, canaries=CANARIES, storm=STORM, start=Launcher.relay) as (bench, _, alert, _):
        return [await measure_latency(bench, alert, "relay: webhook sent → route at 0, p50")]
