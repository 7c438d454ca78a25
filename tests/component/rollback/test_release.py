"""``pullback release`` ends a rollback and restores the routes. Other commands for canaries without a controller."""

import asyncio
import json
from pathlib import Path

import pytest

from daemon.cli import gitops
from tests.support.builders import objects as builders
from tests.support.cluster import discovered_canary
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROLLBACKS, ROUTES, CanarySetup
from tests.support.cluster.cli_runner import Pullback, pullback
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME, weights_by_rule

pytestmark = pytest.mark.usefixtures("no_outage")

__all__ = ["pullback"]

FAST_STAGE_DRIVER = {"stage_driver_interval": 0.05}
KEEP_PODS = {"policy": "keep"}


async def roll_back_canary(setup: CanarySetup, pullback: Pullback) -> None:
    code, out, err = await pullback("rollback", NAME, "-n", setup.namespace, "--reason", "it hurts")
    assert code == 0, out + err
    await setup.record("Proved")


async def test_release_ends_the_hold_and_restores_all_routes(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await discovered_canary.create_release(setup, weight=25)
    opt_in = await setup.get(ROUTES, f"{NAME}-opt-in")
    async with running(cluster, tmp_path, gates=FAST_STAGE_DRIVER, cleanup=KEEP_PODS):
        await roll_back_canary(setup, pullback)
        assert (await weights_by_rule(setup))["x-canary"] == {"stable": 100}

        code, out, err = await pullback("release", NAME, "-n", setup.namespace, "--reason", "it was the network")
        assert code == 0, out + err
        assert "released by" in out
        assert "Completed" in out
        record = await setup.record("Completed")
        assert record["status"]["message"].startswith("released: released by ")
        assert record["status"]["message"].endswith(": it was the network")
        assert await weights_by_rule(setup) == {"x-canary": {"canary": 100}, "ordinary": {"stable": 100, "canary": 0}}
        assert (await setup.get(ROUTES, f"{NAME}-opt-in"))["spec"] == opt_in["spec"]

        code, out, err = await pullback("promote", NAME, "-n", setup.namespace, "--weight", "10")
        assert (code, err) == (0, "")
        assert "requested 10% for revision" in out

        async def is_raised() -> bool:
            return bool((await weights_by_rule(setup))["ordinary"] == {"stable": 90, "canary": 10})

        await eventually(is_raised)


async def test_release_succeeds_although_the_record_changes_during_each_read(
    cluster, setup, tmp_path, pullback, monkeypatch
):
    loop = asyncio.get_running_loop()

    async def change_record():
        metadata = (await setup.record("Proved"))["metadata"]
        await setup.merge(ROLLBACKS, metadata["name"], {"metadata": {"labels": {"after": metadata["resourceVersion"]}}})

    async def find_no_owner(*_):
        """The command runs in another thread."""
        await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(change_record(), loop))
        return ""

    await discovered_canary.create_release(setup, weight=25)
    async with running(cluster, tmp_path, cleanup=KEEP_PODS):
        await roll_back_canary(setup, pullback)
        monkeypatch.setattr(gitops, "warn_about_release", find_no_owner)
        code, out, err = await pullback("release", NAME, "-n", setup.namespace)
    assert code == 0, out + err


async def test_release_without_an_active_rollback_is_an_error(
    cluster: Cluster, setup: CanarySetup, pullback: Pullback
) -> None:
    del cluster
    await discovered_canary.create_release(setup)
    code, _, err = await pullback("release", NAME, "-n", setup.namespace)
    assert code == 1
    assert "no rollback is active" in err
    code, _, err = await pullback("release", "nobody", "-n", setup.namespace)
    assert (code, "no canary nobody" in err) == (1, True)


