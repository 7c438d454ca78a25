"""The controller of the simulator: reads Canary objects, and runs the ticks of each canary at its interval.

After ``start``, it runs continuously, as Flagger in a cluster does. Alternatively, a test calls ``read_canaries`` and
``tick``. Then nothing else happens between the ticks.
"""

import asyncio
import logging
import math
import ssl as tls
from collections.abc import Awaitable, Callable, Iterable, Mapping
from datetime import UTC, datetime
from types import TracebackType
from typing import Self

from daemon.sandbox.flagger.api_client import ApiClient, ApiError, HaltedError
from daemon.sandbox.flagger.canary import Canary, canary_path
from daemon.sandbox.flagger.checks import AnalysisChecks, Metrics, always_healthy
from daemon.sandbox.flagger.deployments import Deployments
from daemon.sandbox.flagger.istio_router import IstioRouter
from daemon.sandbox.flagger.reconciler import CanaryTick
from daemon.sandbox.flagger.status_writer import StatusWriter
from daemon.sandbox.flagger.timeline import Timeline
from daemon.sandbox.flagger.transitions import TickContext
from daemon.sandbox.flagger.webhooks import WebhookClient, WebhookPause


class CanaryTimer:
    """Runs the ticks of one canary at its interval. After a long tick, only one of the missed ticks follows."""

    def __init__(self, namespace: str, name: str, interval: float, tick: Callable[[str, str], Awaitable[None]]) -> None:
        self.interval = interval
        self._namespace = namespace
        self._name = name
        self._tick = tick
        self._stopped = asyncio.Event()

    def stop(self) -> None:
        """Start no further tick. A running tick continues, also beside the ticks of a new timer."""
        self._stopped.set()

    async def run(self) -> None:
        loop = asyncio.get_running_loop()
        due = loop.time() + self.interval
        while True:
            await self._tick(self._namespace, self._name)
            if await self._stopped_before(due):
                return
            late = max(0.0, loop.time() - due)
            due += self.interval * (1 + math.floor(late / self.interval))

    async def _stopped_before(self, due: float) -> bool:
        try:
            async with asyncio.timeout_at(due):
                await self._stopped.wait()
        except TimeoutError:
            return False
        return True


log = logging.getLogger(__name__)

CONTROL_LOOP_SECONDS = 10.0
CANARY_POLL_SECONDS = 0.5
_MIN_PAUSE_SECONDS = 0.05


def wall_clock() -> datetime:
    return datetime.now(UTC)


class Flagger:
    """A simulator of Flagger 1.44 with the Istio provider and Deployment targets.

    ``second`` scales intervals, webhook timeouts, retries and progress deadlines: with 0.02, an interval of 10 s takes
    0.2 s. It does not scale timestamps, which come from ``now``.
    """

    def __init__(
        self,
        api_url: str,
        *,
        namespaces: Iterable[str] | None = None,
        second: float = 1.0,
        now: Callable[[], datetime] = wall_clock,
        metrics: Metrics = always_healthy,
        timeline: Timeline | None = None,
        headers: Mapping[str, str] | None = None,
        ssl: tls.SSLContext | bool = True,
        leave_connections_open: bool = False,
        virtual_service_version: str = "v1beta1",
    ) -> None:
        self.timeline = Timeline() if timeline is None else timeline
        self._namespaces: tuple[str | None, ...] = (None,) if namespaces is None else tuple(namespaces)
        self._second = second
        self._api = ApiClient(api_url, agent="flagger", headers=headers, ssl=ssl)
        self._webhooks = WebhookClient(self.timeline, second=second, now=now, leave_open=leave_connections_open)
        self._checks = AnalysisChecks(self._webhooks, metrics)
        self._status_writer = StatusWriter(self._api, self.timeline, now)
        self._context = TickContext(
            deployments=Deployments(self._api, self.timeline, second=second, now=now),
            router=IstioRouter(self._api, self.timeline, virtual_service_version),
            status_writer=self._status_writer,
            webhooks=self._webhooks,
            checks=self._checks,
            read_canary=self._read_canary,
        )
        self._canaries: dict[str, Canary] = {}
        self._timers: dict[str, CanaryTimer] = {}
        self._running: asyncio.Task[None] | None = None

    async def __aenter__(self) -> Self:
        await self._api.__aenter__()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        try:
            await self.stop()
        finally:
            await self._webhooks.close()
            await self._api.__aexit__(kind, error, trace)

    @property
    def open_connections(self) -> int:
        """The number of open webhook connections, with ``leave_connections_open``."""
        return self._webhooks.open_connections

    def set_metrics(self, metrics: Metrics) -> None:
        """Set the source of success rates for the next checks."""
        self._checks.metrics = metrics

    def pause_after(self, hook_type: str) -> WebhookPause:
        """Pause the next tick after the response of a webhook of this type. "metrics" means the metric query."""
        return self._webhooks.pause_after(hook_type)

    def start(self) -> None:
        """Run continuously until ``stop`` or the end of the ``async with`` block."""
        if self._running is not None:
            raise RuntimeError("already running")
        self._running = asyncio.create_task(self._run(), name="flagger")

    async def stop(self) -> None:
        """Stop immediately, also during a tick. ``start`` can be called again."""
        if self._running is None:
            return
        running = self._running
        self._running = None
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)
        self._timers.clear()
        if not running.cancelled() and (failure := running.exception()) is not None:
            raise failure

    async def read_canaries(self) -> None:
        """Read all Canary objects, and set the status of new ones to Initializing."""
        known: dict[str, Canary] = {}
        for namespace in self._namespaces:
            found = await self._api.get(canary_path(namespace))
            for body in found.get("items") or ():
                canary = Canary(body)
                known[canary.key] = canary
                if not canary.status.get("conditions"):
                    await self._status_writer.initializing(canary)
        self._canaries = known

    async def tick(self, namespace: str, name: str) -> None:
        """Run one tick of one canary."""
        try:
            body = await self._api.get(canary_path(namespace, name))
        except ApiError as error:
            log.warning("cannot read canary %s/%s, tick skipped: %s", namespace, name, error)
            return
        await CanaryTick(self._context, Canary(body)).run()

    async def _read_canary(self, canary: Canary) -> Canary:
        try:
            return Canary(await self._api.get(canary.path))
        except ApiError as error:
            raise HaltedError(f"failed to get canary {canary.full_name}: {error}") from error

    async def _run(self) -> None:
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._poll_canaries(), name="flagger-notice")
            while True:
                await asyncio.sleep(CONTROL_LOOP_SECONDS * self._second)
                self._schedule(tasks)

    async def _poll_canaries(self) -> None:
        while True:
            try:
                await self.read_canaries()
            except (ApiError, HaltedError) as error:
                log.warning("cannot list canaries: %s", error)
            await asyncio.sleep(max(CANARY_POLL_SECONDS * self._second, _MIN_PAUSE_SECONDS))

    def _schedule(self, tasks: asyncio.TaskGroup) -> None:
        """Start a timer for each new canary, and replace the timer of a canary whose interval has changed."""
        for key, canary in self._canaries.items():
            timer = self._timers.get(key)
            interval = canary.analysis_interval * self._second
            if timer is not None and timer.interval == interval:
                continue
            if timer is not None:
                timer.stop()
            self._timers[key] = CanaryTimer(canary.namespace, canary.name, interval, self.tick)
            tasks.create_task(self._timers[key].run(), name=f"flagger-{key}")
        for key in [key for key in self._timers if key not in self._canaries]:
            self._timers.pop(key).stop()
