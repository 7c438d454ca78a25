"""Response time of Flagger webhooks (5,000 per minute) with and without many simultaneous alerts."""

import asyncio
import itertools
import json
from pathlib import Path

from tests.bench.bench_intake import CANARY, requests, roll_back
from tests.bench.processes import NAMESPACE, Process, launch
from tests.bench.results import Figure, percentile
from tests.bench.senders import burst
from tests.support.builders import objects as builders
from tests.support.cluster.daemon_runner import webhook_credentials

CANARIES = 20
CALLS_PER_MINUTE = 5_000
SECONDS = 6.0
"""The duration of each round. Rounds with and without alerts alternate."""
ROUNDS = 3
MAX_SECONDS = 1.0
"""The maximum response time, because the tick of Flagger waits for the response."""
HOOKS = ("rollback", "rollout", "confirm-traffic-increase", "confirm-promotion")


async def measure(folder: Path, rounds: int = ROUNDS) -> list[Figure]:
    idle: list[float] = []
    loaded: list[float] = []
    alerts = 0
    async with launch(folder) as launcher:
        api = await launcher.api(canaries=CANARIES)
        daemon = await launcher.daemon(evidence={"timeout": 1})
        await roll_back(launcher, api, daemon)
        bodies = requests("duplicate", 50, 40)
        await _calls(daemon, 1.0)  # the first second is a warm-up
        for _ in range(rounds):
            idle += await _calls(daemon, SECONDS)
            sender = asyncio.create_task(_send_alerts(daemon, bodies))
            loaded += await _calls(daemon, SECONDS)
            sender.cancel()
            alerts += await sender
    assert max(loaded) < MAX_SECONDS, f"an answer took {max(loaded):.3f} s"
    what = f"gate answered, {alerts / (rounds * SECONDS):,.0f} alerts/s beside it"
    return [
        Figure("gates", f"{what}: p{share:.0%}".replace("%", ""), 1e3 * percentile(loaded, share), "ms",
               1e3 * percentile(idle, share), "the same calls without alerts")
        for share in (0.5, 0.99)
    ]  # fmt: skip


async def _send_alerts(daemon: Process, bodies: list[bytes]) -> int:
    """Send alerts until cancelled. Return the number of responses."""
    answered = 0
    try:
        while True:
            one = await burst(daemon, bodies)
            answered += 50 * len(one.bodies)
    except asyncio.CancelledError:
        return answered


async def _calls(daemon: Process, seconds: float) -> list[float]:
    """Send webhooks at a constant rate, regardless of the responses. Return the response times in seconds."""
    loop = asyncio.get_running_loop()
    began, pause = loop.time(), 60 / CALLS_PER_MINUTE
    names = itertools.cycle([f"canary-{number}" for number in range(1, CANARIES) if f"canary-{number}" != CANARY])
    tasks = []
    for number in range(int(seconds / pause)):
        await asyncio.sleep(max(0.0, began + number * pause - loop.time()))
        tasks.append(loop.create_task(_call(daemon, HOOKS[number % len(HOOKS)], next(names))))
    return list(await asyncio.gather(*tasks))


async def _call(daemon: Process, hook: str, name: str) -> float:
    """Call one webhook on a new connection, as Flagger does."""
    loop = asyncio.get_running_loop()
    body = json.dumps(builders.hook(NAMESPACE, name)).encode()
    head = (
        f"POST /webhooks/flagger/{hook} HTTP/1.1\r\nHost: 127.0.0.1\r\n"
        f"Authorization: {webhook_credentials(NAMESPACE)}\r\n"
        f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
    )
    began = loop.time()
    reader, writer = await asyncio.open_connection("127.0.0.1", daemon.port)
    try:
        writer.write(head.encode() + body)
        status = (await reader.readline()).split()[1]
        assert status in {b"200", b"403"}, status
        return loop.time() - began
    finally:
        writer.close()
