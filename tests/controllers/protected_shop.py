"""A namespace with applications that get real requests, under real controllers, monitoring and the installed chart.

No container runs. One local server answers for all pods, and the load follows the weights of the VirtualServices.
"""

import asyncio
import collections
import contextlib
import dataclasses
import json
import random
import sys
import time

import aiohttp
from aiohttp import web

from tests.chart.rendering import CHART
from tests.controllers import drivers
from tests.controllers.real_release import API_VERSIONS, collection, process
from tests.support.cluster.api import CRDS, ROOT
from tests.support.cluster.apiserver import DAEMON, ControlPlane, free_port
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.installed_daemon import cancel, run_pod
from tests.support.cluster.real_programs import real_program
from tests.support.servers.handler_server import HandlerServer
from tests.support.servers.monitoring_setup import run_monitoring, write_operator_definitions
from tests.support.traffic.traffic_observer import apply_event, is_ready, version_of

ISTIO = (
    'istio_requests_total{{reporter="destination",destination_workload_namespace="shop",'
    'destination_workload="{workload}",response_code="{code}"}}'
)
GATEWAY = (
    'istio_requests_total{{reporter="source",destination_service_namespace="shop",'
    'destination_service_name="{service}",response_code="{code}"}}'
)
_TICK_SECONDS = 0.05
_WATCH = {"watch": "true", "resourceVersion": "0"}


@dataclasses.dataclass
class Application:
    """``series`` is the counter of its pods, or ``GATEWAY``. ``errors`` are the fractions of failures by version."""

    name: str
    series: str
    is_rollout: bool = False
    scrape: str = "15s"
    rate: float = 20.0
    analysis: dict = dataclasses.field(default_factory=lambda: {"stepWeights": list(range(50, 70))})
    errors: dict = dataclasses.field(default_factory=dict)
    first_failure: float = 0.0
    at_zero: float = 0.0
    """When the route had no weight for the canary again, after ``first_failure``."""


