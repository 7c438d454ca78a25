"""Starts the components of the demo and of the end-to-end tests.

Envoy, Prometheus, Alertmanager, both versions of the application and the daemon are real processes. The Kubernetes API,
the kubelet and Flagger are simulators.
"""

import asyncio
import contextlib
import os
import secrets
import sys
import time
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path

import aiohttp
import yaml

from daemon.sandbox.demo import application, shop
from daemon.sandbox.demo.load import Load
from daemon.sandbox.demo.shop import CANARY, NAME, NAMESPACE, STABLE, WEIGHT
from daemon.sandbox.flagger import Flagger, Line, Timeline
from daemon.sandbox.kubelet import FakeKubelet
from daemon.sandbox.kubernetes_api import KubernetesApi
from daemon.sandbox.mesh.control_plane import Mesh
from daemon.sandbox.mesh.envoy import Envoy, start_envoy
from daemon.sandbox.mesh.istio_routes import translate
from daemon.sandbox.programs.alertmanager import Alertmanager, start_alertmanager
from daemon.sandbox.programs.packages import AlertingBinaries
from daemon.sandbox.programs.processes import ChildProcess, Children, free_ports, stop, wait_until_ready
from daemon.sandbox.programs.prometheus import Prometheus, start_prometheus
from daemon.util.parsing.json_types import MutableJson

CHECKOUT = Path(__file__).parents[3]
_FILES = CHECKOUT if (CHECKOUT / "helm/pullback").is_dir() else Path(__file__).parent / "files"
"""The folder with the alert rules, the configuration of Alertmanager and Pullback's CRDs. A wheel has copies of the
files that the links in ``files`` lead to."""
RULES = tuple(_FILES / "config/prometheus" / name for name in ("canary-rules.yaml", "watchdog-rules.yaml"))
ROUTE = _FILES / "config/alertmanager/alertmanager.yaml"
CRDS = (CHECKOUT / "daemon/sandbox/crds", _FILES / "helm/pullback/crds")
PLAYGROUND_PROFILE = "playground"
_SOAK_PROFILE = "soak"

FLAGGER_SECOND = 0.15
"""The duration of one second of the Flagger simulator: its interval of 10 s becomes 1.5 s."""
WINDOW_SCRAPES = 4
"""The window of CanaryHighErrorRate, in scrapes."""
MIN_ERRORS = 9
"""The least number of errors to expect in one window of CanaryHighErrorRate. To confirm 5% errors, the rules need about
22 in three such windows."""
DEFAULT_REQUESTS_PER_SECOND = 150.0
MAX_REQUESTS_PER_SECOND = 300.0
MIN_ERROR_SHARE = 0.015
"""The alert rules do not fire below this error share."""
MAX_LOAD_SECONDS = 7 * 24 * 3600.0

type Reporter = Callable[[str], None]


@dataclass(frozen=True, slots=True)
class LoadProfile:
    """The conditions of one run: request rate, scrape interval, weight of the canary, and ``detection.mode``."""

    requests_per_second: float = DEFAULT_REQUESTS_PER_SECOND
    scrape_seconds: float = 1.0
    detection: str = "off"
    weight: int = WEIGHT
    soaks: bool = False
    """Whether a soak time keeps the canary at its weight, instead of a pause."""

    @classmethod
    def for_error_share(cls, error_share: float) -> LoadProfile:
        """Return a profile with enough errors for the alert rules: a low share needs more requests or windows."""
        per_request = WEIGHT / 100 * error_share * WINDOW_SCRAPES
        rate = min(max(MIN_ERRORS / per_request, DEFAULT_REQUESTS_PER_SECOND), MAX_REQUESTS_PER_SECOND)
        return cls(rate, round(max(1.0, MIN_ERRORS / (rate * per_request)), 1))

    @property
    def window(self) -> float:
        return WINDOW_SCRAPES * self.scrape_seconds


