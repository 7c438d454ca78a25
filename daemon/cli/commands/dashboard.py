"""``pullback dashboard``: the pages of the daemon on this computer, with actions in the name of its user."""

import argparse
import asyncio
import contextlib
import dataclasses
import secrets
import shlex
import signal
import webbrowser
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from typing import Any

import pydantic
from aiohttp import web

from daemon.app import command_connection
from daemon.app.cluster_view import ClusterView, build_cluster_view, follow_cluster
from daemon.app.dependencies import Dependencies
from daemon.app.gates import build_query_service
from daemon.app.gitops import build_owners
from daemon.app.server import build_dashboard
from daemon.app.trust import following
from daemon.cli import cluster, gitops
from daemon.cli.commands import canary_commands, revert
from daemon.cli.output import terminal
from daemon.cli.parser import build_parser
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.records import rollback_client
from daemon.model import protocols
from daemon.model.canary import Canary, CanaryRef
from daemon.model.git_changes import Commit
from daemon.model.resources import CONFIG_MAPS
from daemon.model.route import list_zero_patches
from daemon.oncall.actions import user_actions
from daemon.oncall.actions.owners import add_warnings, find_pause_commits, find_release_commits, find_weight_commits
from daemon.oncall.status.policy.trust import DoubtKind
from daemon.oncall.status.query_service import CanaryStatus, QueryService
from daemon.release.enforcement.policy import holds
from daemon.rollback.policy.messages import pullback_command
from daemon.server.api import DashboardServer, QueryApi
from daemon.server.authentication import LocalAccess
from daemon.server.dependencies import HealthStatus
from daemon.settings import Settings
from daemon.util import errors, system
from daemon.util.parsing import text
from daemon.util.parsing.lenient import mapping

# -- actions; each runs the command of the same name

NAMES = ("pause", "resume", "promote", "approve", "rollback", "release", "revert")
_BY_DAEMON = frozenset({"rollback", "release"})
"""These commands write a request, and wait until the daemon has carried it out."""


class ActionRequest(pydantic.BaseModel):
    """``revision`` is the one that the person saw. The action is refused if the canary has another one.

    ``target`` is the version that the printed command of a revert names.
    """

    model_config = pydantic.ConfigDict(extra="forbid")

    namespace: str = pydantic.Field(min_length=1, max_length=253)
    name: str = pydantic.Field(min_length=1, max_length=253)
    reason: str = pydantic.Field(default="", max_length=1000)
    weight: float = pydantic.Field(default=100.0, ge=0, le=100)
    revision: str | None = pydantic.Field(default=None, max_length=253)
    target: str = pydantic.Field(default="", max_length=1000)

    @property
    def ref(self) -> CanaryRef:
        return CanaryRef(self.namespace, self.name)


@dataclasses.dataclass(frozen=True, slots=True)
class Preview:
    """``effect`` is a sentence, ``changes`` what is written, by object, and ``command`` does the same in a terminal.

    ``weights`` are the changes of the canary's weight on its routes.
    """

    effect: str
    changes: Mapping[str, Any]
    command: str
    weights: tuple[str, ...] = ()


