"""Runs releases with the daemon, Flagger and an API server in virtual time."""

import asyncio
import contextlib
import datetime
from collections.abc import AsyncIterator, Callable, Coroutine
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from daemon.app import runtime
from daemon.app.dependencies import Dependencies
from daemon.app.lifecycle import Lifecycle
from daemon.sandbox.flagger import Flagger
from daemon.sandbox.kubelet import FakeKubelet
from daemon.sandbox.kubernetes_api import KubernetesApi, managed_fields
from daemon.server.authentication import webhook_password
from daemon.telemetry.logs import Logs, configure
from tests.support.builders import objects as builders
from tests.support.cluster import daemon_runner, discovered_canary
from tests.support.cluster.api import CRDS
from tests.support.cluster.flagger_recordings import NAME, canary_body, deployment_body
from tests.support.simulation import network
from tests.support.simulation.network import SimulatedLoop
from tests.support.traffic import traffic_observer

NAMESPACE = "shop"
STAGES = [{"weight": 5, "soak": "1m"}, {"weight": 25, "soak": "1m"}, {"weight": 50, "soak": "1m"}]
TIMES: dict[str, Any] = {
    "policy": {"stages": STAGES},
    "lease": {"duration": 15, "renew_deadline": 10, "retry_period": 2},
    "kubernetes": {"discovery_interval": 10},
    "proof": {"window": 5, "read_interval": 1, "read_interval_after_proof": 10},
    "evidence": {"timeout": 5},
    "detection": {"mode": "off"},
}
"""Settings with the usual intervals, because waiting takes no time."""


@dataclass(slots=True)
class Release:
    """A canary, and a daemon that can be stopped and started again."""

    loop: SimulatedLoop
    api: KubernetesApi
    folder: Path
    name: str = NAME
    deployment: str = NAME
    port: int = 0
    http: aiohttp.ClientSession = field(init=False)
    kubelet: FakeKubelet = field(init=False)

    def deploy(self, tag: str) -> None:
        template = self._read("deployments.apps", self.deployment)["spec"]["template"]
        template["spec"]["containers"][0]["image"] = f"{self.name}:{tag}"
        self.api.patch("deployments.apps", self.deployment, NAMESPACE, {"spec": {"template": template}})

    @property
    def phase(self) -> str:
        """The phase of the Canary of Flagger."""
        return str(self._read("canaries.flagger.app").get("status", {}).get("phase"))

    @property
    def weight(self) -> int:
        route = self._read("virtualservices.networking.istio.io")
        return int(route["spec"]["http"][0]["route"][1]["weight"])

    @property
    def rollbacks(self) -> list[str]:
        """The phases of all Rollback objects."""
        return [one.get("status", {}).get("phase", "") for one in self.api.list("rollbacks.pullback.dev", NAMESPACE)]

    @property
    def is_paused_by_alert(self) -> bool:
        """For the Canary of Flagger."""
        annotations = self._read("canaries.flagger.app")["metadata"].get("annotations", {})
        return any(key.startswith("paused-by.pullback.dev/") for key in annotations)

    def _read(self, resource: str, name: str = "") -> dict[str, Any]:
        found = self.api.read(resource, name or self.name, NAMESPACE)
        assert found is not None, resource
        return found

    async def wait_for(self, condition: Callable[[], bool], *, within: float, every: float = 0.05) -> None:
        """Wait in virtual time."""
        deadline = self.loop.time() + within
        while not condition():
            assert self.loop.time() < deadline, f"weight {self.weight}, rollbacks {self.rollbacks}"
            await asyncio.sleep(every)

    async def alert(self, started_at: datetime.datetime, *, status: str = "firing", port: int = 0) -> int:
        """Send an alert. Return the status of the response, or 0 without a response."""
        alert = builders.alert(NAMESPACE, self.name, status=status, starts_at=started_at.isoformat())
        url = f"http://127.0.0.1:{port or self.port}/webhooks/alertmanager"
        headers = {"Authorization": f"Bearer {daemon_runner.TOKEN}"}
        try:
            async with self.http.post(url, json=builders.webhook(alert), headers=headers) as response:
                return response.status
        except aiohttp.ClientError:
            return 0

    async def send_alert(self, *, status: str = "firing", port: int = 0) -> None:
        """Send an alert until the response is 2xx, as Alertmanager does."""
        started_at = self.loop.now()

        async def is_accepted() -> bool:
            return await self.alert(started_at, status=status, port=port) == 200

        await daemon_runner.eventually(is_accepted, within=300, every=0.5)

    def set_weight(self, weight: int) -> None:
        """Change the weight as a client that does not know the rollback."""
        route = self._read("virtualservices.networking.istio.io")
        stable, canary = route["spec"]["http"][0]["route"]
        stable["weight"], canary["weight"] = 100 - weight, weight
        spec = {"spec": route["spec"]}
        self.api.patch("virtualservices.networking.istio.io", self.name, NAMESPACE, spec, manager="helm")

    @contextlib.asynccontextmanager
    async def daemon(self) -> AsyncIterator[int]:
        """Run the daemon on the port that Flagger calls."""
        async with self.replica(self.port) as self.port:
            yield self.port

    @contextlib.asynccontextmanager
    async def replica(self, port: int = 0) -> AsyncIterator[int]:
        """Run the daemon. Return its port."""
        kubeconfig = self.api.kubeconfig(self.folder / "kubeconfig")
        settings = daemon_runner.configuration(kubeconfig, self.folder, **{**TIMES, "web": {"port": port}})
        configure(level=settings.log.level, style=settings.log.format)
        lifecycle = Lifecycle(lambda name, problem: pytest.fail(f"{name}: {problem}"))
        dependencies = Dependencies(self.loop, self.loop, f"replica-{self.loop.random.getrandbits(32)}")
        async with runtime.start_daemon(settings, lifecycle, Logs(), dependencies) as server:
            running = asyncio.create_task(lifecycle.run())
            try:
                yield server.port
            finally:
                lifecycle.stop()
                await running

    def trace(self) -> list[tuple[object, ...]]:
        """Return all requests to the API server."""
        return [(one.started, one.user_agent, one.method, one.path, one.status) for one in self.api.requests]


