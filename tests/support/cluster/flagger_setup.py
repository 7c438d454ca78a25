"""Runs the Flagger simulator with a simulated kubelet and a webhook server, and repeats recordings.

A recording (tests/data/flagger/*.txt, see the README there) contains actions and their results. ``replay`` repeats the
actions and returns the results in the same format, so that a test can compare them line by line.
"""

import asyncio
import re
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Any

from aiohttp import web

from daemon.sandbox.flagger import Flagger, Timeline
from daemon.sandbox.flagger.api_client import ApiClient, deployment_path, object_path, resource_version
from daemon.sandbox.flagger.canary import canary_path
from daemon.sandbox.flagger.timeline import (
    DEPLOYMENT,
    NO_RESPONSE,
    VIRTUAL_SERVICE,
    deployment_text,
    virtual_service_text,
)
from daemon.sandbox.kubelet import FakeKubelet
from daemon.util.parsing.json_types import MutableJson
from tests.support.cluster.api import Cluster
from tests.support.cluster.flagger_recordings import NAME, Recording, Step, canary_body, deployment_body

START = datetime(2026, 11, 23, 7, 0, tzinfo=UTC)


@dataclass(slots=True)
class Clock:
    """The wall clock of the simulator. It returns the times of the recording."""

    at: float = 0.0

    def __call__(self) -> datetime:
        return START + timedelta(seconds=self.at)


@dataclass(slots=True)
class Stub:
    """Responds to webhooks with configured statuses, and records the requests."""

    url: str = ""
    answers: dict[str, int] = field(default_factory=dict)
    seconds: dict[str, float] = field(default_factory=dict)
    received: list[tuple[str, str, dict[str, str]]] = field(default_factory=list)
    before_answer: Callable[[], Awaitable[None]] | None = None

    async def handle(self, request: web.BaseRequest) -> web.Response:
        kind = request.path.rpartition("/")[2]
        self.received.append((kind, await request.text(), dict(request.headers)))
        if self.before_answer is not None:
            await self.before_answer()
        await asyncio.sleep(self.seconds.get(kind, 0.0))
        return web.Response(status=self.answers.get(kind, 403 if kind == "rollback" else 200))


@asynccontextmanager
async def hook_server() -> AsyncIterator[Stub]:
    stub = Stub()
    runner = web.ServerRunner(web.Server(stub.handle, access_log=None), shutdown_timeout=0.2)
    await runner.setup()
    try:
        site = web.TCPSite(runner, "127.0.0.1", 0)
        await site.start()
        stub.url = f"http://127.0.0.1:{runner.addresses[0][1]}"
        yield stub
    finally:
        await runner.cleanup()


