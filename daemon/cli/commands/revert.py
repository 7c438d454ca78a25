"""``pullback revert``: deploys the last good version again after a promotion, with the permissions of the user."""

import argparse
import asyncio
import dataclasses
import re
import shlex
from collections.abc import Iterable, Sequence
from typing import Any

from daemon.app.cluster_view import ClusterView
from daemon.app.gitops import build_suspension
from daemon.cli import arguments, cluster, gitops, seen_version
from daemon.cli.commands import rollback_commands
from daemon.cli.output import terminal
from daemon.cli.output.terminal import ProgressLine
from daemon.cli.route_check import find_route_problems, prepare_subsets
from daemon.cluster.policy import failed_builds
from daemon.cluster.route_writer import RouteWriter
from daemon.kubernetes.client import KubernetesClient
from daemon.model import steps
from daemon.model.canary import Canary, CanaryRef
from daemon.model.configuration import add_suffix, join_names
from daemon.model.revision import PodTemplate, RevertState
from daemon.model.route import list_zero_patches
from daemon.model.version import Version
from daemon.oncall.actions import confirmations
from daemon.oncall.actions.confirmations import Intent
from daemon.oncall.actions.user_actions import PlannedRevert, plan_revert
from daemon.oncall.status.policy.deployed_version import is_deployed
from daemon.revert import configuration
from daemon.revert.clients import KubernetesRevertClient
from daemon.revert.policy import ChosenVersion
from daemon.revert.policy.other_writers import was_written
from daemon.revert.stable_log.policy.observation import as_replica_set_has_it
from daemon.revert.task import Reverter, run_until_ended
from daemon.settings import Settings
from daemon.traffic.controllers import revert_steps
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.ownership import USER
from daemon.util import errors
from daemon.util.parsing import text

_POLL_SECONDS = 0.5
_MAX_ROLLBACK_WAIT = 30.0
_REVISION = re.compile(r"\d{1,19}")
"""Matches a revision number. Kubernetes counts revisions with 64 bits, and ``int`` refuses thousands of digits."""


def run_revert(options: argparse.Namespace) -> int:
    """Runs ``pullback revert``.

    Exits with 0 if the version serves (with ``--wait 0``: if its pod template is written). Exits with 1 if the revert
    fails, takes too long, cannot last or is not confirmed, and with 2 if it cannot ask for confirmation.
    """
    settings = cluster.load_daemon_settings(options)
    ref = arguments.read_canary_ref(options, settings)
    reason = options.reason
    options = _read_target(options)
    plan = asyncio.run(build_plan(settings, ref, number=options.to_revision, target=options.to, seen=options.revision))
    if plan is None:
        return rollback_commands.request_rollback(
            settings,
            ref,
            reason=reason or "pullback revert: the revision is not promoted yet",
            dry_run=False,
            wait=min(options.wait, _MAX_ROLLBACK_WAIT),
            output=options.output,
            revision=options.revision,
        )

    asyncio.run(gitops.warn_about_revert(settings, plan))
    if plan.choice is not None and not options.yes:
        if not terminal.can_confirm("revert"):
            return 2
        if not terminal.confirm(_format_question(plan, plan.choice)):
            terminal.print_error("nothing is changed")
            return 1
        plan = asyncio.run(_renew(settings, plan, options))

    try:
        return _carry_out(settings, plan, options, reason)
    except errors.Conflict:  # the other client can have done the same
        return _carry_out(settings, asyncio.run(_renew(settings, plan, options)), options, reason)


def _carry_out(settings: Settings, plan: PlannedRevert, options: argparse.Namespace, reason: str) -> int:
    if plan.is_undone:
        return _report_undone(plan, options.output)
    document = asyncio.run(_execute(settings, plan, options.wait, reason))
    if document["state"] == "finished":
        if options.to_revision is None and not plan.canary.has_controller:
            asyncio.run(_roll_back_canary(settings, plan.canary.ref))
        document |= asyncio.run(_verify(settings, plan.canary, document["images"], options))
    if (undone := asyncio.run(gitops.verify_revert(settings, plan, options.wait))) and (
        undone["state"] == "failed" or document["state"] in {"finished", "written"}
    ):
        document |= undone
    terminal.print_document(document, options.output, table=_format_result(document, options.to))
    return 1 if document["state"] in {"failed", "waiting", "temporary"} else 0


