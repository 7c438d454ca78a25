"""Builds what handles buttons in chat messages. Nothing, unless a channel has ``buttons`` in its settings."""

from collections import defaultdict
from collections.abc import Mapping

import aiohttp

from daemon import protocols
from daemon.app.cluster_view import ClusterView
from daemon.app.dependencies import Dependencies
from daemon.controller.button_service import ButtonService
from daemon.controller.query_service import QueryService
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.user_client import KubernetesUserClient
from daemon.notifiers.slack import SlackNotifier
from daemon.notifiers.slack_buttons import SlackInteractions, SlackSocket
from daemon.options import Secret
from daemon.settings import Settings
from daemon.telemetry.logs import Logs


def build_slack_sockets(
    settings: Settings,
    dependencies: Dependencies,
    view: ClusterView,
    client: KubernetesClient,
    channels: Mapping[str, protocols.Notifier],
    session: aiohttp.ClientSession,
    queries: QueryService,
    observer: protocols.Observer,
    logs: Logs,
) -> list[SlackSocket]:
    """One connection for each Slack app, because Slack can send a click to every connection of the app."""
    apps: defaultdict[str, dict[str, SlackNotifier]] = defaultdict(dict)
    for name, channel in channels.items():
        if isinstance(channel, SlackNotifier) and channel.options.buttons is not None:
            apps[Secret(channel.options.buttons.app_token_file).read()][name] = channel
    if not apps:
        return []
    service = ButtonService(
        store=view.store,
        snapshots=view.snapshots,
        queries=queries,
        connect=lambda user: KubernetesUserClient(client, user, view.store.canary),
        observer=observer,
        clock=dependencies.clock,
        clock_tolerance=settings.correlation.clock_tolerance,
    )
    return [
        SlackSocket(
            channels_of_app,
            SlackInteractions(channels_of_app, service).handle,
            session,
            report=logs.slack_connection_changed,
            random_source=dependencies.random_source,
        )
        for channels_of_app in apps.values()
    ]
