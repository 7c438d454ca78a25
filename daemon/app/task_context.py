"""Builds the context of leader tasks, for the daemon and for ``pullback finish``."""

from daemon.app.cluster_view import ClusterView, build_live_reader
from daemon.cluster.record_updater import RecordUpdater, RevisionUpdater
from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.workloads.fallback_client import KubernetesFallbackClient
from daemon.kubernetes.workloads.workload_client import KubernetesWorkloadClient
from daemon.rollback.context import TaskContext
from daemon.settings import Settings


def build_task_context(settings: Settings, view: ClusterView, client: KubernetesClient) -> TaskContext:
    """Builds the context of leader tasks. Its reads and writes have the priority of ``client``."""
    live = build_live_reader(view, client)
    return TaskContext(
        store=view.store,
        states=view.states,
        snapshots=view.snapshots,
        clock=view.clock,
        dry_run=settings.rollback.dry_run,
        live=live,
        rollback_updater=RecordUpdater(store=view.store, rollback_client=live.rollbacks),
        revision_updater=RevisionUpdater(store=view.store, revisions=live.revisions),
        rollback_client=live.rollbacks,
        revision_client=live.revisions,
        routes=live.routes,
        canaries=KubernetesCanaryClient(client, view.store.canary),
        workloads=KubernetesWorkloadClient(client),
        fallback_client=KubernetesFallbackClient(client),
    )