def _read_target(options: argparse.Namespace) -> argparse.Namespace:
    """Returns the options with ``--to 3`` also read as ``--to-revision 3``. In the result, ``to`` is what the person
    has typed, or empty."""
    target = options.to
    if target == "":
        raise errors.PullbackError("--to needs a version")  # an unset variable of a script must not choose one
    name = target or ""
    number = int(name) if _REVISION.fullmatch(name) else options.to_revision
    return argparse.Namespace(**vars(options) | {"to": name, "to_revision": number})


def _report_undone(plan: PlannedRevert, output: str) -> int:
    state = plan.state
    pending = state.pending_stable_rollout if state.stable is not None else state.pending_rollout
    step = revert_steps.Finished(pending and f"its rollout continues: {pending}")
    document = _result_document(plan, state, step, 0.0, has_waited=False)
    terminal.print_document(document, output, table=_format_result(document))
    return 0


async def _verify(settings: Settings, canary: Canary, images: list[str], options: argparse.Namespace) -> dict[str, str]:
    """Checks the routes after a revert. Returns the changes to the result document if a route does not lead to the
    version."""
    if canary.has_controller:
        # The controller has verified the stable version. An opt-in rule has no pods between its releases.
        if problems := await find_route_problems(settings, canary.ref, None, 0):
            terminal.print_warning(text.to_single_line(problems))
        return {}
    # With --to-revision, a newer version can still be the canary.
    expected = images if options.to_revision is None else None
    problems = await find_route_problems(settings, canary.ref, expected, options.wait, known=canary)
    return {"state": "waiting", "detail": text.to_single_line(problems)} if problems else {}


async def build_plan(
    settings: Settings, ref: CanaryRef, number: int | None, target: str = "", seen: str | None = None
) -> PlannedRevert | None:
    """Plans the revert. Returns None if the revision is not promoted yet, so that a rollback is enough.

    ``number`` is a revision of the workload. ``seen`` is the revision that the person wants to replace.
    """
    async with cluster.connect(settings) as client:
        view = await cluster.read_cluster(settings, client, about=ref)
        canary = view.store.canary(view.store.find_ref(ref))
        if canary is None:
            raise errors.PullbackError(
                f"{cluster.no_canary(ref)}; if no route names it any more and the stable Deployment still has the bad "
                "version, use `helm rollback` or `kubectl rollout undo`"
            )

        status = await seen_version.add_live_config(cluster.read_status(view, settings, canary.ref), client)
        intent = Intent("revert", target=target or str(number or ""))
        # The undo of people, or an earlier call of this command, also replaces the pod template. Only the plan tells.
        if seen is not None and not canary.is_named(seen.partition("@")[0]):
            confirmations.require_seen(status, seen, intent)
        plan = await _plan_canary(client, view, canary=canary, number=number, target=target)

    if plan is not None and _replaces_template(plan) and not is_deployed(seen, status.canary, status.deployed):
        deployed = _format_images(plan.state.workload.all_images)
        problem = f"{deployed} was deployed after revision {seen}, so nothing is changed"
        raise confirmations.refuse(status, problem, intent)

    if plan is None:
        stable = view.store.stable_workload(canary)
        version = _format_images(stable.all_images) if stable is not None else ""
        terminal.print_warning(
            f"{ref} has a canary that is not promoted, so this command only rolls it back, and stable keeps "
            f"{version or 'its version'}; to replace that version too, use --to VERSION"
        )
        if shared := [change for change in canary.configuration.candidate_changes if change.is_shared]:
            terminal.print_warning(f"stable reads {join_names(shared)} too; to restore that, run this command again")
    return plan


def _replaces_template(plan: PlannedRevert) -> bool:
    return plan.choice is not None and not plan.is_deployed


