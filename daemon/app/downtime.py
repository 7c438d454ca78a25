"""Tells a command whether a replica of the daemon is active."""

import asyncio
import contextlib

from daemon.cluster.leader.clients import KubernetesLeaseClient
from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import LeaderElectionRecord
from daemon.oncall.status.policy.trust import Doubt, DoubtKind, describe_stopped
from daemon.settings import Settings
from daemon.util import errors

_CHART_NAMESPACE = "pullback"
_MISSED_RENEWALS = 2
"""After this many durations of the ``Lease`` without a renewal, no replica is active."""
_MISSED_ATTEMPTS = 3
"""If a ``Lease`` that a stopping leader has given up stays free for this many retry periods, no replica is active.
Another replica would take it with its next attempt."""


async def read_downtime(settings: Settings, client: KubernetesClient) -> float:
    """The seconds since a replica was last active. 0 if one is, or if that is unknown."""
    doubt = await read_doubt(settings, client)
    return (client.clock.now() - doubt.since).total_seconds() if doubt is not None and doubt.since else 0.0


async def read_doubt(settings: Settings, client: KubernetesClient) -> Doubt | None:
    """Reads the ``Lease``, and returns the reason to doubt that the daemon runs. None if a replica is active."""
    try:
        namespace, lease = await _find_lease(settings, client)
    except errors.NotFound:
        name = f"{settings.lease.namespace or _CHART_NAMESPACE}/{settings.lease.name}"
        remedy = "if Pullback is installed elsewhere, use --installation, or set lease.namespace"
        return Doubt(DoubtKind.DAEMON_UNKNOWN, f"there is no Lease {name}; {remedy}")
    except errors.PullbackError as error:
        return Doubt(DoubtKind.DAEMON_UNKNOWN, f"cannot read its Lease: {error}")
    if lease.renewed_at is None:
        return Doubt(DoubtKind.DAEMON_UNKNOWN, "its Lease has no time")

    is_given_up = not lease.holder and lease.duration_seconds == 1
    terms = settings.lease
    now = client.clock.now()
    patience = _MISSED_ATTEMPTS * terms.retry_period if is_given_up else _MISSED_RENEWALS * terms.duration
    is_active = (now - lease.renewed_at).total_seconds() <= patience
    return None if is_active else describe_stopped(namespace, lease.renewed_at, now)


async def _find_lease(settings: Settings, client: KubernetesClient) -> tuple[str, LeaderElectionRecord]:
    """Returns the namespace and the content of the ``Lease``. It also tries ``default``: without ``lease.namespace``, a
    daemon uses the namespace of its pod, and outside of a pod ``default``."""
    try:
        return settings.lease.namespace or _CHART_NAMESPACE, await _open_lease(settings, client).read()
    except errors.NotFound:
        if settings.lease.namespace:
            raise
    return "default", await KubernetesLeaseClient(client, namespace="default", name=settings.lease.name).read()


class LeaseFollower:
    """Tells a command that keeps running whether a replica is active. It reads the ``Lease`` repeatedly, because the
    roles of people allow no watch of it."""

    def __init__(self, settings: Settings, client: KubernetesClient, first: Doubt | None) -> None:
        self._settings = settings
        self._client = client
        self._doubt = first

    def read(self) -> Doubt | None:
        return self._doubt

    async def run(self) -> None:
        """Reads the ``Lease`` once per retry period, until it is cancelled."""
        while True:
            await asyncio.sleep(self._settings.lease.retry_period)
            self._doubt = await read_doubt(self._settings, self._client)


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
    return KubernetesLeaseClient(
        client, namespace=settings.lease.namespace or _CHART_NAMESPACE, name=settings.lease.name
    )
