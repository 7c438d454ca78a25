"""A person pastes the commands of a page, in their order, and the new version gets all requests."""

import asyncio
import re
import shlex

import pytest

from daemon.cluster.policy.revisions import MIN_RUN_INTERVAL
from daemon.kubernetes.client import KubernetesClient
from tests.controllers.drivers import ROLLOUT, Argo, Flagger, NoController
from tests.controllers.real_release import NAME
from tests.support.cluster import kubectl
from tests.support.cluster.stored_outage import store_outage
from tests.support.servers.notice_setup import notice_servers

DRIVERS = pytest.mark.parametrize("driver", [Flagger, Argo, NoController])
_PLUGIN = {
    f"kubectl argo rollouts retry rollout {NAME} -n {{}}": {"abort": False},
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


async def finish(release, paste, command):
    await paste(release, command)
    await paste(release, command)
    await release.until(lambda: release.percent("v2") == 100)
    await paste(release, command)
    await release.until(lambda: not any("skipAnalysis" in canary["spec"] for canary in release.of_kind("Canary")))


@DRIVERS
async def test_the_page_about_stable_finishes_the_release(start, channels, paste, driver):
    release = await start(driver(), notices=channels.notices)
    await release.deploy("v2")
    await store_outage(release.setup, "only-stable", is_overdue=True)

    await finish(release, paste, *await read_commands(release, channels))


@DRIVERS
async def test_a_late_paste_does_not_promote_the_next_version(start, channels, pullback, driver):
    release = await start(driver(), notices=channels.notices)
    await release.deploy("v2")
    await store_outage(release.setup, "only-stable", is_overdue=True)
    (command,) = await read_commands(release, channels)
    await release.deploy("v3")

    code, _, error = await pullback(*shlex.split(command)[1:])

    assert (code, "nothing is promoted" in error) == (1, True), error


@DRIVERS
@pytest.mark.parametrize("is_at_once", [False, True])
async def test_the_page_about_a_rollback_in_an_outage_ships_a_fix(start, channels, paste, driver, is_at_once):
    release = await start(driver(), notices=channels.notices)
    await release.deploy("v2")
    await store_outage(release.setup)
    await release.command("rollback", "--reason", "outage", "--wait", "0")
    retry, *others = await read_commands(release, channels)
    if not is_at_once:
        await release.until(
            lambda: not release.pods("v2") and (release.condition("Completed") or driver is NoController)
        )

    await paste(release, retry)
    await finish(release, paste, *others)


async def test_a_retry_that_has_begun_during_the_rollback_still_ships_the_fix(start, channels, paste, monkeypatch):
    send = KubernetesClient._send

    async def abort_late(client, *arguments, **options):
        """Argo Rollouts gets the time to begin the next attempt."""
        if "abort" in str((arguments, options)):
            await asyncio.sleep(1.5)
        return await send(client, *arguments, **options)

    release = await start(Argo(), notices=channels.notices, proof={"window": 8, "read_interval": 0.5})
    await release.deploy("v2")
    await asyncio.sleep(MIN_RUN_INTERVAL.total_seconds() + 1)
    await store_outage(release.setup)
    await release.command("rollback", "--reason", "outage", "--wait", "0")
    retry, promote = await read_commands(release, channels)
    await release.until(lambda: release.status(ROLLOUT).get("phase") == "Degraded")
    monkeypatch.setattr(KubernetesClient, "_send", abort_late)
    await paste(release, retry)

    await finish(release, paste, promote)
