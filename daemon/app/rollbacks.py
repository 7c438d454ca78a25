"""Builds the path from an alert to a write: alert intake, work queues, reconciler, and the proof of zero."""

from collections.abc import Callable, Mapping, Sequence

import aiohttp

from daemon import protocols
from daemon.app.cluster_view import ClusterView
from daemon.app.dependencies import Dependencies
from daemon.clients import alertmanager
from daemon.controller.alert_intake import AlertIntake, GroupAnswer, WatchdogMonitor
from daemon.controller.alert_poller import AlertPoller, StalePauseRemover
from daemon.controller.executor import Executor
from daemon.controller.pending_alerts import AlertEvaluator, PendingAlert
from daemon.controller.reconciler import Reconciler, ReconcileTiming
from daemon.controller.workqueue import WorkQueues
from daemon.controller.zero_proof import ProofTiming, ZeroProver
from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.informer import Informers
from daemon.kubernetes.rollback_client import KubernetesRollbackClient
from daemon.kubernetes.workload_client import KubernetesFallbackClient
from daemon.model import alert
from daemon.model.alert import AlertGroup, AlertSource, find_rule
from daemon.model.canary import CanaryRef
from daemon.model.resources import CANARIES
from daemon.settings import Settings

# -- alerts


def build_alert_intake(
    settings: Settings,
    view: ClusterView,
    queues: WorkQueues,
    informers: Informers,
    watchdog: WatchdogMonitor,
    observer: protocols.Observer,
    request_poll: Callable[[], None],
) -> AlertIntake:
    """``request_poll`` is called when a webhook lacks alerts."""
    return AlertIntake(
        snapshots=view.snapshots,
        queues=queues,
        observer=observer,
        rules=settings.rules,
        watchdog=watchdog,
        request_poll=request_poll,
        response_timeout=settings.web.response_timeout,
        describe_startup=lambda: "" if informers.has_synced else f"starting: {informers.describe_problem()}",
        has_current_canaries=lambda labels: informers.is_current(
            CANARIES.kind, settings.label_names.find_namespace(labels)
        ),
    )


def build_alert_poller(
    settings: Settings,
    dependencies: Dependencies,
    view: ClusterView,
    session: aiohttp.ClientSession,
    intake: AlertIntake,
    informers: Informers,
    canaries: protocols.CanaryClient,
    observer: protocols.Observer,
) -> AlertPoller | None:
    """Returns ``None`` if no Alertmanager is configured."""
    # Alertmanager can have thousands of other alerts. They must not count for the size limit of an alert group.
    alerts = build_alert_query(settings, session, lambda labels: find_rule(settings.rules, labels) is not None)
    if alerts is None:
        return None
    stale_pauses = StalePauseRemover(store=view.store, canaries=canaries, clock=dependencies.clock, observer=observer)

    async def receive(group: AlertGroup) -> GroupAnswer:
        answer = await intake.receive(group, dependencies.clock.now(), AlertSource.POLL)
        await stale_pauses.update(group)
        return answer

    return AlertPoller(
        alerts=alerts,
        receive=receive,
        is_ready=lambda: informers.has_synced,
        observer=observer,
        random_source=dependencies.random_source,
        interval=settings.alert_polling.interval,
    )


def build_alert_query(
    settings: Settings, session: aiohttp.ClientSession, is_selected: Callable[[Mapping[str, str]], bool]
) -> protocols.AlertQuery | None:
    """Returns a query for the firing alerts with selected labels. ``None`` if no Alertmanager is configured.

    Alerts of drills are left out: a drill tests whether the webhook arrives.
    """
    configured = settings.alert_polling
    if not configured.alertmanager_urls:
        return None
    return alertmanager.AlertmanagerAlerts(
        session,
        urls=configured.alertmanager_urls,
        receiver=configured.receiver,
        is_selected=lambda labels: not alert.is_drill(labels) and is_selected(labels),
        bearer_token_file=configured.bearer_token_file,
        username=configured.username,
        password_file=configured.password_file,
        timeout=configured.timeout,
    )


# -- reconciliation


def build_work_queues(
    settings: Settings,
    dependencies: Dependencies,
    view: ClusterView,
    client: KubernetesClient,
    background: KubernetesClient,
    traffic_metrics: protocols.TrafficMetrics | None,
    observer: protocols.Observer,
    is_leading: Callable[[], bool],
) -> tuple[WorkQueues, ZeroProver]:
    """``background`` reads the routes for the proof, so that these reads do not delay the writes of ``client``."""
    reconciler = _build_reconciler(settings, dependencies, view, client, observer)

    async def reconcile(ref: CanaryRef, pending_alerts: Sequence[PendingAlert]) -> float | None:
        requeue_after = await reconciler.reconcile(ref, pending_alerts)
        prover.start(ref)
        return requeue_after

    queues = WorkQueues(reconcile=reconcile, observer=observer, capacity=settings.rollback.queue_size)
    prover = ZeroProver(
        store=view.store,
        states=view.states,
        snapshots=view.snapshots,
        routes=view.routes.using(background),
        traffic_metrics=traffic_metrics,
        clock=dependencies.clock,
        enqueue=queues.enqueue,
        is_leading=is_leading,
        timing=ProofTiming(
            settings.proof.window, settings.proof.read_interval, settings.proof.read_interval_after_proof
        ),
        namespaces=settings.kubernetes.namespaces,
    )
    return queues, prover


def _build_reconciler(
    settings: Settings,
    dependencies: Dependencies,
    view: ClusterView,
    client: KubernetesClient,
    observer: protocols.Observer,
) -> Reconciler:
    return Reconciler(
        store=view.store,
        states=view.states,
        snapshots=view.snapshots,
        alert_evaluator=AlertEvaluator(
            snapshots=view.snapshots,
            observer=observer,
            clock=dependencies.clock,
            labels=settings.label_names,
            dry_run=settings.rollback.dry_run,
        ),
        executor=Executor(
            store=view.store,
            routes=view.routes,
            canaries=KubernetesCanaryClient(client, view.store.canary),
            rollback_client=KubernetesRollbackClient(client),
            fallback_client=KubernetesFallbackClient(client),
            clock=dependencies.clock,
        ),
        observer=observer,
        random_source=dependencies.random_source,
        timing=ReconcileTiming(settings.rollback.backoff_initial, settings.rollback.backoff_max),
        fallback=settings.rollback.fallback,
        argocd_namespace=settings.follow_ups.argocd_namespace,
    )
