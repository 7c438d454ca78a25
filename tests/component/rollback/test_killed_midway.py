"""SIGKILL at random times during a rollback. The next daemon sets every canary to zero, and repeats no write.

A process that has already imported all modules forks the daemons, so that each one starts within 0.1 seconds.
PULLBACK_KILLS sets their number (the nightly test: at least 200).
"""

import asyncio
import functools
import os
import random
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from multiprocessing.context import ForkServerProcess
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from daemon import settings
from daemon.sandbox.kubernetes_api import KubernetesApi
from daemon.sandbox.programs.processes import free_port
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster.api import CRDS
from tests.support.cluster.canary_setup import ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import TOKEN, configuration, eventually
from tests.support.cluster.replica_process import CONTEXT, run_daemon

KILLS = int(os.environ.get("PULLBACK_KILLS", "20"))
NAMESPACE = "shop"


class DaemonProcess:
    """Runs the daemon in a separate process, and always on the same port."""

    def __init__(self, configured: settings.Settings, http: aiohttp.ClientSession) -> None:
        self._configured = configured
        self._http = http
        self._process: ForkServerProcess | None = None

    async def start(self) -> None:
        self._process = CONTEXT.Process(target=run_daemon, args=(self._configured,), daemon=True)
        self._process.start()
        await eventually(self._ready)

    async def kill(self) -> None:
        """Send SIGKILL to the process."""
        assert self._process is not None
        self._process.kill()
        await asyncio.to_thread(self._process.join, 10)
        assert self._process.exitcode == -9
        self._process.close()

    async def _ready(self) -> bool:
        try:
            async with self._http.get("/readyz") as response:
                return response.status == 200
        except aiohttp.ClientError:
            return False


@asynccontextmanager
async def run_setup(
    folder: Path,
) -> AsyncIterator[tuple[KubernetesApi, CanarySetup, DaemonProcess, aiohttp.ClientSession]]:
    port = free_port()
    headers = {"Authorization": f"Bearer {TOKEN}"}
    async with (
        KubernetesApi(CRDS, [NAMESPACE]) as api,
        aiohttp.ClientSession(api.url) as http,
        aiohttp.ClientSession(f"http://127.0.0.1:{port}", headers=headers) as daemon,
    ):
        lease = {"duration": 5.0, "renew_deadline": 3.0}  # a daemon exits if a stall makes its tasks outlast the lease
        configured = configuration(api.kubeconfig(folder / "kubeconfig"), folder, web={"port": port}, lease=lease)
        process = DaemonProcess(configured, daemon)
        await process.start()
        try:
            yield api, CanarySetup(http, NAMESPACE), process, daemon
        finally:
            await process.kill()


async def send(daemon: aiohttp.ClientSession, body: Json) -> int:
    """Return the status, or 0 if the connection failed."""
    try:
        async with daemon.post("/webhooks/alertmanager", json=body) as response:
            await response.read()
            return response.status
    except aiohttp.ClientError:
        return 0


def kill_delay(random_source: random.Random) -> float:
    """Return the time from the alert to the kill. Most times are during the first writes, and some during the proof."""
    kind = random_source.random()
    longest = 0.005 if kind < 0.7 else 0.02 if kind < 0.85 else 0.4
    return random_source.uniform(0, longest)


def opt_in(name: str) -> Json:
    """Return an opt-in rule that sends requests with a header to the canary."""
    return {
        "apiVersion": "networking.istio.io/v1",
        "kind": "VirtualService",
        "metadata": {"namespace": NAMESPACE, "name": f"{name}-opt-in"},
        "spec": {
            "hosts": [f"{name}.example.com"],
            "http": [
                {
                    "match": [{"headers": {"x-canary-opt-in": {"exact": "true"}}}],
                    "route": [{"destination": {"host": f"{name}-canary"}}],
                },
                {"route": [{"destination": {"host": f"{name}-primary"}}]},
            ],
        },
    }


def records_of(api: KubernetesApi, name: str) -> list[Json]:
    return [one for one in api.list("rollbacks", NAMESPACE) if one["spec"]["canaryRef"]["name"] == name]


def rules_to_canary(api: KubernetesApi, name: str) -> list[str]:
    """Return the rules that still send requests to the canary."""
    return [
        route["metadata"]["name"]
        for route in api.list("virtualservices", NAMESPACE)
        for rule in route["spec"]["http"]
        for one in rule["route"]
        if one["destination"]["host"] == f"{name}-canary" and (one.get("weight") or len(rule["route"]) == 1)
    ]


def written_state(api: KubernetesApi, name: str) -> str:
    records = records_of(api, name)
    if not records:
        return "zero without a record" if not rules_to_canary(api, name) else "nothing written"
    if rules_to_canary(api, name):
        return "a record without zero"
    return "proved" if records[0].get("status", {}).get("phase") == "Proved" else "zero and a record"


async def run(kills: int, seed: int, folder: Path) -> Counter[str]:
    random_source = random.Random(seed)
    state_counts: Counter[str] = Counter()
    async with run_setup(folder) as (api, setup, process, daemon):
        for number in range(kills):
            name = f"canary-{number}"
            await setup.add_canary(name, weight=25, revision=f"rev{number}")
            if number % 3 == 0:
                await setup.create(ROUTES, opt_in(name))
            await asyncio.sleep(0.02)  # until the watch has returned the object
            body = builders.webhook(builders.alert(NAMESPACE, name, fingerprint=f"{number:016x}"))
            sending = asyncio.create_task(send(daemon, body))
            await asyncio.sleep(kill_delay(random_source))
            await process.kill()
            status = await sending
            state_counts[written_state(api, name)] += 1

            assert status in {0, 200}
            if status == 200:
                assert len(records_of(api, name)) == 1, f"{name}: 200 without a record (seed {seed})"

            await process.start()
            while status != 200:
                status = await send(daemon, body)

            await eventually(functools.partial(is_at_zero_with_one_record, api, name))
        for number in range(kills):
            await eventually(functools.partial(is_proved, api, f"canary-{number}"))
    return state_counts


async def is_at_zero_with_one_record(api: KubernetesApi, name: str) -> bool:
    assert len(records_of(api, name)) <= 1
    return len(records_of(api, name)) == 1 and not rules_to_canary(api, name)


async def is_proved(api: KubernetesApi, name: str) -> bool:
    assert len(records_of(api, name)) == 1
    assert not rules_to_canary(api, name)
    return bool(records_of(api, name)[0].get("status", {}).get("phase") == "Proved")


def print_result(state_counts: Counter[str], kills: int, seed: int) -> None:
    states = ", ".join(f"{count} with «{state}»" for state, count in state_counts.most_common())
    print(f"\n{kills} kills (seed {seed}), 0 lost, 0 double records, all at zero and proved; at the kill: {states}")


@pytest.mark.slow
async def test_after_a_kill_at_any_time_the_next_daemon_completes_the_rollback(tmp_path: Path, capsys: Any) -> None:
    kills, seed = min(KILLS, 40), random.SystemRandom().randrange(10**6)
    state_counts = await run(kills, seed, tmp_path)
    with capsys.disabled():
        print_result(state_counts, kills, seed)

    assert sum(state_counts.values()) == kills


@pytest.mark.slow
@pytest.mark.nightly
async def test_two_hundred_kills(tmp_path: Path, capsys: Any) -> None:
    kills, seed = max(KILLS, 200), 20261123
    state_counts = await run(kills, seed, tmp_path)
    with capsys.disabled():
        print_result(state_counts, kills, seed)

    assert sum(state_counts.values()) == kills
