"""``pullback pause --all`` and ``resume --all``: create and delete ``Freeze`` objects, with the user's permissions.

A namespace that fails does not stop the others. What the freeze cannot hold is named, and makes the command exit with
1: in an incident, a person must not take a partial freeze for a whole one.
"""

import argparse
import asyncio
import contextlib
import dataclasses
from collections.abc import Awaitable, Callable, Iterable
from typing import Any

from daemon.app.cluster_view import ClusterView
from daemon.app.downtime import read_doubt
from daemon.app.gitops import build_owners
from daemon.cli import cluster
from daemon.cli.commands import canary_commands
from daemon.cli.output import terminal
from daemon.cluster.store import Store
from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.gitops.field_owners import FieldOwners
from daemon.kubernetes.listing import Lister
from daemon.kubernetes.records.definitions import UPDATE_COMMAND
from daemon.kubernetes.records.freeze_client import KubernetesFreezeClient
from daemon.kubernetes.records.revision_lists import NO_CANARY
from daemon.model import annotations, loans
from daemon.model.canary import Canary, CanaryRef
from daemon.model.field_owner import FieldOwner
from daemon.model.freeze import Freeze, Request
from daemon.model.resources import FREEZES, ROLLOUTS, Resource
from daemon.oncall.actions import user_actions
from daemon.oncall.status.policy import freezes
from daemon.release.freeze import entries
from daemon.settings import Settings
from daemon.util import errors
from daemon.util.parsing import text
from daemon.util.parsing.pointers import join_pointer

_PARALLEL_WRITES = 16
_POLL_SECONDS = 0.1
_DAEMON_SECONDS = 30.0
"""How long to wait for a running daemon to confirm a freeze. A change of its leader takes half of this."""
_DOUBT_SECONDS = 2.0
"""How long to wait for the confirmation of a freeze if no daemon is known to run."""


@dataclasses.dataclass(slots=True)
class _Result:
    namespaces: list[str] = dataclasses.field(default_factory=list)
    done: list[CanaryRef] = dataclasses.field(default_factory=list)
    failed: list[tuple[str, str]] = dataclasses.field(default_factory=list)
    """The canaries and namespaces for which the command has failed, each with the reason."""
    notes: list[str] = dataclasses.field(default_factory=list)
    is_view_whole: bool = True
    """Whether the person may list each kind of route."""

    def as_json(self, verb: str) -> dict[str, Any]:
        return {
            verb: [str(ref) for ref in sorted(self.done)],
            "namespaces": sorted(self.namespaces),
            "failed": [{"canary": name, "problem": problem} for name, problem in sorted(self.failed)],
            "notes": self.notes,
        }

    def describe(self, verb: str) -> list[str]:
        count = f"{len(self.done)} {'canary' if len(self.done) == 1 else 'canaries'} {verb}"
        problems = (f"not {verb}: {name}: {why}" for name, why in sorted(self.failed))
        lines = (f"  {text.to_single_line(line)}" for line in (*problems, *self.notes))
        return [f"{count} in {freezes.name_place(self.namespaces)}", *lines]


def run_freeze(options: argparse.Namespace) -> int:
    result = asyncio.run(_freeze(_load_settings(options), options.namespace, options.reason))
    if not result.namespaces:
        problems = "; ".join(f"{name}: {why}" for name, why in result.failed)
        raise errors.PullbackError(f"nothing is frozen: {problems or 'no namespace has a workload'}")
    lines = [
        *result.describe("frozen"),
        "  it stops no rollback and no revert; to let one version through: pullback resume NAME -n NAMESPACE",
        f"  to end the freeze: {freezes.end_command(options.namespace)}",
    ]
    terminal.print_document(result.as_json("frozen"), options.output, table="\n".join(lines))
    return 1 if result.failed else 0


def run_thaw(options: argparse.Namespace) -> int:
    if options.alerts:
        raise errors.ConfigurationError("--all ends only the freeze, so it cannot be used with --alerts")
    result = asyncio.run(_thaw(_load_settings(options), options.namespace, options.reason))
    lines = [*result.describe("unfrozen"), "  holds, and pauses of single canaries, stay; to see them: pullback status"]
    terminal.print_document(result.as_json("unfrozen"), options.output, table="\n".join(lines))
    return 1 if result.failed else 0


def _load_settings(options: argparse.Namespace) -> Settings:
    if options.revision is not None:
        raise errors.ConfigurationError("--revision is for one canary, so it cannot be used with --all")
    return cluster.load_daemon_settings(options, checks_access=False)


# -- the start


