"""SIGKILL of the leader between two related writes. The next leader completes or reverts them."""

import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster.api import TEST_NAMESPACE, Cluster
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, ROLLBACKS, CanarySetup
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.replica_process import Replica, replica
from tests.support.cluster.rollback_steps import CONFIG_MAPS, accept_failure, list_objects, scale
from tests.support.servers.notice_setup import notice_servers

SHORTEN_DEADLINE: Any = {"grace_period": 0.3, "shorten_progress_deadline": True, "shorten_progress_deadline_after": 0.2}
"""The lease expires later than these times, so a shortened deadline has expired when the next leader starts."""


@dataclass(frozen=True, slots=True)
class Replicas:
    """The leader, the other replica, and an API server with fault injection."""

    setup: CanarySetup
    api: KubernetesApi
    leader: Replica
    follower: Replica

    async def roll_back(self) -> None:
        body = builders.webhook(builders.alert(self.setup.namespace))
        async with self.follower.http.post("/webhooks/alertmanager", json=body) as response:
            assert response.status == 200, await response.text()
        await self.setup.record("Proved")

    async def kill_leader_when(self, condition: Callable[[], Awaitable[Any]]) -> None:
        """Kill the leader when the condition is true, and wait for the next leader."""
        await eventually(condition)
        await self.leader.kill()
        self.api.faults.clear()
        await eventually(self.follower.is_leader)

    async def status(self, field: str) -> Json:
        (record,) = await self.setup.records()
        found: Json = record.get("status", {}).get(field) or {}
        return found


@pytest.fixture
async def shop(emulator: KubernetesApi, tmp_path: Path) -> AsyncIterator[tuple[Cluster, CanarySetup]]:
    cluster = Cluster(emulator.kubeconfig(tmp_path / "kubeconfig"), emulator.url, emulator)
    async with cluster.session() as http:
        setup = CanarySetup(http, TEST_NAMESPACE)
        await setup.add_canary(weight=25)
        yield cluster, setup


@contextlib.asynccontextmanager
async def run_replicas(shop: tuple[Cluster, CanarySetup], folder: Path, **more: Json) -> AsyncIterator[Replicas]:
    cluster, setup = shop
    assert cluster.emulator is not None
    async with notice_servers(folder) as channels, replica(cluster, folder, channels, **more) as leader:
        await eventually(leader.is_leader)
        async with replica(cluster, folder, channels, **more) as follower:
            yield Replicas(setup, cluster.emulator, leader, follower)


async def make_pods_unready(setup: CanarySetup, deadline: int = 600) -> None:
    """Create a canary whose pods are not ready. Flagger waits until its deadline."""
    await setup.merge(CANARIES, "podinfo", {"spec": {"progressDeadlineSeconds": deadline}})
    await setup.merge(DEPLOYMENTS, "podinfo/status", {"status": {"replicas": 2, "readyReplicas": 0}})


async def deadline_is(setup: CanarySetup, expected: int) -> bool:
    found = await setup.get(CANARIES, "podinfo")
    return bool(found["spec"]["progressDeadlineSeconds"] == expected)


async def test_a_deadline_that_is_recorded_but_not_shortened_is_shortened_by_the_next_leader(
    shop: tuple[Cluster, CanarySetup], tmp_path: Path
) -> None:
    await make_pods_unready(shop[1])
    async with run_replicas(shop, tmp_path, cleanup=SHORTEN_DEADLINE) as replicas:
        replicas.api.faults.hang(verb="patch", resource="canaries", times=None)
        await replicas.roll_back()

        async def is_recorded() -> bool:
            return bool((await replicas.status("cleanup")).get("deadlineOverride"))

        await replicas.kill_leader_when(is_recorded)
        await eventually(lambda: deadline_is(replicas.setup, 1))

        async def is_set_recorded() -> bool:
            return bool((await replicas.status("cleanup"))["deadlineOverride"].get("setAt"))

        await eventually(is_set_recorded)
        override = (await replicas.status("cleanup"))["deadlineOverride"]
        assert override["original"] == 600
        assert not override.get("restoredAt")
        await accept_failure(replicas.setup)
        await eventually(lambda: deadline_is(replicas.setup, 600))


