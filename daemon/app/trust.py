"""Keeps the ``Doubt`` of a process up to date while it follows the cluster."""

import asyncio
import contextlib
import math
from collections.abc import AsyncIterator, Callable

from daemon.app import downtime
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.informer import Informers
from daemon.oncall.status.policy import trust
from daemon.oncall.status.policy.trust import Doubt
from daemon.settings import Settings
from daemon.util import system

_REUSE_SECONDS = 0.25
"""How long a result is reused. Each canary of a list asks, and one answer looks at the watches of all namespaces."""


class DoubtReader:
    """Finds the current ``Doubt`` of this process, from memory only. ``about_daemon`` returns None while a daemon
    guards the releases."""

    def __init__(self, informers: Informers, about_daemon: Callable[[], Doubt | None], clock: system.Clock) -> None:
        self._informers = informers
        self._about_daemon = about_daemon
        self._clock = clock
        self._doubt: Doubt | None = None
        self._read_at = -math.inf

    def read(self) -> Doubt | None:
        now = asyncio.get_running_loop().time()
        if now - self._read_at > _REUSE_SECONDS:
            self._read_at = now
            self._doubt = trust.find_doubt(self._informers.find_gap(), self._about_daemon(), self._clock.now())
        return self._doubt


@contextlib.asynccontextmanager
async def following(settings: Settings, client: KubernetesClient, informers: Informers) -> AsyncIterator[DoubtReader]:
    """Runs the ``informers`` of a command, and reads the ``Lease`` of the daemon beside them."""
    lease = downtime.LeaseFollower(settings, client, await downtime.read_doubt(settings, client))
    tasks = asyncio.create_task(informers.run()), asyncio.create_task(lease.run())
    try:
        yield DoubtReader(informers, lease.read, client.clock)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
