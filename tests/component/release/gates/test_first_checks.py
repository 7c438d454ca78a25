"""Under Flagger, a version passes its checks before its first request, however its release has begun (invariant 26)."""

import asyncio
import contextlib
import datetime

import pytest

from daemon.cluster.policy.revisions import MIN_RUN_INTERVAL
from daemon.kubernetes.flagger.canary import build_webhooks
from daemon.oncall.notices.policy import revision_notices
from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import ROUTES
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.daemon_with_flagger import weight_increases
from tests.support.cluster.staged_release_setup import run_staged_release

RECOMMENDED = [hook["type"] for hook in build_webhooks("http://pullback", "shop", "password")]
PREVIEW = {"hosts": ["preview.example"], "http": [{"route": [{"destination": {"host": "podinfo-canary"}}]}]}
each_gate = pytest.mark.parametrize("gate", ["confirm_rollout", "pre_rollout"])


@pytest.fixture
def start(cluster, setup, tmp_path):
    """Version 2 has passed the check of one gate. It has 5%, and an opt-in route."""

    @contextlib.asynccontextmanager
    async def start_release(gate):
        groups = {"gates": {"profiles": {"default": {gate: ["smoke"]}}}, "arguments": {"soak": 0, "approval": "none"}}
        async with run_staged_release(cluster, setup, tmp_path, **groups) as release:
            await release.system.restart_with(RECOMMENDED)
            await release.tick_until_weight(5)
            route = builders.virtual_service(setup.namespace) | {"metadata": {"name": "preview"}, "spec": PREVIEW}
            await setup.create(ROUTES, route)
            yield release

    return start_release


async def wait_for_preview(release, host):
    async def has_host():
        (rule,) = (await release.setup.get(ROUTES, "preview"))["spec"]["http"]
        return rule["route"][0]["destination"]["host"] == host

    await eventually(has_host, within=20)


async def wait_for_refusal(release, webhook):
    async def is_refused():
        return await release.closed_reason(webhook) == "check-failed"

    await eventually(is_refused, within=20)


async def assert_waits_for_its_check(release):
    assert weight_increases(await release.system.tick(4)) == []
    await wait_for_preview(release, "podinfo-primary")
    release.stub.smoke_status = 200
    await release.tick_until_weight(5)
    await wait_for_preview(release, "podinfo-canary")


@each_gate
async def test_a_second_commit_loses_the_traffic_at_once_and_waits_for_its_check(start, gate):
    async with start(gate) as release:
        release.stub.smoke_status = 503
        await release.system.simulator.deploy("3")

        # Flagger has not noticed the commit yet.
        await eventually(release.system.is_at_zero, within=20)
        await wait_for_preview(release, "podinfo-primary")
        assert await release.closed_reason("confirm-promotion") == "check-running"

        await assert_waits_for_its_check(release)


@each_gate
async def test_a_commit_while_the_daemon_restarts_waits_for_its_check(start, gate):
    async with start(gate) as release:
        await release.system.stop()
        release.stub.smoke_status = 503
        await release.system.simulator.deploy("3")
        await release.system.tick(2)
        await release.system.start()

        await assert_waits_for_its_check(release)


@each_gate
async def test_a_version_that_has_failed_its_check_waits_again_in_a_retry(start, gate):
    async with start(gate) as release:
        release.stub.smoke_status = 503
        for version in ("3", "4"):
            await release.system.simulator.deploy(version)
            await release.system.tick(2)
            await wait_for_refusal(release, "confirm-traffic-increase")
        await asyncio.sleep(MIN_RUN_INTERVAL.total_seconds())  # real Flagger needs longer between two attempts
        await release.system.simulator.deploy("3")

        await assert_waits_for_its_check(release)


@each_gate
async def test_each_later_gate_waits_for_the_check_and_a_person_is_told(start, setup, monkeypatch, gate):
    """An A/B test asks only pre-rollout before its first request, and blue-green only confirm-promotion."""

    async def is_notified():
        async with setup.http.get(f"/api/v1/namespaces/{setup.namespace}/events") as response:
            return "has waited at confirm-promotion" in await response.text()

    monkeypatch.setattr(revision_notices, "_FAILED_CHECK_DELAY", datetime.timedelta())
    async with start(gate) as release:
        release.stub.smoke_status = 503
        await release.system.simulator.deploy("3")
        await release.tick_until_weight(0)
        await release.tick()

        await wait_for_refusal(release, "pre-rollout")
        await wait_for_refusal(release, "confirm-promotion")
        await eventually(is_notified, within=20)


async def test_an_undo_during_a_release_waits_for_no_check_that_it_has_passed_before(start):
    async with start("confirm_rollout") as release:
        await release.tick_until("Succeeded")
        for version, phase in (("3", "Succeeded"), ("4", "Progressing")):
            await release.system.simulator.deploy(version)
            await release.tick_until_weight(5)
            await release.tick_until(phase)
        release.stub.smoke_status = 503

        await release.system.simulator.deploy("2")

        await release.tick_until("Succeeded", within=20)


async def test_the_return_of_the_stable_version_ends_a_release_whose_check_has_failed(start):
    async with start("confirm_rollout") as release:
        release.stub.smoke_status = 503
        await release.system.simulator.deploy("3")
        await release.system.tick(2)
        await wait_for_refusal(release, "confirm-traffic-increase")
        await release.record("Analysing")  # with real Flagger, the failed version lasts for at least an interval

        await release.system.simulator.deploy("1")

        await release.tick_until("Succeeded", within=20)
