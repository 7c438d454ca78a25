"""Builds the daemon from its settings, runs it and stops it."""

import contextlib
import gc
import importlib.metadata
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from typing import NamedTuple

import aiohttp

from daemon import checks, notifiers, protocols, redaction
from daemon.app.buttons import build_slack_sockets
from daemon.app.cluster_view import ClusterView, build_cluster_view, build_informers
from daemon.app.dependencies import Dependencies
from daemon.app.detection import build_detection_tasks, build_monitor, start_monitor
from daemon.app.gates import (
    build_check_runner,
    build_checks,
    build_finish_task,
    build_gate_service,
    build_query_service,
    build_revision_recorder,
    build_stage_driver,
)
from daemon.app.leader_tasks import build_drift_recorder, build_leader_elector, build_leader_task_runner
from daemon.app.lifecycle import Lifecycle
from daemon.app.rollbacks import build_alert_intake, build_alert_poller, build_work_queues
from daemon.app.server import build_authenticators, build_dashboard, build_server_limits, build_tls_context
from daemon.clients.prometheus import PrometheusTrafficMetrics
from daemon.controller.alert_intake import WatchdogMonitor
from daemon.controller.event_handlers import EventHandlers
from daemon.controller.gitops_task import DriftRecorder
from daemon.controller.leader_election import LeaderElector
from daemon.controller.leader_tasks import LeaderTask
from daemon.controller.query_service import QueryService
from daemon.controller.record_updater import RecordUpdater
from daemon.controller.request_monitor import RequestMonitor
from daemon.controller.revision_recorder import RevisionRecorder, TimelineObserver
from daemon.controller.setup_observers import DrillObserver, RejectedWebhookObserver, last_drills
from daemon.controller.workqueue import WorkQueues
from daemon.controller.zero_proof import MetricCheck
from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.event_recorder import EventRecorder
from daemon.kubernetes.informer import Informers
from daemon.kubernetes.rollback_client import KubernetesRollbackClient
from daemon.model import errors
from daemon.model.canary import Canary
from daemon.notifiers.slack_buttons import SlackSocket
from daemon.server.dependencies import ServerDependencies
from daemon.server.http_server import Server
from daemon.settings import Settings
from daemon.telemetry import observers
from daemon.telemetry.gauges import CanaryMetrics, MetricsSource
from daemon.telemetry.logs import Logs, configure
from daemon.telemetry.metrics import Metrics

_GC_THRESHOLDS = 10_000, 20, 20
"""With Python's defaults, the collector examines all objects whenever a quarter of them is new. With ten thousand
canaries, this blocks everything for a third of a second."""

_BACKGROUND_CONNECTIONS = 8
"""Simultaneous API requests for each of: leader tasks, proofs, and records with checks and Events."""
_LEASE_PATIENCE_SECONDS = 0.2
"""Longest time that the renewal of the lease waits for writes to routes and records."""
_STOP_MARGIN_SECONDS = 5.0
"""Added to the duration of a cleanup before the lifecycle cancels it."""


async def run(settings: Settings, dependencies: Dependencies | None = None) -> int:
    """Runs the daemon until SIGTERM or SIGINT. Returns the exit code."""
    gc.set_threshold(*_GC_THRESHOLDS)
    configure(level=settings.log.level, style=settings.log.format)
    logs = Logs()
    lifecycle = Lifecycle(lambda name, problem: logs.log.error("lifecycle", name=name, what=problem))
    lifecycle.handle_signals()
    try:
        async with start_daemon(settings, lifecycle, logs, dependencies or Dependencies()) as server:
            logs.log.info("serving", host=settings.web.host, port=server.port, version=version())
            await lifecycle.run()
    except errors.ConfigurationError as error:
        logs.log.error("configuration", problem=str(error))  # noqa: TRY400 - the stack does not help to correct it
        return 2
    logs.log.info("stopped", failed=lifecycle.failed)
    return 1 if lifecycle.failed else 0


def version() -> str:
    """The version of the installed distribution."""
    try:
        return importlib.metadata.version("pullback")
    except importlib.metadata.PackageNotFoundError:
        return "unknown"


def validate_settings(settings: Settings) -> None:
    """Raises ConfigurationError if the daemon does not start with these settings, for example without a secret file."""
    build_authenticators(settings.web)
    build_tls_context(settings.web.tls)
    notifiers.validate(settings.notices.channels)
    checks.validate(settings.gates.checks)
    redaction.compile_patterns(settings.evidence.redact)


@contextlib.asynccontextmanager
async def start_daemon(
    settings: Settings, lifecycle: Lifecycle, logs: Logs, dependencies: Dependencies
) -> AsyncIterator[Server]:
    """Builds and starts everything. The caller then runs ``lifecycle``.

    Raises ConfigurationError.
    """
    async with contextlib.AsyncExitStack() as stack:
        yield await _start(settings, dependencies, lifecycle, logs, stack)


