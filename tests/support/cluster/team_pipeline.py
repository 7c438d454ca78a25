"""A team that releases `cart` with its own pipeline, beside a daemon in virtual time."""

import asyncio
import dataclasses

from daemon.sandbox.kubelet import FakeKubelet
from tests.support.builders import objects as builders
from tests.support.cluster import incident_setup, route_shapes
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.incident_setup import NAMESPACE, Incident
from tests.support.cluster.route_shapes import CANARY, STABLE, Shape

_DEPLOYMENTS = "deployments.apps"


@dataclasses.dataclass
class Team:
    incident: Incident
    setup: CanarySetup
    shape: Shape
    kubelet: FakeKubelet

    @property
    def shares(self):
        return self.shape.read_shares(self.incident.api.read(self.shape.resource, self.shape.name, NAMESPACE))

    def deploy(self, version, name=CANARY):
        api, manifest = self.incident.api, route_shapes.deployment(NAMESPACE, name, version)
        if api.read(_DEPLOYMENTS, name, NAMESPACE) is None:
            api.create(route_shapes.service(NAMESPACE, name))
            api.create(manifest)
        else:
            api.patch(_DEPLOYMENTS, name, NAMESPACE, {"spec": manifest["spec"]}, manager=self.shape.tool)

    async def apply(self, weight, wait=15, **others):
        assert await self.shape.apply(self.setup.http, NAMESPACE, self.shape.render(weight, **others)), "a conflict"
        await asyncio.sleep(wait)

    def annotate(self, **values):
        metadata = {"annotations": builders.pullback_annotations(**values)}
        self.incident.api.patch(self.shape.resource, self.shape.name, NAMESPACE, {"metadata": metadata})

    async def roll_back(self, wait=20, name="by-hand"):
        """Like `pullback rollback`."""
        spec = {"canaryRef": {"name": self.shape.name}, "reason": "errors"}
        metadata = {"namespace": NAMESPACE, "name": name}
        self.incident.api.create(
            {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": metadata, "spec": spec}
        )
        await asyncio.sleep(wait)
        assert not any(self.shares.values())

    async def release(self):
        """Like `pullback release`."""
        metadata = {"annotations": {"pullback.dev/released-by": "ann"}}
        self.incident.api.patch("rollbacks.pullback.dev", "by-hand", NAMESPACE, {"metadata": metadata})
        await asyncio.sleep(30)


def run(scenario, folder, shape, *, has_route=True, **groups):
    """The scenario gets the ``Team`` when v1 is stable. With ``has_route``, v2 has had 25% for a while."""

    async def main(incident, setup):
        async with FakeKubelet(
            incident.api.url, startup_seconds=8, namespaces=[NAMESPACE], now=incident.loop.now
        ) as pods:
            pods.start()
            team = Team(incident, setup, shape, pods)
            team.deploy("v1", STABLE)
            if shape.kind == "Ingress":
                await shape.apply(setup.http, NAMESPACE, route_shapes.ingress("cart", STABLE))
            await asyncio.sleep(10)
            team.deploy("v2")
            await asyncio.sleep(10)
            if has_route:
                await team.apply(25)
            return await scenario(team)

    return incident_setup.simulate(main, folder, **{"detection": {"mode": "off"}, **groups})
