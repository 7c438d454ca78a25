"""The Flagger simulator with a protected Canary, whose team has a ``pre-rollout`` webhook of its own."""

import contextlib
import dataclasses

from daemon.server.authentication import webhook_password
from daemon.setup.protect import webhooks
from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.daemon_runner import WEBHOOK_SECRET, eventually
from tests.support.cluster.daemon_with_flagger import DaemonWithFlagger, run_with_flagger
from tests.support.cluster.flagger_recordings import NAME

OWN = ["pullback-rollback", "pullback-confirm-traffic-increase", "pullback-confirm-promotion"]


@dataclasses.dataclass
class ProtectedFlagger:
    system: DaemonWithFlagger

    def team_webhook(self, name="migrate", type_="pre-rollout"):
        return {"name": name, "type": type_, "url": f"{self.system.simulator.stub.url}/{NAME}/{type_}"}

    @property
    def migrations(self):
        return sum(kind == "pre-rollout" for kind, _, _ in self.system.simulator.stub.received)

    async def read(self):
        return await self.system.simulator.canary()

    async def annotations(self):
        return (await self.read())["metadata"].get("annotations", {})

    async def webhooks(self):
        return (await self.read())["spec"]["analysis"].get("webhooks", [])

    async def names(self):
        return [webhook["name"] for webhook in await self.webhooks()]

    async def weight(self):
        return (await self.system.simulator.weights())[1]

    async def switches(self):
        spec = (await self.read())["spec"]
        return spec.get("suspend"), spec["analysis"].get("canaryReadyThreshold")

    async def until(self, read, expected):
        async def is_expected():
            return await read() == expected

        await eventually(is_expected)

    async def change(self, manager="helm", *, annotations=None, **spec):
        body = {"metadata": {"annotations": annotations or {}}, "spec": spec}
        await self.system.setup.merge(CANARIES, NAME, body, manager=manager)

    async def protect(self, *team_webhooks, gates=False):
        namespace, url = self.system.setup.namespace, str(self.system.daemon.http._base_url).rstrip("/")
        password = webhook_password(WEBHOOK_SECRET, namespace)
        hooks = webhooks.add(
            team_webhooks, "pullback.pullback", url, namespace, password, gates=gates, with_pre_rollout=False
        )
        await self.change("person", annotations={"pullback.dev/detection": "act"}, analysis={"webhooks": hooks})
        await eventually(self._has_copy_of_all)

    async def _has_copy_of_all(self):
        copy = (await self.annotations()).get("pullback.dev/webhooks", "")
        return all(f'"{name}"' in copy for name in await self.names() if name.startswith("pullback-"))

    async def release_until(self, weight, tag="2"):
        await self.system.simulator.deploy(tag)
        for _ in range(10):
            await self.system.tick()
            if await self.weight() == weight:
                return
        raise AssertionError(f"the weight is {await self.weight()}")


@contextlib.asynccontextmanager
async def protected_flagger(cluster, setup, folder, settings=None, **groups):
    """Flagger has initialized the Canary. Its steps are 5, 10 and 15%."""
    settings = {"analysis": {"stepWeight": 5, "maxWeight": 15}} | (settings or {})
    groups = {"detection": {"mode": "off"}} | groups
    async with run_with_flagger(
        cluster, setup, folder, until=None, hooks=(), settings=settings, groups=groups
    ) as system:
        await system.tick_until("Initialized")
        flagger = ProtectedFlagger(system)
        await flagger.protect(flagger.team_webhook())
        yield flagger
