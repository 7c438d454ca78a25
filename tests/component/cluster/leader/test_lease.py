"""Leader election with a Lease, with the embedded API server or a real one."""

import asyncio
import contextlib
import datetime
import signal
import sys
import time
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass, field
from pathlib import Path

import aiohttp
import pytest

from daemon.app.dependencies import SystemClock, SystemRandom
from daemon.cluster.leader.clients import KubernetesLeaseClient
from daemon.cluster.leader.election import LeaderElector, Leadership
from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import LeaderElectionConfig, LeaderElectionRecord
from daemon.sandbox.kubernetes_api import KubernetesApi
from daemon.util import errors
from tests.support.builders.objects import Json
from tests.support.cluster.api import ROOT, TEST_NAMESPACE, Cluster
from tests.support.cluster.daemon_runner import eventually

NAME = "leader"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/{}/leases"
CONFIG = LeaderElectionConfig(duration=2.0, renew_deadline=1.0, retry=0.2)
EPOCH = datetime.datetime(2024, 5, 1, 12, 30, 0, 123456, tzinfo=datetime.UTC)
NEW = LeaderElectionRecord("a", 15, 0, EPOCH, EPOCH, "")


@dataclass
class Member:
    """Runs a leader elector with its own connection, and records its periods of leadership."""

    identity: str
    cleanup_seconds: float = 0.0
    events: list[tuple[str, str]] = field(default_factory=list)
    started: list[float] = field(default_factory=list)
    cancelled: list[float] = field(default_factory=list)
    ended: list[float] = field(default_factory=list)
    elector: LeaderElector = field(init=False)
    task: asyncio.Task[None] = field(init=False)

    async def work(self, leadership: Leadership) -> None:
        leadership.check()
        self.started.append(time.monotonic())
        try:
            await asyncio.Event().wait()
        finally:
            self.cancelled.append(time.monotonic())
            await asyncio.sleep(self.cleanup_seconds)
            self.ended.append(time.monotonic())

    def report(self, event: str, detail: str) -> None:
        self.events.append((str(event), detail))

    async def is_leader(self) -> bool:
        return self.elector.is_leading and len(self.started) > len(self.ended)

    async def stop(self) -> None:
        self.task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await self.task


@contextlib.asynccontextmanager
async def member(
    kubeconfig: Path, namespace: str, identity: str, *, cleanup_seconds: float = 0.0
) -> AsyncIterator[Member]:
    created_member = Member(identity, cleanup_seconds)
    async with await connect(kubeconfig, agent=identity) as client:
        created_member.elector = LeaderElector(
            client=KubernetesLeaseClient(client, namespace=namespace, name=NAME),
            identity=identity,
            config=CONFIG,
            report=created_member.report,
            clock=SystemClock(),
            random_source=SystemRandom(),
        )
        created_member.task = asyncio.create_task(created_member.elector.run(created_member.work))
        try:
            yield created_member
        finally:
            await created_member.stop()


async def connect(kubeconfig: Path, *, agent: str = "") -> KubernetesClient:
    client = await KubernetesClient.connect(kubeconfig=kubeconfig, context=None, timeout=10)
    if agent:
        client._connection._api.user_agent = f"member/{agent}"  # so that a fault can select this member
    return client


@pytest.fixture
async def lease(cluster: Cluster, namespace: str) -> AsyncIterator[KubernetesLeaseClient]:
    async with await connect(cluster.kubeconfig) as client:
        yield KubernetesLeaseClient(client, namespace=namespace, name=NAME)


async def read_lease(http: aiohttp.ClientSession, namespace: str) -> Json:
    async with http.get(f"{LEASES.format(namespace)}/{NAME}") as response:
        assert response.status == 200, await response.text()
        document: Json = await response.json()
        return document


async def test_a_missing_lease_is_an_error(lease: KubernetesLeaseClient) -> None:
    with pytest.raises(errors.NotFound):
        await lease.read()


async def test_times_in_a_lease_have_a_resolution_of_microseconds(
    lease: KubernetesLeaseClient, http: aiohttp.ClientSession, namespace: str
) -> None:
    created = await lease.create(NEW)

    assert created == await lease.read()
    assert (created.holder, created.duration_seconds, created.acquired_at) == ("a", 15, EPOCH)
    spec = (await read_lease(http, namespace))["spec"]
    assert spec["renewTime"] == "2024-05-01T12:30:00.123456Z"
    assert (spec["leaseDurationSeconds"], spec["leaseTransitions"]) == (15, 0)


async def test_a_lease_that_exists_cannot_be_created(lease: KubernetesLeaseClient) -> None:
    await lease.create(NEW)
    with pytest.raises(errors.AlreadyExists):
        await lease.create(NEW)


