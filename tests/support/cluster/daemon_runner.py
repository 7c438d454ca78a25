"""Runs the daemon in the test process, with real HTTP on a free port."""

import asyncio
import contextlib
import io
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import aiohttp

from daemon import settings
from daemon.app import runtime
from daemon.app.dependencies import Dependencies
from daemon.app.lifecycle import Lifecycle
from daemon.server.authentication import webhook_password
from daemon.telemetry.logs import Logs, configure
from tests.support.builders.objects import Json, webhook
from tests.support.cluster.api import Cluster

TOKEN = "a-token-for-tests"
WEBHOOK_SECRET = "a-secret-for-hooks-of-every-namespace"
SHORT_LEASE = {"duration": 1.5, "renew_deadline": 1.0}
"""For replicas that a test kills or disconnects. On a busy machine, a healthy leader also loses it."""
LONG_LEASE = {"duration": 12, "renew_deadline": 10}


def webhook_credentials(namespace: str) -> str:
    """Return the ``Authorization`` header of webhooks from Flagger for this namespace."""
    return aiohttp.encode_basic_auth(namespace, webhook_password(WEBHOOK_SECRET, namespace))


@dataclass(frozen=True, slots=True)
class Daemon:
    """A running daemon, and an HTTP session with its credentials."""

    http: aiohttp.ClientSession
    lifecycle: Lifecycle

    async def alert(self, body: Json | bytes, **headers: str) -> tuple[int, Json]:
        data: Json = {"data": io.BytesIO(body)} if isinstance(body, bytes) else {"json": body}
        async with self.http.post("/webhooks/alertmanager", headers=headers, **data) as response:
            return response.status, await response.json()

    async def deliver(self, alert: Json) -> str:
        """Repeat the alert after a 503, as Alertmanager does. Return the verdict and its reason."""

        async def send() -> list[Json]:
            status, answer = await self.alert(webhook(alert))
            assert status in {200, 503}, answer
            return answer["alerts"] if status == 200 else []

        (result,) = await eventually(send, within=5)
        return f"{result['verdict']} {result['reason']}"

    async def hook(self, kind: str, body: Json) -> tuple[int, str]:
        headers = {"Authorization": webhook_credentials(str(body.get("namespace")))}
        async with self.http.post(f"/webhooks/flagger/{kind}", json=body, headers=headers) as response:
            return response.status, await response.text()

    async def get(self, path: str) -> tuple[int, str]:
        async with self.http.get(path) as response:
            return response.status, await response.text()


def configuration(kubeconfig: Path, tokens: Path, **groups: Json) -> settings.Settings:
    """Return settings with short intervals. ``groups`` replaces single fields of them; ``None`` gives the defaults."""
    secret = tokens / "token"
    secret.write_text(TOKEN + "\n", encoding="utf-8")
    hook_secret = tokens / "hook-secret"
    hook_secret.write_text(WEBHOOK_SECRET + "\n", encoding="utf-8")
    fields_by_group: Any = {
        "web": {
            "host": "127.0.0.1",
            "port": 0,
            **{endpoint: {"bearer_token_files": [str(secret)]} for endpoint in ("alertmanager", "dashboard")},
            "flagger": {"secret_files": [str(hook_secret)]},
        },
        "kubernetes": {"kubeconfig": str(kubeconfig), "discovery_interval": 0.3},
        "proof": {"window": 0.2, "read_interval": 0.05, "read_interval_after_proof": 0.5},
        "evidence": {"timeout": 0.5},
        # By default, gates open immediately.
        "policy": {"stages": [], "promotion": {"approval": "none"}},
        "lease": {"namespace": "default", "retry_period": 0.2, **SHORT_LEASE},
        "log": {"level": "error", "format": "console"},
    }
    for group, fields in groups.items():
        fields_by_group[group] = {} if fields is None else {**fields_by_group.get(group, {}), **fields}
    return settings.Settings(**fields_by_group)


@contextlib.asynccontextmanager
async def running(cluster: Cluster, folder: Path, *, wait: bool = True, **groups: Json) -> AsyncIterator[Daemon]:
    """Run a daemon. By default, wait until it is ready."""
    groups["lease"] = LONG_LEASE | groups.get("lease", {})
    configured = configuration(cluster.kubeconfig, folder, **groups)
    configure(level=configured.log.level, style=configured.log.format)
    lifecycle = Lifecycle(lambda name, event: print("lifecycle", name, event))
    async with runtime.start_daemon(configured, lifecycle, Logs(), Dependencies()) as server:
        task = asyncio.create_task(lifecycle.run())
        base = f"http://127.0.0.1:{server.port}"
        try:
            async with aiohttp.ClientSession(base, headers={"Authorization": f"Bearer {TOKEN}"}) as http:
                daemon = Daemon(http, lifecycle)
                if wait:
                    await eventually(lambda: _ready(daemon))
                yield daemon
        finally:
            lifecycle.stop()
            await task


async def _ready(daemon: Daemon) -> bool:
    status, _ = await daemon.get("/readyz")
    return status == 200


async def eventually(condition: Callable[[], Awaitable[Any]], *, within: float = 60.0, every: float = 0.05) -> Any:
    """Call the condition until its result is true, and return the result.

    The long default timeout only ends a test that hangs, so that slow machines do not cause failures.
    """
    deadline = asyncio.get_running_loop().time() + within
    while True:
        result = await condition()
        if result:
            return result
        assert asyncio.get_running_loop().time() < deadline, f"timeout after {within} s, last result: {result!r}"
        await asyncio.sleep(every)