@dataclass(slots=True)
class Stack:
    """The running components and their addresses."""

    folder: Path
    load_profile: LoadProfile
    api: KubernetesApi
    kubeconfig: Path
    children: Children
    session: aiohttp.ClientSession
    envoy: Envoy
    mesh: Mesh
    load: Load
    stable_port: int
    canary_port: int
    token: str
    token_file: Path
    daemon_url: str
    configuration: Path
    prometheus: Prometheus | None = None
    alertmanager: Alertmanager | None = None
    daemon: ChildProcess | None = None
    failed_at: float | None = field(default=None, init=False)
    """The time when Flagger set the phase to Failed."""

    async def break_canary(self, error_share: float, *, random_errors: bool = False) -> None:
        """Set the share of canary responses with status 500."""
        behaviour = application.Behaviour(error_ratio=error_share, random_errors=random_errors)
        await application.set_behaviour(self.session, self.canary_port, behaviour)

    def records(self) -> list[MutableJson]:
        return self.api.list("rollbacks", NAMESPACE)

    def record(self) -> MutableJson:
        """Return the latest Rollback object, or an empty dict."""
        records = self.records()
        return max(records, key=lambda one: str(one["metadata"]["creationTimestamp"])) if records else {}

    def status(self) -> MutableJson:
        return self.record().get("status") or {}

    def weight(self) -> int:
        """Return the canary weight in the VirtualService, in percent."""
        route = self.api.read("virtualservices", NAME, NAMESPACE) or {"spec": {}}
        destinations = [
            destination for rule in route["spec"].get("http") or () for destination in rule.get("route") or ()
        ]
        return next((int(one.get("weight", 0)) for one in destinations if one["destination"]["host"] == CANARY), 0)

    def phase(self) -> str:
        """Return the phase in the status of the Canary."""
        canary = self.api.read("canaries", NAME, NAMESPACE) or {}
        return str((canary.get("status") or {}).get("phase", ""))

    async def post_alert(self, version: str = shop.NEW) -> tuple[int, str]:
        """Send an alert for the canary in the format of Alertmanager. Return status and body of the response."""
        body = shop.notification(datetime.now(UTC).isoformat(), version)
        headers = {"Authorization": f"Bearer {self.token}"}
        url = f"{self.daemon_url}/webhooks/alertmanager"
        async with self.session.post(url, json=body, headers=headers, timeout=aiohttp.ClientTimeout(10)) as response:
            return response.status, await response.text()

    async def start_daemon(self) -> None:
        argv = serve_command(self.configuration)
        self.daemon = await self.children.start("pullback", argv, environment=isolated_environment(), folder=CHECKOUT)
        await wait_until_ready(self.daemon, f"{self.daemon_url}/readyz", self.session, timeout=60)

    async def end_daemon(self, *, kill: bool = False) -> int:
        """Stop the daemon with SIGTERM, or with SIGKILL if `kill` is set. Return its exit status."""
        stopped = self.daemon
        self.daemon = None
        if stopped is None:
            raise RuntimeError("the daemon is not running")
        self.children.forget(stopped)
        if kill:
            stopped.process.kill()
        return await stop(stopped, grace=15)

    async def until(self, condition: Callable[[], object], description: str, *, within: float = 30.0) -> None:
        """Wait until the condition is true. Raises TimeoutError, or StartFailedError if a process has ended."""
        deadline = time.monotonic() + within
        while not condition():
            if (ended := self.children.find_ended()) is not None:
                raise ended.start_error(f"ended with status {ended.exit_status}")
            if time.monotonic() > deadline:
                failure = f"; routes: {self.mesh.failure}" if self.mesh.failure else ""
                raise TimeoutError(f"timeout after {within:g} s: {description}{failure}")
            await asyncio.sleep(0.02)

    def record_flagger_event(self, line: Line) -> None:
        """Process one line of the timeline of the Flagger simulator."""
        if self.failed_at is None and line.kind == "CANARY" and line.text.startswith("phase=Failed "):
            self.failed_at = time.time()


