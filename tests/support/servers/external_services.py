"""Fixtures for real services: Envoy, Prometheus, Alertmanager, and two versions of an application.

A test module loads them with `pytest_plugins = ("tests.support.servers.external_services",)`.
If Prometheus and Alertmanager are not
available, the tests that need them are skipped.
"""

import asyncio
import os
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import pytest_asyncio
from aiohttp import web

from daemon.sandbox.demo import application
from daemon.sandbox.mesh.envoy import Envoy, start_envoy
from daemon.sandbox.mesh.istio_routes import translate
from daemon.sandbox.programs.packages import AlertingBinaries, AlertingUnavailableError, default_cache, find_alerting
from daemon.sandbox.programs.processes import Children, free_ports, wait_until_ready

CHECKOUT = Path(__file__).parents[3]
RULES = [CHECKOUT / "config" / "prometheus" / name for name in ("canary-rules.yaml", "watchdog-rules.yaml")]
ALERTMANAGER_CONFIG = CHECKOUT / "config" / "alertmanager" / "alertmanager.yaml"


@pytest.fixture(scope="session")
def alerting_binaries() -> AlertingBinaries:
    """Prometheus and Alertmanager from PATH or from the cache. The first test run downloads them."""
    cache = default_cache(os.environ, CHECKOUT, Path.home())
    with ThreadPoolExecutor(1) as thread:  # a fixture with session scope has no event loop
        try:
            return thread.submit(asyncio.run, find_alerting(cache)).result()
        except AlertingUnavailableError as error:
            pytest.skip(str(error))


@pytest_asyncio.fixture
async def children(tmp_path: Path) -> AsyncIterator[Children]:
    async with Children(tmp_path / "logs") as running:
        yield running


@pytest_asyncio.fixture
async def session() -> AsyncIterator[aiohttp.ClientSession]:
    async with aiohttp.ClientSession() as client:
        yield client


@dataclass(frozen=True, slots=True)
class Versions:
    """Two running versions of the application, with the Service names of Flagger."""

    stable_port: int
    canary_port: int

    @property
    def clusters(self) -> dict[str, tuple[str, int]]:
        return {
            "podinfo-primary": ("127.0.0.1", self.stable_port),
            "podinfo-canary": ("127.0.0.1", self.canary_port),
        }


@pytest_asyncio.fixture
async def versions(children: Children, session: aiohttp.ClientSession) -> Versions:
    ports = free_ports(2)
    started = [
        (await children.start(f"app-{version}", application.command(version, port)), port)
        for version, port in zip(("v1", "v2"), ports, strict=True)
    ]
    for child, port in started:
        await wait_until_ready(child, f"http://127.0.0.1:{port}/", session)
    return Versions(*ports)


@dataclass(slots=True)
class Webhook:
    """A receiver that records the webhooks of Alertmanager with time and credentials."""

    url: str
    received: list[tuple[float, str, dict[str, Any]]] = field(default_factory=list)
    arrived: asyncio.Event = field(default_factory=asyncio.Event)

    def alerts(self) -> list[dict[str, Any]]:
        return [alert for _, _, payload in self.received for alert in payload["alerts"]]


@pytest_asyncio.fixture
async def webhook() -> AsyncIterator[Webhook]:
    async def record(request: web.Request) -> web.Response:
        receiver.received.append((time.time(), request.headers.get("Authorization", ""), await request.json()))
        receiver.arrived.set()
        return web.json_response({})

    server = web.Application()
    server.router.add_post("/webhooks/alertmanager", record)
    runner = web.AppRunner(server, access_log=None, shutdown_timeout=1)
    await runner.setup()
    (port,) = free_ports(1)
    await web.TCPSite(runner, "127.0.0.1", port).start()
    receiver = Webhook(f"http://127.0.0.1:{port}/webhooks/alertmanager")
    yield receiver
    await runner.cleanup()


def virtual_service(stable: int, canary: int) -> dict[str, Any]:
    destinations = [
        {"destination": {"host": "podinfo-primary"}, "weight": stable},
        {"destination": {"host": "podinfo-canary"}, "weight": canary},
    ]
    return {
        "apiVersion": "networking.istio.io/v1",
        "kind": "VirtualService",
        "metadata": {"name": "podinfo", "namespace": "test"},
        "spec": {"hosts": ["podinfo"], "http": [{"route": destinations}]},
    }


def routes(stable: int, canary: int, *first_rules: dict[str, Any]) -> dict[str, Any]:
    """Return the Envoy routes for a VirtualService of Flagger with these weights."""
    service = virtual_service(stable, canary)
    service["spec"]["http"][:0] = first_rules
    return translate([service])


@pytest_asyncio.fixture
async def envoy(children: Children, session: aiohttp.ClientSession, versions: Versions, tmp_path: Path) -> Envoy:
    """Envoy with weight 50 for each version."""
    return await start_envoy(children, session, folder=tmp_path, clusters=versions.clusters, routes=routes(50, 50))


async def eventually(condition: Callable[[], Awaitable[bool]], seconds: float = 30.0) -> None:
    for _ in range(int(seconds / 0.02)):
        if await condition():
            return
        await asyncio.sleep(0.02)
    pytest.fail(f"timeout after {seconds} s")
