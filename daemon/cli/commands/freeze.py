"""``pullback pause --all`` and ``resume --all``: begin and end a freeze, with the permissions of the user.

One canary that fails does not stop the others. Whatever the command could not change or could not read is named, and
makes it exit with 1: in an incident, a person must not take a partial freeze for a whole one.
"""

import argparse
import asyncio
import dataclasses
from collections.abc import Callable, Collection, Mapping
from typing import Any

from daemon.app.cluster_view import ClusterView
from daemon.app.downtime import read_doubt
from daemon.app.gitops import build_owners
from daemon.cli import cluster
from daemon.cli.commands import canary_commands
from daemon.cli.output import terminal
from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.records.revision_lists import NO_CANARY
from daemon.model import annotations, protection
from daemon.model.blind_spots import BlindSpot
from daemon.model.canary import Canary, CanaryRef
from daemon.model.freeze import Freeze
from daemon.model.gate import WebhookType
from daemon.model.resources import CONTROLLER_KINDS, SERVICES, Resource
from daemon.oncall.actions import owners, user_actions
from daemon.oncall.status.policy.freezes import end_command
from daemon.release.gates.gate_context import GateContext
from daemon.rollback.policy.messages import pullback_command
from daemon.settings import Settings
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.ownership import USER
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util import errors
from daemon.util.parsing import text

_PARALLEL_WRITES = 16
_CANARY_KINDS = frozenset({*CONTROLLER_KINDS, *ROUTE_KINDS, SERVICES.kind})
"""Objects of these kinds can be canaries, or have their freeze."""

_Changes = Mapping[str, str | None]


@dataclasses.dataclass(slots=True)
class _Result:
    done: list[CanaryRef] = dataclasses.field(default_factory=list)
    failed: list[tuple[str, str]] = dataclasses.field(default_factory=list)
    """A canary, or a group that cannot be read, and why."""

    def as_json(self, verb: str) -> dict[str, Any]:
        failed = [{"canary": name, "problem": problem} for name, problem in sorted(self.failed)]
        return {verb: [str(ref) for ref in sorted(self.done)], "failed": failed}

    def describe(self, verb: str) -> list[str]:
        count = f"{len(self.done)} {'canary' if len(self.done) == 1 else 'canaries'} {verb}"
        return [count, *(f"  not {verb}: {name}: {text.to_single_line(why)}" for name, why in sorted(self.failed))]