async def _plan_canary(
    client: KubernetesClient, view: ClusterView, canary: Canary, number: int | None, target: str
) -> PlannedRevert | None:
    return await plan_revert(
        canary,
        weight=view.snapshots.weight(canary),
        revisions=view.store.revisions(canary.ref),
        reverts=_build_client(client),
        number=number,
        rollbacks=view.store.records(canary.ref),
        workload=view.store.workload(canary),
        target=target,
    )


async def _renew(settings: Settings, confirmed: PlannedRevert, options: argparse.Namespace) -> PlannedRevert:
    """Returns what is left to do of a confirmed plan. While a person reads the question, a colleague or the pipeline
    can do the same."""
    ref = confirmed.canary.ref
    async with cluster.connect(settings) as client:
        reverts = _build_client(client)
        if not was_written(confirmed.state.workload, (await reverts.read(confirmed.canary)).workload):
            return confirmed  # half of an undo, such as its ConfigMap, would look like a new release

        view = await cluster.read_cluster(settings, client, about=confirmed.canary.ref)
        canary = view.store.canary(ref)
        plan = (
            await _plan_canary(client, view, canary=canary, number=options.to_revision, target=options.to)
            if canary
            else None
        )
        history, _ = await reverts.read_history(confirmed.canary)

    if plan is None or not _is_confirmed(plan, confirmed, history):
        name = confirmed.state.workload.name
        problem = f"the pod template of {name} has changed meanwhile, so run the command again only to replace that too"
        intent = Intent("revert", options.reason, options.to or str(options.to_revision or ""))
        raise confirmations.refuse(cluster.read_status(view, settings, ref), problem, intent)
    return plan


def _is_confirmed(plan: PlannedRevert, confirmed: PlannedRevert, history: Sequence[PodTemplate]) -> bool:
    """Whether the new plan leads to the confirmed version, and replaces nothing that the person has not seen, such as a
    fix."""

    def read_deployed(planned: PlannedRevert) -> Version:
        return as_replica_set_has_it(planned.state.workload, planned.state.canary, history).identity

    def read_target(planned: PlannedRevert) -> Version:
        return planned.choice.template.identity if planned.choice else read_deployed(planned)

    def list_writes(planned: PlannedRevert) -> set[tuple[str, str, str]]:
        return {(write.name, write.current.digest, write.wanted.digest) for write in planned.restoration.writes}

    seen = read_deployed(confirmed), read_target(confirmed)
    return (
        read_target(plan).has_spec_of(read_target(confirmed))
        and any(map(read_deployed(plan).has_spec_of, seen))
        # Until a Rollout has noticed its new template, its ReplicaSet is still the earlier one.
        and any(map(plan.state.workload.identity.has_images_of, seen))
        and list_writes(plan) <= list_writes(confirmed)
    )


async def _roll_back_canary(settings: Settings, ref: CanaryRef) -> None:
    """Rolls back a canary that still gets requests. That happens if its release was not finished when the stable
    version was reverted."""
    async with cluster.connect(settings) as client:
        view = await cluster.read_cluster(settings, client, about=ref)
        canary = view.store.canary(ref)
        if canary is None or canary.is_removed or all(one.at_zero for one in view.snapshots.route_statuses(canary)):
            return
        workload = view.store.workload(canary)
        stable = view.store.stable_workload(canary)
        if workload is not None and stable is not None and workload.has_version_of(stable):
            return  # the canary is the undo of people (invariant 20)
    await rollback_commands.start_rollback(
        settings, ref, reason="pullback revert", dry_run=False, wait=_MAX_ROLLBACK_WAIT, revision=None
    )


