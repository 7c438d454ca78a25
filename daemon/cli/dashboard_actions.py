"""The actions of ``pullback dashboard``. Each runs the command of the same name, and has a preview.

A preview reads the cache, and is refused for the same reasons as its command.
"""

import asyncio
import dataclasses
import shlex
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import pydantic

from daemon.app.cluster_view import ClusterView
from daemon.app.gitops import build_owners
from daemon.cli import cluster, gitops, seen_version
from daemon.cli.commands import canary_commands, revert
from daemon.cli.output import terminal
from daemon.cli.parser import build_parser
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.records import rollback_client
from daemon.model import freeze
from daemon.model.canary import Canary, CanaryPhase, CanaryRef
from daemon.model.decision import CanarySnapshot
from daemon.model.git_changes import Commit
from daemon.model.route import list_zero_patches
from daemon.oncall.accounts.words import sentence
from daemon.oncall.actions import confirmations, user_actions
from daemon.oncall.actions.confirmations import Intent
from daemon.oncall.actions.owners import add_warnings, find_pause_commits, find_release_commits, find_weight_commits
from daemon.oncall.status.policy import deployed_version, trust
from daemon.oncall.status.query_service import CanaryStatus, QueryService
from daemon.release.enforcement.policy import holds
from daemon.rollback.policy import preconditions
from daemon.rollback.policy.messages import pullback_command
from daemon.settings import Settings
from daemon.util import errors

NAMES = ("pause", "resume", "promote", "approve", "rollback", "release", "revert")
_BY_DAEMON = frozenset({"rollback", "release"})
"""The commands that write a request, and wait until the daemon has carried it out."""


class ActionRequest(pydantic.BaseModel):
    """``revision`` is the one that the person saw. The action is refused if the canary has another one.

    ``target`` is the version that the printed command of a revert names.
    """

    model_config = pydantic.ConfigDict(extra="forbid")

    namespace: str = pydantic.Field(min_length=1, max_length=253)
    name: str = pydantic.Field(min_length=1, max_length=253)
    reason: str = pydantic.Field(default="", max_length=1000)
    weight: float = pydantic.Field(default=100.0, ge=0, le=100)
    revision: str | None = pydantic.Field(default=None, max_length=253)
    target: str = pydantic.Field(default="", max_length=1000)

    @property
    def ref(self) -> CanaryRef:
        return CanaryRef(self.namespace, self.name)


@dataclasses.dataclass(frozen=True, slots=True)
class Preview:
    """What an action would do.

    ``effect`` is a sentence, and ``changes`` is what is written, by object. ``command`` does the same in a terminal.
    ``weights`` are the changes of the canary's weight on its routes.
    """

    effect: str
    changes: Mapping[str, Any]
    command: str
    weights: tuple[str, ...] = ()


