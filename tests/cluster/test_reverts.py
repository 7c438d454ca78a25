"""v2 fails after its promotion. Whatever else the team does, `revert` gives users v1 again."""

import asyncio
import contextlib
import re
import shlex
import time
from functools import partial

import pytest

from tests.cluster import controllers
from tests.cluster.database import Database
from tests.cluster.runner import run_stories
from tests.cluster.scenarios import NEW, STABLE, Scenario
from tests.cluster.transcript import OnCall
from tests.cluster.waiting import background, until

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(1800)]

NEXT = "v3"
REVERTED_WITHIN_SECONDS = 90


class Incident(OnCall):
    async def commit(self, version):
        controller = self.controller
        await self.api.patch(*controller.workload_kind, controller.workload, template=controller.template(version))

    async def lengthen_steps(self):
        """Without `revert`, an undo then takes over three minutes."""
        self.controller.steps, self.controller.step_seconds = tuple(range(20, 50, 2)), 20
        if isinstance(self.controller, controllers.Argo):
            await self.api.patch(
                controllers.ARGO, "Rollout", self.name, strategy={"canary": self.controller.strategy()}
            )
        else:
            analysis = {"interval": "20s", "stepWeights": self.controller.steps}
            await self.api.patch(controllers.FLAGGER, "Canary", self.name, analysis=analysis)

    async def break_new_versions(self):
        await Database(self.controller, self.users).break_versions(NEW, NEXT)

    async def paste_revert(self, message):
        _, *arguments = shlex.split(re.search(r"`(pullback revert .*?)`", message)[1])
        began = time.monotonic()
        await self.pullback(*arguments, "--yes")
        await until(lambda: self.users.get_only(STABLE, 5), "answers of only v1", 30)
        seconds = time.monotonic() - began
        self.runner.report(f"{self.name}: only v1 has answered for 5 s, {seconds:.0f} s after the command began")
        assert seconds < REVERTED_WITHIN_SECONDS


@contextlib.asynccontextmanager
async def promoted(shared_runner, name, controller_name):
    async with shared_runner.apart() as runner:
        controller = controllers.BY_NAME[controller_name](runner.api, name, Scenario("undisturbed", controller_name))
        controller.step_seconds = controller.interval = 10
        await controller.create()
        async with runner.users(name) as users:
            incident = Incident(runner, controller, users)
            try:
                await runner.installation.protect(name)
                await incident.commit(NEW)
                await until(lambda: users.get_only(NEW, 5) and controller.has_promoted(), "the promotion of v2", 300)
                await incident.lengthen_steps()
                yield incident
            finally:
                await incident.keep_transcript()
                for body in reversed(controller.objects()):
                    await runner.api.delete(body)


async def commit_and_revert(runner, name, *, controller):
    async with promoted(runner, name, controller) as incident, background(incident.break_new_versions()):
        page = await incident.read_chat("fails after its promotion")
        await incident.commit(STABLE)
        await until(incident.controller.weight, "the first step of the undo")
        assert "pullback revert" in await incident.status()
        await incident.paste_revert(page)
        await incident.read_chat("v1 has replaced")
        await incident.paste_revert(page)  # a colleague reads the page later
        assert "action required" not in (await incident.status()).lower()


async def next_release_begins(runner, name, *, controller):
    async with promoted(runner, name, controller) as incident:
        await incident.commit(NEXT)
        await until(incident.controller.weight, "the first step of v3")
        await asyncio.sleep(25)
        async with background(incident.break_new_versions()):
            message = await incident.read_chat("Users get v2, which was promoted")
            assert "pullback revert" in await incident.status()
            await incident.paste_revert(message)
            await incident.commit(STABLE)
            await incident.paste_revert(message)
            await incident.status()


STORIES = {
    f"{title}-{controller}": partial(story, controller=controller)
    for title, story in (("recent", next_release_begins), ("undo", commit_and_revert))
    for controller in ("flagger", "argo")
}


@pytest.fixture(scope="module")
def errors(target, report, selected):
    return asyncio.run(run_stories(target, report, STORIES, selected("incident")))


@pytest.mark.parametrize("incident", STORIES)
def test_users_get_the_last_good_version(errors, incident):
    assert errors[incident] is None
