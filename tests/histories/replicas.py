"""The replicas of the daemon behind one Service. A replica can stop in order, or crash between any two messages."""

import asyncio
import contextvars
import dataclasses

import structlog

from daemon.app import runtime
from daemon.app.dependencies import Dependencies
from daemon.app.lifecycle import Lifecycle
from daemon.telemetry.logs import Logs
from tests.histories.clocks import JumpingClock
from tests.support.cluster import daemon_runner
from tests.support.cluster.apiserver import free_port
from tests.support.simulation import network as simulation

SETTINGS = {
    # The last stage never ends, until a history selects the other profile for a promotion.
    "gates": {
        "profiles": {"default": {}, "quick": {"stages": [{"weight": 5, "soak": "5s"}, {"weight": 50, "soak": "5s"}]}}
    },
    "policy": {"stages": [{"weight": 5, "soak": "20s"}, {"weight": 25, "soak": "20s"}, {"weight": 50, "soak": "9h"}]},
    "lease": {"duration": 15, "renew_deadline": 10, "retry_period": 2},
    "kubernetes": {"discovery_interval": 60},
    "proof": {"window": 6, "read_interval": 3, "read_interval_after_proof": 30},
    "evidence": {"timeout": 5},
    "detection": {"mode": "off"},
    "notices": {"channels": {}},
}


@dataclasses.dataclass(eq=False)
class Replica:
    process: simulation.Process
    lifecycle: Lifecycle
    port: int = 0


class _Logs(Logs):
    def __init__(self, problems):
        super().__init__()
        self._problems, self.log = problems, structlog.wrap_logger(structlog.ReturnLogger(), processors=[])

    def reconcile_failed(self, canary, error):
        self._problems.append(f"{canary}: unexpected {error!r}")


class Replicas:
    """``port`` is that of the Service. ``problems`` are the unexpected exceptions of the daemon."""

    def __init__(self, loop, api, folder, groups=frozendict()):
        self._loop, self._tasks = loop, []
        self.settings = daemon_runner.configuration(api.kubeconfig(folder / "kubeconfig"), folder, **SETTINGS | groups)
        self.running, self.problems, self.port = [], [], free_port()
        self.stops = 0
        loop.add_service(("127.0.0.1", self.port), self._choose)

    def _choose(self):
        ports = [one.port for one in self.running if one.port]
        return ("127.0.0.1", self._loop.random.choice(ports)) if ports else None

    def start(self):
        process = simulation.Process(f"pullback-{len(self._tasks)}")
        lifecycle = Lifecycle(lambda name, problem: process.has_crashed or self.problems.append(f"{name}: {problem}"))
        replica, context = Replica(process, lifecycle), contextvars.copy_context()
        context.run(simulation.PROCESS.set, process)
        self.running.append(replica)
        self._tasks.append(asyncio.create_task(self._run(replica), context=context))

    async def _run(self, replica):
        dependencies = Dependencies(JumpingClock(self._loop, replica.process.name), self._loop, replica.process.name)
        async with runtime.start_daemon(self.settings, replica.lifecycle, _Logs(self.problems), dependencies) as server:
            replica.port = server.port
            await replica.lifecycle.run()

    def stop(self, replica, *, crash):
        self.running.remove(replica)
        self.stops += 1
        if crash:
            replica.process.crash()
        replica.lifecycle.stop()

    async def close(self):
        for replica in list(self.running):
            self.stop(replica, crash=False)
        await asyncio.gather(*self._tasks)