class DashboardActions:
    """Runs and previews the actions of the dashboard in the name of one user.

    ``user`` is the name by which the API server knows the user. ``connection`` are arguments that select the cluster.
    """

    def __init__(
        self,
        *,
        settings: Settings,
        view: ClusterView,
        queries: QueryService,
        client: KubernetesClient,
        user: str,
        connection: Sequence[str],
    ) -> None:
        self._connection = connection
        self._settings = settings
        self._view = view
        self._queries = queries
        self._client = client
        self._user = user

    async def run(self, action: str, asked: ActionRequest) -> tuple[bool, str]:
        """Runs the command of an action. Returns whether it succeeded, and what it reports. Raises ``PullbackError``
        for what is refused."""
        words = [*_build_command(action, asked), *self._connection]
        if action == "rollback" and (status := self._queries.canary_status(asked.ref)):
            self._require_unpromoted(status, asked)
        if action in _BY_DAEMON and self._is_daemon_stopped():
            words += ["--wait", "1s"]  # enough for the command to say that nothing has happened, and what to do

        def run() -> tuple[bool, str]:
            options = build_parser().parse_args(words)
            with terminal.capture() as texts:
                code = options.run(options)
            return code == 0, "\n".join(texts)

        # The commands have an event loop and a connection of their own.
        try:
            return await asyncio.to_thread(run)
        except errors.Unavailable as error:
            raise errors.Unavailable(f"The cluster has not confirmed this action: {error}") from error

    def name_subject(self, action: str, asked: ActionRequest) -> str | None:
        """The release that the result of an action is about. A revert has begun one itself."""
        canary = self._view.store.canary(asked.ref)
        return canary.release if action == "revert" and canary is not None else asked.revision

    def _require_unpromoted(self, status: CanaryStatus, asked: ActionRequest) -> None:
        """Refuses a rollback during or after the promotion. The command would only store a rollback that moves no
        request."""
        is_promoting = preconditions.check_no_promotion(self._view.snapshots.observe(asked.ref)) is not None
        if is_promoting or status.canary.phase is CanaryPhase.SUCCEEDED:
            confirmations.require_seen(status, asked.revision, Intent("rollback", asked.reason))
            raise confirmations.refuse_rollback_of_stable(status, asked.reason)

    def _is_daemon_stopped(self) -> bool:
        return trust.is_stopped(self._queries.read_doubt())

    async def preview(self, action: str, asked: ActionRequest) -> Preview:
        """Describes what an action would do. Raises ``PullbackError`` if the action would be refused."""
        status = self._queries.canary_status(asked.ref)
        if status is None:
            raise cluster.no_canary(asked.ref)
        if action == "revert":
            return await self._preview_revert(asked)
        await seen_version.require_in(status, self._client, asked.revision, Intent(action, asked.reason))
        effect, changes = _PREVIEWS[action](self, status, asked)
        weights = self._zeroed_weights(status) if action == "rollback" else ()
        commits = await self._find_commits(action, status.canary, asked)
        if action == "pause" and any(one.owner.undoes for one in commits):
            effect = "The pause does not last."
        if self._is_daemon_stopped():
            effect = _describe_without_daemon(action, status.canary, effect, has_weight=bool(weights))
        elif action == "pause":
            effect += f" {sentence(trust.describe_rollbacks(self._queries.read_doubt()))}"
        return Preview(add_warnings(effect, commits), changes, _command(action, asked), weights)

    async def _find_commits(self, action: str, canary: Canary, asked: ActionRequest) -> Sequence[Commit]:
        """What the command says about Argo CD and Flux before it writes."""
        if action not in {"pause", "release", "promote"} or (action == "promote" and canary.has_controller):
            return ()
        owners = build_owners(self._settings, self._client)
        store = self._view.store
        if action == "promote":
            return gitops.require_lasting(await find_weight_commits(owners, store, canary, asked.weight))
        if action == "release":
            return await find_release_commits(owners, store, canary)
        return await find_pause_commits(owners, canary)

    def _zeroed_weights(self, status: CanaryStatus) -> tuple[str, ...]:
        patches = list_zero_patches(self._view.snapshots.route_statuses(status.canary))
        return tuple(
            f"{patch.route} {one.path}: {one.before:g}% → {one.after:g}%" for patch in patches for one in patch.changes
        )

    def _pause(self, status: CanaryStatus, asked: ActionRequest) -> tuple[str, Mapping[str, Any]]:
        changes = canary_commands.begin_pause(self._user, asked.reason)
        written = {name: value for name, value in changes.items() if value}
        effect = "The weight of the canary does not rise until you resume it."
        return effect, _annotate_canary(status, written)

    def _resume(self, status: CanaryStatus, asked: ActionRequest) -> tuple[str, Mapping[str, Any]]:  # noqa: ARG002
        changes = holds.end_by_hand(status.canary, self._user)
        changes |= canary_commands.end_pause(status.canary)
        written = _annotate_canary(status, changes) if changes else {}
        if status.canary.is_frozen:
            passage = {"spec": {"passages": {status.canary.ref.name: {"by": self._user}}}}
            effect = "The deployed version passes the freeze, or else the next one. Later ones are held."
            return effect, written | {f"Freeze {status.canary.ref.namespace}/{freeze.NAME}": passage}
        if not changes:
            raise errors.PullbackError(f"{status.canary.ref} is not paused")
        return "The analysis continues.", written

    def _promote(self, status: CanaryStatus, asked: ActionRequest) -> tuple[str, Mapping[str, Any]]:
        user_actions.require_gates(status.canary, allow_manual=True)
        revision = user_actions.require_analysis(status, asked.revision)
        written = canary_commands.plan_advance(status, asked.weight, revision, self._user)
        effect = f"The soak times up to {asked.weight:g}% are skipped. Checks, alerts and approvals still apply."
        return effect, _annotate_canary(status, written)

    def _approve(self, status: CanaryStatus, asked: ActionRequest) -> tuple[str, Mapping[str, Any]]:
        given = user_actions.ApprovalRequest(asked.reason, asked.revision)
        tolerance = self._settings.correlation.clock_tolerance
        written = user_actions.plan_approval(
            status, request=given, user=self._user, now=self._client.clock.now(), clock_tolerance=tolerance
        )
        effect = f"You approve the promotion of revision {status.canary.revision}."
        return effect, _annotate_canary(status, written)

    def _roll_back(self, status: CanaryStatus, asked: ActionRequest) -> tuple[str, Mapping[str, Any]]:
        self._require_unpromoted(status, asked)
        snapshot = self._view.snapshots.observe(asked.ref)
        if status.rollback is None and preconditions.check_canary_active(snapshot) is not None:
            raise errors.PullbackError(f"{asked.ref}: the release has ended, and the canary is at 0%")
        patches = list_zero_patches(snapshot.routes)
        spec = {"canaryRef": {"name": asked.name}, "reason": asked.reason, "requestedBy": self._user}
        changes: dict[str, Any] = {f"Rollback {asked.namespace}/…": {"spec": spec}}
        changes |= {str(patch.route): [one.as_json() for one in patch.operations] for patch in patches}
        return _describe_rollback(status, snapshot), changes

    def _release(self, status: CanaryStatus, asked: ActionRequest) -> tuple[str, Mapping[str, Any]]:
        records = [one for one in self._view.store.records(asked.ref) if not one.is_finished]
        if not records:
            raise errors.PullbackError(f"{status.canary.ref}: no rollback is active")
        written = {rollback_client.RELEASED_BY: self._user, rollback_client.RELEASED_REASON: asked.reason or None}
        record = min(records, key=lambda one: one.dry_run)
        changes: dict[str, Any] = {f"Rollback {record.namespace}/{record.name}": _annotations(written)}
        for one in record.originals:
            changes[f"{one.route} {one.section}[{one.rule}]"] = f"{one.field} returns to the canary"
        return "The rollback ends. The canary can get requests again.", changes

    async def _preview_revert(self, asked: ActionRequest) -> Preview:
        plan = await revert.build_plan(self._settings, asked.ref, number=None, target=asked.target, seen=asked.revision)
        command = _command("revert", asked)
        if plan is None:
            return Preview("The revision is not promoted yet, so the canary is set to 0% instead.", {}, command)
        if plan.is_undone:
            return Preview("A deployment has already brought the last good version back. Nothing changes.", {}, command)
        if plan.choice is None:
            return Preview("An earlier revert continues.", {}, command)
        if plan.is_deployed:
            return Preview("The last good version is on its way back, and skips its remaining steps.", {}, command)
        workload = plan.state.workload
        template = plan.choice.template
        images = {"before": list(workload.all_images), "after": list(template.images)}
        commits = await gitops.find_revert_commits(self._settings, plan)
        effect = add_warnings(f"The last good version comes back: {plan.choice.evidence}.", commits)
        effect += "".join(f" The revert {line}." for line in plan.restoration.describe())
        return Preview(effect, {f"pod template of {workload.name}": images}, command)


