"""Flagger fails a canary by its own criteria. The tasks after it are the same as after other rollbacks."""

import asyncio
from pathlib import Path
from typing import Any

from daemon.rollback import failure_task
from tests.support.builders.tenant_objects import to, virtual_service
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.daemon_with_flagger import DaemonWithFlagger, conditions, run_with_flagger
from tests.support.servers.notice_setup import notice_servers

EMPLOYEES = "podinfo-employees"


async def add_employee_route(setup: CanarySetup) -> None:
    """Create a route of the application with which employees test each revision first."""
    rule = {"match": [{"headers": {"x-employee": {"exact": "true"}}}], "route": [to("podinfo-canary")]}
    await setup.create(ROUTES, virtual_service(EMPLOYEES, rule))


async def read_employee_backend(setup: CanarySetup) -> str:
    found: str = (await setup.get(ROUTES, EMPLOYEES))["spec"]["http"][0]["route"][0]["destination"]["host"]
    return found


async def fail(system: DaemonWithFlagger) -> None:
    system.simulator.stub.answers["rollout"] = 500
    await system.tick_until("Failed")


async def test_a_failure_by_the_criteria_of_flagger_has_the_same_follow_up_as_a_rollback(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with notice_servers(tmp_path) as channels:
        groups = {"notices": channels.notices}
        async with run_with_flagger(cluster, setup, tmp_path, hooks=("rollback", "event"), groups=groups) as system:
            await add_employee_route(setup)
            await fail(system)
            record = await setup.record("Completed")
            assert record["spec"]["trigger"] == "Controller"
            assert record["spec"]["requestedBy"] == "Flagger"
            assert conditions(record)[-1] == ("Completed", "FailureAccepted")
            assert await read_employee_backend(setup) == "podinfo-primary"

            async def has_evidence_and_notices() -> Any:
                evidence = (await setup.record())["status"].get("evidence")
                pages = {event["event_action"] for event in channels.pager.events}
                return (
                    evidence
                    and "completed" in channels.event_keys()
                    and channels.slack.cards
                    and pages == {"trigger", "resolve"}
                )

            await eventually(has_evidence_and_notices)

            system.simulator.stub.answers["rollout"] = 200
            await system.simulator.deploy("3")
            await system.tick(2)

            async def is_restored() -> bool:
                return await read_employee_backend(setup) == "podinfo-canary"

            await eventually(is_restored)
            await system.tick(2)
            assert await read_employee_backend(setup) == "podinfo-canary"
            assert ("RoutesRestored", "NewRevisionBegan") in conditions(await setup.record())
            assert (await system.simulator.weights())[1] > 0


async def test_a_canary_that_fails_after_a_rollback_by_an_alert_has_one_record(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        assert await system.alert() == "ROLL_BACK alert-fires"
        await system.tick_until("Failed")
        record = await setup.record("Completed")
        assert record["spec"]["trigger"] == "Alert"
        await system.restart()
        assert [one["metadata"]["uid"] for one in await setup.records()] == [record["metadata"]["uid"]]


async def test_a_zero_of_another_replica_is_not_recorded_as_a_failure_by_the_criteria_of_flagger(
    cluster, setup, tmp_path, monkeypatch
):
    """The other replica has written the routes, and its record is slow or lost."""
    monkeypatch.setattr(failure_task, "_SLOW_RECORD_SECONDS", 3.0)
    async with run_with_flagger(cluster, setup, tmp_path, hooks=("event",)) as system:
        spec = (await system.simulator.routes())["spec"]
        for backend, weight in zip(spec["http"][-1]["route"], (100, 0), strict=True):
            backend["weight"] = weight
        await asyncio.sleep(1)  # managedFields orders writers by whole seconds
        await setup.merge(ROUTES, "podinfo", {"spec": spec}, manager="pullback")
        system.simulator.stub.answers["rollback"] = 200
        await system.tick_until("Failed")

        record = await setup.record("Completed")

        assert "no record says why Pullback had set it to 0%" in record["spec"]["reason"]
