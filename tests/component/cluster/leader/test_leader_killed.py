"""SIGKILL of the leader after each step of a rollback. The other replica completes it, and sends no notice twice.

After SIGSTOP and SIGCONT, the old leader detects that it is not the leader any more.
"""

import asyncio
import signal
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.replica_process import replica
from tests.support.cluster.rollback_steps import accept_failure, in_order, wait_for_completion
from tests.support.servers import notifier_servers
from tests.support.servers.notice_setup import notice_servers

STEPS: dict[str, Callable[[Json], Any]] = {
    "decided": lambda status: status.get("startedAt"),
    "zeroed": lambda status: status.get("zeroedAt"),
    "notice started": lambda status: any(one.get("inFlight") for one in status.get("notices", [])),
    "notice delivered": lambda status: any(one.get("delivered") for one in status.get("notices", [])),
    "evidence stored": lambda status: status.get("evidence"),
    "cleanup started": lambda status: status.get("cleanup"),
    "proved": lambda status: status.get("provedAt"),
    "completed": lambda status: status.get("completedAt"),
}


@pytest.mark.parametrize("step", STEPS)
async def test_after_a_kill_at_any_step_the_other_replica_completes_the_rollback_without_repeated_notices(
    step: str, cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    async with notice_servers(tmp_path) as channels, replica(cluster, tmp_path, channels) as leader:
        await eventually(leader.is_leader)
        async with replica(cluster, tmp_path, channels) as follower:
            await follower.http.post("/webhooks/alertmanager", json=builders.webhook(builders.alert(setup.namespace)))

            async def is_at_zero() -> bool:
                return await setup.weights() == [100, 0]

            async def is_step_done() -> bool:
                records = await setup.records()
                return bool(records and STEPS[step](records[0].get("status", {})))

            if step == "completed":
                await setup.record("Proved")
                await accept_failure(setup)
            await eventually(is_step_done, every=0.002)
            await leader.kill()
            assert await setup.weights() == [100, 0]
            if step != "completed":
                await setup.set_weight(30)  # without a leader, the other replica still corrects the weight
                await eventually(is_at_zero)
                await setup.record("Proved")
                await accept_failure(setup)
            await wait_for_completion(setup)
            await eventually(follower.is_leader)

            async def has_evidence() -> bool:
                return "configMap" in (await setup.record())["status"].get("evidence", {})

            await eventually(has_evidence)
        assert len(channels.slack.cards) == 1
        assert len({event["dedup_key"] for event in channels.pager.events}) == 1
        actions = [event["event_action"] for event in channels.pager.events]
        assert actions.count("trigger") <= 2, "a repetition has the same key"
        assert actions.count("resolve") in {1, 2}
        assert in_order(channels.event_keys(), ["decided", "zeroed", "proved", "completed"])
        assert len(channels.webhook.repeated) <= 1, "only a notice that was in progress can be repeated"


@pytest.mark.parametrize("step", ["zeroed", "notice started", "evidence stored", "proved"])
async def test_a_leader_that_was_stopped_does_nothing_after_the_other_replica_has_completed_the_rollback(
    step: str, cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    async with notice_servers(tmp_path) as channels, replica(cluster, tmp_path, channels) as leader:
        await eventually(leader.is_leader)
        if step == "notice started":
            channels.slack.fail(notifier_servers.HANG)  # the leader stops during a notice
        async with replica(cluster, tmp_path, channels) as follower:
            await follower.http.post("/webhooks/alertmanager", json=builders.webhook(builders.alert(setup.namespace)))

            async def is_step_done() -> bool:
                records = await setup.records()
                return bool(records and STEPS[step](records[0].get("status", {})))

            await eventually(is_step_done, every=0.002)
            leader.send(signal.SIGSTOP)
            assert await setup.weights() == [100, 0]
            await setup.record("Proved")
            await accept_failure(setup)
            before = await wait_for_completion(setup)
            request_counts = [len(one.requests) for one in (channels.slack, channels.pager, channels.webhook)]
            leader.send(signal.SIGCONT)
            await eventually(leader.is_ready)
            await asyncio.sleep(2.0)
            assert await follower.is_leader()
            assert not await leader.is_leader()
            assert [len(one.requests) for one in (channels.slack, channels.pager, channels.webhook)] == request_counts
            (after,) = await setup.records()
            assert after["status"] == before["status"]
