"""Builds what compares the requests of canaries with those of stable."""

import contextlib

import aiohttp

from daemon import protocols
from daemon.app.cluster_view import ClusterView
from daemon.app.dependencies import Dependencies, cpu_time
from daemon.app.lifecycle import Lifecycle
from daemon.clients.pod_metrics import PodMetricsClient
from daemon.controller.gate_context import GateContext
from daemon.controller.leader_election import LeaderElector
from daemon.controller.leader_tasks import LeaderTask, LeaderTaskRunner
from daemon.controller.query_service import DETECTION_GATE
from daemon.controller.request_monitor import MonitorTiming, RequestMonitor
from daemon.controller.request_readers import GatewayReader
from daemon.controller.revision_recorder import CURRENT_REVISION, RevisionRecorder
from daemon.controller.rollback_triggers import DetectionTask
from daemon.kubernetes import rollback_client
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.informer import Informers
from daemon.kubernetes.pod_client import PodClient, find_gateways
from daemon.model.canary import Canary
from daemon.model.gate import CheckResult
from daemon.model.revision import CheckRecord
from daemon.policy.timeline import PendingEntries
from daemon.settings import Settings
from daemon.settings.analysis import CounterSource, DetectionMode

_CONNECTIONS = 128


def build_sources(
    settings: Settings, client: KubernetesClient, session: aiohttp.ClientSession
) -> tuple[PodClient | None, PodMetricsClient, GatewayReader | None]:
    """What reads the pods of canaries, and the gateways. None for a source that is not used."""
    configured = settings.detection
    metrics = PodMetricsClient(session, timeout=configured.timeout)
    pods = PodClient(client, port=configured.port, path=configured.path)
    gateways = configured.used_gateways
    reader = GatewayReader(lambda: find_gateways(client, gateways), metrics.read_gateway) if gateways else None
    return None if configured.source is CounterSource.GATEWAYS else pods, metrics, reader


async def build_monitor(
    settings: Settings,
    dependencies: Dependencies,
    view: ClusterView,
    client: KubernetesClient,
    recorder: RevisionRecorder,
    observer: protocols.Observer,
    stack: contextlib.AsyncExitStack,
) -> RequestMonitor | None:
    """None if ``detection.mode`` is off. ``stack`` closes the connections to the pods."""
    configured = settings.detection
    if configured.mode is DetectionMode.OFF:
        return None
    # Without proxies and cookies: the addresses are those of pods.
    connector = aiohttp.TCPConnector(limit=_CONNECTIONS)
    session = aiohttp.ClientSession(connector=connector, cookie_jar=aiohttp.DummyCookieJar())
    await stack.enter_async_context(session)
    pods, metrics, gateways = build_sources(settings, client, session)
    monitor = RequestMonitor(
        store=view.store,
        weight=view.snapshots.weight,
        pods=pods,
        metrics=metrics,
        gateways=gateways,
        observer=observer,
        cpu_time=cpu_time,
        limits=configured.limits,
        timing=MonitorTiming(configured.interval, configured.cpu_share),
    )

    def report(canary: Canary, result: CheckResult) -> None:
        record = CheckRecord(DETECTION_GATE, "requests", result.state, result.detail, dependencies.clock.now())
        recorder.add_entries(canary.ref, CURRENT_REVISION, PendingEntries(checks=(record,)))

    monitor.report = report
    return monitor


def build_detection_tasks(
    settings: Settings,
    dependencies: Dependencies,
    view: ClusterView,
    client: KubernetesClient,
    monitor: RequestMonitor | None,
) -> tuple[LeaderTask, ...]:
    """The leader task that rolls back. Empty unless ``detection.mode`` is act."""
    if monitor is None or settings.detection.mode is not DetectionMode.ACT:
        return ()
    return (
        DetectionTask(
            store=view.store,
            monitor=monitor,
            rollback_client=rollback_client.KubernetesRollbackClient(client),
            clock=dependencies.clock,
            dry_run=settings.rollback.dry_run,
        ),
    )


def start_monitor(
    monitor: RequestMonitor | None,
    lifecycle: Lifecycle,
    informers: Informers,
    elector: LeaderElector,
    task_runner: LeaderTaskRunner,
    gates: GateContext,
) -> None:
    """Begins when all objects are known."""
    if monitor is None:
        return
    monitor.is_leader = lambda: elector.is_leading
    monitor.is_held = lambda canary: gates.active_rollback(canary) is not None
    monitor.found = task_runner.enqueue

    async def run() -> None:
        await informers.synced.wait()
        await monitor.run()

    lifecycle.start("request monitor", run())