@contextlib.asynccontextmanager
async def start_stack(
    folder: Path, binaries: AlertingBinaries | None, report: Reporter, load_profile: LoadProfile | None = None
) -> AsyncIterator[Stack]:
    """Start all components, and release a canary with weight 10%.

    If ``binaries`` is None, Prometheus and Alertmanager do not start. Raises StartFailedError or TimeoutError.
    """
    load_profile = load_profile or LoadProfile()
    async with contextlib.AsyncExitStack() as exits:
        stack = await _start_network(exits, folder, load_profile, report)
        if binaries is not None:
            report(f"Prometheus and Alertmanager ({binaries.source})")
            await _start_alerting(stack, binaries)

        report("Pullback")
        _configure(stack)
        await stack.start_daemon()

        report("Flagger (simulator)")
        kubelet = FakeKubelet(stack.api.url, namespaces=[NAMESPACE], second=FLAGGER_SECOND, replica_sets=True)
        (await exits.enter_async_context(kubelet)).start()
        timeline = Timeline(stack.record_flagger_event)
        flagger = Flagger(stack.api.url, namespaces=[NAMESPACE], second=FLAGGER_SECOND, timeline=timeline)
        (await exits.enter_async_context(flagger)).start()

        await exits.enter_async_context(stack.load)
        await _release_canary(stack, report)
        yield stack


async def _start_network(
    exits: contextlib.AsyncExitStack, folder: Path, load_profile: LoadProfile, report: Reporter
) -> Stack:
    """Start the Kubernetes API, both versions of the application, and Envoy with all traffic on the old version."""
    report("Kubernetes API (embedded)")
    api = await exits.enter_async_context(KubernetesApi(CRDS, [NAMESPACE]))
    session = await exits.enter_async_context(aiohttp.ClientSession())
    children = await exits.enter_async_context(Children(folder / "logs"))

    report("two versions of an application, and Envoy")
    stable_port, canary_port, daemon_port = free_ports(3)
    apps = [
        (await children.start(f"app-{version}", application.command(version, port), folder=CHECKOUT), port)
        for version, port in ((shop.OLD, stable_port), (shop.NEW, canary_port))
    ]
    clusters = {STABLE: ("127.0.0.1", stable_port), CANARY: ("127.0.0.1", canary_port)}
    envoy = await start_envoy(
        children, session, folder=folder, clusters=clusters, routes=translate([shop.first_route()])
    )
    for child, port in apps:
        await wait_until_ready(child, f"http://127.0.0.1:{port}/", session)

    mesh = await exits.enter_async_context(Mesh(api.url, envoy, session, NAMESPACE))
    token = secrets.token_hex(16)
    token_file = folder / "token"
    token_file.write_text(token + "\n", "utf-8")
    token_file.chmod(0o600)

    return Stack(
        folder=folder,
        load_profile=load_profile,
        api=api,
        kubeconfig=api.kubeconfig(folder / "kubeconfig"),
        children=children,
        session=session,
        envoy=envoy,
        mesh=mesh,
        load=Load(envoy.url, NAME, load_profile.requests_per_second, max_seconds=MAX_LOAD_SECONDS),
        stable_port=stable_port,
        canary_port=canary_port,
        token=token,
        token_file=token_file,
        daemon_url=f"http://127.0.0.1:{daemon_port}",
        configuration=folder / "pullback.yaml",
    )


