"""Time from the webhook to weight 0 in the API server, compared with one JSON Patch to the same server."""

import asyncio
import os
import time
from dataclasses import dataclass, replace
from datetime import datetime
from pathlib import Path
from typing import Any

import aiohttp

from tests.bench import sizes
from tests.bench.processes import NAMESPACE, Launcher, Process, launch
from tests.bench.results import Figure, percentile
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster.canary_setup import ROLLBACKS, ROUTES
from tests.support.cluster.daemon_runner import TOKEN, eventually

ROUNDS = int(os.environ.get("PULLBACK_BENCH_ROUNDS", sizes.choose("500", smallest="2")))
WARM_UP = sizes.choose(20, smallest=1)
TIMEOUT_SECONDS = 5.0
REFERENCE = "one raw PATCH"
RULE = "/spec/http/0/route"


@dataclass(frozen=True, slots=True)
class RequestTimes:
    """Times of one rollback or one JSON Patch, in seconds on CLOCK_MONOTONIC.

    ``received`` is the start of the webhook handler, from the Rollback object.
    """

    name: str
    sent: float
    answered: float
    received: float = 0.0


def operations(name: str) -> list[Json]:
    """The patch that the daemon writes to such a route."""
    return [
        {"op": "test", "path": f"{RULE}/0/destination/host", "value": f"{name}-primary"},
        {"op": "test", "path": f"{RULE}/1/destination/host", "value": f"{name}-canary"},
        {"op": "replace", "path": f"{RULE}/0/weight", "value": 100},
        {"op": "replace", "path": f"{RULE}/1/weight", "value": 0},
    ]


class Bench:
    def __init__(self, http: aiohttp.ClientSession, api: Process, daemon: Process) -> None:
        self._http = http
        self._api = api.url
        self._daemon = daemon.url
        self._clock = asyncio.get_running_loop().time

    async def round(self, name: str) -> tuple[RequestTimes, RequestTimes]:
        """Measure one rollback and one JSON Patch, one after the other."""
        rollback = await self.roll_back(name)
        received = await self.settle(name)
        return replace(rollback, received=received), await self.patch(f"raw-{name}")

    async def roll_back(self, name: str) -> RequestTimes:
        body = builders.webhook(builders.alert(NAMESPACE, name, fingerprint=name))
        sent = self._clock()
        async with self._http.post(
            f"{self._daemon}/webhooks/alertmanager", json=body, headers={"Authorization": f"Bearer {TOKEN}"}
        ) as response:
            answer = await response.json()
            answered = self._clock()
            assert response.status == 200, answer
            assert (answer["alerts"][0]["verdict"], answer["alerts"][0]["reason"]) == ("ROLL_BACK", "alert-fires")
        return RequestTimes(name, sent, answered)

    async def patch(self, name: str) -> RequestTimes:
        path = f"{self._api}{ROUTES.format(NAMESPACE)}/{name}"
        headers = {"Content-Type": "application/json-patch+json"}
        sent = self._clock()
        async with self._http.patch(
            path, json=operations(name), headers=headers, params={"fieldManager": "raw"}
        ) as response:
            route = await response.json()
            answered = self._clock()
            assert response.status == 200, route
        assert weights(route) == [100, 0]
        return RequestTimes(name, sent, answered)

    async def settle(self, name: str) -> float:
        """Wait for the tasks after zero, and end the rollback, so that the daemon is idle in the next round.

        Returns the time when the daemon received the webhook, converted from the wall clock of the Rollback object.
        """
        record = f"{self._api}{ROLLBACKS.format(NAMESPACE)}/{name}-7b8cb8dc5d"

        async def zeroed() -> bool:
            return bool((await self._get(record)).get("status", {}).get("phase") == "Zeroed")

        await eventually(zeroed, within=TIMEOUT_SECONDS, every=0.002)
        started = datetime.fromisoformat((await self._get(record))["status"]["startedAt"]).timestamp()
        received = started - (time.time() - self._clock())
        assert weights(await self._get(f"{self._api}{ROUTES.format(NAMESPACE)}/{name}")) == [100, 0]
        async with self._http.delete(record) as response:
            assert response.status == 200, await response.text()
        await asyncio.sleep(0.03)  # the daemon takes back what it has told Flagger, with about ten requests
        return received

    async def applied(self) -> dict[str, float]:
        """Return the time when the API server had applied each PATCH, by the name of the route."""
        query = {"verb": "patch", "resource": "virtualservices"}
        async with self._http.get(f"{self._api}/sandbox/requests", params=query) as response:
            calls: list[Json] = await response.json()
        names = [call["name"] for call in calls]
        assert len(names) == len(set(names)), "a route was written more than once"
        assert all(call["status"] == 200 for call in calls)
        return {call["name"]: call["started"] + call["seconds"] for call in calls}

    async def _get(self, url: str) -> Json:
        async with self._http.get(url) as response:
            document: Json = await response.json()
            assert response.status == 200, document
            return document


def weights(route: Json) -> list[Any]:
    return [one["weight"] for one in route["spec"]["http"][0]["route"]]


async def add_raw_routes(launcher: Launcher, api: Process, names: list[str]) -> None:
    for name in names:
        route = builders.virtual_service(NAMESPACE, f"raw-{name}")
        async with launcher.http.post(f"{api.url}{ROUTES.format(NAMESPACE)}", json=route) as response:
            assert response.status == 201, await response.text()


async def measure(folder: Path, rounds: int = ROUNDS) -> list[Figure]:
    async with launch(folder) as launcher:
        names = [f"canary-{number}" for number in range(rounds + WARM_UP)]
        api = await launcher.api(canaries=len(names))
        daemon = await launcher.daemon()
        await add_raw_routes(launcher, api, names)
        bench = Bench(launcher.http, api, daemon)
        pairs = [await bench.round(name) for name in names]
        applied = await bench.applied()
    return figures(pairs[WARM_UP:], applied)


def figures(pairs: list[tuple[RequestTimes, RequestTimes]], applied: dict[str, float]) -> list[Figure]:
    zero = [1000 * (applied[rollback.name] - rollback.sent) for rollback, _ in pairs]
    received = [1000 * (applied[rollback.name] - rollback.received) for rollback, _ in pairs]
    acknowledged = [1000 * (rollback.answered - rollback.sent) for rollback, _ in pairs]
    raw = [1000 * (patch.answered - patch.sent) for _, patch in pairs]
    raw_applied = [1000 * (applied[patch.name] - patch.sent) for _, patch in pairs]
    rows = []
    for label, share, target in (("p50", 0.50, 2.0), ("p99", 0.99, 4.0)):
        # The target applies from the receipt of the webhook. "sent" also contains the HTTP request of the sender.
        for name, measured, reference, against, max_ratio in (
            ("webhook received -> zero", received, raw_applied, "applied", target),
            ("webhook sent -> zero", zero, raw_applied, "applied", None),
            ("webhook sent -> zero", zero, raw, "answered", None),
            ("webhook sent -> 200", acknowledged, raw, "answered", None),
        ):
            rows.append(
                Figure(
                    "rollback",
                    f"{name}, {label}",
                    percentile(measured, share),
                    "ms",
                    percentile(reference, share),
                    f"{REFERENCE}, {against}",
                    max_ratio,
                )
            )
    return [*rows, Figure("rollback", "rollbacks measured", float(len(pairs)), "")]
