"""A release without a controller ends while `pullback revert` waits for pods, so no route names its canary any more."""

import asyncio

import pytest

from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME, RULES, create_release, to
from tests.support.cluster.finish_setup import CANARY, STABLE, image, kubelet
from tests.support.cluster.pipeline import deploy, wait_for_phases


async def replace_release_with_hotfix(setup):
    """The opt-in route is no part of the chart. It still names the canary, and keeps the release of v4 open."""
    await wait_for_phases(setup, v4="Analysing")
    await deploy(setup, STABLE, "v6")
    await setup.merge(ROUTES, NAME, {"spec": {"http": [{"route": [to("stable")]}]}})
    await setup.delete(DEPLOYMENTS, CANARY)


async def end_release(setup):
    await setup.delete(ROUTES, f"{NAME}-opt-in")
    await wait_for_phases(setup, v4="Cancelled")


async def end_release_and_empty_subset(setup):
    await end_release(setup)
    await setup.merge(RULES, NAME, {"spec": {"subsets": [{"name": "stable", "labels": {"track": "missing"}}]}})


async def end_release_and_delete_route(setup):
    await end_release(setup)
    await setup.delete(ROUTES, NAME)


@pytest.mark.parametrize(
    ("meanwhile", "expected_code", "expected_text"),
    [
        (end_release, 0, "reverted: serves"),
        (end_release_and_empty_subset, 1, "which has no ready pod"),
        (end_release_and_delete_route, 1, "no route leads to its pods"),
    ],
)
async def test_the_routes_decide_the_result(
    cluster, setup, tmp_path, pullback, monkeypatch, meanwhile, expected_code, expected_text
):
    monkeypatch.setattr("daemon.cli.route_check._MAX_SECONDS", 0)  # nothing mends the routes here
    await create_release(setup, weight=50)
    good_image = await image(setup, STABLE)

    async def has_good_image():
        return await image(setup, STABLE) == good_image

    async with running(cluster, tmp_path):
        async with kubelet(cluster, setup) as pods:
            await replace_release_with_hotfix(setup)
            await pods.settle()
        # Without a kubelet, the command waits for its pods until the release has ended.
        revert = asyncio.create_task(pullback("revert", NAME, "-n", setup.namespace, "--yes"))
        await eventually(has_good_image)
        await meanwhile(setup)
        async with kubelet(cluster, setup):
            code, out, err = await revert

    assert code == expected_code, out + err
    assert expected_text in out, out + err


async def test_a_revert_after_the_end_names_other_commands(cluster, setup, tmp_path, pullback):
    await create_release(setup, weight=50)
    async with running(cluster, tmp_path):
        await replace_release_with_hotfix(setup)
        await end_release(setup)

    code, _, err = await pullback("revert", NAME, "-n", setup.namespace, "--yes")

    assert code == 1
    assert "if no route names it any more and the stable Deployment still has the bad version, use `helm" in err