async def test_a_replacement_with_an_old_resource_version_is_a_conflict(lease: KubernetesLeaseClient) -> None:
    first = await lease.create(NEW)
    renewed = LeaderElectionRecord("a", 15, 0, EPOCH, EPOCH + datetime.timedelta(seconds=2), first.resource_version)
    second = await lease.replace(renewed)

    assert second.resource_version != first.resource_version
    with pytest.raises(errors.Conflict):
        await lease.replace(LeaderElectionRecord("b", 15, 1, EPOCH, EPOCH, first.resource_version))
    assert (await lease.read()).holder == "a"


async def test_a_replacement_does_not_create_a_deleted_lease(
    lease: KubernetesLeaseClient, http: aiohttp.ClientSession, namespace: str
) -> None:
    first = await lease.create(NEW)
    async with http.delete(f"{LEASES.format(namespace)}/{NAME}") as response:
        assert response.status == 200

    with pytest.raises((errors.Conflict, errors.NotFound)):
        await lease.replace(first)
    with pytest.raises(errors.NotFound):
        await lease.read()


async def test_a_replacement_keeps_the_metadata_of_others(
    lease: KubernetesLeaseClient, http: aiohttp.ClientSession, namespace: str
) -> None:
    await lease.create(NEW)
    label = {"metadata": {"labels": {"team": "payments"}, "annotations": {"note": "ours"}}}
    headers = {"Content-Type": "application/merge-patch+json"}
    async with http.patch(f"{LEASES.format(namespace)}/{NAME}", json=label, headers=headers) as response:
        assert response.status == 200
    await lease.replace(await lease.read())

    metadata = (await read_lease(http, namespace))["metadata"]
    assert metadata["labels"] == {"app.kubernetes.io/managed-by": "pullback", "team": "payments"}
    assert metadata["annotations"] == {"note": "ours"}


async def test_an_empty_lease_has_no_holder(
    lease: KubernetesLeaseClient, http: aiohttp.ClientSession, namespace: str
) -> None:
    empty_lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": NAME}}
    async with http.post(LEASES.format(namespace), json=empty_lease) as response:
        assert response.status == 201
    record = await lease.read()

    assert (record.holder, record.duration_seconds, record.transitions, record.renewed_at) == ("", 0, 0, None)


async def test_a_leader_acquires_renews_and_releases_the_lease(
    cluster: Cluster, lease: KubernetesLeaseClient, http: aiohttp.ClientSession, namespace: str
) -> None:
    async with member(cluster.kubeconfig, namespace, "a") as a:
        await eventually(a.is_leader)
        first = await lease.read()
        assert (first.holder, first.transitions, first.duration_seconds) == ("a", 0, 2)
        await asyncio.sleep(CONFIG.duration + 0.3)
        later = await lease.read()
        assert a.elector.is_leading
        assert later.acquired_at == first.acquired_at
        assert later.renewed_at is not None
        assert first.renewed_at is not None
        assert later.renewed_at > first.renewed_at
        assert later.resource_version != first.resource_version

    assert (len(a.started), len(a.ended)) == (1, 1)
    assert [event for event, _ in a.events] == ["acquired", "released"]
    spec = (await read_lease(http, namespace))["spec"]
    assert (spec.get("holderIdentity", ""), spec["leaseDurationSeconds"], spec["leaseTransitions"]) == ("", 1, 0)


async def test_a_released_lease_is_acquired_immediately(
    cluster: Cluster, lease: KubernetesLeaseClient, namespace: str
) -> None:
    async with member(cluster.kubeconfig, namespace, "a") as a:
        await eventually(a.is_leader)
        async with member(cluster.kubeconfig, namespace, "b") as b:
            await eventually(lambda: _has_read_holder(b, "a"))
            await a.stop()
            stopped = time.monotonic()
            await eventually(b.is_leader)

            assert time.monotonic() - stopped < CONFIG.duration
            assert a.ended[0] <= b.started[0]
            assert (await lease.read()).transitions == 1
            assert ("takeover", "b") not in b.events


async def _has_read_holder(one: Member, holder: str) -> bool:
    return one.elector.holder == holder


async def test_a_lease_that_is_not_renewed_is_acquired_after_its_duration(
    cluster: Cluster, lease: KubernetesLeaseClient, namespace: str
) -> None:
    await lease.create(LeaderElectionRecord("gone", 1, 4, EPOCH, EPOCH, ""))
    started = time.monotonic()
    async with member(cluster.kubeconfig, namespace, "a") as a:
        await eventually(a.is_leader)

        assert a.started[0] - started >= 1.0
        record = await lease.read()
        assert (record.holder, record.transitions) == ("a", 5)


@pytest.fixture
def emulator_kubeconfig(emulator: KubernetesApi, tmp_path: Path) -> Iterator[Path]:
    yield emulator.kubeconfig(tmp_path / "emulated")
    emulator.faults.clear()


