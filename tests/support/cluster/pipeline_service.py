"""A protected service without a controller, in virtual time. Its pods fail if their version is among ``faulty``."""

import asyncio
import contextlib
import dataclasses

from daemon.sandbox.kubelet import FakeKubelet
from tests.support.builders import objects as builders
from tests.support.cluster import incident_setup
from tests.support.cluster.flagger_recordings import NAME, deployment_body
from tests.support.cluster.incident_setup import FAILED_SHARE, NAMESPACE, PRIMARY, CountingPod, Incident
from tests.support.servers.request_pods import add_pod, served

CANARY = f"{NAME}-canary"
_DEPLOYMENTS, _ROUTES = "deployments.apps", "virtualservices.networking.istio.io"
_RATE, _TICK = 40, 0.5


@dataclasses.dataclass
class Service:
    """A version is the tag of an image, and the setting after a ``+``. ``serving`` is that of the stable pods."""

    incident: Incident
    faulty: set[str] = dataclasses.field(default_factory=set)
    serving: str = "1"
    weight: int = 0

    def deploy(self, name, version, replicas=2):
        api, (tag, _, setting) = self.incident.api, version.partition("+")
        self.incident.write_setting(setting)
        body = deployment_body(NAMESPACE, {})
        body["metadata"]["name"], spec = name, body["spec"]
        spec["replicas"], spec["selector"]["matchLabels"] = replicas, {"app": name}
        spec["template"]["metadata"] = {"labels": {"app": name}, "annotations": {"checksum/config": setting}}
        container = {"image": f"{NAME}:{tag}", "envFrom": [{"configMapRef": {"name": "settings"}}]}
        spec["template"]["spec"]["containers"][0] |= container
        if api.read(_DEPLOYMENTS, name, NAMESPACE) is None:
            api.create(body)
        else:
            api.patch(_DEPLOYMENTS, name, NAMESPACE, {"spec": spec}, manager="helm")

    def route(self, weight):
        """``None`` leaves only stable in the route."""
        spec, self.weight = builders.virtual_service(NAMESPACE, canary_weight=weight or 0)["spec"], weight or 0
        if weight is None:
            del spec["http"][0]["route"][1]
        self.incident.api.patch(_ROUTES, NAME, NAMESPACE, {"spec": spec}, manager="helm")

    async def release(self, version):
        """To its promotion. The canary keeps its pods."""
        self.deploy(CANARY, version)
        await asyncio.sleep(20)
        self.route(20)
        await asyncio.sleep(60)
        self.deploy(PRIMARY, version)
        await asyncio.sleep(20)
        self.route(0)
        await asyncio.sleep(20)

    def remove_canary(self):
        self.route(None)
        self.incident.api.delete(_DEPLOYMENTS, CANARY, NAMESPACE)

    def read_setting(self):
        return self.incident.api.read("configmaps", "settings", NAMESPACE)["data"]["mode"]

    def read_weight(self):
        _, canary = self.incident.api.read(_ROUTES, NAME, NAMESPACE)["spec"]["http"][0]["route"]
        return canary["weight"]

    def list_promoted(self):
        """The versions of the records that have had a promotion."""
        records = self.incident.api.list("canaryrevisions.pullback.dev", NAMESPACE)
        return sorted(record["spec"]["version"] for record in records if record.get("status", {}).get("promotedAt"))

    async def serve(self, canary, stable):
        while True:
            await asyncio.sleep(_TICK)
            deployment = self.incident.api.read(_DEPLOYMENTS, PRIMARY, NAMESPACE)
            if deployment.get("status", {}).get("observedGeneration") == deployment["metadata"]["generation"]:
                template = deployment["spec"]["template"]
                tag = template["spec"]["containers"][0]["image"].removeprefix(f"{NAME}:")
                self.serving = f"{tag}+{template['metadata']['annotations']['checksum/config']}".removesuffix("+")
            share = self.weight / 100
            canary.serve(_RATE * _TICK * share, 0)
            stable.serve(_RATE * _TICK * (1 - share), FAILED_SHARE * (self.serving in self.faulty))


@contextlib.asynccontextmanager
async def _running(incident, setup):
    api, canary, stable, service = incident.api, CountingPod(0), CountingPod(0), Service(incident)
    kubelet = FakeKubelet(api.url, startup_seconds=10, namespaces=[NAMESPACE], now=incident.loop.now, replica_sets=True)
    async with kubelet, served(canary, stable):
        kubelet.start()
        service.deploy(PRIMARY, "1")
        route = builders.virtual_service(NAMESPACE, canary_weight=0)
        route["metadata"] = {"name": NAME, "namespace": NAMESPACE, "annotations": {"pullback.dev/detection": "act"}}
        del route["spec"]["http"][0]["route"][1]
        api.create(route)
        for app, pod in ((CANARY, canary), (PRIMARY, stable)):
            await add_pod(setup, f"{app}-0", {"app": app}, pod)
        users = asyncio.create_task(service.serve(canary, stable))
        try:
            await asyncio.sleep(90)
            yield service
        finally:
            users.cancel()


def run(scenario, folder, **groups):
    """The scenario gets the ``Service`` when version 1 has served for a while, without a canary."""

    async def main(incident, setup):
        async with _running(incident, setup) as service:
            return await scenario(service)

    return incident_setup.simulate(main, folder, **groups)
