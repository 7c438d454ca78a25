"""``pullback unprotect --uninstall``: what the chart runs before Helm deletes the daemon.

- A tool that knows no hooks creates the Job with all other objects. The command then changes nothing.
- The daemon still runs, and would hold releases again. So the command takes its Lease first, and keeps it for half a
  minute more, in which Helm deletes the pods. A daemon that outlives that time tells people what it has lost.
- It has only the daemon's permissions, and leaves the canaries of other installations alone.
"""

import asyncio
import contextlib
import dataclasses
from collections.abc import AsyncIterator

from daemon.cli import cluster
from daemon.cli.output import terminal
from daemon.cluster.leader.clients import KubernetesLeaseClient
from daemon.kubernetes import managed_fields
from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import DEPLOYMENTS, JOBS, ROLLBACKS, Resource
from daemon.settings import Settings
from daemon.setup.protect import changes, removal
from daemon.setup.protect.changes import Removal
from daemon.setup.protect.hand_back import HandBack
from daemon.traffic.ownership import USER
from daemon.util import errors, system
from daemon.util.concurrency import conflicts
from daemon.util.parsing.lenient import at

_HOLDER = "helm-uninstall"
_LEASE_SECONDS = 30
_RENEWAL_SECONDS = 10.0
_ATTEMPTS = 3
_ADVICE = (
    "Mend that, and run `helm uninstall` again. To uninstall Pullback all the same, add --no-hooks, and then run "
    "`pullback unprotect --all`. To keep it, run `helm rollback`, and then `pullback protect` for each canary."
)


async def run(settings: Settings, daemon: str, job: str | None) -> int:
    """``daemon`` is NAMESPACE/NAME of the installation. ``job`` is the name of the Job that runs this command."""
    namespace, name = daemon.split("/")
    async with cluster.connect(settings) as client:
        if job and not await _is_run_as_hook(client, namespace, name, job):
            # A Job is immutable, so the next upgrade would fail while this one exists.
            await client.merge(USER, JOBS, namespace, job, {"spec": {"ttlSecondsAfterFinished": 0}})
            terminal.print_text("Neither Helm nor Argo CD has started this Job, so nothing is changed")
            return 0
        lease = KubernetesLeaseClient(client, namespace=settings.lease.namespace or namespace, name=settings.lease.name)
        async with _as_leader(lease, client.clock):
            result, unknown = await _leave(settings, client, daemon)
        # After a failure the daemon stays, and its rollbacks need a leader at once.
        await _write_lease(lease, client.clock, "" if result.is_incomplete else _HOLDER)
    return _report(result, unknown)


async def _is_run_as_hook(client: KubernetesClient, namespace: str, name: str, job: str) -> bool:
    """Helm annotates what it installs, and ``helm template`` does not. kubectl can also upgrade what Helm installed."""
    managers = managed_fields.list_owners(await changes.find(client, JOBS, namespace, job) or {}, "spec")
    if any(manager.startswith("kubectl") for manager in managers):
        return False
    deployment = await changes.find(client, DEPLOYMENTS, namespace, name)
    is_of_helm = at(deployment, "metadata", "annotations", "meta.helm.sh/release-name") is not None
    is_of_helm |= "helm" in managers
    return deployment is None or is_of_helm or managed_fields.find_gitops_tool(deployment) == "Argo CD"


@contextlib.asynccontextmanager
async def _as_leader(lease: KubernetesLeaseClient, clock: system.Clock) -> AsyncIterator[None]:
    async def keep() -> None:
        while True:
            await asyncio.sleep(_RENEWAL_SECONDS)
            await _write_lease(lease, clock, _HOLDER)

    # The leader notices the loss at its next renewal, which comes several times in one duration.
    await asyncio.sleep(await _write_lease(lease, clock, _HOLDER) / 3)
    keeper = asyncio.create_task(keep())
    try:
        yield
    finally:
        keeper.cancel()
        await asyncio.gather(keeper, return_exceptions=True)