class DashboardActions:
    """``user`` is the name by which the API server knows the user. ``connection`` are arguments that select the
    cluster."""

    def __init__(
        self,
        settings: Settings,
        view: ClusterView,
        queries: QueryService,
        clock: system.Clock,
        user: str,
        connection: Sequence[str],
    ) -> None:
        self._connection = connection
        self._settings = settings
        self._view = view
        self._queries = queries
        self._clock = clock
        self._user = user

    async def run(self, action: str, asked: ActionRequest) -> tuple[bool, str]:
        """Whether it succeeded, and what the command reports. Raises PullbackError for what is refused."""
        words = [*_build_command(action, asked), *self._connection]
        if action in _BY_DAEMON and self._is_daemon_stopped():
            words += ["--wait", "1s"]  # enough for the command to say that nothing has happened, and what to do

        def run() -> tuple[bool, str]:
            options = build_parser().parse_args(words)
            with terminal.capture() as texts:
                code = options.run(options)
            return code == 0, "\n".join(texts)

        # The commands have an event loop and a connection of their own.
        try:
            return await asyncio.to_thread(run)
        except errors.Unavailable as error:
            raise errors.Unavailable(f"The cluster has not confirmed this action: {error}") from error

    def name_subject(self, action: str, asked: ActionRequest) -> str | None:
        """The release that the result of an action is about. A revert has begun one itself."""
        canary = self._view.store.canary(asked.ref)
        return canary.release if action == "revert" and canary is not None else asked.revision

    def _is_daemon_stopped(self) -> bool:
        doubt = self._queries.read_doubt()
        return doubt is not None and doubt.kind is DoubtKind.NO_DAEMON

    async def preview(self, action: str, asked: ActionRequest) -> Preview:
        """Raises PullbackError if the action would be refused."""
        status = self._queries.canary_status(asked.ref)
        if status is None:
            raise cluster.no_canary(asked.ref)
        user_actions.require_seen(status, asked.revision)
        if action == "revert":
            return await self._preview_revert(asked)
        effect, changes = _PREVIEWS[action](self, status, asked)
        weights = self._zeroed_weights(status) if action == "rollback" else ()
        commits = await self._find_commits(action, status.canary, asked)
        if action == "pause" and any(one.owner.undoes for one in commits):
            effect = "The pause does not last. Alerts still roll the canary back."
        if action in _BY_DAEMON and self._is_daemon_stopped():
            effect = "No daemon runs, so this takes effect only when one starts."
            effect += f" To set the canary to 0% now: {pullback_command('plan', asked.ref)}" if weights else ""
        return Preview(add_warnings(effect, commits), changes, _command(action, asked), weights)

    async def _find_commits(self, action: str, canary: Canary, asked: ActionRequest) -> Sequence[Commit]:
        """What the command says about Argo CD and Flux before it writes."""
        if action not in {"pause", "release", "promote"} or (action == "promote" and canary.has_controller):
            return ()
        async with cluster.connect(self._settings) as client:
            owners, store = build_owners(self._settings, client), self._view.store
            if action == "promote":
                return gitops.require_lasting(await find_weight_commits(owners, store, canary, asked.weight))
            if action == "release":
                return await find_release_commits(owners, store, canary)
            return await find_pause_commits(owners, canary)

    def _zeroed_weights(self, status: CanaryStatus) -> tuple[str, ...]:
        patches = list_zero_patches(self._view.snapshots.route_statuses(status.canary))
        return tuple(
            f"{patch.route} {one.path}: {one.before:g}% → {one.after:g}%" for patch in patches for one in patch.changes
        )

    def _pause(self, status: CanaryStatus, asked: ActionRequest) -> tuple[str, Mapping[str, Any]]:
        changes = canary_commands.begin_pause(self._user, asked.reason)
        written = {name: value for name, value in changes.items() if value}
        effect = "The weight of the canary does not rise until you resume it. Alerts still roll it back."
        return effect, {_object(status): _annotations(written)}

    def _resume(self, status: CanaryStatus, asked: ActionRequest) -> tuple[str, Mapping[str, Any]]:  # noqa: ARG002
        changes = holds.end_by_hand(status.canary, self._user)
        changes |= canary_commands.end_pause(status.canary)
        if not changes:
            raise errors.PullbackError(f"{status.canary.ref} is not paused")
        effect = (
            "One release passes the freeze. Later ones are held."
            if status.canary.is_frozen
            else "The analysis continues."
        )
        return effect, {_object(status): _annotations(changes)}

    def _promote(self, status: CanaryStatus, asked: ActionRequest) -> tuple[str, Mapping[str, Any]]:
        user_actions.require_gates(status.canary, allow_manual=True)
        revision = user_actions.require_analysis(status, asked.revision)
        written = canary_commands.plan_advance(status, asked.weight, revision, self._user)
        effect = f"The soak times up to {asked.weight:g}% are skipped. Checks, alerts and approvals still apply."
        return effect, {_object(status): _annotations(written)}

    def _approve(self, status: CanaryStatus, asked: ActionRequest) -> tuple[str, Mapping[str, Any]]:
        given = user_actions.ApprovalRequest(asked.reason, asked.revision)
        tolerance = self._settings.correlation.clock_tolerance
        written = user_actions.plan_approval(status, given, self._user, self._clock.now(), tolerance)
        effect = f"You approve the promotion of revision {status.canary.revision}."
        return effect, {_object(status): _annotations(written)}

    def _roll_back(self, status: CanaryStatus, asked: ActionRequest) -> tuple[str, Mapping[str, Any]]:
        patches = list_zero_patches(self._view.snapshots.route_statuses(status.canary))
        spec = {"canaryRef": {"name": asked.name}, "reason": asked.reason, "requestedBy": self._user}
        changes: dict[str, Any] = {f"Rollback {asked.namespace}/…": {"spec": spec}}
        changes |= {str(patch.route): [one.as_json() for one in patch.operations] for patch in patches}
        return "Pullback sets the canary to 0%, and keeps it there until a new revision starts.", changes

    def _release(self, status: CanaryStatus, asked: ActionRequest) -> tuple[str, Mapping[str, Any]]:
        records = [one for one in self._view.store.records(asked.ref) if not one.is_finished]
        if not records:
            raise errors.PullbackError(f"{status.canary.ref}: no rollback is active")
        written = {rollback_client.RELEASED_BY: self._user, rollback_client.RELEASED_REASON: asked.reason or None}
        record = min(records, key=lambda one: one.dry_run)
        changes: dict[str, Any] = {f"Rollback {record.namespace}/{record.name}": _annotations(written)}
        for one in record.originals:
            changes[f"{one.route} {one.section}[{one.rule}]"] = f"{one.field} returns to the canary"
        return "The rollback ends. The canary can get requests again.", changes

    async def _preview_revert(self, asked: ActionRequest) -> Preview:
        plan = await revert.build_plan(self._settings, asked.ref, None, asked.target, asked.revision)
        command = _command("revert", asked)
        if plan is None:
            return Preview("The revision is not promoted yet, so the canary is set to 0% instead.", {}, command)
        if plan.is_undone:
            return Preview("A deployment has already brought the last good version back. Nothing changes.", {}, command)
        if plan.choice is None:
            return Preview("An earlier revert continues.", {}, command)
        if plan.is_deployed:
            return Preview("The last good version is on its way back, and skips its remaining steps.", {}, command)
        workload, template = plan.state.workload, plan.choice.template
        images = {"before": list(workload.all_images), "after": list(template.images)}
        commits = await gitops.find_revert_commits(self._settings, plan)
        effect = add_warnings(f"The last good version comes back: {plan.choice.evidence}.", commits)
        effect += "".join(f" The revert {line}." for line in plan.restoration.describe())
        return Preview(effect, {f"pod template of {workload.name}": images}, command)


