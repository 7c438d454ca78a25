"""``pullback unprotect --uninstall``: what the chart runs before Helm deletes the daemon.

- A tool that knows no hooks creates the Job with all other objects. The command then changes nothing.
- The daemon still runs, and would hold releases again. So the command takes its Lease first, and keeps it for half a
  minute more, in which Helm deletes the pods. A daemon that outlives that time tells people what it has lost.
- It has only the daemon's permissions, and leaves the canaries of other installations alone.
- Kubernetes deletes the objects that ``protect`` has created, because an object of the chart owns them.
"""

import asyncio
import contextlib
import dataclasses
from collections.abc import AsyncIterator, Mapping
from typing import Any

from daemon.cli import cluster
from daemon.cli.output import terminal
from daemon.cluster.leader.clients import KubernetesLeaseClient
from daemon.kubernetes import managed_fields
from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import DEPLOYMENTS, JOBS, Resource
from daemon.settings import Settings
from daemon.setup.protect import changes, removal, service_marks
from daemon.setup.protect.changes import Removal
from daemon.setup.protect.hand_back import HandBack
from daemon.traffic.ownership import USER
from daemon.util import errors, system
from daemon.util.concurrency import conflicts
from daemon.util.parsing.lenient import at, text

_HOLDER = "helm-uninstall"
_LEASE_SECONDS = 30
_RENEWAL_SECONDS = 10.0
_ATTEMPTS = 3


async def run(settings: Settings, daemon: str, job: str | None) -> int:
    """Gives all canaries back to their controllers, and returns the exit code.

    ``daemon`` is NAMESPACE/NAME of the installation. ``job`` is the name of the Job that runs this command.
    """
    namespace, name = daemon.split("/")
    async with cluster.connect(settings) as client:
        deployment = await changes.find(client, DEPLOYMENTS, namespace, name) if job else None
        if job and not _is_run_as_hook(await changes.find(client, JOBS, namespace, job) or {}, deployment):
            # A Job is immutable, so the next upgrade would fail while this one exists.
            await client.merge(
                actor=USER, resource=JOBS, namespace=namespace, name=job, body={"spec": {"ttlSecondsAfterFinished": 0}}
            )
            terminal.print_text("Neither Helm nor Argo CD has started this Job, so nothing is changed")
            return 0

        lease = KubernetesLeaseClient(client, namespace=settings.lease.namespace or namespace, name=settings.lease.name)
        async with _as_leader(lease, client.clock):
            result = await _leave(settings, client, daemon)
        # After a failure the daemon stays, and its rollbacks need a leader at once.
        await _write_lease(lease, client.clock, "" if result.problems else _HOLDER)
    return _report(result, daemon, _name_release(deployment) or name)


def _name_release(deployment: Mapping[str, Any] | None) -> str:
    return text(at(deployment, "metadata", "annotations", "meta.helm.sh/release-name"))


def _is_run_as_hook(job: Mapping[str, Any], deployment: Mapping[str, Any] | None) -> bool:
    """Whether Helm or Argo CD has started the Job as a hook.

    Helm annotates what it installs, and ``helm template`` does not. kubectl can also upgrade what Helm installed.
    """
    managers = managed_fields.list_owners(job, "spec")
    if any(manager.startswith("kubectl") for manager in managers):
        return False
    is_of_helm = "helm" in managers or bool(_name_release(deployment))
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
    """Gives the Lease to ``holder``. Returns the duration of the Lease if a replica has held it, and else 0."""

    async def attempt() -> int:
        present = await lease.read()
        await lease.replace(
            dataclasses.replace(present, holder=holder, duration_seconds=_LEASE_SECONDS, renewed_at=clock.now())
        )
        return 0 if present.holder in {"", _HOLDER} else present.duration_seconds

    with contextlib.suppress(errors.NotFound):  # no replica has ever run
        return await conflicts.retry(attempt)
    return 0


async def _leave(settings: Settings, client: KubernetesClient, daemon: str) -> Removal:
    """Gives the canaries back, in several attempts. Each reads the cluster again, because the controllers keep working.

    All namespaces are read together, because a route can be in another one than its canary. If that fails, each gets an
    attempt of its own, so that one that cannot be read stops no other.
    """
    watched = settings.kubernetes.namespaces
    present = [namespace for namespace in watched if not await _is_deleted(client, namespace)]
    result = Removal()
    if watched and not present:
        return result
    for scopes in (*[[present]] * _ATTEMPTS, [[one] for one in present] or [[]]):
        result = Removal(notes=result.notes)
        for namespaces in scopes:
            await _leave_once(cluster.with_namespaces(settings, namespaces), client, daemon, result)
        if not result.failures:
            break
    return result


async def _is_deleted(client: KubernetesClient, namespace: str) -> bool:
    """Whether the namespace is deleted, or being deleted.

    Its Role has then gone with it, so it refuses each request. But a refusal alone can also hide canaries.
    """
    try:
        return bool(at(await client.get_path(f"/api/v1/namespaces/{namespace}"), "metadata", "deletionTimestamp"))
    except errors.ExternalError as error:
        return isinstance(error, errors.NotFound)


async def _leave_once(settings: Settings, client: KubernetesClient, daemon: str, result: Removal) -> None:
    with result.confine(f"each canary of {', '.join(settings.kubernetes.namespaces) or 'the cluster'}"):
        refused: list[Resource] = []
        view = await cluster.read_cluster(settings, client, on_refusal=refused.append)
        result.failures += removal.describe_unread(view, refused, lambda _: True)
        others = removal.find_of_others(view.store, daemon)
        result.notes += [f"{ref} stays with the installation {other}" for ref, other in sorted(others.items())]
        hand_back = HandBack(client, view, daemon, has_daemon=False)
        await removal.plan_hand_back(hand_back, result, lambda ref: ref not in others, settings)
        await result.apply(terminal.print_text)
        # The permission to patch a Service would let the daemon redirect its requests. Most installations lack it.
        for change in service_marks.plan_removal(client, view.store, lambda ref: ref not in others):
            try:
                await change.apply()
            except errors.ExternalError:
                result.left.add(change.subject)


def _report(result: Removal, daemon: str, release: str) -> int:
    """Prints the outcome, with the result in the last line, and returns the exit code."""
    namespace = daemon.partition("/")[0]
    option = "" if daemon == "pullback/pullback" else f" --installation={daemon}"
    unprotect = "pullback unprotect --all" + option
    for note in dict.fromkeys(result.notes):
        terminal.print_text(note)

    if result.problems:
        # Without a revision, Helm would go back to the one before the running one.
        revision = f"$(helm history {release} -n {namespace} | tail -n 1 | cut -f 1)"
        terminal.print_text(
            f"Mend what the last line names, and run `helm uninstall {release} -n {namespace}` again.\n"
            f"To uninstall Pullback all the same, add --no-hooks, and then run `{unprotect}`.\n"
            f"To keep it, run `helm rollback {release} {revision} -n {namespace}`, and protect each canary again.\n"
            f"Pullback is still needed: {'; '.join(result.problems)}"
        )
        return 1

    rest = (
        f"removes the annotations of {', '.join(sorted(result.left))}"
        if result.left
        else "shows whether anything is left"
    )
    terminal.print_text(f"Each canary can be released without Pullback. `{unprotect}` {rest}")
    return 0
