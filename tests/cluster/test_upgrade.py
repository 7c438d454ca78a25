"""`helm upgrade` from the previous version, whose own command has protected the canaries."""

import asyncio
import contextlib
import dataclasses
import os
from pathlib import Path

import pytest

from tests.cluster import controllers, manifests
from tests.cluster.commands import run
from tests.cluster.installation import IN_NAMESPACE, image_values
from tests.cluster.runner import prepared, unique_name
from tests.cluster.scenarios import CONTROLLERS, NEW, STABLE, Scenario
from tests.cluster.stories import unexplained_failures
from tests.cluster.waiting import until

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(1800)]


@pytest.fixture
def previous(target):
    checkout, image = os.environ.get("CLUSTER_PREVIOUS_CHECKOUT"), os.environ.get("CLUSTER_PREVIOUS_IMAGE")
    if not (checkout and image):
        pytest.skip("needs CLUSTER_PREVIOUS_CHECKOUT and CLUSTER_PREVIOUS_IMAGE")
    return dataclasses.replace(target, checkout=Path(checkout), image=image)


def each_controller(api, behavior):
    return [controllers.BY_NAME[one](api, unique_name(one), Scenario(behavior, one)) for one in CONTROLLERS]


def is_paused(api, rollout):
    return api.objects("Rollout")[rollout]["spec"].get("paused")


def read_records(api):
    return {
        one["metadata"]["uid"]: (one["spec"], one["status"]["zeroedAt"]) for one in api.objects("Rollback").values()
    }


async def test_an_upgrade_loses_nothing_and_fails_no_request(target, previous, report):
    async with prepared(target, report, version=previous) as runner, contextlib.AsyncExitStack() as stack:
        api, users = runner.api, {}
        failing = controllers.StageDriver(api, unique_name("failing"), Scenario("errors", "none"))
        healthy, failing_later = each_controller(api, "undisturbed"), each_controller(api, "errors")
        held = each_controller(api, "mildly-slow")

        async def set_up(release):
            await runner.take_turn()
            await release.create()
            users[release] = await stack.enter_async_context(runner.users(release.name))

        async def fail(release):
            await release.deploy()
            await until(lambda: any(one.failed for one in users[release].answers), "a failed request")
            await until(lambda: release.has_given_up() and users[release].get_only(STABLE, 3), "the rollback")

        await asyncio.gather(*map(set_up, (failing, *healthy, *failing_later, *held)))
        await run(previous, "pullback", "protect", "--all", "--yes")
        await asyncio.gather(*(one.deploy() for one in held))
        rollout = held[CONTROLLERS.index("argo")].name
        await until(lambda: is_paused(api, rollout), "the previous version to hold the Rollout")
        await asyncio.gather(fail(failing), *(one.deploy() for one in healthy))
        assert all(
            {answer.version for answer in users[one].answers[-50:]} == {STABLE, NEW} for one in (*healthy, *held)
        )
        records = read_records(api)
        users[failing].answers.clear()

        report("helm upgrade")
        options = IN_NAMESPACE, "--reuse-values", "--wait", image_values(target)
        await run(target, "helm", "upgrade", "pullback", "helm/pullback", *options)

        await asyncio.gather(*map(fail, failing_later))
        # The latency rule of the previous version has no bound, and pauses until this command renews it.
        report(await run(target, "pullback", "protect", "--all", "--yes"))
        await until(lambda: all(users[one].get_only(NEW, 5) for one in (*healthy, *held)), "the promotions", 300)
        assert not is_paused(api, rollout)
        assert records.items() <= read_records(api).items()
        assert {one.version for one in users[failing].answers} == {STABLE}
        raised = [{"name": f"{failing.name}-{role}", "port": 80, "weight": 50} for role in ("stable", "canary")]
        await api.patch(manifests.TRAEFIK, "TraefikService", failing.name, weighted={"services": raised})
        await asyncio.sleep(8)
        assert users[failing].get_only(STABLE, 4)
    for release, its_users in users.items():
        assert not unexplained_failures(its_users, None if release.scenario.healthy else NEW), release.name
    report(f"{sum(len(one.answers) for one in users.values())} requests")
