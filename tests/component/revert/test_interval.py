"""A change of Flagger's interval during a promotion can leave the primary without pods."""

import asyncio

import pytest

from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS
from tests.support.cluster.finish_setup import kubelet
from tests.support.cluster.revert_setup import image, promoted


@pytest.mark.parametrize("manager", ["helm", "argocd-controller"])
@pytest.mark.parametrize("phase", ["Succeeded", "Failed", "Progressing"])
async def test_a_revert_leaves_the_interval_alone(cluster, setup, pullback, manager, phase):
    canary = builders.canary(setup.namespace, "podinfo")
    canary["spec"]["analysis"]["interval"] = "1m"
    async with setup.http.post(
        CANARIES.format(setup.namespace), json=canary, params={"fieldManager": manager}
    ) as answer:
        assert answer.status == 201
    await setup.set_status(phase=phase)
    for name in ("podinfo", "podinfo-primary"):
        await setup.create(DEPLOYMENTS, builders.deployment(setup.namespace, name, version="v1"))
    async with kubelet(cluster, setup):
        new = builders.deployment(setup.namespace, "podinfo", version="v2")
        await setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"template": new["spec"]["template"]}})

    await pullback("revert", "podinfo", "-n", setup.namespace, "--yes", "--wait", "0", "--to-revision", "1")

    spec = (await setup.get(CANARIES, "podinfo"))["spec"]
    assert (spec["skipAnalysis"], spec["analysis"]["interval"]) == (True, "1m")


async def test_with_a_long_interval_the_primary_gets_the_earlier_setting_before_the_next_pass(
    cluster, setup, tmp_path, pullback
):
    async def read_primary():
        return (await system.simulator.target("podinfo-primary"))["spec"]["template"]["spec"]

    command = ("revert", "podinfo", "-n", setup.namespace, "--yes")
    async with promoted(cluster, setup, tmp_path) as system:
        good = await read_primary()
        await setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"template": {"spec": {"serviceAccountName": "wrong"}}}})
        await system.tick()
        await system.tick_until("Succeeded")
        await setup.merge(CANARIES, "podinfo", {"spec": {"analysis": {"interval": "5m"}}}, manager="argocd-controller")
        await pullback(*command, "--wait", "0")
        await system.tick_until("Progressing")
        assert await read_primary() != good

        system.simulator.kubelet.start()
        code, out, err = await asyncio.wait_for(pullback(*command), 60)

        assert (code, await read_primary()) == (0, good), out + err


async def test_with_a_long_interval_a_revert_needs_no_pass_of_flagger(cluster, setup, tmp_path, pullback):
    async with promoted(cluster, setup, tmp_path) as system:
        good = await image(system, "podinfo-primary")
        await system.simulator.deploy("3")
        await system.tick()
        await system.tick_until("Succeeded")
        await setup.merge(CANARIES, "podinfo", {"spec": {"analysis": {"interval": "1m"}}})

        system.simulator.kubelet.start()
        code, out, err = await asyncio.wait_for(pullback("revert", "podinfo", "-n", setup.namespace, "--yes"), 25)
        assert (code, await image(system, "podinfo-primary")) == (0, good), out + err

        await system.tick()
        await system.tick_until("Succeeded")
        assert (await setup.replicas("podinfo-primary"), await setup.replicas("podinfo")) == (2, 0)


@pytest.mark.parametrize("phase", ["Promoting", "Finalising"])
async def test_with_a_long_interval_a_revert_does_not_wait_for_the_end_of_the_bad_promotion(
    cluster, setup, tmp_path, pullback, phase
):
    async with promoted(cluster, setup, tmp_path) as system:
        await system.simulator.deploy("3")
        await system.tick_until(phase)
        await setup.merge(CANARIES, "podinfo", {"spec": {"analysis": {"interval": "5m"}}})

        system.simulator.kubelet.start()
        code, out, err = await asyncio.wait_for(pullback("revert", "podinfo", "-n", setup.namespace, "--yes"), 60)

        assert (code, await image(system, "podinfo-primary")) == (0, "podinfo:2"), out + err
