"""``pullback dashboard``: the pages of the daemon on this computer, with actions in the name of its user."""

import argparse
import asyncio
import contextlib
import dataclasses
import secrets
import signal
import webbrowser
from collections.abc import AsyncIterator, Sequence
from typing import Any

import pydantic
from aiohttp import web

from daemon.app import command_connection
from daemon.app.cluster_view import ClusterView, build_cluster_view, follow_cluster
from daemon.app.dependencies import Dependencies
from daemon.app.gates import build_query_service
from daemon.app.server import build_dashboard
from daemon.app.trust import following
from daemon.cli import cluster
from daemon.cli.dashboard_actions import NAMES, ActionRequest, DashboardActions
from daemon.cli.output import terminal
from daemon.kubernetes.client import KubernetesClient
from daemon.model import protocols
from daemon.model.resources import CONFIG_MAPS
from daemon.oncall.actions.confirmations import RefusalError
from daemon.server.api import DashboardServer, QueryApi
from daemon.server.authentication import LocalAccess
from daemon.server.dependencies import HealthStatus
from daemon.settings import Settings
from daemon.util import errors
from daemon.util.parsing.lenient import mapping

_SHUTDOWN_SECONDS = 0.5


def run_dashboard(options: argparse.Namespace) -> int:
    """Serves the pages until the user presses Ctrl-C."""
    settings = _apply_options(cluster.load_daemon_settings(options), options)

    async def run() -> None:
        stop = asyncio.Event()
        for number in (signal.SIGINT, signal.SIGTERM):
            asyncio.get_running_loop().add_signal_handler(number, stop.set)
        async with serving(settings, _connection_arguments(options), port=options.port) as access:
            terminal.print_text(f"The dashboard is at {access.url}\nCtrl-C ends it.")
            if not options.no_browser:
                await asyncio.to_thread(webbrowser.open, access.create_one_time_url())
            await stop.wait()

    asyncio.run(run())
    return 0


@contextlib.asynccontextmanager
async def serving(settings: Settings, connection: Sequence[str], *, port: int = 0) -> AsyncIterator[LocalAccess]:
    """Serves the dashboard on this computer, and yields the access, whose URL contains a secret.

    ``connection`` are the arguments that select the cluster.
    """
    async with command_connection.connect(settings) as (client, _, session, local):
        dependencies = Dependencies(client.clock)
        user = await cluster.read_user_or_login(client)
        view = build_cluster_view(settings, client, dependencies)
        informers = follow_cluster(
            settings, dependencies, view=view, client=client, report_state=lambda *_: None, handle_sync=lambda: None
        )

        async with following(settings, client, informers) as doubts:
            gates = cluster.build_gate_service(view, settings)
            queries = build_query_service(dependencies, view, gates, doubts.read)
            shown = build_dashboard(
                settings=local,
                dependencies=dependencies,
                view=view,
                gates=gates,
                query_service=queries,
                session=session,
                client=client,
            )

            access = LocalAccess(secrets.token_urlsafe(32))
            actions = DashboardActions(
                settings=settings, view=view, queries=queries, client=client, user=user, connection=connection
            )
            about = {"user": user, "cluster": client.server, "actions": list(NAMES)}
            app = web.Application(middlewares=[access.middleware()])
            app.add_routes(
                [
                    *QueryApi(shown.queries, _CacheHealth(informers, view, settings.dry_run_warning), _allow).routes(),
                    *DashboardServer(shown.queries.dashboard, _allow, about).routes(),
                    *ActionApi(actions, client).routes(),
                ]
            )

            runner = web.AppRunner(app, access_log=None, shutdown_timeout=_SHUTDOWN_SECONDS)
            await runner.setup()
            try:
                site = web.TCPSite(runner, "127.0.0.1", port)
                await site.start()
                access.port = runner.addresses[0][1]
                yield access
            finally:
                await shown.stop()
                await runner.cleanup()


