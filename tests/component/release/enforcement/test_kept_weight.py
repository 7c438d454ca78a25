"""A weight that a canary has lost during a pause does not return before the pause ends (invariant 18)."""

import pytest

from tests.support.cluster import discovered_canary
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME
from tests.support.cluster.limit_setup import set_ready, verdicts
from tests.support.cluster.scripted_verdicts import HEALTHY, STRUCK
from tests.support.cluster.stage_driver_setup import configured, create_staged_canary, wait_for_weight
from tests.support.cluster.staged_release_setup import check_servers

__all__ = ["verdicts"]


async def wait_for_annotation(setup, name, expected):
    async def is_stored():
        route = await setup.get(ROUTES, NAME)
        return route["metadata"].get("annotations", {}).get(f"pullback.dev/{name}") == expected

    await eventually(is_stored)


async def pause_at(setup, pullback, weight):
    await wait_for_weight(setup, weight)
    assert (await pullback("pause", NAME, "-n", setup.namespace))[0] == 0
    await wait_for_annotation(setup, "paused-weight", str(weight))


async def deploy_weight(setup, weight):
    await setup.merge(ROUTES, NAME, {"spec": discovered_canary.routes(setup.namespace, weight)["spec"]}, manager="helm")


async def test_the_next_revision_does_not_get_the_paused_weight_of_the_stage_driver(cluster, setup, tmp_path, pullback):
    await create_staged_canary(setup)
    async with check_servers() as stub, running(cluster, tmp_path, **configured(stub)):
        await pause_at(setup, pullback, 50)
        next_version = discovered_canary.workload(setup.namespace, "canary", "v5")
        await setup.merge(DEPLOYMENTS, f"{NAME}-canary", {"spec": next_version["spec"]})
        await wait_for_annotation(setup, "paused-weight", "0")

        await deploy_weight(setup, 60)
        await wait_for_weight(setup, 0)


@pytest.mark.parametrize(("lowered_by", "lowered"), [("strike", 0), ("person", 10)])
async def test_a_pipeline_gets_a_lost_weight_back_only_after_the_pause(
    cluster, setup, tmp_path, pullback, verdicts, *, lowered_by, lowered
):
    await discovered_canary.create_release(setup, weight=40)
    for track in ("stable", "canary"):
        await set_ready(setup, f"{NAME}-{track}", 2)
    async with running(cluster, tmp_path):
        await pause_at(setup, pullback, 40)
        if lowered_by == "strike":
            verdicts.set(setup.namespace, STRUCK)
        else:
            await deploy_weight(setup, lowered)
        await wait_for_annotation(setup, "paused-weight", str(lowered))
        verdicts.set(setup.namespace, HEALTHY)
        await wait_for_annotation(setup, "hold", None)

        await deploy_weight(setup, 30)
        await wait_for_weight(setup, lowered)
        assert (await pullback("resume", NAME, "-n", setup.namespace))[0] == 0
        await wait_for_weight(setup, 30)
