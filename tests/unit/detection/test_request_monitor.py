"""Which canaries a replica measures."""

import asyncio
import contextlib
import dataclasses
import time
from collections.abc import AsyncIterator
from typing import Any

import pytest

from daemon.detection import request_monitor
from daemon.detection.policy import reports as _reports
from daemon.detection.request_monitor import MonitorTiming, RequestMonitor
from daemon.detection.sampling import request_readers
from daemon.model import protocols
from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.gate import CheckResult
from daemon.model.measurements import MeasuredPod, RequestCounters
from daemon.util import errors
from tests.support.builders import samples
from tests.support.builders.monitors import build_monitor
from tests.support.cluster.daemon_runner import eventually
from tests.support.simulation.network import in_virtual_time


@dataclasses.dataclass
class _Replica(protocols.Observer):
    """The store, the snapshots, the leader status and the observer of a monitor."""

    is_leading: bool = True
    rollback: str | None = None
    reports: list[str] = dataclasses.field(default_factory=list)
    failures: list[BaseException] = dataclasses.field(default_factory=list)

    def requests_compared(self, canary: CanaryRef, result: CheckResult) -> None:
        self.reports.append(result.detail)

    def active_rollback(self, *_: object) -> str | None:
        return self.rollback

    def weight(self, _: object) -> float:
        return 10.0

    def canaries(self) -> list[Canary]:
        return [samples.canary()]

    def canary(self, _: object) -> Canary:
        return samples.canary()

    def workload(self, _: object) -> None:
        return None

    stable_workload = workload

    def own_routes(self, _: object) -> tuple[()]:
        return ()

    routes_to = revisions = records = own_routes

    def services(self, _: object) -> dict[str, Any]:
        return {}

    def reconcile_failed(self, canary: CanaryRef, error: BaseException) -> None:
        self.failures.append(error)


class _Pods:
    """Implements ``PodClient`` and ``PodMetrics``."""

    def __init__(self) -> None:
        self.reads = 0
        self.running = True
        self.lists_fail = False
        self.problem: errors.ExternalError | None = None

    async def find_pods(self, canary: Canary, workload: Workload | None, *, stable: bool) -> tuple[MeasuredPod, ...]:
        if self.lists_fail:
            raise errors.Unavailable("the API server is overloaded")
        return (MeasuredPod("stable" if stable else "canary", ()),) if self.running else ()

    async def read(self, pod: MeasuredPod) -> RequestCounters:
        self.reads += 1
        if self.problem is not None:
            raise self.problem
        return RequestCounters(self.reads * 10.0)


@contextlib.asynccontextmanager
async def _running(pods: _Pods, replica: Any) -> AsyncIterator[RequestMonitor]:
    monitor = build_monitor(
        replica, pods=pods, metrics=pods, cpu_time=time.thread_time, timing=MonitorTiming(0.02), acts=False
    )
    task = asyncio.create_task(monitor.run())
    try:
        yield monitor
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
    assert replica.failures == []


@in_virtual_time
async def test_only_the_leader_measures_unless_a_check_asks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(request_monitor, "_FIND_CANARIES_SECONDS", 0.01)
    pods, replica = _Pods(), _Replica(is_leading=False)
    async with _running(pods, replica) as monitor:

        async def measured() -> bool:
            return bool(monitor.measurements())

        await asyncio.sleep(0.1)
        assert pods.reads == 0
        replica.is_leading = True
        await eventually(measured)
        replica.is_leading = False

        async def forgotten() -> bool:
            return not monitor.measurements()

        await eventually(forgotten)
        monitor.compare(samples.canary(), 10.0, 0.01, 0.99)
        await eventually(measured)


@in_virtual_time
async def test_a_canary_with_an_active_rollback_is_not_measured(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(request_monitor, "_FIND_CANARIES_SECONDS", 0.01)
    pods = _Pods()
    async with _running(pods, _Replica(rollback="podinfo-1")):
        await asyncio.sleep(0.1)
        assert pods.reads == 0


async def test_a_problem_that_has_changed_is_reported_soon(monkeypatch: pytest.MonkeyPatch) -> None:
    """At the start of a revision its pods do not run yet. The report must not say this for a minute."""
    monkeypatch.setattr(request_monitor, "_FIND_CANARIES_SECONDS", 0.01)
    monkeypatch.setattr(_reports, "_CHANGE_REPORT_SECONDS", 0.01)
    monkeypatch.setattr(request_readers, "_LIST_AFTER_CHANGE_SECONDS", 0.01)
    pods, reports = _Pods(), list[str]()
    pods.running = False
    async with _running(pods, _Replica(reports=reports)):

        async def reported() -> int:
            return len(reports)

        await eventually(reported)
        assert reports == ["not compared, because no pod of canary runs"]
        pods.running = True
        pods.problem = errors.Unavailable("no metrics")

        async def reported_again() -> bool:
            return len(reports) > 1

        await eventually(reported_again, within=20)
        assert reports[1] == "no pod of canary can be read: no metrics"


@in_virtual_time
async def test_a_failed_list_does_not_pause_the_measurement_of_known_pods(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(request_monitor, "_FIND_CANARIES_SECONDS", 0.01)
    monkeypatch.setattr(request_readers, "_LIST_AGAIN_SECONDS", 0.01)
    pods = _Pods()
    async with _running(pods, _Replica()):

        async def read_again() -> bool:
            return pods.reads > known + 10

        known = 0
        await eventually(read_again)
        pods.lists_fail = True
        await asyncio.sleep(0.2)
        known = pods.reads
        await eventually(read_again, within=2.0)


@in_virtual_time
async def test_pods_are_read_rarely_until_a_decision_depends_on_them() -> None:
    class Expensive(_Pods):
        async def read(self, pod: MeasuredPod) -> RequestCounters:
            await asyncio.sleep(0.04)
            return await super().read(pod)

    pods = Expensive()
    async with _running(pods, _Replica()) as monitor:
        await asyncio.sleep(5)
        pods.reads = 0
        await asyncio.sleep(20)
        reporting, pods.reads = pods.reads, 0
        monitor.compare(samples.canary(), 10.0, 0.01, 0.99)
        await asyncio.sleep(20)
    assert 0 < 4 * reporting <= pods.reads <= 22
