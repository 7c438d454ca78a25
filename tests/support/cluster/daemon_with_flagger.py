"""Runs the daemon together with the Flagger simulator."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from daemon.sandbox.flagger.canary import Canary
from daemon.sandbox.flagger.timeline import VIRTUAL_SERVICE, virtual_service_text
from daemon.server.authentication import webhook_password
from tests.support.builders import objects as builders
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_runner import WEBHOOK_SECRET, Daemon, eventually, running
from tests.support.cluster.flagger_recordings import HOOKS, NAME, Step
from tests.support.cluster.flagger_setup import Simulator, run_simulator
from tests.support.traffic import traffic_observer

AT_0 = ("full-life", "applied=B promoted=A")
AT_5 = ("full-life", "Advance podinfo.test canary weight 5")
AT_10 = ("full-life", "Advance podinfo.test canary weight 10")

ZERO = [100, 0]
COMPLETED_CONDITIONS = [("Zeroed", "RollbackActive"), ("Proved", "RollbackActive"), ("Completed", "FailureAccepted")]
"""The conditions of a rollback that Flagger accepts after the proof."""

OpenDaemon = Callable[[], contextlib.AbstractAsyncContextManager[Daemon]]


@dataclass(slots=True)
class DaemonWithFlagger:
    """The daemon, the Flagger simulator, and the canary ``podinfo``.

    The timeline contains the lines of the simulator, one ``ALERT`` line for each alert, and one ``VS`` line for each
    write of the daemon that ``alert`` and ``wait_for_zero`` observe. Tests compare generations to exclude other writes.
    """

    simulator: Simulator
    setup: CanarySetup
    open_daemon: OpenDaemon
    our_webhooks: Sequence[str]
    password: str
    seconds: float = 60.0
    _daemon: Daemon | None = None
    _exit_stack: contextlib.AsyncExitStack = field(default_factory=contextlib.AsyncExitStack)

    @property
    def daemon(self) -> Daemon:
        assert self._daemon is not None, "the daemon is stopped"
        return self._daemon

    async def start(self) -> None:
        """Start the daemon on a new port, and change the webhooks in the Canary."""
        self._daemon = await self._exit_stack.enter_async_context(self.open_daemon())
        ours = [self._webhook(kind) for kind in HOOKS if kind in self.our_webhooks]
        webhooks = (await self.simulator.canary())["spec"]["analysis"]["webhooks"]
        others = [one for one in webhooks if one["url"].startswith(self.simulator.stub.url)]
        others = [one for one in others if one["type"] not in self.our_webhooks]
        await self.simulator.edit_canary({"analysis": {"webhooks": [*others, *ours]}})

    async def stop(self) -> None:
        self._daemon = None
        await self._exit_stack.aclose()

    async def restart(self) -> None:
        await self.stop()
        await self.start()

    async def restart_with(self, webhooks: Sequence[str]) -> None:
        """Restart the daemon. From now on, only these webhooks call it."""
        self.our_webhooks = webhooks
        await self.restart()

    def _webhook(self, kind: str) -> builders.Json:
        url = f"{str(self.daemon.http._base_url).rstrip('/')}/webhooks/flagger/{kind}"
        namespace = self.setup.namespace
        password = self.password or webhook_password(WEBHOOK_SECRET, namespace)
        return {
            "name": f"hook-{kind}", "type": kind, "url": url.replace("http://", f"http://{namespace}:{password}@")
        }  # fmt: skip

    # -- actions

    async def tick(self, times: int = 1) -> list[str]:
        """Run the next ticks of Flagger, and wait until the daemon has read their results.

        Return the timeline lines of these ticks.
        """
        offset = len(self.log())
        for _ in range(times):
            self.seconds += 10
            await self.simulator.run_step(Step(self.seconds, "TICK", ()))
            await self.wait_for_sync()
        return self.log()[offset:]

    @contextlib.asynccontextmanager
    async def pause_tick_at(self, webhook: str) -> AsyncIterator[None]:
        """Run the body of the ``async with`` block while a tick of Flagger waits for this webhook."""
        pause = self.simulator.flagger.pause_after(webhook)
        tick = asyncio.create_task(self.tick())
        try:
            await pause.reached(within=60)
            yield
        finally:
            pause.release()
            await tick

    async def tick_until(self, phase: str) -> None:
        """Run ticks of Flagger until the canary has this phase."""
        for _ in range(20):
            if await self.phase() == phase:
                return
            await self.tick()
        raise AssertionError(f"expected phase {phase}, got {await self.phase()}")

    async def alert(self, **labels: Any) -> str:
        """Send an alert. Return ``VERDICT reason`` from the response.

        The alert and the resulting write to the routes are added to the timeline.
        """
        before = await self.simulator.routes()
        body = builders.alert(self.setup.namespace, **labels)
        status, answer = await self.daemon.alert(builders.webhook(body))
        assert status == 200, answer
        decision = f"{answer['alerts'][0]['verdict']} {answer['alerts'][0]['reason']}"
        self.simulator.timeline.add(self.simulator.key, "ALERT", f"{body['status']} -> {decision}")
        self._log_route_change(before, await self.simulator.routes())
        return decision

    async def resolve(self, **labels: Any) -> None:
        """Wait until the Canary has the annotation of the firing alert, and resolve the alert."""
        await eventually(self.has_alert_pause)
        assert await self.alert(status="resolved", **labels) == "RESUME alert-resolved"

    async def wait_for_zero(self) -> None:
        """Wait until the routes are at zero again."""
        before = await self.simulator.routes()
        await eventually(self.is_at_zero, every=0.005)
        self._log_route_change(before, await self.simulator.routes())

    def _log_route_change(self, before: builders.Json, after: builders.Json) -> None:
        if before["metadata"]["resourceVersion"] != after["metadata"]["resourceVersion"]:
            self.simulator.timeline.add(self.simulator.key, VIRTUAL_SERVICE, virtual_service_text(after))

    # -- observations

    def log(self) -> list[str]:
        """Return all lines of the timeline, in the format of the recordings."""
        return self.simulator.log()

    async def is_at_zero(self) -> bool:
        return await self.simulator.weights() == ZERO

    async def has_alert_pause(self) -> bool:
        """Return whether the Canary has an annotation of a firing alert. It closes the gate for increases."""
        annotations = (await self.simulator.canary())["metadata"].get("annotations", {})
        return any(key.startswith("paused-by.pullback.dev/") for key in annotations)

    async def phase(self) -> str:
        return Canary(await self.simulator.canary()).phase

    async def revision(self) -> str:
        return Canary(await self.simulator.canary()).last_applied

    async def wait_for_sync(self) -> None:
        """Wait until the daemon has read the current phase and revision of the Canary."""
        if self._daemon is None:
            return
        current = Canary(await self.simulator.canary())

        async def is_synced() -> bool:
            found = await get_canary(self.daemon, self.setup.namespace)
            return bool(found and (found["phase"], found["revision"]) == (current.phase, current.last_applied))

        await eventually(is_synced, every=0.005)

    async def call_webhook(self, kind: str, checksum: str = "") -> int:
        """Call a webhook of the daemon. Return the status. The default checksum is that of the current revision."""
        checksum = checksum or Canary(await self.simulator.canary()).checksum
        status, _ = await self.daemon.hook(kind, builders.hook(self.setup.namespace, checksum=checksum))
        return status

    async def record(self, name: str, phase: str, *, within: float = 60.0) -> builders.Json:
        """Wait until the record with this name has this phase."""

        async def found() -> builders.Json | None:
            records = {one["metadata"]["name"]: one for one in await self.setup.records()}
            record: builders.Json = records.get(name, {})
            return record if record.get("status", {}).get("phase") == phase else None

        document: builders.Json = await eventually(found, within=within)
        return document


async def get_canary(daemon: Daemon, namespace: str, name: str = NAME) -> builders.Json | None:
    """Return a canary from the API of the daemon."""
    async with daemon.http.get("/api/v1/canaries", params={"namespace": namespace}) as response:
        assert response.status == 200, await response.text()
        canaries = (await response.json())["canaries"]
    return next((one for one in canaries if one["name"] == name), None)


@contextlib.asynccontextmanager
async def run_with_flagger(
    cluster: Cluster,
    setup: CanarySetup,
    folder: Path,
    *,
    until: tuple[str, str] | None = AT_10,
    settings: builders.Json | None = None,
    hooks: Sequence[str] = HOOKS,
    password: str = "",
    log: builders.Json | None = None,
    groups: dict[str, builders.Json] | None = None,
    **options: Any,
) -> AsyncIterator[DaemonWithFlagger]:
    """Run the simulator and the daemon, with a canary during its analysis.

    ``until`` is a recording and a position in it: the simulator first repeats the recording up to this position.
    ``hooks`` are the webhooks that call the daemon. The others call a stub that returns 200. ``groups`` are settings of
    the daemon, and ``password`` is the password of the webhooks.
    """

    def open_daemon() -> contextlib.AbstractAsyncContextManager[Daemon]:
        return running(cluster, folder, wait=True, **{**(groups or {}), "log": log or {}})

    async with run_simulator(cluster, setup.namespace, settings, **options) as simulator:
        system = DaemonWithFlagger(simulator, setup, open_daemon, hooks, password)
        try:
            await system.start()
            if until is not None:
                await simulator.replay_until(*until)
                await system.wait_for_sync()
            yield system
            if cluster.emulator is not None:
                traffic_observer.assert_no_outage_by_pullback(cluster.emulator, setup.namespace)
        finally:
            await system.stop()


def webhook_calls(lines: Sequence[str]) -> list[str]:
    """Return type and status of every webhook call except events, for example ``rollback 200``."""
    calls = [line.split() for line in lines if line.startswith("HOOK ")]
    return [f"{call[1]} {call[4]}" for call in calls if call[1] != "event"]


def weight_increases(lines: Sequence[str]) -> list[str]:
    """Return the writes that increase the canary weight."""
    written = [line.split()[1] for line in lines if line.startswith("VS ")]
    return [weights for weights in written if not weights.endswith("/0")]


def permanent_fields(record: builders.Json) -> builders.Json:
    """Return the parts of a record that do not change after the end of the rollback."""
    metadata, status = record["metadata"], record["status"]
    added_later = {"evidence", "cleanup", "notices"}
    return {
        "uid": metadata["uid"],
        "annotations": metadata["annotations"],
        "spec": record["spec"],
        "status": {name: value for name, value in status.items() if name not in added_later},
    }


def conditions(record: builders.Json) -> list[tuple[str, str]]:
    """Return types and reasons of the conditions, in order."""
    return [(one["type"], one["reason"]) for one in record["status"]["conditions"]]


async def stays_false(condition: Callable[[], Awaitable[Any]], *, within: float) -> None:
    """Verify that the condition is false during this time."""
    with pytest.raises(AssertionError, match="timeout after"):
        await eventually(condition, within=within)
