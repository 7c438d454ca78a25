"""Runs a replica of the daemon as its own process."""

import asyncio
import contextlib
import multiprocessing
import os
import signal
from collections.abc import AsyncIterator
from dataclasses import dataclass
from multiprocessing.context import ForkServerProcess
from pathlib import Path
from typing import Any

import aiohttp

from daemon import settings
from daemon.app import runtime
from daemon.sandbox.programs.processes import free_port
from tests.support.builders.objects import Json
from tests.support.cluster.api import Cluster
from tests.support.cluster.daemon_runner import TOKEN, configuration, eventually
from tests.support.cluster.rollback_steps import SHORT_INTERVALS
from tests.support.servers.notice_setup import NoticeServers

CONTEXT = multiprocessing.get_context("forkserver")
CONTEXT.set_forkserver_preload([__name__])  # otherwise, each process imports this module to find run_daemon


def run_daemon(configured: settings.Settings) -> None:
    asyncio.run(runtime.run(configured))


@dataclass(slots=True)
class Replica:
    """A daemon in a separate process."""

    process: ForkServerProcess
    http: aiohttp.ClientSession

    async def is_ready(self) -> bool:
        return await self._response_contains("/readyz", "ok")

    async def is_leader(self) -> bool:
        return await self._response_contains("/metrics", "pullback_leader 1.0")

    async def _response_contains(self, path: str, text: str) -> bool:
        try:
            async with self.http.get(path) as response:
                return response.status == 200 and text in await response.text()
        except aiohttp.ClientError:
            return False

    def send(self, number: signal.Signals) -> None:
        """Send a signal to this process."""
        assert self.process.pid is not None
        os.kill(self.process.pid, number)

    async def kill(self) -> None:
        """Send SIGKILL to this process."""
        self.process.kill()
        await asyncio.to_thread(self.process.join, 10)


@contextlib.asynccontextmanager
async def replica(cluster: Cluster, folder: Path, channels: NoticeServers, **more: Json) -> AsyncIterator[Replica]:
    port = free_port()
    groups: Any = {"web": {"port": port}, "notices": channels.notices, **SHORT_INTERVALS, **more}
    groups["evidence"] = {"timeout": 30}  # a new leader still stores the evidence of a completed rollback in this time
    groups.setdefault("lease", {"duration": 3.0, "renew_deadline": 2.5})  # a short stall must not change the leader
    configured = configuration(cluster.kubeconfig, folder, **groups)
    process = CONTEXT.Process(target=run_daemon, args=(configured,), daemon=True)
    process.start()
    headers = {"Authorization": f"Bearer {TOKEN}"}
    async with aiohttp.ClientSession(f"http://127.0.0.1:{port}", headers=headers) as http:
        created = Replica(process, http)
        try:
            await eventually(created.is_ready)
            yield created
        finally:
            await created.kill()
            process.close()