async def _start(
    settings: Settings,
    dependencies: Dependencies,
    lifecycle: Lifecycle,
    logs: Logs,
    stack: contextlib.AsyncExitStack,
) -> Server:
    authenticators = build_authenticators(settings.web)
    tls = build_tls_context(settings.web.tls)
    client = await KubernetesClient.connect(
        kubeconfig=settings.kubernetes.kubeconfig,
        context=settings.kubernetes.context,
        timeout=settings.kubernetes.timeout,
    )
    await stack.enter_async_context(client)
    session = aiohttp.ClientSession(trust_env=True, cookie_jar=aiohttp.DummyCookieJar())
    await stack.enter_async_context(session)

    # Cluster state
    view = build_cluster_view(settings, client, dependencies)
    canaries = KubernetesCanaryClient(client, view.store.canary)
    background = client.in_background(_BACKGROUND_CONNECTIONS)

    def handle_sync() -> None:
        event_handlers.handle_sync()

    informers = build_informers(settings, dependencies, view, client, logs, handle_sync)

    def is_store_current(canary: Canary) -> bool:
        return informers.are_current(canary.ref.namespace, canary.workload_namespace)

    # Gates, and the releases of canaries without a controller
    metrics = Metrics(clock=dependencies.clock, version=version())
    observing = _build_observers(settings, dependencies, view, background, informers, metrics, logs)
    observer = observing.observer
    monitor = await build_monitor(
        settings, dependencies, view, background, observing.revision_recorder, observer, stack
    )  # fmt: skip
    configured_checks = build_checks(settings, dependencies, view, background, session, monitor)
    check_runner = build_check_runner(settings, dependencies, configured_checks, observer)
    check_runner.handle_result = observing.timeline.check_finished
    gates = build_gate_service(
        settings,
        dependencies,
        view,
        observer=observer,
        is_store_current=is_store_current,
        check_runner=check_runner,
        canaries=canaries,
    )
    release_tasks: tuple[LeaderTask, ...] = (
        build_stage_driver(settings, dependencies, view, client, gates, observing.revision_recorder, is_store_current),
        build_finish_task(settings, dependencies, view, client, gates, is_store_current),
        *build_detection_tasks(settings, dependencies, view, client, monitor),
    )

    # Leader
    channels = notifiers.build(
        settings.notices.channels,
        notifiers.NotifierDependencies(session=session, client=background, clock=dependencies.clock),
    )
    task_runner = build_leader_task_runner(
        settings,
        dependencies,
        view,
        client.in_background(_BACKGROUND_CONNECTIONS),
        channels,
        observer,
        release_tasks,
    )
    # The lease has a connection of its own, so that no other task delays its renewal.
    lease_client = client.in_background(1, max_wait=_LEASE_PATIENCE_SECONDS)
    elector = build_leader_elector(settings, dependencies, lease_client, task_runner, observer)

    # Rollbacks
    traffic_metrics = _build_traffic_metrics(settings, session)
    queues, prover = build_work_queues(
        settings,
        dependencies,
        view,
        client,
        client.in_background(_BACKGROUND_CONNECTIONS),
        traffic_metrics,
        observer,
        is_leading=lambda: elector.is_leading,
    )
    event_handlers = EventHandlers(
        store=view.store,
        states=view.states,
        reconcile_queue=queues,
        task_queues=(observing.revision_recorder, task_runner),
        observer=observer,
    )

    # Alerts
    watchdog = WatchdogMonitor(alertname=settings.policy.watchdog_alertname, timeout=settings.policy.watchdog_timeout)
    intake = build_alert_intake(
        settings,
        view,
        queues,
        informers,
        watchdog,
        observer,
        request_poll=lambda: poller.poll_soon() if poller is not None else None,
    )
    poller = build_alert_poller(settings, dependencies, view, session, intake, informers, canaries, observer)

    # HTTP server
    queries = build_query_service(dependencies, view, gates)
    slack_sockets = build_slack_sockets(
        settings, dependencies, view, background, channels, session, queries, observer, logs
    )
    metrics.set_source(_build_metrics_source(view, queries, informers, watchdog, tuple(channels), monitor))
    metric_check = MetricCheck(traffic_metrics, logs.metrics_checked) if traffic_metrics is not None else None
    dashboard = build_dashboard(
        settings, dependencies, view, gates, queries, session,
        lambda: (
            lifecycle.problem() or informers.describe_problem(),
            _describe_warnings(watchdog, elector, view, informers, metric_check),
        ),
    )  # fmt: skip
    server = Server(
        ServerDependencies(
            alerts=intake,
            gates=gates,
            queries=dashboard.queries,
            metrics=metrics,
            observer=observer,
            clock=dependencies.clock,
            alertmanager=authenticators.alertmanager,
            flagger=authenticators.flagger,
            console=authenticators.console,
            liveness=lifecycle.problem,
            readiness=informers.describe_problem,
            warning=lambda: dashboard.queries.status()[1],
            log_refusal=logs.request_refused,
        ),
        build_server_limits(settings.web),
        host=settings.web.host,
        port=settings.web.port,
        tls=tls,
    )
    await server.start()

    stops = {
        "revision recorder": observing.revision_recorder.stop,
        "drift recorder": observing.drift_recorder.stop,
        "check runner": check_runner.stop,
        "zero prover": prover.stop,
        "dashboard": dashboard.stop,
    }
    _plan_shutdown(settings, lifecycle, server, stops, queues)

    for name, work in (
        ("informers", informers.run()),
        ("drill observer", observing.drills.run()),
        ("rejected webhooks", observing.rejected_webhooks.run()),
        ("leader election", _run_after_sync(informers, elector)),
        *(("slack buttons", _run_after_sync(informers, socket)) for socket in slack_sockets),
    ):
        lifecycle.start(name, work)
    if metric_check is not None:
        lifecycle.start("metric check", metric_check.run())
    if poller is not None:
        lifecycle.start("alert poller", poller.run())
    start_monitor(monitor, lifecycle, informers, elector, task_runner, gates.context)
    return server


