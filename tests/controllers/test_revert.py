"""`revert` beside a commit of the last good version, and beside a tool that restores the `Canary`."""

import asyncio

import pytest

from tests.controllers.drivers import DRIVERS, Flagger, template
from tests.controllers.real_release import NAME

CANARY = f"Canary/{NAME}"
IN_GIT = {"analysis": {"interval": "30s"}}


class WithDefaultLoop(Flagger):
    """Flagger then looks for a new interval at the same moments at which its passes begin."""

    def flags(self):
        return [flag for flag in super().flags() if "control-loop" not in flag]


@pytest.mark.parametrize("order", ["commit, step, revert", "commit, revert", "revert, commit, revert"])
@pytest.mark.parametrize("name", ["flagger-istio", "argo-istio", "argo-workload-ref"])
async def test_the_good_version_serves_in_each_order_of_commit_and_command(start, name, order):
    release = await start(DRIVERS[name])
    await release.deploy("v2")
    await release.promote("v2")

    workload = release.driver.workload if name.startswith("argo") else release.driver.scaled
    for action in order.split(", "):
        if action == "commit":
            await release.patch(workload, spec={"template": template("v1")})
        elif action == "step":
            await release.deploy("v1")  # it waits at that step until somebody promotes it
        else:
            await release.command("revert", "--yes", "--wait", "80")

    await release.until(lambda: release.percent("v1") == 100 and release.driver.is_settled(release))
    assert (release.of_kind("Rollback"), release.find_outages()) == ([], [])


@pytest.mark.parametrize("wait", ["0", "80"])
@pytest.mark.parametrize("manager", ["argocd-controller", "helm"])
async def test_the_primary_keeps_its_pods_if_a_tool_applies_the_canary(start, tmp_path, manager, wait):
    def count_promotions():
        return (tmp_path / "flagger.log").read_text().count('"msg":"Copying')

    async def heal():
        await release.until(lambda: release.status(CANARY)["phase"] == "Progressing")
        await release.patch(CANARY, manager, spec=IN_GIT)

    release = await start(WithDefaultLoop(), manager=manager)
    await release.deploy("v2")
    await release.promote("v2")
    await release.patch(CANARY, spec=IN_GIT)
    before = count_promotions()

    await asyncio.gather(release.command("revert", "--yes", "--wait", wait), heal())
    await release.until(lambda: release.status(CANARY)["phase"] == "Succeeded")
    await asyncio.sleep(8)  # a second pass would have ended

    primary = release.objects[f"Deployment/{NAME}-primary"]
    assert (count_promotions() - before, primary["spec"]["replicas"]) == (1, 2)
    await release.until(lambda: release.ready("v1") == 2)  # its rolling update has a third pod for a moment
