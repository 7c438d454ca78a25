"""Time per alert and memory with 100 and with 10,000 canaries, in two daemons."""

import asyncio
import os
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from tests.bench.bench_intake import AlertTimings, records, roll_back
from tests.bench.processes import NAMESPACE, Launcher, Process, launch
from tests.bench.results import Figure, median
from tests.bench.senders import burst, reasons, request
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster.daemon_runner import TOKEN

SMALL = 100
LARGE = int(os.environ.get("PULLBACK_BENCH_CANARIES", "10000"))
ROUNDS = 9
WARM_UP = 2
WEBHOOKS = 40
GROUP = 50
NAMED = 100
"""The number of canaries that receive alerts. It is equal for both daemons."""
MAX_RATIO = 1.3
READERS = 3
MAX_RATIO_DURING_LIST = 0.2
"""The maximum response time of an alert, relative to the duration of a list request."""

EXPECTED = {
    "unmatched": ("IGNORE", "unmatched"),
    "matched, ignored": ("IGNORE", "names-another-version"),
    "duplicate": ("ROLL_BACK", "already-rolling-back"),
}


@dataclass(slots=True)
class Daemon:
    """One daemon, its webhooks, and its results."""

    canaries: int
    api: Process
    process: Process
    empty: int
    """The resident memory of a daemon without canaries, in bytes."""
    webhooks: dict[str, list[bytes]]
    timings: dict[str, AlertTimings] = field(default_factory=lambda: {kind: AlertTimings() for kind in EXPECTED})
    grown: dict[str, int] = field(default_factory=lambda: dict.fromkeys(EXPECTED, 0))

    async def run_round(self, kind: str, *, is_measured: bool) -> None:
        before = self.process.resident()
        one = await burst(self.process, self.webhooks[kind])
        assert reasons(one.bodies) == {EXPECTED[kind]}, reasons(one.bodies)
        if is_measured:
            self.timings[kind].add(one, GROUP * WEBHOOKS)
            self.grown[kind] += self.process.resident() - before


def alert(kind: str, number: int, canaries: int) -> Json:
    fingerprint = f"{number:016x}"
    if kind == "duplicate":
        return builders.alert(NAMESPACE, "canary-0", fingerprint=fingerprint)
    if kind == "unmatched":
        return builders.alert(NAMESPACE, f"unknown-{number}", fingerprint=fingerprint)
    # Distributed over all canaries except the one with an active rollback.
    named = 1 + (number % NAMED) * (canaries - 1) // NAMED
    return builders.alert(NAMESPACE, f"canary-{named}", fingerprint=fingerprint, version="another")


def webhooks(kind: str, canaries: int) -> list[bytes]:
    return [
        request(builders.webhook(*(alert(kind, GROUP * webhook + one, canaries) for one in range(GROUP))))
        for webhook in range(WEBHOOKS)
    ]


async def start_daemon(launcher: Launcher, canaries: int, empty: int) -> Daemon:
    api = await launcher.api(f"api-{canaries}", canaries=canaries)
    process = await launcher.daemon(f"api-{canaries}")
    return Daemon(canaries, api, process, empty, {kind: webhooks(kind, canaries) for kind in EXPECTED})


async def measure(folder: Path, rounds: int = ROUNDS) -> list[Figure]:
    async with launch(folder) as launcher:
        await launcher.api("api-0")
        empty = (await launcher.daemon("api-0")).resident()
        daemons = [await start_daemon(launcher, SMALL, empty), await start_daemon(launcher, LARGE, empty)]
        filled = [daemon.process.resident() for daemon in daemons]
        for daemon in daemons:
            # After its start, the daemon writes one CanaryRevision per canary. That is not CPU time of alerts.
            await daemon.process.wait_until_idle(3, attempts=25)
            await roll_back(launcher, daemon.api, daemon.process)
        for index in range(rounds + WARM_UP):
            for kind in EXPECTED:
                for daemon in daemons if index % 2 else reversed(daemons):
                    await daemon.run_round(kind, is_measured=index >= WARM_UP)
        for daemon in daemons:
            assert len(await records(launcher, daemon.api)) == 1, "a duplicate made a second record"
        beside = await _measure_during_lists(launcher, daemons[-1])
    return [*_figures(daemons, filled, rounds), *beside]


async def _measure_during_lists(launcher: Launcher, daemon: Daemon) -> list[Figure]:
    """Return the longest response time of an alert during a list request, and the duration of that request."""
    clock = asyncio.get_running_loop().time
    one = [request(builders.webhook(alert("matched, ignored", 0, daemon.canaries)))]
    rows = []
    for path in ("/metrics", "/api/v1/canaries"):
        listings, answers = [], []
        for _ in range(READERS):
            began = clock()
            reader = asyncio.create_task(_read(launcher, daemon.process, path))
            while not reader.done():
                answers.append((await burst(daemon.process, one)).seconds)
            await reader
            listings.append(clock() - began)
        rows.append(
            Figure("scale", f"an alert's longest answer beside GET {path} at {daemon.canaries}", max(answers) * 1000,
                   "ms", median(listings) * 1000, "that GET", MAX_RATIO_DURING_LIST)
        )  # fmt: skip
    return rows


async def _read(launcher: Launcher, process: Process, path: str) -> None:
    headers = {"Authorization": f"Bearer {TOKEN}"}
    async with launcher.http.get(f"{process.url}{path}", headers=headers) as response:
        assert response.status == 200, await response.text()
        await response.read()


def _figures(daemons: Sequence[Daemon], filled: Sequence[int], rounds: int) -> list[Figure]:
    small, large = daemons
    rows = []
    for kind in EXPECTED:
        for what, of_small, of_large, max_ratio in (
            ("CPU per alert", small.timings[kind].cpu, large.timings[kind].cpu, MAX_RATIO),
            ("time per alert", small.timings[kind].wall, large.timings[kind].wall, None),
        ):
            rows.append(
                Figure("scale", f"{kind}: {what} at {large.canaries}", median(of_large), "us", median(of_small),
                       f"the same at {small.canaries}", max_ratio)
            )  # fmt: skip
    alerts = rounds * GROUP * WEBHOOKS
    rows += [
        Figure("scale", f"{kind}: memory kept per alert at {daemon.canaries}", daemon.grown[kind] / alerts, "B")
        for kind in EXPECTED
        for daemon in daemons
    ]
    rows += [
        Figure("scale", f"memory with {daemon.canaries} canaries", resident / 2**20, "MiB", daemon.empty / 2**20,
               "a daemon without canaries")
        for daemon, resident in zip(daemons, filled, strict=True)
    ]  # fmt: skip
    per_canary = (filled[1] - filled[0]) / (large.canaries - small.canaries) / 1024
    return [*rows, Figure("scale", "memory per canary", per_canary, "KiB")]
