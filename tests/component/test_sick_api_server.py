"""Rollbacks while requests to the API server are slow or fail, in virtual time."""

import asyncio
import functools

import pytest

from tests.component import simulated_release
from tests.component.simulated_release import NAMESPACE

ROUTE_WRITES = {"verb": "patch", "resource": "virtualservices", "user_agent": "pullback"}
WEBHOOK_ERROR = 'Internal error occurred: failed calling webhook "validation.istio.io": connection refused'


def run(scenario, folder):
    """Runs a scenario when the canary has traffic and the daemon is idle."""

    async def with_daemon(release):
        async with release.daemon():
            await release.wait_for(lambda: release.weight > 0, within=60)
            await asyncio.sleep(5)
            async with asyncio.TaskGroup() as release_tasks:
                await scenario(release, lambda: release_tasks.create_task(release.send_alert()))
                release.api.faults.clear()

    simulated_release.run_staged(with_daemon, folder, seed=0)


def status(release):
    return next(iter(release.api.list("rollbacks.pullback.dev", NAMESPACE)), {}).get("status", {})


def test_no_route_write_waits_for_a_record_that_hangs(tmp_path):
    async def scenario(release, alert):
        for verb in ("create", "patch"):
            release.api.faults.hang(verb=verb, resource="rollbacks", times=None)
        sending = alert()
        await release.wait_for(lambda: release.weight == 0, within=0.05, every=0.005)
        for _ in range(3):
            await asyncio.sleep(0.7)
            release.set_weight(30)
            await release.wait_for(lambda: release.weight == 0, within=0.35)
        await asyncio.sleep(20)
        assert not sending.done(), "an alert is acknowledged only with its record"

    run(scenario, tmp_path)


def test_a_failed_write_is_repeated_without_any_event(tmp_path):
    async def scenario(release, alert):
        fault = release.api.faults.fail(503, **ROUTE_WRITES, times=None)
        await alert()
        await asyncio.sleep(40)  # the record has its last change long before
        release.api.faults.remove(fault)
        await release.wait_for(lambda: release.weight == 0, within=2.1)

    run(scenario, tmp_path)


def test_routes_that_cannot_be_read_are_not_proved(tmp_path):
    async def scenario(release, alert):
        fault = release.api.faults.fail(503, verb="get", resource="virtualservices", times=None)
        await alert()
        await asyncio.sleep(40)
        assert release.rollbacks == ["Zeroed"]
        release.api.faults.remove(fault)
        await release.wait_for(lambda: release.rollbacks == ["Proved"], within=10)

    run(scenario, tmp_path)


@pytest.mark.parametrize(
    ("add_fault", "within", "cause"),
    [
        (lambda faults: functools.partial(faults.fail, 500, WEBHOOK_ERROR), 1, "validation.istio.io"),
        (lambda faults: faults.hang, 10, "admission webhooks"),
    ],
    ids=["webhook is down", "no answer"],
)
def test_a_write_that_cannot_succeed_is_escalated_with_its_cause(add_fault, within, cause, tmp_path):
    async def scenario(release, alert):
        add_fault(release.api.faults)(**ROUTE_WRITES, times=None)
        alert()
        await release.wait_for(lambda: release.rollbacks == ["Escalated"], within=within)
        assert cause in status(release)["message"]
        release.api.faults.clear()
        await release.wait_for(lambda: release.rollbacks == ["Proved"], within=20)

    run(scenario, tmp_path)