def _plan_shutdown(
    settings: Settings,
    lifecycle: Lifecycle,
    server: Server,
    stops: Mapping[str, Callable[[], Awaitable[None]]],
    queues: WorkQueues,
) -> None:
    """The last one stops first: new requests, then passes that are running, then all others, then the server."""
    lifecycle.on_stop("server", server.stop)
    for name, stop in stops.items():
        lifecycle.on_stop(name, stop)
    drain, delay = settings.lifecycle.drain_timeout, settings.lifecycle.shutdown_delay
    lifecycle.on_stop("work queues", lambda: queues.drain(drain), timeout=drain + _STOP_MARGIN_SECONDS)
    lifecycle.on_stop("readiness", lambda: server.leave_services(delay), timeout=delay + _STOP_MARGIN_SECONDS)


class _Observing(NamedTuple):
    """``observer`` calls all others. The named ones also have tasks of their own."""

    observer: protocols.Observer
    revision_recorder: RevisionRecorder
    timeline: TimelineObserver
    drift_recorder: DriftRecorder
    drills: DrillObserver
    rejected_webhooks: RejectedWebhookObserver


def _build_observers(
    settings: Settings,
    dependencies: Dependencies,
    view: ClusterView,
    client: KubernetesClient,
    informers: Informers,
    metrics: Metrics,
    logs: Logs,
) -> _Observing:
    telemetry = observers.combine(metrics, logs)
    revision_recorder = build_revision_recorder(
        dependencies, view, client, telemetry, is_store_synced=lambda: informers.has_synced
    )
    timeline = TimelineObserver(store=view.store, clock=dependencies.clock, revision_recorder=revision_recorder)
    drift_recorder = build_drift_recorder(settings, dependencies, view, client, telemetry)
    drills = DrillObserver(EventRecorder(client), dependencies.clock)
    rejected_webhooks = RejectedWebhookObserver(
        EventRecorder(client),
        RecordUpdater(store=view.store, rollback_client=KubernetesRollbackClient(client)),
        view.store,
        dependencies.clock,
    )
    observer = observers.combine(metrics, logs, timeline, drills, drift_recorder, rejected_webhooks)
    return _Observing(observer, revision_recorder, timeline, drift_recorder, drills, rejected_webhooks)


def _build_traffic_metrics(settings: Settings, session: aiohttp.ClientSession) -> protocols.TrafficMetrics | None:
    if not settings.proof.prometheus_url:
        return None
    return PrometheusTrafficMetrics(
        session,
        url=settings.proof.prometheus_url,
        query=settings.proof.prometheus_query,
        timeout=settings.proof.prometheus_timeout,
    )


def _build_metrics_source(
    view: ClusterView,
    queries: QueryService,
    informers: Informers,
    watchdog: WatchdogMonitor,
    channels: Sequence[str],
    monitor: RequestMonitor | None,
) -> MetricsSource:
    return MetricsSource(
        canaries=lambda: (
            CanaryMetrics(canary.ref, canary.phase, weight) async for canary, weight in queries.weights()
        ),
        in_progress=lambda: len(view.states.active()),
        watch_ages=informers.ages,
        watchdog_age=watchdog.age,
        undelivered=lambda: queries.undelivered(channels),
        closed_gates=queries.closed_gates,
        drills=lambda: last_drills(view.store.all_records()),
        unreadable=view.unreadable.counts,
        detection=monitor.measurements if monitor is not None else tuple,
    )


def _describe_warnings(
    watchdog: WatchdogMonitor, elector: LeaderElector, view: ClusterView, informers: Informers,
    check: MetricCheck | None,
) -> str:  # fmt: skip
    """Problems of a replica that is ready nevertheless. Empty if there are none."""
    no_leader = "no replica is the leader, so leader tasks do not run; see the Lease" if elector.is_vacant else ""
    others = watchdog.warning(), informers.warning(), view.unreadable.warning()
    return "; ".join(filter(None, (*others, no_leader, check.warning if check else "")))


async def _run_after_sync(informers: Informers, task: LeaderElector | SlackSocket) -> None:
    """Leader tasks and the actions of buttons need the complete cluster state."""
    await informers.synced.wait()
    await task.run()
