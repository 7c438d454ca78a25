"""Helm changes one setting and its checksum. The service is not protected, so Pullback has no copy of it."""

import re

import pytest

from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.revert_setup import image, promoted, ticking

pytestmark = pytest.mark.usefixtures("no_outage")
CONFIG_MAPS = "/api/v1/namespaces/{}/configmaps"


async def upgrade(system, setup, mode):
    """What `helm upgrade --set mode=MODE` writes."""
    await setup.merge(CONFIG_MAPS, "settings", {"data": {"mode": mode}}, manager="helm")
    template = (await system.simulator.target())["spec"]["template"]
    template["metadata"]["annotations"] = {"checksum/config": f"sum-of-{mode}"}
    template["spec"]["containers"][0] |= {"image": "podinfo:3", "envFrom": [{"configMapRef": {"name": "settings"}}]}
    await setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"template": template}}, manager="helm")
    await system.tick(2)


@pytest.fixture
async def system(cluster, setup, tmp_path):
    async with promoted(cluster, setup, tmp_path) as system:
        await setup.create(CONFIG_MAPS, {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"}})
        for mode in ("good", "bad"):
            await upgrade(system, setup, mode)
            await system.tick_until("Succeeded")
        yield system


async def test_after_the_commit_revert_finishes_the_undo(system, setup, pullback):
    await upgrade(system, setup, "good")

    code, out, err = await pullback("revert", "podinfo", "-n", setup.namespace, "--yes", "--wait", "0")

    assert not await setup.records(), f"the good setting is rolled back, with the exit code {code}: {err}{out}"
    assert (await system.simulator.canary())["spec"].get("skipAnalysis"), err + out


async def test_before_the_commit_revert_asks_for_the_config_map(system, setup, pullback):
    """No pod template brings the good setting back. The person takes the first choice, if there is one."""
    command = ("revert", "podinfo", "-n", setup.namespace, "--yes")
    async with ticking(system):
        code, out, refusal = await pullback(*command)
        if choice := re.search(r"--to(-revision)? \S+", refusal):
            code, out, _ = await pullback(*command, *choice[0].split())

    assert (code, await image(system, "podinfo-primary")) == (1, "podinfo:3"), refusal + out
    assert "configmap/settings" in refusal