async def _release_canary(stack: Stack, report: Reporter) -> None:
    """Deploy the first version, release the second one, and pause it when Flagger has set its weight to 10%."""
    api = stack.api
    api.create(shop.deployment(shop.OLD), manager="kubectl")
    api.create(shop.canary(stack.daemon_url, stack.token), manager="kubectl")
    await stack.until(lambda: stack.phase() == "Initialized", "Flagger to initialize the canary")

    report(f"version {shop.NEW} is released; Flagger increases its weight")
    release = {"spec": {"template": shop.template(shop.NEW)}}
    api.patch("deployments", NAME, NAMESPACE, release, manager="kubectl")
    for workload, port in ((STABLE, stack.stable_port), (NAME, stack.canary_port)):
        for number in range(application.PODS):
            api.create(shop.pod(api.read("deployments", workload, NAMESPACE) or {}, port, number), manager="kubelet")

    weight = stack.load_profile.weight
    await stack.until(lambda: stack.weight() >= weight, f"Flagger to bring the canary to {weight}%")
    stay = {"pullback.dev/profile": _SOAK_PROFILE} if stack.load_profile.soaks else {"pullback.dev/paused": "true"}
    api.patch("canaries", NAME, NAMESPACE, {"metadata": {"annotations": stay}}, manager="kubectl")
    report(f"the canary stays at {stack.weight()}%")


async def _start_alerting(stack: Stack, binaries: AlertingBinaries) -> None:
    stack.alertmanager = await start_alertmanager(
        stack.children,
        stack.session,
        binaries,
        folder=stack.folder,
        shipped_config=ROUTE,
        webhook_url=f"{stack.daemon_url}/webhooks/alertmanager",
        credentials_file=stack.token_file,
    )
    stack.prometheus = await start_prometheus(
        stack.children,
        stack.session,
        binaries,
        folder=stack.folder,
        envoy_admin=f"127.0.0.1:{stack.envoy.admin_port}",
        workloads=shop.WORKLOADS,
        shipped_rules=RULES,
        alertmanager=stack.alertmanager.address,
        scrape_seconds=stack.load_profile.scrape_seconds,
    )


def _configure(stack: Stack) -> None:
    """Write the configuration of the daemon: addresses, credentials, and a short proof window."""
    files = [str(stack.token_file)]
    credentials = {"bearer_token_files": files, "password_files": files}
    proof: MutableJson = {"window": "3s", "read_interval": "500ms"}
    if stack.prometheus is not None:
        # The shipped query looks back one minute, which is four scrapes of 15 s.
        series = 'istio_requests_total{destination_workload="$workload",destination_workload_namespace="$namespace"}'
        query = f"sum(rate({series}[{round(stack.load_profile.window * 1000)}ms]))"
        proof |= {"prometheus_url": stack.prometheus.url, "prometheus_query": query}

    port = int(stack.daemon_url.rpartition(":")[2])
    endpoints = {"alertmanager": credentials, "dashboard": credentials, "flagger": {"secret_files": files}}
    stages = [{"weight": weight, "soak": "5s"} for weight in (10, 30)]
    document = {
        "web": {
            "host": "127.0.0.1",
            "port": port,
            "chart_window": f"{round(stack.load_profile.window * 1000)}ms",
            **endpoints,
        },
        "kubernetes": {"kubeconfig": str(stack.kubeconfig)},
        "proof": proof,
        "detection": {"mode": stack.load_profile.detection, "strike_duration": 0},
        # No stage or approval delays the increase of the weight.
        "policy": {"stages": [], "promotion": {"approval": "none"}},
        "gates": {
            "profiles": {
                _SOAK_PROFILE: {"stages": [{"weight": stack.load_profile.weight, "soak": "1h"}]},
                PLAYGROUND_PROFILE: {"stages": stages, "promotion": {"approval": "required"}},
            }
        },
        "log": {"format": "console"},
    }
    stack.configuration.write_text(yaml.safe_dump(document, sort_keys=False), "utf-8")


def serve_command(configuration: Path) -> list[str | Path]:
    """Return the command that runs the daemon."""
    return [sys.executable, "-m", "daemon", "serve", "--config", configuration]


def isolated_environment() -> dict[str, str | None]:
    """Return environment changes: no settings of the user, and no proxy for this computer."""
    changes: dict[str, str | None] = {name: None for name in os.environ if name.startswith("PULLBACK_")}
    return {**changes, "NO_PROXY": "127.0.0.1", "no_proxy": "127.0.0.1"}
