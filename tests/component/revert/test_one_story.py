"""From the page until the last failing pod is gone, the status says that users are affected, and by which version."""

import json

import pytest

from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.settings_setup import BAD, with_good_setting


@pytest.mark.usefixtures("no_outage")
@pytest.mark.parametrize("phase", ["Promoting", "Succeeded"])
async def test_a_setting_is_reverted_under_a_slow_flagger(cluster, setup, tmp_path, pullback, phase):
    async def read_status():
        return json.loads((await release.command("status", "-o", "json"))[1])["canaries"][0]

    async def is_recorded():
        return "reverted by" in (await release.command("timeline"))[1]

    async def check_that_users_are_affected():
        health = (await read_status())["health"]
        assert (health["state"], health["affectsUsers"], health["command"]) == ("rolling-back", True, None)
        assert "they get 3+" in health["why"]

    async with with_good_setting(cluster, setup, tmp_path, pullback) as release:
        await setup.merge(CANARIES, "podinfo", {"spec": {"analysis": {"interval": "1m"}}})
        await release.deploy(3, BAD)
        await release.system.tick_until(phase)
        await release.system.alert()
        await setup.record("Escalated" if phase == "Promoting" else "Failed")
        await release.command("revert", "--yes", "--wait", "0")
        await check_that_users_are_affected()
        if phase == "Promoting":
            await release.system.tick_until("Succeeded")
        await eventually(is_recorded)
        await check_that_users_are_affected()

        await release.system.tick()
        await eventually(release.is_recorded)
        code, output = await release.command("revert", "--yes", "--wait", "0")  # it writes the primary itself
        assert (code, (await read_status())["stableName"]) == (0, "3"), output
        await release.revert()
        assert not (await read_status())["health"]["affectsUsers"]
