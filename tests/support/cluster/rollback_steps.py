"""Starts a rollback, lets the controller accept it, and waits for its end."""

from typing import Any

from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster.canary_setup import DEPLOYMENTS, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually

CONFIG_MAPS = "/api/v1/namespaces/{}/configmaps"
SHORT_INTERVALS: Any = {"cleanup": {"grace_period": 0.3, "shorten_progress_deadline_after": 0.2}}


async def roll_back(daemon: Daemon, setup: CanarySetup, name: str = "podinfo") -> Json:
    status, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace, name)))
    assert status == 200, answer
    return await setup.record("Proved")


async def accept_failure(setup: CanarySetup, name: str = "podinfo") -> None:
    """Write the status and the replicas that Flagger writes after its rollback webhook has returned 200."""
    await setup.set_status(name, "Failed", weight=0)
    await scale(setup, 0, name)


async def scale(setup: CanarySetup, replicas: int, name: str = "podinfo") -> None:
    await setup.merge(DEPLOYMENTS, f"{name}/scale", {"spec": {"replicas": replicas}})


async def wait_for_completion(setup: CanarySetup, *, cleanup: str = "Done", within: float = 60.0) -> Json:
    """Wait until the only rollback is completed, its cleanup has this state, and all notices are delivered."""
    last = {"Done": "cleaned-up", "ManualAction": "cleanup-failed"}[cleanup]

    async def done() -> Json | None:
        (record,) = await setup.records()
        status = record.get("status", {})
        notices = status.get("notices", [])
        delivered = all(not one.get("pending") and "completed" in one["delivered"] for one in notices)
        # The pager does not receive the last event. The record lists pending notices only when they are due.
        delivered = delivered and all(last in one["delivered"] for one in notices if one["channel"] != "pager")
        is_complete = (
            status.get("cleanup", {}).get("state") == cleanup and delivered and status.get("phase") == "Completed"
        )
        return record if is_complete else None

    record: Json = await eventually(done, within=within)
    return record


async def list_objects(setup: CanarySetup, collection: str) -> list[Json]:
    async with setup.http.get(collection.format(setup.namespace)) as response:
        items: list[Json] = (await response.json())["items"]
        return items


def in_order(keys: list[str], expected: list[str]) -> bool:
    """Return whether the expected keys occur once each, in this order."""
    return [key for key in keys if key in expected] == expected
