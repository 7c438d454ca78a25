"""Tells a command whether a replica of the daemon is active."""

import asyncio
import contextlib

from daemon import errors
from daemon.core.leader.clients import KubernetesLeaseClient
from daemon.kubernetes.client import KubernetesClient
from daemon.settings import Settings

_MISSED_RENEWALS = 2
"""After so many durations of the ``Lease`` without a renewal, no replica is active."""


async def read_downtime(settings: Settings, client: KubernetesClient) -> float:
    """The seconds since a replica was last active. 0 if one is, or if that is unknown."""
    try:
        renewed_at = (await _open_lease(settings, client).read()).renewed_at
    except errors.ExternalError:
        return 0.0  # not installed, or the user may not read it
    age = (client.clock.now() - renewed_at).total_seconds() if renewed_at is not None else 0.0
    return age if age > _MISSED_RENEWALS * settings.lease.duration else 0.0


async def sees_renewal(settings: Settings, client: KubernetesClient) -> bool:
    """Whether a replica renews the ``Lease`` from now on, within its duration. This needs no clocks that agree.

    Raises ExternalError if the ``Lease`` cannot be read.
    """
    lease = _open_lease(settings, client)
    with contextlib.suppress(TimeoutError, errors.NotFound):
        async with asyncio.timeout(settings.lease.duration):
            before = (await lease.read()).renewed_at
            while True:
                await asyncio.sleep(settings.lease.retry_period / 2)
                found = await lease.read()
                # A replica that stops writes the time once more, without its name.
                if found.holder and found.renewed_at != before:
                    return True
    return False


def _open_lease(settings: Settings, client: KubernetesClient) -> KubernetesLeaseClient:
    return KubernetesLeaseClient(client, namespace=settings.lease.namespace or "pullback", name=settings.lease.name)