def run_freeze(options: argparse.Namespace) -> int:
    result = asyncio.run(_freeze(_load_settings(options), options.namespace, options.reason))
    if not (result.done or result.failed):
        raise errors.PullbackError(
            f"there is no canary in {options.namespace or 'any namespace'}, so nothing is frozen"
        )
    lines = [
        *result.describe("frozen"),
        "  it stops no rollback and no revert; to let one release through: pullback resume NAME -n NAMESPACE",
        f"  to end the freeze: {end_command(options.namespace)}",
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


async def _freeze(settings: Settings, namespace: str | None, reason: str) -> _Result:
    result = _Result()
    async with cluster.connect(settings) as client:
        freeze = Freeze(await cluster.read_user_or_login(client), annotations.limit_text(reason))
        begun = {annotations.FREEZE: freeze.dump(), annotations.FREEZE_PASSED: None, annotations.ACTION_BY: None}
        view, canaries = await _read_canaries(settings, client, namespace, result)
        gates = cluster.build_gate_service(view, settings).context
        # Flagger can ask Pullback by an address that only the record of a release reveals. The others do not wait.
        doubtful = {canary.ref for canary in canaries if _is_unasked(gates, canary)}
        await _freeze_each(settings, client, view, [one for one in canaries if one.ref not in doubtful], begun, result)
        if doubtful:
            view, again = await _read_canaries(settings, client, namespace, _Result(), with_records=doubtful)
            await _freeze_each(settings, client, view, [one for one in again if one.ref in doubtful], begun, result)
        git = build_owners(settings, client)
        # Only now, so that these reads delay no write.
        for canary in (canary for canary in canaries if canary.progress is not None and canary.ref in result.done):
            if leak := await _find_leak(git, canary):
                result.done.remove(canary.ref)
                result.failed.append((str(canary.ref), leak))
        if doubt := await read_doubt(settings, client):
            terminal.print_warning(
                f"{doubt}. Only a daemon holds a pipeline's weights, and the next release of a Rollout"
            )
    return result


async def _freeze_each(
    settings: Settings,
    client: KubernetesClient,
    view: ClusterView,
    canaries: list[Canary],
    begun: _Changes,
    result: _Result,
) -> None:
    gates = cluster.build_gate_service(view, settings).context
    chosen = []
    for canary in canaries:
        if obstacle := _find_obstacle(gates, canary):
            result.failed.append((str(canary.ref), obstacle))
        else:
            chosen.append(canary)
    await _annotate_all(client, view, chosen, lambda canary: {} if canary.is_frozen else begun, result)


def _is_unasked(gates: GateContext, canary: Canary) -> bool:
    return controller_of(canary).traits.polls_gates and not gates.is_asked(canary, WebhookType.CONFIRM_TRAFFIC_INCREASE)


def _find_obstacle(gates: GateContext, canary: Canary) -> str:
    """Why an annotation would not hold it. Empty if it would."""
    if canary.skips_analysis and canary.analysis_skipped is None:
        return "skipAnalysis is true, so Flagger promotes each revision at once"
    if _is_unasked(gates, canary):
        return f"Flagger does not ask Pullback before a step; to change that: {pullback_command('protect', canary.ref)}"
    return ""


async def _find_leak(git: owners.Owners, rollout: Canary) -> str:
    """Why a Rollout that has the annotation can still advance. Empty if it cannot."""
    if BlindSpot.NO_PAUSE in protection.examine_strategy(rollout):
        return "it has no pause step, so a release can end before Pullback stops it"
    undoing = (commit.owner for commit in await owners.find_pause_commits(git, rollout) if commit.owner.undoes)
    return next((owner.describe("the pause") for owner in undoing), "")


async def _thaw(settings: Settings, namespace: str | None, reason: str) -> _Result:
    result = _Result()
    async with cluster.connect(settings) as client:
        ended = dict.fromkeys((annotations.FREEZE, annotations.FREEZE_PASSED)) | {
            annotations.ACTION_BY: annotations.limit_text(await cluster.read_user_or_login(client)),
            annotations.ACTION_REASON: annotations.limit_text(reason) or None,
        }
        view, canaries = await _read_canaries(settings, client, namespace, result)
        frozen = [canary for canary in canaries if canary.freeze is not None]
        await _annotate_all(client, view, frozen, lambda canary: ended if canary.freeze is not None else {}, result)
        await _thaw_services(client, view, namespace, result)
    return result


async def _thaw_services(client: KubernetesClient, view: ClusterView, namespace: str | None, result: _Result) -> None:
    """A stable Service can have lost its canary since the freeze began. It would hold the next one."""
    frozen = (spec for spec in view.store.all_services() if spec.freeze and namespace in {None, spec.namespace})
    ended = {"metadata": {"annotations": dict.fromkeys((annotations.FREEZE, annotations.FREEZE_PASSED))}}
    for spec in frozen:
        try:
            await client.merge(USER, SERVICES, spec.namespace, spec.name, ended)
        except errors.PullbackError as error:
            result.failed.append((f"Service {spec.namespace}/{spec.name}", str(error)))


async def _read_canaries(
    settings: Settings,
    client: KubernetesClient,
    namespace: str | None,
    result: _Result,
    with_records: Collection[CanaryRef] = (),
) -> tuple[ClusterView, list[Canary]]:
    """Those with a release come first. What cannot be read is added to the ``result``."""
    permitted = await cluster.limit_to_permitted(settings, client, namespace)
    if namespace is None and set(permitted.kubernetes.scopes) != set(settings.kubernetes.scopes):
        result.failed.append(("the canaries of other namespaces", "you may not read them"))
    refused: list[Resource] = []
    names = {ref.name for ref in with_records}
    view = await cluster.read_cluster(
        permitted, client, about=NO_CANARY, also_about=names, warn=lambda _: None, on_refusal=refused.append
    )
    unknown = [resource for resource in refused if resource.kind in _CANARY_KINDS]
    result.failed += [(f"the {resource.kind} objects", "you may not list them") for resource in unknown]
    unreadable = (
        one for one in view.unreadable.all() if namespace in {None, one.namespace} and one.kind in _CANARY_KINDS
    )
    result.failed += [(f"{one.kind} {one.namespace}/{one.name}", one.problem) for one in unreadable]
    selected = (one for one in view.store.canaries() if namespace in {None, one.ref.namespace})
    canaries = [canary for canary in selected if not (canary.is_drill or canary.deleting)]
    return view, sorted(canaries, key=lambda canary: not canary.is_under_analysis)


async def _annotate_all(
    client: KubernetesClient,
    view: ClusterView,
    canaries: list[Canary],
    plan: Callable[[Canary], _Changes],
    result: _Result,
) -> None:
    writer, turns = KubernetesCanaryClient(client, view.store.canary), asyncio.Semaphore(_PARALLEL_WRITES)

    async def annotate(ref: CanaryRef) -> None:
        async def attempt() -> Canary:
            latest = await writer.read(ref)
            return await writer.annotate(latest, changes) if (changes := plan(latest)) else latest

        try:
            async with turns:
                await canary_commands.apply_to_rollout(client, await user_actions.retry_conflicts(attempt, "canary"))
        except errors.PullbackError as error:
            result.failed.append((str(ref), str(error)))
        else:
            result.done.append(ref)

    await asyncio.gather(*(annotate(canary.ref) for canary in canaries))