@dataclass(slots=True)
class Simulator:
    """Flagger, a kubelet and a webhook server, with one canary ``podinfo``."""

    namespace: str
    api: ApiClient
    stub: Stub
    flagger: Flagger
    kubelet: FakeKubelet
    clock: Clock
    timeline: Timeline
    _actions_inside: dict[int, str] = field(default_factory=dict)
    _calls: int = 0

    @property
    def key(self) -> str:
        return f"{self.namespace}/{NAME}"

    async def canary(self) -> MutableJson:
        return await self.api.get(canary_path(self.namespace, NAME))

    async def routes(self) -> MutableJson:
        return await self.api.get(self._routes)

    async def weights(self) -> list[int]:
        found = await self.routes()
        return [int(destination["weight"]) for destination in found["spec"]["http"][0]["route"]]

    async def target(self, name: str = NAME) -> MutableJson:
        return await self.api.get(deployment_path(self.namespace, name))

    @property
    def _routes(self) -> str:
        return object_path("networking.istio.io", "v1", self.namespace, "virtualservices", NAME)

    async def replay(self, recording: Recording) -> list[str]:
        """Repeat the actions of a recording at the same positions. Return the results."""
        self.stub.before_answer = self._run_action_inside
        for step in recording.steps:
            await self.run_step(step)
        return self.log()

    async def replay_until(self, name: str, text: str) -> None:
        """Repeat a recording up to the step whose last line contains this text."""
        for step in Recording.read(name).steps:
            await self.run_step(step)
            if step.lines and text in step.lines[-1]:
                return
        raise ValueError(f"{name} has no step that ends with {text}")

    async def wait_for_lines(self, lines: int, *, within: float) -> None:
        """Wait until the timeline has this number of lines, and the last one has its response."""

        def is_complete() -> bool:
            timeline = self.timeline.lines
            return len(timeline) >= lines and f"-> {NO_RESPONSE}" not in timeline[lines - 1].text

        if not is_complete():
            await self.timeline.next(lambda _: is_complete(), within=within)

    async def run_step(self, step: Step) -> None:
        self.clock.at = step.at
        kind, _, action = step.text.partition(" ")
        await self.kubelet.settle()
        if kind == "LAB":
            await self.run_action(action)
        else:
            self._actions_inside, self._calls = step.actions_inside(), 0
            self.timeline.add(self.key, kind, "")
            await (self.flagger.tick(self.namespace, NAME) if kind == "TICK" else self.flagger.read_canaries())
        await self.kubelet.settle()

    def log(self) -> list[str]:
        """Return the timeline in the format of the recordings: letters instead of hashes, and no addresses."""
        text = "\n".join(str(line).strip() for line in self.timeline.of(self.key))
        text = text.replace(f".{self.namespace}", ".test").replace(self.stub.url, "http://hooks")
        revisions: dict[str, str] = {"None": "None"}

        def name_revision(match: re.Match[str]) -> str:
            letter = revisions.setdefault(match[2], chr(ord("A") + len(revisions) - 1))
            return f"{match[1]}={letter}"

        return re.sub(r"(applied|promoted)=(\w+)", name_revision, text).splitlines()

    async def _run_action_inside(self) -> None:
        self._calls += 1
        if self._calls in self._actions_inside:
            await self.run_action(self._actions_inside[self._calls])

    async def run_action(self, action: str) -> None:
        """Run one action of a recording, and add it to the timeline."""
        self.timeline.add(self.key, "LAB", action)
        match action.split():
            case ["revision", tag]:
                await self.deploy(tag)
            case ["weights", weights]:
                await self.set_weights(*map(int, weights.split("/")))
            case ["answer", hook, status]:
                self.stub.answers[hook] = int(status)
            case ["scale", replicas]:
                await self._merge_deployment({"replicas": int(replicas)})
            case ["break", name]:
                await self.kubelet.break_pods(self.namespace, name)
            case ["break-next", name]:
                await self.kubelet.break_next_revision(self.namespace, name)
            case ["heal", name]:
                self.kubelet.heal_pods(self.namespace, name)
            case ["suspend", value]:
                await self.edit_canary({"suspend": value == "true"})
            case ["deadline", seconds]:
                await self.edit_canary({"progressDeadlineSeconds": int(seconds)})
            case ["annotate"]:
                await self._merge_routes({"metadata": {"annotations": {"lab.example/by": "lab"}}})
            case ["label"]:
                await self._merge_routes({"metadata": {"labels": {"lab": "yes"}}})
            case _:
                raise ValueError(action)

    async def deploy(self, tag: str) -> None:
        """Deploy a new revision of the application."""
        template = (await self.target())["spec"]["template"]
        template["spec"]["containers"][0]["image"] = f"{NAME}:{tag}"
        await self._merge_deployment({"template": template})

    async def set_weights(self, primary: int, canary: int) -> None:
        """Change the weights as a client other than Flagger."""
        http = (await self.routes())["spec"]["http"]
        http[0]["route"][0]["weight"], http[0]["route"][1]["weight"] = primary, canary
        await self._merge_routes({"spec": {"http": http}})

    async def edit_canary(self, spec: MutableJson) -> None:
        await self.api.merge(canary_path(self.namespace, NAME), {"spec": spec})

    async def _merge_routes(self, change: MutableJson) -> None:
        stored = await self.api.merge(self._routes, change)
        self.timeline.add(self.key, VIRTUAL_SERVICE, virtual_service_text(stored))

    async def _merge_deployment(self, spec: MutableJson) -> None:
        before = await self.target()
        stored = await self.api.merge(deployment_path(self.namespace, NAME), {"spec": spec})
        if resource_version(stored) != resource_version(before):
            self.timeline.add(self.key, DEPLOYMENT, deployment_text(stored))


@asynccontextmanager
async def run_simulator(
    cluster: Cluster, namespace: str, settings: MutableJson | None = None, **options: Any
) -> AsyncIterator[Simulator]:
    """Create a Deployment and its Canary. Flagger and the kubelet run only when a test requests it."""
    settings = {"analysis": {"stepWeight": 5, "maxWeight": 50}, **(settings or {})}
    headers = {"Authorization": f"Bearer {cluster.token}"} if cluster.token else {}
    connection: dict[str, Any] = {"headers": headers, "ssl": not cluster.url.startswith("https")}
    clock, timeline = Clock(), Timeline()
    arguments = {**connection, "namespaces": [namespace], "now": clock, **options}
    connection_options = {"leave_connections_open": arguments.pop("leave_connections_open", False)}
    kubelet_options = {"replica_sets": arguments.pop("replica_sets", False)}
    async with (
        hook_server() as stub,
        ApiClient(cluster.url, agent="lab", **connection) as api,
        Flagger(cluster.url, timeline=timeline, **connection_options, **arguments) as flagger,
        FakeKubelet(cluster.url, **kubelet_options, **arguments) as kubelet,
    ):
        stub.answers.update(settings.get("hooks", {}))
        await api.create(deployment_path(namespace), deployment_body(namespace, settings))
        await api.create(canary_path(namespace), canary_body(namespace, stub.url, settings))
        yield Simulator(namespace, api, stub, flagger, kubelet, clock, timeline)
