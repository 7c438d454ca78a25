"""Rollback time while Slack hangs and PagerDuty returns errors, compared with a daemon without channels.

Both daemons have twenty other active rollbacks, whose notices are still pending.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from typing import Any

from daemon.sandbox.programs.processes import free_ports
from tests.bench.bench_rollback import ROUNDS, WARM_UP, Bench, RequestTimes
from tests.bench.processes import launch
from tests.bench.results import Figure, percentile

MAX_RATIO = 1.1
BACKLOG = 20
"""The number of other active rollbacks with pending notices."""


@contextlib.asynccontextmanager
async def hanging_server() -> AsyncIterator[int]:
    """Accepts connections and never responds."""
    released = asyncio.Event()

    async def hold(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await released.wait()
        writer.close()

    server = await asyncio.start_server(hold, "127.0.0.1", 0)
    try:
        yield server.sockets[0].getsockname()[1]
    finally:
        released.set()
        server.close()


def failing_channels(folder: Path, hanging: int, refusing: int) -> dict[str, Any]:
    secret = folder / "secret"
    secret.write_text("an-unused-secret\n", encoding="utf-8")
    return {
        "channels": {
            "slack": {"kind": "slack", "token_file": str(secret), "channel": "C0",
                      "api_url": f"http://127.0.0.1:{hanging}/api/"},
            "pager": {"kind": "pagerduty", "routing_key_file": str(secret),
                      "url": f"http://127.0.0.1:{refusing}/v2/enqueue"},
        }
    }  # fmt: skip


async def measure(folder: Path, rounds: int = ROUNDS) -> list[Figure]:
    async with launch(folder) as launcher, hanging_server() as hanging:
        all_names = [f"canary-{number}" for number in range(BACKLOG + rounds + WARM_UP)]
        backlog, names = all_names[:BACKLOG], all_names[BACKLOG:]
        (refusing,) = free_ports(1)
        baseline_api = await launcher.api("baseline", canaries=len(all_names))
        dead_api = await launcher.api("dead", canaries=len(all_names))
        baseline = Bench(launcher.http, baseline_api, await launcher.daemon("baseline", notices={"channels": {}}))
        failing = Bench(
            launcher.http, dead_api, await launcher.daemon("dead", notices=failing_channels(folder, hanging, refusing))
        )
        for name in backlog:
            await baseline.roll_back(name)
            await failing.roll_back(name)
        pairs = [(await _rollback(baseline, name), await _rollback(failing, name)) for name in names]
        applied = await baseline.applied(), await failing.applied()
    return figures(pairs[WARM_UP:], *applied)


async def _rollback(bench: Bench, name: str) -> RequestTimes:
    times = await bench.roll_back(name)
    return replace(times, received=await bench.settle(name))


def figures(
    pairs: list[tuple[RequestTimes, RequestTimes]], baseline: dict[str, float], failing: dict[str, float]
) -> list[Figure]:
    plain = [1000 * (baseline[one.name] - one.received) for one, _ in pairs]
    measured = [1000 * (failing[one.name] - one.received) for _, one in pairs]
    return [
        Figure(
            "dead channels", f"webhook received -> zero, {label}", percentile(measured, share), "ms",
            percentile(plain, share), "without channels", max_ratio,
        )
        for label, share, max_ratio in (("p50", 0.50, MAX_RATIO), ("p90", 0.90, None))
    ]  # fmt: skip
