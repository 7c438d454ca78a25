"""Runs a staged release within seconds, with the Flagger simulator, and servers for the checks."""

import asyncio
import contextlib
import dataclasses
import datetime
import itertools
import json
from collections.abc import AsyncIterator, Sequence
from pathlib import Path
from typing import Any

from aiohttp import web

from daemon.sandbox.flagger.canary import Canary
from tests.support.builders import objects as builders
from tests.support.builders.objects import pullback_annotations
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CANARIES, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually
from tests.support.cluster.daemon_with_flagger import DaemonWithFlagger, run_with_flagger
from tests.support.cluster.flagger_recordings import HOOKS
from tests.support.servers.check_setup import serving

SOAK = 0.4
"""The minimum duration of every stage in seconds."""
CONFIGURED_SOAK = SOAK / 0.9
"""For Flagger, the gate opens after 90% of a short soak time."""
STEPS = {"analysis": {"stepWeights": [5, 25, 50], "maxWeight": 50}}
REVISIONS = "/apis/pullback.dev/v1alpha1/namespaces/{}/canaryrevisions"
INITIALIZED = ("full-life", "Initialization done!")


def _set_event() -> asyncio.Event:
    event = asyncio.Event()
    event.set()
    return event


@dataclasses.dataclass(slots=True)
class CheckServers:
    """The servers that checks call: a smoke test, a load generator, and a Prometheus that returns one value."""

    url: str = ""
    smoke_status: int = 200
    load_status: int = 202
    error_rate: float | None = 0.0
    """The error rate in percent, or None for no data."""
    prometheus_down: bool = False
    answering: asyncio.Event = dataclasses.field(default_factory=_set_event)
    smoke_revisions: list[str] = dataclasses.field(default_factory=list)
    """The revisions in the requests for the smoke test."""
    request_counts: dict[str, int] = dataclasses.field(default_factory=dict)
    running: dict[str, int] = dataclasses.field(default_factory=dict)
    max_running: dict[str, int] = dataclasses.field(default_factory=dict)

    async def handle(self, request: web.Request) -> web.Response:
        kind = request.path[1:] if request.path in {"/smoke", "/load"} else "prometheus"
        self.request_counts[kind] = self.request_counts.get(kind, 0) + 1
        self.smoke_revisions += request.query.getall("of", [])
        self.running[kind] = self.running.get(kind, 0) + 1
        self.max_running[kind] = max(self.max_running.get(kind, 0), self.running[kind])
        try:
            await self.answering.wait()
            return self._answer(kind)
        finally:
            self.running[kind] -= 1

    def _answer(self, kind: str) -> web.Response:
        if kind == "load":
            return web.Response(status=self.load_status, text="ok")
        if kind == "smoke":
            return web.Response(status=self.smoke_status, text="ok")
        if self.prometheus_down:
            return web.Response(status=503, text="down")
        found = [] if self.error_rate is None else [{"metric": {}, "value": [0, str(self.error_rate)]}]
        answer = {"status": "success", "data": {"resultType": "vector", "result": found}}
        return web.Response(text=json.dumps(answer), content_type="application/json")


@contextlib.asynccontextmanager
async def check_servers(**answers) -> AsyncIterator[CheckServers]:
    stub = CheckServers(**answers)
    async with serving(stub.handle) as stub.url:
        yield stub


def settings(stub: CheckServers, *, soak: float = CONFIGURED_SOAK, **promotion: Any) -> dict[str, Any]:
    """Return settings with short stages, and with checks that call the stub."""
    return {
        "policy": {
            "stages": [{"weight": weight, "soak": soak} for weight in (0, 5, 25, 50)],
            "promotion": {"approval": "required", **promotion},
        },
        "gates": {
            "retry_interval": 0.05,
            "recheck_interval": 0.05,
            "checks": {
                "smoke": {"kind": "http", "url": f"{stub.url}/smoke?of=$revision"},
                "load": {"kind": "http", "url": f"{stub.url}/load", "method": "POST"},
                "error-rate": {"kind": "promql", "url": stub.url, "query": "errors[$window]", "max": 0.5},
            },
            "profiles": {"default": {"pre_rollout": ["smoke"], "rollout": ["error-rate"]}},
        },
    }


