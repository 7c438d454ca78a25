"""A version fails after its promotion. People get one page, a true status until its last pod is gone, and one end."""

import asyncio
import time
from functools import partial

import pytest

from tests.cluster import channels, controllers
from tests.cluster.database import Database
from tests.cluster.helm_incident import FAILS_LATE, GOOD, GOOD_PAIR, find_revert, installed
from tests.cluster.manifests import TEST_NAMESPACE
from tests.cluster.runner import run_stories
from tests.cluster.scenarios import NEW, STABLE
from tests.cluster.waiting import background, until

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(2400)]

FAULTS = {"image": (NEW, GOOD), "setting": (STABLE, FAILS_LATE)}


async def promote(incident, version, setting):
    release, pair = incident.controller, f"{version}-{setting}"
    await incident.commit(version, setting)
    if isinstance(release, controllers.Flagger):
        await until(release.weight, "the first step")
        analysis = {"interval": "1m", "stepWeights": release.steps[:1]}
        await incident.api.patch(controllers.FLAGGER, "Canary", incident.name, analysis=analysis)
        # The fault begins while Flagger still replaces the pods of its primary.
        await until(lambda: release.phase() in {"Promoting", "Finalising"}, "the promotion", 400)
        return
    await until(lambda: incident.users.get_only(pair, 5) and release.has_promoted(), "the promotion", 400)
    if isinstance(release, controllers.StageDriver):
        await incident.pullback("finish", incident.name, "-n", incident.api.namespace, "--yes")


async def deploy_hotfix(incident, version, _setting):
    await asyncio.sleep(30)  # the requests before it are its baseline
    await incident.deploy_to_stable(version)


async def watch_status(incident, readings):
    for _ in range(100):
        health = await incident.read_health()
        readings.append((time.time(), health))
        incident.transcript.append(f"status: {health['state']}: {health['why']}")
        await asyncio.sleep(8)


async def await_all_clear(incident):
    for _ in range(90):
        events = await channels.pager_events(incident.api, incident.name)
        last_actions = {event["dedup_key"]: event["event_action"] for event in events}
        if "trigger" not in last_actions.values():
            return
        await asyncio.sleep(2)
    raise AssertionError("the page stays open")


async def fail_after_promotion(runner, name, *, controller, fault, deploy=promote):
    async with installed(runner, name, controller, "checksum") as incident:
        await deploy(incident, *FAULTS[fault])
        database, readings = Database(incident.controller, incident.users), []
        async with background(database.break_versions(NEW) if fault == "image" else incident.trigger_fault()):
            page = await incident.read_chat("fails after its promotion")
            assert find_revert(page).endswith(f"--to {STABLE}")
            async with background(watch_status(incident, readings)):
                await asyncio.sleep(10)
                await incident.paste(find_revert(page))
            await await_all_clear(incident)
        last_failure = max(answer.sent for answer in incident.users.answers if answer.version != GOOD_PAIR)
        during_harm = [health for ended, health in readings if ended < last_failure - 2]
        assert during_harm
        assert all(health["affectsUsers"] for health in during_harm), during_harm
        # Flagger ends the revert in its next passes, and replaces the good pods again.
        await asyncio.sleep(150 if controller == "flagger" else 20)
        await incident.status()
        health, chat = await incident.read_health(), await channels.messages(incident.api, name)
        assert (health["state"], health["affectsUsers"]) == ("idle", False), health
        assert len(await channels.pages(incident.api, name)) == 1
        assert sum("the earlier alarm no longer applies" in message for message in chat) == 1


STORIES = {
    f"story-{fault}-{controller}": partial(fail_after_promotion, controller=controller, fault=fault)
    for fault in FAULTS
    for controller in ("flagger", "argo", "none")
}
STORIES["story-hotfix"] = partial(fail_after_promotion, controller="none", fault="image", deploy=deploy_hotfix)


@pytest.fixture(scope="module")
def errors(target, report, selected):
    values = channels.values(TEST_NAMESPACE)
    values["config.notices.channels"]["pager"]["resolve"] = True
    return asyncio.run(run_stories(target, report, STORIES, selected("one_story"), values))


@pytest.mark.parametrize("one_story", STORIES)
def test_an_incident_reads_as_one_story(errors, one_story):
    assert errors[one_story] is None