type Scenario[Result] = Callable[[Release], Coroutine[Any, Any, Result]]


def run[Result](scenario: Scenario[Result], folder: Path, seed: int) -> Result:
    """Run a scenario with a canary that Flagger has initialized. Only the scenario starts the daemon."""

    async def run_with_flagger(release: Release) -> Result:
        async with Flagger(release.api.url, namespaces=[NAMESPACE], now=release.loop.now) as flagger:
            flagger.start()
            async with release.daemon():
                release.api.create(deployment_body(NAMESPACE, {}))
                release.api.create(_canary(release.port))
                await release.wait_for(lambda: release.phase == "Initialized", within=120)
            return await scenario(release)

    return _simulate(run_with_flagger, folder, seed)


def run_staged[Result](scenario: Scenario[Result], folder: Path, seed: int) -> Result:
    """Run a scenario with a canary at 0% that the stage driver of Pullback promotes."""

    async def run_without_controller(release: Release) -> Result:
        release.name, release.deployment = discovered_canary.NAME, f"{discovered_canary.NAME}-canary"
        route = discovered_canary.routes(NAMESPACE, 0, annotations=builders.pullback_annotations(stage_driver="true"))
        del route["spec"]["http"][0]  # the opt-in rule
        for document in (
            discovered_canary.workload(NAMESPACE, "stable", "v3"),
            discovered_canary.workload(NAMESPACE, "canary", "v4"),
            discovered_canary.destination_rule(NAMESPACE),
            route,
        ):
            release.api.create(document)
        return await scenario(release)

    return _simulate(run_without_controller, folder, seed)


def _simulate[Result](scenario: Scenario[Result], folder: Path, seed: int) -> Result:
    async def main(loop: SimulatedLoop) -> Result:
        with pytest.MonkeyPatch.context() as patched:
            patched.setattr(managed_fields, "now", loop.now)
            async with (
                KubernetesApi(CRDS, [NAMESPACE]) as api,
                FakeKubelet(api.url, startup_seconds=5, namespaces=[NAMESPACE], now=loop.now) as kubelet,
                aiohttp.ClientSession() as http,
            ):
                kubelet.start()
                release = Release(loop, api, folder)
                release.http, release.kubelet = http, kubelet
                result = await scenario(release)
                traffic_observer.assert_no_outage_by_pullback(api, NAMESPACE)
                return result

    return network.run(main, seed)


def _canary(port: int) -> dict[str, Any]:
    """A Canary whose webhooks call the daemon."""
    password = webhook_password(daemon_runner.WEBHOOK_SECRET, NAMESPACE)
    url = f"http://{NAMESPACE}:{password}@127.0.0.1:{port}/webhooks/flagger"
    canary = canary_body(NAMESPACE, url, {"analysis": {"stepWeights": [5, 25, 50]}})
    for webhook in canary["spec"]["analysis"]["webhooks"]:
        webhook["url"] = f"{url}/{webhook['type']}"
    return canary