async def test_release_ignores_a_deleted_route(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await discovered_canary.create_release(setup, weight=5)
    async with running(cluster, tmp_path, cleanup=KEEP_PODS):
        await roll_back_canary(setup, pullback)
        await setup.delete(ROUTES, f"{NAME}-opt-in")
        code, out, err = await pullback("release", NAME, "-n", setup.namespace)
        assert code == 0, out + err
        assert (await weights_by_rule(setup))["x-canary"] == {"canary": 100}


async def test_release_without_a_daemon_exits_with_1(cluster: Cluster, setup: CanarySetup, pullback: Pullback) -> None:
    del cluster
    await discovered_canary.create_release(setup)
    await pullback("rollback", NAME, "-n", setup.namespace, "--reason", "x", "--wait", "0")
    code, out, _ = await pullback("release", NAME, "-n", setup.namespace, "--wait", "0.3")
    assert code == 1
    assert "is `pullback serve` running?" in out


async def test_a_release_by_one_replica_is_not_corrected_by_the_other(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await discovered_canary.create_release(setup, weight=25)
    second = tmp_path / "second"
    second.mkdir()
    async with running(cluster, tmp_path, cleanup=KEEP_PODS), running(cluster, second, cleanup=KEEP_PODS):
        await roll_back_canary(setup, pullback)
        code, out, err = await pullback("release", NAME, "-n", setup.namespace)
        assert code == 0, out + err
        await asyncio.sleep(0.5)
        assert (await weights_by_rule(setup))["x-canary"] == {"canary": 100}
        assert (await setup.record())["status"].get("driftCorrections", 0) == 0


async def test_pause_and_status_of_a_canary_without_a_controller(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await discovered_canary.create_release(setup, weight=5)
    code, out, err = await pullback("pause", NAME, "-n", setup.namespace, "--reason", "lunch")
    assert code == 0, out + err
    annotations = (await setup.get(ROUTES, NAME))["metadata"]["annotations"]
    assert annotations["pullback.dev/paused"] == "true"
    async with running(cluster, tmp_path, gates=FAST_STAGE_DRIVER):
        code, out, _ = await pullback("status", NAME, "-n", setup.namespace, "-o", "json")
        (canary,) = json.loads(out)["canaries"]
        assert (code, canary["kind"], canary["controller"], canary["paused"]) == (0, "VirtualService", "none", True)
        await pullback("promote", NAME, "-n", setup.namespace, "--weight", "25")

        async def is_raised() -> bool:
            return bool((await weights_by_rule(setup))["ordinary"] == {"stable": 75, "canary": 25})

        await eventually(is_raised)


async def test_promote_fails_while_a_rollback_is_active(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await discovered_canary.create_release(setup, weight=5)
    async with running(cluster, tmp_path, cleanup=KEEP_PODS):
        await roll_back_canary(setup, pullback)
        code, _, err = await pullback("promote", NAME, "-n", setup.namespace, "--weight", "25")
        assert code == 1
        assert f"pullback release {NAME} -n {setup.namespace}" in err


async def test_a_flagger_canary_can_be_released(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path) as daemon:
        await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
        record = await setup.record("Proved")
        release = {"metadata": {"annotations": {"pullback.dev/released-by": "alice"}}}
        await setup.merge(ROLLBACKS, record["metadata"]["name"], release)
        await setup.record("Completed")

        async def lets_flagger_continue():
            """The test can see the record before the daemon has the answer to its own write."""
            status, _ = await daemon.hook("rollback", builders.hook(setup.namespace))
            return status == 403

        await eventually(lets_flagger_continue, within=5)
        await setup.set_weight(20)
        await asyncio.sleep(0.5)
        assert await setup.weights() == [80, 20]


async def test_release_restores_the_pods_before_the_requests(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await discovered_canary.create_release(setup, weight=25)
    name = f"{NAME}-canary"

    async def set_ready_replicas(ready: int) -> None:
        generation = (await setup.get(DEPLOYMENTS, name))["metadata"]["generation"]
        status = {"observedGeneration": generation, "replicas": ready, "readyReplicas": ready}
        await setup.merge(DEPLOYMENTS, f"{name}/status", {"status": status})

    async def replicas() -> int:
        found: int = (await setup.get(DEPLOYMENTS, name))["spec"]["replicas"]
        return found

    async def wait_for_replicas(expected: int) -> None:
        async def has_replicas() -> bool:
            return await replicas() == expected

        await eventually(has_replicas)

    await set_ready_replicas(2)
    async with running(cluster, tmp_path, gates=FAST_STAGE_DRIVER):
        await roll_back_canary(setup, pullback)
        await wait_for_replicas(0)
        await set_ready_replicas(0)
        code, out, _ = await pullback("release", NAME, "-n", setup.namespace, "--wait", "0")
        assert code == 0, out
        await wait_for_replicas(2)
        await asyncio.sleep(1.5)
        assert (await weights_by_rule(setup))["x-canary"] == {"stable": 100}
        await set_ready_replicas(2)
        await setup.record("Completed")
        assert (await weights_by_rule(setup))["x-canary"] == {"canary": 100}


async def test_promote_waits_for_ready_pods(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await discovered_canary.create_release(setup, weight=5)
    generation = (await setup.get(DEPLOYMENTS, f"{NAME}-canary"))["metadata"]["generation"]
    status = {"status": {"observedGeneration": generation, "replicas": 2, "readyReplicas": 0}}
    await setup.merge(DEPLOYMENTS, f"{NAME}-canary/status", status)
    async with running(cluster, tmp_path, gates=FAST_STAGE_DRIVER):
        code, _, _ = await pullback("promote", NAME, "-n", setup.namespace, "--weight", "25")
        assert code == 0
        await asyncio.sleep(0.5)
        assert (await weights_by_rule(setup))["ordinary"] == {"stable": 95, "canary": 5}
        status["status"]["readyReplicas"] = 2
        await setup.merge(DEPLOYMENTS, f"{NAME}-canary/status", status)

        async def is_raised() -> bool:
            return bool((await weights_by_rule(setup))["ordinary"] == {"stable": 75, "canary": 25})

        await eventually(is_raised)
