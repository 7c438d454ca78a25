"""Builds the tasks that maintain the protection of a Flagger ``Canary``."""

from collections.abc import Mapping

from daemon.app.cluster_view import ClusterView, build_live_reader
from daemon.cluster.route_writer import RouteWriter
from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.flagger.writer import FlaggerWriter
from daemon.model import protection, protocols
from daemon.model.canary import Canary, CanaryRef
from daemon.model.channel_selector import EVERYTHING
from daemon.oncall.notices.removed_webhooks import RemovedWebhookNotices
from daemon.oncall.notices.selection import is_selected
from daemon.release.flagger.rest_task import RestTask
from daemon.release.flagger.upkeep_task import UpkeepTask
from daemon.release.gates.gate_service import GateService
from daemon.settings import Settings
from daemon.settings.analysis import DetectionMode


def build_rest_task(
    settings: Settings, view: ClusterView, client: KubernetesClient, gates: GateService, observer: protocols.Observer
) -> RestTask:
    return RestTask(
        store=view.store,
        states=view.states,
        snapshots=view.snapshots,
        live=build_live_reader(view, client),
        gates=gates,
        canaries=FlaggerWriter(client),
        routes=RouteWriter(view.store, view.routes),
        clock=view.clock,
        observer=observer,
        dry_run=settings.rollback.dry_run,
    )


def build_upkeep_task(
    settings: Settings,
    view: ClusterView,
    client: KubernetesClient,
    channels: Mapping[str, protocols.Notifier],
    observer: protocols.Observer,
) -> UpkeepTask:
    severity = settings.policy.severity

    def is_protected(canary: Canary) -> bool:
        """With another mode than ``report``, ``protect`` needs no annotation, and leaves only its evidence."""
        if canary.detection_acts:
            return True
        return protection.is_expected(canary) and settings.detection_of(canary).mode is not DetectionMode.REPORT

    def selects(channel: str, ref: CanaryRef) -> bool:
        return is_selected(settings.notices.selectors.get(channel, EVERYTHING), view.store, ref, severity)

    notices = RemovedWebhookNotices(
        channels=channels, selects=selects, severity=severity, clock=view.clock, observer=observer
    )
    return UpkeepTask(
        store=view.store,
        live=build_live_reader(view, client),
        canaries=FlaggerWriter(client),
        annotate=KubernetesCanaryClient(client, view.store.canary).annotate,
        is_protected=is_protected,
        report=notices.send,
        observer=observer,
    )
