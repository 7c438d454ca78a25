"""`helm upgrade` from the previous version, whose own command has protected the canaries."""

import asyncio
import contextlib
import itertools
import json
import time

import pytest

from tests.cluster import channels, controllers, manifests
from tests.cluster.commands import run
from tests.cluster.database import Database
from tests.cluster.expectations import OUTAGE_SECONDS, REMOVAL_SECONDS
from tests.cluster.runner import prepared, unique_name
from tests.cluster.scenarios import LATE_FAULTS, NEW, PAST_SECONDS, STABLE, STEPS, Scenario
from tests.cluster.stories import unexplained_failures
from tests.cluster.waiting import background, until
from tests.support.cluster.daemon_runner import eventually

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(1800)]
STRIKE_SECONDS = 60
FROZEN_SECONDS = 90
"""Without the freeze, each release would pass two steps in that time."""


def read_hold(release):
    """The annotation of a hold or a strike, on the object that stands for the canary."""
    kind = {"flagger": "Canary", "argo": "Rollout", "none": "TraefikService"}[release.scenario.controller]
    annotations = release.api.objects(kind)[release.name]["metadata"].get("annotations", {})
    return json.loads(annotations.get("pullback.dev/hold", "{}"))


def read_records(api):
    return {
        one["metadata"]["uid"]: (one["spec"], one["status"].get("zeroedAt")) for one in api.objects("Rollback").values()
    }


def pauses_in_traffic(users):
    """The seconds of each period in which the new version has lost its traffic, before it got it back."""
    times = sorted(answer.sent for answer in users.answers if answer.version == NEW)
    return [later - earlier for earlier, later in itertools.pairwise(times) if later - earlier > 10]


async def expect_end_of_wait(release, users, report):
    """Begins with the upgrade, while the previous version holds the release because of an outage."""
    began = min(answer.sent for answer in users.answers if answer.failed)
    assert not release.has_given_up()

    def is_rolled_back():
        assert release.weight() <= STEPS[0]
        return release.has_given_up()

    await until(is_rolled_back, "the rollback of the release that has waited", began + OUTAGE_SECONDS - time.time())
    report(f"{release.name}: rolled back {time.time() - began:.0f} s after the start of its outage")
    await until(lambda: not release.api.pods(release.name, NEW), "the end of its pods", REMOVAL_SECONDS)
    await until(lambda: users.get_only(STABLE, 3), "answers of only stable", 5)


