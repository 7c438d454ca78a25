"""Pullback cannot read pods and gateway for ten minutes, and loses its leader meanwhile. Five releases are running."""

import asyncio
import contextlib
import json
import os
import shlex
import time

import pytest

from tests.cluster import channels, controllers
from tests.cluster.database import Database
from tests.cluster.runner import prepared, unique_name
from tests.cluster.scenarios import NEW, STABLE, Scenario
from tests.cluster.transcript import OnCall
from tests.cluster.waiting import happens, until

pytestmark = [
    pytest.mark.cluster,
    pytest.mark.timeout(2400),
    pytest.mark.skipif("CLUSTER_CUT_OFF" not in os.environ, reason="needs CLUSTER_CUT_OFF and CLUSTER_RECONNECT"),
]

RELEASES = ("healthy-flagger", "healthy-argo", "healthy-none", "faulty-flagger", "faulty-argo")
BLIND_SECONDS = 600


async def run_named(variable):
    process = await asyncio.create_subprocess_exec(*shlex.split(os.environ[variable]))
    assert await process.wait() == 0


async def prepare(runner, stack, title):
    kind = title.partition("-")[2]
    controller = controllers.BY_NAME[kind](runner.api, unique_name(f"unread-{title}"), Scenario("undisturbed", kind))
    controller.step_seconds = 60
    await controller.create()
    release = OnCall(runner, controller, await stack.enter_async_context(runner.users(controller.name, rate=12)))
    stack.push_async_callback(release.keep_transcript)
    await runner.installation.protect(controller.name)
    return release


async def stay_blind(runner, releases):
    """Returns whether a weight has changed."""

    def read_weights():
        return [release.controller.weight() for release in releases]

    await asyncio.sleep(5)  # a read must time out first
    held = read_weights()
    runner.report(f"The weights are {held}.")
    has_changed = asyncio.create_task(happens(lambda: read_weights() != held, BLIND_SECONDS))
    await asyncio.sleep(100)
    for release in releases:
        assert "cannot judge the canary" in " ".join((await release.status()).split())
        assert len(await channels.messages(runner.api, release.name)) == 1
    assert not await channels.pages(runner.api, "unread-")
    await runner.installation.delete_leader()
    for _ in range(10):  # for its new pod
        await asyncio.sleep(3)
        await run_named("CLUSTER_CUT_OFF")
    return await has_changed


async def expect_end(release):
    began, users, is_faulty = time.time(), release.users, "faulty" in release.name
    await until(lambda: release.controller.has_given_up() or users.get_only(NEW, 5), "the end of the release", 600)
    assert bool(release.controller.has_given_up()) == is_faulty
    await until(lambda: users.get_only(STABLE if is_faulty else NEW, 5), "answers of one version")
    assert "weaker source" not in str(await channels.messages(release.api, release.name))
    failed = [answer.sent for answer in users.answers if answer.failed]
    later = sum(sent > began for sent in failed)
    release.runner.report(
        f"{release.name}: ended after {time.time() - began:.0f} s; {len(failed)} failed, {later} since"
    )


async def test_no_release_rises_and_one_person_is_paged(target, report):
    async with prepared(target, report, installs=False) as runner, contextlib.AsyncExitStack() as stack:
        await runner.installation.install({"config.notices.channels.pager.resolve": True})
        releases = await asyncio.gather(*(prepare(runner, stack, title) for title in RELEASES))
        await asyncio.gather(*(release.controller.deploy() for release in releases))
        await until(lambda: all(release.controller.weight() for release in releases), "the first weights")
        try:
            await run_named("CLUSTER_CUT_OFF")
            for release in (release for release in releases if "faulty" in release.name):
                await Database(release.controller, release.users).tell_pods("/database-breaks", NEW)
            assert not await stay_blind(runner, releases)
            await releases[0].status()
            (page,) = await channels.pages(runner.api, "unread-")
            assert "cannot be read" in page
        finally:
            await run_named("CLUSTER_RECONNECT")
        await asyncio.gather(*map(expect_end, releases))
        events = map(json.loads, (await channels.received(runner.api, "unread-"))["/pager"])
        of_sight = [event for event in events if event["dedup_key"].rpartition("/")[2].startswith("unread-")]
        assert [event["event_action"] for event in of_sight] == ["trigger", "resolve"]