async def _write_lease(lease: KubernetesLeaseClient, clock: system.Clock, holder: str) -> int:
    """Returns the duration of the Lease if a replica has held it, and else 0."""

    async def attempt() -> int:
        present = await lease.read()
        await lease.replace(
            dataclasses.replace(present, holder=holder, duration_seconds=_LEASE_SECONDS, renewed_at=clock.now())
        )
        return 0 if present.holder in {"", _HOLDER} else present.duration_seconds

    with contextlib.suppress(errors.NotFound):  # no replica has ever run
        return await conflicts.retry(attempt)
    return 0


async def _leave(settings: Settings, client: KubernetesClient, daemon: str) -> tuple[Removal, list[str]]:
    """Also returns the namespaces in which Pullback has no permissions.

    Each attempt reads the cluster again, because the controllers keep working. All namespaces are read together,
    because a route can be in another one than its canary. One that cannot be read must not stop the others.
    """
    watched = settings.kubernetes.namespaces
    unknown = [namespace for namespace in watched if await _has_no_permissions(client, namespace)]
    readable = [namespace for namespace in watched if namespace not in unknown]
    result = Removal()
    if watched and not readable:
        result.failures.append(f"Pullback has no permissions in {', '.join(unknown)}")
        return result, []
    notes: list[str] = []
    for _ in range(_ATTEMPTS):
        result = await _leave_once(cluster.with_namespaces(settings, readable), client, daemon)
        notes += result.notes
        if not result.failures:
            break
    if result.failures and len(readable) > 1:
        result = Removal()
        for namespace in readable:
            await _leave_once(cluster.with_namespaces(settings, [namespace]), client, daemon, result)
    result.notes = list(dict.fromkeys([*notes, *result.notes]))
    return result, unknown


async def _has_no_permissions(client: KubernetesClient, namespace: str) -> bool:
    """A deleted namespace gives the same answer, because its Role has gone with it."""

    async def is_refused(resource: Resource) -> bool:
        try:
            await client.list(resource, namespace, limit=1)
        except errors.ExternalError as error:
            return isinstance(error, errors.Rejected)
        return False

    return await is_refused(ROLLBACKS) and await is_refused(DEPLOYMENTS)


async def _leave_once(
    settings: Settings, client: KubernetesClient, daemon: str, into: Removal | None = None
) -> Removal:
    result = into or Removal()
    with result.confine(f"each canary of {', '.join(settings.kubernetes.namespaces) or 'the cluster'}"):
        refused: list[Resource] = []
        view = await cluster.read_cluster(settings, client, on_refusal=refused.append)
        result.failures += removal.describe_unread(view, refused, lambda _: True)
        others = removal.find_of_others(view.store, daemon)
        result.notes += [f"{ref} stays with the installation {other}" for ref, other in sorted(others.items())]
        hand_back = HandBack(client, view, daemon, has_daemon=False)
        await removal.plan_hand_back(hand_back, result, lambda ref: ref not in others, settings)
        await result.apply(terminal.print_text)
    return result


def _report(result: Removal, unknown: list[str]) -> int:
    """The last line is the result."""
    for note in result.notes:
        terminal.print_text(note)
    if result.is_incomplete:
        for problem in (*result.failures, *result.unfinished):
            terminal.print_warning(problem)
        terminal.print_text(f"{_ADVICE}\nPullback is still needed: {'; '.join((*result.failures, *result.unfinished))}")
        return 1
    if unknown:
        terminal.print_warning(f"Pullback has no permissions in {', '.join(unknown)}")
        terminal.print_text(
            f"The canaries outside {', '.join(unknown)} can be released without Pullback. If such a namespace still "
            "exists, run `pullback unprotect --all`"
        )
    else:
        # The Job may not delete a Role or an alert rule.
        rest = "Run `pullback unprotect --all` to remove what `protect` has added with your permissions"
        terminal.print_text(f"Each canary can be released without Pullback. {rest}")
    return 0
