"""Checks and pauses of canaries whose weight is changed by people or a pipeline."""

import asyncio
from pathlib import Path
from typing import Any

from tests.support.cluster import discovered_canary
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import ROUTES, CanarySetup
from tests.support.cluster.cli_runner import Pullback
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME
from tests.support.cluster.stage_driver_setup import create_staged_canary, wait_for_weight, weight
from tests.support.cluster.staged_release_setup import CheckServers, check_servers, settings


def configured(stub: CheckServers, *, interval: float = 0.05, **profile: list[str]) -> dict[str, Any]:
    configuration = settings(stub, soak=0.1, approval="none")
    configuration["gates"] |= {
        "stage_driver_interval": interval,
        "stage_driver_failure_threshold": 3,
        "profiles": {"default": profile},
    }
    return configuration


async def read_annotations(setup: CanarySetup) -> dict[str, str]:
    found: dict[str, str] = (await setup.get(ROUTES, NAME))["metadata"].get("annotations", {})
    return found


async def upgrade(setup: CanarySetup, weight_percent: int) -> None:
    """Change the weight, as ``helm upgrade --set canary.weight=…`` does."""
    await setup.merge(ROUTES, NAME, {"spec": discovered_canary.routes(setup.namespace, weight_percent)["spec"]})


async def test_failed_criteria_roll_back_a_canary_without_a_controller(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await discovered_canary.create_release(setup, weight=25)
    async with (
        check_servers() as stub,
        running(cluster, tmp_path, **configured(stub, rollout=["error-rate"])) as daemon,
    ):

        async def is_reported() -> bool:
            _, text = await daemon.get(f"/api/v1/canaries/{setup.namespace}/{NAME}")
            return "passed: error-rate" in text

        await eventually(is_reported)
        assert not await setup.records()
        stub.error_rate = 2.5
        record = await setup.record("Proved")
        assert (record["spec"]["trigger"], record["spec"]["requestedBy"]) == ("Criteria", "pullback success criteria")
        assert "error-rate failed 3 times in a row at 25%: expected at most 0.5, got 2.5" in record["spec"]["reason"]
        assert await weight(setup) == 0
        assert record["status"]["version"] == "v4"


async def test_the_stage_driver_sends_no_traffic_to_an_image_whose_check_fails(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """Only Flagger has a webhook `confirm_rollout`, but the checks of this gate apply to all canaries."""
    await create_staged_canary(setup)
    async with check_servers() as stub:
        stub.smoke_status = 500
        async with running(cluster, tmp_path, **configured(stub, confirm_rollout=["smoke"])):
            await eventually(lambda: _has_smoke_requests(stub, 3))
            assert await weight(setup) == 0
            stub.smoke_status = 200
            await wait_for_weight(setup, 100)


async def _has_smoke_requests(stub: CheckServers, times: int) -> bool:
    return stub.request_counts.get("smoke", 0) >= times


async def test_an_image_whose_check_fails_is_rolled_back_if_a_pipeline_sends_traffic_to_it(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await discovered_canary.create_release(setup, weight=5)
    async with check_servers() as stub:
        stub.smoke_status = 500
        async with running(cluster, tmp_path, **configured(stub, confirm_rollout=["smoke"])):
            record = await setup.record("Proved")
            assert "smoke failed 3 times in a row at 5%" in record["spec"]["reason"]


async def test_a_pause_corrects_increases_of_other_clients_until_it_ends(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await discovered_canary.create_release(setup, weight=5)
    canary_arguments = (NAME, "-n", setup.namespace)
    async with check_servers() as stub, running(cluster, tmp_path, **configured(stub)) as daemon:
        code, out, _ = await pullback("pause", *canary_arguments)
        assert (code, "Pullback undoes every increase of the weight" in out) == (0, True)

        async def is_saved() -> bool:
            return (await read_annotations(setup)).get("pullback.dev/paused-weight") == "5"

        await eventually(is_saved)
        await upgrade(setup, 25)
        await wait_for_weight(setup, 5)

        async def is_reported() -> bool:
            _, text = await daemon.get(f"/api/v1/canaries/{setup.namespace}/{NAME}")
            return "25% was set back to 5%: the canary is paused by" in text

        await eventually(is_reported)
        code, out, err = await pullback("promote", *canary_arguments, "--weight", "25")
        assert (code, "the pause ends" in out) == (0, True), err
        await wait_for_weight(setup, 25)
        await upgrade(setup, 50)
        await asyncio.sleep(0.5)
        assert await weight(setup) == 50
        assert not any("paused" in key for key in await read_annotations(setup))