async def _execute(settings: Settings, plan: PlannedRevert, wait: float, reason: str) -> dict[str, Any]:
    async with cluster.connect(settings) as client:
        clock = client.clock
        hold = build_suspension(settings, client, terminal.print_warning).hold
        reverter = Reverter(_build_client(client), clock, replaces_flagger=True, hold=hold)
        plan = await _prepare(settings, client, plan)
        if plan.choice is not None:
            user = await cluster.read_user_or_login(client)
            begun = await reverter.begin(plan.canary, plan.state, choice=plan.choice, by=user, reason=reason)
            done = dataclasses.replace(begun.restoration, sharers=plan.restoration.sharers)
            plan = dataclasses.replace(plan, restoration=done)

        started_at = clock.now()
        step = await reverter.advance(plan.canary)
        if wait > 0 and not isinstance(step, revert_steps.Finished | revert_steps.Failed):
            with ProgressLine(_describe_step(step)) as progress:
                try:
                    async with asyncio.timeout(wait):
                        step = await run_until_ended(reverter, plan.canary, progress.update)
                except TimeoutError:
                    step = await reverter.advance(plan.canary)  # what it waits for now

        if isinstance(step, revert_steps.Finished) and plan.state.canary.promotion_failed:
            step = await _return_to_primary(settings, client, plan.canary, wait)
        state = await _build_client(client).read(plan.canary)
        result = await configuration.verify(_build_client(client), plan.canary, plan.restoration)

    if result != plan.restoration:
        step = revert_steps.Failed("the pod template is written, but its pods can lack their configuration")
    plan = dataclasses.replace(plan, restoration=result)
    return _result_document(plan, state, step, (clock.now() - started_at).total_seconds(), has_waited=wait > 0)


async def _prepare(settings: Settings, client: KubernetesClient, plan: PlannedRevert) -> PlannedRevert:
    """Returns the plan with the earlier version label, if the subsets allow it."""
    if plan.choice is None or plan.is_deployed:
        return plan
    if plan.choice.template.template_hash == plan.state.workload.template_hash:
        return plan  # only the ConfigMaps go back, so the pods keep their labels
    canary = await prepare_subsets(settings, client, plan.canary)
    if canary == plan.canary:
        return plan
    return (
        await plan_revert(
            canary, weight=0.0, revisions=(), reverts=_build_client(client), number=plan.choice.template.number
        )
        or plan
    )


def _describe_step(step: revert_steps.RevertStep) -> str:
    return step.detail if isinstance(step, steps.Wait) else "Deploying the previous version"


async def _return_to_primary(
    settings: Settings, client: KubernetesClient, canary: Canary, wait: float
) -> revert_steps.RevertStep:
    """Deploys the reverted version to the primary, and then moves all requests back to it.

    After a failed promotion, Flagger leaves them at the pods of the target.
    """
    reverts = _build_client(client)
    loop = asyncio.get_running_loop()
    deadline = loop.time() + wait
    await reverts.restore_stable(canary, (await reverts.read(canary)).workload.all_images)
    with ProgressLine(f"Deploying the reverted version to {canary.stable_workload}") as progress:
        while True:
            state = await reverts.read(canary)
            if not state.pending_stable_rollout and state.stable is not None and state.stable.ready_replicas:
                break
            problem = f"{canary.stable_workload}: {state.pending_stable_rollout or 'no pod is ready'}"
            if loop.time() >= deadline:
                return steps.Wait(problem)
            progress.update(problem)
            await asyncio.sleep(_POLL_SECONDS)

    view = await cluster.read_cluster(settings, client, about=canary.ref)
    patches = list_zero_patches(view.snapshots.route_statuses(canary))
    await RouteWriter(view.store, view.routes).close(patches, canary.backends)
    return revert_steps.Finished()


def _build_client(client: KubernetesClient) -> KubernetesRevertClient:
    return KubernetesRevertClient(client, lambda _: USER)


def _result_document(
    plan: PlannedRevert, state: RevertState, step: revert_steps.RevertStep, seconds: float, *, has_waited: bool
) -> dict[str, Any]:
    results = {revert_steps.Finished: "finished", revert_steps.Failed: "failed"}
    revert = state.workload.revert
    return {
        "namespace": plan.canary.ref.namespace,
        "name": plan.canary.ref.name,
        "state": results.get(type(step), "waiting" if has_waited else "written"),
        "detail": getattr(step, "detail", "") or None,
        "workload": state.workload.name,
        "images": list(state.workload.all_images),
        "changed": plan.choice is not None,
        "by": revert.by if revert is not None else None,
        "at": revert.at.isoformat() if revert is not None else None,
        "deployed": plan.is_deployed,
        "restored": [str(write) for write in plan.restoration.writes],
        "left": [str(left) for left in plan.restoration.left],
        "stalePods": list(plan.restoration.stale_pods),
        "failedEviction": plan.restoration.failed_eviction or None,
        "sharedWith": list(plan.restoration.sharers),
        "partial": bool(plan.restoration.suspects),
        "seconds": round(seconds, 1),
        "sharedImage": failed_builds.find_kept_build(plan.state.workload, state.workload) or None,
    }


