"""A person pastes the commands of a page, in their order, and the new version gets all requests."""

import re
import shlex

import pytest

from tests.controllers.drivers import ROLLOUT, Argo, Flagger, NoController
from tests.controllers.real_release import NAME
from tests.support.cluster import kubectl
from tests.support.cluster.stored_outage import store_outage
from tests.support.servers.notice_setup import notice_servers

DRIVERS = pytest.mark.parametrize("driver", [Flagger, Argo, NoController])
_PLUGIN = {
    f"kubectl argo rollouts retry rollout {NAME} -n {{}}": {"abort": False},
    f"kubectl argo rollouts promote {NAME} -n {{}} --full": {"promoteFull": True},
}
"""What the plugin writes to the status of the Rollout. The assets do not include that program."""


@pytest.fixture
async def channels(tmp_path):
    async with notice_servers(tmp_path) as servers:
        yield servers


@pytest.fixture
def paste(cluster, pullback):
    async def run(release, command):
        if command.startswith("kubectl argo"):
            await release.patch(ROLLOUT, status=_PLUGIN[command.replace(release.namespace, "{}")])
            return
        program, *arguments = shlex.split(command)
        code, *output = await (pullback(*arguments) if program == "pullback" else kubectl.run(cluster, command))
        assert code == 0, output

    return run


async def read_commands(release, channels):
    await release.until(lambda: channels.pager.events)
    return re.findall("`(.+?)`", " ".join(channels.pager.events[0]["payload"]["custom_details"]["next"]))


async def finish(release, paste, skip, restore=None):
    await paste(release, skip)
    await release.until(lambda: release.percent("v2") == 100)
    if restore:
        await paste(release, restore)
        await release.until(lambda: "skipAnalysis" not in release.of_kind("Canary")[0]["spec"])


@DRIVERS
async def test_the_page_about_stable_finishes_the_release(start, channels, paste, driver):
    release = await start(driver(), notices=channels.notices)
    await release.deploy("v2")
    await store_outage(release.setup, "only-stable")

    await finish(release, paste, *await read_commands(release, channels))


@DRIVERS
async def test_the_page_about_a_rollback_in_an_outage_ships_a_fix(start, channels, paste, driver):
    release = await start(driver(), notices=channels.notices)
    await release.deploy("v2")
    await store_outage(release.setup)
    await release.command("rollback", "--reason", "outage")
    retry, *others = await read_commands(release, channels)
    await release.until(lambda: not release.pods("v2") and (release.condition("Completed") or driver is NoController))

    await paste(release, retry)
    await finish(release, paste, *others)