@dataclasses.dataclass(frozen=True, slots=True)
class _CacheHealth:
    """Reports the health of the dashboard's cache. Implements ``HealthChecker``."""

    cache: protocols.CacheStatus
    view: ClusterView
    dry_run_warning: str = ""

    def check_health(self) -> HealthStatus:
        warning = "; ".join(filter(None, (self.dry_run_warning, self.view.unreadable.warning())))
        return HealthStatus(readiness=self.cache.describe_problem(), warning=warning)


def _allow(_: web.Request) -> None:
    """Allows every request, because ``LocalAccess`` has checked the caller before."""


class ActionApi:
    """The handlers that only a user's own dashboard has: actions, and evidence, which can contain logs."""

    def __init__(self, actions: DashboardActions, client: KubernetesClient) -> None:
        self._actions = actions
        self._client = client

    def routes(self) -> list[web.RouteDef]:
        names = "|".join(NAMES)
        return [
            web.post(f"/api/v1/actions/{{action:{names}}}", self._run),
            web.post(f"/api/v1/actions/{{action:{names}}}/preview", self._preview),
            web.get("/api/v1/evidence/{namespace}/{name}", self._evidence),
        ]

    async def _run(self, request: web.Request) -> web.Response:
        async def run(asked: ActionRequest) -> dict[str, Any]:
            action = request.match_info["action"]
            succeeded, message = await self._actions.run(action, asked)
            return {"succeeded": succeeded, "message": message, "release": self._actions.name_subject(action, asked)}

        return await _answer(request, run)

    async def _preview(self, request: web.Request) -> web.Response:
        async def preview(asked: ActionRequest) -> dict[str, Any]:
            found = await self._actions.preview(request.match_info["action"], asked)
            return dataclasses.asdict(found)

        return await _answer(request, preview)

    async def _evidence(self, request: web.Request) -> web.Response:
        try:
            found = await self._client.get(CONFIG_MAPS, request.match_info["namespace"], request.match_info["name"])
        except errors.PullbackError as error:
            return web.json_response({"error": str(error)}, status=404 if isinstance(error, errors.NotFound) else 403)
        return web.json_response({"files": mapping(found.get("data"))})


async def _answer(request: web.Request, run: Any) -> web.Response:
    try:
        asked = ActionRequest.model_validate_json(await request.read())
        return web.json_response(await run(asked))
    except pydantic.ValidationError as error:
        problem = error.errors()[0]
        return web.json_response({"error": f"{'.'.join(map(str, problem['loc']))}: {problem['msg']}"}, status=400)
    except RefusalError as error:
        return web.json_response(_describe_refusal(error), status=409)
    except errors.PullbackError as error:
        is_refusal = not isinstance(error, errors.Unavailable | errors.RateLimited)
        return web.json_response({"error": str(error)}, status=409 if is_refusal else 503)


def _describe_refusal(error: RefusalError) -> dict[str, Any]:
    """The JSON body for a refused action.

    ``error`` has the whole text. A page shows ``problem``, and can open the dialog of the offered action.
    """
    offer = error.offer
    return {
        "error": str(error),
        "problem": error.problem,
        "offer": {
            "action": offer.intent.action,
            "target": offer.intent.target,
            "release": offer.release,
            "versionName": offer.version or None,
            "condition": offer.advice.lead_in,
            "command": offer.advice.command,
        },
    }


def _apply_options(settings: Settings, options: argparse.Namespace) -> Settings:
    changed: dict[str, Any] = {}
    if options.namespace:
        changed["kubernetes"] = settings.kubernetes.model_copy(update={"namespaces": tuple(options.namespace)})
    if options.prometheus:
        changed["gates"] = settings.gates.model_copy(update={"prometheus_url": options.prometheus})
    return settings.model_copy(update=changed)


def _connection_arguments(options: argparse.Namespace) -> list[str]:
    names = ("config", "installation", "kubeconfig", "context")
    return [f"--{name}={value}" for name in names if (value := getattr(options, name, None)) is not None]
