"""The Canary is in the team's chart, and has a webhook of its own. Nobody runs `protect` a second time."""

import asyncio
import contextlib
import json
import time
from functools import partial
from pathlib import Path

import pytest

from tests.cluster import channels, controllers, manifests
from tests.cluster.commands import run
from tests.cluster.installation import IN_NAMESPACE
from tests.cluster.runner import prepared, run_stories, unique_name
from tests.cluster.scenarios import NEW, STABLE, Scenario
from tests.cluster.transcript import OnCall
from tests.cluster.waiting import until

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(2400)]
CHART = Path(__file__).with_name("objects-chart")
INTERVAL_SECONDS = 20
MAX_FAILED_REQUESTS = 60
GOOD, BAD = "undisturbed", "errors"


class Team(OnCall):
    """Each answer names its version."""

    def __init__(self, runner, name, *, is_server_side):
        controller = controllers.Flagger(runner.api, name, Scenario(GOOD, "flagger"))
        controller.steps, controller.interval = (20, 50), INTERVAL_SECONDS - 1  # its spec adds a second
        super().__init__(runner, controller, None)
        self.is_server_side = is_server_side

    async def deploy(self, version, behavior=GOOD):
        deployment, canary, *entries = self.controller.objects()
        del deployment["spec"]["replicas"]  # Flagger owns them
        pod = manifests.pod_template(
            self.name, self.name, Scenario(behavior, "flagger"), self.api.target.service_image, version
        )
        deployment["spec"]["template"] = pod
        url = f"http://{channels.RECEIVER}.{manifests.TEST_NAMESPACE}/migrate"
        # A client-side apply by Helm 3 replaces the list only if the chart changes it.
        migration = {"name": "migrate", "type": "pre-rollout", "url": url, "metadata": {"version": version}}
        canary["spec"]["analysis"]["webhooks"] = [migration]
        options = f"--set-json=objects={json.dumps([deployment, canary, *entries])}", "-n", self.api.namespace
        apply = f"--server-side={str(self.is_server_side).lower()}"
        await run(self.runner.target, "helm", "upgrade", "--install", self.name, str(CHART), apply, *options)
        self.transcript.append(f"$ helm upgrade to {version} ({behavior})")

    async def list_migrations(self):
        calls = (await channels.received(self.api, self.name)).get("/migrate", [])
        return [json.loads(call)["metadata"]["version"] for call in calls]

    async def await_promotion(self, version):
        await until(lambda: self.users.get_only(version, 3) and self.controller.has_promoted(), "the promotion", 400)

    async def await_strike(self):
        await until(self.controller.weight, "the first weight", 200)
        await until(lambda: not self.controller.weight(), "a strike", 60)
        await asyncio.sleep(5)
        assert "strike" in await self.status()
        assert (await self.read_canary())["spec"]["analysis"].get("canaryReadyThreshold") == 200

    async def read_canary(self):
        return await self.api.call("GET", self.api.path(controllers.FLAGGER, "Canary", self.name))


@contextlib.asynccontextmanager
async def protected(shared_runner, name, *, is_server_side=True):
    async with shared_runner.apart() as runner:
        team = Team(runner, name, is_server_side=is_server_side)
        try:
            await team.deploy(STABLE)
            await until(lambda: team.controller.phase() == "Initialized", "Flagger to initialize the canary", 120)
            async with runner.users(name) as team.users:
                team.transcript.append(await runner.installation.protect(name))
                yield team
        finally:
            await team.keep_transcript()
            await run(runner.target, "helm", "uninstall", name, "-n", runner.api.namespace, check=False)


async def release_good_bad_and_fixed(runner, name, *, is_server_side):
    async with protected(runner, name, is_server_side=is_server_side) as team:
        await team.deploy(NEW)
        await team.await_promotion(NEW)

        await team.deploy("v3", BAD)
        await until(lambda: team.api.has_rollback(name), "the rollback", 400)
        rolled_back_at = time.time()
        await until(lambda: team.controller.phase() == "Failed", "the phase Failed", 2 * INTERVAL_SECONDS)
        seconds = time.time() - rolled_back_at
        await team.status()

        await team.deploy("v4")
        await team.await_promotion("v4")
        failed = sum(answer.failed for answer in team.users.answers)
        runner.report(f"{name}: {failed} of {len(team.users.answers)} requests failed; Failed after {seconds:.0f} s")
        assert 0 < failed <= MAX_FAILED_REQUESTS
        assert await team.list_migrations() == [NEW, "v3", "v4"]
        assert "action required" not in (await team.status()).lower()


async def ship_a_fix_during_a_strike(runner, name):
    async with protected(runner, name) as team:
        await team.deploy(NEW, BAD)
        await team.await_strike()
        await team.deploy("v3")
        await team.await_promotion("v3")
        assert await team.list_migrations() == [NEW, "v3"]


STORIES = {
    "server-side": partial(release_good_bad_and_fixed, is_server_side=True),
    "client-side": partial(release_good_bad_and_fixed, is_server_side=False),
    "fix-in-strike": ship_a_fix_during_a_strike,
}


@pytest.fixture(scope="module")
def errors(target, report, selected):
    return asyncio.run(run_stories(target, report, STORIES, selected("story")))


@pytest.mark.parametrize("story", STORIES)
def test_the_protection_outlasts_each_upgrade_of_the_chart(errors, story):
    assert errors[story] is None


async def test_a_strike_outlasts_its_leader_and_ends_with_the_installation(target, report):
    """Both concern all releases, so they run alone."""
    async with prepared(target, report) as runner, protected(runner, unique_name("strikes")) as team:
        await team.deploy(NEW, BAD)
        await team.await_strike()
        await runner.installation.delete_leader()
        await asyncio.sleep(30)
        assert not team.controller.weight()
        await until(lambda: team.controller.phase() == "Failed", "the phase Failed", 300)

        await team.deploy("v3", BAD)
        await team.await_strike()
        await run(target, "helm", "uninstall", "pullback", IN_NAMESPACE, "--wait")
        await team.await_promotion("v3")  # as under Flagger alone, which has no check here

        webhooks = (await team.read_canary())["spec"]["analysis"]["webhooks"]
        assert ([webhook["name"] for webhook in webhooks], await team.list_migrations()) == (["migrate"], [NEW, "v3"])