async def test_an_upgrade_loses_nothing_and_fails_no_request(target, previous, report):
    """The upgrade happens during a rollback, two strikes, two holds, a bake and an outage."""
    async with prepared(target, report, version=previous) as runner, contextlib.AsyncExitStack() as stack:
        api, users = runner.api, {}

        def plan(behavior, controller, api=api):
            return controllers.BY_NAME[controller](api, unique_name(behavior), Scenario(behavior, controller))

        rolled_back = plan("errors", "none")
        baking = plan("late-errors", "argo", (await stack.enter_async_context(runner.apart())).api)
        waiting = plan("hogs", "flagger", (await stack.enter_async_context(runner.apart())).api)
        struck = [plan("errors", controller) for controller in ("flagger", "none")]
        held = [plan("mildly-slow", controller) for controller in ("flagger", "argo")]

        async def set_up(release):
            await runner.take_turn()
            await release.create()
            users[release] = await stack.enter_async_context(runner.users(release.name))

        async def wait_for_rollback(release):
            await until(lambda: release.has_given_up() and users[release].get_only(STABLE, 3), "the rollback", 200)

        await asyncio.gather(*map(set_up, (rolled_back, baking, waiting, *struck, *held)))
        await run(previous, "pullback", "protect", "--all", "--yes")
        await asyncio.gather(rolled_back.deploy(), baking.deploy(), asyncio.sleep(PAST_SECONDS))
        await stack.enter_async_context(background(Database(waiting, users[waiting]).play()))
        await until(lambda: baking.weight() >= STEPS[-1], "the last step before the bake")
        await asyncio.gather(*(release.deploy() for release in held))
        await until(lambda: all(read_hold(release) for release in held), "the holds")
        await asyncio.gather(wait_for_rollback(rolled_back), until(baking.has_promoted, "the bake"))
        await asyncio.gather(*(release.deploy() for release in (waiting, *struck)))
        await until(lambda: all(read_hold(release).get("cause") == "strike" for release in struck), "the strikes")
        await until(lambda: read_hold(waiting), "the hold in the outage")
        records, holds = read_records(api), [read_hold(release).get("since") for release in held]
        assert all(holds), "a hold has ended before the upgrade"
        users[rolled_back].answers.clear()

        report("helm upgrade")
        end_of_wait = asyncio.create_task(expect_end_of_wait(waiting, users.pop(waiting), report))
        await runner.installation.upgrade()
        report(f"upgraded; holds: {[read_hold(release) for release in (*held, *struck)]}")

        # A hold is bounded, so it can have ended by now. It must not have begun again.
        for release, since in zip(held, holds, strict=True):
            assert read_hold(release).get("since") in {since, None}
        await asyncio.gather(end_of_wait, *map(wait_for_rollback, struck))
        for release in struck:
            (seconds,) = pauses_in_traffic(users[release])  # a forgotten strike would give it a third chance
            assert seconds > STRIKE_SECONDS - 5
        await users[baking].request(LATE_FAULTS["late-errors"][0], time.time())
        await eventually(lambda: channels.pages(api, baking.name), every=2)
        await until(lambda: all(users[release].get_only(NEW, 5) for release in held), "the promotions", 300)
        assert records.items() <= read_records(api).items()
        assert {answer.version for answer in users[rolled_back].answers} == {STABLE}
        raised = [{"name": f"{rolled_back.name}-{role}", "port": 80, "weight": 50} for role in ("stable", "canary")]
        await api.patch(manifests.TRAEFIK, "TraefikService", rolled_back.name, weighted={"services": raised})
        await asyncio.sleep(8)
        assert users[rolled_back].get_only(STABLE, 4)

    for release, its_users in users.items():
        assert not unexplained_failures(its_users, None if release.scenario.healthy else NEW), release.name
    report(f"{sum(len(one.answers) for one in users.values())} requests")


async def test_a_freeze_holds_across_an_upgrade_and_ends_with_the_new_command(target, previous, report):
    """Under each controller, one release waits in its steps, and another is deployed only after the upgrade."""
    async with prepared(target, report, version=previous) as runner, contextlib.AsyncExitStack() as stack:
        api, users = runner.api, {}
        in_namespace = f"--namespace={api.namespace}"

        def plan(title):
            kinds = "flagger", "argo"
            return [
                controllers.BY_NAME[one](api, unique_name(f"{title}-{one}"), Scenario("undisturbed", one))
                for one in kinds
            ]

        running, later = plan("running"), plan("later")
        await asyncio.gather(*(release.create() for release in (*running, *later)))
        for release in (*running, *later):
            users[release] = await stack.enter_async_context(runner.users(release.name))
        await run(previous, "pullback", "protect", "--all", "--yes")
        await asyncio.gather(*(release.deploy() for release in running))
        await until(lambda: all(release.weight() for release in running), "the first weights")
        await run(previous, "pullback", "pause", "--all", "--reason=database incident", in_namespace)
        weights = {release: release.weight() for release in running} | dict.fromkeys(later, 0)

        async def watch_weights():
            while True:
                for release, weight in weights.items():
                    assert release.weight() <= weight, f"{release.name}: {await runner.installation.log(release.name)}"
                await asyncio.sleep(0.2)

        async with asyncio.TaskGroup() as tasks:
            watching = tasks.create_task(watch_weights())
            report("helm upgrade")
            earlier_pods = set(await runner.installation.pods())
            await runner.installation.upgrade()

            async def have_earlier_pods_ended():
                return earlier_pods.isdisjoint(await runner.installation.pods())

            # Until then, the previous version can lead, and it gives a new version of a Rollout its first step.
            await eventually(have_earlier_pods_ended, within=60, every=1)
            await asyncio.gather(*(release.deploy() for release in later), asyncio.sleep(FROZEN_SECONDS))
            watching.cancel()
        assert "database incident" in await run(target, "pullback", "status", in_namespace)
        assert {answer.version for release in later for answer in users[release].answers} == {STABLE}

        await run(target, "pullback", "resume", "--all", in_namespace)
        await until(lambda: all(one.get_only(NEW, 5) for one in users.values()), "the promotions", 300)

    for release, its_users in users.items():
        assert not unexplained_failures(its_users), release.name
