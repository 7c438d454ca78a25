"""The processes of a benchmark: API server, daemon, and reference server."""

import asyncio
import contextlib
import json
import sys
from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import aiohttp
import yaml

from daemon.sandbox.programs.processes import ChildProcess, Children, free_ports, wait_until_ready
from tests.bench.cluster import NAMESPACE
from tests.support.builders.objects import Json
from tests.support.cluster.api import ROOT
from tests.support.cluster.daemon_runner import TOKEN, WEBHOOK_SECRET

__all__ = ["NAMESPACE", "Launcher", "Process", "launch"]


@dataclass(frozen=True, slots=True)
class Process:
    """An HTTP server and its resource usage."""

    child: ChildProcess
    url: str

    @property
    def port(self) -> int:
        return int(self.url.rsplit(":", 1)[1])

    def cpu_seconds(self) -> float:
        """Return the CPU time of the main thread, which runs the event loop.

        Other processes have little influence on it.
        """
        spent = Path(f"/proc/{self.child.pid}/schedstat").read_text(encoding="ascii")
        return int(spent.split()[0]) / 1e9

    async def wait_until_idle(self, seconds: float, *, attempts: int) -> None:
        """Wait for an interval of this length in which the process uses less than a fifth of a core."""
        for _ in range(attempts):
            before = self.cpu_seconds()
            await asyncio.sleep(seconds)
            if self.cpu_seconds() - before < seconds / 5:
                return

    def resident(self) -> int:
        """Return the resident memory in bytes (VmRSS)."""
        status = Path(f"/proc/{self.child.pid}/status").read_text(encoding="ascii")
        line = next(line for line in status.splitlines() if line.startswith("VmRSS:"))
        return int(line.split()[1]) * 1024


@dataclass(frozen=True, slots=True)
class Launcher:
    """Starts the processes in one directory, and stops all of them at the end."""

    children: Children
    folder: Path
    http: aiohttp.ClientSession

    async def api(self, name: str = "api", *, canaries: int = 0, objects: Sequence[Json] = ()) -> Process:
        """Start the embedded API server with this number of canaries under analysis, and with ``objects``."""
        file = self.folder / f"{name}.json"
        file.write_text(json.dumps(objects), encoding="utf-8")
        (port,) = free_ports(1)
        child = await self.children.start(
            name,
            [sys.executable, "-m", "tests.bench.cluster", "--port", str(port), "--canaries", str(canaries),
             "--objects", file, "--kubeconfig", self.folder / f"{name}.kubeconfig"],
            folder=ROOT,
        )  # fmt: skip
        url = f"http://127.0.0.1:{port}"
        await wait_until_ready(child, f"{url}/readyz", self.http, timeout=90)
        return Process(child, url)

    async def daemon(self, api: str = "api", *, module: str = "daemon", **groups: Any) -> Process:
        """Start ``pullback serve`` with default settings except for port, token, cluster and ``groups``."""
        (port,) = free_ports(1)
        token = self.folder / "token"
        token.write_text(TOKEN + "\n", encoding="utf-8")
        hook_secret = self.folder / "hook-secret"
        hook_secret.write_text(WEBHOOK_SECRET + "\n", encoding="utf-8")
        endpoints = {endpoint: {"bearer_token_files": [str(token)]} for endpoint in ("alertmanager", "dashboard")}
        endpoints["flagger"] = {"secret_files": [str(hook_secret)]}
        config = self.folder / f"{api}.yaml"
        config.write_text(
            yaml.safe_dump(
                {
                    "web": {"host": "127.0.0.1", "port": port, **endpoints},
                    "kubernetes": {"kubeconfig": str(self.folder / f"{api}.kubeconfig")},
                    **groups,
                }
            ),
            encoding="utf-8",
        )
        child = await self.children.start(
            f"daemon-{api}", [sys.executable, "-m", module, "serve", "--config", config], folder=ROOT
        )
        url = f"http://127.0.0.1:{port}"
        await wait_until_ready(child, f"{url}/readyz", self.http, timeout=60)
        return Process(child, url)

    async def baseline(self) -> Process:
        """Start the reference server for alert intake."""
        return await self._reference("baseline")

    async def relay(self) -> Process:
        """Start the reference server for rollbacks."""
        return await self._reference("relay", self.folder / "api.kubeconfig")

    async def _reference(self, name: str, *arguments: Path) -> Process:
        (port,) = free_ports(1)
        child = await self.children.start(
            name, [sys.executable, "-m", f"tests.bench.{name}_server", str(port), *arguments], folder=ROOT
        )
        url = f"http://127.0.0.1:{port}"
        await wait_until_ready(child, f"{url}/readyz", self.http)
        return Process(child, url)


@contextlib.asynccontextmanager
async def launch(folder: Path) -> AsyncIterator[Launcher]:
    await asyncio.to_thread(folder.mkdir, parents=True, exist_ok=True)
    async with aiohttp.ClientSession() as http, Children(folder) as children:
        yield Launcher(children, folder, http)
