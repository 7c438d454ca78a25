"""``pullback unprotect --uninstall``: what the chart runs before Helm deletes the daemon.

The daemon still runs, and would hold releases again. So the command takes its Lease first. It keeps the Lease for half
a minute more, in which Helm deletes the pods. It has only the daemon's permissions, and changes only canary objects.
"""

import asyncio
import contextlib
import dataclasses
from collections.abc import AsyncIterator

from daemon.cli import cluster
from daemon.cli.output import terminal
from daemon.cluster.leader.clients import KubernetesLeaseClient
from daemon.kubernetes.client import KubernetesClient
from daemon.settings import Settings
from daemon.setup.protect import removal
from daemon.setup.protect.hand_back import HandBack
from daemon.util import errors, system
from daemon.util.concurrency import conflicts

_HOLDER = "helm-uninstall"
_LEASE_SECONDS, _RENEWAL_SECONDS = 30, 10.0
_ATTEMPTS = 3
_ADVICE = (
    "To uninstall Pullback all the same, run `helm uninstall` with --no-hooks, and then `pullback unprotect --all`."
)


async def run(settings: Settings, daemon: str) -> int:
    """``daemon`` is NAMESPACE/NAME of the installation."""
    namespace, name = daemon.split("/")
    async with cluster.connect(settings) as client:
        lease = KubernetesLeaseClient(client, namespace=settings.lease.namespace or namespace, name=settings.lease.name)
        async with _as_leader(lease, client.clock):
            # A namespace that is deleted, or has taken the permissions away, must not stop the others.
            scopes = [cluster.with_namespaces(settings, [one]) for one in settings.kubernetes.namespaces] or [settings]
            problems = [problem for scope in scopes for problem in await _leave(scope, client, f"{name}.{namespace}")]
    for problem in problems:
        terminal.print_warning(problem)
    terminal.print_text(_ADVICE if problems else "Each canary can be released without Pullback")
    return 1 if problems else 0


@contextlib.asynccontextmanager
async def _as_leader(lease: KubernetesLeaseClient, clock: system.Clock) -> AsyncIterator[None]:
    async def take() -> int:
        """Returns the duration of the previous holder's Lease."""
        present = await lease.read()
        await lease.replace(
            dataclasses.replace(present, holder=_HOLDER, duration_seconds=_LEASE_SECONDS, renewed_at=clock.now())
        )
        return 0 if present.holder in {"", _HOLDER} else present.duration_seconds

    async def renew() -> int:
        with contextlib.suppress(errors.NotFound):  # no replica has ever run
            return await conflicts.retry(take)
        return 0

    async def keep() -> None:
        while True:
            await asyncio.sleep(_RENEWAL_SECONDS)
            await renew()

    # The leader notices the loss at its next renewal, which comes several times in one duration.
    await asyncio.sleep(await renew() / 3)
    keeper = asyncio.create_task(keep())
    try:
        yield
    finally:
        keeper.cancel()
        await asyncio.gather(keeper, return_exceptions=True)
    await renew()


async def _leave(settings: Settings, client: KubernetesClient, service: str) -> list[str]:
    """Returns what has failed. Each attempt reads the cluster again, because the controllers keep working."""
    problems: list[str] = []
    for _ in range(_ATTEMPTS):
        try:
            view = await cluster.read_cluster(settings, client)
        except errors.Rejected as error:
            terminal.print_warning(f"Pullback has no permissions for these canaries, so they stay as they are: {error}")
            return []
        hand_back, problems = HandBack(client, view, service, has_daemon=False), []
        for canary in [canary for canary in view.store.canaries() if canary.has_controller]:
            try:
                for change in await removal.plan_canary(hand_back, canary):
                    await change.apply()
                    terminal.print_text(change.description)
            except errors.ExternalError as error:
                problems.append(f"{canary.ref} still depends on Pullback: {error}")
        if not problems:
            break
    return problems
