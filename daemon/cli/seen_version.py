"""``--revision`` of the commands that read only a part of the cluster: they act on no other version than that one.

A command without the flag acts on the current version. Only a refusal reads more, for the name of that version.
"""

from daemon.cli import cluster
from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import Canary
from daemon.oncall.actions import user_actions
from daemon.settings import Settings


async def require(settings: Settings, client: KubernetesClient, canary: Canary, revision: str | None) -> None:
    """Raises PullbackError if ``revision`` names another version than that of ``canary``."""
    if not canary.is_named(revision):
        permitted = await cluster.limit_to_permitted(settings, client, canary.ref.namespace)
        reading = await cluster.read_canary_status(permitted, client, canary.ref)
        raise user_actions.refuse_other_version(reading.status, revision)