async def test_a_deadline_that_is_shortened_but_not_recorded_is_restored_by_the_next_leader(
    shop: tuple[Cluster, CanarySetup], tmp_path: Path
) -> None:
    await make_pods_unready(shop[1])
    async with run_replicas(shop, tmp_path, cleanup=SHORTEN_DEADLINE) as replicas:
        replicas.api.faults.lose_response(verb="patch", resource="canaries", times=None)
        await replicas.roll_back()
        await replicas.kill_leader_when(lambda: deadline_is(replicas.setup, 1))
        await accept_failure(replicas.setup)
        await eventually(lambda: deadline_is(replicas.setup, 600))


async def test_a_scale_down_that_is_recorded_but_not_done_is_done_once_by_the_next_leader(
    shop: tuple[Cluster, CanarySetup], tmp_path: Path
) -> None:
    async with run_replicas(shop, tmp_path) as replicas:
        await replicas.roll_back()
        await scale(replicas.setup, 2)
        replicas.api.faults.hang(verb="patch", resource="deployments", subresource="scale", times=None)
        await replicas.setup.set_status("podinfo", "Failed", weight=0)

        async def is_recorded() -> bool:
            return (await replicas.status("cleanup")).get("scaledFrom") == 2

        await replicas.kill_leader_when(is_recorded)

        async def is_done() -> bool:
            return (await replicas.status("cleanup")).get("state") == "Done"

        await eventually(is_done)
        cleanup = await replicas.status("cleanup")
        assert (cleanup["scaledFrom"], cleanup["scaledDown"]) == (2, 1)
        assert (await replicas.setup.get(DEPLOYMENTS, "podinfo"))["spec"]["replicas"] == 0


async def test_a_scale_down_that_is_done_but_not_recorded_is_reverted_for_a_new_revision(
    shop: tuple[Cluster, CanarySetup], tmp_path: Path
) -> None:
    async with run_replicas(shop, tmp_path) as replicas:
        await replicas.roll_back()
        await scale(replicas.setup, 2)
        replicas.api.faults.lose_response(verb="patch", resource="deployments", subresource="scale", times=None)
        await replicas.setup.set_status("podinfo", "Failed", weight=0)

        async def replicas_are(expected: int) -> bool:
            found: Json = await replicas.setup.get(DEPLOYMENTS, "podinfo")
            return bool(found["spec"]["replicas"] == expected)

        await replicas.kill_leader_when(lambda: replicas_are(0))
        started_at = builders.canary_status("Progressing", revision="rev3")["lastTransitionTime"]
        await replicas.setup.set_status(phase="Progressing", revision="rev3", began=started_at)
        await eventually(lambda: replicas_are(2))


async def test_evidence_that_is_written_but_not_recorded_is_found_by_the_next_leader(
    shop: tuple[Cluster, CanarySetup], tmp_path: Path
) -> None:
    async with run_replicas(shop, tmp_path, evidence={"timeout": 4}) as replicas:
        replicas.api.faults.slow(1.5, verb="create", resource="configmaps")
        await replicas.roll_back()
        # The record contains nothing about the evidence yet.
        replicas.api.faults.hang(verb="patch", resource="rollbacks", subresource="status", times=None)

        async def written() -> list[Json]:
            return await list_objects(replicas.setup, CONFIG_MAPS)

        await replicas.kill_leader_when(written)
        (evidence,) = await written()
        assert evidence["metadata"]["name"].endswith("-evidence")

        async def recorded() -> Json:
            return await replicas.status("evidence")

        await eventually(recorded)
        assert (await recorded())["configMap"] == evidence["metadata"]["name"]
        assert [one["metadata"]["uid"] for one in await written()] == [evidence["metadata"]["uid"]]


async def test_the_next_leader_restores_the_deadline_of_a_rollback_that_was_deleted_without_a_leader(
    shop: tuple[Cluster, CanarySetup], tmp_path: Path
) -> None:
    await make_pods_unready(shop[1])
    async with run_replicas(shop, tmp_path, cleanup=SHORTEN_DEADLINE) as replicas:
        await replicas.roll_back()
        await eventually(lambda: deadline_is(replicas.setup, 1))
        await replicas.leader.kill()
        (record,) = await replicas.setup.records()
        await replicas.setup.delete(ROLLBACKS, record["metadata"]["name"])
        await eventually(lambda: deadline_is(replicas.setup, 600))
        assert await replicas.follower.is_leader()