@dataclasses.dataclass(slots=True)
class Release:
    """One release with Flagger: runs its ticks, writes approvals, and reads its records."""

    system: DaemonWithFlagger
    setup: CanarySetup
    stub: CheckServers
    others: list[Daemon] = dataclasses.field(default_factory=list)
    """Additional replicas. Webhooks call the replicas in turn."""
    response_counts: dict[int, int] = dataclasses.field(default_factory=dict)
    """The number of webhook responses of each replica."""

    async def tick(self) -> None:
        """Run the next tick of Flagger after all checks have ended, because a running check counts as failed."""

        async def checks_have_ended() -> bool:
            return not any(self.stub.running.values())

        await eventually(checks_have_ended)
        await self.system.tick()

    async def tick_until(self, phase: str, *, within: float = 60.0) -> list[str]:
        """Run ticks until the canary has this phase. Return their timeline lines."""
        offset = len(self.system.log())

        async def has_phase() -> bool:
            if await self.system.phase() == phase:
                return True
            await self.tick()
            return await self.system.phase() == phase

        await eventually(has_phase, within=within, every=0.1)
        return self.system.log()[offset:]

    async def tick_until_weight(self, weight: int, *, within: float = 60.0) -> None:
        """Run ticks until the routes and the record have this weight."""

        async def has_weight() -> bool:
            if (await self.system.simulator.weights())[1] == weight:
                return True
            await self.tick()
            return (await self.system.simulator.weights())[1] == weight

        async def recorded() -> bool:
            running = [one for one in await self.records() if one.get("status", {}).get("phase") == "Analysing"]
            return any(weights(one)[-1:] == [weight] for one in running)

        await eventually(has_weight, within=within, every=0.1)
        await eventually(recorded)

    async def annotate(self, **annotations: str | None) -> None:
        """Write or remove annotations of Pullback, for example ``approved_by``. None removes an annotation."""
        await self.setup.merge(CANARIES, "podinfo", {"metadata": {"annotations": pullback_annotations(**annotations)}})

    async def approve(self, revision: str | None = None, **annotations: str) -> None:
        approval = {"approved_by": "alice@example.com", "approved_until": builders.ago(hours=-1), **annotations}
        await self.annotate(approved=revision or await self.system.revision(), **approval)

    async def records(self) -> list[builders.Json]:
        path = REVISIONS.format(self.setup.namespace)
        async with self.setup.http.get(path) as response:
            assert response.status == 200, await response.text()
            items: list[builders.Json] = (await response.json())["items"]
            return items

    async def record(
        self, phase: str, *, revision: str | None = None, stages: Sequence[float] | None = None
    ) -> builders.Json:
        """Wait until the record of a revision has this phase and these weights."""
        expected_revision = revision or await self.system.revision()

        async def found() -> builders.Json | None:
            records = [
                one for one in await self.records() if one.get("status", {}).get("revision") == expected_revision
            ]
            assert len(records) <= 1, [one["metadata"]["name"] for one in records]
            if not records or records[0]["status"].get("phase") != phase:
                return None
            return records[0] if stages is None or weights(records[0]) == list(stages) else None

        record: builders.Json = await eventually(found)
        return record

    async def track_configs(self, version: str) -> None:
        """Write the status that Flagger writes after a change of a ConfigMap of the application."""
        await self.setup.merge(CANARIES, "podinfo/status", {"status": {"trackedConfigs": {"configmap/app": version}}})

    async def call_webhook(self, kind: str) -> tuple[int, str]:
        """Call a webhook of the daemon for the current revision. Return status and text."""
        checksum = Canary(await self.system.simulator.canary()).checksum
        return await self.system.daemon.hook(kind, builders.hook(self.setup.namespace, checksum=checksum))

    async def closed_reason(self, kind: str) -> str:
        """Return the reason for which a gate is closed, or an empty text."""
        status, text = await self.call_webhook(kind)
        return text.partition(":")[0] if status == 403 else ""

    async def get_canary(self, replica: int = 0) -> builders.Json:
        """Return the canary with its timelines from the API of the daemon."""
        daemon = [self.system.daemon, *self.others][replica]
        status, text = await daemon.get(f"/api/v1/canaries/{self.setup.namespace}/podinfo")
        assert status == 200, text
        document: builders.Json = json.loads(text)
        return document


@contextlib.asynccontextmanager
async def run_staged_release(
    cluster: Cluster,
    setup: CanarySetup,
    folder: Path,
    *,
    arguments: dict[str, Any] | None = None,
    replicas: int = 1,
    **groups: builders.Json,
) -> AsyncIterator[Release]:
    """Run a daemon and the Flagger simulator, and deploy a revision that Flagger has not read yet.

    ``arguments`` are those of ``settings``. ``groups`` are additional settings of the daemon.
    """
    async with contextlib.AsyncExitStack() as stack:
        stub = await stack.enter_async_context(check_servers())
        configured = settings(stub, **(arguments or {}))
        for group, fields in groups.items():
            configured[group] = {**configured.get(group, {}), **fields}
        entered = run_with_flagger(cluster, setup, folder, until=INITIALIZED, settings=STEPS, groups=configured)
        system = await stack.enter_async_context(entered)
        release = Release(system, setup, stub)
        for _ in range(replicas - 1):
            release.others.append(await stack.enter_async_context(system.open_daemon()))
        if release.others:
            url = await stack.enter_async_context(load_balancer(release))
            await _configure_webhooks(release, url)
        await system.simulator.deploy("2")
        yield release


@contextlib.asynccontextmanager
async def load_balancer(release: Release) -> AsyncIterator[str]:
    """Start a proxy that sends each webhook call to the next replica."""
    daemons = [release.system.daemon, *release.others]
    replica_numbers = itertools.cycle(range(len(daemons)))

    async def forward(request: web.Request) -> web.Response:
        replica = next(replica_numbers)
        release.response_counts[replica] = release.response_counts.get(replica, 0) + 1
        status, text = await daemons[replica].hook(request.path.rpartition("/")[2], await request.json())
        return web.Response(status=status, text=text)

    async with serving(forward) as url:
        yield url


async def _configure_webhooks(release: Release, url: str) -> None:
    hooks = [{"name": f"hook-{kind}", "type": kind, "url": f"{url}/webhooks/flagger/{kind}"} for kind in HOOKS]
    await release.system.simulator.edit_canary({"analysis": {"webhooks": hooks}})


def start_seconds(entry: builders.Json) -> float:
    """Return the start of a weight in seconds."""
    return datetime.datetime.fromisoformat(entry["since"]).timestamp()


def weights(record: builders.Json) -> list[float]:
    """Return the weights of a record in order."""
    return [one["weight"] for one in record["status"].get("weights", [])]


def timeline_texts(record: builders.Json, *kinds: str) -> list[str]:
    """Return the texts of the timeline entries of these kinds, the oldest first."""
    return [one["text"] for one in record["status"]["timeline"] if one["kind"] in kinds]