def _format_question(plan: PlannedRevert, choice: ChosenVersion) -> str:
    workload = plan.state.workload
    canary = plan.canary
    template = choice.template
    name = text.to_single_line(choice.name)
    config_maps = [f"  {line}" for line in plan.restoration.describe()]
    deployed = add_suffix(_format_images(workload.all_images), canary.configuration.find(canary.release))
    restart = " with a restart" if choice.restarts else ""

    if choice.is_deployed:
        release = f"{canary.ref}: {name} is on its way ({choice.evidence})"
        return "\n".join([release, "  skips the remaining steps of its release", *config_maps, "revert?"])
    return "\n".join(
        [
            f"{canary.ref}: {workload.name} runs {deployed}",
            f"  reverts to revision {template.number}: {name} ({choice.evidence})",
            *config_maps,
            f"  writes the pod template of {workload.name}{restart}{controller_of(canary).describe_revert(canary)}",
            "revert?",
        ]
    )


def _format_images(images: Iterable[str]) -> str:
    return text.to_single_line(", ".join(images))


def _format_result(document: dict[str, Any], target: str = "") -> str:
    name = f"{document['namespace']}/{document['name']}"
    images = _format_images(document["images"])
    changes = [f"  {result} {entry}" for result in ("restored", "left") for entry in document[result]]
    changes += [f"  replaced pod {pod}, which had started with other data" for pod in document.get("stalePods", ())]
    if document.get("failedEviction"):
        changes.append(f"  {document['failedEviction']}")
    command = f"pullback revert {document['name']} -n {document['namespace']}"
    command += f" --to {shlex.quote(target)}" if target else ""

    match document["state"]:
        case "finished":
            lines = _describe_finished(document, name, images)
            if document["detail"]:
                lines.append(f"  {document['detail']}")
        case "failed":
            lines = [f"{name} not reverted: {document['detail']}"]
        case "temporary":
            return "\n".join([f"{name} has {images} only for now: {document['detail']}", *changes])
        case "written" if document["deployed"]:
            lines = [f"{name}: the release of {images} skips its remaining steps; to wait for it: {command}"]
        case "written":
            lines = [f"{name}: pod template with {images} written; to finish: {command}"]
        case _:
            lines = [f"{name} not reverted yet: {document['detail']}", f"  to continue: {command}"]

    lines += changes
    lines += [f"  {other} reads that ConfigMap too; revert or restart it" for other in document.get("sharedWith", ())]
    if document["partial"]:
        lines.append("  if users still fail, restore what is left, and then restart the pods")
    if document["changed"] and not document["deployed"]:
        lines.append("  revert the release in Git or in the Helm values too, else the next deployment restores it")
    return "\n".join(lines)


def _describe_finished(document: dict[str, Any], name: str, images: str) -> list[str]:
    if shared_image := document.get("sharedImage"):
        return [
            f"{name} has the earlier pod template again, but can still run the same build",
            f"  both versions have the image {text.to_single_line(shared_image)}",
            "  deploy the last good build by its digest; from now on, use a digest or one tag for each build",
        ]
    if document["partial"]:
        return [f"{name} has the pod template of {images} again, but not its whole configuration"]
    if document["changed"]:
        return [f"{name} reverted: serves {images} after {document['seconds']:.0f} s"]
    origin = f"{document['by']} at {document['at'][:19]}Z" if document["at"] else "a deployment"
    return [f"{name} already reverted to {images} by {origin}", "  to revert to an older version: --to VERSION"]
