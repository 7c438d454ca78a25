"""What Argo CD or Flux does with the action of a person. The commands, the dashboard and the chat buttons share it."""

import asyncio
from collections.abc import Iterable
from typing import Protocol, TypeGuard

from daemon.cluster.store import Store
from daemon.model import git_changes
from daemon.model.canary import Canary, Workload
from daemon.model.field_owner import FieldOwner, Undo
from daemon.model.git_changes import Commit
from daemon.model.gitops import COMPARISON_DELAY
from daemon.model.rollback_status import FollowUpKind
from daemon.model.route import Route
from daemon.oncall.actions.user_actions import PlannedRevert
from daemon.revert.protocols import RevertClient
from daemon.traffic.routing import routes
from daemon.util import errors
from daemon.util.parsing import text

_WATCH_SECONDS = 10.0
"""The longest wait to see whether an owner undoes a revert. Self-heal undoes a first change in this time."""


class Owners(Protocol):
    """Finds the GitOps objects that deploy the fields of a canary. Raises no ExternalError."""

    async def of_weights(self, canary: Canary, found: Iterable[Route]) -> list[tuple[Route, FieldOwner]]: ...

    async def of_template(self, canary: Canary) -> FieldOwner | None: ...

    async def of_pause(self, canary: Canary) -> FieldOwner | None: ...


async def find_weight_commits(owners: Owners, store: Store, canary: Canary, weight: float) -> list[Commit]:
    """The owners that can undo this weight, each with the commit that sets it."""
    found = []
    for route, owner in await owners.of_weights(canary, store.own_routes(canary)):
        if owner.undo is Undo.NEVER:
            continue
        if canary.stage_driven:
            advice = "add the ignore rule that pullback doctor prints"
        elif patch := routes.plan_next_weight(route, canary.backends, weight, store.list_kept_rules(canary)):
            advice = git_changes.describe_commit(route.ref, route.labels, patch.operations)
            advice += git_changes.describe_values(owner, routes.inspect(route, canary.backends).weight, weight)
        else:
            advice = f"commit the weight {weight:g} of the canary to {route.ref}"
        found.append(Commit(owner, f"the weight {weight:g}%", advice))
    return found


async def find_release_commits(owners: Owners, store: Store, canary: Canary | None) -> list[Commit]:
    """The owners that can raise the canary as soon as the rollback has ended."""
    if canary is None or not canary.is_by_pipeline:
        return []
    commits = await find_weight_commits(owners, store, canary, 0)
    return [Commit(one.owner, "0%", f"unless Git has this weight already, {one.advice}") for one in commits]


async def find_pause_commits(owners: Owners, canary: Canary) -> list[Commit]:
    owner = await owners.of_pause(canary)
    if not _can_ever_undo(owner) or canary.paused_by_other_client:
        return []
    return [git_changes.plan_pause(owner)]


async def find_revert_commits(owners: Owners, plan: PlannedRevert, *, suspends: bool) -> list[Commit]:
    """The owner that can undo the revert, with the commit that makes the revert last.

    ``suspends`` says whether the settings allow a suspension of the owner. Raises PullbackError if self-heal would give
    the bad content to the pods with which the revert replaces stable.
    """
    if plan.choice is None or plan.is_deployed:
        return []
    owner = await owners.of_template(plan.canary)
    if not _can_ever_undo(owner):
        return []

    change = "the revert unless Pullback can suspend it" if owner.may_undo and suspends else "the revert"
    commit = _add_config_maps(git_changes.plan_template(owner, change, plan.choice.template.images), plan)
    # Self-heal backs off, so content that stays for some seconds shows nothing. Flux leaves pods the time to start.
    heals = owner.undoes and owner.owner.kind is FollowUpKind.APPLICATION and not suspends
    if heals and plan.choice.is_serving and plan.restoration.writes:
        refusal = f"{owner.describe(change)}; nothing is changed. Instead, {commit.advice}"
        raise errors.PullbackError(text.to_single_line(refusal))
    return [commit]


async def verify_revert(
    owners: Owners, reverts: RevertClient, plan: PlannedRevert, *, suspends: bool, wait: float
) -> dict[str, str]:
    """The ``state`` and the ``detail`` of a revert that has not lasted, or will not. Empty for any other."""
    owner = None if plan.is_deployed else await owners.of_template(plan.canary)
    if not _can_ever_undo(owner):
        return {}

    # A parent can resume an object that the revert has suspended.
    if not owner.undoes and (owner.may_undo or (owner.defined_by and suspends)):
        await asyncio.sleep(min(wait, _WATCH_SECONDS))
        owner = await owners.of_template(plan.canary) or owner

    workload = (await reverts.read(plan.canary)).workload
    images = plan.choice.template.images if plan.choice else plan.state.workload.all_images
    commit = _add_config_maps(git_changes.plan_template(owner, "the revert", images), plan)
    if workload.revert is None and (owner.may_undo or workload.undone_revert is not None):
        detail = text.to_single_line(f"{owner.owner} has undone the revert; {commit.advice}")
        return {"state": "failed", "detail": detail}
    if not owner.undoes or _is_committed(owner, workload):
        return {}
    # Flux leaves no sign of a commit that makes no difference in the cluster.
    condition = "unless Git has this version by now, " if plan.choice is None else ""
    return {"state": "temporary", "detail": f"{condition}{commit}"}


def _can_ever_undo(owner: FieldOwner | None) -> TypeGuard[FieldOwner]:
    return owner is not None and owner.undo is not Undo.NEVER


def _add_config_maps(commit: Commit, plan: PlannedRevert) -> Commit:
    restored = ", ".join(map(str, plan.restoration.writes))
    return Commit(commit.owner, commit.change, f"{commit.advice}, and the earlier {restored}") if restored else commit


def _is_committed(owner: FieldOwner, workload: Workload) -> bool:
    """Whether a deployment has written the same template after the revert, or Argo CD has found it in Git."""
    if workload.revert is None:
        return False
    confirmed_at = max(filter(None, (owner.synced_at, workload.template_changed_at)), default=workload.revert.at)
    return confirmed_at >= workload.revert.at + COMPARISON_DELAY


def add_warnings(sentence: str, commits: Iterable[Commit]) -> str:
    return " ".join((sentence, *(f"{one}." for one in commits)))
