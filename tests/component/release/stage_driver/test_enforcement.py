"""A deployment raises the weight of a canary that the stage driver releases."""

import asyncio

import pytest

from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME, to
from tests.support.cluster.finish_setup import STABLE, kubelet
from tests.support.cluster.stage_driver_setup import configured, create_staged_canary, wait_for_weight, weight
from tests.support.cluster.staged_release_setup import check_servers
from tests.support.servers.notice_setup import notice_servers


async def raise_to_full(setup):
    rule = {"route": [to("stable", 0), to("canary", 100)]}
    await setup.merge(ROUTES, NAME, {"spec": {"http": [rule]}}, manager="helm")


def with_profile(settings, *, enforce):
    settings["gates"]["profiles"]["default"]["enforce"] = enforce
    return settings


async def test_only_the_approval_gives_all_requests(cluster, setup, tmp_path, pullback):
    await create_staged_canary(setup)
    async with (
        check_servers() as stub,
        notice_servers(tmp_path) as servers,
        kubelet(cluster, setup),
        running(cluster, tmp_path, notices=servers.notices, **with_profile(configured(stub), enforce=True)),
    ):
        await wait_for_weight(setup, 50)
        await raise_to_full(setup)
        await wait_for_weight(setup, 50, within=20)

        async def is_announced():
            return "enforced-stage-1" in servers.event_keys()

        await eventually(is_announced, within=20)
        assert not any("passed all stages" in one["title"] for one in servers.webhook.accepted.values())
        code, _, err = await pullback("finish", NAME, "-n", setup.namespace, "--yes", "--wait", "0")
        assert (code, "finish needs 100%" in err) == (1, True), err
        await pullback("approve", NAME, "-n", setup.namespace, "--reason", "passed", "--yes")
        await wait_for_weight(setup, 100, within=20)


@pytest.mark.parametrize(("enforce", "replicas"), [(False, 2), (True, 0)], ids=["default", "stable without pods"])
async def test_the_weight_stays(cluster, setup, tmp_path, enforce, replicas):
    await create_staged_canary(setup)
    await setup.merge(DEPLOYMENTS, STABLE, {"spec": {"replicas": replicas}})
    async with (
        check_servers() as stub,
        kubelet(cluster, setup),
        running(cluster, tmp_path, **with_profile(configured(stub, soak=0.05), enforce=enforce)),
    ):
        await wait_for_weight(setup, 50)
        await raise_to_full(setup)
        await asyncio.sleep(0.5)
        assert await weight(setup) == 100
