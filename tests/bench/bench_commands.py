"""Commands from a laptop: 100 namespaces behind a round trip of 50 ms, beside one namespace without a delay.

No daemon runs. Each namespace has one canary of Flagger, and the first one also a Rollout.
"""

import asyncio
import contextlib
import os
import pathlib
import subprocess
import sys
import time

import aiohttp
import yaml

from tests.bench import sizes
from tests.bench.results import Figure, median
from tests.support.builders import objects
from tests.support.cluster import argo_rollout_setup
from tests.support.cluster.api import CRDS
from tests.support.cluster.apiserver import INTRUDER, ControlPlane
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROLLBACKS, CanarySetup
from tests.support.cluster.real_programs import real_program

_ROOT = pathlib.Path(__file__).parents[2]
_NAMESPACES = [f"team-{number}" for number in range(sizes.choose(100, smallest=2))]
_ROUND_TRIP_SECONDS = 0.05
_RUNS = sizes.choose(3, smallest=1)
_MAX_RATIO = 3.0
_ROLLBACK = "rollback team-0/podinfo --reason bench --wait 0"
_URGENT = {
    _ROLLBACK: "created",
    f"pause team-0/{argo_rollout_setup.NAME}": "paused by",
    "status team-0/podinfo": "10% canary",
}
_OTHERS = {
    "revert team-0/podinfo --wait 0": "podinfo",
    "wait team-0/podinfo --timeout 0": "timeout",
    "plan team-0/podinfo": "kubectl",
    "protect team-0/podinfo -o yaml": "webhooks",
    "doctor": "permissions",
}
"""Each command with a text that it must print."""


@contextlib.asynccontextmanager
async def _delayed(url):
    """Yields the URL of a relay. It delays each packet, and lets many be under way at once."""
    loop, one_way = asyncio.get_running_loop(), _ROUND_TRIP_SECONDS / 2

    async def forward(reader, writer):
        with contextlib.suppress(OSError):
            while data := await reader.read(1 << 20):
                loop.call_later(one_way, lambda data=data: writer.is_closing() or writer.write(data))
        loop.call_later(one_way, writer.close)

    async def relay(reader, writer):
        await asyncio.sleep(_ROUND_TRIP_SECONDS)  # the handshake of TCP
        answers, requests = await asyncio.open_connection("127.0.0.1", int(url.rpartition(":")[2]))
        await asyncio.gather(forward(reader, requests), forward(answers, writer))

    async with await asyncio.start_server(relay, "127.0.0.1", 0, backlog=1000) as server:
        _, port = server.sockets[0].getsockname()
        yield f"https://127.0.0.1:{port}"


async def _run(*words, cwd=_ROOT, stdin=b""):
    process = await asyncio.create_subprocess_exec(
        *words, cwd=cwd, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
    )
    output, _ = await process.communicate(stdin)
    return output.decode()


async def _create_teams(http):
    """The user INTRUDER gets all rights in each namespace, and none in the cluster."""
    binding = {
        "metadata": {"name": "on-call"},
        "roleRef": {"kind": "ClusterRole", "name": "cluster-admin"},
        "subjects": [{"kind": "User", "name": INTRUDER}],
    }
    for namespace in ("near", "far", *_NAMESPACES):
        setup = CanarySetup(http, namespace)
        await setup.create("/api/v1/namespaces", {"metadata": {"name": namespace}})
        await setup.create("/apis/rbac.authorization.k8s.io/v1/namespaces/{}/rolebindings", binding)
        if namespace in _NAMESPACES:
            await setup.add_canary()
            await setup.create(DEPLOYMENTS, objects.deployment(namespace, "podinfo-primary", version="v1"))
    await argo_rollout_setup.create_release(CanarySetup(http, "team-0"), argo_rollout_setup.BY_SERVICES)


async def _install(plane, place, namespaces):
    values = yaml.safe_dump({"fullnameOverride": place, "rbac": {"create": False, "namespaces": namespaces}}).encode()
    words = "install", "pullback", "helm/pullback", "--namespace", place, "--skip-crds", "--no-hooks", "--values", "-"
    output = await _run(real_program("helm"), *words, "--kubeconfig", plane.kubeconfig, stdin=values)
    assert "deployed" in output, output


class _Laptop:
    def __init__(self, plane, http, folder, far_url):
        self._plane, self._setup, self._kubeconfig = plane, CanarySetup(http, "team-0"), folder / "laptop"
        self._urls = {"near": plane.url, "far": far_url}

    async def time(self, command, place, token, checkout=_ROOT):
        self._plane.write_kubeconfig(self._kubeconfig, token)
        self._kubeconfig.write_text(self._kubeconfig.read_text().replace(self._plane.url, self._urls[place]))
        options = "--installation", f"{place}/{place}", "--kubeconfig", self._kubeconfig
        began_at = time.perf_counter()
        output = await _run(sys.executable, "-m", "daemon", *command.split(), *options, cwd=checkout)
        seconds = time.perf_counter() - began_at
        assert (_URGENT | _OTHERS)[command] in output, output
        # The next run must have the same work to do.
        for record in await self._setup.records():
            await self._setup.delete(ROLLBACKS, record["metadata"]["name"])
        resumed = {"metadata": {"annotations": None}, "spec": {"paused": None}}
        await self._setup.merge(argo_rollout_setup.ROLLOUTS, argo_rollout_setup.NAME, resumed)
        return seconds

    async def compare(self, command, token, remark=""):
        near, far = [], []
        for _ in range(_RUNS):
            near.append(await self.time(command, "near", token))
            far.append(await self.time(command, "far", token))
        name, limit = command.split()[0] + remark, _MAX_RATIO if command in _URGENT else None
        return Figure("commands", name, median(far), "s", median(near), "one namespace, no delay", limit)


async def measure(folder):
    await asyncio.to_thread(folder.mkdir, parents=True)
    with ControlPlane(real_program("kube-apiserver").parent, folder, CRDS, "default") as plane:
        headers = {"Authorization": f"Bearer {plane.token}"}
        async with (
            aiohttp.ClientSession(plane.url, headers=headers, connector=aiohttp.TCPConnector(ssl=False)) as http,
            _delayed(plane.url) as far_url,
        ):
            await _create_teams(http)
            await _install(plane, "near", _NAMESPACES[:1])
            await _install(plane, "far", _NAMESPACES)
            laptop = _Laptop(plane, http, folder, far_url)
            commands = sizes.choose(_URGENT | _OTHERS, smallest=[_ROLLBACK])
            figures = [await laptop.compare(command, plane.token) for command in commands]
            limited = plane.limited[INTRUDER]
            urgent = (command for command in commands if command in _URGENT)
            figures += [await laptop.compare(command, limited, ", with roles by namespace") for command in urgent]
            if base := os.environ.get("PULLBACK_BENCH_BASE"):
                seconds = await laptop.time(_ROLLBACK, "far", plane.token, _ROOT / base)
                figures.append(Figure("commands", "rollback", figures[0].value, "s", seconds, "the other checkout"))
            return figures
