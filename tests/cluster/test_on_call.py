"""With pods that start slowly, a revert causes no further page, and a person can overrule the detection."""

import asyncio
import contextlib
import re
import shlex
from functools import partial

import pytest

from tests.cluster import channels, controllers
from tests.cluster.commands import run
from tests.cluster.database import Database
from tests.cluster.runner import run_stories
from tests.cluster.scenarios import NEW, STABLE, Scenario
from tests.cluster.waiting import background, until

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(1800)]

START_SECONDS = 30
QUIET_SECONDS = 30
"""A wrong page in the bake would come within this time."""


class Shift:
    """What the person on call reads and runs."""

    def __init__(self, runner, controller, users):
        self.runner, self.controller, self.users, self.transcript = runner, controller, users, []
        self.pages = partial(channels.pages, runner.api, controller.name)
        self.messages = partial(channels.messages, runner.api, controller.name)

    async def paste(self, command):
        output = await run(self.runner.target, *shlex.split(command))
        self.transcript.append(f"$ {command}\n{output}")
        return output

    async def pullback(self, command):
        return await self.paste(f"pullback {command} {self.runner.api.namespace}/{self.controller.name}")

    async def commit(self, version):
        controller = self.controller
        await self.runner.api.patch(
            *controller.workload_kind, controller.workload, template=controller.template(version)
        )

    async def wait_for(self, read, words, times=1):
        for _ in range(300):
            if sum(words in text for text in await read()) >= times:
                return
            await asyncio.sleep(1)
        raise AssertionError(f"no message says: {words}")

    async def wait_for_rollbacks(self, times):
        async def read_phases():
            records = await self.runner.api.call("GET", self.runner.api.path("pullback.dev/v1alpha1", "Rollback"))
            own = (record for record in records["items"] if record["spec"]["canaryRef"]["name"] == self.controller.name)
            return [record.get("status", {}).get("phase", "") for record in own]

        await self.wait_for(read_phases, "Completed", times)

    async def wait_for_promotion(self):
        await self.wait_for(self.messages, "was promoted")


@contextlib.asynccontextmanager
async def on_call(shared_runner, name, scenario):
    class SlowStart(controllers.BY_NAME[scenario.controller]):
        def template(self, version, app=None):
            template = super().template(version, app)
            template["spec"]["containers"][0]["readinessProbe"]["initialDelaySeconds"] = START_SECONDS
            return template

    async with shared_runner.apart() as runner:
        controller = SlowStart(runner.api, name, scenario)
        controller.steps, controller.step_seconds, controller.interval = (40, 43, 46, 50), 7, 7
        await controller.create()
        async with runner.users(name) as users:
            shift = Shift(runner, controller, users)
            try:
                await runner.installation.protect(name)
                await shift.commit(NEW)
                yield shift
            finally:
                lines = [*shift.transcript, "chat:", *await shift.messages(), "pager:", *await shift.pages(), ""]
                runner.keep(name, {"transcript.txt": "\n".join(lines)})
                for body in reversed(controller.objects()):
                    await runner.api.delete(body)


async def late_fault_is_reverted(runner, name, *, controller):
    async with on_call(runner, name, Scenario("undisturbed", controller)) as shift:
        await shift.wait_for_promotion()
        async with background(Database(shift.controller, shift.users).break_versions(NEW)):
            await shift.wait_for(shift.pages, "fails after its promotion")
            await asyncio.sleep(QUIET_SECONDS)  # the trouble becomes the past that the revert is compared with
            reverting = asyncio.create_task(shift.pullback("revert --yes"))
            await shift.wait_for(shift.messages, "v1 has replaced")
            await until(lambda: shift.users.get_only(STABLE, 2), "answers of only v1 after the all-clear", 8)
            await reverting
            await asyncio.sleep(QUIET_SECONDS)
        assert "restored version" in await shift.pullback("status")
        assert "not judged" not in await shift.pullback("wait")
        assert len(await shift.pages()) == 1


async def detection_is_overruled(runner, name, *, controller):
    async with on_call(runner, name, Scenario("errors", controller)) as shift:
        await shift.wait_for_rollbacks(1)
        output = await shift.pullback("release --reason intended")
        await shift.paste(re.search(r"kubectl .*", output)[0])
        await until(shift.controller.weight, "the first step of the retry")
        assert "overruled" in await shift.pullback("status")
        await shift.wait_for_promotion()
        await asyncio.sleep(QUIET_SECONDS)
        assert "overruled" in await shift.pullback("status")
        assert len(await shift.pages()) == 1

        shift.controller.scenario = Scenario("ejected", controller)  # all of its requests fail
        await shift.commit("v3")
        await shift.wait_for_rollbacks(2)
        assert "overruled" not in await shift.pullback("status")


STORIES = {
    f"{title}-{controller}": partial(story, controller=controller)
    for title, story in (("overrule", detection_is_overruled), ("late", late_fault_is_reverted))
    for controller in ("flagger", "argo")
}


@pytest.fixture(scope="module")
def errors(target, report, selected):
    return asyncio.run(run_stories(target, report, STORIES, selected("shift")))


@pytest.mark.parametrize("shift", STORIES)
def test_one_fault_pages_once(errors, shift):
    assert errors[shift] is None