_PREVIEWS: Mapping[
    str, Callable[[DashboardActions, CanaryStatus, ActionRequest], tuple[str, Mapping[str, Any]]]
] = {
    "pause": DashboardActions._pause,
    "resume": DashboardActions._resume,
    "promote": DashboardActions._promote,
    "approve": DashboardActions._approve,
    "rollback": DashboardActions._roll_back,
    "release": DashboardActions._release,
}  # fmt: skip


def _object(status: CanaryStatus) -> str:
    return f"{status.canary.object_kind.kind} {status.canary.object_ref}"


def _annotations(written: Mapping[str, str | None]) -> dict[str, Any]:
    return {"metadata": {"annotations": dict(written)}}


def _command(action: str, asked: ActionRequest) -> str:
    """As a person types it."""
    return shlex.join(["pullback", *(one for one in _build_command(action, asked) if one != "--yes")])


def _build_command(action: str, asked: ActionRequest) -> list[str]:
    words = [action, asked.name, "-n", asked.namespace]
    if action == "promote":
        words += ["--weight", f"{asked.weight:g}"]
    if asked.revision:
        words += ["--revision", asked.revision]
    if asked.target:
        words += [f"--to={asked.target}"]
    if asked.reason:
        reason = text.to_single_line(asked.reason)
        # After a space, a text that begins with a dash would be taken for an option.
        words += [f"--reason={reason}"] if reason.startswith("-") else ["--reason", reason]
    if action in {"approve", "revert"}:
        words += ["--yes"]
    return words


# -- the server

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
    """Yields the access, whose URL contains a secret. ``connection`` are arguments that select the cluster."""
    async with command_connection.connect(settings) as (client, _, session, local):
        dependencies = Dependencies(client.clock)
        user = await cluster.read_user_or_login(client)
        view = build_cluster_view(settings, client, dependencies)
        informers = follow_cluster(settings, dependencies, view, client, lambda *_: None, lambda: None)
        async with following(settings, client, informers) as doubts:
            gates = cluster.build_gate_service(view, settings)
            queries = build_query_service(dependencies, view, gates, doubts.read)
            shown = build_dashboard(local, dependencies, view, gates, queries, session, client)
            access = LocalAccess(secrets.token_urlsafe(32))
            actions = DashboardActions(settings, view, queries, dependencies.clock, user, connection)
            about = {"user": user, "cluster": client.server, "actions": list(NAMES)}
            app = web.Application(middlewares=[access.middleware()])
            app.add_routes([
                *QueryApi(shown.queries, _CacheHealth(informers, view, settings.dry_run_warning), _allow).routes(),
                *DashboardServer(shown.queries.dashboard, _allow, about).routes(),
                *ActionApi(actions, client).routes(),
            ])  # fmt: skip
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
    """Implements ``HealthChecker``."""

    cache: protocols.CacheStatus
    view: ClusterView
    dry_run_warning: str = ""

    def check_health(self) -> HealthStatus:
        warning = "; ".join(filter(None, (self.dry_run_warning, self.view.unreadable.warning())))
        return HealthStatus(readiness=self.cache.describe_problem(), warning=warning)


def _allow(_: web.Request) -> None:
    """``LocalAccess`` has checked the caller before."""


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
    except errors.PullbackError as error:
        is_refusal = not isinstance(error, errors.Unavailable | errors.RateLimited)
        return web.json_response({"error": str(error)}, status=409 if is_refusal else 503)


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
