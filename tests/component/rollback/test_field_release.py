"""After a rollback, the next server-side apply of Helm 4 must have no conflict with fields of Pullback."""

from pathlib import Path

import aiohttp

from tests.support.builders import objects as builders
from tests.support.cluster import discovered_canary
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.kubernetes_calls import Json, call


async def upgrade(http: aiohttp.ClientSession, document: Json) -> tuple[int, str]:
    metadata = document["metadata"]
    path = f"{ROUTES.format(metadata['namespace'])}/{metadata['name']}?fieldManager=helm"
    status, answer = await call(http, "PATCH", path, document, "application/apply-patch+yaml")
    return status, answer.get("message", "")


async def field_managers(setup: CanarySetup, name: str = discovered_canary.NAME) -> set[str]:
    return {entry["manager"] for entry in (await setup.get(ROUTES, name))["metadata"]["managedFields"]}


async def test_after_the_proof_the_next_upgrade_has_no_conflict_and_the_canary_stays_at_zero(
    cluster: Cluster, setup: CanarySetup, http: aiohttp.ClientSession, tmp_path: Path
) -> None:
    await discovered_canary.create_release(setup)
    chart = discovered_canary.routes(setup.namespace, 5)
    await setup.delete(ROUTES, discovered_canary.NAME)
    assert (await upgrade(http, chart))[0] in {200, 201}
    zero = {"x-canary": {"stable": 100}, "ordinary": {"stable": 100, "canary": 0}}

    async def is_zero_without_owned_fields() -> bool:
        return await discovered_canary.weights_by_rule(setup) == zero and await field_managers(setup) == {"helm"}

    async with running(cluster, tmp_path) as daemon:
        status, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace, discovered_canary.NAME)))
        assert (status, answer["alerts"][0]["verdict"]) == (200, "ROLL_BACK")
        await setup.record("Proved")
        await eventually(is_zero_without_owned_fields)
        assert await upgrade(http, chart) == (200, "")
        await eventually(is_zero_without_owned_fields)

        async def scaled_down() -> bool:
            deployment = await setup.get(DEPLOYMENTS, f"{discovered_canary.NAME}-canary")
            managers = {entry["manager"] for entry in deployment["metadata"]["managedFields"]}
            return deployment["spec"]["replicas"] == 0 and "pullback" not in managers

        await eventually(scaled_down)


async def test_an_upgrade_before_the_proof_has_no_conflict(
    cluster: Cluster, setup: CanarySetup, http: aiohttp.ClientSession, tmp_path: Path
) -> None:
    """The proof can take minutes, or fail. The corrected version must not wait for it."""
    await discovered_canary.create_release(setup)
    async with running(cluster, tmp_path, proof={"window": 3600}) as daemon:
        await daemon.alert(builders.webhook(builders.alert(setup.namespace, discovered_canary.NAME)))
        await setup.record("Zeroed")

        async def has_no_fields() -> bool:
            return "pullback" not in await field_managers(setup)

        await eventually(has_no_fields, within=10)
        assert await upgrade(http, discovered_canary.routes(setup.namespace, 0)) == (200, "")


async def test_an_upgrade_while_the_stage_driver_raises_the_weight_has_no_conflict(
    cluster: Cluster, setup: CanarySetup, http: aiohttp.ClientSession, tmp_path: Path
) -> None:
    await discovered_canary.create_release(setup, weight=0, stage_driver="true")
    stages = {"stages": [{"weight": 0, "soak": 0}, {"weight": 25, "soak": 3600}]}
    async with running(cluster, tmp_path, policy=stages, gates={"stage_driver_interval": 0.1}):

        async def is_raised() -> bool:
            return bool((await discovered_canary.weights_by_rule(setup))["ordinary"]["canary"] == 25)

        async def has_no_fields() -> bool:
            return "pullback" not in await field_managers(setup)

        await eventually(is_raised)
        await eventually(has_no_fields)
        assert await upgrade(http, discovered_canary.routes(setup.namespace, 0)) == (200, "")
        await eventually(is_raised)


async def test_pullback_gives_up_the_fields_when_the_canary_gets_all_requests(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await discovered_canary.create_release(setup, weight=0, stage_driver="true")
    stages = {"stages": [{"weight": 0, "soak": 0}, {"weight": 50, "soak": 0}]}
    async with running(cluster, tmp_path, policy=stages, gates={"stage_driver_interval": 0.1}):

        async def is_finished_without_owned_fields() -> bool:
            canary = (await discovered_canary.weights_by_rule(setup))["ordinary"]["canary"]
            return bool(canary == 100 and "pullback" not in await field_managers(setup))

        await eventually(is_finished_without_owned_fields)