_PREVIEWS: Mapping[str, Callable[[DashboardActions, CanaryStatus, ActionRequest], tuple[str, Mapping[str, Any]]]] = {
    "pause": DashboardActions._pause,
    "resume": DashboardActions._resume,
    "promote": DashboardActions._promote,
    "approve": DashboardActions._approve,
    "rollback": DashboardActions._roll_back,
    "release": DashboardActions._release,
}


def _describe_rollback(status: CanaryStatus, snapshot: CanarySnapshot) -> str:
    if status.rollback is not None:
        return f"Rollback {status.rollback} is already active. Nothing changes."
    if preconditions.check_stable_ready(snapshot) is not None:
        return "Stable has no ready pod, so no request moves yet. Pullback sets the canary to 0% when it has one."
    effect = "Pullback sets the canary to 0%, and keeps it there until a new revision starts."
    if deployed_version.is_pending(status.canary, status.deployed):
        version = status.deployed.name or "the new version"
        effect += f" {status.canary.controller} can still begin to release {version} afterwards."
    return effect


def _describe_without_daemon(action: str, canary: Canary, effect: str, *, has_weight: bool) -> str:
    if canary.progress is not None and action in {"pause", "resume"}:  # the command writes the Rollout itself
        return f"{effect} No daemon runs, so nothing is rolled back. Start the daemon."
    plan = f" To set the canary to 0% now: `{pullback_command('plan', canary.ref)}`" if has_weight else ""
    return f"No daemon runs, so this takes effect only when one starts. Start the daemon.{plan}"


def _object(status: CanaryStatus) -> str:
    return f"{status.canary.object_kind.kind} {status.canary.object_ref}"


def _annotate_canary(status: CanaryStatus, written: Mapping[str, str | None]) -> dict[str, Any]:
    return {_object(status): _annotations(status.canary.scope.plan(written))}


def _annotations(written: Mapping[str, str | None]) -> dict[str, Any]:
    return {"metadata": {"annotations": dict(written)}}


def _command(action: str, asked: ActionRequest) -> str:
    """The command of an action, as a person types it."""
    return shlex.join(["pullback", *(one for one in _build_command(action, asked) if one != "--yes")])


def _build_command(action: str, asked: ActionRequest) -> list[str]:
    words = [action, asked.name, "-n", asked.namespace]
    if action == "promote":
        words += ["--weight", f"{asked.weight:g}"]
    if asked.revision:
        words += ["--revision", asked.revision]
    if asked.target:
        words += [f"--to={asked.target}"]
    words += confirmations.list_reason_arguments(asked.reason)
    if action in {"approve", "revert"}:
        words += ["--yes"]
    return words