class Shop:
    def __init__(self, applications, folder):
        self.applications, self.objects = {one.name: one for one in applications}, {}
        self._folder, self._port = folder, free_port()
        self._counts = collections.defaultdict(collections.Counter)
        self._random = random.Random(1)

    @contextlib.asynccontextmanager
    async def running(self, assets, binaries, rules=()):
        async with contextlib.AsyncExitStack() as exits:
            plane = self._plane = await asyncio.to_thread(exits.enter_context, self._build_control_plane(assets))
            http = await exits.enter_async_context(aiohttp.ClientSession(
                plane.url, headers={"Authorization": f"Bearer {plane.token}"},
                connector=aiohttp.TCPConnector(ssl=False), timeout=aiohttp.ClientTimeout(),
            ))  # fmt: skip
            self.setup = CanarySetup(http, "shop")
            self._server = await exits.enter_async_context(HandlerServer(self._answer))
            await self.run("kubectl", "create", "namespace", "monitoring")
            monitoring = run_monitoring(CanarySetup(http, "monitoring"), binaries, self._folder, self._jobs(), rules)
            self.monitoring = await exits.enter_async_context(monitoring)
            self._start_controllers(exits, assets)
            await self.run("helm", "install", "pullback", CHART, "-n", "pullback", "--create-namespace",
                           "--set", "rbac.namespaces={shop}")  # fmt: skip
            account = plane.write_kubeconfig(self._folder / "daemon", plane.limited[DAEMON])
            session = await exits.enter_async_context(aiohttp.ClientSession())
            for work in (
                run_pod(CanarySetup(http, "pullback"), account, self._folder, self._port), self._run_kubelet(),
                *map(self._watch, ("Pod", "VirtualService", "Canary", "Rollout", "Rollback")),
                *(self._send_requests(one, session) for one in self.applications.values()),
            ):  # fmt: skip
                exits.push_async_callback(cancel, asyncio.create_task(work))
            await asyncio.gather(*map(self._install, self.applications.values()))
            yield self

    def _build_control_plane(self, assets):
        reduced = [one for one in CRDS[0].glob("*.yaml") if not one.name.startswith(("canaries", "rollouts"))]
        definitions = [assets / "crds", *reduced, write_operator_definitions(self._folder / "operator.yaml")]
        return ControlPlane(real_program("kube-apiserver").parent, self._folder, definitions, "shop")

    def _start_controllers(self, exits, assets):
        manager = ["--controllers=deployment,replicaset", "--leader-elect=false", "--secure-port=0"]
        flagger = [*drivers.Flagger().flags(), f"--metrics-server={self.monitoring.url}", "--namespace=shop"]
        programs = {real_program("kube-controller-manager"): manager, assets / "flagger": flagger}
        if any(one.is_rollout for one in self.applications.values()):
            programs[assets / "rollouts-controller"] = [*drivers.Argo().flags(), "--namespace=shop"]
        for program, flags in programs.items():
            exits.enter_context(process(self._folder, program, f"--kubeconfig={self._plane.kubeconfig}", *flags))

    def _jobs(self):
        files = {"file_sd_configs": [{"files": [str(self._folder / "targets.json")]}]}
        return [
            {"job_name": scrape, "scrape_interval": scrape, **files,
             "relabel_configs": [{"action": "keep", "source_labels": ["__scrape"], "regex": scrape}]}
            for scrape in {one.scrape for one in self.applications.values()}
        ]  # fmt: skip

    # What people do

    async def run(self, program, *words, check=True):
        """Returns the exit code and the output."""
        command = [sys.executable, "-m", "daemon"] if program == "pullback" else [real_program(program)]
        started = await asyncio.create_subprocess_exec(
            *command, *words, env={"KUBECONFIG": str(self._plane.kubeconfig), "HOME": str(self._folder)}, cwd=ROOT,
            stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.STDOUT,
        )  # fmt: skip
        output = (await started.communicate())[0].decode()
        assert not (check and started.returncode), output
        return started.returncode, output

    async def protect(self, name, *, check=True):
        """``--url``: no Service leads to the local daemon."""
        url = f"http://127.0.0.1:{self._port}"
        return await self.run("pullback", "protect", f"shop/{name}", "--yes", "--url", url, check=check)

    async def _create(self, kind, name, spec):
        document = {"apiVersion": API_VERSIONS[kind], "kind": kind, "metadata": {"name": name}, "spec": spec}
        await self.setup.create(collection(kind), document)

    async def _install(self, application):
        name = application.name
        if application.is_rollout:
            sides = [f"{name}-stable", f"{name}-canary"]
            route = [{"destination": {"host": one}, "weight": 100 * (one == sides[0])} for one in sides]
            await self._create("VirtualService", name, {"hosts": [name], "http": [{"name": "main", "route": route}]})
            for side in sides:
                await self._create("Service", side, drivers.service(name))
            strategy = {
                "stableService": sides[0], "canaryService": sides[1],
                "trafficRouting": {"istio": {"virtualService": {"name": name, "routes": ["main"]}}},
                "steps": [{"setWeight": 50}, {"pause": {"duration": "30s"}}],
            }  # fmt: skip
            await self._create("Rollout", name, drivers.workload(name, 2) | {"strategy": {"canary": strategy}})
        else:
            await self._create("Deployment", name, drivers.workload(name, 2))
            await self._create("Canary", name, {
                "targetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}, "service": {"port": 80},
                "analysis": {"interval": "10s", "threshold": 5, **application.analysis},
            })  # fmt: skip
        await self.until(lambda: self.phase(name) in {"Initialized", "Healthy"})

    async def deploy(self, name, version, errors=0.0):
        application = self.applications[name]
        application.errors[version] = errors
        kind = "Rollout" if application.is_rollout else "Deployment"
        await self.setup.merge(collection(kind), name, {"spec": {"template": drivers.template(version, name)}})

    # What has happened

    def phase(self, name):
        kind = "Rollout" if self.applications[name].is_rollout else "Canary"
        return self.objects.get(f"{kind}/{name}", {}).get("status", {}).get("phase")

    def triggers(self, name):
        """Of the rollbacks of this application."""
        records = [one for one in self.objects.values() if one["kind"] == "Rollback"]
        return [one["spec"]["trigger"] for one in records if one["metadata"]["name"].startswith(f"{name}-")]

    def find_pods(self, name, *, stable):
        status = self.objects.get(f"Rollout/{name}", {}).get("status", {})
        label = ("rollouts-pod-template-hash", status.get("stableRS" if stable else "currentPodHash"))
        label = label if status else ("app", f"{name}-primary" if stable else name)
        pods = (one for one in self.objects.values() if one["kind"] == "Pod" and is_ready(one))
        return [one for one in pods if label in one["metadata"]["labels"].items()]

    def read_weight(self, name):
        rules = self.objects.get(f"VirtualService/{name}", {}).get("spec", {}).get("http", [{"route": []}])
        return sum(one.get("weight", 0) for one in rules[0]["route"] if one["destination"]["host"].endswith("-canary"))

    async def until(self, condition, within=150):
        deadline = time.monotonic() + within
        while not condition():
            assert time.monotonic() < deadline, {name: self.phase(name) for name in self.applications}
            await asyncio.sleep(0.1)

    async def _is_served(self, kind):
        """The API server refuses watches of a new kind until it has filled its cache."""
        async with self.setup.http.get(collection(kind).format("shop"), params=_WATCH) as response:
            return response.status == 200

    async def _watch(self, kind):
        await eventually(lambda: self._is_served(kind), every=0.3)
        async with self.setup.http.get(collection(kind).format("shop"), params=_WATCH) as response:
            async for line in response.content:
                event = json.loads(line)
                apply_event(self.objects, event["type"], event["object"])
                application = self.applications.get(event["object"]["metadata"]["name"])
                if application and application.first_failure and not self.read_weight(application.name):
                    application.at_zero = application.at_zero or time.monotonic()

    # Pods and requests

    def _application_of(self, pod):
        return self.applications[pod["metadata"]["labels"]["app"].removesuffix("-primary")]

    async def _run_kubelet(self):
        address, written = self._server.make_url("").removeprefix("http://"), None
        while True:
            pods = [one for one in self.objects.values() if one["kind"] == "Pod"]
            for name in (one["metadata"]["name"] for one in pods if not is_ready(one)):
                annotations = {
                    "prometheus.io/port": address.partition(":")[2],
                    "prometheus.io/path": f"/metrics/{name}",
                }
                status = {"phase": "Running", "podIP": "127.0.0.1", "conditions": [{"type": "Ready", "status": "True"}]}
                with contextlib.suppress(AssertionError):  # the pod was deleted
                    await self.setup.merge(collection("Pod"), name, {"metadata": {"annotations": annotations}})
                    await self.setup.merge(collection("Pod"), f"{name}/status", {"status": status})
            scraped = {one["metadata"]["name"]: ("shop", self._application_of(one).scrape) for one in pods}
            targets = [
                {"targets": [address], "labels": {
                    "namespace": place, "pod": name, "__scrape": scrape, "__metrics_path__": f"/metrics/{name}",
                }}
                for name, (place, scrape) in (scraped | {"gateway": ("istio-system", "15s")}).items()
            ]  # fmt: skip
            if targets != written:
                (self._folder / "targets.json").write_text(json.dumps(written := targets))
            await asyncio.sleep(0.2)

    async def _answer(self, request):
        _, purpose, name = request.path.split("/")
        if purpose == "metrics":
            return web.Response(text="".join(f"{series} {count}\n" for series, count in self._counts[name].items()))
        if (pod := self.objects.get(f"Pod/{name}")) is None:
            return web.Response(status=503)
        application = self._application_of(pod)
        code = 500 if self._random.random() < application.errors.get(version_of(pod), 0.0) else 200
        if code == 500:
            application.first_failure = application.first_failure or time.monotonic()
        if application.series:
            series = application.series.format(workload=pod["metadata"]["labels"]["app"], service=purpose, code=code)
            self._counts["gateway" if application.series is GATEWAY else name][series] += 1
        return web.Response(status=code)

    async def _send_requests(self, application, session):
        name, due, before = application.name, 0.0, time.monotonic()

        async def send(pods, side):
            if pods:
                url = self._server.make_url(f"/{name}-{side}/{self._random.choice(pods)['metadata']['name']}")
                (await session.get(url)).release()

        while True:
            await asyncio.sleep(_TICK_SECONDS)
            due, before = due % 1 + (time.monotonic() - before) * application.rate, time.monotonic()
            sides = [(self.find_pods(name, stable=False), "canary"), (self.find_pods(name, stable=True), "primary")]
            weight = self.read_weight(name)
            await asyncio.gather(*(send(*sides[100 * self._random.random() >= weight]) for _ in range(int(due))))
