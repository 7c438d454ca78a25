"""Reads the cluster and changes annotations of a canary, with the permissions of the user."""

import argparse
import asyncio
import contextlib
import dataclasses
import getpass
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from typing import Any

from daemon import settings as configuration
from daemon.app import gates
from daemon.app.cluster_view import ClusterView, build_cluster_view, load_objects
from daemon.app.dependencies import Dependencies
from daemon.cli import arguments, terminal
from daemon.controller import user_actions
from daemon.controller.gate_service import GateService
from daemon.controller.query_service import CanaryStatus, QueryService
from daemon.kubernetes import flagger
from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.kubernetes.client import KubernetesClient
from daemon.model import errors
from daemon.model.canary import Canary, CanaryRef
from daemon.model.resources import CANARIES, CONFIG_MAPS
from daemon.protocols import Observer
from daemon.settings import Settings

_MAX_NAME_LENGTH = 253
_ANONYMOUS = "system:anonymous"
_TIMEOUT_FACTOR = 5
"""A command can wait longer for an answer than a rollback of the daemon."""
DAEMON_NAMESPACE, _DAEMON_CONFIG_MAP, _CONFIG_KEY = "pullback", "pullback", "pullback.yaml"
"""The names that the chart uses if the release and its namespace are called pullback."""


def load_daemon_settings(options: argparse.Namespace) -> Settings:
    """The settings of the daemon, with the cluster that the arguments select.

    Without a file, they come from the daemon's ConfigMap, so that stages, rules and gates are those of the cluster.
    Raises ConfigurationError and ExternalError.
    """
    loaded = arguments.load_settings(options)
    if options.config is not None:
        return loaded
    try:
        text = asyncio.run(_read_daemon_configuration(loaded))
    except errors.NotFound:
        return loaded
    except errors.Rejected as error:
        _warn_about_defaults(error)
        return loaded
    try:
        found = configuration.parse(text, f"ConfigMap {DAEMON_NAMESPACE}/{_DAEMON_CONFIG_MAP}")
    except errors.ConfigurationError as error:  # for example a setting of another version
        _warn_about_defaults(error)
        return loaded
    return arguments.select_cluster(found, options)


def _warn_about_defaults(error: errors.PullbackError) -> None:
    terminal.print_warning(
        f"cannot use the configuration of the daemon: {error}; this command uses the built-in defaults. Select a file "
        "with --config"
    )


async def _read_daemon_configuration(settings: Settings) -> str:
    async with connect(settings) as client:
        found = await client.get(CONFIG_MAPS, DAEMON_NAMESPACE, _DAEMON_CONFIG_MAP)
    return str((found.get("data") or {}).get(_CONFIG_KEY, ""))


@contextlib.asynccontextmanager
async def connect(settings: Settings) -> AsyncIterator[KubernetesClient]:
    """A client with the credentials of the kubeconfig. Raises ConfigurationError."""
    client = await KubernetesClient.connect(
        kubeconfig=settings.kubernetes.kubeconfig,
        context=settings.kubernetes.context,
        timeout=settings.kubernetes.timeout * _TIMEOUT_FACTOR,
    )
    async with client:
        yield client


async def read_cluster(settings: Settings, client: KubernetesClient) -> ClusterView:
    """Lists every watched kind once. Prints a warning for each object that cannot be read, and leaves it out."""
    view = build_cluster_view(settings, client, Dependencies())
    await load_objects(view, settings, client)
    for unreadable in view.unreadable.all():
        terminal.print_warning(f"cannot read {unreadable}")
    return view


def build_query_service(view: ClusterView, settings: Settings) -> QueryService:
    return gates.build_query_service(Dependencies(), view, build_gate_service(view, settings))


def build_gate_service(view: ClusterView, settings: Settings) -> GateService:
    """Its gates answer as those of the daemon, but they run no check and use no approval."""
    return gates.build_gate_service(settings, Dependencies(), view, observer=Observer())


def no_canary(ref: CanaryRef) -> errors.PullbackError:
    return errors.PullbackError(f"no canary {ref.name} in namespace {ref.namespace}")


# -- one canary


@dataclasses.dataclass(frozen=True, slots=True)
class CanaryReading:
    """One canary, and the cluster as it was read with it."""

    view: ClusterView
    queries: QueryService
    status: CanaryStatus

    def describe(self, canary: Canary) -> dict[str, Any]:
        """The document of ``pullback status`` for this state of the canary."""
        self.view.store.put_canary(canary)
        return self.queries.canary(self.view.store.canary(canary.ref) or canary)


async def read_canary_status(settings: Settings, client: KubernetesClient, ref: CanaryRef) -> CanaryReading:
    """Raises PullbackError if there is no such canary."""
    view = await read_cluster(settings, client)
    queries = build_query_service(view, settings)
    status = queries.canary_status(ref)
    if status is None:
        raise no_canary(ref)
    return CanaryReading(view, queries, status)


async def read_canary(settings: Settings, client: KubernetesClient, ref: CanaryRef) -> Canary:
    """Reads only the ``Canary`` object if there is one, else the cluster. Raises PullbackError."""
    with contextlib.suppress(errors.NotFound):
        return flagger.read_canary(await client.get(CANARIES, ref.namespace, ref.name))
    canary = (await read_cluster(settings, client)).store.canary(ref)
    if canary is None:
        raise no_canary(ref)
    return canary


@dataclasses.dataclass(frozen=True, slots=True)
class AnnotationChange:
    """Annotations to write on a canary; None deletes one. Empty if nothing has to change."""

    canary: Canary
    annotations: Mapping[str, str | None]
    reading: CanaryReading | None = None


async def change_annotations(
    client: KubernetesClient, plan: Callable[[], Awaitable[AnnotationChange]]
) -> tuple[AnnotationChange, Canary]:
    """Writes the planned change, and returns it with the changed canary.

    ``plan`` reads the canary, and raises PullbackError if the change is not allowed. It is called again after a
    conflict, so each write is based on the state that ``plan`` has checked.
    """

    async def attempt() -> tuple[AnnotationChange, Canary]:
        change = await plan()
        if not change.annotations:
            return change, change.canary
        canaries = KubernetesCanaryClient(client, {change.canary.ref: change.canary}.get)
        try:
            return change, await canaries.annotate(change.canary, change.annotations)
        except errors.NotFound:
            raise no_canary(change.canary.ref) from None

    return await user_actions.retry_conflicts(attempt, "canary")


# -- the person


async def read_user(client: KubernetesClient) -> str:
    """Your user name according to the API server. Raises PullbackError if it is unknown.

    Requests that can raise traffic need a verified name.
    """
    try:
        name = await client.whoami()
    except errors.ExternalError as error:
        raise errors.PullbackError(
            f"the API server does not report your user name, which is required: {error}"
        ) from error
    if not name or name == _ANONYMOUS:
        raise errors.PullbackError("you are anonymous to the API server, and your user name is required")
    if "," in name or name != name.strip() or not name.isprintable() or len(name) > _MAX_NAME_LENGTH:
        raise errors.PullbackError(
            f"your user name {name[:_MAX_NAME_LENGTH]!r} cannot be stored in an annotation: expected at most "
            f"{_MAX_NAME_LENGTH} characters on one line, without a comma"
        )
    return name


async def read_user_or_login(client: KubernetesClient) -> str:
    """The user name, or the login name of this computer. Requests that only lower traffic need no verified name."""
    try:
        name = await client.whoami()
    except errors.ExternalError:
        name = ""
    return name or f"{getpass.getuser()} (login name, not verified)"