async def _freeze(settings: Settings, namespace: str | None, reason: str) -> _Result:
    result = _Result()
    async with cluster.connect(settings) as client:
        user = annotations.limit_text(await cluster.read_user_or_login(client))
        request = Request(user, annotations.limit_text(reason))

        scope = await _find_scope(settings, client, namespace, result)
        await _list_frozen(scope, client)
        namespaces = scope.kubernetes.namespaces or _list_used(
            await cluster.read_cluster(scope, client, about=NO_CANARY, warn=lambda _: None)
        )
        await _for_each(namespaces, lambda name: _begin(client, name, request, result), result)

        # Only now, so that these reads delay no write.
        view = await _read_changed(scope, client, result)
        canaries = _list_canaries(view, result)
        for canary in (canary for canary in canaries if canary.is_under_analysis):
            await _apply_to_release(client, canary, {annotations.ACTION_BY: None})

        unconfirmed = await _await_daemon(settings, client, result)
        if view is not None:
            for name in unconfirmed if result.is_view_whole else ():
                await _store_shares(client, view, name)
            for canary in canaries:
                await _check(settings, client, store=view.store, canary=canary, result=result)
    return result


def _list_used(view: ClusterView) -> list[str]:
    """Lists the namespaces to freeze. Each namespace with a workload can get a canary later.

    Those that begin with ``kube-`` count only with a canary, because managed clusters refuse writes to their own ones.
    """
    used = {namespace for namespace in view.store.list_namespaces() if not namespace.startswith("kube-")}
    return sorted(used | {canary.ref.namespace for canary in view.store.canaries()})


async def _begin(client: KubernetesClient, namespace: str, request: Request, result: _Result) -> None:
    """Freezes one namespace. A freeze that exists keeps its start, its reasons and its passages."""
    writer = KubernetesFreezeClient(client)

    async def add_request() -> Freeze:
        return await writer.add_requests(await writer.read(namespace), request)

    try:
        await writer.create(Freeze(namespace, (request,)))
    except errors.AlreadyExists:
        freeze = await user_actions.retry_conflicts(add_request, FREEZES.kind)
        result.notes += [f"{namespace} is also {other}" for other in freeze.requests if other != request]


async def _check(settings: Settings, client: KubernetesClient, store: Store, canary: Canary, result: _Result) -> None:
    """Adds the canary to the result, with what the freeze cannot hold."""
    leak = freezes.describe_leak(canary, dry_run=settings.rollback.dry_run)
    leak = leak or await _describe_undoing(build_owners(settings, client), store, canary)
    if leak:
        result.failed.append((str(canary.ref), leak))
    else:
        result.done.append(canary.ref)
    if passage := freezes.describe_passage(canary):
        pause = f"pullback pause {canary.ref.name} -n {canary.ref.namespace}"
        result.notes.append(f"{canary.ref}: {passage}; to stop it too: {pause}")


async def _describe_undoing(git: FieldOwners, store: Store, canary: Canary) -> str:
    """How Argo CD or Flux takes back what a freeze writes. Empty if it does not."""
    found: list[tuple[str, FieldOwner | None]] = []
    if canary.progress is not None:
        found.append(("the pause", await git.of_pause(canary)))
        for loan in (loans.READY_DELAY, loans.ROLLOUT_DEADLINE):
            owner = await git.of_field(ROLLOUTS, canary.ref.namespace, canary.ref.name, join_pointer(*loan.path))
            found.append((f"the change of {loan}", owner))
    elif canary.is_by_pipeline:
        found += [("a lower weight", owner) for _, owner in await git.of_weights(canary, store.own_routes(canary))]
    return next((owner.describe(change) for change, owner in found if owner is not None and owner.undoes), "")


async def _await_daemon(settings: Settings, client: KubernetesClient, result: _Result) -> list[str]:
    """Waits until the daemon knows what each version has. Returns the namespaces for which that has not happened."""
    doubt = await read_doubt(settings, client)
    pending = sorted(result.namespaces)
    with contextlib.suppress(TimeoutError, errors.ExternalError):
        async with asyncio.timeout(_DOUBT_SECONDS if doubt else _DAEMON_SECONDS):
            while pending:
                if (await KubernetesFreezeClient(client).read(pending[-1])).shares is None:
                    await asyncio.sleep(_POLL_SECONDS)
                else:
                    pending.pop()
    if pending and doubt:
        terminal.print_warning(f"{doubt}. Until a daemon runs, the freeze holds only the Rollouts that have a release")
    elif pending:
        problem = "the daemon has not confirmed the freeze; check that it is upgraded too, and run `pullback doctor`"
        result.failed.append((freezes.name_place(pending), problem))
    return pending


