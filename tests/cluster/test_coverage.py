"""`pullback protect` does not call a gRPC service protected whose calls nothing judges."""

import asyncio

import pytest

from tests.cluster import manifests
from tests.cluster.commands import run
from tests.cluster.controllers import Argo
from tests.cluster.runner import prepared, unique_name
from tests.cluster.scenarios import STABLE, Scenario
from tests.cluster.waiting import until

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(900)]

ATTEMPTS = 10


class GrpcBehindTraefik(Argo):
    """Only the route says that the port is for gRPC."""

    def objects(self):
        *services, split, entry, rollout = super().objects()
        for service in services:
            service["spec"]["ports"] = [{"port": 80, "targetPort": 9000}]
        for backend in split["spec"]["weighted"]["services"]:
            backend["scheme"] = "h2c"
        client = f"client-{self.name}"
        template = manifests.pod_template(client, client, self.scenario, self.api.target.service_image, STABLE)
        container = template["spec"]["containers"][0]
        container["args"] = [self.api.target.gateway, f"{self.name}.test"]
        del container["readinessProbe"], container["livenessProbe"]
        return [*services, split, entry, rollout, manifests.deployment(client, template)]


async def protect_grpc(target, report):
    async with prepared(target, report) as runner:
        name = unique_name("grpc")
        controller = GrpcBehindTraefik(runner.api, name, Scenario("undisturbed", "argo", runtime="unmetered"))
        await controller.create()
        await until(lambda: runner.api.status("Deployment", f"client-{name}").get("readyReplicas"), "the client")
        command = ("pullback", "protect", f"{runner.api.namespace}/{name}", "--yes")
        for _ in range(ATTEMPTS):  # until Traefik has counted a call
            if "gRPC" in (output := await run(target, *command, check=False)):
                break
        status = await runner.installation.status(name)
        report(f"{output}\n{status}")
        for body in reversed(controller.objects()):
            await runner.api.delete(body)
        return output, status


def test_health_checks_do_not_protect_a_grpc_service(target, report):
    output, status = asyncio.run(protect_grpc(target, report))
    assert "is not protected" in output
    assert "grpc_server_handled_total" in output
    assert "Not protected" in status
