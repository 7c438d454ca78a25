"""Tells the user before a write which GitOps object will undo it, and what to commit instead."""

import asyncio
from collections.abc import Iterable

from daemon import errors
from daemon.app._gitops import build_owners, build_suspension
from daemon.app.cluster_view import ClusterView
from daemon.cli import cluster, terminal
from daemon.features.actions.user_actions import PlannedRevert
from daemon.features.revert.clients import KubernetesRevertClient
from daemon.kubernetes._gitops_fields import FieldOwners
from daemon.model import _git_changes
from daemon.model._field_owner import FieldOwner, Undo
from daemon.model.canary import Canary
from daemon.ownership import USER
from daemon.parsing import text
from daemon.routing import routes
from daemon.settings import Settings

__all__ = ["build_owners", "build_suspension"]

_WATCH_SECONDS = 10.0
"""Self-heal undoes a first change in this time."""


def describe_images(owner: FieldOwner, images: Iterable[str]) -> str:
    return f"commit the pod template with {', '.join(images)} to {owner.target}"


async def find_weight_commits(
    owners: FieldOwners, view: ClusterView, canary: Canary, weight: float
) -> list[tuple[FieldOwner, str]]:
    """The owners that can undo this weight, each with the commit that sets it."""
    found = []
    for route, owner in await owners.of_weights(canary, view.store.own_routes(canary)):
        patch = routes.plan_weight(route, canary.backends, weight)
        if owner.undo is not Undo.NEVER and canary.stage_driven:
            found.append((owner, "add the ignore rule that pullback doctor prints"))
        elif owner.undo is not Undo.NEVER:
            kept = f"commit the weight {weight:g} of the canary to {route.ref}"
            found.append(
                (owner, _git_changes.describe_commit(route.ref, route.labels, patch.operations) if patch else kept)
            )
    return found


async def warn_about_pause(owners: FieldOwners, canary: Canary) -> FieldOwner | None:
    owner = await owners.of_pause(canary)
    if owner is None or owner.undo is Undo.NEVER or canary.paused_by_other_client:
        return None
    warn(owner, "the pause", f"remove spec.paused from {owner.target} in Git")
    return owner


async def check_finish(owners: FieldOwners, view: ClusterView, canary: Canary, *, copies_template: bool) -> None:
    """The weight comes last: the stable pods must have the new version before they get the requests."""
    workload = view.store.workload(canary)
    owner = await owners.of_template(canary) if copies_template else None
    commits = [(owner, describe_images(owner, workload.all_images))] if owner and workload else []
    refuse_or_warn("the end of the release", [*commits, *await find_weight_commits(owners, view, canary, 0)])


async def warn_about_release(owners: FieldOwners, view: ClusterView, canary: Canary | None) -> str:
    """Returns the owner that can raise the canary as soon as the rollback has ended. Empty if there is none."""
    if canary is None or canary.has_controller or canary.stage_driven:
        return ""
    commits = await find_weight_commits(owners, view, canary, 0)
    for owner, commit in commits:
        warn(owner, "0%", f"unless Git has this weight already, {commit}")
    return next((str(owner.owner) for owner, _ in commits), "")


async def warn_about_revert(settings: Settings, plan: PlannedRevert) -> None:
    if plan.choice is None:
        return
    async with cluster.connect(settings) as client:
        owner = await build_owners(settings, client).of_template(plan.canary)
    if owner is not None and owner.undo is not Undo.NEVER:
        change = "the revert"
        if owner.may_undo and settings.follow_ups.suspends(plan.canary.ref):
            change = "the revert unless this command can suspend it"
        warn(owner, change, describe_images(owner, plan.choice.template.images))


async def verify_revert(settings: Settings, plan: PlannedRevert, wait: float) -> dict[str, str]:
    """The changes to the result if the revert has not lasted, or will not."""
    async with cluster.connect(settings) as client:
        owners, reverts = build_owners(settings, client), KubernetesRevertClient(client, lambda _: USER)
        owner = await owners.of_template(plan.canary)
        if owner is None or owner.undo is Undo.NEVER:
            return {}
        # A parent can resume an Application that this command has suspended.
        can_resume = bool(owner.defined_by) and settings.follow_ups.suspends(plan.canary.ref)
        if not owner.undoes and (owner.may_undo or can_resume):
            await asyncio.sleep(min(wait, _WATCH_SECONDS))
            owner = await owners.of_template(plan.canary) or owner
        workload = (await reverts.read(plan.canary)).workload
    commit = describe_images(owner, plan.choice.template.images if plan.choice else plan.state.workload.all_images)
    if workload.revert is None and (owner.may_undo or workload.undone_revert is not None):
        return {"state": "failed", "detail": text.to_single_line(f"{owner.owner} has undone the revert; {commit}")}
    if owner.undoes:
        return {"state": "temporary", "detail": text.to_single_line(f"{owner.describe('the revert')}; {commit}")}
    return {}


def refuse_or_warn(change: str, commits: Iterable[tuple[FieldOwner, str]]) -> None:
    """Raises PullbackError if the change cannot last. It would only move requests back and forth."""
    undone = [(owner, commit) for owner, commit in commits if owner.undo is not Undo.NEVER]
    certain = next((owner for owner, _ in undone if owner.undoes), None)
    if certain is not None:
        steps = "; then ".join(commit for _, commit in undone)
        raise errors.PullbackError(
            text.to_single_line(f"{certain.describe(change)}; nothing is changed. Instead, {steps}")
        )
    for owner, commit in undone:
        warn(owner, change, commit)


def warn(owner: FieldOwner, change: str, commit: str) -> None:
    terminal.print_warning(text.to_single_line(f"{owner.describe(change)}; {commit}"))