@pytest.mark.parametrize("fault", ["fail", "hang", "reset", "lose"])
async def test_a_leader_without_api_access_ends_its_work_before_the_next_one_starts(
    emulator: KubernetesApi, emulator_kubeconfig: Path, fault: str
) -> None:
    async with (
        member(emulator_kubeconfig, TEST_NAMESPACE, "a", cleanup_seconds=0.5) as a,
        member(emulator_kubeconfig, TEST_NAMESPACE, "b") as b,
    ):
        await eventually(lambda: _has_leader(a, b))
        leader, follower = (a, b) if a.elector.is_leading else (b, a)
        leader.cleanup_seconds = 0.5
        await asyncio.sleep(0.5)
        selector: Json = {"resource": "leases", "user_agent": f"member/{leader.identity}", "times": None}
        if fault == "fail":
            emulator.faults.fail(500, **selector)
        elif fault == "lose":
            # The writes succeed, but their responses are lost. The lease is renewed, so the other member must wait.
            emulator.faults.lose_response(**selector, verb="update")
            emulator.faults.hang(**selector)
        else:
            getattr(emulator.faults, fault)(**selector)
        fault_time = time.monotonic()
        await eventually(follower.is_leader)

        assert leader.cancelled[0] - fault_time < CONFIG.duration
        assert leader.ended[0] - leader.cancelled[0] >= 0.5
        assert leader.ended[0] < follower.started[0]
        assert not leader.task.done()
        assert ("lost", "not renewed within 1 s") in leader.events
        emulator.faults.clear()
        await eventually(lambda: _has_read_holder(leader, follower.identity))
        assert len(leader.started) == 1


async def _has_leader(*members: Member) -> bool:
    return any([await one.is_leader() for one in members])


async def test_a_missing_permission_is_reported_once_and_the_lease_is_acquired_later(
    emulator: KubernetesApi, emulator_kubeconfig: Path
) -> None:
    emulator.faults.fail(403, resource="leases", times=None)
    async with member(emulator_kubeconfig, TEST_NAMESPACE, "a") as a:

        async def has_tried_three_times() -> bool:
            return len(emulator.requests.matching(resource="leases", status=403)) >= 3

        await eventually(has_tried_three_times)
        assert [event for event, _ in a.events] == ["failing"]
        assert "403" in a.events[0][1]
        emulator.faults.clear()
        await eventually(a.is_leader)


class LeaderProcess:
    """A separate process that records the times of its leadership."""

    def __init__(self, process: asyncio.subprocess.Process) -> None:
        self._process = process

    @classmethod
    async def start(cls, kubeconfig: Path, namespace: str, identity: str, file: Path) -> LeaderProcess:
        arguments = [str(kubeconfig), namespace, NAME, identity, str(file)]
        arguments += [str(CONFIG.duration), str(CONFIG.renew_deadline), str(CONFIG.retry)]
        command = [sys.executable, "-m", "tests.support.cluster.lease_holder", *arguments]
        return cls(await asyncio.create_subprocess_exec(*command, cwd=ROOT))

    def send(self, number: signal.Signals) -> None:
        self._process.send_signal(number)

    @property
    def ended(self) -> bool:
        return self._process.returncode is not None

    async def stop(self) -> None:
        if not self.ended:
            self.send(signal.SIGCONT)
            self.send(signal.SIGTERM)
        await asyncio.wait_for(self._process.wait(), 10)


def leadership_times(file: Path, identity: str) -> list[float]:
    if not file.exists():
        return []
    lines = (line.split() for line in file.read_text("utf-8").splitlines())
    return [float(leader_time) for leader, leader_time in lines if leader == identity]


async def test_a_stopped_process_is_not_the_leader_after_it_continues(
    cluster: Cluster, namespace: str, tmp_path: Path
) -> None:
    file = tmp_path / "led"

    async def has_led(identity: str, more_than: int = 0) -> bool:
        return len(leadership_times(file, identity)) > more_than

    async with contextlib.AsyncExitStack() as stack:
        first = await LeaderProcess.start(cluster.kubeconfig, namespace, "first", file)
        stack.push_async_callback(first.stop)
        await eventually(lambda: has_led("first", 10))
        second = await LeaderProcess.start(cluster.kubeconfig, namespace, "second", file)
        stack.push_async_callback(second.stop)
        await asyncio.sleep(CONFIG.duration)  # the second process has read the holder of the lease
        first.send(signal.SIGSTOP)
        paused = time.monotonic()
        await eventually(lambda: has_led("second"))
        await asyncio.sleep(max(0.0, paused + 3 * CONFIG.duration - time.monotonic()))
        count = len(leadership_times(file, "second"))
        first.send(signal.SIGCONT)
        await eventually(lambda: has_led("second", count + 20))

        assert not first.ended
        assert max(leadership_times(file, "first")) < min(leadership_times(file, "second"))
