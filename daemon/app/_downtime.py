"""Tells a command whether a replica of the daemon is active."""

from daemon import errors
from daemon.app.dependencies import Dependencies
from daemon.core.leader.clients import KubernetesLeaseClient
from daemon.kubernetes.client import KubernetesClient
from daemon.settings import Settings

_MISSED_RENEWALS = 2
"""After so many durations of the ``Lease`` without a renewal, no replica is active."""


async def read_downtime(settings: Settings, client: KubernetesClient) -> float:
    """The seconds since a replica was last active. 0 if one is, or if that is unknown."""
    lease = KubernetesLeaseClient(client, namespace=settings.lease.namespace or "pullback", name=settings.lease.name)
    try:
        renewed_at = (await lease.read()).renewed_at
    except errors.ExternalError:
        return 0.0  # not installed, or the user may not read it
    age = (Dependencies().clock.now() - renewed_at).total_seconds() if renewed_at is not None else 0.0
    return age if age > _MISSED_RENEWALS * settings.lease.duration else 0.0
