"""One canary with several kinds of route objects."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest
import yaml

from daemon.sandbox.kubelet import FakeKubelet
from daemon.sandbox.mesh import gateway_status
from tests.support.builders import objects as builders
from tests.support.builders.tenant_objects import HTTP_ROUTES
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import eventually, running

pytestmark = pytest.mark.usefixtures("no_outage")

CANARY = "summit-server"
EMPLOYEES = "summit-internal-canary"
COLLECTIONS = {
    "Deployment": DEPLOYMENTS,
    "Service": "/api/v1/namespaces/{}/services",
    "DestinationRule": "/apis/networking.istio.io/v1beta1/namespaces/{}/destinationrules",
    "VirtualService": "/apis/networking.istio.io/v1beta1/namespaces/{}/virtualservices",
    "HTTPRoute": "/apis/gateway.networking.k8s.io/v1beta1/namespaces/{}/httproutes",
}
OBJECTS = Path(__file__).parents[3] / "data/routes/mixed-routes.yaml"


@pytest.fixture
async def release(setup: CanarySetup) -> CanarySetup:
    for document in yaml.safe_load_all(OBJECTS.read_text(encoding="utf-8")):
        await setup.create(COLLECTIONS[document["kind"]], document)
    return setup


@pytest.fixture
async def kubelet(cluster: Cluster, setup: CanarySetup) -> AsyncIterator[FakeKubelet]:
    headers = {"Authorization": f"Bearer {cluster.token}"} if cluster.token else {}
    async with FakeKubelet(cluster.url, namespaces=[setup.namespace], headers=headers, ssl=False) as kubelet:
        await kubelet.settle()
        yield kubelet


async def read_employee_backend(setup: CanarySetup) -> str:
    document = await setup.get(HTTP_ROUTES, EMPLOYEES)
    (backend,) = document["spec"]["rules"][0]["backendRefs"]
    name: str = backend["name"]
    return name


async def apply_gateway_routes(setup: CanarySetup) -> None:
    """Write the status that the gateway writes when its proxies have applied the route."""
    document = await setup.get(HTTP_ROUTES, EMPLOYEES)
    parents = gateway_status.accepted_parents(document, {CANARY, f"{CANARY}-canary"}, now="2026-01-01T00:00:00Z")
    if parents is not None:
        await setup.merge(HTTP_ROUTES, f"{EMPLOYEES}/status", {"status": {"parents": parents}})


async def deploy_next_version(setup: CanarySetup) -> None:
    template = (await setup.get(DEPLOYMENTS, f"{CANARY}-canary"))["spec"]["template"]
    template["spec"]["containers"][0]["image"] = "ghcr.io/summit/server:v4.0.1-ga"
    await setup.merge(DEPLOYMENTS, f"{CANARY}-canary", {"spec": {"template": template}})


async def test_a_service_of_both_versions_receives_the_requests_and_zero_is_proved_when_the_canary_has_no_pods(
    cluster: Cluster, release: CanarySetup, kubelet: FakeKubelet, tmp_path: Path
) -> None:
    async with running(cluster, tmp_path) as daemon:
        status, answer = await daemon.alert(builders.webhook(builders.alert(release.namespace, CANARY)))
        assert (status, answer["alerts"][0]["verdict"]) == (200, "ROLL_BACK")

        async def is_scaled_down() -> bool:
            return await release.replicas(f"{CANARY}-canary") == 0

        await eventually(is_scaled_down)
        assert await read_employee_backend(release) == CANARY
        weights_by_rule = [
            {entry["destination"]["subset"]: entry["weight"] for entry in rule["route"]}
            for rule in (await release.get(ROUTES, CANARY))["spec"]["http"]
        ]
        assert weights_by_rule == [{"stable": 100}, {"stable": 100, "canary": 0}]
        await apply_gateway_routes(release)
        # The pods of the canary are still running, and the Service selects them.
        record = await release.record("Zeroed")
        assert f"HTTPRoute {release.namespace}/{EMPLOYEES} rules[0]" in record["status"]["message"]

        await kubelet.settle()
        record = await release.record("Proved")
        await deploy_next_version(release)

        async def is_restored() -> bool:
            await kubelet.settle()
            return await read_employee_backend(release) == f"{CANARY}-canary"

        await eventually(is_restored)
        completed = await release.record("Completed")
        assert completed["status"]["message"].startswith("new-revision-began")
        assert await release.replicas(f"{CANARY}-canary") == 2
        weights = [entry["weight"] for entry in (await release.get(ROUTES, CANARY))["spec"]["http"][1]["route"]]
        assert weights == [100, 0]  # the end of the rollback does not raise the weight
    assert any("has no pods" in line for line in record["status"]["proof"])
    assert f"ends the requests of HTTPRoute {release.namespace}/{EMPLOYEES}" in record["status"]["cleanup"]["detail"]
    assert await release.replicas(f"{CANARY}-stable") == 2
