"""Several replicas: all of them handle alerts, and one of them is the leader."""

import asyncio
import contextlib
import datetime
import json
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest

from daemon.oncall.notices.policy import unrecorded_notices
from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.support.builders import objects as builders
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually, running
from tests.support.cluster.daemon_with_flagger import stays_false
from tests.support.cluster.proxied import through_proxy
from tests.support.cluster.rollback_steps import SHORT_INTERVALS, accept_failure, in_order, wait_for_completion
from tests.support.servers.notice_setup import NoticeServers, notice_servers
from tests.support.servers.tcp_proxy import Mode, Proxy

EVENT_KEYS = ["decided", "zeroed", "proved", "completed"]


async def is_leader(daemon: Daemon) -> bool:
    _, metrics = await daemon.get("/metrics")
    return "pullback_leader 1.0" in metrics


@contextlib.asynccontextmanager
async def run_replicas(
    cluster: Cluster, folder: Path, channels: NoticeServers, **more: Any
) -> AsyncIterator[tuple[Daemon, Daemon, Proxy]]:  # fmt: skip
    """Run two replicas, with a proxy between the leader and the API server."""
    settings: Any = {**SHORT_INTERVALS, "notices": channels.notices, **more}
    async with Proxy(cluster.url) as proxy:
        first = through_proxy(cluster, proxy, folder / "first")
        async with running(first, folder / "first", kubernetes={"timeout": 0.4}, **settings) as leader:
            await eventually(lambda: is_leader(leader))
            async with running(cluster, folder, **settings) as follower:
                yield leader, follower, proxy


async def test_a_follower_handles_an_alert_and_the_leader_sends_the_notices(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    async with notice_servers(tmp_path) as channels, run_replicas(cluster, tmp_path, channels) as (leader, follower, _):
        assert not await is_leader(follower)
        status, answer = await follower.alert(builders.webhook(builders.alert(setup.namespace)))
        assert (status, answer["alerts"][0]["reason"]) == (200, "alert-fires")
        assert await setup.weights() == [100, 0]
        await setup.record("Proved")
        # The other Alertmanager sends the same alert to the other replica.
        _, answer = await leader.alert(builders.webhook(builders.alert(setup.namespace)))
        assert answer["alerts"][0]["reason"] == "already-rolling-back"
        for replica in (leader, follower):
            assert (await replica.hook("rollback", builders.hook(setup.namespace)))[0] == 200
            assert (await replica.hook("confirm-traffic-increase", builders.hook(setup.namespace)))[0] == 403
        await accept_failure(setup)
        await wait_for_completion(setup)
        assert len(channels.slack.cards) == 1
        assert [event["event_action"] for event in channels.pager.events] == ["trigger", "resolve"]
        assert channels.webhook.repeated == []
        assert len(await setup.records()) == 1


async def test_each_replica_corrects_a_raised_weight(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    await setup.add_canary(weight=25)
    async with notice_servers(tmp_path) as channels, run_replicas(cluster, tmp_path, channels) as (leader, _, proxy):
        await leader.alert(builders.webhook(builders.alert(setup.namespace)))
        await setup.record("Proved")
        proxy.set_mode(Mode.BLACK_HOLE)  # the leader cannot read the cluster any more
        await setup.set_weight(40)

        async def is_at_zero() -> bool:
            return await setup.weights() == [100, 0]

        await eventually(is_at_zero)


async def test_a_rollback_does_not_need_the_leader_and_the_follower_replaces_a_disconnected_leader(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    # After these times the disconnected replica reports its own failed writes. The test counts the record's notices.
    monkeypatch.setattr(unrecorded_notices, "_ESCALATION_SECONDS", 600)
    monkeypatch.setattr(unrecorded_notices, "_PATIENCE_SECONDS", 600)
    await setup.add_canary(weight=25)
    long_lease = {"duration": 5, "renew_deadline": 4}
    async with (
        notice_servers(tmp_path) as channels,
        run_replicas(cluster, tmp_path, channels, lease=long_lease) as (leader, follower, proxy),
    ):
        proxy.set_mode(Mode.BLACK_HOLE)
        status, _ = await follower.alert(builders.webhook(builders.alert(setup.namespace)))
        assert status == 200
        assert await setup.weights() == [100, 0]
        assert not await is_leader(follower), "the rollback does not wait for the leader election"
        # The disconnected replica cannot store the request, and returns an error.
        status, _ = await leader.alert(builders.webhook(builders.alert(setup.namespace)))
        assert status == 503
        await eventually(lambda: is_leader(follower))
        assert not await is_leader(leader), "the old leader stops before the next one starts"
        await setup.record("Proved")
        await accept_failure(setup)
        await wait_for_completion(setup)
        proxy.set_mode(Mode.PASS)
        await asyncio.sleep(1.0)
        assert await is_leader(follower)
        assert not await is_leader(leader)
        assert len(channels.slack.cards) == 1
        assert [event["event_action"] for event in channels.pager.events] == ["trigger", "resolve"]
        assert in_order(channels.event_keys(), EVENT_KEYS)


async def test_after_an_ordinary_stop_the_next_leader_starts_immediately(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    lease: Any = {"duration": 600, "renew_deadline": 500}
    async with running(cluster, tmp_path, lease=lease) as first:
        await eventually(lambda: is_leader(first))
    async with running(cluster, tmp_path, lease=lease) as second:
        await eventually(lambda: is_leader(second), within=60)  # long before the lease expires
    lease = await setup.get("/apis/coordination.k8s.io/v1/namespaces/default/leases", "pullback")
    assert lease["spec"]["leaseTransitions"] >= 1
    assert not lease["spec"].get("holderIdentity")


async def test_without_a_leader_the_weight_is_set_to_zero_and_readyz_contains_a_warning(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    lease: Any = {"namespace": "there-is-no-such-namespace"}
    async with running(cluster, tmp_path, lease=lease) as daemon:
        await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
        await setup.record("Zeroed")
        assert await setup.weights() == [100, 0]
        status, text = await daemon.get("/readyz")
        assert status == 200
        assert "warning: no replica is the leader" in text


async def test_a_resolved_alert_stays_resolved_if_the_response_to_its_pause_was_lost(
    emulator: KubernetesApi, tmp_path: Path
) -> None:
    """One replica writes the pause for the next revision, and the other one receives the resolved alert."""
    cluster = Cluster(emulator.kubeconfig(tmp_path / "kubeconfig"), emulator.url, emulator)
    alert = builders.alert("test", starts_at=datetime.datetime.now(datetime.UTC).isoformat())
    async with cluster.session() as http, running(cluster, tmp_path) as first, running(cluster, tmp_path) as second:
        setup = CanarySetup(http, "test")
        await setup.add_canary()

        async def is_paused(*daemons: Daemon) -> bool:
            answers = [await daemon.get("/api/v1/canaries/test/podinfo") for daemon in daemons]
            return all(json.loads(canary)["alerts"] for _, canary in answers)

        emulator.faults.lose_response(verb="patch", resource="canaries")
        assert (await first.alert(builders.webhook(alert)))[0] == 200
        await eventually(lambda: is_paused(first, second))
        assert (await second.alert(builders.webhook(alert | {"status": "resolved"})))[0] == 200
        await stays_false(lambda: is_paused(second), within=1)
