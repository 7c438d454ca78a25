"""Throughput of alerts that need no action, compared with an aiohttp handler that only decodes the JSON."""

from dataclasses import dataclass, field
from pathlib import Path

from tests.bench.processes import NAMESPACE, Launcher, Process, launch
from tests.bench.results import Figure, median
from tests.bench.senders import Burst, burst, reasons, request
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster.canary_setup import ROLLBACKS
from tests.support.cluster.daemon_runner import TOKEN, eventually

CANARY = "canary-0"
CANARIES = 10
ROUNDS = 7
GROUPS = {1: 600, 50: 60}
"""Alerts in one webhook, and webhooks in one burst."""

EXPECTED = {"duplicate": ("ROLL_BACK", "already-rolling-back"), "unmatched": ("IGNORE", "unmatched")}


@dataclass(slots=True)
class AlertTimings:
    """Microseconds per alert, for each burst of one kind of alert."""

    wall: list[float] = field(default_factory=list)
    cpu: list[float] = field(default_factory=list)

    def add(self, one: Burst, alerts: int) -> None:
        self.wall.append(1e6 * one.seconds / alerts)
        self.cpu.append(1e6 * one.cpu_seconds / alerts)


def alert(kind: str, number: int) -> Json:
    fingerprint = f"{number:016x}"
    if kind == "duplicate":
        return builders.alert(NAMESPACE, CANARY, fingerprint=fingerprint)
    one = builders.alert(NAMESPACE, fingerprint=fingerprint)
    del one["labels"]["canary"]
    one["labels"]["pod"] = f"checkout-{number}"
    return one


def requests(kind: str, group: int, count: int) -> list[bytes]:
    return [
        request(builders.webhook(*(alert(kind, group * webhook + one) for one in range(group))))
        for webhook in range(count)
    ]


async def roll_back(launcher: Launcher, api: Process, daemon: Process) -> None:
    """Wait until the rollback is proved, so that the benchmark measures only the intake."""
    body = builders.webhook(builders.alert(NAMESPACE, CANARY))
    headers = {"Authorization": f"Bearer {TOKEN}"}
    async with launcher.http.post(f"{daemon.url}/webhooks/alertmanager", json=body, headers=headers) as response:
        assert response.status == 200, await response.text()

    async def proved() -> bool:
        return [one.get("status", {}).get("phase") for one in await records(launcher, api)] == ["Proved"]

    await eventually(proved, within=30, every=0.1)


async def records(launcher: Launcher, api: Process) -> list[Json]:
    async with launcher.http.get(f"{api.url}{ROLLBACKS.format(NAMESPACE)}") as response:
        items: list[Json] = (await response.json())["items"]
        return items


async def measure(folder: Path, rounds: int = ROUNDS) -> list[Figure]:
    rows: list[Figure] = []
    async with launch(folder) as launcher:
        api = await launcher.api(canaries=CANARIES)
        daemon, baseline = await launcher.daemon(), await launcher.baseline()
        await roll_back(launcher, api, daemon)
        for group, count in GROUPS.items():
            rows += await _compare(daemon, baseline, group, count, rounds)
        assert len(await records(launcher, api)) == 1, "a duplicate made a second record"
    return rows


async def _compare(daemon: Process, baseline: Process, group: int, count: int, rounds: int) -> list[Figure]:
    bodies = {kind: requests(kind, group, count) for kind in EXPECTED}
    timings = {kind: AlertTimings() for kind in (*EXPECTED, "baseline")}
    for index in range(rounds + 1):
        for kind, expected in EXPECTED.items():
            one = await burst(daemon, bodies[kind])
            assert reasons(one.bodies) == {expected}, reasons(one.bodies)
            reference = await burst(baseline, bodies[kind])
            if index:  # the first burst is a warm-up
                timings[kind].add(one, group * count)
                timings["baseline"].add(reference, group * count)
    return [figure for kind in EXPECTED for figure in _figures(kind, group, timings[kind], timings["baseline"])]


def _figures(kind: str, group: int, timing: AlertTimings, baseline: AlertTimings) -> list[Figure]:
    what = f"{kind}, {group} in a webhook"
    wall, baseline_wall = median(timing.wall), median(baseline.wall)
    return [
        Figure("intake", f"{what}: alerts/s", 1e6 / wall, "/s", 1e6 / baseline_wall, "baseline handler, decodes only",
               explicit_ratio=wall / baseline_wall),
        Figure("intake", f"{what}: CPU per alert", median(timing.cpu), "us", median(baseline.cpu),
               "baseline handler, decodes only"),
    ]  # fmt: skip
