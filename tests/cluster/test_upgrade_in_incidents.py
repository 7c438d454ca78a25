"""An incident begins under the previous version, and its team ends it after `helm upgrade`."""

import asyncio
import dataclasses
import datetime
import shlex
import time
from functools import partial

import pytest

from tests.cluster import channels, controllers
from tests.cluster.database import Database
from tests.cluster.helm_incident import FAILS_AT_ONCE, FAILS_LATE, GOOD, GOOD_PAIR, find_revert, installed
from tests.cluster.runner import prepared, unique_name
from tests.cluster.scenarios import NEW, STABLE
from tests.cluster.waiting import background, until

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(1800)]

# Long enough for the new leader to repeat a page or a rollback, if it did.
SETTLE_SECONDS = 30


class Upgrade:
    """One upgrade for all stories. It begins when each of them waits for it, or has failed."""

    def __init__(self):
        self.waiting_stories, self.ended = set(), asyncio.Event()

    async def wait(self):
        self.waiting_stories.add(asyncio.current_task())
        await self.ended.wait()

    async def run(self, runner, stories):
        await until(lambda: all(story.done() or story in self.waiting_stories for story in stories), "the stories", 900)
        runner.report("helm upgrade")
        await runner.installation.upgrade()
        await asyncio.sleep(SETTLE_SECONDS)
        self.ended.set()


async def promote(incident, setting):
    await incident.commit(NEW, setting)
    pair, release = f"{NEW}-{setting}", incident.controller
    await until(lambda: incident.users.get_only(pair, 5) and release.has_promoted(), "the promotion", 400)


async def revert_image(runner, name, *, controller, upgrade):
    """The command in a page of the previous version still works, and nobody is paged twice."""
    async with installed(runner, name, controller, "checksum") as incident:
        await promote(incident, GOOD)
        async with background(Database(incident.controller, incident.users).break_versions(NEW)):
            page = await incident.read_chat("fails after its promotion")
            await upgrade.wait()
            assert "pullback revert" in await incident.status()
            await incident.paste(find_revert(page))
        await incident.commit(STABLE)
        await incident.read_chat("has replaced")
        assert len(await channels.pages(incident.api, name)) == 1
        await incident.check_next_release()


async def revert_before_commit(incident, command):
    """The previous version may have kept no copy of the ConfigMap. The team then does what the command advises."""
    _, *arguments = shlex.split(command)
    output = await incident.pullback(*arguments, "--yes")
    assert f"{incident.name}-settings" in output
    await incident.commit(STABLE)
    # Flagger releases the new content by itself.
    if "and then restart the pods" in output and isinstance(incident.controller, controllers.Argo):
        now = datetime.datetime.now(datetime.UTC)
        await incident.api.patch(controllers.ARGO, "Rollout", incident.name, restartAt=f"{now:%FT%TZ}")
    await until(lambda: incident.users.get_only(GOOD_PAIR, 8), "answers of only the good pair", 120)


async def revert_after_commit(incident, command):
    await incident.commit(STABLE)
    await until(incident.controller.weight, "the first step of the undo")
    await incident.paste(command)


async def revert_image_and_setting(runner, name, *, controller, upgrade, respond):
    async with installed(runner, name, controller, "checksum") as incident:
        await promote(incident, FAILS_LATE)
        await upgrade.wait()
        async with background(incident.trigger_fault()):
            await respond(incident, find_revert(await incident.read_chat("fails after its promotion")))
        await incident.check_next_release()


async def keep_rollback(runner, name, *, controller, upgrade):
    """The upgrade neither ends nor repeats the rollback of a bad setting."""
    async with installed(runner, name, controller, "checksum") as incident:
        incident.controller.step_seconds = 60
        await incident.commit(NEW, FAILS_AT_ONCE)
        await until(lambda: incident.api.has_rollback(name), "the rollback", 300)
        await until(lambda: incident.users.get_only(GOOD_PAIR, 5), "the end of the canary's requests")
        records, stopped_at = set(incident.api.objects("Rollback")), time.time()
        await upgrade.wait()
        await incident.status()
        assert set(incident.api.objects("Rollback")) == records
        assert {answer.version for answer in incident.users.answers if answer.sent > stopped_at} == {GOOD_PAIR}
        assert len(await channels.pages(incident.api, name)) == 1
        await incident.check_next_release()


STORIES = {
    f"{title}-{controller}": partial(story, controller=controller)
    for title, story in (
        ("image", revert_image),
        ("pair-revert", partial(revert_image_and_setting, respond=revert_before_commit)),
        ("pair-commit", partial(revert_image_and_setting, respond=revert_after_commit)),
        ("stopped", keep_rollback),
    )
    for controller in ("flagger", "argo")
}


async def run_across_upgrade(target, previous, report, titles):
    """Return the error of each story by its title."""
    # The stories wait for each other, so all must run at once.
    target, previous = (dataclasses.replace(version, releases_at_once=len(titles)) for version in (target, previous))
    upgrade, stories = Upgrade(), {}
    async with prepared(target, report, version=previous) as runner, asyncio.TaskGroup() as tasks:
        for title in titles:
            story = partial(STORIES[title], upgrade=upgrade)
            stories[title] = tasks.create_task(runner.run_story(title, story, unique_name(title)))
        await upgrade.run(runner, stories.values())
    return {title: story.result() for title, story in stories.items()}


@pytest.fixture(scope="module")
def errors(target, previous, report, selected):
    return asyncio.run(run_across_upgrade(target, previous, report, selected("interrupted")))


@pytest.mark.parametrize("interrupted", STORIES)
def test_users_get_the_good_version_after_an_upgrade(errors, interrupted):
    assert errors[interrupted] is None