async def _store_shares(client: KubernetesClient, view: ClusterView, namespace: str) -> None:
    """Records in the freeze the share of the requests that each version has, in place of the daemon.

    A daemon that comes later knows only the weights that it has recorded, and would lower all others to 0%.
    """
    if (freeze := view.store.freeze(namespace)) is not None:
        missing = entries.find_missing(
            view.store, view.snapshots, freeze=freeze, canaries=view.store.canaries_in(namespace), now=None
        )
        with contextlib.suppress(errors.ExternalError):
            await KubernetesFreezeClient(client).record(freeze, *missing)


# -- the end


async def _thaw(settings: Settings, namespace: str | None, reason: str) -> _Result:
    result = _Result()
    async with cluster.connect(settings) as client:
        ended = {
            annotations.ACTION_BY: annotations.limit_text(await cluster.read_user_or_login(client)),
            annotations.ACTION_REASON: annotations.limit_text(reason) or None,
        }
        scope = await _find_scope(settings, client, namespace, result)
        await _for_each(await _list_frozen(scope, client), KubernetesFreezeClient(client).delete, result)
        for canary in _list_canaries(await _read_changed(scope, client, result), result):
            result.done.append(canary.ref)
            if canary.is_under_analysis:
                await _apply_to_release(client, canary, ended)
    return result


# -- both


async def _find_scope(settings: Settings, client: KubernetesClient, namespace: str | None, result: _Result) -> Settings:
    """The settings with the namespaces that the command is about."""
    watched = settings.kubernetes.namespaces
    if namespace is None:
        permitted = await cluster.limit_to_permitted(settings, client, None)
        if set(permitted.kubernetes.scopes) != set(settings.kubernetes.scopes):
            result.failed.append(("other namespaces", "you may not read them"))
        return permitted
    if watched and namespace not in watched:
        raise errors.PullbackError(f"Pullback does not watch the namespace {namespace}, so nothing is frozen there")
    return cluster.with_namespaces(settings, [namespace])


async def _list_frozen(scope: Settings, client: KubernetesClient) -> list[str]:
    """The namespaces with a freeze. Raises PullbackError if they are unknown."""
    resource, objects, refusal = await Lister(client, scope.kubernetes.namespaces).list_kind([FREEZES])
    if refusal is not None:
        raise refusal
    if resource is None:
        raise errors.PullbackError(f"the cluster lacks the definition of Freeze; run `{UPDATE_COMMAND}`")
    return [received.namespace for received in objects]


async def _for_each(namespaces: Iterable[str], write: Callable[[str], Awaitable[None]], result: _Result) -> None:
    turns = asyncio.Semaphore(_PARALLEL_WRITES)

    async def change(namespace: str) -> None:
        try:
            async with turns:
                await write(namespace)
        except errors.PullbackError as error:
            result.failed.append((f"namespace {namespace}", str(error)))
        else:
            result.namespaces.append(namespace)

    await asyncio.gather(*map(change, namespaces))


async def _read_changed(scope: Settings, client: KubernetesClient, result: _Result) -> ClusterView | None:
    """Reads the cluster after the change. Returns None if the person may not read the canaries, a right that the change
    does not need."""

    def note_refusal(resource: Resource) -> None:
        result.is_view_whole = False
        result.notes.append(f"you may not list {resource.kind} objects, so the count lacks their canaries")

    try:
        view = await cluster.read_cluster(scope, client, about=NO_CANARY, warn=lambda _: None, on_refusal=note_refusal)
    except errors.ExternalError as error:
        result.notes.append(f"cannot count or check the canaries: {error}")
        return None
    result.notes += [f"cannot read {one}" for one in view.unreadable.all() if one.namespace in result.namespaces]
    return view


def _list_canaries(view: ClusterView | None, result: _Result) -> list[Canary]:
    changed = (
        canary for canary in (view.store.canaries() if view else ()) if canary.ref.namespace in result.namespaces
    )
    return [canary for canary in changed if not (canary.is_drill or canary.deleting)]


async def _apply_to_release(client: KubernetesClient, canary: Canary, action: dict[str, str | None]) -> None:
    """Writes the annotations ``action`` to a canary, and applies the freeze or its end to a Rollout.

    ``action`` is for the timeline, which names who has ended a pause. The freeze does not depend on either write.
    """
    with contextlib.suppress(errors.ExternalError):
        if canary.action_by or action[annotations.ACTION_BY]:
            writer = KubernetesCanaryClient(client, {canary.ref: canary}.get)
            await writer.annotate(dataclasses.replace(canary, resource_version=""), action)
    await canary_commands.apply_to_rollout(client, canary)
