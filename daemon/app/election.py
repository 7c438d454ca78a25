"""Builds the election of the replica that runs the leader tasks."""

from daemon.app.dependencies import Dependencies
from daemon.cluster.leader.clients import KubernetesLeaseClient
from daemon.cluster.leader.election import LeaderElector
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.transport.connection import read_own_namespace
from daemon.model import protocols
from daemon.model.resources import LeaderElectionConfig
from daemon.settings import Settings


def build_leader_elector(
    settings: Settings,
    dependencies: Dependencies,
    client: KubernetesClient,
    observer: protocols.Observer,
) -> LeaderElector:
    lease = settings.lease

    def report(event: str, detail: str) -> None:
        observer.leadership_changed(event, detail, leading=elector.is_leading)

    elector = LeaderElector(
        client=KubernetesLeaseClient(client, namespace=lease.namespace or read_own_namespace(), name=lease.name),
        identity=dependencies.identity,
        config=LeaderElectionConfig(
            duration=lease.duration, renew_deadline=lease.renew_deadline, retry=lease.retry_period
        ),
        report=report,
        clock=dependencies.clock,
        random_source=dependencies.random_source,
    )
    return elector
