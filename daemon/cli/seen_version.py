"""``--revision`` of the commands: they act on no other version than that one. See ``confirmations``.

A command without the flag acts on the current version, and reads nothing for this check.
"""

from daemon.cli import cluster
from daemon.cli.output import terminal
from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import Canary
from daemon.oncall.actions import confirmations
from daemon.oncall.actions.confirmations import OTHER_ACTION, Intent
from daemon.oncall.status.query_service import CanaryStatus
from daemon.revert.clients import KubernetesRevertClient
from daemon.settings import Settings
from daemon.traffic.ownership import USER
from daemon.util import errors


async def require(
    settings: Settings, client: KubernetesClient, canary: Canary, seen: str | None, intent: Intent = OTHER_ACTION
) -> None:
    """Raises ``PullbackError`` if ``seen`` is not the deployed version. It is for a command that has read only
    ``canary``."""
    if seen is None or (canary.is_named(seen) and not canary.has_controller):
        return  # without a controller, the revision is the hash of the pod template
    try:
        status = await read_status(settings, client, canary)
    except errors.Rejected as error:
        # The right to roll back must be enough for a rollback.
        if not canary.is_named(seen.partition("@")[0]):
            problem = f"revision {seen} is not the current one, so nothing is changed"
            raise errors.PullbackError(f"{canary.ref}: {problem}; the canary has revision {canary.release}") from error
        terminal.print_warning(f"cannot check for a version that {canary.controller} has not noticed: {error}")
        return
    await require_in(status, client, seen, intent)


async def require_in(
    status: CanaryStatus, client: KubernetesClient, seen: str | None, intent: Intent = OTHER_ACTION
) -> None:
    """Raises ``PullbackError`` if ``seen`` is not the deployed version according to this status."""
    if seen is not None:
        confirmations.require_seen(await add_live_config(status, client), seen, intent)


async def add_live_config(status: CanaryStatus, client: KubernetesClient) -> CanaryStatus:
    """Calls ``confirmations.add_live_config`` with the permissions of the user."""
    return await confirmations.add_live_config(status, KubernetesRevertClient(client, lambda _: USER))


async def read_status(settings: Settings, client: KubernetesClient, canary: Canary) -> CanaryStatus:
    """The status of a canary that is known to exist. A controller has its pods and records in one namespace."""
    namespace = canary.ref.namespace
    if canary.has_controller:
        scope = cluster.with_namespaces(settings, [namespace])
    else:
        scope = await cluster.limit_to_permitted(settings, client, namespace)
    return (await cluster.read_canary_status(scope, client, canary.ref)).status
